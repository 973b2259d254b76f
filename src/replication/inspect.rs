//! Details of a zone's state for display: the edits that records come from, and the live records that are not served.

use grapevine_dns::zone::{NO_NAME, Name, NameEntry, Rdata, Record, RecordKey, RecordType};

use crate::history::Authorship;
use crate::owner_state::LiveRecord;
use crate::{Stamp, ZoneReplica};

/// A live record with its edits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Standing {
    /// The record with the TTL of its RRset.
    pub record: Record,
    /// Whether the record is served.
    pub served: bool,
    /// The edits that added it, the oldest first. There are several if it was added on several nodes at once.
    pub stamps: Vec<Stamp>,
    /// More about the newest of them, if it is recent.
    pub made: Option<Authorship>,
}

/// A live record that is not served because others exclude it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shadowed {
    /// The record.
    pub standing: Standing,
    /// The rule.
    pub rule: ShadowRule,
    /// The records served instead.
    pub instead: Vec<Standing>,
}

/// Why a live record is not served.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShadowRule {
    /// No other data may stand beside a CNAME (RFC 1034 §3.6.2).
    CnameAlone,
    /// A name may have only one CNAME or DNAME (RFC 2181 §10.1, RFC 6672 §2.4).
    OnlyOne,
    /// It differs from another only in letter case (RFC 4343).
    SameButForCase,
}

/// The records of one edit that are not served.
#[derive(Clone, Debug, Default)]
pub struct UnservedRecords {
    /// The shadowed records that only this edit has added.
    pub added: Vec<RecordKey>,
    /// The records that it has removed, if it is still in the log.
    pub removed: Vec<RecordKey>,
}

impl ZoneReplica {
    /// The records of an edit that are not served.
    pub fn unserved_records(&self, edit: Stamp) -> UnservedRecords {
        let shadowed = self.state().shadowed().into_iter();
        let removals = self.batch(edit.dot).filter(|it| it.hlc == edit.hlc).into_iter().flat_map(|it| &it.removes);
        let removed = removals.filter(|(key, dots)| key.rtype != RecordType::RESERVED && !dots.is_empty());
        UnservedRecords {
            added: shadowed.filter(|key| self.state().stamps(key)[..] == [edit]).collect(),
            removed: removed.map(|(key, _)| key.clone()).collect(),
        }
    }

    /// The live records of one owner, or of all owners in order; `None` if there are more than `limit`.
    pub fn standings(&self, owner: Option<&Name>, limit: usize) -> Option<Vec<Standing>> {
        let (state, served) = (self.state(), self.state().served());
        let mut owners: Vec<Name> = match owner {
            Some(owner) => vec![owner.clone()],
            None if state.record_count().max(served.written_count().saturating_sub(1)) > limit => return None,
            None if served.has_name_set() => served.unpacked().iter().map(NameEntry::name).collect(),
            None => state.owners().collect(),
        };
        owners.sort_unstable();
        let found: Vec<Standing> = owners.iter().flat_map(|owner| self.standings_at(owner)).collect();
        (found.len() <= limit).then_some(found)
    }

    /// Live records that are not served, at most `limit`, each with those served instead.
    pub fn shadowed_records(&self, limit: usize) -> Vec<Shadowed> {
        let mut found = Vec::new();
        for owner in self.state().shadowed_owners() {
            let all = self.standings_at(&owner);
            for standing in all.iter().filter(|standing| !standing.served) {
                if found.len() == limit {
                    return found;
                }
                let (rule, instead) = ruled_out_by(standing, &all);
                found.push(Shadowed { standing: standing.clone(), rule, instead });
            }
        }
        found
    }

    fn standings_at(&self, owner: &Name) -> Vec<Standing> {
        let state = self.state();
        let served = state.served().get(owner.as_wire());
        let mut found = Vec::new();
        for (rtype, rrset) in state.live(owner).iter() {
            let ttl = rrset.ttl().unwrap_or_else(|| state.soa().minimum);
            found.extend(rrset.records.iter().map(|live| Standing {
                record: Record { owner: owner.clone(), rtype, ttl, rdata: live.rdata.clone() },
                served: served.is_some_and(|node| node.holds(rtype, live.rdata.as_wire())),
                stamps: live.stamps.to_vec(),
                made: self.maker(live),
            }));
        }
        if state.served().is_packed(owner.as_wire()) {
            // A packed rule counts as written with the head of its set.
            let (rtype, ttl, rdata) = (RecordType::CNAME, state.served().packed_ttl(), Rdata::new(NO_NAME));
            let record = Record { owner: owner.clone(), rtype, ttl, rdata };
            found.extend(
                self.standings_at(&state.served().set_owner()).pop().map(|of_head| Standing { record, ..of_head }),
            );
        }
        found
    }

    fn maker(&self, live: &LiveRecord) -> Option<Authorship> {
        let newest = live.stamps.last()?;
        self.batch(newest.dot).map(|batch| Authorship::by(batch))
    }
}

fn ruled_out_by(standing: &Standing, all: &[Standing]) -> (ShadowRule, Vec<Standing>) {
    let served = |wanted: &dyn Fn(RecordType) -> bool| -> Vec<Standing> {
        all.iter().filter(|other| other.served && wanted(other.record.rtype)).cloned().collect()
    };
    let rtype = standing.record.rtype;
    let same = served(&|other| other == rtype);
    if matches!(rtype, RecordType::CNAME | RecordType::DNAME) && !same.is_empty() {
        return (ShadowRule::OnlyOne, same);
    }
    if rtype == RecordType::CNAME {
        return (ShadowRule::CnameAlone, served(&|other| !other.may_accompany_cname()));
    }
    let cname = served(&|other| other == RecordType::CNAME);
    if cname.is_empty() { (ShadowRule::SameButForCase, same) } else { (ShadowRule::CnameAlone, cname) }
}
