//! Counts the logged queries that each policy zone has blocked or rewritten.

use std::collections::BTreeMap;

use super::block::{BlockContent, Column, Numbers, Times};

/// The number of queries by the name of the policy zone.
pub type PolicyHits = BTreeMap<String, u64>;

/// Adds the queries of a block since a time in milliseconds since 1970. `None` if the block cannot be read.
pub fn add_policy_hits(hits: &mut PolicyHits, block: &impl BlockContent, from_ms: u64) -> Option<()> {
    let (kinds, rows) = (block.kinds()?, block.span().rows as usize);
    let kind = Numbers::read(block, Column::Kind)?;
    let count = Numbers::read(block, Column::Count)?;
    let mut of_kinds = vec![0; kinds.len()];
    for row in Times::read(block)?.first_at(rows, from_ms)..rows {
        *of_kinds.get_mut(kind.get(row))? += count.get(row) as u64;
    }
    for (kind, count) in kinds.iter().zip(of_kinds).filter(|(_, count)| *count > 0) {
        if let Some(matched) = kind.source.policy_match() {
            *hits.entry(matched.zone().to_owned()).or_default() += count;
        }
    }
    Some(())
}
