//! Metrics, alerts and the dashboard, as Prometheus sees them.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

fn packaged(file: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/monitoring").join(file)
}

/// Two nodes with metrics, and their addresses.
fn measured(scene: &Scene) -> (Vec<Node>, Vec<String>) {
    let config = scene.path("node.toml");
    fs::write(&config, "[metrics]\nanswers = true\n").expect("the directory is ours");
    let addresses: Vec<_> = (0..2).map(|_| free_address()).collect();
    let flagged = |name: &str, at| scene.node(name).flag("--http", at).flag("--config", config.display());
    let mut first = flagged("one", addresses[0]);
    first.save(ORIGIN, ZONE);
    first.start();
    let mut second = flagged("two", addresses[1]).joining(&first);
    second.start();
    until("the zone on both", || !dig(second.dns, &["+short", ORIGIN, "SOA"]).is_empty());
    (vec![first, second], addresses.iter().map(ToString::to_string).collect())
}

/// Many answers of several kinds, so that some of them are in each sample.
fn ask_much(nodes: &[Node]) {
    for node in nodes {
        let names = questions();
        let (at, port) = (format!("@{}", node.dns.ip()), node.dns.port().to_string());
        let mut dig = Command::new("dig")
            .args([&at, "-p", &port, "-f", "-"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .expect("dig runs");
        dig.stdin.take().expect("a pipe").write_all(names.as_bytes()).expect("dig reads");
        assert!(dig.wait().expect("it ends").success());
    }
}

fn questions() -> String {
    (0..150).map(|number| format!("www.example.test A\nnone{number}.example.test AAAA\n")).collect()
}

#[test]
#[ignore = "only with --all: runs promtool"]
fn promtool_finds_nothing_wrong_with_the_metrics_and_the_alerts() {
    let scene = Scene::new();
    let (nodes, _) = measured(&scene);
    ask_much(&nodes);
    let page = nodes[0].told(&["metrics"]);
    for sample in [
        "grapevine_answers_total{type=\"A\",rcode=\"NOERROR\"} 1",
        "grapevine_answers_total{type=\"AAAA\",rcode=\"NXDOMAIN\"} 150",
        "grapevine_zone_answers_total{zone=\"example.test.\"}",
        "grapevine_answer_seconds_bucket{le=\"+Inf\"}",
        "grapevine_member_lag_seconds{member=\"two\"} 0",
    ] {
        assert!(page.contains(sample), "{sample} is not in\n{page}");
    }
    let mut check = Command::new("promtool");
    let check = check.args(["check", "metrics"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut check = check.spawn().expect("promtool is installed");
    check.stdin.take().expect("a pipe").write_all(page.as_bytes()).expect("promtool reads");
    let checked = check.wait_with_output().expect("it ends");
    assert!(checked.status.success() && said(&checked).is_empty(), "{}", said(&checked));
    let rules = run("promtool", &["check", "rules", text(&packaged("alerts.yaml"))]);
    assert!(rules.status.success(), "{}", said(&rules));
}

#[test]
#[ignore = "only with --all: runs promtool"]
fn the_alerts_fire_for_aliases_and_for_failing_checks_that_the_scraper_may_not_see() {
    let (scene, alerts) = (Scene::new(), packaged("alerts.yaml"));
    let series = ["names", "addresses"]
        .map(|it| json!({"series": format!("grapevine_check_hidden_{it}_down"), "values": "2x5"}));
    let expected = [
        ("GrapevineCheckedNameDown", "critical", "No address of a checked name works."),
        (
            "GrapevineHiddenAddressDown",
            "warning",
            "Checked addresses in views are down: 2. `grapevine check list` shows them.",
        ),
    ];
    let expected = expected.map(|(name, severity, summary)| {
        let alert = json!({"exp_labels": {"severity": severity}, "exp_annotations": {"summary": summary}});
        json!({"eval_time": "3m", "alertname": name, "exp_alerts": [alert]})
    });
    let summary = "The target of the alias a.test. cannot be resolved, or has no address.";
    let alert =
        json!({"exp_labels": {"severity": "warning", "name": "a.test."}, "exp_annotations": {"summary": summary}});
    let alert = json!({"eval_time": "3m", "alertname": "GrapevineAliasDown", "exp_alerts": [alert]});
    let alias = json!({"series": r#"grapevine_alias_up{zone="test.",name="a.test."}"#, "values": "0x5"});
    let (series, expected) = ([&series[..], &[alias]].concat(), [&expected[..], &[alert]].concat());
    let test = json!({"rule_files": [alerts], "tests": [{"interval": "1m", "input_series": series, "alert_rule_test": expected}]});
    fs::write(scene.path("test.yaml"), test.to_string()).expect("the directory is ours");
    let tested = run("promtool", &["test", "rules", text(&scene.path("test.yaml"))]);
    assert!(tested.status.success(), "{}", said(&tested));
}

#[test]
fn an_upstream_that_is_also_the_fallback_has_one_series() {
    let (scene, outside) = (Scene::new(), Scene::new());
    let server = super::shared_settings::outsider(&outside);
    let upstream = server.dns.to_string();
    let mut node = scene.node("one");
    node.start();
    for key in ["resolver.upstreams", "resolver.fallback"] {
        node.told(&["settings", "set", key, &upstream]);
    }
    until("both roles", || node.told(&["upstream", "list"]).matches(&format!("{upstream} ")).count() >= 2);
    assert_eq!(node.told(&["metrics"]).matches("\ngrapevine_upstream_asked{").count(), 1);
}

#[test]
#[ignore = "only with --all: runs Prometheus"]
fn every_query_of_the_dashboard_returns_data_from_a_real_prometheus() {
    let scene = Scene::new();
    let (nodes, addresses) = measured(&scene);
    let config = format!(
        "global: {{ scrape_interval: 1s }}\nrule_files: [{}]\nscrape_configs:\n  - job_name: grapevine\n    \
         static_configs: [{{ targets: {addresses:?} }}]\n",
        packaged("alerts.yaml").display()
    );
    fs::write(scene.path("prometheus.yaml"), config).expect("the directory is ours");
    let at = free_address();
    let listen = format!("--web.listen-address={at}");
    let flags = ["--config.file=prometheus.yaml", "--storage.tsdb.path=data", &listen];
    let _prometheus = StockProgram::start("prometheus", &scene.path(""), &flags, &[]);
    let dashboard = fs::read_to_string(packaged("dashboard.json")).expect("the dashboard");
    let dashboard: Value = serde_json::from_str(&dashboard).expect("JSON");
    let panels = dashboard["panels"].as_array().expect("a list");
    let targets = panels.iter().flat_map(|panel| panel["targets"].as_array().into_iter().flatten());
    let queries: Vec<String> = targets.map(|target| word(&target["expr"])).collect();
    assert!(queries.len() > 10);
    for query in queries {
        wait_for("data for the dashboard", || {
            ask_much(&nodes);
            let url = format!("http://{at}/api/v1/query");
            let answer = run("curl", &["-s", &url, "--data-urlencode", &format!("query={query}")]);
            let answer: Value = serde_json::from_slice(&answer.stdout).unwrap_or_default();
            let is_number = |sample: &Value| sample["value"][1].as_str().is_some_and(|value| value != "NaN");
            let found = answer["data"]["result"].as_array().is_some_and(|found| found.iter().any(is_number));
            if found { Ok(()) } else { Err((query.clone(), answer)) }
        });
    }
}
