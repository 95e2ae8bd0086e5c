use std::collections::BTreeSet;

use chronik_log::ProducerEpoch;
use chronik_metadata::ProducerIdRange;
use proptest::prelude::*;
use uuid::Uuid;

use super::*;

const START_MS: i64 = 1_000_000;
const PRODUCERS: usize = 3;
const PARTITIONS: usize = 4;

/// Transactions that are decided 10 ms apart, each given by its producer and its partitions.
fn history(transactions: &[(usize, BTreeSet<usize>)]) -> Vec<Decision> {
    let decision = |(number, (producer, partitions)): (i64, &(usize, BTreeSet<usize>))| Decision {
        producer: ProducerIdRange::of("c").lowest() + *producer as i64,
        serial: START_MS + 10 * number - 5,
        ms: START_MS + 10 * number,
        partitions: partitions.iter().map(|index| (Uuid::nil(), *index as i32)).collect(),
    };
    (0..).zip(transactions).map(decision).collect()
}

fn marker(&Decision { producer, serial, ms, .. }: &Decision) -> Commits {
    Commits { producer, serial, first_ms: ms + 1, last_ms: ms + 1 }
}

/// An archive in which each partition, and then each producer's coordinator, ends before this transaction.
fn archived(history: &[Decision], ends: [usize; PARTITIONS + PRODUCERS]) -> Evidence {
    let (own_ids, (producers, decisions, partitions)) = (ProducerIdRange::of("c"), Default::default());
    let mut evidence = Evidence { own_ids, coordinators_ms: Vec::new(), producers, decisions, partitions };
    for (number, decision) in history.iter().enumerate() {
        if number < ends[PARTITIONS + (decision.producer - own_ids.lowest()) as usize] {
            evidence
                .producers
                .insert(decision.producer, Producer { decided: decision.serial, ms: decision.ms });
            evidence.decisions.push(decision.clone());
        }
        for key in &decision.partitions {
            let commits = &mut evidence.partitions.entry(*key).or_default().commits;
            commits.extend((number < ends[key.1 as usize]).then(|| marker(decision)));
        }
    }
    evidence
}

fn kept(history: &[Decision], evidence: &Evidence, dependencies: Dependencies) -> Vec<bool> {
    let cut = evidence.cut(dependencies, START_MS);
    history.iter().map(|decision| cut.keeps(&marker(decision))).collect()
}

proptest! {
    #[test]
    fn kept_transactions_are_whole_and_follow_no_aborted_one(
        transactions in prop::collection::vec((0..PRODUCERS, prop::collection::btree_set(0..PARTITIONS, 1..3)), 12),
        ends in prop::array::uniform7(0..=12_usize),
        later in prop::array::uniform7(0..=12_usize),
    ) {
        let history = history(&transactions);
        let evidence = archived(&history, ends);
        for dependencies in [Dependencies::All, Dependencies::SharedPartitions] {
            let (kept, cut) = (kept(&history, &evidence, dependencies), evidence.cut(dependencies, START_MS));
            prop_assert!(cut.doubtful.is_empty());
            for (number, (producer, partitions)) in transactions.iter().enumerate() {
                prop_assert!(kept[number] || ends.iter().any(|end| *end <= number));
                prop_assert!(!kept[number] || partitions.iter().all(|index| number < ends[*index]));
                for (earlier, (other, shared)) in transactions[..number].iter().enumerate() {
                    let depends = other == producer || !shared.is_disjoint(partitions);
                    prop_assert!(kept[earlier] || !kept[number] || !depends);
                }
                let Decision { producer, serial, partitions, .. } = &history[number];
                for key in partitions.iter().filter(|key| number < ends[key.1 as usize]) {
                    let last = cut.aborted.get(key).and_then(|aborted| aborted.get(producer));
                    prop_assert_eq!(last.is_none_or(|last| serial <= last), kept[number]);
                }
            }
        }
        let grown = archived(&history, std::array::from_fn(|index| ends[index].max(later[index])));
        let [before, after] = [evidence, grown].map(|it| kept(&history, &it, Dependencies::SharedPartitions));
        prop_assert!(before.into_iter().zip(after).all(|(before, after)| after || !before));
    }
}

