//! Pure: the state of the schema registry, and Confluent's REST API. `README.md` describes the design.
//!
//! [`State::apply`] follows the topic `_schemas`. [`State::query`] reads, and a [`Draft`] collects the records that
//! make changes. [`http`] translates requests and responses.

mod access;
mod change;
mod compatibility;
mod draft;
mod error;
pub mod http;
pub mod limits;
mod matching;
mod parser;
mod query;
mod record;
mod request;
mod response;
mod revision;
mod schema;
mod settings;
mod state;
mod survey;

pub use self::access::{Authorizer, Permission, Resource, sees, sees_references, topic_of};
pub use self::change::Plan;
pub use self::compatibility::Violation;
pub use self::draft::{Draft, History};
pub use self::error::{Error, Feature};
pub use self::record::Record;
pub use self::request::{
    Baseline, Candidate, Change, Deleted, Encoding, Import, Page, Query, SchemaKey, Selector,
};
pub use self::response::Response;
pub use self::revision::{Revision, Status};
pub use self::schema::{Content, Location, Metadata, Reference, Registration, SchemaId, Subject, Version};
pub use self::settings::{Config, ConfigUpdate, Level, Mode, Update};
pub use self::state::{Skipped, State};
pub use self::survey::Survey;
