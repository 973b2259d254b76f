//! `grapevine resolver import`: the configurations of other servers, taken over by a running cluster as one change.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::operation::shared_settings::outsider;
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::network::{Net, address};
use crate::support::stock::StockProgram;

#[test]
fn unquoted_names_in_yaml_are_not_imported_with_another_spelling() {
    let scene = Scene::new();
    let (outside, node) = (outsider(&scene), scene.serving_node("ns1"));
    let file = scene.path("AdGuardHome.yaml");
    let config = format!(
        "dns:\n  upstream_dns: ['{}']\nfiltering:\n  rewrites_enabled: on\n  rewrites:\n  \
         - {{domain: no, answer: 192.0.2.10}}\n  - {{domain: 007, answer: 192.0.2.7, enabled: yes}}\n  \
         - {{domain: 1.10, answer: 192.0.2.42}}\n  - {{domain: unused.lan, answer: 192.0.2.11, enabled: off}}\nschema_version: 29\n",
        outside.dns
    );
    fs::write(&file, config).expect("the directory is ours");
    let report = node.told(&["resolver", "import", text(&file)]);
    let ask = |name: &str| dig(node.dns, &["+rec", "+short", name]);
    let answers = ["no.", "007.", "1.10.", "1.1.", "unused.lan."].map(ask);
    assert_eq!(answers, ["192.0.2.10\n", "192.0.2.7\n", "192.0.2.42\n", "", ""], "{report}");
}

#[test]
fn a_configuration_of_adguard_home_moves_here_in_one_change_and_goes_again() {
    let scene = Scene::new();
    let outside = outsider(&scene);
    let mut nodes = vec![scene.serving_node("ns1")];
    nodes.push(scene.node("ns2").joining(&nodes[0]));
    nodes[1].start();
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    nodes[0].told(&["settings", "set", "resolver.filter-source", &format!("http://{}", free_address())]);
    let file = scene.path("AdGuardHome.yaml");
    let config = format!(
        "dns:\n  upstream_dns: ['{}']\n  aaaa_disabled: true\n\
         user_rules: ['||www.corp.example^', 192.0.2.9 nas.lan]\nfiltering:\n  rewrites:\n  \
         - {{domain: '*.dev.lan', answer: 192.0.2.10}}\n  safe_search: {{enabled: true}}\nschema_version: 29\n",
        outside.dns
    );
    fs::write(&file, config).expect("the directory is ours");
    let import = |more: &[&str]| nodes[0].told(&[&["resolver", "import", text(&file)], more].concat());
    let ask = |name: &str| nodes.iter().map(|node| dig(node.dns, &["+rec", "+short", name])).collect::<String>();

    let tried = import(&["--dry-run"]);
    assert!(tried.contains("this is a dry run") && tried.contains("list safe-search added"), "{tried}");
    assert!(tried.contains("keep their AAAA records"), "{tried}");
    assert_eq!(ask("nas.lan"), "");

    let done = import(&[]);
    assert!(done.contains("saved as change set"), "{done}");
    let expect = |name: &str, address: &str| {
        let wanted = format!("{address}\n{address}\n");
        wait_for(name, || if ask(name) == wanted { Ok(()) } else { Err(ask(name)) });
    };
    expect("nas.lan", "192.0.2.9");
    expect("web.dev.lan", "192.0.2.10");
    until("the blocked name", || dig(nodes[1].dns, &["+rec", "www.corp.example"]).contains("(Blocked)"));
    let again = import(&[]);
    assert!(again.contains("nothing had to change"), "{again}");

    let (_, set) = done.split_once("undo --set ").expect("the way back");
    let set = set.split('`').next().expect("its id");
    let undo = ["undo", "--set", set, "--yes"];
    // The second node can have received the new zone `rpz` with the imported rule already in it.
    let on_second = nodes[1].ctl(&undo);
    if !on_second.status.success() {
        assert!(said(&on_second).contains("run the command on ns1"), "{}", said(&on_second));
        assert_eq!(ask("nas.lan"), "192.0.2.9\n192.0.2.9\n");
        nodes[0].told(&undo);
    }
    until("the local name to be gone", || ask("nas.lan").is_empty());
    until("the rule to be gone", || nodes.iter().all(|node| !node.told(&["block"]).contains("www.corp.example")));
}

/// The names that both servers are asked for, and the lines about them.
struct Household {
    dnsmasq: String,
    unbound: String,
    questions: String,
    count: usize,
}

