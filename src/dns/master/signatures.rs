//! Finds records of a signed zone that do not fit its signatures, because the file was edited after a program had signed it.
//! Clients that validate get no answers about them (RFC 4035 §5).
//!
//! The signatures and the chain of NSEC or NSEC3 records are looked at for every name, which takes about as long as reading the
//! file. Only the cryptography is slow: of a zone with more than [`MAX_VERIFIED`] signatures, a part of them is verified.

use std::collections::HashSet;

use data_encoding::BASE32HEX_NOPAD;

use crate::validation::{MAX_ITERATIONS, PublicKey, Signature};
use crate::zone::{
    Name, NameEntry, RecordType, Rrset, Zone, hides_names_below, is_wire_at_or_below, is_wire_occluded, nsec3_hash,
    type_bitmap, wire_name_len,
};

/// The most signatures that are verified. That takes a core about a second.
const MAX_VERIFIED: usize = 20_000;
/// The most names that are reported. If the keys are wrong, nothing fits.
const MAX_FOUND: usize = 20;

/// An RRset that does not fit.
pub(super) struct Unfit {
    pub(super) owner: Name,
    pub(super) rtype: RecordType,
    pub(super) message: String,
}

/// The problem with an RRset of a name.
type Problem = (RecordType, &'static str);

/// The names of a signed zone with RRsets that do not fit.
pub(super) fn of_zone(zone: &Zone) -> Vec<Unfit> {
    if !zone.is_signed() {
        return Vec::new();
    }
    let keys = KeySet::of(zone);
    if keys.0.is_empty() {
        return vec![unfit(zone.apex(), (RecordType::SOA, "is signed, but the zone has no DNSKEY record"))];
    }
    let names = authoritative(zone);
    let signatures =
        names.iter().filter_map(|entry| entry.get(RecordType::RRSIG)).map(|rrset| rrset.count()).sum::<usize>();
    let step = 1 + signatures / MAX_VERIFIED;
    let hashes = Hashes::of(zone, &names);
    let next = names.iter().skip(1).chain(names.first());
    let problem = |(number, (entry, next)): (usize, (&NameEntry<'_>, &NameEntry<'_>))| {
        let problem = keys.problem(zone, *entry, number.is_multiple_of(step)).or_else(|| match &hashes {
            Some(hashes) => hashes.problem(zone, *entry),
            None if zone.has_nsec() => nsec_problem(zone, *entry, next.owner()),
            None => None,
        });
        problem.map(|problem| unfit(*entry, problem))
    };
    names.iter().zip(next).enumerate().filter_map(problem).take(MAX_FOUND).collect()
}

/// Whether the signatures of a zone that fitted before still fit after changes at these owners alone.
pub(super) fn still_fit(before: &Zone, zone: &Zone, owners: &[Name]) -> bool {
    if !before.is_signed() && !zone.is_signed() {
        return true;
    }
    let keys = KeySet::of(zone);
    let types = |zone: &Zone, owner: &Name| -> Vec<RecordType> {
        zone.get(owner.as_wire()).iter().flat_map(|entry| entry.rrsets()).map(|rrset| rrset.rtype).collect()
    };
    let fits = |owner: &Name| {
        let entry = zone.get(owner.as_wire()).filter(|entry| is_visible(zone, *entry));
        // Other types need another chain, and other keys other signatures everywhere.
        types(before, owner) == types(zone, owner)
            && entry.is_none_or(|entry| keys.problem(zone, entry, true).is_none())
    };
    let dnskeys = |zone: &Zone| zone.apex().get(RecordType::DNSKEY).map(|rrset| rrset.as_wire().to_vec());
    dnskeys(before) == dnskeys(zone) && owners.iter().all(fits)
}

fn unfit(entry: NameEntry<'_>, (rtype, what): Problem) -> Unfit {
    let owner = entry.name();
    let message = format!(
        "{rtype} at {owner} {what}, so clients that validate get no answer: sign the zone again after each change, or let the \
         cluster sign it (`grapevine dnssec sign`)"
    );
    Unfit { owner, rtype, message }
}

/// The names that the zone answers for, in canonical order, and the hashed ones.
fn authoritative(zone: &Zone) -> Vec<NameEntry<'_>> {
    let (mut cut, mut names) = (None::<&[u8]>, zone.sorted());
    names.retain(|entry| {
        let owner = entry.owner();
        if entry.rrsets().next().is_none() || entry.get(RecordType::NSEC3).is_some() {
            return entry.rrsets().next().is_some();
        }
        let is_occluded = cut.is_some_and(|cut| owner.len() > cut.len() && is_wire_at_or_below(owner, cut));
        if !is_occluded {
            cut = hides_names_below(zone, *entry).then_some(owner);
        }
        !is_occluded
    });
    names
}

