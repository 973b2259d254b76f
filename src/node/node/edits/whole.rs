//! Whole zones: zones that are made elsewhere and replaced as a whole, such as signed ones. Their new versions, the
//! edits that they refuse, and how one becomes a merged zone.

use grapevine_configuration::cluster_state::ClusterChange;
use grapevine_configuration::member_zones::lists_member;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_configuration::tables::RowId;
use grapevine_configuration::view::{View, ViewRefusal, check_signed_base};
use grapevine_dns::zone::{Change, Name, RecordType, Zone};
use grapevine_replication::{EditOrigin, EditSource, Replacement, Staged, WholeSource};

use super::{detailed, refusal};
use crate::node::state::NodeState;
use crate::node::{Applied, Command, CommandError, ConfigChange, Detail, DirectEdit, Edit, Severity};

impl NodeState {
    /// Refuses a command that may not edit its zone: the disk refuses it, or the zone may not be edited by records, because it is
    /// whole, or would become so by a signature over its SOA, or has a new version that has not arrived yet.
    pub(super) fn check_command(&self, command: &Command) -> Result<(), CommandError> {
        match command {
            Command::Edit(edit) | Command::Amend(edit) | Command::Direct(DirectEdit { edit, .. }) => {
                self.check_edit(&edit.zone, &edit.changes)
            }
            Command::Declare(declare)
                if self.replica.serving(&command.zone()).is_none() && self.replaces_list(declare) =>
            {
                Ok(())
            }
            Command::Declare(_) | Command::Config(ConfigChange { change: ClusterChange::Blocking(_), .. }) => {
                self.check_edit(&command.zone(), &[])
            }
            Command::FromFile { command, .. } => self.check_command(command),
            _ => Ok(()),
        }
    }

    /// The same for these changes of a zone.
    pub(super) fn check_edit(&self, zone: &Name, changes: &[Change]) -> Result<(), CommandError> {
        if let Some(reason) = self.durability.refuses(zone) {
            return Err(CommandError::NotStored(reason.to_owned()));
        }
        if self.replica.is_whole(zone) {
            return Err(CommandError::Whole(zone.clone()));
        }
        if self.replica.serving(zone).is_none() && self.replica.current(zone).is_some() {
            return Err(CommandError::Replaced(zone.clone()));
        }
        self.check_overlay_edit(zone, changes)?;
        if changes.iter().any(|change| signs_zone(change, zone)) {
            return Err(CommandError::Invalid(format!(
                "a signature over the SOA cannot be added to zone {zone} by an edit: sign the whole zone, and save the \
                 signed file in place of the old one"
            )));
        }
        Ok(())
    }

    /// Whether a zone is here, unless the cluster has none with this name.
    pub(super) fn has_arrived(&self, origin: &Name) -> bool {
        self.is_new(origin) || self.replica.serving(origin).is_some()
    }

    /// Whether a row or a consumed catalog makes this a secondary zone. `None` while a catalog has not arrived.
    pub(super) fn has_primary(&mut self, origin: &Name) -> Option<bool> {
        let tables = self.tables().clone();
        if tables.has_key(&RowId::of::<SecondaryZone>(&origin.to_string())) {
            return Some(true);
        }
        let catalogs = || tables.all::<SecondaryZone>().filter(|it| it.is_catalog);
        let mut served = catalogs().filter_map(|it| self.replica.serving(&it.origin));
        let is_listed = || served.any(|it| lists_member(it.snapshot(), origin));
        catalogs().all(|it| self.has_arrived(&it.origin)).then(is_listed)
    }

    /// The command that stores a secondary zone again, if its first transfer had not seen the last serial of a deleted zone with its name.
    pub(super) fn repeated_transfer(&self, origin: &Name) -> Option<Command> {
        let (zone, metazone) = (self.replica.serving(origin)?, self.replica.metazone());
        let id = zone.state().incarnation();
        let is_only_version = metazone.of(origin).count() == 1;
        (metazone.is_mirrored(id) && is_only_version && self.replica.held_back().contains(origin)).then(|| {
            Command::Replace {
                content: Box::new(zone.snapshot().to_content().into()),
                from: WholeSource::PrimaryAnew,
                dry_run: false,
                wait: None,
                source: EditSource::new(EditOrigin::Transfer),
            }
        })
    }

    /// Whether a consumed catalog would delete a zone that has been adopted or deleted meanwhile.
    pub(super) fn is_outdated_deletion(&self, origin: &Name, source: &EditSource) -> bool {
        let metazone = self.replica.metazone();
        let is_mirrored = || metazone.of(origin).map(|it| metazone.is_mirrored(it.incarnation)).min() == Some(true);
        source.origin == EditOrigin::Transfer && !is_mirrored()
    }

