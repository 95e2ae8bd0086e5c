//! Methods of the client with superseded types.

use chronik_admin_types::v1::{
    ALTER_LINK, ALTER_SETTINGS, AlterSettingsRequest, COPY_OFFSETS, CREATE_KEY, CREATE_LINK,
    CopyOffsetsRequest, DESCRIBE_GROUP, DESCRIBE_LINK, LIST_AUDIT, LIST_CONNECTIONS, LIST_EVENTS,
    LIST_GROUPS, LIST_KEYS, LIST_NODES, LIST_TRANSACTIONS, LinkAnswer, PROMOTE_LINKED, PromoteLinkedRequest,
    RECOVER_PARTITIONS, REDELIVER, RESET_LIVE_OFFSETS, RESET_OFFSETS, RESTORE, RecoveryRequest,
    RedeliverRequest, ResetOffsetsRequest, RestoreRequest, SKIP_RECORDS, TIMELINE, UNDO, UndoRequest,
    VERIFY_BACKUP,
};

use super::{
    AlterLinkRequest, AlteredSettings, AlteredSettingsWithEffect, AuditLog, AuditLogWithHazards,
    ClientConnections, ConnectionsWithMetrics, CreateKeyRequest, CreateKeyWithRightsRequest,
    CreateLinkRequest, Events, GroupDescription, GroupDetail, GroupListing, GroupWithTasks, Groups, Keys,
    KeysWithRights, LinkDescription, LinkDetail, LinkExtras, LinkPromotion, LinkPromotionWithProgress,
    NewKey, NewKeyWithRights, Nodes, OffsetsAnswer, RecoveryAnswer, Redelivery, ResetOffsetsAnswer,
    RestoreAnswer, RestoreReport, SkipRequest, Timeline, TypedGroupListing, UndoAnswer, UndoReport,
    UnfinishedTransactions, VerifiedLog, WithLinkExtras,
};
use crate::admin::client::too_old_for;
use crate::admin::{AdminClient, AdminError, Query};

impl AdminClient {
    /// The open connections of Kafka clients. Needs no quorum. Query: `node`, `listener`, `host`, `principal`,
    /// `client_id`, `software`, `sort`, `limit`.
    #[deprecated(note = "use `list_connections`")]
    pub async fn connections(&self, query: &Query<'_>) -> Result<ClientConnections, AdminError> {
        self.fetch_current(&LIST_CONNECTIONS.with_types(), [], query)
            .await
            .map_err(too_old_for("listing connections"))
    }

    /// Like [`AdminClient::connections`], with the metrics that the clients push. The query can also have `group`.
    #[deprecated(note = "use `list_connections`")]
    pub async fn connections_with_metrics(
        &self,
        query: &Query<'_>,
    ) -> Result<ConnectionsWithMetrics, AdminError> {
        self.fetch_current(&LIST_CONNECTIONS.with_types(), [], query)
            .await
            .map_err(too_old_for("listing connections"))
    }

    /// Like [`AdminClient::audit`], with the hazards of each change.
    #[deprecated(note = "use `admin::endpoints::LIST_AUDIT`")]
    pub async fn audit_with_hazards(&self, query: &Query<'_>) -> Result<AuditLogWithHazards, AdminError> {
        self.fetch(&LIST_AUDIT.with_types(), [], query).await
    }

    /// The transactions that have not ended.
    #[deprecated(note = "use `admin::endpoints::LIST_TRANSACTIONS`")]
    pub async fn transactions(&self) -> Result<UnfinishedTransactions, AdminError> {
        self.fetch(&LIST_TRANSACTIONS.with_types(), [], &[]).await
    }

    /// Describes a link.
    #[deprecated(note = "use `link_info`")]
    pub async fn link(&self, link: &str) -> Result<LinkDetail, AdminError> {
        Ok(self.describe_link(link).await?.detail)
    }

