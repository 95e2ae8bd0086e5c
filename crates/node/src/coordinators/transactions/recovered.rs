//! Ends the transactions that are open at the end of a recovered log.
//!
//! Their markers may be among the lost records, and the producer's next marker would then end them with the wrong
//! outcome. They are *in doubt*: the partition accepts no batch and no new marker of their producers until its
//! leader has looked the outcome up in the coordinator's log.
//!
//! Must never: commit such a transaction unless that log proves that it was committed, or abort one with an unknown
//! outcome before the metadata names it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::unfinished::{Inquiry, Unfinished};
use super::{Transactions, producer_name};
use crate::base::errors::{TIMEOUT, listed};
use crate::base::tasks::Task;
use crate::coordinators::state_topic::StateTopic;
use crate::data::transaction_registrar::in_doubt;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_coordinator::transactions::lookup::{InDoubt, Lookup, Verdict};
use chronik_coordinator::transactions::{PATIENCE, Partitions, Transaction};
use chronik_coordinator::{Logged, StateLog};
use chronik_log::{NewMarker, Outcome};
use chronik_metadata::{Command, SAFEGUARD_LEVEL, TRANSACTION_STATE, UnknownOutcome};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// How often a node looks for transactions in doubt.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long `recover` waits for the coordinators, which may have lost their majority too.
const PREVIEW_TIMEOUTS: Timeouts = Timeouts::once(Duration::from_secs(2));
const ADVICE: &str = "stop transactional applications, and start them only after chronikctl health has checked \
    the recovery: it names incomplete transactions, and the offsets from which to repeat them";

/// Requests the outcomes of transactions from the coordinators on a node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OutcomesRequest(Vec<InDoubt>);

/// The transactional id and the verdict, by the position of the transaction in the request.
type Verdicts = BTreeMap<usize, (String, Verdict)>;

// The reply is by partition of `__transaction_state`.
json_call!(Method::TransactionOutcomes, OutcomesRequest => BTreeMap<u32, Verdicts>);
impl LeaderCall for OutcomesRequest {}

pub(super) async fn run(service: Arc<Transactions>, task: Task) {
    let worklist = service.context.partitions.worklist();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let due =
            worklist.due(|partition| !in_doubt(&service.context.metadata.image(), partition).is_empty());
        task.pass(service.resolve(due)).await;
        task.succeed();
    }
}

impl Transactions {
    /// Ends the transactions in doubt of the partitions that this node leads, as far as coordinators respond.
    async fn resolve(&self, partitions: Vec<Arc<LivePartition>>) {
        let (image, mut places, mut doubts) = (self.context.metadata.image(), Vec::new(), Vec::new());
        for partition in partitions.iter().filter(|partition| partition.ready_term().is_some()) {
            let Some((topic, index, assigned)) = image.partition(partition.id()) else { continue };
            let Some(recovery) = assigned.recovery.as_ref().filter(|_| assigned.restoring.is_none()) else {
                continue;
            };
            self.registrar.recovered_producers.record(&self.context, partition.id());
            for open in in_doubt(&image, partition) {
                let aborted = recovery.aborted.iter().find(|it| it.producer_id == open.producer.id);
                places.push((partition.id(), open, aborted.map_or(i64::MAX, |it| it.serial)));
                doubts.push(InDoubt {
                    producer: open.producer,
                    partition: (topic.name.clone(), index),
                    last_serial: partition.last_serial(open.producer.id),
                    recovered_ms: recovery.at_ms,
                });
            }
        }
        let (verdicts, is_complete) = self.outcomes(&doubts, Timeouts::once(PATIENCE)).await;
        let mut endings = Vec::new();
        for (number, ((group, open, last_kept), doubt)) in places.into_iter().zip(&doubts).enumerate() {
            let (id, verdict) = match verdicts.get(&number) {
                Some((id, verdict)) => (id.as_str(), *verdict),
                None if is_complete => ("", Verdict::Unknown),
                None => continue,
            };
            endings.push(async move {
                let marker = match verdict {
                    // The recovery has aborted it in its other partitions.
                    Verdict::Committed(NewMarker::Decided { marker, .. }) if marker.serial > last_kept => {
                        open.abandon()
                    }
                    Verdict::Committed(marker) => marker,
                    // It may have lost records here, so it must not commit in its other partitions.
                    Verdict::Open(serial) if self.abort_serial(id, serial).await.is_err() => return,
                    Verdict::Unknown
                        if last_kept == i64::MAX
                            && !self.record_unknown(group, open.producer.id, id).await =>
                    {
                        return;
                    }
                    Verdict::Open(_) | Verdict::Aborted | Verdict::Unknown => open.abandon(),
                };
                if self.markers.append(group, marker).await && verdict == Verdict::Unknown {
                    let ((topic, partition), transaction) =
                        (&doubt.partition, producer_name(open.producer.id, Some(id)));
                    warn!(
                        topic,
                        partition,
                        transaction,
                        offset = open.first,
                        "aborted a recovered transaction whose outcome is unknown"
                    );
                }
            });
        }
        join_all(endings).await;
    }

    /// Stores an unknown outcome for the check of the recovery. Returns whether the transaction may be aborted.
    async fn record_unknown(&self, group: GroupId, producer_id: i64, id: &str) -> bool {
        let outcome = UnknownOutcome { producer_id, transactional_id: id.to_owned() };
        let metadata = &self.context.metadata;
        metadata.image().level() < SAFEGUARD_LEVEL
            || metadata.propose(Command::RecordUnknownOutcome { group, outcome }, TIMEOUT).await.is_ok()
    }

