//! UpdateFeatures: raises and lowers finalized features. Needs Alter on the cluster.

use std::borrow::Cow;

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::features::{FeatureUpdate, UpgradeType};
use ottla_wire::update_features_response::UpdatableFeatureResult;
use ottla_wire::{ErrorCode, UpdateFeaturesRequest, UpdateFeaturesResponse};

use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields, millis};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UpdateFeaturesRequest<'_>,
) -> Result<Decided, Failure> {
    if !context.allows(Operation::Alter, Resource::Cluster) {
        let refusal = Refusal::of(ErrorCode::ClusterAuthorizationFailed);
        return encode(context.head, &[], Some(&refusal)).map(Decided::from);
    }
    let updates = request.feature_updates.iter().map(|update| {
        // Version 0 has only a flag that allows downgrades.
        let upgrade = match (context.version(), update.allow_downgrade) {
            (0, true) => UpgradeType::SafeDowngrade,
            (0, false) => UpgradeType::Upgrade,
            _ => UpgradeType::from_code(update.upgrade_type),
        };
        FeatureUpdate { name: update.feature.into_owned(), level: update.max_version_level, upgrade }
    });
    let updates: Vec<FeatureUpdate> = updates.collect();

    let replied = controller.update_features(context.view.config, &updates, request.validate_only, context.now);
    let (decided, commit_point) = replied.ok_or(Failure::NoController)?;

    let head = context.head;
    let names: Vec<String> = updates.into_iter().map(|update| update.name).collect();
    let refused = decided.err().map(|refusal| Refusal {
        code: refusal.code,
        message: refusal.message.map(|why| {
            format!("The update failed for all features since the following feature had an error: {why}").into()
        }),
    });
    let reply = encode(head, &names, refused.as_ref())?;
    let timeout = millis(request.timeout_ms);
    Ok(Decided::once(commit_point, timeout, reply, move |code| encode(head, &names, Some(&Refusal::of(code)))))
}

/// Encodes the response. Errors apply to the whole request; per-feature results are sent only on success and before
/// version 2.
fn encode(head: Head, names: &[String], refusal: Option<&Refusal>) -> Result<Encoded, Failure> {
    let results = names.iter().filter(|_| refusal.is_none() && head.version < 2).map(|name| UpdatableFeatureResult {
        feature: Cow::Borrowed(name),
        error_code: ErrorCode::None.code(),
        error_message: None,
    });
    let (error_code, error_message) = error_fields(refusal);
    head.encode(&UpdateFeaturesResponse {
        throttle_time_ms: head.throttle(),
        error_code,
        error_message,
        results: results.collect(),
    })
}
