//! Access control lists: the authorizer that applies them, and their changes by Kafka clients and operators.
//!
//! Must never: decide by lists that are older than the metadata that this node knows, except while a new authorizer is being
//! built.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use chronik_acl::{Authorizer, Binding, Filter, FilterIndex, Settings};
use chronik_admin_types::v1::{DELETE_ACLS, Object};
use chronik_config::AclConfig;
use chronik_util::blocking;
use parking_lot::{Mutex, RwLock};

use super::Access;
use crate::base::audit::Audit;
use crate::base::errors::failure;
use chronik_cluster::ProposalError;
use chronik_history::Consequences;
use chronik_kafka::MAX_CHANGES;
use chronik_kafka::backend::{Failure, Identity};
use chronik_metadata::{
    AclEntries, AclVersion, CLUSTER_HISTORY, Command, MetadataError, MetadataImage, Subject, check_acl,
};

/// How long the metadata may take to commit a change, and this node to apply it.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The authorizer for the settings in force and the newest lists.
pub(crate) struct Acls {
    newest: RwLock<BuiltAuthorizer>,
    /// Held while a new authorizer is built.
    making: Mutex<()>,
}

/// An authorizer, and the settings and lists that it was made from.
struct BuiltAuthorizer {
    config: AclConfig,
    from: Arc<AclEntries>,
    version: AclVersion,
    /// `None` if access control lists are disabled.
    authorizer: Option<Arc<Authorizer>>,
}

impl BuiltAuthorizer {
    /// Derives the authorizer from an `earlier` one, if the changes since then are known.
    fn new(config: &AclConfig, image: &MetadataImage, earlier: Option<&Self>) -> Self {
        let (from, version) = (image.acls().clone(), image.acl_version());
        let derived = earlier.filter(|earlier| earlier.config == *config).and_then(|earlier| {
            let mut authorizer = Authorizer::clone(earlier.authorizer.as_ref()?);
            for binding in image.acls_changed_since(&earlier.version)? {
                authorizer.set(&binding, from.contains(&binding));
            }
            Some(authorizer)
        });
        let authorizer = derived.or_else(|| Some(Authorizer::new(settings_of(config)?, from.iter())));
        Self { config: config.clone(), from, version, authorizer: authorizer.map(Arc::new) }
    }

    fn is_of(&self, image: &MetadataImage) -> bool {
        Arc::ptr_eq(&self.from, image.acls())
    }
}

fn settings_of(config: &AclConfig) -> Option<Settings> {
    config.enabled.then(|| Settings {
        super_users: config.super_users.iter().cloned().collect(),
        allow_everyone_if_no_acl_found: config.allow_everyone_if_no_acl_found,
        guarded_topic: Some(CLUSTER_HISTORY.to_owned()),
    })
}

impl Acls {
    /// Builds the authorizer from the lists in `image`, which must be the newest metadata.
    pub(crate) fn new(config: &AclConfig, image: &MetadataImage) -> Self {
        Self { newest: RwLock::new(BuiltAuthorizer::new(config, image, None)), making: Mutex::default() }
    }

    /// Returns the authorizer for `config`. After the lists have changed, the first caller builds a new one; concurrent
    /// callers get the previous one, as if the new metadata had arrived a moment later.
    fn authorizer(
        &self,
        config: &AclConfig,
        image: impl Fn() -> Arc<MetadataImage>,
    ) -> Option<Arc<Authorizer>> {
        if !config.enabled {
            return None;
        }
        let newest = self.newest.read();
        let previous = newest.authorizer.clone().filter(|_| newest.config == *config);
        if previous.is_some() && newest.is_of(&image()) {
            return previous;
        }
        drop(newest);
        match self.making.try_lock() {
            Some(_making) => self.make(config, &image),
            None => previous.or_else(|| self.refresh(config, image)),
        }
    }

    /// Returns the authorizer once it is up to date with the newest lists.
    fn refresh(&self, config: &AclConfig, image: impl Fn() -> Arc<MetadataImage>) -> Option<Arc<Authorizer>> {
        let _making = self.making.lock();
        self.make(config, &image)
    }

