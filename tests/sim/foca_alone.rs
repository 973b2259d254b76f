//! The CPU time of foca alone at rest. It scans its list of members for each packet, which Grapevine cannot change.

use std::time::Duration;

use foca::{AccumulatingRuntime, Foca, Header, Member, Message, Timer};
use grapevine_dns::codec::encode;
use grapevine_membership::swim::{Identity, PacketCodec, foca_config, process_id};
use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::network::addr_of;

/// The number of instances that take turns, so that their lists are no warmer in the CPU's caches than a node's.
const INSTANCES: usize = 100;
const SECONDS: usize = 240;

/// The time for which this thread has run, which other work on the machine does not add to.
pub(crate) fn thread_cpu_time() -> Duration {
    let fields = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux has it");
    Duration::from_nanos(
        fields.split(' ').next().and_then(|nanos| nanos.parse().ok()).expect("it begins with a number"),
    )
}

/// Microseconds for one node and second in a cluster of this size: a probe with its ack, a ping, five rounds of gossip without
/// news, and a thirtieth of an announcement.
pub(crate) fn micros_per_second(nodes: usize) -> f64 {
    let identity =
        |index| Identity::new(addr_of(index), 1, &format!("node{index}"), process_id(1)).expect("it is valid");
    let (me, mut runtime) = (identity(0), AccumulatingRuntime::new());
    let instance = |seed| {
        let mut foca = Foca::new(me.clone(), foca_config(nodes), StdRng::seed_from_u64(seed), PacketCodec);
        let members = (1..nodes).map(|index| Member::alive(identity(index)));
        foca.apply_many(members, false, AccumulatingRuntime::new()).expect("they are valid");
        foca
    };
    let mut instances: Vec<_> = (0..INSTANCES as u64).map(instance).collect();
    let packet = |src, message| encode(&Header { src, src_incarnation: 0, dst: me.clone(), message });
    let began = thread_cpu_time();
    for second in 0..SECONDS {
        for foca in &mut instances {
            foca.handle_timer(Timer::ProbeRandomMember(0), &mut runtime).expect("the last probe is complete");
            let (probed_id, _) = runtime.to_send().expect("a ping");
            let ack = packet(probed_id.clone(), Message::Ack(second as u8 + 1));
            let requests = [Message::Ping(0)].into_iter().chain((second % 30 == 0).then_some(Message::Announce));
            for packet in requests.map(|message| packet(identity(1 + second % (nodes - 1)), message)).chain([ack]) {
                foca.handle_data(&packet, &mut runtime).expect("it is valid");
            }
            let timers = std::iter::repeat_n(Timer::PeriodicGossip(0), 5);
            for timer in timers.chain([Timer::SendIndirectProbe { probed_id, token: 0 }]) {
                foca.handle_timer(timer, &mut runtime).expect("the timer is valid");
            }
            while runtime.to_send().is_some() || runtime.to_schedule().is_some() {}
        }
    }
    (thread_cpu_time() - began).as_secs_f64() * 1e6 / (INSTANCES * SECONDS) as f64
}