fn is_visible(zone: &Zone, entry: NameEntry<'_>) -> bool {
    entry.get(RecordType::NSEC3).is_some() || !is_wire_occluded(zone, entry.owner())
}

/// The public keys of a zone.
struct KeySet(Vec<PublicKey>);

impl KeySet {
    fn of(zone: &Zone) -> KeySet {
        let dnskeys = zone.apex().get(RecordType::DNSKEY);
        KeySet(dnskeys.iter().flat_map(|rrset| rrset.rdatas()).filter_map(PublicKey::read).collect())
    }

    /// The first RRset of a name that has no signature, or none that fits.
    fn problem(&self, zone: &Zone, entry: NameEntry<'_>, verifies: bool) -> Option<Problem> {
        let is_cut = zone.is_cut(entry);
        let needs_signature = |rrset: &Rrset<'_>| match rrset.rtype {
            RecordType::RRSIG => false,
            RecordType::DS | RecordType::NSEC | RecordType::NSEC3 => true,
            _ => !is_cut,
        };
        entry.rrsets().filter(needs_signature).find_map(|rrset| {
            let mut signatures = entry.signatures(rrset.rtype).peekable();
            if signatures.peek().is_none() {
                return Some((rrset.rtype, "has no signature"));
            }
            let fits = !verifies || signatures.any(|rrsig| self.made(entry, rrset, rrsig).unwrap_or_default());
            (!fits).then_some((rrset.rtype, "was changed after the zone was signed"))
        })
    }

    /// Whether one of the keys made this signature of an RRset.
    fn made(&self, entry: NameEntry<'_>, rrset: Rrset<'_>, rrsig: &[u8]) -> Option<bool> {
        let signature = Signature::read(rrsig)?;
        let (message, value) = signature.message_and_value(entry.owner(), rrset);
        let mut keys = self.0.iter().filter(|key| key.id() == signature.key_id());
        Some(keys.any(|key| !key.is_supported() || key.verifies(&message, value)))
    }
}

/// The types of a name that its record in the chain has to list.
fn listed_types(zone: &Zone, entry: NameEntry<'_>) -> Vec<u8> {
    let is_cut = zone.is_cut(entry);
    // The parent zone knows only the delegation itself (RFC 4035 §2.3).
    let of_parent = [RecordType::NS, RecordType::DS, RecordType::RRSIG, RecordType::NSEC];
    type_bitmap(entry.rrsets().map(|rrset| rrset.rtype).filter(|rtype| !is_cut || of_parent.contains(rtype)))
}

fn nsec_problem(zone: &Zone, entry: NameEntry<'_>, next: &[u8]) -> Option<Problem> {
    let Some(nsec) = entry.get(RecordType::NSEC).and_then(|rrset| rrset.rdatas().next()) else {
        let rtype = entry.rrsets().next()?.rtype;
        return Some((rtype, "was added after the zone was signed, without an NSEC record"));
    };
    let (name, types) = nsec.split_at(wire_name_len(nsec).ok()?);
    if types != listed_types(zone, entry) {
        return Some((RecordType::NSEC, "lists other types than the name has"));
    }
    (!name.eq_ignore_ascii_case(next)).then_some((RecordType::NSEC, "names another next name than the zone has"))
}

/// The NSEC3 chain of a zone.
struct Hashes<'z> {
    param: &'z [u8],
    /// Whether insecure delegations may be missing in it (RFC 5155 §6).
    has_opt_out: bool,
    /// The hashed owners that names of the zone have.
    used: HashSet<Vec<u8>>,
}

