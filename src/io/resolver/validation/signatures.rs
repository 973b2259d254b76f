//! Whether an upstream supplies DNSSEC signatures. Many routers strip them.
//!
//! A probe decides that, when the responses to clients' queries give a reason for one. The validity of a signature never matters here.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::{ExtendedErrorCode, Rcode, Rtype};
use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::validation_policy::is_private_use;
use grapevine_dns::net::Nat64Prefix;
use grapevine_dns::rendezvous::weight;
use grapevine_dns::zone::Name;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::probe::{Probed, is_signed, probe};
use super::state::ValidationState;
use crate::resolver::message_records::{addresses, has_type, is_answer};
use crate::resolver::reason::Reason;
use crate::resolver::settings::{ResolverSettings, UpstreamAddress, UpstreamOrder, UpstreamProtocol};
use crate::resolver::transport::UpstreamTransport;
use crate::resolver::validator::{Cause, Validator, Validity};

/// The command that accepts an upstream that has stopped supplying signatures.
pub const ACCEPT_COMMAND: &str = "grapevine upstream accept-unsigned";

/// How long unsigned answers wait for a probe. Resolvers have the root in their caches, so it takes two round trips.
const PROBE_WAIT: Duration = Duration::from_millis(250);
/// The pause between probes while answers contradict the verdict.
const SHORT_PAUSE: Duration = Duration::from_secs(1);
/// The pause between probes that decide nothing.
const LONG_PAUSE: Duration = Duration::from_mins(1);
/// The pause between probes that find out whether a validated upstream has turned on DNS64.
const DNS64_PAUSE: Duration = Duration::from_mins(10);

/// The consequence of an upstream's missing signatures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MissingSignatures {
    /// It has never supplied any, and is used without validation.
    Unvalidated,
    /// It has supplied them before. Its answers fail until a user accepts the change.
    Stopped,
    /// The settings require validation, so its answers fail.
    Required,
}

/// An upstream that supplies no signatures.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnsignedUpstream {
    /// Its id in the tables.
    pub id: u64,
    /// The id that it has on this node once it is accepted.
    pub own_id: u64,
    /// Its address, for display.
    pub address: String,
    /// The consequence.
    pub missing: MissingSignatures,
}

/// An upstream that synthesizes IPv6 addresses. The node does not adopt its prefix, because a forged one would redirect signed names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dns64Upstream {
    /// Its address, for display.
    pub address: String,
    /// The prefix of those addresses.
    pub prefix: Nat64Prefix,
    /// Whether the upstream's answers are validated, so that clients do not get those addresses.
    pub is_validated: bool,
}

/// The start of a probe, and its result once it has ended.
type Probe = (Instant, watch::Receiver<Option<Probed>>);

/// The validator and the verdict for one address. All routes to it share them.
#[derive(Debug)]
pub(in crate::resolver) struct UpstreamSignatures {
    shared_id: u64,
    /// See [`grapevine_configuration::validation_policy::AcceptedUpstream`].
    own_id: u64,
    has_own_dns64: bool,
    /// Whether the order is given. Then the upstream can be a filter whose blocks have any form, such as the address of a block page.
    has_precedence: bool,
    pub(super) address: UpstreamAddress,
    transport: UpstreamTransport,
    validator: Option<Validator>,
    state: Arc<ValidationState>,
    missing: Mutex<Option<MissingSignatures>>,
    last_probe: Mutex<Option<Probe>>,
    /// Runs the probes. The runtime of a query can end before them.
    runtime: Handle,
}

impl UpstreamSignatures {
    /// Must be called on a tokio runtime.
    pub(super) fn new(
        address: &UpstreamAddress,
        transport: UpstreamTransport,
        settings: &ResolverSettings,
        state: Arc<ValidationState>,
    ) -> UpstreamSignatures {
        // At another site, a private address is another server.
        let shared_id = weight(&address.to_string(), if address.is_private() { &settings.site } else { "" });
        UpstreamSignatures {
            shared_id,
            own_id: weight(&shared_id.to_string(), &settings.node),
            has_own_dns64: settings.dns64.is_some(),
            has_precedence: settings.order == UpstreamOrder::Given,
            address: address.clone(),
            validator: Validator::new(settings.anchors.as_ref(), transport.clone()),
            transport,
            state,
            missing: Mutex::default(),
            last_probe: Mutex::default(),
            runtime: Handle::current(),
        }
    }

    /// The id of its verdict.
    pub(super) fn id(&self) -> u64 {
        if self.state.rules().accepted.contains(&self.own_id) { self.own_id } else { self.shared_id }
    }

    pub(super) fn is_root(&self) -> bool {
        self.address.protocol == UpstreamProtocol::Root
    }

