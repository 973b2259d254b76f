//! Tests of the session against scripted routers.

use std::assert_matches;

use super::*;

const ROUTER: Open = Open {
    asn: 65000,
    hold_s: 90,
    router_id: 7,
    takes_v4: true,
    takes_v6: false,
    has_long_numbers: true,
    has_extended_next_hop: false,
};
const SETTINGS: SessionSettings =
    SessionSettings { own_asn: 65010, router_id: 1, neighbour_asn: 65000, hold_s: None, is_v6: false };

fn connected() -> Session {
    let mut session = Session::new(SETTINGS, 0);
    assert_eq!(session.handle(SessionEvent::Tick, 0), [SessionEffect::Connect]);
    assert_matches!(session.handle(SessionEvent::Connected, 1)[..], [SessionEffect::Send(_)]);
    session
}

fn established() -> Session {
    let mut session = connected();
    let greeting = [ROUTER.encode(), message::keep_alive()].concat();
    // The bytes arrive one by one.
    for byte in greeting {
        session.handle(SessionEvent::Received(vec![byte]), 2);
    }
    assert_eq!(session.since_ms(), Some(2));
    session
}

fn routes(prefix: &str, is_leaving: bool) -> SessionEvent {
    SessionEvent::Routes(Advertisement {
        prefixes: [(prefix.parse().expect("a prefix"), is_leaving.then_some(Demotion::LastResort))].into(),
        next_hops: NextHops { v4: Some([10, 0, 0, 1].into()), ..NextHops::default() },
        ..Advertisement::default()
    })
}

#[test]
fn a_router_is_told_what_changes_and_all_of_it_if_it_asks() {
    let mut session = established();
    assert_eq!(session.handle(routes("192.0.2.53/32", false), 3).len(), 1);
    assert_eq!(session.handle(routes("192.0.2.53/32", false), 4), []);
    assert_eq!(session.handle(routes("192.0.2.53/32", true), 5).len(), 1);
    let refresh = [&[0xff; 16][..], &[0, 23, 5, 0, 1, 0, 1]].concat();
    assert_eq!(session.handle(SessionEvent::Received(refresh.to_vec()), 6).len(), 1);
    let gone = session.handle(routes("2001:db8::/48", false), 7);
    assert_eq!(gone, [SessionEffect::Send(update::withdraw("192.0.2.53/32".parse().expect("a prefix")))]);
    assert_matches!(&session.left_out()[..], [(_, reason)] if reason.contains("no IPv6 routes"));
}

#[test]
fn a_router_is_found_within_seconds_after_an_outage_of_any_length() {
    for is_silent in [false, true] {
        let (mut session, mut attempts) = (Session::new(SETTINGS, 0), Vec::new());
        for now_ms in (0..600_000).step_by(100) {
            if session.handle(SessionEvent::Tick, now_ms) == [SessionEffect::Connect] {
                attempts.push(now_ms);
                if !is_silent {
                    session.handle(SessionEvent::Disconnected("refused".to_owned()), now_ms);
                }
            }
        }
        assert!(attempts.len() > 100 && attempts.array_windows().all(|[a, b]| b - a <= 4500), "{attempts:?}");
    }
}

#[test]
fn a_refused_hold_time_is_raised_unless_the_operator_has_set_it() {
    let refusal = message::notify(&Notification::BAD_HOLD_TIME);
    for (hold_s, expected) in [(None, [9, 30, 90, 180, 180]), (Some(12), [12; 5])] {
        let mut session = Session::new(SessionSettings { hold_s, ..SETTINGS }, 0);
        let offered = [0, 1, 2, 3, 4].map(|attempt| {
            session.handle(SessionEvent::Tick, attempt * 10_000);
            let effects = session.handle(SessionEvent::Connected, attempt * 10_000);
            session.handle(SessionEvent::Received(refusal.to_vec()), attempt * 10_000);
            let [SessionEffect::Send(open)] = &effects[..] else { panic!("{effects:?}") };
            u16::from_be_bytes([open[22], open[23]])
        });
        assert_eq!(offered, expected);
    }
}

#[test]
fn whatever_goes_wrong_is_named_and_tried_again_later_each_time() {
    let other = Open { asn: 64999, ..ROUTER };
    let refusal = [&[0xff; 16][..], &[0, 26, 3, 6, 2, 4], b"done"].concat();
    for (bytes, reason) in [
        (other.encode(), "it is in AS 64999, and not in 65000"),
        (Open { hold_s: 2, ..ROUTER }.encode(), "below 3 s"),
        (Open { router_id: 0, ..ROUTER }.encode(), "no router id"),
        (refusal, "the router refuses: an administrator has switched the session off (code 6/2): \"done\""),
        (message::keep_alive(), "wrong moment"),
        (b"HTTP/1.1 400 Bad Request\r\n".to_vec(), "does not understand"),
    ] {
        let mut session = connected();
        let effects = session.handle(SessionEvent::Received(bytes.to_vec()), 5);
        assert_eq!(effects.last(), Some(&SessionEffect::Close), "{reason}");
        assert!(session.problem().is_some_and(|problem| problem.contains(reason)), "{reason}: {session:?}");
        assert_eq!(session.handle(SessionEvent::Tick, 5 + PAUSE_MS - 1), []);
        assert_eq!(session.handle(SessionEvent::Tick, 5 + PAUSE_MS), [SessionEffect::Connect]);
        session.handle(SessionEvent::Disconnected("refused".to_owned()), 2000);
        assert!(
            session.problem().is_some_and(|problem| problem.contains(reason)),
            "the cause is forgotten: {session:?}"
        );
        assert_eq!(session.handle(SessionEvent::Tick, 2000 + 2 * PAUSE_MS - 1), []);
        assert_eq!(session.handle(SessionEvent::Tick, 2000 + 2 * PAUSE_MS), [SessionEffect::Connect]);
    }
}

#[test]
fn a_silent_router_is_left_and_a_full_table_is_skipped() {
    let mut session = established();
    let update = [&[0xff; 16][..], &[0x10, 0, 2], &[0; 4077]].concat();
    for round in 0..1000 {
        assert_eq!(session.handle(SessionEvent::Received(update.to_vec()), 10 + round), []);
    }
    assert!(session.received.len() < 4096);
    let signs = (1..9).flat_map(|second| session.handle(SessionEvent::Tick, second * 1000)).count();
    assert!((2..=3).contains(&signs), "{signs}");
    session.handle(SessionEvent::Tick, 11_000);
    assert!(session.problem().is_some_and(|problem| problem.contains("for 9 s")));
}
