//! Abandons a timeline of the archive. That needs the cluster's status, which the archive service does not know.

use chronik_admin_types::v1::{ChangedTimeline, TimelineRequest};
use chronik_node::base::errors::ServiceError;
use chronik_status::views::incomplete_archives;

use crate::Services;

/// Abandons a timeline, so that retention and erasures may delete from it.
pub async fn abandon_timeline(
    services: &Services,
    name: &str,
    request: TimelineRequest,
) -> Result<ChangedTimeline, ServiceError> {
    let snapshot = services.status.snapshot_for_operator().await?;
    services.archive.abandon(name, incomplete_archives(&snapshot), request).await
}
