//! The patterns with which a link selects topics and groups.

/// Whether a name matches one of the patterns, in which `*` stands for any text.
pub fn matches(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches_one(pattern, name))
}

/// Whether a name matches the pattern.
pub fn matches_one(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = name.strip_prefix(parts.next().unwrap_or_default()) else { return false };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    let rest = parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1));
    rest.is_some_and(|rest| rest.ends_with(last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_text() {
        for (pattern, name, expected) in [
            ("*", "", true),
            ("orders", "orders", true),
            ("orders", "orders2", false),
            ("orders.*", "orders.eu", true),
            ("orders.*", "ordersXeu", false),
            ("*-changelog", "app-changelog", true),
            ("a*b*c", "aXbYbc", true),
            ("ab*ba", "aba", false),
            ("a**", "a", true),
        ] {
            assert_eq!(matches_one(pattern, name), expected, "{pattern} {name}");
        }
    }
}
