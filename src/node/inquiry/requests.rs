//! Typed requests to members.
//!
//! A new request implements [`NamedRequest`] in its feature. The table pairs those that have their own variants of [`Inquiry`] and
//! [`Reply`].

use std::net::IpAddr;

use grapevine_answering::querylog::QuerySearch;
use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};
use grapevine_configuration::access::{CredentialUse, RefusedAttempts, Removal, Revocations};
use grapevine_configuration::blocking::ListState;
use grapevine_configuration::devices::Sighting;
use grapevine_configuration::encryption::KeyChange;
use grapevine_configuration::secondary::MirrorState;
use grapevine_configuration::service_address::{Drain, Impairment, ServiceReport};
use grapevine_configuration::settings::NodeSetting;
use grapevine_configuration::users::FailedLogins;
use grapevine_dns::zone::{Name, RecordType};
use grapevine_membership::report::{HeldFile, NodeReport, NodeVitals, OwnAnswer};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::edits::{EditId, KnownEdit};
use super::message::{ChangeName, ChangeOutline, DecisionOutcome, Inquiry, Reply, ServedVersion};

/// A request to a member.
pub trait MemberRequest: Clone + Send + Sync + 'static {
    /// Its unique name, see [`Inquiry::name`].
    const NAME: &'static str;
    /// The member's response.
    type Response: Send;
    /// The request in its wire format.
    fn into_inquiry(self) -> Inquiry;
    /// The request in an inquiry. `None` if it is another one, or malformed.
    fn from_inquiry(inquiry: Inquiry) -> Option<Self>;
    /// A response in its wire format.
    fn into_reply(response: Self::Response) -> Reply;
    /// The response in a reply. `None` if the reply belongs to another kind of request.
    fn response(reply: Reply) -> Option<Self::Response>;
}

/// A request that is sent as JSON under its name, so it needs no change of the protocol and can gain fields.
pub trait NamedRequest: Clone + Send + Sync + Serialize + DeserializeOwned + 'static {
    /// Its name on the wire, such as `jobs.list`. It never changes.
    const WIRE_NAME: &'static str;
    /// The member's response.
    type Answer: Send + Serialize + DeserializeOwned;
}

impl<Q: NamedRequest> MemberRequest for Q {
    const NAME: &'static str = Q::WIRE_NAME;
    type Response = Q::Answer;

    fn into_inquiry(self) -> Inquiry {
        Inquiry::Named(Q::WIRE_NAME.to_owned(), serde_json::to_string(&self).unwrap_or_default())
    }

    fn from_inquiry(inquiry: Inquiry) -> Option<Q> {
        let Inquiry::Named(name, body) = inquiry else { return None };
        serde_json::from_str(&body).ok().filter(|_| name == Q::WIRE_NAME)
    }

    fn into_reply(response: Q::Answer) -> Reply {
        Reply::Named(serde_json::to_string(&response).ok())
    }

    fn response(reply: Reply) -> Option<Q::Answer> {
        let Reply::Named(body) = reply else { return None };
        serde_json::from_str(&body?).ok()
    }
}

/// The parts in brackets, and the value after them, serve both as patterns and as expressions.
macro_rules! requests {
    ($(
        #[$doc:meta] struct $name:ident $(($($field:ident: $type:ty),*))? -> $response:ty:
        [$($inquiry:tt)*] => [$($reply:tt)*] $value:tt;
    )*) => {
        /// The names of the requests that have their own variant.
        pub const VARIANT_REQUESTS: &[&str] = &[$(stringify!($name)),*];

        impl Inquiry {
            /// The name of the request in it.
            #[expect(unused_variables, reason = "the patterns also convert the requests")]
            pub fn name(&self) -> &str {
                match self {
                    Inquiry::Named(name, _) => name,
                    $(Inquiry::$($inquiry)* => stringify!($name),)*
                    Inquiry::Resolve(_) | Inquiry::Health | Inquiry::OtherMachines | Inquiry::Routers
                    | Inquiry::Abilities | Inquiry::Queries(_) => "retired",
                }
            }
        }

        $(
            #[$doc]
            #[derive(Clone, Debug)]
            pub struct $name $(($(pub $type),*))?;

            impl MemberRequest for $name {
                const NAME: &'static str = stringify!($name);
                type Response = $response;

                fn into_inquiry(self) -> Inquiry {
                    let $name $(($($field),*))? = self;
                    Inquiry::$($inquiry)*
                }

                fn from_inquiry(inquiry: Inquiry) -> Option<$name> {
                    if let Inquiry::$($inquiry)* = inquiry { Some($name $(($($field),*))?) } else { None }
                }

                fn into_reply($value: $response) -> Reply {
                    Reply::$($reply)*
                }

                fn response(reply: Reply) -> Option<$response> {
                    if let Reply::$($reply)* = reply { Some($value) } else { None }
                }
            }
        )*
    };
}

