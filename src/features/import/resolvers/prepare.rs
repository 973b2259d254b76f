//! Reads a cluster's configuration through its API, and finds the changes of an import that it accepts.

use std::time::Duration;

use super::existing_rules::ExistingRules;
use super::imported::{Imported, ZONE};
use super::plan::Existing;
use super::salvage;
use crate::client::{ClientError, ControlClient, if_known};
use crate::features::blocking::report::BLOCKING;
use crate::features::devices::DEVICES;
use crate::features::history::{CHANGE_TOGETHER, ChangeSet, OneChange, SHOW};
use crate::features::local::LOCAL;
use crate::features::resolver::SILENT_UPSTREAMS;
use crate::features::settings::SETTINGS;
use crate::features::zones::{ZONES, parse_zone};
use crate::node::WaitFor;
use crate::zone::Zone;

/// How long to wait for the other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(10);
/// How much longer than usual a request may take. The change can have a million names.
pub(super) const PATIENCE: Duration = Duration::from_secs(120);

/// The request that makes an import.
pub(super) struct Prepared {
    /// It may have no changes.
    pub(super) request: ChangeSet,
    /// Whether the cluster refuses all of the import.
    pub(super) is_refused: bool,
    pub(super) warning: Option<String>,
}

impl Prepared {
    /// Fits an import into the cluster. What is left out is noted in its report.
    pub(super) async fn new(
        client: &ControlClient,
        imported: &mut Imported,
        file: &str,
        dry_run: bool,
    ) -> Result<Prepared, ClientError> {
        let existing = existing(client, imported).await?;
        let warning = (existing.local.is_none() && !imported.names.is_empty()).then(|| {
            "local names go into the policy zone `imported`; repeat the import once all members are upgraded".to_owned()
        });
        let pieces = imported.take_pieces(existing);
        let changes = salvage::accepted(&pieces, &mut imported.report, async |it| refusal(client, it).await).await?;
        let is_refused = changes.is_empty() && !pieces.is_empty();
        let (timeout, note) = (Some(format!("{}s", SPREAD_TIME.as_secs())), Some(format!("imported from {file}")));
        let request = ChangeSet { changes, wait: WaitFor::All, timeout, dry_run, note, ..ChangeSet::default() };
        Ok(Prepared { request, is_refused, warning })
    }

    /// Whether the upstreams are worth a test afterwards.
    pub(super) fn changes_settings(&self) -> bool {
        !self.request.dry_run && self.request.changes.iter().any(|change| matches!(change, OneChange::Setting(_)))
    }
}

/// The warnings for the upstreams that do not answer.
pub(super) async fn silent_upstreams(client: &ControlClient) -> Result<Vec<String>, ClientError> {
    let silent = if_known(client.send(SILENT_UPSTREAMS).await)?.unwrap_or_default();
    Ok(silent.iter().map(|it| format!("no answer from the upstream {it}")).collect())
}

/// Why the cluster refuses the content of these changes. A missing permission or a failure of the node is an error.
async fn refusal(client: &ControlClient, changes: &[OneChange]) -> Result<Option<String>, ClientError> {
    let request = ChangeSet { changes: changes.to_vec(), dry_run: true, ..ChangeSet::default() };
    match client.send(CHANGE_TOGETHER.with(&request).longer_by(PATIENCE)).await {
        Err(ClientError::Refused { status: 400 | 404 | 409 | 422, message, .. }) => Ok(Some(message)),
        other => other.map(|_| None),
    }
}

async fn existing(client: &ControlClient, imported: &mut Imported) -> Result<Existing, ClientError> {
    // A node of an earlier release does not have this route.
    let local = if_known(client.send(LOCAL).await)?;
    let blocking = client.send(BLOCKING).await?;
    let needs_devices = !imported.devices.is_empty() || !blocking.device_rules.is_empty();
    let devices = if needs_devices { client.send(DEVICES).await?.devices } else { Vec::new() };
    Ok(Existing {
        rules: ExistingRules::fetch(client, imported.rules.keys(), (&blocking, &devices)).await?,
        settings: client.send(SETTINGS).await?,
        blocking,
        devices,
        local: local.filter(|report| report.old_member.is_none()).map(|report| report.records),
        zone: policy_zone(client, imported).await?,
    })
}

/// The policy zone of earlier imports. A declaration does not prune a zone that is unknown here.
async fn policy_zone(client: &ControlClient, imported: &mut Imported) -> Result<Option<Zone>, ClientError> {
    let mut origins = client.send(ZONES).await?.into_iter().map(|zone| zone.origin);
    let Some(origin) = origins.find(|origin| origin.to_string() == ZONE) else { return Ok(None) };
    let parsed = parse_zone(&origin, ZONE, &client.send(SHOW.of(&origin)).await?.text);
    let report = |error| {
        imported.report.begin_key("the policy zone `imported`");
        imported.report.note(format!("it cannot be read, so the rules of earlier imports may be replaced: {error}"));
    };
    Ok(parsed.map(|(zone, _)| zone).map_err(report).ok())
}
