//! The details of a user: its logins, and the ACLs and quotas that apply to it.

use std::collections::BTreeMap;

use chronik_acl::{PatternType, Permission, WILDCARD};
use chronik_admin_types::v1::{AclEntry, QuotaView, quota_entity_text};
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::layout::{Band, whole};
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::theme::{ACCENT, DIM, WARNING};
use crate::panels::Look;
use crate::state::users::{EVERY_USER, User, UserList};
use crate::texts;
use crate::views::users::label;

/// The most lines of a panel that are prepared. No terminal shows more.
const MAX_LINES: usize = 200;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Login,
    Acls,
    Quotas,
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(user) = look.data.users.users.get(index) else { return Vec::new() };
    let band = |part| {
        let rows = height(&content(look.data.users, user, part), width).saturating_add(1);
        (rows > 1).then(|| whole(part, rows.min(4), rows))
    };
    [Part::Login, Part::Acls, Part::Quotas].into_iter().filter_map(band).collect()
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(user) = look.data.users.users.get(index) else { return };
    let content = content(look.data.users, user, part);
    let (title, note, more) = match part {
        Part::Login => (label(user), "", ""),
        Part::Acls => ("ACLs", "denials first", "more: chronikctl acl list"),
        Part::Quotas => ("quotas", "on each node", "more: chronikctl quota list"),
    };
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let note = if height(&content, area.width) > inner.height { more } else { note };
    rule(buffer, area, &visible(title), &look.state.suggestions.text(note), false);
    paragraphs(buffer, inner, &content);
}

fn content(list: &UserList, user: &User, part: Part) -> Vec<Paragraph> {
    match part {
        Part::Login => login(list, user),
        Part::Acls => acls(list, user),
        Part::Quotas if user.principal == EVERY_USER => Vec::new(),
        Part::Quotas => quotas(list, user),
    }
}

fn plain(text: &str) -> Paragraph {
    Paragraph::new("", DIM, text)
}

fn login(list: &UserList, user: &User) -> Vec<Paragraph> {
    let mut all = vec![plain(&match &user.password {
        _ if user.principal == EVERY_USER => "These ACLs apply to every user.".to_owned(),
        Some(view) => format!("Password for {}", view.mechanisms.join(", ")),
        None if list.listed.passwords => {
            "The cluster stores no password for it, and records no uses.".to_owned()
        }
        None => "Its password is unknown, because the users are not listed.".to_owned(),
    })];
    let Some(usage) = &user.usage else { return all };
    all.push(plain(&format!(
        "Last use: {}",
        texts::last_use(usage.last_use_ms, usage.recorded_since_ms, list.now_ms)
    )));
    if user.password.as_ref().is_some_and(|view| view.old_password_until_ms.is_some()) {
        let last = texts::last_use(usage.last_old_password_use_ms, usage.recorded_since_ms, list.now_ms);
        all.push(Paragraph::new(
            "i",
            ACCENT,
            &format!("The old password is still valid. Its last use: {last}"),
        ));
    }
    all
}

/// Returns one line for each resource, host and permission.
fn acls(list: &UserList, user: &User) -> Vec<Paragraph> {
    if user.is_super_user {
        return vec![plain("It is a super user, so no ACL applies.")];
    }
    let common = if user.principal == EVERY_USER { &[] } else { list.common_acls() };
    let mut lines: BTreeMap<_, Vec<&AclEntry>> = BTreeMap::new();
    for entry in user.acls.iter().chain(common) {
        let order = (entry.permission == Permission::Allow, entry.principal != user.principal);
        let key = (order, entry.resource_type, &entry.name, entry.pattern_type, &entry.host);
        lines.entry(key).or_default().push(entry);
    }
    let line = |entries: Vec<&AclEntry>| {
        let operations: Vec<_> = entries.iter().map(|entry| entry.operation.name().to_lowercase()).collect();
        let AclEntry { principal, host, permission, resource_type, name, pattern_type, .. } = entries[0];
        let text = format!(
            "{} {} on {} {name}{}{}{}",
            permission.name().to_lowercase(),
            operations.join(", "),
            resource_type.name().to_lowercase(),
            if *pattern_type == PatternType::Prefixed { " (prefixed)" } else { "" },
            if host == WILDCARD { String::new() } else { format!(" from {host}") },
            if *principal == user.principal { "" } else { ", for all users" },
        );
        if *permission == Permission::Deny { Paragraph::new("!", WARNING, &text) } else { plain(&text) }
    };
    let mut all: Vec<_> = lines.into_values().take(MAX_LINES).map(line).collect();
    if all.is_empty() && list.listed.acls {
        all.push(plain("No ACL applies to it."));
    }
    all
}

fn quotas(list: &UserList, user: &User) -> Vec<Paragraph> {
    let line = |quota: &QuotaView| {
        let limits =
            quota.limits.iter().map(|(name, limit)| format!("{name} {}", texts::quota_limit(name, *limit)));
        plain(&format!("{}: {}", quota_entity_text(&quota.entity), limits.collect::<Vec<_>>().join(", ")))
    };
    let mut all: Vec<_> = user.quotas.iter().chain(&list.shared_quotas).take(MAX_LINES).map(line).collect();
    match all.len() {
        0 if list.listed.quotas => all.push(plain("No quota applies to it.")),
        0 | 1 => {}
        _ => all.push(Paragraph::new("i", DIM, "For each limit, a client gets the most specific quota.")),
    }
    all
}
