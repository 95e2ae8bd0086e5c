//! Decides whether the dead letters of a share group may be written.
//!
//! The principal that configures them is their *owner*. It is stored beside the group's settings, where clients can neither
//! read nor set it. Its rights are checked again for every write, because the group can subscribe to further topics and
//! rights can be revoked. Settings from an earlier version or from a link have no owner, and are only reported.
//!
//! Must never: let a client direct records to a topic that it may not write, or out of one that it may not read.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use chronik_acl::{
    Authorizer, CLUSTER_NAME, EVERY_PRINCIPAL, Operation, Permission, ResourceType, WILDCARD, Who,
};
use chronik_config::{NodeConfig, settings};
use chronik_kafka::backend::{Failure, Identity};
use chronik_metadata::MetadataImage;
use kafka_protocol::error::ResponseError;

use super::changed;
use super::definitions::{DEAD_LETTER_COPY, DEAD_LETTER_TOPIC, Values};

const OWNER_PRINCIPAL: &str = "errors.deadletterqueue.owner.principal";
const OWNER_HOST: &str = "errors.deadletterqueue.owner.host";

/// The dead-letter settings of a group.
#[derive(Clone, Copy)]
struct Route<'a> {
    target: &'a str,
    copies: bool,
}

impl<'a> Route<'a> {
    fn of(values: Values<'a>) -> Option<Self> {
        let target = Some(DEAD_LETTER_TOPIC.get(values)).filter(|name| !name.is_empty())?;
        Some(Self { target, copies: DEAD_LETTER_COPY.get(values) == "true" })
    }

    /// Whether the earlier settings have sent at least as much to the same topic.
    fn is_within(self, before: Values<'_>) -> bool {
        Route::of(before).is_some_and(|old| old.target == self.target && old.copies >= self.copies)
    }
}

/// The dead-letter topic that these settings of a group name.
pub fn target(values: &BTreeMap<String, String>) -> Option<&str> {
    Route::of(Some(values)).map(|route| route.target)
}

/// Whether dead letters under these settings of a group are copies of their records.
pub(crate) fn copies(values: &BTreeMap<String, String>) -> bool {
    Route::of(Some(values)).is_some_and(|route| route.copies)
}

/// For changes by an API key, which cannot be an owner. If they direct further records to a topic, this removes the
/// owner from the settings and returns true: the key then needs the rights to all records.
pub(crate) fn disown(before: Values<'_>, changes: &mut BTreeMap<String, Option<String>>) -> bool {
    let after = changed(before, changes);
    let route = Route::of(Some(&after));
    let is_widened = route.is_some_and(|new| !new.is_within(before));
    if is_widened || route.is_none() {
        changes.extend([OWNER_PRINCIPAL, OWNER_HOST].map(|name| (name.to_owned(), None)));
    }
    is_widened
}

/// Whether a setting belongs to dead letters.
pub fn is_setting(name: &str) -> bool {
    [DEAD_LETTER_TOPIC.name, DEAD_LETTER_COPY.name, OWNER_PRINCIPAL, OWNER_HOST].contains(&name)
}

/// The client that has configured a group's dead letters, if that is known.
pub fn owner<'a>(image: &'a MetadataImage, group: &str) -> Option<Who<'a>> {
    let values = image.group_configs().get(group)?;
    Some(Who { principal: values.get(OWNER_PRINCIPAL)?, host: values.get(OWNER_HOST)? })
}

/// An operation that a principal may not do on a topic.
pub(crate) struct MissingRight {
    pub operation: Operation,
    /// `None` if the principal may not even describe it.
    pub topic: Option<String>,
}

impl fmt::Display for MissingRight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.topic {
            Some(topic) => write!(f, "{:?} on topic '{topic}'", self.operation),
            None if self.operation == Operation::Read => f.write_str("Read on a topic that the group reads"),
            None => write!(f, "{:?} on the group's dead-letter topic", self.operation),
        }
    }
}

/// What the decisions depend on.
pub struct Rules<'a> {
    image: &'a MetadataImage,
    /// `None` if ACLs are disabled.
    authorizer: Option<&'a Authorizer>,
    creates_topics: bool,
}

impl<'a> Rules<'a> {
    /// Creates the rules for this metadata. `config` decides whether dead-letter topics are created automatically.
    pub fn new(config: &NodeConfig, image: &'a MetadataImage, authorizer: Option<&'a Authorizer>) -> Self {
        Self { image, authorizer, creates_topics: config.get(&settings::AUTO_CREATE_DEAD_LETTER_TOPICS) }
    }

