//! Configurations as users have them.

use std::assert_matches;

use grapevine_features::bind_syntax::{LeftOut, LeftOutReason, expand, parse, read_keys};

use super::*;

fn server(text: &str, view: Option<&str>) -> Result<BindServer, Choice> {
    BindServer::read(&parse("named.conf", text).expect("it is well-formed"), view)
}

fn only(text: &str) -> BindServer {
    server(text, None).expect("there is nothing to choose")
}

fn shown<T: ToString>(found: &[T]) -> Vec<String> {
    found.iter().map(ToString::to_string).collect()
}

const KEY: &str = "secret \"c2VjcmV0IHNlY3JldA==\";";

#[test]
fn statements_have_their_words_blocks_and_lines() {
    let text = "# one\nacl \"in\" { !10.0.0.1; 10/8; };\n/* two\n */ include \"/etc/x\"; // three\ncontrols { inet ::1 allow { any; } keys { k; }; };";
    let found = parse("a", text).expect("it is well-formed");
    let lines: Vec<String> = found.iter().map(|found| format!("{} {}", found.place, found.name())).collect();
    assert_eq!(lines, ["a:2 acl", "a:4 include", "a:5 controls"]);
    assert_eq!(found[0].block()[1].name(), "10/8");
    assert_eq!(found[1].word(1), Some("/etc/x"));
    for (broken, line, what) in [
        ("a;\nb {\n c;", 2, "never closed"),
        ("a;\n};", 2, "without an opening one"),
        ("a { b };", 1, "semicolon is missing"),
        ("\n\nzone \"x", 3, "quotation mark"),
        ("/* x", 1, "comment"),
        ("a;\nb", 2, "semicolon is missing"),
        (&"{".repeat(100), 1, "too deeply"),
    ] {
        let error = parse("f", broken).expect_err(broken);
        assert!(error.place.line == line && error.what.contains(what), "{broken}: {error}");
    }
}

#[test]
fn included_files_take_the_place_of_their_statement_and_missing_ones_are_named() {
    let text = "options { directory \"/var\"; }; include \"zones\"; zone \"b.example\" { include \"body\"; }; include \"gone\";";
    let mut asked = Vec::new();
    let mut load = |name: &str, directory: Option<&str>| {
        asked.push(format!("{name} {}", directory.unwrap_or_default()));
        let text = match name {
            "zones" => "zone \"a.example\" { type primary; file \"a\"; };",
            "body" => "type primary; file \"b\";",
            _ => return Err("no such file".to_owned()),
        };
        Ok(vec![(name.to_owned(), text.to_owned())])
    };
    let found = expand(parse("named.conf", text).expect("well-formed"), &mut load).expect("no error");
    assert_eq!(asked, ["zones /var", "body /var", "gone /var"]);
    let server = BindServer::read(&found, None).expect("no views");
    let zones = found.iter().filter(|statement| statement.name() == "zone");
    assert_eq!(Vec::from_iter(zones.map(|zone| zone.place.to_string())), ["zones:1", "named.conf:1"]);
    assert_eq!(Vec::from_iter(server.zones.iter().map(|zone| zone.origin.to_string())), ["a.example.", "b.example."]);
    assert!(shown(&server.left_out)[0].ends_with("include \"gone\""), "{:?}", server.left_out);
    assert_matches!(&server.left_out[0].reason, LeftOutReason::MissingInclude(why) if why.starts_with("no such file")
    );
    let endless = expand(parse("a", "include \"a\";").expect("well-formed"), &mut |name, _| {
        Ok(vec![(name.to_owned(), "include \"a\";".to_owned())])
    });
    assert!(endless.expect_err("it includes itself").what.contains("too many"));
}

