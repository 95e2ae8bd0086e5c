//! Runs TLS handshakes and password checks a few at a time, on threads that serve no requests.
//!
//! A login takes a [`Ticket`] when it begins, and each of its steps goes before those of later tickets. Under
//! overload, logins therefore finish one after the other, instead of all advancing until they time out.
//!
//! Must never: occupy a thread while a login waits for its client, or lose a thread to a cancelled login.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

use futures::future::BoxFuture;
use tokio::sync::oneshot;

use super::blocking;
use super::offload::Offloaded;

/// A queue is backlogged from this number of waiting logins on.
const BACKLOG: usize = 8;

/// The logins that share a number of threads.
#[derive(Debug)]
pub struct LoginQueue(Mutex<State>);

#[derive(Debug)]
struct State {
    free_threads: usize,
    next_ticket: u64,
    /// By ticket. It is empty while a thread is free.
    waiting: BTreeMap<u64, oneshot::Sender<Permit>>,
}

/// A login's position in the queue. It runs one step at a time.
#[derive(Debug)]
pub struct Ticket {
    queue: Arc<LoginQueue>,
    number: u64,
}

/// The right to use a thread. `None` if that right has not been handed over.
#[derive(Debug)]
struct Permit(Option<Arc<LoginQueue>>);

/// Takes a cancelled login out of the queue.
struct Waiter<'a>(&'a Ticket);

impl LoginQueue {
    /// Creates a queue that uses at most this many threads.
    pub fn new(threads: usize) -> Arc<Self> {
        Arc::new(Self(Mutex::new(State { free_threads: threads, next_ticket: 0, waiting: BTreeMap::new() })))
    }

    /// Returns the position after all earlier tickets.
    pub fn ticket(self: &Arc<Self>) -> Ticket {
        let mut state = self.state();
        state.next_ticket += 1;
        Ticket { queue: Arc::clone(self), number: state.next_ticket }
    }

    /// Whether logins arrive faster than the threads finish them.
    pub fn is_backlogged(&self) -> bool {
        self.state().waiting.len() >= BACKLOG
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ticket {
    /// Runs `work` in its turn. Returns `None` after a panic, or if the process is ending.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let permit = self.permit().await?;
        let work = move || {
            let _permit = permit;
            work()
        };
        blocking::run(work).await
    }

    /// Runs a handshake to its end. Each poll takes a turn of its own.
    pub async fn handshake<T: Send + 'static>(
        &self,
        handshake: BoxFuture<'static, io::Result<T>>,
    ) -> io::Result<T> {
        let aborted = || io::Error::other("the handshake was aborted");
        let mut handshake = Offloaded::new(handshake);
        loop {
            let permit = self.permit().await.ok_or_else(aborted)?;
            if let (Poll::Ready(result), _) = handshake.poll(permit).await.ok_or_else(aborted)? {
                return result;
            }
            handshake.woken().await;
        }
    }

    /// Whether the login waits for a thread.
    pub fn is_waiting(&self) -> bool {
        self.queue.state().waiting.contains_key(&self.number)
    }

    async fn permit(&self) -> Option<Permit> {
        let (sender, permit) = oneshot::channel();
        {
            let mut state = self.queue.state();
            if state.free_threads > 0 {
                state.free_threads -= 1;
                return Some(Permit(Some(Arc::clone(&self.queue))));
            }
            state.waiting.insert(self.number, sender);
        }
        let _waiter = Waiter(self);
        permit.await.ok()
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.queue.state().waiting.remove(&self.0.number);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let Some(queue) = self.0.take() else { return };
        loop {
            let mut state = queue.state();
            let Some((_, next)) = state.waiting.pop_first() else {
                state.free_threads += 1;
                return;
            };
            // A permit that its receiver drops takes the lock again.
            drop(state);
            match next.send(Self(Some(Arc::clone(&queue)))) {
                Ok(()) => return,
                Err(mut unused) => drop(unused.0.take()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::thread;

    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_login_that_has_begun_goes_before_later_ones() {
        let queue = LoginQueue::new(1);
        let [first, second, third] = [(); 3].map(|()| queue.ticket());
        let running = second.permit().now_or_never().unwrap();
        let (mut late, mut early) = (pin!(third.permit()), pin!(first.permit()));
        assert!(late.as_mut().now_or_never().is_none() && early.as_mut().now_or_never().is_none());
        drop(running);
        assert!(third.is_waiting() && !first.is_waiting());
        drop(early.now_or_never().unwrap().unwrap());
        assert!(late.now_or_never().unwrap().is_some());
    }

    #[test]
    fn a_cancelled_login_leaves_the_queue_and_keeps_no_thread() {
        let queue = LoginQueue::new(1);
        let running = queue.ticket().permit().now_or_never().unwrap();
        let tickets = [(); BACKLOG].map(|()| queue.ticket());
        let mut waiting: Vec<_> = tickets.iter().map(|ticket| Box::pin(ticket.permit())).collect();
        for permit in &mut waiting {
            assert!(permit.as_mut().now_or_never().is_none());
        }
        assert!(queue.is_backlogged());
        waiting.truncate(2);
        assert!(!queue.is_backlogged());
        // These two are cancelled after they have got the thread.
        drop(running);
        drop(waiting);
        let state = queue.state();
        assert_eq!((state.free_threads, state.waiting.len()), (1, 0));
    }

    #[tokio::test]
    async fn a_login_runs_on_another_thread_and_frees_it_while_it_waits_for_its_client() {
        let queue = LoginQueue::new(1);
        let (slow, quick) = (queue.ticket(), queue.ticket());
        let (client, message) = oneshot::channel();
        let handshake = async move { io::Result::Ok((message.await, thread::current().id())) };
        let (finished, sent) =
            tokio::join!(slow.handshake(handshake.boxed()), quick.run(move || client.send(7)));
        let (received, thread_id) = finished.unwrap();
        assert_eq!((sent, received), (Some(Ok(())), Ok(7)));
        assert_ne!(thread_id, thread::current().id());
    }
}
