//! `DescribeUserScramCredentials` and `AlterUserScramCredentials` (KIP-554): lists and changes the
//! credentials of users.
//!
//! The client salts the password itself, so the broker never sees it. The stored credential is derived from
//! the salted password.

use std::collections::{BTreeMap, BTreeSet};

use chronik_sasl::{CredentialError, ScramCredential, ScramMechanism, UserChange, is_user_name};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
        DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
        alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
        alter_user_scram_credentials_response::AlterUserScramCredentialsResult,
        describe_user_scram_credentials_response::{CredentialInfo, DescribeUserScramCredentialsResult},
    },
};

use super::{
    super::backend::{Backend, Failure},
    Call, Pending, check_count, failed, repeated, text,
};

type CredentialInfos = Vec<(ScramMechanism, u32)>;

pub(super) fn describe<B: Backend>(call: &Call<B>, request: DescribeUserScramCredentialsRequest) -> Pending {
    let users: BTreeMap<String, CredentialInfos> = call.node().users().into_iter().collect();
    let requested = request.users.unwrap_or_default();
    let results = if requested.is_empty() {
        users.into_iter().map(|(user, known)| respond(&user, Ok(known))).collect()
    } else {
        let names: Vec<String> = requested.into_iter().map(|user| user.name.to_string()).collect();
        let twice = repeated(names.iter());
        let one_by_one = names.iter().collect::<BTreeSet<_>>().into_iter();
        let find = |name: &String| match users.get(name) {
            _ if twice.contains(&name) => Err(Failure::new(
                ResponseError::DuplicateResource,
                format!(
                    "Cannot describe SCRAM credentials for the same user twice in a single request: {name}"
                ),
            )),
            Some(known) => Ok(known.clone()),
            None => Err(Failure::new(
                ResponseError::ResourceNotFound,
                format!("Attempt to describe a user credential that does not exist: {name}"),
            )),
        };
        one_by_one.map(|name| respond(name, find(name))).collect()
    };
    call.respond(&DescribeUserScramCredentialsResponse::default().with_results(results))
}

fn respond(user: &str, known: Result<CredentialInfos, Failure>) -> DescribeUserScramCredentialsResult {
    let result = DescribeUserScramCredentialsResult::default().with_user(text(user));
    match known {
        Ok(known) => {
            let info = |(mechanism, iterations): (ScramMechanism, u32)| {
                CredentialInfo::default()
                    .with_mechanism(mechanism.number())
                    .with_iterations(iterations as i32)
            };
            result.with_credential_infos(known.into_iter().map(info).collect())
        }
        Err(failure) => {
            let (code, message) = failed(failure);
            result.with_error_code(code).with_error_message(message)
        }
    }
}

/// For each user that a request names: the change to make, or the error.
type PlannedChanges = BTreeMap<String, Result<UserChange, Failure>>;

pub(super) fn alter<B: Backend>(call: &Call<B>, request: AlterUserScramCredentialsRequest) -> Pending {
    let known: BTreeMap<String, CredentialInfos> = call.node().users().into_iter().collect();
    let within_limit = check_count(request.deletions.len() + request.upsertions.len(), "credentials");
    let mut planned = PlannedChanges::new();
    for deletion in request.deletions {
        let user = deletion.name.to_string();
        let change = within_limit.clone().and_then(|()| remove(&known, deletion));
        plan(&mut planned, user, change);
    }
    for upsertion in request.upsertions {
        let user = upsertion.name.to_string();
        plan(&mut planned, user, within_limit.clone().and_then(|()| set(upsertion)));
    }
    let changes: Vec<_> = planned.values().filter_map(|change| change.clone().ok()).collect();
    let altered = if changes.is_empty() {
        futures::future::ready(Ok(())).boxed()
    } else {
        call.node().alter_users(call.identity(), changes).boxed()
    };
    call.respond_later(altered.map(move |altered| {
        let result = |(user, change): (String, Result<UserChange, Failure>)| {
            let done = change.and_then(|_| altered.clone());
            let result = AlterUserScramCredentialsResult::default().with_user(text(user));
            let Err(failure) = done else { return result };
            let (code, message) = failed(failure);
            result.with_error_code(code).with_error_message(message)
        };
        AlterUserScramCredentialsResponse::default().with_results(planned.into_iter().map(result).collect())
    }))
}

/// Plans the change of a user. A request may change each user only once: a second change turns the first into
/// an error.
fn plan(planned: &mut PlannedChanges, user: String, change: Result<UserChange, Failure>) {
    let twice = || {
        Err(Failure::new(
            ResponseError::DuplicateResource,
            "A user credential cannot be altered twice in the same request",
        ))
    };
    planned
        .entry(user)
        .and_modify(|first| {
            if first.is_ok() {
                *first = twice();
            }
        })
        .or_insert(change);
}

fn remove(
    known: &BTreeMap<String, CredentialInfos>,
    deletion: ScramCredentialDeletion,
) -> Result<UserChange, Failure> {
    let user = user_name(&deletion.name)?;
    let mechanism = mechanism(deletion.mechanism)?;
    if !known.get(&user).is_some_and(|known| known.iter().any(|(its, _)| *its == mechanism)) {
        let message = "Attempt to delete a user credential that does not exist";
        return Err(Failure::new(ResponseError::ResourceNotFound, message));
    }
    Ok(UserChange::Remove { user, mechanism })
}

fn set(upsertion: ScramCredentialUpsertion) -> Result<UserChange, Failure> {
    let user = user_name(&upsertion.name)?;
    let mechanism = mechanism(upsertion.mechanism)?;
    let iterations = u32::try_from(upsertion.iterations).unwrap_or(0);
    let (salted, salt) = (&upsertion.salted_password, upsertion.salt.to_vec());
    let credential = ScramCredential::from_salted_password(mechanism, salted, salt, iterations);
    let credential = credential.map_err(|error| match error {
        CredentialError::TooFewIterations(_) => unacceptable("Too few iterations"),
        CredentialError::TooManyIterations(_) => unacceptable("Too many iterations"),
        other => unacceptable(&other.to_string()),
    })?;
    Ok(UserChange::Set { user, credential })
}

fn user_name(name: &str) -> Result<String, Failure> {
    match name {
        "" => Err(unacceptable("Username must not be empty")),
        name if !is_user_name(name) => Err(unacceptable("Username is too long or contains a NUL character")),
        name => Ok(name.to_owned()),
    }
}

fn mechanism(number: i8) -> Result<ScramMechanism, Failure> {
    let unknown = || Failure::new(ResponseError::UnsupportedSaslMechanism, "Unknown SCRAM mechanism");
    ScramMechanism::from_number(number).ok_or_else(unknown)
}

fn unacceptable(message: &str) -> Failure {
    Failure::new(ResponseError::UnacceptableCredential, message)
}
