//! Requests in which arrays are repeated and strings are lengthened, for the test of what requests cost.
//!
//! They are made from the sample request and the schema of each API, so a new API needs nothing here.

use std::{
    collections::{BTreeSet, HashMap},
    fmt,
};

use bytes::{BufMut, Bytes};
use kafka_protocol::messages::ApiKey;
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use uuid::Uuid;

use super::samples::{SAMPLES, Sample};
use crate::{
    budget::ELEMENT_BYTES,
    request::Incoming,
    schema::{Field, Kind, Malformed, Reader},
};

/// The length of a lengthened string: nearly the limit of the protocol.
const LONG: usize = 32_000;
/// The same within a repeated element: nearly the limit of a topic's name.
const LONG_IF_REPEATED: usize = 240;
/// The client id stands in the header, and is lengthened like a string of the body.
const CLIENT_ID: &str = "client_id";
/// How many random combinations each API gets.
const COMBINATIONS: usize = 4;

/// The names of the fields from the request down to an array or a string.
type Path = Vec<&'static str>;

/// How the copies of an element differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Copies {
    Identical,
    /// Copy `n` has `n` after its strings, `n` as its first 32-bit integer, and the `n`th topic id.
    Numbered,
    /// Only the strings are numbered, and all have the first topic id, also where the sample has none.
    SameId,
}

/// One way to make a sample request large.
#[derive(Clone)]
pub struct Inflation {
    sample: &'static Sample,
    repeated: Vec<(Path, Copies)>,
    lengthened: Vec<Path>,
}

/// What the requests refer to on the node under test.
#[derive(Debug, Default)]
pub struct Fixture {
    /// The ids of the topics `topic`, `topic1`, `topic2` and so on.
    pub topic_ids: Vec<Uuid>,
    /// Values that replace those of the samples, by the name of the field and without a length.
    pub values: HashMap<&'static str, Vec<u8>>,
}

/// Returns each array of each API repeated in every way, alone and with each string lengthened; each string lengthened
/// alone; and random combinations in random versions.
pub fn inflations(seed: u64) -> Vec<Inflation> {
    let (mut all, mut random) = (Vec::new(), StdRng::seed_from_u64(seed));
    for samples in SAMPLES.chunk_by(|one, next| one.served.api == next.served.api) {
        let mut covered = BTreeSet::new();
        // Each field is tried in the newest version that has it.
        for sample in samples.iter().rev() {
            let plain = Inflation { sample, repeated: Vec::new(), lengthened: Vec::new() };
            let (arrays, strings) = plain.paths();
            for array in arrays.iter().filter(|array| covered.insert((*array).clone())) {
                let repeated = |copies| vec![(array.clone(), copies)];
                all.push(Inflation { repeated: repeated(Copies::SameId), ..plain.clone() });
                for copies in [Copies::Identical, Copies::Numbered] {
                    let long = strings.iter().map(|string| vec![string.clone()]).chain([Vec::new()]);
                    all.extend(long.map(|lengthened| Inflation {
                        sample,
                        repeated: repeated(copies),
                        lengthened,
                    }));
                }
            }
            let new = strings.into_iter().filter(|string| covered.insert(string.clone()));
            all.extend(new.map(|string| Inflation { lengthened: vec![string], ..plain.clone() }));
        }
        for _ in 0..COMBINATIONS {
            let sample = samples.choose(&mut random).into_iter();
            all.extend(sample.map(|sample| Inflation::random(sample, &mut random)).collect::<Vec<_>>());
        }
    }
    all
}

impl Inflation {
    fn random(sample: &'static Sample, random: &mut StdRng) -> Self {
        let (arrays, mut lengthened) = Self { sample, repeated: Vec::new(), lengthened: Vec::new() }.paths();
        lengthened.retain(|_| random.random_ratio(1, 3));
        let copies = |array| {
            let ways = [None, Some(Copies::Identical), Some(Copies::Numbered), Some(Copies::SameId)];
            Some((array, (*ways.choose(random)?)?))
        };
        Self { sample, repeated: arrays.into_iter().filter_map(copies).collect(), lengthened }
    }

