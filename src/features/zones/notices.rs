//! Notices for `status` about the content of zones.

use std::time::Duration;

use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_control::cluster::{Notice, Problem};
use grapevine_dns::text::span;
use grapevine_dns::zone::RecordType;
use grapevine_io::host::unix_time;
use grapevine_replication::no_server;

use super::state::ZonesFeature;

/// A signature that is valid for less time than this is reported. Signers renew them days before.
const SIGNATURE_TIME: Duration = Duration::from_hours(3 * 24);

impl ZonesFeature {
    /// Zones with the placeholder name server, which have lost their last one or never had one.
    pub(super) fn without_servers(&self) -> Vec<Notice> {
        let (zones, invented) = (self.cluster.zones.load(), no_server());
        let is_invented = |zone: &grapevine_dns::zone::Zone| zone.apex().holds(RecordType::NS, invented.as_wire());
        let without = zones.of_kinds(ZoneKind::is_zone).filter(|zone| is_invented(zone)).map(|zone| {
            let origin = zone.origin();
            Problem::NoNameServer { zone: origin.clone() }.says(format!(
                "{origin} has no NS record, and is served with a placeholder; run `grapevine record add {origin} '@ \
                    NS ns1.example.net.'` with the right name"
            ))
        });
        without.collect()
    }

    /// Signed zones whose signatures expire soon. Their SOA is signed with every new version.
    pub(super) fn expiring_signatures(&self) -> Vec<Notice> {
        let zones = self.cluster.zones.load();
        let now = unix_time();
        let soonest = |zone: &grapevine_dns::zone::Zone| {
            let expirations = zone.apex().signatures(RecordType::SOA).filter_map(|rdata| {
                let expiration = rdata.get(8..12)?.first_chunk().map(|bytes| u32::from_be_bytes(*bytes))?;
                // Serial arithmetic (RFC 4034 §3.1.5).
                Some(i64::from(expiration.wrapping_sub(now.as_secs() as u32) as i32))
            });
            expirations.max()
        };
        let mut notices = Vec::new();
        for zone in zones.of_kinds(ZoneKind::is_zone).filter(|zone| zone.is_signed()) {
            let Some(left) = soonest(zone).filter(|left| *left < SIGNATURE_TIME.as_secs() as i64) else { continue };
            let (zone, at_ms) = (zone.origin().clone(), now.as_secs().saturating_add_signed(left) * 1000);
            let text = match u64::try_from(left) {
                Ok(left @ 1..) => {
                    format!("the signatures of {zone} expire in {}: sign it again", span(left))
                }
                _ => format!("the signatures of {zone} have expired"),
            };
            notices.push(Problem::SignaturesExpire { zone, at_ms, is_own: false }.says(text));
        }
        notices
    }
}
