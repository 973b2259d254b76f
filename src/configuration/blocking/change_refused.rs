//! The reasons why a change of the configuration is refused.

use grapevine_dns::zone::Name;

use crate::blocking::BlockingRefusal;
use crate::local::LocalRefusal;
use crate::tables::TableError;
use crate::view::ViewRefusal;

/// Why a change is refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ChangeRefused {
    /// A row cannot be changed.
    #[error(transparent)]
    Table(#[from] TableError),
    /// The blocking configuration cannot be changed.
    #[error(transparent)]
    Blocking(Box<BlockingRefusal>),
    /// The local names cannot be changed.
    #[error(transparent)]
    Local(#[from] LocalRefusal),
    /// A view or its records cannot be changed.
    #[error(transparent)]
    View(#[from] ViewRefusal),
    /// A zone to mirror exists already.
    #[error("zone {0} exists already; delete it first, or choose another")]
    ZoneExists(Name),
    /// A TSIG key with this name has another secret.
    #[error("key {0} exists with another secret; remove it first")]
    KeyExists(Name),
}

impl From<BlockingRefusal> for ChangeRefused {
    fn from(reason: BlockingRefusal) -> ChangeRefused {
        ChangeRefused::Blocking(Box::new(reason))
    }
}
