//! The memory of producers is shared among users, also if a stand-in carries their batches.

use std::ops::Range;

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::cluster::Client;
use ottla_vocabulary::{Principal, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ErrorCode, ProduceRequest, ProduceResponse, Records};

use super::APART;
use super::zones::Zones;

/// Sends the first batch of each producer from a zone without the leader, and returns the result of the last one.
fn start_producers(zones: &mut Zones, user: &str, producers: Range<i64>) -> ErrorCode {
    let client = Client { principal: Principal::new("User", user), ..Client::in_zone("b") };
    let stand_in = zones.named(&client, 1, "diskless")[0];
    assert_ne!(Some(stand_in), zones.leader("diskless", 0));
    let mut connection = zones.cluster.connect(&client, stand_in);
    for id in producers.clone() {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(id),
            producer_epoch: ProducerEpoch(0),
            base_sequence: Sequence(0),
            ..BatchOptions::default()
        });
        builder.push(Timestamp(1_700_000_000_000), None, Some(b"a"), &[]);
        let batch = builder.finish().unwrap();
        let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) }].into();
        let topic_data =
            vec![TopicProduceData { name: "diskless".into(), partition_data, ..Default::default() }].into();
        let request = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data, ..Default::default() };
        connection.send(&zones.cluster, id, &request, 12);
    }
    loop {
        match connection.receive(&zones.cluster).unwrap() {
            None => zones.cluster.pass(5).unwrap(),
            Some((id, _)) if id + 1 < producers.end => {}
            Some((_, bytes)) => {
                let bytes = bytes.unwrap();
                let response: ProduceResponse<'_> = zones.cluster.read(&bytes, 12).unwrap();
                let topic = response.responses.iter().next().unwrap();
                return ErrorCode::from_code(topic.partition_responses.iter().next().unwrap().error_code);
            }
        }
    }
}

#[test]
fn a_user_who_leaks_producers_does_not_lock_out_another() {
    // A user gets about 1,600 producers with three replicas.
    let mut zones = Zones::start(APART, 1, "ottla.memory.limit.bytes=33554432\nottla.diskless.window.ms=10");
    assert_eq!(start_producers(&mut zones, "leaky", 0..1650), ErrorCode::NotEnoughReplicas);
    assert_eq!(start_producers(&mut zones, "modest", 5000..5001), ErrorCode::None);
}
