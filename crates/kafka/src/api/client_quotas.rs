//! `DescribeClientQuotas` and `AlterClientQuotas` (KIP-546): lists and changes the quotas of clients.

use chronik_quota::{Entity, Filter, InvalidFilter, Limits, QuotaChange, WireComponent};
use futures::{FutureExt, future::ready};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest,
        DescribeClientQuotasResponse,
        alter_client_quotas_request::{self, OpData},
        alter_client_quotas_response,
        describe_client_quotas_response::{self, ValueData},
    },
};

use super::{
    super::backend::{Backend, Failure},
    Call, Pending, failed, invalid, repeated, text,
};

pub(super) fn describe<B: Backend>(call: &Call<B>, request: DescribeClientQuotasRequest) -> Pending {
    let response = match filter(request) {
        Ok(filter) => {
            let quotas = call.node().quotas();
            let selected = quotas.iter().filter(|(entity, _)| filter.matches(entity));
            let entries = selected.map(|(entity, limits)| entry(entity, limits)).collect();
            DescribeClientQuotasResponse::default().with_entries(Some(entries))
        }
        Err(failure) => {
            let (code, message) = failed(failure);
            DescribeClientQuotasResponse::default()
                .with_error_code(code)
                .with_error_message(message)
                .with_entries(None)
        }
    };
    call.respond(&response)
}

fn filter(request: DescribeClientQuotasRequest) -> Result<Filter, Failure> {
    let components = request.components.into_iter().map(|component| WireComponent {
        entity_type: component.entity_type.to_string(),
        match_type: component.match_type,
        name: component._match.map(|name| name.to_string()),
    });
    Filter::new(components, request.strict).map_err(|invalid| {
        let error = match invalid {
            InvalidFilter::UnknownType(_) => ResponseError::UnsupportedVersion,
            _ => ResponseError::InvalidRequest,
        };
        Failure::new(error, invalid.to_string())
    })
}

fn entry(entity: &Entity, limits: &Limits) -> describe_client_quotas_response::EntryData {
    let part = |(kind, name): (chronik_quota::EntityType, Option<&str>)| {
        describe_client_quotas_response::EntityData::default()
            .with_entity_type(text(kind.name()))
            .with_entity_name(name.map(text))
    };
    let values = limits
        .iter()
        .map(|(key, limit)| ValueData::default().with_key(text(key.name())).with_value(limit.a_second()));
    describe_client_quotas_response::EntryData::default()
        .with_entity(entity.parts().map(part).collect())
        .with_values(values.collect())
}

/// The entity as a request names it, so that the client finds it again in the response.
type RequestedEntity = Vec<alter_client_quotas_request::EntityData>;

pub(super) fn alter<B: Backend>(call: &Call<B>, request: AlterClientQuotasRequest) -> Pending {
    let AlterClientQuotasRequest { entries, validate_only, .. } = request;
    let entities: Vec<_> = entries.iter().map(|entry| entity(&entry.entity)).collect();
    let twice = repeated(entities.iter().flatten());
    let planned: Vec<(RequestedEntity, Result<Vec<QuotaChange>, Failure>)> = entries
        .into_iter()
        .zip(&entities)
        .map(|(entry, entity)| {
            let entity = entity.clone().and_then(|entity| {
                if twice.contains(&entity) {
                    let message =
                        "an entity can be changed only once in a request; list all its quotas in one entry";
                    return Err(invalid(message));
                }
                Ok(entity)
            });
            (entry.entity, entity.and_then(|entity| changes(&entity, &entry.ops)))
        })
        .collect();
    let changes: Vec<_> =
        planned.iter().filter_map(|(_, changes)| changes.as_ref().ok()).flatten().cloned().collect();
    let altered = if changes.is_empty() {
        ready(Ok(())).boxed()
    } else {
        call.node().alter_quotas(call.identity(), changes, validate_only).boxed()
    };
    call.respond_later(altered.map(|altered| {
        let results = planned.into_iter().map(|(requested, changes)| {
            let entry = alter_client_quotas_response::EntryData::default().with_entity(echo(requested));
            let Err(failure) = changes.and_then(|_| altered.clone()) else { return entry };
            let (code, message) = failed(failure);
            entry.with_error_code(code).with_error_message(message)
        });
        AlterClientQuotasResponse::default().with_entries(results.collect())
    }))
}

pub(super) fn echo(requested: RequestedEntity) -> Vec<alter_client_quotas_response::EntityData> {
    let part = |part: alter_client_quotas_request::EntityData| {
        alter_client_quotas_response::EntityData::default()
            .with_entity_type(part.entity_type)
            .with_entity_name(part.entity_name)
    };
    requested.into_iter().map(part).collect()
}

fn entity(requested: &[alter_client_quotas_request::EntityData]) -> Result<Entity, Failure> {
    let parts = requested
        .iter()
        .map(|part| (part.entity_type.to_string(), part.entity_name.as_ref().map(ToString::to_string)));
    Entity::new(parts).map_err(|error| invalid(&error.to_string()))
}

fn changes(entity: &Entity, ops: &[OpData]) -> Result<Vec<QuotaChange>, Failure> {
    let twice = repeated(ops.iter().map(|op| &op.key));
    let change = |op: &OpData| {
        if twice.contains(&op.key) {
            return Err(invalid(&format!("{} can be set only once in a request", op.key)));
        }
        let limit = (!op.remove).then_some(op.value);
        QuotaChange::new(entity.clone(), &op.key, limit).map_err(|error| invalid(&error.to_string()))
    };
    ops.iter().map(change).collect()
}