    /// The API of the request.
    pub fn api(&self) -> ApiKey {
        self.sample.served.api
    }

    /// The version of the request.
    pub fn version(&self) -> i16 {
        self.sample.version
    }

    /// The request with its length in front. The repeated arrays have about `count` elements together.
    pub fn frame(&self, count: usize, fixture: &Fixture) -> Bytes {
        self.write(count, fixture).out.into()
    }

    /// The arrays that have an element in the sample, and the strings that are not null.
    fn paths(&self) -> (Vec<Path>, Vec<Path>) {
        let fixture = Fixture::default();
        let Writer { arrays, strings, .. } = self.write(0, &fixture);
        (arrays.into_iter().collect(), strings.into_iter().collect())
    }

    fn write<'a>(&'a self, count: usize, fixture: &'a Fixture) -> Writer<'a> {
        let Sample { served, version, body } = self.sample;
        let mut writer = Writer {
            inflation: self,
            fixture,
            count,
            is_flexible: false,
            reader: Reader::new(body),
            out: vec![0; 4],
            path: vec![CLIENT_ID],
            repeated_above: 0,
            arrays: BTreeSet::new(),
            strings: BTreeSet::new(),
        };
        writer.out.put_i16(served.api as i16);
        writer.out.put_i16(*version);
        writer.out.put_i32(1);
        writer.string(b"client", None);
        (writer.is_flexible, writer.path) = (served.schema.is_flexible(*version), Vec::new());
        writer.no_tags();
        assert_eq!(writer.fields(served.schema.fields, None), Ok(()), "{self}");
        let length = (writer.out.len() as u32 - 4).to_be_bytes();
        writer.out.splice(..4, length);
        writer
    }
}

impl fmt::Display for Inflation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}", self.api(), self.sample.version)?;
        self.repeated.iter().try_for_each(|(path, copies)| write!(f, ", {} {copies:?}", path.join(".")))?;
        self.lengthened.iter().try_for_each(|path| write!(f, ", {} long", path.join(".")))
    }
}

/// The bytes that the node's budget charges for a request: the frame and its decoded elements. `None` if the node
/// would close the connection.
pub fn charged_bytes(frame: &Bytes) -> Option<usize> {
    let weight = Incoming::parse(frame.slice(4..)).ok()?.weight();
    Some(frame.len() + weight as usize * ELEMENT_BYTES)
}

/// Copies a sample and inflates it. Tagged fields are dropped.
struct Writer<'a> {
    inflation: &'a Inflation,
    fixture: &'a Fixture,
    count: usize,
    is_flexible: bool,
    reader: Reader<'a>,
    out: Vec<u8>,
    path: Path,
    /// How many repeated arrays contain the current field.
    repeated_above: usize,
    /// The paths that were seen; collected only with a count of 0.
    arrays: BTreeSet<Path>,
    strings: BTreeSet<Path>,
}

/// Which copy of an element is being written.
type Copy = Option<(Copies, usize)>;

