//! A backend without links. `tests/cluster/test_link.py` tests the routes.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    ChangeLinkRequest, CompareLinkRequest, LinkAnswer, LinkComparison, LinkInfo, LinkVerification, Links,
    NewLinkRequest, PromoteLinkedRequest, PromotionReport, ReattachRequest, Reattachment, Role,
    UpdateLinkRequest, VerifyLinkRequest,
};
use futures::future::ready;

use super::FakeNode;
use crate::{Linking, ResponseFuture};

fn empty<T: Default + Send + 'static>() -> ResponseFuture<T> {
    Box::pin(ready(Ok(T::default())))
}

impl Linking for FakeNode {
    fn links(&self) -> ResponseFuture<Links> {
        empty()
    }

    fn link_for(&self, _: String, _: Role) -> ResponseFuture<LinkInfo> {
        empty()
    }

    fn link_principals(&self, _: &str) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    fn create_link(&self, _: NewLinkRequest) -> ResponseFuture<LinkAnswer> {
        empty()
    }

    fn alter_link(&self, _: String, _: UpdateLinkRequest) -> ResponseFuture<LinkAnswer> {
        empty()
    }

    fn pause_link(&self, _: String, _: ChangeLinkRequest, _: bool) -> ResponseFuture<LinkAnswer> {
        empty()
    }

    fn reattach(&self, _: String, _: ReattachRequest) -> ResponseFuture<Reattachment> {
        empty()
    }

    fn delete_link(&self, _: String, _: ChangeLinkRequest) -> ResponseFuture<LinkAnswer> {
        empty()
    }

    fn promote_linked_for(
        &self,
        _: PromoteLinkedRequest,
        _: Option<String>,
        _: Role,
    ) -> ResponseFuture<PromotionReport> {
        empty()
    }

    fn compare_link(&self, _: String, _: CompareLinkRequest) -> ResponseFuture<LinkComparison> {
        empty()
    }

    fn verify_link_completely(&self, _: String, _: VerifyLinkRequest) -> ResponseFuture<LinkVerification> {
        empty()
    }

    fn verify_link(&self, _: String, _: VerifyLinkRequest) -> ResponseFuture<LinkVerification> {
        empty()
    }
}