    /// Builds a new authorizer if the settings or the lists have changed. The caller must hold `making`, so that older
    /// lists never replace newer ones.
    fn make(&self, config: &AclConfig, image: &impl Fn() -> Arc<MetadataImage>) -> Option<Arc<Authorizer>> {
        let image = image();
        let is_current = |newest: &BuiltAuthorizer| newest.config == *config && newest.is_of(&image);
        if !is_current(&self.newest.read()) {
            let made = BuiltAuthorizer::new(config, &image, Some(&self.newest.read()));
            *self.newest.write() = made;
        }
        self.newest.read().authorizer.clone()
    }
}

impl Access {
    /// The authorizer's settings; `None` if ACLs are disabled.
    pub fn acl_settings(&self) -> Option<Settings> {
        settings_of(&self.context.live_config.get().acl)
    }

    /// Returns the authorizer for the current ACLs and settings; `None` while ACLs are disabled.
    pub fn acl_authorizer(&self) -> Option<Arc<Authorizer>> {
        self.acls.authorizer(&self.context.live_config.get().acl, || self.context.metadata.image())
    }

    /// Like [`Self::acl_authorizer`], but blocks while a new authorizer is being built.
    pub fn newest_acl_authorizer(&self) -> Option<Arc<Authorizer>> {
        self.acls.refresh(&self.context.live_config.get().acl, || self.context.metadata.image())
    }

    /// The entries that the filter selects.
    pub fn selected_acls(&self, filter: &Filter) -> Vec<Binding> {
        let image = self.context.metadata.image();
        image.acls().iter().filter(|binding| filter.matches(binding)).cloned().collect()
    }

    /// Creates the valid entries, and returns once this node applies them. Each binding has a result of its own.
    pub async fn add_acls(
        self: &Arc<Self>,
        bindings: Vec<Binding>,
        consequences: &Consequences,
    ) -> Vec<Result<(), ProposalError>> {
        let mut checked: Vec<Result<(), ProposalError>> =
            bindings.iter().map(|binding| check_acl(binding).map_err(ProposalError::from)).collect();
        let sound: Vec<Binding> = bindings
            .into_iter()
            .zip(&checked)
            .filter_map(|(b, checked)| checked.is_ok().then_some(b))
            .collect();
        if let Err(failure) = self.create_sound(sound, consequences).await {
            for result in checked.iter_mut().filter(|result| result.is_ok()) {
                *result = Err(failure.clone());
            }
        }
        checked
    }

    async fn create_sound(
        self: &Arc<Self>,
        bindings: Vec<Binding>,
        consequences: &Consequences,
    ) -> Result<(), ProposalError> {
        if bindings.is_empty() {
            return Ok(());
        }
        if bindings.len() > MAX_CHANGES {
            return Err(too_many().into());
        }
        let known = |image: &MetadataImage| bindings.iter().all(|binding| image.acls().contains(binding));
        self.change_acls(Command::CreateAcls { bindings: bindings.clone() }, known, consequences).await
    }

    /// Deletes the entries that each filter selects, for a Kafka client, and returns them by filter.
    pub async fn remove_acls(
        self: &Arc<Self>,
        by: &Identity,
        filters: Vec<Filter>,
    ) -> Result<Vec<Vec<Binding>>, Failure> {
        let selected = self.removable_acls(filters).await.map_err(failure)?;
        // An entry that two filters select is deleted once.
        let bindings: BTreeSet<&Binding> = selected.iter().flatten().collect();
        let note = |binding: Binding| {
            (
                self.audit.note(by, DELETE_ACLS.action(), Object::Other(binding.to_string()), false),
                Subject::Acl { binding },
            )
        };
        let bindings: Vec<Binding> = bindings.into_iter().cloned().collect();
        let notes = bindings.iter().cloned().map(note).collect();
        let delete = |consequences| async move { self.delete_known(bindings, &consequences).await };
        let (notes, deleted) = Audit::track(notes, delete).await;
        let deleted = deleted.map_err(failure);
        self.audit.end_all(notes, &deleted);
        deleted.map(|()| selected)
    }

