//! Zones below a signed parent that BIND serves, before the eyes of a resolver that validates and has a cache.

use std::fs;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::support::harness::{Node, ORIGIN, Scene, said, text, until, wait_for, wait_within};
use crate::support::internet::Internet;
use crate::zones::signed::Signer;

/// The server of the parent zone, and the resolver of its clients.
const PARENT: &str = "198.18.99.1";
const RESOLVER: &str = "127.55.0.1";
const NODE: &str = "127.0.0.1";
/// The TTL of DS records at the parent, in seconds.
const DS_TTL: u32 = 4;

/// The parent zone `test`, and a resolver that trusts its key.
struct Parent {
    internet: Internet,
}

impl Parent {
    /// The resolver keeps nothing for longer than `max_ttl` seconds.
    fn start(name: &str, max_ttl: u32) -> Parent {
        let mut internet = Internet::start(name);
        let home = internet.path("parent");
        fs::create_dir(&home).expect("the directory is ours");
        let zone = format!(
            "$TTL 4\n@ SOA ns host 1 60 60 86400 4\n@ NS ns\nns A {PARENT}\nexample NS ns.example\nns.example A {NODE}\n"
        );
        fs::write(home.join("zone"), zone).expect("the directory is ours");
        let config = format!(
            "options {{ directory {home:?}; pid-file \"pid\"; session-keyfile \"key\"; listen-on {{ {PARENT}; }};
 listen-on-v6 {{ none; }}; recursion no; notify no; dnssec-validation no; }};\ncontrols {{ }};
zone \"test\" {{ type primary; file \"zone\"; dnssec-policy default; allow-update {{ any; }}; }};\n"
        );
        fs::write(home.join("named.conf"), config).expect("the directory is ours");
        let done = internet.exec("ip", &["address", "add", &format!("{PARENT}/32"), "dev", "lo"]).status();
        assert!(done.expect("ip runs").success());
        let quiet = |command: &mut std::process::Command| {
            command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts")
        };
        let config = home.join("named.conf");
        let server = quiet(&mut internet.exec("named", &["-4", "-n", "1", "-f", "-c", text(&config)]));
        internet.servers.push(server);
        let is_key = |line: &&str| line.contains("257 3 13");
        let keys = || internet.dig(PARENT, &["test", "DNSKEY", "+noall", "+answer"]);
        until("the parent's key", || keys().lines().any(|line| is_key(&line)));
        let anchor = keys().lines().find(is_key).expect("one").to_owned();
        fs::write(home.join("anchor"), anchor).expect("the directory is ours");
        let config = format!(
            "server:\n interface: {RESOLVER}\n do-daemonize: no\n username: \"\"\n chroot: \"\"\n pidfile: \"\"
 directory: {home:?}\n use-syslog: no\n do-not-query-localhost: no\n module-config: \"validator iterator\"
 trust-anchor-file: \"anchor\"\n cache-max-ttl: {max_ttl}\n num-threads: 1\n do-ip6: no\n local-zone: \"test.\" nodefault\n access-control: 0.0.0.0/0 allow
remote-control:\n control-enable: no\nstub-zone:\n name: \"test\"\n stub-addr: {PARENT}\n stub-prime: no\n"
        );
        fs::write(home.join("unbound.conf"), config).expect("the directory is ours");
        let config = home.join("unbound.conf");
        let resolver = quiet(&mut internet.exec("unbound", &["-d", "-c", text(&config)]));
        internet.servers.push(resolver);
        until("the resolver", || internet.dig(RESOLVER, &["test", "SOA"]).contains("status: NOERROR"));
        Parent { internet }
    }

    /// A node with this zone that asks this resolver about the parent.
    fn node(&self, zone: &str) -> Node {
        let config = self.internet.path("node.toml");
        fs::write(&config, format!("[resolver]\nroutes = [\"test={RESOLVER}\"]\n")).expect("the directory is ours");
        self.internet.node_with(NODE, &["--config", text(&config)], zone)
    }

    /// Changes the DS records of the zone.
    fn set_ds(&self, ds: Option<&str>) {
        let add = ds.map_or_default(|ds| format!("update add {ORIGIN} {DS_TTL} DS {ds}\n"));
        let script = self.internet.path("update");
        fs::write(&script, format!("server {PARENT}\nzone test\nupdate delete {ORIGIN} DS\n{add}send\n"))
            .expect("the directory is ours");
        let output = self.internet.exec("nsupdate", &[text(&script)]).output().expect("nsupdate runs");
        assert!(output.status.success(), "{}", said(&output));
    }

    fn resolve(&self, name: &str) -> String {
        self.internet.dig(RESOLVER, &[name, "A", "+dnssec"])
    }

    /// Asks all the time while something happens. No answer may be refused by the validator.
    fn always_resolves(&self, happens: impl FnOnce()) {
        let done = AtomicBool::new(false);
        let refused = std::thread::scope(|scope| {
            let asker = scope.spawn(|| {
                let mut refused = Vec::new();
                while !done.load(Ordering::Relaxed) {
                    let answers =
                        [format!("www.{ORIGIN}"), format!("missing.{ORIGIN}")].map(|name| self.resolve(&name));
                    refused.extend(answers.into_iter().filter(|answer| answer.contains("SERVFAIL")));
                    // A bogus answer lasts for a TTL, so this pace misses none.
                    std::thread::sleep(Duration::from_millis(200));
                }
                refused
            });
            let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(happens));
            done.store(true, Ordering::Relaxed);
            let refused = asker.join().expect("it only asks");
            outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            refused
        });
        assert!(refused.is_empty(), "{}", refused.join("\n"));
    }
}

