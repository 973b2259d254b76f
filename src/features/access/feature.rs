//! Registers TSIG keys, access rules and revocations.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::access::AccessRule;
use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::Admin;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode};
use grapevine_node::inquiry::{ApplyRevocations, LastUses, ListRefusals, StoreRemoval};

use super::revocation::LogoutJob;
use super::state::AccessFeature;
use super::{commands, credentials, handlers};

impl Feature for AccessFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::TSIG_KEYS, Admin, handlers::keys),
            on(handlers::ADD_TSIG_KEYS, Admin, handlers::add_keys),
            on(handlers::REMOVE_TSIG_KEY, Admin, handlers::remove_key),
            on(handlers::RULES, Admin, handlers::rules),
            on(handlers::ADD_RULE, Admin, handlers::add_rule),
            on(handlers::REMOVE_RULE, Admin, handlers::remove_rule),
            on(credentials::CREDENTIALS, Admin, credentials::credentials),
            on(credentials::REFUSED, Admin, credentials::refused),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("access.js")]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::subcommands("access", commands::rules::run).group(HelpGroup::Access),
            CommandSpec::subcommands("tsig", commands::tsig::run).group(HelpGroup::Access),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|access, LastUses| access.audit.uses());
        on.now(|access, ListRefusals| access.audit.refusals());
        on.later(|access, ApplyRevocations(revocations)| async move {
            access.apply_revocations(&revocations).await.then_some(())
        });
        on.later(|access, StoreRemoval(removal, who)| async move {
            Some(access.store_removal(removal, who).await.map_err(|error| error.to_string()))
        });
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let [before, after] = [effect.before, &effect.zones].map(|it| it.state().configuration());
        if !effect.undoes_rows() {
            return Vec::new();
        }
        let of_rules = after.rules().into_iter().filter_map(|it| it.parse::<AccessRule>().ok()?.key().cloned());
        let mut used = BTreeSet::from_iter(of_rules.chain(after.mirrors().filter_map(|it| it.key.clone())));
        used.retain(|key| before.key(key).is_some() && after.key(key).is_none());
        let texts =
            used.iter().map(|key| format!("the updates and transfers that use the TSIG key {key} fail without it"));
        WarningCode::AffectsClients.all(texts).into_iter().map(Diagnostic::restricted).collect()
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_job(LogoutJob(self));
    }
}
