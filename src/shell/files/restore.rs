//! Writes the served zone back into a file whose text was rejected.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;

use super::effort::{Effort, TooLong};
use super::rewrite::{Composed, Texts};
use super::work::FileWork;
use super::write_back::{compose, fresh};
use super::{read, write};
use crate::working_copy::{FileEvent, marker_of};
use crate::zone::Zone;

impl FileWork {
    /// Writes the zone into its file and keeps a copy of the person's text. Returns a description of the result.
    pub(super) fn restore(&mut self) -> Result<io::Result<(String, FileEvent)>, TooLong> {
        let Some(zone) = self.copy.served(&self.origin) else {
            return Ok(Err(io::Error::other(
                "no such zone is served, so there is nothing to restore the file from: correct the file, or remove it",
            )));
        };
        self.effort.check(&zone)?;
        let path = self.path();
        let composed = self.compose_restored(&path, &zone)?;
        Ok(composed.and_then(|composed| self.replace(&path, &zone, composed)))
    }

    fn replace(&mut self, path: &Path, zone: &Arc<Zone>, mut composed: Composed) -> io::Result<(String, FileEvent)> {
        let mut kept = Vec::new();
        composed.before = BTreeMap::new();
        for name in composed.texts.keys() {
            self.around.includable.check_replace(path, Path::new(name)).map_err(|refusal| {
                io::Error::other(format!("{name} is not replaced; remove it, and reject again. The reason: {refusal}"))
            })?;
            match fs::read(name) {
                Ok(text) => {
                    kept.push(write::copy_aside(Path::new(name), &text, "rejected")?.display().to_string());
                    composed.before.insert(name.clone(), text.into());
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        let is_anew = composed.anew;
        let Some(event) = self.store(path, zone, composed)? else {
            return Err(io::Error::other("the file was saved again at this moment; look at `grapevine status` again"));
        };
        let restored = if is_anew && !kept.is_empty() {
            "the file is written anew without its comments, because its last accepted text is not known"
        } else {
            "the file is restored"
        };
        let told = match kept.is_empty() {
            true => restored.to_owned(),
            false => format!("{restored}; its text is kept in {}", kept.join(", ")),
        };
        Ok((told, event))
    }

    /// The zone as a text, based on the last accepted text with its comments, or else new.
    fn compose_restored(&self, path: &Path, zone: &Zone) -> Result<io::Result<Composed>, TooLong> {
        let (origin, includable, marker) = (&self.origin, &self.around.includable, Some(marker_of(zone)));
        if let Some(text) = self.around.cache.text(origin).and_then(|kept| kept.text()).map(Arc::<[u8]>::from) {
            let name = path.to_string_lossy().into_owned();
            let texts = Texts::from([(name.clone(), text.clone())]);
            if let Ok(reading) = read::assemble(path, origin, &texts, includable, None, &Effort::default())
                && let Ok(file) = &reading.parsed
            {
                return Ok(compose(path, file, zone, marker, None, &self.shared).map(|mut composed| {
                    composed.texts.entry(name).or_insert(text);
                    composed
                }));
            }
        }
        match read::read(path, origin, includable, None, &self.effort) {
            Err(read::Unread::TooLong) => Err(TooLong),
            Ok(read::Reading { parsed: Ok(file), .. }) => Ok(compose(path, &file, zone, marker, None, &self.shared)),
            _ => Ok(fresh(path, zone, marker)),
        }
    }
}
