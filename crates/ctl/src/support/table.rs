//! What the tables and lists of `chronikctl` have in common. The layout of a table is decided in
//! `chronik_common::admin::table`.

use chronik_util::screen::{hanging, line};
use chronik_util::units::{count, grouped};

pub use chronik_common::admin::ids;
pub use chronik_common::admin::table::{Column, number, prose, quantity, render, text};

/// The most rows that a node returns at once.
const MAX_LISTED: u64 = 10_000;
/// The most partitions that a sentence lists.
const MAX_NAMED: usize = 10;

/// Renders a value, or `-` if the value is not known.
pub fn known<T>(value: Option<T>, text: impl FnOnce(T) -> String) -> String {
    value.map_or_else(|| "-".to_owned(), text)
}

/// Rounds a rate to an integer.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub fn whole(rate: f64) -> u64 {
    rate.round() as u64
}

/// Returns the name of an enumeration's value, as JSON has it.
pub fn word(value: impl serde::Serialize) -> String {
    match serde_json::to_value(value) {
        Ok(serde_json::Value::String(word)) => word,
        _ => "-".to_owned(),
    }
}

/// Renders names and values, aligned, one pair a line.
pub fn facts(facts: &[(&str, String)]) -> String {
    let width = facts.iter().map(|(name, _)| name.chars().count() + 1).max().unwrap_or(0);
    let mut out = String::new();
    for (name, value) in facts {
        line(&mut out, format_args!("{:width$}  {value}", format!("{name}:")));
    }
    out
}

/// Says that the list is not complete, and how to see more of it. Empty if the list is complete.
pub fn more(shown: usize, total: u64) -> String {
    let shown = shown as u64;
    let hint = match shown {
        all if all >= total => return String::new(),
        MAX_LISTED.. => "use --topic to show one topic".to_owned(),
        _ => format!("--limit {} shows more", total.min(MAX_LISTED)),
    };
    format!("\n{} of {} are shown; {hint}.\n", grouped(shown), grouped(total))
}

/// Renders a text in as many lines as the width requires.
pub fn wrapped(text: &str, width: Option<u16>) -> String {
    let mut out = String::new();
    hanging(&mut out, "", text, width);
    out
}

/// Names the first few partitions, and counts the others.
pub fn listed(partitions: &[String]) -> String {
    match partitions.split_at_checked(MAX_NAMED) {
        Some((first, more)) if !more.is_empty() => {
            format!("{} and {}", first.join(", "), count(more.len() as u64, "other partition"))
        }
        _ => partitions.join(", "),
    }
}

/// Names the nodes that did not respond, and says what is missing for that reason. Empty if all nodes
/// answered.
pub fn missing(nodes: &[i32], what: &str, width: Option<u16>) -> String {
    if nodes.is_empty() {
        return String::new();
    }
    "\n".to_owned() + &wrapped(&format!("Nodes that did not respond: {}; {what}", ids(nodes)), width)
}

/// Like [`missing`]. If all nodes have responded, it mentions the partitions that none of them has reported.
pub fn missing_or_unreported(
    nodes: &[i32],
    consequence: &str,
    partitions: u64,
    width: Option<u16>,
) -> String {
    let mut out = missing(nodes, consequence, width);
    if nodes.is_empty() && partitions > 0 {
        let note = format!("This excludes {} that no leader has reported.", count(partitions, "partition"));
        out.push('\n');
        hanging(&mut out, "", &note, width);
    }
    out
}

/// Renders for terminals of 80, 120 and 200 columns and for `-o wide`. Widths with equal results share one entry.
#[cfg(test)]
pub fn at_each_width(render: impl Fn(Option<u16>) -> String) -> String {
    let mut shown: Vec<(Vec<&str>, String)> = Vec::new();
    for (name, width) in [("80", Some(80)), ("120", Some(120)), ("200", Some(200)), ("wide", None)] {
        let table = render(width);
        match shown.last_mut() {
            Some((names, same)) if *same == table => names.push(name),
            _ => shown.push((vec![name], table)),
        }
    }
    shown
        .iter()
        .map(|(names, table)| format!("-- {}\n{table}", names.join(", ")))
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_that_goes_on_says_how_to_see_more() {
        assert_eq!(more(7, 7), "");
        assert_eq!(more(1000, 1249), "\n1,000 of 1,249 are shown; --limit 1249 shows more.\n");
        assert_eq!(more(1000, 20_000), "\n1,000 of 20,000 are shown; --limit 10000 shows more.\n");
        assert_eq!(more(10_000, 20_000), "\n10,000 of 20,000 are shown; use --topic to show one topic.\n");
    }

    #[test]
    fn facts_are_aligned() {
        insta::assert_snapshot!("facts", facts(&[("Node", "1".into()), ("Free space", "2 GiB".into())]));
    }
}
