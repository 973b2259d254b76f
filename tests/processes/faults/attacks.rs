//! Attacks by outsiders, and what a node reports when its disk or its name causes problems.

use std::fs;
use std::io::{ErrorKind, Read};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use hickory_server::proto::rr::RecordType;
use socket2::{Domain, Protocol, SockAddr, Socket, Type};

use crate::support::client::{dig, lookup};
use crate::support::harness::*;

/// IPv4 as Linux names it among the protocols of a packet socket (`ETH_P_IP`).
const ETHERNET_IPV4: i32 = 0x0800;
/// How many datagrams a recorder keeps.
const MAX_RECORDED: usize = 20_000;

/// Records the gossip between nodes on loopback, as everyone on the network path can.
pub(crate) struct Recorder {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<Vec<Vec<u8>>>>,
}

impl Recorder {
    /// Begins to record the datagrams to these addresses. It needs to be root, like every packet socket.
    pub(crate) fn start(targets: Vec<SocketAddr>) -> Recorder {
        let protocol = i32::from((ETHERNET_IPV4 as u16).to_be());
        let socket = Socket::new(Domain::PACKET, Type::DGRAM, Some(Protocol::from(protocol)));
        let mut socket = socket.expect("a packet socket: run this test as root");
        socket.set_read_timeout(Some(Duration::from_millis(50))).expect("a time");
        let stop = Arc::new(AtomicBool::new(false));
        let is_over = stop.clone();
        let thread = std::thread::spawn(move || {
            let (mut recorded, mut packet) = (Vec::new(), [0; 65_536]);
            while !is_over.load(Ordering::Relaxed) {
                let Ok(length) = socket.read(&mut packet) else { continue };
                if recorded.len() < MAX_RECORDED {
                    recorded.extend(payload(&packet[..length], &targets));
                }
            }
            recorded
        });
        Recorder { stop, thread: Some(thread) }
    }

    /// All that was recorded.
    pub(crate) fn finish(mut self) -> Vec<Vec<u8>> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.take().expect("it runs").join().expect("it does not fail")
    }
}

/// The payload of an IPv4 packet if it contains a UDP datagram to one of these addresses.
fn payload(packet: &[u8], targets: &[SocketAddr]) -> Option<Vec<u8>> {
    let header = 4 * usize::from(packet.first()? & 0xf);
    let (ip, udp) = packet.split_at_checked(header)?;
    let to = Ipv4Addr::from(<[u8; 4]>::try_from(ip.get(16..20)?).ok()?);
    let port = u16::from_be_bytes([*udp.get(2)?, *udp.get(3)?]);
    let is_wanted = ip[9] == 17 && targets.contains(&SocketAddr::from((to, port)));
    is_wanted.then(|| udp[8..].to_vec())
}

/// Sends datagrams with the address of another process on loopback.
fn replay<'d>(recorded: impl Iterator<Item = &'d Vec<u8>>, from: SocketAddr, to: SocketAddr) {
    let socket =
        Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::UDP)).expect("a raw socket: run this test as root");
    for datagram in recorded {
        // Without a checksum, which UDP over IPv4 allows.
        let words = [from.port(), to.port(), datagram.len() as u16 + 8, 0];
        let header: Vec<u8> = words.iter().flat_map(|word| word.to_be_bytes()).collect();
        socket.send_to(&[&header, &datagram[..]].concat(), &to.into()).expect("a datagram");
    }
}

