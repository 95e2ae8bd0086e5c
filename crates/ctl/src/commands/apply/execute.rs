//! Sends the changes of a plan to the cluster, first as dry runs and then for real.
//!
//! Must never: begin a change after a failure or an interruption; abandon a request in flight, whose response may hold
//! the only copy of a password.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use chronik_acl::{Binding, PatternType};
use chronik_admin_types::v1::{
    ALTER_GROUP, ALTER_QUOTA, ALTER_SUBJECT, ALTER_TOPIC, AclEntry, AclFilter, AclPattern, AlterGroupRequest,
    AlterQuotaRequest, AlterSubjectRequest, AlterTopicRequest, AlteredGroup, CREATE_ACLS, CREATE_TOPIC,
    CREATE_USER, CreateAclsRequest, CreateTopicRequest, CreateUserRequest, DELETE_ACLS, DELETE_SCHEMA,
    DELETE_TOPIC, DELETE_USER, DeleteAclsRequest, DeleteSchemaRequest, DeleteTopicRequest, DeleteUserRequest,
    INHERITED_SETTING, REGISTER_SCHEMA, RegisterSchemaRequest, SchemaProposal, TopicAnswer,
};
use chronik_common::admin::command::{Console, INTERRUPTED};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::CommandLine;
use chronik_util::units::grouped;
use futures::{FutureExt, StreamExt, future, stream};

use super::change::{Change, Status, Step};
use super::cluster::IN_FLIGHT;
use super::desired::Desired;
use super::plan::Plan;
use super::state::Object;

/// How many bytes of ACL entries one request carries. A node accepts 64 KiB, including the reason.
const BATCH_BYTES: usize = 32 << 10;

/// Sends requests with one audit reason.
pub(super) struct Sender<'s> {
    pub client: &'s AdminClient,
    pub reason: Option<String>,
    /// The passwords of the new users that have a source.
    pub passwords: &'s BTreeMap<String, String>,
}

