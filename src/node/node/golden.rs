//! The bytes of datagrams, requests and responses.

use std::net::SocketAddr;

use grapevine_dns::codec::golden::Golden;
use grapevine_dns::variants;
use grapevine_membership::swim::{Identity, MemberEntry, MemberRecord, MemberState, StreamDemand};
use grapevine_replication::{
    ActorId, Batch, DepsBase, Digest, Dot, EditOrigin, EditSource, Hlc, IncarnationId, SoaChange, Summary, VersionName,
    VersionVector,
};

use super::wire::*;
use crate::inquiry::{Inquiry, Reply};

const INCARNATION: IncarnationId = IncarnationId([0x1c; 16]);
const ROOT: Digest = Digest([0xd1; 16]);
const POINT: (u64, [u8; 8]) = (2_026_010_100, [7; 8]);

fn here() -> SocketAddr {
    ([192, 0, 2, 1], 7946).into()
}

fn version() -> VersionVector {
    let mut version = VersionVector::new();
    version.advance(Dot { actor: ActorId([0xa1; 16]), seq: 300 });
    version
}

fn enclosed() -> Enclosed {
    Enclosed::new(&Batch {
        zone: "corp.example.".parse().expect("a name"),
        incarnation: INCARNATION,
        dot: Dot { actor: ActorId([0xa1; 16]), seq: 300 },
        deps: VersionVector::new(),
        hlc: Hlc(7),
        adds: Vec::new(),
        removes: Vec::new(),
        ttls: Vec::new(),
        soa: SoaChange::default(),
        floor: None,
        serial: 7,
        source: EditSource::new(EditOrigin::Api),
    })
}

fn roster() -> Vec<MemberRecord> {
    let identity = Identity::new(here(), 1_700_000_000_000, "ns1", 7).expect("a good name");
    vec![MemberRecord { identity, incarnation: 300, state: MemberState::Alive, since_ms: 1_700_000_000_000 }]
}

#[test]
fn the_golden_datagrams() {
    let mut golden = Golden::sent("datagrams");
    let gossip = Gossip {
        from: here(),
        actor: Some(ActorId([0xa1; 16])),
        root: ROOT,
        initialised: true,
        ask: false,
        points: vec![(INCARNATION, POINT.0, POINT.1)],
        batches: vec![enclosed()],
    };
    let asked = Confirmation::Ask { from: here(), id: 300, incarnation: INCARNATION, version: version(), again: true };
    let question = MemberQuestion::Ask { from: here(), id: 300, inquiry: Inquiry::Held };
    golden.value("Enclosed", &enclosed());
    golden.value("Gossip", &gossip);
    variants!(golden, Confirmation {
        Ask { from: here(), id: 300, incarnation: INCARNATION, version: version(), again: false },
        Kept { from: here(), id: 300 },
        KeptBeside { from: here(), id: 300, rival: Dot { actor: ActorId([0xa1; 16]), seq: 300 } },
    });
    variants!(golden, MemberQuestion {
        Ask { from: here(), id: 300, inquiry: Inquiry::Health },
        Answer { from: here(), id: 300, reply: Some(Reply::Flushed(7)) },
    });
    let short = ShortBatch { base: DepsBase { batch: Some(enclosed().dot), hash: [7; 8] }, batch: enclosed() };
    let census = Census { gossip: gossip.clone(), roster: 300, live: 301, serving: Serving::All, is_reply: true };
    golden.value("DepsBase", &short.base);
    golden.value("ShortBatch", &short);
    variants!(golden, Serving { Unknown, All, These(vec![1, 2]) });
    variants!(golden, Extension {
        Rumour(gossip.clone(), vec![short]),
        Census(census.clone()),
        Tunnel { from: here(), demand: Some(StreamDemand::Host), datagram: vec![1, 2, 3] },
        Vote { from: here(), level: 8 },
        Unreached { from: here(), peers: vec![here()] },
    });
    golden.bytes("a datagram with an Extension", &extension_datagram(&Extension::Census(census)));
    golden.bytes("a refusal, which has the level 9", &refusal_datagram());
    golden.bytes("a datagram of membership", &membership_datagram(b"payload"));
    golden.bytes("a datagram with Gossip", &gossip_datagram(&gossip));
    golden.bytes("a datagram with a Confirmation", &confirmation_datagram(&asked));
    golden.bytes("a datagram with a MemberQuestion", &question_datagram(&question));
    golden.check();
}

#[test]
fn the_golden_requests_and_responses() {
    let mut golden = Golden::sent("streams");
    golden.bytes("a request", &encode(&Request::Summaries { root: ROOT }));
    variants!(golden, Request {
        Roster(roster()),
        Summaries { root: ROOT },
        Pull(vec![(INCARNATION, version())]),
        State { incarnation: INCARNATION },
        Chunk { transfer: ROOT, index: 300 },
        Inquiry(Inquiry::Held),
        Version {
            zone: "corp.example.".parse().expect("a name"),
            wanted: VersionName { serial: 2_026_010_100, hash: [7; 8] },
            known: vec![[8; 8]],
        },
        Members(Box::default()),
    });
    variants!(golden, Pulled {
        Batches { batches: vec![enclosed()], points: vec![POINT] },
        State { transfer: ROOT, chunks: 300, first: vec![1, 2, 3], points: vec![POINT] },
        Gone,
        Log(vec![enclosed()]),
    });
    let summary = Summary { incarnation: INCARNATION, version: version(), digest: ROOT };
    variants!(golden, Response {
        Roster(roster()),
        Same { served: ROOT, initialised: true },
        Summaries { served: ROOT, initialised: true, zones: vec![summary], unserved: vec![INCARNATION] },
        Pulled(vec![Pulled::Gone]),
        Chunk(vec![1, 2, 3]),
        Gone,
        Reply(Reply::Flushed(7)),
        Version(vec![1, 2, 3]),
        NoVersion { pruned: true },
        Members(roster().into_iter().map(|record| MemberEntry { record, report: None }).collect()),
    });
    golden.check();
}
