//! Explains, step by step, this node's answer to a client.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr};

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::{Deserialize, Serialize};

use super::ask::{AskQuery, MemberAnswer, read};
use super::state::{Ctx, ExplainFeature};
use crate::admin::api_request::{ApiRequest, get};
use crate::admin::{ApiError, Caller, parse_question};
use crate::answer::{Deferred, Match, PolicyEffect, PolicyRule, TraceStep, trace};
use crate::blocking::{Hours, Schedule, group_of, list_of};
use crate::cluster::{BlamedRecord, EditIndex, edits_of};
use crate::features::alias::alias_addresses;
use crate::features::blocking::reason;
use crate::features::checks::CheckReport;
use crate::local::{LocalMatch, LocalSource};
use crate::node::{Inspection, InspectionResult};
use crate::observation::{checked_end, next_name};
use crate::resolution::CachedAnswer;
use crate::zone::{MAX_NAME, Name, RecordType, ViewName, ZoneSet, service_target};

/// The maximum number of steps reported.
const MAX_STEPS: usize = 16;
/// The effect of a rule after which clients get the real answer.
const ALLOWED: &str = "allowed";
/// The reason for a caller without the permission to read settings and blocking.
const WITHHELD: &str =
    "no public zone of this cluster has it; a token with the scope `read` shows how it is resolved or blocked";

/// The explanation of an answer.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ExplainReport {
    /// The answer of this node.
    pub answer: MemberAnswer,
    /// The steps by which it was found: one for the name, and one for each alias.
    pub steps: Vec<ExplainStep>,
    /// The cached answers about the name, if it is outside the cluster's zones.
    pub cached: Vec<CachedAnswer>,
    /// The client's view, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<ViewName>,
}

/// One step of a lookup.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ExplainStep {
    /// The name.
    pub name: Name,
    /// The zone of the cluster that has the name. `null` if none has.
    pub zone: Option<Name>,
    /// The serial of that zone.
    pub serial: Option<u32>,
    /// The reason in words.
    pub why: String,
    /// The records that were used, each with the edit that it comes from.
    pub records: Vec<BlamedRecord>,
    /// The rule of a policy zone that applies to the name for this client.
    #[serde(default)]
    pub rule: Option<StepRule>,
    /// The health checks that decide which of the records are answered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckReport>,
}

/// A rule of a policy zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct StepRule {
    /// The policy zone.
    pub zone: Name,
    /// A name, the name of a network of clients, or a regular expression between slashes.
    pub rule: String,
    /// `allowed`, `blocked` or `replaced`.
    pub effect: String,
    /// The list that has the rule.
    #[serde(default)]
    pub list: Option<String>,
    /// The group that it is for.
    #[serde(default)]
    pub group: Option<String>,
    /// The device, address or network that it is for.
    #[serde(default)]
    pub device: Option<String>,
    /// Its schedule. `null` if always.
    #[serde(default)]
    pub schedule: Option<Schedule>,
}

impl StepRule {
    /// Whether clients do not get the real answer.
    pub fn blocks(&self) -> bool {
        self.effect != ALLOWED
    }
}

pub(crate) const EXPLAIN: ApiRequest<(), ExplainReport> = get("/v1/explain/{name}", "Explain the answer for a name");

