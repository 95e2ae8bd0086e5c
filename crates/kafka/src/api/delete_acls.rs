//! `DeleteAcls` (KIP-140): deletes the entries of the access control lists that filters select.

use chronik_acl::{Binding, Filter, WireFilter};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DeleteAclsRequest, DeleteAclsResponse,
        delete_acls_request::DeleteAclsFilter,
        delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl},
    },
};

use super::{
    super::backend::{Backend, Failure},
    Call, Pending,
    create_acls::NO_AUTHORIZER,
    failed, next_result, text,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: DeleteAclsRequest) -> Pending {
    if !call.rights.are_limited() {
        let disabled = || respond(Err(Failure::new(ResponseError::SecurityDisabled, NO_AUTHORIZER)));
        let results = request.filters.iter().map(|_| disabled()).collect();
        return call.respond(&DeleteAclsResponse::default().with_filter_results(results));
    }
    let mut sound = Vec::new();
    let checked: Vec<Result<(), Failure>> = request
        .filters
        .into_iter()
        .map(|requested| filter(requested).map(|filter| sound.push(filter)))
        .collect();
    let requested = sound.len();
    let deleted = call.node().delete_acls(call.identity(), sound);
    call.respond_later(deleted.map(move |deleted| {
        // The filters succeed or fail together.
        let deleted: Vec<_> = match deleted {
            Ok(deleted) => deleted.into_iter().map(Ok).collect(),
            Err(failure) => vec![Err(failure); requested],
        };
        let mut deleted = deleted.into_iter();
        let results = checked.into_iter().map(|sound| sound.and_then(|()| next_result(&mut deleted)));
        DeleteAclsResponse::default().with_filter_results(results.map(respond).collect())
    }))
}

fn filter(requested: DeleteAclsFilter) -> Result<Filter, Failure> {
    let wire = WireFilter {
        resource_type: requested.resource_type_filter,
        resource_name: requested.resource_name_filter.map(|name| name.to_string()),
        pattern_type: requested.pattern_type_filter,
        principal: requested.principal_filter.map(|principal| principal.to_string()),
        host: requested.host_filter.map(|host| host.to_string()),
        operation: requested.operation,
        permission_type: requested.permission_type,
    };
    wire.try_into().map_err(|error| Failure::new(ResponseError::InvalidRequest, format!("{error}")))
}

fn respond(result: Result<Vec<Binding>, Failure>) -> DeleteAclsFilterResult {
    let response = DeleteAclsFilterResult::default();
    match result {
        Ok(deleted) => {
            let matching = deleted.into_iter().map(respond_binding).collect();
            response.with_error_message(None).with_matching_acls(matching)
        }
        Err(failure) => {
            let (code, message) = failed(failure);
            response.with_error_code(code).with_error_message(message)
        }
    }
}

fn respond_binding(binding: Binding) -> DeleteAclsMatchingAcl {
    let Binding { resource, principal, host, operation, permission } = binding;
    DeleteAclsMatchingAcl::default()
        .with_error_message(None)
        .with_resource_type(resource.kind.code())
        .with_resource_name(text(resource.name))
        .with_pattern_type(resource.pattern.code())
        .with_principal(text(principal))
        .with_host(text(host))
        .with_operation(operation.code())
        .with_permission_type(permission.code())
}
