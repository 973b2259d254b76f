//! Writes the served zone back into a file whose text was rejected.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use grapevine_dns::master::Level;
use grapevine_dns::zone::Zone;
use grapevine_node::working_copy::FileEvent;

use super::atomic_write;
use super::compose::fresh;
use super::read::{self, Reading};
use super::work::FileWork;
use super::work_budget::{TooLong, WorkBudget};
use super::write_journal::Composed;

impl FileWork {
    /// Writes the zone into its file and keeps a copy of the user's text. Returns a description of the result.
    pub(super) fn restore(&mut self) -> Result<io::Result<String>, TooLong> {
        let Some(zone) = self.copy.served(&self.origin) else {
            return Ok(Err(io::Error::other(
                "no such zone is served, so there is nothing to restore the file from: correct the file, or remove it",
            )));
        };
        self.budget.check(&zone)?;
        let path = self.path();
        let composed = self.compose_restored(&path, &zone)?;
        Ok(composed.and_then(|composed| self.replace(&path, &zone, composed)))
    }

    fn replace(&mut self, path: &Path, zone: &Arc<Zone>, mut composed: Composed) -> io::Result<String> {
        let mut kept = Vec::new();
        composed.before = BTreeMap::new();
        for name in composed.texts.keys() {
            match self.access(path).open_to_replace(Path::new(name)) {
                Ok(it) => drop(composed.before.insert(name.clone(), read::read_opened(&it.file, &it.metadata)?.0)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(refusal) => {
                    let message = format!("{name} is not replaced; remove it, and reject again. The reason: {refusal}");
                    return Err(io::Error::other(message));
                }
            }
        }
        composed.texts.retain(|name, text| composed.before.get(name) != Some(text));
        for (name, text) in composed.before.iter().filter(|(name, _)| composed.texts.contains_key(*name)) {
            kept.push(atomic_write::copy_aside(Path::new(name), text, "rejected")?.display().to_string());
        }
        // A save of a shared file may still have to be merged into the restored text.
        let file = composed.reading.parsed.as_ref();
        let is_current =
            file.is_ok_and(|file| file.marker() == Some(self.copy.marker(zone)) && file.zone().has_same_content(zone));
        if is_current {
            self.record_bases(None, &composed.reading)?;
        }
        // The user waits for the result.
        self.is_in_batch = false;
        let is_anew = composed.anew;
        let Some(event) = self.write(zone, composed)? else {
            return Err(io::Error::other(
                "the file is open for writing, or was saved again at this moment; look at `grapevine status` again",
            ));
        };
        self.tell(if is_current { event } else { FileEvent::Unchanged });
        let restored = if is_anew && !kept.is_empty() {
            "the file is written anew without its comments, because its last accepted text is not known"
        } else {
            "the file is restored"
        };
        Ok(match kept.is_empty() {
            true => restored.to_owned(),
            false => format!("{restored}; its text is kept in {}", kept.join(", ")),
        })
    }

    /// The zone as a text, based on the last accepted text with its comments, or else new.
    fn compose_restored(&self, path: &Path, zone: &Zone) -> Result<io::Result<Composed>, TooLong> {
        let (origin, includable, marker) = (&self.origin, &self.context.includable, self.copy.marker(zone));
        if let Some(mut texts) = self.kept_texts() {
            texts.retain(|name, _| Path::new(name) == path || !self.includes.is_shared(name));
            let is_changed =
                texts.iter().any(|(name, text)| read::read_text(Path::new(name)).ok().as_deref() != Some(text));
            let has_shared_save = |file| is_changed && !self.context.cache.bases(origin).saved(file).is_empty();
            match read::assemble(path, origin, &texts, includable, None, &WorkBudget::default()) {
                // Only the zone's own texts are rejected. A patch would also exclude the changes of the shared file.
                Ok(reading) if reading.parsed.as_ref().is_ok_and(has_shared_save) => {
                    return Ok(Ok(Composed { texts, before: BTreeMap::new(), reading, anew: false, model: None }));
                }
                Ok(Reading { parsed: Ok(file), .. }) => {
                    let with_all = |it: Composed| Composed { texts: texts.into_iter().chain(it.texts).collect(), ..it };
                    return Ok(self.compose(&file, zone, marker, None).map(with_all));
                }
                Ok(Reading { parsed: Err(found), .. })
                    if !is_changed && !self.includes.shared.is_empty()
                        || found.iter().any(|it| it.level == Level::Error && self.includes.is_shared(&it.path)) =>
                {
                    return Ok(Err(io::Error::other(
                        "the error comes from a shared file, which Grapevine does not write: correct it there, or in the main file",
                    )));
                }
                _ => {}
            }
        }
        match read::read(path, origin, includable, None, &self.budget) {
            Err(read::Unread::TooLong) => Err(TooLong),
            Ok(Reading { parsed: Ok(file), .. }) => Ok(self.compose(&file, zone, marker, None)),
            _ => Ok(fresh(path, zone, marker)),
        }
    }
}
