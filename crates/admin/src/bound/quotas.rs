//! Applies the quotas of a bound caller's user. The caller shares them with that user's Kafka clients on this node.

use std::time::Duration;

use chronik_admin_types::v1::ADMIN_API_CLIENT;
use chronik_node::base::errors::ServiceError;
use chronik_quota::{Allowance, Client, Key};
use tokio::time::Instant;

use crate::api_error::ApiError;
use crate::audit::ChangeCall;
use crate::call::Call;

/// A topic has no more partitions, so a request for more fails later.
const MAX_PARTITIONS: u64 = 10_000;

/// A quota that has admitted a request.
pub(crate) struct Admitted(Option<Allowance>);

impl Admitted {
    /// Adds an amount to the quota's use. Only later requests wait for it.
    pub(crate) fn charge(&self, amount: usize) {
        self.correct(0, amount as u64);
    }

    /// Replaces an amount that was charged.
    fn correct(&self, charged: u64, amount: u64) {
        let number = |amount| f64::from(u32::try_from(amount).unwrap_or(u32::MAX));
        if let Some(allowance) = &self.0 {
            allowance.charge(number(amount) - number(charged), Instant::now().into_std());
        }
    }
}

/// Rejects the request while the caller's quota is used up.
pub(crate) fn admit(call: &Call, key: Key) -> Result<Admitted, ApiError> {
    let Some(view) = &call.caller.view else { return Ok(Admitted(None)) };
    let (client, now) =
        (Client::Named { user: view.user(), id: ADMIN_API_CLIENT }, Instant::now().into_std());
    let allowance = call.access.meters.allowance(call.context.metadata.image().quotas(), key, client, now);
    match allowance.as_ref().map_or(Duration::ZERO, |it| it.wait(now)) {
        Duration::ZERO => Ok(Admitted(allowance)),
        wait => Err(ApiError::quota_exceeded(view.who().principal, key.name(), wait)),
    }
}

/// Runs a change that creates or deletes partitions. The `expected` number is charged first, so that concurrent
/// requests count too, and is then replaced by the `actual` one.
pub(crate) async fn mutation<T>(
    call: &ChangeCall,
    expected: u64,
    change: impl Future<Output = Result<T, ServiceError>>,
    actual: impl FnOnce(&T) -> u64,
) -> Result<T, ApiError> {
    if expected == 0 || call.dry_run {
        return Ok(change.await?);
    }
    let (quota, expected) = (admit(call, Key::ControllerMutationRate)?, expected.min(MAX_PARTITIONS));
    quota.correct(0, expected);
    let result = change.await;
    quota.correct(expected, result.as_ref().map_or(0, actual));
    Ok(result?)
}
