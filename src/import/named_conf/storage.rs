//! How BIND stores and signs a zone.

use grapevine_features::bind_syntax::{Statement, inherited, is_yes, last, value};

/// The files of a zone besides its main one. Their names are as the configuration has them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ZoneStorage {
    /// Whether the main file has the format `raw`.
    pub is_raw: bool,
    /// The journal, if it is not the main file with `.jnl`.
    pub journal: Option<String>,
    /// The directory of the DNSSEC keys, if it is not BIND's working directory.
    pub key_directory: Option<String>,
    /// Whether BIND maintains the signatures.
    pub is_signed: bool,
    /// Whether BIND removes the signatures once that is safe, or has done so: `dnssec-policy insecure`.
    pub is_going_insecure: bool,
    /// Whether the zone's policy asks for NSEC3.
    pub has_nsec3: bool,
}

impl ZoneStorage {
    /// `settings` are the zone's own statements, then those of its view and of the server.
    pub(super) fn of(settings: &[&[Statement]], statements: &[Statement]) -> ZoneStorage {
        let word = |name| inherited(settings, name).and_then(|it| it.word(1));
        let is_signed = match word("dnssec-policy") {
            _ if matches!(word("auto-dnssec"), Some("allow" | "maintain")) => true,
            Some(policy) => policy != "none",
            None => word("inline-signing").is_some_and(is_yes),
        };
        let is_policy = |it: &&Statement| it.name() == "dnssec-policy" && it.word(1) == word("dnssec-policy");
        let mut policies = statements.iter().take_while(|_| is_signed).filter(is_policy);
        ZoneStorage {
            is_raw: word("masterfile-format") == Some("raw"),
            journal: settings.first().and_then(|own| value(own, "journal")).map(str::to_owned),
            key_directory: word("key-directory").map(str::to_owned),
            is_signed,
            is_going_insecure: word("dnssec-policy") == Some("insecure"),
            has_nsec3: policies.next().is_some_and(|policy| last(policy.block(), &["nsec3param"]).is_some()),
        }
    }
}
