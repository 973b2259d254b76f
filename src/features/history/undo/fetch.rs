//! Fetches the entries of a change from a member, if this node's history lacks them.

use std::collections::BTreeSet;
use std::time::Duration;

use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_control::cluster::{others, versions};
use grapevine_dns::codec;
use grapevine_dns::zone::{Name, Record, RecordType, Zone, ZoneContent, served_serial};
use grapevine_node::inquiry::{ChangeName, FetchChange};
use grapevine_node::node::MemberStatus;
use grapevine_replication::{Authorship, Cause, HistoryEntry};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::change::{RecordedChange, Selector};
use crate::history::state::HistoryFeature;

/// The maximum size in bytes of a change that is sent to a member. A larger one is undone on a node that has it.
const MAX_BYTES: usize = 8 << 20;
/// The maximum number of members queried.
const MAX_ASKED: usize = 5;
const FETCH_TIME: Duration = Duration::from_secs(3);

/// A change as a member sends it.
#[derive(Serialize, Deserialize)]
struct SentChange {
    id: String,
    made: Authorship,
    /// Its entries, each with the records that the edited names had afterwards.
    entries: Vec<(HistoryEntry, Vec<Record>)>,
}

/// The names of a zone that an entry of another node's history concerns, before and after it.
pub(super) type FetchedVersions = [Zone; 2];

fn fetched_versions(entry: &HistoryEntry, records: Vec<Record>) -> Option<FetchedVersions> {
    let delta = entry.delta.as_ref().filter(|_| !entry.is_configuration())?;
    let mut content = ZoneContent::new(entry.zone.clone(), delta.after.clone());
    for record in records {
        content.add(record);
    }
    let after = Zone::from_content(&content);
    let mut before = after.clone();
    delta.undo(&mut before, entry.before?).ok()?;
    Some([before, after])
}

impl HistoryFeature {
    /// Answers [`FetchChange`]. `None` unless this node is sure to have all of the change.
    pub(crate) async fn whole_change(&self, name: ChangeName) -> Option<Vec<u8>> {
        let selector = match name {
            ChangeName::Id(id) => Selector::Id(id),
            ChangeName::Set(id) => Selector::Set(id),
        };
        let RecordedChange { id, made, entries, is_followed_by_gap, .. } = self.find_change(&selector).await.ok()?;
        // On other nodes, a zone can have arrived with later edits in it.
        let node_status = self.cluster.status_handle.now().await;
        let is_author = made.source.node == node_status.name;
        if !is_author && (is_followed_by_gap || entries.iter().any(|entry| matches!(entry.cause, Cause::Created(_)))) {
            return None;
        }
        let mut sent = SentChange { id, made, entries: Vec::new() };
        for mut entry in entries {
            if ZoneKind::of_name(&entry.zone) == ZoneKind::List {
                // Only the history of its zone has the packed rules.
                let same = |_, it: HistoryEntry| (it.cause == entry.cause && it.after == entry.after).then_some(it);
                entry = self.cluster.search_history(Some(&entry.zone), None, same).await.ok()??;
            }
            let records = self.records_after(&entry).await?;
            sent.entries.push((entry, records));
        }
        Some(codec::encode(&sent)).filter(|bytes| bytes.len() <= MAX_BYTES)
    }

    async fn records_after(&self, entry: &HistoryEntry) -> Option<Vec<Record>> {
        let (Cause::Edit(_), Some(delta), Some(serial)) = (&entry.cause, &entry.delta, entry.after) else {
            return Some(Vec::new());
        };
        let [zone] = versions(&self.cluster, &entry.zone, [Some(served_serial(serial))]).await.ok()?;
        let owners: BTreeSet<&Name> = delta.removed.iter().chain(&delta.added).map(|record| &record.owner).collect();
        let rrsets = |owner: &Name| zone.get(owner.as_wire()).into_iter().flat_map(|it| it.rrsets());
        let records = owners.into_iter().flat_map(|owner| rrsets(owner).flat_map(move |it| it.records(owner)));
        Some(records.filter(|record| record.rtype != RecordType::SOA).collect())
    }

    /// The whole change from a member that serves the same zones as this node. `author` is queried first.
    pub(super) async fn fetch_change(&self, name: ChangeName, author: Option<&str>) -> Option<RecordedChange> {
        // Right after another edit, the members are briefly behind.
        let (mut node_status, deadline) = (self.cluster.node_status().await, Instant::now() + FETCH_TIME);
        while others(&node_status).any(|member| !member.in_sync) && Instant::now() < deadline {
            sleep(FETCH_TIME / 60).await;
            node_status = self.cluster.node_status().await;
        }
        let mut members: Vec<&MemberStatus> = others(&node_status).filter(|member| member.in_sync).collect();
        members.sort_by_key(|member| Some(member.name.as_str()) != author);
        for member in members.into_iter().take(MAX_ASKED) {
            if let Ok(Some(bytes)) =
                self.cluster.members.ask(member.gossip, FetchChange(name.clone()), FETCH_TIME).await
                && let Ok(SentChange { id, made, entries }) = codec::decode(&bytes)
            {
                let (fetched, entries) =
                    entries.into_iter().map(|(entry, records)| (fetched_versions(&entry, records), entry)).unzip();
                return Some(RecordedChange { id, made, entries, fetched: Some(fetched), is_followed_by_gap: false });
            }
        }
        None
    }
}
