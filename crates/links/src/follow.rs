//! The metadata leader's rounds: it creates the source's new topics here, and copies partition counts, settings, ACLs, quotas
//! and group offsets. It also looks whether promoted topics grow at the source.
//!
//! Must never: let one failing part keep the others from being copied.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_acl::{Binding, Permission};
use chronik_admin_types::ErrorCode::NodeUnavailable;
use chronik_admin_types::v1::AuditEntry;
use chronik_cluster::now_ms;
use chronik_link::omission::{Omission, Resource};
use chronik_link::source::{Source, SourceError, SourceTopic, Topology, Which};
use chronik_link::views::Round;
use chronik_link::{acls, not_copied, principals, quotas, selection, settings, shown};
use chronik_metadata::link::{Link, LinkChange, LinkedTopic};
use chronik_metadata::{Command, MetadataImage, SAFEGUARD_LEVEL};
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};
use uuid::Uuid;

use super::Links;
use chronik_node::base::errors::{ErrorKind, ServiceError};
use chronik_node::base::tasks::Task;

/// The pause between two rounds, and how soon a new metadata leader begins.
const INTERVAL: Duration = Duration::from_secs(3);
const LEADER_CHECK: Duration = Duration::from_millis(500);
/// How many topics are described in one request, and how many are changed at the same time.
const DESCRIBED_AT_ONCE: usize = 200;
const CHANGED_AT_ONCE: usize = 8;
/// The most ACLs in one command.
const ACLS_AT_ONCE: usize = 500;
/// The most entries in each list of a round.
const MAX_LISTED: usize = 1_000;

/// Runs until it is aborted.
pub(super) async fn run(links: Arc<Links>, id: Uuid, task: Task) {
    loop {
        let link = links.context.metadata.image().link(&id).cloned();
        let Some(link) = link.filter(|_| links.context.leads_metadata()) else {
            links.rounds.lock().remove(&id);
            task.succeed();
            sleep(LEADER_CHECK).await;
            continue;
        };
        let before = links.rounds.lock().get(&id).map_or_default(|(round, _)| round.clone());
        let began = Instant::now();
        // What was found stays true while the source cannot be asked.
        let mut round = Round { written: before.written, ..Round::default() };
        if let Err(error) = task.long_pass(links.follow(&link, &mut round)).await {
            round = Round { errors: vec![error.to_string()], not_copied: before.not_copied, ..round };
        }
        // With many groups on a slow line, the rounds leave half of the time to the records.
        let pause = if round.errors.is_empty() { INTERVAL.max(began.elapsed()) } else { INTERVAL };
        round.errors.truncate(MAX_LISTED);
        round.not_copied.truncate(MAX_LISTED);
        round.written.truncate(MAX_LISTED);
        match (before.errors.first(), round.errors.first()) {
            (None, Some(error)) => {
                warn!(link = link.name, "the link cannot copy everything; retrying: {error}");
            }
            (Some(_), None) => info!(link = link.name, "the link has resumed"),
            _ => {}
        }
        task.record_reported(round.errors.first().map_or(Ok(()), Err));
        links.rounds.lock().insert(id, (round, !before.errors.is_empty()));
        sleep(pause).await;
    }
}

/// Lists what the source refuses to tell as not copied. Any other failure is an error of the round.
fn read<T>(what: &str, result: Result<T, SourceError>, round: &mut Round) -> Option<T> {
    match result {
        Ok(read) => return Some(read),
        Err(error) if error.is_refusal => round.not_copied.push(not_copied(what, error)),
        Err(error) => round.errors.push(format!("{what}: {error}")),
    }
    None
}

/// Users are only listed and never copied, so a failure to read them is an omission and no error of the round.
fn read_users(result: Result<Vec<String>, SourceError>, round: &mut Round) -> Vec<String> {
    result.unwrap_or_else(|error| {
        let lacks_api = error.is_refusal && !error.is_denied;
        if !lacks_api {
            round.not_copied.push(not_copied("users", format_args!("they cannot be listed: {error}")));
        }
        Vec::new()
    })
}

