//! Dynamic updates by many clients while nodes are killed and restarted.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use domain::base::iana::{Class, Opcode, Rcode, Rtype};
use domain::base::rdata::UnknownRecordData;
use domain::base::{Message, MessageBuilder, Name, Ttl};
use domain::rdata::Txt;
use domain::rdata::tsig::Time48;
use domain::tsig::{Algorithm, ClientTransaction, Key};
use hickory_server::proto::rr::RecordType;
use rand::RngExt;

use crate::edits::updates::Updatable;
use crate::support::client::{ask, dig};
use crate::support::harness::*;

/// The number of updates. `GRAPEVINE_UPDATES=<n>` sets another one.
const UPDATES: usize = 200;
const CLIENTS: usize = 8;
const NODES: usize = 5;
/// The number of updates between the death of a node and its restart.
const WHILE_DEAD: usize = 25;
/// How long a client waits before it sends the same message to another node.
const PATIENCE: Duration = Duration::from_secs(5);

/// What the clients and the thread that kills nodes share.
struct Progress {
    nodes: Vec<SocketAddr>,
    key: Key,
    /// For each node, an even number while it runs and has everything. Each death and each recovery adds one.
    incarnations: Vec<AtomicUsize>,
    next: AtomicUsize,
    total: usize,
    answered: Mutex<BTreeSet<usize>>,
    /// The updates whose messages were sent again.
    repeated: Mutex<BTreeSet<usize>>,
    /// The node that had answered, and the live one that did not serve the update then.
    late: Mutex<Vec<(usize, usize)>>,
}