    /// Like [`Self::link`], with the principal mapping.
    #[deprecated(note = "use `link_info`")]
    pub async fn describe_link(&self, link: &str) -> Result<LinkDescription, AdminError> {
        self.fetch_current(&DESCRIBE_LINK.with_types(), [link], &[]).await
    }

    /// Creates a link.
    #[deprecated(note = "use `admin::endpoints::CREATE_LINK`")]
    pub async fn create_link(&self, request: &CreateLinkRequest) -> Result<LinkAnswer, AdminError> {
        self.send(&CREATE_LINK.with_types(), [], request).await
    }

    /// Changes a link.
    #[deprecated(note = "use `admin::endpoints::ALTER_LINK`")]
    pub async fn alter_link(&self, link: &str, request: &AlterLinkRequest) -> Result<LinkAnswer, AdminError> {
        self.send(&ALTER_LINK.with_types(), [link], request).await
    }

    /// Like [`AdminClient::create_link`]. Older nodes reject extras that are set.
    #[deprecated(note = "use `admin::endpoints::CREATE_LINK`")]
    pub async fn create_link_with(
        &self,
        request: &CreateLinkRequest,
        extras: LinkExtras,
    ) -> Result<LinkAnswer, AdminError> {
        self.send(&CREATE_LINK.with_types(), [], &WithLinkExtras { request, extras }).await
    }

    /// Like [`AdminClient::alter_link`]. Older nodes reject extras that are set.
    #[deprecated(note = "use `admin::endpoints::ALTER_LINK`")]
    pub async fn alter_link_with(
        &self,
        link: &str,
        request: &AlterLinkRequest,
        extras: LinkExtras,
    ) -> Result<LinkAnswer, AdminError> {
        self.send(&ALTER_LINK.with_types(), [link], &WithLinkExtras { request, extras }).await
    }

    /// Promotes linked topics.
    #[deprecated(note = "use `promote_linked_topics`")]
    pub async fn promote_linked(&self, request: &PromoteLinkedRequest) -> Result<LinkPromotion, AdminError> {
        self.send(&PROMOTE_LINKED.with_types(), [], request).await
    }

    /// Like [`Self::promote_linked`], but returns the progress if the checks take long. An empty `run` begins them.
    #[deprecated(note = "use `promote_linked_topics`")]
    pub async fn continue_promotion(
        &self,
        request: &PromoteLinkedRequest,
        run: &str,
    ) -> Result<LinkPromotionWithProgress, AdminError> {
        self.send_with_query(&PROMOTE_LINKED.with_types(), [], &[("run", run.to_owned())], request).await
    }

    /// Returns all API keys with their rights, without their secrets.
    #[deprecated(note = "use `admin::endpoints::LIST_KEYS`")]
    pub async fn keys_with_rights(&self) -> Result<KeysWithRights, AdminError> {
        self.fetch(&LIST_KEYS.with_types(), [], &[]).await
    }

    /// Creates an API key with rights. Only this response contains the secret.
    #[deprecated(note = "use `admin::endpoints::CREATE_KEY`")]
    pub async fn create_key_with_rights(
        &self,
        request: &CreateKeyWithRightsRequest,
    ) -> Result<NewKeyWithRights, AdminError> {
        self.send(&CREATE_KEY.with_types(), [], request).await
    }

    /// Sets and removes run-time values of node settings.
    #[deprecated(note = "use `change_settings`")]
    pub async fn alter_settings(
        &self,
        request: &AlterSettingsRequest,
    ) -> Result<AlteredSettings, AdminError> {
        Ok(self.alter_settings_with_effect(request).await?.altered)
    }

    /// Like [`AdminClient::alter_settings`]; the dry run of topic defaults also counts the records that they delete.
    #[deprecated(note = "use `change_settings`")]
    pub async fn alter_settings_with_effect(
        &self,
        request: &AlterSettingsRequest,
    ) -> Result<AlteredSettingsWithEffect, AdminError> {
        let altered = self.send(&ALTER_SETTINGS.with_types(), [], request).await;
        altered.map_err(too_old_for("changing settings at run time"))
    }

