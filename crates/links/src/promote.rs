//! Promotes linked topics: collects the [evidence](super::evidence), and proposes the promotion. The leaders of the
//! partitions then [seal](super::seal) them.
//!
//! Until the proposal nothing is changed that a round would not change too. After it, the leaders finish without this request.
//!
//! Must never: promote some of the topics and not the others, or promote in spite of a blocker unless that is forced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{InvalidRequest, Leaderless, NotLinked};
use chronik_admin_types::v1::{LinkProgress, PromoteLinkedRequest, PromotionReport};
use chronik_metadata::link::LinkChange;
use chronik_metadata::{MetadataImage, Topic};
use chronik_util::units::count;
use futures::future::join_all;
use tokio::time::{Instant, timeout};
use tracing::info;
use uuid::Uuid;

use super::Links;
use super::evidence::{Candidates, Evidence, IDLE, Purpose};
use super::manage::link_named;
use super::runs::{Gauge, Polled, Runs};
use super::survey::cut;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, invalid, topic_named, unavailable};
use chronik_node::data::group_config::dead_letter_topic;

const MAX_IDLE_MS: u64 = 10_000;
/// How long the checks may take if they must end within one request.
const SINGLE_REQUEST: Duration = Duration::from_secs(18);
/// Evidence that has waited longer for the client's next request is collected again.
const FRESH_FOR: Duration = Duration::from_secs(3);
/// How long the response waits for the seals.
const SEALED_WITHIN: Duration = Duration::from_secs(5);

/// The checks in progress. Only a request proposes a promotion, so one whose client is gone never happens.
pub(super) type Promotions = Runs<PromoteLinkedRequest, String, Result<Examination, ServiceError>>;

/// The topics of a request, and the evidence for those that are still copied, by link.
pub(super) struct Examination {
    topics: Vec<Arc<Topic>>,
    links: Vec<(Candidates, Evidence)>,
    ended: Instant,
}

/// Finds the topics of a request. Some may be promoted already.
fn select(
    image: &MetadataImage,
    request: &PromoteLinkedRequest,
    caller: &Caller,
) -> Result<Vec<Arc<Topic>>, ServiceError> {
    let mut ids = BTreeSet::new();
    for name in &request.topics {
        let id = topic_named(image, name, caller)?.id;
        let is_promoted =
            image.links().any(|link| link.promoted.get(name).is_some_and(|promoted| promoted.id == id));
        if image.linked(&id).is_none() && !is_promoted {
            let message = format!("topic '{name}' is not a linked topic, and already accepts writes");
            return Err(conflict(NotLinked, message, "see chronikctl link describe"));
        }
        ids.insert(id);
    }
    if let Some(name) = &request.link {
        let link = link_named(image, name)?;
        ids.extend(image.copied_by(link.id).map(|(topic, _)| topic.id));
        ids.extend(link.promoted.values().map(|promoted| promoted.id));
    }
    let mut topics: Vec<_> = ids.iter().filter_map(|id| image.topic_by_id(id)).cloned().collect();
    topics.sort_by(|one, other| one.name.cmp(&other.name));
    if topics.is_empty() {
        return Err(invalid(
            InvalidRequest,
            "there is no topic to promote",
            "name topics, or a link that has some",
        ));
    }
    Ok(topics)
}

fn by_link(image: &Arc<MetadataImage>, topics: &[Arc<Topic>], whole: Option<Uuid>) -> Vec<Candidates> {
    let mut all: BTreeMap<Uuid, Vec<_>> = whole.map(|link| (link, Vec::new())).into_iter().collect();
    for topic in topics {
        if let Some(linked) = image.linked(&topic.id).filter(|linked| linked.unsealed.is_none()) {
            all.entry(linked.link).or_default().push((topic.clone(), linked.source_id));
        }
    }
    let candidates = |(link, topics)| Candidates {
        image: image.clone(),
        link,
        topics,
        is_whole_link: whole == Some(link),
    };
    all.into_iter().map(candidates).collect()
}

impl Links {
    /// Promotes, or returns the progress of the checks. Without a `run`, they must end within this request.
    pub async fn promote(
        self: Arc<Self>,
        request: PromoteLinkedRequest,
        run: Option<String>,
        caller: &Caller,
    ) -> Result<PromotionReport, ServiceError> {
        let Some(run) = run else {
            let examination =
                self.examine_request(&request, SINGLE_REQUEST, &Gauge::default(), caller).await?;
            return self.conclude(&request, examination, caller).await;
        };
        let (id, links, own) = (self.run_id(Some(&run)), self.clone(), request.clone());
        let its_caller = caller.clone();
        let begin =
            |gauge| async move { links.examine_request(&own, Duration::MAX, &gauge, &its_caller).await };
        let step = match self.promotions.poll(id, request.clone(), begin).await? {
            Polled::Running(step) => step,
            Polled::Done(Ok(stale)) if stale.ended.elapsed() > FRESH_FOR => "Repeating the checks".to_owned(),
            Polled::Done(examination) => return self.conclude(&request, examination?, caller).await,
        };
        Ok(PromotionReport {
            blockers: vec!["the checks have not ended".into()],
            progress: Some(LinkProgress { run: id.simple().to_string(), step }),
            ..PromotionReport::default()
        })
    }

