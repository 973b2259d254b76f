//! Registers backups.

use super::handlers;
use super::state::BackupFeature;
use crate::admin::Needs::Admin;
use crate::admin::routes::{ApiRoute, get};
use crate::features::Feature;

impl Feature for BackupFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            get("/v1/backup", Admin, handlers::backup)
                .about("The content of the store, for `grapevine restore`")
                .sends("application/octet-stream"),
        ]
    }
}
