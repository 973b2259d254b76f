//! Encryption on the way to upstreams and to clients, with certificates of an authority of its own.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::process::{Command, Stdio};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::support::harness::*;
use crate::support::network::{Net, address};

/// The name in the certificate of all nodes.
pub(crate) const SERVER: &str = "dns.example.net";

/// A certificate for [`SERVER`] and 127.0.0.1, with the authority that signed it.
pub(crate) fn certify(scene: &Scene) {
    let openssl = |arguments: &str| {
        let mut command = Command::new("openssl");
        let output = command.args(arguments.split(' ')).current_dir(scene.path("")).output().expect("openssl runs");
        assert!(output.status.success(), "{}", said(&output));
    };
    let key = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";
    std::fs::write(scene.path("names"), format!("subjectAltName=DNS:{SERVER},IP:127.0.0.1\n")).expect("it is ours");
    openssl(&format!("req -x509 {key} -keyout ca.key -out ca.pem -days 30 -subj /CN=authority"));
    openssl(&format!("req {key} -keyout server.key -out server.csr -subj /CN={SERVER}"));
    openssl(
        "x509 -req -in server.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 30 -extfile names -out server.pem",
    );
}

/// A running node that offers DNS over TLS and HTTPS and trusts the authority. Returns it with these two addresses.
pub(super) fn encrypted(scene: &Scene, node: Node) -> (Node, SocketAddr, SocketAddr) {
    let (tls, https) = (free_address(), free_address());
    let [certificate, key] = ["server.pem", "server.key"].map(|file| scene.path(file));
    let config = node.home.join("grapevine.toml");
    let text_of = format!(
        "[dns.tls]\nlisten = [\"{tls}\"]\nhttps = [\"{https}\"]\ncertificate = {certificate:?}\nkey = {key:?}\n"
    );
    std::fs::write(&config, text_of).expect("it is ours");
    let mut node = node.flag("--config", text(&config));
    let authority = format!("SSL_CERT_FILE={}", text(&scene.path("ca.pem")));
    node.wrapper = ["env", &authority, PROGRAM].map(str::to_owned).to_vec();
    node.start();
    (node, tls, https)
}

