//! The list of all requests, each with its handler and the right that it needs. The OpenAPI document is made from it.

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{self, MethodFilter, MethodRouter};
use schemars::{JsonSchema, SchemaGenerator};

use super::api::block::ChangeOptions;
use super::api::{
    access, adopt, answers, backup, block, blocking, change_set, cluster_keys, conflicts, credentials, decide, declare,
    devices, events, explain, find, history, lists, mirrors, people, queries, records, resolver, service, session,
    setting_change, settings, signing, status, tables, token, undo, wait, zone_records, zones,
};
use super::api_request::ApiRequest;
use super::console;
use super::document::{self, AnswerContent, Description};
use super::needs::Needs::{
    self, Admin, AnyEditor, Editor, Nobody, PolicyEditor, PolicyReader, QueryReader, Reader, RecordEditor,
};
use super::powerdns;
use super::requests::*;
use super::state::HandlerState;

/// One request.
pub(super) struct ApiRoute {
    pub(super) method: Method,
    pub(super) path: &'static str,
    pub(super) needs: Needs,
    pub(super) handler: MethodRouter<Arc<HandlerState>>,
    /// For the document. The page and the API of PowerDNS are not in it.
    pub(super) description: Option<Description>,
}

/// All requests.
pub(super) fn routes() -> Vec<ApiRoute> {
    vec![
        get("/", Nobody, console::page),
        get("/console/{file}", Nobody, console::file),
        on(STATUS, Reader, status::status).query::<status::StatusQuery>(),
        on(MEMBERS, Reader, status::members),
        on(MEMBER_EVENTS, Reader, status::member_events).query::<status::MemberEventsQuery>(),
        on(FORGET_MEMBER, Admin, status::forget),
        on(NEW_CLUSTER, Admin, status::new_cluster),
        on(ASK, Reader, answers::ask).query::<answers::AskQuery>(),
        on(EXPLAIN, Reader, explain::explain).query::<answers::AskQuery>(),
        on(ZONES, Reader, zones::zones),
        on(ZONE, Reader, zones::zone),
        on(ZONE_PAGE, Reader, find::zones).query::<find::ZonesQuery>(),
        on(FIND, Reader, find::find).query::<find::FindQuery>(),
        on(RECORDS, Reader, zone_records::records).query::<zone_records::RecordsQuery>(),
        on(WAIT, Reader, wait::wait).query::<wait::WaitQuery>(),
        on(EDIT_RECORDS, RecordEditor, records::edit).takes_up_to(records::MAX_BODY).may_be_pending(),
        on(DECLARE_ZONE, RecordEditor, declare::declare).takes_up_to(declare::MAX_BODY).may_be_pending(),
        on(DELETE_ZONE, Editor, zones::delete),
        on(RESTORE_ZONE, Editor, undo::routes::restore),
        on(ADOPT_ZONE, Admin, adopt::adopt),
        on(APPROVE_FILE, Editor, decide::approve).query::<decide::DecideQuery>(),
        on(REJECT_FILE, Editor, decide::reject).query::<decide::DecideQuery>(),
        on(ZONE_LOG, Reader, history::log).query::<history::LogQuery>(),
        on(DIFF, Reader, history::diff).query::<history::DiffQuery>(),
        on(SHOW, Reader, history::show).query::<history::ShowQuery>(),
        on(BLAME, Reader, history::blame).query::<history::BlameQuery>(),
        on(ROLL_BACK, RecordEditor, history::rollback).query::<history::RollbackQuery>(),
        on(UNDO, RecordEditor, undo::zone_edit::undo).query::<undo::zone_edit::UndoQuery>(),
        on(DROP_INCARNATION, Editor, conflicts::drop_incarnation).query::<conflicts::DropQuery>(),
        on(MIRROR, Admin, mirrors::mirror),
        on(KEEP_CATALOG, Admin, mirrors::catalog),
        on(MIRRORS, Reader, mirrors::mirrors),
        on(SIGN, Admin, signing::sign),
        on(ROLL_KEY, Admin, signing::roll),
        on(UNSIGN, Admin, signing::unsign),
        on(SIGNED_ZONES, Reader, signing::list),
        on(CONFLICTS, Reader, conflicts::conflicts),
        on(TABLE_ROWS, PolicyReader, tables::rows),
        on(CHANGES, Reader, events::changes).query::<events::ChangesQuery>(),
        on(CHANGE_TOGETHER, AnyEditor, change_set::change).takes_up_to(declare::MAX_BODY).may_be_pending(),
        on(UNDO_CHANGE, AnyEditor, undo::routes::undo),
        on(UNDO_SET, AnyEditor, undo::routes::undo_set).query::<undo::routes::UndoOptions>(),
        on(UNDO_DECISION, Admin, undo::routes::undo_decision),
        on(RESOLVER, PolicyReader, resolver::report),
        on(CACHED, PolicyReader, resolver::cached),
        on(FLUSH, Admin, resolver::flush),
        on(BLOCKING, PolicyReader, blocking::blocking),
        on(POLICY_NAMES, Reader, blocking::names),
        on(BLOCK, Editor, block::block).changes_blocking(),
        on(ALLOW, Editor, block::allow).changes_blocking(),
        on(UNBLOCK, Editor, block::unblock).changes_blocking(),
        on(PAUSE, PolicyEditor, block::pause).changes_blocking(),
        on(SET_GROUP, PolicyEditor, block::set_group).changes_blocking(),
        on(REMOVE_GROUP, PolicyEditor, block::remove_group).changes_blocking(),
        on(DEVICES, QueryReader, devices::devices),
        on(QUERIES, QueryReader, queries::queries).query::<queries::QueriesQuery>(),
        on(FIGURES, QueryReader, queries::figures).query::<queries::FiguresQuery>(),
        on(NAME_DEVICE, PolicyEditor, devices::name).changes_blocking(),
        on(FORGET_DEVICE, PolicyEditor, devices::forget).changes_blocking(),
        on(SET_LIST, PolicyEditor, block::set_list).changes_blocking(),
        on(REFRESH_LISTS, PolicyEditor, block::refresh_lists).changes_blocking(),
        on(SET_LIST_GROUPS, PolicyEditor, block::set_list_groups).changes_blocking(),
        on(REMOVE_LIST, PolicyEditor, block::remove_list).changes_blocking(),
        on(LIST_STATES, PolicyReader, lists::lists),
        on(LIST_URL, Admin, lists::url),
        on(SERVICE_ADDRESSES, Reader, service::service),
        on(DRAIN, Admin, service::drain),
        on(DRAIN_MEMBER, Admin, service::drain_member),
        on(DRAIN_WITH, Admin, service::drain_with),
        on(DRAIN_MEMBER_WITH, Admin, service::drain_member_with),
        on(SETTINGS, PolicyReader, settings::settings),
        on(SETTINGS_LOG, PolicyReader, settings::log),
        on(CHANGE_SETTING, Admin, setting_change::change),
        on(UNDO_SETTING, Admin, setting_change::undo),
        on(TSIG_KEYS, Admin, access::keys),
        on(ADD_TSIG_KEYS, Admin, access::add_keys),
        on(REMOVE_TSIG_KEY, Admin, access::remove_key),
        on(RULES, Admin, access::rules),
        on(ADD_RULE, Admin, access::add_rule),
        on(REMOVE_RULE, Admin, access::remove_rule),
        on(TOKENS, Admin, token::list),
        on(ADD_TOKEN, Admin, token::add),
        on(REMOVE_TOKEN, Admin, token::remove),
        on(PEOPLE, Admin, people::list),
        on(ADD_PERSON, Admin, people::add),
        on(CHANGE_PERSON, Admin, people::change),
        on(REMOVE_PERSON, Admin, people::remove),
        on(SESSION, Nobody, session::session),
        on(LOG_IN, Nobody, session::log_in),
        on(LOG_OUT, Nobody, session::log_out),
        on(CHANGE_PASSWORD, Nobody, session::change_password),
        on(CERTIFICATE, Nobody, crate::admin::api::certificate::authority),
        on(CREDENTIALS, Admin, credentials::credentials),
        on(REFUSED, Admin, credentials::refused),
        on(INVITE, Admin, cluster_keys::invite),
        on(ROTATE_KEY, Admin, cluster_keys::rotate),
        get("/v1/backup", Admin, backup::backup)
            .about("The content of the store, for `grapevine restore`")
            .sends("application/octet-stream"),
        get("/v1/events", Reader, events::events)
            .about("The state of the cluster as server-sent events")
            .sends("text/event-stream"),
        get("/v1/openapi.json", Nobody, document::openapi)
            .about("This document")
            .answer::<serde_json::Map<String, serde_json::Value>>(),
        get("/metrics", Reader, status::metrics).about("Counters and gauges for Prometheus").sends("text/plain"),
        get("/livez", Nobody, status::live).about("Whether the process answers").sends("text/plain"),
        get("/readyz", Nobody, status::ready).about("Whether the node should get queries").sends("text/plain"),
        // The API of PowerDNS.
        get("/api", Reader, powerdns::versions),
        get("/api/v1/servers", Reader, powerdns::servers),
        get("/api/v1/servers/localhost", Reader, powerdns::server),
        get("/api/v1/servers/localhost/config", Reader, powerdns::config),
        get("/api/v1/servers/localhost/statistics", Reader, powerdns::statistics),
        get("/api/v1/servers/localhost/search-data", Reader, powerdns::search),
        get("/api/v1/servers/localhost/zones", Reader, powerdns::list),
        post("/api/v1/servers/localhost/zones", Editor, powerdns::create),
        get("/api/v1/servers/localhost/zones/{id}", Reader, powerdns::zone),
        patch("/api/v1/servers/localhost/zones/{id}", RecordEditor, powerdns::patch),
        put("/api/v1/servers/localhost/zones/{id}", Editor, powerdns::configure),
        delete("/api/v1/servers/localhost/zones/{id}", Editor, powerdns::delete),
        put("/api/v1/servers/localhost/zones/{id}/notify", RecordEditor, powerdns::notify),
        put("/api/v1/servers/localhost/zones/{id}/rectify", RecordEditor, powerdns::rectify),
        get("/api/v1/servers/localhost/zones/{id}/export", Reader, powerdns::export),
        get("/api/v1/servers/localhost/zones/{id}/metadata", Reader, powerdns::nothing),
        get("/api/v1/servers/localhost/zones/{id}/cryptokeys", Reader, powerdns::keys),
    ]
}

