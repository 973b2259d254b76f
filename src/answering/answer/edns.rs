//! EDNS (RFC 6891): the OPT records of queries and responses, and their options.

use std::net::IpAddr;

use domain::base::iana::OptRcode;
use grapevine_configuration::cluster_state::ClusterState;
use grapevine_configuration::view::Views;
use grapevine_dns::zone::{Name, RecordType, Zone};

use super::client_option::{ClientSubnet, NamedClient, OPTION_CLIENT_SUBNET, OPTION_HARDWARE, OPTION_HARDWARE_TEXT};
use super::cookie::{CookieOption, ResponseCookie};
use super::interface::{Context, Server, Transport};

/// The response size that every client accepts (RFC 1035 §2.3.4, RFC 6891 §6.2.3).
pub(super) const MIN_UDP_PAYLOAD: u16 = 512;
/// The largest message on a stream (RFC 1035 §4.2.2).
const MAX_MESSAGE: usize = u16::MAX as usize;
/// An OPT record without options: root owner, type, class, TTL, rdlength.
const OPT_LEN: usize = 11;
/// An option's code and length.
const OPTION_HEADER_LEN: usize = 4;
/// The block to which responses are padded on encrypted transports (RFC 8467 §4.1).
const PADDING_BLOCK: usize = 468;
/// The longest NSID in a response, so that OPT and the longest question fit into 512 bytes.
const MAX_NSID: usize = 128;
/// The only version of EDNS.
const VERSION: u8 = 0;
const FLAG_DO: u16 = 0x8000;

const OPTION_NSID: u16 = 3;
const OPTION_COOKIE: u16 = 10;
const OPTION_TCP_KEEPALIVE: u16 = 11;
const OPTION_PADDING: u16 = 12;
const OPTION_EXTENDED_ERROR: u16 = 15;
const OPTION_ZONEVERSION: u16 = 19;
/// The type of version in a ZONEVERSION option: the SOA serial (RFC 9660 §3).
const ZONEVERSION_SOA_SERIAL: u8 = 0;

/// The content of a query's OPT record. Unknown options are ignored (RFC 6891 §6.1.2).
#[derive(Clone, Copy, Debug)]
pub(super) struct Edns<'q> {
    pub(super) udp_payload: u16,
    version: u8,
    /// Whether the client wants DNSSEC records (RFC 3225).
    pub(super) dnssec: bool,
    wants_nsid: bool,
    wants_zone_version: bool,
    wants_padding: bool,
    wants_keepalive: bool,
    cookie: Option<CookieOption>,
    /// All options, if some of them name the client for whom a forwarder asks. They are only read if it is trusted.
    naming_options: &'q [u8],
    /// Whether an option has invalid data. The error response has an OPT record.
    pub(super) malformed: bool,
}

/// The reason for an error (RFC 8914).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ExtendedError {
    /// The server's operator does not want clients to use this name (§4.16).
    Blocked = 15,
    /// The server's configuration forbids this for the client (§4.19).
    Prohibited = 18,
    /// The name is in no zone of this server (§4.21).
    NotAuthoritative = 20,
    /// The class, the type or the operation is not supported (§4.22).
    NotSupported = 21,
    /// All signatures have expired (§4.8).
    SignatureExpired = 7,
    /// The zone has expired (§4.25).
    InvalidData = 24,
    /// The node lacks its cluster's zones, the keys of a signed zone, or the addresses of an alias.
    NotReady = 14,
}

impl ExtendedError {
    /// The reason why queries about a zone [fail](ClusterState::is_unavailable).
    pub(super) fn of_unavailable(state: &ClusterState, origin: &Name) -> ExtendedError {
        if state.expired().contains(origin) { ExtendedError::InvalidData } else { ExtendedError::NotReady }
    }
}

/// Takes the first option: its code, its data, and the options after it. `None` if it is cut short.
fn split_option(options: &[u8]) -> Option<(u16, &[u8], &[u8])> {
    let (head, tail) = options.split_first_chunk::<OPTION_HEADER_LEN>()?;
    let (data, rest) = tail.split_at_checked(usize::from(u16::from_be_bytes([head[2], head[3]])))?;
    Some((u16::from_be_bytes([head[0], head[1]]), data, rest))
}

