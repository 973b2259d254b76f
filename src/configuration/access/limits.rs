//! The records that a client may change: some names and some types. Update rules have such limits, and so do API
//! tokens.

use std::collections::BTreeSet;
use std::fmt;

use grapevine_dns::zone::{Change, Name, RecordType, Zone};

use super::rule::RuleError;

/// The names and types that a client may change. One limit covers a record if both match.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordLimits {
    names: NameLimit,
    types: TypeLimit,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum NameLimit {
    All,
    Exactly(Name),
    /// All names below this one.
    Below(Name),
    /// All names that begin with this label. It is also kept as a user wrote it, because the stored text does not change.
    Label {
        text: String,
        label: Option<Name>,
    },
    /// The name of the client itself: that of its key or token.
    Own,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum TypeLimit {
    All,
    /// All types except those that configure the whole zone, see [`speaks_for_zone`].
    Ordinary,
    Only(Vec<RecordType>),
}

/// A record that no limit covers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotCovered {
    /// The owner.
    pub owner: Name,
    /// The type.
    pub rtype: RecordType,
}

impl RecordLimits {
    /// Every record of a zone.
    pub const ALL: RecordLimits = RecordLimits { names: NameLimit::All, types: TypeLimit::All };

    /// One RRset.
    pub fn of_rrset(owner: Name, rtype: RecordType) -> RecordLimits {
        RecordLimits { names: NameLimit::Exactly(owner.without_view()), types: TypeLimit::Only(vec![rtype]) }
    }

    /// Reads the words `NAMES` and `TYPES`. If they are missing, everything is covered.
    pub(super) fn of_rule(names: Option<&str>, types: Option<&str>) -> Result<RecordLimits, RuleError> {
        Ok(RecordLimits { names: read_names(names)?, types: types.map_or(Ok(TypeLimit::All), read_types)? })
    }

    /// Reads the same words for a token. Without types, the records that configure the whole zone are not covered.
    /// `all` stands for every type.
    pub fn of_token(names: Option<&str>, types: Option<&str>) -> Result<RecordLimits, RuleError> {
        Ok(RecordLimits { names: read_names(names)?, types: types.map_or(Ok(TypeLimit::Ordinary), read_types)? })
    }

    /// Why the names match nothing in these zones, and what was probably meant. Names in limits are absolute.
    pub fn warning(&self, zones: &[&Name]) -> Option<String> {
        if matches!(&self.types, TypeLimit::Only(types) if types.contains(&RecordType::CHECK)) {
            return Some("the type CHECK never matches: health checks need a token with the scope edit".to_owned());
        }
        let (star, name) = match &self.names {
            NameLimit::Exactly(name) => ("", name),
            NameLimit::Below(name) => ("*.", name),
            _ => return None,
        };
        let (name, mut zones) = (name.without_view(), zones.iter().map(|zone| zone.without_view()).peekable());
        let example = zones.peek().cloned();
        let remedy = if name.labels().flatten().any(|byte| *byte == b',') {
            "NAMES is one name, not a list; use a pattern such as _acme-challenge.*, or one token or rule for each"
                .to_owned()
        } else if name.labels().skip(1).flatten().any(|byte| *byte == b'*')
            || !name.is_wildcard() && name.to_string().contains('*')
        {
            "the patterns are *.DOMAIN and LABEL.*".to_owned()
        } else if zones.any(|zone| name.is_at_or_below(&zone) || !star.is_empty() && zone.is_at_or_below(&name)) {
            return None;
        } else {
            let relative =
                if name.is_root() || name.as_wire() == b"\x01@\0" { String::new() } else { name.to_string() };
            format!("it is outside the zone; write the full name, such as {star}{relative}{}", example?)
        };
        Some(format!("{star}{name} never matches: {remedy}"))
    }

    /// Whether only the client's own name is covered.
    pub fn is_own(&self) -> bool {
        self.names == NameLimit::Own
    }

    /// The words of a token's scope. `escape` prints a name.
    pub fn words(&self, escape: impl Fn(&Name) -> String) -> Vec<String> {
        let names = self.names.text(escape);
        match &self.types {
            TypeLimit::Ordinary if self.names == NameLimit::All => Vec::new(),
            TypeLimit::Ordinary => vec![names],
            TypeLimit::All => vec![names, "all".to_owned()],
            TypeLimit::Only(types) => vec![names, joined(types)],
        }
    }

    /// Whether these limits cover an RRset of a zone. `own` is the name of the client itself.
    pub fn covers(&self, own: Option<&Name>, zone: &Name, owner: &Name, rtype: RecordType) -> bool {
        self.covers_name(own, owner) && self.covers_type(zone, owner, rtype)
    }

    /// Whether one of the changes concerns a record that these limits cover.
    pub(super) fn covers_any(&self, own: Option<&Name>, zone: &Name, changes: &[Change]) -> bool {
        changes.iter().any(|change| {
            let owner = change.owner().unwrap_or(zone);
            let covers_type = change.rtype().is_none_or(|rtype| self.covers_type(zone, owner, rtype));
            covers_type && self.covers_name(own, owner)
        })
    }

