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
        let (old, new, line) = (self.old.to_string(), self.new.to_string(), &line.to_ascii_lowercase());
        let words = || {
            line.split([' ', '\t', '/', '=', ',', '"', '\''])
                .map(|word| word.trim_matches(['*', '.']))
                .filter(|it| !it.is_empty())
        };
        // `expand-hosts` appends a domain to single labels.
        let is_named = |name: &str| words().any(|word| word == name || name.split('.').next() == Some(word));
        let covers = |name: &str| is_named(name) || words().any(|word| name.ends_with(&format!(".{word}")));
        let (is_covered, is_synthetic) = (covers(self.name), self.rtype == "AAAA" && old.contains("64:"));
        let is_above = words().any(|word| word.ends_with(&format!(".{}", self.name)));
        let exists_now = old == "NXDOMAIN" && new == "NODATA";
        let (is_address, was_empty) = (matches!(self.rtype, "A" | "AAAA"), self.old.data.is_empty());
        let is_of_family = is_address || self.rtype == "HTTPS";
        let is_private_reverse = self.name.ends_with(".10.in-addr.arpa") || self.name.ends_with(".d.f.ip6.arpa");
        let is_special = self.name.ends_with(".test") || self.name.ends_with(".home.arpa");
        let is_filtered = line.contains(&self.rtype.to_ascii_lowercase()) || line == "filterwin2k";
        [
            ("hide each other", is_covered && is_of_family && new == "NODATA"),
            ("blocked for all record types", is_covered && new == "NODATA"),
            ("other record types are forwarded", is_named(self.name) && old == "NODATA"),
            ("the target of a local CNAME", is_named(self.name) && !self.old.targets.is_empty()),
            ("also gets a PTR record", self.rtype == "PTR" && covers(new.trim_end_matches('.'))),
            ("the domain itself gets NODATA", is_named(self.name) && exists_now),
            ("the names above it get NODATA", (is_covered || is_above) && exists_now),
            ("single-label names get NODATA", !self.name.contains('.') && is_address && was_empty),
            ("disables this server", !self.name.contains('.') && !is_address),
            ("local AAAA records", self.rtype == "AAAA" && was_empty && !new.starts_with("2001")),
            ("the domain itself and its subdomains", is_covered),
            ("can be set to refused", is_covered && old == "REFUSED" && self.new.data.is_empty()),
            ("reverse names of private addresses", is_private_reverse && new == "NXDOMAIN"),
            ("special-use", (is_special || is_private_reverse && is_covered) && new == "NXDOMAIN"),
            ("a built-in local zone hides", (is_special || is_private_reverse) && old == "NXDOMAIN"),
            ("a rule for all names", old == "198.19.0.1" || self.rtype == "AAAA" && was_empty),
            ("filtered by type", is_filtered && was_empty),
            (
                "even without a lease",
                self.name.starts_with("printer")
                    || new.starts_with("printer")
                    || self.name.ends_with("lan") && exists_now,
            ),
            ("$GENERATE", self.name.starts_with("ip-") || old.starts_with("ip-")),
            ("depend on the old machine", self.rtype == "MX" && !was_empty),
            ("the old machine's host name", is_covered || is_above),
            ("send no client data", self.old.data == self.new.data && !was_empty),
            ("clients get all addresses", self.rtype == "A" && !was_empty && self.old.data.is_subset(&self.new.data)),
            ("put the name into a zone", is_named(self.name) && matches!(self.rtype, "NS" | "SOA")),
            (
                "does not apply to routed domains",
                (was_empty || is_synthetic)
                    && (self.rtype == "AAAA" || self.name.starts_with(['x', 'y']))
                    && is_address
                    && !self.new.data.is_empty(),
            ),
            (
                "DNS64 applies to local names",
                was_empty && new.contains("64:") && matches!(self.new.ttl, Some(60 | 500 | 3600)),
            ),
            ("does not expand wildcards", (is_above || is_named(self.name)) && old == "NODATA" && new == "NXDOMAIN"),
            ("does not replace a private AAAA", is_synthetic && new == "NODATA"),
            ("ignored by address, not by name", is_synthetic && is_covered),
            ("does not make the names above it exist", is_above && old == "NODATA" && new == "NXDOMAIN"),
            (
                "into the well-known prefix",
                ["64:ff9b::a", "64:ff9b::7f"].iter().any(|it| old.starts_with(it)) && new == "NODATA",
            ),
            ("filtered by address", self.name.starts_with('x') && old == "NXDOMAIN"),
            ("are not translated", old == "10.8.8.8"),
        ]
        .iter()
        .any(|(part, applies)| *applies && reason.contains(part))
    }
}
