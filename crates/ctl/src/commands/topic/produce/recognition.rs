//! Requests the partitioner of the topic's producers when the first lines depend on it.

use std::time::Instant;

use chronik_admin_types::ErrorCode::NotFound;
use chronik_admin_types::v1::{ADMIN_API_CLIENT, PartitioningRequest, TOPIC_CLIENTS};
use chronik_common::admin::AdminError;
use chronik_partitioner::{Evidence, Partitioner, Partitioning};

use super::placement::{Need, Placement};
use super::report::Failure;
use crate::support::records::parsed::Line;
use crate::support::records::writer::Writer;
use crate::support::records::{PAUSE, cause};

/// Gives `placement` all that it needs to place these lines.
pub(super) async fn learn(
    writer: &Writer<'_>,
    placement: &mut Placement<'_>,
    lines: &[Line],
) -> Result<(), Failure> {
    let need = placement.need(lines);
    if need == Need::Nothing {
        return Ok(());
    }
    let request = PartitioningRequest {
        topic_id: Some(writer.producer.topic_id.clone()),
        all_keys: need == Need::AllKeys,
    };
    let began = Instant::now();
    loop {
        match writer.client.partitioning(writer.topic, &request).await {
            Ok(found) => {
                if may_be_own_keys(writer, &found).await {
                    placement.prefer_default();
                }
                placement.learn(found, lines);
            }
            Err(AdminError::Refused { problem, .. }) if problem.code == NotFound => {
                placement.proceed_unsampled("the node runs an older version", lines);
            }
            Err(error) if need == Need::Check => placement.proceed_unsampled(&cause(&error), lines),
            Err(error) if error.is_passing() && began.elapsed() < writer.timeout => {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            Err(error) => return Err(Failure::unsampled(error)),
        }
        return Ok(());
    }
}

/// The first keys that this command writes to a new topic often fit other partitioners too. That must not stop the next
/// command, unless a Kafka client writes to the topic as well.
async fn may_be_own_keys(writer: &Writer<'_>, found: &Partitioning) -> bool {
    let is_ambiguous = found.evidence == Evidence::FewKeys && found.candidates.len() > 1;
    is_ambiguous && found.candidates.contains(&Partitioner::Murmur2) && has_only_admin_writers(writer).await
}

async fn has_only_admin_writers(writer: &Writer<'_>) -> bool {
    let Ok(recent) = writer.client.fetch(&TOPIC_CLIENTS, [writer.topic], &[]).await else { return false };
    let mut writers = recent.clients.iter().filter(|client| client.write_age_ms.is_some()).peekable();
    writers.peek().is_some() && writers.all(|client| client.client_id == ADMIN_API_CLIENT)
}
