//! An HTTP route: its handler, the permission that it needs, and its description for the OpenAPI document.

use axum::extract::DefaultBodyLimit;
use axum::handler::Handler;
use axum::http::Method;
use axum::middleware::map_response;
use axum::routing::{self, MethodFilter, MethodRouter};
use schemars::{JsonSchema, SchemaGenerator};

use crate::api::api_request::{ApiRequest, SchemaOf};
use crate::api::{Needs, without_code};
use crate::cluster::Registry;

/// One request.
pub struct ApiRoute {
    /// The HTTP method.
    pub method: Method,
    /// The path, with its parameters in braces.
    pub path: &'static str,
    pub(crate) needs: Needs,
    pub(crate) handler: MethodRouter<Registry>,
    /// For the document. The web console and the API of PowerDNS are not in it.
    pub(crate) description: Option<Description>,
}

/// Lists all routes of the node.
#[derive(Clone, Copy)]
pub struct RouteTable(pub fn() -> Vec<ApiRoute>);

impl RouteTable {
    pub(crate) fn routes(self) -> Vec<ApiRoute> {
        (self.0)()
    }
}

fn route<T: 'static>(method: Method, path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    let filter = MethodFilter::try_from(method.clone()).expect("a usual method");
    ApiRoute { method, path, needs, handler: routing::on(filter, handler), description: None }
}

/// A declared request.
pub fn on<B, A, T: 'static>(request: ApiRequest<B, A>, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(request.method, request.path, needs, handler).about(request.summary).describe(|description| {
        description.body = request.body;
        description.answer = AnswerContent::Json(request.answer);
    })
}

/// A route for GET requests.
pub fn get<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(Method::GET, path, needs, handler)
}

/// A route for POST requests.
pub fn post<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(Method::POST, path, needs, handler)
}

/// A route for PUT requests.
pub fn put<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(Method::PUT, path, needs, handler)
}

/// A route for PATCH requests.
pub fn patch<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(Method::PATCH, path, needs, handler)
}

/// A route for DELETE requests.
pub fn delete<T: 'static>(path: &'static str, needs: Needs, handler: impl Handler<T, Registry>) -> ApiRoute {
    route(Method::DELETE, path, needs, handler)
}

impl ApiRoute {
    /// Describes what the request does.
    pub fn about(mut self, summary: &'static str) -> ApiRoute {
        let answer = AnswerContent::Other("text/plain");
        self.description = Some(Description { summary, query: None, body: None, answer, may_be_pending: false });
        self
    }

    /// Omits the code and the subject from its errors, for an API that another product defines.
    pub fn with_plain_errors(mut self) -> ApiRoute {
        self.handler = self.handler.layer(map_response(without_code));
        self
    }

    fn describe(mut self, change: impl FnMut(&mut Description)) -> ApiRoute {
        self.description.iter_mut().for_each(change);
        self
    }

    /// The largest body in bytes, if it is not the usual one.
    pub fn takes_up_to(mut self, bytes: usize) -> ApiRoute {
        self.handler = self.handler.layer(DefaultBodyLimit::max(bytes));
        self
    }

    /// The parameters after the question mark.
    pub fn query<Q: JsonSchema>(self) -> ApiRoute {
        self.describe(|description| description.query = Some(Q::json_schema))
    }

    /// The JSON in the answer.
    pub(crate) fn answer<A: JsonSchema>(self) -> ApiRoute {
        self.describe(|description| description.answer = AnswerContent::Json(SchemaGenerator::subschema_for::<A>))
    }

    /// The type of an answer that is not JSON with a schema.
    pub fn sends(self, media_type: &'static str) -> ApiRoute {
        self.describe(|description| description.answer = AnswerContent::Other(media_type))
    }

    /// The status is 202 if other members have not confirmed an edit in time.
    pub fn may_be_pending(self) -> ApiRoute {
        self.describe(|description| description.may_be_pending = true)
    }
}

/// The part of the document about one request.
pub(crate) struct Description {
    pub(crate) summary: &'static str,
    pub(crate) query: Option<SchemaOf>,
    pub(crate) body: Option<SchemaOf>,
    pub(crate) answer: AnswerContent,
    pub(crate) may_be_pending: bool,
}

/// The content of an answer.
pub(crate) enum AnswerContent {
    Json(SchemaOf),
    Other(&'static str),
}