    async fn examine_request(
        &self,
        request: &PromoteLinkedRequest,
        limit: Duration,
        gauge: &Gauge,
        caller: &Caller,
    ) -> Result<Examination, ServiceError> {
        if request.idle_ms.is_some_and(|idle_ms| idle_ms > MAX_IDLE_MS) {
            let message = format!("the idle time may be at most {MAX_IDLE_MS} ms");
            return Err(invalid(InvalidRequest, message, "wait before you promote, or give a shorter time"));
        }
        let idle = request.idle_ms.map_or(IDLE, Duration::from_millis);
        let purpose = match (request.dry_run, request.force) {
            (true, _) => Purpose::DryRun,
            (false, false) => Purpose::Promotion,
            (false, true) => Purpose::ForcedPromotion,
        };
        let image = self.current_image().await?;
        let topics = select(&image, request, caller)?;
        let whole = request.link.as_ref().and_then(|name| image.link_named(name)).map(|link| link.id);
        let examine = |candidates: Candidates| async move {
            let late = "the source did not respond in time (a current chronikctl waits longer)";
            let evidence = match timeout(limit, self.examine(&candidates, purpose, idle, gauge)).await {
                Ok(evidence) => evidence,
                Err(_) => self.without_source(&candidates, late).await,
            };
            (candidates, evidence)
        };
        let links = join_all(by_link(&image, &topics, whole).into_iter().map(examine)).await;
        Ok(Examination { topics, links, ended: Instant::now() })
    }

    async fn conclude(
        &self,
        request: &PromoteLinkedRequest,
        examination: Examination,
        caller: &Caller,
    ) -> Result<PromotionReport, ServiceError> {
        let Examination { topics, links, .. } = examination;
        let (mut blockers, mut warnings, mut groups, mut ends) = (Vec::new(), Vec::new(), 0, Vec::new());
        for (group, cause) in dead_letter_topic::unusable(&self.context, &self.context.metadata.image()) {
            warnings.push(format!("group {group} cannot keep its dead letters here: {cause}"));
        }
        for (candidates, evidence) in links {
            for (topic, _) in candidates.topics {
                let each =
                    topic.partitions.iter().map(|partition| evidence.ends.get(&partition.group).copied());
                ends.push(each.collect::<Option<_>>().map(|ends| (topic.id, ends)).ok_or_else(|| {
                    let message = format!("a partition of topic '{}' has no leader", topic.name);
                    unavailable(Leaderless, message, "see chronikctl health")
                }));
            }
            blockers.extend(evidence.blockers);
            let visible = evidence.not_copied.iter().filter(|it| it.resource.is_visible_to(caller.role));
            warnings.extend(visible.map(|it| format!("{}: {}", it.object, it.reason)));
            warnings.extend(evidence.warnings);
            groups += evidence.groups;
        }
        if !blockers.is_empty() && ends.len() < topics.len() {
            let earlier = count((topics.len() - ends.len()) as u64, "topic");
            warnings.insert(0, format!("an earlier request has promoted {earlier}"));
        }
        let (promoted, mut waiting) =
            (!request.dry_run && (blockers.is_empty() || request.force), Vec::new());
        if promoted {
            self.propose(LinkChange::Promote(ends.into_iter().collect::<Result<_, _>>()?)).await?;
            info!(topics = topics.len(), forced = !blockers.is_empty(), "linked topics are promoted");
            let is_open =
                |image: &MetadataImage| topics.iter().all(|topic| image.linked(&topic.id).is_none());
            self.context.wait_until_applied(SEALED_WITHIN, is_open).await;
            let image = self.context.metadata.image();
            let unsealed = topics.iter().filter(|topic| image.linked(&topic.id).is_some());
            waiting.extend(unsealed.map(|topic| topic.name.clone()));
        }
        let topics = topics.iter().map(|topic| topic.name.clone()).collect();
        let (blockers, warnings) = (cut(blockers), cut(warnings));
        Ok(PromotionReport {
            topics,
            promoted,
            blockers,
            warnings,
            groups,
            waiting,
            ..PromotionReport::default()
        })
    }
}
