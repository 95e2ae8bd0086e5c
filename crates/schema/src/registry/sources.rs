//! Fetches a schema with its references, each from the right context.
//!
//! Must never: resolve a reference in a context that is only a guess.

use std::collections::HashMap;

use anyhow::{Context, Result, anyhow, bail};
use chronik_admin_types::v1::{SchemaReference, SchemaVersion};
use serde::Deserialize;

use super::{DELETED, MAX_BYTES, Registry, Transport, context_name};
use crate::evidence::Subjects;
use crate::{Inconclusive, SchemaId};
use chronik_formats::protobuf::built_in::is_built_in;
use chronik_formats::{Format, Source};

/// How many other schemas one may refer to, directly or indirectly.
const MAX_REFERENCES: usize = 256;
/// In how many contexts the references of a GUID are compared.
const MAX_CONTEXTS: usize = 16;

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response {
    schema: String,
    /// Begins with `:.CONTEXT:` outside the default context.
    subject: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i32,
}

#[derive(Deserialize)]
struct SubjectVersion {
    subject: String,
}

#[derive(Deserialize)]
struct ContextId {
    context: String,
    id: i32,
}

/// A schema as the registry has it.
pub(crate) struct Registered {
    pub format: Format,
    /// Each source follows its references, so the schema itself is the last.
    pub sources: Vec<Source>,
    /// Those of a numeric id. A GUID means the same schema in every registry, and needs none.
    pub subjects: Subjects,
}

/// A source whose references are being fetched.
struct Pending {
    source: Source,
    /// The reference that has led to it; `None` for the schema itself.
    reference: Option<Reference>,
    remaining: std::vec::IntoIter<Reference>,
}

impl Registry {
    /// Fetches a schema for the keys or values that have this subject under the default naming strategy.
    pub async fn fetch(&self, id: SchemaId, subject: &str) -> Result<Registered> {
        let missing = || format!("the schema registry has no schema {id}");
        if let Transport::Cluster(client) = &self.transport {
            let versions = self.versions_of(client, id, subject).await?;
            let subjects = versions.iter().filter(|_| matches!(id, SchemaId::Number(_)));
            let subjects = Subjects(subjects.map(|version| version.subject.clone()).collect());
            let root = Response::from(versions.into_iter().next().with_context(missing)?);
            return Ok(Registered {
                format: root.format()?,
                sources: self.sources(root, "").await?,
                subjects,
            });
        }
        let text = id.to_string();
        if let SchemaId::Guid(_) = id {
            let root: Response = self.get(&["schemas", "guids", &text], &[]).await?.with_context(missing)?;
            let (format, sources) = (root.format()?, self.sources_of_guid(&text, root, subject).await?);
            return Ok(Registered { format, sources, subjects: Subjects::default() });
        }

        let (path, mut filter) = (["schemas", "ids", &text], Some(subject));
        let mut root: Option<Response> = self.get(&path, &[("subject", subject)]).await?;
        if root.is_none() {
            // The producer may name its subjects after records instead of topics.
            (root, filter) = (self.get(&path, &[]).await?, None);
        }
        let root = root.with_context(missing)?;
        let mut subjects = Vec::from_iter(root.subject.clone());
        // Before version 8.0, Confluent's registry names no subject, and therefore no context.
        if !subjects.iter().any(|one| split_context(one).1 == subject) {
            match self.subjects_of(&text, filter).await {
                Ok(all) => subjects.extend(all),
                Err(error) if subjects.is_empty() && self.depends_on_context(&root) => {
                    self.check_no_contexts(&error).await?;
                }
                // The subjects stay unknown, or incomplete.
                Err(_) => {}
            }
        }
        let context = subjects.first().map_or("", |first| split_context(first).0);
        let (format, sources) = (root.format()?, self.sources(root, context).await?);
        let subjects = Subjects(subjects.iter().map(|one| split_context(one).1.to_owned()).collect());
        Ok(Registered { format, sources, subjects })
    }

    fn needs_sources(&self, format: Format) -> bool {
        format != Format::Json || self.includes_json
    }

    /// Whether a reference is needed that names no context.
    fn depends_on_context(&self, schema: &Response) -> bool {
        schema.format().is_ok_and(|format| self.needs_sources(format))
            && schema.references.iter().flatten().any(|it| split_context(&it.subject).0.is_empty())
    }

