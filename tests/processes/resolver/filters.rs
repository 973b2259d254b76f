//! Content filters and disabled lists, with a registry in the format of AdGuard's.

use std::time::UNIX_EPOCH;

use serde_json::json;

use crate::operation::http::{curl, with_anonymous_http};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::upstream::{Outcome, Upstream, assert_outcomes};
use crate::support::web_server::{Behaviour, WebServer};
use crate::zones::views::clients::command;

pub(crate) const REAL: &str = "192.0.2.1";
pub(crate) const SAFE: &str = "192.0.2.2";

const FILES: [(&str, &str); 6] = [
    (
        "services.json",
        r#"{"blocked_services": [
            {"id": "youtube", "name": "YouTube", "icon_svg": "<svg/>", "rules": ["||video.example^"]},
            {"id": "tiktok", "name": "TikTok", "rules": ["||clips.example^", "|cdn.example^"]},
            {"id": "epic_games", "name": "Epic Games", "rules": ["||games.example^"]}]}"#,
    ),
    ("engines_safe_search.txt", "|search.example^$dnsrewrite=NOERROR;CNAME;safe.example\n"),
    ("youtube_safe_search.txt", "|www.video.example^$dnsrewrite=NOERROR;CNAME;safe.example\n"),
    ("ads.txt", "0.0.0.0 ads.example\n"),
    ("hosting.txt", "||cloud.example^$dnstype=~CNAME\n||tracker.cloud.example^\n"),
    ("search.txt", "||search.example^\n"),
];

/// The servers that a node downloads from and forwards to.
pub(crate) struct Registry {
    pub(crate) url: String,
    pub(crate) upstream: Upstream,
    _server: WebServer,
}

impl Registry {
    pub(crate) fn start(node: &Node) -> Registry {
        let at = free_address();
        let server = WebServer::start("127.0.0.1", at.port(), Behaviour::Files(&FILES));
        let address = |name: &str| if name == "safe.example" { SAFE } else { REAL };
        let upstream = Upstream::start(
            move |name, rtype| if rtype == "A" { format!("A {}", address(name)) } else { String::new() },
        );
        command(node, &format!("settings set resolver.filter-source http://{at}"));
        Registry { url: format!("http://{at}"), upstream, _server: server }
    }
}

/// Waits until a client gets this outcome.
pub(crate) fn await_outcome(node: &Node, question: &str, expected: &str) {
    wait_for(&format!("{expected} for {question}"), || {
        let found = Outcome::of(node.dns, question).to_string();
        if found == expected { Ok(()) } else { Err(found) }
    });
}

/// The start of the hour that is this many hours from now, in UTC.
pub(crate) fn hour_in(hours: u64) -> String {
    format!("{:02}:00", (UNIX_EPOCH.elapsed().expect("it is after 1970").as_secs() / 3600 + hours) % 24)
}

#[test]
fn a_service_filter_and_a_rule_with_dnstype_not_cname_spare_sites_whose_cname_leads_there() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let registry = Registry::start(&node);
    // The name `X.via.example` is a CNAME for `X.example`.
    let upstream = Upstream::start(|name, _| {
        name.strip_suffix(".via.example").map_or(format!("A {REAL}"), |target| format!("CNAME {target}.example."))
    });
    command(&node, &format!("settings set resolver.upstreams {}\nfilter add tiktok", upstream.address));
    command(
        &node,
        &format!("blocklist add hosting {}/hosting.txt\nrecord add {ORIGIN} own CNAME clips.example.", registry.url),
    );
    for name in ["clips.example", "lb.cloud.example", "tracker.cloud.via.example"] {
        await_outcome(&node, name, "NXDOMAIN");
    }
    for name in ["clips.via.example", "lb.cloud.via.example", "own.example.test"] {
        let outcome = Outcome::of(node.dns, name);
        assert!(outcome.targets.len() == 1 && outcome.to_string() != "NXDOMAIN", "{name}: {outcome:?}");
        assert!(!command(&node, &format!("explain {name}")).contains("block"), "{name}");
    }
}

#[test]
fn a_list_that_is_removed_and_added_again_at_once_blocks_again() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let registry = Registry::start(&node);
    let add = format!("blocklist add ads {}/ads.txt", registry.url);
    command(&node, &format!("settings set resolver.upstreams {}\n{add}", registry.upstream.address));
    // The refresh job must miss the moment without the list.
    for _ in 0..8 {
        await_outcome(&node, "ads.example", "NXDOMAIN");
        command(&node, &format!("blocklist remove ads\n{add}"));
    }
    await_outcome(&node, "ads.example", "NXDOMAIN");
}

