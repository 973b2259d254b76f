//! Checks a zone as a whole. If two of `named-checkzone`, `nsd-checkzone` and Knot's zone check refuse something, it is
//! an error; if only one of them refuses or reports it, it is a warning. Data that a secondary refuses on transfer is an error.

use std::collections::HashMap;
use std::net::Ipv4Addr;

use super::diagnostic::has_no_break_space;
use super::entry::EntryKind;
use super::occlusion::occluded_records;
use super::parser::{Parser, ReadState};
use super::signatures::{self, Unfit};
use super::splice::RecordLine;
use super::{Diagnostic, Level};
use crate::zone::rdata::{Field, fields, may_spell_differently, strings};
use crate::zone::{
    ADDRESS_TYPES, CheckFlaw, Name, NameEntry, Rdata, Record, RecordType, Rrset, Zone, coexistence, lua_warning,
    receivable,
};

/// A problem with an RRset or one of its records.
struct Finding {
    owner: Name,
    rtype: RecordType,
    rdata: Option<Rdata>,
    level: Level,
    message: String,
    /// Advice for a name that may lack its final dot. Otherwise empty.
    dot: String,
    /// Whether the record can have no effect.
    is_void: bool,
}

/// A likely mistake in a record that an edit has added.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordWarning {
    /// The mistake and its remedy.
    pub text: String,
    /// Whether the record can have no effect.
    pub is_void: bool,
}

/// Checks the zone and adds the findings to the diagnostics.
pub(super) fn check(parser: &mut Parser<'_>, zone: &Zone) {
    // After errors some records are missing. Reporting the consequences would not help.
    let complete = parser.errors == 0;
    if let Some(other) = parser.other_apex.take().filter(|_| complete && parser.soa.is_none()) {
        let message = format!("the file is of the zone {other}, not of {}", parser.origin);
        return report_at_start(parser, Level::Error, message);
    }
    let is_overlay = parser.view.is_some();
    if complete && !is_overlay && parser.soa.is_none() {
        let empty = if zone.record_count() <= 1 { "there are no records in the file: " } else { "" };
        let message = format!("{empty}the zone has no SOA; one is needed at its apex {}", parser.origin);
        report_at_start(parser, Level::Error, message);
    }
    if complete && (!is_overlay || parser.soa.is_some()) && zone.apex().get(RecordType::NS).is_none() {
        let message = format!("the zone has no NS at its apex {}", parser.origin);
        report_at_start(parser, Level::Error, message);
    }
    let found = Checks { is_overlay, ..Checks::new(zone) }.all(complete);
    if !found.is_empty() {
        locate(parser, found);
    }
}

/// Beginnings of texts that mail servers read as one (RFC 7208 §4.5, RFC 6376 §3.6.1, RFC 7489 §6.3, RFC 8461 §3.1,
/// RFC 8460 §3).
const TAGGED: [&[u8]; 6] = [b"v=spf1", b"v=dkim1", b"v=dmarc1", b"v=stsv1", b"v=tlsrptv1", b"v=bimi1"];

/// Whether a text was probably longer: a semicolon follows these beginnings, and without quotes it begins a comment.
pub(super) fn ends_in_comment(rdata: &[u8]) -> bool {
    let [length, text @ ..] = rdata else { return false };
    let is_tag = |tag: &&[u8]| **tag != *TAGGED[0] && text.eq_ignore_ascii_case(tag);
    usize::from(*length) == text.len() && TAGGED.iter().any(is_tag)
}

/// The most warnings about one edit.
const MAX_WARNINGS: usize = 20;

