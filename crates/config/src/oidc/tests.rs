//! The `[oidc]` table, and the rights that its rules grant.

use chronik_acl::{Right, Role};
use chronik_sasl::oauthbearer::Claims;
use serde_json::{Map, Value, json};

use super::*;
use crate::section::SourceFile;
use crate::{file, resolve};

const HEAD: &str = r#"
acl = { enabled = true, super_users = ["User:root"] }
oauthbearer = { jwks_endpoint_url = "file:///keys", expected_issuer = "us", expected_audience = ["kafka"] }
[oidc]
issuer = "https://login.test"
audience = "admin"
jwks_endpoint_url = "https://login.test/keys"
name_claim = "email"
"#;
const GRANTS: &str = r#"grants = [
    { claim = "sub", value = "boss", role = "admin", principal = "User:root" },
    { claim = "groups", value = "team-a", role = "read", allow = ["records:read"], principal = "User:team-a" },
    { claim = "groups", value = "staff", role = "read", principal_claim = "login" },
    { claim = "groups", value = "ops", role = "operator" },
]"#;

fn configured(text: &str) -> Result<OidcConfig, String> {
    let file = SourceFile { name: "node.toml".into(), text: text.into() };
    let config = file::parse_file(&file).and_then(resolve::resolve).map_err(|error| error.to_string())?;
    Ok(OidcConfig::of(&config).unwrap().clone())
}

/// Evaluates a token of the issuer at this position.
fn person_of(text: &str, issuer: usize, claims: Value) -> Result<Person, Denial> {
    let claims: Map<String, Value> = serde_json::from_value(claims).unwrap();
    let config = configured(text).unwrap();
    config.person(&config.issuers[issuer], "s1".into(), &Claims::from(claims))
}

fn person_under(grants: &str, claims: Value) -> Result<Person, Denial> {
    person_of(&format!("{HEAD}{grants}"), 0, claims)
}

/// The issuer of [`HEAD`], and a second one.
fn two_issuers() -> String {
    let second = r#"
[[oidc]]
name = "ci"
issuer = "https://ci.test"
audience = "jobs"
jwks_endpoint_url = "https://ci.test/keys"
[[oidc.grants]]
claim = "project"
value = "shop"
role = "read"
principal_claim = "login"
"#;
    format!("{}{GRANTS}{second}", HEAD.replace("[oidc]", "[[oidc]]"))
}

fn person(claims: Value) -> Result<Person, Denial> {
    person_under(GRANTS, claims)
}

