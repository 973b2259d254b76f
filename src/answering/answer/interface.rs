//! The arguments of [`super::answer`].

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::devices::ClientDevice;
use grapevine_configuration::local::LocalSettings;
use grapevine_dns::net::{Dns64, HardwareAddress};
use grapevine_dns::zone::{Name, Zone};
use ipnet::IpNet;

use super::{BlockedReply, Cookies, Policies, Trace};

/// The properties of the server, the same for every query.
#[derive(Clone, Debug)]
pub struct Server {
    /// The policy zones of the configuration, for names outside the node's zones.
    pub policies: Policies,
    /// The reply about a name that is blocked there.
    pub blocked: BlockedReply,
    /// The name server identifier (RFC 5001), also the answer to `id.server` and `hostname.bind` in class CH. If it is
    /// empty, the server does not reveal it.
    pub nsid: String,
    /// The answer to `version.bind` and `version.server` in class CH. If it is empty, the server does not reveal it.
    pub version: String,
    /// The largest UDP response in bytes, whatever the client offers.
    pub max_udp_payload: u16,
    /// The idle timeout of connections, for clients that ask (RFC 7828).
    pub idle_timeout: Duration,
    /// Whether UDP clients that support cookies must return a valid one before they get an answer (RFC 7873 §5.2.3).
    pub strict_cookies: bool,
    /// Whether to leave out optional records: the zone's name servers, and addresses other than glue.
    pub minimal_responses: bool,
    /// Whether the order of the records in an RRset changes from query to query.
    pub rotate: bool,
    /// The names outside the node's zones that are resolved, for the clients that may ask for them.
    pub resolves: Resolves,
    /// Whether addresses without a reverse zone get PTR records.
    pub wants_reverse_names: bool,
    /// The zone with those records, once it is built. See [`super::ReverseNames`].
    pub reverse_names: Option<Arc<Zone>>,
    /// The network through which clients without IPv4 reach IPv4 addresses, if there is one.
    pub dns64: Option<Arc<Dns64>>,
    /// Whether the answers of upstreams must not lead to private addresses.
    pub no_rebinding: bool,
    /// The networks of forwarders that may name the clients for whom they ask.
    pub forwarders: Vec<IpNet>,
    /// The node's own input for local names.
    pub local: LocalSettings,
    /// The names of the node's seeds. They are resolved before the first sync too, because the machine may be the node's client.
    pub seeds: Vec<Name>,
}

impl Server {
    /// Whether a name in wire form is that of a seed, perhaps with a search domain. The node also looks up the targets of SRV
    /// records, and spells them in capitals so that it can tell its own queries from those of other programs.
    pub(super) fn is_seed(&self, name: &[u8], client: IpAddr) -> bool {
        let may_be_target = client.is_loopback() && !name.iter().any(u8::is_ascii_lowercase);
        self.seeds.iter().filter_map(|seed| seed.as_wire().split_last()).any(|(_, labels)| {
            labels.len() > 1 && name.get(..labels.len()).is_some_and(|start| start.eq_ignore_ascii_case(labels))
                || may_be_target && labels.get(1) == Some(&b'_')
        })
    }

    /// Whether a client may name those for whom it asks.
    pub(super) fn is_forwarder(&self, client: IpAddr) -> bool {
        self.forwarders.iter().any(|network| network.contains(&client))
    }
}

/// The names outside the node's zones that a server resolves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resolves {
    /// None.
    Nothing,
    /// Those in some domains.
    SomeDomains,
    /// All.
    Everything,
}

impl Default for Server {
    fn default() -> Server {
        Server {
            policies: Policies::default(),
            blocked: BlockedReply::default(),
            nsid: String::new(),
            version: String::new(),
            max_udp_payload: 1232,
            idle_timeout: Duration::from_secs(10),
            strict_cookies: false,
            minimal_responses: false,
            rotate: false,
            resolves: Resolves::Nothing,
            wants_reverse_names: false,
            reverse_names: None,
            dns64: None,
            no_rebinding: false,
            forwarders: Vec::new(),
            local: LocalSettings::default(),
            seeds: Vec::new(),
        }
    }
}

