//! The bytes of membership messages: those of foca in this project's codec, and the notices beside them.

use foca::{Header, Member, Message, State};
use grapevine_dns::clock::Now;
use grapevine_dns::codec::golden::Golden;
use grapevine_dns::variants;

use super::member_state::MemberState;
use super::notice::{Echo, EchoKind, Notice, Testimony, packet_payload};
use super::*;

type SwimMessage = Message<Identity>;

fn member(last: u8) -> Identity {
    let addr = ([192, 0, 2, last], 7946).into();
    Identity::new(addr, 1_700_000_000_000, &format!("ns{last}"), 0x0123_4567_89ab_cdef).expect("a good name")
}

#[test]
fn the_golden_messages_of_membership() {
    let mut golden = Golden::sent("membership");
    let v6 = Identity { addr: "[2001:db8::1]:7946".parse().expect("an address"), ..member(1) };
    golden.value("Identity", &member(1));
    golden.value("Identity, IPv6", &v6);
    golden.value("Identity, unknown", &Identity::unknown_at(member(1).addr));
    let record =
        MemberRecord { identity: member(1), incarnation: 300, state: MemberState::Left, since_ms: 1_700_000_000_000 };
    golden.value("MemberRecord", &record);
    let report = std::sync::Arc::new(VersionedReport::new(member(1).addr, 7, (1_700_000_000_000, 300), vec![1, 2, 3]));
    golden.value("MemberEntry", &MemberEntry { record, report: Some(report.clone()) });
    let mut digest = RosterDigest::default();
    let now = Now { mono: Default::default(), wall_ms: 1_700_000_000_000 };
    for (last, state) in [(1, MemberState::Alive), (2, MemberState::Down), (3, MemberState::Left)] {
        digest
            .toggle(&super::Member { report: Some(report.clone()), ..super::Member::new(member(last), 0, state, now) });
    }
    golden.value("RosterDigest", &digest);
    let of_protocol_6 = 0x6776_0a06_0000_0007_u64;
    assert_eq!(Identity { id: of_protocol_6, ..member(1) }.level(), 6);
    golden.value("the id of a process", &of_protocol_6);
    golden.value("the id of a process with protocol 7", &(of_protocol_6 + (1 << 32)));
    golden.value("the id of a process with level 8", &(of_protocol_6 + (2 << 32)));
    golden.value("the id of a process with level 9", &process_id(7));
    variants!(golden, StreamDemand { Path, Host });
    variants!(golden, EchoKind { Small, Large, Stream });
    let testimony = Testimony { suspect: member(1), incarnation: 300, witness: member(2).addr };
    golden.value("Testimony", &testimony);
    golden.value("VersionedReport", &report);
    variants!(golden, Notice {
        Goodbye(member(1)),
        Identify { question: 7 },
        Identified { question: 7, identity: member(1) },
        Outdated { last: member(1) },
        Nack { probe: 7 },
        Witness(testimony),
        Report(report),
        Echo(Echo { number: 7, kind: EchoKind::Large, is_reply: true, padding: vec![0; 3] }),
    });
    golden.bytes("a payload with a Notice", &Notice::Identify { question: 7 }.payload());
    let header = Header { src: member(1), src_incarnation: 300, dst: member(2), message: Message::Ping(7) };
    golden.bytes("a payload with a Header", &packet_payload(&header, &[]));
    variants!(golden, State { Alive, Suspect, Down });
    golden.value("Member", &Member::new(member(3), 300, State::Suspect));
    variants!(golden, SwimMessage {
        Ping(7),
        Ack(7),
        PingReq { target: member(3), probe_number: 7 },
        IndirectPing { origin: member(3), probe_number: 7 },
        IndirectAck { target: member(3), probe_number: 7 },
        ForwardedAck { origin: member(3), probe_number: 7 },
        Announce,
        Feed,
        Gossip,
        Broadcast,
        TurnUndead,
    });
    golden.check();
}