fn dig(server: SocketAddr, arguments: &[&str]) -> String {
    let (at, port) = (format!("@{}", server.ip()), server.port().to_string());
    said(&run("dig", &[&[&at, "-p", &port], arguments].concat()))
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn discovery_at_a_virtual_ip_names_only_that_address() {
    let (net, scene) = (Net::new(2), Scene::new());
    net.enter(1);
    certify(&scene);
    let [config, certificate, key] = ["node.toml", "server.pem", "server.key"].map(|file| scene.path(file));
    let settings =
        format!("[dns.tls]\nlisten = [\"{}\"]\ncertificate = {certificate:?}\nkey = {key:?}\n", address(0, 853));
    std::fs::write(&config, settings).expect("it is ours");
    let mut node = scene.node("n1").flag("--config", text(&config)).flag("--allow-resolve", "10.0.0.0/8");
    node = node.flag("--upstream", address(1, 53));
    net.place(&mut node, 0, 53);
    node.start();
    node.told(&["service", "add", "10.98.0.53"]);
    for server in ["10.98.0.53:53".parse().expect("an address"), node.dns] {
        let found = || dig(server, &["+short", "+time=1", "_dns.resolver.arpa", "SVCB"]);
        until("the answer", || found().contains("ipv4hint"));
        assert!(found().trim().ends_with(&format!("ipv4hint={}", server.ip())), "{}", found());
    }
    let over_tls = dig("10.98.0.53:853".parse().expect("an address"), &["+tls", "+short", "id.server", "CH", "TXT"]);
    assert!(over_tls.contains("n1"), "{over_tls}");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn discovery_lists_the_queried_address_of_a_node_that_has_many() {
    let (net, scene) = (Net::new(2), Scene::new());
    net.enter(1);
    certify(&scene);
    let addresses = Vec::from_iter((101..110).map(|host| SocketAddr::from(([10, 98, 0, host], 53))));
    addresses.iter().for_each(|it| net.ip(0, &format!("address add {}/32 dev lo", it.ip())));
    let [config, certificate, key] = ["node.toml", "server.pem", "server.key"].map(|file| scene.path(file));
    let settings = format!(
        "[dns.tls]\nlisten = [\"0.0.0.0:853\"]\nhttps = [\"0.0.0.0:443\"]\ncertificate = {certificate:?}\nkey = {key:?}\n"
    );
    std::fs::write(&config, settings).expect("it is ours");
    let mut node = scene.node("n1").flag("--config", text(&config)).flag("--allow-resolve", "10.0.0.0/8");
    node = addresses.iter().fold(node.flag("--upstream", address(1, 53)), |node, it| node.flag("--dns", it));
    net.place(&mut node, 0, 53);
    node.start();
    for server in addresses {
        for (port, transport) in [(53, "+notcp"), (853, "+tls"), (443, "+https")] {
            let found =
                || dig((server.ip(), port).into(), &[transport, "+short", "+time=1", "_dns.resolver.arpa", "SVCB"]);
            let names_it = |line: &str| line.contains("ipv4hint") && line.contains(&server.ip().to_string());
            until("the queried address", || found().lines().any(names_it));
        }
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn discovery_omits_addresses_that_do_not_last() {
    let (net, scene) = (Net::new(2), Scene::new());
    net.enter(1);
    certify(&scene);
    net.ip(0, "addr add fd98::dead/64 dev eth nodad preferred_lft 0");
    let [config, certificate, key] = ["node.toml", "server.pem", "server.key"].map(|file| scene.path(file));
    let settings = format!("[dns.tls]\nlisten = [\"[::]:853\"]\ncertificate = {certificate:?}\nkey = {key:?}\n");
    std::fs::write(&config, settings).expect("it is ours");
    let mut node = scene.node("n1").flag("--config", text(&config)).flag("--allow-resolve", "10.0.0.0/8");
    node = node.flag("--upstream", address(1, 53));
    net.place(&mut node, 0, 53);
    node.start();
    let found = dig(node.dns, &["+short", "_dns.resolver.arpa", "SVCB"]);
    assert!(found.trim().ends_with("ipv6hint=fd98::1"), "{found}");
}

/// Answers DoH requests over HTTP/1.1 with NXDOMAIN, and closes the connection after two of them.
fn serve_http1(stream: impl Read + Write) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    for _ in 0..2 {
        let head = Vec::from_iter(stream.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let is_valid = head.first().is_some_and(|line| line == "POST /dns-query HTTP/1.1")
            && head.iter().any(|line| line.starts_with(&format!("host: {SERVER}:")));
        let mut message = vec![0; length.filter(|_| is_valid).ok_or(io::ErrorKind::InvalidData)?];
        stream.read_exact(&mut message)?;
        message[2..4].copy_from_slice(&[0x81, 0x83]);
        write!(stream.get_mut(), "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", message.len())?;
        stream.get_mut().write_all(&message)?;
    }
    Ok(())
}

#[test]
fn a_doh_upstream_needs_neither_http2_nor_alpn() {
    for protocols in [vec![b"http/1.1".to_vec()], Vec::new()] {
        let scene = Scene::new();
        certify(&scene);
        let certificate = CertificateDer::from_pem_file(scene.path("server.pem")).expect("it was made");
        let key = PrivateKeyDer::from_pem_file(scene.path("server.key")).expect("it was made");
        let builder = ServerConfig::builder_with_provider(grapevine_io::tls_provider::tls_server_provider());
        let builder = builder.with_safe_default_protocol_versions().expect("the provider has them");
        let mut config = builder.with_no_client_auth().with_single_cert(vec![certificate], key).expect("they match");
        config.alpn_protocols = protocols;
        let (config, listener) = (Arc::new(config), TcpListener::bind(free_address()).expect("a free address"));
        let upstream = format!("https://{}/dns-query#{SERVER}", listener.local_addr().expect("an address"));
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let tls = ServerConnection::new(Arc::clone(&config)).expect("it is valid");
                std::thread::spawn(move || serve_http1(StreamOwned::new(tls, stream)));
            }
        });
        let (node, ..) = encrypted(&scene, scene.node("n1").flag("--upstream", upstream));
        let server = node.dns;
        let clients = (0..12).map(|n| std::thread::spawn(move || dig(server, &[&format!("w{n}.example.org")])));
        for client in Vec::from_iter(clients) {
            let response = client.join().expect("dig runs");
            assert!(response.contains("NXDOMAIN"), "{response}");
        }
    }
}

#[test]
fn discovery_works_with_a_wildcard_certificate() {
    let scene = Scene::new();
    let [certificate, key] = ["server.pem", "server.key"].map(|file| scene.path(file));
    let request = "req -x509 -newkey ed25519 -nodes -subj /CN=wildcard -addext subjectAltName=DNS:*.example.net";
    let files = ["-out", text(&certificate), "-keyout", text(&key)];
    assert!(run("openssl", &Vec::from_iter(request.split(' ').chain(files))).status.success());
    let (node, ..) = encrypted(&scene, scene.node("n1").flag("--upstream", "127.0.0.1:9"));
    let found = dig(node.dns, &["+short", "_dns.resolver.arpa", "SVCB"]);
    assert!(found.contains("1 dns.example.net. alpn=") && found.contains("ipv4hint=127.0.0.1"), "{found}");
}

#[test]
fn upstreams_and_clients_use_encryption_and_clients_find_it() {
    let scene = Scene::new();
    certify(&scene);
    let upstream = scene.node("upstream").flag("--cluster", "upstream");
    upstream.save("corp.example", &outside_zone());
    let (_upstream, tls, https) = encrypted(&scene, upstream);
    let over_https = format!("https://{https}/dns-query#{SERVER}");
    let (first, first_tls, first_https) = encrypted(&scene, scene.node("n1").flag("--upstream", over_https));
    let over_tls = format!("tls://{tls}");
    let (second, second_tls, _) = encrypted(&scene, scene.node("n2").joining(&first).flag("--upstream", over_tls));
    for node in [&first, &second] {
        until("the answer of the upstream", || dig(node.dns, &["+short", "www.corp.example"]).contains("192.0.2.80"));
    }
    let wrong =
        scene.node("n3").flag("--cluster", "other").flag("--upstream", format!("tls://{tls}#wrong.example.net"));
    let (wrong, ..) = encrypted(&scene, wrong);
    assert!(dig(wrong.dns, &["www.corp.example"]).contains("SERVFAIL"), "the certificate has another name");
    for command in [&["upstream", "list"][..], &["status"]] {
        until("the reason", || wrong.told(command).replace("\n  ", " ").contains("certificate is for another name"));
    }

    let found = dig(first.dns, &["+short", "_dns.resolver.arpa", "SVCB"]);
    assert!(found.contains(&format!("1 {SERVER}. alpn=\"h2\" port={}", first_https.port())), "{found}");

    let ticket = scene.path("ticket");
    let session = |node: SocketAddr, option: &str| {
        let mut client = Command::new("openssl")
            .args(["s_client", "-connect", &node.to_string(), option, text(&ticket), "-alpn", "dot"])
            .args(["-CAfile", text(&scene.path("ca.pem"))])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("openssl runs");
        // A DNS query. Its answer comes after the ticket, and then the client ends.
        let query = b"\0\x11\0\x01\x01\0\0\x01\0\0\0\0\0\0\0\0\x02\0\x01";
        client.stdin.as_mut().expect("it is piped").write_all(query).expect("it is open");
        until("the ticket", || ticket.exists());
        drop(client.stdin.take());
        said(&client.wait_with_output().expect("openssl ends"))
    };
    assert!(session(first_tls, "-sess_out").contains("New, TLSv1.3"));
    let resumed = session(second_tls, "-sess_in");
    assert!(resumed.contains("Reused, TLSv1.3"), "{resumed}");
}

#[test]
fn a_replaced_certificate_is_used_without_a_signal() {
    let scene = Scene::new();
    certify(&scene);
    let (_node, tls, _) = encrypted(&scene, scene.node("n1"));
    let served = || {
        let connect = ["s_client", "-connect", &tls.to_string(), "-showcerts"];
        said(&run("openssl", &connect)).contains(std::str::from_utf8(&certificate(&scene)).expect("PEM").trim())
    };
    assert!(served());
    certify(&scene);
    until("the new certificate", served);
}

fn certificate(scene: &Scene) -> Vec<u8> {
    std::fs::read(scene.path("server.pem")).expect("it was made")
}

#[test]
fn a_doh_connection_becomes_idle_after_its_client_has_cancelled_a_query() {
    let scene = Scene::new();
    certify(&scene);
    let silent = std::net::UdpSocket::bind(free_address()).expect("a free address");
    silent.set_nonblocking(true).expect("a socket");
    let upstream = silent.local_addr().expect("an address").to_string();
    let (node, _, https) = encrypted(&scene, scene.node("n1").flag("--upstream", upstream));
    node.told(&["settings", "set", "dns.tcp.idle-timeout", "2s"]);
    let mut openssl = Command::new("openssl");
    openssl.args(["s_client", "-quiet", "-alpn", "h2", "-connect", &https.to_string()]);
    let mut client =
        openssl.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("openssl runs");
    let mut input = client.stdin.take().expect("a pipe");

    // RFC 9113 §4.1, and RFC 7541 Appendix A for the headers. The query is for www.foo.com.
    let frame =
        |kind, flags, stream, body: &[u8]| [&[0, 0, body.len() as u8, kind, flags, 0, 0, 0, stream], body].concat();
    let path = b"/dns-query?dns=AAABAAABAAAAAAAAA3d3dwNmb28DY29tAAABAAE";
    let headers = [&[0x82, 0x87, 0x04, path.len() as u8][..], path, b"\x01\x01x"].concat();
    let (settings, request, reset) = (frame(4, 0, 0, &[]), frame(1, 5, 1, &headers), frame(3, 0, 1, &[0, 0, 0, 8]));
    input.write_all(&[&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..], &settings, &request].concat()).expect("openssl reads");
    until("the query at the upstream", || {
        let mut query = [0; 512];
        silent.recv(&mut query).is_ok() && query.windows(3).any(|part| part.eq_ignore_ascii_case(b"foo"))
    });
    input.write_all(&reset).expect("openssl reads");
    until("the end of the connection", || client.try_wait().expect("a process").is_some());
    client.wait().expect("it has ended");
}