    /// Looks transactions up at all coordinators. Also returns whether all have responded.
    async fn outcomes(&self, doubts: &[InDoubt], timeouts: Timeouts) -> (Verdicts, bool) {
        let topic = self.context.metadata.image().topic(TRANSACTION_STATE).cloned();
        let Some(topic) = topic.filter(|_| !doubts.is_empty()) else { return (Verdicts::new(), true) };
        let groups =
            (0..).zip(&topic.partitions).map(|(index, partition)| (index, partition.group)).collect();
        let request = |_| OutcomesRequest(doubts.to_vec());
        let each = |_, _, reply: BTreeMap<u32, Verdicts>| Vec::from_iter(reply);
        let (verdicts, silent) =
            self.context.caller.call_leaders(&groups, timeouts, request, each).await.split();
        (verdicts.into_values().flatten().collect(), silent.is_empty())
    }

    /// Looks transactions up in the logs of this node's coordinators.
    pub async fn report_outcomes(
        self: Arc<Self>,
        OutcomesRequest(doubts): OutcomesRequest,
    ) -> Result<BTreeMap<u32, Verdicts>, PeerError> {
        let led = self.coordinator.follow_leadership();
        let verdicts = join_all(led.iter().map(|partition| self.outcomes_in(*partition, &doubts))).await;
        Ok(led
            .into_iter()
            .zip(verdicts)
            .filter_map(|(partition, verdicts)| Some((partition, verdicts?)))
            .collect())
    }

    async fn outcomes_in(&self, partition: u32, doubts: &[InDoubt]) -> Option<Verdicts> {
        let producers: BTreeSet<i64> = doubts.iter().map(|doubt| doubt.producer.id).collect();
        let select = |id: &str, state: &Transaction| {
            let mut ids = [state.producer].into_iter().chain(state.previous).map(|producer| producer.id);
            ids.find(|producer| producers.contains(producer)).map(|producer| (producer, id.to_owned()))
        };
        let ids = BTreeMap::from_iter(self.coordinator.list(partition, true, select).await.ok()?);
        let lookup = |(number, doubt): (usize, &InDoubt)| {
            Some((number, ids.get(&doubt.producer.id)?.clone(), Lookup::new(doubt.clone())))
        };
        let mut lookups: Vec<_> = doubts.iter().enumerate().filter_map(lookup).collect();
        if !lookups.is_empty() {
            let mut visit = |logged| {
                if let Logged::Record((_, Some(value))) = logged
                    && let Ok(state) = Transaction::decode(value)
                {
                    for (.., lookup) in &mut lookups {
                        lookup.add(&state);
                    }
                }
            };
            StateTopic::new(&self.context, TRANSACTION_STATE).replay(partition, &mut visit).await.ok()?;
        }
        Some(lookups.into_iter().map(|(number, id, lookup)| (number, (id, lookup.verdict()))).collect())
    }

    /// Returns the warnings for a recovery of these partitions, whose logs end with these `doubts`. Unless it is a
    /// dry run, it aborts the open transactions of the partitions: all their records there may be lost.
    pub async fn prepare_recovery(
        &self,
        partitions: &Partitions,
        doubts: &[InDoubt],
        archived_ids: &HashMap<i64, String>,
        dry_run: bool,
    ) -> Vec<String> {
        let image = self.context.metadata.image();
        if partitions.is_empty() || image.topic(TRANSACTION_STATE).is_none() {
            return Vec::new();
        }
        let all = Inquiry::default();
        let (unfinished, (verdicts, _), committers) = tokio::join!(
            self.unfinished_within(PREVIEW_TIMEOUTS, &all),
            self.outcomes(doubts, PREVIEW_TIMEOUTS),
            self.committers(partitions, PREVIEW_TIMEOUTS)
        );
        let (mut aborted, mut incomplete) = (Vec::new(), Vec::new());
        let mut affected = unfinished.transactions;
        affected.retain(|one| !one.partitions.is_disjoint(partitions) && one.decided != Some(Outcome::Abort));
        let abort =
            async |one: &Unfinished| one.decided.is_none() && (dry_run || self.abort(one).await.is_ok());
        let results = join_all(affected.iter().map(abort)).await;
        for (one, is_aborted) in affected.iter().zip(results) {
            let names = if is_aborted { &mut aborted } else { &mut incomplete };
            names.push(producer_name(one.producer.id, Some(&one.id)));
        }
        let mut unknown = Vec::new();
        for (number, InDoubt { producer, partition: (topic, index), .. }) in doubts.iter().enumerate() {
            let (id, verdict) = verdicts.get(&number).map(|(id, verdict)| (id.as_str(), *verdict)).unzip();
            let name = producer_name(producer.id, id.or(archived_ids.get(&producer.id).map(String::as_str)));
            match verdict {
                Some(Verdict::Committed(_)) => incomplete.push(name),
                Some(Verdict::Open(_) | Verdict::Aborted) => {}
                Some(Verdict::Unknown) | None => unknown.push(format!("{name} in {topic}-{index}")),
            }
        }
        // The names are only examples, because the coordinators may be lost too.
        incomplete.extend(committers.into_iter().flatten());
        let examples = listed(incomplete).map_or_default(|names| format!(", such as those of {names}"));
        let consequence = if doubts.is_empty() {
            "restart their producers first, or their next commits include these records"
        } else {
            "they are aborted there unless their coordinator's log shows a commit"
        };
        let warnings = [
            Some(format!("committed transactions may be incomplete without the lost records{examples}")),
            listed(aborted).map(|names| format!("the recovery aborts the open transactions of {names}")),
            listed(unknown)
                .map(|names| format!("the outcome of the transactions of {names} is unknown; {consequence}")),
            Some(ADVICE.to_owned()),
        ];
        warnings.into_iter().flatten().collect()
    }
}
