//! Shortens the names of a list where they agree.
//!
//! Generated names, such as those of Kafka Streams, share long parts and differ in a word or a number anywhere.
//! As far as the width allows, a name keeps these parts, in this order: its partition number, the words at
//! which it branches off from other names, its first word, its other numbers, its last word, and its beginning.
//!
//! Must never: exceed the width, change a name that fits, or omit text without `…`.

use std::collections::BTreeMap;
use std::ops::Range;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// How far a word extends on each side of a character.
const WORD_RADIUS: usize = 12;
/// The most digits of a number that is kept whole or not at all.
const MAX_DIGITS: usize = 6;

/// Shortens each name to `width` columns. The names must be escaped already.
pub fn shorten(names: &[impl AsRef<str>], width: usize) -> Vec<String> {
    let names = || names.iter().map(AsRef::as_ref);
    if names().all(|name| name.width() <= width) {
        return names().map(str::to_owned).collect();
    }
    let mut sorted: Vec<&str> = names().collect();
    sorted.sort_unstable();
    sorted.dedup();
    let mut by_label: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (label, name) in labels(&sorted, width).into_iter().zip(sorted) {
        by_label.entry(label).or_default().push(name);
    }
    let mut by_name = BTreeMap::new();
    for (label, alike) in by_label {
        // Names that still look the same spend the whole width on their own differences.
        let labels = if alike.len() > 1 { labels(&alike, width) } else { vec![label] };
        by_name.extend(alike.into_iter().zip(labels));
    }
    names().map(|name| by_name[name].clone()).collect()
}

/// Shortens an escaped name that is in no list.
pub fn shorten_one(name: &str, width: usize) -> String {
    label(name, &[], width)
}

/// Shortens names that are sorted and distinct.
fn labels(names: &[&str], width: usize) -> Vec<String> {
    let common = |pair: &[&str]| pair[0].chars().zip(pair[1].chars()).take_while(|(a, b)| a == b).count();
    let prefixes: Vec<usize> = names.windows(2).map(common).collect();
    let (earlier, later) = (branches(prefixes.iter()), branches(prefixes.iter().rev()));
    let both = earlier.into_iter().zip(later.into_iter().rev());
    let labels = names.iter().zip(both).map(|(name, (mut positions, more))| {
        positions.extend(more);
        positions.sort_unstable_by(|a, b| b.cmp(a));
        positions.dedup();
        label(name, &positions, width)
    });
    labels.collect()
}

/// Returns for each name the positions at which the preceding names first differ from it. `prefixes` has the
/// length of the common prefix of each pair of neighbours.
fn branches<'a>(prefixes: impl Iterator<Item = &'a usize>) -> Vec<Vec<usize>> {
    let (mut all, mut positions) = (vec![Vec::new()], Vec::new());
    for prefix in prefixes {
        positions.retain(|position| position < prefix);
        positions.push(*prefix);
        all.push(positions.clone());
    }
    all
}

fn label(name: &str, branches: &[usize], width: usize) -> String {
    if name.width() <= width {
        return name.to_owned();
    }
    let Some(free) = width.checked_sub(1) else { return String::new() };
    let letters: Vec<char> = name.chars().collect();
    let last = letters.len() - 1;
    let mut label = Label { letters: &letters, is_kept: vec![false; letters.len()], free };
    let number = |at: usize| {
        letters[at].is_ascii_digit().then(|| word(&letters, at)).filter(|digits| digits.len() <= MAX_DIGITS)
    };
    let suffix = number(last).map_or(letters.len(), |digits| digits.start.saturating_sub(1));
    label.keep(suffix..letters.len());
    let branches = || branches.iter().map(|at| last.min(*at));
    for at in branches() {
        label.keep(number(at).unwrap_or(at..at + 1));
    }
    // Three letters of each word identify more than one whole word does.
    for at in branches() {
        let word = word(&letters, at);
        label.keep(word.start..word.end.min(word.start + 3));
    }
    for at in branches().rev().chain([0]) {
        label.keep(word(&letters, at));
    }
    let ends_word = |at: &usize| letters.get(at + 1).is_none_or(|next| !next.is_alphanumeric());
    if let Some(digits) = (0..suffix).rev().filter(ends_word).find_map(number) {
        label.keep(digits);
    }
    label.keep(word(&letters, suffix.saturating_sub(1)));
    for at in 0..letters.len() {
        if !label.keep(at..at + 1) {
            break;
        }
    }
    label.text()
}

