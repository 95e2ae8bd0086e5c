//! The APIs of share groups (KIP-932).
//!
//! - [`groups`]: heartbeats and descriptions, which go to the coordinator;
//! - [`records`]: `ShareFetch` and `ShareAcknowledge`, from [`acknowledgements`], [`acquisition`] and [`frame`];
//! - [`offsets`], [`positions`]: changing and describing start offsets;
//! - [`access`]: the checks that they have in common.

mod access;
mod acknowledgements;
mod acquisition;
mod frame;
mod groups;
mod offsets;
mod positions;
pub(super) mod records;

use std::sync::Arc;

use kafka_protocol::messages::ApiKey;

use super::{Pending, not_served, query};
use crate::{backend::Backend, request::Request, rights::Rights, schema::Malformed, session::Session};

/// Starts a request other than `ShareFetch`.
pub(super) fn start<B: Backend>(
    session: &Arc<Session<B>>,
    rights: Rights,
    request: &Request,
) -> Result<Pending, Malformed> {
    let envelope = request.envelope;
    Ok(match envelope.api() {
        ApiKey::ShareAcknowledge => {
            records::acknowledge(session, &rights, envelope, request.decode_as_sent()?)
        }
        ApiKey::ShareGroupHeartbeat => {
            groups::heartbeat(session, &rights, session.client(request), envelope, request.decode()?)
        }
        ApiKey::ShareGroupDescribe => {
            let (client, request) = (session.client(request), request.decode()?);
            query::run(session, move |session| groups::describe(session, rights, client, envelope, request))
        }
        ApiKey::DescribeShareGroupOffsets => {
            // Transcoding would drop a link's tagged field.
            let request = request.decode_as_sent()?;
            query::run(session, move |session| positions::describe(session, rights, envelope, request))
        }
        ApiKey::AlterShareGroupOffsets => offsets::alter(session, rights, envelope, request.decode()?),
        ApiKey::DeleteShareGroupOffsets => offsets::delete(session, rights, envelope, request.decode()?),
        _ => return Err(not_served(request)),
    })
}
