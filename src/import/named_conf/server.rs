//! All that a cluster can take over from a configuration.

use grapevine_configuration::access::AccessRule;
use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{KeyFile, LeftOut, LeftOutReason, LeftOuts, Statement, inherited, last, value};

use super::clients::acls_of;
use super::match_clients::MatchClients;
use super::query_clients::QueryClients;
use super::rules::rules;
use super::storage::ZoneStorage;
use super::zones::{BindZone, Remote, Remotes, ZoneSource, source};

/// The configuration of a BIND server.
#[derive(Debug)]
pub struct BindServer {
    /// The directory that relative names of files begin in.
    pub directory: Option<String>,
    /// The zones.
    pub zones: Vec<BindZone>,
    /// The TSIG keys.
    pub keys: KeyFile,
    /// The access rules.
    pub rules: Vec<AccessRule>,
    /// The statements that are not taken over.
    pub left_out: Vec<LeftOut>,
    /// The view that the zones come from, if it is not for all clients.
    pub restricted_view: Option<String>,
}

/// Why a configuration was not read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Choice {
    /// It has several views, which answer different clients differently.
    #[error(
        "it has the views {}, which cannot be imported together this way. Choose one with --view NAME; all clients get its records then",
        .0.join(", ")
    )]
    Needed(Vec<String>),
    /// Several views match all clients, or have the same name.
    #[error(
        "several of the views {} match all clients or have one name, so nodes cannot tell them apart; keep one of those, or \
         import one view for all clients with --view NAME",
        .0.join(", ")
    )]
    Unreachable(Vec<String>),
    /// A view selects its clients in a way that has no counterpart.
    #[error(
        "the view {view} has {what}, which cannot be converted; list its clients as networks, or import one view for all clients with --view NAME"
    )]
    Unsupported {
        /// The view.
        view: String,
        /// The statement or the element.
        what: String,
    },
    /// It has no view with this name.
    #[error("it has no view {name}; its views are {}", .views.join(", "))]
    Unknown {
        /// The view that was chosen.
        name: String,
        /// Those that exist.
        views: Vec<String>,
    },
}

impl BindServer {
    /// Reads the statements of a configuration. If it has several views, one must be chosen.
    pub fn read(statements: &[Statement], view: Option<&str>) -> Result<BindServer, Choice> {
        let view = choose(statements, view)?;
        let options = last(statements, &["options"]).map_or_default(Statement::block);
        let of_view = view.map_or_default(Statement::block);
        let mut remotes = Remotes::default();
        remotes.collect(statements);
        remotes.collect(of_view);
        let acls = acls_of(statements, of_view);
        let clients = MatchClients::of_view(of_view, &acls).ok();
        let is_for_all = clients.as_ref().is_some_and(|clients| MatchClients::all().are_within(clients));
        let restricted_view = view.filter(|_| !is_for_all).and_then(|view| view.word(1)).map(str::to_owned);
        let clients = clients.unwrap_or_else(MatchClients::all);
        let mut left_out = LeftOuts::default();
        let (mut zones, mut found) = (Vec::new(), Vec::new());
        for zone in statements.iter().chain(of_view).filter(|statement| is_internet(statement, "zone")) {
            let Some(text) = zone.word(1) else { continue };
            let origin = match text.parse::<Name>() {
                Ok(origin) => origin,
                Err(error) => {
                    left_out.add(&zone.place, format!("zone {text:?}"), None, LeftOutReason::InvalidName(error));
                    continue;
                }
            };
            let shared = value(zone.block(), "in-view");
            let zone = shared.and_then(|view| in_view(statements, view, &origin)).unwrap_or(zone);
            let settings = [zone.block(), of_view, options];
            let source = source(&origin, zone, &settings, &remotes, &mut left_out);
            let mut own_rules = Vec::new();
            let has_default_transfers = inherited(&settings, "allow-transfer").is_none();
            let has_also_notify = inherited(&settings, "also-notify").is_some_and(|it| !it.block().is_empty());
            if !matches!(&source, ZoneSource::Nothing(why) if !why.is_transferable()) {
                own_rules = rules(&origin, &settings, &acls, &mut left_out);
                zone.block().iter().for_each(|statement| left_out.add_statement(statement, Some(&origin)));
                if let Some(list) = inherited(&settings, "also-notify") {
                    let servers: Vec<String> = remotes.servers(list).iter().map(notified).collect();
                    let reason = LeftOutReason::AlsoNotify(servers);
                    left_out.add(&list.place, "also-notify", Some(&origin), reason);
                }
            }
            let template = value(zone.block(), "template");
            let template =
                statements.iter().find(|it| template.is_some() && it.name() == "template" && it.word(1) == template);
            let settings = [zone.block(), template.map_or_default(Statement::block), of_view, options];
            let restricts = |name, clients: &MatchClients| {
                inherited(&settings, name).is_some_and(|it| !clients.are_admitted_by(it.block(), &acls))
            };
            let by_query = QueryClients::of(inherited(&settings, "allow-query"), &acls);
            let is_limited = restricts("allow-query", &clients);
            found.extend(
                own_rules.into_iter().flat_map(|rule| if is_limited { by_query.limit(rule) } else { vec![rule] }),
            );
            let (is_restricted, clients) = match restricts("allow-query-on", &MatchClients::all()) {
                true => (true, QueryClients::unknown("allow-query-on")),
                false => (is_limited, by_query),
            };
            zones.push(BindZone {
                origin,
                source,
                storage: ZoneStorage::of(&settings, statements),
                is_restricted,
                clients,
                has_default_transfers,
                has_also_notify,
            });
        }
        let unnamed = statements.iter().filter(|statement| statement.name() != "include");
        unnamed.chain(options).chain(of_view).for_each(|statement| left_out.add_statement(statement, None));
        for zone in statements.iter().chain(of_view).filter(|zone| zone.name() == "zone" && !is_internet(zone, "zone"))
        {
            let name = zone.word(1).unwrap_or_default();
            left_out.add(&zone.place, format!("zone {name:?}"), None, LeftOutReason::OtherClass);
        }
        for (other, only) in only_elsewhere(statements, view, &zones) {
            let name = other.word(1).unwrap_or_default();
            let what = format!("the zones that only view {name} has, {}", only.join(", "));
            left_out.add(&other.place, what, None, LeftOutReason::OtherView(name.to_owned()));
        }
        for include in statements.iter().filter(|statement| statement.name() == "include") {
            let words: Vec<&str> = include.words().collect();
            let [_, name, why, ..] = words[..] else { continue };
            let reason = LeftOutReason::MissingInclude(why.to_owned());
            left_out.add(&include.place, format!("include {name:?}"), None, reason);
        }
        let keys = KeyFile::of(statements).without_control(statements, &mut left_out);
        Ok(BindServer {
            directory: value(options, "directory").map(str::to_owned),
            keys,
            rules: found,
            zones,
            left_out: left_out.found,
            restricted_view,
        })
    }

