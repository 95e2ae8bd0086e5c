//! Reports the field for which a token is rejected, with its value and the expected one.
//!
//! Must never: quote a token's text unescaped or without a limit. Any client can choose it.

use std::fmt;

use serde_json::Value;

/// The most characters of a value that are quoted.
const MAX_QUOTED: usize = 200;

/// A field that is checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Field {
    /// The claim `iss`.
    Issuer,
    /// The claim `aud`.
    Audience,
    /// The header's `typ`.
    Type,
    /// This claim, which must have the user's name.
    Name(String),
}

/// A field of a token that does not have the expected value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Mismatch {
    /// The field.
    pub field: Field,
    actual: String,
    expected: String,
}

impl Mismatch {
    /// Without `accepted` values, the field must be absent.
    pub(super) fn new(field: Field, actual: Option<&Value>, accepted: &[impl AsRef<str>]) -> Self {
        let accepted: Vec<_> = accepted.iter().map(|value| format!("{:?}", value.as_ref())).collect();
        let expected = if accepted.is_empty() { "none".into() } else { accepted.join(" or ") };
        Self { field, actual: quote(actual), expected }
    }

    pub(super) fn no_name(claim: &str, actual: String) -> Self {
        Self { field: Field::Name(claim.into()), actual, expected: "a user name".into() }
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (problem, name) = match &self.field {
            Field::Issuer => ("it is from another issuer", "iss"),
            Field::Audience => ("it is for another audience", "aud"),
            Field::Type => ("it is not an access token", "typ"),
            Field::Name(claim) => ("it does not name a user", claim.as_str()),
        };
        write!(f, "{problem} ({name} is {}, expected {})", self.actual, self.expected)
    }
}

/// Returns the beginning of a value as JSON, with only printable characters.
pub(super) fn quote(value: Option<&Value>) -> String {
    let Some(json) = value.map(Value::to_string) else { return "missing".into() };
    let (mut text, mut characters) = (String::new(), json.chars());
    for character in characters.by_ref().take(MAX_QUOTED) {
        if character.is_ascii_graphic() {
            text.push(character);
        } else {
            text.extend(character.escape_debug());
        }
    }
    text.extend(characters.next().map(|_| '…'));
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_quoted_value_is_short_and_printable() {
        assert_eq!(quote(None), "missing");
        assert_eq!(quote(Some(&json!(["é b", "\n\u{9b}\u{202e}"]))), r#"["é b","\n\u{9b}\u{202e}"]"#);
        assert_eq!(quote(Some(&json!("x".repeat(MAX_QUOTED - 2)))).len(), MAX_QUOTED);
        assert!(quote(Some(&json!("x".repeat(MAX_QUOTED - 1)))).ends_with("x…"));
    }
}
