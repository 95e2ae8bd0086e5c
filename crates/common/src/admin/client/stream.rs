//! Streams of the admin API: a task stays connected to one of the nodes and passes on what that node sends.
//!
//! Must never hold more than a few items: a slow reader slows the connection, and the server then leaves out deltas and
//! sends a snapshot again.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::time::Duration;

use chronik_admin_types::v1::{Delta, Endpoint, Event, EventStream, Past, STREAM_EVENTS, Snapshot, WATCH};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::credential::Secret;
use super::exchange::{TIMED_OUT, open};
use super::sse::{Decoder, Frame, LARGEST_EVENT};
use super::{AdminClient, AdminError, AdminUrl, Attempt, refusal};
use crate::process::job::timeout;

/// How many items may wait for the reader.
const QUEUE: usize = 16;
/// A node that sends nothing for this long, not even a comment, is taken for dead.
const SILENCE: Duration = Duration::from_secs(15);
/// How long to wait after the first round in which no node answered.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// The longest pause between two rounds.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// What a stream reports to its reader.
#[derive(Debug, Clone, PartialEq)]
pub enum StreamEvent<T> {
    /// The stream is connected to a node.
    Connected {
        /// The node's address.
        url: String,
    },
    /// The stream is not connected, or has lost its connection.
    Lost {
        /// The node that could not be reached or was lost, and why.
        error: AdminError,
        /// How long it takes until the next node is tried.
        retry_in: Duration,
    },
    /// An item that the node sent.
    Item(T),
}

/// What `GET /admin/v1/watch` sends.
#[derive(Debug, Clone, PartialEq)]
pub enum WatchItem {
    /// The whole state of the cluster.
    Snapshot(Box<Snapshot>),
    /// What has changed since the last snapshot or delta.
    Delta(Box<Delta>),
    /// The nodes' metric history: first the recent one, and then that of the last day, in coarser steps.
    Past(Box<Past>),
}

/// What `GET /admin/v1/events` sends.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "there is one at a time, and nearly all are events")]
pub enum EventItem {
    /// The node does not know the reader's position: the events that follow may repeat some that the reader has, or
    /// leave a gap.
    Resync,
    /// Something happened.
    Event(Event),
}

/// A running stream. Dropping the subscription ends it.
#[derive(Debug)]
pub struct Subscription<T> {
    receiver: mpsc::Receiver<StreamEvent<T>>,
    task: JoinHandle<()>,
}

impl<T> Subscription<T> {
    /// Returns the next event; `None` only if the client has no node to ask.
    pub async fn next(&mut self) -> Option<StreamEvent<T>> {
        self.receiver.recv().await
    }
}

impl<T> Drop for Subscription<T> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl AdminClient {
    /// Streams the state of the cluster and then every change of it. When a node is lost, the next one is tried,
    /// without end.
    pub fn watch(&self) -> Subscription<WatchItem> {
        self.subscribe(&WATCH, None)
    }

    /// Streams what happens from now on. With the id of an event, the stream begins after that event. For an id that
    /// the node does not know, it begins with an [`EventItem::Resync`] and all events that the node remembers.
    pub fn events(&self, after: Option<String>) -> Subscription<EventItem> {
        self.subscribe(&STREAM_EVENTS, after)
    }

    fn subscribe<T: Understand, E>(
        &self,
        endpoint: &Endpoint<(), EventStream<E>, 0>,
        last_id: Option<String>,
    ) -> Subscription<T> {
        let (sender, receiver) = mpsc::channel(QUEUE);
        let stream = Stream { client: self.clone(), route: endpoint.path, last_id, sender };
        Subscription { receiver, task: tokio::spawn(stream.run()) }
    }
}

struct Stream<T> {
    client: AdminClient,
    route: &'static str,
    last_id: Option<String>,
    sender: mpsc::Sender<StreamEvent<T>>,
}

/// The reader has dropped its subscription.
struct Unread;

impl<T: Understand> Stream<T> {
    /// Tries one node after the other, beginning with the one that answered last. Pauses only when all have failed.
    async fn run(mut self) {
        let nodes: Vec<(usize, AdminUrl)> =
            self.client.in_order().map(|(index, url)| (index, url.clone())).collect();
        let mut failures = 0;
        for (index, url) in nodes.iter().cycle() {
            let (served, error) = match self.read_from(*index, url).await {
                Ok(end) => end,
                Err(Unread) => return,
            };
            failures = if served { 1 } else { failures + 1 };
            let retry_in = pause(failures, nodes.len(), RandomState::new().build_hasher().finish());
            if self.sender.send(StreamEvent::Lost { error, retry_in }).await.is_err() {
                return;
            }
            sleep(retry_in).await;
        }
    }

