//! Machines that are upgraded from the release `eff50b8`, one after another, while the others go on.
//!
//! While a machine is down, its disk gets what the earlier release would have written. The next start converts that by
//! the function of the real store.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Change, RecordType};
use grapevine_replication::migration::Converted;
use grapevine_replication::{Batch, Hlc, ZoneState};

use crate::oracle::origin;
use crate::script::Run;
use crate::workload::a_record;
use grapevine_replication::kept::{Kept, KeptZone};

/// The number of edits before and after each upgrade.
const EDITS: u32 = 12;

impl Run {
    /// Upgrades every machine whose disk has nothing that the earlier release did not know.
    pub fn upgrade(&mut self) {
        for index in 0..self.world.machines.len() {
            self.edit_plainly();
            if !self.world.machines[index].is_up() {
                continue;
            }
            self.crash(index);
            let is_old = make_old(&mut self.world.machines[index].disk.kept);
            self.world.report.count_if(is_old, "machines upgraded from the earlier release");
            self.edit_plainly();
            if is_old {
                convert(&mut self.world.machines[index].disk.kept);
            }
            self.restart();
            self.pass(Duration::from_secs(2));
        }
    }

    /// Edits on all machines, several in each millisecond, so that the earlier release would have used odd times.
    fn edit_plainly(&mut self) {
        let zone = origin("corp.example.");
        for number in 0..EDITS {
            let index = number as usize % self.world.machines.len();
            let record = a_record(&zone, &format!("old{}", number % 5), self.tickets as u32);
            if self.world.machines[index].is_up() {
                self.submit(index, &zone, vec![Change::Add(record)], None);
            }
            if number % 6 == 5 {
                self.pass(Duration::from_millis(30));
            }
        }
        self.pass(Duration::from_secs(1));
    }
}

/// Turns the content of a disk into that of the earlier release. Returns `false` if that is impossible, because there
/// are states or declarations in it.
fn make_old(kept: &mut Kept) -> bool {
    let is_first = |chunks: &Vec<Arc<[u8]>>| {
        ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).is_ok_and(|state| state.version().total() == 1)
    };
    let is_plain = |batch: &Arc<Batch>| {
        batch.hlc.0.is_multiple_of(2) && batch.adds.iter().all(|key| key.rtype != RecordType::RESERVED)
    };
    let could_be = |zone: &KeptZone| {
        zone.checkpoint.as_ref().is_none_or(|(_, chunks)| is_first(chunks)) && zone.journal.values().all(is_plain)
    };
    if !kept.zones.values().all(could_be) {
        return false;
    }
    for batch in kept.zones.values_mut().flat_map(|zone| zone.journal.values_mut()) {
        // It counted the edits of a millisecond by ones, and this release counts by twos.
        let Hlc(time) = batch.hlc;
        *batch = Arc::new(Batch { hlc: Hlc(time - (time & 0xffff) / 2), ..(**batch).clone() });
    }
    true
}

/// Converts what the earlier release wrote.
fn convert(kept: &mut Kept) {
    for zone in Converted::from_format_3(kept.read()).stored.zones {
        let journal = zone.journal.into_iter().collect();
        kept.zones.insert(zone.incarnation, KeptZone { checkpoint: zone.checkpoint, journal });
    }
}
