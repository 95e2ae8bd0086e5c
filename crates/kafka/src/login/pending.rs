//! Limits the CPU time and the duration of logins, from the accepted connection until the client is
//! identified.
//!
//! A Java consumer advances its login only in `poll()`, so a slow login is no fault, and may take as long as
//! a connection may be idle. It is ended earlier only under pressure, when others may need its connection.
//!
//! Must never: take a login for slow because it has waited for this node's threads.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicUsize, Ordering::Relaxed},
    },
    thread::available_parallelism,
    time::Duration,
};

use chronik_util::{
    login_queue::{LoginQueue, Ticket},
    retry::Backoff,
};
use tokio::{sync::Semaphore, time::Instant};

use crate::{budget::Account, connection::Closed};

/// Under pressure, a login ends once its client has taken this long.
const SLOW_LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The unfinished logins of all Kafka listeners.
#[derive(Debug)]
pub(crate) struct PendingLogins {
    count: AtomicUsize,
    queue: Arc<LoginQueue>,
    /// The connections that the node may still accept.
    connections: Arc<Semaphore>,
    max_connections: usize,
    /// The limit of a login's total time.
    timeout: Duration,
}

/// A login, which is unfinished until this value is dropped.
#[derive(Debug)]
pub(crate) struct PendingLogin {
    all: Arc<PendingLogins>,
    pub(crate) ticket: Ticket,
    begun: Instant,
    /// The checks at which the login was not waiting for a thread.
    client_checks: AtomicU32,
}

impl PendingLogins {
    /// All permits of `connections` must still be available. Logins get half of the cores.
    pub(crate) fn new(connections: Arc<Semaphore>, timeout: Duration) -> Arc<Self> {
        let threads = available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
        Arc::new(Self {
            count: AtomicUsize::new(0),
            queue: LoginQueue::new(threads),
            max_connections: connections.available_permits(),
            connections,
            timeout,
        })
    }

    pub(crate) fn begin(self: &Arc<Self>) -> PendingLogin {
        self.count.fetch_add(1, Relaxed);
        PendingLogin {
            all: Arc::clone(self),
            ticket: self.ticket(),
            begun: Instant::now(),
            client_checks: AtomicU32::new(0),
        }
    }

    /// Returns the last position in the queue for threads.
    pub(crate) fn ticket(&self) -> Ticket {
        self.queue.ticket()
    }

    /// Whether unfinished logins have over a quarter of the connections, or the node or the client's address
    /// has used nine tenths of its own.
    fn is_under_pressure(&self, account: Option<&Account>) -> bool {
        let is_scarce = |(free, max): (usize, usize)| free <= max / 10;
        self.count.load(Relaxed) > self.max_connections / 4
            || is_scarce((self.connections.available_permits(), self.max_connections))
            || account.map(Account::free_connections).is_some_and(is_scarce)
    }
}

impl PendingLogin {
    /// Waits until the login has to end. `account` is `None` while the client's address is unknown.
    pub(crate) async fn overdue(&self, account: Option<&Account>) -> Closed {
        let mut checks = Backoff::fixed(CHECK_INTERVAL);
        while checks.pause_before(self.begun + self.all.timeout).await {
            if self.ticket.is_waiting() {
                continue;
            }
            let client_time = CHECK_INTERVAL * (self.client_checks.fetch_add(1, Relaxed) + 1);
            if client_time >= SLOW_LOGIN_TIMEOUT && self.all.is_under_pressure(account) {
                return Closed::SlowLogIn(SLOW_LOGIN_TIMEOUT);
            }
        }
        Closed::NoLogIn(self.all.timeout)
    }
}

impl Drop for PendingLogin {
    fn drop(&mut self) {
        self.all.count.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::budget::Budget;

    const TIMEOUT: Duration = Duration::from_mins(10);

    fn logins() -> Arc<PendingLogins> {
        PendingLogins::new(Arc::new(Semaphore::new(20)), TIMEOUT)
    }

    /// Returns the seconds after which the login of a silent client ends.
    async fn lifetime(logins: &Arc<PendingLogins>, account: Option<&Account>) -> u64 {
        let login = logins.begin();
        drop(login.overdue(account).await);
        login.begun.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_login_ends_early_only_while_many_are_unfinished() {
        let logins = logins();
        let mut others: Vec<_> = (0..5).map(|_| logins.begin()).collect();
        assert_eq!(lifetime(&logins, None).await, 10);
        others.truncate(4);
        assert_eq!(lifetime(&logins, None).await, 600);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_login_ends_early_if_the_node_or_its_address_has_few_connections_left() {
        let logins = logins();
        let used = logins.connections.try_acquire_many(18).unwrap();
        assert_eq!(lifetime(&logins, None).await, 10);
        drop(used);

        let budget = Arc::new(Budget::new(0, 0, 20).with_address_connections(Some(2)));
        let [first, second] = [(); 2].map(|()| budget.open(Ipv4Addr::LOCALHOST.into()).unwrap());
        assert_eq!(lifetime(&logins, Some(&*first)).await, 10);
        drop(second);
        assert_eq!(lifetime(&logins, Some(&*first)).await, 600);
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_for_a_thread_does_not_make_a_login_slow() {
        let mut logins = PendingLogins::new(Arc::new(Semaphore::new(1)), TIMEOUT);
        Arc::get_mut(&mut logins).unwrap().queue = LoginQueue::new(0);
        let login = logins.begin();
        assert!(logins.is_under_pressure(None));
        tokio::select! {
            closed = login.overdue(None) => assert!(matches!(closed, Closed::NoLogIn(_)), "{closed}"),
            _ = login.ticket.run(|| ()) => panic!("there is no thread"),
        }
    }
}