/// Warnings about likely mistakes in the records that an edit has added, each with the text that a check of the zone's file
/// has for it.
pub fn record_warnings(zone: &Zone, added: &[&Record]) -> Vec<RecordWarning> {
    let mut checks = Checks::new(zone);
    let mut owners: Vec<&Name> = added.iter().map(|record| &record.owner).collect();
    owners.sort();
    owners.dedup();
    owners.into_iter().filter_map(|owner| zone.get(owner.as_wire())).for_each(|node| checks.types_of(node, true));
    let is_new = |finding: &Finding| {
        let is_its = |record: &&Record| record.owner == finding.owner && record.rtype == finding.rtype;
        let mut records = added.iter().copied().filter(is_its);
        records.any(|record| finding.rdata.as_ref().is_none_or(|rdata| *rdata == record.rdata))
    };
    let (void, others): (Vec<_>, _) = checks.found.into_iter().filter(is_new).partition(|finding| finding.is_void);
    let warning = |finding: Finding| RecordWarning { text: finding.message + &finding.dot, is_void: finding.is_void };
    let occluded = occluded_records(zone, added).map(|text| RecordWarning { text, is_void: true });
    occluded.chain(void.into_iter().chain(others).map(warning)).take(MAX_WARNINGS).collect()
}

/// The same for all records of a new zone.
pub fn zone_warnings(zone: &Zone) -> Vec<String> {
    let unqualified = zone.is_overlay().then(|| zone.without_view());
    let checks = Checks { is_overlay: zone.is_overlay(), ..Checks::new(unqualified.as_ref().unwrap_or(zone)) };
    let found = checks.all(true).into_iter();
    found.map(|finding| finding.message + &finding.dot).take(MAX_WARNINGS).collect()
}

/// The records of a signed zone that clients take for forged, because they do not fit its signatures.
pub fn signature_warnings(zone: &Zone) -> Vec<String> {
    signatures::of_zone(zone).into_iter().map(|unfit| unfit.message).collect()
}

/// Whether a zone without findings still has none after changes at these owners alone.
pub(super) fn is_still_sound(before: &Zone, zone: &Zone, owners: &[Name]) -> bool {
    let has = |node: Option<NameEntry<'_>>, rtype| node.is_some_and(|node| node.get(rtype).is_some());
    let has_address = |node| ADDRESS_TYPES.into_iter().any(|rtype| has(node, rtype));
    // The checks of other names depend on these types alone. Having addresses is never a problem.
    let leaves_others_alone = |owner: &Name| {
        let (old, new) = (before.get(owner.as_wire()), zone.get(owner.as_wire()));
        let is_kept = |rtype| has(old, rtype) == has(new, rtype);
        [RecordType::CNAME, RecordType::NS, RecordType::DNAME].into_iter().all(is_kept)
            && (has_address(new) || !has_address(old))
    };
    let found = if owners.iter().all(leaves_others_alone) {
        let mut checks = Checks::new(zone);
        for node in owners.iter().filter_map(|owner| zone.get(owner.as_wire())) {
            checks.types_of(node, true);
            checks.below_dname(node);
        }
        // Any change can outdate a ZONEMD record.
        zone.apex().get(RecordType::ZONEMD).into_iter().for_each(|digests| checks.zone_digest(zone.apex(), digests));
        checks.found
    } else {
        Checks::new(zone).all(true)
    };
    found.is_empty() && zone.apex().get(RecordType::NS).is_some() && signatures::still_fit(before, zone, owners)
}

fn report_at_start(parser: &mut Parser<'_>, level: Level, message: String) {
    let source = &parser.sources[0];
    let diagnostic = Diagnostic::new(&source.path, &source.text, (0, 1), 0, level, message);
    parser.keep(diagnostic);
}

struct Checks<'a> {
    zone: &'a Zone,
    /// Whether the zone has only a view's records, so that their targets may be in the base.
    is_overlay: bool,
    found: Vec<Finding>,
}

/// The suitability of a name that a record refers to.
#[derive(PartialEq, Eq)]
enum TargetStatus {
    Fine,
    Cname,
    NoAddress,
    NoGlue,
    BelowDname,
    /// It has an address only because a wildcard has one.
    OfWildcard,
}

