//! Callers that are bound to a Kafka principal. The tests in `tests/cluster` cover what they see.

use chronik_admin_types::v1::{Access, AclRule, CreatedKey, Resource};

use super::documented::filled;
use super::*;
use crate::route::Route;
use crate::router::routes;

async fn bound_admin(served: &Served) -> String {
    let request = r#"{"name": "a", "role": "admin", "principal": "User:a"}"#;
    let key = served.post("/admin/v1/keys", request).await.json::<CreatedKey>().secret;
    served.node.calls.lock().unwrap().clear();
    key
}

#[tokio::test]
async fn a_route_without_a_rule_does_not_reach_the_node() {
    let served = served().await;
    let key = bound_admin(&served).await;
    for route in routes().iter().filter(|it| it.acl_rule == AclRule::Denied && it.access != Access::Open) {
        let body = route.request.map(|(_, example)| example).unwrap_or_default();
        let response = served.send(&route.method.to_uppercase(), &filled(route.path), &key, body).await;
        assert_eq!(response.problem().code.as_str(), "unbound_key_required", "{}", route.path);
    }
    assert_eq!(*served.node.calls.lock().unwrap(), [""; 0]);
}

#[test]
fn no_rule_admits_to_keys_or_links_or_leaves_names_unfiltered() {
    for Route { path, resources, acl_rule, .. } in routes() {
        if resources.iter().any(|it| matches!(it, Resource::Key(_) | Resource::Link(_))) {
            // These two omit the links, or only count them.
            assert!(
                acl_rule == AclRule::Denied || ["/metrics", "/admin/v1/dependants"].contains(&path),
                "{path}"
            );
        }
        if acl_rule == AclRule::Nodes {
            assert!(resources.iter().all(|it| matches!(it, Resource::Node(_) | Resource::Cluster)), "{path}");
        }
    }
}

#[tokio::test]
async fn a_request_is_not_forwarded_while_a_node_could_ignore_its_principal() {
    let served = served().await;
    served.with_neighbour();
    let key = bound_admin(&served).await;
    let gathered = served.send("GET", "/admin/v1/connections", &key, "").await;
    assert_eq!(gathered.json::<serde_json::Value>()["total"], 0, "the neighbour hides its connection too");
    assert!(gathered.json::<chronik_admin_types::v1::ConnectionList>().missing_nodes.is_empty());
    *served.node.access.binding_obstacle.lock().unwrap() = Some(BindingObstacle::OldNodes);
    let rejected = served.send("GET", "/admin/v1/connections", &key, "").await;
    assert!(rejected.problem().detail.contains("feature level 19"));
}
