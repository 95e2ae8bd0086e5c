//! The rules for transactions. All that was seen is traced to the transaction that sent it; then each of those must be whole.
//!
//! Hash maps are only looked into, never gone through, so that one history always gives the same report.

use std::cmp::Ordering;
use std::collections::HashMap;

use super::{Event, Kind, Outcome, Report, Transaction, cycles};

/// How many transactions of a cycle are named.
const NAMED: usize = 8;

/// Where a value comes from, and where it is in the end.
struct Write {
    transaction: usize,
    /// Its place among the writes of that transaction.
    place: usize,
    offset: Option<i64>,
}

#[derive(Default)]
struct Judge<'a> {
    /// Sorted by producer and id. Elsewhere a transaction is its position here.
    transactions: Vec<&'a Transaction>,
    /// Whether anything of each was ever seen.
    seen: Vec<bool>,
    writes: HashMap<u64, Write>,
    /// Which transaction sent which offset for which cursor.
    commits: HashMap<(&'a str, i64), usize>,
    logs: HashMap<&'a str, &'a [(i64, u64)]>,
    /// Of which transaction each cursor has the offset in the end.
    cursors: HashMap<&'a str, Option<usize>>,
    report: Report,
}

pub(super) fn judge(history: &[Event]) -> Report {
    let mut judge = Judge::default();
    judge.sent(history);
    for event in history {
        match event {
            Event::FinalLog { partition, records } => judge.final_log(partition, records),
            Event::FinalOffset { cursor, offset } => {
                let by = offset.and_then(|offset| judge.offset(cursor, offset));
                judge.cursors.insert(cursor, by);
            }
            _ => (),
        }
    }
    for event in history {
        match event {
            Event::Read { reader, partition, position, records } => {
                judge.read(reader, partition, *position, records);
            }
            Event::Offset { cursor, offset } => {
                judge.report.figures.offsets_seen += 1;
                judge.offset(cursor, *offset);
            }
            _ => (),
        }
    }
    judge.dependencies();
    for index in 0..judge.transactions.len() {
        judge.whole(index);
    }
    judge.report
}

impl<'a> Judge<'a> {
    fn sent(&mut self, history: &'a [Event]) {
        for event in history {
            if let Event::Transaction(transaction) = event {
                self.transactions.push(transaction);
            }
        }
        self.transactions.sort_by_key(|&transaction| (&*transaction.producer, transaction.id));
        self.seen = vec![false; self.transactions.len()];
        self.writes.reserve(self.transactions.iter().map(|transaction| transaction.writes.len()).sum());
        let mut before = None;
        for (index, &transaction) in self.transactions.iter().enumerate() {
            let name = (&transaction.producer, transaction.id);
            let mut again = before.replace(name) == Some(name);
            for (place, (_, value)) in transaction.writes.iter().enumerate() {
                again |=
                    self.writes.insert(*value, Write { transaction: index, place, offset: None }).is_some();
            }
            for (cursor, offset) in &transaction.offsets {
                again |= self.commits.insert((cursor, *offset), index).is_some();
            }
            if again {
                self.report.add(
                    Kind::BadHistory,
                    format_args!("{transaction} uses an id, a value or an offset again"),
                );
            }
        }
    }

    /// Notes that a value was seen, and returns its transaction and its place there.
    fn value(&mut self, reader: &str, partition: Option<&str>, value: u64) -> Option<(usize, usize)> {
        let Some(&Write { transaction: index, place, .. }) = self.writes.get(&value) else {
            self.report
                .add(Kind::NeverSent, format_args!("{reader} got value {value}, which no client sent"));
            return None;
        };
        let transaction = self.transactions[index];
        let sent_to = &*transaction.writes[place].0;
        if let Some(other) = partition.filter(|partition| *partition != sent_to) {
            self.report
                .add(Kind::NeverSent, format_args!("{reader} got value {value} of {sent_to} from {other}"));
            return None;
        }
        self.seen[index] = true;
        if transaction.outcome == Outcome::Aborted {
            self.report.add(
                Kind::AbortedRead,
                format_args!("{reader} got value {value} of {transaction} from {sent_to}"),
            );
        }
        Some((index, place))
    }

    /// Notes that a committed offset was seen, and returns its transaction.
    fn offset(&mut self, cursor: &'a str, offset: i64) -> Option<usize> {
        let Some(&index) = self.commits.get(&(cursor, offset)) else {
            self.report
                .add(Kind::NeverSent, format_args!("{cursor} had offset {offset}, which no client sent"));
            return None;
        };
        self.seen[index] = true;
        let transaction = self.transactions[index];
        if transaction.outcome == Outcome::Aborted {
            self.report.add(Kind::AbortedRead, format_args!("{cursor} had offset {offset} of {transaction}"));
        }
        Some(index)
    }

