//! Identifies the client of a diagnostic query, by address or name.

use std::net::{IpAddr, Ipv4Addr};

use axum::http::StatusCode;
use grapevine_answering::answer::clients_named;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::api::{ApiError, Caller, Needs};
use grapevine_dns::zone::{Name, RecordType};

use super::ask::{AskQuery, read};
use super::state::ExplainFeature;

impl ExplainFeature {
    /// The address of the client, if the request names one. A caller without the scope `read` learns no more than it would with
    /// its own DNS query, so it is the client itself.
    pub(super) async fn client_of(&self, query: &AskQuery, caller: &Caller) -> Result<Option<IpAddr>, ApiError> {
        match &query.client {
            Some(_) if caller.is_public_reader() => {
                Err(self.permissions.lacks(caller, "the answer for another client", "read"))
            }
            None if caller.is_public_reader() => {
                // The address may be that of a reverse proxy inside a view. The unspecified one is in none.
                let address = caller.address().map(|address| address.to_canonical());
                Ok(if self.zones_for(address).view().is_some() { Some(Ipv4Addr::UNSPECIFIED.into()) } else { address })
            }
            // Not every caller may see devices.
            Some(text) if caller.may(Needs::QueryReader, None) => {
                if let Some(address) = self.devices.address_of_device(text) {
                    return Ok(Some(address.to_canonical()));
                }
                if self.cluster.zones.load().state().blocking().device(&text.to_ascii_lowercase()).is_some() {
                    let message = format!("the address of the device {text} is not known here; give an address");
                    return Err(ApiError::new(StatusCode::CONFLICT, message));
                }
                self.client_address(text).await.map(Some)
            }
            Some(text) => self.client_address(text).await.map(Some),
            None => Ok(None),
        }
    }

    /// The zones that a client gets. Without one, they are those for this machine.
    pub(crate) fn zones_for(&self, client: Option<IpAddr>) -> ClusterSnapshot {
        self.served.0.load().of_client(client.unwrap_or(Ipv4Addr::LOCALHOST.into())).clone()
    }

    async fn client_address(&self, text: &str) -> Result<IpAddr, ApiError> {
        if let Ok(address) = text.parse::<IpAddr>() {
            return Ok(address.to_canonical());
        }
        let wrong = |message: String| ApiError::new(StatusCode::BAD_REQUEST, message);
        let name: Name = text.parse().map_err(|_| wrong(format!("{text:?} is neither an address nor a name")))?;
        let clients = clients_named(&self.cluster.zones.load(), &name);
        match clients.len() {
            1 => Ok(clients.into_values().next().expect("there is one")),
            0 => self
                .resolved(&name)
                .await
                .ok_or_else(|| wrong(format!("no client named {text} is known: give its address, such as 192.0.2.17"))),
            _ => {
                let clients: Vec<String> =
                    clients.iter().map(|(name, address)| format!("{name} ({address})")).collect();
                Err(wrong(format!("{text} can be {}: give the address", clients.join(" or "))))
            }
        }
    }

    /// The address of a name that is not in the zones. The names of clients are often assigned by a router.
    async fn resolved(&self, name: &Name) -> Option<IpAddr> {
        for rtype in [RecordType::A, RecordType::AAAA] {
            let answer = self.ask_itself(name, rtype, None).await;
            let records = read(String::new(), answer).records;
            let address = records.iter().find_map(|record| record.rsplit(' ').next()?.parse().ok());
            if address.is_some() {
                return address;
            }
        }
        None
    }
}
