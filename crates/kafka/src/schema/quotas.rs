//! Schemas of the requests about client quotas.

use super::{BOOL, FLOAT64, INT8, STRING, Schema, field, schema, structs};

/// `DescribeClientQuotasRequest.json`, versions 0 to 1.
pub(crate) const DESCRIBE_CLIENT_QUOTAS: Schema = schema(1, &[
    field("components", structs(&[
        field("entity_type", STRING),
        field("match_type", INT8),
        field("match", STRING),
    ])),
    field("strict", BOOL),
]);

/// `AlterClientQuotasRequest.json`, versions 0 to 1.
pub(crate) const ALTER_CLIENT_QUOTAS: Schema = schema(1, &[
    field("entries", structs(&[
        field("entity", structs(&[
            field("entity_type", STRING),
            field("entity_name", STRING),
        ])),
        field("ops", structs(&[
            field("key", STRING),
            field("value", FLOAT64),
            field("remove", BOOL),
        ])),
    ])),
    field("validate_only", BOOL),
]);
