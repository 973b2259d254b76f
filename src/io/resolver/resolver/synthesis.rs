//! The steps of DNS64 (RFC 6147 §5.1). [`crate::resolver::dns64`] converts the messages.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use grapevine_answering::resolution::OutsideQuestion;
use grapevine_dns::net::Dns64;
use grapevine_dns::zone::RecordType;

use super::Resolver;
use crate::resolver::dns64;
use crate::resolver::response::Answer;

/// How long the AAAA query may take. The A query follows a timeout (§5.1.3), and clients wait five seconds.
pub(super) const AAAA_BUDGET: Duration = Duration::from_secs(3);

impl Resolver {
    /// The configuration, if DNS64 applies to a query. Validating clients get the real answer (§5.5).
    pub(super) fn dns64_for(&self, key: &OutsideQuestion) -> Option<&Dns64> {
        self.settings
            .dns64
            .as_deref()
            .filter(|dns64| key.rtype == RecordType::AAAA.0 && !key.checking_disabled && dns64.applies_to(&key.name))
    }

    /// The answer for clients, from the upstream's answer or failure.
    pub(super) async fn translated(&self, key: &OutsideQuestion, answer: Answer) -> Answer {
        let applies = |dns64: &&Dns64| answer.targets().all(|target| dns64.applies_to(target));
        let Some(dns64) = self.dns64_for(key).filter(applies) else { return answer };
        let answer = answer.without_ignored(&key.name, dns64);
        if !answer.lacks_ipv6() {
            return answer;
        }
        let ipv4 = self.find_other(&OutsideQuestion { rtype: RecordType::A.0, ..key.clone() }).await;
        answer.synthesized_from(&ipv4, &key.name, dns64)
    }

    /// Like `find`, for a query that belongs to another one.
    fn find_other<'a>(&'a self, key: &'a OutsideQuestion) -> Pin<Box<dyn Future<Output = Arc<Answer>> + Send + 'a>> {
        Box::pin(self.find(key))
    }

    /// The answers that need no upstream: `ipv4only.arpa`, and the reverse names of synthetic addresses.
    pub(super) fn local_for_dns64(&self, key: &OutsideQuestion) -> Option<Answer> {
        let prefix = self.settings.dns64.as_ref()?.prefix;
        if let Some(message) = dns64::ipv4only(&key.name, key.rtype, prefix) {
            return Answer::local(message);
        }
        let alias = (key.rtype == RecordType::PTR.0).then(|| dns64::reverse(&key.name, prefix))??;
        Answer::read(alias.for_slice(), &key.name)
    }
}
