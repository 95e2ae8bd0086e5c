//! Everything that can happen to the dashboard, as one type. These events are recorded, replayed and reduced.

use chronik_admin_types::v1;
use chronik_common::admin::AdminError;
use serde::{Deserialize, Serialize};

use crate::act::{Act, CommandOutput};
use crate::records::SeekResult;

/// Something that happened.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// A key was pressed.
    Key(Key),
    /// The mouse was pressed in this column and row.
    Click(u16, u16),
    /// The terminal has this many columns and rows.
    Resize(u16, u16),
    /// The time, in milliseconds since 1970. The dashboard has no other clock.
    Tick(i64),
    /// The whole state of the cluster.
    Snapshot(Box<v1::Snapshot>),
    /// What has changed in the cluster since the last snapshot or delta.
    Delta(Box<v1::Delta>),
    /// What the nodes remember of the last hour, day or week.
    Past(Box<v1::Past>),
    /// Something happened in the cluster.
    Journal(v1::Event),
    /// The connection was made or lost.
    Link(Link),
    /// What a demonstration says about itself, in a line.
    Caption(String),
    /// The plan of a change, one line each; or why there is none.
    Planned(Act, Result<Vec<String>, String>),
    /// The outcome of a change.
    Done(Result<String, String>),
    /// The output of an [`Act::Command`], or its error.
    CommandFinished(Act, Result<CommandOutput, String>),
    /// The result of a query about the selection.
    #[serde(rename = "answered")]
    QueryFinished(QueryResult),
    /// The response to the request for a record with this number. It cannot be serialised, so that no record is ever
    /// written to a recording.
    #[serde(skip)]
    Record(u64, Box<Result<SeekResult, String>>),
    /// The nodes reject the key or token, which ends the dashboard.
    #[serde(skip)]
    Rejected(AdminError),
}

/// A query for data that is not in the stream. It is sent while that data is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Question {
    /// The partitions and members of a consumer group.
    Group(String),
    /// What happens if this node stops now.
    CanStop(i32),
    /// The vital signs of the clients.
    Clients,
    /// The settings and clients of a topic.
    Topic(String),
    /// The users, with their ACLs, quotas and last uses.
    Users,
    /// The measurements of an object.
    Series(Subject, Period),
    /// The health, the topics and the groups at this moment.
    PastState(i64),
    /// The usage by principal.
    Usage(Period),
}

/// An object with measurements.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// A topic.
    Topic(String),
    /// A group, and a topic that it reads.
    Group(String, Option<String>),
    /// A principal.
    Principal(String),
}

/// A period of the last week.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    /// Its length in milliseconds.
    pub length_ms: i64,
    /// Its end; `None` for the present.
    pub until_ms: Option<i64>,
}

/// The measurements of an object.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SeriesReport {
    /// The object.
    pub subject: Subject,
    /// The period.
    pub period: Period,
    /// Its series.
    pub measurements: v1::Measurements,
    /// The principals of its topic, or the topics of a principal. For a lag that grows, it begins with the growth.
    pub usage: Option<v1::TrafficUsage>,
}

/// The response to a [`Question`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QueryResult {
    /// The response to [`Question::Group`].
    Group(Box<v1::GroupInfo>),
    /// The response to [`Question::CanStop`].
    CanStop(v1::CanStop),
    /// The response to [`Question::Clients`], or why there is none.
    Clients(Result<v1::ClientActivity, String>),
    /// The response to [`Question::Topic`].
    Topic(Box<TopicReport>),
    /// The response to [`Question::Users`].
    Users(Box<UserReport>),
    /// The response to [`Question::Series`].
    Series(Box<SeriesReport>),
    /// The response to [`Question::PastState`].
    PastState(Box<v1::PastState>),
    /// The response to [`Question::Usage`], or why there is none.
    Usage(Period, Result<v1::TrafficUsage, String>),
}

/// The lists that the users view joins, or why each is missing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UserReport {
    /// The users that have passwords.
    pub users: Result<v1::Users, Unlisted>,
    /// The ACLs.
    pub acls: Result<v1::Acls, Unlisted>,
    /// The quotas.
    pub quotas: Result<v1::Quotas, Unlisted>,
    /// The last uses.
    pub usage: Result<v1::UsageList, Unlisted>,
}

/// Why a list is missing.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unlisted {
    /// The key may not list it.
    Denied,
    /// The request failed for this reason.
    Failed(String),
}

/// The facts about a topic that are not in the stream, or why they are missing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopicReport {
    /// The topic.
    pub topic: String,
    /// Its settings.
    pub settings: Result<Vec<v1::TopicConfigEntry>, String>,
    /// Its recent clients.
    pub clients: Result<v1::ClientActivity, String>,
    /// The schemas in its records; `None` if the cluster's registry has no subject for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schemas: Option<Result<v1::TopicSchemas, String>>,
}

/// The connection of the dashboard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Link {
    /// The dashboard is connected to this node.
    Connected(String),
    /// The dashboard is not connected.
    Lost {
        /// Why the connection was lost, or could not be made.
        cause: String,
        /// In how many milliseconds the next node is tried.
        retry_ms: u64,
    },
}

/// A key that has a meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "they are called as they are on the keyboard")]
pub enum Key {
    Char(char),
    Up,
    Down,
    Left,
    Right,
    PageUp,
    PageDown,
    Home,
    End,
    Enter,
    Esc,
    Tab,
    BackTab,
    Backspace,
    /// Control-C.
    Interrupt,
}
