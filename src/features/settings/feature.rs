//! Registers the cluster's settings.

use std::sync::Arc;

use grapevine_configuration::settings::ValueSource;
use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, PolicyReader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Reports, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode};
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::inquiry::UsedSettings;

use super::hidden_routes::newly_hidden_routes;
use super::state::SettingsFeature;
use super::{change, commands, report};

impl Feature for SettingsFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(report::SETTINGS, PolicyReader, report::settings),
            on(report::SETTINGS_LOG, PolicyReader, report::log),
            on(change::CHANGE_SETTING, Admin, change::change).takes_up_to(change::MAX_BODY),
            on(change::UNDO_SETTING, Admin, change::undo),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("providers.js").preloaded(),
            console_file!("setting_drafts.js"),
            console_file!("setting_fields.js"),
            console_file!("setting_tabs.js"),
            console_file!("settings.js").page(43, "Settings", "settings"),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::args("settings", commands::run).group(HelpGroup::Cluster)]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|settings, UsedSettings| settings.chosen_settings());
    }

    fn start(self: Arc<Self>, _: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        parts.component::<Reports>().follow(self.settings.changes(), tasks);
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        WarningCode::Loss.all(newly_hidden_routes(effect)).into_iter().map(Diagnostic::restricted).collect()
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.settings = self.chosen_settings();
        // A change of the cluster's value is an edit, and changes no report.
        details.settings.retain(|setting| setting.source == ValueSource::Node || setting.problem.is_some());
    }
}
