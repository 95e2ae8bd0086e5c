//! Schemas of the requests about client metrics.

use super::{BOOL, BYTES, INT8, INT32, Schema, UUID, field, schema};

/// `GetTelemetrySubscriptionsRequest.json`, version 0.
pub(crate) const GET_TELEMETRY_SUBSCRIPTIONS: Schema = schema(0, &[field("client_instance_id", UUID)]);

/// `PushTelemetryRequest.json`, version 0.
pub(crate) const PUSH_TELEMETRY: Schema = schema(0, &[
    field("client_instance_id", UUID),
    field("subscription_id", INT32),
    field("terminating", BOOL),
    field("compression_type", INT8),
    field("metrics", BYTES),
]);
