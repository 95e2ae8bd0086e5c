//! Serves queries from this node's copy.
//!
//! An id never changes its meaning, so a known one needs no other node. Everything else is read after the copy has
//! caught up. If that fails, serializers and deserializers still get the versions that the copy has.

use std::sync::Arc;

use chronik_registry::{Error, Query, Response, State};

use crate::copy::Snapshot;
use crate::{Failure, Registry, Rights};

impl Registry {
    /// Authorizes a query, and serves it.
    pub async fn query(&self, query: Query, rights: &Rights) -> Result<Response, Failure> {
        let run = |snapshot| self.query_in(snapshot, &query, rights);
        match query {
            Query::Schema { fetch_max_id: false, .. } => self.read_known(run).await,
            Query::Version { .. } | Query::Lookup { .. } => self.read_current_or_known(run).await,
            _ => run(self.current().await?).await,
        }
    }

    /// Reads the copy as it is, and catches up only if something is missing.
    pub(crate) async fn read_known<T, F: Future<Output = Result<T, Failure>>>(
        &self,
        read: impl Fn(Arc<Snapshot>) -> F,
    ) -> Result<T, Failure> {
        self.check_enabled()?;
        if let Some(known) = self.copy.snapshot() {
            match read(known).await {
                Err(Failure::Rejected(error)) if error.is_missing() => {}
                result => return result,
            }
        }
        read(self.current().await?).await
    }

    /// Reads the current state. Without a quorum, it returns what the copy has, but never reports something as missing.
    pub(crate) async fn read_current_or_known<T, F: Future<Output = Result<T, Failure>>>(
        &self,
        read: impl Fn(Arc<Snapshot>) -> F,
    ) -> Result<T, Failure> {
        match (self.current().await, self.copy.snapshot()) {
            (Ok(current), _) => read(current).await,
            (Err(failure @ Failure::Unavailable(_)), Some(known)) => read(known).await.map_err(|_| failure),
            (Err(failure), _) => Err(failure),
        }
    }

    async fn query_in(
        &self,
        snapshot: Arc<Snapshot>,
        query: &Query,
        rights: &Rights,
    ) -> Result<Response, Failure> {
        if !query.needs_worker() {
            return Ok(snapshot.state.query(query, &**rights)?);
        }
        let is_lookup = matches!(query, Query::Schema { .. } | Query::Version { .. });
        let (worker, query, rights) =
            (if is_lookup { &self.lookups } else { &self.worker }, query.clone(), rights.clone());
        Ok(worker
            .run(move || snapshot.state.query(&query, &*rights))
            .await
            .ok_or_else(Failure::interrupted)??)
    }

    /// Runs a function that parses schemas or visits all subjects.
    pub(crate) async fn examine<T: Send + 'static>(
        &self,
        state: &State,
        work: impl FnOnce(&State) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Failure> {
        let state = state.clone();
        Ok(self.worker.run(move || work(&state)).await.ok_or_else(Failure::interrupted)??)
    }
}