impl<'q> Edns<'q> {
    /// Reads an OPT record; `None` if its options are malformed.
    pub(super) fn parse(class: u16, ttl: u32, options: &'q [u8]) -> Option<Edns<'q>> {
        let mut edns = Edns {
            udp_payload: class,
            version: (ttl >> 16) as u8,
            dnssec: ttl as u16 & FLAG_DO != 0,
            wants_nsid: false,
            wants_zone_version: false,
            wants_padding: false,
            wants_keepalive: false,
            cookie: None,
            naming_options: &[],
            malformed: false,
        };
        let mut rest = options;
        while !rest.is_empty() {
            let (code, data, after) = split_option(rest)?;
            match code {
                OPTION_NSID => edns.wants_nsid = true,
                OPTION_PADDING => edns.wants_padding = true,
                OPTION_TCP_KEEPALIVE => edns.wants_keepalive = true,
                // Only the first one counts (RFC 7873 §5.2).
                OPTION_COOKIE if edns.cookie.is_none() => {
                    edns.cookie = CookieOption::parse(data);
                    edns.malformed |= edns.cookie.is_none();
                }
                // In a query the option is empty (RFC 9660 §3.1).
                OPTION_ZONEVERSION => {
                    edns.wants_zone_version = true;
                    edns.malformed |= !data.is_empty();
                }
                OPTION_CLIENT_SUBNET | OPTION_HARDWARE | OPTION_HARDWARE_TEXT => {
                    edns.naming_options = options;
                    edns.malformed |= code == OPTION_CLIENT_SUBNET && !ClientSubnet::is_well_formed(data);
                }
                _ => {}
            }
            rest = after;
        }
        Some(edns)
    }

    /// The same for longer than the query, without the client for whom a forwarder asks.
    pub(super) fn detached(self) -> Edns<'static> {
        Edns { naming_options: &[], ..self }
    }

    /// Whether there is a COOKIE option.
    pub(super) fn has_cookie(&self) -> bool {
        self.cookie.is_some()
    }

    /// Whether a valid cookie proves the client's address.
    pub(super) fn proves_client(&self, context: &Context<'_>) -> bool {
        let (cookie, cookies) = (self.cookie, context.cookies);
        cookie.zip(cookies).is_some_and(|(cookie, cookies)| cookie.proves(context.client, cookies))
    }

    /// The client for whom the sender asks, if the operator trusts it.
    #[inline]
    pub(super) fn named_client(&self, server: &Server, sender: IpAddr) -> Option<NamedClient> {
        if self.naming_options.is_empty() { None } else { self.read_named_client(server, sender) }
    }

    #[cold]
    fn read_named_client(&self, server: &Server, sender: IpAddr) -> Option<NamedClient> {
        if !server.is_forwarder(sender) {
            return None;
        }
        let (mut named, mut options) = (NamedClient::default(), self.naming_options);
        while let Some((code, data, rest)) = split_option(options) {
            named.read(code, data);
            options = rest;
        }
        Some(named)
    }

    /// The COOKIE option of the response.
    pub(super) fn response_cookie(&self, context: &Context<'_>) -> Option<ResponseCookie> {
        self.cookie.zip(context.cookies).map(|(cookie, cookies)| cookie.response(context.client, cookies))
    }

    /// Whether the version is supported (RFC 6891 §6.1.3).
    pub(super) fn version_is_known(&self) -> bool {
        self.version == VERSION
    }
}

/// The most bytes of a response. `udp_payload` is the size in the query's OPT record.
pub fn size_limit(udp_payload: Option<u16>, transport: Transport, server: &Server) -> usize {
    match transport {
        Transport::Udp => udp_payload.unwrap_or(0).min(server.max_udp_payload).max(MIN_UDP_PAYLOAD).into(),
        _ => MAX_MESSAGE,
    }
}

/// The most letters of the reason for a blocked name. There is no room reserved for it.
const MAX_REASON: usize = 64;

/// The OPT record of a response.
pub(super) struct OptRecord<'q> {
    edns: &'q Edns<'q>,
    server: &'q Server,
    transport: Transport,
    cookie: Option<ResponseCookie>,
    zone_version: Option<(u8, u32)>,
    /// The reason for an error.
    pub(super) error: Option<ExtendedError>,
    /// The policy zone that blocks the name.
    pub(super) blocked_by: Option<&'q Name>,
    /// The client for whom a forwarder asks.
    subnet: Option<ClientSubnet>,
    /// Whether other clients can get another answer.
    pub(super) is_tailored: bool,
    /// The length of the prefix of `subnet` that decides its view.
    view_scope: u8,
    pub(super) is_padded: bool,
}

impl<'q> OptRecord<'q> {
    /// The record of the response to one query.
    #[inline(always)]
    pub(super) fn new(edns: &'q Edns<'q>, context: &Context<'q>) -> OptRecord<'q> {
        let subnet = edns.named_client(context.server, context.client).and_then(|named| named.echo);
        let cookie = edns.response_cookie(context);
        OptRecord { subnet, ..OptRecord::with_cookie(edns, context.server, context.transport, cookie) }
    }

    /// The OPT record of a response with this cookie.
    pub(super) fn with_cookie(
        edns: &'q Edns<'q>,
        server: &'q Server,
        transport: Transport,
        cookie: Option<ResponseCookie>,
    ) -> OptRecord<'q> {
        let is_padded = edns.wants_padding && transport.is_encrypted();
        OptRecord {
            edns,
            server,
            transport,
            cookie,
            zone_version: None,
            error: None,
            blocked_by: None,
            subnet: None,
            is_tailored: false,
            view_scope: 0,
            is_padded,
        }
    }

