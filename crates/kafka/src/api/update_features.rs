//! `UpdateFeatures` (KIP-584). Each feature has one supported level, so only a request for the current levels succeeds.

use kafka_protocol::{
    error::ResponseError,
    messages::{
        UpdateFeaturesRequest, UpdateFeaturesResponse, update_features_response::UpdatableFeatureResult,
    },
};

use super::{
    super::{backend::Failure, request::Envelope, response::Response},
    api_versions::FEATURES,
    failed,
};

pub(super) fn handle(envelope: Envelope, request: UpdateFeaturesRequest) -> Response {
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
        None if envelope.version >= 2 => response,
        None => {
            let result = |name| UpdatableFeatureResult::default().with_feature(name).with_error_message(None);
            response.with_results(updates.into_iter().map(|update| result(update.feature)).collect())
        }
    };
    Response::encode(envelope, &response)
}
