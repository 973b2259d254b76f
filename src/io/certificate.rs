//! When a certificate expires.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::Decode;

use crate::named_file::read_soon;

/// The longest file with a certificate chain or a key.
pub const MAX_BYTES: u64 = 1 << 20;

/// The time at which the first certificate in a file expires, in seconds since 1970. `None` if it cannot be read.
pub fn expiry(path: &Path) -> Option<u64> {
    let certificate = CertificateDer::from_pem_slice(&read_soon(path, MAX_BYTES).ok()?).ok()?;
    validity(&certificate).map(|[_, last]| last)
}

/// The first and the last second since 1970 in which a certificate is valid (RFC 5280 §4.1.2.5).
pub fn validity(certificate: &[u8]) -> Option<[u64; 2]> {
    let validity = *CertificateInner::<Raw>::from_der(certificate).ok()?.tbs_certificate().validity();
    Some([validity.not_before, validity.not_after].map(|time| time.to_unix_duration().as_secs()))
}
