//! The workload with [share consumers](crate::clients::shares) on its topics.
//!
//! In each round the groups must drain all topics. The round ends with a backlog and with half-finished records, which
//! a restored topic, a promoted standby and a promoted copy inherit.

use rand::RngExt;
use rand::seq::IteratorRandom;
use tokio::task::JoinSet;
use tokio::time::timeout;
use uuid::Uuid;

use super::super::operator;
use super::super::session::Session;
use super::super::shares::{Group, Queues, SharedNotes, admin, consume};
use super::requests::{PATIENCE, until};
use super::{TABLE, Workload};
use crate::commands::Queries;
use crate::parts::Part;

/// The number of members of each group.
const MEMBERS: usize = 4;

/// Members that are running.
pub(super) struct Consumers<'n> {
    tasks: JoinSet<()>,
    notes: &'n SharedNotes,
}

impl<'n> Consumers<'n> {
    fn start(session: &mut Session, notes: &'n SharedNotes) -> Self {
        Self::start_in(&Group::ALL, session, notes)
    }

    pub(super) fn start_in(groups: &[Group], session: &mut Session, notes: &'n SharedNotes) -> Self {
        notes.lock().is_stopping = false;
        let groups = groups.repeat(MEMBERS).into_iter();
        Self { tasks: groups.map(|group| consume(session.fork(), group, notes.clone())).collect(), notes }
    }

    pub(super) async fn stop(self) -> Result<(), String> {
        self.notes.lock().is_stopping = true;
        timeout(PATIENCE, self.tasks.join_all()).await.map_err(|_| "A share request has got no response.")?;
        self.notes.lock().finding.take().map_or(Ok(()), Err)
    }
}

/// Gives the topic `to` the queues that the topic `from` had, at a checkpoint or now.
pub(super) fn inherit(notes: Option<&SharedNotes>, earlier: Option<&Queues>, from: Uuid, to: Uuid) {
    let Some(mut notes) = notes.map(|notes| notes.lock()) else { return };
    for group in Group::ALL {
        let queue = earlier.unwrap_or(&notes.queues).get(&((from, 0), group)).cloned();
        *notes.queue(to, group) = queue.unwrap_or_default();
    }
}

impl Workload {
    pub(super) async fn round_with_consumers(
        &mut self,
        session: &mut Session,
        notes: &SharedNotes,
    ) -> Result<(), String> {
        // Later clusters must inherit the settings.
        if notes.lock().queues.is_empty() {
            self.configure_groups(session).await?;
        }
        let consumers = Consumers::start(session, notes);
        for _ in 0..self.random.random_range(2..8) {
            self.steps(session, 5..30).await?;
            if self.has(Part::Transfers) {
                let name = self.topics.keys().copied().choose(&mut self.random).unwrap_or(TABLE);
                operator::transfer_leader(session, name).await;
            }
        }
        self.drain(session, consumers).await?;
        if self.random.random_ratio(1, 3) {
            self.rewind(session, notes).await?;
        }
        let consumers = Consumers::start(session, notes);
        self.steps(session, 10..30).await?;
        consumers.stop().await?;
        self.steps(session, 5..15).await
    }

    /// Writes until the cluster is upgraded, and then until all nodes have the groups' settings.
    async fn configure_groups(&mut self, session: &mut Session) -> Result<(), String> {
        until!("all nodes have the settings of the share groups", {
            if let Err(wrong) = self.step(session).await {
                return Some(Err(wrong));
            }
            Self::set_up_groups(session).await.map(Ok)
        })
    }

    /// Gives the groups their settings. `None` unless all nodes have them.
    pub(super) async fn set_up_groups(session: &mut Session) -> Option<()> {
        for group in Group::ALL {
            admin::configure(session, group).await?;
        }
        let endpoints: Vec<_> = session.endpoints.lock().values().cloned().collect();
        for endpoint in &endpoints {
            let snapshot = session.call(endpoint, async |node| node.cluster_snapshot().await).await?.ok()?;
            let has_all =
                Group::ALL.iter().all(|group| snapshot.image.group_configs().contains_key(group.id()));
            has_all.then_some(())?;
        }
        (endpoints.len() >= 3).then_some(())
    }

    /// Consumes and checks the backlog, if the run has share groups.
    pub(super) async fn drain_queues(&self, session: &mut Session) -> Result<(), String> {
        let Some(notes) = &self.shares else { return Ok(()) };
        let consumers = Consumers::start(session, notes);
        self.drain(session, consumers).await
    }

    async fn drain(&self, session: &mut Session, consumers: Consumers<'_>) -> Result<(), String> {
        let notes = consumers.notes;
        for (&name, topic) in &self.topics {
            notes.lock().queue(topic.id, Group::Committed).ledger.begin_at(0);
            for group in Group::ALL {
                let mut last = None;
                until!(format!("group {group:?} drains {name}; its start and the log are {last:?}"), {
                    let (_, log) = session.offsets(name, Some(topic.id)).await?;
                    let start = admin::start_offset(session, group, name, topic.id).await?;
                    last = Some((start, log.clone()));
                    let mut notes = notes.lock();
                    let ledger = &mut notes.queue(topic.id, group).ledger;
                    if start >= 0 {
                        ledger.begin_at(start);
                    }
                    let is_drained = start.max(log.start) >= log.end || !ledger.has_begun();
                    (is_drained || notes.finding.is_some()).then_some(())
                });
            }
        }
        consumers.stop().await?;
        for (&name, topic) in &self.topics {
            let (log, left) = until!(format!("{name} is read"), session.read_all(name, topic.id).await);
            topic.check(log.clone(), &left).map_err(|wrong| format!("In {name}, {wrong}."))?;
            let mut notes = notes.lock();
            for group in Group::ALL {
                let wrong = |what| format!("In group {group:?} and topic {name} ({}), {what}.", topic.id);
                let queue = notes.queue(topic.id, group);
                for (offset, record) in std::mem::take(&mut queue.delivered) {
                    if topic.records.get(&offset).map_or(group == Group::Committed, |it| *it != record) {
                        return Err(wrong(format!(
                            "{record:?} was delivered, but not committed at {offset}"
                        )));
                    }
                }
                // A later check may read a replica that is compacted less.
                let written = topic.records.range(log.clone()).map(|(offset, _)| offset);
                queue.gaps.extend(written.filter(|offset| !left.contains_key(offset)));
                let owed = topic.owed(&left, &queue.gaps);
                let over_limit = queue.ledger.check_passed(owed.into_iter(), log.end).map_err(wrong)?;
                notes.counts.over_limit += over_limit;
            }
            session.trace(format_args!("has drained {log:?} of {name} ({})", topic.id));
        }
        Ok(())
    }

    /// Moves a drained group back by some records.
    async fn rewind(&mut self, session: &mut Session, notes: &SharedNotes) -> Result<(), String> {
        let Some((&name, topic)) = self.topics.iter().choose(&mut self.random) else { return Ok(()) };
        let group = Group::ALL[self.random.random_range(0..Group::ALL.len())];
        let (_, log) = until!(format!("{name} has offsets"), session.offsets(name, Some(topic.id)).await);
        let offset = log.start.max(log.end - self.random.random_range(0..300));
        until!(
            format!("group {group:?} is reset in {name}"),
            admin::reset(session, group, name, offset).await
        );
        session.trace(format_args!("has reset group {group:?} to {offset} of {name} ({})", topic.id));
        notes.lock().queue(topic.id, group).ledger.rewind(offset);
        Ok(())
    }
}
