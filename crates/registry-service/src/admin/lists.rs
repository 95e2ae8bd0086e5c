//! Lists subjects and versions, a page at a time.

use std::sync::Arc;

use chronik_acl::Operation;
use chronik_admin_types::ErrorCode::{InvalidRequest, UnknownSubject};
use chronik_admin_types::v1::{
    SchemaList, SchemaMetadata, SchemaReference, SchemaVersion, SubjectList, SubjectSummary,
};
use chronik_formats::wire;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, invalid, shortened, unknown};
use chronik_registry::{
    Authorizer, Deleted, Error, Location, Metadata, Permission, Registration, SchemaId, Selector, State,
    Subject, Version, sees, sees_references,
};
use chronik_util::nearest;
use serde::Deserialize;

use super::{format_of, rights_of};
use crate::copy::Snapshot;
use crate::usage::versions_of;
use crate::{Failure, Registry};

const DEFAULT_LIMIT: usize = 1000;
/// A page of versions ends after this many bytes of schemas.
const PAGE_BYTES: usize = 4 << 20;
/// The most subjects that are compared with a misspelt one.
const MAX_SUGGESTED: usize = 10_000;

/// The query of `GET /admin/v1/schemas/subjects`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SubjectFilter {
    prefix: String,
    deleted: bool,
    /// The most subjects.
    pub limit: Option<usize>,
    cursor: Option<String>,
}

/// The query of `GET /admin/v1/schemas`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SchemaFilter {
    subject: Option<String>,
    version: Option<String>,
    id: Option<String>,
    deleted: bool,
    /// The most versions.
    pub limit: Option<usize>,
    cursor: Option<String>,
}

fn deleted(is_included: bool) -> Deleted {
    if is_included { Deleted::Include } else { Deleted::Exclude }
}

impl Registry {
    /// Lists the subjects that the caller may describe.
    pub async fn list_subjects(
        &self,
        filter: SubjectFilter,
        caller: &Caller,
    ) -> Result<SubjectList, ServiceError> {
        let (snapshot, rights) = (self.current().await?, rights_of(caller));
        let list = self.examine(&snapshot.state, move |state| Ok(subjects(state, &filter, &*rights))).await?;
        let read_only_reason = match self.check_writable() {
            Err(Failure::ReadOnly { cause, .. }) => Some(cause),
            _ => None,
        };
        Ok(SubjectList { read_only_reason, ..list })
    }

    /// Lists the versions that the caller may describe.
    pub async fn list_schemas(
        &self,
        filter: SchemaFilter,
        caller: &Caller,
    ) -> Result<SchemaList, ServiceError> {
        let (selection, rights) = (Selection::of(&filter)?, rights_of(caller));
        let read = |snapshot: Arc<Snapshot>| {
            let (selection, rights) = (selection.clone(), rights.clone());
            let page = self.lookups.run(move || selection.page(&snapshot.state, &*rights));
            async move { Ok(page.await.ok_or_else(Failure::interrupted)??) }
        };
        let list = match (&selection.id, &selection.subject) {
            (Some(_), _) => self.read_known(read).await,
            (None, Some(_)) => self.read_current_or_known(read).await,
            (None, None) => read(self.current().await?).await,
        };
        list.map_err(|failure| self.with_suggestion(failure, caller))
    }

    /// Names a similar subject in the error about an unknown one.
    pub(super) fn with_suggestion(&self, failure: Failure, caller: &Caller) -> ServiceError {
        let (Failure::Rejected(Error::SubjectNotFound(subject)), Some(known)) =
            (&failure, self.copy.snapshot())
        else {
            return failure.into();
        };
        let (rights, name) = (rights_of(caller), shortened(subject));
        if known.state.latest(subject, Deleted::Include).is_ok() {
            let message = format!("subject '{name}' is soft-deleted");
            return unknown(UnknownSubject, message, None, "chronikctl schema list --deleted");
        }
        let all = known.state.versions_from(Location::default()).take(MAX_SUGGESTED);
        let mut names: Vec<&str> = all.map(|found| &*found.location.subject).collect();
        names.dedup();
        names.retain(|name| sees(&*rights, name));
        let own = format!("{name}-value");
        let similar = names.iter().copied().find(|it| **it == own).or_else(|| nearest(&name, &names));
        unknown(UnknownSubject, format!("subject '{name}' does not exist"), similar, "chronikctl schema list")
    }
}

fn subjects(state: &State, filter: &SubjectFilter, authorizer: Authorizer<'_>) -> SubjectList {
    let level = |subject| state.config(subject).level.unwrap_or_default().to_string();
    let mut list = SubjectList {
        compatibility: level(None),
        mode: state.mode(None).to_string(),
        ..SubjectList::default()
    };
    let first = filter.cursor.as_ref().map_or(&filter.prefix, |cursor| cursor.max(&filter.prefix));
    let all = state.versions_from(Location::new(&first.as_str().into(), Version(0)));
    let mut names =
        all.map(|found| &found.location.subject).take_while(|it| it.starts_with(&filter.prefix)).peekable();
    while let Some(subject) = names.next() {
        while names.next_if_eq(&subject).is_some() {}
        let latest = state
            .latest(subject, Deleted::Exclude)
            .or_else(|_| state.latest(subject, deleted(filter.deleted)));
        let Some(latest) = latest.ok().filter(|_| sees(authorizer, subject)) else { continue };
        if list.subjects.len() == filter.limit.unwrap_or(DEFAULT_LIMIT) {
            list.next_cursor = Some(subject.to_string());
            break;
        }
        list.subjects.push(SubjectSummary {
            subject: subject.to_string(),
            format: format_of(latest.content.format),
            version: latest.location.version.0,
            id: latest.id.0,
            versions: state.versions(subject, deleted(filter.deleted)).count(),
            deleted: latest.deleted,
            compatibility: level(Some(subject)),
            has_own_compatibility: state.own_config(Some(subject)).is_some_and(|own| own.level.is_some()),
            mode: state.mode(Some(subject)).to_string(),
        });
    }
    list
}

