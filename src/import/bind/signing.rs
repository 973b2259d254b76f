//! Finds the DNSSEC keys of imported zones, so that the zones stay valid with the DS records in their parents.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use grapevine_dns::zone::{Name, RecordType, Zone};
use grapevine_features::dnssec::{SignZone, keys_by_zone, keys_in_use, read_keys};

use super::zone_file::StoredZone;
use crate::named_conf::ZoneStorage;

/// The private keys in the directories that were read so far. Many zones share one.
#[derive(Default)]
pub(super) struct KeySearch(BTreeMap<PathBuf, BTreeMap<Name, Vec<PathBuf>>>);

impl KeySearch {
    /// The request that continues the signing of a zone. The error says what the zone loses without its keys.
    pub(super) fn find(
        &mut self,
        stored: &StoredZone,
        directory: &Path,
        storage: &ZoneStorage,
    ) -> Result<Option<SignZone>, String> {
        let (origin, has_signatures) = (stored.zone.origin(), stored.zone.is_signed());
        let served = stored.signed_copy.as_ref().or(has_signatures.then_some(&stored.zone));
        if !has_signatures && (!storage.is_signed || storage.is_going_insecure && !served.is_some_and(Zone::is_signed))
        {
            return Ok(None);
        }
        let of_keys = storage.key_directory.as_ref().map_or_else(|| directory.to_owned(), |it| directory.join(it));
        match self.usable(stored, &of_keys) {
            Ok(keys) => {
                let denial = served.map_or(storage.has_nsec3, Zone::has_nsec3).then(|| "nsec3".to_owned());
                // BIND withholds the CDS records of a new zone while caches can have answers without signatures.
                let in_use = stored.signed_copy.as_ref().is_none_or(|copy| copy.apex().get(RecordType::CDS).is_some());
                Ok(Some(SignZone { denial, in_use, ..keys }))
            }
            Err(why) if has_signatures => Err(format!(
                "the signing of {origin}, because {why}: it accepts no updates, and its signatures will expire. Import \
                 its keys with `grapevine dnssec sign {origin} --key FILE`, or apply each newly signed file"
            )),
            Err(why) => Err(format!(
                "the signatures of {origin}, because {why}: validating resolvers refuse the unsigned zone while its parent \
                 has a DS record. Import it with `--from ADDRESS`, or remove the DS record first"
            )),
        }
    }

    fn usable(&mut self, stored: &StoredZone, directory: &Path) -> Result<SignZone, String> {
        let origin = stored.zone.origin();
        let mut in_directory = |place: &Path| {
            let place = Path::new(".").join(place);
            self.0.entry(place.clone()).or_insert_with(|| keys_by_zone(&place)).get(origin).cloned()
        };
        let files = in_directory(directory).or_else(|| in_directory(stored.file.parent()?));
        let files = files.ok_or_else(|| {
            format!("no private key of it can be read in {}", Path::new(".").join(directory).display())
        })?;
        let keys = read_keys(origin, &files).map_err(|failure| failure.to_string())?;
        let keys = keys_in_use(stored.signed_copy.as_ref().unwrap_or(&stored.zone), keys)?;
        // The cluster gets the zone without signatures, so the dates in the files must permit the keys too.
        keys_in_use(&Zone::new(origin.clone(), stored.zone.soa().clone(), 0), keys)
    }
}