    /// Sets the zone of the question.
    pub(super) fn set_zone(&mut self, zone: &Zone) {
        if self.edns.wants_zone_version {
            self.zone_version = Some((zone.origin().label_count() as u8, zone.soa().serial));
        }
    }

    /// Limits the answer to the clients with the same view.
    pub(super) fn limit_to_view(&mut self, views: &Views) {
        self.view_scope = self.subnet.map_or(0, |subnet| views.scope(subnet.address));
    }

    /// The bytes to reserve for the record. Padding fills the remaining space, and only responses without records have
    /// an extended error.
    pub(super) fn reserved_len(&self) -> usize {
        let nsid = self.nsid().map_or(0, |nsid| OPTION_HEADER_LEN + nsid.len());
        let zone_version = if self.edns.wants_zone_version { OPTION_HEADER_LEN + 6 } else { 0 };
        let cookie = self.cookie.map_or(0, |cookie| OPTION_HEADER_LEN + cookie.len());
        let keepalive = if self.keepalive().is_some() { OPTION_HEADER_LEN + 2 } else { 0 };
        let subnet = self.subnet.map_or(0, |subnet| OPTION_HEADER_LEN + subnet.response_len());
        OPT_LEN + nsid + zone_version + cookie + keepalive + subnet
    }

    /// Writes the record. `limit` is the most bytes of the message.
    pub(super) fn write(&self, message: &mut Vec<u8>, rcode: OptRcode, limit: usize) {
        let [t0, t1] = RecordType::OPT.0.to_be_bytes();
        let [s0, s1] = self.server.max_udp_payload.max(MIN_UDP_PAYLOAD).to_be_bytes();
        let [f0, f1] = (if self.edns.dnssec { FLAG_DO } else { 0 }).to_be_bytes();
        message.extend_from_slice(&[0, t0, t1, s0, s1, (rcode.to_int() >> 4) as u8, VERSION, f0, f1, 0, 0]);
        let options_at = message.len();
        if let Some(nsid) = self.nsid() {
            write_option(message, OPTION_NSID, nsid);
        }
        if let Some(cookie) = &self.cookie {
            write_option(message, OPTION_COOKIE, cookie);
        }
        if let Some(subnet) = self.subnet {
            write_option(message, OPTION_CLIENT_SUBNET, &subnet.response(self.is_tailored, self.view_scope));
        }
        if let Some(timeout) = self.keepalive() {
            write_option(message, OPTION_TCP_KEEPALIVE, &timeout.to_be_bytes());
        }
        if let Some((labels, serial)) = self.zone_version {
            let [a, b, c, d] = serial.to_be_bytes();
            write_option(message, OPTION_ZONEVERSION, &[labels, ZONEVERSION_SOA_SERIAL, a, b, c, d]);
        }
        if let Some(error) = self.error {
            let code = (error as u16).to_be_bytes();
            match self.blocked_by.map(ToString::to_string).filter(|name| name.len() <= MAX_REASON) {
                Some(name) => write_option(message, OPTION_EXTENDED_ERROR, &[&code, name.as_bytes()].concat()),
                None => write_option(message, OPTION_EXTENDED_ERROR, &code),
            }
        }
        if self.is_padded
            && let Some(length) = padding(message.len(), limit)
        {
            write_option(message, OPTION_PADDING, &[0; PADDING_BLOCK][..length]);
        }
        let length = (message.len() - options_at) as u16;
        message[options_at - 2..options_at].copy_from_slice(&length.to_be_bytes());
    }

    /// The idle timeout in units of 100 ms, for clients that ask over a stream (RFC 7828 §3.1, §3.3.2).
    fn keepalive(&self) -> Option<u16> {
        let asked = self.edns.wants_keepalive && self.transport != Transport::Udp;
        asked.then(|| u16::try_from(self.server.idle_timeout.as_millis() / 100).unwrap_or(u16::MAX))
    }

    fn nsid(&self) -> Option<&[u8]> {
        let nsid = self.server.nsid.as_bytes();
        (self.edns.wants_nsid && !nsid.is_empty()).then(|| &nsid[..nsid.len().min(MAX_NSID)])
    }
}

fn write_option(message: &mut Vec<u8>, code: u16, data: &[u8]) {
    message.extend_from_slice(&code.to_be_bytes());
    message.extend_from_slice(&(data.len() as u16).to_be_bytes());
    message.extend_from_slice(data);
}

/// The length of the padding for a message, so that its length reveals little (RFC 7830, RFC 8467). It is less than a
/// block. `None` if there is no room for the option.
pub fn padding(length: usize, limit: usize) -> Option<usize> {
    let unpadded = length + OPTION_HEADER_LEN;
    unpadded.next_multiple_of(PADDING_BLOCK).min(limit).checked_sub(unpadded)
}
