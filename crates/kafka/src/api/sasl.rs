//! `SaslHandshake` and `SaslAuthenticate` from clients that cannot authenticate at this point: they are
//! already authenticated, or use a listener without SASL. During authentication,
//! [`login`](super::super::login) handles these requests.

use kafka_protocol::{
    error::ResponseError,
    messages::{SaslAuthenticateResponse, SaslHandshakeResponse},
};

use super::{Call, Pending, text};
use crate::backend::Backend;

pub(super) fn handshake<B: Backend>(call: &Call<B>) -> Pending {
    let error = ResponseError::IllegalSaslState.code();
    call.respond(&SaslHandshakeResponse::default().with_error_code(error))
}

pub(super) fn authenticate<B: Backend>(call: &Call<B>) -> Pending {
    let response = SaslAuthenticateResponse::default()
        .with_error_code(ResponseError::IllegalSaslState.code())
        .with_error_message(Some(text("SaslAuthenticate request received after successful authentication")));
    call.respond(&response)
}