/// A [`SchemaFilter`] that is known to be valid.
#[derive(Clone)]
struct Selection {
    subject: Option<Subject>,
    version: Option<Selector>,
    id: Option<wire::SchemaId>,
    deleted: bool,
    limit: usize,
    first: Location,
}

impl Selection {
    fn of(filter: &SchemaFilter) -> Result<Self, ServiceError> {
        let wrong =
            |what: &str, remedy: &str| invalid(InvalidRequest, format!("the {what} is not valid"), remedy);
        let version = filter.version.as_deref().map(|text| match (text, text.parse()) {
            _ if filter.subject.is_none() => Err(wrong("filter", "name the subject of the version")),
            ("latest", _) => Ok(Selector::Latest),
            (_, Ok(number @ 1..)) => Ok(Selector::Number(Version(number))),
            _ => Err(wrong("version", "use a number from 1, or latest")),
        });
        let cursor = filter.cursor.as_ref().map(|text| {
            let (version, subject) = text.split_once(':')?;
            Some(Location::new(&subject.into(), Version(version.parse().ok()?)))
        });
        Ok(Self {
            subject: filter.subject.as_deref().map(Subject::from),
            version: version.transpose()?,
            id: filter
                .id
                .as_ref()
                .map(|text| text.parse().map_err(|remedy| wrong("id", remedy)))
                .transpose()?,
            deleted: filter.deleted,
            limit: filter.limit.unwrap_or(DEFAULT_LIMIT),
            first: cursor
                .unwrap_or(Some(Location::default()))
                .ok_or_else(|| wrong("cursor", "use next_cursor"))?,
        })
    }

    fn page(&self, state: &State, authorizer: Authorizer<'_>) -> Result<SchemaList, Error> {
        let deleted = deleted(self.deleted);
        if let Some(subject) = &self.subject {
            Permission::on(Operation::Describe, subject).require(authorizer)?;
        }
        let versions: Box<dyn Iterator<Item = &Arc<Registration>>> =
            match (self.id, &self.subject, self.version) {
                (Some(id), subject, _) => {
                    let is_wanted = |it: &&Arc<Registration>| {
                        subject.as_ref().is_none_or(|own| *own == it.location.subject)
                            && sees(authorizer, &it.location.subject)
                    };
                    let mut all: Vec<_> = versions_of(state, id).filter(is_wanted).collect();
                    all.sort_by_key(|found| &found.location);
                    match (all.is_empty(), id) {
                        (true, wire::SchemaId::Number(number)) => {
                            return Err(Error::IdNotFound(SchemaId(number)));
                        }
                        (true, wire::SchemaId::Guid(guid)) => return Err(Error::GuidNotFound(guid)),
                        (false, _) => Box::new(all.into_iter()),
                    }
                }
                (None, Some(subject), Some(version)) => {
                    Box::new([state.select(subject, version, deleted)?].into_iter())
                }
                (None, Some(subject), None) => {
                    state.latest(subject, deleted)?;
                    Box::new(state.versions(subject, deleted))
                }
                (None, None, _) => Box::new(
                    state
                        .versions_from(self.first.clone())
                        .filter(|it| (self.deleted || !it.deleted) && sees(authorizer, &it.location.subject)),
                ),
            };
        let (mut list, mut bytes) = (SchemaList::default(), 0);
        for found in versions.skip_while(|found| found.location < self.first) {
            if !sees_references(authorizer, &found.content) {
                if self.id.is_some() || self.version.is_some() {
                    return Err(Error::ReferenceDenied);
                }
                continue;
            }
            if list.schemas.len() == self.limit || bytes >= PAGE_BYTES {
                list.next_cursor = Some(format!("{}:{}", found.location.version, found.location.subject));
                break;
            }
            bytes += found.content.text.len();
            list.schemas.push(view(found));
        }
        Ok(list)
    }
}

fn view(found: &Registration) -> SchemaVersion {
    let references = found.content.references.iter().map(|it| SchemaReference {
        name: it.name.clone(),
        subject: it.subject.to_string(),
        version: Some(it.version.0),
    });
    SchemaVersion {
        subject: found.location.subject.to_string(),
        version: found.location.version.0,
        id: found.id.0,
        guid: found.guid.to_string(),
        format: format_of(found.content.format),
        deleted: found.deleted,
        references: references.collect(),
        schema: found.content.text.clone(),
        metadata: found
            .content
            .metadata
            .clone()
            .map(|Metadata { tags, properties, sensitive }| SchemaMetadata { tags, properties, sensitive }),
    }
}
