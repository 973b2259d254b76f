//! This node's own answer to a DNS query.

use std::net::IpAddr;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::state::ExplainFeature;
use crate::report::OwnAnswer;
use crate::zone::{Name, RecordType};

/// How long the node's own servers may take to answer. Names outside the zones can take as long as upstreams do.
const ANSWER_TIME: Duration = Duration::from_secs(5);

impl ExplainFeature {
    /// The answer of the node's own DNS server to this client, or else to the caller.
    pub(crate) async fn ask_itself(&self, name: &Name, rtype: RecordType, client: Option<IpAddr>) -> OwnAnswer {
        let began = Instant::now();
        let answer = timeout(ANSWER_TIME, self.answers.answer(&query(name, rtype), client)).await;
        let message = match answer {
            Ok(message) => message.ok_or_else(|| "it does not answer this client".to_owned()),
            Err(_) => Err(format!("no answer within {} seconds", ANSWER_TIME.as_secs())),
        };
        OwnAnswer { message, took_us: began.elapsed().as_micros() as u64 }
    }
}

/// A query with the RD flag.
fn query(name: &Name, rtype: RecordType) -> Vec<u8> {
    let mut query = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
    query.extend_from_slice(name.as_wire());
    query.extend_from_slice(&rtype.0.to_be_bytes());
    query.extend_from_slice(&[0, 1]);
    // With an OPT record, the answer says why a name is blocked (RFC 8914).
    query.extend_from_slice(&[0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
    query
}