    /// Deletes these entries, and returns once this node does not apply them any more.
    pub async fn delete_known(
        self: &Arc<Self>,
        bindings: Vec<Binding>,
        consequences: &Consequences,
    ) -> Result<(), ProposalError> {
        if bindings.is_empty() {
            return Ok(());
        }
        let gone = |image: &MetadataImage| !bindings.iter().any(|binding| image.acls().contains(binding));
        self.change_acls(Command::DeleteAcls { bindings: bindings.clone() }, gone, consequences).await
    }

    /// Returns the entries that each filter selects. Catches up with the metadata first: entries that this node does not know yet
    /// would not be deleted.
    pub async fn removable_acls(&self, filters: Vec<Filter>) -> Result<Vec<Vec<Binding>>, ProposalError> {
        self.context.metadata.catch_up(TIMEOUT).await?;
        let image = self.context.metadata.image();
        let selected = blocking::compute(move || select(&image, &filters)).await;
        // `None`: the node is stopping, and computes nothing any more.
        Ok(selected.ok_or(ProposalError::TimedOut(TIMEOUT))?.0?)
    }

    /// Proposes a change of the lists, and waits until this node applies it.
    async fn change_acls(
        self: &Arc<Self>,
        command: Command,
        is_known: impl Fn(&MetadataImage) -> bool,
        consequences: &Consequences,
    ) -> Result<(), ProposalError> {
        self.context.propose_tracked(command, TIMEOUT, consequences).await?;
        self.context.wait_until_applied(TIMEOUT, is_known).await;
        let access = self.clone();
        blocking::compute(move || access.newest_acl_authorizer()).await;
        Ok(())
    }
}

fn select(image: &MetadataImage, filters: &[Filter]) -> Result<Vec<Vec<Binding>>, MetadataError> {
    if filters.len() > MAX_CHANGES {
        return Err(too_many());
    }
    let index = FilterIndex::new(image.acls().iter(), filters.len());
    let mut remaining = MAX_CHANGES;
    let mut selected = Vec::with_capacity(filters.len());
    for filter in filters {
        // Taking one more than the limit shows whether there are too many.
        let matches: Vec<Binding> = index.select(filter).take(remaining + 1).cloned().collect();
        remaining = remaining.checked_sub(matches.len()).ok_or_else(too_many)?;
        selected.push(matches);
    }
    Ok(selected)
}

/// Checks a new entry from the admin API, which accepts none that could never match a client. Kafka's port accepts
/// such entries, as Kafka does.
pub fn check_new(binding: &Binding) -> Result<(), MetadataError> {
    let Binding { principal, host, .. } = binding;
    check_acl(binding)?;
    let reason = if host.is_empty() {
        "the host is empty, so the entry would match no client: specify an address, or * for all".to_owned()
    } else if host != "*" && host.parse::<IpAddr>().is_err() {
        format!("the host {host:?} would match no client: specify an IP address, or * for all")
    } else if !principal.starts_with("User:") {
        format!("the principal {principal:?} would match no client: every client is User:NAME")
    } else {
        return Ok(());
    };
    Err(MetadataError::InvalidRequest { reason })
}

fn too_many() -> MetadataError {
    let reason =
        format!("one request can change at most {MAX_CHANGES} access control entries: split the request");
    MetadataError::LimitReached { reason }
}

#[cfg(test)]
mod tests {
    use chronik_acl::{Operation, Pattern, PatternType, Permission, ResourceType, Who};
    use chronik_metadata::LEVELS;

    use super::*;

    fn binding(topic: &str) -> Binding {
        let resource =
            Pattern { kind: ResourceType::Topic, name: topic.to_owned(), pattern: PatternType::Literal };
        let (principal, host) = ("User:alice".to_owned(), "*".to_owned());
        Binding { resource, principal, host, operation: Operation::Read, permission: Permission::Allow }
    }

    /// Metadata in which alice may read these topics.
    fn metadata(topics: impl IntoIterator<Item = String>) -> Arc<MetadataImage> {
        let mut image = MetadataImage::new();
        image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
        let bindings = topics.into_iter().map(|topic| binding(&topic)).collect();
        image.apply(Command::CreateAcls { bindings }).unwrap();
        Arc::new(image)
    }

    fn may_read(authorizer: &Authorizer, topic: &str) -> bool {
        let alice = Who { principal: "User:alice", host: "10.0.0.1" };
        authorizer.may(&alice, Operation::Read, ResourceType::Topic, topic)
    }

