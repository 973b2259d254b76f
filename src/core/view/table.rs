//! The replicated rows of views, and their edits.

use std::collections::BTreeSet;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role, RowChange, Tables};
use crate::zone::{Name, RecordType, ViewName};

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
    /// The base zone is the catalog, or belongs to blocking.
    #[error("{0} is an internal zone, so a view cannot change it")]
    InternalBase(Name),
    /// A new overlay would raise the view's serial by half of its range or more.
    #[error("with the serial {0}, the view's serial would fall, because the base's is added; use 1")]
    SerialTooHigh(u32),
    /// A dynamic update would change records of the base.
    #[error("the view inherits {0} {1} from the base zone, so an update in the view cannot change it")]
    Inherited(Name, RecordType),
    /// An overlay was to be signed, transferred in or generated.
    #[error(
        "{0} belongs to a view, so it cannot be a pre-signed, secondary or catalog zone, or have its own DNSSEC keys"
    )]
    OnlyRecords(Name),
}

impl ViewEdit {
    /// The change of the view's row.
    pub fn row_change(&self, tables: &Tables) -> Result<RowChange, ViewRefusal> {
        let (ViewEdit::Add(View { name, networks })
        | ViewEdit::Set(View { name, networks })
        | ViewEdit::Remove(View { name, networks })) = self;
        let given = BTreeSet::from_iter(networks);
        let mut kept = match (tables.get::<View>(name.as_str()), self) {
            (Some(row), _) => row.networks.clone(),
            (None, ViewEdit::Add(_)) if tables.all::<View>().count() < MAX_VIEWS => Vec::new(),
            (None, ViewEdit::Add(_)) => return Err(ViewRefusal::TooMany),
            (None, _) => return Err(ViewRefusal::NoSuchView(name.clone())),
        };
        let mut listed = BTreeSet::from_iter(kept.clone());
        if let ViewEdit::Remove(_) = self {
            if let Some(network) = networks.iter().find(|network| !listed.contains(network)) {
                return Err(ViewRefusal::NotListed(*network, name.clone()));
            }
            kept.retain(|network| !given.contains(network));
        } else {
            for other in tables.all::<View>().filter(|other| other.name != *name) {
                if let Some(network) = other.networks.iter().find(|network| given.contains(network)) {
                    return Err(ViewRefusal::Taken(*network, other.name.clone()));
                }
            }
            kept.retain(|network| matches!(self, ViewEdit::Add(_)) || given.contains(network));
            kept.extend(networks.iter().filter(|network| listed.insert(**network)));
            if kept.len() > MAX_NETWORKS {
                return Err(ViewRefusal::TooMany);
            }
        }
        Ok(RowChange::put(&View { name: name.clone(), networks: kept }))
    }
}