/// The method and the path of every request. Tests use it to try them all.
pub fn route_table() -> Vec<(String, &'static str)> {
    routes().into_iter().map(|route| (route.method.to_string(), route.path)).collect()
}

fn route<T: 'static>(
    method: Method,
    path: &'static str,
    needs: Needs,
    handler: impl Handler<T, Arc<HandlerState>>,
) -> ApiRoute {
    let filter = MethodFilter::try_from(method.clone()).expect("a usual method");
    ApiRoute { method, path, needs, handler: routing::on(filter, handler), description: None }
}

/// A declared request.
fn on<B, A, T: 'static>(
    request: ApiRequest<B, A>,
    needs: Needs,
    handler: impl Handler<T, Arc<HandlerState>>,
) -> ApiRoute {
    let description = Description {
        body: request.body,
        answer: AnswerContent::Json(request.answer),
        ..Description::new(request.summary)
    };
    ApiRoute { description: Some(description), ..route(request.method, request.path, needs, handler) }
}

fn get<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Arc<HandlerState>>) -> ApiRoute {
    route(Method::GET, path, needs, handler)
}

fn post<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Arc<HandlerState>>) -> ApiRoute {
    route(Method::POST, path, needs, handler)
}

fn put<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Arc<HandlerState>>) -> ApiRoute {
    route(Method::PUT, path, needs, handler)
}

