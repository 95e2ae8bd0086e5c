//! The checks of a link that may take longer than one request, and the verdict of a verification.
//!
//! Must never: call a copy equal unless everything was compared.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{
    Access, AuditAction, Endpoint, HttpMethod, LinkVerification, PromoteLinkedRequest, PromotionReport,
    Resource, Scope, VerifyLinkRequest,
};
use crate::units::count;

/// Opens linked topics for writes.
pub const PROMOTE_LINKED: Endpoint<PromoteLinkedRequest, PromotionReport, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/link-promotions",
    Access::Operator,
    &[
        Resource::Link(Scope::Body("link")),
        Resource::Topic(Scope::Body("topics")),
        Resource::Group(Scope::Any),
        Resource::Acl(Scope::Any),
    ],
    AuditAction::new("link.promote"),
    r#"{"topics": ["orders"], "dry_run": true}"#,
)
.slow()
.describe("links", "Open linked topics for writes. Check promoted and blockers in the response.")
.query(&[(
    "run",
    "Lets the checks outlast the request: empty at first, and then progress.run of the last response.",
)]);
/// Compares a link's topics, partition counts, log starts and group offsets with its source.
pub const COMPARE_LINK: Endpoint<CompareLinkRequest, LinkComparison> = Endpoint::read_with_body(
    "/admin/v1/links/{link}/compare",
    Access::Operator,
    &[
        Resource::Link(Scope::Path("link")),
        Resource::Topic(Scope::Body("topics")),
        Resource::Group(Scope::Any),
    ],
    r#"{"topics": ["orders"]}"#,
)
.slow()
.describe(
    "links",
    "Compare a link's topics, partition counts, log starts and group offsets with its source.",
);
/// Compares a partition of a linked or promoted topic with its source.
pub const VERIFY_LINK: Endpoint<VerifyLinkRequest, LinkVerification> = Endpoint::read_with_body(
    "/admin/v1/topics/{topic}/verify-link",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Link(Scope::Any)],
    r#"{"partition": 0}"#,
)
.slow()
.describe("links", "Compare a partition of a linked or promoted topic with its source.")
.query(&[("partial", "Only true is accepted: the response shows which records were not compared.")]);

pub(super) const ACTIONS: &[AuditAction] = &[PROMOTE_LINKED.action()];

change_requests!(PromoteLinkedRequest);

/// Work that continues on the node. Repeat the request within 30 seconds, or the work is dropped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkProgress {
    /// Names the work in the next request.
    pub run: String,
    /// What the node is doing, and how far it has come.
    pub step: String,
}

/// `POST /admin/v1/links/{link}/compare`. Repeat it while the response has `progress`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CompareLinkRequest {
    /// Only these topics; empty: all that the link selects.
    #[serde(default)]
    pub topics: Vec<String>,
    /// `progress.run` of the previous response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

/// The comparison of a link's topics, partition counts, log starts and group offsets with the source's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkComparison {
    /// The compared topics, each with the number of its copied partitions.
    pub topics: BTreeMap<String, i32>,
    /// How many of them are promoted. Their group offsets no longer follow the source, and are not compared.
    pub promoted_topics: u64,
    /// How many groups have the source's offsets.
    pub groups: u64,
    /// What differs.
    pub differences: Vec<String>,
    /// What could not be compared, and why.
    pub errors: Vec<String>,
    /// Present while there is no result yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<LinkProgress>,
}

/// The result of `chronikctl link verify`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct LinkVerdict {
    /// Whether everything was compared, and nothing differs.
    pub equal: bool,
    /// The comparisons of the records.
    pub partitions: Vec<LinkVerification>,
    /// How many groups have the source's offsets.
    pub groups: u64,
    /// How many topics are promoted, so that their group offsets are not compared.
    pub promoted_topics: u64,
    /// What differs besides records.
    pub differences: Vec<String>,
    /// What could not be compared, and why.
    pub errors: Vec<String>,
}

impl LinkVerdict {
    /// Combines the last responses. `errors` are the requests that failed.
    pub fn new(partitions: Vec<LinkVerification>, links: Vec<LinkComparison>, errors: Vec<String>) -> Self {
        let mut verdict = Self { errors, ..Self::default() };
        let read: BTreeSet<_> =
            partitions.iter().filter(|it| it.done).map(|it| (&it.topic, it.partition)).collect();
        for link in links {
            for (topic, size) in &link.topics {
                let unread = (0..*size).filter(|index| !read.contains(&(topic, *index))).count() as u64;
                if unread > 0 {
                    verdict
                        .errors
                        .push(format!("topic {topic}: the records of {}", count(unread, "partition")));
                }
            }
            verdict.groups += link.groups;
            verdict.promoted_topics += link.promoted_topics;
            verdict.differences.extend(link.differences);
            verdict.errors.extend(link.errors.into_iter().chain(link.progress.map(|it| it.step)));
        }
        for LinkVerification { topic, partition, to_offset, not_yet_copied, unchecked_records, .. } in
            &partitions
        {
            if *not_yet_copied > 0 {
                verdict.errors.push(format!(
                    "{topic}-{partition}: offsets {to_offset} to {} are not copied, or follow an open transaction",
                    to_offset.saturating_add(not_yet_copied - 1)
                ));
            }
            if *unchecked_records > 0 {
                verdict.errors.push(format!(
                    "{topic}-{partition}: {} that only one side has; repeat this after both sides have compacted",
                    count(*unchecked_records, "record")
                ));
            }
        }
        verdict.partitions = partitions;
        Self { equal: !verdict.differs() && verdict.errors.is_empty(), ..verdict }
    }

    /// Whether a difference was found.
    pub fn differs(&self) -> bool {
        !self.differences.is_empty() || self.partitions.iter().any(|it| it.differing_records > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_equal_only_if_everything_was_compared() {
        let read = || LinkVerification { topic: "t".into(), done: true, ..LinkVerification::default() };
        let link = || LinkComparison { topics: [("t".into(), 1)].into(), ..LinkComparison::default() };
        assert!(LinkVerdict::new(vec![read()], vec![link()], Vec::new()).equal);
        for (read, link, differs) in [
            (LinkVerification { differing_records: 1, ..read() }, link(), true),
            (LinkVerification { not_yet_copied: 1, ..read() }, link(), false),
            (LinkVerification { unchecked_records: 1, ..read() }, link(), false),
            (LinkVerification { done: false, ..read() }, link(), false),
            (read(), LinkComparison { topics: [("t".into(), 2)].into(), ..link() }, false),
            (read(), LinkComparison { errors: vec!["hidden".into()], ..link() }, false),
            (read(), LinkComparison { differences: vec!["missing".into()], ..link() }, true),
        ] {
            let verdict = LinkVerdict::new(vec![read], vec![link], Vec::new());
            assert_eq!((verdict.equal, verdict.differs()), (false, differs), "{verdict:?}");
        }
    }
}
