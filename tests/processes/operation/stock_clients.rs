//! Programs as distributions ship them, with Grapevine as their only name server.

use std::process::{Child, Command, Stdio};

use crate::support::harness::*;
use crate::support::internet::{Internet, UNBOUND};

/// The address that all nodes share.
const SERVICE: &str = "127.53.53.53";
/// The address of the web server, and of every name below this domain.
const WEB: &str = "192.0.2.7";
const DOMAIN: &str = "minute.plain.bravo";

/// A web server in the namespace, with a package repository.
fn start_web_server(internet: &mut Internet) {
    let packages = "Package: vine\nVersion: 1\nArchitecture: all\nFilename: vine.deb\nSize: 0\n\n";
    let directory = internet.path("web");
    std::fs::create_dir(&directory).expect("it is ours");
    std::fs::write(directory.join("Packages"), packages).expect("it is ours");
    std::fs::write(directory.join("index.html"), "<p>served by name</p>\n").expect("it is ours");
    let hash = run("sha256sum", &[text(&directory.join("Packages"))]).stdout;
    let hash = String::from_utf8_lossy(&hash[..64]);
    let release = format!("Date: Thu, 01 Jan 2026 00:00:00 UTC\nSHA256:\n {hash} {} Packages\n", packages.len());
    std::fs::write(directory.join("Release"), release).expect("it is ours");
    let added = internet.exec("ip", &["address", "add", &format!("{WEB}/32"), "dev", "lo"]).status();
    assert!(added.expect("ip runs").success());
    let arguments = ["-m", "http.server", "80", "--bind", WEB, "--directory", text(&directory)];
    let server = internet.exec("python3", &arguments).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    internet.servers.push(server.expect("Python runs"));
    until("the web server", || {
        internet.exec("curl", &["--silent", &format!("http://{WEB}/")]).output().is_ok_and(|got| got.status.success())
    });
}

/// Programs that look up names which no node has cached yet.
struct Programs<'i> {
    internet: &'i Internet,
    names: u32,
}

impl Programs<'_> {
    fn url(&mut self) -> String {
        self.names += 1;
        format!("http://p{}.{DOMAIN}/", self.names)
    }

    /// Starts all of them.
    fn start(&mut self) -> Vec<(String, Child)> {
        let mut commands = Vec::new();
        for _ in 0..8 {
            let url = self.url();
            commands.push(self.internet.exec("curl", &["--silent", "--show-error", "--fail", &url]));
            let url = self.url();
            let name = url.trim_start_matches("http://").trim_end_matches('/');
            commands.push(self.internet.exec("getent", &["hosts", name]));
        }
        let apt = self.apt_get_update();
        commands.push(apt);
        let start = |mut command: Command| {
            let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it is installed");
            (format!("{command:?}"), child)
        };
        commands.into_iter().map(start).collect()
    }

    fn apt_get_update(&mut self) -> Command {
        let url = self.url();
        let directory = self.internet.path(&format!("apt{}", self.names));
        std::fs::create_dir_all(directory.join("lists/partial")).expect("it is ours");
        let sources = directory.join("sources.list");
        std::fs::write(&sources, format!("deb [trusted=yes] {url} ./\n")).expect("it is ours");
        let options = [
            format!("Dir::Etc::SourceList={}", text(&sources)),
            "Dir::Etc::SourceParts=/dev/null".to_owned(),
            format!("Dir::State::Lists={}", text(&directory.join("lists"))),
            format!("Dir::Cache={}", text(&directory)),
            "APT::Sandbox::User=root".to_owned(),
            "APT::Update::Error-Mode=any".to_owned(),
            "Acquire::Languages=none".to_owned(),
        ];
        let mut arguments = vec!["update"];
        arguments.extend(options.iter().flat_map(|option| ["-o", option]));
        self.internet.exec("apt-get", &arguments)
    }
}

