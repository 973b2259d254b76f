//! Annotations of outside tools about a zone and its RRsets, such as the comments that PowerDNS' API takes.
//!
//! They are TXT records in the metazone, so every node and every backup has them. No query is answered from them, and only
//! hosts that may transfer the metazone see them. A zone's own annotation is at `<hash>.notes.ext.<metazone>`. Those about its
//! RRsets are spread over names below it, so that no RRset of the metazone becomes large. Nodes of a release without annotations
//! keep these records and ignore them.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use grapevine_dns::zone::{
    Change, Name, Record, RecordKey, RecordType, ZoneSet, is_wire_at_or_below, metazone_name, rdata,
};

use crate::metazone::{below_ext, replace_records, texts_at, zone_label};
use crate::state::ZoneState;

static ANNOTATIONS: LazyLock<Name> = LazyLock::new(|| below_ext("notes"));

/// An annotation. Only the tool's interface knows what its text means.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Annotation {
    /// The RRset that it is about; `None` for the zone itself.
    pub rrset: Option<(Name, RecordType)>,
    /// The text, which is not empty.
    pub text: String,
}

/// Whether any zone has annotations.
pub fn has_annotations(zones: &ZoneSet) -> bool {
    zones.get(&metazone_name()).is_some_and(|metazone| metazone.get(ANNOTATIONS.as_wire()).is_some())
}

/// The annotation about a zone. If several nodes made one at the same time, there are several.
pub fn zone_annotations(zones: &ZoneSet, origin: &Name) -> Vec<Annotation> {
    texts_at(zones, &place(origin)).into_iter().map(|text| Annotation { rrset: None, text }).collect()
}

/// The annotations about all RRsets of a zone, in a fixed order.
pub fn rrset_annotations(zones: &ZoneSet, origin: &Name) -> Vec<Annotation> {
    parts(origin).flat_map(|part| texts_at(zones, &part)).filter_map(|text| Annotation::of_rrset(&text)).collect()
}

/// Whether a name of the metazone, given in wire form, has annotations.
pub fn is_annotation(owner: &[u8]) -> bool {
    is_wire_at_or_below(owner, ANNOTATIONS.as_wire())
}

/// The changes of the metazone that remove and add annotations about a zone.
pub fn change_annotations(origin: &Name, remove: &[Annotation], add: &[Annotation]) -> Vec<Change> {
    replace_records(remove, add, |annotation| annotation.key(origin))
}

/// The changes that remove all annotations about a zone, which is being deleted.
pub(super) fn remove_annotations(metazone: &ZoneState, origin: &Name) -> Vec<Change> {
    std::iter::once(place(origin)).chain(parts(origin)).flat_map(|owner| metazone.remove_texts(owner)).collect()
}

impl ZoneState {
    /// The changes that remove all TXT records at a name.
    pub(super) fn remove_texts(&self, owner: Name) -> impl Iterator<Item = Change> {
        let texts = self.rdatas(&owner, RecordType::TXT).into_iter();
        texts.map(move |rdata| Change::Remove(RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata }))
    }
}

impl Annotation {
    /// Those of the zones that these records of the metazone have annotations about. The name of an annotation has only a hash of its zone.
    pub fn zones_of<'a>(records: impl Iterator<Item = &'a Record>, mut zones: BTreeSet<Name>) -> BTreeSet<Name> {
        let places = BTreeSet::from_iter(records.flat_map(|it| [Some(it.owner.clone()), it.owner.parent()]).flatten());
        zones.retain(|zone| places.contains(&place(zone)));
        zones
    }

    /// The annotations about a zone among records of the metazone.
    pub fn among(records: &[Record], origin: &Name) -> Vec<Annotation> {
        let place = place(origin);
        let annotation = |record: &Record| {
            let text = rdata::joined_strings(record.rdata.as_wire())?;
            if record.owner == place { Some(Annotation { rrset: None, text }) } else { Annotation::of_rrset(&text) }
        };
        records.iter().filter(|record| record.owner.is_at_or_below(&place)).filter_map(annotation).collect()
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

    fn of_rrset(text: &str) -> Option<Annotation> {
        let mut words = text.splitn(3, ' ');
        let rrset = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        Some(Annotation { rrset: Some(rrset), text: words.next()?.to_owned() })
    }
}

/// The name of a zone's own annotation.
fn place(origin: &Name) -> Name {
    ANNOTATIONS.child(zone_label(origin).as_bytes()).expect("32 more bytes")
}

/// The names with the annotations about a zone's RRsets.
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
    fn annotations_are_read_back_by_zone() {
        let (zone, other) = (name("corp.example."), name("other.example."));
        let about =
            |owner: &str, text: &str| Annotation { rrset: Some((name(owner), RecordType::A)), text: text.to_owned() };
        let own = Annotation { rrset: None, text: "{\"account\": \"x y\"}".to_owned() };
        let annotations =
            [about("www.corp.example.", "{\"a b\": 1}"), about(r"a\032b.corp.example.", &"long ".repeat(200))];
        let changes = change_annotations(&zone, &[], &[&annotations[..], std::slice::from_ref(&own)].concat());
        let zones = zones(changes);
        assert_eq!(zone_annotations(&zones, &zone), [own]);
        let mut found = rrset_annotations(&zones, &zone);
        found.sort_by_key(|annotation| annotation.text.len());
        assert_eq!(found, annotations);
        assert!(zone_annotations(&zones, &other).is_empty() && rrset_annotations(&zones, &other).is_empty());
    }

    #[test]
    fn an_annotation_that_stays_is_not_removed() {
        let annotation = |text: &str| Annotation { rrset: None, text: text.to_owned() };
        let changes =
            change_annotations(&name("corp.example."), &[annotation("a"), annotation("b")], &[annotation("b")]);
        assert_matches!(&changes[..], [Change::Remove(_), Change::Add(_)]);
    }
}
