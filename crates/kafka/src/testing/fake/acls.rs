//! Access control lists. They are not applied until a test says so.

use std::{collections::BTreeSet, sync::Arc};

use chronik_acl::{
    Authorizer, Binding, CLUSTER_NAME, EVERY_PRINCIPAL, Filter, Pattern, PatternType, Permission, Settings,
    WILDCARD,
};

#[derive(Default)]
pub(crate) struct Acls {
    are_applied: bool,
    pub(crate) bindings: BTreeSet<Binding>,
}

impl Acls {
    /// Lets every client do this, and nothing else: `"READ TOPIC topic, DESCRIBE CLUSTER"`.
    pub(crate) fn allow(&mut self, permissions: &str) {
        let permissions = permissions.split(", ").filter(|text| !text.is_empty());
        *self = Self { are_applied: true, bindings: permissions.map(allowed).collect() };
    }

    /// Changes the principal and host of all entries.
    pub(crate) fn speak_only_of(&mut self, principal: &str, host: &str) {
        let (principal, host) = (principal.to_owned(), host.to_owned());
        let bindings = std::mem::take(&mut self.bindings).into_iter();
        self.bindings =
            bindings.map(|b| Binding { principal: principal.clone(), host: host.clone(), ..b }).collect();
    }

    pub(super) fn authorizer(&self) -> Option<Arc<Authorizer>> {
        let settings = Settings { guarded_topic: Some("__history".to_owned()), ..Settings::default() };
        self.are_applied.then(|| Arc::new(Authorizer::new(settings, &self.bindings)))
    }

    pub(super) fn selected(&self, filter: &Filter) -> Vec<Binding> {
        self.bindings.iter().filter(|binding| filter.matches(binding)).cloned().collect()
    }

    pub(super) fn delete(&mut self, filters: &[Filter]) -> Vec<Vec<Binding>> {
        let selected: Vec<_> = filters.iter().map(|filter| self.selected(filter)).collect();
        self.bindings.retain(|binding| !selected.iter().flatten().any(|deleted| deleted == binding));
        selected
    }
}

/// What lets every client do something.
fn allowed(permission: &str) -> Binding {
    let (operation, kind, name) = match permission.split(' ').collect::<Vec<_>>()[..] {
        [operation, kind, name] => (operation, kind, name),
        [operation, kind] => (operation, kind, CLUSTER_NAME),
        _ => panic!("not an operation, a resource type and a name: {permission:?}"),
    };
    Binding {
        resource: Pattern {
            kind: kind.parse().unwrap(),
            name: name.to_owned(),
            pattern: PatternType::Literal,
        },
        principal: EVERY_PRINCIPAL.to_owned(),
        host: WILDCARD.to_owned(),
        operation: operation.parse().unwrap(),
        permission: Permission::Allow,
    }
}
