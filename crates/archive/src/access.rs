//! Computes the changes that make users, ACLs and quotas match those of an archived cluster.
//!
//! Must never: do anything but compare.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::{Command, HidingKey, MetadataImage};
use chronik_quota::{Entity, Limits, QuotaChange};
use chronik_sasl::{Credentials, UserChange};

use crate::settings::Settings;

/// Whether what exists here gives way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// Only what is missing is added. Users and quotas that exist stay as they are.
    Add,
    /// Everything becomes as it is there.
    Mirror,
}

/// The commands that make users, access control lists and quotas as they are in `theirs`.
pub fn changes(own: &MetadataImage, theirs: &Settings, way: Way) -> Vec<Command> {
    let (users, quotas) = (user_changes(own, theirs, way), quota_changes(own, theirs, way));
    let missing = theirs.acls.iter().filter(|binding| !own.acls().contains(binding)).cloned().collect();
    let wanted: BTreeSet<_> = theirs.acls.iter().collect();
    let surplus = own.acls().iter().filter(|binding| way == Way::Mirror && !wanted.contains(binding));
    let surplus = surplus.cloned().collect();
    let commands = [
        (!users.is_empty())
            .then(|| Command::AlterUsers { changes: users, hiding_key: HidingKey::new(rand::random()) }),
        Some(Command::CreateAcls { bindings: missing }),
        Some(Command::DeleteAcls { bindings: surplus }),
        (!quotas.is_empty()).then_some(Command::AlterQuotas { changes: quotas }),
    ];
    let does_something = |command: &Command| match command {
        Command::CreateAcls { bindings } | Command::DeleteAcls { bindings } => !bindings.is_empty(),
        _ => true,
    };
    commands.into_iter().flatten().filter(does_something).collect()
}

fn user_changes(own: &MetadataImage, theirs: &Settings, way: Way) -> Vec<UserChange> {
    let nothing = Credentials::new();
    let mut changes = Vec::new();
    for (user, credentials) in &theirs.users {
        let known = own.users().get(user).unwrap_or(&nothing);
        if way == Way::Mirror || known.is_empty() {
            let new = credentials
                .iter()
                .filter(|(mechanism, credential)| known.get(*mechanism) != Some(*credential));
            // A credential that keeps a previous password is taken only where it replaces that one.
            let steps = new.flat_map(|(mechanism, credential)| {
                let before = credential.before().filter(|_| !credential.may_replace(known.get(mechanism)));
                before.into_iter().chain([credential.clone()])
            });
            changes.extend(steps.map(|credential| UserChange::Set { user: user.clone(), credential }));
        }
    }
    if way == Way::Mirror {
        for (user, known) in own.users() {
            let stays = theirs.users.get(user).unwrap_or(&nothing);
            let gone = known.keys().filter(|mechanism| !stays.contains_key(*mechanism));
            changes.extend(
                gone.map(|mechanism| UserChange::Remove { user: user.clone(), mechanism: *mechanism }),
            );
        }
    }
    changes
}

fn quota_changes(own: &MetadataImage, theirs: &Settings, way: Way) -> Vec<QuotaChange> {
    let nothing = Limits::new();
    let here: BTreeMap<&Entity, &Limits> = own.quotas().iter().collect();
    let there: BTreeMap<&Entity, &Limits> = theirs.quotas.iter().collect();
    let mut changes = Vec::new();
    for (entity, wanted) in theirs.quotas.iter() {
        let known = here.get(entity).copied().unwrap_or(&nothing);
        if way == Way::Mirror || known.is_empty() {
            let new = wanted.iter().filter(|(key, limit)| known.get(*key) != Some(*limit));
            changes.extend(new.map(|(key, limit)| QuotaChange {
                entity: entity.clone(),
                key: *key,
                limit: Some(*limit),
            }));
        }
    }
    if way == Way::Mirror {
        for (entity, known) in own.quotas().iter() {
            let stays = there.get(entity).copied().unwrap_or(&nothing);
            let gone = known.keys().filter(|key| !stays.contains_key(*key));
            changes.extend(gone.map(|key| QuotaChange { entity: entity.clone(), key: *key, limit: None }));
        }
    }
    changes
}