impl Sender<'_> {
    /// Dry-runs the changes of topics and groups and the given passwords, and adds their effects and the nodes' objections
    /// to the plan. Of new topics that differ only in their names, one stands for all: the names are already validated.
    /// The rights of a bound caller depend on the name, so each of its topics is tried.
    pub async fn dry_run(&self, plan: &mut Plan, desired: &Desired) -> Result<(), AdminError> {
        let mut layouts = BTreeSet::new();
        let changes = plan.changes.iter_mut().filter(|change| match &change.step {
            Step::CreateTopic(_, topic) => {
                layouts.insert((topic.partitions, topic.replication_factor, topic.config.clone()))
                    || self.client.is_bound()
            }
            step => matches!(step, Step::AlterTopic { .. } | Step::DeleteTopic(_)),
        });
        let send = |change: &Change| {
            let (step, reason, passwords) = (change.step.clone(), self.reason.clone(), self.passwords);
            self.client.with_hazards(async move |client| {
                Sender { client, reason, passwords }.change_topic(step, true).await
            })
        };
        let mut responses = stream::iter(changes)
            .map(|change| send(change).map(|response| (change, response)))
            .buffered(IN_FLIGHT);
        while let Some((change, response)) = responses.next().await {
            match response {
                Ok((response, hazards)) => {
                    change.dry_run = response.filter(|response| response.effect.is_some());
                    change.destructive = hazards;
                }
                Err(AdminError::Refused { problem, .. }) if problem.status < 500 => {
                    let message = format!("topic {}: {}; {}", change.name, problem.detail, problem.hint);
                    plan.blockers.push(desired.at(&change.step.object(), message));
                }
                Err(error) => return Err(error),
            }
        }
        drop(responses);
        for (group, response) in self.dry_run_groups(&plan.changes).await {
            match response {
                Err(AdminError::Refused { problem, .. }) if problem.status < 500 => {
                    let message = format!("group {group}: {}; {}", problem.detail, problem.hint);
                    plan.blockers.push(desired.at(&Object::Group(group), message));
                }
                response => drop(response?),
            }
        }
        let requests = self.passwords.keys().map(|name| async move {
            (name, self.client.dry_run(&CREATE_USER, [], &self.new_user(name.clone())).await)
        });
        let mut responses = stream::iter(requests).buffered(IN_FLIGHT);
        while let Some((name, response)) = responses.next().await {
            match response {
                Err(AdminError::Refused { problem, .. }) if problem.status < 500 => {
                    let message = format!("user {name}: {}; {}", problem.detail, problem.hint);
                    plan.blockers.push(desired.at(&Object::User(name.clone()), message));
                }
                response => response?,
            }
        }
        Ok(())
    }

    /// Returns the denial that a change of users, ACLs or quotas would get. Their rights do not depend on names, so one
    /// change of each phase is tried. An unbound caller that has read the users and ACLs may also change them.
    pub async fn check_rights(&self, changes: &[Change]) -> Result<(), AdminError> {
        let client = self.client;
        for phase in changes.chunk_by(|a, b| a.phase() == b.phase()) {
            let reason = self.reason.clone();
            let outcome = match phase[0].step.clone() {
                Step::AlterQuota(entity, limits) => {
                    client
                        .dry_run(
                            &ALTER_QUOTA,
                            [],
                            &AlterQuotaRequest { entity, limits, dry_run: false, reason },
                        )
                        .await
                }
                Step::DeleteSchema(subject, version) => {
                    let request = DeleteSchemaRequest {
                        subject,
                        version,
                        dry_run: true,
                        reason,
                        ..DeleteSchemaRequest::default()
                    };
                    client.send(&DELETE_SCHEMA, [], &request).await.map(drop)
                }
                _ if !client.is_bound() => continue,
                Step::CreateUser(name, _) => client.dry_run(&CREATE_USER, [], &self.new_user(name)).await,
                Step::DeleteUser(name) => {
                    client.dry_run(&DELETE_USER, [&name], &DeleteUserRequest { dry_run: false, reason }).await
                }
                Step::CreateAcl(acl) => {
                    let request = CreateAclsRequest { acls: vec![acl.into()], dry_run: false, reason };
                    client.dry_run(&CREATE_ACLS, [], &request).await
                }
                Step::DeleteAcl(acl) => {
                    let request =
                        DeleteAclsRequest { filters: vec![exactly(acl.into())], dry_run: true, reason };
                    client.send(&DELETE_ACLS, [], &request).await.map(drop)
                }
                _ => continue,
            };
            // Other errors concern the single change.
            if let Err(denial @ AdminError::Unauthorized { .. }) = outcome {
                return Err(denial);
            }
        }
        Ok(())
    }

    /// The nodes' warnings about the changed groups. They depend on the topics, so they hold only once those are applied.
    pub async fn group_warnings(&self, changes: &[Change]) -> Vec<String> {
        let each = self.dry_run_groups(changes).await.into_iter().flat_map(|(group, response)| {
            response
                .into_iter()
                .flat_map(|it| it.warnings)
                .map(move |warning| format!("group {group}: {warning}"))
        });
        each.collect()
    }

    async fn dry_run_groups(&self, changes: &[Change]) -> Vec<(String, Result<AlteredGroup, AdminError>)> {
        let requests = changes.iter().filter_map(|change| {
            let Step::AlterGroup(group, config) = change.step.clone() else { return None };
            let request = AlterGroupRequest { config, dry_run: true, reason: self.reason.clone() };
            Some(async move { (group.clone(), self.client.send(&ALTER_GROUP, [&group], &request).await) })
        });
        stream::iter(requests).buffered(IN_FLIGHT).collect().await
    }

    /// Sends one of [`batches`], and returns the password that it generated.
    pub async fn send(&self, steps: &[Step]) -> Result<Option<String>, AdminError> {
        let (client, reason) = (self.client, self.reason.clone());
        let acls = steps.iter().filter_map(acl).cloned().map(AclEntry::from);
        match steps.first().cloned() {
            Some(Step::CreateUser(name, _)) => {
                return Ok(client.send(&CREATE_USER, [], &self.new_user(name)).await?.password);
            }
            Some(Step::DeleteUser(name)) => {
                drop(
                    client.send(&DELETE_USER, [&name], &DeleteUserRequest { dry_run: false, reason }).await?,
                );
            }
            Some(Step::CreateAcl(_)) => {
                client
                    .send(
                        &CREATE_ACLS,
                        [],
                        &CreateAclsRequest { acls: acls.collect(), dry_run: false, reason },
                    )
                    .await?;
            }
            Some(Step::DeleteAcl(_)) => {
                // A filter may select nothing, for example if the entry has ended with its user meanwhile.
                let filters = acls.map(exactly).collect();
                client.send(&DELETE_ACLS, [], &DeleteAclsRequest { filters, dry_run: false, reason }).await?;
            }
            Some(Step::AlterQuota(entity, limits)) => {
                client
                    .send(&ALTER_QUOTA, [], &AlterQuotaRequest { entity, limits, dry_run: false, reason })
                    .await?;
            }
            Some(Step::AlterGroup(group, config)) => {
                client
                    .send(&ALTER_GROUP, [&group], &AlterGroupRequest { config, dry_run: false, reason })
                    .await?;
            }
            Some(Step::AlterSubject(subject, level)) => {
                let (subject, compatibility) =
                    (Some(subject), level.or_else(|| Some(INHERITED_SETTING.to_owned())));
                let request =
                    AlterSubjectRequest { subject, compatibility, mode: None, dry_run: false, reason };
                client.send(&ALTER_SUBJECT, [], &request).await?;
            }
            Some(Step::RegisterSchema(SchemaProposal {
                subject,
                version,
                format,
                schema,
                references,
                metadata,
                ..
            })) => {
                let request = RegisterSchemaRequest {
                    subject,
                    format,
                    schema,
                    references,
                    metadata,
                    version,
                    force: false,
                    dry_run: false,
                    reason,
                };
                client.send(&REGISTER_SCHEMA, [], &request).await?;
            }
            Some(Step::DeleteSchema(subject, version)) => {
                client
                    .send(
                        &DELETE_SCHEMA,
                        [],
                        &DeleteSchemaRequest { subject, version, reason, ..DeleteSchemaRequest::default() },
                    )
                    .await?;
            }
            Some(step) => drop(self.change_topic(step, false).await?),
            None => {}
        }
        Ok(None)
    }

    fn new_user(&self, name: String) -> CreateUserRequest {
        let password = self.passwords.get(&name).cloned();
        CreateUserRequest { name, password, dry_run: false, reason: self.reason.clone() }
    }

    /// Returns `None` if the step is not about a topic.
    async fn change_topic(&self, step: Step, dry_run: bool) -> Result<Option<TopicAnswer>, AdminError> {
        let (client, reason) = (self.client, self.reason.clone());
        let response = match step {
            Step::CreateTopic(name, topic) => {
                let request = CreateTopicRequest {
                    topic: name,
                    partitions: topic.partitions,
                    replication_factor: topic.replication_factor,
                    config: topic.config,
                    dry_run,
                    reason,
                };
                client.send(&CREATE_TOPIC, [], &request).await?
            }
            Step::AlterTopic { name, partitions, config } => {
                client
                    .send(&ALTER_TOPIC, [&name], &AlterTopicRequest { partitions, config, dry_run, reason })
                    .await?
            }
            Step::DeleteTopic(name) => {
                client
                    .send(&DELETE_TOPIC, [&name], &DeleteTopicRequest { dry_run, for_good: false, reason })
                    .await?
            }
            _ => return Ok(None),
        };
        Ok(Some(response))
    }
}

