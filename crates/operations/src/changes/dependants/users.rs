//! The clients and groups that log in with a password which a change ends.

use std::collections::BTreeSet;

use chronik_acl::ResourceType;
use chronik_admin_types::v1::{Dependant, DependantKind, SecretClient, UsageList};
use chronik_history::usage::UsageKind;
use chronik_util::units::{duration, seconds_between};
use futures::{StreamExt, stream};

use super::clients::group_principals;
use super::{Dependants, Snapshot, nodes_text};

/// The most users whose last uses are requested at the same time.
const CONCURRENT_REPORTS: usize = 8;

/// A change of one user.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum UserChange {
    Deletion,
    /// A new password. With `keeps_current`, it ends only the password before the current one.
    Password {
        keeps_current: bool,
    },
}

impl Dependants {
    /// Returns the dependants, and the reasons why some may be missing.
    pub(super) async fn of_users(
        &self,
        snapshot: &Snapshot,
        users: Vec<(String, UserChange)>,
    ) -> (Vec<Dependant>, BTreeSet<String>) {
        let (mut all, mut unknown, mut deleted) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        let usage = self.usage.clone();
        let report = move |(user, change): (String, UserChange)| {
            let report = usage.clone().report(UsageKind::User, Some(user.clone()));
            async move { (user, change, report.await) }
        };
        let mut reports = stream::iter(users).map(report).buffered(CONCURRENT_REPORTS);
        while let Some((user, change, report)) = reports.next().await {
            match report {
                Ok(report) => {
                    let clients = clients(&user, change, &report);
                    let silent =
                        report.missing_nodes.iter().filter(|it| !snapshot.without_clients.contains(it));
                    let silent = nodes_text(&silent.copied().collect::<Vec<_>>());
                    unknown.extend(silent.map(|nodes| format!("the logins at {nodes} are missing")));
                    if !clients.is_empty()
                        && report.objects.get(&user).is_some_and(|usage| usage.has_more_clients)
                    {
                        unknown.insert("only the latest clients of a password are recorded".to_owned());
                    }
                    all.extend(clients);
                }
                Err(error) => drop(unknown.insert(error.message)),
            }
            deleted.extend((change == UserChange::Deletion).then(|| format!("User:{user}")));
        }
        if !deleted.is_empty() {
            let members = group_principals(snapshot, self.access.acl_authorizer().as_deref());
            let members = members.iter().filter(|member| deleted.contains(member.who.principal));
            let consequence = "lose its members at once";
            all.extend(members.map(|it| it.dependant(ResourceType::User, it.who.principal, consequence)));
        }
        (all, unknown)
    }
}

/// The clients whose password is valid, and would no longer be.
fn clients(user: &str, change: UserChange, report: &UsageList) -> Vec<Dependant> {
    let (principal, keeps_current) =
        (format!("User:{user}"), change == UserChange::Password { keeps_current: true });
    let failure = match change {
        UserChange::Deletion => "would be disconnected, and could not log in again",
        UserChange::Password { .. } => "would be disconnected, and needs a later password to log in again",
    };
    let dependant = |client: &SecretClient| {
        let age = duration(seconds_between(client.last_use_ms, report.now_ms));
        Dependant {
            principal: Some(principal.clone()),
            host: Some(client.host.clone()).filter(|host| !host.is_empty()),
            consequence: format!("{failure}; it was last connected {age} ago"),
            ..Dependant::new(DependantKind::Client, &client.client_id, ResourceType::User, &principal)
        }
    };
    let clients = report.objects.get(user).into_iter().flat_map(|usage| &usage.clients);
    let ended =
        clients.filter(|it| (it.old_password || !keeps_current) && !report.rejected_clients.contains(it));
    ended.map(dependant).collect()
}
