//! The candidates for shell completion, most of which come from the cluster.
//!
//! A shell waits while candidates are collected. So this never takes longer than [`TIMEOUT`] and [`REFRESH_TIMEOUT`],
//! and a failure only means that there are no candidates.
//!
//! Must never offer a name that a shell would take for anything but a word; see
//! [`is_plain`].

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use chronik_acl::Operation;
use chronik_admin_types::ErrorCode::NotFound;
use chronik_admin_types::Status;
use chronik_admin_types::v1::{
    DELETED_TOPICS, LIST_AUDIT, LIST_CONNECTIONS, LIST_GROUPS, LIST_KEYS, LIST_LINKS, LIST_NAMES,
    LIST_OPERATIONS, LIST_SUBJECTS, LIST_TRANSACTIONS, LIST_USERS, NameKind, STATUS, TransactionState,
};
use chronik_common::admin::command::CommonArgs;
use chronik_common::admin::{AdminClient, AdminError};
use chronik_config::Environment;
use chronik_login::Login;
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};

use super::contexts::{File, choose, overlay};
use super::table::word;

/// How long a shell may be kept waiting.
const TIMEOUT: Duration = Duration::from_millis(300);
/// How much longer it may be kept waiting for a new token.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);

/// Adds candidates to the commands that `chronik-server cluster` has as well, since their definitions cannot refer to
/// this module.
pub(crate) fn with_all_candidates(root: clap::Command) -> clap::Command {
    let id_of =
        |running| move |command: clap::Command| command.mut_arg("id", |id| id.add(operations(running)));
    let with_nodes = |command: clap::Command| command.mut_arg("node_id", |id| id.add(nodes()));
    with_names(root, "")
        .mut_subcommand("remove-node", with_nodes)
        .mut_subcommand("node", |command| command.mut_subcommand("remove", with_nodes))
        .mut_subcommand("operation", |command| {
            command
                .mut_subcommand("show", id_of(false))
                .mut_subcommand("watch", id_of(true))
                .mut_subcommand("cancel", id_of(true))
        })
}

/// Adds users, keys, client ids and topic settings to every argument that takes one, so that no command lacks them.
fn with_names(command: clap::Command, parent: &str) -> clap::Command {
    let name = command.get_name().to_owned();
    let complete = |arg: clap::Arg| {
        let candidates = match (parent, arg.get_long(), arg.get_id().as_str()) {
            ("user", None, "name") if name != "create" => ArgValueCandidates::new(|| live(user_names)),
            ("quota" | "client", Some("user"), _) => ArgValueCandidates::new(|| live(user_names)),
            // A name without a type is a user's, and shells split words at a colon.
            ("acl", Some("principal"), _) => ArgValueCandidates::new(|| live(user_names)),
            ("key", None, "id") => ArgValueCandidates::new(|| live(key_ids)),
            (_, Some("client-id"), _) => ArgValueCandidates::new(|| live(client_ids)),
            ("topic", Some("set"), _) => ArgValueCandidates::new(|| topic_setting_names("=")),
            ("topic", Some("unset"), _) => ArgValueCandidates::new(|| topic_setting_names("")),
            _ => return arg,
        };
        arg.add(candidates)
    };
    command.mut_args(complete).mut_subcommands(|below| with_names(below, &name))
}

/// Names of topic settings, each followed by `suffix`.
pub(crate) fn topic_setting_names(suffix: &str) -> Vec<CompletionCandidate> {
    chronik_metadata::setting_names()
        .map(|name| CompletionCandidate::new(format!("{name}{suffix}")))
        .collect()
}

/// Whether the line that is being completed has this flag.
pub(crate) fn has_flag(flag: &str) -> bool {
    value_of(flag, &std::env::args().collect::<Vec<_>>()).is_some()
}

async fn user_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    Ok(client.fetch(&LIST_USERS, [], &[]).await?.users.into_iter().map(|user| user.name).collect())
}

