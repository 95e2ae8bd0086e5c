//! The polls for the user's approval. The library ignores a failed poll, and reports in the end that the code has expired.
//!
//! Must never: report a failure of the provider as the user's.

use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use tokio::sync::watch;

use crate::LoginError;
use crate::http::{Http, ResponseFuture, has_error};

/// A login ends after this many failed polls in a row. The library doubles its pause after each.
const MAX_FAILURES: usize = 3;
/// The errors with which a working provider asks for another poll. Some send them with the status 429.
const PENDING: [&str; 2] = ["authorization_pending", "slow_down"];

/// An HTTP client that records the failures of polls.
pub(crate) struct Polling {
    http: Http,
    /// The failures since the provider last reported that the approval is pending.
    failures: watch::Sender<Vec<LoginError>>,
}

impl Polling {
    pub(crate) fn new(http: Http) -> Self {
        Self { http, failures: watch::Sender::new(Vec::new()) }
    }

    /// The last of the recorded failures. That poll may have spent the code.
    pub(crate) fn failure(&self) -> Option<LoginError> {
        self.failures.borrow().last().cloned()
    }

    /// Runs the library's loop, until too many polls have failed.
    pub(crate) async fn limit<T>(&self, polls: impl Future<Output = T>) -> Result<T, LoginError> {
        let mut failures = self.failures.subscribe();
        let exhausted = async { drop(failures.wait_for(|all| all.len() >= MAX_FAILURES).await) };
        tokio::select! {
            result = polls => Ok(result),
            () = exhausted => Err(self.failures.borrow()[MAX_FAILURES - 1].clone()),
        }
    }

    async fn poll(&self, request: HttpRequest) -> Result<HttpResponse, LoginError> {
        let response = self.http.send(request.try_into()).await?;
        if has_error(&response, &PENDING) {
            self.failures.send_modify(Vec::clear);
            return Ok(response);
        }
        self.http.definitive(response)
    }
}

impl<'c> AsyncHttpClient<'c> for Polling {
    type Error = LoginError;
    type Future = ResponseFuture<'c>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        let record = move |error: &LoginError| self.failures.send_modify(|all| all.push(error.clone()));
        Box::pin(async move { self.poll(request).await.inspect_err(record) })
    }
}
