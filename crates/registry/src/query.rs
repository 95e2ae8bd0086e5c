//! Serves queries, with only what the caller may describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_formats::Direction;

use crate::access::{require_all, sees, sees_references};
use crate::matching::Search;
use crate::{
    Authorizer, Baseline, Candidate, Deleted, Error, Query, Registration, Response, SchemaId, SchemaKey,
    Selector, State, Subject, Violation,
};

impl State {
    /// Authorizes a query and serves it. An id that the caller may not see is reported like an unknown one.
    pub fn query(&self, query: &Query, authorizer: Authorizer<'_>) -> Result<Response, Error> {
        require_all(query.permissions(), authorizer)?;
        match query {
            Query::Schema { key, subject, encoding, fetch_max_id } => {
                let found = self.schema(*key, subject.as_ref(), authorizer)?;
                let mut response = self.present(found, *encoding, authorizer)?;
                if let Response::Schema { max_id, .. } = &mut response {
                    *max_id = fetch_max_id.then(|| self.last_id());
                }
                Ok(response)
            }
            Query::SubjectsOfId { id, deleted, page } => {
                let versions = self.visible_with_id(*id, *deleted, authorizer)?;
                let subjects: BTreeSet<_> = versions.map(|found| found.location.subject.clone()).collect();
                Ok(Response::Subjects(page.of(subjects)))
            }
            Query::VersionsOfId { id, deleted, page } => {
                let versions = self.visible_with_id(*id, *deleted, authorizer)?;
                Ok(Response::Locations(page.of(versions.map(|found| found.location.clone()))))
            }
            Query::Schemas { prefix, deleted, latest_only, page } => {
                let all: Vec<_> =
                    self.with_prefix(prefix).filter(|found| deleted.admits(found.deleted)).collect();
                let versions = visible_subjects(&all, authorizer)
                    .flat_map(|versions| &versions[if *latest_only { versions.len() - 1 } else { 0 }..])
                    .filter(|found| sees_references(authorizer, &found.content));
                Ok(Response::Schemas(page.of(versions.copied().cloned())))
            }
            Query::Subjects { prefix, deleted, page } => {
                let all: Vec<_> = self.with_prefix(prefix).collect();
                let subjects = visible_subjects(&all, authorizer)
                    .filter(|versions| deleted.admits(versions.iter().all(|found| found.deleted)));
                Ok(Response::Subjects(page.of(subjects.map(|versions| versions[0].location.subject.clone()))))
            }
            Query::Versions { subject, deleted, page } => {
                self.latest(subject, if *deleted == Deleted::Only { Deleted::Include } else { *deleted })?;
                Ok(Response::Versions(
                    page.of(self.versions(subject, *deleted).map(|found| found.location.version)),
                ))
            }
            Query::Version { subject, version, deleted, encoding } => {
                self.present(self.select(subject, *version, *deleted)?, *encoding, authorizer)
            }
            Query::LatestWithMetadata { subject, properties, deleted, encoding } => {
                self.latest(subject, *deleted)?;
                let found = self.versions(subject, *deleted).rfind(|found| {
                    properties.iter().all(|(key, value)| found.content.property(key) == Some(value))
                });
                self.present(found.ok_or(Error::SchemaNotFound)?, *encoding, authorizer)
            }
            Query::ReferencedBy { subject, version, page } => {
                let target = self.select(subject, *version, Deleted::Include)?;
                let referrers = self.referrers(&target.location);
                let visible =
                    referrers.filter(|found| !found.deleted && sees(authorizer, &found.location.subject));
                Ok(Response::Ids(page.of(visible.map(|found| found.id).collect::<BTreeSet<_>>())))
            }
            Query::Lookup { candidate, deleted, encoding } => {
                let subject = &candidate.subject;
                self.latest(subject, *deleted)?;
                if candidate.text.trim().is_empty() {
                    return Err(Error::SchemaNotFound);
                }
                let (submitted, config) =
                    (&self.submitted(candidate, Deleted::Include)?, &self.config(Some(subject)));
                // The schema may have been registered with normalisation, which the client cannot know.
                let search = Search { subject, submitted, config, deleted: *deleted, normalize: true };
                self.present(
                    self.find(&search, authorizer)?.ok_or(Error::SchemaNotFound)?,
                    *encoding,
                    authorizer,
                )
            }
            Query::Compatibility { candidate, baseline, verbose } => Ok(Response::Compatibility {
                violations: self.check(candidate, baseline, authorizer)?,
                verbose: *verbose,
            }),
            Query::Config { subject: Some(subject), default_to_global: false } => {
                let mut own =
                    self.own_config(Some(subject)).ok_or_else(|| Error::ConfigNotFound(subject.clone()))?;
                own.level = self.config(Some(subject)).level;
                Ok(Response::Config(Box::new(own)))
            }
            Query::Config { subject, .. } => Ok(Response::Config(Box::new(self.config(subject.as_ref())))),
            Query::Mode { subject: Some(subject), default_to_global: false } => {
                let mode =
                    self.own_mode(Some(subject)).ok_or_else(|| Error::ModeNotFound(subject.clone()))?;
                Ok(Response::Mode { mode })
            }
            Query::Mode { subject, .. } => Ok(Response::Mode { mode: self.mode(subject.as_ref()) }),
        }
    }

