//! Kafka's access control lists and their evaluation.
//!
//! A [`Binding`] allows or denies a principal an operation on resources. A [`Filter`] selects bindings, for
//! `DescribeAcls` and `DeleteAcls`. An [`Authorizer`] is made from all bindings and decides about requests as Kafka's
//! `StandardAuthorizer` does. [`explain`] names the rule behind one of its decisions.
//!
//! Must never: do I/O, or depend on request and response types.

mod authorizer;
mod binding;
mod codes;
mod filter;
mod filter_index;
mod host;
mod patterns;
mod protection;
mod role;
mod rules;

pub use authorizer::{
    Authorizer, Explanation, Reason, Settings, Who, explain, operation_bits, operations_on,
};
pub use binding::{Binding, CLUSTER_NAME, EVERY_PRINCIPAL, InvalidBinding, Pattern, WILDCARD, WireBinding};
pub use codes::{Operation, PatternType, Permission, ResourceType, UnknownName};
pub use filter::{Filter, InvalidFilter, PatternFilter, WireFilter};
pub use filter_index::FilterIndex;
pub use host::host_text;
pub use protection::{ANONYMOUS, Protection, Readers};
pub use role::{Right, Role};
