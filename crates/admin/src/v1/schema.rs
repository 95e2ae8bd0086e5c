//! The schema registry's routes for operators. Applications use [its own port](crate::registry).

use chronik_admin_types::v1::{
    ALTER_SUBJECT, CHECK_SCHEMAS, DELETE_SCHEMA, GROUP_SCHEMA_STOPS, LIST_SCHEMAS, LIST_SUBJECTS, Object,
    REGISTER_SCHEMA, REGISTRY_STATUS, RegistryStatus, SchemaChange, TOPIC_SCHEMAS,
};
use chronik_node::base::errors::ServiceError;
use chronik_registry_service::{SchemaFilter, SubjectFilter};
use serde::Deserialize;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, first_values};
use crate::filter;
use crate::parameters::Name;
use crate::route::Route;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UsageFilter {
    scan: Option<Scan>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Scan {
    Always,
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&REGISTRY_STATUS, async |call, ()| {
            Ok(RegistryStatus { enabled: call.context.metadata.image().has_schema_registry() })
        }),
        Route::read(&LIST_SUBJECTS, async |call, ()| {
            let filter: SubjectFilter = filter::read(&call)?;
            filter::check_limit(filter.limit)?;
            Ok(call.registry.list_subjects(filter, &call.caller).await?)
        }),
        Route::read(&LIST_SCHEMAS, async |call, ()| {
            let filter: SchemaFilter = filter::read(&call)?;
            filter::check_limit(filter.limit)?;
            Ok(call.registry.list_schemas(filter, &call.caller).await?)
        }),
        Route::read_with_body(&CHECK_SCHEMAS, async |call, (), request| {
            Ok(call.registry.check(request, &call.caller).await?)
        }),
        Route::change(&REGISTER_SCHEMA, async |call, (), request| {
            let object = subject_object(Some(&request.subject));
            audited(&call, object, call.registry.register(request, &call.caller, &call.consequences)).await
        }),
        Route::change(&DELETE_SCHEMA, async |call, (), request| {
            let object = subject_object(Some(&request.subject));
            audited(&call, object, call.registry.delete(request, &call.caller, &call.consequences)).await
        }),
        Route::change(&ALTER_SUBJECT, async |call, (), request| {
            let object = subject_object(request.subject.as_deref());
            audited(&call, object, call.registry.alter(request, &call.caller, &call.consequences)).await
        }),
        Route::read(&TOPIC_SCHEMAS, async |call, Name(topic)| {
            let UsageFilter { scan } = filter::read(&call)?;
            Ok(call.registry.topic_schemas(&topic, scan.is_some(), &call.caller).await?)
        }),
        Route::read(&GROUP_SCHEMA_STOPS, async |call, Name(group)| {
            Ok(call.registry.group_stops(&group, &call.caller).await?)
        }),
    ]
}

/// The object of a change of a subject, or of the registry's own settings.
pub(crate) fn subject_object(subject: Option<&str>) -> Object {
    subject
        .map_or_else(|| Object::Other("schema registry".to_owned()), |name| Object::Subject(name.to_owned()))
}

async fn audited(
    call: &ChangeCall,
    object: Object,
    change: impl Future<Output = Result<SchemaChange, ServiceError>>,
) -> Result<Audited<SchemaChange>, ApiError> {
    call.audit(object).record_effects(change, |it| first_values(it.changes.iter().cloned())).await
}
