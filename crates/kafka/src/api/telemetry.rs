//! `GetTelemetrySubscriptions` and `PushTelemetry` (KIP-714).

use kafka_protocol::{
    error::ResponseError,
    messages::{
        GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest,
        PushTelemetryResponse,
    },
};
use tokio::time::Instant;
use uuid::Uuid;

use super::{Call, Pending, code, text};
use crate::{
    backend::Backend,
    session::Session,
    telemetry::{ClientAttributes, GZIP, MAX_PUSH_BYTES, Requested, decode},
};

pub(super) fn subscriptions<B: Backend>(
    call: &Call<B>,
    request: &GetTelemetrySubscriptionsRequest,
) -> Pending {
    let id = Some(request.client_instance_id).filter(|id| !id.is_nil()).unwrap_or_else(Uuid::new_v4);
    let requested = requested_from(&call.session, id);
    call.session.stats.telemetry.lock().subscribe(id, &requested);
    let response = GetTelemetrySubscriptionsResponse::default()
        .with_client_instance_id(id)
        .with_subscription_id(requested.id)
        .with_accepted_compression_types(vec![GZIP])
        .with_push_interval_ms(requested.interval.as_millis() as i32)
        .with_telemetry_max_bytes(MAX_PUSH_BYTES as i32)
        // Only the last push is kept, so it must have the totals.
        .with_delta_temporality(false)
        .with_requested_metrics(requested.metrics.into_iter().map(text).collect());
    call.respond(&response)
}

pub(super) fn push<B: Backend>(call: &Call<B>, request: &PushTelemetryRequest) -> Pending {
    let error = store(&call.session, request).err();
    call.respond(&PushTelemetryResponse::default().with_error_code(code(error)))
}

fn store<B: Backend>(session: &Session<B>, request: &PushTelemetryRequest) -> Result<(), ResponseError> {
    let (id, instance, now) = (request.client_instance_id, &session.stats.telemetry, Instant::now());
    let requested = requested_from(session, id);
    instance.lock().admit(id, request.subscription_id, request.terminating, &requested, now)?;
    if !requested.metrics.is_empty() {
        let report = decode(request.compression_type, &request.metrics)?;
        instance.lock().store(report, now);
    }
    Ok(())
}

fn requested_from<B: Backend>(session: &Session<B>, instance_id: Uuid) -> Requested {
    session.node.metrics_subscriptions().requested_from(&ClientAttributes {
        instance_id,
        client_id: session.stats.client_id().unwrap_or_default(),
        software: session.stats.software().unwrap_or(("unknown", "unknown")),
        host: &session.identity.host,
        port: session.peer.port(),
    })
}
