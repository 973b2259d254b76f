//! Serves a zone file from hickory's `Server`.
//!
//! ```console
//! $ cargo run --example hickory -- 127.0.0.1:5353 corp.example zones/corp.example.zone
//! $ dig @127.0.0.1 -p 5353 corp.example SOA
//! ```

use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail};
use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::ZoneSet;
use grapevine_io::ports::Published;
use grapevine_io::serve::SnapshotHandler;
use tokio::net::{TcpListener, UdpSocket};

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let [_, address, origin, path] = &Vec::from_iter(std::env::args())[..] else {
        bail!("usage: hickory ADDRESS:PORT ORIGIN FILE");
    };
    let mut include = |_: &str| Err("this example reads a single file".to_owned());
    let file = ZoneFile::parse(path, &std::fs::read(path)?, &origin.parse()?, &mut include)
        .map_err(|errors| anyhow!(Vec::from_iter(errors.iter().map(|error| error.with_source())).join("\n")))?;
    let zones = Arc::new(Published::from(ZoneSet::new([Arc::new(file.zone().clone())])));

    let mut server = hickory_server::Server::new(SnapshotHandler::new(zones, Default::default()));
    server.register_socket(UdpSocket::bind(address).await?);
    server.register_listener(TcpListener::bind(address).await?, Duration::from_secs(10), 32);
    Ok(server.block_until_done().await?)
}
