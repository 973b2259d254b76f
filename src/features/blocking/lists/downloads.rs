//! The facts about a list's downloads that its next owner needs. They are in the metazone: `LIST READ_MS REQUEST`, and
//! `LIST source HASH` unless the last download was refused.
//!
//! A list that has shrunk is accepted only from a new source, or if a user requests a download after its refusal. The request stays
//! in the configuration, so the node records that it is served.

use std::time::Duration;

use grapevine_configuration::blocking::Blocklist;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::Cluster;
use grapevine_io::host::system_time;
use grapevine_node::node::Command;
use grapevine_replication::{SharedFactKind, shared_facts};

/// The age of a request when its download starts, including clock skew. Requests from before release 0.2.0 are never noted as served.
const MAX_AGE: Duration = Duration::from_mins(10);

/// The last download of a list, on any node.
#[derive(Clone, Default)]
pub(super) struct LastDownload {
    /// When the source was last read, in milliseconds since 1970. 0 if never.
    pub(super) read_ms: u64,
    /// The last request that was served, see [`Blocklist::wanted`].
    pub(super) served: String,
    /// Whether the zone is from the list's present source, and no download has been refused since.
    pub(super) is_accepted: bool,
}

impl LastDownload {
    pub(super) fn of(list: &Blocklist, zones: &ClusterSnapshot) -> LastDownload {
        let read = |fact: &String| {
            let (read_ms, served) = fact.strip_prefix(&list.name)?.strip_prefix(' ')?.split_once(' ')?;
            Some(LastDownload { read_ms: read_ms.parse().ok()?, served: served.to_owned(), is_accepted: false })
        };
        let latest = |a: LastDownload, b: LastDownload| LastDownload {
            read_ms: a.read_ms.max(b.read_ms),
            served: a.served.max(b.served),
            ..a
        };
        let facts = shared_facts(zones, SharedFactKind::Download);
        let last = facts.iter().filter_map(read).reduce(latest).unwrap_or_default();
        LastDownload { is_accepted: facts.contains(&source_fact(list)), ..last }
    }

    /// Whether a download that starts now may accept a list that has shrunk.
    pub(super) fn may_shrink(&self, list: &Blocklist) -> bool {
        !self.is_accepted && list.wanted != self.served && is_recent(&list.wanted)
    }

    /// Replaces the fact about a list, and removes those about former lists. A failure does not stop the download.
    pub(super) async fn store(&self, list: &Blocklist, cluster: &Cluster) {
        let mut remove = shared_facts(&cluster.zones.load(), SharedFactKind::Download);
        let is_other = |name: &str| name != list.name && cluster.zones.load().state().blocking().list(name).is_some();
        remove.retain(|fact| !fact.split(' ').next().is_some_and(is_other));
        let mut add = vec![format!("{} {} {}", list.name, self.read_ms, self.served)];
        add.extend(self.is_accepted.then(|| source_fact(list)));
        if let Err(error) = cluster.execute(Command::facts(SharedFactKind::Download, remove, add)).await {
            tracing::warn!(list = list.name, %error, "the download of a blocklist was not noted for the other nodes");
        }
    }
}

fn source_fact(list: &Blocklist) -> String {
    let hash = blake3::Hasher::new().update(list.shown_source().as_bytes()).update(&[list.purpose as u8]).finalize();
    format!("{} source {}", list.name, &hash.to_hex()[..16])
}

fn is_recent(timestamp: &str) -> bool {
    let Ok(requested) = humantime::parse_rfc3339(timestamp) else { return false };
    system_time().duration_since(requested).unwrap_or_else(|ahead| ahead.duration()) < MAX_AGE
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn an_old_request_does_not_count() {
        let at = |moment: SystemTime| humantime::format_rfc3339_seconds(moment).to_string();
        let now = SystemTime::now();
        assert!(is_recent(&at(now)) && is_recent(&at(now + Duration::from_mins(1))));
        assert!(!is_recent(&at(now - 2 * MAX_AGE)) && !is_recent(&at(now + 2 * MAX_AGE)) && !is_recent(""));
    }
}
