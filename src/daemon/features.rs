//! The list of all features, and the steps that apply to each of them.

use std::sync::{Arc, Weak};

use grapevine_control::admin::{ApiRoute, Assets, ConsoleFile, RouteTable, openapi_route};
use grapevine_control::cli::CommandSpec;
use grapevine_control::cluster::{Parts, ReportSource, Reports, Responder, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Transactions, Validator};

/// One line for each feature.
const ALL: &[Registration] = &[
    register::<grapevine_features::access::AccessFeature>(),
    register::<grapevine_features::alias::AliasFeature>(),
    register::<grapevine_features::backup::BackupFeature>(),
    register::<grapevine_features::blocking::BlockingFeature>(),
    register::<grapevine_features::checks::ChecksFeature>(),
    register::<grapevine_features::local::LocalFeature>(),
    register::<grapevine_features::console::ConsoleFeature>(),
    register::<grapevine_features::devices::DevicesFeature>(),
    register::<grapevine_features::dnssec::DnssecFeature>(),
    register::<grapevine_features::encryption::EncryptionFeature>(),
    register::<grapevine_features::explain::ExplainFeature>(),
    register::<grapevine_features::history::HistoryFeature>(),
    register::<grapevine_import::ImportFeature>(),
    register::<grapevine_features::jobs::JobsFeature>(),
    register::<grapevine_features::members::MembersFeature>(),
    register::<grapevine_features::powerdns::PowerDnsFeature>(),
    register::<grapevine_features::querylog::QueryLogFeature>(),
    register::<grapevine_features::resolver::ResolverFeature>(),
    register::<grapevine_features::secondary::SecondaryFeature>(),
    register::<grapevine_features::service_address::ServiceAddressFeature>(),
    register::<grapevine_features::settings::SettingsFeature>(),
    register::<grapevine_features::status::StatusFeature>(),
    register::<grapevine_features::users::UsersFeature>(),
    register::<grapevine_features::views::ViewsFeature>(),
    register::<grapevine_features::zones::ZonesFeature>(),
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

    use grapevine_node::inquiry::VARIANT_REQUESTS;

    use super::*;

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
