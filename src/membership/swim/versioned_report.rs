//! A node report as it travels: encoded, with its author and its version.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use grapevine_dns::codec::{decode_datagram_prefix, encode};
use serde::{Deserialize, Serialize};

use crate::report::NodeReport;

/// The most bytes of a report, so that it fits a datagram with its envelope.
const MAX_REPORT: usize = 1200;

/// A report with its author and version. Nodes forward it unchanged, so later releases may append fields to the body.
#[derive(Debug, Serialize, Deserialize)]
pub struct VersionedReport {
    pub(super) addr: SocketAddr,
    /// The id of the author's process.
    pub(super) id: u64,
    /// The author's generation, and a counter within it.
    pub(super) version: (u64, u32),
    #[serde(with = "serde_bytes")]
    pub(super) body: Vec<u8>,
    /// Most copies that arrive are known, and are never decoded.
    #[serde(skip)]
    content: OnceLock<Option<Arc<NodeReport>>>,
}

impl VersionedReport {
    pub(super) fn new(addr: SocketAddr, id: u64, version: (u64, u32), body: Vec<u8>) -> VersionedReport {
        VersionedReport { addr, id, version, body, content: OnceLock::new() }
    }

    /// The report, unless it is too large or invalid.
    pub(super) fn content(&self) -> Option<&Arc<NodeReport>> {
        let decode = || {
            let body = Some(&self.body).filter(|body| body.len() <= MAX_REPORT)?;
            let (mut report, used) = decode_datagram_prefix::<NodeReport>(body).ok()?;
            report.readiness = decode_datagram_prefix(&body[used..]).ok()?.0;
            report.is_valid().then(|| Arc::new(report))
        };
        self.content.get_or_init(decode).as_ref()
    }

    pub(super) fn hash(&self) -> u64 {
        hash(&encode(self))
    }

    /// The order is total, so that all nodes keep the same of two reports with one version.
    pub(super) fn is_later_than(&self, other: &VersionedReport) -> bool {
        (self.version, &self.body) > (other.version, &other.body)
    }
}

impl PartialEq for VersionedReport {
    fn eq(&self, other: &VersionedReport) -> bool {
        (self.addr, self.id, self.version, &self.body) == (other.addr, other.id, other.version, &other.body)
    }
}

impl Eq for VersionedReport {}

/// Encodes a report within the limit. The details are left out first, and then addresses.
pub(super) fn encode_within_limit(mut report: NodeReport) -> Vec<u8> {
    loop {
        let body = encode(&(&report, report.readiness));
        if body.len() <= MAX_REPORT || !report.shorten() {
            return body;
        }
    }
}

/// A hash that is equal on all nodes.
pub(super) fn hash(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(*blake3::hash(bytes).as_bytes().first_chunk().expect("32 bytes have 8"))
}
