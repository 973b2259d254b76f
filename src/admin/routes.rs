//! The list of all requests, each with its handler and the permission that it needs. The OpenAPI document is made from it.

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{self, MethodFilter, MethodRouter};
use schemars::{JsonSchema, SchemaGenerator};

use super::api_request::ApiRequest;
use super::document::{self, AnswerContent, Description};
use super::needs::Needs::{
    self, Admin, AnyEditor, Editor, Nobody, PolicyEditor, PolicyReader, QueryReader, Reader, RecordEditor,
};
use super::requests::*;
use super::state::HandlerState;
use crate::features::blocking::ChangeOptions;
use crate::features::{
    access, backup, blocking, console, devices, dnssec, encryption, explain, history, powerdns, querylog, resolver,
    secondary, service_address, settings, status, users, zones,
};

/// One request.
pub(crate) struct ApiRoute {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    pub(crate) needs: Needs,
    pub(crate) handler: MethodRouter<Arc<HandlerState>>,
    /// For the document. The page and the API of PowerDNS are not in it.
    pub(crate) description: Option<Description>,
}

/// All requests.
pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![
        get("/", Nobody, console::page::page),
        get("/console/{file}", Nobody, console::page::file),
        on(STATUS, Reader, status::handlers::status).query::<status::handlers::StatusQuery>(),
        on(MEMBERS, Reader, status::handlers::members),
        on(MEMBER_EVENTS, Reader, status::handlers::member_events).query::<status::handlers::MemberEventsQuery>(),
        on(FORGET_MEMBER, Admin, status::handlers::forget),
        on(NEW_CLUSTER, Admin, status::handlers::new_cluster),
        on(ASK, Reader, explain::ask::ask).query::<explain::ask::AskQuery>(),
        on(EXPLAIN, Reader, explain::steps::explain).query::<explain::ask::AskQuery>(),
        on(ZONES, Reader, zones::handlers::zones),
        on(ZONE, Reader, zones::handlers::zone),
        on(ZONE_PAGE, Reader, console::find::zones).query::<console::find::ZonesQuery>(),
        on(FIND, Reader, console::find::find).query::<console::find::FindQuery>(),
        on(RECORDS, Reader, zones::record_pages::records).query::<zones::record_pages::RecordsQuery>(),
        on(WAIT, Reader, zones::wait::wait).query::<zones::wait::WaitQuery>(),
        on(EDIT_RECORDS, RecordEditor, zones::records::edit).takes_up_to(zones::records::MAX_BODY).may_be_pending(),
        on(DECLARE_ZONE, RecordEditor, zones::declare::declare).takes_up_to(zones::declare::MAX_BODY).may_be_pending(),
        on(DELETE_ZONE, Editor, zones::handlers::delete),
        on(RESTORE_ZONE, Editor, history::undo::routes::restore),
        on(ADOPT_ZONE, Admin, zones::adopt::adopt),
        on(APPROVE_FILE, Editor, zones::decide::approve).query::<zones::decide::DecideQuery>(),
        on(REJECT_FILE, Editor, zones::decide::reject).query::<zones::decide::DecideQuery>(),
        on(ZONE_LOG, Reader, history::log::log).query::<history::log::LogQuery>(),
        on(DIFF, Reader, history::log::diff).query::<history::log::DiffQuery>(),
        on(SHOW, Reader, history::log::show).query::<history::log::ShowQuery>(),
        on(BLAME, Reader, history::log::blame).query::<history::log::BlameQuery>(),
        on(ROLL_BACK, RecordEditor, history::log::rollback).query::<history::log::RollbackQuery>(),
        on(UNDO, RecordEditor, history::undo::zone_edit::undo).query::<history::undo::zone_edit::UndoQuery>(),
        on(DROP_INCARNATION, Editor, history::conflicts::drop_incarnation).query::<history::conflicts::DropQuery>(),
        on(MIRROR, Admin, secondary::handlers::mirror),
        on(KEEP_CATALOG, Admin, secondary::handlers::catalog),
        on(MIRRORS, Reader, secondary::handlers::mirrors),
        on(SIGN, Admin, dnssec::handlers::sign),
        on(ROLL_KEY, Admin, dnssec::handlers::roll),
        on(UNSIGN, Admin, dnssec::handlers::unsign),
        on(SIGNED_ZONES, Reader, dnssec::handlers::list),
        on(CONFLICTS, Reader, history::conflicts::conflicts),
        on(TABLE_ROWS, PolicyReader, history::tables::rows),
        on(CHANGES, Reader, status::events::changes).query::<status::events::ChangesQuery>(),
        on(CHANGE_TOGETHER, AnyEditor, history::change_set::change)
            .takes_up_to(zones::declare::MAX_BODY)
            .may_be_pending(),
        on(UNDO_CHANGE, AnyEditor, history::undo::routes::undo),
        on(UNDO_SET, AnyEditor, history::undo::routes::undo_set).query::<history::undo::routes::UndoOptions>(),
        on(UNDO_DECISION, Admin, history::undo::routes::undo_decision),
        on(RESOLVER, PolicyReader, resolver::handlers::report),
        on(CACHED, PolicyReader, resolver::handlers::cached),
        on(FLUSH, Admin, resolver::handlers::flush),
        on(BLOCKING, PolicyReader, blocking::report::blocking),
        on(POLICY_NAMES, Reader, blocking::report::names),
        on(BLOCK, Editor, blocking::change::block).changes_blocking(),
        on(ALLOW, Editor, blocking::change::allow).changes_blocking(),
        on(UNBLOCK, Editor, blocking::change::unblock).changes_blocking(),
        on(PAUSE, PolicyEditor, blocking::change::pause).changes_blocking(),
        on(SET_GROUP, PolicyEditor, blocking::change::set_group).changes_blocking(),
        on(REMOVE_GROUP, PolicyEditor, blocking::change::remove_group).changes_blocking(),
        on(DEVICES, QueryReader, devices::handlers::devices),
        on(QUERIES, QueryReader, querylog::handlers::queries).query::<querylog::handlers::QueriesQuery>(),
        on(FIGURES, QueryReader, querylog::handlers::figures).query::<querylog::handlers::FiguresQuery>(),
        on(NAME_DEVICE, PolicyEditor, devices::handlers::name).changes_blocking(),
        on(FORGET_DEVICE, PolicyEditor, devices::handlers::forget).changes_blocking(),
        on(SET_LIST, PolicyEditor, blocking::change::set_list).changes_blocking(),
        on(REFRESH_LISTS, PolicyEditor, blocking::change::refresh_lists).changes_blocking(),
        on(SET_LIST_GROUPS, PolicyEditor, blocking::change::set_list_groups).changes_blocking(),
        on(REMOVE_LIST, PolicyEditor, blocking::change::remove_list).changes_blocking(),
        on(LIST_STATES, PolicyReader, blocking::list_states::lists),
        on(LIST_URL, Admin, blocking::list_states::url),
        on(SERVICE_ADDRESSES, Reader, service_address::handlers::service),
        on(DRAIN, Admin, service_address::handlers::drain),
        on(DRAIN_MEMBER, Admin, service_address::handlers::drain_member),
        on(DRAIN_WITH, Admin, service_address::handlers::drain_with),
        on(DRAIN_MEMBER_WITH, Admin, service_address::handlers::drain_member_with),
        on(SETTINGS, PolicyReader, settings::report::settings),
        on(SETTINGS_LOG, PolicyReader, settings::report::log),
        on(CHANGE_SETTING, Admin, settings::change::change),
        on(UNDO_SETTING, Admin, settings::change::undo),
        on(TSIG_KEYS, Admin, access::handlers::keys),
        on(ADD_TSIG_KEYS, Admin, access::handlers::add_keys),
        on(REMOVE_TSIG_KEY, Admin, access::handlers::remove_key),
        on(RULES, Admin, access::handlers::rules),
        on(ADD_RULE, Admin, access::handlers::add_rule),
        on(REMOVE_RULE, Admin, access::handlers::remove_rule),
        on(TOKENS, Admin, users::token::list),
        on(ADD_TOKEN, Admin, users::token::add),
        on(REMOVE_TOKEN, Admin, users::token::remove),
        on(USERS, Admin, users::handlers::list),
        on(ADD_USER, Admin, users::handlers::add),
        on(CHANGE_USER, Admin, users::handlers::change),
        on(REMOVE_USER, Admin, users::handlers::remove),
        on(SESSION, Nobody, users::session::session),
        on(LOG_IN, Nobody, users::session::log_in),
        on(LOG_OUT, Nobody, users::session::log_out),
        on(CHANGE_PASSWORD, Nobody, users::session::change_password),
        on(CERTIFICATE, Nobody, crate::features::users::authority),
        on(CREDENTIALS, Admin, access::credentials::credentials),
        on(REFUSED, Admin, access::credentials::refused),
        on(INVITE, Admin, encryption::rotation::invite),
        on(ROTATE_KEY, Admin, encryption::rotation::rotate),
        get("/v1/backup", Admin, backup::handlers::backup)
            .about("The content of the store, for `grapevine restore`")
            .sends("application/octet-stream"),
        get("/v1/events", Reader, status::events::events)
            .about("The state of the cluster as server-sent events")
            .sends("text/event-stream"),
        get("/v1/openapi.json", Nobody, document::openapi)
            .about("This document")
            .answer::<serde_json::Map<String, serde_json::Value>>(),
        get("/metrics", Reader, status::handlers::metrics)
            .about("Counters and gauges for Prometheus")
            .sends("text/plain"),
        get("/livez", Nobody, status::handlers::live).about("Whether the process answers").sends("text/plain"),
        get("/readyz", Nobody, status::handlers::ready)
            .about("Whether the node should get queries")
            .sends("text/plain"),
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