    /// Takes the zones of the view as zones for all clients. Those that `allow-query` limits to the view's clients stay restricted.
    pub(super) fn for_all_clients(mut self) -> BindServer {
        self.zones.iter_mut().for_each(|zone| zone.is_restricted |= !zone.clients.are_all());
        self
    }
}

/// The zones of other views that the chosen one lacks.
fn only_elsewhere<'s>(
    statements: &'s [Statement],
    chosen: Option<&Statement>,
    zones: &[BindZone],
) -> Vec<(&'s Statement, Vec<String>)> {
    let is_other =
        |view: &&Statement| is_internet(view, "view") && view.word(1) != chosen.and_then(|view| view.word(1));
    let mut found = Vec::new();
    for view in statements.iter().filter(is_other) {
        let names =
            view.block().iter().filter(|zone| is_internet(zone, "zone")).filter_map(|zone| zone.word(1)?.parse().ok());
        let missing = names.filter(|name: &Name| !name.is_root() && zones.iter().all(|zone| zone.origin != *name));
        let missing: Vec<String> = missing.map(|name| name.to_string()).collect();
        if !missing.is_empty() {
            found.push((view, missing));
        }
    }
    found
}

fn notified(server: &Remote) -> String {
    server.text() + &server.key.as_ref().map_or_default(|key| format!("#{key}"))
}

/// Whether a zone or view is of the Internet's class, as all that matter are. The class is the word after the name.
pub(super) fn is_internet(statement: &Statement, kind: &str) -> bool {
    statement.name() == kind && statement.word(2).is_none_or(|class| class.eq_ignore_ascii_case("in"))
}

fn choose<'s>(statements: &'s [Statement], wanted: Option<&str>) -> Result<Option<&'s Statement>, Choice> {
    let views: Vec<&Statement> = statements.iter().filter(|statement| is_internet(statement, "view")).collect();
    let names = || views.iter().filter_map(|view| view.word(1)).map(str::to_owned).collect();
    match (wanted, &views[..]) {
        (None, []) => Ok(None),
        (None, [only]) => Ok(Some(*only)),
        (None, _) => Err(Choice::Needed(names())),
        (Some(name), views) => {
            let found = views.iter().find(|view| view.word(1) == Some(name)).copied();
            found.map(Some).ok_or_else(|| Choice::Unknown { name: name.to_owned(), views: names() })
        }
    }
}

/// The statement of a zone that another view shares.
fn in_view<'s>(statements: &'s [Statement], view: &str, origin: &Name) -> Option<&'s Statement> {
    let view = statements.iter().find(|statement| statement.name() == "view" && statement.word(1) == Some(view))?;
    let is_zone = |zone: &&Statement| {
        zone.name() == "zone" && zone.word(1).and_then(|name| name.parse().ok()).as_ref() == Some(origin)
    };
    view.block().iter().find(is_zone)
}
