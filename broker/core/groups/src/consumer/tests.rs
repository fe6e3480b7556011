//! Records that Apache Kafka 4.4.0 wrote for a static member of librdkafka, which subscribed to one topic by name and to another by a
//! regular expression, and then stopped.

use std::sync::Arc;

use ottla_metadata::Metadata;
use ottla_replicated::Machine;
use ottla_vocabulary::{GroupId, Offset, Uuid};
use ottla_wire::{MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord};

use super::change::Change;
use super::*;
use crate::{Record, Settings, Shard};

const GROUP: &str = "000867726f7570732d67";
const MEMBER: &str = "001642446844534b657454535373782b55696a33555a2b51";
const TOPIC_A: &str = "4ead82c7a44f43fcba90bf0a6d874ebd";
const TOPIC_B: &str = "3d790a56ac0e4379825c80488f27bdd9";

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn written_by_kafka() -> [(Vec<u8>, Vec<u8>); 6] {
    let member =
        "00000269027202630b2f3132372e302e302e31020967726f7570732d610e285e67726f7570732d622e2a29000493e00001000100";
    let assigned = format!("03{TOPIC_B}02000000000100050200000000{TOPIC_A}03000000000000000101000903{:016}", 0);
    [
        (format!("0005{GROUP}{MEMBER}"), member.to_owned()),
        (
            format!("0010{GROUP}000d285e67726f7570732d622e2a29"),
            "0000020967726f7570732d620000000000000d92000001a2ae86e76400".to_owned(),
        ),
        (format!("0003{GROUP}"), "0000000000030100088978b65b99e48ab4".to_owned()),
        (format!("0007{GROUP}{MEMBER}"), format!("000003{TOPIC_B}020000000000{TOPIC_A}0300000000000000010000")),
        (format!("0006{GROUP}"), "000000000003010008000001a2ae86fb53".to_owned()),
        (format!("0008{GROUP}{MEMBER}"), format!("0000fffffffe0000000200{assigned}0100")),
    ]
    .map(|(key, value)| (bytes(&key), bytes(&value)))
}

fn loaded() -> Shard<()> {
    let mut shard = Shard::new(Settings::default());
    for (key, value) in written_by_kafka() {
        let Ok(()) = shard.replay(Offset::ZERO, &Record::from_bytes(&key, Some(&value)).unwrap());
    }
    shard
}

#[test]
fn kafkas_records_are_read_and_written_byte_for_byte() {
    for (key, value) in written_by_kafka() {
        assert_eq!(Record::from_bytes(&key, Some(&value)).unwrap().to_bytes(), Ok((key, Some(value))));
    }
    let group = loaded().describe_consumer_group(&GroupId::new("groups-g")).unwrap();
    let [member] = group.members.as_slice() else { panic!("{group:?}") };
    assert_eq!((group.state, group.epoch, group.target_epoch), (State::Reconciling, 3, 3));
    assert_eq!((member.epoch, member.assignment.len(), &member.target), (-2, 3, &member.assignment));
    let profile = &member.profile;
    assert_eq!((profile.instance.as_deref(), profile.rack.as_deref()), (Some("i"), Some("r")));
    assert_eq!((profile.pattern.as_str(), &profile.classic), ("(^groups-b.*)", &None));
}

fn loaded_with_topics() -> Shard<()> {
    let mut metadata = Metadata::default();
    for (name, id, partitions) in [("groups-a", TOPIC_A, 2), ("groups-b", TOPIC_B, 1)] {
        let topic_id = Uuid(bytes(id).try_into().unwrap());
        metadata.replay(metadata.image().end, &TopicRecord { name: name.into(), topic_id }.into()).unwrap();
        for partition_id in 0..partitions {
            let partition = PartitionRecord { partition_id, topic_id, replicas: vec![1].into(), ..Default::default() };
            metadata.replay(metadata.image().end, &partition.into()).unwrap();
        }
    }
    let mut shard = loaded();
    shard.cluster.update(&Arc::new(metadata.image().clone()), true);
    shard
}

#[test]
fn the_topic_list_of_kafka_4_0_holds_until_a_topic_changes() {
    let cluster = loaded_with_topics().cluster;
    let matches = |id: &str, partitions: u32, names: &[&str]| {
        let value = bytes(&format!("000002{id}0967726f7570732d61{partitions:08x}010000"));
        cluster.matches_legacy(&value, &names.iter().copied().collect())
    };
    assert!(matches(TOPIC_A, 2, &["groups-a", "absent"]));
    assert!(!matches(TOPIC_A, 1, &["groups-a"]), "it has grown");
    assert!(!matches(TOPIC_B, 2, &["groups-a"]), "it was created again");
    assert!(!matches(TOPIC_A, 2, &["groups-a", "groups-b"]), "another has appeared");
}

#[test]
fn topics_are_hashed_as_kafka_hashes_them() {
    let shard = loaded_with_topics();
    let group = &shard.consumers[&GroupId::new("groups-g")];
    assert_eq!(shard.cluster.hash(&group.subscribed_topics()), group.epoch().topics_hash);
}

#[test]
fn a_broker_that_moves_to_another_rack_changes_the_hash_of_its_topics() {
    let (mut metadata, mut cluster) = (Metadata::default(), Cluster::default());
    // Applies a record, and returns the new hash if groups are told to compute it again.
    let mut apply = |record: MetadataRecord<'static>| {
        let end = metadata.image().end;
        metadata.replay(end, &record).unwrap();
        metadata.advance(end.next(), metadata.image().epoch);
        cluster.update(&Arc::new(metadata.image().clone()), true);
        cluster.partitions_changed_since(end).then(|| cluster.hash(&["t"].into()))
    };
    let broker =
        |rack: &'static str| RegisterBrokerRecord { broker_id: 1, rack: Some(rack.into()), ..Default::default() };
    let topic_id = Uuid([7; 16]);
    apply(broker("east").into());
    apply(TopicRecord { name: "t".into(), topic_id }.into());
    let partition = PartitionRecord { partition_id: 0, topic_id, replicas: vec![1].into(), ..Default::default() };
    let before = apply(partition.into()).unwrap();
    let after = apply(broker("west").into());
    assert!(after.is_some_and(|after| after != before), "{before} became {after:?}");
}

#[test]
fn partitions_without_an_assignment_epoch_get_the_member_epoch() {
    // Before 4.3 the tagged field with the assignment epochs did not exist.
    let value = bytes(&format!("000000000007000000060002{TOPIC_B}0200000000000100"));
    let record = Record::from_bytes(&bytes(&format!("0008{GROUP}{MEMBER}")), Some(&value)).unwrap();
    let Record::Consumer { change: Change::Current(_, Some(current)), .. } = record else { panic!("{record:?}") };
    assert_eq!(Vec::from_iter(current.assigned.into_values()), [7]);
}