    /// Reads from one node until the connection is lost. Returns whether the node sent anything, and why it was lost.
    async fn read_from(&mut self, index: usize, url: &AdminUrl) -> Result<(bool, AdminError), Unread> {
        let name = url.to_string();
        let lost = |cause: String| AdminError::Unreachable(vec![Attempt { url: name.clone(), cause }]);
        let (mut response, mut secret) = match self.open(url, &name).await {
            Ok(opened) => opened,
            Err(error) => return Ok((false, error)),
        };
        self.client.note_response(index, ());
        self.emit(StreamEvent::Connected { url: name.clone() }).await?;
        let mut decoder = Decoder::new(LARGEST_EVENT);
        let mut served = false;
        loop {
            let chunk = match timeout(SILENCE, response.chunk()).await {
                Some(Ok(Some(chunk))) => chunk,
                // The node has ended the stream because its token has expired. The reader need not know.
                Some(Ok(None)) if self.has_successor(&name, &secret).await => {
                    (response, secret) = match self.open(url, &name).await {
                        Ok(opened) => opened,
                        Err(error) => return Ok((served, error)),
                    };
                    decoder = Decoder::new(LARGEST_EVENT);
                    continue;
                }
                Some(Ok(None)) => return Ok((served, lost("the node closed the stream".into()))),
                Some(Err(error)) => return Ok((served, lost(chronik_http::describe(&error)))),
                None => return Ok((served, lost(format!("no data received for {} s", SILENCE.as_secs())))),
            };
            let frames = match decoder.push(&chunk) {
                Ok(frames) => frames,
                Err(reason) => {
                    return Ok((served, AdminError::InvalidResponse { url: name.clone(), reason }));
                }
            };
            for frame in frames {
                match T::understand(&frame) {
                    Ok(Some(item)) => {
                        self.emit(StreamEvent::Item(item)).await?;
                        served = true;
                    }
                    // An event that only later versions know.
                    Ok(None) => {}
                    Err(error) => {
                        let reason = error.to_string();
                        return Ok((served, AdminError::InvalidResponse { url: name.clone(), reason }));
                    }
                }
                self.last_id = frame.id.or(self.last_id.take());
            }
        }
    }

    async fn has_successor(&self, name: &str, secret: &Secret) -> bool {
        self.client.secret(name).await.is_ok_and(|current| current != *secret)
    }

    /// Opens the stream, with a new token if the node rejects the first. Returns the secret that it has accepted.
    async fn open(&self, url: &AdminUrl, name: &str) -> Result<(reqwest::Response, Secret), AdminError> {
        let no_secret = |problem| refusal(name.to_owned(), problem);
        let mut secret = self.client.secret(name).await.map_err(no_secret)?;
        let mut opened = self.open_with(url, name, &secret).await;
        if let Err(AdminError::Unauthorized { problem, .. } | AdminError::Refused { problem, .. }) = &opened
            && let Some(successor) = self.client.successor(name, &secret, problem).await.map_err(no_secret)?
        {
            secret = successor;
            opened = self.open_with(url, name, &secret).await;
        }
        if let Err(AdminError::Unauthorized { problem, .. }) = &mut opened {
            secret.label(problem);
        }
        Ok((opened?, secret))
    }

    async fn open_with(
        &self,
        url: &AdminUrl,
        name: &str,
        secret: &Secret,
    ) -> Result<reqwest::Response, AdminError> {
        let unreachable =
            |cause: String| AdminError::Unreachable(vec![Attempt { url: name.to_owned(), cause }]);
        let route = url.route(self.route).map_err(unreachable)?;
        let mut request = self.client.transport.client(url).get(route);
        request = secret.add_to(request.header("accept", "text/event-stream"));
        if let Some(id) = &self.last_id {
            request = request.header("last-event-id", id);
        }
        timeout(SILENCE, open(name.to_owned(), request))
            .await
            .unwrap_or_else(|| Err(unreachable(TIMED_OUT.into())))
    }

    async fn emit(&self, event: StreamEvent<T>) -> Result<(), Unread> {
        self.sender.send(event).await.map_err(|_| Unread)
    }
}

/// Returns the pause after so many failures in a row: none before every node has been tried, then twice as long each
/// round. Half of the pause is random, so that not all clients return at once.
fn pause(failures: usize, nodes: usize, random: u64) -> Duration {
    let rounds = failures / nodes.max(1);
    if !failures.is_multiple_of(nodes.max(1)) {
        return Duration::ZERO;
    }
    let doublings = u32::try_from(rounds.saturating_sub(1)).unwrap_or(u32::MAX).min(10);
    let whole = (FIRST_PAUSE * 2_u32.pow(doublings)).min(LONGEST_PAUSE);
    let half = whole / 2;
    half + half * u32::try_from(random % 1000).unwrap_or(0) / 1000
}

/// An item that is decoded from a server-sent event.
trait Understand: Sized + Send + 'static {
    /// Returns `None` for an event that this version does not know.
    fn understand(frame: &Frame) -> serde_json::Result<Option<Self>>;
}

impl Understand for WatchItem {
    fn understand(frame: &Frame) -> serde_json::Result<Option<Self>> {
        match frame.event.as_str() {
            "snapshot" => serde_json::from_str(&frame.data).map(|snapshot| Some(Self::Snapshot(snapshot))),
            "delta" => serde_json::from_str(&frame.data).map(|delta| Some(Self::Delta(delta))),
            "past" | "day" | "week" => serde_json::from_str(&frame.data).map(|past| Some(Self::Past(past))),
            _ => Ok(None),
        }
    }
}

impl Understand for EventItem {
    fn understand(frame: &Frame) -> serde_json::Result<Option<Self>> {
        match frame.event.as_str() {
            "resync" => Ok(Some(Self::Resync)),
            "event" => serde_json::from_str(&frame.data).map(|event| Some(Self::Event(event))),
            _ => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_is_tried_before_there_is_a_pause() {
        for failures in [1, 2, 4, 5] {
            assert_eq!(pause(failures, 3, 0), Duration::ZERO, "{failures} failures of 3 nodes");
        }
        assert!(pause(3, 3, 0) > Duration::ZERO);
    }

    #[test]
    fn pauses_double_up_to_a_cap_and_half_of_each_is_random() {
        let range = |failures| (pause(failures, 1, 0).as_millis(), pause(failures, 1, 999).as_millis());
        assert_eq!(range(1), (125, 249));
        assert_eq!(range(2), (250, 499));
        assert_eq!(range(3), (500, 999));
        assert_eq!(range(1_000_000), (2500, 4997));
    }
}
