//! The OpenAPI document, generated from the list of requests.

use std::sync::OnceLock;

use axum::extract::State;
use axum::http::header;
use axum::response::IntoResponse;
use grapevine_dns::text::capitalised;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use super::routes::{AnswerContent, ApiRoute, Description, RouteTable, get};
use crate::api::{ErrorBody, Needs};
use crate::cluster::Registry;

/// The route of the document.
pub fn openapi_route() -> ApiRoute {
    get("/v1/openapi.json", Needs::Nobody, openapi).about("This document").answer::<Map<String, Value>>()
}

/// The document (OpenAPI 3.1).
async fn openapi(State(registry): State<Registry>) -> impl IntoResponse {
    static TEXT: OnceLock<String> = OnceLock::new();
    let text = TEXT.get_or_init(|| document(&registry.get::<RouteTable>().routes()).to_string());
    ([(header::CONTENT_TYPE, "application/json")], text.as_str())
}

/// The OpenAPI document of these routes.
pub fn document(routes: &[ApiRoute]) -> Value {
    let settings = || {
        SchemaSettings::draft2020_12().with(|settings| {
            settings.definitions_path = "/components/schemas".into();
            settings.meta_schema = None;
        })
    };
    // A field can be left out of a request and be in each answer.
    let mut taken = settings().for_deserialize().into_generator();
    let mut answered = settings().for_serialize().into_generator();
    let error = answered.subschema_for::<ErrorBody>();
    let mut paths: Map<String, Value> = Map::new();
    for route in routes {
        let Some(description) = &route.description else { continue };
        let operation = operation(route, description, &mut taken, &mut answered);
        let methods = paths.entry(route.path).or_insert_with(|| json!({}));
        methods[route.method.as_str().to_lowercase()] = operation;
    }
    let mut schemas = taken.take_definitions(true);
    schemas.extend(answered.take_definitions(true));
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Grapevine",
            "version": "1",
            "summary": "The API of a node",
            "description": "Every node has the same API, and takes every edit. Fields may be added to answers. The API of PowerDNS \
                is below /api/v1."
        },
        "security": [{ "token": [] }],
        "paths": paths,
        "components": {
            "securitySchemes": {
                "token": {
                    "type": "http",
                    "scheme": "bearer",
                    "description": "`grapevine token add` makes one. Clients without one can read only if `http.anonymous` is true."
                }
            },
            "responses": {
                "Refusal": {
                    "description": "The request was refused.",
                    "content": { "application/json": { "schema": error } }
                }
            },
            "schemas": schemas
        }
    })
}

fn operation(
    route: &ApiRoute,
    description: &Description,
    taken: &mut SchemaGenerator,
    answered: &mut SchemaGenerator,
) -> Value {
    let mut parameters = path_parameters(route.path);
    parameters.extend(description.query.iter().flat_map(|query| query_parameters(query(taken).to_value())));
    let content = match description.answer {
        AnswerContent::Json(schema) => json!({ "application/json": { "schema": schema(answered) } }),
        AnswerContent::Other(media_type) => json!({ media_type: {} }),
    };
    let mut responses = json!({
        "200": { "description": "The answer.", "content": content },
        "default": { "$ref": "#/components/responses/Refusal" }
    });
    if description.may_be_pending {
        let late = "The edit is stored on this node, and some members have not confirmed it in time.";
        responses["202"] = json!({ "description": late, "content": content });
    }
    let id: String = route.path.trim_start_matches("/v1").split(['/', '{', '}', '.', '_']).map(capitalised).collect();
    let mut operation = json!({
        "summary": description.summary,
        "operationId": route.method.as_str().to_lowercase() + &id,
        "parameters": parameters,
        "responses": responses
    });
    if let Some(body) = description.body {
        let schema = body(taken);
        let forms = schema.get("anyOf").and_then(Value::as_array);
        let is_optional = forms.is_some_and(|forms| forms.iter().any(|form| form["type"] == "null"));
        operation["requestBody"] =
            json!({ "required": !is_optional, "content": { "application/json": { "schema": schema } } });
    }
    match route.needs {
        Needs::Nobody => operation["security"] = json!([]),
        Needs::Monitor => operation["security"] = json!([{}, { "token": [] }]),
        _ => {}
    }
    operation
}

fn path_parameters(path: &str) -> Vec<Value> {
    let names = path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let parameter = |name: &str| {
        let description = match name {
            "origin" => "The zone, such as corp.example.",
            _ if path.contains("/members/") => "The name of the member.",
            _ => "The name.",
        };
        json!({ "name": name, "in": "path", "required": true, "description": description, "schema": { "type": "string" } })
    };
    names.map(parameter).collect()
}

/// The parameters for the fields of a type.
fn query_parameters(schema: Value) -> Vec<Value> {
    let required: Vec<&Value> = schema["required"].as_array().into_iter().flatten().collect();
    let fields = schema["properties"].as_object().into_iter().flatten();
    let parameter = |(name, field): (&String, &Value)| {
        // A field that refers to another schema, such as a domain name, has no type of its own.
        let kind = field["type"].as_str().or(field["type"][0].as_str()).unwrap_or("string");
        let (is_required, description) = (required.contains(&&json!(name)), &field["description"]);
        json!({ "name": name, "in": "query", "required": is_required, "description": description, "schema": { "type": kind } })
    };
    fields.map(parameter).collect()
}
