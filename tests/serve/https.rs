//! DNS over HTTPS: the same answers as over TCP, with kdig and curl as clients.

use grapevine_io::serve::{EncryptedConfig, ServeConfig, TcpLimits};

use super::*;

fn start(tcp: TcpLimits) -> Running {
    let directory = tempfile::tempdir().unwrap();
    let (certificate, key) = make_certificate(directory.path(), "server");
    let encrypted = EncryptedConfig { tls: Vec::new(), https: any_port(), quic: Vec::new(), certificate, key };
    Running::start(ServeConfig { tcp, encrypted: Some(encrypted), ..local(false) })
}

/// The output of curl for a request to the server.
fn curl(server: &Running, path: &str, arguments: &[&str]) -> String {
    let url = format!("https://{}{path}", server.https[0]);
    let output = Command::new("curl").args(["--silent", "--insecure", &url]).args(arguments).output().unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn dns_over_https_gives_the_same_answers() {
    let server = start(TcpLimits::default());
    for (name, rtype) in QUESTIONS {
        let over_tcp = sections(server.address(), "+tcp", name, rtype);
        for method in ["+https", "+https-get"] {
            assert_eq!(sections(server.https[0], method, name, rtype), over_tcp, "{method}");
        }
    }
    assert_eq!(server.metrics.queries_https.get(), 14);
}

#[test]
fn a_request_that_is_not_dns_gets_a_status_that_says_why() {
    let server = start(TcpLimits::default());
    // www.example. A
    let query = "/dns-query?dns=AAABAAABAAAAAAAAA3d3dwdleGFtcGxlAAABAAE";
    let show = ["--output", "/dev/null", "--write-out", "%{http_code} %{content_type} %header{cache-control}"];
    let ask = |path: &str, more: &[&str]| curl(&server, path, &[&show, more].concat());
    assert_eq!(ask(query, &[]), "200 application/dns-message max-age=60");
    assert_eq!(ask(query, &["--http1.1"]), "200 application/dns-message max-age=60");
    for (status, path, more) in [
        ("404", "/", &[][..]),
        ("400", "/dns-query", &[]),
        ("400", "/dns-query?dns=!!", &[]),
        ("400", "/dns-query?dns=AAAA", &[]),
        ("405", query, &["--request", "DELETE"]),
        ("415", "/dns-query", &["--data", "x"]),
    ] {
        assert_eq!(ask(path, more).trim_end(), status, "{path} {more:?}");
    }
    let large = "x".repeat(70_000);
    let post = ["--header", "content-type: application/dns-message", "--data", &large];
    assert_eq!(ask("/dns-query", &post).trim_end(), "413");
}

#[test]
fn an_idle_https_connection_is_closed() {
    let server = start(TcpLimits { idle_timeout: Duration::from_millis(300), ..TcpLimits::default() });
    let mut openssl = Command::new("openssl");
    openssl.args(["s_client", "-quiet", "-alpn", "h2", "-connect", &server.https[0].to_string()]);
    let mut client = openssl.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let end = Instant::now() + DEADLINE;
    while client.try_wait().unwrap().is_none() {
        assert!(Instant::now() < end, "the connection stays open");
        std::thread::sleep(Duration::from_millis(20));
    }
}
