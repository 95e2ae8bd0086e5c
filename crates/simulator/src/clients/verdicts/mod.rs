//! An operator who migrates from a [faulty Kafka](crate::kafka_model) again and again, and the rules for the verdicts.
//!
//! 1. If `link verify` reports equality, the simulator's own [comparison] agrees.
//! 2. If `link promote` succeeds without `--force`, every acknowledged record and every committed offset is here, and
//!    no transaction is open and no group has members.
//! 3. Once both sides are repaired, both succeed, also on a slow line and under a quota.
//!
//! The source's clients rest while a command runs, so its verdict has one state to be compared with.

mod comparison;

use std::fmt::Debug;
use std::time::Duration;

use chronik_admin_types::v1::{
    ChangeLinkRequest, CompareLinkRequest, CreateTopicRequest, DeleteTopicRequest, LinkConnection, LinkInfo,
    LinkVerdict, LinkedTopicState, NewLinkRequest, PromoteLinkedRequest, PromotionReport, VerifyLinkRequest,
};
use chronik_broker::Node;
use rand::RngExt;
use tokio::time::{Instant, sleep};

use super::session::Session;
use crate::commands::{Commands, Queries};
use crate::kafka_model::{BROKERS, Kafka, SharedKafka, server};

/// How long one migration may take.
const PATIENCE: Duration = Duration::from_mins(40);
/// How many faults of the source a migration meets at most.
const ROUNDS: usize = 6;

/// How often each verdict was given.
#[derive(Debug, Default, Clone, Copy)]
pub struct Tally {
    pub equal: u64,
    pub not_equal: u64,
    pub promoted: u64,
    pub refused: u64,
    pub source_faults: u64,
}

struct Operator {
    session: Session,
    kafka: SharedKafka,
    link: String,
    deadline: Instant,
    tally: Tally,
}

/// Migrates for this long, and until each verdict was given. The error is the rule that was broken.
pub async fn run(session: Session, kafka: SharedKafka, time: Duration) -> (Tally, Result<(), String>) {
    let began = Instant::now();
    let mut operator =
        Operator { session, kafka, link: String::new(), deadline: began, tally: Tally::default() };
    loop {
        let result = operator.migrate().await;
        let Tally { equal, not_equal, refused, .. } = operator.tally;
        if result.is_err() || (began.elapsed() >= time && equal.min(not_equal).min(refused) > 0) {
            return (operator.tally, result);
        }
    }
}

impl Operator {
    /// Pauses before another attempt.
    async fn retry(&self, goal: &str, last: impl Debug + Send) -> Result<(), String> {
        sleep(Duration::from_secs(1)).await;
        if Instant::now() < self.deadline {
            Ok(())
        } else {
            Err(format!("This did not happen: {goal}: {last:?}."))
        }
    }

    async fn migrate(&mut self) -> Result<(), String> {
        (self.link, self.deadline) = (format!("link{}", self.tally.promoted), Instant::now() + PATIENCE);
        *self.kafka.lock() = Kafka::new(format!("{}-", self.link), self.session.random.random());
        self.create_link().await?;
        let mut is_promoted = false;
        for _ in 0..ROUNDS {
            self.disturb().await;
            if self.session.random.random_ratio(2, 3) {
                self.check_verification().await?;
            }
            // After a lost response the topics may be promoted, so the source must not change any more.
            let Some(promotion) = self.check_promotion().await? else { break };
            is_promoted = promotion.promoted;
            if is_promoted {
                break;
            }
            self.kafka.lock().repair();
            self.delete_obstacles().await;
        }
        self.kafka.lock().repair();
        while !is_promoted {
            self.delete_obstacles().await;
            let verdict = self.check_verification().await?;
            let promotion = if verdict.as_ref().is_some_and(|it| it.equal) {
                self.check_promotion().await?
            } else {
                None
            };
            is_promoted = promotion.as_ref().is_some_and(|it| it.promoted);
            self.retry("the repaired source is verified and promoted", (promotion, verdict)).await?;
        }
        self.clean_up().await
    }

    async fn create_link(&mut self) -> Result<(), String> {
        loop {
            let bootstrap = BROKERS.map(|broker| server::address(broker).to_string()).into();
            let connection = LinkConnection { bootstrap, ..LinkConnection::default() };
            let request = NewLinkRequest {
                name: self.link.clone(),
                connection,
                without_acls: true,
                accept_exposure: true,
                ..NewLinkRequest::default()
            };
            let created = self.session.call_any(move |node: Node| node.create_link(request)).await;
            self.retry("the link copies a topic", created).await?;
            if self.describe().await.is_some_and(|detail| !detail.topics.is_empty()) {
                return Ok(());
            }
        }
    }

    /// Lets the source's clients work, and causes a fault. The link may or may not get the time to follow.
    async fn disturb(&mut self) {
        for _ in 0..self.session.random.random_range(1..10) {
            self.session.trace(format_args!("sees that the source {}", self.kafka.lock().work()));
        }
        self.maybe_wait().await;
        self.tally.source_faults += 1;
        if self.session.random.random_ratio(1, 12) {
            let name = self.kafka.lock().next_topic();
            self.session.trace(format_args!("creates {name} on both sides"));
            let request = CreateTopicRequest { topic: name.clone(), ..CreateTopicRequest::default() };
            self.session.call_any(move |node: Node| node.create_topic(request)).await;
            self.kafka.lock().create(&name, 1);
        } else {
            self.session.trace(format_args!("sees that the source {}", self.kafka.lock().fail()));
        }
        self.maybe_wait().await;
    }

