//! The reasons why a file is held, with messages that say what to do.

use grapevine_dns::master::{Diagnostic, Level, PRIVATE_LINE};
use grapevine_dns::zone::{Name, marked_but_public};

use super::TextHash;

/// The reason why a zone cannot be written into its file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteObstacle {
    /// The file or its directory is not writable.
    Access,
    /// The disk is full.
    DiskFull,
    /// A merge has left records that no file may have together.
    InvalidZone,
}

/// The reason why a file is held. The zone does not change in the meantime.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HoldReason {
    /// The file has errors.
    Errors,
    /// It would delete records that were never declared, or so many that it may have been cut off.
    Shrunk,
    /// It does not exist.
    Missing,
    /// It was changed back to an older version, on purpose or by accident.
    Restored,
    /// No reachable member knows the version that its marker names.
    UnknownVersion,
    /// It would make a new zone with a name that looks like that of a copy.
    UnlikelyName,
    /// The zone differs from a declared file.
    Drift,
    /// The node refuses the command.
    Refused,
    /// The node could not store the edit.
    NotStored,
    /// It cannot be read.
    Unreadable,
    /// The zone cannot be written into it.
    Unwritable,
}

/// A file that is held.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hold {
    /// The reason.
    pub cause: HoldReason,
    /// The reason and what to do, as text.
    pub reason: String,
    /// The errors in the file, each with its place.
    pub diagnostics: Vec<Diagnostic>,
    /// The text that is held, if any.
    pub(super) hash: Option<TextHash>,
}

impl HoldReason {
    /// Whether `grapevine zone approve` resolves it.
    pub fn is_approvable(&self) -> bool {
        matches!(
            self,
            HoldReason::Shrunk
                | HoldReason::Missing
                | HoldReason::Restored
                | HoldReason::UnknownVersion
                | HoldReason::UnlikelyName
                | HoldReason::Drift
        )
    }

    /// Whether the message suggests `grapevine zone reject`, if the node may write the file.
    pub(super) fn suggests_rejection(&self) -> bool {
        matches!(self, Self::Errors | Self::Shrunk | Self::Missing | Self::Restored | Self::UnknownVersion)
    }

    /// Whether the file contains a user's text that must not be overwritten.
    pub fn protects_the_file(&self) -> bool {
        *self != HoldReason::Unwritable
    }
}

impl Hold {
    pub(super) fn new(cause: HoldReason, hash: Option<TextHash>, reason: String) -> Hold {
        Hold { cause, reason, diagnostics: Vec::new(), hash }
    }

    pub(super) fn errors(hash: TextHash, diagnostics: Vec<Diagnostic>) -> Hold {
        let mut errors = diagnostics.iter().filter(|diagnostic| diagnostic.level == Level::Error);
        let reason = match (errors.next(), errors.count()) {
            (Some(first), 0) => format!("{first}; nothing changes until it is corrected"),
            (Some(first), more) => {
                let errors = if more == 1 { "error" } else { "errors" };
                format!("{first}, and {more} more {errors}; nothing changes until they are corrected")
            }
            (None, _) => "the file is empty, and the zone does not change".to_owned(),
        };
        Hold { diagnostics, ..Hold::new(HoldReason::Errors, Some(hash), reason) }
    }

