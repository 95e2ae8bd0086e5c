//! The calls about cluster links.

use std::time::Duration;

use reqwest::Method;

use super::v1::escaped;
use super::{AdminClient, AdminError};
use crate::admin::v1::{
    AlterLinkRequest, ChangeLinkRequest, CompareLinkRequest, CreateLinkRequest, LinkAnswer, LinkComparison,
    LinkDescription, LinkDetail, LinkExtras, LinkPromotion, LinkPromotionWithProgress, LinkVerification,
    Links, PromoteLinkedRequest, ReattachRequest, Reattachment, VerifyLinkRequest, WithLinkExtras,
};

/// How long a node may take. It may have to wait for the source.
const TIMEOUT: Duration = Duration::from_secs(30);
const LINKS: &str = "admin/v1/links";

fn path(link: &str, action: &str) -> String {
    format!("{LINKS}/{}{action}", escaped(link))
}

impl AdminClient {
    /// Lists the links.
    pub async fn links(&self) -> Result<Links, AdminError> {
        self.question(LINKS).await
    }

    /// Describes a link.
    pub async fn link(&self, link: &str) -> Result<LinkDetail, AdminError> {
        Ok(self.describe_link(link).await?.detail)
    }

    /// Like [`Self::link`], with the principal mapping.
    pub async fn describe_link(&self, link: &str) -> Result<LinkDescription, AdminError> {
        self.question(&path(link, "")).await
    }

    /// Creates a link.
    pub async fn create_link(&self, request: &CreateLinkRequest) -> Result<LinkAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::POST, LINKS, request).await
    }

    /// Changes a link.
    pub async fn alter_link(&self, link: &str, request: &AlterLinkRequest) -> Result<LinkAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::PATCH, &path(link, ""), request).await
    }

    /// Like [`AdminClient::create_link`]. Older nodes reject extras that are set.
    pub async fn create_link_with(
        &self,
        request: &CreateLinkRequest,
        extras: LinkExtras,
    ) -> Result<LinkAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::POST, LINKS, &WithLinkExtras { request, extras }).await
    }

    /// Like [`AdminClient::alter_link`]. Older nodes reject extras that are set.
    pub async fn alter_link_with(
        &self,
        link: &str,
        request: &AlterLinkRequest,
        extras: LinkExtras,
    ) -> Result<LinkAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::PATCH, &path(link, ""), &WithLinkExtras { request, extras }).await
    }

    /// Pauses or resumes a link.
    pub async fn pause_link(
        &self,
        link: &str,
        request: &ChangeLinkRequest,
        pauses: bool,
    ) -> Result<LinkAnswer, AdminError> {
        let path = path(link, if pauses { "/pause" } else { "/resume" });
        self.change_within(TIMEOUT, Method::POST, &path, request).await
    }

    /// Deletes promoted topics, so that their link copies them again.
    pub async fn reattach(&self, link: &str, request: &ReattachRequest) -> Result<Reattachment, AdminError> {
        self.change_within(TIMEOUT, Method::POST, &path(link, "/reattach"), request).await
    }

    /// Deletes a link.
    pub async fn delete_link(
        &self,
        link: &str,
        request: &ChangeLinkRequest,
    ) -> Result<LinkAnswer, AdminError> {
        self.change_within(TIMEOUT, Method::DELETE, &path(link, ""), request).await
    }

    /// Promotes linked topics.
    pub async fn promote_linked(&self, request: &PromoteLinkedRequest) -> Result<LinkPromotion, AdminError> {
        self.change_within(TIMEOUT, Method::POST, "admin/v1/link-promotions", request).await
    }

    /// Like [`Self::promote_linked`], but returns the progress if the checks take long. An empty `run` begins them.
    pub async fn continue_promotion(
        &self,
        request: &PromoteLinkedRequest,
        run: &str,
    ) -> Result<LinkPromotionWithProgress, AdminError> {
        let path = format!("admin/v1/link-promotions?run={}", escaped(run));
        self.change_within(TIMEOUT, Method::POST, &path, request).await
    }

    /// Compares a link's topics, partition counts, log starts and group offsets with its source for a few seconds.
    pub async fn compare_link(
        &self,
        link: &str,
        request: &CompareLinkRequest,
    ) -> Result<LinkComparison, AdminError> {
        self.change_within(TIMEOUT, Method::POST, &path(link, "/compare"), request).await
    }

    /// Compares a partition with its source for a few seconds.
    pub async fn verify_link(
        &self,
        topic: &str,
        request: &VerifyLinkRequest,
    ) -> Result<LinkVerification, AdminError> {
        let path = format!("admin/v1/topics/{}/verify-link?partial=true", escaped(topic));
        self.change_within(TIMEOUT, Method::POST, &path, request).await
    }
}
