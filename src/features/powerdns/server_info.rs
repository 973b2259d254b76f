//! The endpoints that describe the server itself.

use axum::Json;
use axum::extract::State;
use serde_json::{Value, json};

use super::state::Ctx;

/// The PowerDNS version that this API emulates. Some tools choose their requests by it.
const VERSION: &str = "4.9.0";

pub(crate) async fn versions() -> Json<Value> {
    Json(json!([{ "url": "/api/v1", "version": 1 }]))
}

pub(crate) async fn servers() -> Json<Value> {
    Json(json!([describe_server()]))
}

pub(crate) async fn server() -> Json<Value> {
    Json(describe_server())
}

/// Clients call this after an edit. Nodes have no cache in front of their zones, so it is always empty.
pub(crate) async fn flush() -> Json<Value> {
    Json(json!({ "count": 0, "result": "Flushed cache." }))
}

fn describe_server() -> Value {
    json!({
        "type": "Server", "id": "localhost", "daemon_type": "authoritative", "version": VERSION,
        "url": "/api/v1/servers/localhost", "config_url": "/api/v1/servers/localhost/config{/config_setting}",
        "zones_url": "/api/v1/servers/localhost/zones{/zone}",
    })
}

/// PowerDNS's configuration, which tools read. Grapevine has none of these settings.
pub(crate) async fn config() -> Json<Value> {
    Json(json!([]))
}

pub(crate) async fn statistics(State(shared): Ctx) -> Json<Value> {
    let item = |(name, _, value): (&str, &str, u64)| {
        let name = name.replace('_', "-");
        json!({ "name": name, "type": "StatisticItem", "value": value.to_string() })
    };
    Json(shared.metrics.read().into_iter().map(item).collect())
}
