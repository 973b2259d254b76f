//! This node's own answer to a DNS query.

use std::net::IpAddr;
use std::time::Duration;

use grapevine_dns::zone::{Name, RecordType};
use grapevine_io::serve::{ClientAnswers, TracedAnswer};
use grapevine_membership::report::OwnAnswer;
use tokio::time::{Instant, timeout};

use super::state::ExplainFeature;

/// How long the node's own servers may take to answer. Names outside the zones can take as long as upstreams do.
const ANSWER_TIME: Duration = Duration::from_secs(5);

impl ExplainFeature {
    /// The answer of the node's own DNS server to this client, or else to the caller.
    pub(crate) async fn ask_itself(&self, name: &Name, rtype: RecordType, client: Option<IpAddr>) -> OwnAnswer {
        self.trace(name, rtype, client).await.0
    }

    /// The same with the record of its lookup.
    pub(super) async fn trace(
        &self,
        name: &Name,
        rtype: RecordType,
        client: Option<IpAddr>,
    ) -> (OwnAnswer, TracedAnswer) {
        let (began, query) = (Instant::now(), ClientAnswers::query(name, rtype));
        let (message, traced) = match timeout(ANSWER_TIME, self.answers.answer(&query, client)).await {
            Ok(mut traced) => {
                (traced.response.take().ok_or_else(|| "it does not answer this client".to_owned()), traced)
            }
            Err(_) => (
                Err(format!("no answer within {} seconds", ANSWER_TIME.as_secs())),
                TracedAnswer { steps: self.answers.own_steps(&query, client), ..TracedAnswer::default() },
            ),
        };
        (OwnAnswer { message, took_us: began.elapsed().as_micros() as u64 }, traced)
    }
}
