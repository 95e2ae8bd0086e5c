//! The objects that audit entries, events and findings are about.
//!
//! JSON and the stored history have an object as text: its kind, a space and its name. Only this module reads that text.
//!
//! Must never: change a text by reading and writing it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::partition_named;

/// The object of an audit entry, an event or a finding.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum Object {
    /// `cluster`.
    Cluster,
    /// `all nodes`, as the scope of a setting.
    AllNodes,
    /// `node 2`.
    Node(i32),
    /// `topic orders`.
    Topic(String),
    /// `partition orders-3`.
    Partition(String, i32),
    /// `group billing`.
    Group(String),
    /// `transaction payments-1`, by its transactional id.
    Transaction(String),
    /// `user alice`.
    User(String),
    /// `key k7`, by its id.
    Key(String),
    /// `subscription latency`, of client metrics.
    Subscription(String),
    /// `subject orders-value`, of the schema registry.
    Subject(String),
    /// `link old`.
    Link(String),
    /// `operation 7`.
    Operation(u64),
    /// The entity of a quota, in words: `client-id shop`. That of one user is a [`Self::User`].
    Quota(String),
    /// Anything else, in words: `92 partitions`, an ACL. It never makes an entry visible to a bound caller.
    Other(String),
}

impl Object {
    /// Returns the name without the kind, such as `orders-3`.
    pub fn name(&self) -> String {
        match self {
            Self::Cluster => "cluster".to_owned(),
            Self::AllNodes => "all nodes".to_owned(),
            Self::Node(id) => id.to_string(),
            Self::Operation(id) => id.to_string(),
            Self::Partition(topic, index) => format!("{topic}-{index}"),
            Self::Topic(name)
            | Self::Group(name)
            | Self::Transaction(name)
            | Self::User(name)
            | Self::Key(name)
            | Self::Subscription(name)
            | Self::Subject(name)
            | Self::Link(name)
            | Self::Quota(name)
            | Self::Other(name) => name.clone(),
        }
    }

    /// Returns the word that precedes the name.
    pub fn kind(&self) -> Option<&'static str> {
        match self {
            Self::Node(_) => Some("node"),
            Self::Topic(_) => Some("topic"),
            Self::Partition(..) => Some("partition"),
            Self::Group(_) => Some("group"),
            Self::Transaction(_) => Some("transaction"),
            Self::User(_) => Some("user"),
            Self::Key(_) => Some("key"),
            Self::Subscription(_) => Some("subscription"),
            Self::Subject(_) => Some("subject"),
            Self::Link(_) => Some("link"),
            Self::Operation(_) => Some("operation"),
            Self::Cluster | Self::AllNodes | Self::Quota(_) | Self::Other(_) => None,
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let object = match text.split_once(' ').unwrap_or((text, "")) {
            ("cluster", "") => Self::Cluster,
            ("all", "nodes") => Self::AllNodes,
            ("node", id) => Self::Node(id.parse().ok()?),
            // No topic has a space in its name: `topic a, topic b` is a list.
            ("topic", name) if !name.contains(' ') => Self::Topic(name.to_owned()),
            ("partition", name) => {
                partition_named(name).map(|(topic, index)| Self::Partition(topic.into(), index))?
            }
            ("group", name) => Self::Group(name.to_owned()),
            ("transaction", id) => Self::Transaction(id.to_owned()),
            ("user", name) => Self::User(name.to_owned()),
            ("key", id) => Self::Key(id.to_owned()),
            ("subscription", name) => Self::Subscription(name.to_owned()),
            ("subject", name) => Self::Subject(name.to_owned()),
            ("link", name) => Self::Link(name.to_owned()),
            ("operation", id) => Self::Operation(id.parse().ok()?),
            ("client-id" | "ip" | "default", _) => Self::Quota(text.to_owned()),
            _ => return None,
        };
        // `node 02` would be written as `node 2`.
        (object == text).then_some(object)
    }
}

impl Default for Object {
    fn default() -> Self {
        Self::Other(String::new())
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.kind().iter().try_for_each(|kind| write!(f, "{kind} "))?;
        f.write_str(&self.name())
    }
}

/// Reads the text of a response, of a stored entry, or of an operator.
impl From<&str> for Object {
    fn from(text: &str) -> Self {
        Self::parse(text).unwrap_or_else(|| Self::Other(text.to_owned()))
    }
}

impl From<String> for Object {
    fn from(text: String) -> Self {
        Self::parse(&text).unwrap_or(Self::Other(text))
    }
}

impl From<Object> for String {
    fn from(object: Object) -> Self {
        object.to_string()
    }
}

impl PartialEq<&str> for Object {
    fn eq(&self, text: &&str) -> bool {
        self.to_string().as_str() == *text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_read_from_its_text_whatever_its_name_contains() {
        for object in [
            Object::Cluster,
            Object::AllNodes,
            Object::Node(2),
            Object::Topic("orders-3".into()),
            Object::Partition("orders-3".into(), 4),
            Object::Group("orders: eu".into()),
            Object::Group("topic orders".into()),
            Object::Group(String::new()),
            Object::Transaction("a b".into()),
            Object::Operation(7),
            Object::Quota("default user".into()),
        ] {
            assert_eq!(Object::from(object.to_string()), object);
        }
    }

    #[test]
    fn a_text_that_names_no_single_object_is_kept() {
        for text in
            ["", "topic", "topic a, topic b", "node 02", "node 3 by force", "partition a", "cluster b"]
        {
            assert_eq!(Object::from(text), Object::Other(text.into()));
        }
    }
}
