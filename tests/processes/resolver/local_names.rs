//! Local names, as clients get them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use hickory_server::proto::op::ResponseCode;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::operation::http::{curl, with_anonymous_http};
use crate::operation::shared_settings::outsider;
use crate::support::client::{dig, resolve};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::zones::views::clients::command;

/// The sorted data of an answer, or its response code.
fn answer(node: &Node, question: &str) -> String {
    let (name, rtype) = question.split_once(' ').unwrap_or((question, "A"));
    match resolve(node.dns, &format!("{name}."), rtype.parse().expect("a type")) {
        Some(response) if response.metadata.response_code == ResponseCode::NoError => {
            let data = BTreeSet::from_iter(response.answers.iter().map(|record| record.data.to_string()));
            Vec::from_iter(data).join(" ")
        }
        other => other.map_or("no response".to_owned(), |response| format!("{:?}", response.metadata.response_code)),
    }
}

fn expect(node: &Node, answers: &[(&str, &str)]) {
    for (question, expected) in answers {
        wait_for(&format!("{expected:?} for {question}"), || match answer(node, question) {
            found if found == *expected => Ok(()),
            found => Err(found),
        });
    }
}

/// The upstream has records for all names in the first domain, and none in the second.
const DOMAINS: [&str; 2] = ["public.corp.example", "none.corp.example"];
const LABELS: [&str; 6] = ["", "a.", "b.", "a.a.", "routed.", "a.routed."];
/// Each type with the upstream's data, and the start of local data.
const TYPES: [[&str; 3]; 3] = [["A", "192.0.2.1", "10.0.0."], ["AAAA", "2001:db8::1", "fd00::"], ["TXT", "out", "in"]];

/// The oracle. It shares no code with the program.
#[derive(Clone, PartialEq, Default)]
struct Model {
    /// Name, type and data.
    records: BTreeSet<[String; 3]>,
    /// Whether each domain is local-only, or forwarded.
    domains: BTreeMap<String, bool>,
}

impl Model {
    /// Makes a random change, and returns its command.
    fn change(&mut self, rng: &mut StdRng) -> String {
        let domain = [&LABELS[..], &DOMAINS].map(|all| *all.choose(rng).expect("some")).concat();
        let name = if rng.random_bool(0.3) { format!("*.{domain}") } else { domain.clone() };
        let [rtype, _, start] = *TYPES.choose(rng).expect("some");
        let record = [name.clone(), rtype.to_owned(), format!("{start}{}", rng.random_range(1..4))];
        match *["add", "add", "set", "remove", "remove", "", "--forward", "no rule"].choose(rng).expect("some") {
            verb @ ("add" | "set") => {
                self.records.retain(|other| verb == "add" || other[..2] != record[..2]);
                self.records.insert(record.clone());
                format!("local {verb} {}", record.join(" "))
            }
            "remove" => {
                self.records.retain(|other| other[0] != name);
                format!("local remove {name}")
            }
            "no rule" => {
                self.domains.remove(&domain);
                format!("local domain remove {domain}")
            }
            flag => {
                self.domains.insert(domain.clone(), flag.is_empty());
                format!("local domain add {domain} {flag}")
            }
        }
    }

    /// The rules for the clients of a view.
    fn with_view(&self, view: &Model) -> Model {
        let mut all = self.clone();
        all.records
            .retain(|it| !view.records.iter().any(|own| own[0] == it[0] && (own[1] == "TXT") == (it[1] == "TXT")));
        all.records.extend(view.records.clone());
        all.domains.extend(view.domains.clone());
        all
    }

    fn answer(&self, name: &str, [rtype, outside, _]: [&str; 3]) -> String {
        let rules = self.domains.clone().into_iter().chain(DOMAINS.map(|it| (format!("routed.{it}"), false)));
        let rules = rules.filter(|(domain, _)| format!(".{name}").ends_with(&format!(".{domain}")));
        let (domain, is_only) = rules.max_by_key(|(domain, _)| domain.len()).unwrap_or_default();
        let covers =
            |owner: &str| owner.strip_prefix('*').is_some_and(|it| name.ends_with(it) && it.len() > domain.len());
        let owners = self.records.iter().map(|it| it[0].as_str());
        let has_addresses =
            |owner: &str| rtype != "TXT" && self.records.iter().any(|it| it[0] == owner && it[1] != "TXT");
        let matching = owners.clone().filter(|it| *it == name || covers(it));
        let owner = matching.max_by_key(|it| (has_addresses(it), *it == name, it.len()));
        let own = self.records.iter().filter(|it| Some(it[0].as_str()) == owner);
        let data = Vec::from_iter(own.clone().filter(|it| it[1] == rtype).map(|it| it[2].as_str())).join(" ");
        let is_local = is_only || !data.is_empty() || rtype != "TXT" && own.clone().any(|it| it[1] != "TXT");
        let exists =
            owner.is_some() || is_only && domain == name || owners.clone().any(|it| it.ends_with(&format!(".{name}")));
        match exists {
            _ if !is_local && name.ends_with(DOMAINS[0]) => outside.to_owned(),
            true => data,
            false => "NXDomain".to_owned(),
        }
    }
}

