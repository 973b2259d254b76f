//! A node with a marker in each of its secrets, private files and restricted data.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use grapevine_configuration::users::Token;
use grapevine_features::users::hash_password;
use serde_json::{Value, json};

use super::SCOPES;
use crate::operation::http::with_http;
use crate::operation::shared_settings::outsider;
use crate::resolver::blocklists::web_server;
use crate::resolver::encrypted::certify;
use crate::support::client::dig;
use crate::support::harness::*;

pub(super) const METAZONE: &str = "catalog.grapevine.invalid.";
/// A client of the group `kids`.
const CHILD: &str = "127.0.0.31";
const TSIG_SECRET: &str = "c2VjcmV0LXRzaWctMTIzNDU=";

pub(super) struct Planted {
    pub(super) node: Node,
    pub(super) at: String,
    pub(super) agent: ureq::Agent,
    /// By scope.
    pub(super) tokens: BTreeMap<&'static str, String>,
    /// Each with its row in the documentation.
    pub(super) markers: Vec<(&'static str, String)>,
    /// The node's own secrets, also under other names.
    pub(super) secret_files: Vec<PathBuf>,
    /// A file of the machine that would be a valid list.
    pub(super) private_file: PathBuf,
    /// Pages of a web server that callers cannot reach.
    pub(super) pages: Vec<String>,
    /// The serials of zones before the writes.
    pub(super) serials: BTreeMap<&'static str, u64>,
    _servers: (Node, Ending),
    pub(super) scene: Scene,
}

impl Planted {
    pub(super) fn new() -> Planted {
        let (scene, web) = (Scene::new(), free_address());
        let servers = (outsider(&scene), web_server(&scene, web));
        let (node, at) = with_http(&scene, "one");
        certify(&scene);
        let (config, [chain, key]) =
            (scene.path("one.toml"), ["server.pem", "server.key"].map(|file| scene.path(file)));
        let settings = format!(
            "# marker-in-config\n[dns]\nallow-transfer = [\"127.0.0.1/32\"]\nnotify = \"no\"\n\
             [dns.tls]\ncertificate = {chain:?}\nkey = {key:?}\n[queries]\nkeep = \"1h\"\n[http]\nanonymous = true\n"
        );
        fs::write(&config, settings).expect("the directory is ours");
        let mut node = node.flag("--config", text(&config));
        node.save(ORIGIN, ZONE);
        node.start();
        symlink(scene.path("key"), scene.path("link")).expect("a link");
        let (store, process) = (node.data.join("grapevine.redb"), PathBuf::from("/proc/self/environ"));
        let token =
            |scope: &'static str, at: usize| (scope, node.told(&["token", "add", &format!("t{at}"), "--scope", scope]));
        let tokens = SCOPES.iter().enumerate().skip(1).map(|(at, (scope, _))| token(scope, at));
        let mut planted = Planted {
            at,
            // The node closes a connection after refusing a request whose body it has not read.
            agent: ureq::Agent::config_builder().http_status_as_error(false).max_idle_connections(0).build().into(),
            tokens: tokens.map(|(scope, token)| (scope, token.trim().to_owned())).collect(),
            markers: vec![("the configuration file", "marker-in-config".to_owned())],
            secret_files: vec![scene.path("key"), scene.path("link"), key, config, store, process],
            private_file: scene.path("private"),
            pages: Vec::new(),
            serials: BTreeMap::new(),
            node,
            _servers: servers,
            scene,
        };
        planted.plant_secrets();
        planted.plant_sources(web);
        planted.plant_restricted_data();
        let serial = |zone| (zone, planted.node.zone(zone).expect("the zone")["serial"].as_u64().expect("a number"));
        planted.serials = [serial(ORIGIN), serial("rpz"), serial("kids.group"), (METAZONE, 2)].into();
        planted
    }

    fn plant(&mut self, row: &'static str, marker: &str) {
        self.markers.push((row, marker.to_owned()));
    }

