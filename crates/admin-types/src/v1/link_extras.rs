//! Further fields of a link's description, and of the requests that create and alter it. Their structs are
//! public, and cannot get new fields.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::LinkDetail;

/// A [`LinkDetail`] with its further fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkDescription {
    /// The link and its topics.
    #[serde(flatten)]
    pub detail: LinkDetail,
    /// For principals of the source, those that get their ACLs and quotas here. Only the role admin sees them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub principals: BTreeMap<String, String>,
}

/// The further fields. What is absent has its default, or stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkExtras {
    /// The entry of the nodes' `link_credentials_file` that secures `connection`, instead of `tls` and `sasl`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials: Option<String>,
    /// For principals of the source, those that get their ACLs and quotas here. Replaces the whole mapping.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principals: Option<BTreeMap<String, String>>,
    /// Tiers the copies that are not compacted, and keeps this many bytes of each partition on the disks. 0 ends
    /// their tiering.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_retention_bytes: Option<u64>,
}

impl LinkExtras {
    /// The names of the fields.
    pub const FIELDS: &[&str] = &["credentials", "principals", "local_retention_bytes"];
}

/// A request and the further fields, as one JSON object.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WithLinkExtras<R> {
    /// The request.
    #[serde(flatten)]
    pub request: R,
    /// The further fields.
    #[serde(flatten)]
    pub extras: LinkExtras,
}

impl<R: ToSchema> PartialSchema for WithLinkExtras<R> {
    fn schema() -> RefOr<Schema> {
        let mut schema = R::schema();
        if let (RefOr::T(Schema::Object(request)), RefOr::T(Schema::Object(extras))) =
            (&mut schema, LinkExtras::schema())
        {
            request.properties.extend(extras.properties);
        }
        schema
    }
}

impl<R: ToSchema> ToSchema for WithLinkExtras<R> {
    fn name() -> Cow<'static, str> {
        R::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        R::schemas(schemas);
    }
}
