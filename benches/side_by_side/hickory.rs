//! hickory-server with its own in-memory authority, on one thread.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hickory_server::proto::rr::Name;
use hickory_server::store::file::{FileConfig, FileZoneHandler};
use hickory_server::zone_handler::{AxfrPolicy, Catalog, ZoneType};

/// Serves until the process ends. Each line of `config` has an origin, a space, and the path of its file.
pub(crate) fn serve(address: SocketAddr, config: &Path) -> io::Result<()> {
    let mut catalog = Catalog::new();
    for (origin, path) in std::fs::read_to_string(config)?.lines().filter_map(|line| line.split_once(' ')) {
        let origin = Name::from_ascii(format!("{origin}.")).map_err(io::Error::other)?;
        let file = FileConfig { zone_path: PathBuf::from(path) };
        let zone = FileZoneHandler::try_from_config(origin.clone(), ZoneType::Primary, AxfrPolicy::Deny, None, &file);
        catalog.upsert(origin.into(), vec![Arc::new(zone.map_err(io::Error::other)?)]);
    }
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut server = hickory_server::Server::new(catalog);
        server.register_socket(tokio::net::UdpSocket::bind(address).await?);
        server.block_until_done().await.map_err(io::Error::other)
    })
}
