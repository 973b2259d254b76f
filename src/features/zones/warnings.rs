//! The warnings about records that a change has written.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode, ZoneEffect};
use grapevine_dns::master::{hidden_by_delegations, record_warnings, zone_warnings};
use grapevine_dns::text::plural;
use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{Change, Name, RecordKey, RecordType};
use grapevine_node::node::Part;

use super::privacy::without_clients;
use super::state::ZonesFeature;

/// The most warnings about TTLs for one zone.
const MAX_TTL_WARNINGS: usize = 10;

/// Likely mistakes in a new zone, or in the records that an edit has added. Views check their overlays.
pub(super) fn of_records(effect: &Effect<'_>, edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
    let (ZoneEffect { zone, changes, is_created, .. }, added) = (edit, edit.added());
    let (origin, mut added) = (zone.origin(), Vec::from_iter(&added));
    let mut found = match (is_created, zone.is_overlay()) {
        (true, _) => WarningCode::SuspiciousRecord.about(origin, zone_warnings(zone)),
        (false, false) => WarningCode::SuspiciousRecord.about_records(origin, record_warnings(zone, &added)),
        (false, true) => Vec::new(),
    };
    // A child zone of the cluster has hidden those records already.
    added.retain(|it| it.rtype == RecordType::NS && effect.before.get(&it.owner).is_none());
    let hidden = effect.before.get(origin).map_or_default(|before| hidden_by_delegations(before, zone, &added));
    let displaced = edit.displaced.first().map(|RecordKey { owner, rtype, .. }| {
        let records = plural(edit.displaced.len(), "record");
        format!("a CNAME or DNAME conflict removes {records} that no deployment has declared, such as {owner} {rtype}")
    });
    found.extend(WarningCode::Loss.about(origin, hidden.into_iter().chain(displaced)));
    let digests = zone.apex().get(RecordType::ZONEMD).filter(|_| !zone.is_signed());
    let serial = effect.before.get(origin).map(|before| before.soa().serial.to_be_bytes());
    let was_served = |rdata: &[u8]| serial.is_some_and(|serial| rdata.starts_with(&serial));
    if digests.is_some_and(|all| all.rdatas().any(was_served) && !all.rdatas().any(|it| zone.can_compute_digest(it)))
        && changes.iter().any(|it| it.rtype() != Some(RecordType::ZONEMD))
    {
        found.extend(WarningCode::Loss.about(origin, [format!(
            "the nodes cannot compute the ZONEMD record of {origin}, so it is not served after this edit; compute it \
             again, or remove it"
        )]));
    }
    found
}

/// The RRsets in which an edit has changed the TTL of records that it does not name.
pub(super) fn of_ttls(effect: &Effect<'_>) -> Vec<Diagnostic> {
    let of_part = |part: &Part| {
        let Part::Records { zone, changes, .. } = part else { return None };
        let (before, after) = (effect.before.get(zone)?, effect.zones.get(zone)?);
        let mut named = BTreeMap::<_, BTreeSet<_>>::new();
        for record in changes.iter().filter_map(|it| if let Change::Add(record) = it { Some(record) } else { None }) {
            let rdatas = named.entry((&record.owner, record.rtype)).or_default();
            rdatas.insert(canonical(record.rtype, record.rdata.as_wire()));
        }
        for change in changes {
            if let Change::Ttl { owner, rtype, .. } = change {
                named.remove(&(owner, *rtype));
            }
        }
        let texts = named.into_iter().filter_map(|((owner, rtype), named)| {
            let (old, new) = (before.rrset(owner, rtype)?, after.rrset(owner, rtype)?);
            let kept = (old.ttl != new.ttl).then(|| BTreeSet::from_iter(new.rdatas()))?;
            let others = old.rdatas().filter(|it| kept.contains(it) && !named.contains(&canonical(rtype, it))).count();
            (others > 0).then(|| shared_ttl(owner, &rtype.to_string(), others, [old.ttl, new.ttl]))
        });
        Some(WarningCode::SharedTtl.about(zone, texts.take(MAX_TTL_WARNINGS)))
    };
    effect.parts.iter().filter_map(of_part).flatten().collect()
}

/// The warning about the other records of an RRset whose TTL has changed.
pub(crate) fn shared_ttl(owner: &Name, rtype: &str, others: usize, [old, new]: [u32; 2]) -> String {
    let (owner, others) = (owner.display_name(), plural(others, &format!("other {rtype} record")));
    format!("this also changes the TTL of {others} of {owner} from {old} to {new}, because an RRset has one TTL")
}

impl ZonesFeature {
    /// The warning about a new zone that is private, and refuses all clients.
    pub(super) fn without_rules(&self, ZoneEffect { zone, is_created, .. }: &ZoneEffect<'_>) -> Vec<Diagnostic> {
        let (configuration, origin) = (self.cluster.configuration(), zone.origin().without_view());
        let access = configuration.access();
        let is_closed = *is_created && access.private.contains(&origin) && access.query_rules(&origin).next().is_none();
        WarningCode::Pending.about(zone.origin(), is_closed.then(|| without_clients(&origin)))
    }

    /// The warnings about zones that differ from a shared file after an edit. The text of a deployment can be that file.
    pub(super) async fn unwritten(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let of_zone = async |ZoneEffect { zone, changes, .. }: &ZoneEffect<'_>| {
            WarningCode::SharedFile.about(zone.origin(), self.files.sharing_warning(zone.origin(), changes).await)
        };
        join_all(effect.edits.iter().filter(|edit| !edit.is_deployed).map(of_zone)).await.concat()
    }
}