#[test]
fn zones_are_found_with_their_files_and_primaries() {
    let text = "options { directory \"/var/named\"; };
        primaries \"hidden\" port 5300 { 192.0.2.3; 2001:db8::3 port 54; };
        server 192.0.2.9 { keys { xfr; }; };
        zone \"corp.example\" IN { type master; file \"corp.db\"; };
        zone \"old.example\" { type slave; masters port 5353 { 192.0.2.1; 192.0.2.2 port 54; hidden; }; file \"s\"; };
        zone \"keyed.example\" { type secondary; primaries { 192.0.2.9; }; };
        zone \"raw.example\" { type primary; file \"r\"; masterfile-format map; };
        zone \"fwd.example\" { type forward; forwarders { 192.0.2.5; }; };
        zone \"version.bind\" CH { type primary; file \"c\"; };
        zone \".\" { type hint; file \"root\"; }; // zone \"no.example\" { type master; };";
    let server = only(text);
    assert_eq!(server.directory.as_deref(), Some("/var/named"));
    let sources: Vec<&ZoneSource> = server.zones.iter().map(|zone| &zone.source).collect();
    let addresses = ["192.0.2.1:5353", "192.0.2.2:54", "192.0.2.3:5300", "[2001:db8::3]:54"].map(str::to_owned);
    assert_eq!(sources[0], &ZoneSource::File("corp.db".to_owned()));
    assert_eq!(sources[1], &ZoneSource::Primaries(addresses.to_vec(), None));
    assert_eq!(sources[2], &ZoneSource::Primaries(vec!["192.0.2.9:53".to_owned()], "xfr".parse().ok()));
    assert_matches!(sources[3], ZoneSource::Nothing(NoContent::BinaryFile(_)));
    assert_matches!(sources[4], ZoneSource::Nothing(NoContent::Forwarded { servers, .. }) if servers[0].starts_with("192.0.2.5")
    );
    assert_eq!(sources[5], &ZoneSource::Nothing(NoContent::Hints));
    assert_eq!(sources.len(), 6);
}

#[test]
fn a_view_must_be_chosen_if_there_are_several() {
    let text = "view \"out\" { match-clients { !10/8; any; }; zone \"v.example\" { type primary; file \"out.db\"; }; };
        view in { zone \"v.example\" { type primary; file \"in.db\"; }; zone \"x.example\" { in-view \"out\"; }; };
        view chaos CH { zone \"bind\" CH { type primary; file \"c\"; }; };";
    let error = server(text, None).expect_err("there are two");
    assert!(error.to_string().contains("the views out, in,") && error.to_string().contains("--view"), "{error}");
    assert!(server(text, Some("lan")).expect_err("there is none").to_string().ends_with("out, in"));
    let chosen = server(text, Some("out")).expect("there is one");
    assert_eq!(chosen.zones.len(), 1);
    assert_eq!(chosen.zones[0].source, ZoneSource::File("out.db".to_owned()));
    let left_out = shown(&chosen.left_out);
    assert_eq!(left_out[0], "named.conf:1: match-clients");
    assert!(left_out[1].contains("only view in has, x.example."), "{left_out:?}");
    assert_eq!(chosen.left_out[1].reason, LeftOutReason::OtherView("in".to_owned()));
}

#[test]
fn every_spelling_of_notify_no_is_advised_as_no() {
    for word in ["no", "false", "0"] {
        let server = server(&format!("options {{ notify {word}; }};"), None).expect("a configuration");
        let advice = LeftOutReason::Setting { key: "dns.notify", values: vec!["no".to_owned()] };
        assert_eq!(server.left_out[0].reason, advice, "{word}");
    }
}

#[test]
fn lists_of_clients_become_rules_and_never_allow_more() {
    let text = "acl lan { 10/8; 2001:db8::/32; };
        options { allow-transfer { 192.0.2.7; }; };
        zone \"a.example\" { type primary; file \"a\"; allow-update { key \"ext\"; lan; }; };
        zone \"b.example\" { type primary; file \"b\"; allow-update { !10.0.0.1; 10/8; }; };
        zone \"c.example\" { type primary; file \"c\"; allow-update { none; }; };
        zone \"d.example\" { type primary; file \"d\"; allow-update { 10.1.2.3; !any; 10.0.0.9; }; };";
    let server = only(text);
    assert_eq!(
        shown(&server.rules),
        [
            "ext. update a.example.",
            "10.0.0.0/8 update a.example.",
            "2001:db8::/32 update a.example.",
            "192.0.2.7/32 transfer a.example.",
            "192.0.2.7/32 transfer b.example.",
            "192.0.2.7/32 transfer c.example.",
            "10.1.2.3/32 update d.example.",
            "192.0.2.7/32 transfer d.example.",
        ]
    );
    let left_out = shown(&server.left_out);
    assert!(left_out.len() == 1 && left_out[0].contains("!10.0.0.1 and the 1 after it"), "{left_out:?}");
}

#[test]
fn update_policies_become_rules_up_to_the_first_denial() {
    let text = "zone \"a.example\" { type primary; file \"a\"; update-policy {
        grant acme name _acme-challenge.a.example. TXT;
        grant acme subdomain a.example txt;
        grant dhcp subdomain dyn.a.example A AAAA DHCID;
        grant dhcp subdomain dyn A;
        grant all zonesub ANY;
        grant host selfsub * A;
        grant X@REALM krb5-self . A;
        deny evil zonesub;
        grant late zonesub; }; };";
    let server = only(text);
    assert_eq!(
        shown(&server.rules),
        [
            "acme. update a.example. _acme-challenge.a.example. TXT",
            "acme. update a.example. all TXT",
            "dhcp. update a.example. *.dyn.a.example. A,AAAA,DHCID",
            "dhcp. update a.example. dyn.a.example. A,AAAA,DHCID",
            "all. update a.example.",
            "host. update a.example. self A",
            "host. update a.example. *.host. A",
        ]
    );
    let left_out = shown(&server.left_out);
    for (at, part) in ["subdomain dyn A", "krb5-self", "deny evil", "grant late"].iter().enumerate() {
        assert!(left_out[at].contains(part), "{left_out:?}");
    }
}