    /// Like [`Self::groups`], with the names of the share groups.
    #[deprecated(note = "use `admin::endpoints::LIST_GROUPS`")]
    pub async fn group_listing(&self) -> Result<GroupListing, AdminError> {
        self.fetch(&LIST_GROUPS.with_types(), [], &[]).await
    }

    /// Like [`Self::group`], with the delivery state of a share group.
    #[deprecated(note = "use `admin::endpoints::DESCRIBE_GROUP`")]
    pub async fn group_description(&self, group: &str) -> Result<GroupDescription, AdminError> {
        self.fetch(&DESCRIBE_GROUP.with_types(), [group], &[]).await
    }

    /// Like [`Self::group_listing`], with the names of the Streams groups.
    #[deprecated(note = "use `admin::endpoints::LIST_GROUPS`")]
    pub async fn typed_group_listing(&self) -> Result<TypedGroupListing, AdminError> {
        self.fetch(&LIST_GROUPS.with_types(), [], &[]).await
    }

    /// Like [`Self::group_description`], with the tasks of a Streams group.
    #[deprecated(note = "use `admin::endpoints::DESCRIBE_GROUP`")]
    pub async fn group_with_tasks(&self, group: &str) -> Result<GroupWithTasks, AdminError> {
        self.fetch(&DESCRIBE_GROUP.with_types(), [group], &[]).await
    }

    /// Delivers discarded records to their share group again.
    #[deprecated(note = "use `admin::endpoints::REDELIVER`")]
    pub async fn redeliver(&self, group: &str, request: &RedeliverRequest) -> Result<Redelivery, AdminError> {
        self.send(&REDELIVER.with_types(), [group], request).await
    }

