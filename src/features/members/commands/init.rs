//! `grapevine init`, `invite` and `join`: how a machine becomes a node.

use std::io::{BufRead, IsTerminal, Write};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use grapevine_configuration::policy::TimeZone;
use grapevine_configuration::users::User;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, OrExit, ask, parse_timeout, print};
use grapevine_control::config::{
    ClusterValues, Config, FIRST_SETTINGS, FIRST_USER, GOSSIP_PORT, Overrides, loopback, query_age,
};
use grapevine_dns::net::network;
use grapevine_io::account::ids_of;
use grapevine_io::gossip::{AddressChoice, ClusterKey, InheritedSettings, Keyring, OwnAddress, accept_invitation};
use grapevine_io::private_file;
use ipnet::IpNet;

use super::local_network::{free_address, private_networks};
use super::suggestions::{Suggestion, confirm};
use crate::encryption::INVITE;
use crate::service_address::{allow_service, has_service};
use crate::users::{ask_new_hash, page_url};

/// The user of the package's service.
const SERVICE_USER: &str = "grapevine";
/// The system's configuration file.
const SYSTEM_FILE: &str = "/etc/grapevine/grapevine.toml";
/// The directory that the package's service may write.
const SYSTEM_STATE: &str = "/var/lib/grapevine/";
/// The file with the cluster key, which `key rotate` replaces.
const KEY_FILE: &str = "cluster.key";

/// The port of the web console.
const PAGE_PORT: u16 = 8053;

/// Sets up this machine as the first node of a new cluster: writes the configuration and the cluster key
///
/// On a terminal it suggests values; press Enter to accept them.
#[derive(clap::Args, Debug)]
pub(crate) struct InitArgs {
    #[command(flatten)]
    machine: MachineArgs,
    /// The cluster's name [default: grapevine]
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// A virtual IP (VIP) for clients to query; one node at a time holds it
    #[arg(long, value_name = "ADDRESS")]
    service: Option<String>,
    /// Let the nodes find each other in the LAN by multicast
    #[arg(long)]
    discover: bool,
}

/// Joins this machine to an existing cluster, with an invitation from one of its nodes
#[derive(clap::Args, Debug)]
pub(crate) struct JoinArgs {
    /// The node where `grapevine invite` was run, with its gossip port if that is not 7946
    host: String,
    /// The invitation
    #[arg(long, value_name = "TOKEN", env = "GRAPEVINE_INVITATION", hide_env_values = true)]
    token: Option<String>,
    #[command(flatten)]
    machine: MachineArgs,
}

/// Prints an invitation with which another machine can join the cluster
///
/// Earlier invitations stay valid until they expire.
#[derive(clap::Args, Debug)]
pub(crate) struct InviteArgs {
    /// The invitation's lifetime, at most 1h; 0s revokes all invitations of this node
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_timeout)]
    valid: Duration,
    #[command(flatten)]
    control: ControlArgs,
}

