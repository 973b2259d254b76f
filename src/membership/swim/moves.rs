//! Changes of a node's address. The process keeps its name and its id, and begins a new generation at the new address.

use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_dns::clock::Now;

use super::member_event::MemberEventKind;
use super::roster::FORGOTTEN;
use super::{Identity, Membership, Output, next_generation};

impl Membership {
    /// Continues at another gossip address.
    pub fn move_to(&mut self, addr: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let me = self.me().clone();
        if addr == me.addr || self.left {
            return;
        }
        if let Some(former) = self.roster.get(addr).map(|member| member.identity.clone()) {
            self.end_run(&former, FORGOTTEN, now, out);
            Arc::make_mut(&mut self.roster).remove(addr);
            // The two may have swapped their addresses.
            self.saved_peers.push(me.addr);
        }
        let moved = Identity { addr, generation: next_generation(me.generation, now.wall_ms), ..me.clone() };
        self.change_identity(moved, now, out);
        self.log(addr, MemberEventKind::Moved, format!("from {} to {addr}", me.addr), now);
        if let Some(report) = self.report.clone() {
            self.publish_report(report.body.clone(), 0, now, out);
        }
        out.extend(self.settings.discover.then_some(Output::Multicast));
        self.follow_size(now, out);
        self.announce(now, out);
    }

    /// Begins a later run of this node without a restart.
    pub(super) fn change_identity(&mut self, identity: Identity, now: Now, out: &mut Vec<Output>) {
        let (changed, _) = self.with_foca(now, out, |foca, runtime| {
            foca.change_identity(identity, &mut *runtime)?;
            // Lets foca connect again at once if members are alive.
            foca.apply_many(std::iter::empty(), false, runtime)
        });
        if let Err(error) = changed {
            tracing::warn!(%error, "new identity could not be announced");
        }
    }

    /// Forgets the former run of a member that is at another address now.
    pub(super) fn retire(&mut self, former: &Identity, moved_to: SocketAddr, now: Now, out: &mut Vec<Output>) {
        self.end_run(former, FORGOTTEN, now, out);
        self.log(moved_to, MemberEventKind::Moved, format!("from {} to {moved_to}", former.addr), now);
    }

    /// The same for the members that had returned at another address before they were declared down at the former one.
    pub(super) fn retire_moved(&mut self, now: Now, out: &mut Vec<Output>) {
        let moved = self.failed().filter_map(|member| {
            let latest = self.roster.address_of(&member.identity.name).filter(|addr| self.is_live(*addr))?;
            Some((member.identity.clone(), latest))
        });
        for (former, moved_to) in moved.collect::<Vec<_>>() {
            self.retire(&former, moved_to, now, out);
        }
    }
}
