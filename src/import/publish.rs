//! `grapevine zone publish` and `zone follow`: another cluster serves selected zones, and has neither private keys nor
//! write access.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_configuration::access::AccessRule;
use grapevine_configuration::secondary::SecondaryAddress;
use grapevine_configuration::settings::strings;
use grapevine_control::cli::{CommandFailure, ConfirmArgs, ControlArgs, Exit, ask, print};
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::STATUS;
use grapevine_control::transaction::Confirmation;
use grapevine_dns::zone::Name;
use grapevine_features::access::{
    ADD_RULE, ADD_TSIG_KEYS, AddKeys, REMOVE_RULE, REMOVE_TSIG_KEY, RULES, SharedKey, TSIG_KEYS, report_unconfirmed,
};
use grapevine_features::secondary::commands::catalog;
use grapevine_features::secondary::{KEEP_CATALOG, MIRROR, MirrorRequest};
use grapevine_features::settings::{ChangeSetting, SETTINGS, change_as};
use grapevine_features::zones::ZONE;
use grapevine_io::host::connect;
use grapevine_io::late_address::is_own;
use tokio::time::timeout;

/// The setting with the servers that are notified of changes.
const SECONDARIES: &str = "dns.also-notify";
/// How long a connection to a primary may take.
const CONNECT_TIME: Duration = Duration::from_secs(3);

/// Makes this cluster the hidden primary of another cluster, which gets no private keys and cannot edit
///
/// Prints the command to run on the other cluster. That cluster transfers the zones with their signatures, and every
/// later change. Run this command again to add zones.
#[derive(clap::Args, Debug)]
pub(crate) struct ZonePublishArgs {
    /// A name for the other cluster, such as edge
    name: String,
    /// The zones, or `all` for all current and future zones that are not private; with `all`, its key may also read the settings
    #[arg(value_name = "ZONE", required_unless_present = "remove")]
    zones: Vec<String>,
    /// The address of a secondary node that gets NOTIFY messages; without any, the other cluster polls
    #[arg(long, value_name = "ADDRESS", value_parser = secondary_address)]
    notify: Vec<SocketAddr>,
    /// The address at which the secondaries reach a node of this cluster; may be repeated [default: those of all
    /// members]
    #[arg(long, value_name = "ADDR:PORT")]
    at: Vec<SocketAddr>,
    /// Stop publishing these zones; without zones, remove the whole offer and its key
    #[arg(long, conflicts_with_all = ["at", "notify"])]
    remove: bool,
    #[command(flatten)]
    control: ControlArgs,
}

/// Makes this cluster a secondary for the zones that another cluster offers with `grapevine zone publish`
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneFollowArgs {
    /// The offer that `zone publish` printed
    offer: String,
    #[command(flatten)]
    control: ControlArgs,
}

/// The address and the key with which the other cluster transfers the zones:
/// `edge.catalog.invalid:SECRET@192.0.2.1:53,192.0.2.2:53`.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Offer {
    /// The name of the catalog, and of the key for it.
    name: Name,
    secret: String,
    primaries: Vec<SocketAddr>,
}

impl Offer {
    fn parse(text: &str) -> Option<Offer> {
        let (name, rest) = text.trim().split_once(':')?;
        let (secret, primaries) = rest.split_once('@')?;
        let primaries = primaries.split(',').map(|address| address.parse().ok()).collect::<Option<_>>()?;
        Some(Offer { name: name.parse().ok()?, secret: secret.to_owned(), primaries })
    }

    fn show(&self) -> String {
        let primaries: Vec<String> = self.primaries.iter().map(ToString::to_string).collect();
        format!("{}:{}@{}", self.name, self.secret, primaries.join(","))
    }
}

fn secondary_address(text: &str) -> Result<SocketAddr, &'static str> {
    match text.parse() {
        Ok(SecondaryAddress { address, key: None }) => Ok(address),
        _ => Err("give the address of a secondary, such as 192.0.2.7 or 192.0.2.7:5353"),
    }
}

/// The algorithm of the key.
const ALGORITHM: &str = "hmac-sha256";

