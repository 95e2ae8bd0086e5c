//! The users of the Kafka port, with their ACLs, quotas and last use.

use std::borrow::Cow;

use chronik_acl::Permission;
use chronik_util::CommandLine;
use chronik_util::units::grouped;
use ratatui::text::Line;

use super::{Column, Order, Rows, column, ink, known, names, styled, wide};
use crate::draw::theme::DIM;
use crate::state::Data;
use crate::state::users::{EVERY_USER, User, UserList};
use crate::texts;

pub(super) struct Users;

const COLUMNS: [Column; 5] = [
    names("user", 16, 0),
    column("ACLs", 17, 1),
    column("last use", 14, 2),
    wide("quotas", 22, 3),
    column("password", 10, 4),
];

/// Returns the name of a user, or a description of the principal that stands for all.
pub(crate) fn label(user: &User) -> &str {
    if user.principal == EVERY_USER { "* (all users)" } else { user.name() }
}

fn user(data: Data<'_>, index: usize) -> &User {
    &data.users.users[index]
}

fn acls(list: &UserList, user: &User) -> Option<String> {
    if user.is_super_user {
        return Some("super user".into());
    }
    let denials = user.acls.iter().filter(|entry| entry.permission == Permission::Deny).count();
    let counts = [(user.acls.len() - denials, "allow"), (denials, "deny")];
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    let counts: Vec<_> = counts.map(|(count, kind)| format!("{} {kind}", grouped(*count as u64))).collect();
    match (counts.is_empty(), list.listed.acls) {
        (true, true) => Some("none".into()),
        (true, false) => None,
        (false, is_complete) => Some(counts.join(", ") + if is_complete { "" } else { " or more" }),
    }
}

/// Describes the quota that names only the user, and counts those for its client ids.
fn quotas(list: &UserList, user: &User) -> Option<String> {
    let (own, of_clients): (Vec<_>, Vec<_>) = user.quotas.iter().partition(|quota| quota.entity.len() == 1);
    let limit = |(name, limit): (&String, &f64)| {
        let subject = match name.as_str() {
            "producer_byte_rate" => "in",
            "consumer_byte_rate" => "out",
            "request_percentage" => "requests",
            "controller_mutation_rate" => "mutations",
            other => other,
        };
        format!("{subject} {}", texts::quota_limit(name, *limit))
    };
    let mut parts: Vec<_> = own.iter().flat_map(|quota| &quota.limits).map(limit).collect();
    parts.extend((!of_clients.is_empty()).then(|| format!("{} by client id", of_clients.len())));
    let has_default = list.shared_quotas.iter().any(|quota| quota.entity.contains_key("user"));
    list.listed.quotas.then(|| match () {
        () if !parts.is_empty() => parts.join(", "),
        () if has_default => "default".into(),
        () => "none".into(),
    })
}

fn password(list: &UserList, user: &User) -> Option<&'static str> {
    list.listed.passwords.then_some(match &user.password {
        Some(view) if view.old_password_until_ms.is_some() => "old + new",
        Some(_) => "yes",
        None => "none",
    })
}

/// Renders a text, or `?` if it could not be listed.
fn listed(text: Option<impl AsRef<str>>) -> Line<'static> {
    text.map_or_else(|| styled("?", DIM), ink)
}

impl Rows for Users {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.users.users.len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        label(user(data, index)).into()
    }

    /// No user has a fault, so they stay in the order of their names.
    fn badness(&self, _: Data<'_>, _: usize) -> f64 {
        0.0
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let (list, user) = (data.users, user(data, index));
        match column {
            1 => Order::Number(if user.is_super_user { f64::INFINITY } else { user.acls.len() as f64 }),
            2 => Order::known(user.usage.as_ref().and_then(|usage| usage.last_use_ms).map(|ms| ms as f64)),
            3 => Order::Text(quotas(list, user).unwrap_or_default()),
            4 => Order::Text(password(list, user).unwrap_or_default().to_owned()),
            _ => Order::Text(user.name().to_owned()),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let (list, user) = (data.users, user(data, index));
        match column {
            0 => ink(label(user)),
            1 => listed(acls(list, user)),
            _ if user.principal == EVERY_USER => known::<u8>(None),
            2 => listed(
                user.usage
                    .as_ref()
                    .map(|it| texts::last_use(it.last_use_ms, it.recorded_since_ms, list.now_ms)),
            ),
            3 => listed(quotas(list, user)),
            _ => listed(password(list, user)),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        let user = data.users.users.get(index)?;
        let command = match (&user.password, data.users.listed.acls || !user.acls.is_empty()) {
            (Some(_), _) => CommandLine::new("chronikctl user describe").operand(user.name()),
            (None, true) => CommandLine::new("chronikctl acl list").option("--principal", &user.principal),
            (None, false) => CommandLine::new("chronikctl quota list").option("--match", user.name()),
        };
        Some(command.to_string())
    }
}