/// Explains the answer of this node.
pub(crate) async fn explain(
    State(shared): Ctx,
    caller: Caller,
    Path(name): Path<String>,
    Query(query): Query<AskQuery>,
) -> Result<Json<ExplainReport>, ApiError> {
    let (name, rtype, client) = (parse_question(&name)?, query.rtype()?, shared.client_of(&query, &caller).await?);
    let node = shared.cluster.node_status().await.name.clone();
    let answer = read(node, shared.ask_itself(&name, rtype, client).await);
    let (mut steps, mut names, mut first_outside) = (Vec::<ExplainStep>::new(), VecDeque::from([name]), None);
    let (mut is_subject, served) = (true, shared.zones_for(client));
    'names: while let Some(name) = names.pop_front() {
        if steps.len() >= MAX_STEPS || steps.iter().any(|step| step.name == name) {
            break;
        }
        let traced = trace(&served, &name, rtype);
        for step in traced {
            // An alias, even one in a zone that the caller may read, can lead to any name.
            let is_withheld = match &step.zone {
                Some(zone) => !caller.may_read(&shared.cluster.zones.load(), zone),
                None => caller.is_public_reader() && shared.resolver.get().is_some(),
            };
            if is_withheld {
                steps.push(OutsideStep { name: step.name, why: WITHHELD.to_owned(), rule: None }.into());
                break 'names;
            }
            if step.zone.is_some() {
                // The cluster has this name itself, so aliases from upstream servers are not followed further.
                names.clear();
                let is_missing = matches!(step.found, Match::Missing(_));
                let mut step = shared.own_step(&caller, &served, step, rtype).await?;
                let generated = |found: LocalMatch<'_>| match found.records? {
                    (LocalSource::Device | LocalSource::Reverse, _) if is_missing => {
                        local_reason(&step.name, rtype, &found)
                    }
                    _ => None,
                };
                if let Some(local) = shared.answers.local_rules((&step.name, rtype), client, generated) {
                    step.why = format!("the zone does not have the name, but {local}");
                }
                steps.push(step);
                continue;
            }
            let is_first = first_outside.is_none();
            let outside =
                shared.outside_step(step.name.clone(), rtype, client, (is_first, is_subject, !steps.is_empty()));
            let effect = outside.rule.as_ref().map(|rule| rule.effect);
            steps.push(outside.into());
            // A name that is allowed frees the aliases behind it.
            is_subject &= !(is_first && effect == Some(PolicyEffect::Allowed));
            first_outside.get_or_insert_with(|| step.name.clone());
            if effect.is_some_and(|effect| effect != PolicyEffect::Allowed) {
                break 'names;
            }
            let local_target = |found: LocalMatch<'_>| found.decides(rtype).then(|| next_name(found.records?.1));
            if let Some(target) = shared.answers.local_rules((&step.name, rtype), client, local_target) {
                names = target.into_iter().collect();
            } else if names.is_empty() {
                names.extend(shared.aliases_of(&step.name, rtype));
            }
        }
    }
    let resolver = shared.resolver.get();
    let cached = first_outside.zip(resolver).map(|(name, resolver)| resolver.cached(&name)).unwrap_or_default();
    Ok(Json(ExplainReport { answer, steps, cached, view: served.view().cloned() }))
}

/// A step to a name that no zone of the cluster has.
struct OutsideStep {
    name: Name,
    why: String,
    rule: Option<PolicyRule>,
}

impl From<OutsideStep> for ExplainStep {
    fn from(OutsideStep { name, why, rule }: OutsideStep) -> ExplainStep {
        let rule = rule.map(|PolicyRule { zone, rule, effect, hours, device }| {
            let effect = match effect {
                PolicyEffect::Allowed => ALLOWED,
                PolicyEffect::Blocked | PolicyEffect::Canary => "blocked",
                PolicyEffect::Replaced => "replaced",
            };
            let (list, group, schedule) = (list_of(&zone), group_of(&zone), hours.map(Hours::to_schedule));
            StepRule { zone, rule, effect: effect.to_owned(), list, group, device, schedule }
        });
        ExplainStep { name, zone: None, serial: None, why, records: Vec::new(), rule, checks: Vec::new() }
    }
}

/// The local rule that answers a query, if one does.
fn local_reason(name: &Name, rtype: RecordType, found: &LocalMatch<'_>) -> Option<String> {
    if !found.decides(rtype) {
        return None;
    }
    Some(match found.records {
        Some((LocalSource::Written, entry)) => format!("the local name {} answers it", entry.name()),
        Some((LocalSource::Reverse, _)) => "a local name has this address".to_owned(),
        Some((LocalSource::Device, _)) => "it belongs to a device; see `grapevine local list`".to_owned(),
        Some((LocalSource::Imported, entry)) => format!("the record {} answers it as a local name", entry.name()),
        None => format!("{} is a local-only domain", Name::from_valid_wire(&name.as_wire()[found.only_from?..])),
    })
}

impl ExplainFeature {
    /// Explains a client's current answer for a name, with the deciding rule if there is one.
    pub(crate) fn reason_now(
        &self,
        name: &Name,
        rtype: RecordType,
        client: Option<IpAddr>,
    ) -> (String, Option<PolicyRule>) {
        match trace(&self.zones_for(client), name, rtype).first() {
            Some(step) if step.zone.is_some() => (describe(step, rtype).2, None),
            _ => {
                let step = self.outside_step(name.clone(), rtype, client, (true, true, false));
                (step.why, step.rule)
            }
        }
    }
}

/// The end of the explanation for a name that nothing overrides.
pub(crate) const UPSTREAMS_QUERIED: &str = "upstream resolvers are queried";

