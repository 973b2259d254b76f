//! Commands that change the tables. Several can be one edit, and each is checked against the result of those before it.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Change, Name, ViewName, ZoneSet};
use grapevine_replication::{MissedChange, SharedFactKind, change_shared_facts, shared_facts_of};

use super::ClusterSnapshot;
use crate::access::{AccessRule, EndedSessions, Logout, Removal, Revocations, Rule, TsigKey, bounded};
use crate::blocking::ChangeRefused;
use crate::local::{LocalDraft, LocalEdit, check_undo, statements_of_undo};
use crate::secondary::SecondaryZone;
use crate::settings::{ClusterSetting, ListEdit};
use crate::system_tables::{DeletedZone, Deletion};
use crate::tables::{Author, Kind, RowChange, RowDelta, RowId, TableDraft, TableError, Tables, Trouble};
use crate::users::{Token, User, UserScope};
use crate::view::{View, ViewDraft, ViewEdit, ViewRefusal};

/// A change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EntryChange {
    /// Adds, replaces or removes rows of any kinds. The other variants depend on more than the presence of one row.
    Rows(Vec<RowChange>),
    /// Edits local names.
    Local(LocalEdit),
    /// Creates a view, or changes its networks.
    View(ViewEdit),
    /// Removes a view with its local names. Its overlays are zones, and are deleted as such.
    RemoveView(ViewName),
    /// Adds TSIG keys, unless they exist with other secrets.
    AddKeys(Vec<TsigKey>),
    /// Changes the scope or the password of a user. A field that is `None` stays as it is when the change is made.
    ChangeUser {
        /// The user's name.
        name: String,
        /// The new scope.
        rights: Option<UserScope>,
        /// The hash of the new password.
        hash: Option<String>,
    },
    /// Ends sessions of a user.
    EndSessions {
        /// The sessions.
        ended: EndedSessions,
        /// The time in seconds since 1970. Entries of expired sessions may be dropped.
        now_s: u64,
    },
    /// Changes a setting. See [`TableDraft::set`].
    Set {
        /// The change. Its value fits the setting.
        change: ClusterSetting,
        /// Its effect on the elements, if the value is a list.
        edit: ListEdit,
        /// The value that nodes use if the cluster has none.
        default: Option<String>,
    },
    /// Adds a secondary zone, or changes its primaries.
    Follow(SecondaryZone),
    /// Stops refreshing a secondary zone.
    StopFollowing(Name),
    /// Undoes an earlier change.
    Undo {
        /// Its effect on the tables.
        rows: RowDelta,
        /// The note for the history.
        note: String,
    },
    /// Adds changes to a deletion of a zone that had not seen them.
    KeepMissed {
        /// The key of the deletion.
        key: String,
        /// The version that has them.
        seen: Vec<([u8; 16], u64)>,
        /// The changes.
        missed: Vec<MissedChange>,
    },
    /// Adds the changes that only one of several concurrent deletions had seen.
    KeepOwnMissed {
        /// The key of the deletions.
        key: String,
        /// That deletion, with the version that all had seen.
        deletion: Deletion,
        /// The changes.
        missed: Vec<MissedChange>,
    },
    /// Removes such changes.
    DropMissed {
        /// The key of the deletion.
        key: String,
        /// The changes.
        missed: Vec<MissedChange>,
    },
    /// Encrypts the secrets with this trouble with the present cluster key.
    Reseal(Trouble),
    /// Deletes the tombstones from before this time, in milliseconds since 1970.
    ExpireTombstones(u64),
    /// Deletes these facts about aliases in their legacy form.
    DropAliasFacts(Vec<String>),
}

impl From<RowChange> for EntryChange {
    fn from(change: RowChange) -> EntryChange {
        EntryChange::Rows(vec![change])
    }
}

impl EntryChange {
    /// Adds an access rule.
    pub fn add_rule(rule: &AccessRule) -> EntryChange {
        RowChange::put(&Rule::from(rule)).into()
    }

    /// The change that a member makes for another one. `None` for a scope that this release cannot read, or an unknown user.
    pub fn of_removal(removal: Removal, known: &Tables, now_s: u64) -> Option<EntryChange> {
        Some(match removal {
            Removal::Token(name) => RowChange::remove::<Token>(&name).into(),
            Removal::User(name) => RowChange::remove::<User>(&User::key_of(&name)).into(),
            Removal::Key(name) => RowChange::remove::<TsigKey>(&name.to_string()).into(),
            Removal::Rule(rule) => RowChange::remove::<Rule>(&rule).into(),
            Removal::Sessions(ended) => EntryChange::EndSessions { ended, now_s },
            Removal::UserEntry { name, rights, hash } => {
                known.get::<User>(&User::key_of(&name))?;
                EntryChange::ChangeUser { name, rights: rights.map(|rights| rights.parse()).transpose().ok()?, hash }
            }
        })
    }

