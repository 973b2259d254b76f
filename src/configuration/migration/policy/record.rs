//! The owners of the TXT records in the zone `rpz` that define lists, groups, devices and pauses.
//!
//! ```text
//! ads.rpz-list     TXT "https://example.net/hosts.txt"   a list, and where it comes from
//! ads.rpz-allows   TXT "yes"                             its names are allowed, and not blocked
//! ads.rpz-refresh  TXT "2026-01-31T18:00:00Z"            when a user last wanted it to be read
//! adult.rpz-scope  TXT "kids" "guests"                   a list for these groups only
//! social.rpz-hours TXT "2000-0700-sat-sun"              the hours in which a list counts
//! kids.rpz-group   TXT "192.0.2.17" "kitchen-tablet"     the clients of a group; "exempt" frees them from what holds for all
//! kitchen-tablet.rpz-device TXT "00:00:5e:00:53:01"      a device, by its MAC address or its address
//! rpz-pause        TXT "2026-01-31T18:00:00Z"            until then nothing is blocked
//! kids.rpz-pause   TXT "2026-01-31T18:00:00Z"            the same for a group
//! ```

use std::fmt;

use grapevine_dns::zone::Name;
use grapevine_dns::zone::rdata::strings;

use crate::devices::Device;
use crate::policy::{Group, ListRefresh, Pause, Subscription, group_origin, is_short_name, list_origin};
use crate::tables::RowId;

/// A kind of record, with the list or the group that it is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PolicyRecord<'a> {
    /// The source of a list.
    Source(&'a str),
    /// Whether the names of a list are allowed.
    Allows(&'a str),
    /// When a user last wanted a list to be read.
    Wanted(&'a str),
    /// The groups that a list is for.
    Scope(&'a str),
    /// The hours in which a list counts.
    Hours(&'a str),
    /// The clients of a group.
    Group(&'a str),
    /// The MAC addresses of a device with a name.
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
        PolicyRecord::all(name).into_iter().find(|kind| kind.parts() == (label, name))
    }

    fn all(name: Option<&'a str>) -> [PolicyRecord<'a>; 8] {
        let named = name.unwrap_or_default();
        [
            PolicyRecord::Source(named),
            PolicyRecord::Allows(named),
            PolicyRecord::Wanted(named),
            PolicyRecord::Scope(named),
            PolicyRecord::Hours(named),
            PolicyRecord::Group(named),
            PolicyRecord::Device(named),
            PolicyRecord::Pause(name),
        ]
    }

    /// The kind of record at a name of the cluster's policy zone, in wire form.
    pub fn at(owner: &'a [u8]) -> Option<PolicyRecord<'a>> {
        // Labels have the same encoding as character strings.
        let labels = strings(owner).take_while(|label| !label.is_empty());
        let labels: Vec<&str> = labels.map(|label| str::from_utf8(label).ok()).collect::<Option<_>>()?;
        match labels[..] {
            [name, label, _] => PolicyRecord::of(label, Some(name)),
            [label, _] => PolicyRecord::of(label, None),
            _ => None,
        }
    }

    /// The row that the record is a part of.
    pub fn row(self) -> RowId {
        match self {
            PolicyRecord::Source(list)
            | PolicyRecord::Allows(list)
            | PolicyRecord::Scope(list)
            | PolicyRecord::Hours(list) => RowId::of::<Subscription>(list),
            PolicyRecord::Wanted(list) => RowId::of::<ListRefresh>(list),
            PolicyRecord::Group(group) => RowId::of::<Group>(group),
            PolicyRecord::Device(device) => RowId::of::<Device>(device),
            PolicyRecord::Pause(group) => RowId::of::<Pause>(group.unwrap_or(Pause::ALL_CLIENTS)),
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

/// The owner, relative to the zone.
impl fmt::Display for PolicyRecord<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.parts() {
            (label, Some(name)) => write!(f, "{name}.{label}"),
            (label, None) => f.write_str(label),
        }
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::codec::golden::Golden;

    use super::*;
    use crate::policy::special_label;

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
        let origin = crate::policy::policy_zone();
        for record in PolicyRecord::all(Some("ads")).into_iter().chain([PolicyRecord::Pause(None)]) {
            let owner = record.owner(&origin).expect("a name");
            assert!(grapevine_replication::is_row_owner(&owner));
            let (name, label) = special_label(owner.as_wire(), &origin).expect("it is special");
            let name = name.split_first().map(|(_, name)| std::str::from_utf8(name).expect("letters"));
            assert_eq!(PolicyRecord::of(std::str::from_utf8(label).expect("letters"), name), Some(record));
        }
        assert!(special_label("ads.example.rpz.".parse::<Name>().expect("a name").as_wire(), &origin).is_none());
        for strange in ["", "a.b", "a b", "ümlaut", &"x".repeat(64)] {
            assert_eq!(PolicyRecord::Group(strange).owner(&origin), None, "{strange}");
        }
    }
}
