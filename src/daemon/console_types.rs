//! Generates the API's TypeScript types from the OpenAPI document, to type-check the console's scripts.

use std::fmt::Write;
use std::path::Path;

use grapevine_control::admin::document::document;
use serde_json::Value;

use crate::features::routes;

/// The types of the console's events, built from the document's types, and of element children.
const EVENTS: &str = "\
export type PageState = {
  node: string, cluster: string, at_ms: number, overview: Overview, members: MemberView[], zones: ZoneView[], zone_count: number,
  own_zone_count: number, drained: string[], pauses: PauseReport[], member_events: MemberEvent[], held: HeldOn[], changes: ZoneChange[],
};
export type Child = Node | string | number | null | undefined | false | readonly Child[];
";

/// Converts a schema to a TypeScript type.
fn type_of(schema: &Value) -> String {
    let parts = |key: &str| schema[key].as_array().cloned();
    if let Some(name) = schema["$ref"].as_str() {
        return name.rsplit('/').next().unwrap_or_default().to_owned();
    }
    if let Some(all) = parts("anyOf").or_else(|| parts("oneOf")) {
        return all.iter().map(type_of).collect::<Vec<_>>().join(" | ");
    }
    if let Some(values) = parts("enum") {
        return values.iter().map(Value::to_string).collect::<Vec<_>>().join(" | ");
    }
    if !schema["const"].is_null() {
        return schema["const"].to_string();
    }
    let kinds = match &schema["type"] {
        Value::String(kind) => vec![kind.clone()],
        Value::Array(kinds) => kinds.iter().filter_map(|kind| kind.as_str().map(str::to_owned)).collect(),
        _ => vec!["unknown".to_owned()],
    };
    let named = |kind: String| match &kind[..] {
        "integer" => "number".to_owned(),
        "array" => format!("({})[]", type_of(&schema["items"])),
        "object" => object(schema),
        _ => kind,
    };
    kinds.into_iter().map(named).collect::<Vec<_>>().join(" | ")
}

fn object(schema: &Value) -> String {
    let Some(fields) = schema["properties"].as_object() else {
        return format!("Record<string, {}>", type_of(&schema["additionalProperties"]));
    };
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let field = |(name, schema): (&String, &Value)| {
        let mark = if required.contains(&Value::String(name.clone())) { "" } else { "?" };
        format!("{name}{mark}: {}", type_of(schema))
    };
    format!("{{ {} }}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
}

#[test]
fn the_scripts_are_checked_against_the_types_of_the_api() {
    let document = document(&routes());
    let mut text = "// Made from the OpenAPI document by `console_types.rs`.\n".to_owned();
    for (name, schema) in document["components"]["schemas"].as_object().expect("the document has types") {
        let _ = writeln!(text, "export type {name} = {};", type_of(schema));
    }
    text.push_str(EVENTS);
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../features/console/frame/types.d.ts");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &text).expect("the file can be written");
    }
    let known = std::fs::read_to_string(&path).expect("the file is there");
    assert!(known == text, "the API has changed: `UPDATE_GOLDEN=1 scripts/check` writes {}", path.display());
}
