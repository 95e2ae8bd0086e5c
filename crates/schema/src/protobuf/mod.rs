//! Protobuf: `protox-parse` parses the schemas, and `prost-reflect` links them and reads the messages.

mod files;
pub(crate) mod local;
mod render;
mod simplify;

use std::sync::LazyLock;

use anyhow::{Context, Result, anyhow, bail};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use prost::Message;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto, MessageOptions};
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, MessageDescriptor};

use self::simplify::Simplifier;
use crate::json::{Json, Outcome};
use crate::schema::Source;
use crate::wire::Framed;

/// The estimated memory of a copy of [`BUILT_IN`], in bytes.
const BUILT_IN_BYTES: usize = 512 << 10;
/// The most message indexes in a record. The parser allows less nesting than this.
const MAX_INDEXES: usize = 100;

/// The types that schemas use without a reference, because Confluent's registry has them built in.
static BUILT_IN: LazyLock<Result<DescriptorPool>> = LazyLock::new(|| {
    let mut pool = DescriptorPool::global();
    let files = [
        ("google/type", include_str!("google_type.proto")),
        ("confluent/type", include_str!("confluent_type.proto")),
    ];
    for (name, text) in files {
        let file = protox_parse::parse(name, text)?;
        pool.add_file_descriptor_proto(file)?;
    }
    Ok(pool)
});

pub(crate) fn is_built_in(file: &str) -> bool {
    ["google/protobuf/", "google/type/", "confluent/"].iter().any(|prefix| file.starts_with(prefix))
}

/// Links files. Each must follow those that it imports.
struct Linker {
    pool: DescriptorPool,
    simplifier: Simplifier,
}

impl Linker {
    fn new() -> Result<Self> {
        Ok(Self {
            pool: BUILT_IN.as_ref().map_err(|error| anyhow!("{error}"))?.clone(),
            simplifier: Simplifier::default(),
        })
    }

    fn add(&mut self, mut file: FileDescriptorProto) -> Result<()> {
        self.simplifier.file(&mut file)?;
        // Each file sees all earlier ones. An import that only options need may then be missing.
        file.name = Some(format!("source{}", self.pool.files().len()));
        file.dependency = self.pool.files().map(|file| file.name().to_owned()).collect();
        Ok(self.pool.add_file_descriptor_proto(file)?)
    }
}

/// How the type of a payload is found.
enum Root {
    /// By the record's message indexes in this file. A record without them has the file's only message.
    File(FileDescriptor),
    /// The user has named it.
    Message(MessageDescriptor),
}

pub(crate) struct Protobuf {
    root: Root,
    pub bytes: usize,
}

impl Protobuf {
    pub fn compile(sources: &[Source]) -> Result<Self> {
        let mut linker = Linker::new()?;
        for source in sources {
            let in_file = |error| match source.name.as_str() {
                "" => error,
                name => anyhow!("{name}: {error}"),
            };
            parse(&source.text).and_then(|file| linker.add(file)).map_err(in_file)?;
        }
        let file = linker.pool.files().last().context("it is empty")?;
        Ok(Self { root: Root::File(file), bytes: BUILT_IN_BYTES + linker.simplifier.bytes() })
    }

    pub fn decode(&self, mut framed: Framed, json: &mut Json) -> Outcome {
        let indexes =
            framed.id.map(|_| message_indexes(framed.header_rest.as_mut().unwrap_or(&mut framed.payload)));
        let indexes =
            indexes.map(|indexes| indexes.context("its message indexes are not valid")).transpose()?;
        let descriptor = match (&self.root, indexes) {
            (Root::Message(message), _) => message.clone(),
            (Root::File(file), Some(indexes)) => message_at(file, &indexes)
                .with_context(|| format!("the schema has no message at index {indexes:?}"))?,
            (Root::File(file), None) if file.messages().next().is_none() => {
                bail!("the Protobuf file defines no message; pass one that does");
            }
            (Root::File(file), None) => file
                .messages()
                .next()
                .filter(|_| file.messages().len() == 1)
                .context("its message type is unknown; pass --proto-message")?,
        };
        // With `Bytes`, a message inside `Any` is not copied at each level.
        let message = DynamicMessage::decode(descriptor, framed.payload);
        render::message(&message?, json)
    }
}

fn message_at(file: &FileDescriptor, indexes: &[usize]) -> Option<MessageDescriptor> {
    let (first, nested) = indexes.split_first()?;
    let outermost = file.messages().nth(*first)?;
    let found = nested.iter().try_fold(outermost, |parent, index| parent.child_messages().nth(*index));
    found.filter(|message| !message.is_map_entry())
}

/// Parses `.proto` text, or the base64 descriptor that some clients register and some registries return as it is.
fn parse(text: &str) -> Result<FileDescriptorProto> {
    if let Ok(bytes) = BASE64_STANDARD.decode(text) {
        return Ok(FileDescriptorProto::decode(bytes.as_slice())?);
    }
    Ok(parse_text(text)?)
}

fn parse_text(text: &str) -> Result<FileDescriptorProto, protox_parse::ParseError> {
    let mut file = protox_parse::parse("schema", text)?;
    move_map_entries_last(&mut file.message_type);
    Ok(file)
}

/// Message indexes count the messages that the text declares, not those that the parser generates for maps.
fn move_map_entries_last(messages: &mut [DescriptorProto]) {
    messages.sort_by_key(|message| message.options.as_ref().is_some_and(MessageOptions::map_entry));
    for message in messages {
        move_map_entries_last(&mut message.nested_type);
    }
}

/// Reads the path from the file to the message's type: a count and the indexes, as zigzag varints.
fn message_indexes(bytes: &mut Bytes) -> Option<Vec<usize>> {
    let mut next = || {
        let zigzag = prost::encoding::decode_varint(bytes).ok().filter(|zigzag| zigzag % 2 == 0)?;
        usize::try_from(zigzag / 2).ok()
    };
    match next()? {
        0 => Some(vec![0]),
        count @ ..=MAX_INDEXES => (0..count).map(|_| next()).collect(),
        _ => None,
    }
}