    /// Refuses the content of a new or whole zone that is pre-signed, and is an overlay, would hide one, or has CHECK records.
    pub(in crate::node) fn check_new_zone(&self, content: &Zone) -> Result<(), CommandError> {
        if content.is_overlay() && content.is_signed() {
            return Err(CommandError::Decision(ViewRefusal::OnlyRecords(content.origin().clone()).into()));
        }
        let origin = content.origin();
        // The renewal of signatures must not wait for an overlay that a merge has hidden.
        if content.is_signed() && !self.replica.is_whole(origin) {
            let views = Vec::from_iter(self.newest_tables().all::<View>().map(|view| view.name.clone()));
            check_signed_base(self.replica.served(), &views, origin, content.soa().serial)
                .map_err(|refusal| CommandError::Decision(refusal.into()))?;
        }
        let is_checked = |name: &&Name| content.get(name.as_wire()).is_some_and(|entry| entry.check().is_some());
        let Some(name) = content.checked_names().find(is_checked).filter(|_| content.is_signed()) else {
            return Ok(());
        };
        Err(CommandError::Invalid(format!(
            "{name} has a health check, which cannot work in a pre-signed zone; remove it, or let the cluster sign the zone"
        )))
    }

    /// Works out the changes that a new version of a whole zone would make, and makes none.
    pub(super) fn try_replace(&self, content: &Zone, from: WholeSource) -> Result<Applied, CommandError> {
        if from == WholeSource::Signer {
            self.check_new_zone(content)?;
        }
        let zone = content.origin();
        let changed = self.replica.may_replace(content, from).map_err(|error| refusal(error, zone))?;
        Ok(detailed(self, zone, changed, self.replacement_detail(content)))
    }

    /// The changes that a new version of a whole zone makes, without the records that signing adds.
    pub(super) fn replacement_detail(&self, content: &Zone) -> Detail {
        let Some(current) = self.replica.current(content.origin()) else {
            return Detail { created: true, ..Detail::default() };
        };
        let mut changes = current.snapshot().diff(content);
        let is_from_signing = |(owner, rtype): (&Name, RecordType)| content.is_from_signing(owner.as_wire(), rtype);
        changes.retain(|change| !change.owner().zip(change.rtype()).is_some_and(is_from_signing));
        Detail { changes, ..Detail::default() }
    }

    /// Stages another version of a whole zone; `None` if exactly this version is served already.
    pub(super) fn stage_replace(
        &mut self,
        content: &Zone,
        from: WholeSource,
        source: &EditSource,
    ) -> Result<Option<Staged>, CommandError> {
        if from == WholeSource::Signer {
            self.check_new_zone(content)?;
        }
        let row = RowId::of::<SecondaryZone>(&content.origin().to_string());
        let was_configured = from != WholeSource::Signer && self.tables().has_had_key(&row);
        if was_configured && self.has_primary(content.origin()) == Some(false) {
            // The zone was removed during its transfer.
            return Ok(None);
        }
        let (zone, by) = (content.origin(), self.author(source));
        // The transaction that added the row has removed them, or has restored the annotations.
        let leftovers = if self.tables().has_key(&row) { Vec::new() } else { self.remove_leftovers(zone, &by.source)? };
        let replacement = self.replica.stage_replace(content, from, leftovers, by);
        let Replacement { staged, same_serial } = replacement.map_err(|error| refusal(error, zone))?;
        if staged.is_some() && same_serial {
            self.warn_of_same_serial(zone);
        }
        Ok(staged)
    }

    pub(super) fn warn_of_same_serial(&mut self, zone: &Name) {
        let message = format!(
            "zone {zone}: two versions have the same serial; the one that was signed last is served. Secondaries may \
             keep the other one: raise the serial"
        );
        self.out.report_once(Severity::Warn, message);
    }

    /// The edit that turns a whole zone into a merged one; `None` if it is one.
    pub(super) fn adoption(&self, zone: &Name, source: &EditSource) -> Result<Option<Edit>, CommandError> {
        let current = self.replica.serving(zone).ok_or_else(|| CommandError::NoSuchZone(zone.clone()))?;
        if !self.replica.is_whole_version(current) {
            return Ok(None);
        }
        let changes = current.snapshot().without_signatures();
        let source = EditSource { note: "signatures removed".to_owned(), ..source.clone() };
        Ok(Some(Edit { zone: zone.clone(), changes, serial: None, source }))
    }
}

/// Whether a change adds a signature over the SOA.
fn signs_zone(change: &Change, zone: &Name) -> bool {
    let is_signature = |owner: &Name, rtype: RecordType, rdata: &[u8]| rtype.signs_soa(rdata) && owner == zone;
    match change {
        Change::Add(record) => is_signature(&record.owner, record.rtype, record.rdata.as_wire()),
        Change::AddDefault(key) => is_signature(&key.owner, key.rtype, key.rdata.as_wire()),
        _ => false,
    }
}