/// The options about this machine.
#[derive(clap::Args, Debug)]
struct MachineArgs {
    /// The node's name, unique in the cluster [default: the host name]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// The address by which clients and other nodes reach this machine
    #[arg(long, value_name = "ADDR")]
    address: Option<IpAddr>,
    /// The configuration file to write [default: /etc/grapevine/grapevine.toml as root, else grapevine.toml]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

/// The content of a new configuration.
struct NewNode {
    name: String,
    address: IpAddr,
    cluster: String,
    join: Option<String>,
    file: PathBuf,
    settings: InheritedSettings,
}

/// The user's choices for the first node of a cluster.
struct FirstNode {
    node: NewNode,
    /// The address that clients ask.
    service: Option<IpAddr>,
    /// The resolvers for other names.
    upstreams: Vec<String>,
    /// The networks that may ask for other names.
    networks: Vec<IpNet>,
    /// How long the nodes keep who has asked what, if they do.
    queries: Option<String>,
    /// The name of the first user.
    user: Option<String>,
}

pub(crate) fn init(args: &InitArgs) -> Result<Exit, CommandFailure> {
    let first = if std::io::stdin().is_terminal() { FirstNode::suggested(args)? } else { FirstNode::of_flags(args)? };
    let FirstNode { node, service, upstreams, networks, queries, user } = first;
    let has_page = node.settings.is_reachable;
    let user = user.filter(|_| has_page);
    node.refuse_existing()?;
    let password = user.as_deref().map(ask_new_hash).transpose()?;
    node.make_directory()?;
    // Clients on this machine may always ask.
    let allow =
        if networks.is_empty() { Vec::new() } else { [loopback(), vec![node.address.into()], networks].concat() };
    let list = |values: Vec<String>| (!values.is_empty()).then(|| format!("{values:?}"));
    if service.is_some() {
        node.permit_service()?;
    }
    Keyring::save_new(&node.state_file(KEY_FILE), &ClusterKey::generate()).or_exit(Exit::No)?;
    node.write(&[
        ("dns.service", list(service.iter().map(ToString::to_string).collect())),
        ("resolver.allow", list(allow.iter().map(ToString::to_string).collect())),
        ("resolver.time-zone", machine_time_zone().map(|zone| format!("{zone:?}"))),
        ("queries.disk", queries.as_ref().map(|_| "true".to_owned())),
        ("queries.keep", queries.map(|time| format!("{time:?}"))),
        (FIRST_USER, user.as_ref().zip(password).map(|(name, hash)| format!("{name} {hash}"))),
        // Last, because the node tests new upstreams, and unreachable ones would delay every later setting.
        ("resolver.upstreams", list(upstreams)),
    ])?;
    let page = match &user {
        Some(name) => format!(
            "{name} can log in at {}; browsers warn about the certificate, which the cluster's own CA issues",
            page_url(node.at(PAGE_PORT))
        ),
        None if has_page => format!("the web console will be at {}", page_url(node.at(PAGE_PORT))),
        None => format!("for the web console, enable [http] in {}", node.file.display()),
    };
    print(&format!(
        "{} is ready for {} at {}; start the node with {}\nto add another machine, run `grapevine invite` here and `grapevine join {}` there\n\
         to give devices names, run `grapevine settings set devices.domain home.arpa`\n{page}\n",
        node.file.display(),
        node.name,
        node.address,
        node.start(),
        node.address
    ))?;
    Ok(Exit::Ok)
}

/// The name of this machine's time zone, unless it is the default or unknown to the nodes.
fn machine_time_zone() -> Option<String> {
    let name = jiff::tz::TimeZone::try_system().ok()?.iana_name()?.to_owned();
    (name.parse::<TimeZone>().is_ok() && !name.ends_with("UTC")).then_some(name)
}

impl FirstNode {
    /// The choices from the flags. The rest keeps its defaults.
    fn of_flags(args: &InitArgs) -> Result<FirstNode, CommandFailure> {
        let mut node = args.machine.complete(None)?;
        node.settings = InheritedSettings { is_reachable: false, anonymous: None, discover: args.discover };
        node.cluster = answer(args.cluster.clone(), "--cluster", "Name of the cluster", "grapevine")?;
        let service = address_of(args.service.as_deref().unwrap_or_default());
        let service = service.map_err(|problem| CommandFailure::say(Exit::Usage, problem))?;
        Ok(FirstNode { node, service, upstreams: Vec::new(), networks: Vec::new(), queries: None, user: None })
    }

