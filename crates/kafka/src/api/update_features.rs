//! `UpdateFeatures` (KIP-584). Each feature has one supported level, so only a request for the current levels succeeds.

use kafka_protocol::{
    error::ResponseError,
    messages::{
        UpdateFeaturesRequest, UpdateFeaturesResponse, update_features_response::UpdatableFeatureResult,
    },
};

use super::{
    super::backend::{Backend, Failure},
    Call, Pending,
    api_versions::FEATURES,
    failed,
};

pub(super) fn handle<B: Backend>(call: &Call<B>, request: UpdateFeaturesRequest) -> Pending {
    // A feature that is not finalized has level 0.
    let level =
        |name: &str| FEATURES.into_iter().find(|(known, _)| *known == name).map_or(0, |(_, level)| level);
    let updates = request.feature_updates;
    let response = UpdateFeaturesResponse::default().with_error_message(None);
    // As in Kafka 4, one invalid update fails the whole request.
    let response = match updates.iter().find(|update| update.max_version_level != level(&update.feature)) {
        Some(update) => {
            let (name, wanted) = (&*update.feature, update.max_version_level);
            let message =
                format!("level {wanted} is not supported, only level {} of feature {name}", level(name));
            let (code, message) = failed(Failure::new(ResponseError::InvalidUpdateVersion, message));
            response.with_error_code(code).with_error_message(message)
        }
        None if call.version() >= 2 => response,
        None => {
            let result = |name| UpdatableFeatureResult::default().with_feature(name).with_error_message(None);
            response.with_results(updates.into_iter().map(|update| result(update.feature)).collect())
        }
    };
    call.respond(&response)
}
