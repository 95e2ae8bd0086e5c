//! Registers, deletes and configures for operators, and undoes changes.

use std::sync::Arc;

use chronik_admin_types::ErrorCode::{IncompatibleSchema, InvalidRequest, ScanIncomplete, SchemaConflict};
use chronik_admin_types::v1::{
    AlterSubjectRequest, DeleteSchemaRequest, Hazard, RegisterSchemaRequest, SchemaChange, UndoOutcome,
    UndoResult,
};
use chronik_history::{Consequences, ExactChange};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, already_undone, conflict, invalid};
use chronik_registry::{Change, Deleted, Error, Location, Response, Revision, Selector, Subject, Version};
use tokio::time::Instant;

use super::checks::{Readability, UNSCANNED};
use super::{candidate, changed_values, level_change, registration, rights_of, setting};
use crate::Registry;
use crate::changes::{Changed, Edit, Options};
use crate::usage::SCAN_TIME;

impl<T> Changed<T> {
    /// Passes its hazard and its revision to the audit.
    pub fn report(&self, consequences: &Consequences) {
        consequences.add_hazards(self.removes_ids.then_some(Hazard::SchemaDeletion));
        consequences.add_exact(ExactChange::Schemas(self.revision.clone().into()));
    }

    fn into_response(self, dry_run: bool, consequences: &Consequences) -> SchemaChange {
        self.report(consequences);
        SchemaChange {
            subject: self.revision.subject.as_deref().map(str::to_owned),
            changes: changed_values(&self.revision),
            warnings: self.warnings,
            dry_run,
            ..SchemaChange::default()
        }
    }
}

