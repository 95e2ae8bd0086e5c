use std::num::NonZeroU32;

use proptest::prelude::*;
use ring::{digest, hmac, pbkdf2};

use super::*;
use crate::{MAX_USER_NAME_BYTES, MIN_ITERATIONS};

const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

fn unknown_users() -> UnknownUsers {
    UnknownUsers::new(&[7; 32])
}

fn credential(mechanism: ScramMechanism, password: &str) -> ScramCredential {
    let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
    ScramCredential::from_password(mechanism, password, salt, MIN_ITERATIONS).unwrap()
}

fn parse(message: &str) -> Result<ClientFirst, SaslError> {
    ClientFirst::parse(ScramMechanism::Sha256, message.as_bytes())
}

/// The challenge of the example in RFC 7677, after a first message with this header.
fn challenge(mechanism: ScramMechanism, header: &str) -> Challenge {
    let message = format!("{header}n=user,r=rOprNGfwEbeRWgbNEkqO");
    let first = ClientFirst::parse(mechanism, message.as_bytes()).unwrap();
    first.challenge_with_nonce(SERVER_NONCE, Some(&credential(mechanism, "pencil")), &unknown_users())
}

/// A client's reply, written after RFC 5802 without the code of the broker: its second message, and the
/// response that it expects.
fn client_final(
    mechanism: ScramMechanism,
    password: &str,
    client_first: &str,
    server_first: &str,
) -> (String, String) {
    let (hmac_algorithm, hash, pbkdf2_algorithm) = match mechanism {
        ScramMechanism::Sha256 => (hmac::HMAC_SHA256, &digest::SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
        ScramMechanism::Sha512 => (hmac::HMAC_SHA512, &digest::SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
    };
    let mac = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac_algorithm, key), text.as_bytes());
    let [nonce, salt, iterations] = server_first.split(',').collect::<Vec<_>>()[..] else {
        panic!("{server_first}")
    };
    let salt = STANDARD.decode(&salt[2..]).unwrap();
    let iterations: NonZeroU32 = iterations[2..].parse().unwrap();
    let mut salted = vec![0; hash.output_len()];
    pbkdf2::derive(pbkdf2_algorithm, iterations, &salt, password.as_bytes(), &mut salted);

    let bare = client_first.strip_prefix("n,,").unwrap();
    let without_proof = format!("c=biws,{nonce}");
    let auth_message = format!("{bare},{server_first},{without_proof}");
    let client_key = mac(&salted, "Client Key");
    let signature = mac(digest::digest(hash, client_key.as_ref()).as_ref(), &auth_message);
    let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
    let server_signature = mac(mac(&salted, "Server Key").as_ref(), &auth_message);
    (
        format!("{without_proof},p={}", STANDARD.encode(proof)),
        format!("v={}", STANDARD.encode(server_signature)),
    )
}