fn patch<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Arc<HandlerState>>) -> ApiRoute {
    route(Method::PATCH, path, needs, handler)
}

fn delete<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Arc<HandlerState>>) -> ApiRoute {
    route(Method::DELETE, path, needs, handler)
}

impl ApiRoute {
    /// Describes what the request does.
    fn about(mut self, summary: &'static str) -> ApiRoute {
        self.description = Some(Description::new(summary));
        self
    }

    fn describe(mut self, change: impl FnMut(&mut Description)) -> ApiRoute {
        self.description.iter_mut().for_each(change);
        self
    }

    /// The largest body in bytes, if it is not the usual one.
    fn takes_up_to(mut self, bytes: usize) -> ApiRoute {
        self.handler = self.handler.layer(DefaultBodyLimit::max(bytes));
        self
    }

    /// The parameters after the question mark.
    fn query<Q: JsonSchema>(self) -> ApiRoute {
        self.describe(|description| description.query = Some(Q::json_schema))
    }

    /// The JSON in the answer.
    fn answer<A: JsonSchema>(self) -> ApiRoute {
        self.describe(|description| description.answer = AnswerContent::Json(SchemaGenerator::subschema_for::<A>))
    }

    /// The type of an answer that is not JSON with a schema.
    fn sends(self, media_type: &'static str) -> ApiRoute {
        self.describe(|description| description.answer = AnswerContent::Other(media_type))
    }

    /// Changes what is blocked for whom.
    fn changes_blocking(self) -> ApiRoute {
        self.query::<ChangeOptions>().may_be_pending()
    }

    /// The status is 202 if other members have not confirmed an edit in time.
    fn may_be_pending(self) -> ApiRoute {
        self.describe(|description| description.may_be_pending = true)
    }
}
