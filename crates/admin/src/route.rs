//! The declaration of a route: its endpoint, handler and description.
//!
//! The router and the `OpenAPI` document are both built from these declarations, so they cannot differ.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use chronik_admin_types::v1::{Access, AclRule, Document, Endpoint, EventStream, HttpMethod, Resource};
use futures::future::BoxFuture;
use utoipa::ToSchema;
use utoipa::openapi::schema::Schema;
use utoipa::openapi::{Ref, RefOr};

use crate::AdminBackend;
use crate::body::RequestBody;
use crate::bound::guard;

pub(super) const STALE: (&str, &str) =
    ("consistency", "stale: respond from this node's local state, even without a metadata leader");
pub(super) const LIMIT: (&str, &str) = ("limit", "1 to 10,000; default 1,000");
pub(super) const CURSOR: (&str, &str) = ("cursor", "next_cursor of the previous response");
pub(super) const NAME: (&str, &str) =
    ("name", "replaces the name - in the path; for names that are empty, . or ..");
pub(super) const ACCEPTED_OR_DRY_RUN: &[u16] = &[200, 202];

/// Extracts the node in a handler.
pub(super) type Backend = State<Arc<dyn AdminBackend>>;

/// A handler without its type, so that axum's routing is compiled once and not for each route.
pub(super) type ErasedHandler =
    Arc<dyn Fn(Request, Arc<dyn AdminBackend>) -> BoxFuture<'static, Response> + Send + Sync>;

/// A type that requests or responses contain.
#[derive(Clone, Copy)]
pub(super) struct SchemaType {
    /// Its name among the schemas.
    pub name: fn() -> String,
    /// Adds its schema and those that it refers to.
    pub collect: fn(&mut Vec<(String, RefOr<Schema>)>),
}

impl SchemaType {
    pub(super) fn of<T: ToSchema>() -> Self {
        Self { name: || T::name().into_owned(), collect: collect::<T> }
    }

    pub(super) fn reference(self) -> Ref {
        Ref::from_schema_name((self.name)())
    }
}

fn collect<T: ToSchema>(schemas: &mut Vec<(String, RefOr<Schema>)>) {
    schemas.push((T::name().into_owned(), T::schema()));
    T::schemas(schemas);
}

/// The content of a successful response.
#[derive(Clone, Copy)]
pub(super) enum Content {
    /// JSON.
    Json(SchemaType),
    /// Server-sent events whose data are JSON.
    Events(SchemaType),
    /// Text of this media type.
    Text(&'static str),
}

/// A method of a path.
pub(super) struct Route {
    pub method: &'static str,
    pub path: &'static str,
    /// The kind of object that the route concerns.
    pub tag: &'static str,
    pub summary: &'static str,
    pub access: Access,
    pub acl_rule: AclRule,
    pub resources: &'static [Resource],
    /// Query parameters: name and meaning.
    pub query: &'static [(&'static str, &'static str)],
    /// Request headers that only this route has: name and meaning.
    pub headers: &'static [(&'static str, &'static str)],
    /// The request body, and an example of it.
    pub request: Option<(SchemaType, &'static str)>,
    /// Whether the handler reads its body with [`crate::dry_run::read`].
    pub reads_dry_run: bool,
    pub response: Content,
    /// The statuses of successful responses.
    pub statuses: &'static [u16],
    pub handler: MethodRouter<Arc<dyn AdminBackend>>,
}

impl Route {
    fn new<Q, R, const N: usize>(tag: &'static str, endpoint: &Endpoint<Q, R, N>, response: Content) -> Self {
        let method = match endpoint.method {
            HttpMethod::Get => "get",
            HttpMethod::Post => "post",
            HttpMethod::Put => "put",
            HttpMethod::Patch => "patch",
            HttpMethod::Delete => "delete",
        };
        let (query, headers, statuses): (&[_], &[_], &[_]) = (&[], &[], &[200]);
        Self {
            method,
            path: endpoint.path,
            tag,
            summary: "",
            access: endpoint.access,
            acl_rule: endpoint.acl_rule,
            resources: endpoint.resources,
            query,
            headers,
            request: None,
            reads_dry_run: false,
            response,
            statuses,
            handler: MethodRouter::new(),
        }
    }

    /// The route of a declared read.
    pub(super) fn read<R: ToSchema, const N: usize>(
        tag: &'static str,
        endpoint: &Endpoint<(), R, N>,
    ) -> Self {
        Self::new(tag, endpoint, Content::Json(SchemaType::of::<R>()))
    }

    /// The route of an endpoint with a request body.
    pub(super) fn change<Q: RequestBody + ToSchema, R: ToSchema, const N: usize>(
        tag: &'static str,
        endpoint: &Endpoint<Q, R, N>,
    ) -> Self {
        let request = Some((SchemaType::of::<Q>(), Q::EXAMPLE));
        Self { request, ..Self::new(tag, endpoint, Content::Json(SchemaType::of::<R>())) }
    }

    pub(super) fn events<T: ToSchema>(tag: &'static str, endpoint: &Endpoint<(), EventStream<T>, 0>) -> Self {
        Self::new(tag, endpoint, Content::Events(SchemaType::of::<T>()))
    }

    pub(super) fn text(tag: &'static str, endpoint: &Endpoint<(), Document, 0>, media: &'static str) -> Self {
        Self::new(tag, endpoint, Content::Text(media))
    }

    pub(super) fn reads_dry_run(self) -> Self {
        Self { reads_dry_run: true, ..self }
    }

    pub(super) fn summary(self, summary: &'static str) -> Self {
        Self { summary, ..self }
    }

    pub(super) fn query(self, query: &'static [(&'static str, &'static str)]) -> Self {
        Self { query, ..self }
    }

    pub(super) fn headers(self, headers: &'static [(&'static str, &'static str)]) -> Self {
        Self { headers, ..self }
    }

    pub(super) fn statuses(self, statuses: &'static [u16]) -> Self {
        Self { statuses, ..self }
    }

    pub(super) fn handler<T: 'static>(self, handler: impl Handler<T, Arc<dyn AdminBackend>>) -> Self {
        self.erased_handler(Arc::new(move |request, backend| {
            Box::pin(handler.clone().call(request, backend))
        }))
    }

    fn erased_handler(self, handler: ErasedHandler) -> Self {
        let rule = self.acl_rule;
        let handler = move |State(backend): Backend, request: Request| {
            guard::run(rule, handler.clone(), request, backend)
        };
        let method = match self.method {
            "post" => MethodFilter::POST,
            "put" => MethodFilter::PUT,
            "patch" => MethodFilter::PATCH,
            "delete" => MethodFilter::DELETE,
            _ => MethodFilter::GET,
        };
        Self { handler: on(method, handler), ..self }
    }
}
