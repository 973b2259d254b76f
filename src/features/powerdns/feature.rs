//! Registers the PowerDNS API.

use grapevine_control::admin::routes::{ApiRoute, delete, get, patch, post, put};
use grapevine_control::api::Caller;
use grapevine_control::api::Needs::{self, Admin, Editor, Reader, RecordEditor};
use grapevine_control::cluster::{ClusterFacts, Notice, Problem, Status};
use grapevine_control::feature::Feature;
use grapevine_control::transaction::PartsOrigin;
use grapevine_dns::zone::Name;
use grapevine_node::node::Part;

use super::rules::orphaned_rules;
use super::state::PowerDnsFeature;
use super::{change, describe, keys, metadata, search, server_info, tsig_keys, zones};
use crate::zones::records::MAX_BODY;

impl Feature for PowerDnsFeature {
    fn deleted_with(&self, zone: &Name, caller: &Caller, _: PartsOrigin) -> Option<Part> {
        caller.may(Needs::Admin, None).then(|| self.rule_removal(zone))?
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        let texts = orphaned_rules(&self.cluster.zones.load());
        notices.extend(texts.into_iter().map(|text| Problem::Zones.says(text).restricted()));
    }

    fn routes() -> Vec<ApiRoute> {
        let routes = [
            get("/api", Reader, server_info::versions),
            get("/api/v1/servers", Reader, server_info::servers),
            get("/api/v1/servers/localhost", Reader, server_info::server),
            get("/api/v1/servers/localhost/config", Reader, server_info::config),
            get("/api/v1/servers/localhost/statistics", Reader, server_info::statistics),
            get("/api/v1/servers/localhost/search-data", Reader, search::search),
            get("/api/v1/servers/localhost/zones", Reader, describe::list),
            post("/api/v1/servers/localhost/zones", Editor, zones::create).takes_up_to(MAX_BODY),
            get("/api/v1/servers/localhost/zones/{id}", Reader, describe::zone),
            patch("/api/v1/servers/localhost/zones/{id}", RecordEditor, change::patch).takes_up_to(MAX_BODY),
            put("/api/v1/servers/localhost/zones/{id}", Editor, zones::configure).takes_up_to(MAX_BODY),
            delete("/api/v1/servers/localhost/zones/{id}", Editor, zones::delete),
            put("/api/v1/servers/localhost/zones/{id}/notify", RecordEditor, zones::notify),
            put("/api/v1/servers/localhost/zones/{id}/rectify", RecordEditor, zones::rectify),
            get("/api/v1/servers/localhost/zones/{id}/export", Reader, describe::export),
            get("/api/v1/servers/localhost/zones/{id}/metadata", Reader, metadata::list),
            post("/api/v1/servers/localhost/zones/{id}/metadata", Editor, metadata::append),
            get("/api/v1/servers/localhost/zones/{id}/metadata/{kind}", Reader, metadata::show),
            put("/api/v1/servers/localhost/zones/{id}/metadata/{kind}", Editor, metadata::replace),
            delete("/api/v1/servers/localhost/zones/{id}/metadata/{kind}", Editor, metadata::remove),
            get("/api/v1/servers/localhost/tsigkeys", Admin, tsig_keys::list),
            post("/api/v1/servers/localhost/tsigkeys", Admin, tsig_keys::add),
            get("/api/v1/servers/localhost/tsigkeys/{id}", Admin, tsig_keys::show),
            put("/api/v1/servers/localhost/tsigkeys/{id}", Admin, tsig_keys::change),
            delete("/api/v1/servers/localhost/tsigkeys/{id}", Admin, tsig_keys::remove),
            get("/api/v1/servers/localhost/zones/{id}/cryptokeys", Reader, keys::keys),
            post("/api/v1/servers/localhost/zones/{id}/cryptokeys", Editor, keys::add_key),
            put("/api/v1/servers/localhost/cache/flush", RecordEditor, server_info::flush),
        ];
        routes.map(ApiRoute::with_plain_errors).into()
    }
}
