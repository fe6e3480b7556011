//! ApiVersions: lists the supported API versions and features. It is every client's first request, and needs no right.
//!
//! An unknown version gets UNSUPPORTED_VERSION in a version 0 response, so that a newer client learns which version to
//! use. From version 5 on, a client names the cluster and node that it meant to reach (KIP-1242). If the address has
//! been reused, as happens with Kubernetes Services, the client is told to bootstrap again.

use std::borrow::Cow;

use ottla_metadata::image::features::KRAFT_VERSION;
use ottla_wire::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use ottla_wire::{ApiKey, ApiVersionsRequest, ApiVersionsResponse, ErrorCode, Reader};

use super::envelope::is_forwarded;
use crate::call::served::{SERVED, is_served, is_version_served};
use crate::call::{Apis, Context, Encoded, Failure, read};

/// Decodes the request itself, because the body of an unknown version cannot be read.
pub(crate) fn handle<'a>(apis: &Apis, context: &Context<'a>, reader: &mut Reader<'a>) -> Result<Encoded, Failure> {
    if !is_version_served(ApiKey::ApiVersions, context.version()) {
        return unknown_version(context);
    }
    let request: &ApiVersionsRequest<'_> = &read(context, reader)?;
    let refusal = if 3 <= context.version() && !is_valid(request) {
        Some(ErrorCode::InvalidRequest)
    } else if 5 <= context.version() && !context.is_at_controller() && is_meant_for_another(context, request) {
        Some(ErrorCode::RebootstrapRequired)
    } else {
        None
    };
    if 3 <= context.version() && refusal.is_none() {
        context.peer.on_api_versions(&request.client_software_name, &request.client_software_version);
    }
    let answer = match refusal {
        Some(code) => ApiVersionsResponse {
            error_code: code.code(),
            throttle_time_ms: context.head.throttle(),
            ..ApiVersionsResponse::default()
        },
        None => describe(apis, context),
    };
    context.head.encode(&answer)
}

/// Builds the response to an unknown version.
fn unknown_version(context: &Context<'_>) -> Result<Encoded, Failure> {
    let info = ApiKey::ApiVersions.facts();
    let own =
        ApiVersion { api_key: ApiKey::ApiVersions.key(), min_version: info.version_min, max_version: info.version_max };
    let answer = ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        api_keys: vec![own].into(),
        ..ApiVersionsResponse::default()
    };
    context.head.encode_in(&answer, 0)
}

/// Returns whether the request is valid. The software name and version end up in metric names, so they may contain only
/// letters, digits, dots and dashes, and must start and end with a letter or digit. The cluster id and node id must be
/// both present or both absent.
fn is_valid(request: &ApiVersionsRequest<'_>) -> bool {
    let is_word = |text: &str| {
        let ends = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
        let bytes = text.as_bytes();
        let inner = bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-'));
        inner && ends(bytes.first()) && ends(bytes.last())
    };
    let names_both_or_none = request.cluster_id.is_some() == (request.node_id != -1);
    is_word(&request.client_software_name) && is_word(&request.client_software_version) && names_both_or_none
}

fn is_meant_for_another(context: &Context<'_>, request: &ApiVersionsRequest<'_>) -> bool {
    let other_cluster = request.cluster_id.as_deref().is_some_and(|id| id != context.view.cluster_id);
    let other_node = request.node_id != -1 && request.node_id != context.view.node_id.0;
    other_cluster || other_node
}

fn describe(apis: &Apis, context: &Context<'_>) -> ApiVersionsResponse<'static> {
    let here = SERVED.iter().filter(|api| is_served(**api, context.peer.listener.role));
    // Requests are forwarded as they are, and the active controller may be an older Apache Kafka.
    let of_controller = apis.node.controller.active_versions().filter(|_| !context.is_at_controller());
    let api_keys = here.filter_map(|api| {
        let max_version = match &of_controller {
            Some(versions) if is_forwarded(*api) => api.advertised_max().min(*versions.get(&api.key())?),
            _ => api.advertised_max(),
        };
        Some(ApiVersion { api_key: api.key(), min_version: api.advertised_min(), max_version })
    });
    // The level of `kraft.version` belongs to the quorum rather than the image.
    let kraft_version = apis.node.controller.kraft_version();
    let image = context.view.image;
    let supported = image.features.supported().into_iter().map(|(name, range)| SupportedFeatureKey {
        name: Cow::Owned(name),
        // Before version 4, clients cannot parse a minimum of 0 (KAFKA-17011), so Kafka omits those features.
        min_version: range.min,
        max_version: range.max,
    });
    let supported = supported.filter(|feature| 4 <= context.version() || feature.min_version != 0);
    let finalized = |name: &str, level: i16| FinalizedFeatureKey {
        name: Cow::Owned(name.to_owned()),
        max_version_level: level,
        min_version_level: level,
    };
    let mut finalized_features: Vec<_> =
        image.features.levels.iter().map(|(name, level)| finalized(name, *level)).collect();
    if let Some(version) = image.features.metadata_version {
        finalized_features.push(finalized(ottla_metadata::image::features::METADATA_VERSION, version.0));
        finalized_features.extend((0 < kraft_version).then(|| finalized(KRAFT_VERSION, kraft_version)));
    }
    ApiVersionsResponse {
        error_code: ErrorCode::None.code(),
        api_keys: api_keys.collect(),
        throttle_time_ms: context.head.throttle(),
        supported_features: supported.collect(),
        // As in Kafka, the epoch of the finalized features is the last offset in the image.
        finalized_features_epoch: image.end.0 - 1,
        finalized_features: finalized_features.into(),
        zk_migration_ready: false,
    }
}