    /// A version with this id or GUID that the caller may describe, preferably of this subject.
    fn schema(
        &self,
        key: SchemaKey,
        subject: Option<&Subject>,
        authorizer: Authorizer<'_>,
    ) -> Result<&Arc<Registration>, Error> {
        let visible = |found: &&Arc<Registration>| sees(authorizer, &found.location.subject);
        match key {
            SchemaKey::Id(id) => {
                let preferred = subject.and_then(|subject| {
                    self.with_id_from(id, subject).next().filter(|found| found.location.subject == *subject)
                });
                preferred.into_iter().chain(self.with_id(id)).find(visible).ok_or(Error::IdNotFound(id))
            }
            SchemaKey::Guid(guid) => self.with_guid(guid).find(visible).ok_or(Error::GuidNotFound(guid)),
        }
    }

    fn visible_with_id(
        &self,
        id: SchemaId,
        deleted: Deleted,
        authorizer: Authorizer<'_>,
    ) -> Result<impl Iterator<Item = &Arc<Registration>>, Error> {
        self.schema(SchemaKey::Id(id), None, authorizer)?;
        Ok(self
            .with_id(id)
            .filter(move |found| deleted.admits(found.deleted) && sees(authorizer, &found.location.subject)))
    }

    fn check(
        &self,
        candidate: &Candidate,
        baseline: &Baseline,
        authorizer: Authorizer<'_>,
    ) -> Result<Vec<Violation>, Error> {
        let subject = &candidate.subject;
        let config = self.config(Some(subject));
        let numbered = |version, deleted| {
            self.select(subject, Selector::Number(version), deleted)
                .map_err(|_| Error::VersionNotFound(version))
        };
        let versions = match baseline {
            Baseline::Level => {
                let metadata = self.new_metadata(subject, candidate.metadata.as_ref(), &config);
                self.protected_versions(subject, metadata.as_ref(), &config)
            }
            Baseline::Version(Selector::Latest) => {
                self.latest(subject, Deleted::Exclude).into_iter().collect()
            }
            Baseline::Version(Selector::Number(version)) => vec![numbered(*version, Deleted::Exclude)?],
            Baseline::Written(versions) => versions
                .iter()
                .map(|version| numbered(*version, Deleted::Include))
                .collect::<Result<_, _>>()?,
        };
        let submitted = self.submitted(candidate, Deleted::Exclude)?;
        let mut directions = config.level.unwrap_or_default().directions().to_vec();
        if matches!(baseline, Baseline::Written(_)) {
            directions.retain(|direction| *direction == Direction::Backward);
        }
        let (_, violations) = self.compare(&submitted, &versions, &directions, authorizer)?;
        Ok(violations)
    }
}

/// Groups sorted versions by subject, and omits the subjects that the caller may not describe.
fn visible_subjects<'a, 'b>(
    versions: &'a [&'b Arc<Registration>],
    authorizer: Authorizer<'_>,
) -> impl Iterator<Item = &'a [&'b Arc<Registration>]> {
    let subjects = versions.chunk_by(|one, next| one.location.subject == next.location.subject);
    subjects.filter(move |versions| sees(authorizer, &versions[0].location.subject))
}
