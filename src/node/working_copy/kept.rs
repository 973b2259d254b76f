//! Records that a save without a marker could not remove.
//!
//! Without its marker, the version that a text was made from is unknown. So the save counts as a deployment, and records that
//! were never deployed stay. The same goes for the newer records of an included file. The status reports them.

use grapevine_dns::master::rdata_to_text;
use grapevine_dns::text::and_more;
use grapevine_dns::zone::{Change, Name, RecordKey};

use super::file::File;
use super::{DirectoryKind, Text, WorkingCopy};

impl File {
    /// The records that an author took out of the file together with its marker. A deployment tool has never had them in its
    /// text, so after its first deployment it takes nothing out.
    pub(super) fn taken_out_by(&self, text: &Text) -> Vec<RecordKey> {
        let before = self.accepted.and_then(|accepted| accepted.marker).and_then(|marker| self.shown(marker));
        let Some(before) = before.filter(|_| text.marker.is_none() && !self.baseline.is_of_deployment()) else {
            return Vec::new();
        };
        let removed = |change| if let Change::Remove(key) = change { Some(key) } else { None };
        before.diff(&text.zone).into_iter().filter_map(removed).collect()
    }
}

impl WorkingCopy {
    /// Why records are still there that the last save of the file no longer had, as text. `None` if there are none.
    pub fn kept(&self, origin: &Name) -> Option<String> {
        let file = self.files.get(origin).filter(|_| self.kind == DirectoryKind::Edited)?;
        let served = self.served(origin).filter(|served| served.serial() >= file.applied)?;
        let mut kept = file.taken_out.iter().filter(|key| served.has(key));
        let RecordKey { owner, rtype, rdata } = kept.next()?;
        let (rdata, others) = (rdata_to_text(*rtype, rdata.as_wire()), kept.count());
        let quoted = if rdata.contains(['"', ' ', ';']) {
            format!("'{owner} {rtype} {rdata}'")
        } else {
            format!("{owner} {rtype} {rdata}")
        };
        let others = and_more(others);
        Some(format!(
            "the last save of {origin} removed {owner} {rtype} {rdata}{others}, but the zone keeps what was removed: the file \
             or an included one lacked the line `; grapevine: …` or was shared, so it removes only records of its previous \
             save of that kind. To remove it, delete it from the file once more, or use \
             `grapevine record remove {origin} {quoted}`"
        ))
    }
}