    /// Moves a group past a record.
    #[deprecated(note = "use `admin::endpoints::SKIP_RECORDS`")]
    pub async fn skip_records(
        &self,
        group: &str,
        request: &SkipRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&SKIP_RECORDS.with_types(), [group], request).await
    }

    /// Sets the offsets of a group that may have members.
    #[deprecated(note = "use `admin::endpoints::RESET_LIVE_OFFSETS`")]
    pub async fn reset_live_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&RESET_LIVE_OFFSETS.with_types(), [group], request).await
    }

    /// Like [`AdminClient::reset_offsets`]; the response also says whether the group is created.
    #[deprecated(note = "use `admin::endpoints::RESET_OFFSETS`")]
    pub async fn set_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&RESET_OFFSETS.with_types(), [group], request).await
    }

    /// Copies the committed offsets of another group to this one.
    #[deprecated(note = "use `admin::endpoints::COPY_OFFSETS`")]
    pub async fn copy_offsets(
        &self,
        group: &str,
        request: &CopyOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&COPY_OFFSETS.with_types(), [group], request).await
    }

    /// Undoes the change of an audit entry.
    #[deprecated(note = "use `admin::endpoints::UNDO`")]
    pub async fn undo(&self, id: &str, request: &UndoRequest) -> Result<UndoAnswer, AdminError> {
        Ok(self.undo_with_report(id, request).await?.answer)
    }

    /// Like [`AdminClient::undo`]; the response also says which records are restored, and which are not.
    #[deprecated(note = "use `admin::endpoints::UNDO`")]
    pub async fn undo_with_report(&self, id: &str, request: &UndoRequest) -> Result<UndoReport, AdminError> {
        self.send(&UNDO.with_types(), [id], request).await
    }

    /// All nodes.
    #[deprecated(note = "use `admin::endpoints::LIST_NODES`")]
    pub async fn nodes(&self) -> Result<Nodes, AdminError> {
        self.fetch(&LIST_NODES.with_types(), [], &[]).await
    }

    /// Reads back what the archive has of a partition, from an offset on, for a few seconds.
    #[deprecated(note = "use `admin::endpoints::VERIFY_BACKUP`")]
    pub async fn verify(&self, topic: &str, partition: u64, from: i64) -> Result<VerifiedLog, AdminError> {
        self.fetch(&VERIFY_BACKUP.with_types(), [topic, &partition.to_string(), &from.to_string()], &[]).await
    }

    /// Restores topics from the archive. Retries while a node is scanning it.
    #[deprecated(note = "use `restore_topics`")]
    pub async fn restore(&self, request: &RestoreRequest) -> Result<RestoreAnswer, AdminError> {
        self.until_complete(&RESTORE.with_types(), request).await
    }

    /// Like [`Self::restore`], with the warnings. Older nodes return none.
    #[deprecated(note = "use `restore_topics`")]
    pub async fn restore_with_warnings(&self, request: &RestoreRequest) -> Result<RestoreReport, AdminError> {
        self.until_complete(&RESTORE.with_types(), request).await
    }

    /// Recovers partitions that have lost a majority of their replicas; a dry run only reports what survives.
    #[deprecated(note = "use `admin::endpoints::RECOVER_PARTITIONS`")]
    pub async fn recover(&self, request: &RecoveryRequest) -> Result<RecoveryAnswer, AdminError> {
        self.send(&RECOVER_PARTITIONS.with_types(), [], request).await
    }

    /// All consumer groups.
    #[deprecated(note = "use `admin::endpoints::LIST_GROUPS`")]
    pub async fn groups(&self) -> Result<Groups, AdminError> {
        self.fetch(&LIST_GROUPS.with_types(), [], &[]).await
    }

    /// One consumer group.
    #[deprecated(note = "use `admin::endpoints::DESCRIBE_GROUP`")]
    pub async fn group(&self, group: &str) -> Result<GroupDetail, AdminError> {
        self.fetch(&DESCRIBE_GROUP.with_types(), [group], &[]).await
    }

    /// Sets the committed offsets of a group without members.
    #[deprecated(note = "use `admin::endpoints::RESET_OFFSETS`")]
    pub async fn reset_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<ResetOffsetsAnswer, AdminError> {
        let mut endpoint = RESET_OFFSETS.with_types();
        endpoint.is_slow = false;
        self.send(&endpoint, [group], request).await
    }

    /// Returns what happened in the cluster. Query: `since_ms`, `limit`, `kind`, `object`. Needs no quorum.
    #[deprecated(note = "use `admin::endpoints::LIST_EVENTS`")]
    pub async fn journal(&self, query: &Query<'_>) -> Result<Events, AdminError> {
        self.fetch_current(&LIST_EVENTS.with_types(), [], query).await
    }

    /// Returns everything that concerns an object, such as `orders-3` or `node 2`. Query: `since_ms`. Needs no quorum.
    #[deprecated(note = "use `admin::endpoints::TIMELINE`")]
    pub async fn why(&self, object: &str, query: &Query<'_>) -> Result<Timeline, AdminError> {
        self.fetch_current(&TIMELINE.with_types(), [object], query).await
    }

    /// Returns the changes that were asked for, and who asked. Query: `since_ms`, `limit`, `object`.
    #[deprecated(note = "use `admin::endpoints::LIST_AUDIT`")]
    pub async fn audit(&self, query: &Query<'_>) -> Result<AuditLog, AdminError> {
        self.fetch(&LIST_AUDIT.with_types(), [], query).await
    }

    /// All API keys, without their secrets.
    #[deprecated(note = "use `admin::endpoints::LIST_KEYS`")]
    pub async fn keys(&self) -> Result<Keys, AdminError> {
        self.fetch(&LIST_KEYS.with_types(), [], &[]).await
    }

    /// Creates an API key. Only this response contains the secret.
    #[deprecated(note = "use `admin::endpoints::CREATE_KEY`")]
    pub async fn create_key(&self, request: &CreateKeyRequest) -> Result<NewKey, AdminError> {
        self.send(&CREATE_KEY.with_types(), [], request).await
    }
}