pub(crate) fn publish(args: &ZonePublishArgs) -> Result<Exit, CommandFailure> {
    // Nobody can ask the Internet for a name below `invalid` (RFC 9432 §5.1).
    let name: Name = format!("{}.catalog.invalid", args.name).parse().map_err(|_| {
        CommandFailure::say(Exit::Usage, format!("{:?} cannot be part of a name; use a word such as edge", args.name))
    })?;
    let client = args.control.client()?.in_one_change();
    let rules = Vec::from_iter(args.zones.iter().map(|zone| transfer(&name, zone)));
    if args.remove {
        let (confirmation, zones) = match rules.is_empty() {
            true => (remove(&client, &name)?, String::new()),
            false => {
                (remove_rules(&client, &in_all_views(&client, &rules)?)?, format!(" of {}", args.zones.join(", ")))
            }
        };
        print(&format!("{} gets no more changes{zones}\n", args.name))?;
        return report_unconfirmed(&confirmation).map(|()| Exit::Ok);
    }
    for zone in args.zones.iter().filter(|zone| *zone != "all") {
        let origin: Name =
            zone.parse().map_err(|error| CommandFailure::say(Exit::Usage, format!("{zone:?}: {error}")))?;
        if ask(client.send(ZONE.of(&origin)))?.zone.private {
            let loss = format!("{origin} is private, and {} would answer every client for it", args.name);
            args.control.confirm.require(&loss, "Publish it anyway?", "nothing was published")?;
        }
    }
    let primaries = if args.at.is_empty() { own_addresses(&client, &args.notify)? } else { args.at.clone() };
    if let Some(address) = primaries.iter().find(|address| address.ip().is_unspecified() || address.port() == 0) {
        return Err(CommandFailure::say(
            Exit::Usage,
            format!("no secondary can reach {address}; give --at a node's own address"),
        ));
    }
    let known = ask(client.send(TSIG_KEYS))?.into_iter().find(|key| key.name == name);
    let key = match known {
        Some(key) => key,
        None => {
            let request =
                AddKeys { new: Some(name.clone()), algorithm: Some(ALGORITHM.to_owned()), ..AddKeys::default() };
            let added = ask(client.send(ADD_TSIG_KEYS.with(&request)))?.into_iter().next();
            added.ok_or_else(|| CommandFailure::say(Exit::No, "the node generated no key".to_owned()))?
        }
    };
    for rule in rules.iter().chain([&transfer(&name, &name.to_string())]) {
        ask(client.send(ADD_RULE.with(rule)))?;
    }
    ask(client.send(KEEP_CATALOG.with(&true).of(&name)))?;
    if !args.notify.is_empty() {
        let add = args.notify.iter().map(|&address| SecondaryAddress { address, key: Some(name.clone()) }.to_string());
        let change = &ChangeSetting { add: add.collect(), ..ChangeSetting::of(SECONDARIES) };
        change_as(&client, change)?;
    }
    let offer = Offer { name, secret: key.secret, primaries };
    print(&format!("On a node of the other cluster:\n\n  grapevine zone follow '{}'\n", offer.show()))?;
    Ok(Exit::Ok)
}

/// The existing forms of these rules, with and without a view. The base comes last, because it hides the views until then.
fn in_all_views(client: &ControlClient, rules: &[String]) -> Result<Vec<String>, CommandFailure> {
    let existing = ask(client.send(RULES))?;
    let forms = |text: &String| {
        let rule = text.parse::<AccessRule>().map_or_else(|_| text.clone(), |rule| rule.to_string());
        let prefix = format!("{rule} view=");
        let mut forms = Vec::from_iter(existing.iter().filter(|it| it.starts_with(&prefix)).cloned());
        // The node reports a rule that does not exist.
        if forms.is_empty() || existing.contains(&rule) {
            forms.push(rule);
        }
        forms
    };
    Ok(rules.iter().flat_map(forms).collect())
}

fn transfer(key: &Name, zone: &str) -> String {
    format!("{key} transfer {zone}")
}

/// The addresses at which the members serve DNS. Those on loopback count only if all secondaries are on this machine too.
fn own_addresses(client: &ControlClient, notified: &[SocketAddr]) -> Result<Vec<SocketAddr>, CommandFailure> {
    let status = ask(client.send(STATUS))?;
    let (own, mut addresses) = (&status.process.dns, Vec::new());
    for member in status.node_status.members.iter().filter(|member| member.this_node || member.state.is_active()) {
        let reported = status.overview.health.get(&member.name).map(|report| &report.health.dns);
        // Behind NAT, a node is reached at the address that it advertises for gossip.
        let is_behind_nat = status.process.nat_address.is_some();
        let at = |listener: &SocketAddr| match listener.ip() {
            ip if ip.is_unspecified() || is_behind_nat && !ip.is_loopback() => {
                SocketAddr::new(member.gossip.ip(), listener.port())
            }
            _ => *listener,
        };
        addresses.extend(if member.this_node { Some(own) } else { reported }.into_iter().flatten().map(at));
    }
    if !own.iter().chain(notified).all(|it| it.ip().is_loopback()) {
        addresses.retain(|address| !address.ip().is_loopback());
    }
    let mut seen = BTreeSet::new();
    addresses.retain(|address| seen.insert(*address));
    if addresses.is_empty() {
        let message =
            "nothing was published: no address is known at which other machines reach the nodes; name one with --at";
        return Err(CommandFailure::say(Exit::Usage, message));
    }
    Ok(addresses)
}

