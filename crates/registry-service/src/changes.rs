//! Makes changes. The node that has the request plans it, and the topic's leader appends the batch if the topic has not
//! grown since. Otherwise the node catches up and plans again.
//!
//! | Step | What is on whose disk |
//! |---|---|
//! | 1. The node catches up, and plans the change on its copy | nothing |
//! | 2. For a permanent deletion, the leaders of topics scan their records | nothing |
//! | 3. The leader compares the offset, and appends one batch | the batch, on a quorum |
//! | 4. The caller gets its response | the same |

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_cluster::{ProposalError, now_ms};
use chronik_log::BatchBuilder;
use chronik_metadata::{MetadataError, SCHEMAS};
use chronik_registry::{Authorizer, Change, Draft, Error, History, Response, Revision, Subject};
use tokio::time::Instant;
use twox_hash::XxHash3_64;

use crate::copy::{Snapshot, TIMEOUTS};
use crate::topic::{AppendRequest, AppendResponse};
use crate::{Failure, Registry, Rights};

/// For how long a change is planned again after conflicts.
const CONFLICT_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest batch, in bytes.
const MAX_BATCH_BYTES: usize = 8 << 20;

/// The result of a change.
#[derive(Debug)]
pub struct Changed<T> {
    /// The response.
    pub result: T,
    /// Its effect on the subject.
    pub revision: Revision,
    /// Whether it removes versions, and so can make records unreadable.
    pub removes_ids: bool,
    /// Further consequences.
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Options {
    pub dry_run: bool,
    /// Removes ids even if records need them.
    pub force: bool,
    /// Whether a copy that may lag can show that the change is made already.
    pub is_registration: bool,
}

/// Adds the changes of a request to a draft. It runs again after a conflict.
pub(crate) type Edit<T> = Arc<dyn Fn(&mut Draft, Authorizer<'_>) -> Result<T, Error> + Send + Sync>;

impl Registry {
    /// Authorizes a change of Confluent's API, and makes it. `force` removes ids even if records need them.
    pub async fn change(
        &self,
        change: Change,
        force: bool,
        rights: &Rights,
    ) -> Result<Changed<Response>, Failure> {
        let (subject, is_registration) =
            (change.subject().cloned(), matches!(change, Change::Register { .. }));
        let edit: Edit<_> = Arc::new(move |draft, authorizer| draft.apply(&change, authorizer));
        self.edit(subject, Options { force, is_registration, dry_run: false }, rights, edit).await
    }

    pub(crate) async fn edit<T: Send + 'static>(
        &self,
        subject: Option<Subject>,
        options: Options,
        rights: &Rights,
        edit: Edit<T>,
    ) -> Result<Changed<T>, Failure> {
        let (mut deadline, mut changing) = (None, None);
        loop {
            let snapshot = match self.current().await {
                Ok(snapshot) => snapshot,
                // Serializers register their schema at each start, also while the topic has no quorum.
                Err(failure @ Failure::Unavailable(_))
                    if options.is_registration
                        && let Some(known) = self.copy.snapshot() =>
                {
                    let planned = self.plan(&known, subject.clone(), rights, edit).await.ok();
                    let unchanged = planned.filter(|(draft, _)| draft.records().is_empty());
                    return unchanged.map(|(_, changed)| changed).ok_or(failure);
                }
                Err(failure) => return Err(failure),
            };
            let (draft, mut changed) = self.plan(&snapshot, subject.clone(), rights, edit.clone()).await?;
            if draft.records().is_empty() {
                return Ok(changed);
            }
            self.check_writable()?;
            if changed.removes_ids && !options.force {
                changed.warnings =
                    self.check_unused(&snapshot.state, draft.state(), &changed.revision, rights).await?;
            }
            if options.dry_run {
                return Ok(changed);
            }
            if changing.is_none() {
                changing = Some(self.changing.lock().await);
            }
            if self.append(&snapshot, &draft).await? {
                self.has_changed.store(true, Ordering::Release);
                // The caller's next lookup of an id on this node sees the change. The change is made in any case.
                drop(self.current().await);
                return Ok(changed);
            }
            if Instant::now() >= *deadline.get_or_insert(Instant::now() + CONFLICT_TIMEOUT) {
                return Err(Failure::Unavailable("too many changes are made at the same time".to_owned()));
            }
        }
    }

    pub(crate) fn draft(&self, snapshot: &Snapshot) -> Draft {
        Draft::new(&snapshot.state, snapshot.end, &self.history(snapshot), self.context.resources.schemas())
    }

    async fn plan<T: Send + 'static>(
        &self,
        snapshot: &Snapshot,
        subject: Option<Subject>,
        rights: &Rights,
        edit: Edit<T>,
    ) -> Result<(Draft, Changed<T>), Failure> {
        let (mut draft, rights) = (self.draft(snapshot), rights.clone());
        let planned = self.examine(&snapshot.state, move |before| {
            let result = edit(&mut draft, &*rights)?;
            let revision = Revision::between(before, draft.state(), subject.as_ref());
            let removes_ids = revision.removed().next().is_some();
            Ok((draft, Changed { result, revision, removes_ids, warnings: Vec::new() }))
        });
        planned.await.inspect_err(|failure| {
            if matches!(failure, Failure::Rejected(Error::Full { .. })) {
                self.last_full.record();
            }
        })
    }