/// Applies the changes phase by phase, and records the outcome in each. Returns the exit code.
pub(super) async fn apply(
    changes: &mut [Change],
    console: &dyn Console,
    send: impl AsyncFn(Vec<Step>) -> Result<Option<String>, AdminError>,
) -> u8 {
    let (exit_code, all, mut done) = (Cell::new(0), grouped(changes.len() as u64), 0);
    let work = async {
        for phase in changes.chunk_by_mut(|a, b| a.phase() == b.phase()) {
            let steps: Vec<_> = phase.iter().map(|change| change.step.clone()).collect();
            let in_flight = if phase[0].phase().is_sequential() { 1 } else { IN_FLIGHT };
            let mut results = stream::iter(batches(&steps))
                .take_while(|_| future::ready(exit_code.get() == 0))
                .map(|batch| send(steps[batch.clone()].to_vec()).map(|result| (batch, result)))
                .buffer_unordered(in_flight);
            while let Some((batch, result)) = results.next().await {
                for change in &mut phase[batch] {
                    match &result {
                        Ok(password) => {
                            (change.status, change.password) = (Status::Done, password.clone());
                            done += 1;
                        }
                        Err(AdminError::Interrupted) => exit_code.set(INTERRUPTED),
                        Err(error) => {
                            (change.status, change.error) =
                                (Status::Failed, Some(failure(&change.step, error)));
                            exit_code.set(error.exit_code());
                        }
                    }
                }
                if console.rewrites() {
                    console.progress(&format!("Applied {} of {all}", grouped(done)));
                }
            }
        }
    };
    let interruption = async {
        console.interrupted().await;
        exit_code.set(INTERRUPTED);
        future::pending::<()>().await;
    };
    // The interruption is polled first, so that no request is begun after it.
    tokio::select! {
        biased;
        () = interruption => {}
        () = work => {}
    }
    if changes.iter().all(|change| change.status == Status::Done) { 0 } else { exit_code.get() }
}

