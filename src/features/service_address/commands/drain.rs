//! `grapevine drain`: moves the service addresses away from a node for maintenance.

use std::time::Duration;

use grapevine_configuration::service_address::{Drain, ServiceAddress};
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, ask, print};
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::STATUS;
use grapevine_io::host::sleep;
use tokio::time::Instant;

use crate::service_address::handlers::{DRAIN, DrainRequest, SERVICE_ADDRESSES};

/// How long the handover of a virtual IP may take.
const HANDOVER_TIME: Duration = Duration::from_secs(5);
/// The same for a route: the node's promise to stay, a low preference, and the probes.
const WITHDRAWAL_TIME: Duration = Duration::from_secs(16);
const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// Moves the service addresses of this node to other nodes, before maintenance
///
/// Returns when the node serves none. It stays drained even during a network partition, or if the other nodes fail.
#[derive(clap::Args, Debug)]
pub(crate) struct DrainArgs {
    /// End the drain, so that the node can hold addresses again
    #[arg(long, conflicts_with_all = ["persist", "force"])]
    end: bool,
    /// Stay drained after a restart, until --end
    #[arg(long)]
    persist: bool,
    /// Also release addresses that no other node serves; their clients get no responses
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &DrainArgs) -> Result<Exit, CommandFailure> {
    let (client, drain) = (args.control.client()?, Drain { persist: args.persist, force: args.force });
    let request = if drain == Drain::default() { DrainRequest::Switch(!args.end) } else { DrainRequest::Start(drain) };
    ask(client.send(DRAIN.with(&request)))?;
    if args.end {
        print(
            "the drain has ended: this node announces its routes at once, and gets its virtual IPs back after a minute\n",
        )?;
        return Ok(Exit::Ok);
    }
    let own = ask(client.send(STATUS))?.node_status.name;
    let addresses = await_handover(&client, &own)?;
    let problem =
        |address: &ServiceAddress| address.absent.iter().find(|it| it.node == own).map(|it| it.problem.clone());
    let kept: Vec<&ServiceAddress> = addresses.iter().filter(|address| holds(address, &own)).collect();
    if let Some(first) = kept.first() {
        // The node's problem begins with its drain, and ends with the obstacle.
        let problem = problem(first).unwrap_or_default();
        let obstacle = problem.rsplit_once("; ").map(|(_, last)| last).filter(|last| !last.starts_with('`'));
        let message = format!(
            "no other node takes {}, so this one keeps answering there{}. This node stays drained, and leaves once another one \
             takes over; `grapevine drain --force` leaves now",
            shown(kept.iter().copied()),
            obstacle.map_or_default(|obstacle| format!(": {obstacle}"))
        );
        return Err(CommandFailure::say(Exit::No, message));
    }
    let is_persistent = args.persist || addresses.iter().filter_map(problem).any(|it| it.contains("across restarts"));
    let end = if is_persistent { "" } else { ", or a restart," };
    print(&format!("this node holds no service address; `grapevine drain --end`{end} lets it take some again\n"))?;
    let unserved = shown(addresses.iter().filter(|address| address.holders.is_empty()));
    if !unserved.is_empty() {
        print(&format!("no node serves {unserved} now\n"))?;
    }
    Ok(Exit::Ok)
}

/// The service addresses, once the node holds none or the time is up.
fn await_handover(client: &ControlClient, own: &str) -> Result<Vec<ServiceAddress>, CommandFailure> {
    let began = Instant::now();
    loop {
        let addresses = ask(client.send(SERVICE_ADDRESSES))?;
        let announces = addresses.iter().flat_map(|address| &address.routers).any(|router| router.node == own);
        let time = if announces { WITHDRAWAL_TIME } else { HANDOVER_TIME };
        if began.elapsed() >= time || !addresses.iter().any(|address| holds(address, own)) {
            return Ok(addresses);
        }
        sleep(LOOK_AGAIN);
    }
}

fn holds(address: &ServiceAddress, node: &str) -> bool {
    address.holders.iter().any(|holder| holder.node == node)
}

fn shown<'a>(addresses: impl Iterator<Item = &'a ServiceAddress>) -> String {
    Vec::from_iter(addresses.map(|address| address.address.to_string())).join(", ")
}