    pub(super) fn has_supplied_any(&self) -> bool {
        self.state.has_supplied_signatures(self.id())
    }

    pub(super) fn needs_checking_disabled(&self) -> bool {
        self.validator.as_ref().is_some_and(Validator::needs_checking_disabled)
    }

    /// Whether the upstream is in a private network or in one of this machine's, as far as its addresses are known.
    pub(super) fn is_internal(&self) -> bool {
        let is_internal = |address: IpAddr| self.state.is_internal(address);
        match &self.transport {
            UpstreamTransport::Root(_) => false,
            UpstreamTransport::Named(named) => {
                let host = self.address.host.as_ref().and_then(|host| host.parse::<Name>().ok());
                host.is_some_and(|host| is_private_use(host.as_wire())) || named.has_address(is_internal)
            }
            _ => is_internal(self.address.socket.ip()),
        }
    }

    /// Draws conclusions from the response to a query for a name in wire form, if the upstream has never supplied signatures.
    pub(super) async fn observe(self: &Arc<Self>, name: &[u8], response: &Message<Bytes>) {
        let rcode = response.header().rcode();
        if self.has_supplied_any() || !is_answer(rcode) && rcode != Rcode::SERVFAIL {
            return;
        }
        // A server can sign its own zones, and still get all others without signatures.
        if is_signed(response) && !self.state.is_exempt(name) {
            let is_settled = |probed| matches!(probed, Probed::Incomplete | Probed::Dns64(_));
            let is_due = |probed, age| age >= if is_settled(probed) { LONG_PAUSE } else { SHORT_PAUSE };
            // The response is evidence enough if the probe decides nothing.
            if matches!(result_of(self.probe_if(is_due).1).await, Probed::Signed | Probed::Undecided) {
                self.note_signatures();
            }
        // A resolver that knows DNSSEC copies the DO bit (RFC 3225 §3).
        } else if response.opt().is_some_and(|opt| opt.dnssec_ok()) {
            let is_due = |probed, age| probed == Probed::Undecided && age >= LONG_PAUSE || probed == Probed::Signed;
            self.await_probe(is_due).await;
        }
    }

    /// Waits for a probe that has just begun. See [`Self::probe_if`].
    pub(in crate::resolver) async fn await_probe(self: &Arc<Self>, is_due: impl Fn(Probed, Duration) -> bool) {
        let (began, result) = self.probe_if(is_due);
        if began.elapsed() < PROBE_WAIT {
            let _ = timeout_at(began + PROBE_WAIT, result_of(result)).await;
        }
    }

    /// Validates a response. `None` if there is no validator. `is_required` if the settings permit no downgrade.
    pub(super) async fn check(self: &Arc<Self>, response: &Message<Bytes>, is_required: bool) -> Option<Validity> {
        let is_exempt = |name: &Name| self.state.is_exempt(name.as_wire());
        let validity = self.validator.as_ref()?.check(response, &is_exempt).await;
        if self.is_root() {
            return Some(validity);
        }
        if !self.has_own_dns64 && lacks_ipv6(response) {
            self.probe_if(|_, age| age >= DNS64_PAUSE);
        }
        match validity {
            Validity::Secure(..) => self.note_signatures(),
            Validity::Invalid(cause, reason) if cause != Cause::Bogus || !is_signed(response) => {
                return Some(self.diagnose(cause, reason, response, is_required).await);
            }
            _ => {}
        }
        Some(validity)
    }

    /// Finds out why signatures or keys are absent. Those of single names are missing after an attack, or in a broken zone.
    async fn diagnose(
        self: &Arc<Self>,
        cause: Cause,
        reason: Reason,
        response: &Message<Bytes>,
        is_required: bool,
    ) -> Validity {
        let strips = match self.probe().await {
            Probed::Incomplete => true,
            Probed::Unsigned => !is_signed(response),
            Probed::Undecided => !is_signed(response) && cause == Cause::Stripped,
            Probed::Signed | Probed::Dns64(_) => false,
        };
        if strips {
            return Validity::Invalid(Cause::UnsignedUpstream, self.note_stripping(is_required));
        }
        let is_filtered = cause != Cause::NoKeys && !is_signed(response) && (self.has_precedence || is_block(response));
        Validity::Invalid(if is_filtered { Cause::Filtered } else { cause }, reason)
    }

    /// Probes the upstream, and records the result.
    pub(super) async fn examine(self: &Arc<Self>, is_required: bool) {
        match result_of(self.probe_if(|_, _| true).1).await {
            Probed::Signed | Probed::Undecided => {}
            _ if !is_required && !self.has_supplied_any() => self.note_unvalidated(),
            Probed::Dns64(_) => {}
            Probed::Unsigned | Probed::Incomplete => drop(self.note_stripping(is_required)),
        }
    }

