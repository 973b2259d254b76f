//! Watches the kernel's neighbour table.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::devices::Sighting;
use grapevine_io::host::simulation;
use grapevine_io::netlink::{Neighbour, NeighbourChange, NeighbourEvents, neighbours};
use tokio::time::sleep;

use super::known_devices::{KnownDevices, now_s};

/// The pause before the table is read again after an error.
const AGAIN: Duration = Duration::from_secs(1);
/// The name of the problem if the table cannot be read.
const PLACE: &str = "neighbours";

/// Watches the table. It never returns.
pub(crate) async fn follow_neighbours(devices: Arc<KnownDevices>) {
    // A simulated machine has no neighbours.
    while simulation().is_none() {
        let Err(error) = follow_until_error(&devices).await;
        let problem = format!("the neighbour table cannot be read, so devices are identified by address: {error}");
        // ENOBUFS only means that many devices have changed at once.
        devices.note_problem(PLACE, (error.raw_os_error() != Some(libc::ENOBUFS)).then_some(problem));
        sleep(AGAIN).await;
    }
    std::future::pending::<()>().await;
}

async fn follow_until_error(devices: &KnownDevices) -> io::Result<Infallible> {
    let mut events = NeighbourEvents::listen()?;
    let mut all = neighbours()?;
    // The address that a device got last counts for it.
    all.sort_by_key(|neighbour| std::cmp::Reverse(neighbour.age));
    devices.note_problem(PLACE, None);
    all.iter().for_each(|neighbour| devices.see(sighting(neighbour)));
    loop {
        for change in events.next().await? {
            match change {
                NeighbourChange::Seen(neighbour) => devices.see(sighting(&neighbour)),
                NeighbourChange::Gone(address) => devices.lose_neighbour(address),
            }
        }
    }
}

fn sighting(neighbour: &Neighbour) -> Sighting {
    let seen_s = now_s().saturating_sub(neighbour.age.as_secs());
    Sighting { address: neighbour.address, hardware: Some(neighbour.hardware), host: None, seen_s }
}
