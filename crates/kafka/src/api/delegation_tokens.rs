//! The delegation-token APIs (KIP-48). Chronik issues no tokens, and responds like a Kafka broker without
//! `delegation.token.secret.key`.

use kafka_protocol::{
    error::ResponseError,
    messages::{
        ApiKey, CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenResponse,
        ExpireDelegationTokenResponse, RenewDelegationTokenResponse,
    },
};

use super::{
    super::{
        backend::{Backend, Identity},
        schema::Malformed,
        session::ANONYMOUS,
    },
    Call, Pending, not_served, text,
};

/// Kafka's value for a time in a response with an error.
const NO_TIME: i64 = -1;

pub(super) fn handle<B: Backend>(call: &Call<B>) -> Result<Pending, Malformed> {
    let Identity { principal, .. } = &call.session.identity;
    let (kind, name) = principal.split_once(':').unwrap_or_default();
    let error = if name == ANONYMOUS {
        ResponseError::DelegationTokenRequestNotAllowed
    } else {
        ResponseError::DelegationTokenAuthDisabled
    };
    Ok(match call.envelope().api() {
        ApiKey::CreateDelegationToken => {
            let decoded: CreateDelegationTokenRequest = call.decode()?;
            let owner = decoded.owner_principal_name.filter(|owner| !owner.is_empty());
            let owner_kind = decoded.owner_principal_type.filter(|_| owner.is_some());
            let mut response = CreateDelegationTokenResponse::default()
                .with_error_code(error.code())
                .with_principal_type(owner_kind.unwrap_or_else(|| text(kind)))
                .with_principal_name(owner.unwrap_or_else(|| text(name)))
                .with_issue_timestamp_ms(NO_TIME)
                .with_expiry_timestamp_ms(NO_TIME)
                .with_max_timestamp_ms(NO_TIME);
            if call.version() >= 3 {
                response.token_requester_principal_type = text(kind);
                response.token_requester_principal_name = text(name);
            }
            call.respond(&response)
        }
        ApiKey::RenewDelegationToken => {
            let response = RenewDelegationTokenResponse::default().with_error_code(error.code());
            call.respond(&response.with_expiry_timestamp_ms(NO_TIME))
        }
        ApiKey::ExpireDelegationToken => {
            let response = ExpireDelegationTokenResponse::default().with_error_code(error.code());
            call.respond(&response.with_expiry_timestamp_ms(NO_TIME))
        }
        ApiKey::DescribeDelegationToken => {
            call.respond(&DescribeDelegationTokenResponse::default().with_error_code(error.code()))
        }
        _ => return Err(not_served(&call.request)),
    })
}