    fn note_signatures(&self) {
        self.state.learn(self.id());
        self.missing.lock().take_if(|missing| *missing != MissingSignatures::Unvalidated);
    }

    /// Records that the cache can have unvalidated answers of the upstream.
    pub(super) fn note_unvalidated(&self) {
        *self.missing.lock() = Some(MissingSignatures::Unvalidated);
    }

    pub(in crate::resolver) fn is_used_unvalidated(&self) -> bool {
        *self.missing.lock() == Some(MissingSignatures::Unvalidated)
    }

    /// Returns the reason for clients. They need not know the upstream's address.
    fn note_stripping(&self, is_required: bool) -> Reason {
        let (missing, text) = if is_required {
            let text = "the upstream resolver supplies no DNSSEC signatures, and the settings require validation";
            (MissingSignatures::Required, text.to_owned())
        } else {
            let text = "the upstream resolver has stopped supplying DNSSEC signatures";
            (MissingSignatures::Stopped, format!("{text}; `{ACCEPT_COMMAND}` uses it without validation"))
        };
        *self.missing.lock() = Some(missing);
        Reason::new(ExtendedErrorCode::RRSIGS_MISSING, text)
    }

    /// Follows a change of the verdict. Returns whether cached answers are from before it.
    pub(in crate::resolver) fn follow_verdict(&self) -> bool {
        let mut missing = self.missing.lock();
        *missing = match (*missing, self.has_supplied_any()) {
            (Some(MissingSignatures::Unvalidated), true) => None,
            (Some(MissingSignatures::Stopped), false) => Some(MissingSignatures::Unvalidated),
            _ => return false,
        };
        true
    }

    /// The upstream, if it supplies no signatures.
    pub(in crate::resolver) fn unsigned(&self) -> Option<UnsignedUpstream> {
        let missing = (*self.missing.lock())?;
        let is_outdated = missing == MissingSignatures::Unvalidated && self.has_supplied_any();
        let address = without_secrets(&self.address.to_string());
        (!is_outdated).then_some(UnsignedUpstream { id: self.id(), own_id: self.own_id, address, missing })
    }

    /// The upstream, if the last probe has found DNS64.
    pub(in crate::resolver) fn dns64(&self) -> Option<Dns64Upstream> {
        let Probed::Dns64(prefix) = (*self.last_probe.lock().as_ref()?.1.borrow())? else { return None };
        let is_validated = self.has_supplied_any() || !self.is_used_unvalidated();
        Some(Dns64Upstream { address: without_secrets(&self.address.to_string()), prefix, is_validated })
    }

    /// The result of a recent probe, or of a new one.
    async fn probe(self: &Arc<Self>) -> Probed {
        result_of(self.probe_if(|_, age| age >= SHORT_PAUSE).1).await
    }

    /// The last probe. A new one starts if there is none, or if the result and the age of the last one make it due.
    fn probe_if(self: &Arc<Self>, is_due: impl Fn(Probed, Duration) -> bool) -> Probe {
        let mut last = self.last_probe.lock();
        last.take_if(|(began, result)| result.borrow().is_some_and(|probed| is_due(probed, began.elapsed())));
        let start = || {
            let (upstream, (sender, result)) = (Arc::clone(self), watch::channel(None));
            self.runtime.spawn(async move { sender.send_replace(Some(upstream.send_probe().await)) });
            (Instant::now(), result)
        };
        last.get_or_insert_with(start).clone()
    }

    async fn send_probe(&self) -> Probed {
        let probed = probe(&self.transport, self.has_own_dns64).await;
        if probed == Probed::Signed {
            self.note_signatures();
        }
        probed
    }
}

async fn result_of(mut result: watch::Receiver<Option<Probed>>) -> Probed {
    result.wait_for(Option::is_some).await.ok().and_then(|probed| *probed).unwrap_or(Probed::Undecided)
}

/// Whether a response is one that filters give for a blocked name.
fn is_block(response: &Message<Bytes>) -> bool {
    let message = response.for_slice();
    let is_empty = response.header().rcode() == Rcode::NXDOMAIN || response.header_counts().ancount() == 0;
    let is_null = || message.answer().is_ok_and(|section| addresses(section).any(|it| it.is_unspecified()));
    is_empty || is_null() || Reason::of_upstream(response).is_some_and(|it| it.is_filter())
}

/// Whether a response is one in which DNS64 would have put addresses.
fn lacks_ipv6(response: &Message<Bytes>) -> bool {
    let message = response.for_slice();
    message.qtype() == Some(Rtype::AAAA) && message.no_error() && !has_type(message.answer(), Rtype::AAAA)
}