#[test]
fn random_edits_undos_and_restarts_give_the_answers_of_the_model() {
    let mut cluster = Cluster::start(2);
    let (outside, mut rng, mut models) = (outsider(&cluster.scene), StdRng::seed_from_u64(69), <[Model; 3]>::default());
    command(&cluster.nodes[0], "view add wide 127.0.0.0/8\nview add narrow 127.9.0.0/16");
    for [rtype, data, _] in TYPES {
        outside.told(&["record", "add", "corp.example", &format!("public {rtype} {data}\n*.public {rtype} {data}")]);
    }
    let routes = DOMAINS.map(|domain| format!("routed.{domain}={}", outside.dns)).join(" ");
    command(
        &cluster.nodes[0],
        &format!("settings set resolver.upstreams {}\nsettings set resolver.routes {routes}", outside.dns),
    );
    for step in 0..rounds(120) {
        let (index, is_narrow) = (rng.random_range(0..3), step / 20 % 2 == 1);
        // The client moves between the views.
        command(
            &cluster.nodes[0],
            if is_narrow { "view set narrow 127.0.0.1" } else { "view set narrow 127.9.0.0/16" },
        );
        let (model, flag) = (&mut models[index], ["", " --view wide", " --view narrow"][index]);
        let before = model.clone();
        println!("{}", command(&cluster.nodes[0], &(model.change(&mut rng) + flag)));
        if *model != before && rng.random_bool(0.2) {
            command(&cluster.nodes[0], "undo --yes");
            *model = before;
        }
        let model = models[0].with_view(&models[1 + usize::from(is_narrow)]);
        if step % 30 == 29 {
            cluster.nodes[1].kill();
            cluster.nodes[1].start();
        }
        for name in DOMAINS.iter().flat_map(|domain| LABELS.map(|labels| [labels, domain].concat())) {
            for rtype in TYPES {
                expect(&cluster.nodes[step % 2], &[(&format!("{name} {}", rtype[0]), &model.answer(&name, rtype))]);
            }
        }
    }
}

#[test]
fn cnames_lead_between_local_names_zones_and_upstreams() {
    let scene = Scene::new();
    let (outside, node) = (outsider(&scene), scene.serving_node("one"));
    command(&outside, "record add corp.example in CNAME nas.corp.example.");
    command(&node, &format!("settings set resolver.upstreams {}", outside.dns));
    command(
        &node,
        "local add nas.corp.example A 10.0.0.9
         local add out.lan CNAME www.corp.example
         local add own.lan CNAME x.wild.example.test
         local add loop.lan CNAME pool.lan
         local add pool.lan CNAME loop.lan
         block www.corp.example
         record add example.test *.wild CNAME nas.corp.example.
         dnssec sign example.test",
    );
    expect(
        &node,
        &[
            ("in.corp.example", "10.0.0.9 nas.corp.example."),
            ("in.corp.example MX", "nas.corp.example."),
            ("out.lan", "192.0.2.80 www.corp.example."),
            ("own.lan", "10.0.0.9 nas.corp.example. x.wild.example.test."),
            ("loop.lan", "ServFail"),
            ("9.0.0.10.in-addr.arpa PTR", "nas.corp.example."),
        ],
    );
    let section = |flag| dig(node.dns, &["+rec", "+dnssec", "+noall", flag, "x.wild.example.test"]);
    until("the wildcard's proof", || section("+answer").contains("10.0.0.9") && section("+authority").contains("NSEC"));
    command(&node, "zone add 10.in-addr.arpa");
    expect(&node, &[("9.0.0.10.in-addr.arpa PTR", "nas.corp.example."), ("9.0.0.10.in-addr.arpa TXT", "")]);
    command(&node, "local add in.corp.example A 10.0.0.5");
    expect(&node, &[("in.corp.example MX", "")]);
    command(&node, "local domain add corp.example");
    assert!(said(&node.ctl(&["record", "add", ORIGIN, "app ALIAS www.corp.example."])).contains("has no address"));
    assert!(command(&node, "explain own.lan").contains("local name nas.corp.example."));
    assert!(said(&node.ctl(&["local", "add", "out.lan", "TXT", "x"])).contains("CNAME beside"));
    assert!(said(&node.ctl(&["local", "add", "x.example.test", "TXT", "x"])).contains("cannot be a local name"));
}

