//! Writes the answer that a policy gives in place of the real one.

use domain::base::iana::OptRcode;
use grapevine_dns::zone::{NameEntry, RecordType, Zone};

use super::local::local_match;
use super::message::{Full, Section};
use super::name_buf::NameBuf;
use super::policies::BlockedReply;
use super::resolve::{Ending, NextStep, Remaining, Resolution, beside_cname};
use crate::querylog::{Modification, PolicyMatch};

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Answers with the records that a policy zone has for the name.
    pub(super) fn replace(
        &mut self,
        zone: &'z Zone,
        matched: PolicyMatch,
        node: NameEntry<'z>,
        name: &mut NameBuf<'q>,
    ) -> Result<Remaining, Full> {
        self.max_ttl = BlockedReply::MAX_TTL;
        let next = match self.in_garden(zone, node, name)? {
            Some(next) => next,
            None => self.at_node(zone, node, name, None)?,
        };
        let rewrite = Modification::Rewrite(matched);
        match next {
            NextStep::End(Ending::Answer(_)) => Ok(Remaining::Modified(rewrite)),
            NextStep::End(_) => self.deny_without_zone(name, None, self.max_ttl).map(|()| Remaining::Modified(rewrite)),
            // The target can be in one of the node's zones. Policies do not apply to it again.
            NextStep::Follow { .. } => {
                self.max_ttl = u32::MAX;
                let zone = self.zone_of_question(name).filter(|_| self.policy_zone_of(name).is_none());
                let is_own = zone
                    .map_or(Ok(false), |zone| if self.is_withheld(zone) { Ok(true) } else { self.fill(zone, name) })?;
                let is_complete = is_own || self.answer_locally(name)?;
                self.prove_wildcards()?;
                Ok(if is_complete { Remaining::Modified(rewrite) } else { self.forward(name, false, Some(rewrite)) })
            }
        }
    }

    /// Replaces the name by the same name below `garden.example.`, if the policy is an alias for `*.garden.example.`. The
    /// server there then knows which name was asked for. BIND does the same.
    fn in_garden(
        &mut self,
        zone: &'z Zone,
        node: NameEntry<'z>,
        name: &mut NameBuf<'q>,
    ) -> Result<Option<NextStep<'z>>, Full> {
        let cname = node.get(RecordType::CNAME).filter(|_| !beside_cname(self.rtype));
        let target =
            cname.and_then(|cname| Some((cname.ttl.min(self.max_ttl), cname.rdatas().next()?.strip_prefix(b"\x01*")?)));
        let Some((ttl, garden)) = target else { return Ok(None) };
        let alias = *name;
        if name.replace_suffix(alias.lower().len() - 1, garden).is_err() {
            self.message.rcode = OptRcode::YXDOMAIN;
            return Ok(Some(NextStep::End(Ending::Alias)));
        }
        let alias_at = self.message.len();
        self.message.push_records(Section::Answer, alias.owner(), [(RecordType::CNAME, ttl, name.written())])?;
        let is_complete = self.rtype == RecordType::CNAME;
        let next = NextStep::Follow { alias_at, endless: false };
        Ok(Some(if is_complete { NextStep::End(Ending::Answer(zone)) } else { next }))
    }

    /// Answers about a blocked name.
    pub(super) fn block(
        &mut self,
        zone: &'z Zone,
        matched: PolicyMatch,
        reply: BlockedReply,
        name: &NameBuf<'q>,
    ) -> Result<Remaining, Full> {
        // NXDOMAIN would also deny the local records of other types.
        let exists = || local_match(self.zones, self.state, self.context.server, name.lower(), self.rtype).exists;
        let reply = if reply == BlockedReply::NoName && exists() { BlockedReply::NoData } else { reply };
        self.message.set_blocked(reply.rcode(), zone.origin());
        self.max_ttl = BlockedReply::MAX_TTL;
        match reply.address(self.rtype) {
            Some(address) => {
                let record = (self.rtype, self.max_ttl, &address[..]);
                self.message.push_records(Section::Answer, name.owner(), [record])?;
            }
            None => self.deny_without_zone(name, None, self.max_ttl)?,
        }
        Ok(Remaining::Blocked(zone.origin().clone(), matched, reply))
    }
}
