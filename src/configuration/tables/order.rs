//! Positions of list elements. They have gaps, so an insertion or a move writes only the element that it concerns.

/// The distance between elements that are appended. It has room for 32 insertions at the same place.
pub(crate) const GAP: i64 = 1 << 32;

/// The positions for a list, given the present position of each element that it already has.
pub(super) fn positions(present: &[Option<i64>]) -> Vec<i64> {
    let renumbered = || (0..present.len() as i64).map(|index| index * GAP).collect();
    with_kept(present, &longest_sorted(present)).unwrap_or_else(renumbered)
}

/// Fills the gaps between the elements at the indices in `kept`. `None` if a gap is too small.
fn with_kept(present: &[Option<i64>], kept: &[usize]) -> Option<Vec<i64>> {
    let mut positions: Vec<i64> = Vec::with_capacity(present.len());
    for end in kept.iter().copied().chain([present.len()]) {
        let count = (end - positions.len()) as i64;
        let high = present.get(end).copied().flatten();
        let (low, step) = match (positions.last().copied(), high) {
            (Some(low), Some(high)) => (low, high.checked_sub(low)? / (count + 1)),
            (Some(low), None) => (low, GAP),
            (None, high) => (high.unwrap_or(0).checked_sub((count + 1) * GAP)?, GAP),
        };
        if count > 0 && step == 0 {
            return None;
        }
        for number in 1..=count {
            positions.push(low.checked_add(number * step)?);
        }
        positions.extend(high);
    }
    Some(positions)
}

/// The indices of a longest strictly increasing subsequence (patience sorting).
pub(crate) fn longest_sorted(values: &[Option<i64>]) -> Vec<usize> {
    let (mut tails, mut previous) = (Vec::<usize>::new(), vec![None; values.len()]);
    for (index, value) in values.iter().enumerate().filter(|(_, value)| value.is_some()) {
        let length = tails.partition_point(|tail| values[*tail] < *value);
        previous[index] = length.checked_sub(1).map(|before| tails[before]);
        match tails.get_mut(length) {
            Some(tail) => *tail = index,
            None => tails.push(index),
        }
    }
    let mut indices: Vec<usize> = std::iter::successors(tails.last().copied(), |index| previous[*index]).collect();
    indices.reverse();
    indices
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn positions_always_increase(
            present in prop::collection::vec(prop::option::of(prop_oneof![-3..3_i64, any::<i64>()]), 0..12),
        ) {
            let positions = positions(&present);
            prop_assert!(positions.len() == present.len() && positions.is_sorted_by(|a, b| a < b), "{positions:?}");
        }
    }

    #[test]
    fn a_move_and_an_insertion_change_no_other_position() {
        let moved = positions(&[Some(3 * GAP), Some(0), None, Some(GAP), Some(2 * GAP)]);
        assert_eq!(moved[1..], [0, GAP / 2, GAP, 2 * GAP]);
    }
}
