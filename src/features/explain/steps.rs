//! Explains, step by step, this node's answer to a client.

use std::collections::BTreeSet;
use std::net::IpAddr;

use axum::Json;
use axum::extract::{Path, Query, State};
use grapevine_answering::answer::{Match, PolicyEffect, PolicyRule, StepSource, TraceStep, ZoneMatch};
use grapevine_answering::querylog::Modification;
use grapevine_answering::resolution::CachedAnswer;
use grapevine_configuration::local::LocalSource;
use grapevine_configuration::policy::{Hours, Schedule, group_of, list_of};
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, Needs, parse_question};
use grapevine_control::cluster::{BlamedRecord, EditIndex, edits_of};
use grapevine_dns::observation::checked_end;
use grapevine_dns::zone::{Name, RecordType, ViewName, ZoneSet, service_target};
use grapevine_io::serve::ClientAnswers;
use serde::{Deserialize, Serialize};

use super::ask::{AskQuery, MemberAnswer, read};
use super::state::{Ctx, ExplainFeature};
use crate::alias::alias_addresses;
use crate::blocking::reason;
use crate::checks::CheckReport;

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
    /// The registrable domain of the name by the Public Suffix List. `null` if the name is a public suffix, such as `co.uk`.
    pub domain: Option<String>,
    /// The client's group, for callers with the scope `queries`.
    pub group: Option<String>,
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
    /// The reason as text.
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
    let (answer, traced) = shared.trace(&name, rtype, client).await;
    let mut answer = read(node, answer);
    // The error code in the response conceals a private zone. The step has the real reason.
    answer.reason.take_if(|_| traced.steps.iter().any(|step| matches!(step.source, StepSource::PrivateZone(_))));
    let (mut steps, mut first_outside, served) = (Vec::<ExplainStep>::new(), None, shared.zones_for(client));
    for TraceStep { name, source } in traced.steps {
        // An alias, even one in a zone that the caller may read, can lead to any name.
        let is_withheld = match &source {
            StepSource::Zone(ZoneMatch { zone, .. }) | StepSource::ClosedZone(zone) | StepSource::PrivateZone(zone) => {
                !caller.may_read(&shared.cluster.zones.load(), zone)
            }
            _ => caller.is_public_reader() && shared.resolver.get().is_some(),
        };
        let in_zone = steps.last_mut().filter(|last| last.name == name && last.zone.is_some());
        match (source, in_zone) {
            (source @ StepSource::Local(..), Some(last)) => {
                last.why =
                    format!("the zone does not have the name, but {}", local_reason(&source).unwrap_or_default());
            }
            _ if is_withheld => {
                steps.push(outside_step(name, WITHHELD.to_owned(), None));
                break;
            }
            (StepSource::Zone(found), _) => steps.push(shared.own_step(&caller, &served, name, found, rtype).await?),
            (source, _) => {
                let is_first = first_outside.is_none();
                first_outside.get_or_insert_with(|| name.clone());
                let (why, rule) = shared.outside_reason(&name, source, rtype, client, is_first);
                steps.push(outside_step(name, why, rule));
            }
        }
    }
    if let Some(last) = steps.last_mut().filter(|_| traced.modification == Some(Modification::Dns64)) {
        last.why.push_str("; DNS64 (resolver.dns64) synthesizes or filters its records");
    }
    let resolver = shared.resolver.get();
    if let Some((resolver, last)) = resolver.as_ref().zip(steps.last_mut())
        && first_outside.is_some()
        && answer.rcode.as_deref() == Some("SERVFAIL")
        && let Some(bogus) = resolver.bogus_name(&last.name, rtype).await.filter(|name| !name.is_root())
    {
        last.why.push_str(&format!(
            "; {bogus} fails DNSSEC validation. If its operator confirms that the zone is misconfigured, and not attacked, \
             `grapevine nta add {bogus}` suspends its validation for a day. An internal name needs a route for its domain \
             in resolver.routes instead"
        ));
    }
    let cached = first_outside.zip(resolver).map_or_default(|(name, resolver)| resolver.cached(&name));
    let domain = psl::domain_str(name.to_string().trim_end_matches('.')).map(str::to_owned);
    let group = client.filter(|_| caller.may(Needs::QueryReader, None)).and_then(|it| shared.devices.group_of(it));
    Ok(Json(ExplainReport { answer, steps, cached, view: served.view().cloned(), domain, group }))
}

