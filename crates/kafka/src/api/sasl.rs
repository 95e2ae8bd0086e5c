//! `SaslHandshake` and `SaslAuthenticate` from clients that cannot authenticate at this point: they are
//! already authenticated, or use a listener without SASL. During authentication,
//! [`login`](super::super::login) handles these requests.

use kafka_protocol::{
    error::ResponseError,
    messages::{SaslAuthenticateResponse, SaslHandshakeResponse},
};

use super::{super::request::Envelope, super::response::Response, text};

pub(super) fn handshake(envelope: Envelope) -> Response {
    let error = ResponseError::IllegalSaslState.code();
    Response::encode(envelope, &SaslHandshakeResponse::default().with_error_code(error))
}

pub(super) fn authenticate(envelope: Envelope) -> Response {
    let response = SaslAuthenticateResponse::default()
        .with_error_code(ResponseError::IllegalSaslState.code())
        .with_error_message(Some(text("SaslAuthenticate request received after successful authentication")));
    Response::encode(envelope, &response)
}