    /// Returns the subjects of an id, with their context. `subject` selects that context.
    async fn subjects_of(&self, id: &str, subject: Option<&str>) -> Result<Vec<String>> {
        let query: Vec<_> =
            subject.map(|subject| ("subject", subject)).into_iter().chain([DELETED]).collect();
        let versions: Option<Vec<SubjectVersion>> =
            self.get_optional(&["schemas", "ids", id, "versions"], &query).await?;
        let versions =
            versions.filter(|all| !all.is_empty()).context("the registry lists no subject for it")?;
        Ok(versions.into_iter().map(|version| version.subject).collect())
    }

    /// The route that names a schema's context may be missing or forbidden. That matters only if there are contexts.
    async fn check_no_contexts(&self, cause: &anyhow::Error) -> Result<()> {
        if self.url_context().is_some() {
            return Ok(());
        }
        match self.get_optional::<Vec<String>>(&["contexts"], &[]).await {
            Ok(all) if all.iter().flatten().all(|name| context_name(name).is_empty()) => Ok(()),
            _ => Err(unknown_context(&cause.to_string())),
        }
    }

    /// A GUID is a hash of the text and the names of the references. Several contexts can therefore have it, each with other
    /// schemas under those names.
    async fn sources_of_guid(&self, guid: &str, root: Response, subject: &str) -> Result<Vec<Source>> {
        if !self.depends_on_context(&root) {
            return self.sources(root, "").await;
        }
        let ids = self.get_optional::<Vec<ContextId>>(&["schemas", "guids", guid, "ids"], &[]).await;
        let ids =
            ids.and_then(|ids| ids.filter(|ids| !ids.is_empty()).context("the registry lists no id for it"));
        let contexts = match (ids, &root.subject) {
            (Ok(ids), _) => self.probable_contexts(ids, subject).await?,
            (Err(_), Some(subject)) => vec![split_context(subject).0.to_owned()],
            (Err(error), None) => self.check_no_contexts(&error).await.map(|()| vec![String::new()])?,
        };
        let mut sources: Option<Vec<Source>> = None;
        for context in &contexts {
            let next = self.sources(root.clone(), context).await?;
            let has_same_texts =
                |all: &Vec<Source>| all.iter().map(|it| &it.text).eq(next.iter().map(|it| &it.text));
            if !sources.as_ref().is_none_or(has_same_texts) {
                return Err(unknown_context(&format!(
                    "several contexts have schema {guid} with different references"
                )));
            }
            sources = Some(next);
        }
        sources.context("the schema is in no context")
    }

    /// Returns the prefix of the URL's context, or else of the contexts in which `subject` has the schema, or else of all.
    async fn probable_contexts(&self, mut ids: Vec<ContextId>, subject: &str) -> Result<Vec<String>> {
        let prefix = |id: &ContextId| match context_name(&id.context) {
            // A registry without contexts does not know the prefix of the default one.
            "" if self.url_context().is_none() => String::new(),
            name => format!(":.{name}:"),
        };
        let of_url = self.url_context().map(|name| format!(":.{name}:"));
        if let Some(index) = ids.iter().position(|id| Some(prefix(id)) == of_url) {
            ids = vec![ids.swap_remove(index)];
        }
        if ids.len() > MAX_CONTEXTS {
            return Err(unknown_context(&format!("more than {MAX_CONTEXTS} contexts have the schema")));
        }
        let (mut probable, mut is_found) = (Vec::new(), false);
        for id in ids.iter().filter(|_| ids.len() > 1) {
            // The id alone would select the default context, and with a subject any context that has both.
            let context = prefix(id);
            let subjects =
                self.subjects_of(&id.id.to_string(), Some(&*context).filter(|it| !it.is_empty())).await;
            let has_subject = subjects.ok().map(|all| all.iter().any(|it| split_context(it).1 == subject));
            is_found |= has_subject == Some(true);
            // A context whose subjects are unknown stays a candidate.
            if has_subject != Some(false) {
                probable.push(context);
            }
        }
        Ok(if is_found { probable } else { ids.iter().map(prefix).collect() })
    }