    pub(super) fn shrunk(origin: &Name, hash: TextHash, lost: usize, records: usize) -> Hold {
        let reason = format!(
            "{lost} of the zone's {records} records are missing from it, so it may have been cut off; to delete them \
             anyway: `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Shrunk, Some(hash), reason)
    }

    pub(super) fn missing(origin: &Name) -> Hold {
        let reason = format!(
            "the file is missing, and the zone does not change; to delete the zone on every node: \
             `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Missing, None, reason)
    }

    pub(super) fn restored(origin: &Name, hash: TextHash, serial: u32) -> Hold {
        let reason = format!(
            "the file, or one that it includes, was changed back to serial {serial}, and the zone has changed since; to change \
             the zone back, too: `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Restored, Some(hash), reason)
    }

    pub(super) fn late(origin: &Name, hash: TextHash) -> Hold {
        let reason = format!(
            "the file was written while this node did not run, and it lacks records that others have added since; to \
             deploy it anyway: `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Restored, Some(hash), reason)
    }

    pub(super) fn unmarked(origin: &Name, hash: TextHash) -> Hold {
        let reason = format!(
            "the file was saved before it had a marker, and the zone may have newer changes; to deploy it anyway: \
             `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Restored, Some(hash), reason)
    }

    pub(super) fn deleted(origin: &Name, hash: TextHash, is_shared: bool) -> Hold {
        let remedy = if is_shared { "other zones share the file, so remove only the link" } else { "remove the file" };
        let reason = format!(
            "the file was made from a zone that has been deleted since; to create the zone again: \
             `grapevine zone approve {origin}`, if not, {remedy}"
        );
        Hold::new(HoldReason::Restored, Some(hash), reason)
    }

    pub(super) fn half_written(origin: &Name, hash: TextHash) -> Hold {
        let reason = format!(
            "this node stopped while it wrote the zone into the file, and its record of that is damaged, so parts of \
             the file may be out of date; to make the zone equal to the file: `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::Restored, Some(hash), reason)
    }

    pub(super) fn unknown_version(origin: &Name, hash: TextHash, why: &str) -> Hold {
        let reason = format!(
            "the file cannot be merged, because the version that it was made from was not found: {why}. To make the \
             zone equal to the file: `grapevine zone approve {origin}`"
        );
        Hold::new(HoldReason::UnknownVersion, Some(hash), reason)
    }

    pub(super) fn unlikely_name(origin: &Name, hash: TextHash, why: &str) -> Hold {
        let reason = format!(
            "no zone {origin} is created, because {why}; to create it anyway: `grapevine zone approve {origin}`, if \
             not, remove the file or give it a name without a zone's"
        );
        Hold::new(HoldReason::UnlikelyName, Some(hash), reason)
    }

    pub(super) fn drift(origin: &Name, hash: TextHash, what: &str) -> Hold {
        let reason = format!(
            "{what}; to make the zone equal to this file: `grapevine zone approve {origin}`, or save a change to the file"
        );
        Hold::new(HoldReason::Drift, Some(hash), reason)
    }

    pub(super) fn public(origin: &Name, hash: TextHash) -> Hold {
        Hold::new(HoldReason::Refused, Some(hash), marked_but_public(&origin.without_view()))
    }

    pub(super) fn not_marked_private(hash: TextHash) -> Hold {
        let reason = format!(
            "the zone is private, but a new node would serve this file to every client until it has joined; begin the file with \
             the line `{PRIVATE_LINE}`"
        );
        Hold::new(HoldReason::Drift, Some(hash), reason)
    }

    /// `others` are the zones that have the same file. Without a hash, it does not exist.
    pub(super) fn shared(origin: &Name, hash: Option<TextHash>, others: &[Name]) -> Hold {
        let others = match others {
            [only] => format!("{only} shares"),
            [first, more @ ..] => format!("{first} and {} more share", more.len()),
            [] => "a hard link shares".to_owned(),
        };
        let reason = match hash {
            Some(_) => format!(
                "the zone differs from its file, which is not written, because {others} it: for a file of its own, replace the \
                 link by a copy, or move the common records into an included file; \
                 to make the zone equal to the file: `grapevine zone approve {origin}`"
            ),
            None => format!("the zone gets no file, because {others} its directory; replace the link by a directory"),
        };
        Hold::new(HoldReason::Drift, hash, reason)
    }

    pub(super) fn unreadable(error: &str) -> Hold {
        let reason = format!("the file cannot be read: {error}; the zone does not change");
        Hold::new(HoldReason::Unreadable, None, reason)
    }

    pub(super) fn unwritable(obstacle: WriteObstacle, error: &str) -> Hold {
        let remedy = match obstacle {
            WriteObstacle::Access => {
                "make the file and its directory writable, or, if they are meant to be only read, as those that are mounted into \
                 a container, give the directory with `--declared` instead of `--zones`"
            }
            WriteObstacle::DiskFull => "free space on its disk, and the node tries again",
            WriteObstacle::InvalidZone => "remove one of the records with `grapevine record remove`",
        };
        let reason = format!("the zone has changed, but its file cannot be written: {error}; {remedy}");
        Hold::new(HoldReason::Unwritable, None, reason)
    }
}