impl Writer<'_> {
    fn fields(&mut self, fields: &[Field], mut copy: Copy) -> Result<(), Malformed> {
        let version = self.inflation.sample.version;
        for field in fields.iter().filter(|one| one.tag.is_none() && (one.min..=one.max).contains(&version)) {
            self.path.push(field.name);
            self.value(field.name, field.kind, copy)?;
            self.path.pop();
            if matches!(field.kind, Kind::Fixed(4)) {
                copy = None;
            }
        }
        if self.is_flexible {
            self.reader.skip_tagged_fields("tags")?;
        }
        self.no_tags();
        Ok(())
    }

    fn value(&mut self, name: &'static str, kind: Kind, copy: Copy) -> Result<(), Malformed> {
        let replaced = self.fixture.values.get(name).map(Vec::as_slice);
        match kind {
            Kind::Fixed(size) | Kind::Counted(size) => {
                let sample = self.reader.bytes(name, size as u64)?;
                let number = copy.filter(|(copies, _)| *copies == Copies::Numbered).map(|(_, number)| number);
                let is_id = size == 16 && (sample != [0; 16] || matches!(copy, Some((Copies::SameId, _))));
                match number {
                    _ if is_id => {
                        let number = number.unwrap_or(0);
                        let id = self.fixture.topic_ids.get(number).map_or(number as u128 + 1, Uuid::as_u128);
                        self.out.put_u128(id);
                    }
                    Some(number) if size == 4 && replaced.is_none() => self.out.put_u32(number as u32),
                    _ => self.out.put_slice(replaced.unwrap_or(sample)),
                }
            }
            Kind::String => match self.read_length(name, 2)? {
                Some(length) => {
                    let sample = self.reader.bytes(name, length)?;
                    self.string(replaced.unwrap_or(sample), copy);
                }
                None => self.length(None, 2),
            },
            Kind::Bytes => {
                let sample =
                    self.read_length(name, 4)?.map(|length| self.reader.bytes(name, length)).transpose()?;
                let bytes = replaced.or(sample);
                self.length(bytes.map(<[u8]>::len), 4);
                self.out.put_slice(bytes.unwrap_or_default());
            }
            Kind::Array(of) => self.array(name, *of)?,
            Kind::Structs(fields) => self.array(name, Kind::Struct(fields))?,
            Kind::Struct(fields) => self.fields(fields, copy)?,
            Kind::NullableStruct(fields) => {
                let is_there = self.reader.i8(name)?;
                self.out.put_i8(is_there);
                if is_there == 1 {
                    self.fields(fields, None)?;
                }
            }
        }
        Ok(())
    }

    fn array(&mut self, name: &'static str, of: Kind) -> Result<(), Malformed> {
        let length = self.read_length(name, 4)?.map(|length| length as usize);
        let Some(length @ 1..) = length else {
            self.length(length, 4);
            return Ok(());
        };
        if self.count == 0 {
            self.arrays.insert(self.path.clone());
        }
        let repeated = &self.inflation.repeated;
        let mut first_left = 0;
        if let Some((path, copies)) = repeated.iter().find(|(path, _)| *path == self.path) {
            // Arrays that contain each other share the count.
            let nested =
                repeated.iter().filter(|(other, _)| other.starts_with(path) || path.starts_with(other));
            let count = (1..nested.count()).fold(self.count, |count, _| count.isqrt());
            self.length(Some(count + length - 1), 4);
            let first = self.reader;
            self.repeated_above += 1;
            for number in 0..count {
                self.reader = first;
                self.value(name, of, Some((*copies, number)))?;
            }
            self.repeated_above -= 1;
            first_left = 1;
        } else {
            self.length(Some(length), 4);
        }
        (first_left..length).try_for_each(|_| self.value(name, of, None))
    }

    fn string(&mut self, text: &[u8], copy: Copy) {
        if self.count == 0 {
            self.strings.insert(self.path.clone());
        }
        let mut text = text.to_vec();
        if self.inflation.lengthened.contains(&self.path) {
            text.resize(if self.repeated_above > 0 { LONG_IF_REPEATED } else { LONG }, b'x');
        }
        if let Some((Copies::Numbered | Copies::SameId, number @ 1..)) = copy {
            text.extend(number.to_string().bytes());
        }
        self.length(Some(text.len()), 2);
        self.out.put_slice(&text);
    }

    fn read_length(&mut self, name: &'static str, bytes: usize) -> Result<Option<u64>, Malformed> {
        match bytes {
            _ if self.is_flexible => self.reader.compact_length(name),
            2 => self.reader.i16_length(name),
            _ => self.reader.i32_length(name),
        }
    }

    fn length(&mut self, length: Option<usize>, bytes: usize) {
        if !self.is_flexible {
            return self.out.put_int(length.map_or(-1, |length| length as i64), bytes);
        }
        let mut rest = length.map_or(0, |length| length + 1);
        while rest >= 0x80 {
            self.out.put_u8(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.out.put_u8(rest as u8);
    }

    fn no_tags(&mut self) {
        if self.is_flexible {
            self.out.put_u8(0);
        }
    }
}
