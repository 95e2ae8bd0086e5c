//! Quotas of Kafka clients, by user, client id and address.

use std::collections::BTreeMap;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::UnknownQuota;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{
    ALTER_QUOTA, AlterQuotaRequest, DELETE_QUOTA, DeleteQuotaRequest, LIST_QUOTAS, QuotaEntity, QuotaView,
    Quotas, quota_entity_text,
};

use super::ResponseFuture;
use super::api_error::ApiError;
use super::audit::Audit;
use super::dry_run::{self, Proposal};
use super::route::{Backend, Route};

/// Where the quotas are stored.
pub trait QuotaStore: Send + Sync + 'static {
    /// All quotas, sorted by entity.
    fn known_quotas(&self) -> Vec<QuotaView>;
    /// Sets limits, and removes those that are `None`. Returns the resulting quota, which has no limits if none is
    /// left. Problems: `invalid_request` (422), `limit_reached`, `feature_level_too_low` (409), `no_leader` (503).
    fn alter_quota(
        &self,
        entity: QuotaEntity,
        limits: BTreeMap<String, Option<f64>>,
    ) -> ResponseFuture<QuotaView>;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("quotas", &LIST_QUOTAS)
            .summary("List client quotas, which apply per node.")
            .handler(list_quotas),
        Route::change("quotas", &ALTER_QUOTA)
            .summary("Set or remove quotas of a user, a client id, both together, or an address.")
            .reads_dry_run()
            .handler(alter_quota),
        Route::change("quotas", &DELETE_QUOTA)
            .summary("Remove all quotas of a user, a client id, both together, or an address.")
            .reads_dry_run()
            .handler(delete_quota),
    ]
}

async fn list_quotas(State(backend): Backend) -> Json<Quotas> {
    Json(Quotas { quotas: backend.known_quotas() })
}

async fn alter_quota(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (AlterQuotaRequest { entity, limits, reason, .. }, dry_run) = dry_run::read(body).await?;
    let audit = Audit::new("quota.set", quota_entity_text(&entity), dry_run, reason.as_ref());
    if dry_run {
        return audit
            .record(backend.validate(Proposal::AlterQuota(entity, limits)))
            .await
            .map(|()| dry_run::passed());
    }
    Ok(Json(audit.record(backend.alter_quota(entity, limits)).await?).into_response())
}

/// Returns the deleted quota.
async fn delete_quota(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (DeleteQuotaRequest { entity, reason, .. }, dry_run) = dry_run::read(body).await?;
    let audit = Audit::new("quota.delete", quota_entity_text(&entity), dry_run, reason.as_ref());
    let response = async move {
        // An empty change returns the present quota, in whichever way the entity is written: an address has several
        // forms.
        let quota = backend.alter_quota(entity.clone(), BTreeMap::new()).await?;
        if quota.limits.is_empty() {
            return Err(unknown(&entity));
        }
        let limits = quota.limits.keys().map(|name| (name.clone(), None)).collect();
        if !dry_run {
            backend.alter_quota(entity, limits).await?;
        }
        Ok(quota)
    };
    Ok(dry_run::respond(dry_run, Json(audit.record(Box::pin(response)).await?)))
}

fn unknown(entity: &QuotaEntity) -> Problem {
    let detail = format!("there is no quota for {}", quota_entity_text(entity));
    Problem::new(404, UnknownQuota, "Not Found", detail, "see chronikctl quota list")
}