async fn key_ids(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    Ok(client.fetch(&LIST_KEYS, [], &[]).await?.keys.into_iter().map(|key| key.id).collect())
}

async fn client_ids(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    let connections =
        client.fetch_current(&LIST_CONNECTIONS, [], &[("limit", "10000".to_owned())]).await?.connections;
    Ok(connections.into_iter().filter_map(|it| it.client_id).collect::<BTreeSet<_>>().into_iter().collect())
}

/// Ids of nodes.
pub(crate) fn nodes() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(node_ids))
}

async fn node_ids(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    names(client, NameKind::Node).await
}

/// Requests the names that can complete the current word.
async fn names(client: &AdminClient, kind: NameKind) -> Result<Vec<String>, AdminError> {
    let (_, current) = typed_words();
    let query = [("kind", word(kind)), ("prefix", prefix_of(&current).to_owned())];
    match client.fetch_current(&LIST_NAMES, [], &query).await {
        Err(AdminError::Refused { problem, .. }) if problem.code == NotFound => {
            Ok(names_in(client.fetch_current(&STATUS, [], &[]).await?, kind))
        }
        response => Ok(response?.names),
    }
}

/// A node of version 2.6 has the names only in its status.
fn names_in(status: Status, kind: NameKind) -> Vec<String> {
    let partitions = status.partitions.into_iter();
    match kind {
        NameKind::Topic => partitions.map(|it| it.topic).collect::<BTreeSet<_>>().into_iter().collect(),
        NameKind::Partition => partitions.map(|it| format!("{}-{}", it.topic, it.partition)).collect(),
        NameKind::Node => status.nodes.iter().map(|node| node.node_id.to_string()).collect(),
    }
}

/// The words before the cursor, and the word that is being completed.
fn typed_words() -> (Vec<String>, String) {
    let mut words: Vec<String> = std::env::args().skip_while(|word| word != "--").skip(1).collect();
    // A shell passes the position of the cursor, or only the words up to it.
    let cursor = std::env::var("_CLAP_COMPLETE_INDEX").ok().and_then(|index| index.parse().ok());
    let cursor = cursor.unwrap_or(words.len().saturating_sub(1));
    let current = words.get(cursor).cloned().unwrap_or_default();
    words.truncate(cursor);
    (words, current)
}

/// The beginning of the name at the end of a word such as `ord`, `--topic=ord` or `carts,ord`; empty if it is unknown.
fn prefix_of(word: &str) -> &str {
    word.rsplit(['=', ',']).next().filter(|last| is_plain(last)).unwrap_or_default()
}

/// Names of topics.
pub(crate) fn topics() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(topic_names))
}

/// Subjects of the schema registry.
pub(crate) fn subjects() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(subject_names))
}

async fn subject_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    let query = [("prefix", prefix_of(&typed_words().1).to_owned())];
    let listed = client.fetch_current(&LIST_SUBJECTS, [], &query).await?;
    Ok(listed.subjects.into_iter().map(|it| it.subject).collect())
}

/// Names of deleted topics that can be restored.
pub(crate) fn deleted_topics() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(deleted_topic_names))
}

async fn deleted_topic_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    Ok(client.fetch(&DELETED_TOPICS, [], &[]).await?.topics.into_iter().map(|topic| topic.topic).collect())
}

async fn topic_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    let mut topics = names(client, NameKind::Topic).await?;
    topics.retain(|topic| !topic.starts_with("__"));
    Ok(topics)
}