#[test]
fn imported_names_outlast_blocking_rules_pauses_and_another_import() {
    let scene = Scene::new();
    let (outside, node, file) = (outsider(&scene), scene.serving_node("one"), scene.path("dnsmasq.conf"));
    // Earlier releases imported local names into this zone.
    let old = scene.path("imported.zone");
    fs::write(&old, "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n@ NS a.\nold.lan A 10.0.0.7\n").expect("the directory is ours");
    command(&node, &format!("apply {}\nsettings add resolver.policies imported", text(&old)));
    for lines in [
        "host-record=nas.lan,10.0.0.9\naddress=/www.corp.example/#",
        "local=/lan/\naddress=/wild.example/10.0.0.1\naddress=/bad.wild.example/",
    ] {
        fs::write(&file, format!("no-hosts\nno-resolv\nserver=127.0.0.1#{}\n{lines}\n", outside.dns.port()))
            .expect("ours");
        node.told(&["resolver", "import", text(&file)]);
    }
    until("the closer rule", || dig(node.dns, &["+rec", "bad.wild.example"]).contains("(Blocked)"));
    assert!(!command(&node, "local list").contains("PTR"));
    command(&node, "local add old.lan TXT note");
    for (rule, blocked) in [("block lan.", "0.0.0.0"), ("allow nas.lan old.lan", "0.0.0.0"), ("pause 5m", "192.0.2.80")]
    {
        command(&node, rule);
        expect(
            &node,
            &[("www.corp.example", blocked), ("nas.lan", "10.0.0.9"), ("old.lan", "10.0.0.7"), ("x.lan", "NXDomain")],
        );
    }
}

#[test]
fn local_names_need_no_upstream_and_reach_only_clients_that_may_resolve() {
    let scene = Scene::new();
    let (mut node, url) = with_anonymous_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    command(
        &node,
        "local add nas.lan CNAME marker.lan\nlocal add marker.lan A 10.0.0.9\nrecord add example.test in CNAME nas.lan.",
    );
    expect(&node, &[("in.example.test", "10.0.0.9 marker.lan. nas.lan."), ("marker.lan MX", "")]);
    command(&node, "settings set resolver.allow 192.0.2.0/24 --yes");
    expect(&node, &[("nas.lan", "Refused"), ("9.0.0.10.in-addr.arpa PTR", "Refused"), ("in.example.test", "nas.lan.")]);
    for path in ["local", "tables/local-record", "changes", "status", "explain/nas.lan", "ask/nas.lan"] {
        let (_, body) = curl(&url, &format!("/v1/{path}"), &[]);
        assert!(!body.contains("marker"), "{path}: {body}");
    }
}

#[test]
fn the_closest_rewrite_of_adguard_home_wins_and_a_later_import_replaces_it() {
    let scene = Scene::new();
    let (outside, node, file) = (outsider(&scene), scene.serving_node("one"), scene.path("AdGuardHome.yaml"));
    let import = |rewrites: &[(&str, &str)]| {
        let lines: String =
            rewrites.iter().map(|(name, to)| format!("  - {{domain: '{name}', answer: {to}}}\n")).collect();
        fs::write(
            &file,
            format!("schema_version: 14\ndns:\n  upstream_dns: ['{}']\n  rewrites:\n{lines}", outside.dns),
        )
        .expect("it is ours");
        node.told(&["resolver", "import", text(&file), "--yes"]);
    };
    import(&[("*.corp.example", "www.corp.example"), ("nas.lan", "10.0.0.9")]);
    expect(&node, &[("x.corp.example", "192.0.2.80 www.corp.example."), ("nas.lan", "10.0.0.9")]);
    import(&[
        ("*.corp.example", "10.0.0.1"),
        ("www.corp.example", "A"),
        ("*.z.corp.example", "0.0.0.0"),
        ("nas.lan", "0.0.0.0"),
    ]);
    expect(
        &node,
        &[
            ("x.www.corp.example", "10.0.0.1"),
            ("www.corp.example", "192.0.2.80"),
            ("x.z.corp.example", "0.0.0.0"),
            ("nas.lan", "0.0.0.0"),
        ],
    );
}
