//! Client telemetry from end to end: a subscription is set, a client asks for it and pushes.

use ottla_records::{Codec, Compression};
use ottla_vocabulary::Uuid;
use ottla_wire::*;

use crate::configs::{DELETE, SET, alter, is_fine};
use crate::world::{World, read};

const CLIENT_METRICS: i8 = 16;

/// `MetricsData` with the delta sum `app.sent`, whose only point is the integer 3.
const SENT: &[u8] = b"\x0a\x1f\x12\x1d\x12\x1b\x0a\x08app.sent\x3a\x0f\x0a\x09\x31\x03\0\0\0\0\0\0\0\x10\x01\x18\x01";

/// Returns the instance id, the subscription id, and the requested metrics with their interval.
fn subscribe(world: &mut World, client_instance_id: Uuid) -> (Uuid, i32, String) {
    let bytes = world.ask(&GetTelemetrySubscriptionsRequest { client_instance_id }, 0);
    let response = read::<GetTelemetrySubscriptionsResponse<'_>>(&bytes, 0);
    assert_eq!((response.error_code, response.telemetry_max_bytes), (0, 100));
    let metrics: Vec<_> = response.requested_metrics.iter().collect();
    (response.client_instance_id, response.subscription_id, format!("{metrics:?} {}", response.push_interval_ms))
}

fn push(world: &mut World, client_instance_id: Uuid, subscription_id: i32, codec: Codec, plain: &[u8]) -> ErrorCode {
    let mut metrics = Vec::new();
    Compression::new(codec).compress(plain, &mut metrics).unwrap();
    let (compression_type, metrics) = (codec.id() as i8, metrics.into());
    let request =
        PushTelemetryRequest { client_instance_id, subscription_id, terminating: false, compression_type, metrics };
    world.pass(1000);
    ErrorCode::from_code(read::<PushTelemetryResponse>(&world.ask(&request, 0), 0).error_code)
}

fn pushed(world: &World) -> Vec<String> {
    let (_, clients) = world.node.telemetry().measure(world.now.instant);
    clients.iter().flat_map(|series| series.iter()).map(|(name, _, value)| format!("{name} {value}")).collect()
}

#[test]
fn a_client_follows_its_subscription_and_its_metrics_expire() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "telemetry.max.bytes=100");
    let settings =
        [("metrics", SET, "app."), ("interval.ms", SET, "1000"), ("match", SET, "client_software_name=my-.*")];
    assert!(is_fine(&alter(&mut world, CLIENT_METRICS, "mine", &settings)));
    let refused = (ErrorCode::InvalidConfig, "Illegal client matching pattern: client_id=(".to_owned());
    assert_eq!(alter(&mut world, CLIENT_METRICS, "wrong", &[("match", SET, "client_id=(")]), refused);
    drop(world);

    let mut world = World::new(folder.path(), "telemetry.max.bytes=100");
    assert_eq!(subscribe(&mut world, Uuid::ZERO).2, "[] 300000");
    let (client_software_name, client_software_version) = ("my-library".into(), "1.0".into());
    world.ask(&ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() }, 3);
    let (instance, subscription, asked) = subscribe(&mut world, Uuid::ZERO);
    assert_eq!(asked, "[\"app.\"] 1000");
    for (codec, plain, code) in [
        (Codec::Zstd, SENT, ErrorCode::None),
        (Codec::None, SENT, ErrorCode::None),
        (Codec::None, &SENT[1..], ErrorCode::InvalidRecord),
        (Codec::None, &SENT.repeat(4), ErrorCode::TelemetryTooLarge),
        (Codec::Zstd, &SENT.repeat(4), ErrorCode::InvalidRecord),
    ] {
        assert_eq!(push(&mut world, instance, subscription, codec, plain), code);
    }
    assert_eq!(pushed(&world), ["kafka_client_app_sent_total 6"]);

    assert!(is_fine(&alter(&mut world, CLIENT_METRICS, "mine", &[("metrics", DELETE, "")])));
    assert_eq!(push(&mut world, instance, subscription, Codec::None, SENT), ErrorCode::UnknownSubscriptionId);
    let (same, _, asked) = subscribe(&mut world, instance);
    assert_eq!((same, asked.as_str()), (instance, "[] 1000"));
    world.pass(60_000);
    assert_eq!(pushed(&world), [""; 0]);
}
