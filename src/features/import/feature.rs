//! Registers the imports.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use axum::extract::State;

use super::resolvers::{self, upload};
use super::{bind, publish};
use crate::admin::routes::{ApiRoute, on};
use crate::admin::{ConsoleFile, console_file};
use crate::api::ApiError;
use crate::api::Needs::Admin;
use crate::cli::{CommandSpec, HelpGroup};
use crate::client::ControlClient;
use crate::cluster::{Component, Parts, Tasks};
use crate::config::Config;
use crate::features::Feature;
use crate::features::history::HistoryFeature;

pub(crate) struct ImportFeature {
    pub(super) history: Arc<HistoryFeature>,
    /// The node's control socket.
    control: OnceLock<PathBuf>,
}

pub(super) type Ctx = State<Arc<ImportFeature>>;

impl Component for ImportFeature {
    fn new(parts: &mut Parts) -> ImportFeature {
        ImportFeature { history: parts.component(), control: OnceLock::new() }
    }
}

impl ImportFeature {
    /// A client of this node.
    pub(super) fn own_client(&self) -> Result<ControlClient, ApiError> {
        self.control.get().map(|path| ControlClient::new(path)).ok_or_else(ApiError::stopping)
    }
}

impl Feature for ImportFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![on(upload::IMPORT, Admin, upload::import).takes_up_to(upload::MAX_BODY)]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("import.js")]
    }

    fn start(self: Arc<Self>, config: &Config, _: &mut Parts, _: &mut Tasks) {
        self.control.get_or_init(|| config.control.clone());
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("resolver", "Imports the configuration of another resolver").group(HelpGroup::Resolver),
            CommandSpec::args("resolver import", resolvers::run),
            CommandSpec::args("zone follow", publish::follow),
            CommandSpec::args("zone import", bind::run),
            CommandSpec::args("zone publish", publish::publish),
        ]
    }
}
