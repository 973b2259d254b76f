//! Keeps the zones of all subscribed lists up to date. The members share the lists by rendezvous hashing. If two of them
//! refresh the same one, the second one finds nothing to change.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use ureq::http::HeaderValue;

use super::reading::{ListReading, ReadList, ReadingLimits};
use crate::blocking::{Blocklist, ListFile, ListState, file_of, without_quote};
use crate::cluster_state::{ClusterState, EntryChange};
use crate::encryption::KeySealer;
use crate::node::{Command, Decide};
use crate::ports::{CommandRequest, Published, RecentStatus, StatusHandle};
use crate::rendezvous::choose_member;
use crate::replica::{EditOrigin, EditSource};
use crate::secret_files::SecretFiles;
use crate::tables::RowChange;
use crate::zone::ZoneSet;

/// How often the node looks for new subscriptions and changed files.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often a list is downloaded. Public lists change about once a day.
const REFRESH_EVERY: Duration = Duration::from_secs(24 * 3600);
/// How long to wait after a failure.
const RETRY_AFTER: Duration = Duration::from_secs(600);
/// The time between attempts to approve inherited files.
const APPROVE_EVERY: Duration = Duration::from_secs(60);

/// The connections to the rest of the node.
pub struct RefreshPorts {
    /// The zones that are served.
    pub zones: Arc<Published>,
    /// Announces their changes.
    pub published: watch::Receiver<Arc<ZoneSet>>,
    /// The node's status.
    pub status_handle: StatusHandle,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Opens the URLs of private lists.
    pub sealer: Arc<KeySealer>,
    /// The files that are never read.
    pub secrets: SecretFiles,
    /// The files that need no approval, see [`inherited_files`](super::inherited_files()).
    pub inherited: BTreeSet<String>,
    /// Receives the states of the lists that this node refreshes.
    pub states: watch::Sender<Vec<ListState>>,
}

/// Refreshes the lists that this node is responsible for.
pub struct ListRefresher {
    ports: RefreshPorts,
    members: RecentStatus,
    subscribed: Vec<Blocklist>,
    /// The lines of lists for all clients that disable rules, also those of other lists.
    disabling: Arc<[String]>,
    /// The state that they were read from.
    read_from: Arc<ClusterState>,
    /// The generation of the sealer that opened their URLs.
    opened_by: u64,
    lists: HashMap<Blocklist, RefreshState>,
    /// The lists that are being read. A slow server delays no other list.
    running: JoinSet<(Blocklist, Result<ReadList, String>)>,
    limits: ReadingLimits,
    /// The earliest time for the next attempt to approve inherited files.
    next_approval: Instant,
}

/// What is known about a list that this node refreshes.
#[derive(Default)]
struct RefreshState {
    next: Option<Instant>,
    tag: Option<HeaderValue>,
    /// The lines that disabled rules when it was last read.
    disabling: Arc<[String]>,
    /// When its file was last changed.
    changed: Option<SystemTime>,
    /// When the source was last read, in milliseconds since 1970.
    read_ms: Option<u64>,
    /// The form of the list, and what was left out.
    read: Option<String>,
    rules: Option<usize>,
    /// Why the last attempt failed.
    problem: Option<String>,
    /// Ends the reading when the subscription ends.
    reading: Option<AbortHandle>,
}

impl Drop for RefreshState {
    fn drop(&mut self) {
        if let Some(reading) = &self.reading {
            reading.abort();
        }
    }
}

impl ListRefresher {
    /// A refresher that has not read any list yet.
    pub fn new(ports: RefreshPorts) -> ListRefresher {
        ListRefresher {
            members: RecentStatus::new(ports.status_handle.clone()),
            ports,
            subscribed: Vec::new(),
            disabling: Arc::default(),
            read_from: Arc::default(),
            opened_by: 0,
            lists: HashMap::new(),
            running: JoinSet::new(),
            limits: ReadingLimits::default(),
            next_approval: Instant::now(),
        }
    }

    /// Runs until `stop`.
    pub async fn run(mut self, stop: CancellationToken) {
        let mut next = Instant::now();
        while !stop.is_cancelled() {
            tokio::select! {
                () = stop.cancelled() => return,
                // A new list is read at once.
                Ok(()) = self.ports.published.changed() => self.read_subscriptions(),
                Some(done) = self.running.join_next() => {
                    if let Ok((list, result)) = done {
                        self.finish(list, result);
                    }
                }
                () = sleep_until(next) => {
                    self.read_subscriptions();
                    if !self.subscribed.is_empty() {
                        stop.run_until_cancelled(self.refresh()).await;
                    }
                    next = Instant::now() + LOOK_EVERY;
                }
            }
        }
    }

    fn read_subscriptions(&mut self) {
        let (zones, roots) = (self.ports.zones.load(), self.ports.sealer.generation());
        if Arc::ptr_eq(zones.state(), &self.read_from) && roots == self.opened_by {
            return;
        }
        (self.read_from, self.opened_by) = (Arc::clone(zones.state()), roots);
        let opened = |list: &Blocklist| {
            // One that cannot be opened stays sealed, and its state says so.
            let source = self.ports.sealer.open_url(&list.source).unwrap_or_else(|| list.source.clone());
            // It is read in the same way for any group.
            Blocklist { source, groups: Vec::new(), ..list.clone() }
        };
        let new: Vec<Blocklist> = self.read_from.blocking().lists.iter().map(opened).collect();
        let disabling = self.read_from.disabling();
        if disabling[..] != self.disabling[..] {
            self.disabling = disabling.into();
        }
        if new != self.subscribed {
            let kept: HashSet<&Blocklist> = new.iter().collect();
            self.lists.retain(|list, _| kept.contains(list));
            self.subscribed = new;
        }
    }

