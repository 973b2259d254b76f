//! A node on a machine with several addresses sends from the one that it listens on.

use std::net::{IpAddr, SocketAddr, TcpListener, UdpSocket};

use hickory_server::proto::rr::RecordType;

use crate::support::client::resolve;
use crate::support::harness::*;
use crate::support::network::{Net, address};

/// The second address of the node's machine.
const OWN: [u8; 4] = [10, 98, 0, 11];

/// The test runs on the other machine.
fn second_address(scene: &Scene, net: &Net) -> Node {
    net.enter(1);
    net.ip(0, "addr add 10.98.0.11/24 dev eth");
    let mut node = scene.node("n1").flag("--allow-resolve", "10.0.0.0/8");
    net.place(&mut node, 0, 53);
    node.dns = SocketAddr::from((OWN, 53));
    node
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn connections_leave_from_the_listening_address() {
    let (net, scene) = (Net::new(2), Scene::new());
    let mut node = second_address(&scene, &net);
    node.start();
    let commands = ["zone mirror shop.example SERVER", "blocklist add ads http://SERVER/ads.txt"];
    for (port, command) in (8000..).zip(commands) {
        let listener = TcpListener::bind(address(1, port)).expect("the port is free");
        listener.set_nonblocking(true).expect("a socket");
        let command = command.replace("SERVER", &address(1, port).to_string());
        let mut client = node.command(&Vec::from_iter(command.split(' '))).spawn().expect("it runs");
        assert_eq!(wait_for("a connection", || listener.accept()).1.ip(), IpAddr::from(OWN), "{command}");
        drop(listener);
        client.wait().expect("it ends");
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn forwarded_and_recursive_queries_leave_from_the_listening_address() {
    for upstream in [address(1, 53).to_string(), "root".to_owned()] {
        let (net, scene) = (Net::new(2), Scene::new());
        let [config, hints] = ["node.toml", "root.hints"].map(|file| scene.path(file));
        let root = format!(". 60 NS a.root.test.\na.root.test. 60 A {}\n", address(1, 0).ip());
        std::fs::write(&hints, root).expect("it is ours");
        let settings = if upstream == "root" { format!("[resolver]\nroot-hints = {hints:?}\n") } else { String::new() };
        std::fs::write(&config, settings).expect("it is ours");
        let mut node = second_address(&scene, &net).flag("--config", text(&config)).flag("--upstream", &upstream);
        let server = UdpSocket::bind(address(1, 53)).expect("the port is free");
        server.set_read_timeout(Some(DEADLINE)).expect("a socket");
        node.start();
        std::thread::scope(|scope| {
            scope.spawn(|| (0..3).for_each(|n| drop(resolve(node.dns, &format!("w{n}.example.org."), RecordType::A))));
            // The responses let the node use its sockets again.
            for _ in 0..3 {
                let mut query = [0; 512];
                let (length, client) = server.recv_from(&mut query).expect("a query");
                assert_eq!(client.ip(), IpAddr::from(OWN), "{upstream}");
                query[2..4].copy_from_slice(&[0x81, 0x82]);
                server.send_to(&query[..length], client).expect("the route exists");
            }
        });
    }
}
