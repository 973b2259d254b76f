//! The API without listeners, for a node in the simulator.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{ConnectInfo, Request};
use axum::response::Response;
use axum::{Router, middleware};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;

use super::control::router;
use super::gate::{Gate, admit};
use crate::api::Caller;
use crate::cluster::Registry;

/// The routers of the control socket and of the HTTP interface.
#[derive(Clone, Debug)]
pub struct DirectApi {
    control: Router,
    http: Router,
}

impl DirectApi {
    /// Builds the routes from the parts of a node.
    pub fn new(registry: Registry, hosts: Vec<String>, anonymous: Option<bool>, connections: usize) -> DirectApi {
        let gate = Arc::new(Gate::new(&registry, hosts, anonymous));
        let control = router(registry, connections);
        DirectApi { http: control.clone().layer(middleware::from_fn_with_state(gate, admit)), control }
    }

    /// Handles a request from a client on HTTPS, or else from `root` on the control socket.
    pub async fn call(&self, mut request: Request, client: Option<IpAddr>) -> Response {
        request.extensions_mut().insert(ConnectInfo(client.map_or_else(|| Caller::named("root"), Caller::at)));
        let router = if client.is_some() { &self.http } else { &self.control };
        let Ok(response) = TowerToHyperService::new(router.clone()).call(request).await;
        response
    }
}