/// The owner and the type of the records that a step used, and the reason in words.
fn describe(step: &TraceStep, rtype: RecordType) -> (Option<Name>, RecordType, String) {
    let name = &step.name;
    let used = if step.has_type || step.alias.is_none() { rtype } else { RecordType::CNAME };
    let has = |owner: &Name| match (step.has_type, &step.alias) {
        (true, _) => String::new(),
        _ if rtype == RecordType::ANY => String::new(),
        (false, Some(alias)) => format!(" as an alias for {alias}"),
        (false, None) => format!(", but {owner} has no {rtype} records"),
    };
    match &step.found {
        Match::Outside => (None, rtype, "no zone of this cluster has it".to_owned()),
        Match::Exact => (Some(name.clone()), used, format!("the name exists{}", has(name))),
        Match::Wildcard(owner) => {
            (Some(owner.clone()), used, format!("the name does not exist, and {owner} matches it{}", has(owner)))
        }
        Match::Delegation(cut) => {
            (Some(cut.clone()), RecordType::NS, format!("{cut} is delegated to other name servers"))
        }
        Match::Dname(owner) => {
            (Some(owner.clone()), RecordType::DNAME, format!("all names below {owner} are redirected"))
        }
        Match::Missing(encloser) => {
            (None, rtype, format!("the name does not exist; the closest name above it is {encloser}"))
        }
    }
}

impl ExplainFeature {
    /// A step in one of the cluster's zones.
    async fn own_step(
        &self,
        caller: &Caller,
        served: &ZoneSet,
        step: TraceStep,
        rtype: RecordType,
    ) -> Result<ExplainStep, ApiError> {
        let (owner, used, mut why) = describe(&step, rtype);
        let zone = step.zone.as_ref().and_then(|zone| served.get(zone));
        let in_overlay = zone.and_then(|zone| zone.overlay()).and_then(|overlay| {
            let entry = overlay.get(owner.as_ref().unwrap_or(&step.name).in_view(served.view()).ok()?.as_wire())?;
            entry.displaces(used).then(|| (overlay.origin().clone(), entry.name()))
        });
        why.extend(in_overlay.as_ref().and(served.view()).map(|view| format!("; the view {view} decides that")));
        let source = in_overlay.or(step.zone.clone().filter(|zone| served.base().get(zone).is_some()).zip(owner));
        if let Some(target) = source.as_ref().and_then(|(zone, owner)| self.followed(zone, owner)) {
            why.push_str(&format!(", and its ALIAS record gives it the addresses of {target}"));
        }
        let (mut records, mut checks) = (Vec::new(), Vec::new());
        if let Some((ref zone, owner)) = source {
            checks = self.checks.checks_of(caller, &self.checked_names(zone, &owner, used)).await;
            records = self.written_by(zone, owner, used).await?;
        }
        let serial = zone.map(|zone| zone.soa().serial);
        Ok(ExplainStep { name: step.name, zone: step.zone, serial, why, records, rule: None, checks })
    }

    /// The checked names that an RRset depends on: that of its addresses, or those of its targets.
    fn checked_names(&self, zone: &Name, owner: &Name, rtype: RecordType) -> BTreeSet<Name> {
        let zones = self.cluster.zones.load();
        let rrset = zones.get(zone).and_then(|zone| zone.get(owner.as_wire())?.get(rtype));
        let targets = rrset.into_iter().flat_map(|rrset| rrset.rdatas()).filter_map(|it| service_target(rtype, it));
        let own = matches!(rtype, RecordType::A | RecordType::AAAA | RecordType::ANY).then(|| owner.without_view());
        targets.chain(own).filter_map(|name| Some(checked_end(&zones, zone.view().as_ref(), &name)?.1.name())).collect()
    }

    /// The ALIAS target that a name's addresses come from.
    fn followed(&self, zone: &Name, owner: &Name) -> Option<Name> {
        let zones = self.cluster.zones.load();
        let zone = zones.get(zone)?;
        let alias = zone.get(owner.as_wire())?.alias()?;
        (!alias_addresses(zone, &alias).is_empty()).then_some(alias.target)
    }

