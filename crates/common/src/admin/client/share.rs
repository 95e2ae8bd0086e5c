//! The call that lists the discarded records of a share group.

use chronik_admin_types::v1::{DISCARDED_RECORDS, DiscardFilter, DiscardedRecords};

use super::{AdminClient, AdminError};

impl AdminClient {
    /// Returns up to `limit` ranges of the records that a share group has discarded.
    pub async fn discarded_records(
        &self,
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
        self.fetch(&DISCARDED_RECORDS, [group], &query).await
    }
}
