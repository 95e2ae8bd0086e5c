//! `CreateAcls` (KIP-140): adds entries to the access control lists.

use chronik_acl::{Binding, WireBinding};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        CreateAclsRequest, CreateAclsResponse, create_acls_request::AclCreation,
        create_acls_response::AclCreationResult,
    },
};

use super::{
    super::backend::{Backend, Failure},
    Call, Pending, check_count, failed, next_result,
};

/// The error message while access control lists are not applied.
pub(super) const NO_AUTHORIZER: &str = "No Authorizer is configured.";

pub(super) fn start<B: Backend>(call: &Call<B>, request: CreateAclsRequest) -> Pending {
    if !call.rights.are_limited() {
        let disabled = || respond(Err(Failure::new(ResponseError::SecurityDisabled, NO_AUTHORIZER)));
        let results = request.creations.iter().map(|_| disabled()).collect();
        return call.respond(&CreateAclsResponse::default().with_results(results));
    }
    if let Err(failure) = check_count(request.creations.len(), "ACLs") {
        let results = vec![respond(Err(failure)); request.creations.len()];
        return call.respond(&CreateAclsResponse::default().with_results(results));
    }
    let mut sound = Vec::new();
    let checked: Vec<Result<(), Failure>> = request
        .creations
        .into_iter()
        .map(|creation| binding(creation).map(|binding| sound.push(binding)))
        .collect();
    let created = call.node().create_acls(call.identity(), sound);
    call.respond_later(created.map(|created| {
        let mut created = created.into_iter();
        let results = checked.into_iter().map(|sound| sound.and_then(|()| next_result(&mut created)));
        CreateAclsResponse::default().with_results(results.map(respond).collect())
    }))
}

fn binding(creation: AclCreation) -> Result<Binding, Failure> {
    let wire = WireBinding {
        resource_type: creation.resource_type,
        resource_name: creation.resource_name.to_string(),
        resource_pattern_type: creation.resource_pattern_type,
        principal: creation.principal.to_string(),
        host: creation.host.to_string(),
        operation: creation.operation,
        permission_type: creation.permission_type,
    };
    wire.try_into().map_err(|error| Failure::new(ResponseError::InvalidRequest, format!("{error}")))
}

/// The message of a success is the empty text that the response has by default.
fn respond(result: Result<(), Failure>) -> AclCreationResult {
    let response = AclCreationResult::default();
    match result {
        Ok(()) => response,
        Err(failure) => {
            let (code, message) = failed(failure);
            response.with_error_code(code).with_error_message(message)
        }
    }
}