/// The operands of `why`: the names of the kind that the line has, or else kinds, topics and partitions.
pub(crate) fn objects() -> ArgValueCandidates {
    const KINDS: [&str; 7] = ["client", "group", "key", "node", "partition", "topic", "user"];
    ArgValueCandidates::new(|| {
        let (words, _) = typed_words();
        let kind = words.windows(2).find(|pair| pair[0] != "--context" && KINDS.contains(&&*pair[1]));
        match kind.map(|pair| pair[1].as_str()) {
            Some("client") => live(client_ids),
            Some("group") => live(group_names),
            Some("key") => live(key_ids),
            Some("node") => live(node_ids),
            Some("partition") => live(partition_names),
            Some("topic") => live(topic_names),
            Some("user") => live(user_names),
            _ => {
                let names = live(async |client| {
                    Ok([topic_names(client).await?, partition_names(client).await?].concat())
                });
                KINDS.into_iter().map(CompletionCandidate::new).chain(names).collect()
            }
        }
    })
}

/// Partitions, such as `orders-3`.
pub(crate) fn partitions() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(partition_names))
}

/// Raft groups: the metadata's, and each partition's.
pub(crate) fn raft_groups() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        live(async |client| {
            let mut names = partition_names(client).await?;
            names.insert(0, "__metadata".to_owned());
            Ok(names)
        })
    })
}

async fn partition_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    names(client, NameKind::Partition).await
}

/// Names of consumer groups.
pub(crate) fn groups() -> ArgValueCandidates {
    ArgValueCandidates::new(|| live(group_names))
}

async fn group_names(client: &AdminClient) -> Result<Vec<String>, AdminError> {
    Ok(client.fetch(&LIST_GROUPS, [], &[]).await?.groups.into_iter().map(|group| group.group).collect())
}

/// Names of cluster links.
pub(crate) fn links() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        live(async |client| {
            Ok(client
                .fetch_current(&LIST_LINKS, [], &[])
                .await?
                .links
                .into_iter()
                .map(|link| link.name)
                .collect())
        })
    })
}

/// Ids of the newest successful changes in the audit log.
pub(crate) fn audit_ids() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        live(async |client| {
            let log = client.fetch(&LIST_AUDIT, [], &[("limit", "20".to_owned())]).await?;
            let entries = log.entries.into_iter().map(|it| it.entry);
            Ok(entries.filter(|entry| entry.result == "ok").map(|entry| entry.id).collect())
        })
    })
}

/// Transactional ids that have an open transaction.
pub(crate) fn transactions() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        live(async |client| {
            let all = client.fetch(&LIST_TRANSACTIONS, [], &[]).await?.transactions.into_iter();
            Ok(all
                .filter(|one| one.state == TransactionState::Open)
                .map(|one| one.transactional_id)
                .collect())
        })
    })
}

/// Ids of operations, or only of the running one.
fn operations(running: bool) -> ArgValueCandidates {
    ArgValueCandidates::new(move || {
        live(async |client| {
            let known = client.fetch_current(&LIST_OPERATIONS, [], &[]).await?.operations.into_iter();
            let wanted = known.filter(|operation| !running || !operation.state.is_finished());
            Ok(wanted.filter_map(|operation| operation.operation_id).map(|id| id.to_string()).collect())
        })
    })
}

/// Names of the operations that access control entries allow or deny.
pub(crate) fn acl_operations() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let word = |operation: &Operation| operation.name().to_lowercase().replace('_', "-");
        candidates(Operation::VALUES.iter().map(word).collect())
    })
}

/// Names of contexts.
pub(crate) fn contexts() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let contexts = File::of(&Environment::of_process()).and_then(|file| file.read().ok());
        candidates(contexts.unwrap_or_default().contexts.into_keys().collect())
    })
}

fn live(
    query: impl AsyncFnOnce(&AdminClient) -> Result<Vec<String>, AdminError>,
) -> Vec<CompletionCandidate> {
    let names = client().and_then(|client| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
        let response = runtime.block_on(async { tokio::time::timeout(TIMEOUT, query(&client)).await });
        response.ok()?.ok()
    });
    candidates(names.unwrap_or_default())
}

