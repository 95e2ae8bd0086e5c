//! Reads the record that the records view asks for, and prepares it for the screen.

use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::AdminClient;
use chronik_schema::{Decoder, Decoding};
use tokio::sync::mpsc::Sender;
use tokio::task::JoinSet;

use crate::event::Event;
use crate::records::content::{Content, Decoded};
use crate::records::seek::seek;
use crate::records::{Seek, SeekResult};

/// How long the search for a record may take.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Reads one record at a time. A new request cancels the one in flight.
pub(super) struct Reader {
    client: AdminClient,
    decoder: Option<Arc<Decoder>>,
    sender: Sender<Event>,
    /// Aborts its task when it is replaced or dropped.
    reading: JoinSet<()>,
}

impl Reader {
    pub(super) fn new(client: AdminClient, decoder: Option<Arc<Decoder>>, sender: Sender<Event>) -> Self {
        Self { client, decoder, sender, reading: JoinSet::new() }
    }

    /// Starts a request. Its result comes back as an event.
    pub(super) fn start(&mut self, request: u64, wanted: Seek) {
        let (client, decoder, sender) = (self.client.clone(), self.decoder.clone(), self.sender.clone());
        self.reading = JoinSet::new();
        self.reading.spawn(async move {
            let result = read(&client, decoder.as_deref(), wanted).await;
            // This fails only if the dashboard has ended.
            let _ = sender.send(Event::Record(request, Box::new(result))).await;
        });
    }
}

async fn read(client: &AdminClient, decoder: Option<&Decoder>, wanted: Seek) -> Result<SeekResult, String> {
    let found = tokio::time::timeout(TIMEOUT, seek(client, decoder, wanted)).await;
    let SeekResult { partition, offsets, record, mut notes } = found
        .map_err(|_| format!("no result within {} s; try chronikctl topic consume", TIMEOUT.as_secs()))?
        .map_err(|error| error.to_string())?;
    let record = match record {
        Some(record) => {
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            let (key, value) = match decoder {
                Some(decoder) => decoder.decode_record(&partition.topic, key, value, &record.headers).await,
                None => (None, None),
            };
            for (name, decoding) in [("key", &key), ("value", &value)] {
                let warning = decoding.as_ref().and_then(|it| it.as_ref().ok()?.warning.as_ref());
                notes.extend(warning.map(|warning| format!("The {name} may be decoded wrongly: {warning}.")));
            }
            Some(Content::of(&record, shown(key), shown(value)))
        }
        None => None,
    };
    Ok(SeekResult { partition, offsets, record, notes })
}

fn shown(decoding: Decoding) -> Option<Decoded> {
    Some(match decoding? {
        Ok(found) => Ok((format!("decoded: {}", found.schema_label()), found.data.get().to_owned())),
        Err(undecoded) => Err(format!("not decoded: {}", undecoded.error)),
    })
}