#[test]
#[ignore = "needs root: records packets"]
fn recorded_gossip_stops_no_node_after_restarts_and_with_any_key() {
    let scene = Scene::new();
    let mut nodes = vec![scene.serving_node("one")];
    let recorder_of = |nodes: &[Node]| Recorder::start(nodes.iter().map(|node| node.gossip).collect());
    for name in ["two", "three"] {
        let mut node = scene.node(name).joining(&nodes[0]);
        node.start();
        nodes.push(node);
    }
    until("all to see all", || nodes.iter().all(|node| node.sees_alive(3)));
    let recorder = recorder_of(&nodes);
    for count in 0..20 {
        nodes[count % 3].told(&["record", "add", ORIGIN, &format!("n{count}"), "A", "192.0.2.9"]);
    }
    nodes[2].terminate();
    until("it to be gone", || nodes[..2].iter().all(|node| node.sees_alive(2)));
    nodes[2].start();
    until("all to see all", || nodes.iter().all(|node| node.sees_alive(3)));
    let recorded = recorder.finish();
    assert!(recorded.len() > 100, "{} datagrams were recorded", recorded.len());
    let senders: Vec<SocketAddr> =
        nodes.iter().map(|node| node.gossip).chain([SocketAddr::from(([127, 0, 0, 1], 9))]).collect();
    let key = scene.path("key");
    let old_key = fs::read_to_string(&key).expect("the key");
    for restarted in 0..3 {
        nodes[restarted].terminate();
        nodes[restarted].launch();
        replay(recorded.iter(), senders[restarted], nodes[restarted].gossip);
        nodes[restarted].await_up();
        for (node, from) in nodes.iter().flat_map(|node| senders.iter().map(move |from| (node, *from))) {
            replay(recorded.iter(), from, node.gossip);
            replay(recorded.iter().rev(), from, node.gossip);
        }
        until("all to see all", || nodes.iter().all(|node| node.sees_alive(3)));
        // The next round uses another key besides the one of the recording.
        let new_key = fs::read_to_string(scene.keygen(&format!("key{restarted}"))).expect("a key");
        for keys in [format!("{old_key}{new_key}"), format!("{new_key}{old_key}")] {
            fs::write(&key, keys).expect("it is ours");
            nodes.iter().for_each(|node| {
                assert!(!node.log().contains("is down"), "somebody was suspected:\n{}", node.log());
                node.clear_log();
                node.signal("HUP");
                until("the keys to be read", || node.log().contains("reloaded"));
            });
        }
    }
    for node in &nodes {
        let dropped = node.metric("gossip_misaddressed") + node.metric("gossip_replayed");
        assert!(dropped > 100, "{dropped} datagrams were dropped");
        assert!(node.status()["problems"].as_array().expect("a list").is_empty());
    }
}

#[test]
fn the_second_node_of_a_name_says_so_and_goes_on_answering() {
    let scene = Scene::new();
    let first = scene.serving_node("one");
    let mut second = scene.node("two").joining(&first);
    second.start();
    until("both", || second.sees_alive(2));
    let mut twin = scene.node("twin").joining(&first);
    twin.name = "two".to_owned();
    twin.save(ORIGIN, ZONE);
    twin.start();
    until("the twin to tell", || twin.log().contains("node name two is in use by another live node"));
    assert!(twin.told(&["status"]).contains("--name"), "{}", twin.told(&["status"]));
    assert_eq!(lookup(twin.dns, "www.example.test.", RecordType::A), ["192.0.2.80"]);
    assert!(second.sees_alive(2) && !second.log().contains("in use"));
    second.terminate();
    until("the twin to join", || twin.sees_alive(2) && first.sees_alive(2));
}

#[test]
fn idle_connections_from_many_addresses_leave_room_for_everybody() {
    let scene = Scene::new();
    let service = free_address();
    // A shell with a low limit. It reduces the number of clients and nothing else.
    let mut node = scene.node("node").flag("--anycast", service);
    node.wrapper = ["prlimit", "--nofile=1024:1024", "--", PROGRAM].map(str::to_owned).to_vec();
    node.save(ORIGIN, ZONE);
    node.start();
    let answers = |at| !lookup(at, "www.example.test.", RecordType::A).is_empty();
    until("both addresses to be served", || answers(node.dns) && answers(service));
    let mut idle = Vec::new();
    for count in 0..2000u32 {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        let from = SocketAddr::from(([127, 0, 1, 1 + (count % 10) as u8], 0));
        socket.bind(&from.into()).expect("all of 127/8 is here");
        let to = if count % 2 == 0 { node.dns } else { service };
        if socket.connect_timeout(&to.into(), DEADLINE).is_ok() {
            idle.push(socket);
        }
    }
    assert!(idle.len() > 1000, "{} connected", idle.len());
    for at in [node.dns, service] {
        let shown = run(
            "dig",
            &["+tcp", "+short", "+tries=1", &format!("@{}", at.ip()), "-p", &at.port().to_string(), "www.example.test"],
        );
        assert_eq!(String::from_utf8_lossy(&shown.stdout).trim(), "192.0.2.80", "{at}: {shown:?}");
    }
    node.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.7"]);
    node.sed(ORIGIN, "s/192.0.2.25/192.0.2.26/");
    until("the save to be read", || lookup(node.dns, "mail.example.test.", RecordType::A) == ["192.0.2.26"]);
    assert!(!node.log().contains("Too many open files"), "{}", node.log());
}

