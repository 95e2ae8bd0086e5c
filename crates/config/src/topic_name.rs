//! Kafka's rules for topic names.

/// The longest topic name, in bytes (and characters: only ASCII is allowed).
pub const MAX_TOPIC_NAME: usize = 249;

/// Checks a name as Kafka's `Topic.validate` does.
///
/// # Errors
/// The rule that the name breaks, as a part of a sentence.
pub fn validate_topic_name(name: &str) -> Result<(), String> {
    if name.is_empty() {
        return Err("it is empty".into());
    }
    if name == "." || name == ".." {
        return Err("it may not be '.' or '..'".into());
    }
    if name.len() > MAX_TOPIC_NAME {
        return Err(format!("it is longer than {MAX_TOPIC_NAME} characters"));
    }
    let allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    match name.chars().find(|c| !allowed(*c)) {
        Some(c) => Err(format!("{c:?} is not one of the ASCII letters, digits, '.', '_' and '-'")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_kafkas_rules() {
        for good in ["orders", "a.b_c-D9", "__consumer_offsets", "...", &"x".repeat(249)] {
            assert_eq!(validate_topic_name(good), Ok(()), "{good}");
        }
        for bad in ["", ".", "..", "a b", "a/b", "é", "a\0", &"x".repeat(250)] {
            assert!(validate_topic_name(bad).is_err(), "{bad}");
        }
    }
}
