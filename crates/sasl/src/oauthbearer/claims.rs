//! The claims of a token whose signature has been checked.

use serde_json::{Map, Value};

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

    /// Whether a claim is this string, or a list that contains it.
    pub fn contains(&self, name: &str, wanted: &str) -> bool {
        match self.get(name) {
            Some(Value::Array(values)) => values.iter().any(|value| value == wanted),
            value => value.is_some_and(|value| value == wanted),
        }
    }

    /// Finds a claim by its whole name, or else by a path such as `realm_access.roles`. An email address that the issuer
    /// does not report as verified is absent, because the user may have chosen it.
    fn get(&self, name: &str) -> Option<&Value> {
        // Some issuers write booleans as strings.
        let is_true = |value: &Value| value == true || value == "true";
        if name == "email" && !self.0.get("email_verified").is_some_and(is_true) {
            return None;
        }
        self.0.get(name).or_else(|| {
            let (first, rest) = name.split_once('.')?;
            rest.split('.').try_fold(self.0.get(first)?, |value, step| value.get(step))
        })
    }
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
    fn an_unverified_address_is_absent() {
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
