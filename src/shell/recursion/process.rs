//! The child process: takes queries from the node, and has the library answer them.

use std::collections::VecDeque;
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};

use domain::base::iana::{ExtendedErrorCode, Rcode, Rtype};
use domain::base::name::ToName;
use domain::base::opt::ExtendedError;
use domain::base::{Message, MessageBuilder};
use hashbrown::HashMap;
use rustix::io::Errno;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendFlags, recv, recvmsg, send};

use super::confinement::{ConfinementError, Files, confine};
use super::forbidden_servers::forbidden_networks;
use super::key_file;
use super::libunbound::{Resolved, Unbound, UnboundError, Watched};
use super::settings::{EngineSettings, LONGEST};
use crate::zone::Name as ZoneName;

/// The most queries at a time. Further ones fail at once.
const MAX_QUERIES: usize = 4096;

/// The library's options. By default it is made for single queries of a program.
const OPTIONS: &[(&std::ffi::CStr, &str)] = &[
    (c"outgoing-range:", "1024"),
    (c"num-queries-per-thread:", "4096"),
    (c"outgoing-num-tcp:", "64"),
    // The node keeps the answers. The library needs cache space for delegations and keys.
    (c"msg-cache-size:", "8m"),
    (c"rrset-cache-size:", "16m"),
    (c"key-cache-size:", "4m"),
    (c"neg-cache-size:", "1m"),
    // If the clock was wrong, or a zone was broken for a moment, that is soon forgotten.
    (c"val-bogus-ttl:", "5"),
    (c"infra-keep-probing:", "yes"),
    // Reverse names of private networks are the node's concern.
    (c"unblock-lan-zones:", "yes"),
    (c"local-zone:", "home.arpa. nodefault"),
    // The reasons for invalid answers.
    (c"val-log-level:", "2"),
];