/// Waits for programs, which must all succeed.
fn finish(programs: Vec<(String, Child)>) {
    for (command, program) in programs {
        let output = program.wait_with_output().expect("it can be waited for");
        assert!(output.status.success() && !said(&output).contains("Err"), "{command}:\n{}", said(&output));
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn programs_that_know_only_the_service_address_survive_every_killed_node() {
    const NODES: usize = 3;
    let mut internet = Internet::start("service");
    start_web_server(&mut internet);
    internet.etc("resolv.conf", &format!("nameserver {SERVICE}\noptions timeout:1 attempts:5\n"));
    let service = format!("{SERVICE}:53");
    let mut nodes: Vec<Node> = Vec::new();
    for number in 1..=NODES {
        let mut flags = vec!["--upstream", UNBOUND, "--anycast", &service, "--workers", "1"];
        let seed = nodes.first().map(|node| node.gossip.to_string());
        flags.extend(seed.iter().flat_map(|seed| ["--join", seed]));
        nodes.push(internet.node(&format!("127.0.4.{number}"), &flags));
    }
    let sockets = || {
        let output =
            internet.exec("ss", &["--no-header", "--listening", "--udp", "--numeric", "src", SERVICE]).output();
        String::from_utf8_lossy(&output.expect("ss runs").stdout).lines().count()
    };
    let mut programs = Programs { internet: &internet, names: 0 };
    for node in &mut nodes {
        until("all nodes to have the service address", || sockets() == NODES);
        let running = programs.start();
        node.kill();
        finish(running);
        finish(programs.start());
        node.start();
    }
}

/// A node that also answers over TLS, HTTPS and QUIC, with the certificate of the small Internet.
fn encrypted_node(internet: &Internet, ip: &str) -> Node {
    let config = internet.path("encrypted.toml");
    let file = |name: &str| internet.path("internet/run").join(name);
    let content = format!(
        "[dns.tls]\nlisten = [\"{ip}:853\"]\nhttps = [\"{ip}:443\"]\nquic = [\"{ip}:853\"]\ncertificate = {:?}\nkey = {:?}\n",
        file("tls.pem"),
        file("tls.key"),
    );
    std::fs::write(&config, content + "[resolver]\n" + &internet.trust_anchor()).expect("it is ours");
    internet.node(ip, &["--upstream", UNBOUND, "--config", text(&config)])
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn other_zones_are_answered_over_every_encrypted_transport() {
    let internet = Internet::start("encrypted");
    let ip = "127.0.5.1";
    let node = encrypted_node(&internet, ip);
    let (server, certificate) = (format!("@{ip}"), format!("+tls-ca={}", text(&internet.path("internet/run/tls.pem"))));
    for transport in ["+tls", "+https", "+https-get", "+quic"] {
        for (name, expected) in [("www.good.alfa", "192.0.2.1"), ("outside.example.test", "192.0.2.1")] {
            // Over QUIC, kdig 3.2 crashes if it is to check the certificate.
            let checks: &[&str] =
                if transport == "+quic" { &[] } else { &[&certificate, "+tls-hostname=resolver.alfa"] };
            let arguments = [&[&server, transport, name], checks].concat();
            let output = internet.exec("kdig", &arguments).output().expect("kdig runs");
            assert!(said(&output).contains(expected), "{transport} {name}:\n{}", said(&output));
        }
    }
    until("the cache hits to be counted", || node.metric("resolved_from_cache") >= 4);
}

/// An Unbound that validates, and forwards everything as this section says.
fn unbound(internet: &Internet, ip: &str, forward: &str) -> Command {
    let file = internet.path(&format!("unbound-{ip}.conf"));
    let run = internet.path("internet/run");
    let (key, certificate) = (run.join("root.key"), run.join("tls.pem"));
    let content = format!(
        "server:\n interface: {ip}\n access-control: 127.0.0.0/8 allow\n do-not-query-localhost: no\n do-ip6: no
 chroot: \"\"\n username: \"\"\n pidfile: \"\"\n use-syslog: no\n trust-anchor-file: {key:?}\n tls-cert-bundle: {certificate:?}
forward-zone:\n name: \".\"\n {forward}\nremote-control:\n control-enable: no\n"
    );
    std::fs::write(&file, content).expect("it is ours");
    internet.exec("unbound", &["-d", "-c", text(&file)])
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn other_resolvers_can_forward_to_a_node() {
    let mut internet = Internet::start("forward");
    let node = encrypted_node(&internet, "127.0.6.1");
    let dnsmasq = ["--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces"];
    let dnsmasq = [&dnsmasq[..], &["--user=root", "--listen-address=127.0.6.2", "--server=127.0.6.1"]].concat();
    let tls = "forward-tls-upstream: yes\n forward-addr: 127.0.6.1@853#resolver.alfa";
    let forwarders = [
        internet.exec("dnsmasq", &dnsmasq),
        unbound(&internet, "127.0.6.3", "forward-addr: 127.0.6.1"),
        unbound(&internet, "127.0.6.4", tls),
    ];
    for mut forwarder in forwarders {
        let process = forwarder.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        internet.servers.push(process.expect("it is installed"));
    }
    for (ip, validates) in [("127.0.6.2", false), ("127.0.6.3", true), ("127.0.6.4", true)] {
        until("the forwarder", || internet.dig(ip, &["+short", "www.good.alfa"]).contains("192.0.2.1"));
        let ask = |name: &str| internet.dig(ip, &["+dnssec", name]);
        for (name, expected) in [("any.wild.good.bravo", "192.0.2.9"), ("cname.good.alfa", "192.0.2.2")] {
            let answer = ask(name);
            assert!(answer.contains(expected) && (!validates || answer.contains(" ad;")), "{ip}:\n{answer}");
        }
        assert!(ask("nope.good.alfa").contains("NXDOMAIN"));
        assert!(ask("www.example.test").contains("192.0.2.80") != validates, "example.test is not in this root");
    }
    assert!(node.metric("queries_tls") > 0);
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn chromium_finds_a_web_server_over_https() {
    let mut internet = Internet::start("browser");
    start_web_server(&mut internet);
    let node = encrypted_node(&internet, "127.0.8.1");
    // The system's resolver cannot help.
    internet.etc("resolv.conf", "nameserver 127.0.8.9\n");
    // Chromium accepts a certificate whose key has this hash.
    let hash = "openssl x509 -in internet/run/tls.pem -pubkey -noout | openssl pkey -pubin -outform der |
        openssl dgst -sha256 -binary | base64";
    let hash = internet.exec("sh", &["-c", &format!("cd .. && {hash}")]).output().expect("sh runs");
    let (hash, profile) = (String::from_utf8_lossy(&hash.stdout).trim().to_owned(), internet.path("profile"));
    let load = |provider: &str, name: &str| {
        let policy =
            format!(r#"{{"DnsOverHttpsMode": "secure", "DnsOverHttpsTemplates": "https://{provider}/dns-query"}}"#);
        internet.etc("chromium/policies/managed/dns.json", &policy);
        let arguments = [
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            &format!("--user-data-dir={}", text(&profile)),
            &format!("--ignore-certificate-errors-spki-list={hash}"),
            "--dump-dom",
            &format!("http://{name}.{DOMAIN}/"),
        ];
        said(&internet.exec("chromium", &arguments).output().expect("chromium runs"))
    };
    let page = load("127.0.8.1", "first");
    assert!(page.contains("served by name"), "{page}");
    assert!(node.metric("queries_https") > 0);
    let page = load("127.0.8.9", "second");
    assert!(page.contains("ERR_NAME_NOT_RESOLVED"), "nobody else answers:\n{page}");
}
