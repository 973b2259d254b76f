//! Registers views.

use std::sync::Arc;

use axum::http::StatusCode;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::view::check_whole_base;
use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::PolicyReader;
use grapevine_control::api::{ApiError, Remedy};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect};
use grapevine_node::node::Part;

use super::negative_ttl::NegativeTtlJob;
use super::state::ViewsFeature;
use super::{commands, handlers};

impl Feature for ViewsFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![on(handlers::LIST_VIEWS, PolicyReader, handlers::list)]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::subcommands("view", commands::run).group(HelpGroup::Zones)]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("views.js").page(22, "Views", "views")]
    }

    fn start(self: Arc<Self>, _: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_job(NegativeTtlJob { cluster: parts.get(), signer: parts.get() });
    }

    fn refusal(&self, parts: &[Part]) -> Option<ApiError> {
        let zones = self.cluster.zones.load();
        let refusal = parts.iter().find_map(|part| match part.entry_change()? {
            EntryChange::Follow(zone) if zones.get(&zone.origin).is_none() => {
                check_whole_base(&zones, zones.views().names(), &zone.origin).err()
            }
            _ => None,
        })?;
        Some(ApiError::new(StatusCode::CONFLICT, refusal.with_remedy()))
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        self.of_change(effect)
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        notices.extend(self.problems().into_iter().map(Notice::restricted));
    }
}