impl Links {
    async fn follow(&self, link: &Link, round: &mut Round) -> anyhow::Result<()> {
        let remote = self.remote(link)?;
        let source = &remote.source;
        let topology = source.topology(None).await.map_err(|error| anyhow!("{error}; {}", error.remedy))?;
        let image = self.context.metadata.image();
        let (mut names, left_out) = selection::new_topics(&image, link, &topology);
        round.not_copied.extend(left_out);
        names.extend(image.copied_by(link.id).map(|(topic, _)| topic.name.clone()));
        self.follow_topics(link, source, &topology, &names, round).await;
        self.follow_access(link.id, source, round).await;
        self.follow_offsets(link, source, &topology, round).await;
        round.not_copied.extend(selection::excluded_topics(&image, link));
        round.not_copied.extend(selection::provider_topics(&image, link, &topology));
        let users = read_users(source.users().await, round);
        let missing = users
            .iter()
            .map(|user| principals::user(link, user))
            .filter(|user| !image.users().contains_key(*user));
        let reason = "passwords cannot be read from the source; create the user here";
        round
            .not_copied
            .extend(missing.map(|user| Omission::new(Resource::User, format_args!("user {user}"), reason)));
        watch_promoted(link, source, &topology, &mut round.written).await;
        Ok(())
    }

    /// Creates those of these topics that do not exist, and updates the others.
    pub(super) async fn follow_topics(
        &self,
        link: &Link,
        source: &Source,
        topology: &Topology,
        names: &[String],
        round: &mut Round,
    ) {
        let defaults = settings::local_defaults(&self.context.topic_defaults());
        let withheld = self.withhold(link, source, names, round).await;
        for names in names.chunks(DESCRIBED_AT_ONCE) {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let Some(mut described) = read("topic settings", source.settings(&names).await, round) else {
                return;
            };
            let (image, mut changes) = (self.context.metadata.image(), Vec::new());
            for (name, theirs) in names.iter().filter_map(|name| topology.topics.get_key_value(*name)) {
                let linked = image.topic(name).and_then(|own| image.linked(&own.id));
                if withheld.contains(name.as_str()) && linked.is_none_or(|linked| linked.link != link.id) {
                    continue;
                }
                let (copied, left_out) =
                    described.remove(name).map(|it| settings::copied(name, it, &defaults)).unzip();
                round.not_copied.extend(left_out.unwrap_or_else(|| {
                    let reason = "the source does not describe them to the link's user, so retention is unlimited here";
                    vec![not_copied(format_args!("settings of topic {name}"), reason)]
                }));
                changes.extend(
                    self.topic_change(&image, link, name, theirs, copied).map(|it| (name.clone(), it)),
                );
            }
            let proposals =
                stream::iter(changes).map(|(name, change)| async move { (name, self.propose(change).await) });
            for (name, result) in proposals.buffered(CHANGED_AT_ONCE).collect::<Vec<_>>().await {
                round
                    .errors
                    .extend(result.err().map(|error| shown(format_args!("topic {name}: {}", error.message))));
            }
        }
    }

    fn topic_change(
        &self,
        image: &MetadataImage,
        link: &Link,
        name: &str,
        theirs: &SourceTopic,
        settings: Option<BTreeMap<String, String>>,
    ) -> Option<LinkChange> {
        let partitions = theirs.leaders.len() as i32;
        let defaults = self.context.topic_defaults();
        let with_tiering = |settings, own| {
            settings::with_tiering(settings, link.options.local_retention_bytes, own, &defaults)
        };
        let Some(own) = image.topic(name) else {
            let linked = LinkedTopic {
                link: link.id,
                source_id: theirs.id,
                since_ms: now_ms(),
                settings: with_tiering(settings.unwrap_or_else(settings::when_unknown), None),
                ..LinkedTopic::default()
            };
            let usual = self.context.live_config.get().replication_factor;
            return Some(LinkChange::AddTopic {
                name: name.to_owned(),
                id: (self.context.new_id)(),
                partitions,
                replication_factor: link.options.replication_factor.unwrap_or(usual),
                linked,
                unavailable: self.context.unavailable(),
            });
        };
        if image.can_resume(&own.id, theirs.id) {
            return Some(LinkChange::Adopt(link.id, own.id));
        }
        let linked =
            image.linked(&own.id).filter(|linked| linked.link == link.id && theirs.is(linked.source_id))?;
        let settings = with_tiering(settings.unwrap_or_else(|| linked.settings.clone()), Some(own));
        (settings != linked.settings || theirs.leaders.len() > own.partitions.len()).then(|| {
            LinkChange::UpdateTopic {
                id: own.id,
                partitions,
                settings,
                unavailable: self.context.unavailable(),
            }
        })
    }

