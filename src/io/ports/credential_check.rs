//! A check of a token or a session that lasts longer than the admission of its request.

use std::fmt;
use std::sync::Arc;

/// Reports whether a credential is still valid. The default is always valid, as for the control socket.
#[derive(Clone, Default)]
pub struct CredentialCheck(Option<Arc<dyn Fn() -> bool + Send + Sync>>);

impl CredentialCheck {
    /// A check that calls this function each time.
    pub fn new(is_valid: impl Fn() -> bool + Send + Sync + 'static) -> CredentialCheck {
        CredentialCheck(Some(Arc::new(is_valid)))
    }

    /// Whether the credential is valid now.
    pub fn is_valid(&self) -> bool {
        self.0.as_ref().is_none_or(|is_valid| is_valid())
    }
}

impl fmt::Debug for CredentialCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CredentialCheck")
    }
}
