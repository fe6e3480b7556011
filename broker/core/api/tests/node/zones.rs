//! The bytes of records are counted by cause and path. The node is in `rack-1`, and brokers 2 and 3 in racks of their own.

use ottla_api::zones::{Cause, Path};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::frame::request_frame;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ErrorCode, FetchRequest, Message, ProduceRequest, Records};

use crate::nearest::Racks;
use crate::quotas::alteration;
use crate::reassignments::reassign;
use crate::world::{Came, World, batch, later, produced, reply, values};

const RACK: &str = "broker.rack=rack-1";

/// Returns the counters that are not zero.
fn counted(world: &World) -> Vec<(Cause, Path, u64)> {
    let all = Cause::ALL.into_iter().flat_map(|(cause, _)| Path::ALL.map(|(path, _)| (cause, path)));
    let all = all.map(|(cause, path)| (cause, path, world.apis.zone_traffic.bytes(cause, path)));
    all.filter(|(_, _, bytes)| 0 < *bytes).collect()
}

/// Returns the length of the batch that [`produce`] sends.
fn length() -> u64 {
    batch(&["a"], None).len() as u64
}

fn send<'a>(world: &mut World, client_id: Option<&str>, request: &impl Message<'a>, version: i16) -> Came {
    world.send_frame(&request_frame(request, version, 5, client_id).unwrap().into_bytes()[4..])
}

/// Sends one batch to each partition, and returns the error code of the first.
fn produce(world: &mut World, client_id: Option<&str>, partitions: &[i32]) -> ErrorCode {
    let records = batch(&["a"], None);
    let data = partitions.iter().map(|&index| PartitionProduceData { index, records: Some(Records::Bytes(&records)) });
    let topic =
        TopicProduceData { topic_id: world.topic_id("flights"), partition_data: data.collect(), ..Default::default() };
    let request = ProduceRequest { acks: 1, timeout_ms: 1000, topic_data: vec![topic].into(), ..Default::default() };
    produced(&reply(send(world, client_id, &request, 13))).0
}

/// Fetches from the beginning, and waits if nothing is committed.
fn consume(world: &mut World, client_id: Option<&str>, rack: &str) -> Came {
    let partitions = vec![FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() }].into();
    let topics = vec![FetchTopic { topic_id: world.topic_id("flights"), partitions, ..Default::default() }].into();
    let request = FetchRequest { max_wait_ms: 500, min_bytes: 1, topics, rack_id: rack.into(), ..Default::default() };
    send(world, client_id, &request, 17)
}

#[test]
fn a_client_names_its_zone_in_its_id_and_a_consumer_also_in_its_rack() {
    use Path::{CrossZone, SameZone, Unknown};
    for (config, client_id, rack, of_producer, of_consumer, of_followers) in [
        (RACK, Some("diskless_az=rack-1"), "", SameZone, SameZone, CrossZone),
        (RACK, Some("shop, diskless_az=rack-2,-consumer-1"), "rack-1", CrossZone, CrossZone, CrossZone),
        (RACK, Some("automq_type=producer&automq_az=rack-3"), "", CrossZone, CrossZone, CrossZone),
        (RACK, Some("diskless_az=rack-4"), "rack-1", Unknown, SameZone, CrossZone),
        (RACK, Some("no_diskless_az=rack-1,diskless_az="), "rack-4", Unknown, Unknown, CrossZone),
        (RACK, None, "rack-2", Unknown, CrossZone, CrossZone),
        ("", Some("diskless_az=rack-2"), "rack-2", Unknown, Unknown, Unknown),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let mut racks = Racks::new(folder.path(), config);
        assert_eq!(produce(&mut racks.world, client_id, &[0]), ErrorCode::None);
        let waiting = later(&consume(&mut racks.world, client_id, rack));
        for (id, offset) in [(2, 0), (3, 0), (2, 1), (3, 1)] {
            drop(racks.replicate(id, offset, (0, -1)));
        }
        assert_eq!(values(&racks.world.late(waiting).unwrap()), Ok(vec!["a".to_owned()]));
        let expected = [
            (Cause::Producers, of_producer, length()),
            (Cause::Replication, of_followers, 2 * length()),
            (Cause::Consumers, of_consumer, length()),
        ];
        assert_eq!(counted(&racks.world), expected, "{config} {client_id:?} {rack}");
    }
}

#[test]
fn a_replica_that_is_being_added_counts_as_a_move() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "broker.rack=rack-2");
    assert_eq!(produce(&mut racks.world, None, &[0]), ErrorCode::None);
    for replicas in [vec![1, 2], vec![1, 2, 3]] {
        assert_eq!(reassign(&mut racks.world, "flights", Some(replicas), true), ErrorCode::None);
    }
    for id in [2, 3] {
        assert_eq!(values(&reply(racks.replicate_in(id, 0, (-1, -1), (0, -1)))), Ok(vec!["a".to_owned()]));
    }
    let expected = [(Cause::Replication, Path::SameZone, length()), (Cause::Moves, Path::CrossZone, length())];
    assert_eq!(counted(&racks.world)[1..], expected);
}

#[test]
fn rejected_batches_have_travelled_and_withheld_ones_have_not() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(produce(&mut world, None, &[7, 0]), ErrorCode::UnknownTopicOrPartition);
    world.ask(&alteration(&["user consumer_byte_rate=30"]), 1);
    let received: usize = (0..20).map(|_| values(&reply(consume(&mut world, None, ""))).unwrap().len()).sum();
    assert!((1..20).contains(&received), "the quota withholds some responses; got {received}");
    let expected = [
        (Cause::Producers, Path::Unknown, 2 * length()),
        (Cause::Consumers, Path::Unknown, received as u64 * length()),
    ];
    assert_eq!(counted(&world), expected);
}
