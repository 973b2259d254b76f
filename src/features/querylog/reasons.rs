//! Explains where a logged answer came from, and why it was changed.

use domain::base::iana::Rcode;
use grapevine_answering::querylog::{AnswerSource, KeptQuery, LoggedRule, Modification, PolicyMatch};
use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_configuration::policy::{Hours, Schedule, group_of, list_of};
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::{Name, ViewName};
use serde::{Deserialize, Serialize};

/// Where a logged answer came from.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum AnswerCause {
    /// A zone of the cluster, as the clients of `view` see it.
    Zone { view: Option<ViewName> },
    /// The client may not use the resolver.
    Refusal,
    /// The cache.
    Cache,
    /// An upstream resolver.
    Upstream { address: String },
    /// A list blocked or rewrote the name.
    List { list: String, is_rewrite: bool },
    /// A rule for a group, or for all clients or a device, blocked or rewrote the name.
    Rule { group: Option<String>, is_rewrite: bool },
    /// Another policy zone blocked or rewrote the name.
    PolicyZone { zone: Name, is_rewrite: bool },
    /// A failure, or another feature of the resolver. `source` has its description.
    #[default]
    #[serde(other)]
    Other,
}

impl AnswerCause {
    pub(super) fn of(query: &KeptQuery) -> AnswerCause {
        match (&query.source, Modification::of(&query.source)) {
            (AnswerSource::Own, _) if query.rcode == Rcode::REFUSED.to_int() => AnswerCause::Refusal,
            (AnswerSource::Own, _) => AnswerCause::Zone { view: None },
            (AnswerSource::View(view), _) => AnswerCause::Zone { view: Some(view.clone()) },
            (AnswerSource::Cache, _) => AnswerCause::Cache,
            (AnswerSource::Upstream(address), _) => AnswerCause::Upstream { address: address.to_string() },
            (AnswerSource::Blocked(matched), _) => Self::policy(matched, false),
            (_, Some(Modification::Rewrite(matched))) => Self::policy(&matched, true),
            (AnswerSource::Explained(_), _) => AnswerCause::Other,
        }
    }

    fn policy(matched: &PolicyMatch, is_rewrite: bool) -> AnswerCause {
        let Ok(zone) = matched.zone().parse::<Name>() else { return AnswerCause::Other };
        match list_of(&zone) {
            Some(list) => AnswerCause::List { list, is_rewrite },
            None if ZoneKind::of_name(&zone).is_managed() => AnswerCause::Rule { group: group_of(&zone), is_rewrite },
            None => AnswerCause::PolicyZone { zone, is_rewrite },
        }
    }
}

/// The rule that has blocked or rewritten an answer, as it was then.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct PastRule {
    /// A name, a wildcard, or a regular expression between slashes.
    pub rule: String,
    /// Its schedule. `null` if always.
    pub schedule: Option<Schedule>,
    /// True if it was for the client's device, address or network.
    pub is_for_client: bool,
}

impl PastRule {
    pub(super) fn of(query: &KeptQuery) -> Option<PastRule> {
        let matched = query.source.policy_match()?;
        let LoggedRule { subject, hours, is_for_client } = matched.rule()?;
        Some(PastRule { rule: subject.to_owned(), schedule: hours.map(Hours::to_schedule), is_for_client })
    }
}

/// The rule in parentheses after a space, if it was logged.
pub(super) fn rule_note(matched: &PolicyMatch) -> String {
    let Some(LoggedRule { subject, hours, is_for_client }) = matched.rule() else { return String::new() };
    let hours = hours.map_or_default(|hours| format!(" {hours}"));
    format!(" ({subject}{}{hours})", if is_for_client { " for this client" } else { "" })
}

/// The cause at the time of the query, with the setting or command that changes it.
pub(super) fn describe(modification: &Modification, name: &Name) -> String {
    let name = shell_word(name.to_string().trim_end_matches('.'));
    match modification {
        Modification::LocalName => {
            "a local name or a local-only domain applied; `grapevine local list` shows them".into()
        }
        Modification::Rewrite(matched) => {
            let (who, rule) = (AnswerSource::Blocked(matched.clone()), rule_note(matched));
            format!("{who}{rule} rewrote the name or a CNAME target; `grapevine explain {name}` shows the current rule")
        }
        Modification::Dns64 => "DNS64 (resolver.dns64) synthesized or filtered its records".into(),
        Modification::Rebinding => format!(
            "resolver.no-rebinding withheld its private address; `grapevine settings add resolver.private-domains \
             {name}` permits it"
        ),
        Modification::NoIpv6 => "resolver.no-ipv6 filtered its IPv6 addresses".into(),
        Modification::SingleLabel => {
            "resolver.domain-needed kept it local; resolver.single-label can forward it".into()
        }
        Modification::SpecialUse => "special-use names are answered locally; resolver.routes can forward it".into(),
        Modification::Discovery => "the node named its encrypted service (RFC 9462), which dns.tls configures".into(),
        Modification::Stale => "no upstream responded, so the client got a stale answer from the cache".into(),
        Modification::UpstreamFilter => "the upstream reported that it blocks or filters the name".into(),
    }
}