#[test]
fn silent_connections_to_the_control_socket_take_nothing_from_others() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.wrapper = ["prlimit", "--nofile=1024:1024", "--", PROGRAM].map(str::to_owned).to_vec();
    node.save(ORIGIN, ZONE);
    node.start();
    let path = SockAddr::unix(node.data.join("grapevine.sock")).expect("a short path");
    let silent: Vec<Socket> = (0..1500)
        .map(|_| {
            let socket = Socket::new(Domain::UNIX, Type::STREAM, None).expect("a socket");
            // Otherwise it would wait for a node that accepts no more.
            socket.set_nonblocking(true).expect("a socket");
            until("room in the queue", || socket.connect(&path).is_ok());
            socket
        })
        .collect();
    node.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.7"]);
    let over_tcp = dig(node.dns, &["+tcp", "+short", "new.example.test", "A"]);
    assert_eq!(over_tcp.trim(), "192.0.2.7");
    node.sed(ORIGIN, "s/192.0.2.25/192.0.2.26/");
    until("the save to be read", || lookup(node.dns, "mail.example.test.", RecordType::A) == ["192.0.2.26"]);
    assert!(!node.log().contains("Too many open files"), "{}", node.log());
    drop(silent);
}

#[test]
fn half_open_streams_keep_no_new_node_out() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let connect = || {
        let stream = TcpStream::connect(node.gossip).expect("the port is open");
        stream.set_read_timeout(Some(Duration::from_millis(1))).expect("a time");
        stream
    };
    let mut strangers: Vec<TcpStream> = (0..150).map(|_| connect()).collect();
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        // A client that was disconnected connects again.
        scope.spawn(|| {
            while !stop.load(Ordering::Relaxed) {
                for stranger in &mut strangers {
                    let is_open = stranger.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
                    if !is_open {
                        *stranger = connect();
                    }
                }
            }
        });
        let mut second = scene.node("second").joining(&node);
        second.start();
        until("the second to serve the zone", || !lookup(second.dns, "www.example.test.", RecordType::A).is_empty());
        stop.store(true, Ordering::Relaxed);
    });
}

#[test]
fn a_deleted_data_directory_loses_no_edit() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    // The node may be writing into it.
    until("the data directory to be gone", || fs::remove_dir_all(&node.data).is_ok());
    let add = ["record", "add", ORIGIN, "new", "A", "192.0.2.7"];
    until("the node to be reached again", || node.ctl(&add).status.success());
    assert!(node.log().contains("it was created again"), "{}", node.log());
    // The zone's file is deleted too, so that only the store can restore the record.
    node.kill();
    fs::remove_dir_all(&node.zones).expect("it is ours");
    fs::create_dir(&node.zones).expect("it is ours");
    node.start();
    until("the record to be back", || lookup(node.dns, "new.example.test.", RecordType::A) == ["192.0.2.7"]);
}

#[test]
fn a_restarted_node_never_refuses_its_own_zones() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    let (at, stop) = (node.dns, Arc::new(AtomicBool::new(false)));
    let is_over = stop.clone();
    let asking = std::thread::spawn(move || {
        let query = b"\x12\x34\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03www\x07example\x04test\x00\x00\x01\x00\x01";
        let (mut codes, mut buffer) = ([0_u32; 16], [0; 512]);
        while !is_over.load(Ordering::Relaxed) {
            let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
            socket.set_read_timeout(Some(Duration::from_millis(20))).expect("a time");
            // There may be no server at this moment.
            if socket.connect(at).and_then(|()| socket.send(query)).and_then(|_| socket.recv(&mut buffer)).is_ok() {
                codes[usize::from(buffer[3] & 0xf)] += 1;
            }
        }
        codes
    });
    for _ in 0..8 {
        node.terminate();
        node.start();
        until("the zone to be served", || !lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
    }
    stop.store(true, Ordering::Relaxed);
    let codes = asking.join().expect("it does not fail");
    assert!(codes[0] > 8, "{codes:?}");
    assert_eq!(codes[0], codes.iter().sum::<u32>(), "each answer was NOERROR: {codes:?}");
}