    /// Whether these limits cover an owner.
    pub(super) fn covers_name(&self, own: Option<&Name>, owner: &Name) -> bool {
        let (qualified, owner) = (owner, &owner.without_view());
        match &self.names {
            NameLimit::All => true,
            NameLimit::Exactly(name) => owner == name || qualified == name,
            NameLimit::Below(name) => [owner, qualified].into_iter().any(|it| it != name && it.is_at_or_below(name)),
            NameLimit::Label { label, .. } => {
                let wanted = label.as_ref().and_then(|label| label.labels().next());
                wanted.zip(owner.labels().next()).is_some_and(|(wanted, first)| first.eq_ignore_ascii_case(wanted))
            }
            NameLimit::Own => own == Some(owner),
        }
    }

    fn covers_type(&self, zone: &Name, owner: &Name, rtype: RecordType) -> bool {
        match &self.types {
            // A check makes the nodes open connections.
            _ if rtype == RecordType::CHECK => false,
            TypeLimit::All => true,
            TypeLimit::Ordinary => !speaks_for_zone(zone, owner, rtype),
            TypeLimit::Only(types) => types.contains(&rtype),
        }
    }
}

impl NameLimit {
    /// Its word in a rule or a scope. `escape` prints a name.
    fn text(&self, escape: impl Fn(&Name) -> String) -> String {
        match self {
            NameLimit::All => "all".to_owned(),
            // With its star, it would be read as all names below its parent.
            NameLimit::Exactly(name) if name.is_wildcard() => escape(name).replacen('*', r"\042", 1),
            NameLimit::Exactly(name) => escape(name),
            NameLimit::Below(name) => format!("*.{}", escape(name)),
            NameLimit::Label { text, .. } => format!("{text}.*"),
            NameLimit::Own => "self".to_owned(),
        }
    }
}

/// As at the end of a rule: a space before each word, and nothing if all is covered.
impl fmt::Display for RecordLimits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.names.text(Name::to_string);
        match &self.types {
            TypeLimit::Only(types) => write!(f, " {names} {}", joined(types)),
            _ if self.names == NameLimit::All => Ok(()),
            _ => write!(f, " {names}"),
        }
    }
}

/// Checks the changes that a client requests against all limits that it has in a zone. Each change must be covered by
/// one of them. Returns the changes to apply.
///
/// Removing a whole name needs permission for each type there, according to `served`. Another client may add a type
/// before the change is applied. So if only some types are covered, exactly these are removed, by name.
/// `spared` is a type that the removal of a name does not affect.
pub fn within(
    limits: &[&RecordLimits],
    own: Option<&Name>,
    served: &Zone,
    changes: Vec<Change>,
    spared: Option<RecordType>,
) -> Result<Vec<Change>, NotCovered> {
    let (zone, mut permitted) = (served.origin(), Vec::with_capacity(changes.len()));
    for change in changes {
        let owner = change.owner().unwrap_or(zone);
        let at_owner: Vec<&&RecordLimits> = limits.iter().filter(|limits| limits.covers_name(own, owner)).collect();
        let covers = |rtype| at_owner.iter().any(|limits| limits.covers_type(zone, owner, rtype));
        // At the apex, these two stay when the name is removed (RFC 2136 §3.4.2.3).
        let stays = |rtype| owner == zone && matches!(rtype, RecordType::SOA | RecordType::NS);
        let types: Vec<RecordType> = match (change.rtype(), &change) {
            (Some(rtype), _) => vec![rtype],
            (None, Change::SignBy(_)) => vec![RecordType::DNSKEY],
            (None, Change::Observe(_)) => vec![RecordType::CHECK],
            (None, _) => {
                let entry = served.get(owner.as_wire());
                let there = entry.into_iter().flat_map(|entry| entry.rrsets()).map(|rrset| rrset.rtype);
                there.filter(|rtype| !stays(*rtype) && Some(*rtype) != spared).collect()
            }
        };
        if let Some(rtype) = types.into_iter().find(|rtype| !covers(*rtype)) {
            return Err(NotCovered { owner: owner.clone(), rtype });
        }
        let Change::RemoveOwner { owner } = &change else {
            permitted.push(change);
            continue;
        };
        let listed = at_owner.iter().map(|it| if let TypeLimit::Only(types) = &it.types { Some(types) } else { None });
        let Some(listed) = listed.collect::<Option<Vec<_>>>() else {
            permitted.push(change);
            continue;
        };
        let types = BTreeSet::from_iter(listed.into_iter().flatten().copied().filter(|rtype| !stays(*rtype)));
        permitted.extend(types.into_iter().map(|rtype| Change::RemoveRrset { owner: owner.clone(), rtype }));
    }
    Ok(permitted)
}

/// Whether a record at the apex defines the zone's name servers or its signing. Other servers and the parent zone act
/// on such records, and reverting the change does not undo that.
fn speaks_for_zone(zone: &Name, owner: &Name, rtype: RecordType) -> bool {
    owner == zone
        && (matches!(rtype, RecordType::SOA | RecordType::NS | RecordType::CSYNC) || rtype.belongs_to_signing())
}

