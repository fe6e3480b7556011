//! The tables of APIs are complete, and agree with each other.

use ottla_api::internals::REFUSABLE_KEYS;
use ottla_api::served::{SERVED, is_version_served};
use ottla_wire::ApiKey;

#[test]
fn the_table_is_in_order_and_old_produce_is_advertised_but_not_served() {
    assert!(SERVED.is_sorted());
    assert!(!is_version_served(ApiKey::Produce, 2) && ApiKey::Produce.advertised_min() == 0);
    assert!(!is_version_served(ApiKey::InitProducerId, 6), "two-phase commit is not stable");
}

#[test]
fn every_api_with_arrays_is_in_the_table() {
    use ApiKey::*;
    let counted_elsewhere = [Envelope, Produce];
    #[rustfmt::skip]
    let without_arrays = [
        AddOffsetsToTxn, AllocateProducerIds, ApiVersions, DescribeAcls, DescribeCluster, EndTxn,
        ExpireDelegationToken, GetTelemetrySubscriptions, Heartbeat, InitProducerId, ListConfigResources,
        PushTelemetry, RemoveRaftVoter, RenewDelegationToken, SaslAuthenticate, SaslHandshake, UnregisterBroker,
        UnregisterController,
    ];
    for api in SERVED {
        let is_exempt = counted_elsewhere.contains(api) || without_arrays.contains(api);
        assert_eq!(REFUSABLE_KEYS.contains(&api.key()), !is_exempt, "{api:?}");
    }
}
