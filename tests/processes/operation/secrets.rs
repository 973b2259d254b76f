//! No scope leads to a secret or to restricted data beyond the tables in the manual.
//!
//! The test plants a marker in everything that is not public. Then each scope makes every write of the route table with
//! hostile arguments, and reads every route. DNS, transfers, metrics and the log are searched too. A new route that changes
//! something fails the test until `writes` has arguments for it.

mod planted;
mod writes;

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};
use std::path::Path;

use grapevine_daemon::features::route_table;
use serde_json::Value;

use self::planted::{METAZONE, Planted};
use crate::support::harness::*;

/// The scopes of the tokens, and the rights of the documentation that each includes. The empty one has no token.
const SCOPES: [(&str, &[&str]); 9] = [
    ("", &[]),
    ("records:example.test", &[]),
    ("records", &[]),
    ("read", &["read"]),
    ("queries", &["read", "queries"]),
    ("edit:example.test", &["read"]),
    ("edit:rpz", &["read"]),
    ("edit", &["read"]),
    ("admin", &["read", "queries", "admin"]),
];

/// A row of a table in the documentation.
#[derive(Debug)]
struct Permission {
    /// The routes that return it. Without any, every route may.
    ways: BTreeSet<String>,
    /// `None` if nobody may read it.
    right: Option<String>,
}

/// The tables "Stored secrets" and "Restricted data". Their last column has the right.
fn documented() -> BTreeMap<String, Permission> {
    let read = |page| std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("the page");
    let page = read("docs/reference/security.md") + &read("docs/reference/permissions.md");
    let mut permissions = BTreeMap::new();
    for heading in ["## Stored secrets", "## Restricted data"] {
        let section = page.split(heading).nth(1).expect("the section").lines();
        for row in section.skip_while(|line| !line.starts_with("|--")).skip(1).take_while(|line| line.starts_with('|'))
        {
            let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
            let spans = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
            let ways = if cells.len() == 4 { spans(cells[2]) } else { Vec::new() };
            let right = spans(cells[cells.len() - 1]).into_iter().next();
            permissions.insert(cells[0].to_owned(), Permission { ways: ways.into_iter().collect(), right });
        }
    }
    permissions
}

/// Searches everything that a node returns for the markers.
struct Search<'p> {
    planted: &'p Planted,
    permissions: BTreeMap<String, Permission>,
    /// The rows that were found, each with the way.
    found: BTreeSet<(&'static str, String)>,
    leaks: BTreeSet<String>,
}

