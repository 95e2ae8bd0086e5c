//! The `OpenAPI` document, made from the declarations of the routes and the schemas of the types.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Access, Delta, Past};
use chronik_admin_types::{API_KEY_HEADER, PROBLEM_JSON, Problem};
use serde_json::{Map, Value, json};

use crate::route::{Content, Route, SchemaType};

/// The whole document.
pub(crate) fn document(routes: &[Route]) -> Value {
    let mut paths = Map::new();
    for route in routes {
        let path = paths.entry(route.path).or_insert_with(|| json!({}));
        path[route.method] = operation(route);
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Chronik admin API",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Any node serves requests for the whole cluster. Fields are only ever added. Integers may \
                            exceed 2^53; until version 2.3 those were strings. Errors are problem details (RFC 9457) \
                            with a code and a hint. The response to a change that can remove records or offsets, and to its \
                            dry run, has the header X-Chronik-Destructive.",
        },
        "paths": paths,
        "components": {
            "schemas": schemas(routes),
            "securitySchemes": { "key": { "type": "apiKey", "in": "header", "name": API_KEY_HEADER } },
        },
    })
}

fn schemas(routes: &[Route]) -> BTreeMap<String, Value> {
    let mut found = Vec::new();
    for route in routes {
        if let Some((request, _)) = route.request {
            (request.collect)(&mut found);
        }
        if let Content::Json(schema) | Content::Events(schema) = route.response {
            (schema.collect)(&mut found);
        }
    }
    // These schemas are only mentioned in summaries.
    (SchemaType::of::<Delta>().collect)(&mut found);
    (SchemaType::of::<Past>().collect)(&mut found);
    (SchemaType::of::<Problem>().collect)(&mut found);
    let mut schemas: BTreeMap<_, _> = found.into_iter().map(|(name, schema)| (name, json!(schema))).collect();
    for (request, _) in routes.iter().filter(|route| route.reads_dry_run).filter_map(|route| route.request) {
        schemas.entry((request.name)()).or_default()["properties"]["dry_run"] =
            json!({ "type": "boolean", "description": "Validate the request without applying it." });
    }
    schemas
}

fn operation(route: &Route) -> Value {
    let mut operation = json!({
        "tags": [route.tag],
        "summary": route.summary,
        "parameters": parameters(route),
        "responses": responses(route),
    });
    if route.access != Access::Open {
        operation["security"] = json!([{ "key": [] }]);
        operation["x-role"] = json!(route.access.admitted_role());
    }
    if let Some(right) = route.access.right() {
        operation["x-right"] = json!(right);
    }
    if let Some((schema, example)) = route.request {
        let example: Value = serde_json::from_str(example).unwrap_or_default();
        operation["requestBody"] = json!({ "content": { "application/json": { "schema": schema.reference(), "example": example } } });
    }
    operation
}

fn parameters(route: &Route) -> Vec<Value> {
    let parameter = |place: &str, name: &str, description: &str| {
        json!({
            "name": name,
            "in": place,
            "required": place == "path",
            "description": description,
            "schema": { "type": "string" },
        })
    };
    let parts = route.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let in_path = parts.map(|name| parameter("path", name, "identifies the resource"));
    let in_query = route.query.iter().map(|(name, meaning)| parameter("query", name, meaning));
    let in_head = route.headers.iter().map(|(name, meaning)| parameter("header", name, meaning));
    let repeated = (route.method != "get" && route.access != Access::ReadRecords).then(|| {
        parameter("header", "Idempotency-Key", "a retry with the same key returns the first response")
    });
    in_path.chain(in_query).chain(in_head).chain(repeated).collect()
}

fn responses(route: &Route) -> Value {
    let content = match route.response {
        Content::Json(schema) => json!({ "application/json": { "schema": schema.reference() } }),
        Content::Events(schema) => {
            let description = format!("server-sent events whose data are JSON, such as {}", (schema.name)());
            json!({ "text/event-stream": { "schema": { "type": "string", "description": description } } })
        }
        Content::Text(media) => json!({ media: { "schema": { "type": "string" } } }),
    };
    let mut responses = json!({
        "default": {
            "description": "problem details",
            "content": { PROBLEM_JSON: { "schema": SchemaType::of::<Problem>().reference() } },
        },
    });
    for status in route.statuses {
        responses[status.to_string()] = json!({ "description": "the response", "content": content });
    }
    if route.reads_dry_run {
        responses["204"] = json!({ "description": "the dry run found no problem" });
    }
    responses
}
