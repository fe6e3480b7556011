//! The mutation quota is cluster-wide: the controller charges it, whichever broker a client uses.

use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::{AlterClientQuotasRequest, CreateTopicsRequest, CreateTopicsResponse, ErrorCode};

use crate::directories::started_apart;

#[test]
fn brokers_pass_the_controllers_throttle_on() {
    let (mut cluster, _) = started_apart(5);
    let entity = vec![EntityData { entity_type: "user".into(), entity_name: None }].into();
    let ops = vec![OpData { key: "controller_mutation_rate".into(), value: 0.1, remove: false }].into();
    let quota = AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }].into(), validate_only: false };
    cluster.ask(3, &quota, 1, 10_000).unwrap().unwrap();
    // The bucket holds 1.1 tokens, so three partitions are a debt of 19 seconds.
    for (place, code, throttle_ms) in
        [(4, ErrorCode::None, 0..1), (5, ErrorCode::ThrottlingQuotaExceeded, 18_000..19_001)]
    {
        let topic = CreatableTopic {
            name: format!("by-{place}").into(),
            num_partitions: 3,
            replication_factor: 1,
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        let bytes = cluster.ask(place, &request, 7, 10_000).unwrap().unwrap();
        let response: CreateTopicsResponse<'_> = cluster.read(&bytes, 7).unwrap();
        assert_eq!(response.topics.iter().next().unwrap().error_code, code.code());
        assert!(throttle_ms.contains(&response.throttle_time_ms), "{response:?}");
    }
}
