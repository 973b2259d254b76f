//! Writes a new master file for a zone without one: aligned, readable, in canonical order.

use std::collections::HashMap;
use std::fmt::Write;

use super::name_text::{name_text, write_name};
use super::{Marker, PRIVATE_LINE, rdata, view_comment};
use crate::zone::{NameEntry, RecordType, Rrset, Zone};

/// Longer owners do not widen the column for all others.
const MAX_OWNER_COLUMN: usize = 32;

/// Writes a zone as a master file: marker, `$ORIGIN`, `$TTL`, the SOA on several lines, then one line for each record.
pub fn render(zone: &Zone, marker: Option<Marker>) -> Vec<u8> {
    let mut out = String::new();
    write_zone(zone, marker, &mut out).expect("writing to a String succeeds");
    out.into_bytes()
}

fn write_zone(zone: &Zone, marker: Option<Marker>, out: &mut String) -> std::fmt::Result {
    let (view, has_soa) = (zone.origin().view(), !zone.inherits_soa());
    let unqualified = view.is_some().then(|| zone.without_view());
    let (whole, zone) = (zone, &unqualified.as_ref().unwrap_or(zone).without_name_set());
    let origin = zone.origin();
    let default_ttl = most_common_ttl(zone);
    if let Some(marker) = marker {
        writeln!(out, "{marker}")?;
    } else if whole.is_marked_private {
        writeln!(out, "{PRIVATE_LINE}")?;
    }
    if let Some(view) = view {
        out.push_str(&view_comment(&view));
    }
    writeln!(out, "$ORIGIN {origin}\n$TTL {default_ttl}")?;
    if has_soa {
        write_soa(zone, default_ttl, out)?;
    }
    let nodes = zone.sorted();
    let (mut column, mut types, mut any_ttl) = (7, 1, false);
    for node in &nodes {
        let mut has_records = false;
        for rrset in rrsets(*node) {
            has_records = true;
            types = types.max(rrset.rtype.to_string().len());
            any_ttl |= rrset.ttl != default_ttl;
        }
        let width = if has_records { name_text(node.owner(), Some(origin)).len() } else { 0 };
        column = column.max(if width <= MAX_OWNER_COLUMN { width } else { 0 });
    }
    for node in nodes {
        let mut shown = name_text(node.owner(), Some(origin));
        for rrset in rrsets(node) {
            let ttl = if rrset.ttl == default_ttl { String::new() } else { rrset.ttl.to_string() };
            for wire in rrset.rdatas() {
                write!(out, "{shown:column$} ")?;
                shown.clear();
                if any_ttl {
                    write!(out, "{ttl:>7} ")?;
                }
                write!(out, "IN {:types$}", rrset.rtype)?;
                let before = out.len();
                out.push(' ');
                rdata::write(rrset.rtype, wire, Some(origin), out);
                if out.len() == before + 1 {
                    out.truncate(before);
                }
                out.push('\n');
            }
        }
    }
    write_packed_rules(whole, default_ttl, out)
}

/// The rules of a name set follow the other records. They are not unpacked all at once.
fn write_packed_rules(zone: &Zone, default_ttl: u32, out: &mut String) -> std::fmt::Result {
    let ttl = if zone.packed_ttl() == default_ttl { String::new() } else { format!(" {}", zone.packed_ttl()) };
    for owner in zone.sorted_packed_owners() {
        write_name(&owner, Some(zone.origin()), out);
        writeln!(out, "{ttl} IN CNAME .")?;
    }
    Ok(())
}

/// The RRsets of a name in order of type, without the SOA, and with NS first at the apex.
fn rrsets(node: NameEntry<'_>) -> impl Iterator<Item = Rrset<'_>> {
    let is_apex = node.get(RecordType::SOA).is_some();
    let first = move |rrset: &Rrset<'_>| is_apex && rrset.rtype == RecordType::NS;
    let others = node.rrsets().filter(move |rrset| rrset.rtype != RecordType::SOA && !first(rrset));
    node.rrsets().filter(first).chain(others)
}

fn write_soa(zone: &Zone, default_ttl: u32, out: &mut String) -> std::fmt::Result {
    let soa = zone.soa();
    let ttl = if soa.ttl == default_ttl { String::new() } else { format!("{} ", soa.ttl) };
    let [mname, rname] = [&soa.mname, &soa.rname].map(|name| name_text(name.as_wire(), Some(zone.origin())));
    writeln!(out, "@ {ttl}IN SOA {mname} {rname} (")?;
    let fields = [
        (soa.serial, "serial"),
        (soa.refresh, "refresh"),
        (soa.retry, "retry"),
        (soa.expire, "expire"),
        (soa.minimum, "negative TTL"),
    ];
    for (value, what) in fields {
        writeln!(out, "        {value:<10} ; {what}")?;
    }
    out.push_str("        )\n");
    Ok(())
}

/// The most common TTL. If there are several, it is the smallest, so that the text is always the same.
fn most_common_ttl(zone: &Zone) -> u32 {
    let mut counts: HashMap<u32, usize> = HashMap::from([(zone.soa().ttl, 1)]);
    for rrset in zone.iter().flat_map(rrsets) {
        *counts.entry(rrset.ttl).or_default() += rrset.count();
    }
    counts.into_iter().max_by_key(|&(ttl, count)| (count, std::cmp::Reverse(ttl))).map_or(zone.soa().ttl, |best| best.0)
}
