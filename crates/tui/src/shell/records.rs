//! Reads the record that the records view asks for, and prepares it for the screen.

use std::time::Duration;

use chronik_common::admin::AdminClient;
use tokio::sync::mpsc::Sender;
use tokio::task::JoinSet;

use crate::event::Event;
use crate::records::content::Content;
use crate::records::seek::seek;
use crate::records::{Found, Seek};

/// How long the search for a record may take.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Reads one record at a time. A new request cancels the one in flight.
pub(super) struct Reader {
    client: AdminClient,
    sender: Sender<Event>,
    /// Aborts its task when it is replaced or dropped.
    reading: JoinSet<()>,
}

impl Reader {
    pub(super) fn new(client: AdminClient, sender: Sender<Event>) -> Self {
        Self { client, sender, reading: JoinSet::new() }
    }

    /// Starts a request. Its result comes back as an event.
    pub(super) fn start(&mut self, request: u64, wanted: Seek) {
        let (client, sender) = (self.client.clone(), self.sender.clone());
        self.reading = JoinSet::new();
        self.reading.spawn(async move {
            let result = read(&client, wanted).await;
            // This fails only if the dashboard has ended.
            let _ = sender.send(Event::Record(request, Box::new(result))).await;
        });
    }
}

async fn read(client: &AdminClient, wanted: Seek) -> Result<Found, String> {
    let found = tokio::time::timeout(TIMEOUT, seek(client, wanted)).await;
    let Found { partition, offsets, record, notes } = found
        .map_err(|_| format!("no result within {} s; try chronikctl topic consume", TIMEOUT.as_secs()))??;
    let record = record.map(|record| Content::of(&record, None, None));
    Ok(Found { partition, offsets, record, notes })
}
