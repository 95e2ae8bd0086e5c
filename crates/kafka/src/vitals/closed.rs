//! Counts the errors for which the node closes a connection. The client sees only the disconnection.

use std::io::ErrorKind;

use chronik_sasl::ScramMechanism;
use chronik_util::now_ms;
use chronik_vitals::Errors;
use kafka_protocol::error::ResponseError;

use crate::{Backend, ConnectionStats, connection::Closed, frame::FrameError, schema::Malformed};

pub(crate) fn count(node: &impl Backend, stats: &ConnectionStats, closed: &Closed) {
    let (mut resource, mut message) = ("", None);
    let error = match closed {
        Closed::LogIn(failed) => {
            // Any other name may be a password in the wrong field.
            let exists =
                |user: &&str| ScramMechanism::ALL.iter().any(|it| node.credential(user, *it).is_some());
            resource = failed.user.as_deref().filter(exists).unwrap_or_default();
            // The entry's addresses are those of all clients with this id, so a team does not see them.
            message = Some(format!("{} (from {})", failed.why, stats.peer().ip().to_canonical()));
            ResponseError::SaslAuthenticationFailed
        }
        Closed::Nameless(_) | Closed::Unreadable | Closed::Overstayed | Closed::Revoked => {
            ResponseError::SaslAuthenticationFailed
        }
        // A load balancer's probe ends the handshake with another kind of error.
        Closed::Handshake(error) if error.kind() == ErrorKind::InvalidData => ResponseError::NetworkException,
        Closed::Frame(FrameError::Tls) => ResponseError::NetworkException,
        Closed::Malformed(Malformed::NotServed(request)) if request.is_plausible() => {
            stats.set_client_id(&request.client_id);
            ResponseError::UnsupportedVersion
        }
        Closed::Frame(FrameError::Length { .. }) if stats.requests() > 0 => ResponseError::MessageTooLarge,
        Closed::Malformed(_) if stats.requests() > 0 => ResponseError::InvalidRequest,
        _ => return,
    };
    let message = format!("listener {}: {}", stats.listener(), message.unwrap_or_else(|| closed.to_string()));
    let mut errors = Errors::default();
    errors.count(None, error.code(), resource, &message, now_ms());
    stats.activity().count_errors(&errors);
}