    /// Returns a right that `who` lacks for the dead letters of records from `sources`.
    fn missing_right<'s>(
        &self,
        who: &Who<'_>,
        Route { target, copies }: Route<'_>,
        sources: impl IntoIterator<Item = &'s str>,
    ) -> Option<MissingRight> {
        let authorizer = self.authorizer?;
        let may = |operation, topic| authorizer.may(who, operation, ResourceType::Topic, topic);
        if !may(Operation::Write, target) {
            return Some(MissingRight { operation: Operation::Write, topic: Some(target.to_owned()) });
        }
        if self.creates_topics
            && self.image.topic(target).is_none()
            && !may(Operation::Create, target)
            && !authorizer.may(who, Operation::Create, ResourceType::Cluster, CLUSTER_NAME)
        {
            return Some(MissingRight { operation: Operation::Create, topic: Some(target.to_owned()) });
        }
        let source = sources.into_iter().find(|source| copies && !may(Operation::Read, source))?;
        let topic = may(Operation::Describe, source).then(|| source.to_owned());
        Some(MissingRight { operation: Operation::Read, topic })
    }

    /// Returns a right that `who` lacks for the settings after these changes.
    pub(crate) fn missing_for(
        &self,
        who: &Who<'_>,
        group: &str,
        sources: &BTreeSet<String>,
        changes: &BTreeMap<String, Option<String>>,
    ) -> Option<MissingRight> {
        let after = changed(self.image.group_configs().get(group), changes);
        let mut right =
            self.missing_right(who, Route::of(Some(&after))?, sources.iter().map(String::as_str))?;
        // The client may learn only a name that it has sent, or may describe.
        let sees = |topic: &str| {
            self.authorizer.is_none_or(|it| it.may(who, Operation::Describe, ResourceType::Topic, topic))
        };
        right.topic.take_if(|topic| !changes.contains_key(DEAD_LETTER_TOPIC.name) && !sees(topic));
        Some(right)
    }

    /// Checks validated changes of a group's settings, and adds the change of the owner to them. A client without the rights
    /// can still repeat the present values, stop the copying, or end the dead letters.
    pub(crate) fn authorize(
        &self,
        by: &Identity,
        group: &str,
        sources: &BTreeSet<String>,
        changes: &mut BTreeMap<String, Option<String>>,
    ) -> Result<(), Failure> {
        if !changes.keys().any(|name| is_setting(name)) {
            return Ok(());
        }
        let before = self.image.group_configs().get(group);
        let after = changed(before, changes);
        let Some(new) = Route::of(Some(&after)) else {
            if changes.contains_key(DEAD_LETTER_TOPIC.name) {
                changes.extend([OWNER_PRINCIPAL, OWNER_HOST].map(|name| (name.to_owned(), None)));
            }
            return Ok(());
        };
        let who = Who { principal: &by.principal, host: &by.host };
        match self.missing_for(&who, group, sources, changes) {
            None => {
                changes.insert(OWNER_PRINCIPAL.to_owned(), Some(who.principal.to_owned()));
                changes.insert(OWNER_HOST.to_owned(), Some(who.host.to_owned()));
            }
            Some(_) if new.is_within(before) => {
                // Another client may have changed these values since this node saw them.
                changes.remove(DEAD_LETTER_TOPIC.name);
                changes.retain(|name, _| name != DEAD_LETTER_COPY.name || !new.copies);
            }
            Some(right) => {
                let message = format!(
                    "dead letters are written with the rights of the client that configures them, and {} lacks {right}",
                    who.principal
                );
                return Err(Failure::new(ResponseError::TopicAuthorizationFailed, message));
            }
        }
        Ok(())
    }

    /// Returns why the owner may not write the group's dead letters for records from `sources`.
    pub fn denial<'s>(&self, group: &str, sources: impl IntoIterator<Item = &'s str>) -> Option<String> {
        let (owner, route) = (owner(self.image, group)?, Route::of(self.image.group_configs().get(group))?);
        let right = self.missing_right(&owner, route, sources)?;
        Some(format!("{} has configured the dead letters, and lacks {right}", owner.principal))
    }

    /// Returns the groups whose dead letters no rights cover, with the reasons. Without an owner, a principal that ACLs name
    /// must be able to configure them; super users do not count. `sources` returns `None` to leave a group out.
    pub(crate) fn uncovered<'s>(
        &self,
        sources: impl Fn(&str) -> Option<BTreeSet<&'s str>>,
    ) -> Vec<(&'a str, String)> {
        let Some(authorizer) = self.authorizer else { return Vec::new() };
        let named = || {
            let allowed = self.image.acls().iter().filter(|binding| binding.permission == Permission::Allow);
            let named = allowed.map(|binding| (&*binding.principal, &*binding.host));
            named.chain([(EVERY_PRINCIPAL, WILDCARD)]).collect::<BTreeSet<_>>()
        };
        let candidates = std::cell::LazyCell::new(named);
        let reason = |group: &str, route: Route<'_>| {
            let sources = sources(group)?;
            if owner(self.image, group).is_some() {
                return self.denial(group, sources);
            }
            let is_covered = candidates.iter().any(|&(principal, host)| {
                let who = Who { principal, host };
                authorizer.may(&who, Operation::AlterConfigs, ResourceType::Group, group)
                    && self.missing_right(&who, route, sources.iter().copied()).is_none()
            });
            (!is_covered)
                .then(|| format!("no ACLs allow one principal to send its records to '{}'", route.target))
        };
        let groups = self.image.group_configs().iter();
        groups
            .filter_map(|(group, values)| Some((group.as_str(), reason(group, Route::of(Some(values))?)?)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_acl::{Binding, Pattern, PatternType, Settings};
    use chronik_metadata::Command;

    use super::*;

    const TOPIC: &str = DEAD_LETTER_TOPIC.name;
    const COPY: &str = DEAD_LETTER_COPY.name;

    /// The settings of the group `workers`, which reads `jobs`.
    struct Cluster(MetadataImage);

    impl Cluster {
        fn at_level(level: u32) -> Self {
            let mut image = MetadataImage::new();
            image.apply(Command::RaiseLevel { level }).unwrap();
            Self(image)
        }

        fn allow(&mut self, user: &str, operation: Operation, name: &str) {
            let kind = if name == "workers" { ResourceType::Group } else { ResourceType::Topic };
            let resource = Pattern { kind, name: name.to_owned(), pattern: PatternType::Literal };
            let (principal, host) = (format!("User:{user}"), WILDCARD.to_owned());
            let binding = Binding { resource, principal, host, operation, permission: Permission::Allow };
            self.0.apply(Command::CreateAcls { bindings: vec![binding] }).unwrap();
        }

        fn decide<T>(&self, decide: impl FnOnce(Rules<'_>) -> T) -> T {
            let settings = Settings { super_users: ["User:root".to_owned()].into(), ..Settings::default() };
            let authorizer = Authorizer::new(settings, self.0.acls().iter());
            decide(Rules { image: &self.0, authorizer: Some(&authorizer), creates_topics: true })
        }

        /// Returns the missing right.
        fn set(&mut self, user: &str, name: &str, value: Option<&str>) -> Result<(), String> {
            let by = Identity { principal: format!("User:{user}").into(), host: "10.0.0.1".into() };
            let mut changes = [(name.to_owned(), value.map(str::to_owned))].into();
            self.decide(|rules| rules.authorize(&by, "workers", &["jobs".to_owned()].into(), &mut changes))
                .map_err(|failure| failure.message.unwrap().split_once("lacks ").unwrap().1.to_owned())?;
            self.0.apply(Command::AlterGroupConfig { group: "workers".to_owned(), changes }).unwrap();
            Ok(())
        }

        fn owner(&self) -> Option<&str> {
            owner(&self.0, "workers").map(|who| who.principal)
        }

        fn is_uncovered(&self, source: &str) -> bool {
            self.decide(|rules| !rules.uncovered(|_| Some([source].into())).is_empty())
        }
    }

    #[test]
    fn the_client_needs_every_right_and_becomes_the_owner() {
        let mut c = Cluster::at_level(16);
        assert_eq!(c.set("alice", TOPIC, Some("dlq.a")).unwrap_err(), "Write on topic 'dlq.a'");
        c.allow("alice", Operation::Write, "dlq.a");
        assert_eq!(c.set("alice", TOPIC, Some("dlq.a")).unwrap_err(), "Create on topic 'dlq.a'");
        c.allow("alice", Operation::Create, "dlq.a");
        c.set("alice", TOPIC, Some("dlq.a")).unwrap();
        assert_eq!(c.set("alice", COPY, Some("true")).unwrap_err(), "Read on a topic that the group reads");
        c.allow("alice", Operation::Read, "jobs");
        c.set("alice", COPY, Some("true")).unwrap();
        assert_eq!((c.owner(), c.is_uncovered("jobs")), (Some("User:alice"), false));
        assert!(
            c.decide(|rules| rules.denial("workers", ["payments"])).is_some() && c.is_uncovered("payments")
        );
    }

    #[test]
    fn a_client_without_the_rights_can_only_repeat_or_narrow_the_settings() {
        let mut c = Cluster::at_level(16);
        c.set("bob", COPY, Some("true")).unwrap();
        c.set("root", TOPIC, Some("dlq.a")).unwrap();
        c.set("bob", TOPIC, Some("dlq.a")).unwrap();
        c.set("bob", COPY, None).unwrap();
        assert!(c.set("bob", COPY, Some("true")).is_err() && c.set("bob", TOPIC, Some("dlq.b")).is_err());
        assert_eq!(c.owner(), Some("User:root"));
        c.set("bob", TOPIC, None).unwrap();
        assert!(c.0.group_configs().is_empty());
    }

    #[test]
    fn settings_without_an_owner_work_and_are_reported_until_one_principal_has_all_rights() {
        // Version 2.4 stored the settings like this.
        let mut c = Cluster::at_level(15);
        let changes = [(TOPIC.to_owned(), Some("dlq.a".to_owned()))].into();
        c.0.apply(Command::AlterGroupConfig { group: "workers".to_owned(), changes }).unwrap();
        assert_eq!((c.owner(), c.decide(|rules| rules.denial("workers", ["jobs"]))), (None, None));
        c.allow("alice", Operation::AlterConfigs, "workers");
        c.allow("bob", Operation::All, "dlq.a");
        assert!(c.is_uncovered("jobs"));
        c.allow("alice", Operation::All, "dlq.a");
        assert!(!c.is_uncovered("jobs"));
    }
}
