//! The requests that a node can send to a member, each with the type of its response.
//!
//! This table is the only place where a client pairs an [`Inquiry`] with its [`Reply`].

use std::net::IpAddr;

use super::edits::{EditId, KnownEdit};
use super::message::{ChangeName, ChangeOutline, DecisionOutcome, Inquiry, Reply, ServedVersion};
use crate::access::{CredentialUse, RefusedAttempts, Removal, Revocations};
use crate::blocking::ListState;
use crate::devices::Sighting;
use crate::encryption::KeyChange;
use crate::querylog::{FoundQueries, QuerySearch};
use crate::report::{MemberHealth, NodeReport, NodeVitals, OwnAnswer};
use crate::resolution::{OutsideQuestion, SharedAnswer};
use crate::secondary::MirrorState;
use crate::service_address::{Drain, Impairment, OtherMachine, RouterSession, ServiceReport};
use crate::settings::NodeSetting;
use crate::users::FailedLogins;
use crate::working_copy::HeldFile;
use crate::zone::{Name, RecordType};

/// A request to a member.
pub trait MemberRequest: Clone + Send + Sync {
    /// The member's response.
    type Response: Send;
    /// The request in its wire format.
    fn into_inquiry(self) -> Inquiry;
    /// The response in a reply. `None` if the reply belongs to another kind of request.
    fn response(reply: Reply) -> Option<Self::Response>;
}

macro_rules! requests {
    ($(#[$doc:meta] struct $name:ident $(($($field:ty),*))? -> $response:ty: $inquiry:expr, $reply:pat => $value:expr;)*) => {$(
        #[$doc]
        #[derive(Clone, Debug)]
        pub struct $name $(($(pub $field),*))?;

        impl MemberRequest for $name {
            type Response = $response;

            fn into_inquiry(self) -> Inquiry {
                let convert: fn($name) -> Inquiry = $inquiry;
                convert(self)
            }

            fn response(reply: Reply) -> Option<$response> {
                if let $reply = reply { Some($value) } else { None }
            }
        }
    )*};
}