impl<'z> Hashes<'z> {
    fn of(zone: &'z Zone, names: &[NameEntry<'_>]) -> Option<Hashes<'z>> {
        let param = zone.nsec3_param().filter(|_| zone.has_nsec3())?;
        let iterations = u16::from_be_bytes([*param.get(2)?, *param.get(3)?]);
        let chain = || names.iter().filter_map(|entry| entry.get(RecordType::NSEC3)).flat_map(|rrset| rrset.rdatas());
        let has_opt_out = chain().any(|rdata| rdata.get(1).is_some_and(|flags| flags & 1 != 0));
        let mut hashes = Hashes { param, has_opt_out, used: HashSet::new() };
        if iterations > MAX_ITERATIONS {
            return None;
        }
        let origin = zone.origin().as_wire();
        let mut seen = HashSet::<&[u8]>::new();
        for entry in names.iter().filter(|entry| entry.get(RecordType::NSEC3).is_none()) {
            // Names without data above others are in the chain, too.
            let mut name = entry.owner();
            while name.len() >= origin.len() && seen.insert(name) {
                hashes.used.insert(hashes.place(zone, name)?);
                name = name.get(1 + usize::from(name[0])..).unwrap_or_default();
            }
        }
        Some(hashes)
    }

    /// The hashed owner of a name.
    fn place(&self, zone: &Zone, name: &[u8]) -> Option<Vec<u8>> {
        let &[_, _, i0, i1, salt_len, ref salt @ ..] = self.param else { return None };
        let hash = nsec3_hash(name, u16::from_be_bytes([i0, i1]), salt.get(..salt_len.into())?);
        let label = BASE32HEX_NOPAD.encode(&hash).to_ascii_lowercase();
        Some([&[label.len() as u8], label.as_bytes(), zone.origin().as_wire()].concat())
    }

    fn problem(&self, zone: &Zone, entry: NameEntry<'_>) -> Option<Problem> {
        if entry.get(RecordType::NSEC3).is_some() {
            let is_used = self.used.contains(entry.owner());
            return (!is_used)
                .then_some((RecordType::NSEC3, "is for a name that was removed after the zone was signed"));
        }
        let place = self.place(zone, entry.owner())?;
        let nsec3 = zone.get(&place).and_then(|hashed| hashed.get(RecordType::NSEC3)?.rdatas().next());
        let rtype = entry.rrsets().next()?.rtype;
        let Some(nsec3) = nsec3 else {
            let may_be_missing = self.has_opt_out && zone.is_cut(entry) && entry.get(RecordType::DS).is_none();
            return (!may_be_missing)
                .then_some((rtype, "was added after the zone was signed, without an NSEC3 record"));
        };
        // Algorithm, flags, iterations, salt, next hash.
        let salt_end = 5 + usize::from(*nsec3.get(4)?);
        let types = nsec3.get(salt_end + 1 + usize::from(*nsec3.get(salt_end)?)..)?;
        (types != listed_types(zone, entry)).then_some((rtype, "is at a name whose NSEC3 record lists other types"))
    }
}

#[cfg(test)]
mod tests {
    use crate::master::{Level, ZoneFile};
    use crate::zone::Name;

    /// A zone as `dnssec-signzone` signs it with its ways to deny names.
    const SIGNED: [&str; 3] = [
        include_str!("../../../tests/data/signed/nsec.zone"),
        include_str!("../../../tests/data/signed/nsec3.zone"),
        include_str!("../../../tests/data/signed/opt-out.zone"),
    ];

    fn warnings(text: &str) -> Vec<String> {
        let origin: Name = "example.".parse().expect("a name");
        let file = ZoneFile::parse("z", text.as_bytes(), &origin, &mut |_| Err(String::new())).expect("a zone");
        assert!(file.warnings().iter().all(|found| found.level == Level::Warning), "it is served anyway");
        file.warnings().iter().map(|found| found.message.clone()).collect()
    }

    #[test]
    fn records_that_were_changed_after_signing_are_named() {
        for signed in SIGNED {
            assert_eq!(warnings(signed), Vec::<String>::new());
            let without = |start: &str| -> String {
                signed.lines().filter(|line| !line.starts_with(start)).map(|line| format!("{line}\n")).collect()
            };
            for (changed, expected) in [
                (signed.replace("192.0.2.80", "192.0.2.81"), "A at www.example. was changed after the zone was signed"),
                (format!("{signed}new.example. 60 IN A 192.0.2.9\n"), "A at new.example. has no signature"),
                (format!("{signed}www.example. 60 IN TXT x\n"), "TXT at www.example. has no signature"),
                (without("www.example."), "NSEC"),
            ] {
                let found = warnings(&changed);
                let is_named = |found: &String| found.contains(expected) && found.contains("sign the zone again");
                assert!(found.iter().any(is_named), "{expected}: {found:?}");
            }
            let unkeyed: Vec<&str> = signed.lines().filter(|line| !line.contains("IN DNSKEY")).collect();
            assert!(warnings(&format!("{}\n", unkeyed.join("\n")))[0].contains("no DNSKEY record"));
        }
        // With opt-out, a delegation without DS needs nothing.
        let found = SIGNED.map(|signed| warnings(&format!("{signed}cut2.example. 60 IN NS ns.example.net.\n")).len());
        assert_eq!(found.map(|count| count > 0), [true, true, false]);
    }
}
