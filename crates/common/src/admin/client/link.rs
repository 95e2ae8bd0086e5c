//! The calls about cluster links.

use chronik_admin_types::v1::{
    COMPARE_LINK, ChangeLinkRequest, CompareLinkRequest, DELETE_LINK, DESCRIBE_LINK, LIST_LINKS, LinkAnswer,
    LinkComparison, LinkInfo, LinkVerification, Links, PAUSE_LINK, PROMOTE_LINKED, PromoteLinkedRequest,
    PromotionReport, REATTACH, RESUME_LINK, ReattachRequest, Reattachment, VERIFY_LINK, VerifyLinkRequest,
};

use super::{AdminClient, AdminError};

impl AdminClient {
    /// Lists the links.
    pub async fn links(&self) -> Result<Links, AdminError> {
        self.fetch_current(&LIST_LINKS, [], &[]).await
    }

    /// Describes a link.
    pub async fn link_info(&self, link: &str) -> Result<LinkInfo, AdminError> {
        self.fetch_current(&DESCRIBE_LINK, [link], &[]).await
    }

    /// Pauses or resumes a link.
    pub async fn pause_link(
        &self,
        link: &str,
        request: &ChangeLinkRequest,
        pauses: bool,
    ) -> Result<LinkAnswer, AdminError> {
        self.send(if pauses { &PAUSE_LINK } else { &RESUME_LINK }, [link], request).await
    }

    /// Deletes promoted topics, so that their link copies them again.
    pub async fn reattach(&self, link: &str, request: &ReattachRequest) -> Result<Reattachment, AdminError> {
        self.send(&REATTACH, [link], request).await
    }

    /// Deletes a link.
    pub async fn delete_link(
        &self,
        link: &str,
        request: &ChangeLinkRequest,
    ) -> Result<LinkAnswer, AdminError> {
        self.send(&DELETE_LINK, [link], request).await
    }

    /// Promotes linked topics, or returns the progress if the checks take long. An empty `run` begins them.
    pub async fn promote_linked_topics(
        &self,
        request: &PromoteLinkedRequest,
        run: &str,
    ) -> Result<PromotionReport, AdminError> {
        self.send_with_query(&PROMOTE_LINKED, [], &[("run", run.to_owned())], request).await
    }

    /// Compares a link's topics, partition counts, log starts and group offsets with its source for a few seconds.
    pub async fn compare_link(
        &self,
        link: &str,
        request: &CompareLinkRequest,
    ) -> Result<LinkComparison, AdminError> {
        self.send(&COMPARE_LINK, [link], request).await
    }

    /// Compares a partition with its source for a few seconds.
    pub async fn verify_link(
        &self,
        topic: &str,
        request: &VerifyLinkRequest,
    ) -> Result<LinkVerification, AdminError> {
        self.send_with_query(&VERIFY_LINK, [topic], &[("partial", "true".to_owned())], request).await
    }
}
