//! Input from peers: sealed datagrams, Noise streams, and the messages in them as events of a node.
//!
//! The first byte selects the kind of the rest: bytes of a stranger without a key, a stream of a peer with the key, or
//! a script of events of a node, most of which are messages of a faulty peer. After them, the node must have exactly
//! the content of its store, and other nodes must accept its state.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use grapevine_configuration::system_tables::LEVEL;
use grapevine_dns::clock::Now;
use grapevine_dns::codec::{self, PROTOCOL};
use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::{Name, RecordType, ZoneContent};
use grapevine_io::gossip::{ClusterKey, Keyring, NoiseStream, Opened, Sealer, Secrets};
use grapevine_membership::freshness::MAX_PAYLOAD;
use grapevine_membership::report::WriteFailure;
use grapevine_membership::swim::{Identity, MemberEntry, MemberRecord, MemberState, process_id};
use grapevine_node::node::{Effect, Event, InboundId, Node, NodeConfig, RequestId, Severity, WAITING_BYTES};
use grapevine_replication::ZoneState;
use tokio::io::{AsyncWriteExt, DuplexStream, duplex};

use grapevine_replication::kept::Kept;

const CLUSTER: &str = "fuzzed";
/// The node and its peer.
const ME: &str = "192.0.2.1:7946";
const PEER: &str = "192.0.2.2:7946";
/// The most events in one script. They are enough for several sessions, and allow thousands of scripts per second.
const MAX_EVENTS: usize = 128;
/// The size of a stream in memory, larger than any input.
const PIPE: usize = 1 << 20;
/// The number of `Pulled` among responses, and of a state among the pulled items, in the wire codec.
const RESPONSE_PULLED: u8 = 3;
const PULLED_STATE: u8 = 1;
/// The bits for the kind of a datagram in its first byte. The protocol's version is above them. The first byte of a
/// request or a response is the version.
const DATAGRAM_KIND: u8 = 3;
/// If this bit is set in its kind, an event's message is used unchanged. Otherwise it gets the node's version, so that
/// a corpus stays valid when the version changes.
const RAW: u8 = 0x80;

/// Checks one input.
pub fn check(data: &[u8]) {
    let Some((&kind, rest)) = data.split_first() else { return };
    match kind % 8 {
        0 => open_garbage(rest),
        1 => accept_garbage(rest),
        2 => read_from_peer(rest),
        3 => decode_state(rest),
        _ => run_script(rest),
    }
}

fn secrets() -> Arc<Secrets> {
    static SECRETS: OnceLock<Arc<Secrets>> = OnceLock::new();
    let make = || {
        let key = ClusterKey::parse("AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=").expect("a key");
        Arc::new(Secrets::new(CLUSTER, &Keyring::new(vec![key]).expect("a ring")))
    };
    SECRETS.get_or_init(make).clone()
}

fn sealer() -> Sealer {
    Sealer::new(secrets())
}

fn address(text: &str) -> SocketAddr {
    text.parse().expect("an address")
}

/// Sends a payload to a peer, which introduces itself if necessary. Returns the payload that arrives.
fn send(from: &mut Sealer, to: &mut Sealer, payload: &[u8]) -> Vec<u8> {
    let mut datagram = from.seal(address(ME), payload);
    loop {
        match to.open(address(PEER), &datagram).expect("sealed by a peer") {
            Opened::Payload(payload) => return payload,
            Opened::Introduction(introduction) => match from.open(address(ME), &introduction) {
                Ok(Opened::Again(_, again)) => datagram = again,
                other => panic!("an introduction brings the datagram again, not {other:?}"),
            },
            Opened::Again(..) => panic!("nothing was sent from here"),
        }
    }
}

/// Bytes that were not sealed with the key are rejected, whatever they begin with.
fn open_garbage(bytes: &[u8]) {
    let (mut mine, mut theirs) = (sealer(), sealer());
    let from = address(PEER);
    assert!(mine.open(from, bytes).is_err());
    send(&mut theirs, &mut mine, b"");
    let sealed = theirs.seal(address(ME), &bytes[..bytes.len().min(MAX_PAYLOAD)]);
    let Some((&at, flip)) = bytes.split_first() else { return };
    let mut changed = sealed.clone();
    changed[usize::from(at) % sealed.len()] ^= flip.first().copied().unwrap_or(1).max(1);
    assert!(mine.open(from, &changed).is_err(), "a byte was changed");
    let payload = bytes[..bytes.len().min(MAX_PAYLOAD)].to_vec();
    assert_eq!(mine.open(from, &sealed), Ok(Opened::Payload(payload)));
    assert!(mine.open(from, &sealed).is_err(), "it comes twice");
}

/// Runs a future that only waits for a pipe in memory.
fn run<F: Future>(future: F) -> F::Output {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    runtime.block_on(future)
}

