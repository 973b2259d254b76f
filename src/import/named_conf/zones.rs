//! The zones of a configuration, and where their content comes from.

use std::collections::BTreeMap;
use std::iter::successors;
use std::net::{IpAddr, SocketAddr};

use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{LeftOutReason, LeftOuts, Statement, inherited, last, value};
use ipnet::IpNet;

use super::clients::network;
use super::query_clients::QueryClients;
use super::storage::ZoneStorage;

/// The port of DNS.
const PORT: u16 = 53;
/// The deepest nesting of lists of servers in lists.
const MAX_DEPTH: usize = 16;

/// A zone of a BIND server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BindZone {
    /// Its name.
    pub origin: Name,
    /// Where its content comes from.
    pub source: ZoneSource,
    /// Its other files, and its signing.
    pub storage: ZoneStorage,
    /// Whether BIND may refuse some clients of its view, such as by `allow-query`.
    pub is_restricted: bool,
    /// The clients that may query it.
    pub clients: QueryClients,
    /// Whether no `allow-transfer` applies. BIND before 9.20 then lets every client transfer the zone.
    pub has_default_transfers: bool,
    /// Whether `also-notify` names secondaries for it.
    pub has_also_notify: bool,
}

/// Where the content of a zone comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ZoneSource {
    /// A file of the server, as the configuration names it.
    File(String),
    /// Other servers, and the TSIG key for transfers from them.
    Primaries(Vec<String>, Option<Name>),
    /// Other servers that the configuration does not name, for this reason.
    UnknownPrimaries(&'static str),
    /// The zone has no content of its own that could be taken over, for this reason.
    Nothing(NoContent),
}

/// Why a zone has no content that can be imported.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoContent {
    /// Its file has this binary format.
    BinaryFile(String),
    /// It is a primary zone without a file.
    NoFile,
    /// It is a local copy of the root zone (RFC 8806).
    RootMirror,
    /// It has the root hints.
    Hints,
    /// Its queries go to other servers.
    Forwarded {
        /// Its type, such as `forward` or `stub`.
        kind: String,
        /// The servers.
        servers: Vec<String>,
    },
    /// It has this unsupported type.
    OtherType(String),
    /// It refers to this view, which lacks it.
    NotInView(String),
    /// It has no type.
    NoType,
}

impl NoContent {
    /// Whether clients need no answers from such a zone.
    pub fn is_dispensable(&self) -> bool {
        matches!(self, NoContent::RootMirror | NoContent::Hints)
    }

    /// Whether the running server can transfer the zone anyway.
    pub fn is_transferable(&self) -> bool {
        matches!(self, NoContent::BinaryFile(_) | NoContent::NoFile)
    }
}

/// The named lists of servers in a configuration, and the keys for the servers in a network.
#[derive(Debug, Default)]
pub(super) struct Remotes<'s> {
    lists: BTreeMap<&'s str, &'s Statement>,
    keys: BTreeMap<IpNet, &'s str>,
}

/// A server in a list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Remote {
    pub(super) address: SocketAddr,
    pub(super) key: Option<String>,
    needs_tls: bool,
}

impl Remote {
    /// The address, with its port if that is not the usual one.
    pub(super) fn text(&self) -> String {
        if self.address.port() == PORT { self.address.ip().to_string() } else { self.address.to_string() }
    }
}

impl<'s> Remotes<'s> {
    /// Adds the lists and keys among these statements.
    pub(super) fn collect(&mut self, statements: &'s [Statement]) {
        for statement in statements {
            match (statement.name(), statement.word(1)) {
                ("primaries" | "masters" | "remote-servers" | "parental-agents", Some(name)) => {
                    self.lists.insert(name, statement);
                }
                ("server", Some(address)) => {
                    let key = last(statement.block(), &["keys"])
                        .and_then(|keys| keys.word(1).or_else(|| keys.block().first().map(Statement::name)));
                    self.keys.extend(network(address).zip(key));
                }
                _ => {}
            }
        }
    }