    /// Copies ACLs and quotas.
    pub(super) async fn follow_access(&self, id: Uuid, source: &Source, round: &mut Round) {
        let Some(link) = self.context.metadata.image().link(&id).cloned() else { return };
        if link.options.acls {
            self.follow_acls(&link, source, round).await;
        }
        if link.options.quotas
            && let Some((theirs, invalid)) = read("quotas", source.quotas().await, round)
        {
            let (changes, left_out) = quotas::plan(&self.context.metadata.image(), &link, &theirs);
            round.not_copied.extend(invalid.into_iter().chain(left_out));
            if !changes.is_empty() {
                let like = Command::AlterQuotas { changes: changes.clone() };
                let copied = self.propose_audited(&link, LinkChange::CopyQuotas(id, changes), &like).await;
                round
                    .errors
                    .extend(copied.err().map(|error| shown(format_args!("quotas: {}", error.message))));
            }
        }
    }

    /// Whether a link's allowances include one that still grants access here.
    fn is_any_in_force<'l>(&self, link: &Link, copied: impl IntoIterator<Item = &'l Binding>) -> bool {
        let image = self.context.metadata.image();
        copied.into_iter().any(|binding| image.acls().contains(binding) && !link.kept_acls.contains(binding))
    }

    async fn follow_acls(&self, link: &Link, source: &Source, round: &mut Round) {
        let described = source.acls().await;
        if let Err(error) = &described
            && error.is_refusal
            && self.is_any_in_force(link, acls::revocable(&self.context.metadata.image(), link))
        {
            let remedy =
                "allow the link's user to describe the cluster, or create the link again with --no-acls";
            round
                .errors
                .push(format!("ACLs: it is unknown whether the source has revoked any: {error}; {remedy}"));
        }
        let Some((theirs, invalid)) = read("ACLs", described, round) else { return };
        round.not_copied.extend(invalid);
        // In this order, a client whose ACL is replaced keeps its access.
        let copied = self.copy_acls(link, &theirs, round).await.map_err(Into::into);
        let errors = [copied, self.revoke_acls(link, &theirs).await].into_iter().filter_map(Result::err);
        round.errors.extend(errors.map(|error| shown(format_args!("ACLs: {error}"))));
    }

    async fn revoke_acls(&self, link: &Link, theirs: &BTreeSet<Binding>) -> anyhow::Result<()> {
        let image = self.context.metadata.image();
        let revoked = acls::revoked(&image, link, theirs);
        if image.level() < SAFEGUARD_LEVEL {
            let error =
                "some that the source has revoked still apply here; finish the upgrade, or delete them here";
            return if self.is_any_in_force(link, &revoked) { Err(anyhow!(error)) } else { Ok(()) };
        }
        for bindings in revoked.chunks(ACLS_AT_ONCE) {
            let deleted = bindings.iter().filter(|binding| self.is_any_in_force(link, [*binding]));
            let like = Command::DeleteAcls { bindings: deleted.cloned().collect() };
            let change = LinkChange::RevokeAcls(link.id, bindings.to_vec());
            self.propose_audited(link, change, &like).await?;
        }
        Ok(())
    }

    async fn copy_acls(
        &self,
        link: &Link,
        theirs: &BTreeSet<Binding>,
        round: &mut Round,
    ) -> Result<(), ServiceError> {
        if theirs.is_empty() && link.acls.is_empty() {
            return Ok(());
        }
        let (groups, silent) = self.consumer_groups.group_reports().await;
        if let Some(node) = silent.into_iter().find(|node| self.context.liveness.is_alive(*node)) {
            let message = format!("node {node} did not report its consumer groups");
            return Err(ServiceError::new(
                ErrorKind::Unavailable,
                NodeUnavailable,
                message,
                "see chronikctl health",
            ));
        }
        let image = self.context.metadata.image();
        let linked: BTreeSet<&str> =
            image.attached_to(link.id).map(|(topic, _)| topic.name.as_str()).collect();
        let is_own_topic = |topic: &str| !linked.contains(topic) && !link.promoted.contains_key(topic);
        let own = groups.iter().map(|(_, group)| group).filter(|group| {
            let assigned = group.members.iter().flat_map(|member| &member.assignment).map(|(topic, _)| topic);
            group.offsets.iter().map(|(topic, ..)| topic).chain(assigned).any(|topic| is_own_topic(topic))
        });
        let own: BTreeSet<&str> = own.map(|group| group.group.as_str()).collect();
        let (mut bindings, left_out) = acls::plan(&image, link, theirs, &own);
        round.not_copied.extend(left_out);
        // No allowance takes effect before the denials that restrict it.
        bindings.sort_by_key(|binding| binding.permission != Permission::Deny);
        for bindings in bindings.chunks(ACLS_AT_ONCE) {
            let like = Command::CreateAcls { bindings: bindings.to_vec() };
            self.propose_audited(link, LinkChange::CopyAcls(link.id, bindings.to_vec()), &like).await?;
        }
        Ok(())
    }

    /// Proposes a change, and records in the audit log what the command `like` would.
    async fn propose_audited(
        &self,
        link: &Link,
        change: LinkChange,
        like: &Command,
    ) -> Result<(), ServiceError> {
        let (principal, reason) = ("link".to_owned(), format!("copied by link {}", link.name));
        let entry = AuditEntry { principal, reason, ..AuditEntry::default() };
        let notes = self.audit.note_each(&entry, &self.context.metadata.image(), like);
        let result = self.propose(change).await;
        for note in notes {
            match &result {
                Ok(()) => note.end("ok"),
                Err(error) if error.kind == ErrorKind::TimedOut => note.end(error.code.as_str()),
                // The next round tries again, and health reports the error.
                Err(_) => drop(note.withdraw()),
            }
        }
        result
    }
}

