//! Registers the cluster key.

use std::sync::Arc;

use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::Admin;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_node::inquiry::ChangeClusterKey;

use super::resealing::{ResealJob, SealUrlsJob};
use super::state::EncryptionFeature;
use super::{commands, rotation};

impl Feature for EncryptionFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![on(rotation::INVITE, Admin, rotation::invite), on(rotation::ROTATE_KEY, Admin, rotation::rotate)]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::subcommands("key", commands::change)
                .about("Generates or rotates the cluster key")
                .group(HelpGroup::Cluster),
            CommandSpec::args("key generate", commands::run),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.later(|encryption, ChangeClusterKey(change)| async move {
            Some(encryption.change_own_keys(change).await.map_err(|error| error.to_string()))
        });
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_job(ResealJob(self.cluster.clone()));
        tasks.spawn_job(SealUrlsJob::new(self.urls.clone()));
    }
}
