//! `DescribeGroups`, `ListGroups` and `DeleteGroups`, limited to the groups that the client may see or
//! delete.

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, ListGroupsRequest,
        delete_groups_response::DeletableGroupResult, describe_groups_response::DescribedGroup,
    },
};

use super::{super::backend::Backend, Call, Pending, each_once, operations::on_group};

const DENIED: i16 = ResponseError::GroupAuthorizationFailed.code();

/// Groups that the client may not see come first in the response, with an error.
pub(super) fn describe<B: Backend>(call: &Call<B>, mut request: DescribeGroupsRequest) -> Pending {
    let rights = call.rights.clone();
    let wants_operations = request.include_authorized_operations;
    let groups = each_once(request.groups, Clone::clone);
    let (groups, rejected) =
        rights.divide(Operation::Describe, ResourceType::Group, groups, |group| group.as_str());
    request.groups = groups;
    let described = call.forward(request);
    call.respond_later(described.map(move |mut response| {
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            group.authorized_operations = on_group(&rights, wants_operations, &group.group_id);
        }
        let reject = |group| DescribedGroup::default().with_group_id(group).with_error_code(DENIED);
        response.groups.splice(..0, rejected.into_iter().map(reject));
        response
    }))
}

/// Groups that the client may not see are left out of the response.
pub(super) fn list<B: Backend>(call: &Call<B>, request: ListGroupsRequest) -> Pending {
    let rights = call.rights.clone();
    let listed = call.forward(request);
    call.respond_later(listed.map(move |mut response| {
        if !rights.could_cluster(Operation::Describe) {
            response
                .groups
                .retain(|group| rights.could(Operation::Describe, ResourceType::Group, &group.group_id));
        }
        response
    }))
}

/// Groups that the client may not delete come last in the response, with an error.
pub(super) fn delete<B: Backend>(call: &Call<B>, mut request: DeleteGroupsRequest) -> Pending {
    let groups = each_once(request.groups_names, Clone::clone);
    let (groups, rejected) =
        call.rights.divide(Operation::Delete, ResourceType::Group, groups, |group| group.as_str());
    request.groups_names = groups;
    let deleted = call.forward(request);
    let reject = |group| DeletableGroupResult::default().with_group_id(group).with_error_code(DENIED);
    call.respond_later(deleted.map(move |mut response: DeleteGroupsResponse| {
        response.results.extend(rejected.into_iter().map(reject));
        response
    }))
}
