//! The names of the policy zones: one for all clients, one per group, and one per list. Their special labels hold the
//! records that are not rules about a name.

use std::sync::LazyLock;

use grapevine_dns::zone::{Name, RecordType, Zone};

/// The policy zone for all clients, which users edit.
pub const POLICY_ZONE: &str = "rpz.";
/// The parent domains of the other policy zones.
const LISTS: &str = "list.";
const GROUPS: &str = "group.";

/// [`POLICY_ZONE`] as a name.
pub fn policy_zone() -> Name {
    static NAME: LazyLock<Name> = LazyLock::new(|| POLICY_ZONE.parse().expect("a name"));
    NAME.clone()
}

/// The policy zone into which `resolver import` writes rules.
pub const IMPORTED_ZONE: &str = "imported.";

/// [`IMPORTED_ZONE`] as a name.
pub fn imported_zone() -> Name {
    static NAME: LazyLock<Name> = LazyLock::new(|| IMPORTED_ZONE.parse().expect("a name"));
    NAME.clone()
}

/// Splits the owner of a record that is not a rule about a name: the part before the special label, and that label.
/// Both are in wire form, the label without its length. `None` for all other names in the zone.
pub fn special_label<'o>(owner: &'o [u8], origin: &Name) -> Option<(&'o [u8], &'o [u8])> {
    let relative = owner.get(..owner.len().checked_sub(origin.as_wire().len())?)?;
    let (mut start, mut last) = (0, None);
    while let Some(&length) = relative.get(start) {
        last = Some(start);
        start += 1 + usize::from(length);
    }
    let last = last?;
    let label = relative.get(last + 1..)?;
    label.starts_with(b"rpz-").then_some((&relative[..last], label))
}

/// The owner of the records with a one-byte hash below a special label. `None` if the zone's name is too long.
pub(crate) fn hashed_owner(hash: u8, label: &str, origin: &Name) -> Option<Name> {
    format!("{hash:02x}.{label}.{origin}").parse().ok()
}

/// The TXT records of all such owners.
pub(crate) fn hashed_texts<'z>(zone: &'z Zone, label: &str, origin: &Name) -> impl Iterator<Item = &'z [u8]> {
    // Without the common parent, none of the owners exists.
    let has_any = special_owner(label, origin).is_some_and(|parent| zone.get(parent.as_wire()).is_some());
    let hashes = has_any.then_some(0..=u8::MAX).into_iter().flatten();
    hashes.flat_map(move |hash| texts_at(zone, hashed_owner(hash, label, origin)))
}

/// The TXT records of a name.
pub(crate) fn texts_at(zone: &Zone, owner: Option<Name>) -> impl Iterator<Item = &[u8]> {
    let entry = owner.and_then(|owner| zone.get(owner.as_wire()));
    entry.and_then(|entry| entry.get(RecordType::TXT)).into_iter().flat_map(|texts| texts.rdatas())
}

pub(crate) fn special_owner(label: &str, list: &Name) -> Option<Name> {
    format!("{label}.{list}").parse().ok()
}

/// The zone of a blocklist.
pub fn list_origin(list: &str) -> Option<Name> {
    format!("{list}.{LISTS}").parse().ok()
}

/// The zone with a group's blocked and allowed names.
pub fn group_origin(group: &str) -> Option<Name> {
    format!("{group}.{GROUPS}").parse().ok()
}

/// The blocklist that a zone is for.
pub fn list_of(zone: &Name) -> Option<String> {
    label_in(zone, LISTS)
}

/// The group that a zone is for.
pub fn group_of(zone: &Name) -> Option<String> {
    label_in(zone, GROUPS)
}

fn label_in(zone: &Name, domain: &str) -> Option<String> {
    let name = zone.to_string();
    let label = name.strip_suffix(domain)?.strip_suffix('.')?;
    (!label.contains('.')).then(|| label.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_leads_back_to_its_list_or_group() {
        let name = |text: &str| text.parse::<Name>().expect("a name");
        assert_eq!(list_origin("ads").and_then(|zone| list_of(&zone)).as_deref(), Some("ads"));
        assert_eq!(group_origin("kids").and_then(|zone| group_of(&zone)).as_deref(), Some("kids"));
        for other in ["rpz.", "list.", "a.b.list.", "ads.example."] {
            assert_eq!((list_of(&name(other)), group_of(&name(other))), (None, None), "{other}");
        }
    }
}
