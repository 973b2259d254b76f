//! `grapevine zone catalog`: lists the cluster's zones for other name servers.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, ask, print, warn};
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::{DELETE_ZONE, ZONES};
use grapevine_dns::zone::Name;

use crate::secondary::catalog_request::KEEP_CATALOG;

/// Maintains a catalog zone (RFC 9432), from which BIND, Knot, NSD and PowerDNS provision zones automatically
///
/// The catalog is an ordinary zone. Add the properties `group` and `coo` to it as records.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneCatalogArgs {
    /// The name of the catalog zone
    origin: Name,
    /// Stop maintaining the catalog zone, and delete it
    #[arg(long)]
    remove: bool,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &ZoneCatalogArgs) -> Result<Exit, CommandFailure> {
    let (client, origin) = (args.control.client()?.in_one_change(), &args.origin);
    if args.remove {
        end(&client, origin)?;
        print(&format!("catalog {origin} removed\n"))?;
    } else {
        ask(client.send(KEEP_CATALOG.with(&true).of(origin)))?;
        print(&format!("catalog {origin} lists all zones from now on; let other name servers transfer it\n"))?;
        if ask(client.send(ZONES))?.iter().all(|zone| zone.origin != *origin) {
            warn("this node does not serve the catalog yet; `grapevine status` shows what delays it");
        }
    }
    Ok(Exit::Ok)
}

/// Stops to keep a catalog, and deletes it.
pub fn end(client: &ControlClient, origin: &Name) -> Result<(), CommandFailure> {
    ask(client.send(KEEP_CATALOG.with(&false).of(origin)))?;
    ask(client.send(DELETE_ZONE.of(origin)))?;
    Ok(())
}
