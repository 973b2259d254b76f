//! The servers around the cluster: an upstream resolver, a primary, list servers, and the targets of health checks.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use grapevine_io::host::AnyStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::dns::Message;

pub(crate) const UPSTREAM: &str = "198.51.100.53";
pub(crate) const PRIMARY: &str = "198.51.100.54";

#[derive(Default)]
pub(crate) struct Outside {
    /// The records that the upstream knows, as `NAME TTL TYPE DATA`.
    pub(crate) records: Vec<String>,
    /// The record types whose queries get SERVFAIL.
    pub(crate) failing_types: BTreeSet<String>,
    /// The zones of the primary. Each has such records, the SOA first.
    pub(crate) zones: BTreeMap<String, Vec<String>>,
    /// The lists, by URL.
    pub(crate) lists: BTreeMap<String, String>,
    /// The servers that refuse connections. All others accept them.
    pub(crate) dead: BTreeSet<IpAddr>,
    /// The servers that no packet reaches.
    pub(crate) silent: BTreeSet<IpAddr>,
    /// The nodes that reach none of the servers.
    pub(super) unrouted: BTreeSet<usize>,
    /// The number of connections that each server has accepted.
    pub(crate) connections: BTreeMap<IpAddr, usize>,
    /// Name servers whose behaviour a test defines.
    pub(crate) scripted: BTreeMap<IpAddr, Arc<dyn Script>>,
}

/// The behaviour of a name server.
pub(crate) trait Script: Send + Sync {
    /// The response over UDP, or `None` if the port is closed.
    fn respond_to_datagram(&self, query: &[u8]) -> Option<Vec<u8>>;
    fn respond_on_stream(&self, query: &[u8]) -> Reply;
}

/// The response over TCP.
pub(crate) enum Reply {
    Messages(Vec<Vec<u8>>),
    /// A message after which the server closes the connection.
    Last(Vec<u8>),
    Close,
    Silence,
}

impl Outside {
    pub(super) fn exchange(&self, server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
        if let Some(script) = self.scripted.get(&server.ip()) {
            return script.respond_to_datagram(query).ok_or(io::ErrorKind::ConnectionRefused.into());
        }
        let records = match server.ip().to_string().as_str() {
            _ if self.dead.contains(&server.ip()) => return Err(io::ErrorKind::ConnectionRefused.into()),
            UPSTREAM => self.records.clone(),
            PRIMARY => self.zones.values().flatten().cloned().collect(),
            _ => return Err(io::ErrorKind::ConnectionRefused.into()),
        };
        let (mut response, mut name, rtype) = Message::response_to(query);
        if self.failing_types.contains(&rtype) {
            response.0[3] |= 2;
            return Ok(response.0);
        }
        loop {
            let at_name = Vec::from_iter(records.iter().filter(|record| field(record, 0) == name));
            let of_type = |wanted: &str| Vec::from_iter(at_name.iter().filter(|record| field(record, 2) == wanted));
            let (found, aliases) = (of_type(&rtype), of_type("CNAME"));
            if let ([], [alias]) = (&found[..], &aliases[..]) {
                (response, name) = (response.with_record(1, alias), field(alias, 3).to_owned());
            } else if found.is_empty() {
                response.0[3] |= if at_name.is_empty() && name != "." { 3 } else { 0 };
                let own = records.iter().find(|record| (field(record, 0), field(record, 2)) == (".", "SOA"));
                return Ok(response
                    .with_record(2, own.map_or(". 3600 SOA a.invalid. b.invalid. 1 1 1 1 3600", |it| it))
                    .0);
            } else {
                return Ok(found.into_iter().fold(response, |response, record| response.with_record(1, record)).0);
            }
        }
    }

    pub(super) fn connect(&mut self, server: SocketAddr) -> io::Result<Box<dyn AnyStream>> {
        let is_primary = server.ip().to_string() == PRIMARY;
        let script = self.scripted.get(&server.ip()).cloned();
        if self.dead.contains(&server.ip()) || server.port() == 53 && !is_primary && script.is_none() {
            return Err(io::Error::from_raw_os_error(libc::ECONNREFUSED));
        }
        *self.connections.entry(server.ip()).or_default() += 1;
        let (near, far) = tokio::io::duplex(1 << 20);
        if let Some(script) = script {
            tokio::spawn(follow(far, script));
        } else if is_primary {
            tokio::spawn(transfer(far, self.zones.clone()));
        }
        Ok(Box::new(near))
    }

    pub(super) fn download(&self, url: &str) -> Result<Vec<u8>, u16> {
        self.lists.get(url).map(|text| text.clone().into_bytes()).ok_or(404)
    }
}

fn field(record: &str, index: usize) -> &str {
    record.splitn(4, ' ').nth(index).expect("a record has four fields")
}

/// Answers AXFR and IXFR with the whole zone.
async fn transfer(mut stream: DuplexStream, zones: BTreeMap<String, Vec<String>>) -> io::Result<()> {
    let mut query = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut query).await?;
    let (mut response, origin, _) = Message::response_to(&query);
    match zones.get(&origin) {
        Some(records) => {
            response = records.iter().chain(&records[..1]).fold(response, |all, it| all.with_record(1, it))
        }
        None => response.0[3] |= 9,
    }
    stream.write_all(&response.framed()).await
}

/// Answers queries as the script says, until one side closes the connection.
async fn follow(mut stream: DuplexStream, script: Arc<dyn Script>) -> io::Result<()> {
    loop {
        let mut query = vec![0; stream.read_u16().await?.into()];
        stream.read_exact(&mut query).await?;
        match script.respond_on_stream(&query) {
            Reply::Messages(all) => {
                stream.write_all(&Vec::from_iter(all.into_iter().flat_map(|it| Message(it).framed()))).await?
            }
            Reply::Last(message) => return stream.write_all(&Message(message).framed()).await,
            Reply::Close => return Ok(()),
            Reply::Silence => {}
        }
    }
}