    /// The servers in a statement such as `primaries port 5353 { 192.0.2.1; others; }`.
    pub(super) fn servers(&self, statement: &Statement) -> Vec<Remote> {
        let mut found = Vec::new();
        self.add(statement, PORT, (None, false), &mut found, 0);
        found
    }

    fn add(
        &self,
        list: &Statement,
        port: u16,
        (key, needs_tls): (Option<&str>, bool),
        found: &mut Vec<Remote>,
        depth: usize,
    ) {
        let port_of = |of: &Statement| of.after("port").and_then(|port| port.parse().ok());
        let port = port_of(list).unwrap_or(port);
        for server in list.block() {
            let key = server.after("key").or(key);
            let needs_tls = server.after("tls").map_or(needs_tls, |tls| tls != "none");
            if let Ok(address) = server.name().parse::<IpAddr>() {
                let of_network =
                    successors(Some(IpNet::from(address)), IpNet::supernet).find_map(|it| self.keys.get(&it));
                let key = key.or(of_network.copied()).map(str::to_owned);
                found.push(Remote {
                    address: SocketAddr::new(address, port_of(server).unwrap_or(port)),
                    key,
                    needs_tls,
                });
            } else if let Some(named) = self.lists.get(server.name())
                && depth < MAX_DEPTH
            {
                self.add(named, port, (key, needs_tls), found, depth + 1);
            }
        }
    }
}

/// Where the content of a zone comes from. `settings` are its own statements, then those of its view and of the server.
pub(super) fn source(
    origin: &Name,
    zone: &Statement,
    settings: &[&[Statement]],
    remotes: &Remotes<'_>,
    left_out: &mut LeftOuts,
) -> ZoneSource {
    let own = zone.block();
    match value(own, "type") {
        Some("primary" | "master") => {
            let format = inherited(settings, "masterfile-format");
            if let Some(format) = format.and_then(|it| it.word(1)).filter(|format| !matches!(*format, "text" | "raw")) {
                return ZoneSource::Nothing(NoContent::BinaryFile(format.to_owned()));
            }
            match value(own, "file") {
                Some(file) => ZoneSource::File(file.to_owned()),
                None => ZoneSource::Nothing(NoContent::NoFile),
            }
        }
        Some("secondary" | "slave" | "mirror") => {
            let Some(list) = last(own, &["primaries", "masters"]) else {
                if origin.is_root() {
                    return ZoneSource::Nothing(NoContent::RootMirror);
                }
                return ZoneSource::UnknownPrimaries("it names no primaries");
            };
            let mut servers = remotes.servers(list);
            if servers.is_empty() {
                return ZoneSource::UnknownPrimaries("none of its primaries has an address here");
            }
            servers.retain(|server| !server.needs_tls);
            if servers.is_empty() {
                return ZoneSource::UnknownPrimaries("its primaries use TLS, and nodes would transfer it unencrypted");
            }
            let key = servers.iter().find_map(|server| server.key.clone());
            if servers.iter().any(|server| server.key != key) {
                let reason = LeftOutReason::SeveralKeys;
                left_out.add(&list.place, "the different keys for its primaries", Some(origin), reason);
            }
            let addresses = servers.iter().map(|server| server.address.to_string()).collect();
            ZoneSource::Primaries(addresses, key.and_then(|key| key.parse().ok()))
        }
        Some("hint") => ZoneSource::Nothing(NoContent::Hints),
        Some(kind @ ("forward" | "stub" | "static-stub")) => {
            let list = last(own, &["forwarders", "server-addresses", "primaries", "masters"]);
            let servers: Vec<String> =
                list.map_or_default(|list| remotes.servers(list)).iter().map(Remote::text).collect();
            ZoneSource::Nothing(NoContent::Forwarded { kind: kind.to_owned(), servers })
        }
        Some(kind) => ZoneSource::Nothing(NoContent::OtherType(kind.to_owned())),
        None => match value(own, "in-view") {
            Some(view) => ZoneSource::Nothing(NoContent::NotInView(view.to_owned())),
            None => ZoneSource::Nothing(NoContent::NoType),
        },
    }
}
