//! This node's warnings about its certificate and its addresses.

use std::time::Duration;

use super::state::StatusFeature;
use crate::host::unix_time;
use crate::{certificate, late_address};

/// A certificate that is valid for less time than this is reported. Programs such as certbot renew it 30 days before.
const CERTIFICATE_TIME: Duration = Duration::from_secs(14 * 86_400);

impl StatusFeature {
    pub(super) fn expiring_certificate(&self) -> Option<String> {
        let path = self.process.certificate.as_ref()?;
        let now = unix_time();
        let left = Duration::from_secs(certificate::expiry(path)?).checked_sub(now);
        let when = match left {
            None => "has expired".to_owned(),
            Some(left) if left < CERTIFICATE_TIME => format!("expires in {} days", left.as_secs() / 86_400),
            Some(_) => return None,
        };
        Some(format!("the certificate {} {when}; the node reloads a new file automatically", path.display()))
    }

    /// The addresses at which clients cannot reach the node.
    pub(super) fn missing_addresses(&self) -> Vec<String> {
        let own = self.process.dns.iter().chain(&self.process.service);
        let missing = own.filter(|address| !late_address::is_here(address.ip()));
        let tell =
            |address| format!("no interface has the address of {address}; the node serves it once it is assigned");
        missing.map(tell).collect()
    }
}
