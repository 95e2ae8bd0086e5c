//! Resolves a schema's references within the limits, and passes the texts to `chronik-formats`.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_formats::{Format, Schema, Source, Validation};

use crate::access::{sees, sees_references};
use crate::error::size;
use crate::limits::{METADATA_BYTES, NAME_BYTES, REFERENCE_DEPTH, REFERENCES, RESOLVED_BYTES, SCHEMA_BYTES};
use crate::schema::to_json;
use crate::{
    Authorizer, Candidate, Content, Deleted, Encoding, Error, Reference, Registration, Response, State,
    Version,
};

/// Parses schemas for one caller, and counts their bytes.
pub(crate) struct Parser<'a> {
    state: &'a State,
    authorizer: Authorizer<'a>,
    pub bytes: usize,
}

/// The texts that one schema needs, each after those that it refers to.
#[derive(Default)]
struct Sources<'a> {
    list: Vec<Source>,
    /// The index of each reference that has been resolved, and the length of the longest chain from it.
    resolved: BTreeMap<&'a Reference, (usize, usize)>,
    bytes: usize,
}

impl<'a> Parser<'a> {
    pub fn new(state: &'a State, authorizer: Authorizer<'a>) -> Self {
        Self { state, authorizer, bytes: 0 }
    }

    pub fn parse(&mut self, content: &Content, validation: Validation) -> Result<Schema, Error> {
        let mut sources = Sources::default();
        let added = self.add(&mut sources, content, None, 0);
        self.bytes += sources.bytes;
        added?;
        Schema::parse(content.format, &sources.list, validation)
            .map_err(|error| Error::InvalidSchema(format!("{error:#}")))
    }

    /// Adds a schema after its references. Returns its index, and the length of the longest chain from it.
    fn add<'s>(
        &self,
        sources: &mut Sources<'s>,
        content: &'s Content,
        via: Option<&Reference>,
        depth: usize,
    ) -> Result<(usize, usize), Error>
    where
        'a: 's,
    {
        sources.bytes += content.text.len();
        if sources.bytes > RESOLVED_BYTES {
            let limit = size(RESOLVED_BYTES);
            return Err(Error::TooLarge(format!(
                "with its references, it exceeds {limit}. Remove unused types"
            )));
        }
        let too_deep = || {
            Error::TooLarge(format!(
                "a chain of references is longer than {REFERENCE_DEPTH}. Merge some of the schemas"
            ))
        };
        let (mut references, mut height) = (Vec::new(), 0);
        for reference in &content.references {
            let (index, below) = match sources.resolved.get(reference) {
                Some(known) => *known,
                // This also ends a cycle, which another registry may have stored.
                None if depth == REFERENCE_DEPTH => return Err(too_deep()),
                None => {
                    let target = self.target(reference, content.format)?;
                    let added = self.add(sources, target, Some(reference), depth + 1)?;
                    sources.resolved.insert(reference, added);
                    added
                }
            };
            if depth + 1 + below > REFERENCE_DEPTH {
                return Err(too_deep());
            }
            check_reference_count(sources.resolved.len())?;
            references.push(index);
            height = height.max(below + 1);
        }
        let (name, origin) = via.map_or_default(|via| (via.name.clone(), via.target().to_string()));
        sources.list.push(Source { name, origin, text: content.text.clone(), references });
        Ok((sources.list.len() - 1, height))
    }

    fn target(&self, reference: &Reference, format: Format) -> Result<&'a Content, Error> {
        if !sees(self.authorizer, &reference.subject) {
            return Err(Error::ReferenceDenied);
        }
        let location = reference.target();
        let Some(target) = self.state.at(&location) else { return Err(Error::MissingReference(location)) };
        if target.content.format != format {
            let other = target.content.format;
            return Err(Error::InvalidSchema(format!(
                "it refers to {location}, whose format is {other}. Refer only to {format} schemas"
            )));
        }
        Ok(&target.content)
    }
}

fn check_reference_count(count: usize) -> Result<(), Error> {
    if count > REFERENCES {
        return Err(Error::TooLarge(format!(
            "it refers to more than {REFERENCES} schemas. Merge some of them"
        )));
    }
    Ok(())
}

/// Fails if a schema's own parts exceed their limits.
pub(crate) fn check_size(content: &Content) -> Result<(), Error> {
    check_reference_count(content.references.len())?;
    let excess = if content.text.len() > SCHEMA_BYTES {
        format!("its text exceeds {}. Split it, and use references", size(SCHEMA_BYTES))
    } else if content.references.iter().any(|reference| reference.name.len() > NAME_BYTES) {
        format!("the name of a reference exceeds {NAME_BYTES} bytes. Shorten it")
    } else if to_json(&content.metadata).len() > METADATA_BYTES {
        format!("its metadata exceeds {}. Remove some of it", size(METADATA_BYTES))
    } else {
        return Ok(());
    };
    Err(Error::TooLarge(excess))
}

impl State {
    /// Returns a candidate as it was submitted, but with numbers in place of references to latest versions.
    /// `deleted` states whether it may refer directly to soft-deleted versions.
    pub(crate) fn submitted(&self, candidate: &Candidate, deleted: Deleted) -> Result<Content, Error> {
        let Candidate { format, text, references, metadata, .. } = candidate.clone();
        let mut content = Content { format, references, metadata, rule_set: None, text };
        check_size(&content)?;
        if content.text.trim().is_empty() {
            return Err(Error::InvalidSchema("it is empty".to_owned()));
        }
        for reference in &mut content.references {
            let target = if reference.version == Version::LATEST {
                self.latest(&reference.subject, Deleted::Exclude).ok()
            } else {
                self.at(&reference.target()).filter(|target| deleted.admits(target.deleted))
            };
            reference.version =
                target.ok_or_else(|| Error::MissingReference(reference.target()))?.location.version;
        }
        Ok(content)
    }

    /// The response with one version. It is parsed only for a Protobuf descriptor.
    pub(crate) fn present(
        &self,
        registration: &Arc<Registration>,
        encoding: Encoding,
        authorizer: Authorizer<'_>,
    ) -> Result<Response, Error> {
        let mut registration = registration.clone();
        if !sees_references(authorizer, &registration.content) {
            return Err(Error::ReferenceDenied);
        }
        if encoding.serialized
            && registration.content.format == Format::Protobuf
            && let Schema::Protobuf(schema) =
                Parser::new(self, authorizer).parse(&registration.content, Validation::Lenient)?
        {
            Arc::make_mut(&mut Arc::make_mut(&mut registration).content).text = schema.serialized();
        }
        Ok(if encoding.bare {
            Response::Text(registration.content.text.clone())
        } else {
            Response::Schema { registration, max_id: None }
        })
    }
}
