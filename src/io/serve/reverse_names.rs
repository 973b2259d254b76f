//! Keeps the reverse names up to date while they are wanted.

use std::sync::Arc;

use grapevine_answering::answer::ReverseNames;
use grapevine_dns::zone::ZoneSet;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::servers::LiveSettings;
use crate::host::spawn_blocking;

impl LiveSettings {
    /// Follows the published zones until `stop`, and gives addresses without a reverse zone their names if the
    /// configuration says so.
    pub async fn follow_reverse_names(self, mut published: watch::Receiver<Arc<ZoneSet>>, stop: CancellationToken) {
        let responder = self.responder;
        let mut names: Option<ReverseNames> = None;
        loop {
            let is_wanted = responder.policy.load().server.wants_reverse_names;
            if is_wanted {
                let zones = responder.zones.load().with_zones(published.borrow_and_update().clone());
                let mut next = names.take().unwrap_or_default();
                // The first time, this reads every zone.
                let updated = spawn_blocking(move || {
                    next.update(&zones);
                    next
                });
                // After a panic, the next change begins anew.
                names = updated.await.ok();
                let zone = names.as_ref().map(ReverseNames::zone);
                responder.change_server(|server| server.reverse_names.clone_from(&zone));
            } else if names.take().is_some() {
                responder.change_server(|server| server.reverse_names = None);
            }
            let changed = async {
                tokio::select! {
                    () = responder.reconfigured.notified() => Ok(()),
                    changed = published.changed(), if is_wanted => changed,
                }
            };
            // Without a sender, the daemon is stopping.
            if !matches!(stop.run_until_cancelled(changed).await, Some(Ok(()))) {
                return stop.cancelled().await;
            }
        }
    }
}
