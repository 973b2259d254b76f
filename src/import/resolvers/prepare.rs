//! Reads a cluster's configuration through its API, and finds the changes of an import that it accepts.

use std::collections::BTreeSet;
use std::time::Duration;

use grapevine_control::client::{ClientError, ControlClient};
use grapevine_control::cluster::ZONES;
use grapevine_control::transaction::WarningCode;
use grapevine_dns::zone::{Name, Zone};
use grapevine_features::blocking::report::BLOCKING;
use grapevine_features::devices::DEVICES;
use grapevine_features::history::{COMMIT_SET, ChangeSet, OneChange, SHOW};
use grapevine_features::local::LOCAL;
use grapevine_features::resolver::SILENT_UPSTREAMS;
use grapevine_features::settings::{ChangeSetting, SETTINGS};
use grapevine_features::zones::parse_zone;
use grapevine_node::node::WaitFor;

use super::existing_rules::ExistingRules;
use super::imported::{Imported, ZONE};
use super::plan::{Existing, Piece};
use super::report::Report;

/// How long to wait for the other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(10);
/// How much longer than usual a request may take. The change can have a million names.
pub(super) const IMPORT_TIMEOUT: Duration = Duration::from_mins(2);

/// The request that makes an import.
pub(super) struct Prepared {
    /// It may have no changes. It accepts all losses until [`Prepared::accepting`].
    pub(super) request: ChangeSet,
    /// Whether the cluster refuses all of the import.
    pub(super) is_refused: bool,
}

impl Prepared {
    /// Fits an import into the cluster. Omissions are noted in its report.
    pub(super) async fn new(
        client: &ControlClient,
        imported: &mut Imported,
        file: &str,
        dry_run: bool,
    ) -> Result<Prepared, ClientError> {
        let existing = existing(client, imported).await?;
        let pieces = imported.take_pieces(existing);
        let changes = accepted(client, &pieces, &mut imported.report).await?;
        let is_refused = changes.is_empty() && !pieces.is_empty();
        let (timeout, note) = (Some(format!("{}s", SPREAD_TIME.as_secs())), Some(format!("imported from {file}")));
        let request = ChangeSet { changes, wait: WaitFor::All, timeout, dry_run, note, ..ChangeSet::default() };
        Ok(Prepared { request, is_refused })
    }

    /// The request, with the user's decision about the losses by new values of settings, such as that of the query log.
    pub(super) fn accepting(&self, accept_loss: bool) -> ChangeSet {
        let mut request = self.request.clone();
        for change in &mut request.changes {
            if let OneChange::Setting(setting) = change
                && setting.value.is_some()
            {
                setting.accept_loss = accept_loss || self.request.dry_run;
            }
        }
        request
    }

    /// Whether the upstreams are worth a test afterwards.
    pub(super) fn changes_settings(&self) -> bool {
        !self.request.dry_run && self.request.changes.iter().any(|change| matches!(change, OneChange::Setting(_)))
    }
}

/// The warnings for the upstreams that do not answer.
pub(super) async fn silent_upstreams(client: &ControlClient) -> Result<Vec<String>, ClientError> {
    let silent = client.send(SILENT_UPSTREAMS).await?;
    Ok(silent.iter().map(|it| format!("no answer from the upstream {it}")).collect())
}

