//! Schemas of the requests by which clients log in, and of those that manage users.

use super::{BYTES, INT32, INT8, NEVER_FLEXIBLE, STRING, Schema, field, schema, structs};

/// `SaslHandshakeRequest.json`, versions 0 to 1.
pub(crate) const SASL_HANDSHAKE: Schema = schema(NEVER_FLEXIBLE, &[
    field("mechanism", STRING),
]);

/// `SaslAuthenticateRequest.json`, versions 0 to 2.
pub(crate) const SASL_AUTHENTICATE: Schema = schema(2, &[
    field("auth_bytes", BYTES),
]);

/// `DescribeUserScramCredentialsRequest.json`, versions 0 to 0.
pub(crate) const DESCRIBE_USER_SCRAM_CREDENTIALS: Schema = schema(0, &[
    field("users", structs(&[
        field("name", STRING),
    ])),
]);

/// `AlterUserScramCredentialsRequest.json`, versions 0 to 0.
pub(crate) const ALTER_USER_SCRAM_CREDENTIALS: Schema = schema(0, &[
    field("deletions", structs(&[
        field("name", STRING),
        field("mechanism", INT8),
    ])),
    field("upsertions", structs(&[
        field("name", STRING),
        field("mechanism", INT8),
        field("iterations", INT32),
        field("salt", BYTES),
        field("salted_password", BYTES),
    ])),
]);
