//! Keeps a promotion from leaving two clusters that accept records: checks that the primary has stopped, and fences it.
//!
//! Must never: fail a promotion because no fence can be written, or let a clone of the standby fence the primary.

use std::time::Duration;

use chronik_admin_types::ErrorCode::PrimaryActive;
use chronik_admin_types::v1::PromoteRequest;
use chronik_util::retry::Backoff;
use tokio::time::{Instant, timeout};
use tracing::info;

use super::archive_lost;
use crate::Archive;
use chronik_archive::StoreError;
use chronik_archive::fences::{Primary, UnreadFence};
use chronik_archive::gc::expired::store_time_ms;
use chronik_archive::timelines::IN_USE_MS;
use chronik_metadata::timelines::{Fence, Fork};
use chronik_node::base::errors::{ServiceError, conflict};

/// How long a step may take that the promotion can do without.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the primary's claims are listed while the promotion waits.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The primary before the promotion.
pub enum PrimaryState {
    /// It has made no claim for a while. This is the time of its last one.
    Silent(i64),
    /// Its last claim is recent, and the promotion is forced.
    Active,
    /// The store cannot be read, and the promotion does without it.
    Unknown(StoreError),
}

/// The outcome of fencing.
pub struct Fencing {
    /// Why no fence may reach the primary.
    pub(super) error: Option<String>,
    /// See [`chronik_admin_types::v1::Promoted::primary_was_active`].
    pub was_active: bool,
}

impl Archive {
    /// Fails if the primary of the `followed` timeline is active, unless the request forces the promotion. If its last
    /// claim is recent, this waits for as long as it takes to know, unless it is a dry run.
    pub(super) async fn check_primary(
        &self,
        followed: &str,
        request: &PromoteRequest,
        dry_run: bool,
    ) -> Result<PrimaryState, ServiceError> {
        match self.watch_primary(followed, request, dry_run).await {
            Ok(PrimaryState::Active) if !request.force => {
                let detail =
                    format!("the primary has written to the archive in the last {} s", IN_USE_MS / 1000);
                let hint =
                    "stop it and promote again, or add --force, which fences it and loses its newest records";
                Err(conflict(PrimaryActive, detail, hint))
            }
            Ok(state) => Ok(state),
            Err(error) if request.without_archive => Ok(PrimaryState::Unknown(error)),
            Err(error) => Err(archive_lost(&error)),
        }
    }

    async fn watch_primary(
        &self,
        followed: &str,
        request: &PromoteRequest,
        dry_run: bool,
    ) -> Result<PrimaryState, StoreError> {
        // The store's clock is read first, so that the age of a claim is never overstated.
        let store_ms = bounded(self.read_store_clock()).await;
        let last_ms = self.primary_write_ms(followed, request).await?;
        // Without that clock, only the wait shows that the primary is silent.
        let age_ms = store_ms.map_or(0, |now_ms| (now_ms - last_ms).clamp(0, IN_USE_MS));
        if age_ms == IN_USE_MS {
            return Ok(PrimaryState::Silent(last_ms));
        }
        if request.force || dry_run {
            return Ok(PrimaryState::Active);
        }
        let wait = Duration::from_millis((IN_USE_MS - age_ms).unsigned_abs());
        info!("the promotion waits {} s to see whether the primary still runs", wait.as_secs());
        let (deadline, mut backoff) = (Instant::now() + wait, Backoff::fixed(POLL_INTERVAL));
        while Instant::now() < deadline {
            backoff.pause().await;
            if self.primary_write_ms(followed, request).await? > last_ms {
                return Ok(PrimaryState::Active);
            }
        }
        Ok(PrimaryState::Silent(last_ms))
    }

    async fn primary_write_ms(&self, followed: &str, request: &PromoteRequest) -> Result<i64, StoreError> {
        let find = async { Primary::find(&self.store().await?, followed).await };
        let primary = if request.without_archive { bounded(find).await? } else { find.await? };
        Ok(primary.last_write_ms)
    }

    async fn read_store_clock(&self) -> Result<i64, StoreError> {
        self.check_not_a_copy().await?;
        let image = self.context.metadata.image();
        store_time_ms(&self.store().await?, image.timeline().unwrap_or_default(), (self.context.new_id)())
            .await
    }

    /// Leaves a fence for the primary of the `followed` timeline, if that is possible.
    pub async fn fence_primary(&self, followed: &str, before: PrimaryState) -> Fencing {
        let silent_since_ms = match before {
            PrimaryState::Silent(last_ms) => Some(last_ms),
            PrimaryState::Active => None,
            PrimaryState::Unknown(error) => {
                return Fencing { error: Some(error.to_string()), was_active: false };
            }
        };
        let mut was_active = silent_since_ms.is_none();
        let fence = async {
            let (store, image) = (self.store().await?, self.context.metadata.image());
            let primary = Primary::find(&store, followed).await?;
            // It may have started while this cluster was reading the last records.
            was_active |= silent_since_ms < Some(primary.last_write_ms);
            // In a replica of its bucket, a running primary looks silent if the replication lags.
            was_active |= matches!(primary.unread_fence(&store).await, Ok(Some(UnreadFence::OtherStore(_))));
            self.check_not_a_copy().await?;
            let standby = image.cluster_id().unwrap_or_default().to_owned();
            primary.fence(&store, &Fence { standby, id: (self.context.new_id)().as_fields().0 }).await
        };
        let error = match bounded(fence).await {
            Ok(unread) => unread.map(|cause| cause.to_string()),
            Err(error) => Some(error.to_string()),
        };
        Fencing { error, was_active }
    }

    /// Fails if this cluster may be a clone of the standby.
    async fn check_not_a_copy(&self) -> Result<(), StoreError> {
        if self.fork().is_some_and(Fork::awaits_operator) || !self.check_location().await? {
            return Err(StoreError::Paused("this cluster may be a clone of the standby".to_owned()));
        }
        Ok(())
    }
}

async fn bounded<T>(step: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let timed_out = |_| Err(StoreError::Refused(format!("no response in {} s", STORE_TIMEOUT.as_secs())));
    timeout(STORE_TIMEOUT, step).await.unwrap_or_else(timed_out)
}