/// A stream that begins with anything but a valid handshake is refused.
fn accept_garbage(bytes: &[u8]) {
    run(async {
        let (mut theirs, mine) = duplex(PIPE);
        theirs.write_all(bytes).await.expect("the pipe is wide enough");
        theirs.shutdown().await.expect("the pipe is open");
        assert!(NoiseStream::accept(mine, &secrets()).await.is_err());
        let (mut theirs, mine) = duplex(PIPE);
        theirs.write_all(bytes).await.expect("the pipe is wide enough");
        theirs.shutdown().await.expect("the pipe is open");
        assert!(NoiseStream::connect(mine, &secrets()).await.is_err());
    });
}

/// The data of a peer after a valid handshake: messages arrive as they were sent, and random data ends the stream.
fn read_from_peer(bytes: &[u8]) {
    let (message, garbage) = bytes.split_at(bytes.len() / 2);
    run(async {
        let (theirs, mine) = duplex(PIPE);
        let key = secrets();
        let (theirs, mine) = tokio::join!(NoiseStream::connect(theirs, &key), NoiseStream::accept(mine, &key));
        let mut theirs: NoiseStream<DuplexStream> = theirs.expect("an honest peer");
        let mut mine = mine.expect("an honest peer");
        theirs.write_message(message).await.expect("the pipe is wide enough");
        assert_eq!(mine.read_message().await.expect("a message").as_deref(), Some(message));
        let mut raw = theirs.into_inner();
        raw.write_all(garbage).await.expect("the pipe is wide enough");
        raw.shutdown().await.expect("the pipe is open");
        assert!(!matches!(mine.read_message().await, Ok(Some(_))), "garbage is no message");
    });
}

/// A state that can be decoded can be sent on.
fn decode_state(plain: &[u8]) {
    let packed = lz4_flex::block::compress_prepend_size(plain);
    for chunk in [plain, &packed] {
        if let Ok(state) = ZoneState::decode([chunk]) {
            assert_sendable(&state);
        }
    }
}

fn assert_sendable(state: &ZoneState) {
    let chunks = state.encode();
    let again = ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).expect("what is held can be sent");
    assert_eq!(again, *state);
    assert_eq!((again.digest(), again.serial()), (state.digest(), state.serial()));
}

/// A node, its store, and its open requests.
struct Bench {
    node: Node,
    store: Kept,
    mine: Sealer,
    theirs: Sealer,
    /// Requests without a response.
    asked: Vec<RequestId>,
    refuse_writes: bool,

    elapsed: Duration,
    next_inbound: u64,
}

fn run_script(mut script: &[u8]) {
    let mut bench = Bench::new();
    for _ in 0..MAX_EVENTS {
        let Some((head, tail)) = script.split_first_chunk::<3>() else { break };
        let length = usize::from(u16::from_be_bytes([head[1], head[2]])).min(tail.len());
        let (payload, rest) = tail.split_at(length);
        script = rest;
        bench.step(head[0], payload);
    }
    bench.check();
}

impl Bench {
    /// A node that has started a cluster with one zone and knows a peer.
    fn new() -> Bench {
        let store = Kept::default();
        let mut bench = Bench {
            node: Node::new(config(), store.read(), now(Duration::ZERO)),
            store,
            mine: sealer(),
            theirs: sealer(),
            asked: Vec::new(),
            refuse_writes: false,

            elapsed: Duration::ZERO,
            next_inbound: 0,
        };
        bench.handle(Event::Files(vec![first_zone().into()]));
        let identity = Identity::new(PEER.parse().expect("an address"), 1, "peer", process_id(2)).expect("a name");
        let record = MemberRecord { identity, incarnation: 0, state: MemberState::Alive, since_ms: 0 };
        let (roster, membership) = (vec![MemberEntry { record, report: None }], bench.node.membership());
        let imported =
            membership.call(now(Duration::ZERO), &mut Vec::new(), |it, now, out| it.import(roster, now, out));
        imported.expect("a valid roster");
        bench.handle(Event::Tick);
        assert!(!bench.asked.is_empty(), "a new member is asked what it has");
        bench
    }

    fn step(&mut self, kind: u8, payload: &[u8]) {
        let raw = kind & RAW != 0;
        let versioned = |protocol: u8| if raw { payload.to_vec() } else { [&[protocol], payload].concat() };
        match kind % 8 {
            0 => {
                let mut payload = payload[..payload.len().min(MAX_PAYLOAD)].to_vec();
                if let Some(first) = payload.first_mut().filter(|_| !raw) {
                    *first = PROTOCOL << DATAGRAM_KIND.count_ones() | *first & DATAGRAM_KIND;
                }
                let payload = send(&mut self.theirs, &mut self.mine, &payload);
                self.handle(Event::Datagram { from: address(PEER), payload });
            }
            1 => self.request(versioned(LEVEL)),
            2 => self.respond(Ok(versioned(PROTOCOL))),
            3 => self.respond(Ok(state_response(PROTOCOL, payload))),
            4 => self.respond(Err("cut".to_owned())),
            5 => {
                self.elapsed += Duration::from_millis(payload.iter().map(|&byte| u64::from(byte) * 16).sum());
                self.handle(Event::Tick);
            }
            6 => self.refuse_writes = !self.refuse_writes,
            _ => self.handle(Event::Leave),
        }
    }

