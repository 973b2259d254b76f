//! Advice for the parts of a BIND configuration that are not imported: the commands and settings that replace them.

use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{LeftOut, LeftOutReason};

use crate::named_conf::NoContent;

const ENCRYPTED: &str = "give the certificate and addresses in [dns.tls] of grapevine.toml";

/// Statements that users would miss, and what to do.
const ADVICE: &[(&[&str], &str)] = &[
    (&["blackhole"], "nodes respond to these clients too; drop their packets in a firewall"),
    (
        &["match-clients", "match-destinations"],
        "the view is not imported; `grapevine view add` adds one, and `grapevine zone set ZONE private` restricts a zone",
    ),
    (&["forwarders"], "forward each delegated subdomain with `grapevine settings add resolver.routes DOMAIN=ADDRESS`"),
    (
        &["allow-recursion-on", "allow-query-cache-on"],
        "nodes resolve on all their addresses; name the clients with `grapevine settings set resolver.allow NETWORK…`",
    ),
    (
        &["allow-new-zones"],
        "the zones from `rndc addzone` are not in this file; import what `named-nzd2nzf` prints, or the .nzf file",
    ),
    (&["dns64"], "`grapevine settings set resolver.dns64 PREFIX`"),
    (&["bogus"], "nodes query these servers too; block them in a firewall"),
    (
        &["listen-on", "listen-on-v6", "port"],
        "name the addresses as `listen` in [dns] of grapevine.toml, or with `--dns`",
    ),
    (&["trust-anchors", "trusted-keys", "managed-keys"], "only the root zone has a trust anchor here"),
    (&["catalog-zones"], "mirror the catalog with `grapevine zone mirror CATALOG ADDRESS --catalog`"),
    (&["rrset-order", "sortlist"], "`grapevine settings set dns.rotate true` changes the order of records"),
    (&["max-cache-size"], "set `cache-size` in [resolver] of grapevine.toml"),
    (&["tls", "http"], ENCRYPTED),
    (&["allow-update-forwarding"], "nodes refuse updates of secondary zones; send them to the primary"),
    (
        &["deny-answer-addresses", "deny-answer-aliases"],
        "`grapevine settings set resolver.no-rebinding true` filters private addresses",
    ),
];

fn advice_for(statement: &str) -> Option<&'static str> {
    ADVICE.iter().find(|(names, _)| names.contains(&statement)).map(|(_, advice)| *advice)
}

/// Whether there is more to say about a statement than its name.
pub(super) fn has_advice(left_out: &LeftOut) -> bool {
    left_out.reason != LeftOutReason::Unsupported || advice_for(&left_out.what).is_some()
}

/// The statement, the consequence, and the command or setting that replaces it.
pub(super) fn with_advice(left_out: &LeftOut) -> String {
    let advice = match &left_out.reason {
        _ if left_out.is_database() => "zones in a database are transferred: import them with `--from ADDRESS`".to_owned(),
        LeftOutReason::Unsupported => advice_for(&left_out.what).unwrap_or("it has no counterpart here").to_owned(),
        LeftOutReason::Setting { key, values } => {
            let values = if values.is_empty() { "VALUE…".to_owned() } else { values.join(" ") };
            let scope = if left_out.zones.is_empty() { "" } else { "it can only be set for all zones: " };
            format!("{scope}`grapevine settings set {key} {values}`")
        }
        LeftOutReason::ControlKey => "only `rndc` uses it, to control BIND".to_owned(),
        LeftOutReason::SeveralKeys => {
            "all primaries of a zone share one key: mirror it again with the right one (`grapevine zone mirror ZONE \
             ADDRESS… --key NAME`)"
                .to_owned()
        }
        LeftOutReason::InvalidName(error) => error.to_string(),
        LeftOutReason::AlsoNotify(servers) => {
            format!("`grapevine settings add dns.also-notify {}`, for all zones", servers.join(" "))
        }
        LeftOutReason::OtherClass => "nodes serve only zones of the class IN".to_owned(),
        LeftOutReason::SecondaryInView => {
            "a secondary zone cannot differ between views; save it as a file, and apply that".to_owned()
        }
        LeftOutReason::InheritedZone => "a view has every zone of the base; HIDE hides single names".to_owned(),
        LeftOutReason::KeyInView => {
            "the client's address selects the view of a query; a key selects it only for transfers and updates".to_owned()
        }
        LeftOutReason::RuleInView => {
            "its clients can be in other views too; give this view's clients a key or a narrower network with \
             `grapevine access add --view`"
                .to_owned()
        }
        LeftOutReason::SharedZone => "an update changes only one view; merge the views that share it".to_owned(),
        LeftOutReason::OutsideView => {
            "none of its clients is known to match the view; add a rule for those that do with `grapevine access add`".to_owned()
        }
        LeftOutReason::OtherView(view) => {
            format!("import them with `--view {view}` as well, if everybody may see them")
        }
        LeftOutReason::MissingInclude(why) => {
            format!("{why}; its zones and keys are missing here: `named-checkconf -p` prints them too")
        }
        LeftOutReason::InvalidRule(error) => error.to_string(),
        LeftOutReason::Clients { action } => {
            format!("add a rule for the clients that are meant: `grapevine access add CLIENT {action} ZONE`")
        }
        LeftOutReason::LocalPolicy => {
            "its key is made anew at each start of named: make one with `grapevine tsig add NAME`, and allow it with \
             `grapevine access add NAME update ZONE`"
                .to_owned()
        }
        LeftOutReason::AfterDenial => {
            "it comes after a denial, which no rule can say: add what is meant with `grapevine access add`".to_owned()
        }
        LeftOutReason::WiderGrant => {
            "its rule allows more: it has no limit on the number of records, and without types it also covers NS and SOA \
             records; to narrow it, use `grapevine access remove` and `grapevine access add`"
                .to_owned()
        }
        LeftOutReason::Denial => "no rule denies anything: what is not allowed is refused".to_owned(),
        LeftOutReason::KeyWildcard => {
            "a rule names one key: add one for each with `grapevine access add KEY update ZONE`".to_owned()
        }
        LeftOutReason::OutsideZone { name, origin } => {
            format!("{name} is not in the zone, so this line allows nothing: name all of it, as in x.{origin}")
        }
        LeftOutReason::RuleType(kind) => {
            format!("no rule can say {kind}: add what is meant with `grapevine access add`")
        }
    };
    format!("{left_out}: {advice}")
}

/// Why a zone is skipped, and the alternative.
pub(super) fn why_skipped(origin: &Name, reason: &NoContent) -> String {
    match reason {
        NoContent::BinaryFile(format) => format!(
            "its file is not text but {format}: convert it with `named-compilezone -f {format} -F text -o NEW \
             {origin} FILE`, or import it with `--from ADDRESS`"
        ),
        NoContent::NoFile => "it names no file; import it with `--from ADDRESS`".to_owned(),
        NoContent::RootMirror => "it is a copy of the root zone, which no node needs".to_owned(),
        NoContent::Hints => "it only names the root servers, which no node needs".to_owned(),
        NoContent::Forwarded { kind, servers } => format!(
            "its type is {kind}: add it to the routes, `grapevine settings add resolver.routes {}={}`",
            origin.to_string().trim_end_matches('.'),
            servers.join(",")
        ),
        NoContent::OtherType(kind) => format!("its type is {kind}"),
        NoContent::NotInView(view) => format!("it is in view {view}, which lacks it"),
        NoContent::NoType => "it has no type".to_owned(),
    }
}
