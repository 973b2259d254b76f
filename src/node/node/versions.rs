//! Finds older versions of zones: in this node's history, or at members that have served them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_dns::zone::Name;
use grapevine_replication::{Unreachable, VersionHash, VersionName};

use super::outbox::Timer;
use super::state::NodeState;
use super::version_search::{SearchOutcome, SearchResult, Task, VersionSearch, is_pruned};
use super::wire::{self, Request, Response};
use super::{Effect, InboundId, NoVersion, RequestId, SearchId, Severity, Ticket};

/// The most searches for members at once. More are refused, and the members ask others, or again later.
const MAX_FOR_MEMBERS: usize = 4;
/// The number of tries. A later one may succeed because an edit was on its way, or a member did not answer.
const MAX_TRIES: u32 = 5;
/// The first pause between tries. Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(20);

/// A search that a client on this node waits for.
#[derive(Debug)]
struct Lookup {
    ticket: Ticket,
    zone: Name,
    wanted: VersionName,
    /// Recent versions of this node. A member sends the difference to one of them.
    recent: Vec<VersionHash>,
    /// The members asked in this try, except the last one.
    asked: BTreeSet<SocketAddr>,
    /// The member that was asked last.
    asking: Option<SocketAddr>,
    /// Nodes that may still have the version, this one included: they did not answer in this try, or a needed edit is
    /// on its way.
    unsettled: BTreeSet<SocketAddr>,
    is_pruned: bool,
    tries: u32,
}

/// All searches of a node.
#[derive(Debug, Default)]
pub(super) struct Versions {
    last: u64,
    lookups: BTreeMap<SearchId, Lookup>,
    requests: BTreeMap<RequestId, SearchId>,
    for_members: BTreeMap<SearchId, InboundId>,
}

impl Versions {
    fn next_id(&mut self) -> SearchId {
        self.last += 1;
        SearchId(self.last)
    }

    /// Searches for an older version of a zone, and answers with [`Effect::VersionFound`].
    pub(super) fn find(&mut self, state: &mut NodeState, ticket: Ticket, zone: Name, wanted: VersionName) {
        let id = self.next_id();
        let lookup = Lookup {
            ticket,
            zone,
            wanted,
            recent: Vec::new(),
            asked: BTreeSet::new(),
            asking: None,
            unsettled: BTreeSet::new(),
            is_pruned: false,
            tries: 1,
        };
        self.lookups.insert(id, lookup);
        self.search_again(state, id);
    }

    /// Begins a try.
    pub(super) fn search_again(&mut self, state: &mut NodeState, id: SearchId) {
        self.search(state, id, Task::Own);
    }

    fn search(&self, state: &mut NodeState, id: SearchId, task: Task) {
        let Some(Lookup { zone, wanted, .. }) = self.lookups.get(&id) else { return };
        state.read_version(id, zone.clone(), *wanted, task);
    }

    /// Searches the history for a version that a member asks for, and then answers the member.
    pub(super) fn find_for_member(
        &mut self,
        state: &mut NodeState,
        inbound: InboundId,
        zone: Name,
        wanted: VersionName,
        known: Vec<VersionHash>,
    ) {
        if self.for_members.len() >= MAX_FOR_MEMBERS {
            let payload = wire::encode(&Response::Gone);
            return state.out.push(Effect::Respond { inbound, payload });
        }
        let id = self.next_id();
        self.for_members.insert(id, inbound);
        state.read_version(id, zone, wanted, Task::ForMember(known));
    }

    /// Handles the result of a search in this node's history.
    pub(super) fn on_read(&mut self, state: &mut NodeState, id: SearchId, SearchResult(outcome): SearchResult) {
        if let Some(inbound) = self.for_members.remove(&id) {
            if let SearchOutcome::Response(payload) = outcome {
                state.out.push(Effect::Respond { inbound, payload });
            }
            return;
        }
        let me = state.membership.me().addr;
        let Some(lookup) = self.lookups.get_mut(&id) else { return };
        match outcome {
            SearchOutcome::Found(found) => {
                let ticket = lookup.ticket;
                self.lookups.remove(&id);
                return state.out.push(Effect::VersionFound { ticket, result: Ok(found) });
            }
            SearchOutcome::Missing(missing) => match lookup.asking {
                None => {
                    if matches!(missing.end, Some(Unreachable::NotStored(_))) {
                        lookup.unsettled.insert(me);
                    }
                    lookup.is_pruned |= is_pruned(&missing);
                    lookup.recent = missing.recent;
                }
                // The anchor of the member's patch has not come here yet.
                Some(member) => drop(lookup.unsettled.insert(member)),
            },
            SearchOutcome::Malformed(reason) => {
                if let Some(member) = lookup.asking {
                    let message = format!("an old version from the member at {member} is unusable: {reason}");
                    state.out.report_once(Severity::Error, message);
                }
            }
            SearchOutcome::Response(_) => {}
        }
        self.ask_for_version(state, id);
    }