    /// The same change for another member to make, if it revokes something.
    pub fn as_removal(&self) -> Option<Removal> {
        match self {
            EntryChange::Rows(rows) => {
                let [row] = &rows[..] else { return None };
                let token = row.removed::<Token>().map(|name| Removal::Token(name.to_owned()));
                token
                    .or_else(|| Some(Removal::User(row.removed::<User>()?.to_owned())))
                    .or_else(|| Some(Removal::Key(row.removed::<TsigKey>()?.parse().ok()?)))
                    .or_else(|| Some(Removal::Rule(row.removed::<Rule>()?.to_owned())))
            }
            EntryChange::EndSessions { ended, .. } => Some(Removal::Sessions(ended.clone())),
            EntryChange::ChangeUser { name, rights, hash } => Some(Removal::UserEntry {
                name: name.clone(),
                rights: rights.as_ref().map(ToString::to_string),
                hash: hash.clone(),
            }),
            _ => None,
        }
    }

    /// The credentials and sessions in this snapshot that the change revokes.
    pub fn revocations(&self, zones: &ClusterSnapshot) -> Revocations {
        let mut revocations = Revocations::default();
        if let EntryChange::EndSessions { ended, .. } = self {
            revocations.sessions.insert(ended.clone());
        }
        let mut draft = EntryDraft::new(zones, zones.state().tables().clone(), Author::default());
        if draft.apply(self).is_ok() {
            revocations.credentials = draft.rows.revoked();
        }
        revocations
    }
}

/// The tables after some changes.
pub struct EntryDraft<'z> {
    zones: &'z ZoneSet,
    /// The changes of rows so far.
    pub rows: TableDraft,
    views: ViewDraft,
    local: LocalDraft,
    observed: Vec<Change>,
    /// The former secondary zones. The facts about their primaries are removed in one pass.
    unfollowed: BTreeSet<Name>,
    notes: Vec<String>,
}