/// Returns the word or number around a position, without the zeros that pad a number. A separator belongs to
/// the word after it.
fn word(letters: &[char], at: usize) -> Range<usize> {
    let is_number = letters[at].is_ascii_digit();
    let belongs = |letter: &&char| if is_number { letter.is_ascii_digit() } else { letter.is_alphabetic() };
    let before = letters[..=at].iter().rev().take(WORD_RADIUS).take_while(belongs).count().saturating_sub(1);
    let after = letters[at + 1..].iter().take(WORD_RADIUS).take_while(belongs).count();
    let zeros = letters[at - before..at].iter().take_while(|letter| **letter == '0').count();
    at - before + zeros..at + 1 + after
}

/// The characters of a name that are shown. Each run of the others becomes `…`.
struct Label<'a> {
    letters: &'a [char],
    is_kept: Vec<bool>,
    /// The columns that are still unused.
    free: usize,
}

impl Label<'_> {
    /// Adds characters if all of them fit.
    fn keep(&mut self, range: Range<usize>) -> bool {
        let is_omitted = |at: usize| self.is_kept.get(at) == Some(&false);
        let begins_gap = |at: &usize| is_omitted(*at) && (*at == 0 || self.is_kept[at - 1]);
        let available = self.free + (range.start..=range.end).filter(begins_gap).count();
        let added = range.clone().filter(|at| is_omitted(*at)).map(|at| columns(self.letters[at]));
        let needed = added.sum::<usize>() + usize::from(is_omitted(range.end));
        let Some(free) = available.checked_sub(needed) else { return false };
        self.free = free;
        self.is_kept[range].fill(true);
        true
    }

    fn text(&self) -> String {
        let (mut text, mut at) = (String::new(), 0);
        for run in self.is_kept.chunk_by(|a, b| a == b) {
            match &self.letters[at..at + run.len()] {
                letters if run[0] => text.extend(letters),
                [letter] if letter.is_ascii() => text.push(*letter),
                _ => text.push('…'),
            }
            at += run.len();
        }
        text
    }
}

/// A character without a width of its own counts as one column, because it can widen the one before it.
fn columns(letter: char) -> usize {
    letter.width().unwrap_or(1).max(1)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn partitions() -> Vec<String> {
        let name = |n: usize| {
            let region = ["eu", "us"][n % 2];
            let kind = ["changelog", "repartition"][n / 2 % 2];
            let (partition, store) = (n / 4 % 12, n / 48);
            format!("fraud-detection-{region}-KSTREAM-AGGREGATE-STATE-STORE-{store:010}-{kind}-{partition}")
        };
        (0..5_000).map(name).collect()
    }

    #[test]
    fn names_stay_distinct_and_keep_their_partition_numbers() {
        let names = partitions();
        for width in [14, 20, 40] {
            let labels = shorten(&names, width);
            assert_eq!(labels.iter().collect::<BTreeSet<_>>().len(), names.len(), "{width}");
            for (name, label) in names.iter().zip(&labels) {
                assert_eq!(name.rsplit('-').next(), label.rsplit('-').next());
            }
        }
    }

    #[test]
    fn the_common_part_is_omitted() {
        let all = partitions();
        assert_eq!(
            shorten(&[&*all[144], &all[145], &all[192], "orders-0", &all[144]], 24),
            [
                "fraud-d…eu…3-changelog-0",
                "fraud-d…us…3-changelog-0",
                "fraud-d…eu…4-changelog-0",
                "orders-0",
                "fraud-d…eu…3-changelog-0"
            ]
        );
    }

    #[test]
    fn no_label_exceeds_the_width() {
        let long = "x".repeat(300);
        let names = [
            "",
            "7",
            "-",
            "0000000000",
            "東京東京東京-1",
            "東京東京大阪-1",
            "e\u{301}e\u{301}",
            "a-",
            "a--b",
            &long,
        ];
        for width in 0..30 {
            for (name, label) in names.iter().zip(shorten(&names, width)) {
                assert!(label.width() <= width, "{label} in {width}");
                assert!(*name == label || label.contains('…') || width == 0, "{label} in {width}");
            }
        }
    }
}
