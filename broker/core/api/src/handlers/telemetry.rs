//! GetTelemetrySubscriptions and PushTelemetry (KIP-714). They need no right.
//!
//! Kafka advertises them only when a plug-in receives the metrics. Here the metrics page always does.

use ottla_records::Codec;
use ottla_telemetry::Client;
use ottla_vocabulary::Uuid;
use ottla_wire::{
    ErrorCode, GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest,
    PushTelemetryResponse,
};

use crate::call::{Answered, Apis, Context, now};

/// The codecs that clients should use, in Kafka's order of preference.
const CODECS: [Codec; 4] = [Codec::Zstd, Codec::Lz4, Codec::Gzip, Codec::Snappy];

pub(crate) fn subscribe(apis: &Apis, context: &Context<'_>, request: &GetTelemetrySubscriptionsRequest) -> Answered {
    let telemetry = apis.node.telemetry();
    let id =
        if request.client_instance_id.is_zero() { telemetry.new_instance_id() } else { request.client_instance_id };
    let response = match telemetry.subscribe(&client(context, id), context.now.instant) {
        Ok(subscription) => GetTelemetrySubscriptionsResponse {
            client_instance_id: id,
            subscription_id: subscription.id(id),
            accepted_compression_types: CODECS.iter().map(|codec| codec.id() as i8).collect(),
            push_interval_ms: subscription.interval.as_millis() as i32,
            telemetry_max_bytes: context.view.config.network.telemetry_bytes_max as i32,
            delta_temporality: true,
            requested_metrics: subscription.metrics.into_iter().map(Into::into).collect(),
            ..Default::default()
        },
        Err(code) => GetTelemetrySubscriptionsResponse { error_code: code.code(), ..Default::default() },
    };
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&GetTelemetrySubscriptionsResponse { throttle_time_ms, ..response }).map(now)
}

pub(crate) fn push(apis: &Apis, context: &Context<'_>, request: &PushTelemetryRequest<'_>) -> Answered {
    let (client, bytes_max) =
        (client(context, request.client_instance_id), context.view.config.network.telemetry_bytes_max);
    let pushed = apis.node.telemetry().push(&client, request, bytes_max as usize, context.now.instant);
    let error_code = pushed.err().unwrap_or(ErrorCode::None).code();
    context.head.encode(&PushTelemetryResponse { throttle_time_ms: context.head.throttle(), error_code }).map(now)
}

fn client<'a>(context: &Context<'a>, instance_id: Uuid) -> Client<'a> {
    let (software_name, software_version) = context.peer.software();
    Client {
        instance_id,
        user: context.peer.principal.name(),
        client_id: context.client_id.unwrap_or_default(),
        software_name,
        software_version,
        address: context.peer.address,
    }
}
