//! The claims of a token whose signature has been checked.

use serde_json::{Map, Value};

use super::mismatch::quote;

/// The claims whose string is a list of words (RFC 8693, section 4.2). Entra ID uses the second name.
const SCOPE_CLAIMS: [&str; 2] = ["scope", "scp"];

/// The claims of an accepted token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claims(Map<String, Value>);

impl From<Map<String, Value>> for Claims {
    fn from(claims: Map<String, Value>) -> Self {
        Self(claims)
    }
}

impl Claims {
    /// Returns the value of a claim that is a string.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.as_str()
    }

    /// Whether a claim is this string, or a list that contains it. Scopes are a list of words.
    pub fn contains(&self, name: &str, wanted: &str) -> bool {
        match self.get(name) {
            Some(Value::Array(values)) => values.iter().any(|value| value == wanted),
            Some(Value::String(text)) => {
                text == wanted || (SCOPE_CLAIMS.contains(&name) && text.split(' ').any(|word| word == wanted))
            }
            _ => false,
        }
    }

    /// Whether the issuer has left a claim out, and refers to another source for it (`OpenID` Connect Core, 5.6.2).
    pub fn is_elsewhere(&self, name: &str) -> bool {
        self.get(name).is_none() && self.0.get("_claim_names").is_some_and(|names| names.get(name).is_some())
    }

    /// Describes the value of a claim for an error.
    pub fn describe(&self, name: &str) -> String {
        match self.get(name) {
            None if self.0.contains_key(name) => "not verified".into(),
            value => quote(value),
        }
    }

    /// Finds a claim. An email address that the issuer does not report as verified is absent, because the user may have
    /// chosen it.
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        // Some issuers write booleans as strings.
        let is_true = |value: &Value| value == true || value == "true";
        if name == "email" && !self.0.get("email_verified").is_some_and(is_true) {
            return None;
        }
        find(&self.0, name)
    }
}

/// Finds a value by its whole name, or else by a path. A step may itself have dots, as in `kubernetes.io.namespace`.
fn find<'c>(object: &'c Map<String, Value>, path: &str) -> Option<&'c Value> {
    object.get(path).or_else(|| {
        let below = |at: usize| find(object.get(&path[..at])?.as_object()?, &path[at + 1..]);
        path.match_indices('.').find_map(|(at, _)| below(at))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn claims(json: Value) -> Claims {
        Claims(serde_json::from_value(json).unwrap())
    }

    #[test]
    fn a_claim_is_found_by_its_name_or_path_and_matches_only_as_a_whole() {
        let claims = claims(json!({
            "groups": ["ops", 7], "team": "a b", "https://example.com/roles": ["x"], "realm": {"access": {"roles": ["y"]}}
        }));
        for (name, value) in [
            ("groups", "ops"),
            ("team", "a b"),
            ("https://example.com/roles", "x"),
            ("realm.access.roles", "y"),
        ] {
            assert!(claims.contains(name, value), "{name}");
        }
        for (name, value) in
            [("groups", "op"), ("groups", "OPS"), ("groups", "7"), ("team", "a"), ("realm.roles", "y")]
        {
            assert!(!claims.contains(name, value), "{name} {value}");
        }
        assert_eq!((claims.text("team"), claims.text("groups")), (Some("a b"), None));
    }

    #[test]
    fn any_step_of_a_path_may_have_dots() {
        let claims = claims(json!({
            "kubernetes": {"io": {}}, "kubernetes.io": {"namespace": "ci"}, "access": {"a.b": {"c.d": ["x"]}}
        }));
        assert!(claims.contains("kubernetes.io.namespace", "ci"));
        assert!(claims.contains("access.a.b.c.d", "x"));
        assert!(!claims.contains("access.a.c.d", "x"));
    }

    #[test]
    fn scopes_match_word_by_word() {
        for name in SCOPE_CLAIMS {
            let claims = claims(json!({name: "openid kafka.read"}));
            let matches = ["kafka.read", "openid kafka.read", "kafka"].map(|it| claims.contains(name, it));
            assert_eq!(matches, [true, true, false]);
        }
    }

    #[test]
    fn an_unverified_address_is_absent() {
        assert_eq!(claims(json!({"email": "a@b"})).describe("email"), "not verified");
        assert_eq!(claims(json!({"email": "a@b"})).text("email"), None);
        for (verified, expected) in [
            (json!(true), Some("a@b")),
            (json!("true"), Some("a@b")),
            (json!(false), None),
            (json!("false"), None),
            (json!(null), None),
        ] {
            assert_eq!(claims(json!({"email": "a@b", "email_verified": verified})).text("email"), expected);
        }
    }
}
