//! The list of all features, and the steps that apply to each of them.

use std::sync::{Arc, Weak};

use super::feature::Feature;
use crate::admin::{ApiRoute, Assets, ConsoleFile, RouteTable, openapi_route};
use crate::cli::CommandSpec;
use crate::cluster::{Parts, ReportSource, Reports, Responder, Responders, Tasks};
use crate::config::Config;
use crate::transaction::{Transactions, Validator};

/// One line for each feature.
const ALL: &[Registration] = &[
    register::<super::access::AccessFeature>(),
    register::<super::alias::AliasFeature>(),
    register::<super::backup::BackupFeature>(),
    register::<super::blocking::BlockingFeature>(),
    register::<super::checks::ChecksFeature>(),
    register::<super::local::LocalFeature>(),
    register::<super::console::ConsoleFeature>(),
    register::<super::devices::DevicesFeature>(),
    register::<super::dnssec::DnssecFeature>(),
    register::<super::encryption::EncryptionFeature>(),
    register::<super::explain::ExplainFeature>(),
    register::<super::history::HistoryFeature>(),
    register::<super::import::ImportFeature>(),
    register::<super::jobs::JobsFeature>(),
    register::<super::members::MembersFeature>(),
    register::<super::powerdns::PowerDnsFeature>(),
    register::<super::querylog::QueryLogFeature>(),
    register::<super::resolver::ResolverFeature>(),
    register::<super::secondary::SecondaryFeature>(),
    register::<super::service_address::ServiceAddressFeature>(),
    register::<super::settings::SettingsFeature>(),
    register::<super::status::StatusFeature>(),
    register::<super::users::UsersFeature>(),
    register::<super::views::ViewsFeature>(),
    register::<super::zones::ZonesFeature>(),
];

/// The functions of a [`Feature`] that need no instance.
struct Registration {
    routes: fn() -> Vec<ApiRoute>,
    commands: fn() -> Vec<CommandSpec>,
    console: fn() -> Vec<ConsoleFile>,
    responders: fn(&mut Vec<Responder>),
    create: fn(&mut Parts) -> Created,
}

type Created = (Arc<dyn Feature>, Weak<dyn ReportSource>, Weak<dyn Validator>);

const fn register<F: Feature>() -> Registration {
    Registration {
        routes: F::routes,
        commands: F::commands,
        console: F::console,
        responders: |all| F::responders(&mut Responders::new(all)),
        create: |parts| {
            let feature = parts.component::<F>();
            let weak = Arc::downgrade(&feature);
            (feature, weak.clone(), weak)
        },
    }
}

/// The features of one node.
pub struct Features(Vec<Arc<dyn Feature>>);

impl Features {
    /// Creates all features, and adds them to the parts. No task runs yet.
    pub fn new(parts: &mut Parts) -> Features {
        parts.provide(RouteTable(routes)).provide(Arc::new(Assets::new(console_files())));
        let (features, sources, validators) = ALL.iter().map(|feature| (feature.create)(parts)).collect();
        parts.component::<Reports>().set_sources(sources);
        parts.component::<Transactions>().set_validators(validators);
        Features(features)
    }

    pub(crate) fn start(&self, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.0.iter().for_each(|feature| Arc::clone(feature).start(config, parts, tasks));
    }

    pub(crate) fn reconfigure(&self, config: &Config) {
        self.0.iter().for_each(|feature| feature.reconfigure(config));
    }
}

impl std::fmt::Debug for Features {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Features").finish_non_exhaustive()
    }
}

/// All HTTP routes.
pub(crate) fn routes() -> Vec<ApiRoute> {
    ALL.iter().flat_map(|feature| (feature.routes)()).chain([openapi_route()]).collect()
}

/// The method and the path of every route. Tests use it to try them all.
pub fn route_table() -> Vec<(String, &'static str)> {
    routes().into_iter().map(|route| (route.method.to_string(), route.path)).collect()
}

/// The commands of all features.
pub(crate) fn commands() -> Vec<CommandSpec> {
    ALL.iter().flat_map(|feature| (feature.commands)()).collect()
}

/// The responders for all requests of other members.
pub(crate) fn responders() -> Vec<Responder> {
    let mut all = Vec::new();
    ALL.iter().for_each(|feature| (feature.responders)(&mut all));
    all
}

fn console_files() -> Vec<ConsoleFile> {
    ALL.iter().flat_map(|feature| (feature.console)()).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::inquiry::VARIANT_REQUESTS;

    #[test]
    fn each_request_of_a_member_has_one_responder() {
        let mut answered = BTreeSet::new();
        for responder in responders() {
            assert!(answered.insert(responder.request), "{} has two", responder.request);
        }
        let unanswered: Vec<_> = VARIANT_REQUESTS.iter().filter(|name| !answered.contains(*name)).collect();
        assert!(unanswered.is_empty(), "{unanswered:?}");
    }

    #[test]
    fn the_console_loads_nothing_from_elsewhere() {
        let files = console_files();
        let mut names = BTreeSet::new();
        for ConsoleFile { name, text, .. } in files {
            assert!(names.insert(name), "two features have a file {name}");
            for outside in
                ["url(http", "src=\"http", "import(\"http", "from \"http", "innerHTML", "insertAdjacentHTML", "eval("]
            {
                assert!(!text.contains(outside), "{name} has {outside}");
            }
        }
        assert!(names.contains("index.html"));
    }
}