impl Progress {
    fn answered(&self) -> BTreeSet<usize> {
        self.answered.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn incarnation(&self, node: usize) -> usize {
        self.incarnations[node].load(Ordering::SeqCst)
    }

    /// Makes updates until all are made. Each adds a name that must not exist, so doing it twice would fail.
    fn run_client(&self) {
        loop {
            let number = self.next.fetch_add(1, Ordering::SeqCst);
            if number >= self.total {
                return;
            }
            let before: Vec<usize> = (0..NODES).map(|node| self.incarnation(node)).collect();
            let answering = self.update(number);
            for (node, &incarnation) in before.iter().enumerate().filter(|(_, number)| **number % 2 == 0) {
                if !self.is_served(node, incarnation, number) {
                    self.late.lock().unwrap_or_else(PoisonError::into_inner).push((answering, node));
                }
            }
            self.answered.lock().unwrap_or_else(PoisonError::into_inner).insert(number);
        }
    }

    /// Sends an update to random nodes until one answers. Returns that node.
    fn update(&self, number: usize) -> usize {
        let (signature, message) = signed_update(&self.key, number);
        loop {
            let node = rand::rng().random_range(0..NODES);
            let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
            socket.set_read_timeout(Some(PATIENCE)).expect("a time");
            socket.connect(self.nodes[node]).expect("an address");
            let mut response = vec![0; 4096];
            // A dead node's port is closed, which is an error at once.
            if let Ok(length) = socket.send(&message).and_then(|_| socket.recv(&mut response)) {
                response.truncate(length);
                let mut response = Message::from_octets(response).expect("a message");
                signature.answer(&mut response, Time48::now()).expect("a signed response");
                assert_eq!(response.header().rcode(), Rcode::NOERROR, "update {number} at node {node}");
                return node;
            }
            self.repeated.lock().unwrap_or_else(PoisonError::into_inner).insert(number);
        }
    }

    /// Whether a node serves an update, unless it has died meanwhile.
    fn is_served(&self, node: usize, incarnation: usize, number: usize) -> bool {
        loop {
            let answer = ask(self.nodes[node], &owner(number), RecordType::TXT);
            if self.incarnation(node) != incarnation {
                return true;
            }
            if let Some(answer) = answer {
                return !answer.answers.is_empty();
            }
        }
    }
}

/// A signed update that adds a name which must not exist.
pub(crate) fn signed_update(key: &Key, number: usize) -> (ClientTransaction<Key>, Vec<u8>) {
    let name = |text: String| text.parse::<Name<Vec<u8>>>().expect("a name");
    let owner = name(owner(number));
    let mut message = MessageBuilder::new_vec();
    message.header_mut().set_random_id();
    message.header_mut().set_opcode(Opcode::UPDATE);
    let mut message = message.question();
    message.push((name(format!("{ORIGIN}.")), Rtype::SOA)).expect("it fits");
    let mut message = message.answer();
    let nothing = UnknownRecordData::from_octets(Rtype::ANY, []).expect("it is short");
    message.push((&owner, Class::NONE, Ttl::ZERO, nothing)).expect("it fits");
    let mut message = message.authority();
    let text = Txt::<Vec<u8>>::build_from_slice(number.to_string().as_bytes()).expect("it is short");
    message.push((&owner, Class::IN, Ttl::from_secs(60), text)).expect("it fits");
    let mut message = message.additional();
    let signature = ClientTransaction::request(key.clone(), &mut message, Time48::now()).expect("it fits");
    (signature, message.finish())
}

fn owner(number: usize) -> String {
    format!("u{number}.{ORIGIN}.")
}

/// The updates that a node serves.
fn served(node: &Node) -> Vec<usize> {
    let zone = dig(node.dns, &[ORIGIN, "AXFR", "+noall", "+answer"]);
    let numbers = zone.lines().filter(|line| line.contains("TXT")).filter_map(|line| line[1..].split_once('.'));
    numbers.filter_map(|(number, _)| number.parse().ok()).collect()
}

/// Kills a random node and restarts it, until all updates are answered. Returns the number of deaths.
fn kill_nodes(nodes: &mut [Node], progress: &Progress) -> usize {
    for deaths in 0.. {
        let answered = progress.answered().len();
        if answered == progress.total {
            return deaths;
        }
        let victim = rand::rng().random_range(0..NODES);
        progress.incarnations[victim].fetch_add(1, Ordering::SeqCst);
        nodes[victim].kill();
        let enough = (answered + WHILE_DEAD).min(progress.total);
        until("more updates", || progress.answered().len() >= enough);
        nodes[victim].start();
        until("the node to be known as alive", || nodes.iter().all(|node| node.sees_alive(NODES)));
        let known = progress.answered();
        until("the node to have all updates", || known.is_subset(&served(&nodes[victim]).into_iter().collect()));
        progress.incarnations[victim].fetch_add(1, Ordering::SeqCst);
    }
    unreachable!("the numbers do not end")
}

#[test]
fn answered_updates_are_on_all_live_nodes_once_while_nodes_die() {
    let mut zone = Updatable::start(NODES);
    let secret = data_encoding::BASE64.decode(zone.secret().as_bytes()).expect("base64");
    let name = "deploy.".parse().expect("a name");
    let progress = Progress {
        nodes: zone.cluster.nodes.iter().map(|node| node.dns).collect(),
        key: Key::new(Algorithm::Sha256, &secret, name, None, None).expect("a key"),
        incarnations: (0..NODES).map(|_| AtomicUsize::new(0)).collect(),
        next: AtomicUsize::new(0),
        total: std::env::var("GRAPEVINE_UPDATES").map_or(rounds(UPDATES), |text| text.parse().expect("a number")),
        answered: Mutex::default(),
        repeated: Mutex::default(),
        late: Mutex::default(),
    };
    let deaths = thread::scope(|scope| {
        for _ in 0..CLIENTS {
            scope.spawn(|| progress.run_client());
        }
        kill_nodes(&mut zone.cluster.nodes, &progress)
    });
    zone.cluster.await_equal();

    let expected: Vec<usize> = (0..progress.total).collect();
    for node in &zone.cluster.nodes {
        let mut found = served(node);
        found.sort_unstable();
        assert_eq!(found, expected, "{} has each update once", node.name);
    }
    // The log of the node that answered names the members that did not have the update in time.
    let late = progress.late.into_inner().unwrap_or_else(PoisonError::into_inner);
    let logged = |answering: usize, name: &str| {
        let log = zone.cluster.nodes[answering].log();
        let lines = log.lines().filter(|line| line.contains("answered before all live members had stored it"));
        lines.filter(|line| line.contains(name)).count()
    };
    for pair in &late {
        let count = late.iter().filter(|other| *other == pair).count();
        let logged = logged(pair.0, &zone.cluster.nodes[pair.1].name);
        assert!(count <= logged, "{pair:?}: {count} late updates, {logged} logged");
    }
    let bound: usize = (0..NODES).map(|node| logged(node, "")).sum();
    let repeated = progress.repeated.into_inner().unwrap_or_else(PoisonError::into_inner);
    let authors = authors(&zone.cluster.nodes[0]);
    for (number, authors) in &authors {
        // A node can die after it has stored an update and before another has it. Then the node that gets the message again
        // cannot know, and both edits are merged.
        let is_once = authors.iter().collect::<BTreeSet<_>>().len() == authors.len();
        assert!(is_once && (authors.len() == 1 || repeated.contains(number)), "update {number} by {authors:?}");
    }
    eprintln!(
        "{} updates, {deaths} deaths, {} updates sent again, {} of them to a node that died with it, {} late on a live \
         node, {bound} logged as late",
        progress.total,
        repeated.len(),
        authors.values().filter(|authors| authors.len() > 1).count(),
        late.len()
    );
}

/// The nodes that made each update, from the history.
fn authors(node: &Node) -> BTreeMap<usize, Vec<String>> {
    let (mut authors, mut author) = (BTreeMap::<usize, Vec<String>>::new(), "");
    let history = node.told(&["zone", "log", ORIGIN, "--number", "100000"]);
    for line in history.lines() {
        if let Some((_, entry)) = line.split_once("by deploy. on ") {
            author = entry.split(',').next().expect("a name");
        } else if let Some((number, _)) = line.trim_start().strip_prefix("+u").and_then(|name| name.split_once('.')) {
            authors.entry(number.parse().expect("a number")).or_default().push(author.to_owned());
        }
    }
    authors
}