#[test]
fn what_is_left_out_is_one_line_for_all_zones_that_have_it() {
    let zones: String = ('a'..='f')
        .map(|name| format!("zone \"{name}.example\" {{ type primary; file \"z\"; max-records 100; also-notify {{ 192.0.2.7 key k; }}; }};\n"))
        .collect();
    let left_out =
        only(&format!("options {{ pid-file none; max-udp-size 1232; zone-statistics yes; }};\n{zones}")).left_out;
    assert_eq!(left_out[0].to_string(), "named.conf:2: max-records of 6 zones (a.example., b.example., c.example., …)");
    let expected = [
        LeftOutReason::Unsupported,
        LeftOutReason::AlsoNotify(vec!["192.0.2.7#k".to_owned()]),
        LeftOutReason::Setting { key: "dns.max-udp-payload", values: vec!["1232".to_owned()] },
        LeftOutReason::Unsupported,
    ];
    assert_eq!(Vec::from_iter(left_out.into_iter().map(|left_out| left_out.reason)), expected);
}

#[test]
fn one_unusable_key_does_not_stop_the_others() {
    let text = format!(
        "key rndc-key {{ algorithm hmac-md5; {KEY} }}; key \"Acme\" {{ algorithm HMAC-SHA512; {KEY} }};
        key hidden {{ algorithm hmac-sha256; secret \"????????\"; }};"
    );
    let found = read_keys("/etc/bind/named.conf", &text).expect("well-formed");
    assert_eq!(shown(&found.keys), ["acme. hmac-sha512 c2VjcmV0IHNlY3JldA=="]);
    let names: Vec<&str> = found.unusable.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["rndc-key", "hidden"]);
    assert!(found.unusable[1].1.contains("named-checkconf -p"));
}

#[test]
fn the_files_of_dnssec_keygen_are_keys() {
    let private = "Private-key-format: v1.3\nAlgorithm: 163 (HMAC_SHA256)\nKey: c2VjcmV0IHNlY3JldA==\nBits: AAA=\n";
    let found = read_keys("keys/Kacme.example.+163+04711.private", private).expect("a key file");
    assert_eq!(shown(&found.keys), ["acme.example. hmac-sha256 c2VjcmV0IHNlY3JldA=="]);
    let public = read_keys("Kacme.+165+1.key", "acme. IN KEY 512 3 165 c2VjcmV0 IHNlY3JldA==\n").expect("a key file");
    assert_eq!(shown(&public.keys), ["acme. hmac-sha512 c2VjcmV0IHNlY3JldA=="]);
    let md5 =
        read_keys("Ka.+157+1.private", &private.replace("163 (HMAC_SHA256)", "157 (HMAC_MD5)")).expect("a key file");
    assert!(md5.keys.is_empty() && md5.unusable[0].1.contains("hmac-md5"));
    assert!(read_keys("x", "").expect("nothing").keys.is_empty());
}

#[test]
fn the_key_that_controls_bind_is_no_key_of_the_cluster() {
    let key = |name: &str| format!("key \"{name}\" {{ algorithm hmac-sha256; {KEY} }};\n");
    let controls = "controls { inet 127.0.0.1 allow { localhost; } keys { \"ctl\"; }; };\n";
    let zone = |key: &str| format!("zone a.example {{ type primary; file \"a\"; allow-update {{ key {key}; }}; }};\n");
    for (text, expected) in [
        (key("rndc-key") + &key("acme") + &zone("acme"), "acme."),
        (key("ctl") + controls + &key("acme"), "acme."),
        // Many networks let their DHCP server use the same key for updates.
        (key("rndc-key") + &zone("rndc-key"), "rndc-key."),
        (key("ctl") + controls + &zone("ctl"), "ctl."),
    ] {
        let statements = parse("named.conf", &text).expect("well-formed");
        let server = BindServer::read(&statements, None).expect("no views");
        let names: Vec<String> = server.keys.keys.iter().map(|key| key.name.to_string()).collect();
        assert_eq!(names, [expected], "{text}");
        let told = server.left_out.iter().any(|left_out| left_out.reason == LeftOutReason::ControlKey);
        assert_eq!(told, expected == "acme.", "{text}");
    }
}

#[test]
fn a_secondary_zone_keeps_the_key_of_its_primary_s_network_and_is_not_transferred_without_its_tls() {
    let source = |primaries: &str| {
        let text = format!(
            "server 192.0.2.0/24 {{ keys wide; }}; server 192.0.2.1/32 {{ keys own; }}; primaries list {{ 192.0.2.3; }};
             zone a {{ type secondary; primaries {{ {primaries}; }}; }};"
        );
        only(&text).zones.remove(0).source
    };
    let primary = |address: &str, key: &str| ZoneSource::Primaries(vec![address.to_owned()], key.parse().ok());
    assert_eq!(source("192.0.2.1"), primary("192.0.2.1:53", "own"));
    assert_eq!(source("192.0.2.1 tls ephemeral; 192.0.2.2"), primary("192.0.2.2:53", "wide"));
    assert_matches!(source("list tls ephemeral"), ZoneSource::UnknownPrimaries(why) if why.contains("TLS"));
}

#[test]
fn a_secondary_with_one_address_keeps_the_view_of_each_key() {
    let text = r#"key ext { algorithm hmac-sha256; secret "c2VjcmV0c2VjcmV0c2VjcmV0"; };
        options { allow-transfer { 10.0.0.2; }; };
        view in { match-clients { !key ext; 10/8; }; zone a { type primary; file "in"; }; };
        view out { zone a { type primary; file "out"; }; };"#;
    let (server, _) = super::read_all_views(&parse("named.conf", text).expect("it is well-formed")).expect("views");
    assert_eq!(
        Vec::from_iter(server.rules.iter().map(ToString::to_string)),
        ["10.0.0.2/32 transfer a. view=in", "10.0.0.2/32#ext. transfer a."]
    );
}

#[test]
fn the_updates_of_a_view_never_get_the_rule_of_the_base() {
    for (clients, allowed, expected) in [
        ("10/8", "key k", ""),
        ("!10.128/9; 10/8", "10/8", "10.0.0.0/9 update a. view=in, 10.128.0.0/9 update a."),
        ("key k", "10.0.0.2", "10.0.0.2/32#k. update a. view=in, 10.0.0.2/32 update a."),
    ] {
        let text = format!(
            r#"key k {{ algorithm hmac-sha256; secret "c2VjcmV0c2VjcmV0c2VjcmV0"; }};
            options {{ allow-transfer {{ none; }}; allow-update {{ {allowed}; }}; }};
            view in {{ match-clients {{ {clients}; }}; zone a {{ type primary; file "in"; }}; }};
            view out {{ match-clients {{ key k; any; }}; zone a {{ type primary; file "out"; }}; }};"#
        );
        let (server, _) =
            super::read_all_views(&parse("named.conf", &text).expect("it is well-formed")).expect("views");
        assert_eq!(Vec::from_iter(server.rules.iter().map(ToString::to_string)).join(", "), expected);
    }
}

#[test]
fn a_zone_is_restricted_if_allow_query_may_refuse_a_client_of_its_view() {
    for (options, view, zone, is_restricted) in [
        ("", "", "", false),
        ("allow-query { localnets; any; };", "", "", false),
        ("allow-query { 10/8; };", "", "allow-query { any; };", false),
        ("allow-query { lan; };", "match-clients { 10.1/16; };", "", false),
        ("", "match-clients { lan; }; allow-query { lan; };", "", false),
        ("allow-query { lan; };", "", "", true),
        ("allow-query { localnets; };", "", "", true),
        ("allow-query-on { 10.0.0.1; };", "match-clients { lan; };", "", true),
        ("", "", "allow-query { !192.0.2.7; any; };", true),
        ("", "", "allow-query { key k; };", true),
        ("", "match-clients { lan; };", "allow-query { 10.1/16; };", true),
    ] {
        let text = format!(
            "acl lan {{ 10/8; }}; options {{ {options} }}; view v {{ {view} zone a {{ type primary; file a; {zone} }}; }};"
        );
        assert_eq!(server(&text, None).expect("one view").zones[0].is_restricted, is_restricted, "{text}");
    }
}

#[test]
fn the_rules_of_a_restricted_zone_allow_no_client_that_bind_refuses() {
    let zone = |list: &str| format!("zone a {{ type primary; file a; allow-query {{ {list} }}; }};");
    let view = |name, clients: &str, list| format!("view {name} {{ match-clients {{ {clients} }}; {} }};", zone(list));
    for (text, expected, is_complete) in [
        (zone("lan; localhost; key k;"), "10.0.0.0/8 127.0.0.1/32 ::1/128 k.", true),
        (zone("none;"), "", true),
        (zone("!10.128/9; lan;"), "10.0.0.0/9", true),
        (zone("localnets; lan;"), "10.0.0.0/8", false),
        (zone("{ localnets; lan; }; 192.0.2.7;"), "10.0.0.0/8 192.0.2.7/32", false),
        (zone("192.0.2.7; !localnets; lan;"), "192.0.2.7/32", false),
        (zone("!{ !lan; any; }; key k;"), "10.0.0.0/8#k.", true),
        (zone("!{ !none; }; any;"), "", true),
        (view("in", "key k; lan;", "key k;") + &view("out", "any;", "none;"), "10.0.0.0/8#k.", false),
        (view("in", "lan;", "key k;") + &view("out", "any;", "none;"), "10.0.0.0/8#k.", true),
        (
            view("in", "lan; key k;", "any;").replace("primary;", "secondary; primaries { 192.0.2.1; };"),
            "10.0.0.0/8 k.",
            true,
        ),
        (zone("lan;").replace("allow-query", "allow-query-on"), "", false),
        (view("in", "lan;", "10.1/16; 11/8;") + &view("out", "any;", "10.2/16; 12/8;"), "10.1.0.0/16 12.0.0.0/8", true),
        (view("in", "lan;", "any;") + &view("out", "any;", "none;"), "10.0.0.0/8", true),
        (view("in", "lan;", "any;").replace("primary;", "secondary; primaries { 192.0.2.1; };"), "10.0.0.0/8", true),
    ] {
        let statements = parse("named.conf", &format!("acl lan {{ 10/8; }}; {text}")).expect("it is well-formed");
        let zone = super::read_all_views(&statements).expect("views").0.zones.remove(0);
        let clients = shown(&zone.clients.rules(&zone.origin)).join(" ").replace(" query a.", "");
        assert_eq!(
            (zone.is_restricted, &*clients, zone.clients.left_out.is_empty()),
            (true, expected, is_complete),
            "{text}"
        );
    }
}

#[test]
fn a_view_that_is_imported_for_all_clients_keeps_the_restrictions_of_its_zones() {
    let text = "view in { match-clients { 10/8; }; zone a { type primary; file a; allow-query { 10/8; }; };
        zone b { type primary; file b; }; };";
    let statements = parse("named.conf", text).expect("it is well-formed");
    let server = super::read_one_view(&statements, Some("in")).expect("the view");
    assert_eq!(Vec::from_iter(server.zones.iter().map(|zone| zone.is_restricted)), [true, false]);
}

