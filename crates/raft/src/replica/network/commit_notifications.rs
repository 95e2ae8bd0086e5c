//! Delays commit notifications so that they can be piggybacked on entries.
//!
//! After a commit, the leader sends each follower the new commit index in an `Append` without entries, unless
//! entries follow at once. Such a notification costs both sides as much as an `Append` with entries, and is
//! of little use while entries keep coming, because they carry the commit index too. A notification therefore
//! waits up to [`MAX_NOTIFICATION_DELAY`] for entries. This delays no acknowledgement: the follower already
//! has the entries on disk, and only learns later that they are committed.
//!
//! Must never: hold back entries, or drop a notification that nothing newer follows.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::stream::Fuse;
use futures::{FutureExt, Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use tokio::time::{Instant, Sleep};

use crate::types::TypeConfig;

/// How long a notification may wait.
pub(crate) const MAX_NOTIFICATION_DELAY: Duration = Duration::from_millis(50);

/// The messages of `input`, without the notifications that later entries have made redundant. Nothing waits
/// for the response to a notification that was left out, because openraft takes the response to a message as
/// the response to all before it.
pub(super) struct CommitNotifications<S> {
    input: Fuse<S>,
    /// Whether notifications wait at all.
    should_delay: bool,
    /// The newest notification that waits.
    waiting: Option<AppendEntriesRequest<TypeConfig>>,
    /// Ends when the oldest waiting notification has waited long enough. The timer is created when it is
    /// first needed, and reused.
    due: Option<Pin<Box<Sleep>>>,
}

impl<S: Stream> CommitNotifications<S> {
    /// `should_delay` says whether notifications wait. Those of the metadata group do not, because every node
    /// answers requests from its own copy of the metadata.
    pub(super) fn new(input: S, should_delay: bool) -> Self {
        Self { input: input.fuse(), should_delay, waiting: None, due: None }
    }

    fn wait(&mut self, notification: AppendEntriesRequest<TypeConfig>) {
        if self.waiting.replace(notification).is_some() {
            return;
        }
        let due = Instant::now() + MAX_NOTIFICATION_DELAY;
        match &mut self.due {
            Some(timer) => timer.as_mut().reset(due),
            None => self.due = Some(Box::pin(tokio::time::sleep_until(due))),
        }
    }
}

impl<S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin> Stream for CommitNotifications<S> {
    type Item = AppendEntriesRequest<TypeConfig>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        loop {
            match this.input.poll_next_unpin(cx) {
                Poll::Ready(Some(message)) if this.should_delay && message.entries.is_empty() => {
                    this.wait(message);
                }
                Poll::Ready(Some(message)) => {
                    this.waiting = None;
                    return Poll::Ready(Some(message));
                }
                // openraft probes a follower with a stream of a single message, which must go out.
                Poll::Ready(None) => return Poll::Ready(this.waiting.take()),
                Poll::Pending => break,
            }
        }
        if let (Some(_), Some(due)) = (&this.waiting, &mut this.due) {
            ready!(due.poll_unpin(cx));
            return Poll::Ready(this.waiting.take());
        }
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};

    use super::*;
    use crate::codec::vote_of;
    use crate::types::{Command, Entry, EntryPayload, log_id};
    use chronik_wal::Body;

    fn message(entries: usize, commit: u64) -> AppendEntriesRequest<TypeConfig> {
        let command = || Command { count: 1, base: 0, body: Body::empty() };
        let entry = |index| Entry { log_id: log_id(1, index), payload: EntryPayload::Normal(command()) };
        AppendEntriesRequest {
            vote: vote_of(1, 1, true),
            prev_log_id: None,
            entries: (0..entries as u64).map(entry).collect(),
            leader_commit: Some(log_id(1, commit)),
        }
    }

    type Messages = UnboundedReceiver<AppendEntriesRequest<TypeConfig>>;

    fn commit_notifications(
        should_delay: bool,
    ) -> (UnboundedSender<AppendEntriesRequest<TypeConfig>>, CommitNotifications<Messages>) {
        let (sender, input) = unbounded();
        (sender, CommitNotifications::new(input, should_delay))
    }

    /// The next message: its number of entries, its commit index, and how long it took to come.
    async fn next(
        commit_notifications: &mut CommitNotifications<Messages>,
    ) -> Option<(usize, u64, Duration)> {
        let started = Instant::now();
        let message = commit_notifications.next().await?;
        Some((message.entries.len(), message.leader_commit?.index, started.elapsed()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_notification_goes_alone_when_no_entries_come() {
        let (sender, mut commit_notifications) = commit_notifications(true);
        sender.unbounded_send(message(0, 5)).unwrap();
        let (entries, commit, took) = next(&mut commit_notifications).await.unwrap();
        assert_eq!((entries, commit), (0, 5));
        assert!(took >= MAX_NOTIFICATION_DELAY && took < MAX_NOTIFICATION_DELAY * 2, "{took:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn entries_are_never_held_back_and_overtake_notifications() {
        let (sender, mut commit_notifications) = commit_notifications(true);
        for (entries, commit) in [(1, 1), (0, 2), (0, 3), (2, 3), (0, 4)] {
            sender.unbounded_send(message(entries, commit)).unwrap();
        }
        assert_eq!(next(&mut commit_notifications).await, Some((1, 1, Duration::ZERO)));
        assert_eq!(next(&mut commit_notifications).await, Some((2, 3, Duration::ZERO)));
        assert_eq!(next(&mut commit_notifications).await.map(|(_, commit, _)| commit), Some(4));
    }

    #[tokio::test(start_paused = true)]
    async fn the_newest_notification_goes_when_the_first_has_waited_long_enough() {
        let (sender, mut commit_notifications) = commit_notifications(true);
        let feed = async {
            for commit in 0..100 {
                sender.unbounded_send(message(0, commit)).unwrap();
                tokio::time::sleep(MAX_NOTIFICATION_DELAY / 10).await;
            }
        };
        let (first, ()) = tokio::join!(next(&mut commit_notifications), feed);
        let (_, commit, took) = first.unwrap();
        assert!((9..=10).contains(&commit), "{commit}");
        assert!(took < MAX_NOTIFICATION_DELAY * 2, "{took:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn notifications_of_the_metadata_do_not_wait() {
        let (sender, mut commit_notifications) = commit_notifications(false);
        for commit in [1, 2] {
            sender.unbounded_send(message(0, commit)).unwrap();
        }
        assert_eq!(next(&mut commit_notifications).await, Some((0, 1, Duration::ZERO)));
        assert_eq!(next(&mut commit_notifications).await, Some((0, 2, Duration::ZERO)));
    }

    #[tokio::test(start_paused = true)]
    async fn the_end_waits_for_nothing_and_loses_nothing() {
        let (sender, mut commit_notifications) = commit_notifications(true);
        sender.unbounded_send(message(0, 7)).unwrap();
        drop(sender);
        assert_eq!(next(&mut commit_notifications).await, Some((0, 7, Duration::ZERO)));
        assert_eq!(next(&mut commit_notifications).await, None);
    }
}