    fn final_log(&mut self, partition: &'a str, records: &'a [(i64, u64)]) {
        if self.logs.insert(partition, records).is_some() {
            return self.report.add(Kind::BadHistory, format_args!("{partition} has two final logs"));
        }
        if !records.is_sorted_by(|a, b| a.0 < b.0) {
            self.report
                .add(Kind::Disagrees, format_args!("offsets do not rise in the final log of {partition}"));
        }
        let mut last_of_producers = HashMap::new();
        for &(offset, value) in records {
            let Some(sent) = self.value("the final read", Some(partition), value) else { continue };
            let transaction = self.transactions[sent.0];
            if let Some(first) = self.writes.get_mut(&value).and_then(|write| write.offset.replace(offset)) {
                self.report.add(
                    Kind::Doubled,
                    format_args!("{partition} has value {value} of {transaction} at {first} and {offset}"),
                );
            } else if let Some(last) =
                last_of_producers.insert(&transaction.producer, sent).filter(|last| *last > sent)
            {
                let later = self.transactions[last.0];
                self.report.add(
                    Kind::Reordered,
                    format_args!("{partition} has {transaction} at {offset}, behind what {later} sent later"),
                );
            }
        }
    }

    fn read(&mut self, reader: &str, partition: &str, position: i64, records: &[(i64, u64)]) {
        self.report.figures.read += records.len();
        let Some(&log) = self.logs.get(partition) else {
            return self.report.add(Kind::BadHistory, format_args!("{partition} has no final log"));
        };
        let mut next = log.partition_point(|record| record.0 < position);
        for &(offset, value) in records {
            self.value(reader, Some(partition), value);
            if let Some((at, missed)) = log.get(next).filter(|record| record.0 < offset) {
                self.report.add(
                    Kind::Skipped,
                    format_args!("{reader} went to {offset} of {partition}, past value {missed} at {at}"),
                );
                next = log.partition_point(|record| record.0 < offset);
            }
            let there = log.get(next).filter(|record| record.0 == offset);
            next += usize::from(there.is_some());
            if there != Some(&(offset, value)) {
                self.report.add(
                    Kind::Disagrees,
                    format_args!(
                        "{reader} got value {value} at {offset} of {partition}, unlike the final read"
                    ),
                );
            }
        }
    }

    /// A transaction is asked to end after those from which it read, and after the one before it of the same producer.
    fn dependencies(&mut self) {
        let mut depends_on = Vec::with_capacity(self.transactions.len());
        for index in 0..self.transactions.len() {
            let Transaction { producer, reads, .. } = self.transactions[index];
            let before =
                index.checked_sub(1).filter(|&before| self.transactions[before].producer == *producer);
            let writers = reads.iter().filter_map(|&value| Some(self.value(producer, None, value)?.0));
            depends_on.push(writers.chain(before).collect());
        }
        if let Some(cycle) = cycles::find(&depends_on) {
            let named: Vec<String> =
                cycle.iter().take(NAMED).map(|&index| self.transactions[index].to_string()).collect();
            let (count, named) = (cycle.len(), named.join(", "));
            self.report.add(
                Kind::Cycle,
                format_args!("each of {count} read from the next or came after it, beginning with {named}"),
            );
        }
    }

    fn whole(&mut self, index: usize) {
        let transaction = self.transactions[index];
        let figures = &mut self.report.figures;
        let took_effect = match transaction.outcome {
            Outcome::Committed => {
                figures.committed += 1;
                true
            }
            Outcome::Aborted => {
                figures.aborted += 1;
                false
            }
            Outcome::Unknown => {
                figures.unknown += 1;
                figures.unknown_committed += usize::from(self.seen[index]);
                self.seen[index]
            }
        };
        let (mut some_there, mut missing) = (false, None);
        for (partition, value) in &transaction.writes {
            if !self.logs.contains_key(&**partition) {
                self.report.add(Kind::BadHistory, format_args!("{partition} has no final log"));
            } else if self.writes[value].offset.is_some() {
                some_there = true;
            } else if took_effect {
                missing.get_or_insert_with(|| format!("{partition} lacks value {value}"));
            }
        }
        for (cursor, offset) in &transaction.offsets {
            let Some(&last) = self.cursors.get(&**cursor) else {
                self.report.add(Kind::BadHistory, format_args!("{cursor} has no final offset"));
                continue;
            };
            // Nothing is known of the order of two producers, so the offset of another may have replaced this one.
            if last.is_some_and(|last| self.transactions[last].producer != transaction.producer) {
                continue;
            }
            match last.cmp(&Some(index)) {
                Ordering::Equal => some_there = true,
                Ordering::Less if took_effect => {
                    missing.get_or_insert_with(|| format!("{cursor} has not reached offset {offset}"));
                }
                _ => (),
            }
        }
        if let Some(missing) = missing {
            let kind = if some_there { Kind::Partial } else { Kind::Lost };
            self.report.add(kind, format_args!("in the end {missing} of {transaction}"));
        }
    }
}
