//! Finds the [`Access`] that the endpoint of a request declares.

use std::collections::HashMap;

use axum::extract::{MatchedPath, Request};
use axum::http::Method;
use chronik_admin_types::v1::{Access, Declaration};

/// For each path, its methods and their access.
pub(super) struct DeclaredAccess(HashMap<&'static str, Vec<(&'static str, Access)>>);

impl DeclaredAccess {
    pub(super) fn new(routes: impl IntoIterator<Item = Declaration>) -> Self {
        let mut paths: HashMap<_, Vec<_>> = HashMap::new();
        for route in routes {
            paths.entry(route.path).or_default().push((route.method.name(), route.access));
        }
        Self(paths)
    }

    /// Returns the access that a routed request needs. Fails closed: an undeclared path needs the role `admin`.
    pub(super) fn of(&self, request: &Request) -> Access {
        let Some(methods) = declared_path(request).and_then(|path| self.0.get(path)) else {
            return Access::Admin;
        };
        let is_read = [Method::GET, Method::HEAD].contains(request.method());
        let wanted = if is_read { "get" } else { request.method().as_str() };
        if let Some((_, access)) = methods.iter().find(|(method, _)| method.eq_ignore_ascii_case(wanted)) {
            return *access;
        }
        // No handler will run. The access only decides between the statuses 403 and 405.
        let mut others = methods.iter().map(|(_, access)| *access);
        let restricted = others.find(|access| {
            matches!(access, Access::Admin | Access::AdminOrBound) || access.right().is_some()
        });
        restricted.unwrap_or(if is_read { Access::Read } else { Access::Operator })
    }
}

/// Returns the topic in the path of a routed request, as the client encoded it.
pub(super) fn topic_in_path(request: &Request) -> Option<&str> {
    let position = declared_path(request)?.split('/').position(|segment| segment == "{topic}")?;
    request.uri().path().split('/').nth(position)
}

fn declared_path(request: &Request) -> Option<&str> {
    request.extensions().get().map(MatchedPath::as_str)
}
