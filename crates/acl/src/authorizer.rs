//! Decides whether a client may do an operation on a resource.
//!
//! The rules are those of `org.apache.kafka.metadata.authorizer.StandardAuthorizer`:
//!
//! - Super users may do everything.
//! - A binding applies if its pattern covers the resource, its principal is that of the client or [`EVERY_PRINCIPAL`],
//!   its host is that of the client or [`WILDCARD`], and its operation is the same or [`Operation::All`].
//! - A client that may read, write, delete or alter a resource may also describe it, and a client that may alter
//!   configurations may also describe them.
//! - One binding that denies wins over all that allow. An operation that no binding allows is denied.
//!
//! A check allocates nothing and takes a few look-ups, however many bindings there are: for the principal and for
//! [`EVERY_PRINCIPAL`], one look-up of the whole name and one for each length of their prefixes.
//!
//! Clones of an [`Authorizer`] share their unchanged rules, so a change of one binding copies almost nothing.

use std::collections::{BTreeMap, HashSet};

use crate::{
    binding::{Binding, EVERY_PRINCIPAL, WILDCARD},
    codes::{Operation, Permission, ResourceType},
    patterns::{ByName, Names, Patterns, update},
    rules::Rules,
};

mod explanation;
#[cfg(test)]
mod tests;

pub use explanation::{Explanation, Reason, explain};

/// The configuration of an authorizer, apart from the bindings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// Principals that may do everything, such as `User:admin`. Kafka's `super.users`.
    pub super_users: HashSet<String>,
    /// Whether every client may do everything with a resource that no binding covers, be it for another
    /// principal, host or operation. Kafka's `allow.everyone.if.no.acl.found`.
    pub allow_everyone_if_no_acl_found: bool,
    /// A topic to which only bindings with its literal name give access. A client that may read all topics may
    /// thereby still not read the history of changes. Kafka has no such setting.
    pub guarded_topic: Option<String>,
}

/// A client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Who<'a> {
    /// Its type and name, such as `User:alice`.
    pub principal: &'a str,
    /// The address from which it connects, as [`host_text`](crate::host_text) writes it.
    pub host: &'a str,
}

/// Decides whether clients may do operations.
///
/// With [`Settings::allow_everyone_if_no_acl_found`] and without bindings, every client may do everything.
/// This is how Kafka behaves without an authorizer.
#[derive(Debug, Clone, Default)]
pub struct Authorizer {
    settings: Settings,
    resources: BTreeMap<ResourceType, Resources>,
}

/// The bindings for resources of one type.
#[derive(Debug, Clone, Default)]
struct Resources {
    /// By principal.
    rules: ByName<Patterns<Hosts>>,
    /// The number of bindings of each pattern. Only filled with [`Settings::allow_everyone_if_no_acl_found`], which needs
    /// to know whether any binding covers a resource.
    named: Patterns<usize>,
}

/// The rules for one principal and one pattern.
#[derive(Debug, Clone, Default)]
struct Hosts {
    /// For all hosts.
    all: Rules,
    /// Additional rules for single hosts.
    single: BTreeMap<String, Rules>,
}

