//! Finds this node's role for each service address, and keeps the known LAN addresses on disk.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::members::Members;
use super::part::ServicePart;
use crate::address_holder::StateFiles;
use crate::cluster::spawn_blocking;
use crate::netlink::{Link, links};
use crate::ports::publish;
use crate::route_announcer::RouteState;
use crate::service_address::{Lans, MemberLans, Role, ServicePlan};

/// How often the machine's interfaces are read.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The pause after a failure to write the file.
const RETRY: Duration = Duration::from_secs(60);

pub(super) struct Roles {
    site: String,
    routes: RouteState,
    lans: Lans,
    to_save: watch::Sender<BTreeMap<IpAddr, String>>,
    links: Vec<Link>,
    next_look: Instant,
}

impl Roles {
    pub(super) fn start(part: &ServicePart, tasks: &mut JoinSet<()>) -> Roles {
        let saved = part.files.lan_addresses();
        let (to_save, changes) = watch::channel(saved.clone());
        tasks.spawn(save(part.files.clone(), changes));
        let (site, routes) = (part.site.clone(), part.routes.clone());
        Roles {
            site,
            routes,
            lans: Lans::new(part.name.clone(), saved),
            to_save,
            links: Vec::new(),
            next_look: Instant::now(),
        }
    }

    /// The role for each address of the plan.
    pub(super) fn update(&mut self, plan: &ServicePlan, members: &Members) -> BTreeMap<IpAddr, Role> {
        if Instant::now() >= self.next_look {
            (self.links, self.next_look) = (links().unwrap_or_default(), Instant::now() + LOOK_EVERY);
        }
        let is_on_link = |address: &IpAddr| self.links.iter().any(|link| link.reaches(*address));
        let in_lan = plan.addresses.iter().copied().filter(is_on_link).collect();
        let announced = self.routes.announced();
        let own = MemberLans { is_live: true, in_lan, announced, ..MemberLans::default() };
        self.lans.update(&plan.addresses, &own, &members.lans, self.routes.now_ms());
        publish(&self.to_save, self.lans.to_save());
        let has_routers = self.routes.has_routers();
        let role = |&address| (address, plan.role(address, &self.site, self.lans.place(address), has_routers));
        plan.addresses.iter().map(role).collect()
    }
}

async fn save(files: StateFiles, mut changes: watch::Receiver<BTreeMap<IpAddr, String>>) {
    while changes.changed().await.is_ok() {
        let (files, addresses) = (files.clone(), changes.borrow_and_update().clone());
        if let Ok(Err(error)) = spawn_blocking(move || files.set_lan_addresses(&addresses)).await {
            tracing::warn!(%error, "cannot store which addresses are virtual IPs; after a restart they may be announced by BGP");
            sleep(RETRY).await;
            changes.mark_changed();
        }
    }
}
