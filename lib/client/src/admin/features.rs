//! The features of a cluster (KIP-584): versions of protocols and formats that all nodes switch to together.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use ottla_wire::update_features_request::{FeatureUpdateKey, UpdateFeaturesRequest};
use ottla_wire::{ApiVersionsRequest, ApiVersionsResponse, UpdateFeaturesResponse};

use super::{Admin, Effect, check};
use crate::connection::Answer;
use crate::error::ClientError;

/// The first version of ApiVersions that lists features whose lowest level is 0.
pub(crate) const VERSION: i16 = 4;

/// A feature that the answering broker supports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Feature {
    /// The level that the cluster uses; 0 when the feature is off.
    pub level: i16,
    /// The levels that the broker supports.
    pub supported: RangeInclusive<i16>,
}

/// The direction in which a feature's level may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeatureChange {
    /// Only upward.
    Upgrade = 1,
    /// Also downward, if no metadata is lost.
    SafeDowngrade = 2,
    /// Also downward, even if metadata is lost.
    UnsafeDowngrade = 3,
}

impl Admin {
    /// Returns the features by name.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn features(&mut self) -> Result<BTreeMap<String, Feature>, ClientError> {
        read(&self.connection.call_up_to_version(VERSION, &request()).await?)
    }

    /// Sets the levels of features atomically.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `InvalidUpdateVersion`.
    pub async fn update_features(
        &mut self,
        levels: &BTreeMap<String, i16>,
        change: FeatureChange,
        effect: Effect,
    ) -> Result<(), ClientError> {
        let updates = levels.iter().map(|(name, level)| FeatureUpdateKey {
            feature: name.into(),
            max_version_level: *level,
            upgrade_type: change as i8,
            ..FeatureUpdateKey::default()
        });
        let request = UpdateFeaturesRequest {
            timeout_ms: self.connection.server_timeout(),
            feature_updates: updates.collect(),
            validate_only: effect == Effect::ValidateOnly,
        };
        let answer = self.connection.call(&request).await?;
        let response: UpdateFeaturesResponse<'_> = answer.read()?;
        check("UpdateFeatures", response.error_code, response.error_message.as_deref())?;
        let mut results = response.results.iter();
        results.try_for_each(|result| check("UpdateFeatures", result.error_code, result.error_message.as_deref()))
    }
}

/// Returns the ApiVersions request, whose response lists the features.
pub(crate) fn request() -> ApiVersionsRequest<'static> {
    ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}

/// Parses the response to [`request`].
pub(crate) fn read(answer: &Answer<'_>) -> Result<BTreeMap<String, Feature>, ClientError> {
    let response: ApiVersionsResponse<'_> = answer.read()?;
    check("ApiVersions", response.error_code, None)?;
    let supported = response.supported_features.iter();
    let mut features: BTreeMap<String, Feature> = supported
        .map(|one| (one.name.into_owned(), Feature { level: 0, supported: one.min_version..=one.max_version }))
        .collect();
    for finalized in &response.finalized_features {
        let level = finalized.max_version_level;
        features.entry(finalized.name.into_owned()).or_insert(Feature { level, supported: level..=level }).level =
            level;
    }
    Ok(features)
}
