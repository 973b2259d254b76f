//! The declaration of an API request, and a call of one.

use std::fmt::Display;
use std::marker::PhantomData;
use std::time::Duration;

use hyper::Method;
use hyper::body::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;

/// The timeout of a request. It is longer than the daemon's own limit for a command.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(40);

/// The characters that are escaped in a part of a path or a query.
const PART: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');

/// Generates the schema of a type, and collects those of the types in it.
pub(crate) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// One request: `B` is its body and `A` its response, both as JSON.
#[derive(Debug)]
pub struct ApiRequest<B, A> {
    pub(crate) method: Method,
    /// Each segment in braces is a path parameter.
    pub(crate) path: &'static str,
    pub(crate) summary: &'static str,
    /// `None` if it has no body.
    pub(crate) body: Option<SchemaOf>,
    pub(crate) answer: SchemaOf,
    longer: Duration,
    types: PhantomData<fn(B) -> A>,
}

/// A request that changes nothing.
pub const fn get<A: JsonSchema>(path: &'static str, summary: &'static str) -> ApiRequest<(), A> {
    request(Method::GET, path, summary, None)
}

/// A change without a body.
pub const fn post<A: JsonSchema>(path: &'static str, summary: &'static str) -> ApiRequest<(), A> {
    request(Method::POST, path, summary, None)
}

/// A change with a body.
pub const fn post_body<B: JsonSchema, A: JsonSchema>(path: &'static str, summary: &'static str) -> ApiRequest<B, A> {
    request(Method::POST, path, summary, Some(SchemaGenerator::subschema_for::<B>))
}

const fn request<B, A: JsonSchema>(
    method: Method,
    path: &'static str,
    summary: &'static str,
    body: Option<SchemaOf>,
) -> ApiRequest<B, A> {
    let answer = SchemaGenerator::subschema_for::<A>;
    ApiRequest { method, path, summary, body, answer, longer: Duration::ZERO, types: PhantomData }
}

impl<B, A> ApiRequest<B, A> {
    /// Extends the timeout by this many seconds.
    pub const fn longer_by(mut self, seconds: u64) -> ApiRequest<B, A> {
        self.longer = Duration::from_secs(seconds);
        self
    }

    fn with_bytes(self, body: Bytes) -> ApiCall<A> {
        ApiCall {
            method: self.method,
            path: self.path.to_owned(),
            body,
            limit: TIMEOUT + self.longer,
            answer: PhantomData,
        }
    }
}

impl<A> ApiRequest<(), A> {
    /// Calls it.
    pub fn call(self) -> ApiCall<A> {
        self.with_bytes(Bytes::new())
    }

    /// Calls it for this name.
    pub fn of(self, name: impl Display) -> ApiCall<A> {
        self.call().of(name)
    }
}

impl<A> From<ApiRequest<(), A>> for ApiCall<A> {
    fn from(request: ApiRequest<(), A>) -> ApiCall<A> {
        request.call()
    }
}

impl<B: Serialize, A> ApiRequest<B, A> {
    /// Calls it with this body.
    pub fn with(self, body: &B) -> ApiCall<A> {
        self.with_bytes(serde_json::to_vec(body).expect("the keys of its maps are texts").into())
    }
}

/// A request that is ready to be sent, with its path, parameters and body.
#[derive(Debug)]
pub struct ApiCall<A> {
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) body: Bytes,
    /// How long to wait for the response.
    pub(crate) limit: Duration,
    answer: PhantomData<fn() -> A>,
}

impl<A> ApiCall<A> {
    /// Puts the next name into the path, such as that of a zone. Names can contain any byte (RFC 2317 uses slashes).
    pub fn of(mut self, name: impl Display) -> ApiCall<A> {
        if let Some((before, rest)) = self.path.split_once('{')
            && let Some((_, after)) = rest.split_once('}')
        {
            self.path = format!("{before}{}{after}", escaped(&name.to_string()));
        }
        self
    }

    /// Adds a parameter.
    pub fn query(mut self, key: &str, value: impl Display) -> ApiCall<A> {
        let separator = if self.path.contains('?') { '&' } else { '?' };
        self.path.push_str(&format!("{separator}{key}={}", escaped(&value.to_string())));
        self
    }

    /// Adds a parameter if it has a value.
    pub fn maybe(self, key: &str, value: Option<impl Display>) -> ApiCall<A> {
        match value {
            Some(value) => self.query(key, value),
            None => self,
        }
    }

    /// Adds a parameter if it is set.
    pub fn flag(self, key: &str, is_set: bool) -> ApiCall<A> {
        self.maybe(key, is_set.then_some(true))
    }

    /// Extends the timeout by the time that the node waits for others.
    pub fn longer_by(mut self, time: Duration) -> ApiCall<A> {
        self.limit += time;
        self
    }
}

/// Escapes text for a path or a query.
fn escaped(text: &str) -> String {
    utf8_percent_encode(text, PART).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONE: ApiRequest<(), ()> = get("/v1/zones/{origin}", "One zone");
    const WAIT: ApiRequest<(), ()> = get("/v1/zones/{origin}/wait", "Wait for a zone");

    #[test]
    fn any_name_makes_a_path() {
        let path = |text: &str| ZONE.of(text).path;
        assert_eq!(path("example.org."), "/v1/zones/example.org.");
        assert_eq!(path("0/25.2.0.192.in-addr.arpa."), "/v1/zones/0%2F25.2.0.192.in-addr.arpa.");
        assert_eq!(path("{origin}?a&b#"), "/v1/zones/%7Borigin%7D%3Fa%26b%23");
        assert_eq!(path("."), "/v1/zones/.");
    }

    #[test]
    fn only_parameters_with_a_value_are_sent() {
        let call = WAIT.of("example.org.").maybe("live", Some(3)).maybe("serial", None::<u32>).flag("converged", false);
        assert_eq!(call.path, "/v1/zones/example.org./wait?live=3");
        let call = call.flag("converged", true).query("timeout", "1 s");
        assert_eq!(call.path, "/v1/zones/example.org./wait?live=3&converged=true&timeout=1%20s");
    }
}