fn remove(client: &ControlClient, name: &Name) -> Result<Confirmation, CommandFailure> {
    let settings = ask(client.send(SETTINGS))?.settings;
    let value = settings.into_iter().find(|setting| setting.key == SECONDARIES).and_then(|setting| setting.value);

    let suffix = format!("#{name}");
    let told: Vec<String> = strings(value.as_deref()).filter(|it| it.ends_with(&suffix)).collect();
    if !told.is_empty() {
        change_as(client, &ChangeSetting { remove: told, ..ChangeSetting::of(SECONDARIES) })?;
    }
    let prefix = transfer(name, "");
    let mut rules = ask(client.send(RULES))?;
    rules.retain(|rule| rule.starts_with(&prefix));
    remove_rules(client, &rules)?;
    let ((), confirmation) = ask(client.send_confirmed(REMOVE_TSIG_KEY.with(name)))?;
    catalog::end(client, name)?;
    Ok(confirmation)
}

/// Removes rules. Returns the confirmation by the fewest nodes.
fn remove_rules(client: &ControlClient, rules: &[String]) -> Result<Confirmation, CommandFailure> {
    let remove = |rule| Ok(ask(client.send_confirmed(REMOVE_RULE.with(rule)))?.1);
    let confirmations: Vec<Confirmation> = rules.iter().map(remove).collect::<Result<_, CommandFailure>>()?;
    Ok(confirmations.into_iter().min_by_key(|confirmation| confirmation.confirmed).unwrap_or_default())
}

pub(crate) fn follow(args: &ZoneFollowArgs) -> Result<Exit, CommandFailure> {
    let offer = Offer::parse(&args.offer).ok_or_else(|| {
        let message = "this is not what `grapevine zone publish` prints; copy all of it, with its quotes";
        CommandFailure::say(Exit::Usage, message.to_owned())
    })?;
    let client = args.control.client()?.in_one_change();
    check_primaries(&client, &offer.primaries, &args.control.confirm)?;
    let key = SharedKey { name: offer.name.clone(), algorithm: ALGORITHM.to_owned(), secret: offer.secret };
    ask(client.send(ADD_TSIG_KEYS.with(&AddKeys { keys: vec![key], ..AddKeys::default() })))?;
    let primaries = offer.primaries.iter().map(ToString::to_string).collect();
    let request = MirrorRequest { primaries, key: Some(offer.name.clone()), catalog: true, ..MirrorRequest::default() };
    ask(client.send(MIRROR.with(&request).of(&offer.name)))?;
    print("this cluster is a secondary for the zones of the other one; `grapevine zone mirror` shows their state\n")?;
    Ok(Exit::Ok)
}

/// Fails if the addresses of an offer lead to this node, and asks if they lead to no server. The other cluster exists already.
fn check_primaries(
    client: &ControlClient,
    primaries: &[SocketAddr],
    confirm: &ConfirmArgs,
) -> Result<(), CommandFailure> {
    let own = ask(client.send(STATUS))?.process.dns;
    // The addresses of this machine are those of the node only if the node runs here.
    let is_own = |primary: &SocketAddr| {
        primary.ip().is_unspecified()
            || own.contains(primary)
            || (client.is_local() || primary.ip().is_loopback()) && is_own(*primary, &own)
    };
    let listed = Vec::from_iter(primaries.iter().map(ToString::to_string)).join(", ");
    let advice =
        "on the other cluster, `grapevine zone publish --at ADDRESS:PORT` prints a command with another address";
    if primaries.iter().all(is_own) {
        return Err(CommandFailure::say(
            Exit::Usage,
            format!("nothing was changed: {listed} is this node itself; {advice}"),
        ));
    }
    let responds = async |primary: &SocketAddr| matches!(timeout(CONNECT_TIME, connect(*primary)).await, Ok(Ok(_)));
    let results = ask(async {
        Ok::<_, CommandFailure>(join_all(primaries.iter().filter(|it| !is_own(it)).map(responds)).await)
    })?;
    if results.contains(&true) {
        return Ok(());
    }
    let consequence = format!("no zone would arrive, because this machine cannot connect to {listed}; {advice}");
    confirm.require(&consequence, "Follow it anyway?", "nothing was changed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offer_is_read_as_it_is_printed() {
        let text = "edge.catalog.invalid.:c2VjcmV0+/==@192.0.2.1:53,[2001:db8::1]:53";
        assert_eq!(Offer::parse(text).map(|offer| offer.show()).as_deref(), Some(text));
        for cut in ["", "edge", "edge.catalog.invalid.:c2VjcmV0", "edge.catalog.invalid.:c2VjcmV0@192.0.2.1"] {
            assert_eq!(Offer::parse(cut), None, "{cut}");
        }
    }
}