    /// The choices that the user accepts, starting from suggestions for this machine and its network.
    fn suggested(args: &InitArgs) -> Result<FirstNode, CommandFailure> {
        let (machine, file) = (&args.machine, &args.machine.file());
        let networks = private_networks();
        let own = machine.address.or_else(|| own_address(None));
        // Only the package's service may set addresses.
        let free = || {
            let network =
                networks.iter().find(|network| own.is_some_and(|own| IpNet::from(**network).contains(&own)))?;
            free_address(*network, own?).filter(|_| file == Path::new(SYSTEM_FILE)).map(|address| address.to_string())
        };
        let networks: Vec<String> = networks.iter().map(ToString::to_string).collect();
        let line = |key, value: Option<String>, about| Suggestion { key, value: value.unwrap_or_default(), about };
        let mut lines = [
            line("name", machine.name.clone().or_else(|| Some(usual_name())), "of this node"),
            line("address", own.map(|own| own.to_string()), "by which other machines reach it"),
            line("cluster", args.cluster.clone().or_else(|| Some("grapevine".to_owned())), "the name of the cluster"),
            line("virtual-ip", args.service.clone().or_else(free), "a free address for failover"),
            line("discover", Some("yes".to_owned()), "nodes find each other in the LAN by multicast"),
            line("upstreams", Some("root".to_owned()), "upstream resolvers; root for full recursion"),
            line("networks", Some(networks.join(" ")), "may use recursion"),
            line("query-log", Some("7d".to_owned()), "its retention time; off disables it"),
            line("console", Some("yes".to_owned()), "the web console, the API and the metrics"),
            line("user", Some("admin".to_owned()), "logs in to the console with a password, which comes next"),
        ];
        let title = "This machine becomes the first node of a new cluster.";
        let check = |lines: &[Suggestion]| FirstNode::read(lines, file).map(drop);
        confirm(title, &mut lines, &mut std::io::stdin().lock(), &mut std::io::stderr(), check).or_exit(Exit::Usage)?;
        FirstNode::read(&lines, file).map_err(|problem| CommandFailure::say(Exit::Usage, problem))
    }

