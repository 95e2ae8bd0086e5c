//! The requests and responses of the admin API.
//!
//! The JSON is the contract: fields of a released response may be added, but never renamed or removed.

mod change;
mod decimal;
mod problem;
mod storage;
mod types;
pub mod v1;

pub use change::{
    AddNodeAnswer, AddNodeRequest, BlockedOn, CancelRequest, Membership, OperationKind, OperationState,
    OperationView, Operations, PlannedMove, RebalanceRequest, RemoveNodeRequest,
};
pub use chronik_error_code::ErrorCode;
pub use chronik_util::units;
pub use problem::{PROBLEM_JSON, Problem};
pub use storage::{PinnedBy, StorageFile, StorageFileKind, StorageReport};
pub use types::{
    Envelope, Health, Member, Members, NodeState, NodeStatus, PartitionStatus, Reason, Role, Status,
};

/// The file in a node's data directory that keeps the admin API key.
pub const ADMIN_KEY_FILE: &str = "admin.key";
/// The request header that carries the admin API key.
pub const API_KEY_HEADER: &str = "x-api-key";