    fn request(&mut self, payload: Vec<u8>) {
        self.next_inbound += 1;
        self.handle(Event::Request { inbound: InboundId(self.next_inbound), payload });
    }

    /// Answers the last request.
    fn respond(&mut self, result: Result<Vec<u8>, String>) {
        if let Some(id) = self.asked.pop() {
            self.handle(Event::Response { id, result });
        }
    }

    /// Passes an event to the node and carries out the effects.
    fn handle(&mut self, event: Event) {
        let mut events = vec![event];
        while let Some(event) = events.pop() {
            for effect in self.node.handle(event, now(self.elapsed)) {
                match effect {
                    Effect::SendByStream { .. } | Effect::Multicast => {}
                    Effect::SendDatagram { payload, .. } => {
                        assert!(payload.len() <= MAX_PAYLOAD, "a long datagram");
                    }
                    Effect::SendRequest { id, payload, .. } => {
                        assert!(payload.len() <= codec::MAX_DECODED);
                        self.asked.push(id);
                    }
                    Effect::Respond { payload, .. } => assert!(payload.len() <= codec::MAX_DECODED),
                    Effect::Persist { id, .. } if self.refuse_writes => {
                        events.push(Event::Persisted { id, result: Err(WriteFailure::disk_full("the disk is full")) });
                    }
                    Effect::Persist { id, writes, .. } => {
                        self.store.keep(writes);
                        events.push(Event::Persisted { id, result: Ok(()) });
                    }
                    Effect::ReadVersion { id, search } => {
                        let result = search.run(|query| Ok(self.store.history(&query)));
                        events.push(Event::VersionRead { id, result });
                    }
                    Effect::Publish(zones) => zones.iter_in_tests().for_each(|zone| {
                        assert!(zone.apex().get(RecordType::SOA).is_some_and(|soa| soa.count() == 1), "one SOA");
                        assert!(zone.apex().get(RecordType::NS).is_some() || zone.is_hidden(), "name servers");
                    }),

                    Effect::Done { .. } | Effect::VersionFound { .. } => {}
                    Effect::Report { .. } | Effect::Malformed => {}
                    Effect::Merged { .. } | Effect::Ambiguous { .. } | Effect::UnstoredMetazone(_) => {}
                    Effect::Inquiry { .. } | Effect::Inquired { .. } => {}
                }
            }
        }
    }

    /// The node's state can be sent to others, and is the same after a restart.
    fn check(mut self) {
        let summaries = self.node.replica().summaries();
        for summary in &summaries {
            assert_sendable(self.node.replica().get(summary.incarnation).expect("it is listed").state());
        }

        // The disk works again, and the pending writes are stored.
        self.refuse_writes = false;
        for _ in 0..4 {
            self.elapsed += Duration::from_secs(10);
            self.handle(Event::Tick);
        }
        let mut restarted = Node::new(config(), self.store.read(), now(self.elapsed));
        let alarms = restarted.handle(Event::Tick, now(self.elapsed)).into_iter().filter_map(|effect| match effect {
            Effect::Report { message, severity } if severity != Severity::Info => Some(message),
            _ => None,
        });
        assert_eq!(alarms.collect::<Vec<_>>(), Vec::<String>::new(), "the store is sound");
        assert_eq!(restarted.replica().root(), self.node.replica().root(), "a restart changes nothing");
    }
}

fn now(elapsed: Duration) -> Now {
    Now { mono: elapsed, wall_ms: 1_800_000_000_000 + elapsed.as_millis() as u64 }
}

fn config() -> NodeConfig {
    let gossip: SocketAddr = ME.parse().expect("an address");
    let (seeds, settings) = (vec![PEER.parse().expect("an address")], Default::default());
    NodeConfig {
        name: "me".to_owned(),
        cluster: CLUSTER.to_owned(),
        gossip,
        id: process_id(1),
        seeds,
        joins: false,
        settings,
        seed: 1,
        waiting_bytes: WAITING_BYTES,
        history_bytes: 1 << 20,
        sealer: Default::default(),
    }
}

fn first_zone() -> ZoneContent {
    static CONTENT: OnceLock<ZoneContent> = OnceLock::new();
    let read = || {
        let origin: Name = "other.".parse().expect("an origin");
        let text = include_bytes!("zones/other.zone");
        let file = ZoneFile::parse("zone", text, &origin, &mut |_| Err("none".to_owned()));
        file.expect("the zone is good").zone().to_content()
    };
    CONTENT.get_or_init(read).clone()
}

/// The response with a state in one chunk. It is compressed here so that its content is decoded.
fn state_response(protocol: u8, plain: &[u8]) -> Vec<u8> {
    let packed = lz4_flex::block::compress_prepend_size(plain);
    let transfer = [9u8; 16];
    [&[protocol, RESPONSE_PULLED, 1, PULLED_STATE][..], &transfer, &[1], &codec::encode(&packed), &[0]].concat()
}
