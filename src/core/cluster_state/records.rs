//! The records of the policy zone that say what is decided about lists and clients: TXT records below special labels.
//!
//! ```text
//! ads.rpz-list     TXT "https://example.net/hosts.txt"   a list, and where it comes from
//! ads.rpz-allows   TXT "yes"                             its names are allowed, and not blocked
//! ads.rpz-refresh  TXT "2026-01-31T18:00:00Z"            when a person last wanted it to be read
//! adult.rpz-scope  TXT "kids" "guests"                   a list for these groups only
//! social.rpz-hours TXT "2000-0700-sat-sun"              the hours in which a list counts
//! kids.rpz-group   TXT "192.0.2.17" "kitchen-tablet"     the clients of a group; "exempt" frees them from what holds for all
//! kitchen-tablet.rpz-device TXT "00:00:5e:00:53:01"      a device, by its hardware address or its address
//! rpz-pause        TXT "2026-01-31T18:00:00Z"            until then nothing is blocked
//! kids.rpz-pause   TXT "2026-01-31T18:00:00Z"            the same for a group
//! ```

use crate::vocabulary::{POLICY_ZONE, group_of, group_origin, is_short_name, list_of, list_origin};
use crate::zone::{Name, NameEntry, Rdata, Record, RecordType, Soa, Zone, ZoneContent, rdata};

/// What the labels of all such records begin with.
const PREFIX: &[u8] = b"rpz-";
/// The most bytes in a string of a TXT record (RFC 1035 §3.3).
const MAX_STRING: usize = 255;
/// The word that frees a group from lists and names for all clients.
pub(super) const EXEMPT: &str = "exempt";

