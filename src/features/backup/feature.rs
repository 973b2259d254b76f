//! Registers backups.

use super::state::BackupFeature;
use super::{commands, handlers};
use crate::admin::Needs::Admin;
use crate::admin::routes::{ApiRoute, get};
use crate::cli::{CommandSpec, HelpGroup};
use crate::features::Feature;

impl Feature for BackupFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            get("/v1/backup", Admin, handlers::backup)
                .about("The content of the store, for `grapevine restore`")
                .sends("application/octet-stream"),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("backup", commands::back_up).group(HelpGroup::History),
            CommandSpec::args("restore", commands::restore).group(HelpGroup::History),
        ]
    }
}