#[test]
fn a_hangup_rereads_what_can_change_and_names_the_rest() {
    let scene = Scene::new();
    let file = scene.path("grapevine.toml");
    fs::write(&file, "[dns]\nminimal-responses = false\n").expect("the directory is ours");
    let mut node = scene.node("node").flag("--config", text(&file));
    node.save(ORIGIN, ZONE);
    node.start();
    let authority = || {
        let (host, port) = (format!("@{}", node.dns.ip()), node.dns.port().to_string());
        let shown = run("dig", &["+noall", "+authority", &host, "-p", &port, "www.example.test"]);
        String::from_utf8_lossy(&shown.stdout).contains("NS")
    };
    until("the name servers to come along", authority);
    fs::write(&file, "[dns]\nminimal-responses = true\n[history]\nedits = 7\n").expect("it is ours");
    node.signal("HUP");
    until("it to say what changed", || node.log().contains("reloaded: dns.minimal-responses = true"));
    until("it to say what needs a restart", || node.log().contains("restart this node to change history.edits"));
    until("answers to be minimal", || !authority());
    fs::write(&file, "[dns]\nminimal-responses = 3\n").expect("it is ours");
    node.signal("HUP");
    until("the error", || node.log().contains("nothing was reloaded: the configuration is wrong"));
    for signal in ["USR1", "USR2"] {
        node.signal(signal);
        until("it to say that it does nothing", || node.log().contains(&format!("SIG{signal} does nothing")));
    }
    assert!(!authority());
}

#[test]
fn a_hangup_keeps_the_data_directory_and_the_addresses_of_the_running_node() {
    let scene = Scene::new();
    let (file, other) = (scene.path("grapevine.toml"), scene.path("other"));
    let mut node = scene.node("node").flag("--config", text(&file));
    let configure = |data: &Path, listen: SocketAddr, more: &str| {
        let settings =
            format!("data = {data:?}\ndns.listen = \"{listen}\"\nqueries = {{ keep = \"1d\", disk = true }}\n{more}");
        fs::write(&file, settings).expect("the directory is ours");
    };
    configure(&node.data, node.dns, "");
    node.is_placed_by_file = true;
    node.save(ORIGIN, ZONE);
    node.start();

    configure(&other, free_address(), "");
    node.signal("HUP");
    until("the reload", || node.log().contains("restart this node to change data, control, dns.listen"));
    until("an answer", || !lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
    // The old socket is still open, so this would be a forwarding loop.
    configure(&other, free_address(), &format!("resolver.upstreams = \"{}\"", node.dns));
    node.signal("HUP");
    until("the refusal", || node.log().contains("is this node itself"));
    node.terminate();
    assert!(node.data.join("queries").exists() && !other.exists());
}

#[test]
fn a_hangup_does_not_remove_the_key_while_gossip_listens_beyond_loopback() {
    let scene = Scene::new();
    let (file, key) = (scene.path("grapevine.toml"), scene.path("key"));
    let mut node = scene.node("node").flag("--config", text(&file));
    (node.key, node.finds_address) = (None, true);
    let (gossip, port) = (node.gossip, node.gossip.port());
    let settings = format!("[gossip]\nkey-file = {key:?}\nlisten = '0.0.0.0:{port}'\nadvertise = '{gossip}'\n");
    fs::write(&file, settings).expect("the directory is ours");
    node.start();
    fs::write(&file, "").expect("it is ours");
    node.signal("HUP");
    until("the refusal", || node.log().contains("restart this node to remove gossip.key-file"));
    let mut member = scene.node("member").joining(&node);
    member.start();
    until("a node with the key to join", || node.sees_alive(2));
}

#[test]
fn only_zones_and_files_of_one_s_own_are_published() {
    let scene = Scene::new();
    let shared = scene.path("shared");
    fs::create_dir(&shared).expect("the directory is ours");
    fs::write(shared.join("more"), "secret A 192.0.2.99\n").expect("the directory is ours");
    let mut node = scene.node("node");
    let zone = format!("{ZONE}$INCLUDE {}/more\n", shared.display());
    node.save(ORIGIN, &zone);
    node.save("catalog.grapevine.invalid", &ZONE.replace("example.test", "catalog.grapevine.invalid"));
    node.start();
    until("both files to be held", || node.status()["held"].as_array().is_some_and(|held| held.len() == 2));
    let held = node.status()["held"].to_string();
    assert!(held.contains("outside the directory of the zone files"), "{held}");
    assert!(held.contains("give the zone another name"), "{held}");
    node.terminate();
    let mut node = node.flag("--include", text(&shared));
    node.start();
    until("the zone to be served", || lookup(node.dns, "secret.example.test.", RecordType::A) == ["192.0.2.99"]);
}

#[test]
#[ignore = "needs root: gives a link to another user"]
fn a_link_does_not_publish_a_file_that_its_owner_could_not_read() {
    let scene = Scene::new();
    let (private, mut node) = (scene.path("private"), scene.node("node"));
    fs::write(&private, "secret A 192.0.2.99\n").expect("the directory is ours");
    node.save(ORIGIN, &format!("{ZONE}$INCLUDE more\n"));
    fs::set_permissions(&private, std::os::unix::fs::PermissionsExt::from_mode(0o600)).expect("it is ours");
    let link = node.zones.join("more");
    std::os::unix::fs::symlink(&private, &link).expect("the directory is ours");
    std::os::unix::fs::lchown(&link, Some(65534), None).expect("root may do that");
    node.start();
    until("the file to be held", || node.status()["held"].to_string().contains("a link to another user's file"));
    node.terminate();
    std::os::unix::fs::lchown(&link, Some(0), None).expect("root may do that");
    node.start();
    until("the zone to be served", || lookup(node.dns, "secret.example.test.", RecordType::A) == ["192.0.2.99"]);
}

#[test]
fn a_zone_file_that_links_to_the_key_is_neither_copied_nor_overwritten() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.save(ORIGIN, ZONE);
    node.start();
    // A node answers from its file before it has imported the zone.
    node.told(&["record", "add", ORIGIN, "imported", "A", "192.0.2.9"]);
    until("the file to be written", || fs::read_to_string(node.file(ORIGIN)).is_ok_and(|it| it.contains("imported")));
    let (key, link) = (fs::read_to_string(scene.path("key")).expect("the key"), node.zones.join(".link"));
    std::os::unix::fs::symlink(scene.path("key"), &link).expect("the directory is ours");
    fs::rename(link, node.file(ORIGIN)).expect("the directory is ours");
    until("the file to be held", || node.status()["held"].to_string().contains("never used as a source"));
    let rejected = said(&node.ctl(&["zone", "reject", ORIGIN]));
    assert!(rejected.contains("is not replaced"), "{rejected}");
    node.told(&["zone", "remove", ORIGIN, "--yes"]);
    until("the link to be put aside", || !node.file(ORIGIN).is_symlink());
    assert_eq!(fs::read_to_string(scene.path("key")).expect("the key"), key);
    let files = fs::read_dir(&node.zones).expect("the directory").map(|file| file.expect("a file").path());
    assert!(
        files
            .filter(|file| !file.is_symlink())
            .all(|file| !fs::read_to_string(file).unwrap_or_default().contains(key.trim()))
    );
}