impl EntryDraft<'_> {
    /// Begins with the tables of these zones.
    pub fn new(zones: &ZoneSet, tables: Tables, author: Author) -> EntryDraft<'_> {
        let rows = TableDraft::new(tables, author);
        let (views, local, observed, unfollowed, notes) = Default::default();
        EntryDraft { zones, rows, views, local, observed, unfollowed, notes }
    }

    /// Makes a change.
    pub fn apply(&mut self, change: &EntryChange) -> Result<(), ChangeRefused> {
        match change {
            EntryChange::Rows(rows) => rows.iter().try_for_each(|row| self.change(row))?,
            EntryChange::Local(edit) => {
                edit.added_names().filter_map(Name::view).try_for_each(|view| self.require_view(&view))?;
                self.local.apply(edit, self.rows.tables())?;
            }
            EntryChange::View(edit) => self.views.apply(edit, self.rows.tables())?,
            EntryChange::RemoveView(view) => self.remove_view(view)?,
            EntryChange::AddKeys(keys) => self.add_keys(keys)?,
            EntryChange::ChangeUser { name, rights, hash } => {
                let id = RowId::of::<User>(&User::key_of(name));
                let old = self.rows.tables().get::<User>(&id.key).ok_or(TableError::Missing(id))?.value.clone();
                let (rights, hash) = (rights.clone().unwrap_or(old.rights), hash.clone().unwrap_or(old.hash));
                self.change(&RowChange::update(&User { rights, hash, name: old.name }))?;
            }
            EntryChange::EndSessions { ended, now_s } => self.end_sessions(ended, *now_s)?,
            EntryChange::Set { change, edit, default } => {
                self.notes.push(self.rows.set(change, edit, default.as_deref())?)
            }
            EntryChange::Follow(zone) if zone.origin.has_view() => Err(ViewRefusal::OnlyRecords(zone.origin.clone()))?,
            EntryChange::Follow(zone) => {
                let origin = &zone.origin;
                if self.rows.tables().get::<SecondaryZone>(&zone.key()).is_none()
                    && !self.rows.tables().has_trouble::<SecondaryZone>(&zone.key(), Trouble::Invalid)
                    && self.zones.get(origin).is_some()
                {
                    return Err(ChangeRefused::ZoneExists(origin.clone()));
                }
                self.change(&RowChange::put(zone))?;
            }
            EntryChange::StopFollowing(origin) => {
                self.change(&RowChange::discard::<SecondaryZone>(&origin.to_string()))?;
                self.unfollowed.insert(origin.clone());
            }
            EntryChange::Undo { rows, note } => {
                let before = self.rows.tables().clone();
                self.rows.undo(rows)?;
                check_undo(rows, &before, self.rows.tables())?;
                ViewDraft::check_undo(&before, self.rows.tables())?;
                statements_of_undo(rows, &before, self.rows.tables())
                    .iter()
                    .try_for_each(|it| self.rows.change(it).map(drop))?;
                self.notes.push(note.clone());
            }
            EntryChange::KeepMissed { key, seen, missed } => self.change_deletion(key, |deleted| {
                // Another node with the same edits can have been faster, and they may be applied already.
                if !seen.iter().all(|dot| deleted.seen.iter().any(|known| known.0 == dot.0 && known.1 >= dot.1)) {
                    deleted.seen.extend(seen);
                    deleted.missed.extend(missed.iter().cloned());
                }
            })?,
            EntryChange::KeepOwnMissed { key, deletion, missed } => self.change_deletion(key, |deleted| {
                deleted.deletions.retain(|other| other.node != deletion.node);
                deleted.deletions.push(deletion.clone());
                deleted.missed.extend(missed.iter().cloned());
            })?,
            EntryChange::DropMissed { key, missed } => {
                let settled = BTreeSet::from_iter(missed);
                self.change_deletion(key, |deleted| deleted.missed.retain(|change| !settled.contains(change)))?;
            }
            EntryChange::Reseal(trouble) => self.rows.reseal(*trouble),
            EntryChange::ExpireTombstones(time_ms) => self.rows.expire_tombstones(*time_ms),
            EntryChange::DropAliasFacts(facts) => {
                self.observed.extend(change_shared_facts(SharedFactKind::Alias, facts, &[]));
            }
        }
        Ok(())
    }

    /// Whether groups, devices, lists or pauses have changed in the tables.
    pub fn changes_policy(&self) -> bool {
        self.rows.changes_policy()
    }

    /// The edit of the metazone, and a note about it for the history.
    pub fn finish(mut self) -> Result<(Vec<Change>, String), ChangeRefused> {
        for row in std::mem::take(&mut self.views).finish(self.rows.tables())? {
            self.change(&row)?;
        }
        self.write_local()?;
        for kind in
            [SharedFactKind::Silent, SharedFactKind::Expired].into_iter().filter(|_| !self.unfollowed.is_empty())
        {
            let remove = shared_facts_of(self.zones, kind, |zone| self.unfollowed.contains(zone));
            self.observed.extend(change_shared_facts(kind, &remove, &[]));
        }
        let EntryDraft { rows, mut observed, mut notes, .. } = self;
        observed.extend(rows.finish());
        notes.retain(|note| !note.is_empty());
        Ok((observed, notes.join(", ")))
    }

    fn change(&mut self, change: &RowChange) -> Result<(), TableError> {
        self.notes.push(self.rows.change(change)?);
        Ok(())
    }

    fn require_view(&self, view: &ViewName) -> Result<(), ViewRefusal> {
        if self.views.has(view, self.rows.tables()) { Ok(()) } else { Err(ViewRefusal::NoSuchView(view.clone())) }
    }

    fn remove_view(&mut self, view: &ViewName) -> Result<(), ChangeRefused> {
        self.require_view(view)?;
        self.views.forget(view);
        self.local.clear(view, self.rows.tables());
        Ok(self.change(&RowChange::discard::<View>(view.as_str()))?)
    }

    fn write_local(&mut self) -> Result<(), ChangeRefused> {
        /// The most rows that the note lists.
        const MAX_NOTED: usize = 20;
        let rows = std::mem::take(&mut self.local).finish(self.rows.tables())?;
        let mut notes = rows.iter().map(|row| self.rows.change(row)).collect::<Result<Vec<_>, _>>()?;
        notes.retain(|note| !note.is_empty());
        let more = notes.len().saturating_sub(MAX_NOTED);
        self.notes.extend(notes.into_iter().take(MAX_NOTED));
        self.notes.extend((more > 0).then(|| format!("{more} more local names changed")));
        Ok(())
    }

    fn change_deletion(&mut self, key: &str, change: impl FnOnce(&mut DeletedZone)) -> Result<(), TableError> {
        let Some(mut deleted) = self.rows.tables().get::<DeletedZone>(key).map(|row| row.value.clone()) else {
            return Ok(());
        };
        change(&mut deleted);
        self.change(&RowChange::put(&deleted))
    }

    fn add_keys(&mut self, keys: &[TsigKey]) -> Result<(), ChangeRefused> {
        for key in keys {
            if self.rows.tables().get::<TsigKey>(&key.key()).is_some_and(|old| old.value != key) {
                return Err(ChangeRefused::KeyExists(key.name.clone()));
            }
            self.rows.change(&RowChange::put(key))?;
        }
        self.notes.push(format!("key {} added", Vec::from_iter(keys.iter().map(TsigKey::key)).join(", ")));
        Ok(())
    }

    fn end_sessions(&mut self, ended: &EndedSessions, now_s: u64) -> Result<(), TableError> {
        let before: BTreeSet<EndedSessions> =
            self.rows.tables().all::<Logout>().map(|it| it.sessions.clone()).collect();
        let after = bounded(before.iter().chain([ended]).cloned().collect(), now_s);
        let row = |sessions: &EndedSessions| Logout { sessions: sessions.clone() };
        let removed = before.difference(&after).map(|sessions| RowChange::discard::<Logout>(&row(sessions).key()));
        for change in removed.chain(after.difference(&before).map(|sessions| RowChange::put(&row(sessions)))) {
            self.rows.change(&change)?;
        }
        self.notes.push(format!("{} logged out", ended.user));
        Ok(())
    }
}
