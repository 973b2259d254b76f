//! A cache of unpacked owners for one pass over the changes of an edit.
//!
//! Unpacking an owner takes time in proportion to its records. Without the cache, an edit of all records of a large RRset
//! would be quadratic.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use grapevine_dns::zone::{Name, RecordKey};

use crate::owner_state::{OwnerState, Stamps};
use crate::state::ZoneState;

/// Owners with fewer records are unpacked on every use, so that an edit of a million names does not keep them all.
const MIN_RECORDS: usize = 16;

/// The live content of the owners of a state.
pub(super) struct OwnerCache<'s> {
    state: &'s ZoneState,
    large: RefCell<BTreeMap<Name, Rc<OwnerState>>>,
}

impl<'s> OwnerCache<'s> {
    pub(super) fn new(state: &'s ZoneState) -> Self {
        OwnerCache { state, large: RefCell::default() }
    }

    /// The live content of an owner.
    pub(super) fn live(&self, owner: &Name) -> Rc<OwnerState> {
        if let Some(live) = self.large.borrow().get(owner) {
            return Rc::clone(live);
        }
        let live = Rc::new(self.state.live(owner));
        if live.with_marks().map(|(_, rrset)| rrset.records.len()).sum::<usize>() >= MIN_RECORDS {
            self.large.borrow_mut().insert(owner.clone(), Rc::clone(&live));
        }
        live
    }

    /// The stamps of a record; empty if it is not live.
    pub(super) fn stamps(&self, key: &RecordKey) -> Stamps {
        self.live(&key.owner).stamps_of(key)
    }
}
