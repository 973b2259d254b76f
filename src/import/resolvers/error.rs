//! The reasons why the configuration of another resolver cannot be imported.

use super::pihole::BackupError;

/// Why a file cannot be imported as the configuration of another resolver.
#[derive(Debug, thiserror::Error)]
pub(super) enum ImportError {
    /// It is a list of names, and its file name does not show whether they are blocked.
    #[error("it is a list of names: call the file allowed.txt or blocked.txt, so that it says what they are")]
    NamesWithoutPurpose,
    /// It is an archive that cannot be imported.
    #[error(transparent)]
    Pihole(#[from] BackupError),
    /// It is not YAML.
    #[error("it is not an AdGuardHome.yaml: {}", .0.render_with_formatter(&serde_saphyr::UserMessageFormatter))]
    NotYaml(Box<serde_saphyr::Error>),
    /// It is YAML of another program.
    #[error("it is not an AdGuardHome.yaml: it has no schema_version and no section dns")]
    NotAdGuard,
    /// It is not JSON.
    #[error("it is not JSON: {0}")]
    NotJson(serde_json::Error),
    /// It is an error response of Technitium with this message.
    #[error("the server has refused the request: {0}")]
    TechnitiumRefused(String),
    /// It is JSON of another program.
    #[error("it is not a response of Technitium's /api/settings/get")]
    NotTechnitium,

    /// It has none of the known formats.
    #[error(
        "it is not a known configuration format: give a backup of Pi-hole, pihole.toml, \
         AdGuardHome.yaml, dnsmasq.conf, unbound.conf, or an \
         export of Technitium"
    )]
    UnknownFormat,
}