/// Returns a client like the one that the command on the line would use. There is none if the line itself names the
/// nodes: nobody has pressed Enter yet, and those nodes would be sent the key.
fn client() -> Option<AdminClient> {
    let typed: Vec<String> = std::env::args().collect();
    if ["--admin", "--config", "-c"].iter().any(|flag| value_of(flag, &typed).is_some()) {
        return None;
    }
    let environment = Environment::of_process();
    let named = environment.get("CHRONIK_ADMIN_URL").or(environment.get("CHRONIK_CONFIG")).is_some();
    let contexts = File::of(&environment).map(|file| file.read()).transpose().ok()?.unwrap_or_default();
    let context = value_of("--context", &typed);
    let environment = match choose(&contexts, context, environment.get("CHRONIK_CONTEXT"), named).ok()? {
        Some(in_use) => overlay(environment, &in_use).ok()?,
        None => environment,
    };
    if let Some(login) = environment.get(super::contexts::LOGIN_VARIABLE).map(Login::at)
        && login.is_refresh_due()
    {
        refresh_login(context)?;
        if login.is_refresh_due() {
            return None;
        }
    }
    CommonArgs::default().client(&environment).ok()
}

/// Has another command refresh the login's token, and waits briefly for it. This process may have to exit before a slow
/// provider responds, which would lose the new refresh token.
fn refresh_login(context: Option<&str>) -> Option<()> {
    let mut command = Command::new(std::env::current_exe().ok()?);
    command.args(context.map(|name| format!("--context={name}"))).args(["node", "list"]);
    command.env_remove("COMPLETE").process_group(0);
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
    let (sender, ended) = mpsc::channel();
    thread::Builder::new().spawn(move || sender.send(child.wait())).ok()?;
    drop(ended.recv_timeout(REFRESH_TIMEOUT));
    Some(())
}

/// Returns the value of a flag on the line, if the flag is there. Bash passes an equals sign as a word of its own.
fn value_of<'t>(flag: &str, typed: &'t [String]) -> Option<&'t str> {
    typed.iter().enumerate().find_map(|(at, word)| match word.strip_prefix(flag)? {
        "" => Some(typed[at + 1..].iter().find(|word| *word != "=").map_or("", String::as_str)),
        rest => rest.strip_prefix('='),
    })
}

fn candidates(names: Vec<String>) -> Vec<CompletionCandidate> {
    names.into_iter().filter(|name| is_plain(name)).map(CompletionCandidate::new).collect()
}

/// Whether a name is one plain word in every shell, and not a flag: it consists of the letters that names of topics
/// have, and does not begin with a dash.
///
/// Any Kafka client chooses the name of its group. The scripts of bash and PowerShell put a candidate on the line as it
/// is, and bash expands patterns in it to names of files. Those of zsh, fish and elvish quote it, but take a line break
/// for the end of a candidate. A flag remains a flag in all of them: the address in a group name like
/// `--admin=http://...` would be sent the key. Names that are not plain have to be typed.
fn is_plain(name: &str) -> bool {
    !name.starts_with('-')
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_is_the_last_value_of_a_word() {
        let words = ["ord", "--topic=ord", "carts,ord", "orders-1", "", "=", "--topic=", "-tord", "'ord"];
        assert_eq!(words.map(prefix_of), ["ord", "ord", "ord", "orders-1", "", "", "", "", ""]);
    }

    #[test]
    fn a_flag_is_found_however_the_shell_splits_it() {
        let value = |line: &str| {
            let typed: Vec<String> = line.split(' ').map(str::to_owned).collect();
            value_of("--context", &typed).map(str::to_owned)
        };
        for line in ["topic --context prod list", "topic --context=prod list", "topic --context = prod list"]
        {
            assert_eq!(value(line).as_deref(), Some("prod"), "{line}");
        }
        assert_eq!(value("topic list --context").as_deref(), Some(""));
        assert_eq!(value("topic list --contexts prod"), None);
        assert_eq!(value("context list"), None);
    }
}
