//! DNS over QUIC: the same answers as over TCP, and the same limits.

use std::assert_matches;
use std::path::PathBuf;

use grapevine_io::serve::{EncryptedConfig, ServeConfig, TcpLimits};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::*;

fn start() -> Running {
    start_within(TcpLimits::default()).0
}

/// A server, its certificate, and the directory of the certificate.
fn start_within(tcp: TcpLimits) -> (Running, PathBuf, tempfile::TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let (certificate, key) = make_certificate(directory.path(), "server");
    let encrypted =
        EncryptedConfig { tls: Vec::new(), https: Vec::new(), quic: any_port(), certificate: certificate.clone(), key };
    let server = Running::start(ServeConfig { tcp, encrypted: Some(encrypted), ..local(false) });
    (server, certificate, directory)
}

/// A client that trusts this certificate. Must be called on a runtime.
fn client(certificate: &Path) -> quinn::Endpoint {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate).unwrap()).unwrap();
    let tls = rustls::ClientConfig::builder_with_provider(grapevine_io::tls_provider::tls_provider());
    let tls = tls.with_protocol_versions(&[&rustls::version::TLS13]).unwrap();
    let mut tls = tls.with_root_certificates(roots).with_no_client_auth();
    tls.alpn_protocols = vec![b"doq".to_vec()];
    let crypto = quinn::crypto::rustls::QuicClientConfig::try_from(tls).unwrap();
    let mut endpoint = quinn::Endpoint::client("127.0.0.1:0".parse().unwrap()).unwrap();
    endpoint.set_default_client_config(quinn::ClientConfig::new(Arc::new(crypto)));
    endpoint
}

#[test]
fn dns_over_quic_gives_the_same_answers() {
    let server = start();
    for (name, rtype) in QUESTIONS {
        let over_quic = sections(server.quic[0], "+quic", name, rtype);
        assert!(over_quic.contains(name), "{over_quic}");
        assert_eq!(over_quic, sections(server.address(), "+tcp", name, rtype));
    }
    assert_eq!(server.metrics.queries_quic.get(), 7);
}

#[test]
fn datagrams_that_are_no_quic_are_survived_and_transfers_are_refused() {
    let server = start();
    let client = udp_client(server.quic[0]);
    for length in [0, 1, 20, 1200] {
        client.send(&vec![0xff; length]).unwrap();
        client.send(&vec![0; length]).unwrap();
    }
    let refused = kdig(server.quic[0], &["+quic", "example.", "AXFR"]);
    assert!(!refused.contains("MX"), "{refused}");
    assert!(sections(server.quic[0], "+quic", "www.example.", "A").contains("192.0.2.1"));
}

#[test]
fn clients_that_abandon_their_first_packet_keep_nobody_out() {
    let (server, certificate, _directory) = start_within(TcpLimits::default());
    // Receives the first packets of clients, which are then sent to the server from ports where nobody waits for an
    // answer.
    let between = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    between.set_read_timeout(Some(DEADLINE)).unwrap();
    let at = between.local_addr().unwrap();
    let runtime = &server.runtime;
    let (connecting, endpoint) = runtime.block_on(async {
        let endpoint = client(&certificate);
        ((0..400).map(|_| endpoint.connect(at, "localhost").unwrap()).collect::<Vec<_>>(), endpoint)
    });
    let mut packet = [0; 2000];
    for _ in 0..400 {
        let length = between.recv(&mut packet).unwrap();
        udp_client(server.quic[0]).send(&packet[..length]).unwrap();
    }
    assert!(sections(server.quic[0], "+quic", "www.example.", "A").contains("192.0.2.1"));
    drop((connecting, endpoint));
}

#[test]
fn connections_over_quic_count_within_the_limits_of_all_others() {
    let tcp = TcpLimits { max_connections: 2, ..TcpLimits::default() };
    let (server, certificate, _directory) = start_within(tcp);
    let first = tcp_client(server.address());
    server.runtime.block_on(async {
        let endpoint = client(&certificate);
        let connect = async || endpoint.connect(server.quic[0], "localhost").unwrap().await.unwrap();
        let (second, _third) = (connect().await, connect().await);
        let _fourth = connect().await;
        // The connection that has waited longest is closed first: the one over TCP, then this one.
        assert_matches!(second.closed().await, quinn::ConnectionError::ApplicationClosed(_));
    });
    drop(first);
    assert!(server.metrics.tcp_limited.get() >= 2);
}
