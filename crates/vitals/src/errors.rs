//! The errors that a client has received.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::ApiKey;
use serde::{Deserialize, Serialize};

use crate::{MAX_TEXT, prefix};

const MAX_ENTRIES: usize = 16;
/// Further resources with the same API and code share an entry without a resource.
const MAX_RESOURCES: usize = 3;

/// The errors of one API, code and resource.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ErrorCount {
    /// The API key; `None` if the node closed the connection.
    pub api: Option<i16>,
    /// Kafka's error code.
    pub code: i16,
    /// The name of the topic, group, transactional id or user; may be empty.
    pub resource: String,
    /// How often it occurred.
    pub count: u64,
    /// When it first occurred, in milliseconds since 1970.
    pub first_ms: i64,
    /// When it last occurred.
    pub last_ms: i64,
    /// The last message; may be empty.
    pub message: String,
}

impl ErrorCount {
    /// The API, if this version knows it.
    pub fn api_key(&self) -> Option<ApiKey> {
        self.api.and_then(|key| ApiKey::try_from(key).ok())
    }

    /// The name of the API, or `Connection`.
    pub fn api_name(&self) -> String {
        match (self.api_key(), self.api) {
            (Some(api), _) => format!("{api:?}"),
            (None, Some(key)) => format!("API {key}"),
            (None, None) => "Connection".to_owned(),
        }
    }

    /// The error.
    pub fn error(&self) -> ResponseError {
        ResponseError::try_from_code(self.code).unwrap_or(ResponseError::UnknownServerError)
    }

    /// Kafka's name of the error, such as `MESSAGE_TOO_LARGE`.
    pub fn name(&self) -> String {
        let mut name = String::new();
        for letter in format!("{:?}", self.error()).chars() {
            name.extend((letter.is_ascii_uppercase() && !name.is_empty()).then_some('_'));
            name.push(letter.to_ascii_uppercase());
        }
        name
    }
}

/// The most recent kinds of errors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Errors(Vec<ErrorCount>);

impl Errors {
    /// Counts one error. Allocates nothing if it resembles an earlier one.
    pub fn count(&mut self, api: Option<ApiKey>, code: i16, resource: &str, message: &str, now_ms: i64) {
        let entry = self.entry(api.map(|api| api as i16), code, prefix(resource, MAX_TEXT), now_ms);
        entry.count += 1;
        entry.last_ms = now_ms;
        prefix(message, MAX_TEXT).clone_into(&mut entry.message);
    }

    /// Keeps the entries that pass the test.
    pub fn retain(&mut self, test: impl FnMut(&ErrorCount) -> bool) {
        self.0.retain(test);
    }

    /// The entries, in no order.
    pub fn entries(&self) -> &[ErrorCount] {
        &self.0
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for error in &other.0 {
            let entry = self.entry(error.api, error.code, &error.resource, error.first_ms);
            entry.count = entry.count.saturating_add(error.count);
            entry.first_ms = entry.first_ms.min(error.first_ms);
            if error.last_ms >= entry.last_ms {
                entry.last_ms = error.last_ms;
                entry.message.clone_from(&error.message);
            }
        }
    }

    pub(crate) fn times_mut(&mut self) -> impl Iterator<Item = &mut i64> {
        self.0.iter_mut().flat_map(|error| [&mut error.first_ms, &mut error.last_ms])
    }

    pub(crate) fn bytes(&self) -> usize {
        let texts = self.0.iter().map(|error| error.resource.len() + error.message.capacity());
        self.0.capacity() * size_of::<ErrorCount>() + texts.sum::<usize>()
    }

    fn entry(&mut self, api: Option<i16>, code: i16, resource: &str, first_ms: i64) -> &mut ErrorCount {
        let alike = || self.0.iter().enumerate().filter(|(_, error)| (error.api, error.code) == (api, code));
        let find = |resource: &str| alike().find(|(_, error)| error.resource == resource).map(|(at, _)| at);
        if let Some(at) = find(resource) {
            return &mut self.0[at];
        }
        let resource = if alike().count() < MAX_RESOURCES { resource } else { "" };
        if let Some(at) = find(resource) {
            return &mut self.0[at];
        }
        if self.0.len() >= MAX_ENTRIES {
            self.0.sort_by_key(|error| error.last_ms);
            self.0.remove(0);
        }
        let resource = resource.to_owned();
        self.0.push_mut(ErrorCount {
            api,
            code,
            resource,
            first_ms,
            last_ms: first_ms,
            ..ErrorCount::default()
        })
    }
}
