//! The calls that know share groups and Streams groups.

use super::{AdminClient, AdminError};
use crate::admin::v1::{
    DESCRIBE_GROUP, DESCRIBE_GROUP_WITH_TASKS, DISCARDED_RECORDS, DiscardFilter, DiscardedRecords,
    GroupDescription, GroupListing, GroupWithTasks, LIST_GROUPS, LIST_GROUPS_WITH_TYPES, REDELIVER,
    RedeliverRequest, Redelivery, TypedGroupListing,
};

impl AdminClient {
    /// Like [`Self::groups`], with the names of the share groups.
    pub async fn group_listing(&self) -> Result<GroupListing, AdminError> {
        self.fetch(&LIST_GROUPS, [], &[]).await
    }

    /// Like [`Self::group`], with the delivery state of a share group.
    pub async fn group_description(&self, group: &str) -> Result<GroupDescription, AdminError> {
        self.fetch(&DESCRIBE_GROUP, [group], &[]).await
    }

    /// Like [`Self::group_listing`], with the names of the Streams groups.
    pub async fn typed_group_listing(&self) -> Result<TypedGroupListing, AdminError> {
        self.fetch(&LIST_GROUPS_WITH_TYPES, [], &[]).await
    }

    /// Like [`Self::group_description`], with the tasks of a Streams group.
    pub async fn group_with_tasks(&self, group: &str) -> Result<GroupWithTasks, AdminError> {
        self.fetch(&DESCRIBE_GROUP_WITH_TASKS, [group], &[]).await
    }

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

    /// Delivers discarded records to their share group again.
    pub async fn redeliver(&self, group: &str, request: &RedeliverRequest) -> Result<Redelivery, AdminError> {
        self.send(&REDELIVER, [group], request).await
    }
}
