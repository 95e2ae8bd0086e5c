//! Subscriptions by regular expression. Kafka uses RE2, whose syntax `regex-lite` shares except for Unicode classes
//! (topic names are ASCII) and quoted text, which is translated here.

use std::time::Duration;

use chronik_util::blocking::processor_time;
use kafka_protocol::protocol::StrBytes;
use regex_lite::{Regex, RegexBuilder};

/// The most memory for a compiled expression: enough for a list of about a thousand names.
const MAX_COMPILED_BYTES: usize = 1 << 20;
/// The most CPU time for one expression.
const MAX_TIME: Duration = Duration::from_secs(2);

/// Returns the names that match `pattern` as a whole and that `is_visible` accepts, sorted.
///
/// # Errors
/// Why the pattern is invalid, or that it takes too long.
pub fn matching(
    pattern: &str,
    names: Vec<StrBytes>,
    is_visible: &dyn Fn(&str) -> bool,
) -> Result<Vec<StrBytes>, String> {
    let (began, pattern) = (processor_time(), unquoted(pattern));
    // Compiled by itself first: `a)|(b` is invalid, but valid within parentheses.
    compile(&pattern)?;
    let regex = compile(&format!("^(?:{pattern})$"))?;
    let mut found = Vec::new();
    for (index, name) in names.into_iter().enumerate() {
        if index % 16 == 15 && processor_time().saturating_sub(began) > MAX_TIME {
            return Err("matching it against all topics takes too long; simplify it".to_owned());
        }
        if regex.is_match(&name) && is_visible(&name) {
            found.push(name);
        }
    }
    found.sort_unstable();
    Ok(found)
}

fn compile(pattern: &str) -> Result<Regex, String> {
    RegexBuilder::new(pattern).size_limit(MAX_COMPILED_BYTES).build().map_err(|error| error.to_string())
}

/// Replaces `\Q…\E`, as Java's `Pattern.quote` writes it, with escaped text.
fn unquoted(pattern: &str) -> String {
    let (mut plain, mut characters) = (String::with_capacity(pattern.len()), pattern.chars());
    while let Some(character) = characters.next() {
        if character != '\\' {
            plain.push(character);
        } else if let Some(rest) = characters.as_str().strip_prefix('Q') {
            let (quoted, rest) = rest.split_once("\\E").unwrap_or((rest, ""));
            plain.push_str(&regex_lite::escape(quoted));
            characters = rest.chars();
        } else {
            plain.push(character);
            plain.extend(characters.next());
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(pattern: &str) -> Result<String, String> {
        let names =
            ["orders.eu", "ordersXeu", "orders", "old-orders", "secret"].map(StrBytes::from_static_str);
        let found = matching(pattern, names.into(), &|name| name != "secret")?;
        Ok(found.iter().map(StrBytes::as_str).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn a_pattern_matches_whole_names_that_the_member_may_see() {
        assert_eq!(found("orders").unwrap(), "orders");
        assert_eq!(found("(^orders.+)|(^s.*)").unwrap(), "orders.eu ordersXeu");
        assert_eq!(found(r"\Qorders.\E\w+").unwrap(), "orders.eu");
        assert_eq!(found(r"\\Q|old-\Qorders").unwrap(), "old-orders");
    }

    #[test]
    fn invalid_and_huge_patterns_are_rejected() {
        for pattern in ["[", "a)|(b", "(?=a)", "((a{1000}){1000}){1000}", "\\"] {
            assert!(found(pattern).is_err(), "{pattern}");
        }
    }
}
