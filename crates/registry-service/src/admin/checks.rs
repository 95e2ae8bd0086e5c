//! Checks schemas against their subjects' levels, and against every version in the retained records.
//!
//! A level such as `BACKWARD` protects only the latest version. Records are scanned only if the new schema cannot read
//! one of the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_acl::Operation;
use chronik_admin_types::ErrorCode::Forbidden;
use chronik_admin_types::v1::{
    CheckSchemasRequest, Role, SchemaProposal, SchemaStatus, SchemaVerdict, SchemaVerdicts, SchemaViolation,
};
use chronik_formats::Direction;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ErrorKind, ServiceError};
use chronik_registry::{
    Authorizer, Baseline, Candidate, Deleted, Draft, Encoding, Error, Location, Query, Response, State,
    Version, Violation,
};
use tokio::time::Instant;

use super::{candidate, level_change, registration, rights_of};
use crate::usage::{SCAN_TIME, topics_of};
use crate::{Failure, Registry, Rights};

/// Whether a schema can read the retained records of its subject.
pub(super) enum Readability {
    Readable,
    Unreadable(Vec<Violation>),
    /// The schemas cannot be compared, for this reason.
    Undecided(String),
    Unscanned,
}

/// Why the result is [`Readability::Unscanned`].
pub(super) const UNSCANNED: &str =
    "the schema cannot read an earlier version, and the scan for its records is incomplete";

impl Registry {
    /// Checks schemas as if they were registered in their order.
    pub async fn check(
        &self,
        request: CheckSchemasRequest,
        caller: &Caller,
    ) -> Result<SchemaVerdicts, ServiceError> {
        let (snapshot, own) = (self.current().await?, rights_of(caller));
        // Without the rights to make the changes, a caller needs only to see their subjects.
        let seeing = own.clone();
        let rights: Rights =
            if request.check_rights { own } else { Arc::new(move |_, it| seeing(Operation::Describe, it)) };
        let (mut draft, deadline) = (self.draft(&snapshot), Instant::now() + SCAN_TIME);
        let (mut numbers, mut verdicts) = (BTreeMap::new(), Vec::new());
        for proposal in request.schemas {
            let SchemaProposal {
                subject,
                version: label,
                compatibility,
                format,
                schema,
                references,
                metadata,
            } = proposal;
            let mut candidate = candidate(&subject, format, schema, references, metadata);
            for reference in &mut candidate.references {
                reference.version = numbers.get(&reference.target()).copied().unwrap_or(reference.version);
            }
            let (proposed, authorizer) = (candidate.clone(), rights.clone());
            let tried = self.worker.run(move || {
                let result = try_in(&mut draft, proposed, compatibility.as_deref(), &*authorizer);
                (draft, result)
            });
            let result;
            (draft, result) = tried.await.ok_or_else(Failure::interrupted)?;
            let level = draft.state().config(Some(&candidate.subject)).level.unwrap_or_default();
            let mut verdict =
                SchemaVerdict { subject, compatibility: level.to_string(), ..SchemaVerdict::default() };
            match result {
                Ok((version, before)) => {
                    numbers.extend(
                        label.map(|label| (Location::new(&candidate.subject, Version(label)), version)),
                    );
                    verdict.version = Some(version.0);
                    verdict.status = SchemaStatus::Registered;
                    if let Some(before) = before {
                        evaluate(
                            &mut verdict,
                            self.readability(&before, &candidate, &rights, deadline).await?,
                        );
                    }
                }
                Err(error @ (Error::Denied(_) | Error::ReferenceDenied)) => {
                    return Err(Failure::from(error).into());
                }
                Err(Error::Incompatible { violations, .. }) => {
                    verdict.status = SchemaStatus::Incompatible;
                    verdict.violations = violations.iter().map(|it| view(it, false)).collect();
                }
                Err(error) => {
                    let is_undecided = matches!(error, Error::Undecided { .. });
                    verdict.status =
                        if is_undecided { SchemaStatus::Unknown } else { SchemaStatus::Rejected };
                    verdict.error = Some(error.to_string());
                }
            }
            verdicts.push(verdict);
        }
        if request.check_rights && !draft.records().is_empty() {
            self.check_writable()?;
            if caller.role < Role::Operator {
                let (message, remedy) =
                    ("changing schemas requires the role operator", "use a key with that role");
                return Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, message, remedy));
            }
        }
        Ok(SchemaVerdicts { verdicts })
    }

    /// Compares a new schema with the versions of its subject that records have. It scans until the deadline.
    pub(super) async fn readability(
        &self,
        state: &State,
        candidate: &Candidate,
        rights: &Rights,
        deadline: Instant,
    ) -> Result<Readability, Failure> {
        let compare = async |versions: Vec<Version>| {
            let (candidate, rights) = (candidate.clone(), rights.clone());
            let query =
                Query::Compatibility { candidate, baseline: Baseline::Written(versions), verbose: true };
            match self.examine(state, move |state| state.query(&query, &*rights)).await {
                Ok(Response::Compatibility { violations, .. }) if !violations.is_empty() => {
                    Ok(Readability::Unreadable(violations))
                }
                Ok(_) => Ok(Readability::Readable),
                Err(Failure::Rejected(error @ Error::Undecided { .. })) => {
                    Ok(Readability::Undecided(error.to_string()))
                }
                Err(failure) => Err(failure),
            }
        };
        let all: Vec<_> = state
            .versions(&candidate.subject, Deleted::Include)
            .rev()
            .map(|it| (it.location.version, it.id))
            .collect();
        if all.is_empty()
            || matches!(compare(all.iter().map(|it| it.0).collect()).await?, Readability::Readable)
        {
            return Ok(Readability::Readable);
        }
        let image =
            self.context.current_image().await.map_err(|error| Failure::Unavailable(error.message))?;
        let time = deadline.saturating_duration_since(Instant::now());
        let ids = self.ids_in_use(state, &topics_of(&image, &candidate.subject), time).await;
        let written = all.into_iter().filter(|(_, id)| ids.written.contains(id)).map(|it| it.0);
        Ok(match compare(written.collect()).await? {
            Readability::Readable if !ids.incomplete.is_empty() => Readability::Unscanned,
            readability => readability,
        })
    }
}