/// Why the process cannot resolve. It reports this to the node and ends.
#[derive(Debug, thiserror::Error)]
enum StartError {
    /// The library cannot be loaded or configured.
    #[error(transparent)]
    Unbound(#[from] UnboundError),
    /// The process cannot be confined.
    #[error(transparent)]
    Confinement(#[from] ConfinementError),
    /// The file for RFC 5011 cannot be written.
    #[error("the root zone's keys cannot be kept on disk: {0}")]
    TrustAnchors(io::Error),
    /// The library refuses its settings at the first query.
    #[error("Unbound's library does not accept its settings, such as the keys of the root zone: {0}")]
    Settings(UnboundError),
}

/// Answers the queries that come from the node, until it closes standard input, a local socket.
pub fn run() -> io::Result<()> {
    // For `top`, where it would be called `exe`. It works without the name.
    let _ = rustix::thread::set_name(c"grapevine-root");
    let node = rustix::stdio::stdin().try_clone_to_owned()?;
    let mut buffer = vec![0; LONGEST];
    let length = rustix::io::read(&node, &mut buffer)?;
    if length == 0 {
        return Ok(());
    }
    let settings = serde_json::from_slice(&buffer[..length]).map_err(|error| error.to_string());
    let started = settings.and_then(|settings| start(&settings).map_err(|error| error.to_string()));
    rustix::io::write(&node, &serde_json::to_vec(&started.as_ref().err())?)?;
    match started {
        Ok(unbound) => Engine::new(unbound, node).map_err(io::Error::other)?.serve(&mut buffer),
        Err(_) => Ok(()),
    }
}

/// Loads the library and confines the process. Fails with a readable message.
fn start(settings: &EngineSettings) -> Result<Unbound, StartError> {
    let unbound = Unbound::load()?;
    for (option, value) in OPTIONS {
        unbound.set(option, value)?;
    }
    unbound.set(c"cache-max-ttl:", &settings.max_ttl.to_string())?;
    for network in forbidden_networks(&settings.root_servers) {
        unbound.set(c"do-not-query-address:", network)?;
    }
    for server in &settings.root_servers {
        unbound.add_root_server(&server.to_string())?;
    }
    let keys = settings.key_directory.as_deref().map(|directory| key_file::prepare(directory, &settings.anchors));
    let keys = keys.transpose().map_err(StartError::TrustAnchors)?;
    let files = confine(settings.key_directory.as_deref())?;
    match keys.as_ref().and_then(|path| path.to_str()).filter(|_| files == Files::OnlyInDirectory) {
        Some(path) => unbound.trust_file(path)?,
        None => {
            let records = settings.anchors.lines().map(str::trim).filter(|line| !line.is_empty());
            records.filter(|line| !line.starts_with(';')).try_for_each(|record| unbound.trust(record))?;
        }
    }
    // The library reads its settings only now. It answers this itself, at once.
    unbound.resolve("localhost.", Rtype::A.to_int(), 0).map_err(StartError::Settings)?;
    unbound.happened();
    Ok(unbound)
}

/// The library, and the queries that it is working on.
struct Engine {
    /// The connections to the threads of the node, by their tags.
    links: HashMap<usize, Link>,
    questions: HashMap<usize, PendingQuery>,
    /// The last tag of a connection or a query.
    last: usize,
    /// Brings new connections, and is closed at the end.
    node: OwnedFd,
    _watched: Watched,
    unbound: Unbound,
}

/// A connection to a thread of the node. Each message on it is a DNS message.
struct Link {
    watched: Watched,
    socket: OwnedFd,
    /// Responses that did not fit into the socket's buffer.
    unsent: VecDeque<Vec<u8>>,
}

/// A query, and the tag of the connection that it came on.
struct PendingQuery {
    query: Message<Vec<u8>>,
    link: usize,
}

/// The tag of the connection that brings the others.
const NODE: usize = 0;

impl Engine {
    fn new(unbound: Unbound, node: OwnedFd) -> Result<Engine, UnboundError> {
        let watched = unbound.watch(node.as_fd(), NODE)?;
        let (links, questions) = Default::default();
        Ok(Engine { links, questions, last: NODE, node, _watched: watched, unbound })
    }

    fn serve(mut self, buffer: &mut [u8]) -> io::Result<()> {
        loop {
            let mut happened = self.unbound.happened();
            if happened.ready.is_empty() && happened.resolved.is_empty() {
                self.unbound.wait();
                happened = self.unbound.happened();
            }
            for resolved in happened.resolved {
                if let Some(PendingQuery { query, link }) = self.questions.remove(&resolved.tag) {
                    self.send(link, answer(&query, resolved));
                }
            }
            for tag in happened.ready {
                if tag != NODE {
                    self.read(tag, buffer);
                } else if !self.connect()? {
                    return Ok(());
                }
            }
        }
    }

    /// Takes a new connection. Returns false if the node has closed the one that brings them.
    fn connect(&mut self) -> io::Result<bool> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let (mut word, mut ancillary) = ([0], RecvAncillaryBuffer::new(&mut space));
        let received = recvmsg(&self.node, &mut [IoSliceMut::new(&mut word)], &mut ancillary, RecvFlags::CMSG_CLOEXEC)?;
        let descriptors = ancillary.drain().filter_map(|message| match message {
            RecvAncillaryMessage::ScmRights(descriptors) => Some(descriptors),
            _ => None,
        });
        for socket in descriptors.flatten() {
            self.last = self.last.wrapping_add(1);
            // Without memory for it, the node hears that it is closed.
            if let Ok(watched) = self.unbound.watch(socket.as_fd(), self.last) {
                self.links.insert(self.last, Link { watched, socket, unsent: VecDeque::new() });
            }
        }
        Ok(received.bytes > 0)
    }

    /// Reads a query of a thread, and sends it what there was no room for. If there are more queries, that is told again.
    fn read(&mut self, tag: usize, buffer: &mut [u8]) {
        let Some(link) = self.links.get_mut(&tag) else { return };
        link.flush();
        let query = match recv(&link.socket, &mut *buffer, RecvFlags::DONTWAIT) {
            Ok((length, _)) if length > 0 => buffer[..length].to_vec(),
            Err(Errno::AGAIN | Errno::INTR) => return,
            // The thread has ended.
            _ => return drop(self.links.remove(&tag)),
        };
        if let Some(failure) = self.begin(query, tag) {
            self.send(tag, failure);
        }
    }

    /// Passes a query to the library. Returns the response if that fails.
    fn begin(&mut self, query: Vec<u8>, link: usize) -> Option<Vec<u8>> {
        let query = Message::from_octets(query).ok()?;
        let question = query.sole_question().ok()?;
        self.last = self.last.wrapping_add(1);
        let name = ZoneName::from_valid_wire(question.qname().to_vec().as_slice()).to_string();
        let is_possible = self.questions.len() < MAX_QUERIES;
        if is_possible && self.unbound.resolve(&name, question.qtype().to_int(), self.last).is_ok() {
            self.questions.insert(self.last, PendingQuery { query, link });
            return None;
        }
        Some(failure(&query, &ExtendedErrorCode::OTHER.into()))
    }

    fn send(&mut self, link: usize, response: Vec<u8>) {
        let Some(link) = self.links.get_mut(&link) else { return };
        link.unsent.push_back(response);
        link.flush();
        // So many are only left over if nobody waits for them any more.
        if link.unsent.len() > MAX_QUERIES {
            link.unsent.pop_front();
        }
    }
}

impl Link {
    /// Sends as much as fits.
    fn flush(&mut self) {
        while let Some(response) = self.unsent.front() {
            if send(&self.socket, response, SendFlags::DONTWAIT | SendFlags::NOSIGNAL) == Err(Errno::AGAIN) {
                return self.watched.tell_when_writable();
            }
            // If the thread has ended, reading tells that.
            self.unsent.pop_front();
        }
    }
}

/// The response with what the library found.
fn answer(query: &Message<Vec<u8>>, resolved: Resolved) -> Vec<u8> {
    if let Some(reason) = resolved.bogus.as_deref().filter(|_| !query.header().cd()) {
        return failure(query, &explain(reason));
    }
    let message = resolved.message.unwrap_or_else(|rcode| {
        let mut message = MessageBuilder::new_vec();
        message.header_mut().set_rcode(Rcode::masked_from_int(rcode));
        message.finish()
    });
    let Ok(mut message) = Message::from_octets(message) else {
        return failure(query, &ExtendedErrorCode::NO_REACHABLE_AUTHORITY.into());
    };
    let header = message.header_mut();
    header.set_id(query.header().id());
    header.set_qr(true);
    header.set_ad(resolved.is_secure);
    header.set_cd(query.header().cd());
    message.into_octets()
}

/// The extended error for a reason in the library's words, such as `validation failure <www.example. A IN>: signature
/// expired from 192.0.2.1 for key example. while building chain of trust`.
fn explain(reason: &str) -> ExtendedError<Vec<u8>> {
    let after = |mark: &str| reason.rsplit_once(mark)?.1.split(' ').next();
    let zone = after(" for key ").or_else(|| after(" for DS ")).or_else(|| after(" for trust anchor "));
    let whose = match zone.or_else(|| after("<")) {
        None => "the domain".to_owned(),
        Some(".") => "the root zone".to_owned(),
        Some(name) => name.to_owned(),
    };
    let expired = format!("the signatures of {whose} have expired");
    let early = format!("the signatures of {whose} are not valid yet, or the clock of this machine is wrong");
    let missing = if zone == Some(".") {
        "the root zone is not signed with the trusted keys: something on the way changes answers, or the setting \
         resolver.trust-anchor is wrong"
            .to_owned()
    } else {
        format!("{whose} is signed, but the answers lack the signatures; something on the way may remove them")
    };
    let no_key = format!("{whose} does not have the keys that its parent zone names");
    let known = [
        ("signature expired", ExtendedErrorCode::SIGNATURE_EXPIRED, expired),
        ("signature before inception", ExtendedErrorCode::SIGNATURE_NOT_YET_VALID, early),
        ("signature missing", ExtendedErrorCode::RRSIGS_MISSING, missing.clone()),
        ("no signatures", ExtendedErrorCode::RRSIGS_MISSING, missing),
        ("no DNSKEY", ExtendedErrorCode::DNSKEY_MISSING, no_key.clone()),
        ("no keys have", ExtendedErrorCode::DNSKEY_MISSING, no_key),
    ];
    let found = known.into_iter().find(|(words, ..)| reason.contains(words));
    let wrong = || (ExtendedErrorCode::DNSSEC_BOGUS, format!("the signatures of {whose} are wrong"));
    let (code, text) = found.map_or_else(wrong, |(_, code, text)| (code, text));
    // Names have 1023 characters at most, so the text is not too long.
    ExtendedError::new_with_str(code, &text).unwrap_or_else(|_| code.into())
}

/// SERVFAIL with a reason.
fn failure(query: &Message<Vec<u8>>, reason: &ExtendedError<Vec<u8>>) -> Vec<u8> {
    let mut response = MessageBuilder::new_vec();
    *response.header_mut() = query.header();
    response.header_mut().set_ad(false);
    let mut response = response.start_error(query, Rcode::SERVFAIL).additional();
    // There is room for an OPT record with one option.
    let _ = response.opt(|opt| opt.push(reason));
    response.finish()
}

#[cfg(test)]
mod tests {
    use domain::base::Name;
    use domain::base::iana::Rtype;