    /// Records the inherited files in the catalog, so that their lists outlast this node's data directory.
    async fn approve_inherited(&mut self) {
        let sources = self.subscribed.iter().map(|list| &list.source);
        let is_missing = |source: &&String| {
            self.ports.inherited.contains(*source) && !self.read_from.decisions().is_approved_file(source)
        };
        let add: Vec<String> = sources.filter(is_missing).cloned().collect();
        if add.is_empty() || Instant::now() < self.next_approval {
            return;
        }
        self.next_approval = Instant::now() + APPROVE_EVERY;
        let change =
            EntryChange::Rows(add.into_iter().map(|source| RowChange::put(&ListFile { source })).collect()).into();
        let source = EditSource { who: "blocklist".to_owned(), ..EditSource::new(EditOrigin::System) };
        let (reply, result) = oneshot::channel();
        let command = Command::Decide(Decide { change, wait: None, source });
        if self.ports.commands.send((command, reply)).await.is_ok() && matches!(result.await, Ok(Ok(_))) {
            tracing::info!("the local files of blocklists from an earlier release are approved for the cluster");
        }
    }

    async fn refresh(&mut self) {
        let node_status = self.members.get().await;
        if !node_status.initialised {
            // The node would refuse the list.
            return;
        }
        if node_status.synced {
            self.approve_inherited().await;
        }
        let (decisions, inherited) = (self.read_from.decisions(), &self.ports.inherited);
        let is_approved = |source: &str| decisions.is_approved_file(source) || inherited.contains(source);
        for list in &self.subscribed {
            let state = self.lists.entry(list.clone()).or_default();
            let file = match file_of(&list.source) {
                Some((node, _)) if node != node_status.name => continue,
                Some(_) if !is_approved(&list.source) => {
                    // It is read as soon as it is approved.
                    let problem = Some(not_approved(&list.name));
                    *state = RefreshState::default();
                    (state.next, state.problem) = (Some(Instant::now()), problem);
                    continue;
                }
                Some((_, path)) => Some(PathBuf::from(path)),
                None if choose_member(&list.name, node_status.names_alive()) != Some(&node_status.name) => {
                    *state = RefreshState::default();
                    continue;
                }
                None => None,
            };
            let changed = file.as_ref().and_then(|file| std::fs::metadata(file).ok()?.modified().ok());
            let is_due = state.next.is_none_or(|next| Instant::now() >= next);
            let is_same = state.disabling == self.disabling;
            if state.reading.is_some() || !is_due && changed == state.changed && is_same {
                continue;
            }
            if !is_same {
                // The rules that count have changed, even if the text has not.
                (state.disabling, state.tag) = (self.disabling.clone(), None);
            }
            state.changed = changed;
            let exists = self.ports.zones.load().get(&list.zone).is_some();
            let reading = ListReading {
                list: list.clone(),
                file,
                secrets: self.ports.secrets.clone(),
                // Without its zone the list is needed even if it has not changed.
                tag: state.tag.clone().filter(|_| exists),
                disabling: self.disabling.clone(),
                commands: self.ports.commands.clone(),
                limits: self.limits.clone(),
            };
            state.reading = Some(self.running.spawn(async move { (reading.list.clone(), reading.run().await) }));
        }
        self.tell_states();
    }

    fn finish(&mut self, list: Blocklist, result: Result<ReadList, String>) {
        // The subscription can have ended.
        let Some(state) = self.lists.get_mut(&list) else { return };
        state.reading = None;
        state.next = Some(Instant::now() + if result.is_ok() { REFRESH_EVERY } else { RETRY_AFTER });
        state.problem = result.as_ref().err().cloned();
        match result {
            Ok(read) => {
                state.read_ms = SystemTime::now().duration_since(UNIX_EPOCH).ok().map(|time| time.as_millis() as u64);
                if let ReadList::New { tag, rules, read } = read {
                    (state.tag, state.rules, state.read) = (tag, Some(rules), Some(read));
                }
            }
            Err(problem) => {
                let (name, source, problem) = (&list.name, list.shown_source(), without_quote(&problem));
                tracing::warn!(list = name, source, problem, "a blocklist was not refreshed and stays as it is");
            }
        }
        self.tell_states();
    }

    fn tell_states(&self) {
        let mine = self.lists.iter().filter(|(_, state)| state.next.is_some());
        let mut states: Vec<ListState> = mine
            .map(|(list, state)| ListState {
                name: list.name.clone(),
                read_ms: state.read_ms,
                read: state.read.clone(),
                rules: state.rules,
                problem: state.problem.clone(),
            })
            .collect();
        states.sort_by(|a, b| a.name.cmp(&b.name));
        self.ports.states.send_if_modified(|known| {
            let is_new = *known != states;
            *known = states;
            is_new
        });
    }
}

fn not_approved(list: &str) -> String {
    format!("no administrator has named this file; `grapevine blocklist add {list} FILE` on its node approves it")
}