    fn read(lines: &[Suggestion], file: &Path) -> anyhow::Result<FirstNode> {
        let value = |key: &str| lines.iter().find(|line| line.key == key).map_or("", |line| line.value.trim());
        let words = |key: &str| value(key).split([' ', ',']).filter(|word| !word.is_empty()).map(str::to_owned);
        let network =
            |text: String| network(&text).ok_or_else(|| anyhow!("{text:?} is not a network, such as 192.168.1.0/24"));
        let is_on = |key: &str| match value(key).to_lowercase().as_str() {
            "yes" | "y" | "on" | "true" => Ok(true),
            "" | "no" | "n" | "off" | "false" => Ok(false),
            other => Err(anyhow!("{key} takes yes or no, not {other:?}")),
        };
        for key in ["name", "cluster"] {
            ensure!(!value(key).is_empty(), "{key} must not be empty");
        }
        let (name, cluster) = (value("name").to_owned(), value("cluster").to_owned());
        let address = address_of(value("address"))?.context("address must not be empty")?;
        Ok(FirstNode {
            service: address_of(value("virtual-ip"))?,
            upstreams: words("upstreams").collect(),
            networks: words("networks").map(network).collect::<Result<_, _>>()?,
            queries: match value("query-log") {
                "" | "no" | "off" => None,
                time if query_age(time).is_some() => Some(time.to_owned()),
                time => bail!("{time:?} is not a time of at least 1h, such as 7d"),
            },
            node: {
                let (discover, is_reachable) = (is_on("discover")?, is_on("console")?);
                let settings = InheritedSettings { is_reachable, anonymous: None, discover };
                NewNode { name, address, cluster, join: None, file: file.to_owned(), settings }
            },
            user: match value("user") {
                "" | "no" => None,
                name => match User::misnamed(name) {
                    Some(problem) => bail!(problem),
                    None => Some(name.to_owned()),
                },
            },
        })
    }
}

/// The address in a text, which can be empty.
fn address_of(text: &str) -> anyhow::Result<Option<IpAddr>> {
    let text = text.trim();
    let address =
        (!text.is_empty()).then(|| text.parse::<IpAddr>().map_err(|_| anyhow!("{text:?} is not an IP address")));
    address.transpose()
}

pub(crate) fn invite(args: &InviteArgs) -> Result<Exit, CommandFailure> {
    let token = args.control.ask(INVITE.with(&args.valid.as_secs()))?;
    print(&format!("{token}\n"))?;
    Ok(Exit::Ok)
}

pub(crate) fn join(args: &JoinArgs) -> Result<Exit, CommandFailure> {
    let host = match args.host.rsplit_once(':') {
        Some((_, port)) if port.parse::<u16>().is_ok() && args.host.parse::<IpAddr>().is_err() => args.host.clone(),
        _ if args.host.contains(':') => format!("[{}]:{GOSSIP_PORT}", args.host.trim_matches(['[', ']'])),
        _ => format!("{}:{GOSSIP_PORT}", args.host),
    };
    let mut node = args.machine.complete(Some(&host))?;
    let token = answer(args.token.clone(), "--token", "Invitation (`grapevine invite` prints it)", "")?;
    node.refuse_existing()?;
    let invited = ask(async { accept_invitation(&host, &token).await.or_exit(Exit::Refused) })?;
    if invited.names.contains(&node.name) {
        let name = &node.name;
        let message = format!(
            "a node of the cluster is called {name} already; choose another name with --name. If this machine replaces it, \
             run `grapevine member remove {name}` there first, and then `grapevine invite` again"
        );
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    (node.cluster, node.settings) = (invited.cluster, invited.settings);
    node.make_directory()?;
    let mut key_file = private_file::options().create_new(true).open(node.state_file(KEY_FILE)).or_exit(Exit::No)?;
    key_file.write_all(invited.keys.as_bytes()).or_exit(Exit::No)?;
    if !invited.service.is_empty() {
        node.permit_service()?;
    }
    node.write(&[])?;
    let (start, NewNode { name, address, cluster, file, .. }) = (node.start(), &node);
    let file = file.display();
    let page = if node.settings.is_reachable {
        let login = match node.settings.anonymous {
            Some(true) => ", and shows the zones without a login (http.anonymous = true)",
            _ => ", and needs a login",
        };
        format!("its web console will be at {}{login}\n", page_url(node.at(PAGE_PORT)))
    } else {
        String::new()
    };
    print(&format!(
        "{file} is ready for {name} at {address}; it joins the cluster {cluster} when you start it with {start}\n{page}"
    ))?;
    Ok(Exit::Ok)
}

impl MachineArgs {
    /// This machine as a node without a cluster. The default address is the one from which the machine reaches its seed.
    fn complete(&self, seed: Option<&str>) -> Result<NewNode, CommandFailure> {
        let name = answer(self.name.clone(), "--name", "Name of this node", &usual_name())?;
        let address = self.address.map(|address| address.to_string());
        let usual = own_address(seed).map_or_default(|address| address.to_string());
        let address = answer(address, "--address", "Address by which other machines reach it", &usual)?;
        let address = address
            .trim()
            .parse()
            .map_err(|_| CommandFailure::say(Exit::Usage, format_args!("{address:?} is not an IP address")))?;
        let (cluster, settings) = Default::default();
        Ok(NewNode { name, address, cluster, join: seed.map(str::to_owned), file: self.file(), settings })
    }

    /// The configuration file.
    fn file(&self) -> PathBuf {
        self.config.clone().unwrap_or_else(|| {
            let is_root = rustix::process::geteuid().is_root();
            PathBuf::from(if is_root { SYSTEM_FILE } else { "grapevine.toml" })
        })
    }
}

/// The machine's name without its domain.
fn usual_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    name.trim().split('.').next().filter(|name| !name.is_empty()).unwrap_or("ns1").to_owned()
}

impl NewNode {
    /// Nothing is overwritten: the files may belong to a node of another cluster.
    fn refuse_existing(&self) -> Result<(), CommandFailure> {
        match [self.file.clone(), self.state_file(KEY_FILE)].iter().find(|path| path.exists()) {
            None => Ok(()),
            Some(path) => {
                let message =
                    format!("{} exists already; move it away, or choose another place with --config", path.display());
                Err(CommandFailure::say(Exit::No, message))
            }
        }
    }

