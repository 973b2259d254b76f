//! Registers views.

use std::sync::Arc;

use axum::http::StatusCode;

use super::negative_ttl::NegativeTtlJob;
use super::state::ViewsFeature;
use super::{commands, handlers};
use crate::admin::routes::{ApiRoute, on};
use crate::admin::{ConsoleFile, console_file};
use crate::api::Needs::PolicyReader;
use crate::api::{ApiError, Remedy};
use crate::cli::{CommandSpec, HelpGroup};
use crate::cluster::{ClusterFacts, Notice, Parts, Status, Tasks};
use crate::cluster_state::EntryChange;
use crate::config::Config;
use crate::features::Feature;
use crate::node::Part;
use crate::transaction::{Diagnostic, Effect};
use crate::view::check_whole_base;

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
