//! The dependencies of the write path.

use std::sync::{Arc, OnceLock, Weak};

use super::secrets::UrlSealer;
use super::validator::Validator;
use crate::cluster::{Cluster, Component, Parts, Permissions};
use crate::ports::FilesHandle;
use crate::secret_files::SecretFiles;

/// Commits the transactions of clients.
pub(crate) struct Transactions {
    pub(super) cluster: Cluster,
    pub(super) files: FilesHandle,
    pub(super) permissions: Arc<Permissions>,
    pub(super) secret_files: SecretFiles,
    pub(super) urls: Arc<UrlSealer>,
    /// They are weak, because features hold this state too.
    pub(super) validators: OnceLock<Vec<Weak<dyn Validator>>>,
}

impl Component for Transactions {
    fn new(parts: &mut Parts) -> Transactions {
        Transactions {
            cluster: parts.get(),
            files: parts.get(),
            permissions: parts.component(),
            secret_files: parts.get(),
            urls: parts.component(),
            validators: OnceLock::new(),
        }
    }
}
