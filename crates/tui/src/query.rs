//! The requests for data that is not in the stream.

use chronik_admin_types::v1::{
    CAN_STOP_NODE, ClientActivity, DESCRIBE_GROUP, DESCRIBE_TOPIC, LIST_ACLS, LIST_CLIENTS, LIST_QUOTAS,
    LIST_USERS, MEASUREMENTS, MeasurementFilter, PAST_STATE, TRAFFIC_USAGE, TrafficUsageFilter, USER_USAGE,
    UsageGrouping,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::now_ms;

use crate::event::{Period, QueryResult, Question, SeriesReport, Subject, TopicReport, Unlisted, UserReport};
use crate::texts::growth_start;

/// Runs a query about the selection; `None` if no result is available now.
pub(crate) async fn query(client: &AdminClient, question: Question) -> Option<QueryResult> {
    Some(match question {
        Question::Group(name) => {
            QueryResult::Group(Box::new(client.fetch(&DESCRIBE_GROUP, [&name], &[]).await.ok()?))
        }
        Question::CanStop(node) => {
            QueryResult::CanStop(client.fetch(&CAN_STOP_NODE, [&node.to_string()], &[]).await.ok()?)
        }
        Question::Clients => QueryResult::Clients(list_clients(client, None).await),
        Question::Users => QueryResult::Users(Box::new(list_users(client).await)),
        Question::Series(subject, period) => {
            QueryResult::Series(Box::new(series(client, subject, period).await?))
        }
        Question::PastState(at_ms) => QueryResult::PastState(Box::new(
            client.fetch(&PAST_STATE, [], &[("at_ms", at_ms.to_string())]).await.ok()?,
        )),
        Question::Usage(period) => {
            let usage = client.fetch_current(&TRAFFIC_USAGE, [], &by_principal(period).query()).await;
            QueryResult::Usage(period, usage.map_err(|error| error.to_string()))
        }
        Question::Topic(topic) => {
            let (detail, clients, schemas) = tokio::join!(
                client.fetch(&DESCRIBE_TOPIC, [&topic], &[]),
                list_clients(client, Some(&topic)),
                client.topic_schemas(&topic)
            );
            let settings = detail.map(|detail| detail.config).map_err(|error| error.to_string());
            QueryResult::Topic(Box::new(TopicReport { topic, settings, clients, schemas }))
        }
    })
}

/// The most clients that are polled. The nodes return those with a diagnosis first.
const MAX_CLIENTS: usize = 1_000;

async fn list_clients(client: &AdminClient, topic: Option<&str>) -> Result<ClientActivity, String> {
    let mut query = vec![("limit", MAX_CLIENTS.to_string())];
    query.extend(topic.map(|topic| ("topic", topic.to_owned())));
    let list = client.fetch(&LIST_CLIENTS, [], &query).await;
    list.map(ClientActivity::by_application).map_err(|error| error.to_string())
}

async fn list_users(client: &AdminClient) -> UserReport {
    let unlisted = |error| match error {
        AdminError::Refused { problem, .. } | AdminError::Unauthorized { problem, .. }
            if problem.status == 403 =>
        {
            Unlisted::Denied
        }
        error => Unlisted::Failed(error.to_string()),
    };
    let (users, acls, quotas, usage) = tokio::join!(
        client.fetch(&LIST_USERS, [], &[]),
        client.fetch(&LIST_ACLS, [], &[]),
        client.fetch(&LIST_QUOTAS, [], &[]),
        client.fetch(&USER_USAGE, [], &[])
    );
    UserReport {
        users: users.map_err(unlisted),
        acls: acls.map_err(unlisted),
        quotas: quotas.map_err(unlisted),
        usage: usage.map_err(unlisted),
    }
}

/// The most rows of usage in the details.
const MAX_USAGE_ROWS: usize = 8;

fn by_principal(Period { length_ms, until_ms }: Period) -> TrafficUsageFilter {
    let since_ms = Some(until_ms.unwrap_or_else(now_ms) - length_ms);
    TrafficUsageFilter { since_ms, until_ms, by: UsageGrouping::Principal, ..TrafficUsageFilter::default() }
}

async fn series(client: &AdminClient, subject: Subject, period: Period) -> Option<SeriesReport> {
    let mut usage = TrafficUsageFilter { limit: Some(MAX_USAGE_ROWS), ..by_principal(period) };
    let mut filter = MeasurementFilter {
        since_ms: usage.since_ms,
        until_ms: usage.until_ms,
        ..MeasurementFilter::default()
    };
    match subject.clone() {
        Subject::Topic(topic) => (filter.topic, usage.topic) = (Some(topic.clone()), Some(topic)),
        Subject::Group(group, topic) => (filter.group, usage.topic) = (Some(group), topic),
        Subject::Principal(name) => {
            (filter.principal, usage.principal, usage.by) =
                (Some(name.clone()), Some(name), UsageGrouping::Topic);
        }
    }
    let measurements = client.fetch_current(&MEASUREMENTS, [], &filter.query()).await.ok()?;
    usage.since_ms = growth_start(&measurements, &measurements.lag).or(usage.since_ms);
    let mut usage = match (&usage.topic, &usage.principal) {
        (None, None) => None,
        _ => Some(client.fetch_current(&TRAFFIC_USAGE, [], &usage.query()).await.ok()?),
    };
    // A group's lag comes from the producers, so these come first.
    if let (Subject::Group(..), Some(usage)) = (&subject, &mut usage) {
        usage.rows.sort_by_key(|row| std::cmp::Reverse(row.bytes_in));
    }
    Some(SeriesReport { subject, period, measurements, usage })
}
