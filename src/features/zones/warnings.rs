//! The warnings about records that a change has written.

use futures_util::future::join_all;

use super::privacy::without_clients;
use super::state::ZonesFeature;
use crate::master::{record_warnings, zone_warnings};
use crate::transaction::{Diagnostic, Effect, WarningCode, ZoneEffect};
use crate::zone::RecordType;

/// Likely mistakes in a new zone, or in the records that an edit has added. Views check their overlays.
pub(super) fn of_records(edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
    let ZoneEffect { zone, changes, is_created, .. } = edit;
    let mut found = match (is_created, zone.is_overlay()) {
        (true, _) => zone_warnings(zone),
        (false, false) => record_warnings(zone, &Vec::from_iter(&edit.added())),
        (false, true) => Vec::new(),
    };
    if zone.apex().get(RecordType::ZONEMD).is_some() && changes.iter().any(|it| it.rtype() != Some(RecordType::ZONEMD))
    {
        let origin = zone.origin();
        found.push(format!(
            "the ZONEMD record of {origin} does not match after this edit; compute it again, or remove it"
        ));
    }
    WarningCode::SuspiciousRecord.about(zone.origin(), found)
}

impl ZonesFeature {
    /// The warning about a new zone that is private, and refuses all clients.
    pub(super) fn without_rules(&self, ZoneEffect { zone, is_created, .. }: &ZoneEffect<'_>) -> Vec<Diagnostic> {
        let (decisions, origin) = (self.cluster.decisions(), zone.origin().without_view());
        let access = decisions.access();
        let is_closed = *is_created && access.private.contains(&origin) && access.query_rules(&origin).next().is_none();
        WarningCode::NoEffect.about(zone.origin(), is_closed.then(|| without_clients(&origin)))
    }

    /// The warnings about zones that differ from a shared file after an edit. The text of a deployment can be that file.
    pub(super) async fn unwritten(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let of_zone = async |ZoneEffect { zone, changes, .. }: &ZoneEffect<'_>| {
            WarningCode::SharedFile.about(zone.origin(), self.files.sharing_warning(zone.origin(), changes).await)
        };
        join_all(effect.edits.iter().filter(|edit| !edit.is_deployed).map(of_zone)).await.concat()
    }
}
