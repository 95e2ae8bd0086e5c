//! The admin API's requests about cluster links.

use std::collections::BTreeMap;

use chronik_admin::ambient::{caller, consequences};
use chronik_admin::{Linking, ResponseFuture};
use chronik_admin_types::v1::{
    ChangeLinkRequest, CompareLinkRequest, LinkAnswer, LinkComparison, LinkInfo, LinkVerification, Links,
    NewLinkRequest, PromoteLinkedRequest, PromotionReport, ReattachRequest, Reattachment, Role,
    UpdateLinkRequest, VerifyLinkRequest,
};
use chronik_node::base::caller::Caller;

use super::problem::{problem, respond};
use crate::Node;

impl Linking for Node {
    fn links(&self) -> ResponseFuture<Links> {
        let links = self.links.clone();
        Box::pin(async move { Ok(links.list().await) })
    }

    fn link_for(&self, name: String, role: Role) -> ResponseFuture<LinkInfo> {
        respond(&self.links, async move |links| links.describe(&name, &Caller { role, ..caller() }).await)
    }

    fn link_principals(&self, name: &str) -> BTreeMap<String, String> {
        let image = self.context.metadata.image();
        image.link_named(name).map(|link| link.options.principals.clone()).unwrap_or_default()
    }

    fn create_link(&self, request: NewLinkRequest) -> ResponseFuture<LinkAnswer> {
        respond(&self.links, async move |links| links.create(request, &consequences()).await)
    }

    fn alter_link(&self, name: String, request: UpdateLinkRequest) -> ResponseFuture<LinkAnswer> {
        respond(&self.links, async move |links| links.alter(&name, request, &consequences()).await)
    }

    fn pause_link(
        &self,
        name: String,
        request: ChangeLinkRequest,
        pauses: bool,
    ) -> ResponseFuture<LinkAnswer> {
        respond(&self.links, async move |links| links.pause(&name, pauses, request.dry_run).await)
    }

    fn reattach(&self, name: String, request: ReattachRequest) -> ResponseFuture<Reattachment> {
        let (links, topics) = (self.links.clone(), self.topic_changes.clone());
        Box::pin(async move {
            chronik_operations::reattach::reattach(&links, &topics, &name, request, &caller())
                .await
                .map_err(problem)
        })
    }

    fn delete_link(&self, name: String, request: ChangeLinkRequest) -> ResponseFuture<LinkAnswer> {
        respond(&self.links, async move |links| links.delete(&name, request.dry_run).await)
    }

    fn promote_linked_for(
        &self,
        request: PromoteLinkedRequest,
        run: Option<String>,
        role: Role,
    ) -> ResponseFuture<PromotionReport> {
        respond(&self.links, async move |links| {
            links.promote(request, run, &Caller { role, ..caller() }).await
        })
    }

    fn compare_link(&self, name: String, request: CompareLinkRequest) -> ResponseFuture<LinkComparison> {
        respond(&self.links, async move |links| links.compare(name, request, &caller()).await)
    }

    fn verify_link_completely(
        &self,
        topic: String,
        request: VerifyLinkRequest,
    ) -> ResponseFuture<LinkVerification> {
        respond(&self.links, async move |links| links.verify_completely(&topic, request, &caller()).await)
    }

    fn verify_link(&self, topic: String, request: VerifyLinkRequest) -> ResponseFuture<LinkVerification> {
        respond(&self.links, async move |links| links.verify(&topic, request, &caller()).await)
    }
}
