//! SASL PLAIN: the client sends its name and its password (RFC 4616).
//!
//! Apache Kafka reads the passwords for PLAIN from its configuration. Here a user has
//! the same password for PLAIN and for SCRAM.
//!
//! Must never: show a password in a log, or keep it longer than the login takes.

use std::fmt;

use crate::message::{is_user_name, text};
use crate::{Mechanism, PasswordId, SaslError, ScramCredential, ScramMechanism, UnknownUsers};

/// The client's message.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    user: String,
    password: String,
}

impl Login {
    /// Reads the only message of the client: `[authzid] NUL authcid NUL passwd`.
    pub fn parse(message: &[u8]) -> Result<Self, SaslError> {
        let text = text(message)?;
        // Apache Kafka does not count beyond 4 parts either.
        let parts: Vec<&str> = text.splitn(4, '\0').collect();
        let [authorization_id, user, password] = parts[..] else {
            return Err(SaslError::PartsOfPlain(parts.len()));
        };
        if user.is_empty() {
            return Err(SaslError::NoUserName);
        }
        if !is_user_name(user) {
            return Err(SaslError::Malformed("the user name is too long"));
        }
        if password.is_empty() {
            return Err(SaslError::NoPassword);
        }
        if !authorization_id.is_empty() && authorization_id != user {
            return Err(SaslError::AuthorizationId);
        }
        Ok(Self { user: user.to_owned(), password: password.to_owned() })
    }

    /// The user who wants to log in.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// The password that the client has sent.
    pub fn password(&self) -> &str {
        &self.password
    }

    /// Checks the password and returns its id. `credential` is one of the user's, or `None` if there is no
    /// such user. `now_ms` is the time in milliseconds since 1970.
    ///
    /// It takes milliseconds of CPU time, even if there is no such user.
    pub fn verify(
        &self,
        credential: Option<&ScramCredential>,
        unknown_users: &UnknownUsers,
        now_ms: i64,
    ) -> Result<PasswordId, SaslError> {
        let stand_in = unknown_users.credential(ScramMechanism::Sha256, &self.user);
        let password = credential.unwrap_or(&stand_in).identify(&self.password, now_ms);
        password.ok_or(SaslError::InvalidCredentials(Mechanism::Plain))
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{MAX_USER_NAME_BYTES, MIN_ITERATIONS};

    fn refusal(message: &[u8]) -> SaslError {
        Login::parse(message).unwrap_err()
    }

    #[test]
    fn a_user_may_name_itself_as_the_one_to_act_as() {
        assert_eq!(Login::parse(b"\0alice\0secret").unwrap().user(), "alice");
        assert_eq!(Login::parse(b"alice\0alice\0secret").unwrap().user(), "alice");
        assert_eq!(refusal(b"bob\0alice\0secret"), SaslError::AuthorizationId);
    }

    #[test]
    fn there_are_exactly_three_parts() {
        assert_eq!(refusal(b""), SaslError::PartsOfPlain(1));
        assert_eq!(refusal(b"alice\0secret"), SaslError::PartsOfPlain(2));
        assert_eq!(refusal(b"\0alice\0secret\0"), SaslError::PartsOfPlain(4));
        assert_eq!(refusal(b"\0\0\0\0\0\0"), SaslError::PartsOfPlain(4));
    }

    #[test]
    fn the_user_name_and_the_password_are_not_empty() {
        assert_eq!(refusal(b"\0\0secret"), SaslError::NoUserName);
        assert_eq!(refusal(b"\0alice\0"), SaslError::NoPassword);
        assert_eq!(refusal(b"\0\0"), SaslError::NoUserName);
    }

    #[test]
    fn a_very_long_user_name_is_refused() {
        let message = format!("\0{}\0secret", "x".repeat(MAX_USER_NAME_BYTES + 1));
        assert_eq!(refusal(message.as_bytes()), SaslError::Malformed("the user name is too long"));
    }

    #[test]
    fn a_user_who_does_not_exist_is_indistinguishable_from_a_wrong_password() {
        let unknown_users = UnknownUsers::new(&[7; 32]);
        let alice = ScramCredential::from_password(
            ScramMechanism::Sha512,
            "secret",
            b"salt".to_vec(),
            MIN_ITERATIONS,
        )
        .unwrap();
        let verify = |message: &[u8], credential| {
            Login::parse(message).unwrap().verify(credential, &unknown_users, 0).map(drop)
        };
        assert_eq!(verify(b"\0alice\0secret", Some(&alice)), Ok(()));
        let wrong_password = verify(b"\0alice\0wrong", Some(&alice));
        assert_eq!(wrong_password, Err(SaslError::InvalidCredentials(Mechanism::Plain)));
        assert_eq!(verify(b"\0bob\0secret", None), wrong_password);
    }

    #[test]
    fn logs_do_not_show_the_password() {
        let login = Login::parse(b"\0alice\0secret").unwrap();
        assert_eq!(format!("{login:?}"), "Login { user: \"alice\", .. }");
    }

    proptest! {
        #[test]
        fn any_name_and_password_arrive(user in "[^\0]{1,200}", password in "[^\0]{1,200}") {
            let login = Login::parse(format!("\0{user}\0{password}").as_bytes()).unwrap();
            prop_assert_eq!(login, Login { user, password });
        }

        #[test]
        fn no_bytes_make_it_panic(message: Vec<u8>) {
            let _ = Login::parse(&message);
        }
    }
}
