//! Signed tokens (JWT, RFC 7519): their user, and how long they are valid.
//!
//! Must never: use any part of a token before its signature is checked, except to select its keys or to reject it.

use std::time::Duration;

use jsonwebtoken::dangerous::insecure_decode_claims;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Header, Validation};
use serde_json::{Map, Value};

use super::{Claims, Field, KeySet, Mismatch, provider};
use crate::SaslError;
use crate::message::is_user_name;

/// How far the issuer's clock may differ, in seconds (`sasl.oauthbearer.clock.skew.seconds`).
const SKEW: f64 = 30.0;
/// The longest validity that is accepted, in seconds: a year. Tokens that are valid for longer count as valid for a
/// year.
const MAX_VALIDITY: f64 = 365.0 * 24.0 * 60.0 * 60.0;

const NO_TOKEN: SaslError = SaslError::Token("it is not a signed JWT");
/// The type of access tokens (RFC 9068). Many issuers write `JWT` instead, or nothing.
const ACCESS_TOKEN: &str = "at+jwt";

/// Rules for accepting tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenRules {
    /// The required issuer; `None`: any issuer whose keys are known.
    pub issuer: Option<String>,
    /// The accepted audiences. If empty, only tokens without an audience are accepted.
    pub audiences: Vec<String>,
    /// The claim with the user's name.
    pub name_claim: String,
}

/// The user of an accepted token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    /// The user's name.
    pub name: String,
    /// How much longer the token is valid.
    pub left: Duration,
}

impl TokenRules {
    /// Checks a token. `now` is the time since 1970.
    ///
    /// # Errors
    /// The token is not accepted; the error says why.
    pub fn check(&self, token: &str, keys: &KeySet, now: Duration) -> Result<Holder, SaslError> {
        self.check_with_claims(token, keys, now).map(|(holder, _)| holder)
    }

    /// Like [`Self::check`], and returns the token's claims too.
    ///
    /// # Errors
    /// The token is not accepted; the error says why.
    pub fn check_with_claims(
        &self,
        token: &str,
        keys: &KeySet,
        now: Duration,
    ) -> Result<(Holder, Claims), SaslError> {
        provider::install();
        let header = jsonwebtoken::decode_header(token).map_err(|error| match error.kind() {
            // The header is JSON, but has an algorithm such as `none`.
            ErrorKind::Json(error) if error.is_data() => SaslError::UnknownKey,
            _ => NO_TOKEN,
        })?;
        if header.crit.is_some() {
            return Err(SaslError::Token("it requires an unsupported extension (crit)"));
        }
        // These faults come first, because a token for another service often has a signature that only it can verify.
        let claims = unverified_claims(token)?;
        self.check_parties(&claims)?;
        check_type(&header)?;

        // The library checks only the signature. It would compare times with the system's clock, and accept a list of issuers.
        let mut validation = Validation::new(header.alg);
        (validation.validate_exp, validation.validate_nbf, validation.validate_aud) = (false, false, false);
        validation.required_spec_claims.clear();
        for key in keys.candidates(&header) {
            match jsonwebtoken::decode::<Value>(token, key, &validation) {
                Ok(_) => return Ok((self.holder(&claims, now.as_secs_f64())?, claims)),
                Err(error) if matches!(error.kind(), ErrorKind::InvalidSignature) => {}
                Err(_) => return Err(NO_TOKEN),
            }
        }
        Err(SaslError::UnknownKey)
    }

    /// Checks the issuer and the audience.
    fn check_parties(&self, claims: &Claims) -> Result<(), Mismatch> {
        if let Some(issuer) = &self.issuer {
            position_of_issuer(claims, &[issuer])?;
        }
        let is_accepted = match claims.get("aud") {
            None => self.audiences.is_empty(),
            Some(_) => self.audiences.iter().any(|audience| claims.contains("aud", audience)),
        };
        if is_accepted {
            Ok(())
        } else {
            Err(Mismatch::new(Field::Audience, claims.get("aud"), &self.audiences))
        }
    }

    /// Checks claims whose signature is known to be valid, and returns their user. Times are in seconds since 1970.
    fn holder(&self, claims: &Claims, now: f64) -> Result<Holder, SaslError> {
        let time = |name| claims.get(name).and_then(Value::as_f64);
        let expires = time("exp").ok_or(SaslError::Token("it has no expiration time (exp)"))?;
        let left = Duration::try_from_secs_f64((expires + SKEW - now).min(MAX_VALIDITY)).unwrap_or_default();
        if left.is_zero() {
            return Err(SaslError::Token("it has expired"));
        }
        if time("nbf").is_some_and(|begins| begins - SKEW > now) {
            return Err(SaslError::Token("it is not valid yet (nbf)"));
        }
        let name = claims.text(&self.name_claim).filter(|name| is_user_name(name));
        let no_name = || Mismatch::no_name(&self.name_claim, claims.describe(&self.name_claim));
        Ok(Holder { name: name.ok_or_else(no_name)?.to_owned(), left })
    }
}

