//! The port of the schema registry: Confluent's API, for applications. It has the logins of a Kafka listener
//! ([`login`]) and the ACLs of topics, and its changes are in the audit log.
//!
//! Must never: read a body before its sender has logged in, or hold large bodies outside a budget.

mod login;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::Request;
use axum::http::header::{ACCEPT, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use chronik_admin_types::v1::{ALTER_SUBJECT, DELETE_SCHEMA, REGISTER_SCHEMA};
use chronik_config::KafkaListener;
use chronik_history::Consequences;
use chronik_kafka::AuditEvent;
use chronik_node::base::errors::ServiceError;
use chronik_operations::Services;
use chronik_registry::http::{self, Route};
use chronik_registry::limits::BODY_BYTES;
use chronik_registry::{Change, Error};
use chronik_registry_service::{Failure, changed_values};
use chronik_tls::Tls;
use chronik_util::blocking;
use chronik_util::unauthenticated::ConnectionHandle;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::login::{Client, Logins};
use crate::audit::{OK, first_values};
use crate::auth::PeerAddress;
use crate::server::{Limits, serve_within};
use crate::v1::subject_object;

const MAX_CONNECTIONS: usize = 1024;
/// Bodies up to this size need no budget.
const SMALL_BODY: usize = 64 << 10;
/// The bytes of all larger requests, and the same for responses.
const BUDGET: usize = 64 << 20;
/// How long a request may wait for its budget and send its body.
const BODY_TIMEOUT: Duration = Duration::from_secs(15);

/// The schema registry's port. Cheap to clone.
#[derive(Clone)]
pub struct RegistryPort(Arc<Shared>);

struct Shared {
    services: Services,
    cluster_id: String,
    logins: Logins,
    requests: Arc<Semaphore>,
    responses: Arc<Semaphore>,
    /// Held while a list is written, because its size is known only afterwards.
    listing: Mutex<()>,
}

/// The status and the body of a response.
type Reply = (u16, Bytes);

/// A large body, which returns its budget once it is sent.
struct Budgeted(Vec<u8>, #[expect(dead_code, reason = "it is only dropped")] OwnedSemaphorePermit);

impl AsRef<[u8]> for Budgeted {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl RegistryPort {
    /// Creates the port, with the logins of this Kafka listener.
    pub fn new(services: Services, listener: &KafkaListener) -> Self {
        Self(Arc::new(Shared {
            cluster_id: services.context.metadata.image().cluster_id().unwrap_or_default().to_owned(),
            logins: Logins::new(listener),
            requests: Arc::new(Semaphore::new(BUDGET)),
            responses: Arc::new(Semaphore::new(BUDGET)),
            listing: Mutex::default(),
            services,
        }))
    }

    /// Serves on a listener until `stop` is cancelled; then open connections are dropped.
    pub fn serve(
        self,
        listener: TcpListener,
        tls: Option<Arc<Tls>>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        let limits = Limits {
            connections: MAX_CONNECTIONS.min(self.0.services.context.resources.descriptors / 8),
            head: Duration::from_secs(30),
            connection: Duration::from_mins(2),
            keep_alive: true,
        };
        let router = Router::new().fallback(move |request: Request| {
            let peer = request.extensions().get::<PeerAddress>().map_or(IpAddr::from([0; 4]), |peer| peer.0);
            self.respond(request, peer)
        });
        let router = router.with_state(());
        Box::pin(serve_within(limits, listener, tls, move || router.clone(), stop))
    }

    /// Serves one request from this address.
    pub fn respond(&self, request: Request, peer: IpAddr) -> BoxFuture<'static, Response> {
        let shared = self.0.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let (status, body) = shared.handle(&head, body, peer).await.unwrap_or_else(|reply| reply);
            let mut response = Response::new(Body::from(body));
            *response.status_mut() =
                StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            let headers = response.headers_mut();
            headers.insert(CONTENT_TYPE, HeaderValue::from_static(http::media_type(header(&head, ACCEPT))));
            match status {
                401 => headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static(shared.logins.challenge())),
                503 => headers.insert(RETRY_AFTER, HeaderValue::from_static("1")),
                _ => None,
            };
            response
        })
    }
}

