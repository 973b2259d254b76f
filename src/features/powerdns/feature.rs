//! Registers the PowerDNS API.

use super::state::PowerDnsFeature;
use crate::admin::Needs::{Editor, Reader, RecordEditor};
use crate::admin::routes::{ApiRoute, delete, get, patch, post, put};
use crate::features::Feature;

impl Feature for PowerDnsFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            get("/api", Reader, super::versions),
            get("/api/v1/servers", Reader, super::servers),
            get("/api/v1/servers/localhost", Reader, super::server),
            get("/api/v1/servers/localhost/config", Reader, super::config),
            get("/api/v1/servers/localhost/statistics", Reader, super::statistics),
            get("/api/v1/servers/localhost/search-data", Reader, super::search),
            get("/api/v1/servers/localhost/zones", Reader, super::list),
            post("/api/v1/servers/localhost/zones", Editor, super::create),
            get("/api/v1/servers/localhost/zones/{id}", Reader, super::zone),
            patch("/api/v1/servers/localhost/zones/{id}", RecordEditor, super::patch),
            put("/api/v1/servers/localhost/zones/{id}", Editor, super::configure),
            delete("/api/v1/servers/localhost/zones/{id}", Editor, super::delete),
            put("/api/v1/servers/localhost/zones/{id}/notify", RecordEditor, super::notify),
            put("/api/v1/servers/localhost/zones/{id}/rectify", RecordEditor, super::rectify),
            get("/api/v1/servers/localhost/zones/{id}/export", Reader, super::export),
            get("/api/v1/servers/localhost/zones/{id}/metadata", Reader, super::nothing),
            get("/api/v1/servers/localhost/zones/{id}/cryptokeys", Reader, super::keys),
        ]
    }
}
