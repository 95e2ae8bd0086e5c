//! What the messages of all SASL mechanisms have in common.
//!
//! Must never: accept more than the limits say. Any unauthenticated client can send messages.

use crate::SaslError;

/// The longest SASL message that is read, in bytes.
///
/// Two user names of the greatest length fit into it, even if each of their characters is escaped, and leave
/// space for a nonce or a long password.
pub const MAX_MESSAGE_BYTES: usize = 16 * 1024;

/// The longest message with a token, which may list thousands of groups: Kafka's `sasl.server.max.receive.size`.
pub const MAX_TOKEN_MESSAGE_BYTES: usize = 512 * 1024;

/// The longest user name, in bytes.
pub const MAX_USER_NAME_BYTES: usize = 1024;

/// Whether a user can have this name. The rules are the same for all mechanisms.
///
/// Credentials should be created for such names only.
pub fn is_user_name(name: &str) -> bool {
    !name.is_empty() && name.len() <= MAX_USER_NAME_BYTES && !name.contains('\0')
}

/// The text of a SASL message.
pub(crate) fn text(message: &[u8]) -> Result<&str, SaslError> {
    text_within(message, MAX_MESSAGE_BYTES)
}

/// The text of a SASL message of at most `limit` bytes.
pub(crate) fn text_within(message: &[u8], limit: usize) -> Result<&str, SaslError> {
    if message.len() > limit {
        return Err(SaslError::TooLong { bytes: message.len(), limit });
    }
    str::from_utf8(message).map_err(|_| SaslError::Malformed("it is not UTF-8 text"))
}

/// The user name that a `saslname` stands for, in which `=2C` is a comma and `=3D` an
/// equals sign.
pub(crate) fn decode_name(escaped: &str) -> Option<String> {
    let mut parts = escaped.split('=');
    let mut name = parts.next()?.to_owned();
    for part in parts {
        let (code, rest) = part.split_at_checked(2)?;
        name.push(match code {
            "2C" => ',',
            "3D" => '=',
            _ => return None,
        });
        name.push_str(rest);
    }
    is_user_name(&name).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_neither_empty_nor_too_long_nor_contain_nul() {
        assert!(is_user_name("Jürgen, the = of all"));
        assert!(is_user_name(&"x".repeat(MAX_USER_NAME_BYTES)));
        assert!(!is_user_name(&"x".repeat(MAX_USER_NAME_BYTES + 1)));
        assert!(!is_user_name(""));
        assert!(!is_user_name("a\0b"));
    }

    #[test]
    fn a_message_has_a_greatest_length() {
        assert!(text(&[b'x'; MAX_MESSAGE_BYTES]).is_ok());
        let too_long = MAX_MESSAGE_BYTES + 1;
        assert_eq!(
            text(&vec![b'x'; too_long]),
            Err(SaslError::TooLong { bytes: too_long, limit: MAX_MESSAGE_BYTES })
        );
    }

    #[test]
    fn a_message_is_text() {
        assert_eq!(text(b"n,,n=\xff,r=x"), Err(SaslError::Malformed("it is not UTF-8 text")));
    }
}
