//! The content of a zone as BIND serves it: its file, and the dynamic updates in its journal.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use grapevine_dns::master::{ZoneFile, render};
use grapevine_dns::zone::{Name, RecordType, Zone, ZoneContent, serial_gt};
use grapevine_features::history::commands::apply::read_file;
use grapevine_features::zones::read;

use crate::named_conf::{ZoneStorage, apply_journal, read_raw};

/// A zone from BIND's files.
pub(super) struct StoredZone {
    pub(super) file: PathBuf,
    pub(super) zone: Zone,
    /// The text of that zone.
    pub(super) text: String,
    /// Why the text lacks the comments of the file, if it does.
    pub(super) lost_layout: Option<&'static str>,
    /// The message about a journal that cannot be used.
    pub(super) lost_updates: Option<String>,
    /// The first warning about the file, with its position.
    pub(super) warning: Option<String>,
    /// The copy that BIND signs and serves with `inline-signing`.
    pub(super) signed_copy: Option<Zone>,
}

impl StoredZone {
    /// Relative names of files begin in `directory`.
    pub(super) fn read(
        origin: &Name,
        directory: &Path,
        file: &str,
        storage: &ZoneStorage,
    ) -> anyhow::Result<StoredZone> {
        let file = directory.join(file);
        let journal =
            storage.journal.as_ref().map_or_else(|| file.with_added_extension("jnl"), |it| directory.join(it));
        let (written, source) = if storage.is_raw {
            (raw_content(&file, origin)?, None)
        } else {
            let (_, parsed, bytes) = read_file(&file, Ok(origin.clone()))?;
            (parsed.zone().to_content(), Some((parsed, bytes)))
        };
        let updated = with_journal(written.clone(), &journal);
        let lost_updates = updated.as_ref().err().map(|problem| {
            format!(
                "the dynamic updates of {origin} in {}, because {problem}: run `rndc sync -clean` before the import, or import \
                 the zone with `--from ADDRESS`",
                journal.display()
            )
        });
        let mut content = updated.unwrap_or_else(|_| written.clone());
        let signed_copy = storage.is_signed.then(|| signed_copy(&file, origin)).flatten();
        // Secondaries have the serial of the signed copy, which rises with each renewal of signatures.
        if let Some(serial) =
            signed_copy.as_ref().map(|it| it.soa().serial).filter(|it| serial_gt(*it, content.soa.serial))
        {
            content.soa.serial = serial;
        }
        // In these records BIND notes how far it has signed the zone.
        if !content.rrsets.contains_key(&(origin.clone(), RecordType::RRSIG)) {
            content.rrsets.retain(|(_, rtype), _| *rtype != RecordType::SIGNING_STATE);
        }
        let zone = Zone::from_content(&content);
        let warning = source.as_ref().and_then(|(parsed, _)| parsed.warnings().first());
        let warning = warning.map(|it| format!("{}:{}: {}", it.path, it.line, it.message));
        let kept = source.map(|(parsed, bytes)| with_layout(&parsed, bytes, (content != written).then_some(&zone)));
        let (text, lost_layout) = match kept {
            Some(Ok(text)) => (text, None),
            other => (String::from_utf8(render(&zone, None))?, other.and_then(Result::err)),
        };
        Ok(StoredZone { file, zone, text, lost_layout, lost_updates, warning, signed_copy })
    }

    /// Removes the records that a signer has added. The cluster makes its own.
    pub(super) fn remove_signatures(&mut self) -> anyhow::Result<()> {
        let mut content = self.zone.to_content();
        content.rrsets.retain(|(_, rtype), _| !rtype.belongs_to_signing() && *rtype != RecordType::SIGNING_STATE);
        self.zone = Zone::from_content(&content);
        self.text = String::from_utf8(render(&self.zone, None))?;
        Ok(())
    }
}

/// The text of a file, with the content of `changed` if there is one. The error says why its layout cannot be kept.
fn with_layout(file: &ZoneFile, bytes: Vec<u8>, changed: Option<&Zone>) -> Result<String, &'static str> {
    if file.texts().count() > 1 {
        return Err("it includes other files");
    }
    let patched = changed.and_then(|zone| file.patch(zone, None).pop()).map_or(bytes, |(_, text)| text);
    String::from_utf8(patched).map_err(|_| "it is not encoded as UTF-8")
}

fn raw_content(file: &Path, origin: &Name) -> anyhow::Result<ZoneContent> {
    let bytes = read(file).map_err(|error| anyhow!("{}: cannot read it: {error}", file.display()))?;
    read_raw(&bytes, origin).map_err(|error| anyhow!("{}: {error}", file.display()))
}

fn with_journal(content: ZoneContent, journal: &Path) -> anyhow::Result<ZoneContent> {
    match read(journal) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(content),
        bytes => Ok(apply_journal(content, &bytes.map_err(|error| anyhow!("it cannot be read ({error})"))?)?),
    }
}

/// `None` if BIND has not written one yet, or signs the main file itself.
fn signed_copy(file: &Path, origin: &Name) -> Option<Zone> {
    let copy = file.with_added_extension("signed");
    // The option `masterfile-format` applies to it too, but its default here is `raw`.
    let as_text = |_| read_file(&copy, Ok(origin.clone())).map(|(_, parsed, _)| parsed.zone().to_content());
    let content = raw_content(&copy, origin).or_else(as_text).ok()?;
    let updated = with_journal(content.clone(), &copy.with_added_extension("jnl"));
    Some(Zone::from_content(&updated.unwrap_or(content)))
}
