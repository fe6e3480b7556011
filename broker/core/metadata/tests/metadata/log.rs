//! The encoding and the replay of batches.

use ottla_audit::Author;
use ottla_metadata::author::{decode_author, encode_author};
use ottla_metadata::image::MetadataVersion;
use ottla_metadata::log::{EncodeError, LogError, encode_batch, replay_batch};
use ottla_metadata::{Metadata, ReplayError};
use ottla_records::{BatchBuilder, BatchOptions, ControlRecordType, Decompressor, batches};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp, Uuid};
use ottla_wire::{KRaftVersionRecord, Message, MetadataRecord, NoOpRecord, PartitionRecord, TopicRecord};

const TOPIC: Uuid = Uuid([1; 16]);

fn replay(metadata: &mut Metadata, bytes: &[u8]) -> (Result<(), LogError>, usize) {
    let batch = batches(bytes).next().unwrap().unwrap();
    let mut controls = 0;
    let replayed = replay_batch(metadata, &batch, &mut Decompressor::new(), &mut |_, _| controls += 1);
    (replayed, controls)
}

fn encode(records: &[MetadataRecord<'_>], base: Offset) -> Vec<u8> {
    encode_batch(records, MetadataVersion::LATEST, base, LeaderEpoch(1), Timestamp(0)).unwrap()
}

#[test]
fn a_record_that_cannot_be_encoded_is_an_error() {
    let record = MetadataRecord::from(TopicRecord { name: "n".repeat(40_000).into(), topic_id: TOPIC });
    let encoded = encode_batch(&[record], MetadataVersion::LATEST, Offset(0), LeaderEpoch(1), Timestamp(0));
    assert!(matches!(encoded, Err(EncodeError::Record(_))));
}

#[test]
fn a_batch_that_fails_half_way_changes_nothing() {
    let mut metadata = Metadata::default();
    let topic = |name: &'static str, topic_id| MetadataRecord::from(TopicRecord { name: name.into(), topic_id });
    replay(&mut metadata, &encode(&[topic("kept", TOPIC)], Offset(0))).0.unwrap();
    let before = metadata.clone();
    let of_no_topic = PartitionRecord { topic_id: Uuid([9; 16]), ..PartitionRecord::default() }.into();
    let bytes = encode(&[topic("half", Uuid([2; 16])), of_no_topic], Offset(1));
    let (replayed, _) = replay(&mut metadata, &bytes);
    assert!(matches!(replayed, Err(LogError::Replay(ReplayError { offset: Offset(2), .. }))), "{replayed:?}");
    assert_eq!(metadata, before);
    replay(&mut metadata, &encode(&[topic("next", Uuid([3; 16]))], Offset(1))).0.unwrap();
    assert_eq!((metadata.image().topics.len(), metadata.image().end), (2, Offset(2)));
}

#[test]
fn control_records_are_reported_only_if_their_whole_batch_is_valid() {
    let options = BatchOptions {
        base_offset: Offset(0),
        partition_leader_epoch: LeaderEpoch(1),
        is_control: true,
        ..BatchOptions::default()
    };
    let mut builder = BatchBuilder::new(options);
    let version = KRaftVersionRecord { version: 0, k_raft_version: 1 }.to_bytes(0).unwrap();
    builder.push(Timestamp(0), Some(&ControlRecordType::KraftVersion.key()), Some(&version), &[]);
    builder.push(Timestamp(0), Some(&ControlRecordType::KraftVoters.key()), Some(b"no voters"), &[]);
    let mut metadata = Metadata::default();
    let (replayed, controls) = replay(&mut metadata, &builder.finish().unwrap());
    assert!(matches!(replayed, Err(LogError::Record { offset: Offset(1), .. })), "{replayed:?}");
    assert_eq!((controls, metadata), (0, Metadata::default()));
}

#[test]
fn a_reader_that_knows_no_authors_sees_a_record_without_effect() {
    let author = Author::new("User:deploy", "10.0.0.7", &"c".repeat(400), "DeleteTopics");
    let value = encode_author(&author);
    let plain = MetadataRecord::from(NoOpRecord {});
    assert_eq!(decode_author(&plain.to_bytes(0).unwrap()), None);
    assert_eq!(MetadataRecord::from_bytes(&value), Ok(plain));
    assert_eq!(decode_author(&value), Some(author));
}