impl Search<'_> {
    /// `sent` is the request. A marker that the client has sent itself is no leak.
    fn look(&mut self, rights: &[&str], way: &str, sent: &str, answer: &[u8]) {
        let (answer, sent_lower) = (String::from_utf8_lossy(answer).to_lowercase(), sent.to_lowercase());
        for (row, marker) in &self.planted.markers {
            let marker = marker.to_lowercase();
            if !answer.contains(&marker) || sent_lower.contains(&marker) {
                continue;
            }
            let Permission { ways, right } = self.permissions.get(*row).unwrap_or_else(|| panic!("no row: {row}"));
            if right.as_deref().is_some_and(|right| rights.contains(&right)) && (ways.is_empty() || ways.contains(way))
            {
                self.found.insert((row, way.to_owned()));
            } else {
                self.leaks.insert(format!("{row} ({marker}) with the rights {rights:?}: {sent:.200}"));
            }
        }
    }

    /// Sends a request, and returns its status.
    fn request(&mut self, scope: usize, (method, route): (&str, &str), path: &str, body: &Value) -> u16 {
        let (name, rights) = SCOPES[scope];
        let request = ureq::http::Request::builder().method(method).uri(format!("{}{path}", self.planted.at));
        let request = match self.planted.tokens.get(name) {
            Some(token) => request.header("authorization", format!("Bearer {token}")),
            None => request,
        };
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let sent = format!("{name:?} {method} {path} {body}");
        let response = self.planted.agent.run(request.body(body).expect("a request"));
        let response = response.unwrap_or_else(|error| panic!("{sent}: {error}"));
        let (status, mut answer) = (response.status().as_u16(), format!("{:?}", response.headers()).into_bytes());
        let mut body = BufReader::new(response.into_body().into_reader());
        // A stream of events never ends, and its first line has the whole state.
        while body.read_until(b'\n', &mut answer).expect("a body") > 0 && route != "/v1/events" {}
        self.look(rights, &format!("{method} {route}"), &sent, &answer);
        status
    }

    fn write_everything(&mut self) {
        for (scope, (name, _)) in SCOPES.iter().enumerate() {
            for (method, route) in route_table().into_iter().filter(|(method, _)| method != "GET") {
                let probe =
                    route.replace("{origin}", "scratch.test").replace("{id}", "scratch.test.").replace("{name}", "x");
                match writes::hostile(self.planted, name, (&method, route)) {
                    Some(requests) => {
                        for (path, body) in requests {
                            self.request(scope, (&method, route), &path, &body);
                        }
                    }
                    None if *name == "admin" => {}
                    None => {
                        let status = self.request(scope, (&method, route), &probe, &Value::Null);
                        assert_matches!(status, 401 | 403, "{name:?} may {method} {route}: add it to `writes`");
                    }
                }
            }
            if *name == "edit" {
                self.planted.name_files_without_the_api();
                self.planted.await_lists();
                self.read_everything();
                self.planted.reject_saved_list();
            }
        }
    }

    fn read_everything(&mut self) {
        let zones = self.planted.node.status()["zones"].as_array().expect("a list").clone();
        let zones = zones.iter().map(|zone| word(&zone["origin"])).chain([METAZONE.to_owned()]);
        let zones: Vec<String> = zones.collect();
        let names = self.planted.names();
        for (method, route) in route_table().into_iter().filter(|(method, _)| method == "GET") {
            let paths: Vec<String> = match route.split_once('{').and_then(|(_, rest)| rest.split_once('}')) {
                Some(("origin" | "id", _)) => zones.iter().map(|zone| filled(route, zone)).collect(),
                Some(_) => names.iter().map(|name| filled(route, name)).collect(),
                None => vec![route.to_owned()],
            };
            for path in paths {
                for query in self.planted.queries(route) {
                    for scope in 0..SCOPES.len() {
                        self.request(scope, (&method, route), &format!("{path}?{query}"), &Value::Null);
                    }
                }
            }
        }
        self.read_by_dns(&zones, &names);
        let Planted { node, .. } = self.planted;
        self.look(&[], "metrics", "grapevine metrics", node.told(&["metrics"]).as_bytes());
        // The log is for administrators, and gets no secret.
        self.look(&["read", "queries", "admin"], "log", "the log", node.log().as_bytes());
    }

    /// The address 127.0.0.1 may transfer all zones.
    fn read_by_dns(&mut self, zones: &[String], names: &[String]) {
        let transfers = zones.iter().flat_map(|zone| [format!("{zone} AXFR"), format!("{zone} IXFR=1")]);
        let queries = names.iter().flat_map(|name| ["TXT", "A", "ANY"].map(|rtype| format!("{name} {rtype}")));
        let batch = self.planted.scene.path("queries");
        std::fs::write(&batch, transfers.chain(queries).collect::<Vec<_>>().join("\n")).expect("the directory is ours");
        for (source, rights) in [("127.0.0.1", &["read"][..]), ("127.0.0.2", &[])] {
            let port = self.planted.node.dns.port().to_string();
            let options =
                ["@127.0.0.1", "-p", &port, "-b", source, "+tcp", "+norec", "+noquestion", "-f", text(&batch)];
            let answers = run("dig", &options).stdout;
            let has_list = String::from_utf8_lossy(&answers).contains("PTR\texample.test.")
                || String::from_utf8_lossy(&answers).contains("PTR example.test.");
            assert_eq!(has_list, !rights.is_empty(), "secondaries get the list of zones, and others do not");
            self.look(rights, "DNS", &format!("dig from {source}"), &answers);
        }
    }
}

/// A route with a value for its parameter.
fn filled(route: &str, value: &str) -> String {
    let (before, rest) = route.split_once('{').expect("a parameter");
    format!("{before}{value}{}", rest.split_once('}').expect("its end").1)
}

#[test]
fn no_scope_reads_a_secret_or_restricted_data_beyond_the_documented_tables() {
    let planted = Planted::new();
    let mut search =
        Search { planted: &planted, permissions: documented(), found: BTreeSet::new(), leaks: BTreeSet::new() };
    search.write_everything();
    planted.await_lists();
    search.read_everything();
    let leaks: Vec<&String> = search.leaks.iter().collect();
    assert!(leaks.is_empty(), "{} leaks: {:#?}", leaks.len(), &leaks[..leaks.len().min(40)]);

    // The markers are there, and the search finds them.
    for (row, Permission { ways, right }) in &search.permissions {
        assert!(planted.markers.iter().any(|(planted, _)| planted == row), "nothing is planted for: {row}");
        let found: BTreeSet<&String> =
            search.found.iter().filter(|(found, _)| found == row).map(|(_, way)| way).collect();
        // A backup is compressed, and an invitation leads to the key only with `grapevine join`.
        let direct: Vec<&String> =
            ways.iter().filter(|way| !way.ends_with("/backup") && !way.ends_with("/invite")).collect();
        assert!(
            direct.iter().all(|way| found.contains(way)),
            "{row} is documented in {ways:?}, and found in {found:?}"
        );
        assert!(right.is_none() || !ways.is_empty() || !found.is_empty(), "{row} is not found with its right");
    }
}
