//! Keeps the serials of views rising when a primary lowers that of their base zone.
//!
//! Clients get the low 32 bits of a serial, and the next 8 count its wraps. The bits above them add up its falls, and the views add
//! that sum. So it replicates atomically with the version that has the lower serial.

use grapevine_dns::zone::{serial_gt, served_serial};

/// The lowest bit of the sum.
const SUM_SHIFT: u32 = 40;
/// The unit of the sum, in serials.
const UNIT: u64 = 1 << 24;
/// The sum stops here, after at least 256 falls, because nodes refuse serials above 2^56.
const MAX_SUM: u64 = 1 << 15;

/// The serial for a version that follows `last`. Without views, a fall counts as one unit, so that a later view stays less than
/// 2^31 above its base.
pub(super) fn with_fall_counted(serial: u64, last: u64, has_views: impl FnOnce() -> bool) -> u64 {
    let (before, after) = (served_serial(last), served_serial(serial));
    if after == before || serial_gt(after, before) || serial >> SUM_SHIFT >= MAX_SUM {
        return serial;
    }
    let units = if has_views() { u64::from(before.wrapping_sub(after)) / UNIT + 1 } else { 1 };
    serial + (units << SUM_SHIFT)
}

/// The part that a base zone has in the serials of its views. `deleted` is the serial in its stub, which can have the falls of a
/// concurrent incarnation.
pub fn serial_in_views(serial: u64, deleted: u64) -> u64 {
    serial + (serial.max(deleted) >> SUM_SHIFT) * UNIT
}
