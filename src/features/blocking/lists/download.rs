//! Downloads a list over HTTP or HTTPS.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::encryption::without_secrets;
use grapevine_dns::net::is_public;
use grapevine_io::host::simulation;
use ureq::config::Config;
use ureq::http::header::{ETAG, HeaderValue, IF_NONE_MATCH};
use ureq::http::{StatusCode, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

use super::connector::connector;
use crate::blocking::formats::MAX_LIST_BYTES;

/// How long a download may take.
const TIMEOUT: Duration = Duration::from_mins(2);

/// A list that was downloaded.
pub(super) struct Downloaded {
    pub(super) text: Vec<u8>,
    /// Identifies its version.
    pub(super) tag: Option<HeaderValue>,
}

/// Downloads a list, unless its ETag is still `tag`. If `is_restricted`, its server must have public addresses. Blocks.
pub(super) fn download(
    url: &str,
    tag: Option<&HeaderValue>,
    is_restricted: bool,
) -> Result<Option<Downloaded>, DownloadError> {
    if let Some(simulation) = simulation() {
        return Ok(Some(Downloaded { text: simulation.download(url).map_err(ureq::Error::StatusCode)?, tag: None }));
    }
    let authorities = rustls_native_certs::load_native_certs().certs;
    let authorities: Vec<_> =
        authorities.iter().map(|certificate| Certificate::from_der(certificate).to_owned()).collect();
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::Specific(Arc::new(authorities)))
        .unversioned_rustls_crypto_provider(grapevine_io::tls_provider::tls_provider())
        .build();
    let config = ureq::Agent::config_builder().timeout_global(Some(TIMEOUT)).tls_config(tls).build();
    let mut request = ureq::Agent::with_parts(config, connector(), AddressGuard { is_restricted }).get(url);
    if let Some(tag) = tag {
        request = request.header(IF_NONE_MATCH, tag);
    }
    let mut response = request.call()?;
    if response.status() == StatusCode::NOT_MODIFIED {
        return Ok(None);
    }
    let tag = response.headers().get(ETAG).cloned();
    let text = response.body_mut().with_config().limit(MAX_LIST_BYTES).read_to_vec()?;
    Ok(Some(Downloaded { text, tag }))
}

/// Resolves the host of a URL and of each redirect, and refuses cloud metadata addresses, which serve credentials.
#[derive(Debug)]
struct AddressGuard {
    is_restricted: bool,
}

#[derive(Debug, thiserror::Error)]
enum ForbiddenAddress {
    #[error("its server has a link-local or cloud metadata address; publish the list at another address")]
    Metadata,
    #[error("its server has a private address; an administrator permits that by repeating `grapevine blocklist add`")]
    Private,
}

impl Resolver for AddressGuard {
    fn resolve(&self, uri: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let addresses = DefaultResolver::default().resolve(uri, config, timeout).map_err(|error| match error {
            ureq::Error::Io(_) => ureq::Error::HostNotFound,
            error => error,
        })?;
        if addresses.iter().any(|address| is_metadata(address.ip())) {
            return Err(ureq::Error::Other(Box::new(ForbiddenAddress::Metadata)));
        }
        let is_proxy = config.proxy().is_some_and(|proxy| proxy.uri() == uri);
        if self.is_restricted && !is_proxy && addresses.iter().any(|address| !is_public(address.ip())) {
            return Err(ureq::Error::Other(Box::new(ForbiddenAddress::Private)));
        }
        Ok(addresses)
    }
}

fn is_metadata(address: IpAddr) -> bool {
    // Alibaba and Azure; Amazon and Google.
    const IPV4: [Ipv4Addr; 2] = [Ipv4Addr::new(100, 100, 100, 200), Ipv4Addr::new(168, 63, 129, 16)];
    const IPV6: [Ipv6Addr; 2] =
        [Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254), Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)];
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_link_local() || IPV4.contains(&address),
        IpAddr::V6(address) => address.is_unicast_link_local() || IPV6.contains(&address),
    }
}

/// A failed download. Its message has no secrets of the URL.
#[derive(Debug, thiserror::Error)]
#[error("{}", explain(.0))]
pub(crate) struct DownloadError(ureq::Error);

impl From<ureq::Error> for DownloadError {
    fn from(error: ureq::Error) -> DownloadError {
        DownloadError(error)
    }
}

/// Describes the error for users.
fn explain(error: &ureq::Error) -> String {
    match error {
        ureq::Error::StatusCode(404) => "the server has no such file (status 404)".to_owned(),
        ureq::Error::StatusCode(status) => format!("the server answered with status {status}"),
        ureq::Error::Timeout(_) => {
            format!("the server did not send the whole list within {} seconds", TIMEOUT.as_secs())
        }
        // An error of TLS can have the names in the server's certificate.
        ureq::Error::Io(error) if error.kind() == std::io::ErrorKind::InvalidData => {
            format!("the server's certificate or answer is invalid; details: {error}")
        }
        ureq::Error::Io(error) => format!("the connection broke before the list was complete: {error}"),
        ureq::Error::BodyExceedsLimit(most) => format!("it has more than {} MB", most >> 20),
        ureq::Error::Other(error) if error.is::<ForbiddenAddress>() => error.to_string(),
        ureq::Error::HostNotFound => "the resolver in /etc/resolv.conf returned no address for its server".to_owned(),
        ureq::Error::ConnectionFailed | ureq::Error::TooManyRedirects => error.to_string(),
        // These can quote what the server sent.
        error => format!("the download failed; details: {}", without_secrets(&error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_lookup_is_not_reported_as_a_broken_connection() {
        // No query is sent for a label that is too long.
        let uri = format!("http://{}.invalid/", "a".repeat(64)).parse().expect("a URI");
        let timeout =
            NextTimeout { after: TIMEOUT.into(), reason: ureq::Timeout::Global, per_read: None, per_write: None };
        let error =
            AddressGuard { is_restricted: false }.resolve(&uri, &Config::default(), timeout).expect_err("a failure");
        assert!(explain(&error).contains("/etc/resolv.conf"), "{error}");
    }

    #[test]
    fn link_local_addresses_are_no_source_and_private_ones_are() {
        let is_refused = |address: &str| is_metadata(address.parse().expect("an address"));
        assert!(["169.254.0.1", "::ffff:169.254.0.1", "fe80::1"].into_iter().all(is_refused));
        assert!(!["127.0.0.1", "192.168.1.9", "fd00::9", "192.0.2.1"].into_iter().any(is_refused));
    }
}