/// A thousand questions about machines, aliases, whole domains, blocked names and names that are not there.
fn household() -> Household {
    let (mut dnsmasq, mut unbound, mut questions, mut count) = (String::new(), String::new(), String::new(), 0);
    let mut ask = |question: String| {
        questions.push_str(&format!("{question}\n"));
        count += 1;
    };
    for number in 0..150 {
        let (name, ip) = (format!("host{number}.lan"), format!("192.0.2.{number}"));
        dnsmasq.push_str(&format!("host-record={name},{ip},2001:db8::{number}\n"));
        unbound.push_str(&format!(
            "local-data: \"{name}. IN A {ip}\"\nlocal-data: \"{name}. 300 AAAA 2001:db8::{number}\"\n"
        ));
        unbound.push_str(&format!("local-data-ptr: \"{ip} {name}\"\n"));
        let reverse = format!("{number}.2.0.192.in-addr.arpa PTR");
        [format!("{name} A"), format!("{name} AAAA"), reverse, format!("missing{number}.lan A")]
            .into_iter()
            .for_each(&mut ask);
    }
    for number in 0..100 {
        let domain = format!("dev{number}.example");
        dnsmasq.push_str(&format!("address=/{domain}/198.51.100.{number}\naddress=/ads{number}.example/\n"));
        unbound
            .push_str(&format!("local-zone: \"{domain}\" redirect\nlocal-data: \"{domain} A 198.51.100.{number}\"\n"));
        unbound.push_str(&format!("local-zone: \"ads{number}.example\" always_nxdomain\n"));
        let blocked = [format!("ads{number}.example A"), format!("a.b.ads{number}.example A")];
        [format!("{domain} A"), format!("www.{domain} A")].into_iter().chain(blocked).for_each(&mut ask);
    }
    Household { dnsmasq, unbound, questions, count }
}

/// The answers of a server: the code and the data of each. Aliases can lead to the same data.
fn answers(net: &Net, server: &str, questions: &Path) -> Vec<(String, BTreeSet<String>)> {
    let (space, server) = (&net.spaces[2], format!("@{server}"));
    let arguments = ["netns", "exec", space, "dig", &server, "+noall", "+comments", "+answer", "-f", text(questions)];
    let output = said(&run("ip", &arguments));
    let read = |answer: &str| {
        let status = answer.split(',').next().unwrap_or_default().to_owned();
        let records = answer.lines().filter(|line| !line.starts_with(';') && line.split_whitespace().count() > 4);
        let data = |line: &str| line.split_whitespace().skip(3).collect::<Vec<_>>().join(" ");
        (
            status,
            records
                .skip_while(|line| line.contains("status"))
                .map(data)
                .filter(|data| !data.starts_with("CNAME"))
                .collect(),
        )
    };
    output.split("status: ").skip(1).map(read).collect()
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn clients_of_dnsmasq_and_unbound_get_the_same_answers_after_the_move() {
    let (scene, household) = (Scene::new(), household());
    let net = Net::new(3);
    let old = address(0, 53).ip().to_string();
    // A node uses only upstreams that answer.
    let mut outside = scene.node("outside");
    net.place(&mut outside, 2, 53);
    (outside.key, outside.gossip) = (None, ([127, 0, 0, 1], 7946).into());
    outside.save("corp.example", &outside_zone());
    outside.start();
    let upstream = address(2, 53).ip();
    let questions = scene.path("questions");
    fs::write(&questions, &household.questions).expect("the directory is ours");
    let dnsmasq = format!(
        "listen-address={old}\nbind-interfaces\nuser=root\nno-resolv\nno-hosts\nserver={upstream}\nlocal=/lan/\n{}",
        household.dnsmasq
    );
    let unbound = format!(
        "server:\ninterface: {old}\naccess-control: 10.98.0.0/24 allow\nusername: \"\"\nchroot: \"\"\npidfile: \"\"\nuse-syslog: no\n\
         do-daemonize: no\nmodule-config: \"iterator\"\nlocal-zone: \"lan\" static\n{}remote-control:\ncontrol-enable: no\nforward-zone:\nname: \".\"\nforward-addr: {upstream}\n",
        household.unbound
    );
    for (index, (program, config, flags)) in
        [("dnsmasq", dnsmasq, ["--keep-in-foreground", "--conf-file="]), ("unbound", unbound, ["-d", "-c"])]
            .into_iter()
            .enumerate()
    {
        let file = scene.path(&format!("{program}.conf"));
        fs::write(&file, config).expect("the directory is ours");
        let before = {
            let (path, space) = (installed(program), &net.spaces[0]);
            let last = flags[1].to_owned() + if flags[1].ends_with('=') { text(&file) } else { "" };
            let mut arguments = vec!["netns", "exec", space, text(&path), flags[0], &last];
            arguments.extend((!last.ends_with(".conf")).then(|| text(&file)));
            let _server = StockProgram::start("ip", &scene.path(""), &arguments, &[]);
            until(program, || answers(&net, &old, &questions).len() == household.count);
            answers(&net, &old, &questions)
        };
        let mut node = scene.node(&format!("ns{index}"));
        net.place(&mut node, 1, 53);
        node.start();
        let told = node.told(&["resolver", "import", text(&file), "--yes"]);
        assert!(told.contains("saved as change set"), "{told}");
        let new = address(1, 53).ip().to_string();
        let differing = || {
            let after = answers(&net, &new, &questions);
            let questions = household.questions.lines().zip(before.iter().zip(&after));
            let differing: Vec<_> =
                questions.filter(|(_, (before, after))| before != after).take(5).map(|it| format!("{it:?}")).collect();
            if differing.is_empty() && after.len() == before.len() { Ok(()) } else { Err((after.len(), differing)) }
        };
        wait_for(&format!("the answers of {program}"), differing);
        assert_eq!(before.len(), 1000);
        node.terminate();
    }
}
