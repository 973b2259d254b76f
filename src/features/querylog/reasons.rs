//! Explains why a logged answer was changed.

use crate::querylog::{AnswerSource, Modification};
use crate::text::shell_word;
use crate::zone::Name;

/// The cause at the time of the query, with the setting or command that changes it.
pub(super) fn describe(modification: &Modification, name: &Name) -> String {
    let name = shell_word(name.to_string().trim_end_matches('.'));
    match modification {
        Modification::LocalName => {
            "a local name or a local-only domain applied; `grapevine local list` shows them".into()
        }
        Modification::Rewrite(zone) => {
            let who = AnswerSource::Blocked(zone.to_string().into());
            format!("{who} rewrote the name or a CNAME target; `grapevine explain {name}` shows the current rule")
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