impl Checks<'_> {
    fn new(zone: &Zone) -> Checks<'_> {
        Checks { zone, is_overlay: false, found: Vec::new() }
    }

    fn all(mut self, complete: bool) -> Vec<Finding> {
        let zone = self.zone;
        if complete {
            self.soa();
        }
        zone.iter().for_each(|node| self.types_of(node, complete));
        if zone.has_cuts() && zone.iter().any(|node| node.get(RecordType::DNAME).is_some()) {
            zone.iter().for_each(|node| self.below_dname(node));
        }
        if complete {
            for Unfit { owner, rtype, message } in signatures::of_zone(zone) {
                self.warn(owner, rtype, None, message);
            }
        }
        self.found
    }

    /// Adds a problem, and returns it.
    fn find(
        &mut self,
        owner: Name,
        rtype: RecordType,
        rdata: Option<&[u8]>,
        level: Level,
        message: String,
    ) -> &mut Finding {
        let rdata = rdata.map(Rdata::new);
        self.found.push_mut(Finding { owner, rtype, rdata, level, message, dot: String::new(), is_void: false })
    }

    fn warn(
        &mut self,
        owner: Name,
        rtype: RecordType,
        rdata: Option<&[u8]>,
        message: impl Into<String>,
    ) -> &mut Finding {
        self.find(owner, rtype, rdata, Level::Warning, message.into())
    }

    /// Checks the RRsets of a name. In an incomplete zone, only conflicts between records are reported.
    fn types_of(&mut self, node: NameEntry<'_>, complete: bool) {
        if complete {
            self.letters(node);
            self.owner(node);
        }
        for rrset in node.rrsets() {
            if complete {
                self.letters_in_names(node, rrset);
            }
            if matches!(rrset.rtype, RecordType::CNAME | RecordType::DNAME) {
                self.singleton(node, rrset);
            }
            if rrset.rtype == RecordType::CNAME {
                self.cname_beside_others(node);
            }
            if complete {
                self.rules_of_type(node, rrset);
            }
        }
    }

    fn rules_of_type(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        self.receivable(node, rrset);
        match rrset.rtype {
            RecordType::CNAME => self.alias(node, rrset),
            RecordType::TXT | RecordType::SPF => self.texts(node, rrset),
            RecordType::CAA => self.authorizations(node, rrset),
            RecordType::DNAME => {
                self.references(node, rrset);
                self.delegated_dname(node);
            }
            RecordType::SVCB | RecordType::HTTPS | RecordType::NAPTR => self.references(node, rrset),
            RecordType::DS => self.own_ds(node),
            RecordType::NS => self.targets(node, rrset, 0),
            RecordType::MX => self.targets(node, rrset, 2),
            RecordType::PTR if self.is_reverse() => self.reverse_target(node, rrset),
            RecordType::PTR | RecordType::AFSDB | RecordType::KX => self.references(node, rrset),
            RecordType::SRV => self.targets(node, rrset, 6),
            RecordType::ALIAS => {
                self.address_alias(node);
                self.alias(node, rrset);
            }
            RecordType::CHECK => {
                for flaw in node.check_flaws() {
                    // Otherwise the addresses can follow.
                    let is_void = !matches!(flaw, CheckFlaw::NoAddresses(_)) || node.get(RecordType::CNAME).is_some();
                    self.warn(node.name(), rrset.rtype, None, flaw.to_string()).is_void = is_void;
                }
            }
            RecordType::HIDE if !self.is_overlay => {
                let message = format!("HIDE at {} has no effect outside a view", node.name());
                self.warn(node.name(), rrset.rtype, None, message).is_void = true;
            }
            RecordType::ZONEMD => self.zone_digest(node, rrset),
            RecordType::LUA => self.warn(node.name(), rrset.rtype, None, lua_warning(&node.name())).is_void = true,
            _ => {}
        }
    }

    /// A digest is valid only for the serial in it (RFC 8976 §4). The nodes compute most of them again.
    fn zone_digest(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        let (zone, serial) = (self.zone, self.zone.soa().serial);
        let is_usable = |rdata: &[u8]| rdata.starts_with(&serial.to_be_bytes()) || zone.can_compute_digest(rdata);
        if node.name() == *zone.origin() && !rrset.rdatas().any(is_usable) {
            let message = format!(
                "the ZONEMD record is not for serial {serial}, and the nodes cannot compute it, so the zone has no valid digest; \
                 compute it again, or remove it"
            );
            self.warn(node.name(), rrset.rtype, None, message).is_void = true;
        }
    }

    /// An alias leads to another name, and it is the only one.
    fn address_alias(&mut self, node: NameEntry<'_>) {
        let (owner, rtype) = (node.name(), RecordType::ALIAS);
        let count = node.get(rtype).map_or(0, Rrset::count);
        let message = match node.alias() {
            Some(alias) if alias.target == owner => "the alias leads to itself, so it has no address".to_owned(),
            Some(alias) if count > 1 => format!("there are {count} aliases, and only {} counts", alias.target),
            Some(_) if self.zone.is_signed() && node.addresses().is_empty() => format!(
                "address queries for {owner} fail, because an alias is not resolved in a pre-signed zone; add its \
                 addresses before signing"
            ),
            _ => return,
        };
        self.warn(owner, rtype, None, message).is_void = true;
    }

    /// One CNAME or DNAME a name (RFC 1034 §3.6.2, RFC 6672 §2.4).
    fn singleton(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        let owner = node.name();
        if let Some(message) = coexistence::too_many(&owner, rrset.rtype, rrset.count()) {
            self.find(owner, rrset.rtype, None, Level::Error, message);
        }
    }

    /// A CNAME stands alone (RFC 1034 §3.6.2, RFC 2181 §10.1).
    fn cname_beside_others(&mut self, node: NameEntry<'_>) {
        let (owner, types) = (node.name(), node.rrsets().map(|rrset| rrset.rtype));
        if let Some(message) = coexistence::beside_cname(&owner, types) {
            self.find(owner, RecordType::CNAME, None, Level::Error, message);
        }
    }

    /// The DS records of a zone are in its parent zone (RFC 4035 §2.4).
    fn own_ds(&mut self, node: NameEntry<'_>) {
        let owner = node.name();
        if owner == *self.zone.origin() {
            let message = format!(
                "the DS records of {owner} belong into its parent zone, and clients do not look for them here: give them to your \
                 registrar, or to those who run that zone; for a zone below {owner}, begin the line with its name"
            );
            self.warn(owner, RecordType::DS, None, message).is_void = true;
        }
    }

    fn delegated_dname(&mut self, node: NameEntry<'_>) {
        let owner = node.name();
        if owner != *self.zone.origin() && node.get(RecordType::NS).is_some() {
            let message = coexistence::delegated_dname(&owner);
            self.find(owner, RecordType::DNAME, None, Level::Fault, message);
        }
    }

    /// Nothing exists below a DNAME (RFC 6672 §2.4) but hashed names, which are no names of the zone (RFC 5155 §7.2.8).
    fn below_dname(&mut self, node: NameEntry<'_>) {
        let Some(dname) = self.zone.dname_above(node.owner()).map(NameEntry::name) else { return };
        let hashed = node.get(RecordType::NSEC3).is_some();
        let of_hash = |rtype| hashed && matches!(rtype, RecordType::NSEC3 | RecordType::RRSIG);
        let owner = node.name();
        for rrset in node.rrsets().filter(|rrset| !of_hash(rrset.rtype)) {
            let message = coexistence::below_dname(&owner, &dname);
            self.find(owner.clone(), rrset.rtype, None, Level::Error, message);
        }
    }

    /// The targets of NS, MX and SRV must be names with addresses, not aliases (RFC 2181 §10.3, RFC 2782).
    fn targets(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>, name_at: usize) {
        let (owner, rtype) = (node.name(), rrset.rtype);
        if rtype == RecordType::NS && owner.is_wildcard() {
            let message = "a wildcard has NS records, which delegate nothing; BIND secondaries refuse the whole zone";
            self.warn(owner.clone(), rtype, None, message);
        }
        // If no name server of the apex has an address, nobody finds the zone. Elsewhere other targets may still work.
        let is_apex_ns = rtype == RecordType::NS && owner == *self.zone.origin();
        let level = if is_apex_ns { Level::Fault } else { Level::Warning };
        for rdata in rrset.rdatas() {
            let target = Name::from_valid_wire(&rdata[name_at..]);
            if let Some(address) = self.address_for_a_name(&target) {
                let message = format!(
                    "the target of {rtype} at {owner} is the address {address}: write the name of a host that has it"
                );
                let level = if target.is_at_or_below(self.zone.origin()) { level } else { Level::Warning };
                self.find(owner.clone(), rtype, Some(rdata), level, message);
                continue;
            }
            let (level, what) = match self.target(&target) {
                TargetStatus::Fine => continue,
                TargetStatus::Cname => (level, "is an alias (CNAME); name the host itself"),
                TargetStatus::NoAddress => (level, "has no A or AAAA in this zone"),
                TargetStatus::BelowDname => (level, "lies below a DNAME, so it cannot exist"),
                // Only a name that looks whole, such as mail.example.net, is probably meant as another.
                TargetStatus::OfWildcard if target.label_count() < self.zone.origin().label_count() + 3 => continue,
                TargetStatus::OfWildcard => (Level::Warning, "has only the address of a wildcard"),
                TargetStatus::NoGlue if rtype != RecordType::NS => continue,
                TargetStatus::NoGlue => (Level::Warning, "needs glue: an A or AAAA record in this zone"),
            };
            let dot = self.missing_dot(&target);
            let message = format!("{target}, the target of {rtype} at {owner}, {what}");
            self.find(owner.clone(), rtype, Some(rdata), level, message).dot = dot;
        }
    }

    fn is_reverse(&self) -> bool {
        self.zone.origin().labels().last() == Some(b"arpa")
    }

    /// Names in other records. They may be meant for later, unless they look whole and lack their final dot.
    fn references(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        for rdata in rrset.rdatas() {
            let Some(target) = names_in(rrset.rtype, rdata).next() else { continue };
            let dot = self.dot_of_missing(&target);
            if !dot.is_empty() {
                let (owner, rtype) = (node.name(), rrset.rtype);
                let message = format!("{target}, the target of {rtype} at {owner}, does not exist in this zone");
                self.warn(owner, rtype, Some(rdata), message).dot = dot;
            }
        }
    }

    /// Advice if a name is in the zone only because its final dot is missing. Otherwise empty.
    fn dot_of_missing(&self, target: &Name) -> String {
        let origin = self.zone.origin();
        let below = target.label_count().saturating_sub(origin.label_count());
        // Services have names such as _http._tcp, which are no domains.
        let is_service = below > 0 && target.labels().nth(below - 1).is_some_and(|label| label.starts_with(b"_"));
        let is_missing = target.is_at_or_below(origin)
            && self.zone.get(target.as_wire()).is_none()
            && self.target(target) == TargetStatus::NoAddress;
        if is_missing && !is_service { self.missing_dot(target) } else { String::new() }
    }

    /// The names in the SOA record.
    fn soa(&mut self) {
        let (origin, soa) = (self.zone.origin().clone(), self.zone.soa());
        let (mname, rname) = (Name::from_valid_wire(soa.mname.as_wire()), Name::from_valid_wire(soa.rname.as_wire()));
        let dot = self.dot_of_missing(&mname);
        if !dot.is_empty() {
            let message = format!("{mname}, the first name in the SOA record, does not exist in this zone");
            self.warn(origin.clone(), RecordType::SOA, None, message).dot = dot;
        }
        if let Some(first) = rname.labels().next().filter(|first| first.contains(&b'@')) {
            let written = String::from_utf8_lossy(first);
            let message = format!("the mailbox in the SOA record begins with {written}: write a dot instead of the @");
            self.warn(origin, RecordType::SOA, None, message);
        } else if rname.is_at_or_below(&origin) && self.missing_dot(&rname).ends_with(&format!("{origin}")) {
            let message = format!("{rname}, the mailbox in the SOA record, has the name of the zone twice");
            self.warn(origin, RecordType::SOA, None, message).dot = self.missing_dot(&rname);
        }
    }

    /// The name of a machine is in no reverse zone.
    fn reverse_target(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        let origin = self.zone.origin();
        for rdata in rrset.rdatas() {
            let target = Name::from_valid_wire(rdata);
            if target.is_at_or_below(origin) && self.zone.get(rdata).is_none() {
                let (owner, dot) = (node.name(), self.missing_dot(&target));
                let message = format!("{target}, the target of PTR at {owner}, is in this reverse zone");
                self.warn(owner, RecordType::PTR, Some(rdata), message).dot = dot;
            }
        }
    }

    /// A name that was probably meant otherwise: whole, but without its final dot, or as a comment.
    fn owner(&mut self, node: NameEntry<'_>) {
        let Some(rtype) = node.rrsets().next().map(|rrset| rrset.rtype) else { return };
        let (owner, origin) = (node.owner(), self.zone.origin().as_wire());
        let first = match owner.get(1) {
            Some(b'#') => Some("is the name of a record: comments begin with `;`"),
            Some(b'\x1b') => Some("begins with a terminal's colour code, which nobody sees: write the name again"),
            _ => None,
        };
        if let Some(what) = first {
            self.warn(node.name(), rtype, None, format!("{} {what}", node.name()));
        }
        let relative = &owner[..owner.len() - origin.len()];
        if relative.ends_with(b"\x01@") {
            let message = format!(
                "{} has a literal @ as a label; remove it, because @ means the zone only by itself",
                node.name()
            );
            self.warn(node.name(), rtype, None, message);
        }
        if rtype == RecordType::PTR
            && relative.len() > 7
            && let Some(address) = self.address_for_a_name(&node.name())
        {
            let [a, b, c, d] = address.octets();
            let message =
                format!("{} is no name of an address: that of {address} is {d}.{c}.{b}.{a}.in-addr.arpa.", node.name());
            self.warn(node.name(), rtype, None, message);
        }
        // The root has no name that could be repeated.
        if origin.len() > 1 && relative.ends_with(&origin[..origin.len() - 1]) {
            let whole = Name::from_valid_wire(&[relative, &[0]].concat());
            if whole.is_at_or_below(self.zone.origin()) {
                let message =
                    format!("{} has the name of the zone twice; if a final dot is missing, write {whole}", node.name());
                self.warn(node.name(), rtype, None, message);
            }
        }
    }

    /// An alias of a name that does not exist. Other targets without an address may have the type that is asked for.
    fn alias(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        for rdata in rrset.rdatas() {
            let Ok(target) = Name::from_wire(rdata) else { continue };
            if rrset.rtype == RecordType::CNAME && target == node.name() {
                let message = format!("the CNAME record of {target} leads to itself, so it never resolves");
                self.warn(target, rrset.rtype, Some(rdata), message).is_void = true;
            } else if self.target(&target) == TargetStatus::NoAddress && self.zone.get(target.as_wire()).is_none() {
                let (owner, dot) = (node.name(), self.missing_dot(&target));
                let message =
                    format!("{target}, the target of {} at {owner}, does not exist in this zone", rrset.rtype);
                self.warn(owner, rrset.rtype, Some(rdata), message).dot = dot;
            }
        }
    }

    /// The address that a user wrote instead of a name, with or without a final dot.
    fn address_for_a_name(&self, target: &Name) -> Option<Ipv4Addr> {
        let (written, origin) = (target.to_string(), format!(".{}", self.zone.origin()));
        written.strip_suffix(&origin).or(written.strip_suffix('.'))?.parse().ok()
    }

    /// A hint for a target in the zone that probably lacks its final dot.
    fn missing_dot(&self, target: &Name) -> String {
        let (written, origin) = (target.to_string(), format!(".{}", self.zone.origin()));
        let written = written.strip_suffix(&origin).filter(|written| written.contains('.'));
        if let Some((_, url)) = written.and_then(|written| written.split_once("://")) {
            let host = url.split(['/', ':']).next().unwrap_or_default();
            return format!("; this is a URL: write only {host}.");
        }
        if let Some(meant) = written.and_then(|written| written.strip_suffix(".\\@")) {
            return format!("; @ means the zone only by itself, so write {meant}");
        }
        if written.is_some_and(|written| written.parse::<Ipv4Addr>().is_ok()) {
            return "; this is an address, where a name belongs".to_owned();
        }
        written.map_or_else(String::new, |written| format!("; if a final dot is missing, write {written}."))
    }

    /// A CAA value that names no CA forbids all certificates (RFC 8659 §4.2).
    fn authorizations(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        fn value(rdata: &[u8]) -> Option<&[u8]> {
            rdata.get(2 + usize::from(*rdata.get(1)?)..)
        }
        for rdata in rrset.rdatas().filter(|rdata| value(rdata).is_some_and(has_typographic_quote)) {
            let message = "the value begins with a typographic quote, which becomes a part of it; use straight quotes";
            self.warn(node.name(), rrset.rtype, Some(rdata), message);
        }
    }

    /// Texts that programs read as one, but that were written without quotes: receivers join the words without blanks.
    fn texts(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        for rdata in rrset.rdatas() {
            let first = rdata.get(1..=usize::from(rdata[0])).unwrap_or_default();
            // Every part but the last of a long text is full, and a tag never ends one.
            let is_cut = || {
                first.len() < 64
                    && rdata.len() > first.len() + 1
                    && TAGGED.iter().any(|tag| first.to_ascii_lowercase().starts_with(tag))
            };
            let message = if has_typographic_quote(first) {
                "the text begins with a typographic quote, which becomes a part of it, and blanks divide it; use \
                 straight quotes"
            } else if has_no_break_space(rdata) {
                "the text has a no-break space, as in text from a web page: replace it by an ordinary one"
            } else if strings(rdata).skip(1).any(|string| matches!(string, b"#" | b"//")) {
                "the text has a comment in it: comments begin with `;`"
            } else if ends_in_comment(rdata) {
                // Without quotes, a semicolon begins a comment.
                "the text ends at the semicolon, which begins a comment; put the whole text in quotes"
            } else if is_cut() && !first.ends_with(b" ") && !first.ends_with(b";") {
                let what = String::from_utf8_lossy(first);
                &format!(
                    "the text falls into several strings, which are joined without blanks after {what:?}; put the whole text in \
                     quotes"
                )
            } else {
                continue;
            };
            self.warn(node.name(), rrset.rtype, Some(rdata), message);
        }
    }

    /// Letters outside ASCII in a name that a record refers to.
    fn letters_in_names(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        if !may_spell_differently(rrset.rtype) || rrset.rdatas().all(<[u8]>::is_ascii) {
            return;
        }
        for rdata in rrset.rdatas().filter(|rdata| !rdata.is_ascii()) {
            for name in names_in(rrset.rtype, rdata).filter(|name| !name.as_wire().is_ascii()) {
                if let Ok(Some(encoded)) = encoded(&name) {
                    let (owner, rtype) = (node.name(), rrset.rtype);
                    let message = format!(
                        "{name}, the target of {rtype} at {owner}, has letters outside ASCII, and its servers know it as \
                         {encoded}.; use that name instead"
                    );
                    self.warn(owner, rtype, Some(rdata), message);
                }
            }
        }
    }

    /// Letters outside ASCII in a name: clients ask for its encoded form (RFC 5891).
    fn letters(&mut self, node: NameEntry<'_>) {
        let Some(first) = node.rrsets().next().filter(|_| !node.owner().is_ascii()) else { return };
        let owner = node.name();
        let message = match encoded(&owner) {
            _ if has_no_break_space(node.owner()) => {
                format!("{owner} has a no-break space, as in text from a web page: write the name again")
            }
            Ok(Some(encoded)) => {
                format!("{owner} has letters outside ASCII, and clients ask for {encoded}.; use that name instead")
            }
            Ok(None) => return,
            Err(_) => format!(
                "{owner} has bytes that are no text in UTF-8, so hardly any client finds it; save the file as UTF-8, and use \
                 the name's ASCII form (xn--…)"
            ),
        };
        self.warn(owner, first.rtype, None, message);
    }

    fn target(&self, target: &Name) -> TargetStatus {
        let origin = self.zone.origin();
        if self.is_overlay || target.is_root() || !target.is_at_or_below(origin) {
            return TargetStatus::Fine;
        }
        let has = |name: &Name, rtype| self.zone.rrset(name, rtype).is_some();
        let addresses = |name: &Name| ADDRESS_TYPES.into_iter().any(|rtype| has(name, rtype));
        if addresses(target) {
            return TargetStatus::Fine;
        }
        let in_zone = |name: &Name| name.is_at_or_below(origin);
        let mut upwards = std::iter::successors(Some(target.clone()), Name::parent).take_while(in_zone);
        if upwards.any(|name| name != *origin && has(&name, RecordType::NS)) {
            return TargetStatus::NoGlue;
        }
        if has(target, RecordType::CNAME) {
            return TargetStatus::Cname;
        }
        if self.zone.dname_above(target.as_wire()).is_some() {
            return TargetStatus::BelowDname;
        }
        // The wildcard of the nearest name that exists may provide the address (RFC 4592 §3.3.1).
        let mut above = std::iter::successors(target.parent(), Name::parent).take_while(in_zone);
        match above.find(|name| self.zone.get(name.as_wire()).is_some()).and_then(|name| name.child(b"*").ok()) {
            Some(star) if addresses(&star) => TargetStatus::OfWildcard,
            Some(star) if has(&star, RecordType::CNAME) => TargetStatus::Cname,
            _ => TargetStatus::NoAddress,
        }
    }

    /// Data that secondaries refuse. In its own form it is an error of the record, so this finds it as `\#` bytes.
    fn receivable(&mut self, node: NameEntry<'_>, rrset: Rrset<'_>) {
        for rdata in rrset.rdatas() {
            if let Some(message) = receivable::refusal(rrset.rtype, rdata) {
                let message = format!("{message}; some secondaries refuse a zone with it");
                self.find(node.name(), rrset.rtype, Some(rdata), Level::Fault, message);
            }
        }
        if let Some(message) = rrset.size_refusal(node.owner()) {
            self.find(node.name(), rrset.rtype, None, Level::Fault, message);
        }
    }
}

