//! The generic handler, which joins the declaration of an operation with the function that runs it.
//!
//! After authentication, a request passes these steps:
//!
//! 1. the confirmation of the metadata, if the path names an object in it ([`stale_metadata`]);
//! 2. the declared ACL rule ([`guard`]);
//! 3. the parsing of the path's [`Parameters`], and then of the body;
//! 4. the operation's function. That of a change must return an [`Audited`] result;
//! 5. the response, with the declared status and the headers of the audit.
//!
//! Types are erased early, so that axum's routing and the first two steps are compiled once and not for each route.
//! The router and the `OpenAPI` document are both built from the routes, so they cannot differ.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::v1::{ChangeRequest, Declaration, Document, Endpoint, EventStream};
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use utoipa::ToSchema;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall};
use crate::body;
use crate::bound::guard;
use crate::call::{Call, Server};
use crate::openapi::{Content, SchemaType};
use crate::parameters::Parameters;
use crate::principal::Principal;
use crate::stale_metadata;

/// The function of an operation without its types. It gets the values of the parameters in the path.
pub(crate) type Handler =
    Box<dyn Fn(Call, Vec<String>, Body) -> BoxFuture<'static, Result<Response, ApiError>> + Send + Sync>;
/// The same for a request without a key.
type OpenHandler = Box<dyn Fn(Arc<Server>) -> BoxFuture<'static, Response> + Send + Sync>;

/// An operation that this node serves.
pub(crate) struct Route {
    pub declaration: Declaration,
    pub request: Option<SchemaType>,
    pub response: Content,
    handler: Option<Handler>,
    open_handler: Option<OpenHandler>,
}

impl Route {
    fn new(declaration: &Declaration, request: Option<SchemaType>, response: Content) -> Self {
        Self { declaration: *declaration, request, response, handler: None, open_handler: None }
    }

    /// A read whose response is the JSON of the result.
    pub(crate) fn read<R, P, F, const N: usize>(
        endpoint: &Endpoint<(), R, N>,
        run: impl Fn(Call, P) -> F + Copy + Send + Sync + 'static,
    ) -> Self
    where
        R: Serialize + ToSchema,
        P: Parameters<N> + 'static,
        F: Future<Output = Result<R, ApiError>> + Send + 'static,
    {
        Self::json(endpoint).raw(move |call, parameters: P, _| async move {
            Ok(Json(run(call, parameters).await?).into_response())
        })
    }

    /// A read with a body.
    pub(crate) fn read_with_body<Q, R, P, F, const N: usize>(
        endpoint: &Endpoint<Q, R, N>,
        run: impl Fn(Call, P, Q) -> F + Copy + Send + Sync + 'static,
    ) -> Self
    where
        Q: DeserializeOwned + ToSchema + Send,
        R: Serialize + ToSchema,
        P: Parameters<N> + 'static,
        F: Future<Output = Result<R, ApiError>> + Send + 'static,
    {
        assert!(endpoint.action.is_none(), "a change must be audited: {}", endpoint.path);
        Self::json_with_body(endpoint).raw(move |call, parameters: P, body| async move {
            let request = body::read(&call.declaration, body).await?;
            Ok(Json(run(call, parameters, request).await?).into_response())
        })
    }

    /// A change. If its dry run has no plan, the result may be an `Option` that is `None` for a dry run.
    pub(crate) fn change<Q, R, T, P, F, const N: usize>(
        endpoint: &Endpoint<Q, R, N>,
        run: impl Fn(ChangeCall, P, Q) -> F + Copy + Send + Sync + 'static,
    ) -> Self
    where
        Q: ChangeRequest + DeserializeOwned + ToSchema + Send,
        R: Serialize + ToSchema,
        T: Into<Option<R>>,
        P: Parameters<N> + 'static,
        F: Future<Output = Result<Audited<T>, ApiError>> + Send + 'static,
    {
        let action = endpoint.action();
        Self::json_with_body(endpoint).raw(move |call, parameters: P, body| async move {
            let request: Q = body::read(&call.declaration, body).await?;
            let call = ChangeCall::new(call, action, &request);
            let status = call.status();
            let Audited { result, trace } = run(call, parameters, request).await?;
            Ok(trace.respond(status, result.into().map(|result: R| Json(result).into_response())))
        })
    }

    /// Begins the route of a read that writes its own JSON response.
    pub(crate) fn json<R: ToSchema, const N: usize>(endpoint: &Endpoint<(), R, N>) -> Self {
        Self::new(endpoint, None, Content::Json(SchemaType::of::<R>()))
    }

    /// Begins the route of an operation that also reads its own body.
    pub(crate) fn json_with_body<Q: ToSchema, R: ToSchema, const N: usize>(
        endpoint: &Endpoint<Q, R, N>,
    ) -> Self {
        Self::new(endpoint, Some(SchemaType::of::<Q>()), Content::Json(SchemaType::of::<R>()))
    }

    /// Begins the route of a stream.
    pub(crate) fn events<T: ToSchema>(endpoint: &Endpoint<(), EventStream<T>, 0>) -> Self {
        Self::new(endpoint, None, Content::Events(SchemaType::of::<T>()))
    }

    /// Begins the route of a document.
    pub(crate) fn text(endpoint: &Endpoint<(), Document, 0>, media_type: &'static str) -> Self {
        Self::new(endpoint, None, Content::Text(media_type))
    }

    /// Sets the function that serves authenticated requests, and writes its own response.
    pub(crate) fn raw<P, F, const N: usize>(
        self,
        run: impl Fn(Call, P, Body) -> F + Send + Sync + 'static,
    ) -> Self
    where
        P: Parameters<N>,
        F: Future<Output = Result<Response, ApiError>> + Send + 'static,
    {
        assert_eq!(self.declaration.path.matches('{').count(), N, "{}", self.declaration.path);
        let handler: Handler = Box::new(move |call, segments, body| {
            let segments = segments.try_into().map_err(|_| ApiError::internal("the path lacks a parameter"));
            match segments.and_then(|segments| P::parse(segments, &call.head)) {
                Ok(parameters) => Box::pin(run(call, parameters, body)),
                Err(error) => Box::pin(std::future::ready(Err(error))),
            }
        });
        Self { handler: Some(handler), ..self }
    }

    /// Sets the function that serves requests without a key, to an endpoint that is declared open.
    pub(crate) fn open<F>(self, run: impl Fn(Arc<Server>) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Response> + Send + 'static,
    {
        Self { open_handler: Some(Box::new(move |server| Box::pin(run(server)))), ..self }
    }

    /// Serves a request that has passed authentication, or that needs none.
    pub(crate) async fn serve(self: Arc<Self>, server: Arc<Server>, request: Request) -> Response {
        match (request.extensions().get::<Principal>().cloned(), &self.handler, &self.open_handler) {
            (Some(principal), Some(handler), _) => {
                let is_stale = stale_metadata::is_stale(&server, &self.declaration, request.uri()).await;
                let response = guard::run(server, self.declaration, principal, handler, request).await;
                if is_stale { stale_metadata::without_not_found(response) } else { response }
            }
            (None, _, Some(handler)) => handler(server).await,
            _ => ApiError::internal("the route has no handler for this caller").into_response(),
        }
    }
}