impl Authorizer {
    /// Makes an authorizer from all bindings. The time that this takes grows with their number.
    pub fn new<'a>(settings: Settings, bindings: impl IntoIterator<Item = &'a Binding>) -> Self {
        let mut authorizer = Self { settings, resources: BTreeMap::new() };
        for binding in bindings {
            authorizer.set(binding, true);
        }
        authorizer
    }

    /// Adds a binding, or removes it. A repetition has no effect.
    pub fn set(&mut self, binding: &Binding, is_present: bool) {
        let (names, mut has_changed) = (Names::of(&binding.resource), false);
        let Resources { rules, named } = self.resources.entry(binding.resource.kind).or_default();
        update(rules, &binding.principal, |patterns| {
            patterns.update(names, |hosts| {
                has_changed = hosts.set(binding, is_present);
                !hosts.is_empty()
            });
            !patterns.is_empty()
        });
        if has_changed && self.settings.allow_everyone_if_no_acl_found {
            named.update(names, |count| {
                *count = if is_present { *count + 1 } else { *count - 1 };
                *count > 0
            });
        }
    }

    /// Keeps only the rights that exist both with and without a binding.
    pub fn withdraw(&mut self, binding: &Binding) {
        self.set(binding, binding.permission == Permission::Deny);
        // With `allow_everyone_if_no_acl_found`, the resource must not become open. No client has this principal.
        self.set(&Binding { principal: String::new(), ..binding.clone() }, true);
    }

    /// Whether `who` may do `operation` with the resource `name`.
    pub fn may(&self, who: &Who<'_>, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        self.rules(who, resource_type, Names::One(name)).permit(operation)
    }

    /// Whether a binding denies the operation, so that no further binding could allow it.
    pub fn denies(
        &self,
        who: &Who<'_>,
        operation: Operation,
        resource_type: ResourceType,
        name: &str,
    ) -> bool {
        let rules = self.rules(who, resource_type, Names::One(name));
        !rules.and(Rules::of(Operation::All, Permission::Allow)).permit(operation)
    }

    /// Returns a host that a binding names, and from which the principal of `who` may do `operation`.
    pub fn allowed_host<'a>(
        &'a self,
        who: &Who<'a>,
        operation: Operation,
        resource_type: ResourceType,
        name: &'a str,
    ) -> Option<&'a str> {
        let covering = self.covering(who, resource_type, Names::One(name));
        let mut hosts = covering.flat_map(|hosts| hosts.single.keys()).map(String::as_str);
        hosts.find(|host| self.may(&Who { principal: who.principal, host }, operation, resource_type, name))
    }

    /// Whether there can be a resource of the type with which `who` may do `operation`: Kafka's
    /// `authorizeByResourceType`. It lets those write idempotently who may write to any topic (KIP-679).
    ///
    /// The names are those that resources could have, not those of existing resources. So what is allowed for
    /// a prefix is not undone by denying some of the names that begin with it, only by denying the prefix or
    /// a shorter one.
    ///
    /// This costs more than [`may`](Self::may): it goes over the patterns that name the principal or
    /// [`EVERY_PRINCIPAL`], until one is allowed.
    pub fn may_on_any(&self, who: &Who<'_>, operation: Operation, resource_type: ResourceType) -> bool {
        self.rules(who, resource_type, Names::Beginning("")).permit(operation)
            || self.patterns(who, resource_type).flat_map(Patterns::iter).any(|(names, hosts)| {
                // Changes no result, but saves the look-ups for patterns that allow other operations.
                hosts.rules(who.host).allow(operation)
                    && self.rules(who, resource_type, names).permit(operation)
            })
    }

    /// Returns the [operations on](operations_on) a resource of this type that `who` may do with the resource `name`,
    /// in the form of Kafka's responses.
    pub fn authorized_operations(&self, who: &Who<'_>, resource_type: ResourceType, name: &str) -> i32 {
        let rules = self.rules(who, resource_type, Names::One(name));
        operation_bits(operations_on(resource_type).iter().filter(|operation| rules.permit(**operation)))
    }

    /// Returns the rules for `who` that apply to all of these names.
    fn rules(&self, who: &Who<'_>, resource_type: ResourceType, names: Names<'_>) -> Rules {
        let is_super_user = self.settings.super_users.contains(who.principal);
        let together = |rules: Rules, hosts: &Hosts| rules.and(hosts.rules(who.host));
        if let Some(name) = self.guarded(resource_type, names).filter(|_| !is_super_user) {
            let own = self.patterns(who, resource_type).filter_map(|patterns| patterns.literal(name));
            let all = self.covering(who, resource_type, names).fold(Rules::default(), together);
            return own.fold(all.denials(), together);
        }
        if is_super_user || self.is_open(resource_type, names) {
            return Rules::of(Operation::All, Permission::Allow);
        }
        self.covering(who, resource_type, names).fold(Rules::default(), together)
    }

    /// Whether this is the [guarded topic](Settings::guarded_topic).
    pub fn is_guarded(&self, topic: &str) -> bool {
        self.guarded(ResourceType::Topic, Names::One(topic)).is_some()
    }

    /// Returns the name if it is that of the guarded topic.
    fn guarded<'a>(&self, resource_type: ResourceType, names: Names<'a>) -> Option<&'a str> {
        match names {
            Names::One(name) if resource_type == ResourceType::Topic => {
                (self.settings.guarded_topic.as_deref() == Some(name)).then_some(name)
            }
            _ => None,
        }
    }

    /// Whether every client may do everything because no binding covers these names.
    fn is_open(&self, resource_type: ResourceType, names: Names<'_>) -> bool {
        let is_named = |resources: &Resources| resources.named.covering(names).next().is_some();
        self.settings.allow_everyone_if_no_acl_found
            && !self.resources.get(&resource_type).is_some_and(is_named)
    }

    fn covering<'a>(
        &'a self,
        who: &Who<'a>,
        resource_type: ResourceType,
        names: Names<'a>,
    ) -> impl Iterator<Item = &'a Hosts> {
        self.patterns(who, resource_type).flat_map(move |patterns| patterns.covering(names))
    }

    /// The patterns of all bindings for `who`, whatever their host.
    fn patterns<'a>(
        &'a self,
        who: &Who<'a>,
        resource_type: ResourceType,
    ) -> impl Iterator<Item = &'a Patterns<Hosts>> {
        let resources = self.resources.get(&resource_type);
        [who.principal, EVERY_PRINCIPAL]
            .into_iter()
            .filter_map(move |principal| resources?.rules.get(principal))
    }
}

impl Hosts {
    /// Returns whether the rules have changed.
    fn set(&mut self, binding: &Binding, is_present: bool) -> bool {
        let rules = if binding.host == WILDCARD {
            &mut self.all
        } else {
            self.single.entry(binding.host.clone()).or_default()
        };
        let (before, own) = (*rules, Rules::of(binding.operation, binding.permission));
        let after = if is_present { before.and(own) } else { before.without(own) };
        *rules = after;
        if after == Rules::default() {
            self.single.remove(&binding.host);
        }
        after != before
    }

    fn is_empty(&self) -> bool {
        self.all == Rules::default() && self.single.is_empty()
    }

    fn rules(&self, host: &str) -> Rules {
        self.single.get(host).map_or(self.all, |single| single.and(self.all))
    }
}

/// Returns operations in the form of Kafka's responses: a bit for each, at its number.
pub fn operation_bits<'a>(operations: impl IntoIterator<Item = &'a Operation>) -> i32 {
    operations.into_iter().fold(0, |bits, operation| bits | 1 << operation.code())
}

/// The operations that Kafka reports for resources of a type (`AclEntry.supportedOperations`).
pub const fn operations_on(resource_type: ResourceType) -> &'static [Operation] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
        DescribeTokens, IdempotentWrite, Read, Write,
    };
    match resource_type {
        ResourceType::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => {
            &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite]
        }
        ResourceType::TransactionalId => &[Write, Describe],
        ResourceType::DelegationToken => &[Describe],
        ResourceType::User => &[CreateTokens, DescribeTokens],
    }
}
