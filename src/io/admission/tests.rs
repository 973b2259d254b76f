//! The limits on connections, and the turns of clients.

use std::net::IpAddr;
use std::sync::atomic::AtomicBool;

use super::*;

type Within = (Arc<Admission>, Limits);

fn admission(total: usize, per_client: usize) -> Within {
    (Admission::new(), Limits { total, per_client })
}

fn admit((admission, limits): &Within, client: &str) -> Option<Admitted> {
    admission.admit(client.parse::<IpAddr>().expect("an address"), *limits, &CancellationToken::new())
}

/// A connection with an unanswered query.
fn busy(admission: &Within, client: &str) -> Option<(Admitted, Answering)> {
    admit(admission, client).map(|admitted| {
        let answering = admitted.answering();
        (admitted, answering)
    })
}

fn ended<'a>(seats: impl IntoIterator<Item = &'a Admitted>) -> Vec<bool> {
    seats.into_iter().map(|seat| seat.stop().is_cancelled()).collect()
}

#[test]
fn a_connection_counts_for_its_client_and_in_total_until_it_ends() {
    let admission = admission(3, 2);
    let first = busy(&admission, "2001:db8::1").expect("room");
    let second = busy(&admission, "2001:db8::2").expect("room");
    assert!(admit(&admission, "2001:db8::1").is_none(), "one /64 is one client");
    let _third = busy(&admission, "192.0.2.1").expect("room");
    drop(first);
    let _fourth = busy(&admission, "::ffff:192.0.2.1").expect("room");
    assert!(admit(&admission, "192.0.2.1").is_none(), "an address has one client, however it is written");
    drop(second);
    assert!(admit(&admission, "2001:db8::1").is_some_and(|admitted| !admitted.takes_place));
    assert_eq!(admission.0.open.lock().total, 2);
}

#[test]
fn the_client_s_connection_that_has_waited_longest_makes_room() {
    let admission = admission(9, 3);
    let _other = admit(&admission, "192.0.2.9").expect("room");
    let seats = [(); 3].map(|()| admit(&admission, "192.0.2.1").expect("room"));
    let now = Instant::now();
    for (seat, ms) in seats.iter().zip([10, 30, 20]) {
        seat.set_idle(now + Duration::from_millis(ms));
    }
    let _answering = seats[0].answering();
    let fourth = busy(&admission, "192.0.2.1").expect("room");
    assert!(fourth.0.takes_place);
    assert_eq!(ended(&seats), [false, false, true]);
    let _fifth = busy(&admission, "192.0.2.1").expect("room");
    assert_eq!(ended(&seats), [false, true, true]);
    assert!(admit(&admission, "192.0.2.1").is_none(), "all are busy");
    assert_eq!(admission.0.open.lock().closing, 2);
    drop(seats);
    let open = admission.0.open.lock();
    assert_eq!((open.total, open.closing), (3, 0));
}

#[test]
fn connections_that_close_slowly_keep_others_from_making_room() {
    let admission = admission(1, 1);
    let slow: Vec<Admitted> = (0..=LEAST_CLOSING).map(|_| admit(&admission, "192.0.2.1").expect("room")).collect();
    assert!(admit(&admission, "192.0.2.1").is_none());
    drop(slow);
    assert!(admit(&admission, "192.0.2.1").is_some());
}

#[tokio::test]
async fn a_new_connection_waits_for_those_that_only_have_to_get_a_turn() {
    let (admission, limits) = admission(2, 2);
    let (client, stop) = ("192.0.2.1".parse::<IpAddr>().expect("an address"), CancellationToken::new());
    let admit = || admission.admit(client, limits, &stop).expect("room");
    let mut ending: Vec<Admitted> = (0..limits.total + LEAST_CLOSING).map(|_| admit()).collect();
    let refused = admission.try_to_admit(client.into(), limits, &stop).err();
    assert!(matches!(refused, Some(AtLimit::Yet(TURN_TIME))));
    let (newcomer, ()) = tokio::join!(admission.admit_in_time(client, limits, &stop), async { ending.clear() });
    assert!(newcomer.is_some());
    assert_eq!(admission.open.lock().closing_at_once, 0);
}

#[test]
fn a_client_that_does_not_read_makes_room_before_all_others() {
    let now = Instant::now();
    let began = now.checked_sub(10 * UNREAD_TIME).expect("the machine has run for some time");
    let admission = (Admission::beginning(began), Limits { total: 5, per_client: 3 });
    let idle = [(); 3].map(|()| admit(&admission, "192.0.2.1").expect("room"));
    idle.iter().for_each(|seat| seat.set_idle(began));
    let unread = [(); 2].map(|()| admit(&admission, "192.0.2.2").expect("room"));
    // Both are in the middle of transfers.
    let _transfers = unread.each_ref().map(Admitted::answering);
    unread[0].set_unread(now);
    unread[1].set_unread(now - 2 * UNREAD_TIME);
    let _first = admit(&admission, "192.0.2.3").expect("room");
    assert_eq!((ended(&idle), ended(&unread)), (vec![false; 3], vec![false, true]));
    let _second = admit(&admission, "192.0.2.4").expect("room");
    assert_eq!(ended(&idle).iter().filter(|ended| **ended).count(), 1);
    assert!(!unread[0].stop().is_cancelled(), "a short pause is normal");
}