    #[test]
    fn the_authorizer_follows_the_settings_in_force() {
        let (image, off) = (metadata([]), AclConfig::default());
        let acls = Acls::new(&off, &image);
        let on = AclConfig { enabled: true, ..AclConfig::default() };
        let with_alice = AclConfig { super_users: vec!["User:alice".to_owned()], ..on.clone() };
        for (config, expected) in [(&off, None), (&on, Some(false)), (&with_alice, Some(true)), (&off, None)]
        {
            assert_eq!(acls.authorizer(config, || image.clone()).map(|it| may_read(&it, "a")), expected);
        }
    }

    #[test]
    fn another_authorizer_is_made_only_once_the_lists_have_changed() {
        let config = AclConfig { enabled: true, ..AclConfig::default() };
        let before = metadata(["a".to_owned()]);
        let acls = Acls::new(&config, &before);
        let first = acls.authorizer(&config, || before.clone()).unwrap();
        assert!(may_read(&first, "a") && !may_read(&first, "b"));

        let mut unchanged = (*before).clone();
        unchanged.apply(Command::AllocateProducerIds { count: 1 }).unwrap();
        let unchanged = Arc::new(unchanged);
        assert!(Arc::ptr_eq(&first, &acls.authorizer(&config, || unchanged.clone()).unwrap()));

        let after = metadata(["b".to_owned()]);
        let second = acls.authorizer(&config, || after.clone()).unwrap();
        assert!(!may_read(&second, "a") && may_read(&second, "b"));
    }

    #[test]
    fn a_change_of_the_lists_reads_only_the_changed_entries() {
        let config = AclConfig { enabled: true, ..AclConfig::default() };
        let before = metadata(["kept", "deleted", "marker"].map(str::to_owned));
        let acls = Acls::new(&config, &before);
        // Reading all entries would bring this one back.
        Arc::make_mut(acls.newest.write().authorizer.as_mut().unwrap()).set(&binding("marker"), false);
        let mut after = (*before).clone();
        after.apply(Command::CreateAcls { bindings: vec![binding("created"), binding("brief")] }).unwrap();
        after.apply(Command::DeleteAcls { bindings: vec![binding("deleted"), binding("brief")] }).unwrap();
        let after = Arc::new(after);
        let authorizer = acls.authorizer(&config, || after.clone()).unwrap();
        let topics = ["kept", "created", "deleted", "brief", "marker"];
        assert_eq!(topics.map(|topic| may_read(&authorizer, topic)), [true, true, false, false, false]);
    }

    #[test]
    fn only_a_refresh_waits_for_the_new_authorizer() {
        let config = AclConfig { enabled: true, ..AclConfig::default() };
        let (before, after) = (metadata([]), metadata(["a".to_owned()]));
        let acls = Acls::new(&config, &before);
        let making = acls.making.lock();
        assert!(!may_read(&acls.authorizer(&config, || after.clone()).unwrap(), "a"));
        drop(making);
        assert!(may_read(&acls.refresh(&config, || after.clone()).unwrap(), "a"));
    }

    #[test]
    fn each_filter_has_its_own_result_and_too_many_matches_are_rejected() {
        let names = |count: usize| (0..count).map(|n| format!("t{n}"));
        let one = Filter { name: Some("t1".to_owned()), ..Filter::default() };
        let none = Filter { name: Some("x".to_owned()), ..Filter::default() };
        let few = metadata(names(3));
        let selected = select(&few, &[one.clone(), none, Filter::default(), one.clone()]).unwrap();
        assert_eq!(selected.iter().map(Vec::len).collect::<Vec<_>>(), [1, 0, 3, 1]);

        let most = metadata(names(MAX_CHANGES));
        assert_eq!(select(&most, &[Filter::default()]).unwrap()[0].len(), MAX_CHANGES);
        let error = select(&most, &[Filter::default(), one.clone()]).unwrap_err();
        assert_eq!(error.code().as_str(), "limit_reached");
        assert_eq!(select(&few, &vec![one; MAX_CHANGES + 1]).unwrap_err().code().as_str(), "limit_reached");
    }
}