    use super::*;

    fn query(checking_disabled: bool) -> Message<Vec<u8>> {
        let mut query = MessageBuilder::new_vec();
        query.header_mut().set_id(7);
        query.header_mut().set_cd(checking_disabled);
        let mut query = query.question();
        query.push(("www.example.".parse::<Name<Vec<u8>>>().expect("a name"), Rtype::A)).expect("it fits");
        query.into_message()
    }

    #[test]
    fn the_reason_names_the_zone() {
        let expired = "signature expired from 192.0.2.1 for key ex. while building chain of trust";
        for (reason, expected) in [
            (format!("validation failure <www.ex. A IN>: {expired}"), "the signatures of ex. have expired"),
            (
                format!("validation failure <no.ex. A IN>: key for validation ex. is marked as invalid because of a \
                         previous validation failure <www.ex. A IN>: {expired}"),
                "the signatures of ex. have expired",
            ),
            (
                "validation failure <www.ex. A IN>: signature expired from 192.0.2.1".to_owned(),
                "the signatures of www.ex. have expired",
            ),
            (
                "validation failure <www.ex. A IN>: signature missing from 192.0.2.1 for trust anchor . while building \
                 chain of trust"
                    .to_owned(),
                "the root zone is not signed with the trusted keys: something on the way changes answers, or the setting \
                 resolver.trust-anchor is wrong",
            ),
            (String::new(), "the signatures of the domain are wrong"),
        ] {
            let error = explain(&reason);
            assert_eq!(error.text_slice().map(String::from_utf8_lossy).as_deref(), Some(expected), "{reason}");
        }
    }

    #[test]
    fn an_invalid_answer_is_a_failure_unless_the_client_checks_it_itself() {
        let bogus = || {
            let reason = "validation failure <www.example. A IN>: signature expired from 192.0.2.1".to_owned();
            let message = Ok(query(false).into_octets());
            Resolved { tag: 1, message, is_secure: false, bogus: Some(reason) }
        };
        let read = |checking_disabled| {
            let response = Message::from_octets(answer(&query(checking_disabled), bogus())).expect("a message");
            let opt = response.opt();
            let error = opt.as_ref().and_then(|opt| opt.opt().iter::<ExtendedError<_>>().flatten().next());
            (response.header().id(), response.header().rcode(), error.map(|error| error.code()))
        };
        assert_eq!(read(false), (7, Rcode::SERVFAIL, Some(ExtendedErrorCode::SIGNATURE_EXPIRED)));
        assert_eq!(read(true), (7, Rcode::NOERROR, None));
    }
}
