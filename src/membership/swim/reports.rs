//! Spreads the report of each node, and keeps the latest one of every member.
//!
//! A report is sent when it changes. It belongs to one process, and ends with it. A node that finds a report about itself
//! which is not its own sends its own with a higher version.

use std::net::IpAddr;
use std::sync::Arc;

use grapevine_dns::clock::Now;

use super::member_event::MemberEventKind;
use super::notice::Notice;
use super::versioned_report::encode_within_limit;
use super::{Malformed, Membership, Output, VersionedReport};
use crate::report::NodeReport;

impl Membership {
    /// Replaces this node's report, and sends it if it has changed.
    pub fn set_report(&mut self, report: NodeReport, now: Now, out: &mut Vec<Output>) {
        let body = encode_within_limit(report);
        if !self.left && self.report.as_ref().is_none_or(|last| last.body != body) {
            self.publish_report(body, self.report.as_ref().map_or(0, |last| last.version.1), now, out);
        }
    }

    /// This node's own report.
    pub fn report(&self) -> Option<&Arc<NodeReport>> {
        self.report.as_ref()?.content()
    }

    pub(super) fn publish_report(&mut self, body: Vec<u8>, above: u32, now: Now, out: &mut Vec<Output>) {
        if above == u32::MAX {
            self.renew(now, out);
        }
        let me = self.me();
        let report = Arc::new(VersionedReport::new(me.addr, me.id, (me.generation, above.wrapping_add(1)), body));
        let before = self.report.replace(Arc::clone(&report));
        self.log_changes(before.as_deref(), &report, now);
        self.spread_report(now, out);
    }

    pub(super) fn spread_report(&mut self, now: Now, out: &mut Vec<Output>) {
        if let Some(report) = self.report.clone() {
            self.spread(&Notice::Report(report), now, out);
        }
    }

    pub(super) fn receive_report(
        &mut self,
        report: Arc<VersionedReport>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        if self.store_report(Arc::clone(&report), now, out)? {
            self.forward(&Notice::Report(report), now, out);
        }
        Ok(())
    }

    /// Keeps the report of a known process if it is later than its last one. Returns whether it was.
    pub(super) fn store_report(
        &mut self,
        report: Arc<VersionedReport>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<bool, Malformed> {
        let is_mine = report.addr == self.me().addr;
        let (author, last) = match self.roster.get(report.addr) {
            _ if is_mine => (self.me(), self.report.clone()),
            Some(member) => (&member.identity, member.report.clone()),
            None => return Ok(false),
        };
        let is_of_author = report.id == author.id && report.version.0 <= author.generation;
        if !is_of_author || last.as_ref().is_some_and(|last| !report.is_later_than(last)) {
            return Ok(false);
        }
        if report.content().is_none() {
            return Err(Malformed(format!("an invalid or oversized report about {}", report.addr)));
        }
        if !is_mine {
            self.log_changes(last.as_deref(), &report, now);
            self.change(report.addr, |member| member.report = Some(report));
        } else if let Some(own) = last {
            self.publish_report(own.body.clone(), report.version.1, now, out);
        }
        Ok(!is_mine)
    }

    /// Logs a change of the transport, and the service addresses that a member has taken or given up.
    fn log_changes(&mut self, before: Option<&VersionedReport>, after: &VersionedReport, now: Now) {
        let uses_tcp =
            |report: Option<&VersionedReport>| report.and_then(VersionedReport::content).is_some_and(|it| it.uses_tcp);
        if uses_tcp(before) != uses_tcp(Some(after)) {
            let (kind, reason) = match uses_tcp(before) {
                false => (MemberEventKind::TcpFallback, "it reports that datagrams are dropped"),
                true => (MemberEventKind::UdpRestored, "it reports that datagrams arrive again"),
            };
            self.log(after.addr, kind, reason.to_owned(), now);
        }
        let addresses = |report: Option<&VersionedReport>| {
            let report = report.and_then(VersionedReport::content);
            report.map_or_else(Default::default, |report| (report.held.clone(), report.announced.clone()))
        };
        let ((held_before, announced_before), (held, announced)) = (addresses(before), addresses(Some(after)));
        let changes: [(&[IpAddr], &[IpAddr], _, _); 4] = [
            (&held_before, &held, MemberEventKind::AddressReleased, "no longer holds"),
            (&held, &held_before, MemberEventKind::AddressTaken, "holds"),
            (&announced_before, &announced, MemberEventKind::AddressWithdrawn, "no longer announces"),
            (&announced, &announced_before, MemberEventKind::AddressAnnounced, "announces"),
        ];
        for (these, without, kind, verb) in changes {
            for address in these.iter().filter(|address| !without.contains(address)) {
                let cause = after.content().and_then(|report| report.address_problem(*address));
                let cause = cause.map_or_default(|cause| format!(": {cause}"));
                self.log(after.addr, kind, format!("{verb} {address}{cause}"), now).address = Some(*address);
            }
        }
    }
}
