//! Polls a future that computes much between two awaits on threads that serve no requests.

use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::Notify;

use super::blocking;

/// A future that is polled on the blocking pool. It occupies no thread while it waits.
pub struct Offloaded<T> {
    /// `None` after its end or a panic.
    future: Option<BoxFuture<'static, T>>,
    woken: Arc<Woken>,
}

#[derive(Default)]
struct Woken(Notify);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

impl<T: Send + 'static> Offloaded<T> {
    /// Does not poll the future yet.
    pub fn new(future: BoxFuture<'static, T>) -> Self {
        Self { future: Some(future), woken: Arc::default() }
    }

    /// Polls the future once, and returns the CPU time that it took, or `None` after a panic. `permit` is
    /// held until the poll ends, even if the caller is dropped.
    pub async fn poll(&mut self, permit: impl Send + 'static) -> Option<(Poll<T>, Duration)> {
        let (mut future, waker) = (self.future.take()?, Waker::from(Arc::clone(&self.woken)));
        let poll = move || {
            let _permit = permit;
            let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
            (polled.is_pending().then_some(future), polled)
        };
        let ((future, polled), spent) = blocking::compute(poll).await?;
        self.future = future;
        Some((polled, spent))
    }

    /// Waits until the future can make progress.
    pub async fn woken(&mut self) {
        self.woken.0.notified().await;
    }
}
