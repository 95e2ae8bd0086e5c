//! The right that each route needs, and the resources that it declares. The broker's tests send each route's example
//! with each kind of key.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Access, AclRule, Declaration, Resource, Scope};

use crate::{declarations, openapi_document};

/// The role or right of each method and path. A change of a line changes what existing keys may do.
const RIGHTS: &str = include_str!("rights.txt");

fn pinned_rights() -> BTreeMap<(String, &'static str), String> {
    let lines = RIGHTS.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    lines.map(|words| ((words[1].to_lowercase(), words[2]), words[0].to_owned())).collect()
}

fn declared_right(route: &Declaration) -> String {
    match route.access.right() {
        Some(right) => right.to_string(),
        None if route.access == Access::Open => "none".into(),
        None => route.access.role().to_string(),
    }
}

#[test]
fn every_route_declares_its_pinned_right() {
    let mut pinned = pinned_rights();
    for route in declarations() {
        let right = pinned.remove(&(route.method.name().to_owned(), route.path));
        assert_eq!(
            Some(declared_right(&route)),
            right,
            "{} {} in rights.txt",
            route.method.name(),
            route.path
        );
    }
    assert!(pinned.is_empty(), "these routes are gone: {pinned:?}");
}

#[test]
fn declared_resources_agree_with_the_path_and_the_body() {
    let document = openapi_document();
    for Declaration { path, method, resources, tag, .. } in declarations() {
        assert_eq!(resources.is_empty(), tag == "description", "{path}");
        let body = &document["paths"][path][method.name()]["requestBody"]["content"]["application/json"];
        let schema = body["schema"]["$ref"].as_str().map(|it| document.pointer(&it[1..]).unwrap());
        let fields = schema.map(|schema| &schema["properties"]);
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

#[test]
fn no_rule_admits_to_keys_or_links_or_leaves_names_unfiltered() {
    for Declaration { path, resources, acl_rule, .. } in declarations() {
        if resources.iter().any(|it| matches!(it, Resource::Key(_) | Resource::Link(_))) {
            // These two omit the links, or only count them.
            let is_filtered = ["/metrics", "/admin/v1/dependants"].contains(&path);
            // A caller that may delete a user also ends its bound keys, but cannot create or use any.
            let deletes_user = ["/admin/v1/users/{user}", "/admin/v1/users/{user}/deletion"].contains(&path)
                && acl_rule == AclRule::Cluster(chronik_acl::Operation::Alter);
            assert!(acl_rule == AclRule::Denied || is_filtered || deletes_user, "{path}");
        }
        if acl_rule == AclRule::Nodes {
            assert!(resources.iter().all(|it| matches!(it, Resource::Node(_) | Resource::Cluster)), "{path}");
        }
    }
}

#[test]
fn exactly_the_routes_for_records_need_a_right() {
    for Declaration { path, access, .. } in declarations() {
        assert_eq!(access.right().is_some(), path.contains("/records/"), "{path}");
    }
}