/// Adds a schema and its level to a draft. Returns its version and, if that is new, the state before it.
fn try_in(
    draft: &mut Draft,
    candidate: Candidate,
    level: Option<&str>,
    authorizer: Authorizer<'_>,
) -> Result<(Version, Option<State>), Error> {
    let subject = Some(&candidate.subject);
    if let Some(level) = level
        && let Some(change) = level_change(draft.state().own_config(subject), subject, level)?
    {
        draft.apply(&change, authorizer)?;
    }
    let (before, records) = (draft.state().clone(), draft.records().len());
    // A caller that may not register can still apply a file whose schemas are all registered.
    let lookup = Query::Lookup {
        candidate: candidate.clone(),
        deleted: Deleted::Exclude,
        encoding: Encoding::default(),
    };
    let response = match draft.apply(&registration(candidate, None), authorizer) {
        Err(denied @ Error::Denied(_)) => before.query(&lookup, authorizer).map_err(|_| denied)?,
        response => response?,
    };
    let Response::Schema { registration, .. } = response else { return Err(Error::SchemaNotFound) };
    Ok((registration.location.version, (draft.records().len() > records).then_some(before)))
}

fn evaluate(verdict: &mut SchemaVerdict, readability: Readability) {
    match readability {
        Readability::Readable => verdict.status = SchemaStatus::Compatible,
        Readability::Unreadable(violations) => {
            verdict.status = SchemaStatus::Incompatible;
            verdict.violations = violations.iter().map(|it| view(it, true)).collect();
        }
        Readability::Unscanned => {
            (verdict.status, verdict.error) = (SchemaStatus::Unknown, Some(UNSCANNED.to_owned()));
            verdict.is_scan_incomplete = true;
        }
        Readability::Undecided(cause) => {
            (verdict.status, verdict.error) = (SchemaStatus::Unknown, Some(cause));
        }
    }
}

fn view(violation: &Violation, is_in_records: bool) -> SchemaViolation {
    let Violation { version, direction, incompatibility } = violation.clone();
    SchemaViolation {
        version: version.0,
        is_backward: direction == Direction::Backward,
        is_in_records,
        kind: incompatibility.kind.to_owned(),
        field: incompatibility.path,
        cause: incompatibility.cause,
        remedy: incompatibility.remedy,
    }
}
