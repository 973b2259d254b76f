//! Notes of outside tools about a zone and its RRsets, such as the comments that PowerDNS' API takes.
//!
//! They are TXT records in the metazone, so every node and every backup has them. No query is answered from them, and only
//! hosts that may transfer the metazone see them. A zone's own note is at `<hash>.notes.ext.<metazone>`. Those about its
//! RRsets are spread over names below it, so that no RRset of the metazone becomes large. Nodes of a release without notes
//! keep these records and ignore them.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use grapevine_dns::zone::{
    Change, Name, Record, RecordKey, RecordType, ZoneSet, metazone_name, is_wire_at_or_below, rdata,
};

use crate::metazone::{below_ext, replace_records, texts_at, zone_label};
use crate::state::ZoneState;

static NOTES: LazyLock<Name> = LazyLock::new(|| below_ext("notes"));

/// A note. Only the tool's interface knows what its text means.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ZoneNote {
    /// The RRset that it is about; `None` for the zone itself.
    pub rrset: Option<(Name, RecordType)>,
    /// The text, which is not empty.
    pub text: String,
}

/// Whether any zone has notes.
pub fn has_notes(zones: &ZoneSet) -> bool {
    zones.get(&metazone_name()).is_some_and(|metazone| metazone.get(NOTES.as_wire()).is_some())
}

/// The note about a zone. If several nodes made one at the same time, there are several.
pub fn zone_notes(zones: &ZoneSet, origin: &Name) -> Vec<ZoneNote> {
    texts_at(zones, &place(origin)).into_iter().map(|text| ZoneNote { rrset: None, text }).collect()
}

/// The notes about all RRsets of a zone, in a fixed order.
pub fn rrset_notes(zones: &ZoneSet, origin: &Name) -> Vec<ZoneNote> {
    parts(origin).flat_map(|part| texts_at(zones, &part)).filter_map(|text| ZoneNote::of_rrset(&text)).collect()
}

/// Whether a name of the metazone, given in wire form, has notes.
pub fn is_note(owner: &[u8]) -> bool {
    is_wire_at_or_below(owner, NOTES.as_wire())
}

/// The changes of the metazone that remove and add notes about a zone.
pub fn change_notes(origin: &Name, remove: &[ZoneNote], add: &[ZoneNote]) -> Vec<Change> {
    replace_records(remove, add, |note| note.key(origin))
}

/// The changes that remove all notes about a zone, which is being deleted.
pub(super) fn remove_notes(metazone: &ZoneState, origin: &Name) -> Vec<Change> {
    std::iter::once(place(origin)).chain(parts(origin)).flat_map(|owner| metazone.remove_texts(owner)).collect()
}

impl ZoneState {
    /// The changes that remove all TXT records at a name.
    pub(super) fn remove_texts(&self, owner: Name) -> impl Iterator<Item = Change> {
        let texts = self.rdatas(&owner, RecordType::TXT).into_iter();
        texts.map(move |rdata| Change::Remove(RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata }))
    }
}

impl ZoneNote {
    /// Those of the zones that these records of the metazone have notes about. The name of a note has only a hash of its zone.
    pub fn zones_of<'a>(records: impl Iterator<Item = &'a Record>, mut zones: BTreeSet<Name>) -> BTreeSet<Name> {
        let places = BTreeSet::from_iter(records.flat_map(|it| [Some(it.owner.clone()), it.owner.parent()]).flatten());
        zones.retain(|zone| places.contains(&place(zone)));
        zones
    }

    /// The notes about a zone among records of the metazone.
    pub fn among(records: &[Record], origin: &Name) -> Vec<ZoneNote> {
        let place = place(origin);
        let note = |record: &Record| {
            let text = rdata::joined_strings(record.rdata.as_wire())?;
            if record.owner == place { Some(ZoneNote { rrset: None, text }) } else { ZoneNote::of_rrset(&text) }
        };
        records.iter().filter(|record| record.owner.is_at_or_below(&place)).filter_map(note).collect()
    }

    fn key(&self, origin: &Name) -> RecordKey {
        let (owner, text) = match &self.rrset {
            None => (place(origin), self.text.clone()),
            Some((owner, rtype)) => {
                let part = blake3::hash(owner.as_wire()).as_bytes()[0];
                (part_of(&place(origin), part), format!("{owner} {rtype} {}", self.text))
            }
        };
        RecordKey { owner, rtype: RecordType::TXT, rdata: rdata::txt(&[text]) }
    }

    fn of_rrset(text: &str) -> Option<ZoneNote> {
        let mut words = text.splitn(3, ' ');
        let rrset = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        Some(ZoneNote { rrset: Some(rrset), text: words.next()?.to_owned() })
    }
}

/// The name of a zone's own note.
fn place(origin: &Name) -> Name {
    NOTES.child(zone_label(origin).as_bytes()).expect("32 more bytes")
}

/// The names with the notes about a zone's RRsets.
fn parts(origin: &Name) -> impl Iterator<Item = Name> {
    let place = place(origin);
    (0..=u8::MAX).map(move |part| part_of(&place, part))
}

fn part_of(place: &Name, part: u8) -> Name {
    place.child(format!("{part:02x}").as_bytes()).expect("2 more bytes")
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;

    use grapevine_dns::zone::{Zone, ZoneContent};

    use super::*;
    use crate::metazone::metazone_genesis;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    /// Published zones whose metazone has these changes.
    fn zones(changes: Vec<Change>) -> ZoneSet {
        let mut content = ZoneContent::new(metazone_name(), metazone_genesis().soa());
        for change in changes {
            let Change::Add(record) = change else { panic!("{change:?}") };
            assert!(content.add(record));
        }
        ZoneSet::new([Arc::new(Zone::from_content(&content))])
    }

    #[test]
    fn notes_are_read_back_by_zone() {
        let (zone, other) = (name("corp.example."), name("other.example."));
        let about =
            |owner: &str, text: &str| ZoneNote { rrset: Some((name(owner), RecordType::A)), text: text.to_owned() };
        let own = ZoneNote { rrset: None, text: "{\"account\": \"x y\"}".to_owned() };
        let notes = [about("www.corp.example.", "{\"a b\": 1}"), about(r"a\032b.corp.example.", &"long ".repeat(200))];
        let changes = change_notes(&zone, &[], &[&notes[..], std::slice::from_ref(&own)].concat());
        let zones = zones(changes);
        assert_eq!(zone_notes(&zones, &zone), [own]);
        let mut found = rrset_notes(&zones, &zone);
        found.sort_by_key(|note| note.text.len());
        assert_eq!(found, notes);
        assert!(zone_notes(&zones, &other).is_empty() && rrset_notes(&zones, &other).is_empty());
    }

    #[test]
    fn a_note_that_stays_is_not_removed() {
        let note = |text: &str| ZoneNote { rrset: None, text: text.to_owned() };
        let changes = change_notes(&name("corp.example."), &[note("a"), note("b")], &[note("b")]);
        assert_matches!(&changes[..], [Change::Remove(_), Change::Add(_)]);
    }
}
