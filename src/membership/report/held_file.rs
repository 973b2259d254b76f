//! Zone files that were saved but not accepted. The task that holds them, other members and users use the same
//! description.

use std::path::{Path, PathBuf};

use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize, Serializer};

/// A zone file that was saved but not accepted. The earlier version of the zone is still served.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct HeldFile {
    /// The zone. The root stands for the whole directory.
    pub origin: Name,
    /// The file, or the directory.
    #[serde(serialize_with = "printable")]
    pub path: PathBuf,
    /// The reason, and what to do.
    pub reason: String,
    /// Whether `grapevine zone approve` accepts it. A file with errors must be corrected instead.
    pub approvable: bool,
    /// Whether the file is missing. Approving that deletes the zone on every node.
    #[serde(default)]
    pub missing: bool,
    /// The errors and warnings, each with its place.
    pub diagnostics: Vec<HeldDiagnostic>,
    /// The time since which it is held, in milliseconds since 1970.
    pub since_ms: u64,
}

/// The warnings about a zone file that is served anyway.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileRemarks {
    /// The zone.
    pub origin: Name,
    /// The warnings, each with its place in the file.
    pub warnings: Vec<String>,
}

/// One finding in a held file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct HeldDiagnostic {
    /// The file, which may be an included one.
    pub path: String,
    /// The line, counted from 1.
    pub line: u32,
    /// The character in the line, counted from 1.
    pub column: u32,
    /// `error` or `warning`.
    pub level: String,
    /// The error, and how to correct it.
    pub message: String,
}

/// A held file and its node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct HeldOn {
    /// The node's name.
    pub node: String,
    /// The file.
    #[serde(flatten)]
    pub held: HeldFile,
}

/// A user's decision about a held file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    /// Accept it as it is.
    Approve,
    /// Write the served zone back into the file.
    Reject,
}

/// A path can contain bytes that are not UTF-8. Users and other nodes see replacement characters for them.
fn printable<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&path.to_string_lossy())
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use grapevine_dns::codec;

    use super::*;

    #[test]
    fn a_path_of_any_bytes_can_be_sent() {
        let held = HeldFile {
            origin: Name::root(),
            path: Path::new(OsStr::from_bytes(b"zones\xff")).to_owned(),
            reason: String::new(),
            approvable: false,
            missing: false,
            diagnostics: Vec::new(),
            since_ms: 0,
        };
        let received: HeldFile = codec::decode(&codec::encode(&held)).expect("it decodes");
        assert_eq!(received.path, Path::new("zones\u{fffd}"));
    }
}