/// Leaves out the pieces that the cluster refuses, so that one odd line does not fail an import.
///
/// The node is the only judge of a change. So dry runs find the refused pieces by bisection.
async fn accepted(
    client: &ControlClient,
    pieces: &[Piece],
    report: &mut Report,
) -> Result<Vec<OneChange>, ClientError> {
    let (mut accepted, mut open, mut known) = (Vec::new(), vec![pieces], BTreeSet::new());
    while let Some(batch) = open.pop().filter(|batch| !batch.is_empty()) {
        let mut trial = accepted.clone();
        batch.iter().for_each(|(change, _)| append(&mut trial, change.clone()));
        let has_setting = batch.iter().any(|(change, _)| matches!(change, OneChange::Setting(_)));
        match (losses(client, &trial).await?, batch) {
            (Ok(losses), _) if !has_setting || losses.is_subset(&known) => (accepted, known) = (trial, losses),
            // It only needs the confirmation, which the loss now asks for.
            (Ok(losses), [(OneChange::Setting(setting), option)]) => {
                losses.difference(&known).for_each(|loss| report.at(*option).lose(loss));
                accepted.push(OneChange::Setting(ChangeSetting { accept_loss: true, ..setting.clone() }));
                known = losses;
            }
            (Err(reason), [(_, option)]) => report.at(*option).lose(reason),
            _ => {
                let (first, second) = batch.split_at(batch.len() / 2);
                open.extend([second, first]);
            }
        }
    }
    Ok(accepted)
}

/// Adds a piece, as a part of the last change if both have the same target.
fn append(changes: &mut Vec<OneChange>, piece: OneChange) {
    use OneChange::{Allow, Block, Group, Local, Setting};
    match (changes.last_mut(), piece) {
        (Some(Setting(last)), Setting(new)) if last.key == new.key => last.add.extend(new.add),
        (Some(Group(last)), Group(new)) if last.name == new.name => last.add.extend(new.add),
        (Some(Block(last)), Block(new)) | (Some(Allow(last)), Allow(new))
            if (&last.group, &last.device) == (&new.group, &new.device) =>
        {
            last.names.extend(new.names)
        }
        (Some(Local(last)), Local(new)) => {
            last.lines += &new.lines;
            last.domains.extend(new.domains);
        }
        (_, piece) => changes.push(piece),
    }
}

/// The losses that these changes cause, or the reason why the cluster refuses them for their content.
async fn losses(
    client: &ControlClient,
    changes: &[OneChange],
) -> Result<Result<BTreeSet<String>, String>, ClientError> {
    let request = ChangeSet { changes: changes.to_vec(), dry_run: true, ..ChangeSet::default() };
    let diagnostics = match client.send(COMMIT_SET.with(&request).longer_by(IMPORT_TIMEOUT)).await {
        Err(ClientError::Refused { status: 400 | 404 | 409 | 422 | 428, message }) => return Ok(Err(message)),
        other => other?.diagnostics,
    };
    Ok(Ok(diagnostics.into_iter().filter(|it| it.code == WarningCode::Loss).map(|it| it.text).collect()))
}

async fn existing(client: &ControlClient, imported: &mut Imported) -> Result<Existing, ClientError> {
    let local = client.send(LOCAL).await?.records;
    let blocking = client.send(BLOCKING).await?;
    let needs_devices =
        !imported.devices.is_empty() || !blocking.groups.is_empty() || !blocking.device_rules.is_empty();
    let devices = if needs_devices { client.send(DEVICES).await?.devices } else { Vec::new() };
    let origins = BTreeSet::from_iter(client.send(ZONES).await?.into_iter().map(|zone| zone.origin));
    Ok(Existing {
        rules: ExistingRules::fetch(client, imported.rules.keys(), (&blocking, &devices)).await?,
        settings: client.send(SETTINGS).await?,
        blocking,
        devices,
        local,
        zone: policy_zone(client, &origins, imported).await?,
        origins,
    })
}

/// The policy zone of earlier imports. A declaration does not prune a zone that is unknown here.
async fn policy_zone(
    client: &ControlClient,
    origins: &BTreeSet<Name>,
    imported: &mut Imported,
) -> Result<Option<Zone>, ClientError> {
    let Some(origin) = origins.iter().find(|origin| origin.to_string() == ZONE) else { return Ok(None) };
    let parsed = parse_zone(origin, ZONE, &client.send(SHOW.of(origin)).await?.text);
    let report = |error| {
        imported.report.begin_key("the policy zone `imported`");
        imported.report.lose(format!("it cannot be read, so the rules of earlier imports may be replaced: {error}"));
    };
    Ok(parsed.map(|(zone, _)| zone).map_err(report).ok())
}