    fn history(&self, snapshot: &Snapshot) -> History {
        let image = self.context.metadata.image();
        let (topic, recovered_ms) =
            (image.topic(SCHEMAS).map(|it| it.id), snapshot.log.and_then(|it| it.recovered_ms));
        // An unmarked clone keeps its original's timeline until the operator resumes its archiving.
        let has_forked = image.timelines().fork().is_some();
        let lineage = format!(
            "{} {} {} {has_forked}",
            image.timeline().unwrap_or_default(),
            topic.unwrap_or_default(),
            recovered_ms.unwrap_or(0)
        );
        History {
            lineage: XxHash3_64::oneshot(lineage.as_bytes()),
            was_recovered: recovered_ms.is_some()
                || has_forked
                || image.deleted_topic(SCHEMAS).is_some()
                || image.recovered_from().is_some()
                || !image.timelines().earlier().is_empty(),
            is_first_change: !self.has_changed.load(Ordering::Acquire),
            now_ms: now_ms(),
        }
    }

    /// Returns whether the draft is committed. If not, it never will be, and must be planned again.
    async fn append(&self, snapshot: &Snapshot, draft: &Draft) -> Result<bool, Failure> {
        let Some(log) = snapshot.log else {
            return match self.topics.create_for_registry().await {
                Ok(_) | Err(ProposalError::Refused(MetadataError::TopicExists { .. })) => Ok(false),
                Err(error) => {
                    Err(Failure::Unavailable(format!("cannot create the topic {SCHEMAS}: {error}")))
                }
            };
        };
        let (mut batch, now_ms) = (BatchBuilder::new(), now_ms());
        for record in draft.records() {
            batch.push(now_ms, Some(&record.key), record.value.as_deref());
        }
        if batch.size() > MAX_BATCH_BYTES {
            let message = "The change is too large for one batch: change the versions one at a time";
            return Err(Error::NotPermitted(message.to_owned()).into());
        }
        let request = AppendRequest { log, offset: snapshot.end, batch: batch.finish().unwrap_or_default() };
        match self.context.caller.call_leader(log.group, request, TIMEOUTS).await {
            Ok(AppendResponse::Committed) => Ok(true),
            Ok(AppendResponse::Conflict) => Ok(false),
            Ok(AppendResponse::Rejected(cause)) => Err(Failure::Unavailable(cause)),
            Err(error) => Err(Failure::UnknownOutcome(error.to_string())),
        }
    }
}
