//! Members that leave on purpose, members that an operator removes, and nodes below the cluster level.

use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_dns::clock::Now;

use super::member_event::MemberEventKind;
use super::member_state::MemberState;
use super::notice::Notice;
use super::roster::FORGOTTEN;
use super::{Identity, Member, Membership, Output};

/// The number of members that receive a good-bye directly, and that each of them forwards it to.
const GOODBYE_FANOUT: usize = 32;

/// The id in the good-bye of a forgotten member. No process has it.
const NO_PROCESS: u64 = 0;

impl Membership {
    /// Sends a good-bye to other members. From then on this node answers nothing.
    pub fn leave(&mut self, now: Now, out: &mut Vec<Output>) {
        if !std::mem::replace(&mut self.left, true) {
            self.say_goodbye(now, out);
        }
    }

    pub(super) fn say_goodbye(&mut self, now: Now, out: &mut Vec<Output>) {
        self.spread_goodbye(&self.me().clone(), now, out);
        if let (Err(error), _) = self.with_foca(now, out, |foca, runtime| foca.leave_cluster(runtime)) {
            tracing::debug!(%error, "leave");
        }
    }

    /// Ends the search for a member that is away, on all nodes. Returns whether there is one of this name.
    pub fn forget(&mut self, name: &str, now: Now, out: &mut Vec<Output>) -> bool {
        let is_gone =
            |member: &&Member| member.identity.name == name && !member.state.is_active() && !member.is_forgotten();
        let gone: Vec<Identity> = self.roster.iter().filter(is_gone).map(|member| member.identity.clone()).collect();
        for identity in &gone {
            self.receive_farewell(&Identity { id: NO_PROCESS, ..identity.clone() }, now, out);
        }
        !gone.is_empty()
    }

    /// The same for a member of which only the address is known.
    pub fn forget_address(&mut self, addr: SocketAddr, now: Now, out: &mut Vec<Output>) {
        self.drop_saved_peer(addr, out);
        self.spread_goodbye(&Identity::unknown_at(addr), now, out);
    }

    /// Refuses nodes below this level from now on. Such a node is still a member here if it was removed during a partition.
    pub fn set_level(&mut self, level: u8, now: Now, out: &mut Vec<Output>) {
        self.level = level;
        let older = self.roster.iter().filter(|member| member.identity.level() < level && !member.is_forgotten());
        for identity in older.map(|member| member.identity.clone()).collect::<Vec<Identity>>() {
            self.end_run(&identity, FORGOTTEN, now, out);
            self.log(
                identity.addr,
                MemberEventKind::Forgotten,
                "its release is too old for the cluster".to_owned(),
                now,
            );
        }
        self.follow_size(now, out);
    }

    /// Looks for a member of which another node knows only the address.
    pub fn save_peer(&mut self, addr: SocketAddr) {
        self.saved_peers.push(addr);
    }

    pub(super) fn drop_saved_peer(&mut self, addr: SocketAddr, out: &mut Vec<Output>) {
        self.saved_peers.retain(|&saved| saved != addr);
        out.push(Output::Removed(addr));
    }

    /// Marks a member as forgotten, and forwards that if it was news.
    fn receive_farewell(&mut self, farewell: &Identity, now: Now, out: &mut Vec<Output>) {
        if farewell.is_unknown() && self.saved_peers.contains(&farewell.addr) {
            return self.forget_address(farewell.addr, now, out);
        }
        let is_meant = |known: &&Member| {
            known.identity.generation == farewell.generation && !known.state.is_active() && !known.is_forgotten()
        };
        let Some(known) = self.roster.get(farewell.addr).filter(is_meant) else { return };
        let identity = known.identity.clone();
        self.end_run(&identity, FORGOTTEN, now, out);
        self.log(identity.addr, MemberEventKind::Forgotten, "removed by an administrator".to_owned(), now);
        self.spread_goodbye(farewell, now, out);
    }

    /// Marks a member as having left on purpose, and forwards the good-bye if it was news.
    pub(super) fn receive_goodbye(&mut self, identity: &Identity, now: Now, out: &mut Vec<Output>) {
        if identity.id == NO_PROCESS {
            return self.receive_farewell(identity, now, out);
        }
        let is_news = |known: &Member| known.identity == *identity && known.state != MemberState::Left;
        if self.roster.get(identity.addr).is_some_and(is_news) {
            self.set_left(identity, now.wall_ms, now, out);
            self.spread_goodbye(identity, now, out);
        }
    }

    /// Records that a run of a member has ended on purpose at this time, or is forgotten.
    pub(super) fn set_left(&mut self, identity: &Identity, since_ms: u64, now: Now, out: &mut Vec<Output>) {
        let was_known = self.roster.get(identity.addr).is_some();
        self.end_run(identity, since_ms, now, out);
        if was_known {
            let (kind, reason) = match since_ms {
                FORGOTTEN => (
                    MemberEventKind::Forgotten,
                    "another member has removed it, or found it at a new address".to_owned(),
                ),
                _ => (
                    MemberEventKind::Left,
                    format!("the node at {} was stopped, or has withdrawn as a duplicate", identity.addr),
                ),
            };
            self.log(identity.addr, kind, reason, now);
        }
    }

    pub(super) fn end_run(&mut self, identity: &Identity, since_ms: u64, now: Now, out: &mut Vec<Output>) {
        let addr = identity.addr;
        let known = self.roster.get(addr).cloned();
        let mut member = Member::new(identity.clone(), 0, MemberState::Left, now);
        member.since_ms = since_ms;
        if let Some(known) = known.as_ref().filter(|known| known.identity == *identity) {
            (member.incarnation, member.report) = (known.incarnation, known.report.clone());
        }
        let update = foca::Member::new(identity.clone(), member.incarnation, foca::State::Down);
        Arc::make_mut(&mut self.roster).put(member);
        self.suspicions.remove(&addr);
        self.saved_peers.retain(|&saved| saved != addr);
        if known.as_ref().is_some_and(|known| known.state.is_active()) {
            self.apply(update, true, now, out);
        }
        if known.is_none_or(|known| known.identity != *identity || known.state != MemberState::Left) {
            out.push(Output::Left(identity.clone()));
        }
    }

    fn spread_goodbye(&mut self, identity: &Identity, now: Now, out: &mut Vec<Output>) {
        self.send_to_some(GOODBYE_FANOUT, &Notice::Goodbye(identity.clone()), now, out);
    }
}