    async fn maybe_wait(&mut self) {
        sleep(Duration::from_secs(4 * self.session.random.random_range(0..2))).await;
    }

    async fn describe(&mut self) -> Option<LinkInfo> {
        let link = self.link.clone();
        self.session.call_any(move |node: Node| node.link(link)).await?.ok()
    }

    /// Deletes the topics that the link has stopped, and those that keep it from creating one.
    async fn delete_obstacles(&mut self) {
        let Some(detail) = self.describe().await else { return };
        let stopped =
            detail.topics.iter().filter(|it| it.state == LinkedTopicState::Stopped).map(|it| &*it.topic);
        let taken = detail.not_copied.iter().filter_map(|it| it.object.strip_prefix("topic "));
        let taken = taken.filter(|name| !detail.topics.iter().any(|it| it.topic == *name));
        let names: Vec<String> = stopped.chain(taken).map(String::from).collect();
        for name in names {
            self.delete_topic(name).await;
            // Nodes that have not heard of the deletion would report the same problem again.
            sleep(Duration::from_secs(10)).await;
        }
    }

    async fn delete_topic(&mut self, name: String) {
        self.session.trace(format_args!("deletes {name}"));
        let request = DeleteTopicRequest { for_good: true, ..DeleteTopicRequest::default() };
        self.session.call_any(move |node: Node| node.delete_topic(name, request)).await;
    }

    async fn clean_up(&mut self) -> Result<(), String> {
        loop {
            let link = self.link.clone();
            match self
                .session
                .call_any(move |node: Node| node.delete_link(link, ChangeLinkRequest::default()))
                .await
            {
                Some(Ok(_)) => break,
                Some(Err(problem)) if problem.status == 404 => break,
                other => self.retry("the link is deleted", other).await?,
            }
        }
        let names: Vec<String> = self.kafka.lock().topics().map(|(name, _)| name.clone()).collect();
        for name in names {
            self.delete_topic(name).await;
        }
        Ok(())
    }

    /// What `chronikctl link verify` does. Each request may go to another node.
    async fn verify(&mut self) -> Option<LinkVerdict> {
        let (mut partitions, mut errors) = (Vec::new(), Vec::new());
        for topic in self.describe().await?.topics {
            for partition in 0..topic.partitions.len() as i32 {
                let mut run = None;
                loop {
                    let (name, request) = (topic.topic.clone(), VerifyLinkRequest { partition, run });
                    match self.session.call_any(move |node: Node| node.verify_link(name, request)).await? {
                        Ok(so_far) if so_far.done => break partitions.push(so_far),
                        Ok(so_far) => run = Some(so_far.run),
                        Err(problem) => break errors.push(problem.detail),
                    }
                }
            }
        }
        let mut run = None;
        loop {
            let (link, request) = (self.link.clone(), CompareLinkRequest { topics: Vec::new(), run });
            let so_far =
                self.session.call_any(move |node: Node| node.compare_link(link, request)).await?.ok()?;
            let Some(progress) = so_far.progress else {
                return Some(LinkVerdict::new(partitions, vec![so_far], errors));
            };
            run = Some(progress.run);
        }
    }

    async fn check_verification(&mut self) -> Result<Option<LinkVerdict>, String> {
        let Some(verdict) = self.verify().await else { return Ok(None) };
        let LinkVerdict { equal, differences, errors, .. } = &verdict;
        self.session.trace(format_args!("has verified: {equal} {differences:?} {errors:?}"));
        *if *equal { &mut self.tally.equal } else { &mut self.tally.not_equal } += 1;
        if *equal && let Some(difference) = self.difference(false).await? {
            return Err(format!("The verification reports equality, but {difference}."));
        }
        if let Some(partition) = verdict.partitions.iter().find(|it| it.differing_records > 0)
            && self.difference(false).await?.is_none()
        {
            return Err(format!("The copy is equal, but the verification reports {partition:?}."));
        }
        Ok(Some(verdict))
    }

    async fn promote(&mut self) -> Option<PromotionReport> {
        let mut run = String::new();
        loop {
            let request = PromoteLinkedRequest { link: Some(self.link.clone()), ..Default::default() };
            let response =
                self.session.call_any(move |node: Node| node.continue_promotion(request, run)).await?.ok()?;
            let Some(progress) = response.progress else { return Some(response) };
            run = progress.run;
        }
    }

    async fn check_promotion(&mut self) -> Result<Option<PromotionReport>, String> {
        let Some(promotion) = self.promote().await else { return Ok(None) };
        self.session.trace(format_args!("has promoted: {} {:?}", promotion.promoted, promotion.blockers));
        *if promotion.promoted { &mut self.tally.promoted } else { &mut self.tally.refused } += 1;
        if promotion.promoted && self.kafka.lock().has_open_transaction() {
            return Err("The promotion has succeeded, but a transaction is open.".into());
        }
        if promotion.promoted && self.kafka.lock().has_active_group() {
            return Err("The promotion has succeeded, but a group has members at the source.".into());
        }
        if promotion.promoted
            && let Some(difference) = self.difference(true).await?
        {
            return Err(format!("The promotion has succeeded, but {difference}."));
        }
        Ok(Some(promotion))
    }
}