/// A step to a name that no zone of the cluster has.
fn outside_step(name: Name, why: String, rule: Option<PolicyRule>) -> ExplainStep {
    let rule = rule.map(|PolicyRule { zone, rule, effect, hours, device }| {
        let effect = match effect {
            PolicyEffect::Allowed => "allowed",
            PolicyEffect::Blocked | PolicyEffect::Canary => "blocked",
            PolicyEffect::Replaced => "replaced",
        };
        let (list, group, schedule) = (list_of(&zone), group_of(&zone), hours.map(Hours::to_schedule));
        StepRule { zone, rule, effect: effect.to_owned(), list, group, device, schedule }
    });
    ExplainStep { name, zone: None, serial: None, why, records: Vec::new(), rule, checks: Vec::new() }
}

/// The local rule that answers a query, if one does.
fn local_reason(source: &StepSource) -> Option<String> {
    Some(match source {
        StepSource::Local(LocalSource::Written, owner) => format!("the local name {owner} answers it"),
        StepSource::Local(LocalSource::Reverse, _) => "a local name has this address".to_owned(),
        StepSource::Local(LocalSource::Device, _) => "it belongs to a device; see `grapevine local list`".to_owned(),
        StepSource::Local(LocalSource::Imported, owner) => format!("the record {owner} answers it as a local name"),
        StepSource::LocalOnly(domain) => format!("{domain} is a local-only domain"),
        StepSource::ZoneAddress => "a name in the cluster's zones has this address".to_owned(),
        _ => return None,
    })
}

/// The first step of a client's current answer for a name.
pub(crate) struct PresentReason {
    pub(crate) why: String,
    /// Whether upstreams answer, and no rule has decided that.
    pub(crate) is_resolved: bool,
}

impl ExplainFeature {
    /// Explains a client's current answer for a name, without a query to an upstream.
    pub(crate) fn reason_now(&self, name: &Name, rtype: RecordType, client: Option<IpAddr>) -> PresentReason {
        let steps = self.answers.own_steps(&ClientAnswers::query(name, rtype), client);
        // A delegation, or a name that a zone lacks, can have a second step.
        match steps.into_iter().take_while(|step| step.name == *name).last().map_or(StepSource::Refused, |it| it.source)
        {
            StepSource::Zone(found) => PresentReason { why: describe(name, &found, rtype).2, is_resolved: false },
            source => {
                let is_own = || self.resolver.get().is_some_and(|it| it.reason_for_own_answer(name, rtype).is_some());
                let is_resolved = matches!(source, StepSource::Resolver { .. }) && !is_own();
                let (why, _) = self.outside_reason(name, source, rtype, client, true);
                PresentReason { why, is_resolved }
            }
        }
    }
}

