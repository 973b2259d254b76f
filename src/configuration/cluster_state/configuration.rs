//! The tables in one version of the metazone, with the indexes and observations that are derived from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, ZoneSet, metazone_name};
use grapevine_replication::{SharedFactKind, shared_facts};

use super::orphaned_rules::OrphanedRules;
use crate::access::{Access, EndedSessions, Logout, Revocations, Rule, TsigKey, ZonePrivacy};
use crate::encryption::KeySealer;
use crate::local::LocalNames;
use crate::policy::ListFile;
use crate::registry::TABLES;
use crate::secondary::{CatalogZone, SecondaryZone};
use crate::settings::SettingLog;
use crate::tables::{RowId, Tables};
use crate::users::{Token, User};
use crate::view::{View, Views};

/// See the module.
#[derive(Clone, Debug)]
pub struct Configuration {
    tables: Tables,
    access: Arc<Access>,
    orphaned: OrphanedRules,
    local: Arc<LocalNames>,
    views: Arc<Views>,
    /// Revocations that apply although the stored metazone does not have them yet.
    pub(super) revoked: Revocations,
    silent: BTreeMap<Name, BTreeSet<u64>>,
    expired: BTreeSet<Name>,
}

impl Configuration {
    /// Those of an empty metazone.
    pub(super) fn new(sealer: Arc<KeySealer>) -> Configuration {
        let (access, orphaned, local, views, revoked, silent, expired) = Default::default();
        Configuration { tables: Tables::new(&TABLES, sealer), access, orphaned, local, views, revoked, silent, expired }
    }

    /// Those in a later version of the zones, and whether they differ. The cost depends on what has changed.
    pub(super) fn after(&self, zones: &ZoneSet) -> (Configuration, bool) {
        let mut next = self.clone();
        let mut changed = next.tables.advance(zones.get(&metazone_name()));
        next.orphaned = self.orphaned.after(zones, &next.tables, &changed);
        if next.orphaned != self.orphaned {
            changed.extend(self.orphaned.iter().chain(next.orphaned.iter()).map(|rule| RowId::of::<Rule>(rule)));
        }
        if changed.iter().any(LocalNames::depends_on) {
            Arc::make_mut(&mut next.local).update(&next.tables, &changed);
        }
        if changed.iter().any(|id| id.is::<View>()) {
            next.views = Arc::new(Views::new(next.tables.all::<View>().map(|row| row.value)));
        }
        next.silent.clear();
        for text in shared_facts(zones, SharedFactKind::Silent) {
            let read = |(zone, since): (&str, &str)| Some((zone.parse().ok()?, since.parse().ok()?));
            if let Some((zone, since)) = text.split_once(' ').and_then(read) {
                next.silent.entry(zone).or_default().insert(since);
            }
        }
        next.expired =
            shared_facts(zones, SharedFactKind::Expired).iter().filter_map(|text| text.parse().ok()).collect();
        let remembers_others = *self.access.private.remembered() != zones.remembered_private;
        if remembers_others {
            Arc::make_mut(&mut next.access).private.remember(&zones.remembered_private);
        }
        let differs =
            !changed.is_empty() || remembers_others || (&next.silent, &next.expired) != (&self.silent, &self.expired);
        next.revoke(self.revoked.pending(&next.tables), changed);
        (next, differs)
    }

    /// The same with further revocations. `None` if it has all of them.
    pub(super) fn revoking(&self, revocations: &Revocations) -> Option<Configuration> {
        let mut revoked = self.revoked.clone();
        revoked.extend(revocations.pending(&self.tables));
        (revoked != self.revoked).then(|| {
            let mut next = self.clone();
            next.revoke(revoked, BTreeSet::new());
            next
        })
    }

    /// Applies revocations, and updates the index of keys and rules for them and for the changed rows.
    fn revoke(&mut self, revoked: Revocations, mut changed: BTreeSet<RowId>) {
        changed.append(&mut self.tables.hide(&revoked.credentials));
        self.revoked = revoked;
        for id in changed {
            if id.is::<Rule>() {
                let applies = self.tables.get::<Rule>(&id.key).is_some() && !self.orphaned.contains(&id.key);
                Arc::make_mut(&mut self.access).set_rule(&id.key, applies);
            } else if let (true, Ok(name)) = (id.is::<TsigKey>(), id.key.parse()) {
                Arc::make_mut(&mut self.access).set_key(name, self.tables.get::<TsigKey>(&id.key).as_deref());
            } else if let (true, Ok(origin)) = (id.is::<ZonePrivacy>(), id.key.parse()) {
                let is_private = ZonePrivacy::of(&origin, &self.tables) == Some(true);
                Arc::make_mut(&mut self.access).private.set(origin, is_private);
            }
        }
    }

