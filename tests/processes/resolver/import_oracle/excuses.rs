//! Which differences a reported line explains. A reason that is not listed here explains none.

use crate::support::upstream::Outcome;

/// A query with different outcomes.
pub(super) struct Difference<'d> {
    pub(super) name: &'d str,
    pub(super) rtype: &'d str,
    pub(super) old: Outcome,
    pub(super) new: Outcome,
}

impl Difference<'_> {
    /// Whether the import's reason for a line explains it.
    pub(super) fn is_explained_by(&self, line: &str, reason: &str) -> bool {
        let (old, new) = (self.old.to_string(), self.new.to_string());
        let words = || {
            line.split([' ', '/', '=', ',', '"', '\''])
                .map(|word| word.trim_matches(['*', '.']))
                .filter(|it| !it.is_empty())
        };
        // `expand-hosts` appends a domain to single labels.
        let is_named = |name: &str| words().any(|word| word == name || name.split('.').next() == Some(word));
        let is_covered = is_named(self.name) || words().any(|word| self.name.ends_with(&format!(".{word}")));
        let is_above = words().any(|word| word.ends_with(&format!(".{}", self.name)));
        let exists_now = old == "NXDOMAIN" && new == "NODATA";
        let (is_address, was_empty) = (matches!(self.rtype, "A" | "AAAA"), self.old.data.is_empty());
        [
            ("the other address family", is_covered && is_address && new == "NODATA"),
            ("hide each other", is_named(self.name) && is_address && new == "NODATA"),
            ("blocked for all record types", is_covered && new == "NODATA"),
            ("other record types are forwarded", is_named(self.name) && old == "NODATA"),
            ("the target of a local CNAME", is_named(self.name) && !self.old.targets.is_empty()),
            ("also gets a PTR record", self.rtype == "PTR" && is_named(new.trim_end_matches('.'))),
            ("the domain itself gets NODATA", is_named(self.name) && exists_now),
            ("the names above it get NODATA", (is_covered || is_above) && exists_now),
            ("single-label names get NODATA", !self.name.contains('.') && is_address && was_empty),
            ("disables this server", !self.name.contains('.') && !is_address),
            ("local AAAA records", self.rtype == "AAAA" && was_empty && !new.starts_with("2001")),
            ("the domain itself and its subdomains", is_covered),
            ("can be set to refused", is_covered && old == "REFUSED" && self.new.data.is_empty()),
            ("reverse names of private addresses", self.name.ends_with(".10.in-addr.arpa") && new == "NXDOMAIN"),
            (
                "does not apply to routed domains",
                was_empty && is_address && self.name.starts_with(['x', 'y']) && !self.new.data.is_empty(),
            ),
            ("DNS64 applies to local names", was_empty && new.contains("64:") && self.new.ttl == Some(60)),
            ("filtered by address", self.name.starts_with('x') && old == "NXDOMAIN"),
            ("are not translated", old == "10.8.8.8"),
        ]
        .iter()
        .any(|(part, applies)| *applies && reason.contains(part))
    }
}
