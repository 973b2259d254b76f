//! The authors of tokens, users, keys and rules in their old forms.
//!
//! A note is a TXT record `TIME NODE WHO` at `<hash of the text>.authors.ext`. It is written and removed in the same batch as
//! its row. Rows from even earlier releases have none.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use grapevine_dns::zone::{Name, Rdata, RecordKey, RecordType, Zone, metazone_name, wire_parent};

use super::forms::{Form, OWNERS, stored_text, txt};
use crate::tables::Author;
use crate::tables::slot::Context;

pub(super) fn place(record: &RecordKey) -> Option<Name> {
    Form::at(record.owner.as_wire()).filter(|form| form.has_authors)?;
    let hash = blake3::hash(&[record.owner.as_wire(), stored_text(record)?.as_bytes()].concat());
    format!("{}.authors.ext.{}", HEXLOWER.encode(&hash.as_bytes()[..16]), metazone_name()).parse().ok()
}

pub(super) fn text_of(Author { at_ms, node, who }: &Author) -> String {
    format!("{at_ms} {} {who}", node.replace(' ', "_"))
}

fn notes(record: &RecordKey, context: Context<'_>) -> Vec<RecordKey> {
    context.metazone.zip(place(record)).map_or_default(|(metazone, owner)| txt_records(metazone, &owner))
}

fn txt_records(metazone: &Zone, owner: &Name) -> Vec<RecordKey> {
    let texts = metazone.rrset(owner, RecordType::TXT);
    let record = |rdata| RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata: Rdata::new(rdata) };
    texts.into_iter().flat_map(|texts| texts.rdatas()).map(record).collect()
}

/// The author of a record. If several nodes wrote it concurrently, that is the first one.
pub(crate) fn author_of(record: &RecordKey, context: Context<'_>) -> Author {
    let read = |note: &RecordKey| {
        let text = stored_text(note)?;
        let mut words = text.splitn(3, ' ');
        Some(Author::new(words.next()?.parse().ok()?, words.next()?, words.next()?))
    };
    notes(record, context).iter().filter_map(read).min().unwrap_or_default()
}

/// The notes to remove and to add with these records.
pub(crate) fn author_notes(
    removed: &BTreeSet<RecordKey>,
    added: &BTreeSet<RecordKey>,
    author: &dyn Fn(&RecordKey) -> Author,
    context: Context<'_>,
) -> (Vec<RecordKey>, Vec<RecordKey>) {
    let known = added.iter().filter_map(|record| Some((place(record)?, author(record)))).filter(|(_, by)| by.at_ms > 0);
    let new = BTreeSet::from_iter(known.map(|(owner, by)| txt(owner, &text_of(&by))));
    let old = removed.iter().chain(added).flat_map(|record| notes(record, context));
    (old.filter(|note| !new.contains(note)).collect(), new.into_iter().collect())
}

/// Whether a name of the metazone has a note.
pub(crate) fn is_author_note(owner: &[u8]) -> bool {
    wire_parent(owner).and_then(|parent| parent.strip_prefix(b"\x07authors\x03ext")).is_some()
}

/// The records whose notes are at these names. A record that was removed and added again differs only in its note.
pub(crate) fn with_notes(metazone: &Zone, notes: &BTreeSet<Name>) -> Vec<RecordKey> {
    let records = OWNERS.iter().filter(|_| !notes.is_empty()).flat_map(|owner| txt_records(metazone, owner));
    records.filter(|record| place(record).is_some_and(|place| notes.contains(&place))).collect()
}
