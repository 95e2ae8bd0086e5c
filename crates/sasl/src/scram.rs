//! SASL SCRAM: the client proves that it knows its password, and the broker that it
//! knows the credential (RFC 5802, RFC 7677).
//!
//! The client sends two messages. [`ClientFirst`] is the first one. The response to it is a [`Challenge`],
//! which the second message must meet.
//!
//! Every message that Apache Kafka 4 accepts is accepted, and so is the repeated nonce of old librdkafka versions.
//! In addition, user names need not be ASCII, and a client may declare that it supports channel binding (`y`), as the RFC allows.
//!
//! Must never: respond differently for a user that does not exist, before the proof turns out to be wrong.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::message::{decode_name, text};
use crate::{
    PasswordId, RANDOM_BYTES, SaslError, ScramCredential, ScramMechanism, UnknownUsers, random_text,
};

pub mod client;
#[cfg(test)]
mod tests;

/// The client's first message, which names the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientFirst {
    mechanism: ScramMechanism,
    /// The `gs2-header`, which the client repeats in its second message.
    header: String,
    /// The message without the header.
    bare: String,
    user: String,
    nonce: String,
}

impl ClientFirst {
    /// Reads a `client-first-message`:
    /// `n,[a=authzid],n=user,r=nonce[,extensions]`.
    pub fn parse(mechanism: ScramMechanism, message: &[u8]) -> Result<Self, SaslError> {
        const NO_HEADER: SaslError = SaslError::Malformed("it does not begin with n,,");
        let text = text(message)?;
        let (flag, rest) = text.split_once(',').ok_or(NO_HEADER)?;
        if flag.starts_with("p=") {
            return Err(SaslError::ChannelBinding);
        }
        let (authorization_id, bare) = rest.split_once(',').ok_or(NO_HEADER)?;
        if !matches!(flag, "n" | "y") {
            return Err(NO_HEADER);
        }

        let mut attributes = bare.split(',');
        let user = attributes.next().and_then(|attribute| attribute.strip_prefix("n="));
        let user =
            user.and_then(decode_name).ok_or(SaslError::Malformed("the user name (n=) is not valid"))?;
        let nonce = attributes.next().and_then(|attribute| attribute.strip_prefix("r="));
        let nonce = nonce
            .filter(|nonce| !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic()))
            .ok_or(SaslError::Malformed("the nonce (r=) is not valid"))?;
        for extension in attributes {
            let (name, value) = split_extension(extension)?;
            if name == "tokenauth" && value.eq_ignore_ascii_case("true") {
                return Err(SaslError::DelegationToken);
            }
        }
        if !authorization_id.is_empty() {
            let name = authorization_id.strip_prefix("a=").and_then(decode_name);
            let name = name.ok_or(SaslError::Malformed("the authorization id (a=) is not valid"))?;
            if name != user {
                return Err(SaslError::AuthorizationId);
            }
        }

        Ok(Self {
            mechanism,
            header: format!("{flag},{authorization_id},"),
            bare: bare.to_owned(),
            user,
            nonce: nonce.to_owned(),
        })
    }

    /// The user who wants to log in.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Responds to the message.
    ///
    /// `random` must be new random bytes for each login. `credential` is that of the user for this mechanism, or
    /// `None` if there is none.
    pub fn challenge(
        self,
        random: [u8; RANDOM_BYTES],
        credential: Option<&ScramCredential>,
        unknown_users: &UnknownUsers,
    ) -> Challenge {
        self.challenge_with_nonce(&random_text(random), credential, unknown_users)
    }

    fn challenge_with_nonce(
        self,
        server_nonce: &str,
        credential: Option<&ScramCredential>,
        unknown_users: &UnknownUsers,
    ) -> Challenge {
        // The stand-in is made even if it is not needed, so that both cases take the same time.
        let stand_in = unknown_users.credential(self.mechanism, &self.user);
        let credential = credential.filter(|credential| credential.mechanism() == self.mechanism);
        let credential = credential.unwrap_or(&stand_in).clone();

        let nonce = format!("{}{server_nonce}", self.nonce);
        let salt = STANDARD.encode(credential.salt());
        let message = format!("r={nonce},s={salt},i={}", credential.iterations());
        Challenge { first: self, nonce, message, credential }
    }
}

/// The response to the client's first message: what the client must prove.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Challenge {
    first: ClientFirst,
    /// The client's nonce, followed by the broker's.
    nonce: String,
    message: String,
    credential: ScramCredential,
}

impl Challenge {
    /// The `server-first-message`, which is sent to the client.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The user who wants to log in.
    pub fn user(&self) -> &str {
        self.first.user()
    }

    /// Reads a `client-final-message`: `c=header,r=nonce[,extensions],p=proof`.
    ///
    /// Returns the `server-final-message`, which is sent to the client. After that the user is logged in. `now_ms` is
    /// the time in milliseconds since 1970.
    pub fn finish(self, message: &[u8], now_ms: i64) -> Result<String, SaslError> {
        self.identify(message, now_ms).map(|(response, _)| response)
    }

    /// Like [`Self::finish`], and also returns the id of the password that the client has proven.
    pub fn identify(self, message: &[u8], now_ms: i64) -> Result<(String, PasswordId), SaslError> {
        let text = text(message)?;
        let (without_proof, proof) =
            text.rsplit_once(",p=").ok_or(SaslError::Malformed("it does not end with a proof (p=)"))?;
        let proof =
            STANDARD.decode(proof).map_err(|_| SaslError::Malformed("the proof (p=) is not base64"))?;

        let mut attributes = without_proof.split(',');
        let header = attributes.next().and_then(|attribute| attribute.strip_prefix("c="));
        if header != Some(STANDARD.encode(&self.first.header).as_str()) {
            return Err(SaslError::Malformed("the channel binding (c=) does not match the first message"));
        }
        let nonce = attributes.next().and_then(|attribute| attribute.strip_prefix("r="));
        // librdkafka before 2.6.1 puts its own nonce in front once more. The proof covers the message as it was sent.
        let repeated = nonce.and_then(|nonce| nonce.strip_prefix(&self.first.nonce));
        if ![nonce, repeated].contains(&Some(self.nonce.as_str())) {
            return Err(SaslError::Malformed("the nonce (r=) is not the one that the broker sent"));
        }
        for extension in attributes {
            split_extension(extension)?;
        }

        let auth_message = format!("{},{},{without_proof}", self.first.bare, self.message);
        let signature = self.credential.server_signature(&auth_message, &proof, now_ms);
        let (signature, password) = signature.ok_or_else(|| SaslError::wrong_proof(self.first.mechanism))?;
        Ok((format!("v={}", STANDARD.encode(signature)), password))
    }
}

/// The name and the value of an extension.
fn split_extension(extension: &str) -> Result<(&str, &str), SaslError> {
    let parts = extension.split_once('=');
    parts
        .filter(|(name, value)| {
            let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphabetic());
            is_name && !value.is_empty() && !value.contains('\0')
        })
        .ok_or(SaslError::Malformed("an extension is not of the form name=value"))
}
