//! How much of the budget is in use, for the metrics and for health.

use std::{pin::pin, sync::Weak, time::Duration};

use chronik_limits::{self as limits, LastRejection, Limit, Usage};

use super::{Budget, pool::BudgetPool};

/// A limit is reached when a client has waited this long for it. Shorter waits are ordinary flow control.
const REPORTED_DELAY: Duration = Duration::from_secs(2);

pub(super) async fn report_delay<T>(shortage: &LastRejection, waiting: impl Future<Output = T>) -> T {
    let mut waiting = pin!(waiting);
    loop {
        tokio::select! {
            biased;
            result = &mut waiting => return result,
            // In a block, so that a request that need not wait creates no timer.
            () = async { Box::pin(tokio::time::sleep(REPORTED_DELAY)).await } => shortage.record(),
        }
    }
}

fn of_pools<'a>(limit: &'static Limit, pools: impl IntoIterator<Item = &'a BudgetPool>) -> Usage {
    let (left, max) = pools.into_iter().fold((0, 0), |(left, max), it| (left + it.left(), max + it.capacity));
    limit.usage(max - left, max)
}

impl Budget {
    pub(crate) fn usage(&self) -> Vec<Usage> {
        let addresses: Vec<_> = self.addresses.lock().values().filter_map(Weak::upgrade).collect();
        let open = addresses.iter().map(|it| self.address_connections - it.connections.available_permits());
        let requests = self.lanes.iter().flat_map(|lane| [&lane.steps, &lane.whole]);
        let responses = [&self.responses, &self.records, &self.first_batches];
        vec![
            limits::CONNECTIONS.usage(open.clone().sum(), self.connections),
            limits::CONNECTIONS_PER_IP.usage(open.max().unwrap_or(0), self.address_connections),
            of_pools(limits::REQUEST_BYTES, requests).reached_by(&self.request_shortage),
            of_pools(limits::RESPONSE_BYTES, responses).reached_by(&self.response_shortage),
            of_pools(limits::FETCH_SESSION_BYTES, [&self.sessions]).reached_by(&self.session_shortage),
        ]
    }
}