#[test]
fn the_example_of_rfc_7677_logs_in() {
    let challenge = challenge(ScramMechanism::Sha256, "n,,");
    assert_eq!(challenge.user(), "user");
    assert_eq!(
        challenge.message(),
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    );
    let response = challenge.finish(
        b"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
          p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
        0,
    );
    assert_eq!(response.unwrap(), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

/// The proof and the signature were printed by this program for `python3`:
///
/// ```python
/// import base64, hashlib, hmac
/// mac = lambda key, text: hmac.digest(key, text.encode(), "sha512")
/// nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
/// salt = "W22ZaJ0SNY7soEsUEjb6gQ=="
/// message = f"n=user,r=rOprNGfwEbeRWgbNEkqO,{nonce},s={salt},i=4096,c=biws,{nonce}"
/// salted = hashlib.pbkdf2_hmac("sha512", b"pencil", base64.b64decode(salt), 4096)
/// key = mac(salted, "Client Key")
/// signature = mac(hashlib.sha512(key).digest(), message)
/// print(base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))))
/// print(base64.b64encode(mac(mac(salted, "Server Key"), message)))
/// ```
#[test]
fn the_same_example_logs_in_with_sha_512() {
    let response = challenge(ScramMechanism::Sha512, "n,,").finish(
        b"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
          p=gMGXRcevScNtxZ6/8lQYpGtnsNAc3mGcmNomv+xnoOMw+3R2xNJdMNnzMlTN8PPC6wdp6dybEmDYXYTxwnYPJQ==",
        0,
    );
    assert_eq!(
        response.unwrap(),
        "v=ZQnYEgWQMFmmsM8aQMF0nDDCy/AgCzkwk8CmMZYcMg0vSVlKDanekLtifDSeVGT4+5ZxXnJq199RVG2rR7N7Zw=="
    );
}

#[test]
fn a_user_without_a_password_is_indistinguishable_from_a_wrong_password() {
    let client_first = "n,,n=user,r=abc";
    let log_in = |credential: Option<&ScramCredential>| {
        let challenge = parse(client_first).unwrap().challenge([9; 17], credential, &unknown_users());
        let server_first = challenge.message().to_owned();
        let (response, _) = client_final(ScramMechanism::Sha256, "wrong", client_first, &server_first);
        (server_first, challenge.finish(response.as_bytes(), 0))
    };
    let (_, wrong_password) = log_in(Some(&credential(ScramMechanism::Sha256, "pencil")));
    assert_eq!(wrong_password, Err(SaslError::wrong_proof(ScramMechanism::Sha256)));

    let (server_first, unknown_user) = log_in(None);
    assert_eq!(unknown_user, wrong_password);
    assert!(server_first.ends_with(",i=4096"), "{server_first}");
    assert_eq!(log_in(None).0, server_first, "the salt must stay the same");
    let other_mechanism = credential(ScramMechanism::Sha512, "wrong");
    assert_eq!(log_in(Some(&other_mechanism)), (server_first, unknown_user));
}

#[test]
fn the_response_is_signed_with_the_password_that_the_client_knows() {
    for mechanism in ScramMechanism::ALL {
        let client_first = "n,,n=user,r=abc";
        let first = ClientFirst::parse(mechanism, client_first.as_bytes()).unwrap();
        let both = credential(mechanism, "old").replaced("new", 0, 100).unwrap();
        let challenge = first.challenge([9; 17], Some(&both), &unknown_users());
        let log_in = |password, now_ms| {
            let (message, expected) = client_final(mechanism, password, client_first, challenge.message());
            challenge.clone().finish(message.as_bytes(), now_ms).map(|response| response == expected)
        };
        assert_eq!((log_in("new", 99), log_in("old", 99)), (Ok(true), Ok(true)));
        let refused = Err(SaslError::wrong_proof(mechanism));
        assert_eq!((log_in("new", 100), log_in("old", 100)), (Ok(true), refused));
    }
}

#[test]
fn user_names_may_contain_commas_and_equals_signs() {
    assert_eq!(parse("n,,n=a=2Cb=3D2C=3D,r=x").unwrap().user(), "a,b=2C=");
    assert_eq!(parse("n,a=a=2Cb,n=a=2Cb,r=x").unwrap().user(), "a,b");
}

#[test]
fn first_messages_of_another_form_are_refused() {
    let too_long = format!("n,,n={},r=x", "u".repeat(MAX_USER_NAME_BYTES + 1));
    let malformed = [
        "",
        "n",
        "n,",
        "n,,",
        "x,,n=user,r=x",
        "n=user,r=x",
        "n,,n=user",
        "n,,r=x,n=user",
        "n,,m=x,n=user,r=x",
        "n,user,n=user,r=x",
        "n,a=,n=user,r=x",
        "n,,n=,r=x",
        "n,,n=us=er,r=x",
        "n,,n=user=2c,r=x",
        "n,,n=user=,r=x",
        "n,,n=us\0er,r=x",
        "n,,n=user,r=",
        "n,,n=user,r=a b",
        "n,,n=user,r=é",
        "n,,n=user,r=x,",
        "n,,n=user,r=x,extension",
        "n,,n=user,r=x,a1=b",
        "n,,n=user,r=x,a=",
        &too_long,
    ];
    for message in malformed {
        assert!(matches!(parse(message), Err(SaslError::Malformed(_))), "{message:?}");
    }
}

#[test]
fn a_client_may_act_only_as_itself() {
    assert_eq!(parse("n,a=user,n=user,r=x").unwrap().user(), "user");
    assert_eq!(parse("n,a=admin,n=user,r=x"), Err(SaslError::AuthorizationId));
}

#[test]
fn channel_binding_is_refused_but_a_client_that_could_do_it_is_not() {
    assert_eq!(parse("p=tls-unique,,n=user,r=x"), Err(SaslError::ChannelBinding));
    assert_eq!(parse("y,,n=user,r=x").unwrap().user(), "user");
}

#[test]
fn delegation_tokens_are_refused_and_other_extensions_ignored() {
    assert_eq!(parse("n,,n=token,r=x,tokenauth=true"), Err(SaslError::DelegationToken));
    assert_eq!(parse("n,,n=token,r=x,a=b,tokenauth=True"), Err(SaslError::DelegationToken));
    assert_eq!(parse("n,,n=user,r=x,tokenauth=false,a=b=c").unwrap().user(), "user");
}

#[test]
fn a_repeated_client_nonce_passes_the_nonce_check() {
    let message = format!("c=biws,r=rOprNGfwEbeRWgbNEkqOrOprNGfwEbeRWgbNEkqO{SERVER_NONCE},p=AAAA");
    let result = challenge(ScramMechanism::Sha256, "n,,").finish(message.as_bytes(), 0);
    assert_eq!(result, Err(SaslError::wrong_proof(ScramMechanism::Sha256)));
}

#[test]
fn final_messages_of_another_form_are_refused() {
    const NONCE: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    let malformed = [
        String::new(),
        "n,,n=user,r=x".to_owned(),
        format!("c=biws,{NONCE}"),
        format!("c=biws,{NONCE},p=?"),
        // This is the header `y,,`.
        format!("c=eSws,{NONCE},p=AAAA"),
        format!("{NONCE},c=biws,p=AAAA"),
        format!("c=biws,{NONCE}x,p=AAAA"),
        // It is not enough that the nonce ends as it should (CVE-2024-56128).
        format!("c=biws,r=x{},p=AAAA", &NONCE[2..]),
        format!("c=biws,r=rOprNGfwEbeRWgbNEkqOrOprNGfwEbeRWgbNEkqO{},p=AAAA", &NONCE[2..]),
        "c=biws,r=rOprNGfwEbeRWgbNEkqO,p=AAAA".to_owned(),
        format!("c=biws,{NONCE},extension,p=AAAA"),
    ];
    for message in malformed {
        let result = challenge(ScramMechanism::Sha256, "n,,").finish(message.as_bytes(), 0);
        assert!(matches!(result, Err(SaslError::Malformed(_))), "{message:?}: {result:?}");
    }
}

#[test]
fn a_proof_of_another_length_is_wrong() {
    for proof in ["", "AAAA"] {
        let challenge = challenge(ScramMechanism::Sha256, "n,,");
        let message = format!("c=biws,r=rOprNGfwEbeRWgbNEkqO{SERVER_NONCE},p={proof}");
        let result = challenge.finish(message.as_bytes(), 0);
        assert_eq!(result, Err(SaslError::wrong_proof(ScramMechanism::Sha256)));
    }
}

#[test]
fn the_channel_binding_is_the_header_of_the_first_message() {
    let challenge = challenge(ScramMechanism::Sha256, "y,a=user,");
    let header = STANDARD.encode("y,a=user,");
    let message = format!("c={header},r=rOprNGfwEbeRWgbNEkqO{SERVER_NONCE},p=AAAA");
    let result = challenge.finish(message.as_bytes(), 0);
    assert_eq!(result, Err(SaslError::wrong_proof(ScramMechanism::Sha256)));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_user_logs_in_with_the_password_and_only_with_it(
        user in "[^\0]{1,100}",
        password in ".{1,100}",
        // HMAC takes NULs at the end of a key for nothing.
        typed in "[^\0]{1,2}",
        random: [u8; RANDOM_BYTES],
        sha512: bool,
    ) {
        let mechanism = if sha512 { ScramMechanism::Sha512 } else { ScramMechanism::Sha256 };
        let escaped = user.replace('=', "=3D").replace(',', "=2C");
        let client_first = format!("n,,n={escaped},r=fyko+d2lbbFgONRv9qkxdawL");
        let first = ClientFirst::parse(mechanism, client_first.as_bytes()).unwrap();
        prop_assert_eq!(first.user(), &user);

        let challenge = first.challenge(random, Some(&credential(mechanism, &password)), &unknown_users());
        let log_in = |password: &str| {
            let (message, expected) = client_final(mechanism, password, &client_first, challenge.message());
            challenge.clone().finish(message.as_bytes(), 0).map(|response| response == expected)
        };
        prop_assert_eq!(log_in(&password), Ok(true));
        prop_assert_eq!(log_in(&(password + &typed)), Err(SaslError::wrong_proof(mechanism)));
    }
}

proptest! {
    #[test]
    fn no_bytes_make_it_panic(bytes: Vec<u8>, text in "[nyp]?,(a=.{0,3})?,(n=.{0,9})?,(r=.{0,9})?(,.{0,9})?") {
        let challenge = parse("n,,n=user,r=x").unwrap().challenge([9; 17], None, &unknown_users());
        for message in [&bytes, text.as_bytes()] {
            let _ = ClientFirst::parse(ScramMechanism::Sha256, message);
            prop_assert!(challenge.clone().finish(message, 0).is_err());
        }
        let nonce = challenge.message().split(',').next().unwrap();
        let message = format!("c=biws,{nonce},p={}", STANDARD.encode(&bytes));
        let result = challenge.finish(message.as_bytes(), 0);
        prop_assert_eq!(result, Err(SaslError::wrong_proof(ScramMechanism::Sha256)));
    }
}
