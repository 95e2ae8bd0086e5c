//! The lookup of dependants, for the admin API.

use chronik_admin::ambient::caller;
use chronik_admin::{DependantLookup, ResponseFuture};
use chronik_admin_types::v1::{DependantList, DependantsRequest};

use crate::Node;

impl DependantLookup for Node {
    fn dependants(&self, request: DependantsRequest) -> ResponseFuture<DependantList> {
        let dependants = self.dependants.clone();
        Box::pin(async move { Ok(dependants.preview(request, &caller()).await) })
    }
}
