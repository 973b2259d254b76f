//! Registers the imports.

use std::sync::Arc;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::Admin;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;

use crate::resolvers::{self, upload};
use crate::state::ImportFeature;
use crate::{bind, publish};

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
