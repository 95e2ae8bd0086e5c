//! Decodes the records of a page with few switches of threads.
//!
//! The caller takes one record at a time, because the registry's evidence depends on their order. When a key or value has
//! to be decoded, the worker also gets those of the next records whose schemas are known, and the page keeps the results.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chronik_log::RecordHeader;

use crate::json::{JsonText, Purpose};
use crate::schema::Schema;
use crate::wire::{self, Framed};
use crate::{Decoded, Decoder, Decoding, Field, Input, SchemaOrigin, Undecoded, worker};

/// The most records and payload bytes of one turn of the worker.
const TURN_RECORDS: usize = 1024;
const TURN_INPUT_BYTES: usize = 1 << 20;
/// A turn ends after this much JSON or time, because a few bytes of payload can take much of both.
const TURN_OUTPUT_BYTES: usize = 4 << 20;
const TURN_TIME: Duration = Duration::from_millis(100);

/// The parts of a record that decoding needs.
#[derive(Clone, Copy, Default)]
pub struct RawRecord<'a> {
    /// Its key.
    pub key: Option<&'a [u8]>,
    /// Its value.
    pub value: Option<&'a [u8]>,
    /// Its headers, which may name schemas.
    pub headers: &'a [RecordHeader],
}

/// The results of a turn, by the ascending indexes of their records.
type Turn = Vec<(usize, Result<Decoded, Undecoded>)>;

/// Records of one topic. They are decoded fastest in the order of their indexes.
pub struct Page<'a> {
    pub(crate) decoder: Option<&'a Decoder>,
    pub(crate) topic: &'a str,
    records: Vec<RawRecord<'a>>,
    /// The last turn for each purpose and field.
    turns: [[Turn; 2]; 2],
}

impl<'a> Page<'a> {
    /// Without a decoder, no record has a schema.
    pub fn new(
        decoder: Option<&'a Decoder>,
        topic: &'a str,
        records: impl IntoIterator<Item = RawRecord<'a>>,
    ) -> Self {
        Self { decoder, topic, records: records.into_iter().collect(), turns: Default::default() }
    }

    /// Decodes the key and the value of a record, and returns them in this order. The value's schema can show that the key
    /// has one too.
    pub async fn decode(&mut self, index: usize) -> (Decoding, Decoding) {
        let Some(decoder) = self.decoder else { return (None, None) };
        let (value, entry) = match self.input(index, Purpose::Output, Field::Value) {
            Some(input) => decoder.decode_input(self, input, None).await,
            None => (None, None),
        };
        let Some(input) = self.input(index, Purpose::Output, Field::Key) else { return (None, value) };
        let entry = entry.filter(|_| matches!(value, Some(Ok(_))));
        let of_value = entry.as_ref().map(|entry| &entry.subjects);
        (decoder.decode_input(self, input, of_value).await.0, value)
    }

    /// Decodes only the value of a record, for a comparison.
    pub(crate) async fn decode_for_search(&mut self, index: usize) -> Decoding {
        let (decoder, input) = (self.decoder?, self.input(index, Purpose::Search, Field::Value)?);
        decoder.decode_input(self, input, None).await.0
    }

    /// An index beyond the page has an empty record.
    pub(crate) fn record(&self, index: usize) -> RawRecord<'a> {
        self.records.get(index).copied().unwrap_or_default()
    }

    fn input(&self, index: usize, purpose: Purpose, field: Field) -> Option<Input<'a>> {
        let RawRecord { key, value, headers } = self.record(index);
        let bytes = if field == Field::Key { key } else { value }?;
        Some(Input { index, purpose, topic: self.topic, field, bytes, headers })
    }

    /// Reads the payload of `input` with its schema, unless an earlier turn has done so.
    pub(crate) async fn read(
        &mut self,
        decoder: &Decoder,
        schema: &Arc<Schema>,
        input: Input<'_>,
    ) -> Result<Decoded, Undecoded> {
        let Input { index, purpose, field, .. } = input;
        if let Ok(at) = self.turn(input).binary_search_by_key(&index, |(index, _)| *index) {
            return self.turn(input)[at].1.clone();
        }
        let jobs = self.plan(decoder, schema, input);
        let turn = decoder.worker.run(move || Ok(run(jobs, field, purpose))).await;
        *self.turn(input) = turn.map_err(|error| Undecoded::new(input.schema_id(), &error))?;
        self.turn(input)[0].1.clone()
    }

    fn turn(&mut self, input: Input<'_>) -> &mut Turn {
        &mut self.turns[input.purpose as usize][input.field as usize]
    }

    /// Returns the job of `first`, and those of the next records up to one whose schema has to be fetched.
    fn plan(&self, decoder: &Decoder, schema: &Arc<Schema>, first: Input<'_>) -> Vec<Job> {
        let (mut jobs, mut bytes) = (vec![Job::new(schema, first)], first.bytes.len());
        let (subject, now, mut last_lookup) = (first.field.subject(first.topic), Instant::now(), None);
        let following = first.index + 1..self.records.len().min(first.index + TURN_RECORDS);
        for input in following.filter_map(|index| self.input(index, first.purpose, first.field)) {
            bytes += input.bytes.len();
            if bytes > TURN_INPUT_BYTES {
                break;
            }
            match decoder.schema_origin(input) {
                None => {}
                Some(SchemaOrigin::Local(schema)) => jobs.push(Job::new(schema, input)),
                Some(SchemaOrigin::Registry(_, id)) => {
                    if last_lookup.as_ref().is_none_or(|(last, _)| *last != id) {
                        let Some(lookup) = decoder.cache.lock().get(&(id, subject.clone()), now) else {
                            break;
                        };
                        last_lookup = Some((id, lookup));
                    }
                    if let Some((_, Ok(entry))) = &last_lookup {
                        jobs.push(Job::new(&entry.schema, input));
                    }
                }
            }
        }
        jobs
    }
}

/// A key or value for the worker.
struct Job {
    index: usize,
    schema: Arc<Schema>,
    framed: Framed,
}

impl Job {
    fn new(schema: &Arc<Schema>, input: Input<'_>) -> Self {
        let framed = wire::unframe(input.bytes, wire::header(input.field, input.headers));
        Self { index: input.index, schema: Arc::clone(schema), framed }
    }
}

/// Runs the first job, and as many others as fit into a turn.
fn run(jobs: Vec<Job>, field: Field, purpose: Purpose) -> Turn {
    let (began, mut turn, mut bytes) = (Instant::now(), Turn::with_capacity(jobs.len()), 0);
    for Job { index, schema, framed } in jobs {
        let (format, named_id) = (schema.format(), framed.id);
        let result =
            match worker::guarded(|| Ok((schema.decode(field, &framed, purpose)?, schema.id_of(framed)))) {
                Ok((JsonText { data, is_invalid }, schema_id)) => {
                    bytes += data.get().len();
                    Ok(Decoded { format, schema_id, local: false, data, warning: None, is_invalid })
                }
                Err(error) => Err(Undecoded::new(named_id, &error)),
            };
        turn.push((index, result));
        if bytes >= TURN_OUTPUT_BYTES || began.elapsed() >= TURN_TIME {
            break;
        }
    }
    turn
}