/// A kind of record, with the list or the group that it is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PolicyRecord<'a> {
    /// The source of a list.
    Source(&'a str),
    /// Whether the names of a list are allowed.
    Allows(&'a str),
    /// When a person last wanted a list to be read.
    Wanted(&'a str),
    /// The groups that a list is for.
    Scope(&'a str),
    /// The hours in which a list counts.
    Hours(&'a str),
    /// The clients of a group.
    Group(&'a str),
    /// The hardware addresses of a device with a name.
    Device(&'a str),
    /// The end of a pause for a group, or for all clients.
    Pause(Option<&'a str>),
}

impl<'a> PolicyRecord<'a> {
    /// The label of the kind, and the name before it.
    pub(super) fn parts(self) -> (&'static str, Option<&'a str>) {
        match self {
            PolicyRecord::Source(list) => ("rpz-list", Some(list)),
            PolicyRecord::Allows(list) => ("rpz-allows", Some(list)),
            PolicyRecord::Wanted(list) => ("rpz-refresh", Some(list)),
            PolicyRecord::Scope(list) => ("rpz-scope", Some(list)),
            PolicyRecord::Hours(list) => ("rpz-hours", Some(list)),
            PolicyRecord::Group(group) => ("rpz-group", Some(group)),
            PolicyRecord::Device(device) => ("rpz-device", Some(device)),
            PolicyRecord::Pause(group) => ("rpz-pause", group),
        }
    }

    /// The kind of record with this label. `name` is what comes before it.
    pub(super) fn of(label: &str, name: Option<&'a str>) -> Option<PolicyRecord<'a>> {
        let named = name.unwrap_or_default();
        let kinds = [
            PolicyRecord::Source(named),
            PolicyRecord::Allows(named),
            PolicyRecord::Wanted(named),
            PolicyRecord::Scope(named),
            PolicyRecord::Hours(named),
            PolicyRecord::Group(named),
            PolicyRecord::Device(named),
            PolicyRecord::Pause(name),
        ];
        kinds.into_iter().find(|kind| kind.parts() == (label, name))
    }

    /// The kind of record at a name of the cluster's policy zone, in wire form.
    pub fn at(owner: &'a [u8]) -> Option<PolicyRecord<'a>> {
        let mut labels = Vec::new();
        let mut rest = owner;
        while let Some((&length, tail)) = rest.split_first().filter(|(length, _)| **length > 0) {
            let (label, tail) = tail.split_at_checked(length.into())?;
            labels.push(std::str::from_utf8(label).ok()?);
            rest = tail;
        }
        match labels[..] {
            [name, label, _] => PolicyRecord::of(label, Some(name)),
            [label, _] => PolicyRecord::of(label, None),
            _ => None,
        }
    }

    /// The zone of the group or the list that the record is about.
    pub fn zone(self) -> Option<Name> {
        match (self, self.parts().1?) {
            (PolicyRecord::Device(_), _) => None,
            (PolicyRecord::Group(_) | PolicyRecord::Pause(_), group) => group_origin(group),
            (_, list) => list_origin(list),
        }
    }

    /// The owner of the record. `None` if the name of the group or the list cannot be a label.
    pub fn owner(self, policy_zone: &Name) -> Option<Name> {
        match self.parts() {
            (label, Some(name)) => {
                is_short_name(name).then(|| format!("{name}.{label}.{policy_zone}").parse().ok()).flatten()
            }
            (label, None) => format!("{label}.{policy_zone}").parse().ok(),
        }
    }
}

/// The cluster's policy zone.
pub(super) fn policy_zone() -> Name {
    POLICY_ZONE.parse().expect("a name")
}

/// A policy zone without rules. It is the same on every node, so two separated nodes make the same one.
pub fn new_policy_zone(origin: &Name) -> Zone {
    let name = |text: &str| Rdata::new(text.parse::<Name>().expect("a name").as_wire());
    let (mname, rname) = (name("localhost."), name("nobody.invalid."));
    let soa = Soa {
        ttl: 300,
        mname: mname.clone(),
        rname,
        serial: 1,
        refresh: 3600,
        retry: 600,
        expire: 86400,
        minimum: 300,
    };
    let mut content = ZoneContent::new(origin.clone(), soa);
    content.add(Record { owner: origin.clone(), rtype: RecordType::NS, ttl: 300, rdata: mname });
    Zone::from_content(&content)
}

/// Whether the cluster has created a zone for a list or a group, which may not exist any more.
pub fn is_generated(zone: &Zone) -> bool {
    zone.soa().rname.as_wire() == b"\x06nobody\x07invalid\0"
        && (list_of(zone.origin()).is_some() || group_of(zone.origin()).is_some())
}

/// Splits the owner of a record that is no rule about a name: the part before the special label, and that label. Both are in wire
/// form, the label without its length. `None` for all other names in the zone.
pub(super) fn special<'o>(owner: &'o [u8], origin: &Name) -> Option<(&'o [u8], &'o [u8])> {
    let relative = owner.get(..owner.len().checked_sub(origin.as_wire().len())?)?;
    let (mut start, mut last) = (0, None);
    while let Some(&length) = relative.get(start) {
        last = Some(start);
        start += 1 + usize::from(length);
    }
    let last = last?;
    let label = relative.get(last + 1..)?;
    label.starts_with(PREFIX).then_some((&relative[..last], label))
}

/// The strings of each TXT record of a name.
pub(super) fn texts(entry: NameEntry<'_>) -> Vec<Vec<String>> {
    let records = entry.get(RecordType::TXT).into_iter().flat_map(|texts| texts.rdatas());
    let text = |string: &[u8]| String::from_utf8_lossy(string).into_owned();
    records.map(|record| rdata::strings(record).map(text).collect()).collect()
}

/// TXT rdata. Long strings are split.
pub fn txt<S: AsRef<str>>(strings: &[S]) -> Rdata {
    let mut wire = Vec::new();
    for string in strings {
        for part in string.as_ref().as_bytes().chunks(MAX_STRING) {
            wire.push(part.len() as u8);
            wire.extend_from_slice(part);
        }
    }
    Rdata::new(wire)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::golden::Golden;
    use crate::vocabulary::{group_origin, list_origin};

    fn owner(record: PolicyRecord<'_>) -> String {
        record.owner(&"rpz.example.".parse().expect("a name")).expect("a name").to_string()
    }

    #[test]
    fn the_golden_names_of_records_about_clients() {
        let mut golden = Golden::lasting("client_policies");
        golden.text("the owner of a group's clients", &owner(PolicyRecord::Group("kids")));
        golden.text("the owner of a list's groups", &owner(PolicyRecord::Scope("ads")));
        golden.text("the owner of a device", &owner(PolicyRecord::Device("kitchen-tablet")));
        golden.text("the owner of a list's hours", &owner(PolicyRecord::Hours("ads")));
        golden.text("the owner of a pause", &owner(PolicyRecord::Pause(None)));
        golden.text("the owner of a group's pause", &owner(PolicyRecord::Pause(Some("kids"))));
        golden.text("the policy zone of a group", &group_origin("kids").expect("a name").to_string());
        golden.check();
    }

    #[test]
    fn the_golden_names_of_a_subscription() {
        let mut golden = Golden::lasting("subscriptions");
        golden.text("the owner of its record", &owner(PolicyRecord::Source("ads")));
        golden.text("the owner of the time when it was wanted", &owner(PolicyRecord::Wanted("ads")));
        golden.text("the owner of the record of a list with names to allow", &owner(PolicyRecord::Allows("ads")));
        golden.text("the zone of its list", &list_origin("ads").expect("a name").to_string());
        golden.check();
    }

    #[test]
    fn the_owner_of_a_record_leads_back_to_its_kind() {
        let origin = policy_zone();
        for record in [PolicyRecord::Source("ads"), PolicyRecord::Group("kids"), PolicyRecord::Pause(None)] {
            let owner = record.owner(&origin).expect("a name");
            let (name, label) = special(owner.as_wire(), &origin).expect("it is special");
            let name = name.split_first().map(|(_, name)| std::str::from_utf8(name).expect("letters"));
            assert_eq!(PolicyRecord::of(std::str::from_utf8(label).expect("letters"), name), Some(record));
        }
        assert!(special("ads.example.rpz.".parse::<Name>().expect("a name").as_wire(), &origin).is_none());
        for strange in ["", "a.b", "a b", "ümlaut", &"x".repeat(64)] {
            assert_eq!(PolicyRecord::Group(strange).owner(&origin), None, "{strange}");
        }
    }
}