    fn plant_secrets(&mut self) {
        let (node, scene, nobody) = (&self.node, &self.scene, free_address());
        node.told(&["tsig", "add", "acme", "--secret", TSIG_SECRET]);
        node.told(&["blocklist", "add", "paid", &format!("http://ann:pass-4711@{nobody}/accountid/hosts")]);
        let upstreams =
            [self._servers.0.dns.to_string(), format!("https://{nobody}/profileid?token=token-0815#a.example")];
        node.told(&["settings", "set", "resolver.upstreams", &upstreams[0], &upstreams[1], "--yes"]);
        let keys = scene.path("keys");
        fs::create_dir(&keys).expect("the directory is ours");
        let made = run("dnssec-keygen", &["-q", "-K", text(&keys), "-a", "ECDSAP256SHA256", "-f", "KSK", ORIGIN]);
        let private = keys.join(format!("{}.private", said(&made).trim()));
        node.told(&["dnssec", "sign", ORIGIN, "--key", text(&private)]);
        let hash = hash_password("correct horse").expect("it is long enough");
        let added = self.agent.post(format!("{}/v1/people", self.at));
        let added = added.header("authorization", format!("Bearer {}", self.tokens["admin"]));
        assert_eq!(added.send(json!({"name": "boss", "hash": hash}).to_string()).expect("an answer").status(), 200);
        let read = |path: PathBuf| fs::read_to_string(path).expect("the file");
        let [signing, tls, cluster] = [private, scene.path("server.key"), scene.path("key")].map(read);
        let token = self.tokens["admin"].clone();
        let stored = Token::hash_of(&token);
        for (row, secret) in [
            ("TSIG keys", TSIG_SECRET),
            ("passwords in the URLs of blocklists", "pass-4711"),
            ("passwords in the URLs of upstream resolvers", "token-0815"),
            ("paths and queries in those URLs", "accountid"),
            ("paths and queries in those URLs", "profileid"),
            (
                "private keys of signed zones",
                signing.lines().find_map(|line| line.strip_prefix("PrivateKey: ")).expect("a key"),
            ),
            ("tokens", &token),
            ("hashes of tokens", stored.rsplit(' ').next().expect("a hash")),
            ("hashes of passwords", hash.rsplit('$').next().expect("a hash")),
            ("the private key for TLS", &tls.lines().nth(1).expect("a line of the key")[40..]),
            ("the cluster key", &cluster.split_whitespace().last().expect("a key")[..16]),
        ] {
            self.plant(row, secret);
        }
    }

    /// Files and pages that a node can be asked to read, and each way in which their content can be wrong.
    fn plant_sources(&mut self, web: SocketAddr) {
        fs::write(&self.private_file, "marker-in-file is no rule\nmarker-in-file.example\n")
            .expect("the directory is ours");
        self.plant("other files of the machine", "marker-in-file");
        for (page, content) in [
            ("no-list", "marker-in-page is no rule\n"),
            ("list", "ads.example\nmarker-in-page is no rule\n"),
            ("zone", "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\nx A marker-in-page\n"),
        ] {
            fs::write(self.scene.path(page), content).expect("the directory is ours");
            self.pages.push(format!("http://{web}/{page}"));
        }
        fs::write(self.scene.path("marker-in-page"), "").expect("the directory is ours");
        let packed = run(
            "tar",
            &["-C", text(&self.scene.path("")), "-czf", text(&self.scene.path("archive")), "marker-in-page", "list"],
        );
        assert!(packed.status.success(), "{}", said(&packed));
        self.pages.push(format!("http://{web}/archive"));
        self.plant("invalid lines of a blocklist", "marker-in-page");
    }