/// Returns the position of the issuer that a token names. Only that issuer's keys can prove that it has signed the token.
///
/// # Errors
/// The token names none of them.
pub fn find_issuer(token: &str, issuers: &[&str]) -> Result<usize, SaslError> {
    Ok(position_of_issuer(&unverified_claims(token)?, issuers)?)
}

fn position_of_issuer(claims: &Claims, issuers: &[&str]) -> Result<usize, Mismatch> {
    let position = issuers.iter().position(|issuer| claims.text("iss") == Some(issuer));
    position.ok_or_else(|| Mismatch::new(Field::Issuer, claims.get("iss"), issuers))
}

fn unverified_claims(token: &str) -> Result<Claims, SaslError> {
    insecure_decode_claims::<Map<String, Value>>(token).map(Claims::from).map_err(|_| NO_TOKEN)
}

/// Rejects a token that declares another purpose, such as `logout+jwt` (RFC 8725, section 3.11).
fn check_type(header: &Header) -> Result<(), Mismatch> {
    let Some(declared) = &header.typ else { return Ok(()) };
    let media_type = declared.to_ascii_lowercase();
    let subtype = media_type.strip_prefix("application/").unwrap_or(&media_type);
    if subtype.ends_with("+jwt") && subtype != ACCESS_TOKEN {
        return Err(Mismatch::new(Field::Type, Some(&declared.as_str().into()), &[ACCESS_TOKEN, "JWT"]));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use proptest::prelude::*;
    use ring::rand::SystemRandom;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
    use serde_json::json;

    use super::*;

    // The examples of RFC 7515, appendices A.2 and A.3. Both are of joe, and expired in 2011.
    const KEYS: &str = r#"{"keys": [
        {"kty": "RSA", "e": "AQAB", "n": "ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ"},
        {"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU", "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"},
        {"kty": "oct", "k": "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow"}
    ]}"#;
    const RS256: &str = "eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw";
    const ES256: &str = "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q";
    /// Its signature is right (appendix A.1): who has the secret, which is in the set, can make it.
    const HS256: &str = "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
    /// Not signed at all (RFC 7519, section 6.1).
    const NONE: &str = "eyJhbGciOiJub25lIn0.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.";
    const EXPIRES: u64 = 1_300_819_380;

    fn rules(name_claim: &str) -> TokenRules {
        TokenRules { issuer: None, audiences: Vec::new(), name_claim: name_claim.into() }
    }

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn the_signed_examples_of_the_standard_are_accepted_until_they_expire() {
        let keys = KeySet::parse(KEYS.as_bytes()).unwrap();
        for token in [RS256, ES256] {
            let check = |now| rules("iss").check(token, &keys, at(now));
            assert_eq!(check(EXPIRES - 60), Ok(Holder { name: "joe".into(), left: at(90) }));
            assert_eq!(check(EXPIRES + 29).unwrap().left, at(1));
            assert_eq!(check(EXPIRES + 30), Err(SaslError::Token("it has expired")));
        }
    }

    #[test]
    fn no_other_signature_is() {
        let keys = KeySet::parse(KEYS.as_bytes()).unwrap();
        let check = |token: &str| rules("iss").check(token, &keys, at(EXPIRES));
        let (signed, signature) = RS256.rsplit_once('.').unwrap();
        let other_claims = format!("{}.{signature}", NONE.trim_end_matches('.'));
        let with_other_key = format!("{signed}.{}", ES256.rsplit_once('.').unwrap().1);
        for token in [HS256, NONE, &other_claims, &with_other_key, &format!("{signed}.")] {
            assert_eq!(check(token), Err(SaslError::UnknownKey), "{token}");
        }
        for token in ["", "a.b", "..", signed] {
            assert_eq!(check(token), Err(SaslError::Token("it is not a signed JWT")), "{token}");
        }
    }

    #[test]
    fn a_set_without_a_key_that_signs_is_refused() {
        let refused = |json: &str| KeySet::parse(json.as_bytes()).unwrap_err().to_string();
        assert!(refused("[]").starts_with("it is not a JWK set: "));
        let useless = r#"{"keys": [{"kty": "oct", "k": "AA"}, 7, {"kty": "RSA", "use": "enc", "n": "AA", "e": "AQAB"}]}"#;
        assert!(refused(useless).starts_with("it holds no RSA key"));
        let many = format!(r#"{{"keys": [{}0]}}"#, "0,".repeat(100));
        assert_eq!(refused(&many), "it holds 101 keys, and 100 at most are accepted");
    }

    /// Signs tokens with its only key.
    struct Issuer(EcdsaKeyPair);

    impl Issuer {
        fn new() -> Self {
            let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
            let key = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
            Self(EcdsaKeyPair::from_pkcs8(algorithm, key.as_ref(), &random).unwrap())
        }

        fn keys(&self) -> KeySet {
            let point = self.0.public_key().as_ref();
            let (x, y) = (URL_SAFE_NO_PAD.encode(&point[1..33]), URL_SAFE_NO_PAD.encode(&point[33..]));
            let key = json!({"kty": "EC", "crv": "P-256", "kid": "one", "alg": "ES256", "use": "sig", "x": x, "y": y});
            KeySet::parse(json!({"keys": [key]}).to_string().as_bytes()).unwrap()
        }

        fn sign(&self, header: &Value, claims: &str) -> String {
            let [header, claims] = [&header.to_string(), claims].map(|part| URL_SAFE_NO_PAD.encode(part));
            let signed = format!("{header}.{claims}");
            let signature = self.0.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
            format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
        }
    }

    #[test]
    fn issuer_audience_times_and_name_must_be_right() {
        let issuer = Issuer::new();
        let keys = issuer.keys();
        let strict =
            TokenRules { issuer: Some("us".into()), audiences: vec!["kafka".into()], ..rules("sub") };
        let check = |rules: &TokenRules, claims: Value| {
            let token = issuer.sign(&json!({"alg": "ES256", "kid": "one"}), &claims.to_string());
            rules.check(&token, &keys, at(1000)).map(|holder| holder.name)
        };
        let good = json!({"iss": "us", "aud": ["web", "kafka"], "exp": 1100, "nbf": 1029.5, "sub": "alice"});
        assert_eq!(check(&strict, good.clone()), Ok("alice".into()));
        let with = |name: &str, value: Value| {
            let mut claims = good.clone();
            claims[name] = value;
            claims
        };
        assert_eq!(check(&strict, with("aud", "kafka".into())), Ok("alice".into()));
        for (name, value, why) in [
            ("iss", json!("them"), r#"it is from another issuer (iss is "them", expected "us")"#),
            ("iss", json!(null), r#"it is from another issuer (iss is null, expected "us")"#),
            ("aud", json!(["web"]), r#"it is for another audience (aud is ["web"], expected "kafka")"#),
            ("aud", json!(null), r#"it is for another audience (aud is null, expected "kafka")"#),
            ("exp", json!("1100"), "it has no expiration time (exp)"),
            ("exp", json!(-1e300), "it has expired"),
            ("nbf", json!(1031), "it is not valid yet (nbf)"),
            ("sub", json!(""), r#"it does not name a user (sub is "", expected a user name)"#),
            ("sub", json!(7), "it does not name a user (sub is 7, expected a user name)"),
        ] {
            let error = check(&strict, with(name, value)).unwrap_err();
            assert_eq!(error.to_string(), format!("The token is not accepted: {why}."));
        }
        assert_eq!(check(&strict, with("exp", json!(1e300))), Ok("alice".into()));
        // As in Kafka: it may be meant for another service of the same issuer.
        let error = check(&rules("sub"), good.clone()).unwrap_err().to_string();
        assert!(error.ends_with(r#"(aud is ["web","kafka"], expected none)."#), "{error}");
    }

    #[test]
    fn a_token_for_another_service_is_rejected_as_such_even_if_no_key_verifies_it() {
        let rules = TokenRules { issuer: Some("us".into()), audiences: vec!["kafka".into()], ..rules("sub") };
        let check = |claims: Value| {
            let token = Issuer::new().sign(&json!({"alg": "ES256"}), &claims.to_string());
            rules.check(&token, &Issuer::new().keys(), at(1000)).unwrap_err()
        };
        assert!(check(json!({"iss": "them", "aud": "kafka"})).to_string().contains("another issuer"));
        assert!(check(json!({"iss": "us"})).to_string().contains("aud is missing"));
        assert_eq!(check(json!({"iss": "us", "aud": "kafka"})), SaslError::UnknownKey);
    }

    #[test]
    fn a_token_that_declares_another_purpose_is_rejected() {
        let issuer = Issuer::new();
        let is_accepted = |typ: &str| {
            let token = issuer.sign(&json!({"alg": "ES256", "typ": typ}), r#"{"exp": 1100, "sub": "alice"}"#);
            rules("sub").check(&token, &issuer.keys(), at(1000)).is_ok()
        };
        assert!(["JWT", "JOSE", "at+jwt", "application/AT+JWT"].into_iter().all(is_accepted));
        assert!(!["logout+jwt", "application/secevent+JWT", "id_token+jwt"].into_iter().any(is_accepted));
    }

    #[test]
    fn only_a_verified_address_names_a_user() {
        let issuer = Issuer::new();
        let check = |is_verified: bool| {
            let claims = json!({"exp": 1100, "email": "a@b", "email_verified": is_verified});
            let token = issuer.sign(&json!({"alg": "ES256"}), &claims.to_string());
            rules("email").check(&token, &issuer.keys(), at(1000))
        };
        assert_eq!(check(true).unwrap().name, "a@b");
        assert!(check(false).unwrap_err().to_string().contains("email is not verified"));
    }

    #[test]
    fn a_token_names_its_key_and_demands_nothing() {
        let (issuer, claims) = (Issuer::new(), r#"{"exp": 1100, "sub": "alice"}"#);
        let check =
            |header: Value| rules("sub").check(&issuer.sign(&header, claims), &issuer.keys(), at(1000));
        assert!(check(json!({"alg": "ES256"})).is_ok());
        assert_eq!(check(json!({"alg": "ES256", "kid": "two"})), Err(SaslError::UnknownKey));
        let demanding = json!({"alg": "ES256", "crit": ["b64"], "b64": false});
        assert_eq!(check(demanding), Err(SaslError::Token("it requires an unsupported extension (crit)")));
    }

    /// Python's `cryptography` signed the tokens. The keys have padding, and the modulus has a leading zero.
    #[test]
    fn every_algorithm_is_verified_unless_the_key_names_another() {
        let mut samples: Value = serde_json::from_str(include_str!("test_tokens.json")).unwrap();
        let keys = KeySet::parse(samples.to_string().as_bytes()).unwrap();
        samples["keys"].as_array_mut().unwrap().iter_mut().for_each(|key| key["alg"] = "PS384".into());
        let restricted = KeySet::parse(samples.to_string().as_bytes()).unwrap();
        let check = |token: &str, keys| rules("sub").check(token, keys, at(1000)).map(|holder| holder.name);
        let other_claims = URL_SAFE_NO_PAD.encode(r#"{"exp":1100,"sub":"admin"}"#);
        for algorithm in ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384"] {
            let token = samples["tokens"][algorithm].as_str().unwrap();
            assert_eq!(check(token, &keys), Ok("alice".into()), "{algorithm}");
            assert_eq!(check(token, &restricted).is_ok(), algorithm == "PS384", "{algorithm}");
            let altered = token.replace(token.split('.').nth(1).unwrap(), &other_claims);
            assert_eq!(check(&altered, &keys), Err(SaslError::UnknownKey), "{algorithm}");
        }
    }

    #[test]
    fn private_header_fields_are_ignored_and_malformed_claims_are_not() {
        let issuer = Issuer::new();
        let rules = TokenRules { issuer: Some("us".into()), ..rules("sub") };
        let is_accepted = |more: &str| {
            let claims = format!(r#"{{"exp": 1100, "sub": "alice"{more}}}"#);
            let token = issuer.sign(&json!({"alg": "ES256", "ver": 2, "gty": ["a"]}), &claims);
            rules.check(&token, &issuer.keys(), at(1000)).is_ok()
        };
        assert!(is_accepted(r#", "iss": "us""#));
        assert!(!is_accepted(""));
        assert!(!is_accepted(r#", "iss": ["us", "them"]"#));
        for audience in ["null", "7", "[]", "{}"] {
            assert!(!is_accepted(&format!(r#", "iss": "us", "aud": {audience}"#)), "{audience}");
        }
    }

    proptest! {
        #[test]
        fn no_text_and_no_claims_make_it_panic(text in ".*", parts in prop::array::uniform3(".{0,20}"), claims in ".*", seconds: f64) {
            let issuer = Issuer::new();
            let keys = issuer.keys();
            let encoded = parts.map(|part| URL_SAFE_NO_PAD.encode(part)).join(".");
            prop_assert!(rules("sub").check(&text, &keys, at(1000)).is_err());
            prop_assert!(rules("sub").check(&encoded, &keys, at(1000)).is_err());
            let timed = json!({"sub": "alice", "exp": seconds, "nbf": seconds}).to_string();
            for claims in [claims, timed] {
                let _ = rules("sub").check(&issuer.sign(&json!({"alg": "ES256"}), &claims), &keys, at(1000));
            }
            let _ = KeySet::parse(text.as_bytes());
        }
    }
}