#[test]
fn filters_apply_to_their_groups_in_their_periods_and_can_be_undone() {
    let cluster = Cluster::start(2);
    let ([node, other], registry) = ([0, 1].map(|index| &cluster.nodes[index]), Registry::start(&cluster.nodes[0]));
    command(node, &format!("settings set resolver.upstreams {}\ngroup add kids 127.0.0.8", registry.upstream.address));
    assert!(command(node, "filter list --available").contains("Epic Games"));
    assert!(said(&node.ctl(&["filter", "add", "nothing"])).contains("there is no filter nothing"));

    command(node, "filter add safe-search youtube-restricted\nfilter add youtube epic_games --group kids");
    await_outcome(other, "search.example A 127.0.0.9", SAFE);
    await_outcome(other, "www.video.example A 127.0.0.9", SAFE);
    await_outcome(other, "games.example A 127.0.0.8", "NXDOMAIN");
    // A blocked service comes before Restricted Mode.
    await_outcome(other, "www.video.example A 127.0.0.8", "NXDOMAIN");
    assert_outcomes(other.dns, &[("search.example A 127.0.0.8", SAFE), ("games.example A 127.0.0.9", REAL)]);

    command(node, &format!("filter add tiktok --group kids --from {} --to {}", hour_in(5), hour_in(7)));
    until("the download", || !command(other, "filter list").contains("downloading"));
    assert_outcomes(other.dns, &[("clips.example A 127.0.0.8", REAL)]);
    command(node, &format!("filter add tiktok --group kids --from {} --to {}", hour_in(23), hour_in(2)));
    await_outcome(other, "www.clips.example A 127.0.0.8", "NXDOMAIN");
    command(node, "filter remove tiktok --group kids");
    await_outcome(other, "www.clips.example A 127.0.0.8", REAL);
    command(node, "undo --yes");
    await_outcome(other, "www.clips.example A 127.0.0.8", "NXDOMAIN");
    assert_eq!(command(other, "filter list").matches("tiktok").count(), 2);
}

#[test]
fn a_disabled_list_keeps_its_rules_across_a_restart() {
    let scene = Scene::new();
    let mut node = scene.serving_node("one");
    let registry = Registry::start(&node);
    command(&node, &format!("settings set resolver.upstreams {}", registry.upstream.address));
    command(&node, &format!("blocklist add ads {}/ads.txt", registry.url));
    await_outcome(&node, "ads.example", "NXDOMAIN");
    command(&node, "blocklist disable ads\nundo --yes");
    assert_outcomes(node.dns, &[("ads.example", "NXDOMAIN")]);
    command(&node, "blocklist disable ads");
    assert!(said(&node.ctl(&["blocklist", "refresh", "ads"])).contains("blocklist enable ads"));
    node.kill();
    node.start();
    await_outcome(&node, "ads.example", REAL);
    command(&node, "blocklist enable ads");
    assert_outcomes(node.dns, &[("ads.example", "NXDOMAIN")]);
}

#[test]
fn the_import_carries_over_safe_search_and_blocked_services() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let (registry, file) = (Registry::start(&node), scene.path("AdGuardHome.yaml"));
    let whole_week =
        ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].map(|day| format!("{day}: {{start: 0s, end: 24h}}"));
    let config = format!(
        "schema_version: 29\ndns: {{upstream_dns: ['{}']}}\n\
         filtering: {{safe_search: {{enabled: true, youtube: false}}, blocked_services: {{ids: [epic_games]}}}}\n\
         clients:\n  persistent:\n  \
         - {{name: Kid, ids: [127.0.0.8], use_global_settings: true, blocked_services: {{ids: [tiktok, epic_games]}}}}\n  \
         - {{name: Teen, ids: [127.0.0.7], blocked_services: {{ids: [tiktok], schedule: {{{}}}}}}}\n",
        registry.upstream.address,
        whole_week.join(", ")
    );
    std::fs::write(&file, config).expect("the directory is ours");
    assert!(node.told(&["resolver", "import", text(&file)]).contains("Teen is exempt from epic_games"));
    await_outcome(&node, "search.example A 127.0.0.9", SAFE);
    await_outcome(&node, "games.example A 127.0.0.9", "NXDOMAIN");
    await_outcome(&node, "clips.example A 127.0.0.8", "NXDOMAIN");
    assert_outcomes(
        node.dns,
        &[("clips.example A 127.0.0.9", REAL), ("clips.example A 127.0.0.7", REAL), ("www.video.example", REAL)],
    );
}

