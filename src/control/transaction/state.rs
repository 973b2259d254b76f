//! The dependencies of the write path.

use std::sync::{Arc, OnceLock, Weak};

use grapevine_io::ports::FilesHandle;
use grapevine_io::secret_files::SecretFiles;

use super::secrets::UrlSealer;
use super::validator::Validator;
use crate::cluster::{Cluster, Component, Parts, Permissions};

/// Commits the transactions of clients.
pub struct Transactions {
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
