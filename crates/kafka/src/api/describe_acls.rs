//! `DescribeAcls` (KIP-140): the entries of the access control lists that a filter selects.

use std::collections::BTreeMap;

use chronik_acl::{Binding, Filter, Pattern, WireFilter};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DescribeAclsRequest, DescribeAclsResponse,
        describe_acls_response::{AclDescription, DescribeAclsResource},
    },
};

use super::{super::backend::Backend, Call, Pending, text};

pub(super) fn handle<B: Backend>(call: &Call<B>, request: DescribeAclsRequest) -> Pending {
    if !call.rights.are_limited() {
        let response = DescribeAclsResponse::default()
            .with_error_code(ResponseError::SecurityDisabled.code())
            .with_error_message(Some(text("No Authorizer is configured on the broker")));
        return call.respond(&response);
    }
    // A filter with an unknown code selects nothing, which is not an error.
    let selected = filter(request).map_or_default(|filter| call.node().acls(&filter));
    let mut resources: BTreeMap<Pattern, Vec<AclDescription>> = BTreeMap::new();
    for Binding { resource, principal, host, operation, permission } in selected {
        let description = AclDescription::default()
            .with_principal(text(principal))
            .with_host(text(host))
            .with_operation(operation.code())
            .with_permission_type(permission.code());
        resources.entry(resource).or_default().push(description);
    }
    let resources = resources.into_iter().map(|(resource, acls)| {
        DescribeAclsResource::default()
            .with_resource_type(resource.kind.code())
            .with_resource_name(text(resource.name))
            .with_pattern_type(resource.pattern.code())
            .with_acls(acls)
    });
    call.respond(&DescribeAclsResponse::default().with_resources(resources.collect()))
}

fn filter(request: DescribeAclsRequest) -> Option<Filter> {
    let wire = WireFilter {
        resource_type: request.resource_type_filter,
        resource_name: request.resource_name_filter.map(|name| name.to_string()),
        pattern_type: request.pattern_type_filter,
        principal: request.principal_filter.map(|principal| principal.to_string()),
        host: request.host_filter.map(|host| host.to_string()),
        operation: request.operation,
        permission_type: request.permission_type,
    };
    wire.try_into().ok()
}