#[test]
fn a_zone_that_only_a_transfer_can_import_keeps_its_rules() {
    let server = only("zone a { type primary; file a; masterfile-format map; allow-transfer { 192.0.2.7; }; };");
    assert_eq!(shown(&server.rules), ["192.0.2.7/32 transfer a."]);
}

#[test]
fn a_list_becomes_no_rule_where_bind_ignores_or_limits_it() {
    let server = only(
        "options { allow-update { 10/8; }; };
        zone a { type primary; file a; update-policy { grant k zonesub TXT; }; allow-transfer transport tls { any; }; };
        zone b { type primary; file b; allow-transfer port 853 { any; }; };
        zone c { type primary; file c; allow-update { none; }; allow-transfer port 53 { 192.0.2.7; }; };",
    );
    assert_eq!(shown(&server.rules), ["k. update a. all TXT", "10.0.0.0/8 update b.", "192.0.2.7/32 transfer c."]);
    let left_out = shown(&server.left_out);
    assert_eq!(left_out, ["named.conf:2: allow-transfer with a port or a transport of 2 zones (a., b.)"]);
}

#[test]
fn a_grant_whose_rule_allows_more_is_reported() {
    for (grant, is_wider) in [("zonesub", true), ("name x.a A(1)", true), ("zonesub ANY", false), ("name x.a A", false)]
    {
        let server = only(&format!("zone a {{ type primary; file a; update-policy {{ grant k {grant}; }}; }};"));
        assert_eq!(
            (server.rules.len(), shown(&server.left_out).concat().contains("the limits of")),
            (1, is_wider),
            "{grant}"
        );
    }
}

