//! The client side of SCRAM, which `chronikctl` uses to connect to Kafka.
//!
//! As in Kafka, names and passwords are not normalised.

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use crate::ScramMechanism;

/// The most iterations that a broker may ask for. Kafka's default is 4,096, and each one costs this machine time.
const MAX_ITERATIONS: u32 = 10_000_000;

/// A login in progress.
pub struct ClientLogin {
    mechanism: ScramMechanism,
    nonce: String,
    bare: String,
}

/// The signature by which the broker proves that it knows the password too.
pub struct ServerSignature(Vec<u8>);

impl ClientLogin {
    /// Starts a login. `nonce` must be random.
    pub fn new(mechanism: ScramMechanism, user: &str, nonce: String) -> Self {
        let user = user.replace('=', "=3D").replace(',', "=2C");
        let bare = format!("n={user},r={nonce}");
        Self { mechanism, nonce, bare }
    }

    /// The client's first message.
    pub fn message(&self) -> String {
        format!("n,,{}", self.bare)
    }

    /// Returns the client's last message, which responds to the broker's challenge, and the signature to expect from the
    /// broker.
    ///
    /// # Errors
    /// The challenge is malformed.
    pub fn prove(&self, password: &str, response: &str) -> Result<(String, ServerSignature), &'static str> {
        let field = |name: &str| response.split(',').find_map(|part| part.strip_prefix(name));
        let (Some(nonce), Some(salt), Some(iterations)) = (field("r="), field("s="), field("i=")) else {
            return Err("the SCRAM challenge is incomplete");
        };
        if !nonce.starts_with(&self.nonce) || nonce == self.nonce {
            return Err("the SCRAM challenge has the wrong nonce");
        }
        let salt = BASE64.decode(salt).map_err(|_| "the SCRAM salt is invalid")?;
        let iterations: NonZeroU32 =
            iterations.parse().map_err(|_| "the SCRAM iteration count is not a number")?;
        if iterations.get() > MAX_ITERATIONS {
            return Err("the SCRAM iteration count is too high");
        }
        let sign = |key: &[u8], text: &[u8]| self.mechanism.hmac(key, text);
        let salted = self.mechanism.salted_password(password, &salt, iterations);
        let client_key = sign(&salted, b"Client Key");
        let stored_key = self.mechanism.hash(client_key.as_ref());
        let without_proof = format!("c=biws,r={nonce}");
        let all = format!("{},{response},{without_proof}", self.bare);
        let signature = sign(stored_key.as_ref(), all.as_bytes());
        let proof: Vec<_> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        let server_key = sign(&salted, b"Server Key");
        let expected = sign(server_key.as_ref(), all.as_bytes());
        Ok((
            format!("{without_proof},p={}", BASE64.encode(proof)),
            ServerSignature(expected.as_ref().to_vec()),
        ))
    }
}

impl ServerSignature {
    /// Whether the broker's last message contains this signature.
    pub fn is_in(&self, response: &str) -> bool {
        response.strip_prefix("v=").and_then(|sent| BASE64.decode(sent).ok()) == Some(self.0.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
    const CHALLENGE: &str =
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";

    /// The exchange that RFC 7677 gives as an example.
    #[test]
    fn the_exchange_of_the_standard_comes_out() {
        let first = ClientLogin::new(ScramMechanism::Sha256, "user", NONCE.into());
        assert_eq!(first.message(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let (last, signature) = first.prove("pencil", CHALLENGE).unwrap();
        assert_eq!(
            last,
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        );
        assert!(signature.is_in("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        assert!(!signature.is_in("v=AAAA") && !signature.is_in("e=other-error"));
    }

    #[test]
    fn a_challenge_that_is_not_one_is_refused() {
        let first = ClientLogin::new(ScramMechanism::Sha512, "a=b,c", NONCE.into());
        assert_eq!(first.message(), "n,,n=a=3Db=2Cc,r=rOprNGfwEbeRWgbNEkqO");
        for challenge in
            ["", "r=x,s=AAAA,i=1", "r=rOprNGfwEbeRWgbNEkqO,s=AAAA,i=1", "r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=0"]
        {
            assert!(first.prove("pencil", challenge).is_err(), "{challenge}");
        }
        let endless = "r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=4000000000";
        assert_eq!(first.prove("pencil", endless).err(), Some("the SCRAM iteration count is too high"));
    }
}
