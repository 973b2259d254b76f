//! Leaves out the pieces that the cluster refuses, so that one odd line does not fail an import.
//!
//! The node is the only judge of a change. So dry runs find the refused pieces by bisection.

use super::plan::Piece;
use super::report::Report;
use crate::features::history::OneChange;

/// The changes that the cluster accepts. `refusal` makes a dry run, and returns the reason if that is refused.
pub(super) async fn accepted<E>(
    pieces: &[Piece],
    report: &mut Report,
    mut refusal: impl AsyncFnMut(&[OneChange]) -> Result<Option<String>, E>,
) -> Result<Vec<OneChange>, E> {
    let (mut accepted, mut open) = (Vec::new(), vec![pieces]);
    while let Some(batch) = open.pop().filter(|batch| !batch.is_empty()) {
        let mut trial = accepted.clone();
        batch.iter().for_each(|(change, _)| append(&mut trial, change.clone()));
        match (refusal(&trial).await?, batch) {
            (None, _) => accepted = trial,
            (Some(reason), [(_, option)]) => report.at(*option).note(reason),
            (Some(_), _) => {
                let (first, second) = batch.split_at(batch.len() / 2);
                open.extend([second, first]);
            }
        }
    }
    Ok(accepted)
}

/// Adds a piece, as a part of the last change if both have the same target.
fn append(changes: &mut Vec<OneChange>, piece: OneChange) {
    use OneChange::{Allow, Block, Group, Local, Setting};
    match (changes.last_mut(), piece) {
        (Some(Setting(last)), Setting(new)) if last.key == new.key => last.add.extend(new.add),
        (Some(Group(last)), Group(new)) if last.name == new.name => last.add.extend(new.add),
        (Some(Block(last)), Block(new)) | (Some(Allow(last)), Allow(new))
            if (&last.group, &last.device) == (&new.group, &new.device) =>
        {
            last.names.extend(new.names)
        }
        (Some(Local(last)), Local(new)) => {
            last.lines += &new.lines;
            last.domains.extend(new.domains);
        }
        (_, piece) => changes.push(piece),
    }
}