#[test]
fn nothing_is_granted_by_default() {
    let claims = json!({"groups": ["admin"], "role": "admin", "email": "a@b", "email_verified": true});
    let denial = |values| format!("no grant matches the claims of \"a@b\" ({values})");
    assert_eq!(person_under("", claims.clone()).unwrap_err().to_string(), denial("its issuer has no grants"));
    assert_eq!(person(claims).unwrap_err().to_string(), denial(r#"groups is ["admin"], sub is missing"#));
}

#[test]
fn a_denial_names_a_claim_that_the_provider_has_left_out() {
    let claims = json!({"_claim_names": {"groups": "src1"}});
    assert_eq!(person(claims), Err(Denial::OmittedClaim("groups".into())));
}

#[test]
fn an_id_token_grants_nothing() {
    assert_eq!(person(json!({"groups": "ops", "typ": "ID"})), Err(Denial::OtherType("ID")));
    assert!(person(json!({"groups": "ops", "typ": "Bearer"})).is_ok());
}

#[test]
fn a_grant_applies_only_to_its_issuer() {
    let is_granted = |claims: Value| [0, 1].map(|at| person_of(&two_issuers(), at, claims.clone()).is_ok());
    assert_eq!(is_granted(json!({"groups": "ops"})), [true, false]);
    assert_eq!(is_granted(json!({"project": "shop", "login": "ann"})), [false, true]);
}

#[test]
fn claims_of_different_issuers_never_become_the_same_principal() {
    let holder = |issuer, login: &str| {
        let claims = json!({"groups": "staff", "project": "shop", "login": login});
        person_of(&two_issuers(), issuer, claims).map(|it| (it.name, it.principal.unwrap()))
    };
    assert_eq!(holder(0, "ann"), Ok(("s1".into(), "User:ann".into())));
    assert_eq!(holder(1, "ann"), Ok(("ci:s1".into(), "User:ci:ann".into())));
    assert_eq!(holder(0, "ci:ann"), Err(Denial::ForeignPrincipal("User:ci:ann".into())));
    assert!(holder(0, "cd:ann").is_ok());
    assert!(matches!(holder(1, ""), Err(Denial::NoPrincipal { .. })));
}

#[test]
fn issuers_must_be_distinguishable() {
    let named = |length| format!("name = \"{}\"", "a".repeat(length));
    for (from, to, expected) in [
        ("name = \"ci\"", "", "has no name either"),
        ("name = \"ci\"", "name = \"c:i\"", "not a valid name"),
        ("name = \"ci\"", &named(MAX_NAME_BYTES + 1), "not a valid name"),
        ("name_claim = \"email\"", "name = \"ci\"", "an earlier issuer has this name"),
        ("\"https://ci.test\"", "\"https://login.test\"", "an earlier table has this issuer"),
        ("\"jobs\"", "\"kafka\"", "also in oauthbearer.expected_audience"),
    ] {
        let error = configured(&two_issuers().replace(from, to)).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    let shown = configured(&two_issuers()).unwrap().values();
    assert!(shown.contains(&("oidc.name", Some("- | ci".into()))) && shown.contains(&("oidc.ca_file", None)));
}

#[test]
fn only_the_first_matching_rule_applies() {
    let expected = Person {
        subject: "s1".into(),
        name: "a@b".into(),
        role: Role::Read,
        allow: [Right::ReadRecords].into(),
        principal: Some("User:team-a".into()),
    };
    assert_eq!(
        person(json!({"groups": ["ops", "team-a"], "email": "a@b", "email_verified": true})),
        Ok(expected)
    );
    let operator = person(json!({"groups": "ops"})).unwrap();
    assert_eq!((operator.role, operator.principal, &*operator.name), (Role::Operator, None, "s1"));
}

#[test]
fn a_claim_becomes_a_principal_but_never_a_privileged_one() {
    let principal =
        |login| person(json!({"groups": ["staff", "ops"], "login": login})).map(|it| it.principal);
    assert_eq!(principal(json!("ann")), Ok(Some("User:ann".into())));
    for name in ["root", "ANONYMOUS"] {
        assert_eq!(principal(json!(name)), Err(Denial::Privileged(format!("User:{name}"))));
    }
    // The later rule for `ops` would grant an unbound role.
    for unusable in [json!(null), json!(""), json!("*"), json!(["ann"]), json!("a\nb")] {
        assert!(matches!(principal(unusable), Err(Denial::NoPrincipal { claim, .. }) if claim == "login"));
    }
    assert_eq!(person(json!({"sub": "boss"})).unwrap().principal.as_deref(), Some("User:root"));
}

#[test]
fn a_token_that_is_also_for_the_kafka_port_grants_nothing() {
    assert_eq!(person(json!({"groups": "ops", "aud": ["admin", "kafka"]})), Err(Denial::KafkaAudience));
    assert!(person(json!({"groups": "ops", "aud": ["admin", "web"]})).is_ok());
}

#[test]
fn mistakes_are_rejected_with_a_remedy() {
    let valid = format!("{HEAD}{GRANTS}");
    for (from, to, expected) in [
        ("audience = \"admin\"", "audience = \"kafka\"", "also in oauthbearer.expected_audience"),
        ("audience = \"admin\"", "", "audience is missing"),
        ("issuer = \"https://login.test\"", "", "issuer is missing"),
        ("https://login.test/keys", "http://login.test/keys", "use https:// or file://"),
        ("role = \"operator\"", "role = \"root\"", "use one of read, operator, admin"),
        (", role = \"operator\"", "", "role is missing"),
        ("records:read", "records", "use one of records:read, records:write"),
        ("User:team-a", "team-a", "must begin with \"User:\""),
        ("User:team-a", "User:*", "wildcard"),
        ("principal_claim", "principal = \"User:a\", principal_claim", "keep one of the two"),
        ("principal = \"User:team-a\"", "principle = \"User:team-a\"", "did you mean principal?"),
    ] {
        let error = configured(&valid.replace(from, to)).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    assert!(configured(&valid.replace("https://login.test/keys", "http://127.0.0.1:1/keys")).is_ok());
}