    fn directory(&self) -> &Path {
        self.file.parent().filter(|directory| !directory.as_os_str().is_empty()).unwrap_or(Path::new("."))
    }

    /// The place of a file that the node replaces or removes. The service may write its own directory only.
    fn state_file(&self, name: &str) -> PathBuf {
        let directory = if self.is_system() { Path::new(SYSTEM_STATE) } else { self.directory() };
        directory.join(name)
    }

    /// Sets these values in TOML for the whole cluster when the node starts for the first time.
    fn set_first(&self, settings: &[(String, String)]) -> Result<(), CommandFailure> {
        let path = self.state_file(FIRST_SETTINGS);
        if settings.is_empty() {
            // An earlier `init` may have left its settings and its user.
            return if path.exists() { std::fs::remove_file(path).or_exit(Exit::No) } else { Ok(()) };
        }
        let lines: String = settings.iter().map(|(key, value)| format!("{key} = {value}\n")).collect();
        let written = private_file::create(&path).and_then(|mut file| file.write_all(lines.as_bytes()));
        written
            .map_err(|error| CommandFailure::say(Exit::No, format_args!("cannot write {}: {error}", path.display())))?;
        match ids_of(SERVICE_USER).filter(|_| self.is_system()) {
            Some((user, group)) => chown(path, Some(user), Some(group)).or_exit(Exit::No),
            None => Ok(()),
        }
    }

    fn at(&self, port: u16) -> SocketAddr {
        SocketAddr::new(self.address, port)
    }

    /// Lets the package's service hold service addresses.
    fn permit_service(&self) -> Result<(), CommandFailure> {
        if self.is_system() && has_service() { allow_service().or_exit(Exit::No) } else { Ok(()) }
    }

    fn is_system(&self) -> bool {
        self.file == Path::new(SYSTEM_FILE)
    }

    fn start(&self) -> String {
        match self.is_system() && Path::new("/run/systemd/system").exists() {
            true => "`systemctl enable --now grapevine`".to_owned(),
            false => format!("`grapevine serve --config {}`", self.file.display()),
        }
    }

    fn make_directory(&self) -> Result<(), CommandFailure> {
        let state = self.is_system().then_some(Path::new(SYSTEM_STATE));
        for directory in [self.directory()].into_iter().chain(state) {
            std::fs::DirBuilder::new().recursive(true).mode(0o755).create(directory).or_exit(Exit::No)?;
        }
        Ok(())
    }

    /// Writes the configuration and the first settings of the cluster, if the node can use them.
    fn write(&self, first: &[(&str, Option<String>)]) -> Result<(), CommandFailure> {
        // The service's user reads it. No umask lets others write it.
        let file = private_file::options().create_new(true).mode(0o644).open(&self.file);
        file.and_then(|mut file| file.write_all(self.text().as_bytes())).or_exit(Exit::No)?;
        if self.is_system()
            && let Some((user, group)) = ids_of(SERVICE_USER)
        {
            // The service must read its key, and nobody else may.
            chown(self.state_file(KEY_FILE), Some(user), Some(group)).or_exit(Exit::No)?;
        }
        let first = Vec::from_iter(first.iter().filter_map(|(key, value)| Some(((*key).to_owned(), value.clone()?))));
        let values: ClusterValues = first.iter().filter(|(key, _)| key != FIRST_USER).cloned().collect();
        let flags = Overrides::of_file(Some(self.file.clone()));
        let list: String = match Config::load(&flags).and_then(|config| config.with_cluster(&values)) {
            Ok((_, refused)) => refused.values().map(|reason| format!("\n  {reason}")).collect(),
            Err(errors) => errors.0.iter().map(|error| format!("\n  {error}")).collect(),
        };
        if !list.is_empty() {
            let _ = std::fs::remove_file(&self.file);
            let _ = std::fs::remove_file(self.state_file(KEY_FILE));
            return Err(CommandFailure::say(Exit::Usage, format_args!("this would not work:{list}")));
        }
        self.set_first(&first)
    }

