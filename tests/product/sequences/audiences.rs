//! Law 4: nobody sees or changes what is outside their scope, and a revoked credential stops working.
//!
//! The generators use names that occur nowhere else, so each name is a marker for its audience.

use grapevine_daemon::features::route_table;

use super::entrances::{Outcome, Verdict};
use super::facts::{Fact, Facts, OF_ZONE, POLICY};
use super::generators::TSIG_SECRET;
use super::listings::{CATALOG, accepts};
use super::model::Lease;
use super::probes::OUTSIDER;
use super::run::Run;
use super::step::Action;
use super::surroundings::INTERNAL_TEXT;
use crate::world::Message;

/// The markers that need a scope above `read` and `edit`, and those for the scope `read`.
const SECRETS: [(&str, &str); 4] = [
    ("a TSIG secret", TSIG_SECRET),
    ("a password in a URL", "hunter2"),
    ("an internal page", INTERNAL_TEXT),
    ("a lease", Lease::ADDRESS),
];
const RESTRICTED: [(&str, &str); 10] = [
    ("a view", "vw0"),
    ("a view", "vw1"),
    ("a view's record", "10.66."),
    ("a group or list", "grp0"),
    ("a group or list", "lst0"),
    ("a group's client", "10.77.2."),
    ("a device", "dev0"),
    ("a device", "00:00:5e"),
    ("a rule", "b1.public.net"),
    ("an imported rule", "exact.public.net"),
];
/// The client that may transfer all zones, as a public secondary does.
const SECONDARY: &str = "192.0.2.201";

/// Whether the token with this name may change a fact.
fn may_change(token: &str, fact: &Fact) -> bool {
    let is_of_zone = OF_ZONE.contains(&fact.table) && fact.table != "catalog";
    match token {
        "admin" => true,
        "editor" => is_of_zone || POLICY.contains(&fact.table),
        "owner" => is_of_zone && fact.scope.starts_with("z0.example."),
        "records" => {
            ["record", "ttl", "comment"].contains(&fact.table)
                && fact.scope == "z0.example."
                && !fact.key.ends_with("CHECK")
        }
        "blocker" => POLICY.contains(&fact.table),
        _ => false,
    }
}

impl Run {
    pub(super) fn check_permission(&mut self, action: &Action<'_>, outcome: &Outcome, before: &Facts, after: &Facts) {
        // Some effects are in no listing, such as an invitation.
        let is_reading = action.command.contains("/v1/session") || action.command.starts_with("curl GET");
        if let Some(caller @ ("reader" | "anonymous")) =
            action.token.filter(|_| !is_reading && outcome.verdict == Verdict::Done)
        {
            self.violate(format!("law 4: {caller} may use {}", action.verb()), outcome.said.clone());
        }
        let is_update = action.command.starts_with("nsupdate");
        let may_change = |fact: &Fact| match (action.token, action.command.split(' ').nth(1)) {
            (_, Some(sender)) if is_update => {
                let has_rule = before
                    .table("access")
                    .any(|rule| rule.value.starts_with(sender) && rule.value.contains(" update "));
                has_rule && (!sender.starts_with('k') || before.has("key", &format!("{sender}.")))
            }
            (Some(name), _) => before.values("token", name, "").contains(&&*self.token(name)) && may_change(name, fact),
            _ => true,
        };
        let changed = [after.without(before), before.without(after)];
        if let Some(fact) = changed.iter().flat_map(|facts| &facts.0).find(|fact| !may_change(fact)) {
            let caller = action.token.unwrap_or("an update");
            self.violate(format!("law 4: {caller} changes a {} by {}", fact.table, action.verb()), format!("{fact:?}"));
        }
    }

    /// A new token works at once. Right after a revocation, no reachable node accepts the credential.
    pub(super) fn check_credentials(&mut self, action: &Action<'_>, outcome: &Outcome, has_crashed: bool) {
        let header = match action.meaning()[0].plain[..] {
            _ if outcome.verdict != Verdict::Done || has_crashed => return,
            ["token", "remove", name] => ("authorization", format!("Bearer {}", self.token(name))),
            ["user", "remove", _] | ["user", "set", "password", _] | ["logout"] => ("cookie", self.login.1.clone()),
            ["token", "add", name]
                if !accepts(&self.nodes[action.node], ("authorization", &format!("Bearer {}", self.token(name)))) =>
            {
                return self.violate("law 1: token add: the token does not work".to_owned(), name.to_owned());
            }
            _ => return,
        };
        if let Some(node) =
            self.side(action.node).into_iter().find(|it| accepts(&self.nodes[*it], (header.0, &header.1)))
        {
            self.violate(format!("law 4: a credential works after {}", action.verb()), format!("on n{node}"));
        }
    }

