//! Registers blocking.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::blocking::ListPurpose;
use grapevine_configuration::settings::strings;
use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Editor, PolicyEditor, PolicyReader, Reader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Problem, Reports, Responders, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{ChangeOptions, Diagnostic, Effect};
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::inquiry::ListStates;

use super::lists::inherited_files::InheritedFiles;
use super::lists::packing::UnpackJob;
use super::lists::refresh::{ApproveFilesJob, ListJob};
use super::state::BlockingFeature;
use super::{change, commands, filters, list_states, report, warnings};

impl Feature for BlockingFeature {
    fn routes() -> Vec<ApiRoute> {
        let names = |action| move |shared, by, origin, body| change::names(shared, by, origin, body, action);
        vec![
            on(report::BLOCKING, PolicyReader, report::blocking),
            on(report::POLICY_NAMES, Reader, report::names),
            on(change::BLOCK, Editor, names(Some(ListPurpose::Block))).query::<ChangeOptions>().may_be_pending(),
            on(change::ALLOW, Editor, names(Some(ListPurpose::Allow))).query::<ChangeOptions>().may_be_pending(),
            on(change::UNBLOCK, Editor, names(None)).query::<ChangeOptions>().may_be_pending(),
            on(change::PAUSE, PolicyEditor, change::pause).query::<ChangeOptions>().may_be_pending(),
            on(change::SET_GROUP, PolicyEditor, change::set_group).query::<ChangeOptions>().may_be_pending(),
            on(change::REMOVE_GROUP, PolicyEditor, change::remove_group).query::<ChangeOptions>().may_be_pending(),
            on(change::SET_LIST, PolicyEditor, change::set_list).query::<ChangeOptions>().may_be_pending(),
            on(change::REFRESH_LISTS, PolicyEditor, change::refresh_lists).query::<ChangeOptions>().may_be_pending(),
            on(change::SET_LIST_GROUPS, PolicyEditor, change::set_list_groups)
                .query::<ChangeOptions>()
                .may_be_pending(),
            on(change::REMOVE_LIST, PolicyEditor, change::remove_list).query::<ChangeOptions>().may_be_pending(),
            on(change::SWITCH_LIST, PolicyEditor, change::switch_list).query::<ChangeOptions>().may_be_pending(),
            on(filters::AVAILABLE_FILTERS, PolicyReader, filters::available),
            on(list_states::LIST_STATES, PolicyReader, list_states::lists),
            on(list_states::LIST_URL, Admin, list_states::url),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("block", commands::block::block)
                .about("Blocks names for clients of the resolver")
                .group(HelpGroup::Resolver),
            CommandSpec::args("allow", commands::block::allow)
                .about("Allows names, overriding blocklists and other policy zones")
                .group(HelpGroup::Resolver),
            CommandSpec::args("unblock", commands::block::unblock)
                .about("Removes block and allow rules, so that the blocklists apply again")
                .group(HelpGroup::Resolver),
            CommandSpec::args("pause", commands::pause::run).about("Pauses blocking").group(HelpGroup::Resolver),
            CommandSpec::subcommands("blocklist", commands::blocklist::run).group(HelpGroup::Resolver),
            CommandSpec::subcommands("filter", commands::filter::run).group(HelpGroup::Resolver),
            CommandSpec::subcommands("group", commands::group::run).group(HelpGroup::Resolver),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("blocking.js").page(30, "Blocking", "shield"),
            console_file!("catalog.js"),
            console_file!("clients.js").page(31, "Clients", "clients"),
            console_file!("filters.js"),
            console_file!("groups.js"),
            console_file!("lists.js"),
            console_file!("pauses.js").preloaded(),
            console_file!("rules.js"),
            console_file!("schedule.js").preloaded(),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|blocking, ListStates| blocking.lists.borrow().clone());
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        let InheritedFiles(inherited) = parts.take();
        tasks.spawn_job(ApproveFilesJob { cluster: self.cluster.clone(), inherited: inherited.clone() });
        tasks.spawn_job(UnpackJob { cluster: self.cluster.clone() });
        tasks.spawn_job(ListJob::new(Arc::clone(&self), parts.get(), inherited));
        parts.component::<Reports>().follow(self.lists.subscribe(), tasks);
    }

    fn reconfigure(&self, config: &Config) {
        self.filter_source.send_replace(config.filter_source.clone());
        // A policy zone of the cluster stays one on a node that has another value.
        let shared = self.cluster.configuration().settings().usable_value("resolver.policies", |_| true);
        let shared = strings(shared.as_deref()).filter_map(|origin| origin.parse().ok());
        let origins = BTreeSet::from_iter(shared.chain(config.policies.iter().cloned()));
        self.cluster.zones.set_policy_zones(Vec::from_iter(origins));
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        [
            self.overridden(effect),
            warnings::of_local_names(effect),
            warnings::newly_ineffective(effect),
            warnings::ended_blocking(effect),
            warnings::of_repeated_rows(effect),
        ]
        .concat()
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.lists.clone_from(&self.lists.borrow());
    }

    fn notices(&self, _: &Status, facts: &ClusterFacts, notices: &mut Vec<Notice>) {
        let zones = self.cluster.zones.load();
        let unused = Problem::Zones.says_all(warnings::without_group(&zones).take(warnings::MAX_WARNINGS));
        notices.extend(self.failing_lists(facts).into_iter().chain(unused).map(Notice::restricted));
    }
}