/// The owner and the type of the records that a step used, and the reason as text.
fn describe(name: &Name, step: &ZoneMatch, rtype: RecordType) -> (Option<Name>, RecordType, String) {
    let used = if step.has_type || step.alias.is_none() { rtype } else { RecordType::CNAME };
    let has = |owner: &Name| match (step.has_type, &step.alias) {
        (true, _) => String::new(),
        _ if rtype == RecordType::ANY => String::new(),
        (false, Some(alias)) => format!(" as an alias for {alias}"),
        (false, None) => format!(", but {owner} has no {rtype} records"),
    };
    match &step.found {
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
        name: Name,
        step: ZoneMatch,
        rtype: RecordType,
    ) -> Result<ExplainStep, ApiError> {
        let (owner, used, mut why) = describe(&name, &step, rtype);
        let zone = served.get(&step.zone);
        let in_overlay = zone.and_then(|zone| zone.overlay()).and_then(|overlay| {
            let entry = overlay.get(owner.as_ref().unwrap_or(&name).in_view(served.view()).ok()?.as_wire())?;
            entry.displaces(used).then(|| (overlay.origin().clone(), entry.name()))
        });
        why.extend(in_overlay.as_ref().and(served.view()).map(|view| format!("; the view {view} decides that")));
        let source = in_overlay.or(Some(step.zone.clone()).filter(|zone| served.base().get(zone).is_some()).zip(owner));
        if let Some(target) = source.as_ref().and_then(|(zone, owner)| self.followed(zone, owner)) {
            why.push_str(&format!(", and its ALIAS record gives it the addresses of {target}"));
        }
        let (mut records, mut checks) = (Vec::new(), Vec::new());
        if let Some((ref zone, owner)) = source {
            checks = self.checks.checks_of(caller, &self.checked_names(zone, &owner, used)).await;
            records = self.written_by(zone, owner, used).await?;
        }
        let serial = zone.map(|zone| zone.soa().serial);
        Ok(ExplainStep { name, zone: Some(step.zone), serial, why, records, rule: None, checks })
    }

    /// The checked names that an RRset depends on: that of its addresses, or those of its targets.
    fn checked_names(&self, zone: &Name, owner: &Name, rtype: RecordType) -> BTreeSet<Name> {
        let zones = self.cluster.zones.load();
        let rrset = zones.get(zone).and_then(|zone| zone.rrset(owner, rtype));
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

    /// The reason and the rule for a step that no records of the cluster's zones decide. All but the first are CNAME targets.
    fn outside_reason(
        &self,
        name: &Name,
        source: StepSource,
        rtype: RecordType,
        client: Option<IpAddr>,
        is_first: bool,
    ) -> (String, Option<PolicyRule>) {
        let place = if is_first { "no zone of this cluster has it" } else { "an alias leads here" };
        let resolver = self.resolver.get();
        let own = || resolver.as_ref()?.reason_for_own_answer(name, rtype).filter(|_| is_first).map(str::to_owned);
        let why = match (&source, local_reason(&source)) {
            (_, Some(local)) => format!("{place}, and {local}"),
            (StepSource::ClosedZone(zone), _) => format!("it is in the zone {zone}, which gives this client no answer"),
            (StepSource::PrivateZone(zone), _) => format!(
                "it is in the private zone {zone}, and no rule allows this client to query it; `grapevine access add NETWORK \
                 query {zone}` adds one"
            ),
            (StepSource::Rule(rule), _) => format!("{place}, and {}", reason(name, rule)),
            (StepSource::Resolver { is_paused }, _) => match own() {
                Some(own) => format!("{place}, and {own}"),
                None if !is_first => place.to_owned(),
                None if *is_paused => format!(
                    "{place}, and `grapevine pause` says until when nothing is blocked; upstream resolvers are queried"
                ),
                None => format!("{place}, so upstream resolvers are queried"),
            },
            _ => match client.filter(|_| resolver.is_some()) {
                Some(client) => {
                    format!("{place}, and {client} is not in the setting resolver.allow, or is in resolver.deny")
                }
                None => format!("{place}, and no upstream resolver is configured"),
            },
        };
        (why, if let StepSource::Rule(rule) = source { Some(rule) } else { None })
    }

    /// The served records of an RRset with the edits that they come from.
    async fn written_by(&self, zone: &Name, owner: Name, rtype: RecordType) -> Result<Vec<BlamedRecord>, ApiError> {
        let mut standings = self.cluster.standings(zone, Some(owner)).await?;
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