fn read_names(text: Option<&str>) -> Result<NameLimit, RuleError> {
    let name = |text: &str| text.parse::<Name>().map_err(|error| RuleError(format!("{text}: {error}")));
    Ok(match text {
        None | Some("all") => NameLimit::All,
        Some("self") => NameLimit::Own,
        Some(text) => match (text.strip_prefix("*."), text.strip_suffix(".*")) {
            (Some(above), _) => NameLimit::Below(name(above)?),
            (None, Some(label)) if !label.contains('.') => {
                let text = label.to_ascii_lowercase();
                NameLimit::Label { label: text.parse().ok(), text }
            }
            (None, Some(_)) => return Err(RuleError(format!("{text} has more than one label before the star"))),
            (None, None) => NameLimit::Exactly(name(text)?),
        },
    })
}

fn read_types(text: &str) -> Result<TypeLimit, RuleError> {
    if text == "all" {
        return Ok(TypeLimit::All);
    }
    let types = text.split(',').map(|text| text.parse().map_err(|_| RuleError(format!("{text} is not a type"))));
    types.collect::<Result<_, _>>().map(TypeLimit::Only)
}

fn joined(types: &[RecordType]) -> String {
    types.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// The warning about a URL or a network in the place of a zone. Reverse zones can have a slash (RFC 2317).
pub fn mistaken_zone(zone: &Name) -> Option<String> {
    let is_reverse = zone.without_view().labels().last() == Some(b"arpa");
    let is_mistaken = zone.labels().flatten().any(|byte| *byte == b':' || *byte == b'/' && !is_reverse);
    is_mistaken.then(|| format!("{zone} never matches: write the name of a zone, not a URL or a network"))
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, Record, Soa, ZoneContent};

    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn zone() -> Zone {
        let soa = Soa::from_rdata(60, &[0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1]);
        let mut content = ZoneContent::new(name("corp.example."), soa.expect("an SOA"));
        let records: [(&str, RecordType, &[u8]); 4] = [
            ("corp.example.", RecordType::NS, b"\x01a\0"),
            ("corp.example.", RecordType::MX, b"\0\x01\x01a\0"),
            ("www.corp.example.", RecordType::A, &[192, 0, 2, 1]),
            ("www.corp.example.", RecordType::TXT, b"\x01x"),
        ];
        for (owner, rtype, rdata) in records {
            content.add(Record { owner: name(owner), rtype, ttl: 60, rdata: Rdata::new(rdata) });
        }
        Zone::from_content(&content)
    }

    fn check(names: Option<&str>, types: Option<&str>, change: Change) -> Result<Vec<Change>, String> {
        let limits = RecordLimits::of_token(names, types).expect("limits");
        let checked = within(&[&limits], Some(&name("www.corp.example.")), &zone(), vec![change], None);
        checked.map_err(|NotCovered { owner, rtype }| format!("{owner} {rtype}"))
    }

    fn remove(owner: &str, rtype: RecordType) -> Change {
        Change::RemoveRrset { owner: name(owner), rtype }
    }

    #[test]
    fn without_types_a_token_leaves_alone_what_speaks_for_the_whole_zone() {
        for rtype in [RecordType::NS, RecordType::SOA, RecordType::CDS, RecordType::DNSKEY, RecordType::CSYNC] {
            let change = || remove("corp.example.", rtype);
            assert_eq!(check(None, None, change()), Err(format!("corp.example. {rtype}")));
            assert_eq!(check(Some("all"), Some("all"), change()), Ok(vec![change()]));
            assert_eq!(check(None, Some(&rtype.to_string()), change()), Ok(vec![change()]));
        }
        let delegation = || remove("sub.corp.example.", RecordType::NS);
        assert_eq!(check(None, None, delegation()), Ok(vec![delegation()]));
        assert!(check(None, None, Change::Soa(zone().soa().clone())).is_err());
        assert!(check(None, None, Change::SignBy(Vec::new())).is_err());
    }

    #[test]
    fn removing_a_name_needs_the_right_to_all_its_types_and_removes_no_others() {
        let whole = |owner: &str| Change::RemoveOwner { owner: name(owner) };
        let www = "www.corp.example.";
        assert_eq!(check(Some("self"), None, whole(www)), Ok(vec![whole(www)]));
        assert_eq!(check(Some("self"), Some("A"), whole(www)), Err("www.corp.example. TXT".to_owned()));
        let both = vec![remove(www, RecordType::A), remove(www, RecordType::TXT)];
        assert_eq!(check(Some("self"), Some("TXT,A"), whole(www)), Ok(both));
        assert_eq!(check(Some("self"), None, whole("corp.example.")), Err("corp.example. MX".to_owned()));
        assert_eq!(check(None, None, whole("corp.example.")), Ok(vec![whole("corp.example.")]), "NS and SOA stay");
        assert_eq!(
            check(Some("self"), None, whole("gone.corp.example.")),
            Ok(Vec::new()),
            "there is nothing to remove"
        );
    }
}