    /// Handles the response to a request for a version. Gives back any other.
    pub(super) fn take_response(
        &mut self,
        state: &mut NodeState,
        request: RequestId,
        result: Result<Vec<u8>, String>,
    ) -> Option<Result<Vec<u8>, String>> {
        let Some(id) = self.requests.remove(&request) else { return Some(result) };
        let lookup = self.lookups.get_mut(&id)?;
        let member = lookup.asking?;
        match result.map(|payload| wire::decode::<Response>(&payload)) {
            Ok(Ok(Response::Version(packed))) => {
                self.search(state, id, Task::Patch(packed));
                return None;
            }
            Ok(Ok(Response::NoVersion { pruned })) => lookup.is_pruned |= pruned,
            Ok(Err(error)) => state.not_understood(member, &error),
            Ok(Ok(_)) | Err(_) => drop(lookup.unsettled.insert(member)),
        }
        self.ask_for_version(state, id);
        None
    }

    /// Asks the next member, if there is one that has not been asked.
    fn ask_for_version(&mut self, state: &mut NodeState, id: SearchId) {
        let Some(lookup) = self.lookups.get_mut(&id) else { return };
        lookup.asked.extend(lookup.asking.take());
        let next = state.membership.alive().map(|member| member.addr).find(|addr| !lookup.asked.contains(addr));
        let Some(to) = next else { return self.end_of_try(state, id) };
        lookup.asking = Some(to);
        let known = lookup.recent.clone();
        let payload = wire::encode(&Request::Version { zone: lookup.zone.clone(), wanted: lookup.wanted, known });
        let request = state.next_request();
        self.requests.insert(request, id);
        state.out.push(Effect::SendRequest { id: request, to, payload });
    }

    /// All members have been asked: tries again if that may help, or gives up.
    fn end_of_try(&mut self, state: &mut NodeState, id: SearchId) {
        let Some(lookup) = self.lookups.get_mut(&id) else { return };
        if !lookup.unsettled.is_empty() && lookup.tries < MAX_TRIES {
            let pause = FIRST_PAUSE * 2u32.pow(lookup.tries - 1);
            lookup.tries += 1;
            lookup.asked.clear();
            lookup.unsettled.clear();
            return state.out.arm(pause, Timer::FindVersion(id));
        }
        let Some(Lookup { ticket, zone, wanted, unsettled, is_pruned, .. }) = self.lookups.remove(&id) else {
            return;
        };
        let (serial, members) = (wanted.serial, state.may_have_it(&unsettled));
        let reason = match (members.is_empty(), is_pruned) {
            (false, _) => NoVersion::Away { zone, serial, members },
            (true, true) => NoVersion::Pruned { zone, serial },
            (true, false) => NoVersion::Unknown { zone, serial },
        };
        state.out.push(Effect::VersionFound { ticket, result: Err(reason) });
    }
}

impl NodeState {
    /// Has the shell search the history, back from the served version.
    fn read_version(&mut self, id: SearchId, zone: Name, wanted: VersionName, task: Task) {
        let served = self.replica.served().get(&zone).cloned();
        self.out.push(Effect::ReadVersion { id, search: VersionSearch { zone, served, wanted, task } });
    }

    /// The nodes that may have a version: the unsettled ones, members that are down, and by their addresses those that
    /// this node has not heard of since it started.
    fn may_have_it(&self, unsettled: &BTreeSet<SocketAddr>) -> Vec<String> {
        let (roster, me) = (self.membership.roster(), self.membership.me());
        let away =
            roster.iter().filter(|member| !member.state.is_active() || unsettled.contains(&member.identity.addr));
        let named = away.map(|member| &member.identity).chain(unsettled.contains(&me.addr).then_some(me));
        let unheard = self.facts.peers.iter().filter(|addr| roster.get(**addr).is_none());
        named.map(|member| member.name.clone()).chain(unheard.map(SocketAddr::to_string)).collect()
    }
}

#[cfg(test)]
mod tests;
