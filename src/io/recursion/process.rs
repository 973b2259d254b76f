//! The child process: takes queries from the node, and has the library answer them.

use std::collections::VecDeque;
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};

use domain::base::iana::{ExtendedErrorCode, Rcode, Rtype};
use domain::base::name::ToName;
use domain::base::opt::ExtendedError;
use domain::base::{Message, MessageBuilder};
use grapevine_dns::zone::Name as ZoneName;
use hashbrown::HashMap;
use rustix::io::Errno;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendFlags, recv, recvmsg, send};

use super::confinement::{ConfinementError, Files, confine};
use super::forbidden_servers::forbidden_networks;
use super::key_file;
use super::libunbound::{Resolved, Unbound, UnboundError, Watched};
use super::settings::{EngineSettings, LONGEST};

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
    // The times of signatures count exactly, as with forwarders. The node decides about those that are not yet valid.
    (c"val-sig-skew-min:", "0"),
    (c"val-sig-skew-max:", "0"),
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
    for source in &settings.sources {
        unbound.set(c"outgoing-interface:", &source.to_string())?;
    }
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
    if resolved.is_bogus && !query.header().cd() {
        return failure(query, &ExtendedErrorCode::DNSSEC_BOGUS.into());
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
    fn an_invalid_answer_is_a_failure_unless_the_client_checks_it_itself() {
        let bogus = || Resolved { tag: 1, message: Ok(query(false).into_octets()), is_secure: false, is_bogus: true };
        let read = |checking_disabled| {
            let response = Message::from_octets(answer(&query(checking_disabled), bogus())).expect("a message");
            let opt = response.opt();
            let error = opt.as_ref().and_then(|opt| opt.opt().iter::<ExtendedError<_>>().flatten().next());
            (response.header().id(), response.header().rcode(), error.map(|error| error.code()))
        };
        assert_eq!(read(false), (7, Rcode::SERVFAIL, Some(ExtendedErrorCode::DNSSEC_BOGUS)));
        assert_eq!(read(true), (7, Rcode::NOERROR, None));
    }
}
