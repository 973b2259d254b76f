//! Held and saved zone files on all members.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use super::state::ZonesFeature;
use crate::cluster::{Answers, others};
use crate::inquiry::{ListHeldFiles, SettleFile};
use crate::node::{NodeStatus, REQUEST_TIMEOUT};
use crate::ports::Stopped;
use crate::working_copy::HeldOn;
use crate::zone::Name;

/// How soon a member that did not answer is queried again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

impl ZonesFeature {
    /// The files that are held on other members, and the members that did not answer.
    pub(crate) async fn held_elsewhere(&self, node_status: &NodeStatus) -> (Vec<HeldOn>, Vec<String>) {
        let Answers { replies, silent } = self.cluster.members.ask_all(node_status, ListHeldFiles).await;
        let files = replies
            .into_iter()
            .flat_map(|(node, held)| held.into_iter().map(move |held| HeldOn { node: node.clone(), held }));
        (files.collect(), silent)
    }

    /// Waits until all complete saves of the zone's file are applied on every live member, or until one member holds
    /// the file. `silent` keeps the members that have not answered.
    pub(crate) async fn settle_everywhere(
        &self,
        zone: &Name,
        silent: &mut Vec<String>,
    ) -> Result<Option<HeldOn>, Stopped> {
        let node_status = self.cluster.node_status().await;
        let mut settling = JoinSet::new();
        let (files, here, origin) = (self.files.clone(), node_status.name.clone(), zone.clone());
        settling.spawn(async move { files.await_saves(&origin).await.map(|held| (here, held)) });
        for member in others(&node_status) {
            silent.push(member.name.clone());
            let (members, status_handle, zone) =
                (self.cluster.members.clone(), self.cluster.status_handle.clone(), zone.clone());
            let (name, to) = (member.name.clone(), member.gossip);
            settling.spawn(async move {
                loop {
                    if let Ok(held) = members.ask(to, SettleFile(zone.clone()), REQUEST_TIMEOUT).await {
                        return Ok((name, held));
                    }
                    // It may be busy with a large file, or be down without this node having noticed yet.
                    sleep(ASK_AGAIN).await;
                    let node_status = status_handle.now().await;
                    if !others(&node_status).any(|member| member.gossip == to) {
                        return Ok((name, None));
                    }
                }
            });
        }
        while let Some(settled) = settling.join_next().await {
            // A task of this set neither panics nor is cancelled while the set is here.
            let (node, held) = settled.unwrap_or(Err(Stopped))?;
            silent.retain(|name| *name != node);
            if let Some(held) = held {
                return Ok(Some(HeldOn { node, held }));
            }
        }
        Ok(None)
    }
}