/// The names in the data of a record.
fn names_in(rtype: RecordType, rdata: &[u8]) -> impl Iterator<Item = Name> {
    let fields = fields(rtype, rdata).unwrap_or_default().into_iter();
    let names = fields.filter(|(field, _)| matches!(field, Field::Name | Field::CompressibleName));
    names.map(|(_, range)| Name::from_valid_wire(&rdata[range]))
}

/// The encoded form of a name with letters outside ASCII, if it has one.
fn encoded(name: &Name) -> Result<Option<String>, std::str::Utf8Error> {
    let labels: Vec<&str> = name.labels().map(std::str::from_utf8).collect::<Result<_, _>>()?;
    Ok(idna::domain_to_ascii(&labels.join(".")).ok())
}

/// Reports each finding at the first entry of its RRset.
fn locate(parser: &mut Parser<'_>, found: Vec<Finding>) {
    let mut open: HashMap<(Name, RecordType), Vec<Finding>> = HashMap::new();
    for finding in found {
        open.entry((finding.owner.clone(), finding.rtype)).or_default().push(finding);
    }
    for entry in &Parser::entries_of(&parser.sources, &parser.origin, false) {
        let mut here = |owner: &Name, rtype: RecordType, rdata: &Rdata| -> Vec<Finding> {
            let Some(findings) = open.get_mut(&(owner.clone(), rtype)) else { return Vec::new() };
            findings.extract_if(.., |finding| finding.rdata.as_ref().is_none_or(|wanted| wanted == rdata)).collect()
        };
        let (findings, owner_stated) = match &entry.kind {
            EntryKind::Record(record) => (here(&record.owner, record.rtype, &record.rdata), record.owner_stated),
            EntryKind::Generate(generate) => {
                let all = generate.records.iter();
                (all.flat_map(|record| here(&record.0, generate.rtype, &record.1)).collect(), true)
            }
            _ => continue,
        };
        for finding in findings {
            let text = std::sync::Arc::clone(&parser.sources[entry.source as usize].text);
            let line = RecordLine::of(&text, entry.range(), owner_stated);
            let at = line.as_ref().map_or(entry.start as usize, |line| line.rtype.at);
            let has_dot = line.is_some_and(|line| line.rdata.last().is_some_and(|last| last.text.ends_with(b".")));
            let message = finding.message + if has_dot { "" } else { &finding.dot };
            let (origin, owner) = (parser.origin.clone(), super::parser::StatedOwner::None);
            let place = ReadState { source: entry.source, text, origin, owner };
            parser.report(&place, (entry.start as usize, entry.line), at, finding.level, message);
        }
    }
}

fn has_typographic_quote(text: &[u8]) -> bool {
    ["\u{201c}", "\u{201d}", "\u{201e}"].iter().any(|quote| text.starts_with(quote.as_bytes()))
}

#[cfg(test)]
mod tests;