requests! {
    /// Lists the held zone files.
    struct ListHeldFiles -> Vec<HeldFile>:
        [Held] => [Held(it)] it;
    /// Reads a zone's file now. The response has the file if it is held.
    struct SettleFile(it: Name) -> Option<HeldFile>:
        [Settle(it)] => [Settled(it)] it;
    /// The served version of a zone.
    struct ServedZone(it: Name) -> Option<ServedVersion>:
        [Served(it)] => [Served(it)] it;
    /// Accepts a held file, and deletes the zone of a missing one if permitted.
    struct ApproveFile(zone: Name, may_delete: bool) -> DecisionOutcome:
        [Approve { zone, may_delete }] => [Decided(it)] it;
    /// Writes the served zone into its held file.
    struct RejectFile(it: Name) -> DecisionOutcome:
        [Reject(it)] => [Decided(it)] it;
    /// Resolves a name, if the member has the upstreams with this fingerprint.
    struct SharedResolution(question: OutsideQuestion, upstreams: u64, is_relay: bool) -> Option<SharedAnswer>:
        [ResolveWith { question, upstreams, is_relay }] => [Resolved(it)] it;
    /// Removes the cached answers at and below a name, and counts them.
    struct FlushCache(it: Name) -> u64:
        [Flush(it)] => [Flushed(it)] it;
    /// Lists the secondary zones whose refresh fails.
    struct FailingSecondaries -> Vec<MirrorState>:
        [Mirrors] => [Mirrors(it)] it;
    /// The member's answer to a query from its own machine.
    struct LocalQuery(first: Name, second: RecordType) -> OwnAnswer:
        [Ask(first, second)] => [Asked(it)] it;
    /// The member's answer to a query from a client.
    struct ClientQuery(name: Name, rtype: RecordType, client: IpAddr) -> OwnAnswer:
        [AskAs { name, rtype, client }] => [Asked(it)] it;
    /// Executes one step of a key rotation.
    struct ChangeClusterKey(it: KeyChange) -> Result<(), String>:
        [ChangeKeys(it)] => [KeysChanged(it)] it;
    /// Looks up edits in the member's history.
    struct FindEdits(zone: Name, wanted: Vec<EditId>) -> Vec<KnownEdit>:
        [Edits { zone, wanted }] => [Edits(it)] it;
    /// Looks up the edit that led to a serial on the member.
    struct FindSerial(zone: Name, serial: u32) -> Vec<KnownEdit>:
        [EditWithSerial { zone, serial }] => [Edits(it)] it;
    /// The wall clock, in milliseconds since 1970.
    struct WallClock -> u64:
        [Clock] => [Clock(it)] it;
    /// Lists the settings that differ from their defaults.
    struct UsedSettings -> Vec<NodeSetting>:
        [Settings] => [Settings(it)] it;
    /// The states of the blocklists that the member refreshes.
    struct ListStates -> Vec<ListState>:
        [Lists] => [Lists(it)] it;
    /// The state of each service address.
    struct ServiceStates -> ServiceReport:
        [Service] => [Service(it)] it;
    /// The last use of each credential.
    struct LastUses -> Vec<CredentialUse>:
        [CredentialUses] => [CredentialUses(it)] it;
    /// Lists the refused clients.
    struct ListRefusals -> Vec<RefusedAttempts>:
        [RefusedAttempts] => [RefusedAttempts(it)] it;
    /// The encoded statistics of the queries that match a search. Nodes of release 0.2.0 request them until a level is stored.
    struct QueryStatistics(it: QuerySearch) -> Vec<u8>:
        [Figures(it)] => [Figures(it)] it;
    /// Counts the recent failed logins of a client and of a user.
    struct LoginFailures(client: IpAddr, name: String) -> FailedLogins:
        [FailedLogins { client, name }] => [FailedLogins(it)] it;
    /// Drains the member, or ends its drain.
    struct SetDrained(it: bool) -> Result<(), String>:
        [Drain(it)] => [Drained(it)] it;
    /// Drains the member with options.
    struct StartDrain(it: Drain) -> Result<(), String>:
        [DrainWith(it)] => [Drained(it)] it;
    /// Whether the member promises to announce these addresses for ten seconds.
    struct KeepAnnouncing(it: Vec<IpAddr>) -> bool:
        [Stay(it)] => [Stays(it)] it;
    /// The same from an impaired node. The member only has to be in a better state.
    struct KeepAnnouncingFor(first: Vec<IpAddr>, second: Impairment) -> bool:
        [StayFor(first, second)] => [Stays(it)] it;
    /// The host names and addresses of the console.
    struct ConsoleHostNames -> Vec<String>:
        [ConsoleHosts] => [ConsoleHosts(it)] it;
    /// Stores a revocation that this node's disk refuses.
    struct StoreRemoval(removal: Removal, who: String) -> Result<Revocations, String>:
        [Remove { removal, who }] => [Removed(it)] it;
    /// The node report with all details.
    struct FullReport -> Box<NodeReport>:
        [Report] => [Report(it)] it;
    /// The wall clock and the query count.
    struct CurrentVitals -> NodeVitals:
        [Vitals] => [Vitals(it)] it;
    /// Whether a default upstream answers now.
    struct ProbeUpstreams -> bool:
        [TestUpstreams] => [UpstreamsTested(it)] it;
    /// Checks new service addresses against the member's interfaces.
    struct ValidateAddresses(it: Vec<IpAddr>) -> Result<(), String>:
        [TryAddresses(it)] => [AddressesTried(it)] it;
    /// The outline of the change with this id, or of the newest change by a user.
    struct OutlineChange(it: Option<String>) -> Option<ChangeOutline>:
        [Change(it)] => [Change(it)] it;
    /// The encoded entries of a change, if the history has all of them.
    struct FetchChange(it: ChangeName) -> Option<Vec<u8>>:
        [WholeChange(it)] => [WholeChange(it)] it;
    /// Lists the known devices, and the problems in finding more.
    struct ListDevices -> (Vec<Sighting>, Vec<String>):
        [Devices] => [Devices { seen, problems }] (seen, problems);
    /// Reports devices that this node has just seen.
    struct ShareDevices(it: Vec<Sighting>) -> ():
        [SeenDevices(it)] => [SeenDevices] ();
    /// Refuses these credentials at once, even if that cannot be stored.
    struct ApplyRevocations(it: Revocations) -> ():
        [Revoke(it)] => [Revoked] ();
}