fn plain(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn signatures_leave_only_after_every_cache_has_forgotten_the_key() {
    let parent = Parent::start("unsign", 4);
    // Caches and secondaries forget all of it within three seconds.
    let node = parent.node(&format!("$TTL 2\n@ SOA ns host 1 1 1 86400 2\n@ NS ns\nns A {NODE}\nwww A 192.0.2.81\n"));
    let records = |rtype| parent.internet.dig(NODE, &["+short", ORIGIN, rtype]);
    let status = || -> Value { serde_json::from_str(&node.told(&["dnssec", "list", "--json"])).expect("it is JSON") };
    parent.always_resolves(|| {
        let told = plain(&node.told(&["dnssec", "sign", ORIGIN]));
        assert!(told.contains("can still have unsigned answers. From 20"), "{told}");
        assert_eq!(records("CDS"), "", "the parent must not act yet");
        assert_eq!(parent.internet.dig(RESOLVER, &["+short", ORIGIN, "DS"]), "", "the node's resolver remembers that");
        until("the offer to the parent", || records("CDS").contains(" 13 2 "));
        parent.set_ds(status()[0]["ds"][0].as_str());
        until("a validated answer", || parent.resolve("www.example.test").contains(" ad;"));

        let refused = node.ctl(&["dnssec", "unsign", ORIGIN]);
        assert_eq!(refused.status.code(), Some(4));
        assert!(plain(&said(&refused)).contains("has a DS record for example.test."), "{}", said(&refused));
        let told = plain(&node.told(&["dnssec", "unsign", ORIGIN, "--yes"]));
        assert!(told.contains("Remove the DS records from the parent zone"), "{told}");
        assert_eq!(records("CDS").trim(), "0 0 0 00");
        parent.set_ds(None);
        // Validators trust the zone's keys for an hour after they have forgotten the DS record.
        let next_s = wait_for("the moment", || status()[0]["next_s"].as_u64().ok_or("not known yet"));
        let now_s = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later").as_secs();
        assert!((3500..3700).contains(&next_s.saturating_sub(now_s)), "{next_s} at {now_s}");
        until("the resolver to forget the record", || !parent.resolve("www.example.test").contains(" ad;"));
        assert!(!records("DNSKEY").is_empty(), "other caches can have it");
        let refused = node.ctl(&["dnssec", "unsign", ORIGIN, "--now"]);
        assert!(plain(&said(&refused)).contains("caches can have one until 20"), "{}", said(&refused));
        // Only this resolver matters here.
        let told = plain(&node.told(&["dnssec", "unsign", ORIGIN, "--now", "--yes"]));
        assert!(told.contains("is not signed any more warning: The parent zone has no DS record"), "{told}");
        until("an answer without signatures", || !parent.resolve("www.example.test").contains("RRSIG"));
    });
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_zone_that_is_signed_elsewhere_is_adopted_once_no_client_expects_signatures() {
    let parent = Parent::start("adopt", 86_400);
    let scene = Scene::new();
    let signer = Signer::new(&scene);
    let node = parent.node(&signer.sign(11));
    until("the signed zone", || parent.internet.dig(NODE, &["+short", ORIGIN, "DNSKEY"]).contains("257 "));
    let (_, ds) =
        signer.ds().split_once(" DS ").map(|(zone, ds)| (zone.to_owned(), ds.trim().to_owned())).expect("one");
    parent.set_ds(Some(&ds));
    until("a validated answer", || parent.resolve(&format!("www.{ORIGIN}")).contains(" ad;"));
    let adopt = || node.ctl(&["zone", "adopt", ORIGIN]);
    parent.always_resolves(|| {
        let refused = adopt();
        assert_eq!(refused.status.code(), Some(4));
        assert!(plain(&said(&refused)).contains("has a DS record for example.test."), "{}", said(&refused));
        parent.set_ds(None);
        let refused = adopt();
        assert!(plain(&said(&refused)).contains("caches can have one until 20"), "{}", said(&refused));
        // The signer's TTL is a minute.
        wait_within(Duration::from_secs(150), "the caches to forget the record", || {
            if adopt().status.success() { Ok(()) } else { Err("refused") }
        });
        assert!(parent.internet.dig(NODE, &["+short", ORIGIN, "DNSKEY"]).is_empty());
        let unsigned = parent.resolve(&format!("ns1.{ORIGIN}"));
        assert!(unsigned.contains("127.0.0.1") && !unsigned.contains("RRSIG"), "{unsigned}");
    });
    assert!(!node.told(&["status"]).contains("DS record"), "nobody expects signatures");

    // Deliberate or over the API, it happens at once, and people are told.
    parent.set_ds(Some(&ds));
    node.save(ORIGIN, &signer.sign(30));
    until("the signed zone", || parent.internet.dig(NODE, &["+short", ORIGIN, "DNSKEY"]).contains("257 "));
    until("the DS record", || !adopt().status.success());
    let deleted = plain(&node.told(&["zone", "remove", ORIGIN]));
    assert!(deleted.contains("warning: the parent zone has a DS record"), "{deleted}");
    until("the warning", || plain(&node.told(&["status"])).contains("which is not signed here any more"));
}
