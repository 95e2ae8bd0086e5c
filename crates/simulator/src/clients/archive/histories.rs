//! The operator of a cluster that runs the [pipeline](super::pipeline), and is rolled back, cloned or restored.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::PrimaryActive;
use chronik_admin_types::v1::AcknowledgeTransactionsRequest;
use chronik_admin_types::v1::{
    CopyRole, DeleteTopicRequest, EraseTopicRequest, PromoteRequest, Promoted, RestoreRequest,
    TimelineRequest,
};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{OffsetQuery, OffsetSpec};
use chronik_metadata::{LEVELS, MetadataImage};
use chronik_node::base::caller::Caller;
use kafka_protocol::error::ResponseError;
use tokio::time::sleep;

use super::checks::STEADILY;
use super::model::Record;
use super::pipeline::{TIERED_TOPICS, TOPICS};
use super::requests::{batch, until};
use crate::clients::session::Connection;
use crate::clients::{Session, patient};
use crate::commands::{Commands, Queries};

/// The latest metadata, once the cluster has the newest feature level.
pub async fn current_image(mut session: Session) -> Result<Arc<MetadataImage>, String> {
    let read = async |node: Node| node.confirm_metadata().await.then(|| node.image());
    Ok(until!(
        "the cluster has the newest feature level",
        session.call_any(read).await?.filter(|image| image.level() == LEVELS.newest)
    ))
}

/// Waits until an idle cluster has archived everything, and verifies the archive. Returns its timeline.
pub async fn wait_archived(mut session: Session) -> Result<String, String> {
    let mut status = None;
    until!(format!("everything is archived: {status:?}"), {
        for pause in [Duration::ZERO, STEADILY] {
            sleep(pause).await;
            status = session.backup().await;
            status
                .as_ref()
                .filter(|it| it.behind_ms == Some(0) && it.nodes.iter().all(|node| node.trouble.is_none()))?;
        }
        Some(())
    });
    for name in TOPICS {
        let mut next = Some(0);
        while let Some(offset) = next {
            let verify = async move |node: Node| node.verify_backup(name.to_owned(), 0, offset).await;
            let report = until!(format!("{name} is verified"), session.call_any(verify).await?.ok());
            if report.missing > 0 || !report.damaged.is_empty() {
                return Err(format!("The archive of {name} is faulty: {report:?}."));
            }
            next = report.next_offset;
        }
    }
    let timeline = until!("the store lists the cluster's timeline", {
        let all = session.call_any(async |node| node.archived_clusters().await).await?.ok()?.clusters;
        all.into_iter().find(|it| it.own && it.topics >= TOPICS.len() as u64)
    });
    session.trace(format_args!("has archived everything in {}", timeline.cluster));
    Ok(timeline.cluster)
}

/// Waits until the records that the tiered topics have now are only in the store.
pub async fn wait_tiered(mut session: Session) -> Result<(), String> {
    for name in TIERED_TOPICS {
        let end = until!(format!("{name} is served"), offset(&mut session, name, OffsetSpec::Latest).await);
        until!(
            format!("{name} is tiered up to offset {end}"),
            offset(&mut session, name, OffsetSpec::EarliestLocal).await.filter(|start| *start >= end)
        );
    }
    Ok(())
}

async fn offset(session: &mut Session, name: &str, spec: OffsetSpec) -> Option<i64> {
    let query = OffsetQuery { partition: 0, spec, current_leader_epoch: None, read_committed: false };
    let list = async move |node: Node, connection: Connection, topic| {
        node.list_offset(&connection, topic, query).await
    };
    Some(session.call_leader(name, None, list).await?.ok()?.offset)
}

/// Waits until health reports that archiving is paused, and resumes it.
pub async fn resume_archiving(mut session: Session, role: CopyRole) -> Result<(), String> {
    until!("health reports that archiving is paused", {
        let report = session.call_any(patient::health).await??;
        report.findings.into_iter().find(|finding| finding.code == "archive_paused")
    });
    let resume = async move |node: Node| {
        node.resume_archiving(TimelineRequest { role: Some(role), ..TimelineRequest::default() }).await
    };
    until!("archiving is resumed", session.call_any(resume).await?.ok());
    session.trace(format_args!("resumes archiving"));
    Ok(())
}

/// Waits until a recovery is checked for incomplete transactions, and acknowledges them. Returns their descriptions.
pub async fn acknowledge_transactions(mut session: Session) -> Result<Vec<String>, String> {
    let request = |until_ms: Option<i64>| {
        let request = AcknowledgeTransactionsRequest { until_ms, dry_run: until_ms.is_none(), reason: None };
        move |node: Node| node.acknowledge_transactions(request)
    };
    let shown = until!("the transactions are checked", session.call_any(request(None)).await?.ok());
    until!("the transactions are acknowledged", session.call_any(request(Some(shown.until_ms))).await?.ok());
    session.trace(format_args!("acknowledges {shown:?}"));
    Ok(shown.producers)
}