impl Shared {
    async fn handle(&self, head: &Parts, body: Body, peer: IpAddr) -> Result<Reply, Reply> {
        let client = self.logins.authenticate(&self.services, head, peer).await?;
        if let Some(connection) = head.extensions.get::<Arc<ConnectionHandle>>() {
            connection.mark_authenticated();
        }
        let (body, _budget) = self.receive(body).await?;
        let request = http::Request {
            method: head.method.as_str(),
            path: head.uri.path(),
            query: head.uri.query().unwrap_or_default(),
            content_type: header(head, CONTENT_TYPE),
            body: &body,
        };
        let response = match http::route(&request, &self.cluster_id).map_err(failed)? {
            Route::Constant(response) => Ok(response),
            Route::Query(query) => self.services.registry.query(query, &client.rights).await,
            // Boxed to keep the future of every lookup small.
            Route::Change(change) => Box::pin(self.change(change, http::is_forced(&request), &client)).await,
        };
        self.render(response.map_err(failed)?).await
    }

    async fn receive(&self, body: Body) -> Result<(Bytes, Option<OwnedSemaphorePermit>), Reply> {
        let size =
            body.size_hint().exact().map_or(BODY_BYTES, |size| usize::try_from(size).unwrap_or(usize::MAX));
        if size == 0 {
            return Ok((Bytes::new(), None));
        }
        if size > BODY_BYTES {
            return Err(failed(Error::BodyTooLarge));
        }
        let receiving = async {
            let budget = match size {
                ..=SMALL_BODY => None,
                _ => self.requests.clone().acquire_many_owned(size as u32).await.ok(),
            };
            Ok((to_bytes(body, size).await.map_err(|_| failed(Error::BodyTooLarge))?, budget))
        };
        let too_slow = |_| error(408, 408, "The body was not received in time: try again");
        timeout(BODY_TIMEOUT, receiving).await.map_err(too_slow)?
    }

    async fn render(&self, response: chronik_registry::Response) -> Result<Reply, Reply> {
        use chronik_registry::Response::{Schemas, Subjects};
        let busy = || error(503, 50003, "Too many large responses are being sent: try again");
        let (status, body) = if matches!(response, Schemas(_) | Subjects(_)) {
            let _turn = self.listing.lock().await;
            blocking::run(move || http::render(&Ok(response))).await.ok_or_else(busy)?
        } else {
            http::render(&Ok(response))
        };
        if body.len() <= SMALL_BODY {
            return Ok((status, body.into()));
        }
        let budget = self.responses.clone().try_acquire_many_owned(body.len().min(BUDGET / 2) as u32);
        Ok((status, Bytes::from_owner(Budgeted(body, budget.map_err(|_| busy())?))))
    }

    /// Makes a change, and audits it unless it has no effect. Clients repeat rejected requests, so those are only counted.
    async fn change(
        &self,
        change: Change,
        force: bool,
        client: &Client,
    ) -> Result<chronik_registry::Response, Failure> {
        let action = match change {
            Change::Register { .. } | Change::Import(_) | Change::Restore(_) => REGISTER_SCHEMA.action(),
            Change::DeleteSubject { .. } | Change::DeleteVersion { .. } => DELETE_SCHEMA.action(),
            _ => ALTER_SUBJECT.action(),
        };
        let (Services { audit, registry, .. }, by) = (&self.services, client.identity());
        let mut note = audit.note(&by, action, subject_object(change.subject().map(AsRef::as_ref)), false);
        let result = registry.change(change, force, &client.rights).await;
        match &result {
            Ok(changed) if changed.revision.is_empty() => drop(note.withdraw()),
            Ok(changed) => {
                let consequences = Consequences::default();
                changed.report(&consequences);
                note.changes(first_values(changed_values(&changed.revision).into_iter()));
                note.add_hazards(consequences.take_hazards());
                note.set_exact(consequences.take_exact().pop());
                note.end(OK);
            }
            Err(failure @ Failure::UnknownOutcome(_)) => note.end(code_of(failure)),
            Err(failure) => {
                let (action, object) = (action.name.to_owned(), note.withdraw().object.into());
                audit.counter.note(AuditEvent { by, action, object, result: code_of(failure) });
            }
        }
        result.map(|changed| changed.result)
    }
}

fn header(head: &Parts, name: HeaderName) -> Option<&str> {
    head.headers.get(name)?.to_str().ok()
}

fn code_of(failure: &Failure) -> String {
    ServiceError::from(failure.clone()).code.to_string()
}

fn error(status: u16, code: u32, message: &str) -> Reply {
    (status, http::error_body(code, message).into())
}

fn failed(failure: impl Into<Failure>) -> Reply {
    let failure = failure.into();
    let (status, code) = failure.codes();
    error(status, code, &failure.message())
}
