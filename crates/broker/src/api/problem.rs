//! Runs the admin API's requests on the services.

use chronik_admin::ResponseFuture;
pub(super) use chronik_admin::problem;
use chronik_node::base::errors::ServiceError;

/// Runs a request on a service, and maps its error.
pub(super) fn respond<S: Clone, T, E: Into<ServiceError>, F>(
    service: &S,
    request: impl FnOnce(S) -> F,
) -> ResponseFuture<T>
where
    F: Future<Output = Result<T, E>> + Send + 'static,
{
    let response = request(service.clone());
    Box::pin(async move { response.await.map_err(problem) })
}