/// Requests in a clone that its original's timeline be abandoned, which must fail.
pub async fn abandon_original(mut session: Session, timeline: String) -> Result<(), String> {
    let abandon = async move |node: Node| node.abandon_timeline(timeline, TimelineRequest::default()).await;
    match session.call_any(abandon).await {
        Some(Ok(abandoned)) => {
            Err(format!("It has abandoned {}, which is its original's.", abandoned.timeline))
        }
        _ => Ok(()),
    }
}

/// Deletes all topics permanently, and requests a purge of the first, which the cluster may reject.
pub async fn delete_topics(mut session: Session) -> Result<(), String> {
    for name in TOPICS {
        let delete = async move |node: Node| {
            node.delete_topic(
                name.to_owned(),
                DeleteTopicRequest { for_good: true, ..DeleteTopicRequest::default() },
            )
            .await
        };
        until!(
            format!("{name} is deleted"),
            session.call_any(delete).await?.err().is_none_or(|problem| problem.status == 404).then_some(())
        );
    }
    session.rest().await;
    let purge = async |node: Node| node.erase_topic(TOPICS[0].to_owned(), EraseTopicRequest::default()).await;
    let response = session.call_any(purge).await;
    session.trace(format_args!("has deleted its topics, and purges one: {response:?}"));
    Ok(())
}

/// How much of a timeline is restored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The state at this time, in milliseconds since 1970.
    Until(i64),
    Latest,
    /// The cluster becomes a standby.
    Follow,
}

/// Restores a timeline into an empty cluster. Returns the warnings.
pub async fn restore(mut session: Session, timeline: String, extent: Extent) -> Result<Vec<String>, String> {
    let at_ms = if let Extent::Until(at_ms) = extent { Some(at_ms) } else { None };
    let request = RestoreRequest {
        cluster: Some(timeline.clone()),
        at_ms,
        follow: extent == Extent::Follow,
        ..RestoreRequest::default()
    };
    let mut problem = None;
    let report = until!(format!("{timeline} is restored: {problem:?}"), {
        let request = request.clone();
        let response = session
            .call_any(async move |node| {
                node.restore(request, Caller::unbound(chronik_admin_types::v1::Role::Operator)).await
            })
            .await?;
        response.map_err(|error| problem = Some(error)).ok()
    });
    session.trace(format_args!("restores {report:?}"));
    if report.needs_acceptance
        || report.topics.iter().any(|topic| topic.missing > 0 || topic.obstacle.is_some())
    {
        return Err(format!("The restore is incomplete: {report:?}."));
    }
    Ok(report.warnings)
}

/// Requests a promotion while the primary runs and archives, which must fail.
pub async fn promote_too_early(mut session: Session) -> Result<(), String> {
    let response = until!("the promotion is rejected", {
        let response = session.call_any(async |node| node.promote(PromoteRequest::default()).await).await?;
        Some(response).filter(|it| it.as_ref().err().is_none_or(|problem| problem.code == PrimaryActive))
    });
    response.map_or(Ok(()), |report| Err(format!("It was promoted beside its running primary: {report:?}.")))
}

/// Promotes a standby, by force if its primary runs. Only the promotion of one whose primary is gone is complete.
pub async fn promote(mut session: Session, primary_runs: bool) -> Result<Promoted, String> {
    let mut problem = None;
    let report = until!(format!("the standby is promoted: {problem:?}"), {
        let request = PromoteRequest { force: primary_runs, ..PromoteRequest::default() };
        let response = session.call_any(async move |node| node.promote(request).await).await?;
        response.map_err(|error| problem = Some(error)).ok()
    });
    session.trace(format_args!("is promoted: {report:?}"));
    if !report.fenced || report.primary_was_active != primary_runs {
        return Err(format!("The promotion has left no fence, or has misjudged its primary: {report:?}."));
    }
    Ok(report)
}

/// Waits until the cluster has recorded a fence, and health reports it.
pub async fn wait_fenced(mut session: Session) -> Result<(), String> {
    until!("the primary is fenced", {
        let snapshot = session.call_any(async |node| node.cluster_snapshot().await).await?.ok()?;
        snapshot.image.timelines().fences().first()?;
        let report = session.call_any(patient::health).await??;
        report.findings.into_iter().find(|finding| finding.code == "fenced")
    });
    Ok(())
}

/// Checks that a fenced cluster rejects a record.
pub async fn check_fenced(mut session: Session) -> Result<(), String> {
    let response = until!("the fenced cluster responds to a producer", {
        let id = session.topic(TOPICS[0]).await?.id;
        let producer = session.call_any(async |node| node.init_producer_id().await).await?.ok()?;
        session
            .append(TOPICS[0], id, batch(&[Record { key: 0, value: Some(0) }], producer, 0, false), None)
            .await
    });
    if response != Err(ResponseError::PolicyViolation) {
        return Err(format!("It is fenced, but its response to a producer is {response:?}."));
    }
    Ok(())
}