fn failure(step: &Step, error: &AdminError) -> String {
    match (step, error) {
        (Step::CreateUser(name, None), AdminError::ResponseLost { lost, .. }) => format!(
            "the response from {} was lost ({}); if the user exists now, generate another password with {}",
            lost.url,
            lost.cause,
            CommandLine::new("chronikctl user password").operand(name)
        ),
        _ => error.to_string(),
    }
}

/// Divides the steps of one phase into requests. Only ACL entries share one.
pub(super) fn batches(steps: &[Step]) -> Vec<Range<usize>> {
    let mut batches: Vec<Range<usize>> = Vec::new();
    let mut bytes = 0;
    for (index, step) in steps.iter().enumerate() {
        let json = acl(step).and_then(|acl| serde_json::to_vec(&AclEntry::from(acl.clone())).ok());
        let size = json.map_or(BATCH_BYTES, |json| json.len() + 1);
        bytes += size;
        match batches.last_mut() {
            Some(batch) if bytes <= BATCH_BYTES => batch.end += 1,
            _ => {
                batches.push(index..index + 1);
                bytes = size;
            }
        }
    }
    batches
}

fn acl(step: &Step) -> Option<&Binding> {
    match step {
        Step::CreateAcl(acl) | Step::DeleteAcl(acl) => Some(acl),
        _ => None,
    }
}

/// Returns the filter that selects this entry and no other.
fn exactly(entry: AclEntry) -> AclFilter {
    AclFilter {
        principal: Some(entry.principal),
        host: Some(entry.host),
        permission: Some(entry.permission),
        operation: Some(entry.operation),
        resource_type: Some(entry.resource_type),
        name: Some(entry.name),
        pattern_type: match entry.pattern_type {
            PatternType::Literal => AclPattern::Literal,
            PatternType::Prefixed => AclPattern::Prefixed,
        },
    }
}