requests! {
    /// Lists the held zone files.
    struct ListHeldFiles -> Vec<HeldFile>:
        |_| Inquiry::Held,
        Reply::Held(it) => it;
    /// Reads a zone's file now. The response has the file if it is held.
    struct SettleFile(Name) -> Option<HeldFile>:
        |SettleFile(it)| Inquiry::Settle(it),
        Reply::Settled(it) => it;
    /// The served version of a zone.
    struct ServedZone(Name) -> Option<ServedVersion>:
        |ServedZone(it)| Inquiry::Served(it),
        Reply::Served(it) => it;
    /// Accepts a held file, and deletes the zone of a missing one if permitted.
    struct ApproveFile(Name, bool) -> DecisionOutcome:
        |ApproveFile(zone, may_delete)| Inquiry::Approve { zone, may_delete },
        Reply::Decided(it) => it;
    /// Writes the served zone into its held file.
    struct RejectFile(Name) -> DecisionOutcome:
        |RejectFile(it)| Inquiry::Reject(it),
        Reply::Decided(it) => it;
    /// Resolves a name, if the member has the upstreams with this fingerprint.
    struct SharedResolution(OutsideQuestion, u64, bool) -> Option<SharedAnswer>:
        |SharedResolution(question, upstreams, is_relay)| Inquiry::ResolveWith { question, upstreams, is_relay },
        Reply::Resolved(it) => it;
    /// Removes the cached answers at and below a name, and counts them.
    struct FlushCache(Name) -> u64:
        |FlushCache(it)| Inquiry::Flush(it),
        Reply::Flushed(it) => it;
    /// Lists the secondary zones whose refresh fails.
    struct FailingSecondaries -> Vec<MirrorState>:
        |_| Inquiry::Mirrors,
        Reply::Mirrors(it) => it;
    /// The health of a member without a node report.
    struct LegacyHealth -> MemberHealth:
        |_| Inquiry::Health,
        Reply::Health(it) => it;
    /// The member's answer to a query from its own machine.
    struct LocalQuery(Name, RecordType) -> OwnAnswer:
        |LocalQuery(first, second)| Inquiry::Ask(first, second),
        Reply::Asked(it) => it;
    /// The member's answer to a query from a client.
    struct ClientQuery(Name, RecordType, IpAddr) -> OwnAnswer:
        |ClientQuery(name, rtype, client)| Inquiry::AskAs { name, rtype, client },
        Reply::Asked(it) => it;
    /// Carries out one step of a key rotation.
    struct ChangeClusterKey(KeyChange) -> Result<(), String>:
        |ChangeClusterKey(it)| Inquiry::ChangeKeys(it),
        Reply::KeysChanged(it) => it;
    /// Looks up edits in the member's history.
    struct FindEdits(Name, Vec<EditId>) -> Vec<KnownEdit>:
        |FindEdits(zone, wanted)| Inquiry::Edits { zone, wanted },
        Reply::Edits(it) => it;
    /// Looks up the edit that led to a serial on the member.
    struct FindSerial(Name, u32) -> Vec<KnownEdit>:
        |FindSerial(zone, serial)| Inquiry::EditWithSerial { zone, serial },
        Reply::Edits(it) => it;
    /// The wall clock, in milliseconds since 1970.
    struct WallClock -> u64:
        |_| Inquiry::Clock,
        Reply::Clock(it) => it;
    /// Lists the settings that differ from their defaults.
    struct UsedSettings -> Vec<NodeSetting>:
        |_| Inquiry::Settings,
        Reply::Settings(it) => it;
    /// The states of the blocklists that the member refreshes.
    struct ListStates -> Vec<ListState>:
        |_| Inquiry::Lists,
        Reply::Lists(it) => it;
    /// The state of each service address.
    struct ServiceStates -> ServiceReport:
        |_| Inquiry::Service,
        Reply::Service(it) => it;
    /// Lists the machines outside the cluster that use a service address.
    struct AddressConflicts -> Vec<OtherMachine>:
        |_| Inquiry::OtherMachines,
        Reply::OtherMachines(it) => it;
    /// The capabilities of a member without a node report.
    struct Capabilities -> Vec<String>:
        |_| Inquiry::Abilities,
        Reply::Abilities(it) => it;
    /// The last use of each credential.
    struct LastUses -> Vec<CredentialUse>:
        |_| Inquiry::CredentialUses,
        Reply::CredentialUses(it) => it;
    /// Lists the refused clients.
    struct ListRefusals -> Vec<RefusedAttempts>:
        |_| Inquiry::RefusedAttempts,
        Reply::RefusedAttempts(it) => it;
    /// Searches the member's query log.
    struct SearchQueries(QuerySearch) -> FoundQueries:
        |SearchQueries(it)| Inquiry::Queries(it),
        Reply::Queries(it) => it;
    /// The encoded statistics of the queries that match a search.
    struct QueryStatistics(QuerySearch) -> Vec<u8>:
        |QueryStatistics(it)| Inquiry::Figures(it),
        Reply::Figures(it) => it;
    /// Counts the recent failed logins of a client and of a user.
    struct LoginFailures(IpAddr, String) -> FailedLogins:
        |LoginFailures(client, name)| Inquiry::FailedLogins { client, name },
        Reply::FailedLogins(it) => it;
    /// Drains the member, or ends its drain.
    struct SetDrained(bool) -> Result<(), String>:
        |SetDrained(it)| Inquiry::Drain(it),
        Reply::Drained(it) => it;
    /// Drains the member with options.
    struct StartDrain(Drain) -> Result<(), String>:
        |StartDrain(it)| Inquiry::DrainWith(it),
        Reply::Drained(it) => it;
    /// Lists the BGP sessions.
    struct RouterSessions -> Vec<RouterSession>:
        |_| Inquiry::Routers,
        Reply::Routers(it) => it;
    /// Whether the member promises to announce these addresses for ten seconds.
    struct KeepAnnouncing(Vec<IpAddr>) -> bool:
        |KeepAnnouncing(it)| Inquiry::Stay(it),
        Reply::Stays(it) => it;
    /// The same from an impaired node. The member only has to be in a better state.
    struct KeepAnnouncingFor(Vec<IpAddr>, Impairment) -> bool:
        |KeepAnnouncingFor(first, second)| Inquiry::StayFor(first, second),
        Reply::Stays(it) => it;
    /// The host names and addresses of the console.
    struct ConsoleHostNames -> Vec<String>:
        |_| Inquiry::ConsoleHosts,
        Reply::ConsoleHosts(it) => it;
    /// Stores a revocation that this node's disk refuses.
    struct StoreRemoval(Removal, String) -> Result<Revocations, String>:
        |StoreRemoval(removal, who)| Inquiry::Remove { removal, who },
        Reply::Removed(it) => it;
    /// The node report with all details.
    struct FullReport -> Box<NodeReport>:
        |_| Inquiry::Report,
        Reply::Report(it) => it;
    /// The wall clock and the query count.
    struct CurrentVitals -> NodeVitals:
        |_| Inquiry::Vitals,
        Reply::Vitals(it) => it;
    /// Whether a default upstream answers now.
    struct ProbeUpstreams -> bool:
        |_| Inquiry::TestUpstreams,
        Reply::UpstreamsTested(it) => it;
    /// Checks new service addresses against the member's interfaces.
    struct ValidateAddresses(Vec<IpAddr>) -> Result<(), String>:
        |ValidateAddresses(it)| Inquiry::TryAddresses(it),
        Reply::AddressesTried(it) => it;
    /// The outline of the change with this id, or of the newest change by a user.
    struct OutlineChange(Option<String>) -> Option<ChangeOutline>:
        |OutlineChange(it)| Inquiry::Change(it),
        Reply::Change(it) => it;
    /// The encoded entries of a change, if the history has all of them.
    struct FetchChange(ChangeName) -> Option<Vec<u8>>:
        |FetchChange(it)| Inquiry::WholeChange(it),
        Reply::WholeChange(it) => it;
    /// Lists the known devices, and the problems in finding more.
    struct ListDevices -> (Vec<Sighting>, Vec<String>):
        |_| Inquiry::Devices,
        Reply::Devices { seen, problems } => (seen, problems);
    /// Reports devices that this node has just seen.
    struct ShareDevices(Vec<Sighting>) -> ():
        |ShareDevices(it)| Inquiry::SeenDevices(it),
        Reply::SeenDevices => ();
    /// Refuses these credentials at once, even if that cannot be stored.
    struct ApplyRevocations(Revocations) -> ():
        |ApplyRevocations(it)| Inquiry::Revoke(it),
        Reply::Revoked => ();
}