#[test]
fn a_client_that_does_not_read_gets_no_more_connections_in_place_of_others() {
    let now = Instant::now();
    let began = now.checked_sub(10 * UNREAD_TIME).expect("the machine has run for some time");
    let admission = (Admission::beginning(began), Limits { total: 3, per_client: 3 });
    let idle = [(); 2].map(|()| admit(&admission, "192.0.2.1").expect("room"));
    let unread = admit(&admission, "192.0.2.2").expect("room");
    unread.set_unread(now - 2 * UNREAD_TIME);
    assert!(admit(&admission, "192.0.2.2").is_none());
    assert_eq!((ended(&idle), ended([&unread])), (vec![false; 2], vec![false]));
    assert!(admit(&admission, "192.0.2.3").is_some() && unread.stop().is_cancelled());
}

#[test]
fn a_client_with_many_busy_connections_loses_one_to_a_client_with_fewer() {
    let admission = admission(4, 4);
    let many = [(); 4].map(|()| busy(&admission, "192.0.2.1").expect("room"));
    assert!(admit(&admission, "192.0.2.1").is_none(), "its own limit");
    let _other = [(); 2].map(|()| busy(&admission, "192.0.2.2").expect("room"));
    assert_eq!(many.iter().filter(|(seat, _)| seat.is_replaced()).count(), 2);
    assert!(admit(&admission, "192.0.2.2").is_none(), "both have two");
}

#[test]
fn where_all_places_are_taken_who_has_most_makes_room() {
    let admission = admission(3, 2);
    let one = admit(&admission, "192.0.2.1").expect("room");
    let two = [(); 2].map(|()| admit(&admission, "192.0.2.2").expect("room"));
    let _three = busy(&admission, "192.0.2.3").expect("room");
    assert_eq!((ended([&one]), ended(&two).iter().filter(|ended| **ended).count()), (vec![false], 1));
    let _answering = two.each_ref().map(Admitted::answering);
    let _four = busy(&admission, "192.0.2.4").expect("room");
    assert!(one.stop().is_cancelled());
    assert!(admit(&admission, "192.0.2.5").is_none(), "all are busy");
}

/// Counts in a task's turns how often each client worked.
async fn work(count: Arc<AtomicUsize>, stop: Arc<AtomicBool>) {
    while !stop.load(Ordering::Relaxed) {
        count.fetch_add(1, Ordering::Relaxed);
        charge(1).await;
    }
}

#[tokio::test]
async fn a_client_with_a_hundred_busy_connections_gets_as_many_turns_as_one_with_one() {
    let admission = admission(200, 200);
    let stop = Arc::new(AtomicBool::new(false));
    let mut seats = Vec::new();
    let counts = ["192.0.2.1", "192.0.2.2"].map(|client| (client, Arc::new(AtomicUsize::new(0))));
    for (count, (client, done)) in [100, 1].into_iter().zip(&counts) {
        for _ in 0..count {
            let seat = admit(&admission, client).expect("room");
            seat.task().run(work(Arc::clone(done), Arc::clone(&stop)));
            seats.push(seat);
        }
    }
    let done = || counts.each_ref().map(|(_, done)| done.load(Ordering::Relaxed) as f64);
    while done()[0] < 100_000.0 {
        tokio::task::yield_now().await;
    }
    let [many, one] = done();
    assert!((0.8..1.2).contains(&(one / many)), "{many} and {one}");
    stop.store(true, Ordering::Relaxed);
}

#[tokio::test]
async fn work_that_panics_ends_alone_and_a_cut_ends_all() {
    let admission = admission(9, 9);
    let seat = admit(&admission, "192.0.2.1").expect("room");
    let (task, (ended, ends)) = (seat.task(), tokio::sync::oneshot::channel());
    task.run(async { panic!("expected by this test") });
    task.run(async move { ended.send(()).expect("the test waits") });
    ends.await.expect("the other work goes on");
    let (held, dropped) = tokio::sync::oneshot::channel::<()>();
    task.run(async move {
        let _held = held;
        pending::<()>().await;
    });
    // So that the work has begun.
    tokio::task::yield_now().await;
    admission.0.cut();
    assert!(dropped.await.is_err(), "its work was dropped");
}
