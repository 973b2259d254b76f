//! The state of a node as a set of facts, such as "the zone z0.example. has the A record 192.0.2.1 at www".

use std::collections::BTreeSet;
use std::fmt;

/// The tables of blocking, which the scope `edit:rpz` may change.
pub(super) const POLICY: &[&str] = &["rule", "device-rule", "device", "group", "member", "list", "pause"];
/// The tables that belong to a zone, and end with it.
pub(super) const OF_ZONE: &[&str] =
    &["zone", "record", "ttl", "comment", "metadata", "property", "signed", "secondary", "catalog"];

/// The only TTL that is a fact. All others are alike for the model.
pub(super) const ODD_TTL: &str = "77";

/// One row of a listing.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fact {
    pub(super) table: &'static str,
    /// The zone, view, group, device, list, setting or credential that it belongs to.
    pub(super) scope: String,
    /// For a record, `OWNER TYPE`.
    pub(super) key: String,
    pub(super) value: String,
}

#[derive(Clone, Default, PartialEq, Debug)]
pub(super) struct Facts(pub(super) BTreeSet<Fact>);

pub(super) fn fact(table: &'static str, scope: &str, key: &str, value: &str) -> Fact {
    Fact { table, scope: scope.to_owned(), key: key.to_owned(), value: value.to_owned() }
}

impl Fact {
    /// Whether it is a record that causes observations.
    pub(super) fn is_observed(&self) -> bool {
        self.key.ends_with("ALIAS") || self.key.ends_with("CHECK")
    }

    /// Whether users write it. Nodes fetch the records of secondary zones and lists, and compose those of views.
    pub(super) fn is_written(&self) -> bool {
        !["fetched", "composed"].contains(&self.table)
    }

    /// Whether both are values of one thing, such as the records of one RRset and their TTL.
    pub(super) fn has_key_of(&self, other: &Fact) -> bool {
        let [own, others] = [self, other].map(|it| if it.table == "ttl" { "record" } else { it.table });
        (own, &self.scope, &self.key) == (others, &other.scope, &other.key)
    }
}

impl fmt::Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [self.table, &self.scope, &self.key, &self.value].into_iter().filter(|part| !part.is_empty());
        write!(f, "({})", Vec::from_iter(parts).join(" "))
    }
}

impl Facts {
    pub(super) fn put(&mut self, table: &'static str, scope: &str, key: &str, value: &str) {
        self.0.insert(fact(table, scope, key, value));
    }

    pub(super) fn table(&self, table: &'static str) -> impl Iterator<Item = &Fact> {
        self.0.range(fact(table, "", "", "")..).take_while(move |it| it.table == table)
    }

    pub(super) fn within<'f>(&'f self, table: &'static str, scope: &str) -> impl Iterator<Item = &'f Fact> + use<'f> {
        let first = fact(table, scope, "", "");
        self.0.range(first.clone()..).take_while(move |it| it.table == table && it.scope == first.scope)
    }

    pub(super) fn values(&self, table: &'static str, scope: &str, key: &str) -> Vec<&str> {
        self.within(table, scope).filter(|it| it.key == key).map(|it| it.value.as_str()).collect()
    }

    pub(super) fn has(&self, table: &'static str, scope: &str) -> bool {
        self.within(table, scope).next().is_some()
    }

    pub(super) fn has_any(&self, table: &'static str) -> bool {
        self.table(table).next().is_some()
    }

    /// The written facts that the other set lacks.
    pub(super) fn without(&self, other: &Facts) -> Facts {
        Facts(self.0.difference(&other.0).filter(|it| it.is_written()).cloned().collect())
    }

    /// The composed records that the other set lacks.
    pub(super) fn composed_without(&self, other: &Facts) -> Facts {
        Facts(self.table("composed").filter(|it| !other.0.contains(it)).cloned().collect())
    }
}