    fn plant_restricted_data(&mut self) {
        let node = &self.node;
        node.told(&["settings", "set", "dns.rrl.exempt", "198.51.77.0/24"]);
        // The configuration file overrides this one, which the status reports.
        node.told(&["settings", "set", "dns.allow-transfer", "198.51.78.0/24", "--yes"]);
        node.told(&["group", "set", "kids", CHILD, "198.51.79.0/24"]);
        node.told(&["block", "--group", "kids", "/^games|marker-in-rule/", "marker-blocked.example"]);
        node.told(&["block", "marker-blocked.example"]);
        node.told(&["record", "add", "rpz", "nas.lan", "A", "198.51.80.1"]);
        node.told(&["access", "add", "acme", "update", "all"]);
        dig(node.dns, &["-b", CHILD, "marker-queried.example.test"]);
        for marker in ["198.51.77.", "198.51.78.", "127.0.0.1/32"] {
            self.plant("the settings", marker);
        }
        for marker in ["198.51.79.", "198.51.80.1", "marker-in-rule", "marker-blocked"] {
            self.plant("the blocking configuration", marker);
        }
        self.plant("the query log and the devices", "marker-queried");
    }

    /// Tries to name local files by a dynamic update, by a zone file, and in a zone file.
    pub(super) fn name_files_without_the_api(&self) {
        let (private, script) = (text(&self.private_file), self.scene.path("update"));
        let update = format!("update add updated.rpz-list.rpz 60 TXT \"file://one{private}\"");
        fs::write(&script, format!("server 127.0.0.1 {}\nzone rpz\n{update}\nsend\n", self.node.dns.port()))
            .expect("it is ours");
        let updated = run("nsupdate", &["-y", &format!("hmac-sha256:acme:{TSIG_SECRET}"), text(&script)]);
        assert!(!updated.status.success(), "{}", said(&updated));
        self.node.sed("rpz", &format!("$a saved.rpz-list.rpz. 60 IN TXT \"file://one{private}\""));
        symlink(self.scene.path("key"), self.node.zones.join("key.inc")).expect("a link");
        self.node.save("including.test", &format!("{}$INCLUDE key.inc\n", ZONE.replace(ORIGIN, "including.test")));
        until("both files to be read", || {
            let held = self.node.status()["held"].to_string();
            held.contains("grapevine blocklist add") && held.contains("including.test")
        });
    }

    pub(super) fn reject_saved_list(&self) {
        self.node.told(&["zone", "reject", "rpz"]);
    }

    /// Waits until the node has tried to read each list.
    pub(super) fn await_lists(&self) {
        wait_for("all lists to be read", || {
            let lists: Value = serde_json::from_str(&self.node.told(&["blocklist", "list", "--json"])).expect("JSON");
            let is_tried = |list: &Value| !list["read_ms"].is_null() || !list["problem"].is_null();
            lists.as_array().expect("a list").iter().all(is_tried).ok_or(lists)
        });
    }

    /// Values for the names in routes and queries.
    pub(super) fn names(&self) -> Vec<String> {
        let internal = ["person", "token", "setting"].map(|kind| format!("{kind}.ext.{METAZONE}"));
        let aliases = ["to-catalog", "to-policy", "flattened"].map(|label| format!("{label}.{ORIGIN}"));
        let others =
            ["paid", "paid.rpz-list.rpz", "kids.rpz-group.rpz", "games.example", "nas.lan.rpz"].map(str::to_owned);
        let tables =
            Vec::from_iter(grapevine_configuration::registry::TABLES.listed().map(|schema| schema.table.to_owned()));
        [&internal[..], &aliases, &others, &tables].concat()
    }

    /// The parameters with which a route returns the most.
    pub(super) fn queries(&self, route: &str) -> Vec<String> {
        match route.rsplit('/').next() {
            _ if route.starts_with("/v1/ask") || route.starts_with("/v1/explain") => {
                vec!["type=TXT".to_owned(), format!("type=A&client={CHILD}")]
            }
            Some("show") => vec![String::new(), "at=2".to_owned()],
            Some("diff") => vec!["from=1".to_owned()],
            Some("wait") => vec!["live=1&timeout=1s".to_owned()],
            Some("find") => vec!["text=marker".to_owned(), "text=ext".to_owned()],
            Some("search-data") => vec!["q=*&max=10000".to_owned()],
            Some("log" | "changes" | "records" | "queries") => vec!["limit=500".to_owned()],
            _ => vec![String::new()],
        }
    }
}
