//! Requests about client metrics.

use kafka_protocol::messages::{GetTelemetrySubscriptionsRequest, PushTelemetryRequest};
use uuid::Uuid;

const INSTANCE: Uuid = Uuid::from_u128(7);

pub(crate) fn get_telemetry_subscriptions(_version: i16) -> GetTelemetrySubscriptionsRequest {
    GetTelemetrySubscriptionsRequest::default().with_client_instance_id(INSTANCE)
}

pub(crate) fn push_telemetry(_version: i16) -> PushTelemetryRequest {
    PushTelemetryRequest::default().with_client_instance_id(INSTANCE).with_metrics(vec![0x0a, 0].into())
}
