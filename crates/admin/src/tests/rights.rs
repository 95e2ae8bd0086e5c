//! The right that each route needs, and the resources that it declares.

use chronik_admin_types::v1::{Access, CreatedKey, Resource, Scope};

use std::collections::BTreeMap;

use super::documented::filled;
use super::served;
use crate::openapi::document;
use crate::route::{Content, Route};
use crate::router::routes;

/// The role or right of each method and path. A change of a line changes what existing keys may do.
const RIGHTS: &str = include_str!("rights.txt");

fn pinned_rights() -> BTreeMap<(String, &'static str), String> {
    let lines = RIGHTS.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    lines.map(|words| ((words[1].to_lowercase(), words[2]), words[0].to_owned())).collect()
}

fn declared_right(route: &Route) -> String {
    match route.access.right() {
        Some(right) => right.to_string(),
        None if route.access == Access::Open => "none".into(),
        None => route.access.role().to_string(),
    }
}

#[test]
fn every_route_declares_its_pinned_right() {
    let mut pinned = pinned_rights();
    for route in routes() {
        let right = pinned.remove(&(route.method.to_owned(), route.path));
        assert_eq!(Some(declared_right(&route)), right, "{} {} in rights.txt", route.method, route.path);
    }
    assert!(pinned.is_empty(), "these routes are gone: {pinned:?}");
}

#[tokio::test]
async fn a_key_is_denied_exactly_the_routes_whose_right_it_lacks() {
    let served = served().await;
    let keys: [(&str, &[&str], &[&str]); 5] = [
        ("read", &[], &["operator", "admin", "records:read", "records:write"]),
        ("read", &["records:read"], &["operator", "admin", "records:write"]),
        ("read", &["records:write"], &["operator", "admin", "records:read"]),
        ("operator", &[], &["admin", "records:read", "records:write"]),
        ("admin", &[], &[]),
    ];
    for (role, allow, lacks) in keys {
        let request = serde_json::json!({ "name": "n", "role": role, "allow": allow }).to_string();
        let key = served.post("/admin/v1/keys", &request).await.json::<CreatedKey>().secret;
        for route in routes() {
            // An unknown parameter ends a stream at once, after authorization.
            let query = if matches!(route.response, Content::Events(_)) { "?nonsense=1" } else { "" };
            let (method, path) = (route.method.to_uppercase(), filled(route.path) + query);
            // With ACLs, a new name for a topic needs the right to read its records as well.
            let body = route.request.map(|(_, example)| example).filter(|it| !it.contains("new_name"));
            let status = served.send(&method, &path, &key, body.unwrap_or_default()).await.status;
            let is_denied = lacks.contains(&declared_right(&route).as_str());
            assert_ne!(status, 401, "{method} {path}");
            assert_eq!(status == 403, is_denied, "{role} {allow:?}: {method} {path} returns {status}");
        }
    }
}

#[tokio::test]
async fn an_unsupported_method_is_reported_only_to_a_key_that_could_use_it() {
    let served = served().await;
    let keys =
        [served.key_for("read").await, served.key_for("operator").await, served.key_for("admin").await];
    for (method, path, statuses) in [
        ("GET", "/admin/rebalance", [405, 405, 405]),
        ("PUT", "/admin/v1/links", [403, 405, 405]),
        ("GET", "/admin/v1/keys/k1", [403, 403, 405]),
        ("GET", "/admin/v1/topics/orders/records/read", [403, 403, 405]),
    ] {
        for (key, status) in keys.iter().zip(statuses) {
            assert_eq!(served.send(method, path, &key.secret, "").await.status, status, "{method} {path}");
        }
    }
}

#[test]
fn declared_resources_agree_with_the_path_and_the_body() {
    let document = document(&routes());
    for Route { path, resources, request, tag, .. } in routes() {
        assert_eq!(resources.is_empty(), tag == "description", "{path}");
        let fields = request.map(|(body, _)| &document["components"]["schemas"][(body.name)()]["properties"]);
        let in_body = |name: &str| fields.is_some_and(|fields| fields.get(name).is_some());
        let in_path = |name: &str| path.contains(&format!("{{{name}}}"));
        let scopes: Vec<_> = resources.iter().copied().map(Resource::scope).collect();
        for scope in &scopes {
            match scope {
                Scope::Path(name) => assert!(in_path(name), "{path} has no parameter {name}"),
                Scope::Body(name) => assert!(in_body(name), "{path} has no field {name}"),
                Scope::Any => {}
            }
        }
        for name in ["topic", "group", "link", "user"] {
            assert_eq!(in_path(name), scopes.contains(&Scope::Path(name)), "{name} of {path}");
        }
        let has_topics = resources.iter().any(|it| matches!(it, Resource::Topic(_) | Resource::Everything));
        assert!(has_topics || !(in_body("topic") || in_body("topics")), "{path} declares no topics");
    }
}