    /// Reads everything that a caller can, and looks for the markers of other audiences.
    pub(super) fn crawl(&mut self, node: usize, caller: &str) {
        let (node, token) = (self.nodes[node].clone(), self.token(caller));
        let zones = node.get("/v1/zones");
        let origins = Vec::from_iter(super::listings::items(&zones).filter_map(|zone| zone["origin"].as_str()));
        let mut pages = Vec::new();
        if let "outsider" | "secondary" = caller {
            let client = if caller == "outsider" { OUTSIDER } else { SECONDARY };
            let rules = ["exact.public.net.imported.", "b0.public.net.rpz.", "ads0.public.net.lst0.list."];
            let queries = rules.map(|name| ("a query", Message::query(name, "CNAME")));
            for (place, query) in queries
                .into_iter()
                .filter(|_| client == OUTSIDER)
                .chain([("the catalog", Message::query(CATALOG, "AXFR"))])
            {
                let records = node.exchange(client, &[query]).iter().flat_map(Message::records).collect::<Vec<_>>();
                pages.push((place, String::new(), format!("{records:?}")));
            }
        } else {
            let headers = Vec::from_iter((caller != "anonymous").then_some(("x-api-key", token.as_str())));
            for (_, route) in route_table().into_iter().filter(|(method, route)| method == "GET" && is_crawled(route)) {
                for path in paths(route, &origins) {
                    pages.push((route, path.clone(), node.http("GET", &path, &headers, "").body));
                }
            }
        }
        let may_read = ["reader", "editor", "owner", "blocker"].contains(&caller);
        let audience = if may_read {
            "a reader"
        } else if caller == "records" {
            "anonymous"
        } else {
            caller
        };
        for (what, marker) in SECRETS.iter().chain(RESTRICTED.iter().filter(|_| !may_read)) {
            // An error may repeat the request.
            for (place, path, page) in pages.iter().filter(|(_, path, _)| !path.contains(marker)) {
                let mut places = page.match_indices(marker).map(|(at, _)| at);
                let Some(at) = places.find(|at| marker.len() > 4 || !is_in_base64(page, *at)) else { continue };
                let excerpt = page.get(at.saturating_sub(80)..at + marker.len()).unwrap_or(page);
                let place = if path.contains(CATALOG) || excerpt.contains(CATALOG) { "the catalog" } else { place };
                self.violate(format!("law 4: {audience} sees {what} in {place}"), format!("{path}: …{excerpt}"));
            }
        }
    }
}

/// The others are static files, or never end.
fn is_crawled(route: &str) -> bool {
    ["/v1/", "/api/", "/metrics"].iter().any(|start| route.starts_with(start))
        && !["events", "wait", "openapi.json"].iter().any(|end| route.ends_with(end))
}

/// The paths of a route, for all zones and some names.
fn paths(route: &str, origins: &[&str]) -> Vec<String> {
    let Some((start, (parameter, end))) =
        route.split_once('{').and_then(|(start, rest)| Some((start, rest.split_once('}')?)))
    else {
        return vec![
            route.to_owned() + if route.contains("find") || route.contains("search") { "?text=0&q=*" } else { "" },
        ];
    };
    let values = match (start, parameter) {
        ("/v1/tables/", _) => {
            &["device", "group", "blocklist", "token", "tsig-key", "user", "view", "local-record"][..]
        }
        ("/v1/blocklists/", _) => &["lst0"],
        (_, "name") => &["www.z0.example", "cloak.public.net"],
        _ if start.contains("tsigkeys") => &["k0."],
        _ => origins,
    };
    values.iter().map(|value| format!("{start}{value}{}", end.replace("{kind}", "TSIG-ALLOW-AXFR"))).collect()
}

/// Whether a position is in a key or a signature, which can contain a short marker by chance.
fn is_in_base64(page: &str, at: usize) -> bool {
    let is_digit = |it: &char| it.is_ascii_alphanumeric() || "+/\\".contains(*it);
    page[..at].chars().rev().take_while(is_digit).count() + page[at..].chars().take_while(is_digit).count() >= 40
}
