//! Answers without the changes that are meant for clients: DNS64, rebinding protection and `resolver.no-ipv6`.

use std::sync::Arc;

use grapevine_answering::answer::Deferred;
use tokio::time::Instant;

use super::{BUDGET, Resolver};
use crate::resolver::response::Answer;

impl Resolver {
    /// The upstreams' own answer, validated as usual. The cache has the changed answers, so it is bypassed if any can occur.
    pub(in crate::resolver) async fn resolve_unfiltered(self: &Arc<Self>, question: &Deferred) -> Arc<Answer> {
        let key = self.outside(question);
        let (domain, upstreams) = self.route(&key);
        let has_filters = self.settings.dns64.is_some() || self.settings.no_rebinding || self.settings.no_ipv6;
        let is_local = self.special_use(&key).is_some() || self.lacks_domain(&key);
        if !has_filters || is_local || upstreams.is_empty() {
            return self.resolve(question).await;
        }
        let answer = self.fetch(&key, true, Instant::now() + BUDGET).await;
        Arc::new(answer.until(|target| self.routes.find(target).0 != domain))
    }
}
