//! The document of the API against the handlers: methods, parameters, bodies and statuses are those that it names.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Served;

const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];

/// An operation of the document, and a request for it.
pub(super) struct Documented {
    pub(super) method: &'static str,
    /// The path with its parameters in braces.
    pub(super) template: String,
    pub(super) path: String,
    /// The example, which may be empty.
    pub(super) body: String,
    description: Value,
}

impl Documented {
    pub(super) fn is_stream(&self) -> bool {
        self.description.pointer("/responses/200/content/text~1event-stream").is_some()
    }

    fn query(&self) -> BTreeSet<&str> {
        let parameters = self.description["parameters"].as_array().into_iter().flatten();
        parameters.filter(|it| it["in"] == "query").map(|it| it["name"].as_str().unwrap()).collect()
    }
}

/// The path with values in the place of its parameters.
fn filled(template: &str) -> String {
    let values = [
        ("{topic}", "orders"),
        ("{partition}", "1"),
        ("{offset}", "0"),
        ("{group}", "billing"),
        ("{name}", "__metadata"),
        ("{object}", "orders"),
        ("{user}", "alice"),
        ("{link}", "old"),
        ("{timeline}", "c1"),
        ("{id}", if template.contains("/keys/") { "k1" } else { "1" }),
    ];
    values.into_iter().fold(template.to_owned(), |path, (parameter, value)| path.replace(parameter, value))
}

/// Replaces every host and port in an example, because a node connects to them.
fn redirect(example: &mut Value, address: &str) {
    match example {
        Value::String(text) if text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok()) => {
            address.clone_into(text);
        }
        Value::Array(values) => values.iter_mut().for_each(|value| redirect(value, address)),
        Value::Object(fields) => fields.values_mut().for_each(|value| redirect(value, address)),
        _ => {}
    }
}

/// All operations of the document that a node serves.
pub(super) async fn documented(served: &Served) -> Vec<Documented> {
    let (document, mut all) = (served.see("/admin/v1/openapi.json").await, Vec::new());
    for (template, methods) in document["paths"].as_object().unwrap() {
        for method in METHODS {
            let Some(description) = methods.get(method.to_lowercase()).cloned() else { continue };
            let example = description.pointer("/requestBody/content/application~1json/example").cloned();
            let body = example.map_or_else(String::new, |mut example| {
                redirect(&mut example, &served.closed_address());
                example.to_string()
            });
            all.push(Documented {
                method,
                template: template.clone(),
                path: filled(template),
                body,
                description,
            });
        }
    }
    assert!(all.len() > 100, "the operations were not found");
    all
}

#[tokio::test]
async fn a_path_has_the_methods_that_are_documented_and_no_others() {
    let served = Served::start_with_orders("").await;
    let all = documented(&served).await;
    for path in all.iter().map(|it| it.path.as_str()).collect::<BTreeSet<_>>() {
        for method in METHODS {
            if !all.iter().any(|it| it.path == path && it.method == method) {
                let response = served.send(method, path, "").await;
                assert_eq!(response.status, 405, "{method} {path} is not documented: {}", response.body);
            }
        }
    }
}

#[tokio::test]
async fn every_documented_request_is_understood_and_returns_a_documented_status() {
    let served = Served::start_with_orders("").await;
    for operation in documented(&served).await.iter().filter(|it| !it.is_stream()) {
        let Documented { method, path, body, description, .. } = operation;
        let response = served.send(method, path, body).await;
        let context = format!("{method} {path}: {} {}", response.status, response.body);
        if response.status < 400 {
            assert!(description["responses"].get(response.status.to_string()).is_some(), "{context}");
        } else if path != "/admin/ready" {
            // The node lacks most objects of the examples, but it understands the requests.
            let misunderstood =
                ["invalid_request", "not_found", "method_not_allowed", "unauthorized", "internal"];
            assert!(!misunderstood.contains(&response.problem().code.as_str()), "{context}");
        }
    }
}

#[tokio::test]
async fn a_read_takes_the_documented_parameters_and_no_others() {
    let served = Served::start_with_orders("").await;
    for operation in documented(&served).await.iter().filter(|it| it.method == "GET") {
        let (path, parameters) = (&operation.path, operation.query());
        // Routes of groups have always ignored unknown parameters, and `chronikctl` sends `consistency` there.
        if parameters.is_empty() || path.starts_with("/admin/v1/groups/") {
            continue;
        }
        let response = served.get(&format!("{path}?nonsense=1")).await;
        assert_eq!(response.status, 400, "{path}: {}", response.body);
        let hint = response.problem().hint;
        let known: BTreeSet<_> = hint.strip_prefix("the parameters are ").expect(&hint).split(", ").collect();
        assert_eq!(parameters, known, "{path}");
    }
}

#[tokio::test]
async fn an_unknown_path_gets_the_nearest_route() {
    let served = Served::start("").await;
    let hint = served.request("GET", "/admin/stauts", &[], "").await.assert_problem(404, "not_found").hint;
    assert!(hint.starts_with("did you mean /admin/status? the routes are /admin/health, "), "{hint}");
    let response = served.request("GET", "/favicon.ico", &[], "").await;
    assert!(response.problem().hint.starts_with("the routes are "));
}

#[tokio::test]
async fn a_wrong_method_gets_the_right_ones() {
    let served = Served::start("").await;
    for (method, path, allowed) in [
        ("POST", "/admin/health", "get, head"),
        ("POST", "/admin/status", "get, head"),
        ("POST", "/admin/v1/operations/7", "get, head"),
        ("PUT", "/admin/v1/topics/orders", "get, head, patch, delete"),
        ("GET", "/admin/add-node", "post"),
        ("GET", "/admin/remove-node", "post"),
        ("GET", "/admin/rebalance", "post"),
        ("GET", "/admin/v1/operations/7/cancel", "post"),
    ] {
        let response = served.send(method, path, "").await;
        let hint = response.assert_problem(405, "method_not_allowed").hint;
        assert_eq!(response.header("allow"), Some(allowed), "{path}");
        assert!(allowed != "post" || hint == "use POST", "{path}: {hint}");
    }
    let response = served.request("HEAD", "/admin/health", &[], "").await;
    assert_eq!((response.status, response.body.as_str()), (200, ""));
}