/// The number of queries in a flood.
const QUERIES: u32 = 1000;

#[test]
fn large_answers_to_one_network_are_few_and_small_ones_are_not() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let long = |owner| String::from_iter((0..3).map(|n| format!("{owner} IN TXT \"{n}{}\"\n", "x".repeat(180))));
    node.save(ORIGIN, &format!("{ZONE}{}{}", long("big"), long("*.wild")));
    node.start();
    until("the zone to be served", || !lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
    node.told(&["dnssec", "sign", ORIGIN]);
    until("the signatures", || dig(node.dns, &["+dnssec", "www.example.test"]).contains("RRSIG"));
    // Each flood comes from another network. `#` in a name is the number of the query.
    let flood = |network: u8, name: &str, rtype: u8| {
        let socket = UdpSocket::bind((Ipv4Addr::new(127, 0, network, 1), 0)).expect("a free port");
        socket.connect(node.dns).expect("an address");
        socket.set_read_timeout(Some(DEADLINE)).expect("a time");
        let (mut whole, mut buffer, began) = (0, [0; 2000], Instant::now());
        for number in 0..QUERIES {
            let mut query = b"\x12\x34\x00\x00\x00\x01\x00\x00\x00\x00\x00\x01".to_vec();
            for label in format!("{}.example.test.", name.replace('#', &number.to_string())).split('.') {
                query.push(label.len() as u8);
                query.extend(label.bytes());
            }
            query.extend([0, rtype, 0, 1]);
            query.extend(b"\x00\x00\x29\x04\xd0\x00\x00\x80\x00\x00\x00");
            socket.send(&query).and_then(|_| socket.recv(&mut buffer)).expect("an answer");
            whole += u32::from(buffer[2] & 2 == 0);
        }
        (whole, began.elapsed().as_secs() as u32 + 1)
    };
    for (network, (name, rtype)) in (1..).zip([("big", 16), ("#.wild", 16), ("missing#", 1), ("#.www", 1), ("www", 15)])
    {
        let (whole, seconds) = flood(network, name, rtype);
        // On a slow machine the queries take longer, and more of them are within the limit of 100 a second.
        assert!((100..=100 * (seconds + 1)).contains(&whole), "{name}: {whole} whole answers in {seconds} s");
    }
    // This answer is large only with its optional records.
    assert_eq!(flood(1, "www", 1).0, QUERIES);
}
