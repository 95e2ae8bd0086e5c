//! The `OpenAPI` document, made from the declarations of the routes and the schemas of the types.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Access, Declaration, Delta, HttpMethod, Past};
use chronik_admin_types::{API_KEY_HEADER, PROBLEM_JSON, Problem};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;
use utoipa::openapi::schema::Schema;
use utoipa::openapi::{Ref, RefOr};

use crate::route::Route;

/// A type that requests or responses contain.
#[derive(Clone, Copy)]
pub(crate) struct SchemaType {
    /// Its name among the schemas.
    name: fn() -> String,
    /// Adds its schema and those that it refers to.
    collect: fn(&mut Vec<(String, RefOr<Schema>)>),
}

impl SchemaType {
    pub(crate) fn of<T: ToSchema>() -> Self {
        Self { name: || T::name().into_owned(), collect: collect::<T> }
    }

    fn reference(self) -> Ref {
        Ref::from_schema_name((self.name)())
    }
}

fn collect<T: ToSchema>(schemas: &mut Vec<(String, RefOr<Schema>)>) {
    schemas.push((T::name().into_owned(), T::schema()));
    T::schemas(schemas);
}

/// The content of a successful response.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    /// JSON.
    Json(SchemaType),
    /// Server-sent events whose data are JSON.
    Events(SchemaType),
    /// Text of this media type.
    Text(&'static str),
}

/// The whole document.
pub(crate) fn document(routes: &[Route]) -> Value {
    let mut paths = Map::new();
    for route in routes {
        let path = paths.entry(route.declaration.path).or_insert_with(|| json!({}));
        path[route.declaration.method.name()] = operation(route);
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
        if let Some(request) = route.request {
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
    found.into_iter().map(|(name, schema)| (name, json!(schema))).collect()
}

fn operation(route: &Route) -> Value {
    let mut operation = json!({
        "tags": [route.declaration.tag],
        "summary": route.declaration.summary,
        "parameters": parameters(&route.declaration),
        "responses": responses(route),
    });
    if route.declaration.access != Access::Open {
        operation["security"] = json!([{ "key": [] }]);
        operation["x-role"] = json!(route.declaration.access.role());
    }
    if let Some(right) = route.declaration.access.right() {
        operation["x-right"] = json!(right);
    }
    if let Some((schema, example)) = route.request.zip(route.declaration.example) {
        let example: Value = serde_json::from_str(example).unwrap_or_default();
        operation["requestBody"] = json!({ "content": { "application/json": { "schema": schema.reference(), "example": example } } });
    }
    operation
}

fn parameters(declaration: &Declaration) -> Vec<Value> {
    let parameter = |place: &str, name: &str, description: &str| {
        json!({
            "name": name,
            "in": place,
            "required": place == "path",
            "description": description,
            "schema": { "type": "string" },
        })
    };
    let parts = declaration.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let in_path = parts.map(|name| parameter("path", name, "identifies the resource"));
    let in_query = declaration.query.iter().map(|(name, meaning)| parameter("query", name, meaning));
    let in_head = declaration.headers.iter().map(|(name, meaning)| parameter("header", name, meaning));
    let repeated =
        (declaration.method != HttpMethod::Get && declaration.access != Access::ReadRecords).then(|| {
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
    for status in route.declaration.statuses {
        responses[status.to_string()] = json!({ "description": "the response", "content": content });
    }
    if !route.declaration.has_plan {
        responses["204"] = json!({ "description": "the dry run found no problem" });
    }
    responses
}
