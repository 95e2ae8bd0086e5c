//! Counts the verdicts of a run, and keeps one example of each failure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::judge::{Mismatch, Verdict};
use super::table::split;

/// The verdicts so far.
#[derive(Default)]
pub struct Report {
    verdicts: BTreeMap<Verdict, u64>,
    /// By operation and field: the first example, and the kinds of situation.
    failures: BTreeMap<(&'static str, String), (String, BTreeSet<String>)>,
}

impl Report {
    /// Adds the verdict on one response. The first word of `situation` names its kind.
    pub fn add(&mut self, operation: &'static str, situation: &str, verdict: Result<Verdict, Mismatch>) {
        match verdict {
            Ok(verdict) => *self.verdicts.entry(verdict).or_default() += 1,
            Err(Mismatch { field, detail }) => {
                let first = (format!("{situation}: {detail}"), BTreeSet::new());
                let (_, kinds) = self.failures.entry((operation, field)).or_insert(first);
                kinds.insert(split(situation).0.to_owned());
            }
        }
    }

    pub fn findings(&self) -> impl Iterator<Item = String> {
        self.failures.iter().map(|((operation, _), (example, kinds))| {
            let kinds: Vec<&str> = kinds.iter().map(String::as_str).collect();
            format!("{operation}\n    fails in: {}\n    {example}", kinds.join(", "))
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [complete, cautious, partial, errors] =
            [Verdict::Complete, Verdict::Cautious, Verdict::Partial, Verdict::Error]
                .map(|verdict| self.verdicts.get(&verdict).copied().unwrap_or(0));
        write!(f, "{} complete and {partial} partial results, {errors} errors", complete + cautious)
    }
}
