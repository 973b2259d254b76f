//! Reads `services.json` of AdGuard's Hostlists Registry, which has the rules of web services in Adblock syntax.

use grapevine_configuration::blocking::service_of;
use serde::Deserialize;

use super::download::{DownloadError, download};

/// A service in the registry.
#[derive(Debug, Deserialize)]
pub(crate) struct Service {
    pub(crate) id: String,
    pub(crate) name: String,
    rules: Vec<String>,
}

#[derive(Deserialize)]
struct Registry {
    blocked_services: Vec<Service>,
}

/// Why the registry yields no rules.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RegistryError {
    /// Its download has failed.
    #[error(transparent)]
    Download(#[from] DownloadError),
    /// It has another format. The parser's message can quote the file.
    #[error("it is not a registry of services; details: {0}")]
    Format(#[from] serde_json::Error),
    /// It lacks this service.
    #[error("the registry has no service {0}; `grapevine filter list --available` lists them")]
    NoService(String),
}

/// Downloads all services. Blocks.
pub(crate) fn download_services(url: &str) -> Result<Vec<Service>, RegistryError> {
    let text = download(url, None, false)?.map_or_default(|it| it.text);
    Ok(serde_json::from_slice::<Registry>(&text)?.blocked_services)
}

/// The rules of the service that a source selects. The content of any other source stays as it is.
pub(super) fn selected(source: &str, text: Vec<u8>) -> Result<Vec<u8>, RegistryError> {
    let Some(id) = service_of(source) else { return Ok(text) };
    let found = serde_json::from_slice::<Registry>(&text)?.blocked_services.into_iter().find(|it| it.id == id);
    Ok(found.ok_or_else(|| RegistryError::NoService(id.to_owned()))?.rules.join("\n").into_bytes())
}
