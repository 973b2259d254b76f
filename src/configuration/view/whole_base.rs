//! Keeps a secondary or pre-signed zone from replacing the base of a view unnoticed. Such a zone has no overlays.

use grapevine_dns::zone::{Name, ViewName, ZoneSet, serial_gt};

use super::serial::ViewSerials;
use super::table::ViewRefusal;

/// Refuses a secondary or pre-signed zone with this origin if one of the views has records in it.
pub fn check_whole_base(zones: &ZoneSet, views: &[ViewName], origin: &Name) -> Result<(), ViewRefusal> {
    let has_records = |overlay: &Name| zones.get(overlay).is_some_and(|it| it.written_count() > 0);
    overlays(views, origin).find(has_records).map_or(Ok(()), |overlay| Err(ViewRefusal::HiddenOverlay(overlay)))
}

/// The same for the first version of a pre-signed zone. Its serial must exceed that of each view, which cannot add to it.
pub fn check_signed_base(zones: &ZoneSet, views: &[ViewName], origin: &Name, serial: u32) -> Result<(), ViewRefusal> {
    check_whole_base(zones, views, origin)?;
    let serials = ViewSerials::new(zones);
    let served = overlays(views, origin).filter(|overlay| serials.has_existed(overlay) && serials.was_served(overlay));
    let higher = served.map(|overlay| (serials.of(&overlay), overlay)).filter(|(last, _)| !serial_gt(serial, *last));
    let highest = higher.max_by_key(|(last, _)| last.wrapping_sub(serial));
    highest.map_or(Ok(()), |(last, overlay)| Err(ViewRefusal::FallingSerial(overlay, last)))
}

fn overlays(views: &[ViewName], origin: &Name) -> impl Iterator<Item = Name> {
    views.iter().filter_map(move |view| origin.in_view(Some(view)).ok())
}