#[test]
fn a_restore_aborts_the_transactions_that_may_have_read_aborted_output() {
    let history = history(&[(0, [0, 1].into()), (1, [2].into())]);
    let evidence = archived(&history, [2, 0, 2, 2, 2, 2, 2]);
    assert_eq!(kept(&history, &evidence, Dependencies::All), [false, false]);
    assert_eq!(kept(&history, &evidence, Dependencies::SharedPartitions), [false, true]);
}

#[test]
fn an_old_transaction_and_one_in_a_replaced_topic_are_named_and_not_aborted() {
    let history = history(&[(0, [0, 1].into())]);
    let [mut old, mut replaced] = [(); 2].map(|()| archived(&history, [1, 0, 1, 1, 1, 1, 1]));
    old.coordinators_ms.push(START_MS + MAX_LAG_MS + 5);
    replaced.partitions.get_mut(&(Uuid::nil(), 1)).unwrap().exists_from_ms = START_MS + 1;
    for evidence in [old, replaced] {
        let cut = evidence.cut(Dependencies::All, START_MS);
        assert_eq!((cut.aborted.len(), cut.doubtful), (0, [history[0].producer].into()));
    }
}

#[test]
fn a_transaction_is_aborted_only_if_the_order_of_the_log_shows_that_its_marker_is_missing() {
    let history = history(&[(0, [1].into()), (0, [0, 1].into())]);
    let (earlier, own) = (vec![marker(&history[0])], vec![marker(&history[1])]);
    let outcome = |surroundings| {
        let mut evidence = archived(&history, [2, 0, 2, 2, 2, 2, 2]);
        evidence.decisions.remove(0);
        evidence.partitions.get_mut(&(Uuid::nil(), 1)).unwrap().surroundings = surroundings;
        let cut = evidence.cut(Dependencies::All, START_MS);
        (cut.keeps(&own[0]), cut.doubtful.is_empty())
    };
    let (whole, aborted, unknown) = ((true, true), (false, true), (true, false));
    let trimmed = Surroundings { lacks_start: true, ..Surroundings::default() };
    assert_eq!(outcome(Surroundings::default()), aborted);
    assert_eq!(outcome(trimmed.clone()), unknown);
    assert_eq!(outcome(Surroundings { earlier: earlier.clone(), ..trimmed.clone() }), aborted);
    assert_eq!(outcome(Surroundings { earlier: own.clone(), ..trimmed }), whole);
    assert_eq!(outcome(Surroundings { earlier, lacks_end: true, ..Surroundings::default() }), unknown);
    assert_eq!(outcome(Surroundings { predecessors: Some(own.clone()), ..Surroundings::default() }), whole);
}

#[test]
fn markers_of_another_cluster_need_no_decision() {
    let history = history(&[(0, [0].into())]);
    let own = archived(&history, [1, 0, 0, 0, 0, 0, 0]);
    let copied = Evidence { own_ids: ProducerIdRange::of("another"), ..own.clone() };
    assert_eq!([own, copied].map(|it| kept(&history, &it, Dependencies::All)), [[false], [true]]);
}

#[test]
fn a_summary_has_the_commits_of_whole_and_of_split_batches() {
    let marker = |outcome, serial| {
        let producer = ProducerEpoch { id: 1, epoch: 0 };
        Marker { producer, outcome, coordinator_epoch: 0, serial }.encode(10 * serial)
    };
    let split = marker(Outcome::Commit, 2);
    let pieces = [
        marker(Outcome::Commit, 1),
        split.slice(..PREFIX_LEN),
        split.slice(PREFIX_LEN..),
        marker(Outcome::Abort, 3),
    ];
    assert_eq!(Commits::of_run(&pieces), [Commits { producer: 1, serial: 2, first_ms: 10, last_ms: 20 }]);
}

#[test]
fn a_producer_without_a_recent_decision_keeps_its_old_transactions() {
    let history = history(&[(0, [0].into())]);
    let cut = archived(&history, [1, 0, 0, 0, 0, 0, 0]).cut(Dependencies::All, START_MS);
    assert_eq!(cut.aborted[&(Uuid::nil(), 0)][&history[0].producer], START_MS - MAX_LAG_MS);
}
