//! The commands and settings that diagnoses suggest. A test parses every command with the command line of `chronikctl`,
//! and looks up every setting.
//!
//! Must never: suggest a command that contains a client's text unquoted.

use std::net::IpAddr;

use chronik_acl::Operation;
use chronik_admin_types::v1::Diagnosis;
use chronik_metadata::BrokerId;
use chronik_quota::Key;
use chronik_util::CommandLine;

macro_rules! settings {
    ($($(#[$doc:meta])* $list:ident { $($constant:ident = $name:literal,)* })*) => {$(
        $(pub(crate) const $constant: &str = $name;)*
        $(#[$doc])*
        pub const $list: &[&str] = &[$($constant),*];
    )*};
}

settings! {
    /// The settings of Kafka's Java clients that diagnoses name.
    CLIENT_SETTINGS {
        APPLICATION_ID = "application.id",
        ASSIGNMENT_STRATEGY = "partition.assignment.strategy",
        AUTO_OFFSET_RESET = "auto.offset.reset",
        CLIENT_ID = "client.id",
        GROUP_ID = "group.id",
        GROUP_INSTANCE_ID = "group.instance.id",
        GROUP_PROTOCOL = "group.protocol",
        LINGER = "linger.ms",
        MAX_POLL_INTERVAL = "max.poll.interval.ms",
        MAX_POLL_RECORDS = "max.poll.records",
        MAX_REQUEST_SIZE = "max.request.size",
        SASL_MECHANISM = "sasl.mechanism",
        SECURITY_PROTOCOL = "security.protocol",
        SESSION_TIMEOUT = "session.timeout.ms",
        TRANSACTIONAL_ID = "transactional.id",
        TRANSACTION_TIMEOUT = "transaction.timeout.ms",
    }
    /// The topic settings that diagnoses name.
    TOPIC_SETTINGS {
        MAX_MESSAGE_BYTES = "max.message.bytes",
        TIMESTAMP_AFTER = "message.timestamp.after.max.ms",
        TIMESTAMP_BEFORE = "message.timestamp.before.max.ms",
    }
    /// The node settings that diagnoses name.
    NODE_SETTINGS {
        GROUP_MAX_SESSION_TIMEOUT = "broker.group_max_session_timeout_ms",
        GROUP_MIN_SESSION_TIMEOUT = "broker.group_min_session_timeout_ms",
        TRANSACTION_MAX_TIMEOUT = "broker.transaction_max_timeout_ms",
    }
}

/// The resource of a suggested ACL.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Granted<'a> {
    Topic(&'a str),
    TopicPrefix(&'a str),
    Group(&'a str),
    TransactionalId(&'a str),
    Cluster,
}

/// Declares the commands together with examples, so that none can lack one.
macro_rules! suggestions {
    ($($variant:ident $(($($type:ty),*))? => [$($example:tt)*],)*) => {
        /// A `chronikctl` command that applies a remedy or shows more.
        #[derive(Debug, Clone, Copy)]
        pub(crate) enum Suggestion<'a> {
            $($variant $(($($type),*))?,)*
        }

        /// The arguments of every kind of suggested command, with this text for each name.
        pub fn examples(name: &str) -> Vec<String> {
            use Suggestion::*;
            let examples = [$(Vec::from(suggestions!(@examples $variant name $($example)*))),*];
            examples.into_iter().flatten().map(|it| it.command_line().to_string()).collect()
        }
    };
    (@examples $variant:ident $name:ident) => { [$variant] };
    (@examples $variant:ident $name:ident |$text:ident| $(($($value:expr),*)),+) => {{
        let $text = $name;
        [$($variant($($value),*)),+]
    }};
}

suggestions! {
    AbortTransaction(&'a str) => [|id| (id)],
    CreateTopic(&'a str) => [|topic| (topic)],
    DescribeGroup(&'a str) => [|group| (group)],
    DescribeNode(BrokerId) => [|_name| (1)],
    DescribeTopic(&'a str) => [|topic| (topic)],
    DescribeUser(&'a str) => [|user| (user)],
    Grant(&'a str, Operation, Granted<'a>, Option<IpAddr>) => [|name|
        ("User:a", Operation::Read, Granted::Topic(name), None),
        ("User:a", Operation::All, Granted::TopicPrefix(name), Some([10, 0, 0, 1].into())),
        ("User:a", Operation::Describe, Granted::Group(name), None),
        ("User:a", Operation::Write, Granted::TransactionalId(name), None),
        ("User:a", Operation::DescribeConfigs, Granted::Cluster, None)
    ],
    Health => [],
    ListAcls => [],
    ListTransactions => [],
    ListUsers => [],
    RaiseMessageLimit(&'a str, u64) => [|topic| (topic, 2048)],
    RaiseQuota(Option<&'a str>, Option<&'a str>, Key, f64) => [|name|
        (Some(name), None, Key::ProducerByteRate, 2000.0),
        (Some(""), Some(name), Key::RequestPercentage, 0.5)
    ],
    ShowRecords(&'a str, i32, i64) => [|topic| (topic, 0, 5)],
    UndeleteTopic(&'a str) => [|topic| (topic)],
    WhyClient(&'a str) => [|client| (client)],
    WhyPartition(&'a str, i32) => [|topic| (topic, 0)],
}

impl Suggestion<'_> {
    fn command_line(self) -> CommandLine {
        let on = |words, name: &str| CommandLine::new(words).operand(name);
        match self {
            Self::AbortTransaction(id) => on("transaction abort", id),
            Self::CreateTopic(topic) => on("topic create", topic),
            Self::DescribeGroup(group) => on("group describe", group),
            Self::DescribeNode(node) => CommandLine::new("node describe").operand(node),
            Self::DescribeTopic(topic) => on("topic describe", topic),
            Self::Grant(principal, operation, resource, host) => {
                let create = CommandLine::new("acl create").option("--principal", principal);
                let create = create.option("--operation", operation.to_string().to_lowercase());
                let create = match resource {
                    Granted::Topic(name) => create.option("--topic", name),
                    Granted::TopicPrefix(name) => {
                        create.option("--topic", name).words("--pattern-type prefixed")
                    }
                    Granted::Group(name) => create.option("--group", name),
                    Granted::TransactionalId(name) => create.option("--transactional-id", name),
                    Granted::Cluster => create.words("--cluster"),
                };
                host.into_iter().fold(create, |create, host| create.option("--ip", host))
            }
            Self::Health => CommandLine::new("health"),
            Self::ListAcls => CommandLine::new("acl list"),
            Self::ListTransactions => CommandLine::new("transaction list"),
            Self::DescribeUser(user) => on("user describe", user),
            Self::ListUsers => CommandLine::new("user list"),
            Self::RaiseMessageLimit(topic, bytes) => {
                on("topic alter", topic).option("--set", format!("{MAX_MESSAGE_BYTES}={bytes}"))
            }
            Self::RaiseQuota(user, client_id, key, limit) => {
                let parts = [("--user", user), ("--client-id", client_id)].into_iter();
                let parts = parts.filter_map(|(flag, name)| Some((flag, name?)));
                let set =
                    parts.fold(CommandLine::new("quota set"), |set, (flag, name)| set.option(flag, name));
                set.operand(format!("{}={limit}", key.name()))
            }
            Self::ShowRecords(topic, partition, offset) => on("topic consume", topic)
                .option("--partition", partition)
                .option("--offset", offset)
                .words("--limit 10"),
            Self::UndeleteTopic(topic) => on("topic undelete", topic),
            Self::WhyClient(client) => on("why client", client),
            Self::WhyPartition(topic, index) => on("why partition", &format!("{topic}-{index}")),
        }
    }
}

/// A problem of an application or a setting.
pub(crate) fn diagnosis(
    code: &str,
    cause: String,
    remedy: impl Into<String>,
    suggestion: Option<Suggestion<'_>>,
) -> Diagnosis {
    let command = suggestion.map(|it| it.command_line().to_string());
    Diagnosis { code: code.to_owned(), is_cluster_fault: false, cause, remedy: remedy.into(), command }
}

/// A problem of the nodes.
pub(crate) fn cluster_fault(
    code: &str,
    cause: String,
    remedy: &str,
    suggestion: Suggestion<'_>,
) -> Diagnosis {
    Diagnosis { is_cluster_fault: true, ..diagnosis(code, cause, remedy, Some(suggestion)) }
}
