//! The records of the metadata log and of the internal topics.

use ottla_vocabulary::Uuid;
use ottla_wire::{
    GroupRecordKey, GroupRecordValue, MetadataRecord, OffsetCommitKey, OffsetCommitValue, TopicRecord, Union, WireError,
};

#[test]
fn a_metadata_record_stands_in_its_frame() {
    let record = MetadataRecord::from(TopicRecord { name: "foo".into(), topic_id: Uuid::ONE });
    let bytes = record.to_bytes(0).unwrap();
    assert_eq!(bytes, [&[1, 2, 0, 4][..], b"foo", &[0; 15], &[1, 0]].concat());
    assert_eq!(MetadataRecord::from_bytes(&bytes), Ok(record));
    let longer = [&bytes[..], &[9]].concat();
    assert_eq!(MetadataRecord::from_bytes(&longer), Err(WireError::Trailing { at: 24, left: 1 }));
}

#[test]
fn a_committed_offset_has_its_kind_in_the_key_and_its_version_in_the_value() {
    let key = GroupRecordKey::from(OffsetCommitKey { group: "g".into(), topic: "t".into(), partition: 3 });
    let key_bytes = key.to_bytes().unwrap();
    assert_eq!(key_bytes, [0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 3]);
    let read = GroupRecordKey::from_bytes(&key_bytes).unwrap();
    assert_eq!(read, key);
    let value = GroupRecordValue::from(OffsetCommitValue { offset: 42, ..Default::default() });
    let value_bytes = value.to_bytes(3).unwrap();
    assert_eq!(value_bytes[..2], [0, 3]);
    assert_eq!(GroupRecordValue::from_bytes(read.kind(), &value_bytes), Ok(value));
}

#[test]
fn an_unknown_kind_is_told_by_its_number() {
    let error = GroupRecordKey::from_bytes(&[0, 99, 1, 2]).unwrap_err();
    assert_eq!(error, WireError::UnknownKey { what: "group record", key: 99 });
    let error = MetadataRecord::from_bytes(&[1, 6, 0]).unwrap_err();
    assert_eq!(error, WireError::UnknownKey { what: "metadata record", key: 6 });
}
