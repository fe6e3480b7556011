//! Requests that a broker forwards to the active controller.

use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::{CreateTopicsRequest, CreateTopicsResponse};

use crate::directories::started_apart;

#[test]
fn a_request_to_a_frozen_controller_is_sent_to_its_successor() {
    let (mut cluster, _) = started_apart(5);
    let active = cluster.active()[0];
    cluster.freeze(active, true);
    let topic = CreatableTopic { name: "late".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    let bytes = cluster.ask(3, &request, 7, 20_000).unwrap().expect("it is answered before request.timeout.ms");
    let response: CreateTopicsResponse<'_> = cluster.read(&bytes, 7).unwrap();
    assert_eq!(response.topics.iter().next().unwrap().error_code, 0);
}