    /// The cluster's configuration.
    pub fn tables(&self) -> &Tables {
        &self.tables
    }

    /// The settings that all nodes share.
    pub fn settings(&self) -> SettingLog<'_> {
        SettingLog::new(&self.tables)
    }

    /// The TSIG key with this name.
    pub fn key(&self, name: &Name) -> Option<&TsigKey> {
        self.tables.get(&name.to_string()).map(|row| row.value)
    }

    /// The access rules, also those that only a later release understands.
    pub fn rules(&self) -> Vec<String> {
        self.tables.all::<Rule>().map(|rule| rule.text.clone()).collect()
    }

    /// Whether one of them permits nothing, because it was meant for a deleted zone.
    pub fn is_orphaned(&self, rule: &str) -> bool {
        self.orphaned.contains(rule)
    }

    /// The TSIG keys and the access rules, indexed for DNS requests.
    pub fn access(&self) -> &Arc<Access> {
        &self.access
    }

    /// The local names, indexed for queries.
    pub fn local(&self) -> &LocalNames {
        &self.local
    }

    /// The views, indexed by their networks.
    pub fn views(&self) -> &Views {
        &self.views
    }

    /// The token with this hash of its secret.
    pub fn token(&self, hash: &str) -> Option<&Token> {
        self.tables.find(hash).map(|row| row.value)
    }

    /// The user with this name.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users_named(name).next()
    }

    /// Usually one. After concurrent changes of the password there is one for each password, until the next change.
    pub fn users_named(&self, name: &str) -> impl Iterator<Item = &User> + use<'_> {
        self.tables.rows(&User::key_of(name)).map(|row| row.value)
    }

    fn ended(&self, user: &str, login_ms: u64) -> Option<&EndedSessions> {
        let stored = self.tables.with_prefix::<Logout>(&format!("{user} ")).into_iter().map(|row| &row.value.sessions);
        stored.chain(&self.revoked.sessions).find(|ended| ended.covers(user, login_ms))
    }

    /// Whether the user has logged out of the session with this login time.
    pub fn has_ended(&self, user: &str, login_ms: u64) -> bool {
        self.ended(user, login_ms).is_some()
    }

    /// The login time for a new session. It is outside all ended ranges, whatever the clocks of other nodes say.
    pub fn next_login_ms(&self, user: &str, now_ms: u64) -> u64 {
        let mut login_ms = now_ms;
        while let Some(ended) = self.ended(user, login_ms) {
            login_ms = ended.last_ms.wrapping_add(1 + now_ms % 1000);
        }
        login_ms
    }

    /// Whether an administrator has named this `file://` source as a blocklist.
    pub fn is_approved_file(&self, source: &str) -> bool {
        self.tables.get::<ListFile>(source).is_some()
    }

    /// The secondary zones that users have added. The members of consumed catalog zones are not among them.
    pub fn mirrors(&self) -> impl Iterator<Item = &SecondaryZone> {
        self.tables.all().map(|row| row.value)
    }

    /// One of them.
    pub fn mirror(&self, origin: &Name) -> Option<&SecondaryZone> {
        self.tables.get(&origin.to_string()).map(|row| row.value)
    }

    /// The catalog zones that the cluster generates for other name servers.
    pub fn catalogs(&self) -> BTreeSet<Name> {
        self.tables.all::<CatalogZone>().map(|row| row.origin.clone()).collect()
    }

    /// The zones whose primaries do not answer, each with the times of the last answer that members noted, in seconds since 1970.
    pub fn silent(&self) -> &BTreeMap<Name, BTreeSet<u64>> {
        &self.silent
    }

    /// The zones whose primaries have not answered for too long.
    pub fn expired(&self) -> &BTreeSet<Name> {
        &self.expired
    }
}
