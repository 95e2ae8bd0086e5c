//! Cluster links. Only an admin may set where a link connects, because the nodes then send credentials there, and copy ACLs
//! from there.

use axum::extract::Query;
use axum::http::request::Parts;
use chronik_admin_types::v1::{
    ALTER_LINK, COMPARE_LINK, CREATE_LINK, DELETE_LINK, DESCRIBE_LINK, LIST_LINKS, LinkInfo,
    LinkVerification, Object, PAUSE_LINK, PROMOTE_LINKED, PromoteLinkedRequest, PromotionReport, REATTACH,
    RESUME_LINK, VERIFY_LINK, VerifyLinkRequest,
};
use chronik_operations::reattach::reattach;
use serde::Deserialize;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, OK};
use crate::call::Call;
use crate::filter;
use crate::parameters::{Name, Parameters};
use crate::route::Route;

/// The most topics that an audit entry names.
const MAX_NAMED: usize = 20;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_LINKS, async |call, ()| Ok(call.links.list().await)),
        Route::change(&CREATE_LINK, async |call, (), request| {
            call.audit(Object::Link(request.name.clone()))
                .record(call.links.create(request, &call.consequences))
                .await
        }),
        Route::read(&DESCRIBE_LINK, describe),
        Route::change(&ALTER_LINK, async |call, Name(link), request| {
            call.audit(Object::Link(link.clone()))
                .record(call.links.alter(&link, request, &call.consequences))
                .await
        }),
        Route::change(&DELETE_LINK, async |call, Name(link), _| {
            call.audit(Object::Link(link.clone())).record(call.links.delete(&link, call.dry_run)).await
        }),
        Route::change(&REATTACH, async |call, Name(link), request| {
            let all = if request.all { ", all promoted topics" } else { "" };
            let audit = call.audit(Object::from(listed(Some(&link), &request.topics) + all));
            audit.record(reattach(&call.links, &call.topic_changes, &link, request, &call.caller)).await
        }),
        Route::change(&PAUSE_LINK, async |call, Name(link), _| {
            call.audit(Object::Link(link.clone())).record(call.links.pause(&link, true, call.dry_run)).await
        }),
        Route::change(&RESUME_LINK, async |call, Name(link), _| {
            call.audit(Object::Link(link.clone())).record(call.links.pause(&link, false, call.dry_run)).await
        }),
        Route::change(&PROMOTE_LINKED, promote),
        Route::read_with_body(&COMPARE_LINK, async |call, Name(link), request| {
            Ok(call.links.clone().compare(link, request, &call.caller).await?)
        }),
        Route::read_with_body(&VERIFY_LINK, verify),
    ]
}

async fn describe(call: Call, Name(name): Name) -> Result<LinkInfo, ApiError> {
    let mut description = call.links.describe(&name, &call.caller).await?;
    if let Some(link) = call.context.metadata.image().link_named(&name).filter(|_| call.caller.is_admin()) {
        description.principals.clone_from(&link.options.principals);
    }
    Ok(description)
}

/// Names a link and the first topics, for an audit entry.
fn listed(link: Option<&String>, topics: &[String]) -> String {
    let mut objects = Vec::from_iter(link.map(|link| format!("link {link}")));
    objects.extend(topics.iter().take(MAX_NAMED).map(|topic| format!("topic {topic}")));
    objects.extend((topics.len() > MAX_NAMED).then(|| "further topics".to_owned()));
    objects.join(", ")
}

#[derive(Deserialize)]
struct PromotionQuery {
    run: Option<String>,
}

impl Parameters<0> for PromotionQuery {
    fn parse([]: [String; 0], head: &Parts) -> Result<Self, ApiError> {
        let query = Query::try_from_uri(&head.uri);
        Ok(query.map_err(|rejection| ApiError::invalid_query(&rejection, "the only parameter is run"))?.0)
    }
}

async fn promote(
    call: ChangeCall,
    PromotionQuery { run }: PromotionQuery,
    request: PromoteLinkedRequest,
) -> Result<Audited<PromotionReport>, ApiError> {
    let how = if request.force { " by force" } else { "" };
    let audit = call.audit(Object::from(listed(request.link.as_ref(), &request.topics) + how));
    let promotion = call.links.clone().promote(request, run, &call.caller);
    audit
        .record_with(promotion, |_, report| {
            let outcome = if report.promoted || call.dry_run { OK } else { "blocked" };
            report.progress.is_none().then_some(outcome)
        })
        .await
}

#[derive(Deserialize)]
struct VerificationQuery {
    partial: Option<bool>,
}

async fn verify(
    call: Call,
    Name(topic): Name,
    request: VerifyLinkRequest,
) -> Result<LinkVerification, ApiError> {
    // A client that expects an error for records that were not compared would take a partial result for a whole one.
    if filter::read::<VerificationQuery>(&call)?.partial == Some(false) {
        let hint = "omit the parameter, and check in the response which records were not compared";
        return Err(ApiError::bad_request("partial cannot be 'false'", hint));
    }
    Ok(call.links.clone().verify(&topic, request, &call.caller).await?)
}