/// Updates the list of the promoted partitions that have grown at the source.
async fn watch_promoted(
    link: &Link,
    source: &Source,
    topology: &Topology,
    written: &mut Vec<(String, i32, i64)>,
) {
    let (mut places, mut ends) = (Vec::new(), Vec::new());
    for (name, promoted) in &link.promoted {
        for partition in 0..topology.topics.get(name).map_or(0, |topic| topic.leaders.len()) {
            if let Ok(place) = topology.place(name, promoted.source_id, partition as i32) {
                places.push(place);
                ends.push(promoted.ends.get(partition).copied().unwrap_or(0));
            }
        }
    }
    let mut known: BTreeMap<_, _> =
        written.drain(..).map(|(topic, partition, end)| ((topic, partition), end)).collect();
    known.retain(|(topic, _), _| link.promoted.contains_key(topic));
    for ((place, end), found) in places.iter().zip(ends).zip(source.offsets(&places, Which::End).await) {
        if let Some(found) = found.ok().filter(|found| *found > end) {
            known.insert((place.topic.to_string(), place.partition), found);
        }
    }
    written.extend(known.into_iter().map(|((topic, partition), end)| (topic, partition, end)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreadable_users_are_reported_unless_the_source_lacks_the_api() {
        let omissions = |is_refusal, is_denied| {
            let error = SourceError { message: "cause".into(), remedy: "", is_refusal, is_denied };
            let mut round = Round::default();
            read_users(Err(error), &mut round);
            round.not_copied
        };
        let unknown = [not_copied("users", "they cannot be listed: cause")];
        assert_eq!(omissions(false, false), unknown);
        assert_eq!(omissions(true, true), unknown);
        assert!(omissions(true, false).is_empty());
    }
}