impl Registry {
    /// Registers a schema that passes the check.
    pub async fn register(
        &self,
        request: RegisterSchemaRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<SchemaChange, ServiceError> {
        let RegisterSchemaRequest {
            subject,
            format,
            schema,
            references,
            metadata,
            version,
            force,
            dry_run,
            ..
        } = request;
        let (candidate, rights) =
            (candidate(&subject, format, schema, references, metadata), rights_of(caller));
        let change = registration(candidate.clone(), version.map(Version));
        let edit: Edit<_> = Arc::new(move |draft, authorizer| draft.apply(&change, authorizer));
        let run = |dry_run| {
            let options = Options { dry_run, is_registration: true, force: false };
            self.edit(Some(candidate.subject.clone()), options, &rights, edit.clone())
        };
        let mut changed = run(true).await?;
        if !changed.revision.is_empty() && !force {
            let state = &self.current().await?.state;
            match self.readability(state, &candidate, &rights, Instant::now() + SCAN_TIME).await? {
                Readability::Readable => {}
                Readability::Unreadable(violations) => {
                    let causes: Vec<_> = violations.iter().map(ToString::to_string).collect();
                    let message = format!(
                        "the schema cannot read retained records. {}",
                        causes.join(" ").trim_end_matches('.')
                    );
                    return Err(conflict(IncompatibleSchema, message, "change the schema, or add --force"));
                }
                Readability::Undecided(cause) => {
                    return Err(conflict(
                        SchemaConflict,
                        cause,
                        "--force skips the check of the retained records",
                    ));
                }
                Readability::Unscanned => {
                    return Err(conflict(
                        ScanIncomplete,
                        UNSCANNED,
                        "repeat the command to continue the scan, or add --force",
                    ));
                }
            }
        }
        if !changed.revision.is_empty() && !dry_run {
            changed = run(false).await?;
        }
        let registered = match &changed.result {
            Response::Schema { registration, .. } => {
                Some((registration.location.version.0, registration.id.0))
            }
            _ => None,
        };
        let (version, id) = registered.unzip();
        let mut response = SchemaChange { version, id, ..changed.into_response(dry_run, consequences) };
        if let Some(new) = response.changes.first_mut().filter(|_| dry_run) {
            (new.new, response.id) = (Some("new".to_owned()), None);
        }
        Ok(response)
    }

    /// Deletes a subject or a version. Unlike in Confluent's API, a permanent deletion needs no soft one before it.
    pub async fn delete(
        &self,
        request: DeleteSchemaRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<SchemaChange, ServiceError> {
        let DeleteSchemaRequest { subject, version, permanent, force, dry_run, .. } = request;
        let (subject, version) = (Subject::from(subject), version.map(Version));
        let name = subject.clone();
        let edit: Edit<_> = Arc::new(move |draft, authorizer| {
            let deletion = |permanent| match version {
                Some(number) => Change::DeleteVersion {
                    subject: name.clone(),
                    version: Selector::Number(number),
                    permanent,
                },
                None => Change::DeleteSubject { subject: name.clone(), permanent },
            };
            let is_soft_deleted = match version {
                Some(number) => draft.state().at(&Location::new(&name, number)).is_some_and(|it| it.deleted),
                None => draft.state().latest(&name, Deleted::Exclude).is_err(),
            };
            if permanent && !is_soft_deleted {
                draft.apply(&deletion(false), authorizer)?;
            }
            draft.apply(&deletion(permanent), authorizer)
        });
        let options = Options { dry_run, force, is_registration: false };
        let changed = self.edit(Some(subject), options, &rights_of(caller), edit).await;
        let mut changed = changed.map_err(|failure| self.with_suggestion(failure, caller))?;
        if changed.removes_ids && force {
            changed.warnings.push("Records that have these ids become unreadable, unless their consumer may read another subject with the id.".to_owned());
        }
        Ok(changed.into_response(dry_run, consequences))
    }

    /// Changes the level or the mode of a subject, or of the registry.
    pub async fn alter(
        &self,
        request: AlterSubjectRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<SchemaChange, ServiceError> {
        let AlterSubjectRequest { subject, compatibility, mode, dry_run, .. } = request;
        if compatibility.is_none() && mode.is_none() {
            return Err(invalid(InvalidRequest, "the request changes nothing", "set compatibility or mode"));
        }
        let subject = subject.map(Subject::from);
        let name = subject.clone();
        let edit: Edit<_> = Arc::new(move |draft, authorizer| {
            let (state, subject) = (draft.state(), name.clone());
            // The request may have no effect, which must not reveal the settings of a hidden subject.
            let mut needed = Change::DeleteMode { subject: subject.clone() }.permissions().into_iter();
            needed.try_for_each(|permission| permission.require(authorizer))?;
            let own = state.own_config(name.as_ref());
            let level =
                compatibility.as_ref().map(|text| level_change(own, name.as_ref(), text)).transpose()?;
            let mode = mode.as_ref().map(|text| setting(text, Error::InvalidMode)).transpose()?;
            let mode = mode.filter(|mode| *mode != state.own_mode(name.as_ref())).map(|mode| match mode {
                Some(mode) => Change::SetMode { subject, mode, force: true },
                None => Change::DeleteMode { subject },
            });
            // A level can change only while the mode allows it.
            let mut changes = [level.flatten(), mode];
            if !state.mode(name.as_ref()).is_writable() {
                changes.reverse();
            }
            changes.iter().flatten().try_for_each(|change| draft.apply(change, authorizer).map(drop))?;
            Ok(name.as_ref().is_some_and(|it| draft.state().latest(it, Deleted::Exclude).is_err()))
        });
        let mut changed =
            self.edit(subject, Options { dry_run, ..Options::default() }, &rights_of(caller), edit).await?;
        if changed.result {
            changed
                .warnings
                .push("The subject has no schema yet. The settings apply to its first one.".to_owned());
        }
        Ok(changed.into_response(dry_run, consequences))
    }

    /// Undoes a change. The response lacks the fields that describe the audit entry.
    pub async fn undo(
        &self,
        revision: &Revision,
        dry_run: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<UndoResult, ServiceError> {
        let undone = revision.clone();
        let edit: Edit<_> = Arc::new(move |draft, authorizer| {
            undone
                .inverse(draft.state())?
                .iter()
                .try_for_each(|change| draft.apply(change, authorizer).map(drop))
        });
        let options = Options { dry_run, ..Options::default() };
        let changed = self.edit(revision.subject.clone(), options, &rights_of(caller), edit).await?;
        if changed.revision.is_empty() {
            let object =
                revision.subject.as_ref().map_or("the registry".to_owned(), |it| format!("subject {it}"));
            return Err(already_undone(&object));
        }
        let destructive =
            changed.revision.versions().any(|(_, before, _)| before.is_some_and(|it| !it.deleted));
        let SchemaChange { changes, mut warnings, .. } = changed.into_response(dry_run, consequences);
        if revision.versions().any(|(_, before, _)| before.is_none()) {
            warnings.push(
                "The version is only soft-deleted, so that records with its id stay readable.".to_owned(),
            );
        }
        Ok(UndoResult {
            changes,
            destructive,
            warnings,
            outcome: UndoOutcome::Undone,
            ..UndoResult::default()
        })
    }
}