    fn text(&self) -> String {
        let NewNode { name, cluster, join, .. } = self;
        let state = if self.is_system() { SYSTEM_STATE } else { "" };
        let join = match join {
            Some(host) => format!("join = [{host:?}]"),
            None => "# Members through which this node finds the cluster after a long absence.\n# join = [\"ns2.example.net\"]".to_owned(),
        };
        let (dns, gossip, http) = (self.at(53), self.at(GOSSIP_PORT), self.at(PAGE_PORT));
        let is_automatic = self.settings.discover && own_address(self.join.as_deref()) == Some(self.address);
        let gossip = if is_automatic { "auto".to_owned() } else { gossip.to_string() };
        let discover = if self.settings.discover { "" } else { "# " };
        let off = if self.settings.is_reachable { "" } else { "# " };
        let anonymous = self.settings.anonymous.map_or_default(|value| format!("{off}anonymous = {value}\n"));
        format!(
            "\
# This node of a Grapevine cluster. `grapevine local-config show` shows all settings, and SIGHUP applies most changes.

name = {name:?}
cluster = {cluster:?}
# Edit the zone files here, on any node.
zones = \"{state}zones\"
data = \"{state}data\"

[dns]
listen = [\"{dns}\"]

# Resolve all other names through these servers, for clients in these networks.
# [resolver]
# upstreams = [\"system\"]
# allow = [\"192.0.2.0/24\"]

# The web console, metrics, and the API. Clients need a login, or a token from `grapevine token add`.
{off}[http]
{off}listen = [\"{http}\"]
{anonymous}
[gossip]
listen = \"{gossip}\"
key-file = \"{state}{KEY_FILE}\"
# Find the other nodes in the LAN by multicast.
{discover}discover = true
{join}
"
        )
    }
}

/// The answer from a flag, from a user, or the default.
fn answer(given: Option<String>, flag: &str, question: &str, usual: &str) -> Result<String, CommandFailure> {
    if let Some(given) = given {
        return Ok(given);
    }
    if !std::io::stdin().is_terminal() {
        return match usual.is_empty() {
            false => Ok(usual.to_owned()),
            true => Err(CommandFailure::say(Exit::Usage, format_args!("{flag} is missing: {question}"))),
        };
    }
    let hint = if usual.is_empty() { String::new() } else { format!(" [{usual}]") };
    let mut line = String::new();
    eprint!("{question}{hint}: ");
    std::io::stdin().lock().read_line(&mut line).or_exit(Exit::Usage)?;
    Ok(match line.trim() {
        "" => usual.to_owned(),
        given => given.to_owned(),
    })
}

/// The address that a node with this seed, or without any, would choose.
fn own_address(seed: Option<&str>) -> Option<IpAddr> {
    let seeds = seed.and_then(|seed| seed.to_socket_addrs().ok()).into_iter().flatten();
    let seeds = Vec::from_iter(seeds.map(|seed| seed.ip()));
    Some(AddressChoice { seeds: &seeds, ..AddressChoice::default() }.choose(&OwnAddress::Automatic)?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_yes_enables_the_console_and_discovery() {
        let read = |word: &str| {
            let lines =
                [("name", "a"), ("cluster", "c"), ("address", "192.0.2.1"), ("console", word), ("discover", word)];
            let lines = lines.map(|(key, value)| Suggestion { key, value: value.to_owned(), about: "" });
            let settings = FirstNode::read(&lines, Path::new("")).ok()?.node.settings;
            Some((settings.is_reachable, settings.discover))
        };
        assert_eq!(["off", "No", "false", ""].map(read), [Some((false, false)); 4]);
        assert_eq!(["yes", "on"].map(read), [Some((true, true)); 2]);
        assert_eq!(read("never"), None);
    }
}
