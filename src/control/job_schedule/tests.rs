//! Checks the schedule against a plain model, with random changes of owners, requests and results.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::schedule::REQUEST_TRIES;
use super::{Backoff, Limits, Schedule};

const LIMITS: Limits = Limits { total: 3, per_lane: 2 };

fn lane(key: &u8) -> u8 {
    key % 2
}

#[test]
fn exactly_the_due_and_the_requested_keys_run_within_the_limits() {
    for seed in 0..300 {
        let (mut rng, mut schedule) = (StdRng::seed_from_u64(seed), Schedule::new(lane));
        let (mut all, mut owned) = (HashSet::new(), Vec::new());
        let (mut running, mut requested, mut next) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
        for second in 0..200 {
            let (now, key) = (Duration::from_secs(second), rng.random_range(0..8));
            match rng.random_range(0..8) {
                0 => {
                    all = (0..8).filter(|_| rng.random_bool(0.8)).collect();
                    owned = (0..8).filter(|key| all.contains(key) && rng.random_bool(0.6)).collect();
                    schedule.assign(&all, &owned, now);
                    requested.retain(|key| all.contains(key));
                    next.retain(|key, _| owned.contains(key));
                }
                1 if all.contains(&key) => {
                    schedule.request(&key, now);
                    requested.insert(key);
                }
                2 => {
                    schedule.expedite(now, |changed| *changed == key);
                    next.remove(&key);
                }
                _ if running.remove(&key) => {
                    let pause = Duration::from_secs(rng.random_range(0..30));
                    schedule.finish(&key, now, pause, false);
                    next.extend(owned.contains(&key).then_some((key, now + pause)));
                }
                _ => {}
            }
            let is_due =
                |key: &u8| requested.contains(key) || owned.contains(key) && next.get(key).is_none_or(|at| *at <= now);
            let due: Vec<u8> = (0..8).filter(is_due).collect();
            for key in schedule.start(now, LIMITS) {
                assert!(due.contains(&key) && running.insert(key), "seed {seed}: {key} must not start at {second}");
                requested.remove(&key);
            }
            let in_lane = |key: &u8| running.iter().filter(|other| lane(other) == lane(key)).count();
            assert!(running.len() <= LIMITS.total && running.iter().all(|key| in_lane(key) <= LIMITS.per_lane));
            for key in due.iter().filter(|key| !running.contains(key)) {
                assert!(running.len() == LIMITS.total || in_lane(key) == LIMITS.per_lane, "seed {seed}: {key} waits");
            }
        }
    }
}

#[test]
fn the_pause_doubles_up_to_its_bound() {
    let backoff = Backoff { first: Duration::from_secs(1), longest: Duration::from_secs(30) };
    assert_eq!([1, 2, 3, 6, u32::MAX].map(|failures| backoff.after(failures).as_secs()), [1, 2, 4, 30, 30]);
}

#[test]
fn a_request_for_another_members_key_is_retried_until_it_succeeds_or_its_tries_are_used() {
    for (failures, expected) in [(0, 1), (2, 3), (u8::MAX, REQUEST_TRIES)] {
        let (mut schedule, mut runs) = (Schedule::new(lane), 0);
        schedule.request(&1, Duration::ZERO);
        for now in (0..100).map(Duration::from_secs) {
            schedule.assign(&[1].into(), &[], now);
            for key in schedule.start(now, LIMITS) {
                assert_eq!(now.as_secs(), 5 * u64::from(runs));
                schedule.finish(&key, now, Duration::from_secs(5), runs < failures);
                runs += 1;
            }
        }
        assert_eq!((runs, schedule.has(&1)), (expected, false));
    }
}

#[test]
fn the_start_of_a_key_does_not_visit_the_waiting_ones() {
    static VISITS: AtomicUsize = AtomicUsize::new(0);
    let lane = |_: &usize| _ = VISITS.fetch_add(1, Ordering::Relaxed);
    let (mut schedule, keys) = (Schedule::new(lane), Vec::from_iter(0..2000));
    schedule.assign(&keys.iter().copied().collect(), &keys, Duration::ZERO);
    let mut started = schedule.start(Duration::ZERO, LIMITS);
    for key in &keys {
        schedule.finish(key, Duration::ZERO, Duration::MAX, false);
        started.extend(schedule.start(Duration::ZERO, LIMITS));
    }
    assert_eq!(started, keys);
    assert!(VISITS.load(Ordering::Relaxed) < 10 * keys.len());
}
