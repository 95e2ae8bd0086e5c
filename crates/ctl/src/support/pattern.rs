//! `--match`: selects objects by a pattern of their names.
//!
//! Must never: treat a positional name as a pattern.

use chronik_metadata::name_pattern;
use chronik_util::screen::visible;
use clap::Args;

/// The patterns that select names.
#[derive(Debug, Clone, Default, Args)]
pub struct MatchArgs {
    /// Select the names that match as a whole; * stands for any text; may be repeated
    #[arg(long = "match", value_name = "PATTERN", value_parser = pattern)]
    pub patterns: Vec<String>,
}

impl MatchArgs {
    /// Whether the command line has a pattern.
    pub fn is_given(&self) -> bool {
        !self.patterns.is_empty()
    }

    /// Whether a name is selected. Without a pattern, every name is.
    pub fn matches(&self, name: &str) -> bool {
        !self.is_given() || name_pattern::matches(&self.patterns, name)
    }

    /// Returns the line that replaces an empty list. `noun` is singular, such as `topic`.
    pub fn no_match(&self, noun: &str) -> String {
        let quoted: Vec<_> = self.patterns.iter().map(|text| format!("\"{}\"", visible(text))).collect();
        let quoted = quoted.join(" or ");
        format!("No {noun} matches {quoted}.\nA pattern covers the whole name, and * is its only wildcard.\n")
    }
}

/// Rejects the empty pattern, which an unset shell variable yields.
fn pattern(text: &str) -> Result<String, &'static str> {
    if text.is_empty() { Err("the pattern is empty; use one such as 'orders-*'") } else { Ok(text.into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_selected_by_any_pattern_or_without_one() {
        let args = MatchArgs { patterns: vec!["a-*".into(), "b\x1b".into()] };
        assert_eq!(["a-1", "b\x1b", "xa-1"].map(|name| args.matches(name)), [true, true, false]);
        assert!(MatchArgs::default().matches("any"));
        assert!(!args.no_match("topic").contains('\x1b'));
        assert!(pattern("").is_err());
    }
}
