//! The records that one history of the pipeline must have, and the rules that compare a cluster with them.

use std::collections::BTreeSet;
use std::ops::Range;

/// The number of processors. Each has its own group, and copies every input to every output topic.
pub const PROCESSORS: usize = 2;

/// The acknowledged work at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// The number of inputs.
    pub inputs: usize,
    /// The offset of each processor's group.
    pub offsets: [usize; PROCESSORS],
}

/// One history, as its clients know it.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// The value at each offset of the input. The last batch may be unacknowledged.
    pub inputs: Vec<u64>,
    /// The work that the history cannot lack.
    pub durable: Progress,
    /// The inputs whose outputs are not checked.
    exempt: BTreeSet<u64>,
    /// The inputs that were in progress between the snapshots from which this history continues.
    in_progress: Vec<u64>,
}

impl Ledger {
    /// The ledger of a copy of the cluster that may lack anything after `durable`.
    pub fn fork(&self, durable: Progress) -> Self {
        Self { durable, in_progress: Vec::new(), ..self.clone() }
    }

    /// Records that the transactions after the durable offsets may be torn: staggered snapshots can have each
    /// partition from another moment.
    pub fn record_staggered_snapshots(&mut self) {
        let first = self.durable.offsets.into_iter().min().unwrap_or_default();
        self.in_progress = self.inputs[first..].to_vec();
    }

    /// Exempts those transactions, after health has warned of incomplete ones.
    pub fn allow_torn_transactions(&mut self) {
        self.exempt.extend(&self.in_progress);
    }

    /// Continues with the inputs that the cluster has. A lost input may keep its output, because it was
    /// not part of the transaction.
    pub fn continue_at(&mut self, end: usize) -> Result<(), String> {
        let possible = self.durable.inputs..=self.inputs.len();
        if !possible.contains(&end) {
            return Err(format!("The input ends at offset {end}, and not within {possible:?}."));
        }
        self.exempt.extend(self.inputs.drain(end..));
        self.durable.inputs = end;
        Ok(())
    }

    /// Checks the values of the input topic at these offsets.
    pub fn check_input(&self, offsets: Range<usize>, values: &[u64]) -> Result<(), String> {
        compare(values, &self.inputs[offsets.clone()])
            .map_err(|difference| format!("At {offsets:?}, the input {difference}."))
    }

    /// Checks that a processor's output has each input below its group's offset once, and no other.
    pub fn check_output(&self, processor: usize, offset: usize, values: &[u64]) -> Result<(), String> {
        let possible = self.durable.offsets[processor]..=self.inputs.len();
        if !possible.contains(&offset) {
            return Err(format!("Processor {processor} has offset {offset}, and none within {possible:?}."));
        }
        let checked = |values: &[u64]| -> Vec<u64> {
            values.iter().copied().filter(|value| !self.exempt.contains(value)).collect()
        };
        compare(&checked(values), &checked(&self.inputs[..offset])).map_err(|difference| {
            format!("Processor {processor} has offset {offset}, and its output {difference}.")
        })
    }
}

fn compare(actual: &[u64], expected: &[u64]) -> Result<(), String> {
    if actual == expected {
        return Ok(());
    }
    let index = actual.iter().zip(expected).take_while(|(one, other)| one == other).count();
    Err(format!(
        "has {} of {} records: number {index} is {:?} instead of {:?}",
        actual.len(),
        expected.len(),
        actual.get(index),
        expected.get(index)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger() -> Ledger {
        Ledger { inputs: vec![10, 11, 12, 13], ..Ledger::default() }
            .fork(Progress { inputs: 2, offsets: [1, 1] })
    }

    #[test]
    fn the_output_must_match_the_offset() {
        assert!(ledger().check_output(0, 2, &[10, 11]).is_ok());
        for wrong in [&[10][..], &[10, 11, 11], &[10, 11, 12], &[10, 21]] {
            assert!(ledger().check_output(0, 2, wrong).is_err(), "{wrong:?}");
        }
        assert!(ledger().check_output(0, 0, &[]).is_err(), "a durable commit is lost");
    }

    #[test]
    fn a_fork_loses_no_durable_input_and_tears_no_earlier_or_later_transaction() {
        let mut ledger = ledger();
        assert!(ledger.continue_at(1).is_err() && ledger.continue_at(5).is_err());
        ledger.record_staggered_snapshots();
        ledger.continue_at(3).unwrap();
        ledger.inputs.push(23);
        assert!(ledger.check_output(0, 4, &[10, 12, 12, 13, 23]).is_err(), "health has not warned");
        ledger.allow_torn_transactions();
        assert!(ledger.check_input(2..4, &[12, 23]).is_ok() && ledger.check_input(2..4, &[12, 13]).is_err());
        assert!(ledger.check_output(0, 4, &[10, 12, 12, 13, 23]).is_ok());
        assert!(ledger.check_output(0, 4, &[11, 12, 23]).is_err());
        assert!(ledger.check_output(0, 4, &[10, 11, 12]).is_err());
    }
}