#[test]
fn a_grant_for_a_name_above_the_zone_covers_all_of_it() {
    for (grant, expected) in [
        ("subdomain .", "k. update a.example. all A"),
        ("subdomain example", "k. update a.example. all A"),
        ("wildcard *", "k. update a.example. all A"),
        ("wildcard *.a.example", "k. update a.example. *.a.example. A"),
        ("name *.a.example", r"k. update a.example. \042.a.example. A"),
        ("zonesub any", "k. update a.example."),
        ("wildcard *.b.example", ""),
        ("name example", ""),
    ] {
        let server =
            only(&format!("zone a.example {{ type primary; file a; update-policy {{ grant k {grant} A; }}; }};"));
        assert_eq!(shown(&server.rules).concat(), expected, "{grant}");
    }
}

#[test]
fn recursion_is_for_the_clients_in_all_its_lists_and_in_a_view() {
    for (text, clients, has_local_clients) in [
        ("zone a { type primary; file a; };", "", false),
        ("options { recursion no; allow-recursion { any; }; };", "", false),
        ("options { allow-recursion { none; }; allow-query { localnets; }; };", "", false),
        ("options { };", "", true),
        ("options { allow-query { 10/8; }; };", "10.0.0.0/8", false),
        ("options { allow-recursion { 10/8; localnets; }; allow-query { 10.1/16; }; };", "10.1.0.0/16", true),
        (
            "options { allow-recursion { 10/8; }; }; view a { match-clients { 10.0/9; }; recursion no; }; view b { };",
            "10.128.0.0/9",
            false,
        ),
    ] {
        let found = BindOptions::read(&parse("named.conf", text).expect("it is well-formed")).recursion;
        assert_eq!(
            (&*shown(&found.clients).join(" "), found.has_local_clients),
            (clients, has_local_clients),
            "{text}"
        );
    }
}

#[test]
fn a_statement_is_a_loss_only_if_it_has_records_or_restricts_something() {
    let views = "view a { match-clients { key k; }; }; view b { };";
    for (text, is_loss) in [
        (views, true),
        (&views.replace("key k", "10/8"), false),
        ("options { allow-new-zones yes; };", true),
        ("options { allow-new-zones no; allow-recursion-on { any; }; tcp-clients 9; };", false),
        ("trust-anchors { corp.example. static-ds 1 13 2 AB; };", true),
        ("trust-anchors { . initial-ds 20326 8 2 AB; };", false),
        ("server 192.0.2.1 { bogus yes; };", true),
        ("server 192.0.2.1 { edns no; };", false),
        ("zone a { type primary; file a; forwarders { 192.0.2.1; }; };", true),
        ("zone bind CH { type primary; file a; };", true),
    ] {
        let (server, _) = read_all_views(&parse("named.conf", text).expect("it is well-formed")).expect("views");
        assert_eq!(server.left_out.iter().any(LeftOut::is_loss), is_loss, "{text}");
    }
}