    /// A step outside the cluster's zones. All but the first are CNAME targets from upstreams. `is_subject` says
    /// whether a policy can block it, and `is_target` whether any CNAME led to it.
    fn outside_step(
        &self,
        name: Name,
        rtype: RecordType,
        client: Option<IpAddr>,
        (is_first, is_subject, is_target): (bool, bool, bool),
    ) -> OutsideStep {
        let place = if is_first { "no zone of this cluster has it" } else { "an alias leads here" };
        let answers = &self.answers;
        if let Some(local) = answers.local_rules((&name, rtype), client, |found| local_reason(&name, rtype, &found)) {
            return OutsideStep { name, why: format!("{place}, and {local}"), rule: None };
        }
        let Some(resolver) = self.resolver.get() else {
            return OutsideStep { name, why: format!("{place}, and no upstream resolver is configured"), rule: None };
        };
        if let Some(client) = client.filter(|client| !answers.may_resolve(*client)) {
            let why = format!("{place}, and {client} is not in the setting resolver.allow, or is in resolver.deny");
            return OutsideStep { name, why, rule: None };
        }
        let client = client.unwrap_or(Ipv4Addr::LOCALHOST.into());
        let rule = is_subject.then(|| answers.policy_rule(&name, is_target, client)).flatten();
        let own = resolver.reason_for_own_answer(&name, rtype).filter(|_| is_first);
        let why = match (&rule, own) {
            (Some(rule), _) => format!("{place}, and {}", reason(&name, rule)),
            (None, Some(own)) => format!("{place}, and {own}"),
            (None, None) if is_first && answers.is_paused(client) => {
                format!("{place}, and `grapevine pause` says until when nothing is blocked; {UPSTREAMS_QUERIED}")
            }
            (None, None) if is_first => format!("{place}, so {UPSTREAMS_QUERIED}"),
            (None, None) => place.to_owned(),
        };
        OutsideStep { name, why, rule }
    }

    /// The CNAME targets in the cached answer for a name.
    fn aliases_of(&self, name: &Name, rtype: RecordType) -> Vec<Name> {
        let question = Deferred::local(name.as_wire(), rtype, MAX_NAME);
        let answer = self.resolver.get().and_then(|resolver| resolver.find_cached(&question));
        answer.iter().flat_map(|answer| answer.targets()).filter_map(|target| Name::from_wire(target).ok()).collect()
    }

    /// The served records of an RRset with the edits that they come from.
    async fn written_by(&self, zone: &Name, owner: Name, rtype: RecordType) -> Result<Vec<BlamedRecord>, ApiError> {
        let question = Inspection::Standings { zone: zone.clone(), owner: Some(owner) };
        let InspectionResult::Standings(mut standings) = self.cluster.inspect(question).await? else {
            return Err(ApiError::stopping());
        };
        let is_used = |other| match rtype {
            _ if other == RecordType::HIDE => true,
            RecordType::A | RecordType::AAAA => [rtype, RecordType::ALIAS, RecordType::CHECK].contains(&other),
            _ => other == rtype || rtype == RecordType::ANY,
        };
        standings.retain(|standing| standing.served && is_used(standing.record.rtype));
        let edits = EditIndex::find(&self.cluster, zone, edits_of(&standings)).await?;
        Ok(standings.iter().map(|standing| edits.blame(standing)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_name_comes_with_the_way_out() {
        let told = |zone: &str, rule: &str, effect| {
            let rule = PolicyRule {
                zone: zone.parse().expect("a name"),
                rule: rule.to_owned(),
                effect,
                hours: None,
                device: None,
            };
            reason(&"x.ads.example.".parse().expect("a name"), &rule)
        };
        for (zone, rule, expected) in [
            (
                "ads.list.",
                "*.ads.example",
                "the blocklist ads blocks it: *.ads.example; `grapevine allow x.ads.example`",
            ),
            (
                "rpz.",
                "*.ads.example",
                "the policy zone rpz. blocks it: *.ads.example; `grapevine unblock ads.example` ",
            ),
            ("rpz.", "/^x/", "the policy zone rpz. blocks it: /^x/; `grapevine unblock '/^x/'` "),
            (
                "kids.group.",
                "x.ads.example",
                "the group kids blocks it: x.ads.example; `grapevine unblock x.ads.example --group kids` ",
            ),
            (
                "policy.example.",
                "x.ads.example",
                "the policy zone policy.example. blocks it: x.ads.example; `grapevine unblock x.ads.example --zone policy.example.` ",
            ),
            (
                "rpz.",
                "32.1.2.0.192.rpz-client-ip",
                "the policy zone rpz. blocks everything for this client: 32.1.2.0.192.rpz-client-ip",
            ),
        ] {
            let reason = told(zone, rule, PolicyEffect::Blocked);
            assert!(reason.starts_with(expected), "{reason}");
        }
        let canary = |zone| told(zone, "mask.icloud.com", PolicyEffect::Canary);
        assert!(canary("ads.list.").ends_with("; `grapevine allow mask.icloud.com` lets them"));
        assert!(canary("kids.group.").ends_with("; `grapevine allow mask.icloud.com --group kids` lets them"));
        assert_eq!(told("ads.list.", "ads.example", PolicyEffect::Allowed), "the blocklist ads allows it: ads.example");
    }
}
