//! Reports which parts were active together, in one run and in many.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;

use crate::activity::Activity;
use crate::parts::{self, Part, Parts};

/// The parts of a run that had an effect, and those that had none.
pub fn describe(parts: &Parts, activity: &Activity) -> String {
    let names = |is_active| parts::names(parts.iter().filter(|part| activity.has(*part) == is_active));
    format!("  active: {}\n  without an effect: {}", names(true), names(false))
}

/// Appends a line with the pairs of a run to a file, which several runs may share.
pub fn record(path: &Path, parts: &Parts, activity: &Activity) -> io::Result<()> {
    let pairs = activity.pairs().filter(|(one, other)| parts.has(*one) && parts.has(*other));
    let line = pairs.map(name).collect::<Vec<_>>().join(" ") + "\n";
    OpenOptions::new().create(true).append(true).open(path)?.write_all(line.as_bytes())
}

/// The pairs that can be combined, and that none of the `recorded` runs had.
pub fn missing(recorded: &str) -> Vec<String> {
    let recorded: BTreeSet<&str> = recorded.split_whitespace().collect();
    combinable().filter(|pair| !recorded.contains(&**pair)).collect()
}

pub fn combinable() -> impl Iterator<Item = String> {
    parts::pairs(Part::all()).filter(|(one, other)| one.conflict(*other).is_none()).map(name)
}

fn name((one, other): (Part, Part)) -> String {
    format!("{one},{other}")
}

/// All parts, and the pairs that cannot be combined.
pub fn list() -> String {
    let mut text = String::new();
    for part in Part::all() {
        let required = parts::names(Parts::of([part]).iter().filter(|other| *other != part));
        let suffix = if required.is_empty() { required } else { format!(" (requires {required})") };
        let _ = writeln!(text, "{part:18}{}{suffix}", part.description());
    }
    text += "\nThese pairs cannot be combined:\n";
    for (one, other) in parts::pairs(Part::all()) {
        if let Some(reason) = one.conflict(other) {
            let _ = writeln!(text, "{:28}{reason}", name((one, other)));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pair_that_can_be_combined_is_missing() {
        let missing = missing("records,table records,link\n\ntable,link\n");
        let is_missing = |pair: &str| missing.iter().any(|it| it == pair);
        assert!(is_missing("records,standby") && !is_missing("table,link") && !is_missing("standby,link"));
        assert_eq!(missing.len(), combinable().count() - 3);
    }
}
