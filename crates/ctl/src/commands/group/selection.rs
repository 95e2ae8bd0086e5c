//! The arguments that select discarded records, and the request that lists them.

use chronik_admin_types::v1::{DISCARDED_RECORDS, DiscardCause, DiscardFilter, DiscardedRecords};
use chronik_common::admin::{AdminClient, AdminError};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use strum::IntoEnumIterator;

use crate::support::input::topic_partition;
use crate::support::{completion, time};

/// Which discarded records of which group are meant.
#[derive(Debug, Clone, Args)]
pub struct SelectionArgs {
    /// Name of the share group
    #[arg(add = completion::groups())]
    pub group: String,

    /// Only this partition, such as jobs-3
    #[arg(value_name = "TOPIC-PARTITION", value_parser = topic_partition, add = completion::partitions())]
    pub partition: Option<(String, i32)>,

    /// Only this topic
    #[arg(long, conflicts_with = "partition", add = completion::topics())]
    pub topic: Option<String>,

    /// Only this offset of the partition, or a range such as 120-135
    #[arg(long, value_name = "RANGE", requires = "partition", value_parser = offsets)]
    pub offsets: Option<(i64, i64)>,

    /// Only records discarded for this cause
    #[arg(long, ignore_case = true, value_parser = causes())]
    pub cause: Option<DiscardCause>,

    /// Only records discarded since a time, such as 2026-11-28T08:00:00Z, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub since: Option<i64>,
}

impl SelectionArgs {
    pub(super) fn filter(&self) -> DiscardFilter {
        let (topic, partition) = self.partition.clone().unzip();
        let (first_offset, last_offset) = self.offsets.unzip();
        let topic = topic.or_else(|| self.topic.clone());
        DiscardFilter { topic, partition, first_offset, last_offset, cause: self.cause, since_ms: self.since }
    }
}

/// Returns up to `limit` ranges of the records that a share group has discarded.
pub(super) async fn discarded_records(
    client: &AdminClient,
    group: &str,
    filter: &DiscardFilter,
    limit: u16,
) -> Result<DiscardedRecords, AdminError> {
    let number = |value: Option<i64>| value.map(|value| value.to_string());
    let query = [
        ("topic", filter.topic.clone()),
        ("partition", number(filter.partition.map(i64::from))),
        ("first_offset", number(filter.first_offset)),
        ("last_offset", number(filter.last_offset)),
        ("cause", filter.cause.map(|cause| cause.name().to_owned())),
        ("since_ms", number(filter.since_ms)),
        ("limit", Some(limit.to_string())),
    ];
    let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    client.fetch(&DISCARDED_RECORDS, [group], &query).await
}

fn causes() -> impl TypedValueParser<Value = DiscardCause> {
    PossibleValuesParser::new(DiscardCause::iter().map(DiscardCause::name))
        .try_map(|name| serde_json::from_value::<DiscardCause>(name.to_ascii_lowercase().into()))
}

pub(super) fn offsets(text: &str) -> Result<(i64, i64), &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = first.trim().parse().ok().zip(last.trim().parse().ok());
    range
        .filter(|(first, last)| first <= last)
        .ok_or("expected an offset, or an ascending range such as 120-135")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_are_read_as_the_list_prints_them() {
        assert_eq!((offsets("7"), offsets("12-15")), (Ok((7, 7)), Ok((12, 15))));
        for text in ["", "-1", "5-", "9-3", "1--2", "1,2"] {
            assert!(offsets(text).is_err(), "{text}");
        }
    }
}
