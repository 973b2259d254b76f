//! The NS records of a zone, which PowerDNS lets a client delete.
//!
//! Terraform creates a zone first and its name servers later, and replaces them by deleting them first. Meanwhile DNS
//! serves a placeholder, which this API does not show. A tool that found it would remove it, or even the zone.

use grapevine_dns::zone::{Change, Record, RecordType, Zone};
use grapevine_replication::no_server;

/// The TTL of the placeholder record.
pub(super) const NO_SERVER_TTL: u32 = 3600;

/// Whether clients of this API see a record.
pub(super) fn is_shown(zone: &Zone, owner: &[u8], rtype: RecordType, rdata: &[u8]) -> bool {
    rtype != RecordType::NS || owner != zone.origin().as_wire() || rdata != no_server().as_wire()
}

/// Adds the placeholder name server to changes that remove the last one.
pub(super) fn keep_server(zone: &Zone, changes: &mut Vec<Change>) {
    if zone.preview(changes).apex().get(RecordType::NS).is_none() {
        let (owner, rtype) = (zone.origin().clone(), RecordType::NS);
        changes.push(Change::Add(Record { owner, rtype, ttl: NO_SERVER_TTL, rdata: no_server() }));
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::master::{EditLines, ZoneFile};
    use grapevine_dns::zone::Name;
    use grapevine_replication::NO_SERVER;

    use super::*;

    /// How many servers [`keep_server`] adds to these lines of an edit.
    fn added(server: &str, lines: &str) -> usize {
        let origin: Name = "t.example.".parse().expect("a name");
        let text = format!("$TTL 60\n@ SOA {server} host 1 2 3 4 5\n@ NS {server}\n");
        let file = ZoneFile::parse("zone", text.as_bytes(), &origin, &mut |_| Err(String::new())).expect("a zone");
        let edit = EditLines::parse("edit", lines.as_bytes(), &origin, None, Some(60)).expect("an edit");
        let mut changes = edit.changes.clone();
        keep_server(file.zone(), &mut changes);
        let added = &changes[edit.changes.len()..];
        assert!(added.iter().all(|change| matches!(change, Change::Add(record) if record.rdata == no_server())));
        added.len()
    }

    #[test]
    fn a_zone_without_name_servers_has_an_invented_one() {
        for (server, lines, expected) in [
            ("ns1", "delete @ NS", 1),
            ("ns1", "delete @ NS ns1", 1),
            ("ns1", "delete @ NS\nadd @ NS ns2", 0),
            ("ns1", "add @ NS ns2", 0),
            ("ns1", "delete a NS", 0),
            (NO_SERVER, "replace @ NS ns2", 0),
            (NO_SERVER, "add a NS ns2", 0),
            (NO_SERVER, "delete @ NS", 1),
        ] {
            assert_eq!(added(server, lines), expected, "{server}: {lines}");
        }
    }
}