    /// Follows the references of a schema in the context with this prefix.
    async fn sources(&self, root: Response, context: &str) -> Result<Vec<Source>> {
        let format = root.format()?;
        if !self.needs_sources(format) {
            return Ok(Vec::new());
        }
        let (mut sources, mut bytes) = (Vec::new(), 0);
        let mut add_size = |response: &Response, context: &str| {
            bytes += response.size(context);
            if bytes > MAX_BYTES {
                bail!(Inconclusive(format!("the schema and its references exceed {} MiB", MAX_BYTES >> 20)));
            }
            Ok(())
        };
        add_size(&root, context)?;
        // A reference has no index while it is pending, or if it is left out.
        let mut indexes: HashMap<Reference, Option<usize>> = HashMap::new();
        let mut stack = vec![root.into_pending(None, context)];
        while let Some(mut pending) = stack.pop() {
            let Some(reference) = pending.remaining.next() else {
                if let Some((parent, reference)) = stack.last_mut().zip(pending.reference) {
                    parent.source.references.push(sources.len());
                    indexes.insert(reference, Some(sources.len()));
                }
                sources.push(pending.source);
                continue;
            };
            if let Some(index) = indexes.get(&reference) {
                pending.source.references.extend(*index);
                stack.push(pending);
                continue;
            }
            indexes.insert(reference.clone(), None);
            if indexes.len() > MAX_REFERENCES {
                bail!(Inconclusive(format!("the schema has more than {MAX_REFERENCES} references")));
            }
            let response = self.referenced(&reference, &pending.source, format).await?;
            stack.push(pending);
            if let Some(response) = response {
                let context = split_context(&reference.subject).0.to_owned();
                add_size(&response, &context)?;
                stack.push(response.into_pending(Some(reference), &context));
            }
        }
        Ok(sources)
    }

    /// Returns `None` for a built-in Protobuf file that the registry does not provide.
    async fn referenced(
        &self,
        reference: &Reference,
        by: &Source,
        format: Format,
    ) -> Result<Option<Response>> {
        let path = ["subjects", &reference.subject, "versions", &reference.version()];
        let described = || format!("{} refers to {}", by.description(), reference.origin());
        let response = if let Transport::Cluster(client) = &self.transport {
            self.stored_version(client, &reference.subject, reference.version())
                .await
                .map(|it| it.map(Response::from))
        } else {
            self.get(&path, &[DELETED]).await
        };
        match response {
            Ok(Some(response)) => Ok(Some(response)),
            _ if format == Format::Protobuf && is_built_in(&reference.name) && !self.is_down() => Ok(None),
            Ok(None) => Err(anyhow!("{}, which the registry does not have", described())),
            Err(error) => Err(Inconclusive(format!("{}, but {error}", described())).into()),
        }
    }
}

fn unknown_context(cause: &str) -> anyhow::Error {
    let remedy = "add /contexts/.NAME to the registry's URL";
    Inconclusive(format!("the context of its references is unknown: {cause}; {remedy}")).into()
}

/// Splits a subject into the prefix of its context, which may be empty, and its name.
fn split_context(subject: &str) -> (&str, &str) {
    let end = subject.strip_prefix(":.").and_then(|rest| rest.find(':'));
    subject.split_at(end.map_or(0, |end| end + ":.:".len()))
}

impl Reference {
    fn version(&self) -> String {
        if self.version == -1 { "latest".to_owned() } else { self.version.to_string() }
    }

    fn origin(&self) -> String {
        format!("version {} of subject {}", self.version(), self.subject)
    }
}

impl From<SchemaVersion> for Response {
    fn from(version: SchemaVersion) -> Self {
        let reference = |it: SchemaReference| Reference {
            name: it.name,
            subject: it.subject,
            version: it.version.unwrap_or(-1),
        };
        Self {
            schema: version.schema,
            subject: Some(version.subject),
            schema_type: Some(version.format.to_string().to_uppercase()),
            references: Some(version.references.into_iter().map(reference).collect()),
        }
    }
}

impl Response {
    fn format(&self) -> Result<Format> {
        match self.schema_type.as_deref() {
            None | Some("AVRO") => Ok(Format::Avro),
            Some("PROTOBUF") => Ok(Format::Protobuf),
            Some("JSON") => Ok(Format::Json),
            Some(_) => bail!(Inconclusive("the schema is not Avro, Protobuf or JSON Schema".into())),
        }
    }

    fn size(&self, context: &str) -> usize {
        let size =
            |one: &Reference| size_of::<Reference>() + one.name.len() + context.len() + one.subject.len();
        self.schema.len() + self.references.iter().flatten().map(size).sum::<usize>()
    }

    /// A reference without a context is in that of the schema.
    fn into_pending(self, reference: Option<Reference>, context: &str) -> Pending {
        let mut remaining = self.references.unwrap_or_default();
        for one in remaining.iter_mut().filter(|one| split_context(&one.subject).0.is_empty()) {
            one.subject.insert_str(0, context);
        }
        let (name, origin) = reference.as_ref().map_or_default(|it| (it.name.clone(), it.origin()));
        let source = Source { name, origin, text: self.schema, references: Vec::new() };
        Pending { source, reference, remaining: remaining.into_iter() }
    }
}
