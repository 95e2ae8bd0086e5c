//! Receives events from the cluster, and sends it changes and queries.

use chronik_common::admin::{AdminClient, AdminError, EventItem, StreamEvent, WatchItem};
use tokio::sync::mpsc::Sender;
use tokio::task::JoinHandle;

use crate::event::{Event, Link};
use crate::query::query;
use crate::state::Action;

/// An id that no node knows: the journal then begins with everything that the node remembers.
const FROM_THE_START: &str = "0-0";

/// Starts the tasks that pass on what the cluster sends. They run until they are aborted.
pub(super) fn start(client: &AdminClient, sender: &Sender<Event>) -> Vec<JoinHandle<()>> {
    vec![
        tokio::spawn(watch(client.clone(), sender.clone())),
        tokio::spawn(journal(client.clone(), sender.clone())),
    ]
}

async fn watch(client: AdminClient, sender: Sender<Event>) {
    let mut stream = client.watch();
    let mut rejection = None;
    while let Some(received) = stream.next().await {
        let event = match received {
            StreamEvent::Connected { url } => {
                rejection = None;
                Event::Link(Link::Connected(url))
            }
            StreamEvent::Lost { error, retry_in } => {
                let cause = error.to_string();
                if matches!(error, AdminError::Unauthorized { .. }) {
                    rejection = Some(error);
                }
                // One node may not know a new key yet. The stream pauses only after it has tried all others.
                match rejection.take_if(|_| !retry_in.is_zero()) {
                    Some(error) => Event::Rejected(error),
                    None if rejection.is_some() => continue,
                    None => {
                        let retry_ms = u64::try_from(retry_in.as_millis()).unwrap_or(u64::MAX);
                        Event::Link(Link::Lost { cause, retry_ms })
                    }
                }
            }
            StreamEvent::Item(WatchItem::Snapshot(snapshot)) => Event::Snapshot(snapshot),
            StreamEvent::Item(WatchItem::Delta(delta)) => Event::Delta(delta),
            StreamEvent::Item(WatchItem::Past(past)) => Event::Past(past),
        };
        if sender.send(event).await.is_err() {
            return;
        }
    }
}

/// Passes on the journal. Whether the dashboard counts as connected depends on the watch alone.
async fn journal(client: AdminClient, sender: Sender<Event>) {
    let mut stream = client.events(Some(FROM_THE_START.into()));
    while let Some(received) = stream.next().await {
        if let StreamEvent::Item(EventItem::Event(event)) = received
            && sender.send(Event::Journal(event)).await.is_err()
        {
            return;
        }
    }
}

/// Carries out an action that the reducer asks for. The outcome comes back as an event.
pub(super) fn act(client: &AdminClient, action: Action, sender: Sender<Event>) {
    let client = client.clone();
    tokio::spawn(async move {
        let event = match action {
            // The shell executes these actions itself.
            Action::Quit | Action::Strike(_) | Action::Copy(_) | Action::Read(..) => return,
            Action::Plan(act) => {
                let plan = act.plan(&client).await;
                Event::Planned(act, plan)
            }
            Action::Perform(act) => Event::Done(act.perform(&client).await),
            Action::Query(question) => match query(&client, question).await {
                Some(result) => Event::QueryFinished(result),
                // The reducer asks again soon.
                None => return,
            },
        };
        // This fails only if the dashboard has ended.
        let _ = sender.send(event).await;
    });
}
