//! Answers the inquiries of other members.

use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::files::{MAX_FILES_TOLD, cut, not_refreshed, served};
use crate::admin::Admin;
use crate::devices::DeviceIndex;
use crate::inquiry::{Inquiry, Reply};
use crate::ports::Stopped;
use crate::report::{NodeReport, NodeVitals};
use crate::service_address::{Drain, Impairment};
use crate::wall_clock::wall_ms;
use crate::working_copy::Decision;

/// Answers the inquiries of other members until `stop` is cancelled.
pub async fn answer_members(
    admin: Admin,
    mut inquiries: mpsc::Receiver<(Inquiry, oneshot::Sender<Reply>)>,
    stop: CancellationToken,
) -> &'static str {
    let mut answers = JoinSet::new();
    loop {
        let (inquiry, mut reply) = tokio::select! {
            () = stop.cancelled() => return "answers to members",
            Some(asked) = inquiries.recv() => asked,
            Some(_) = answers.join_next() => continue,
        };
        let admin = admin.clone();
        let answer = async move {
            let answer = admin.answer(inquiry).await;
            // A `status` on any node after this answer must show the held file.
            if matches!(answer, Ok(Reply::Settled(Some(_)))) {
                admin.present_report().await;
            }
            answer
        };
        answers.spawn(async move {
            tokio::select! {
                // The client has stopped waiting.
                () = reply.closed() => {}
                // Without its files the node is stopping. The other member notices the closed connection.
                answer = answer => if let Ok(answer) = answer {
                    let _ = reply.send(answer);
                }
            }
        });
    }
}

impl Admin {
    pub(crate) async fn answer(&self, inquiry: Inquiry) -> Result<Reply, Stopped> {
        let (files, resolver) = (&self.files, self.resolver.get());
        Ok(match inquiry {
            Inquiry::Held => Reply::Held(files.held.borrow().iter().take(MAX_FILES_TOLD).cloned().map(cut).collect()),
            Inquiry::Settle(zone) => Reply::Settled(files.settle(&zone).await?.map(cut)),
            Inquiry::Served(zone) => Reply::Served(served(&self.cluster.zones, &zone)),
            Inquiry::Approve { zone, may_delete } => {
                Reply::Decided(files.decide(&zone, Decision::Approve, may_delete).await?)
            }
            Inquiry::Resolve(question) => Reply::Resolved(match resolver {
                Some(resolver) => resolver.answer_member(question).await,
                None => None,
            }),
            Inquiry::ResolveWith { question, upstreams, is_relay } => Reply::Resolved(match resolver {
                Some(resolver) => resolver.answer_member_with(question, upstreams, is_relay).await,
                None => None,
            }),
            Inquiry::TestUpstreams => Reply::UpstreamsTested(match resolver {
                Some(resolver) => resolver.test_upstreams().await,
                None => false,
            }),
            Inquiry::Flush(name) => Reply::Flushed(resolver.map_or(0, |resolver| resolver.flush(&name))),
            Inquiry::Mirrors => Reply::Mirrors(not_refreshed(&self.mirrors)),
            Inquiry::Lists => Reply::Lists(self.lists.borrow().to_vec()),
            Inquiry::Service => Reply::Service(self.service.report()),
            Inquiry::OtherMachines => Reply::OtherMachines(self.service.others.borrow().clone()),
            Inquiry::Abilities => Reply::Abilities(self.capabilities()),
            Inquiry::ConsoleHosts => Reply::ConsoleHosts(self.console_hosts()),
            Inquiry::Report => {
                Reply::Report(Box::new(NodeReport::clone(&*self.present_report().await.ok_or(Stopped)?)))
            }
            Inquiry::Vitals => Reply::Vitals(NodeVitals { wall_ms: wall_ms(), queries: self.queries_received() }),
            Inquiry::Clock => Reply::Clock(wall_ms()),
            Inquiry::Settings => Reply::Settings(self.chosen_settings()),
            Inquiry::Health => Reply::Health(self.health().await),
            Inquiry::Ask(name, rtype) => Reply::Asked(self.ask_itself(&name, rtype, None).await),
            Inquiry::AskAs { name, rtype, client } => Reply::Asked(self.ask_itself(&name, rtype, Some(client)).await),
            Inquiry::ChangeKeys(change) => Reply::KeysChanged(self.change_own_keys(change).await),
            Inquiry::Edits { zone, wanted } => Reply::Edits(self.known_edits(&zone, &wanted).await),
            Inquiry::EditWithSerial { zone, serial } => {
                Reply::Edits(self.edit_with_serial(&zone, serial).await.into_iter().collect())
            }
            Inquiry::Change(id) => Reply::Change(self.outline_of_change(id).await),
            Inquiry::WholeChange(name) => Reply::WholeChange(self.whole_change(name).await),
            Inquiry::CredentialUses => Reply::CredentialUses(self.audit.uses()),
            Inquiry::Devices => Reply::Devices { seen: self.devices.all(), problems: self.devices.problems() },
            Inquiry::SeenDevices(seen) => {
                self.devices.learn(&seen);
                Reply::SeenDevices
            }
            Inquiry::Queries(search) => Reply::Queries(self.search_queries(search).await.map_err(|_| Stopped)?),
            Inquiry::Figures(search) => Reply::Figures(self.query_figures(search).await.map_err(|_| Stopped)?.encode()),
            Inquiry::FailedLogins { client, name } => Reply::FailedLogins(self.logins.failed(wall_ms(), client, &name)),
            Inquiry::Drain(is_drained) => Reply::Drained(self.service.drain(is_drained.then(Drain::default)).await),
            Inquiry::TryAddresses(addresses) => Reply::AddressesTried(self.try_for_member(addresses).await),
            Inquiry::DrainWith(drain) => Reply::Drained(self.service.drain(Some(drain)).await),
            Inquiry::Routers => {
                Reply::Routers(self.routes.sessions.borrow().iter().map(|it| it.session.clone()).collect())
            }
            Inquiry::Stay(addresses) => Reply::Stays(self.routes.stays(&addresses, Impairment::None)),
            Inquiry::StayFor(addresses, impairment) => Reply::Stays(self.routes.stays(&addresses, impairment)),
            Inquiry::Revoke(revocations) => {
                self.apply_revocations(&revocations).await;
                Reply::Revoked
            }
            Inquiry::Remove { removal, who } => Reply::Removed(self.store_removal(removal, who).await),
            Inquiry::RefusedAttempts => Reply::RefusedAttempts(self.audit.refusals()),
            Inquiry::Reject(zone) => Reply::Decided(files.decide(&zone, Decision::Reject, false).await?),
        })
    }
}