/// The transport of a query.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transport {
    /// A datagram. Its response is limited and may be truncated.
    Udp,
    /// A plain stream.
    Tcp,
    /// DNS over TLS (RFC 7858).
    Tls,
    /// DNS over HTTPS (RFC 8484).
    Https,
    /// DNS over QUIC (RFC 9250).
    Quic,
}

impl Transport {
    /// Whether others see only the length of messages.
    pub fn is_encrypted(self) -> bool {
        matches!(self, Transport::Tls | Transport::Https | Transport::Quic)
    }

    /// Its name in logs.
    pub fn name(self) -> &'static str {
        match self {
            Transport::Udp => "udp",
            Transport::Tcp => "tcp",
            Transport::Tls => "tls",
            Transport::Https => "https",
            Transport::Quic => "quic",
        }
    }
}

/// Decides which zones a client may transfer. Only such clients can query the zones that say what is blocked.
pub trait TransferAcl: fmt::Debug {
    /// Whether a client without a key may transfer this zone.
    fn may_transfer(&self, client: IpAddr, zone: &Name) -> bool;
}

/// Knows the devices of clients.
pub trait FindsDevices: fmt::Debug {
    /// The device with this address, and notes that it is in use. `hardware` is what a trusted forwarder says about it.
    fn device_of(
        &self,
        client: IpAddr,
        hardware: Option<HardwareAddress>,
    ) -> Result<Option<Arc<ClientDevice>>, NotYetKnown>;

    /// The current and former addresses of a device that a trusted forwarder identifies only by its MAC address.
    fn device_with(&self, hardware: HardwareAddress) -> ClientDevice {
        ClientDevice::new(hardware, Vec::new())
    }
}

/// The device of a client can be known in a moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NotYetKnown;

/// Everything about a query except its bytes.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The properties of the server.
    pub server: &'a Server,
    /// The transport of the query.
    pub transport: Transport,
    /// The client's address.
    pub client: IpAddr,
    /// The TSIG key that has signed the query.
    pub key: Option<&'a Name>,
    /// Whether the query is the node's own, and so sees all private zones.
    pub may_query_all: bool,
    /// Whether the client may transfer zones.
    pub may_transfer: bool,
    /// Decides about single zones, if the client may not transfer all.
    pub transfer_acl: Option<&'a dyn TransferAcl>,
    /// Knows the devices of clients.
    pub devices: Option<&'a dyn FindsDevices>,
    /// Whether the caller waits for a device that is not known yet, see [`super::Outcome::Unidentified`].
    pub may_wait: bool,
    /// Whether names outside the node's zones are resolved for the client.
    pub may_resolve: bool,
    /// Whether the caller takes messages that are not ordinary queries. Otherwise they get an error.
    pub takes_messages: bool,
    /// The time in seconds since 1970.
    pub now_s: u64,
    /// The secrets for DNS cookies. Without them cookies are ignored.
    pub cookies: Option<Cookies<'a>>,
    /// Set if the client's network has exceeded its rate. A valid cookie cancels it, because it proves that the address
    /// is not forged.
    pub limited: Option<Limited>,
    /// Records the steps of the lookup.
    pub trace: Option<&'a Trace>,
}

/// The response to a network that has exceeded its rate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limited {
    /// No response.
    Drop,
    /// An empty, truncated response. Real clients repeat the query over TCP, and a victim of forged queries receives no
    /// more bytes than were sent.
    Slip,
}

impl<'a> Context<'a> {
    /// A query without cookies, in 1970, by a client without special permissions that is not limited.
    pub fn new(server: &'a Server, transport: Transport, client: IpAddr) -> Context<'a> {
        Context {
            server,
            transport,
            client,
            key: None,
            may_query_all: false,
            may_transfer: false,
            transfer_acl: None,
            devices: None,
            may_wait: false,
            may_resolve: false,
            takes_messages: false,
            now_s: 0,
            cookies: None,
            limited: None,
            trace: None,
        }
    }
}
