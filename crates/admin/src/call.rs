//! The values that a handler works with: the node, the caller, and the head of the request.

use std::ops::Deref;
use std::sync::Arc;

use axum::http::request::Parts;
use chronik_admin_types::v1::Declaration;
use chronik_node::base::caller::Caller;
use chronik_operations::Services;

use crate::principal::Principal;
use crate::records::RecordRequests;
use crate::rejected_requests::RejectedRequests;
use crate::v1::Dashboards;

/// The services of the node, and the state that all requests to its admin API share.
pub(crate) struct Server {
    services: Services,
    pub rejected: RejectedRequests,
    pub record_requests: RecordRequests,
    pub dashboards: Dashboards,
}

impl Server {
    pub(crate) fn new(services: Services) -> Self {
        Self {
            rejected: RejectedRequests::default(),
            record_requests: RecordRequests::new(services.history.recorder.clone()),
            dashboards: Dashboards::default(),
            services,
        }
    }
}

impl Deref for Server {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.services
    }
}

/// A request that has the access and the ACLs that its endpoint declares. Only the [guard](crate::bound::guard)
/// creates one. The node's services are reached through it, as in `call.placement`.
pub(crate) struct Call {
    pub server: Arc<Server>,
    pub caller: Caller,
    /// The key or token of the caller, as another node receives it.
    pub principal: Principal,
    /// Whether another node forwarded the request. Such a request is not forwarded again.
    pub is_forwarded: bool,
    pub declaration: Declaration,
    pub head: Parts,
}

impl Deref for Call {
    type Target = Server;

    fn deref(&self) -> &Server {
        &self.server
    }
}
