//! The merge of concurrent signing plans.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::tests::{NOW_S, current, key, plan};
use super::*;

const NOW_MS: u64 = NOW_S as u64 * 1000;

#[test]
fn a_concurrent_renewal_does_not_revert_a_change_in_the_same_second() {
    let past = current(1).into_iter().map(|planned| PlannedKey { is_for: KeyUse::Past, ..planned }).collect();
    let ending = plan(5, current(1)).with_keys(past, NOW_S);
    let continued = SigningPlan { from_serial: 6, ..ending.with_keys(current(1), NOW_S) };
    let renewed = SigningPlan { from_serial: 7, ..ending };
    assert_eq!(SigningPlan::concurrent(&[continued, renewed]).expect("a plan").keys, current(1));
}

/// The merge of two plans, for both orders of their serials.
fn merges(plans: [&SigningPlan; 2]) -> [SigningPlan; 2] {
    [[6, 9], [9, 6]].map(|serials| {
        let plans = [0, 1].map(|side| SigningPlan { from_serial: serials[side], ..plans[side].clone() });
        SigningPlan::concurrent(&plans).expect("a plan")
    })
}

#[test]
fn an_end_of_signing_wins_over_a_concurrent_rollover() {
    let base = plan(5, current(1));
    let ending = base.with_keys(end(&base), NOW_S).set_by_command(&base, NOW_MS);
    let rolled = base.with_keys(begin(&base, vec![key(2)]), NOW_S + 9).set_by_command(&base, NOW_MS + 9);
    assert!(merges([&ending, &rolled]).iter().all(SigningPlan::is_ending));
}

#[test]
fn a_command_for_the_keys_outlasts_a_later_step_and_a_command_for_other_parameters() {
    let base = plan(5, [end(&plan(1, current(1))), current(2)].concat());
    let step = SigningPlan { is_known: true, ..base.with_keys(base.keys.clone(), NOW_S + 9) };
    let other =
        SigningPlan { denial: Denial::Nsec3, roll_days: Some(30), ..base.clone() }.set_by_command(&base, NOW_MS + 9);
    for keys in [finish(&base), end(&base)] {
        let command = base.with_keys(keys.clone(), NOW_S).set_by_command(&base, NOW_MS);
        for merged in merges([&command, &step]) {
            assert_eq!(merged.keys, keys);
        }
        for merged in merges([&command, &other]) {
            assert_eq!(merged.parameters(), (&keys[..], Denial::Nsec3, Some(30)));
        }
    }
    let finished = base.with_keys(finish(&base), NOW_S + 9);
    let ending = base.with_keys(end(&base), NOW_S).set_by_command(&base, NOW_MS);
    assert!(merges([&ending, &finished]).iter().all(SigningPlan::is_ending));
}

#[test]
fn the_later_of_two_commands_for_a_parameter_wins_but_not_over_a_new_signing() {
    let base = plan(5, current(1));
    let with_days =
        |base: &SigningPlan, roll_days, at_ms| SigningPlan { roll_days, ..base.clone() }.set_by_command(base, at_ms);
    let scheduled = with_days(&base, Some(30), NOW_MS);
    // The clock of this command is behind.
    let cancelled = with_days(&scheduled, None, NOW_MS - 60);
    assert_eq!(merges([&scheduled, &cancelled]).map(|merged| merged.roll_days), [None; 2]);
    let later = with_days(&base, Some(60), NOW_MS + 9);
    assert_eq!(merges([&cancelled, &later]).map(|merged| merged.roll_days), [Some(60); 2]);
    assert_eq!(later.to_string().parse(), Ok(later.clone()));
    assert_eq!(base.to_string().split(' ').count(), 9);

    let signed_again = SigningPlan { gone: later.with_keys(Vec::new(), NOW_S).gone, ..plan(9, current(2)) };
    assert_eq!(SigningPlan::joined([&later, &signed_again]), Some(signed_again));
}

#[test]
fn plans_that_have_removed_each_others_keys_leave_the_zone_signed() {
    let base = plan(5, [current(1), current(2)].concat());
    let [one, other] = [1, 2].map(|number| base.with_keys(current(number), NOW_S));
    assert_eq!(merges([&one, &other]).map(|merged| merged.keys), [current(2), current(1)]);
}

/// The plan after a random command at a second that no other command has. The second also selects a new key.
fn after_command(base: &SigningPlan, second: u8, rng: &mut StdRng) -> SigningPlan {
    let with = |keys| base.with_keys(keys, NOW_S + u32::from(second));
    let next = match rng.random_range(0..5) {
        0 => SigningPlan { roll_days: Some(second.into()), ..base.clone() },
        1 => SigningPlan {
            denial: if base.denial == Denial::Nsec { Denial::Nsec3 } else { Denial::Nsec },
            ..base.clone()
        },
        _ if base.is_ending() => {
            with(base.keys.iter().map(|it| PlannedKey { is_for: KeyUse::Current, ..it.clone() }).collect())
        }
        2 => with(end(base)),
        _ if base.has(KeyUse::Past) => with(finish(base)),
        _ => with(begin(base, vec![key(second)])),
    };
    next.set_by_command(base, NOW_MS + 1000 * u64::from(second))
}

#[test]
fn the_merge_of_random_commands_keeps_the_keys_and_the_last_request_to_end() {
    for seed in 0..300 {
        let mut rng = StdRng::seed_from_u64(seed);
        let first = plan(5, [end(&plan(1, current(1))), current(2)].concat());
        let base = (3..5).fold(first, |plan, second| after_command(&plan, second, &mut rng));
        let mut sides = [base.clone(), base.clone()];
        let mut is_ending = base.is_ending();
        for second in 5..9 {
            let side = &mut sides[rng.random_range(0..2)];
            let next = after_command(side, second, &mut rng);
            if next.is_ending() != side.is_ending() {
                is_ending = next.is_ending();
            }
            *side = next;
        }
        let has = |plan: &SigningPlan, key: &ZoneKey| plan.keys.iter().any(|it| it.key == *key);
        let stays = |key: &ZoneKey| !has(&base, key) || sides.iter().all(|side| has(side, key));
        // Without a common key, the sides count as separate signings.
        if !base.keys.iter().any(|it| stays(&it.key)) {
            continue;
        }
        let [one, other] = merges([&sides[0], &sides[1]]);
        assert_eq!((one.denial, one.roll_days), (other.denial, other.roll_days), "seed {seed}");
        for merged in [one, other] {
            assert_eq!(merged.is_ending(), is_ending, "seed {seed}");
            for planned in sides.iter().flat_map(|side| &side.keys) {
                assert_eq!(has(&merged, &planned.key), stays(&planned.key), "seed {seed}");
            }
        }
    }
}