#[test]
fn the_import_uses_only_the_settings_that_apply_to_a_client() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let (registry, file) = (Registry::start(&node), scene.path("AdGuardHome.yaml"));
    let services =
        |zone: &str| format!("blocked_services: {{ids: [tiktok], schedule: {{time_zone: {zone}, mon: {{end: 1m}}}}}}");
    let config = format!(
        "schema_version: 29\ndns: {{upstream_dns: ['{}']}}\nclients:\n  persistent:\n  \
         - {{name: Parent, ids: [127.0.1.5], use_global_settings: true, use_global_blocked_services: true, {}}}\n  \
         - {{name: Kids, ids: [127.0.1.0/24], use_global_settings: false, safe_search: {{enabled: true, yandex: false}}, {}}}\n  \
         - {{name: Guest, ids: [127.0.2.5], {}}}\n",
        registry.upstream.address,
        services("Asia/Tokyo"),
        services("Europe/Berlin"),
        services("America/Lima"),
    );
    std::fs::write(&file, config).expect("the directory is ours");
    let report = said(&node.ctl(&["resolver", "import", text(&file), "--yes"])).replace(['\n', ' '], "");
    assert!(report.contains("allschedulesuseEurope/Berlin") && report.contains("allsearchengines"), "{report}");
    await_outcome(&node, "search.example A 127.0.1.6", SAFE);
    assert_outcomes(node.dns, &[("search.example A 127.0.1.5", REAL)]);
}

#[test]
fn one_change_ends_a_shared_filter_for_two_groups_and_visitors_see_no_filter_of_a_group() {
    let scene = Scene::new();
    let (mut node, page) = with_anonymous_http(&scene, "one");
    node.start();
    let registry = Registry::start(&node);
    command(&node, "group add kids 127.0.0.8\ngroup add teens 127.0.0.9\nfilter add youtube --group kids");
    command(&node, &format!("blocklist add clips {}/services.json#tiktok --group kids --group teens", registry.url));
    until("the lists", || node.zone("clips.list").and(node.zone("youtube-for-kids.list")).is_some());
    command(&node, &format!("settings set resolver.upstreams {}", registry.upstream.address));
    await_outcome(&node, "video.example A 127.0.0.8", "NXDOMAIN");
    for path in ["/v1/status", "/v1/zones", "/v1/changes", "/metrics"] {
        assert!(!curl(&page, path, &[]).1.contains("youtube"), "{path}");
    }
    let header = format!("Authorization: Bearer {}", command(&node, "token add ci --scope edit").trim());
    let changes =
        ["kids", "teens"].map(|group| json!({ "filter": { "name": "tiktok", "group": group, "enabled": false } }));
    assert_eq!(curl(&page, "/v1/changes", &["-H", &header, "-d", &json!({ "changes": changes }).to_string()]).0, "200");
    assert!(!command(&node, "blocklist list").contains("clips"));
}

#[test]
fn safe_search_leaves_blocks_and_other_lists_alone() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let Registry { url, upstream, _server } = &Registry::start(&node);
    command(&node, &format!("settings set resolver.upstreams {}\ngroup add kids 127.0.0.8", upstream.address));
    command(&node, &format!("filter add safe-search\nblocklist add search {url}/search.txt --group kids"));
    await_outcome(&node, "search.example A 127.0.0.9", SAFE);
    await_outcome(&node, "search.example A 127.0.0.8", "NXDOMAIN");
    command(
        &node,
        &format!("blocklist add tiktok {url}/services.json#tiktok --allow\nfilter add tiktok\nfilter remove tiktok"),
    );
    assert!(command(&node, "blocklist list").contains("tiktok"), "the allowlist is no filter");
}

#[test]
fn an_imported_filter_does_not_replace_a_list_with_its_name() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let (registry, file) = (Registry::start(&node), scene.path("AdGuardHome.yaml"));
    let config = format!(
        "schema_version: 29\ndns: {{upstream_dns: ['{}']}}\nfiltering: {{blocked_services: {{ids: [youtube]}}}}\n\
         filters: [{{enabled: true, name: YouTube, url: '{}/ads.txt'}}]\n",
        registry.upstream.address, registry.url
    );
    std::fs::write(&file, config).expect("the directory is ours");
    node.told(&["resolver", "import", text(&file)]);
    await_outcome(&node, "video.example", "NXDOMAIN");
    await_outcome(&node, "ads.example", "NXDOMAIN");
}
