//! Names the rule by which an [`Authorizer`] allows or denies an operation.
//!
//! Must never: have rules of its own. The decision, and the effect of each binding, come from an [`Authorizer`].

use std::collections::BTreeSet;

use super::{Authorizer, Settings, Who};
use crate::binding::{Binding, EVERY_PRINCIPAL, WILDCARD};
use crate::codes::{Operation, ResourceType};
use crate::patterns::Names;

/// Why an operation is allowed or denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// Allowed: the principal is a super user.
    SuperUser,
    /// Allowed by [`Settings::allow_everyone_if_no_acl_found`].
    NoAclFound,
    /// A binding allows it, and none denies it.
    Allow,
    /// A binding denies it.
    Deny,
    /// Denied: no binding allows it.
    NoAllow,
    /// Denied: no binding with the literal name of the [guarded topic](Settings::guarded_topic) allows it.
    Guarded,
}

/// A decision with its causes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explanation<'a> {
    /// The result of [`Authorizer::may`].
    pub is_allowed: bool,
    /// The rule that decides.
    pub reason: Reason,
    /// The bindings that allow the operation, even if another rule decides.
    pub allowing: Vec<&'a Binding>,
    /// The bindings that deny the operation, even if another rule decides.
    pub denying: Vec<&'a Binding>,
    /// The hosts that bindings name, and for which the decision is the opposite.
    pub other_hosts: Vec<&'a str>,
}

/// Decides as an authorizer with these settings and bindings does, in one pass over the bindings. With [`WILDCARD`] as
/// its host, `who` is a client at an address that no binding names.
pub fn explain<'a>(
    settings: &Settings,
    bindings: impl IntoIterator<Item = &'a Binding>,
    who: &Who<'_>,
    operation: Operation,
    resource_type: ResourceType,
    name: &str,
) -> Explanation<'a> {
    let covers = |binding: &&Binding| binding.resource.kind == resource_type && binding.resource.covers(name);
    let mut covering: Vec<_> = bindings.into_iter().filter(covers).collect();
    let authorizer = Authorizer::new(settings.clone(), covering.iter().copied());
    let may_from = |host| authorizer.may(&Who { host, ..*who }, operation, resource_type, name);
    let is_allowed = may_from(who.host);

    covering.retain(|binding| [who.principal, EVERY_PRINCIPAL].contains(&binding.principal.as_str()));
    let (mut allowing, mut denying) = (Vec::new(), Vec::new());
    for binding in covering.iter().copied() {
        let strict = Settings { guarded_topic: settings.guarded_topic.clone(), ..Settings::default() };
        let alone = Authorizer::new(strict, [binding]);
        if alone.may(who, operation, resource_type, name) {
            allowing.push(binding);
        } else if alone.denies(who, operation, resource_type, name) {
            denying.push(binding);
        }
    }
    let hosts: BTreeSet<_> = covering.iter().copied().map(|binding| binding.host.as_str()).collect();
    let is_other = |host: &&'a str| *host != WILDCARD && may_from(host) != is_allowed;

    let is_guarded = authorizer.guarded(resource_type, Names::One(name)).is_some();
    let reason = match is_allowed {
        true if settings.super_users.contains(who.principal) => Reason::SuperUser,
        true if allowing.is_empty() => Reason::NoAclFound,
        true => Reason::Allow,
        false if !denying.is_empty() => Reason::Deny,
        false if is_guarded => Reason::Guarded,
        false => Reason::NoAllow,
    };
    let other_hosts = hosts.into_iter().filter(is_other).collect();
    Explanation { is_allowed, reason, allowing, denying, other_hosts }
}
