//! The replicated rows of views, and their edits.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Name, RecordType, ViewName, coexistence};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, OrderedSet, Permission, Role, RowChange, Tables};

/// The most views. Each edit of a zone is applied to all views that have records in it.
const MAX_VIEWS: usize = 1000;
/// The most networks in one view. Each node reads them all after a change.
const MAX_NETWORKS: usize = 20_000;

/// A view.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct View {
    /// Its name.
    pub name: ViewName,
    /// The networks of its clients. Without any, only access rules select it.
    pub networks: Vec<IpNet>,
}

impl Kind for View {
    const TABLE: &str = "view";
    const NOUN: &str = "view";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::list("networks")];

    fn key(&self) -> String {
        self.name.to_string()
    }
}

/// A change of a view's networks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ViewEdit {
    /// Adds networks, and creates the view if necessary.
    Add(View),
    /// Replaces the networks of an existing view.
    Set(View),
    /// Removes networks from an existing view.
    Remove(View),
}

/// Why a change of a view or of its records is refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ViewRefusal {
    /// The view does not exist.
    #[error("there is no view {0}")]
    NoSuchView(ViewName),
    /// Another view has exactly this network.
    #[error("{0} belongs to the view {1}; remove it there first, or use a narrower network")]
    Taken(IpNet, ViewName),
    /// The view does not list a network that is to be removed.
    #[error("the view {1} does not list {0}; to exclude a part of a network, put that part into another view")]
    NotListed(IpNet, ViewName),
    /// A limit is exceeded.
    #[error("there can be {MAX_VIEWS} views with {MAX_NETWORKS} networks each")]
    TooMany,
    /// An overlay without an SOA record has no base zone.
    #[error("there is no zone {0}, and the view has no SOA record for it")]
    NoBase(Name),
    /// The base zone is not edited in the cluster.
    #[error("{0} is a secondary or pre-signed zone, so a view cannot change it")]
    WholeBase(Name),
    /// A secondary or pre-signed zone would hide the records of this overlay.
    #[error("{0} would no longer be served, because a view cannot change a secondary or pre-signed zone")]
    HiddenOverlay(Name),
    /// A pre-signed zone would lower the serial that the clients of this overlay get, which is the second.
    #[error(
        "the serial of {0} would fall from {1}, so its secondaries would keep the old zone; sign with a higher serial"
    )]
    FallingSerial(Name, u32),
    /// The base zone is the metazone, or belongs to blocking.
    #[error("{0} is an internal zone, so a view cannot change it")]
    InternalBase(Name),
    /// A new overlay would raise the view's serial by half of its range or more.
    #[error("with the serial {0}, the view's serial would fall, because the base's is added; use 1")]
    SerialTooHigh(u32),
    /// A dynamic update would change records of the base.
    #[error("the view inherits {0} {1} from the base zone, so an update in the view cannot change it")]
    Inherited(Name, RecordType),
    /// An overlay was to be pre-signed, transferred in or generated.
    #[error("{0} belongs to a view, so it cannot be a pre-signed, secondary or catalog zone")]
    OnlyRecords(Name),
    /// A dynamic update would give a name both a DNAME and a delegation.
    #[error("{}", coexistence::delegated_dname(.0))]
    DelegatedDname(Name),
    /// A dynamic update would add the first name below the DNAME at the second.
    #[error("{}", coexistence::below_dname(.0, .1))]
    BelowDname(Name, Name),
}

/// The views that a series of edits has changed. Each row is written once at the end, so the time is linear in the edits.
#[derive(Debug, Default)]
pub struct ViewDraft {
    networks: BTreeMap<ViewName, OrderedSet<IpNet>>,
    /// The views that each network was given to.
    given: BTreeMap<IpNet, BTreeSet<ViewName>>,
}

impl ViewDraft {
    /// Whether the view exists after the edits so far.
    pub fn has(&self, name: &ViewName, tables: &Tables) -> bool {
        self.networks.contains_key(name) || tables.get::<View>(name.as_str()).is_some()
    }

    /// Checks an edit and adds it.
    pub fn apply(&mut self, edit: &ViewEdit, tables: &Tables) -> Result<(), ViewRefusal> {
        let (ViewEdit::Add(View { name, networks })
        | ViewEdit::Set(View { name, networks })
        | ViewEdit::Remove(View { name, networks })) = edit;
        if !self.has(name, tables) && !matches!(edit, ViewEdit::Add(_)) {
            return Err(ViewRefusal::NoSuchView(name.clone()));
        }
        let stored = || tables.get::<View>(name.as_str()).into_iter().flat_map(|row| row.networks.clone()).collect();
        let (listed, given) = (self.networks.entry(name.clone()).or_insert_with(stored), BTreeSet::from_iter(networks));
        match edit {
            ViewEdit::Remove(_) => {
                let unlisted = given.into_iter().find(|network| !listed.remove(network));
                return unlisted.map_or(Ok(()), |network| Err(ViewRefusal::NotListed(*network, name.clone())));
            }
            ViewEdit::Set(_) => listed.retain(|network| given.contains(network)),
            ViewEdit::Add(_) => {}
        }
        listed.extend(networks.iter().copied());
        for network in networks {
            self.given.entry(*network).or_default().insert(name.clone());
        }
        if listed.count() > MAX_NETWORKS { Err(ViewRefusal::TooMany) } else { Ok(()) }
    }

    /// Checks that an undo gives no view a network that another one has.
    pub fn check_undo(before: &Tables, after: &Tables) -> Result<(), ViewRefusal> {
        let mut draft = ViewDraft::default();
        for view in after.all::<View>() {
            let had = BTreeSet::from_iter(
                before.get::<View>(view.name.as_str()).into_iter().flat_map(|it| &it.value.networks),
            );
            let networks = Vec::from_iter(view.networks.iter().filter(|it| !had.contains(it)).copied());
            if !networks.is_empty() {
                draft.apply(&ViewEdit::Add(View { name: view.name.clone(), networks }), after)?;
            }
        }
        draft.finish(after).map(drop)
    }

    /// Drops the edits of a view that is removed.
    pub fn forget(&mut self, name: &ViewName) {
        self.networks.remove(name);
    }

    /// Checks the result, and returns the changes of rows.
    pub fn finish(self, tables: &Tables) -> Result<Vec<RowChange>, ViewRefusal> {
        if self.networks.is_empty() {
            return Ok(Vec::new());
        }
        let row = |(name, networks): (&ViewName, &OrderedSet<IpNet>)| View {
            name: name.clone(),
            networks: networks.clone().into_vec(),
        };
        let changed = Vec::from_iter(self.networks.iter().map(row));
        let others = tables.all::<View>().map(|row| row.value).filter(|view| !self.networks.contains_key(&view.name));
        let all = Vec::from_iter(others.chain(&changed));
        if all.len() > MAX_VIEWS.max(tables.all::<View>().count()) {
            return Err(ViewRefusal::TooMany);
        }
        for View { name, networks } in all {
            let is_contested = |network: &&IpNet| {
                let mut receivers = self.given.get(network).into_iter().flatten().filter(|other| *other != name);
                receivers.any(|other| self.networks.get(other).is_some_and(|listed| listed.contains(network)))
            };
            if let Some(network) = networks.iter().find(is_contested) {
                return Err(ViewRefusal::Taken(*network, name.clone()));
            }
        }
        Ok(changed.iter().map(RowChange::put).collect())
    }
}
