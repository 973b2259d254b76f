//! Finds zones from before views whose names now stand for overlays.

use grapevine_dns::zone::Name;
use grapevine_replication::{Replica, StoredState, metazone_genesis};

use crate::registry::TABLES;
use crate::tables::{RowId, Tables};
use crate::view::View;

/// A stored zone whose last label reads as a view that never existed. It would be hidden like an overlay.
pub fn zone_with_reserved_name(saved: &StoredState) -> Option<Name> {
    let id = metazone_genesis().incarnation();
    let zones = saved.zones.iter().filter(|zone| zone.incarnation == id).cloned().collect();
    let (replica, mut tables) = (
        Replica::load(StoredState { zones, ..StoredState::default() }, &TABLES).0,
        Tables::new(&TABLES, Default::default()),
    );
    tables.advance(Some(replica.metazone_snapshot()));
    let is_hidden =
        |origin: &&Name| origin.view().is_some_and(|view| !tables.has_had_key(&RowId::of::<View>(view.as_str())));
    replica.metazone().origins().map(|(origin, _)| origin).find(is_hidden).cloned()
}
