//! Serialization of the records of `__consumer_offsets`.
//!
//! Records of types that Kafka 4.4 does not have are skipped.

use ottla_vocabulary::{GroupId, LeaderEpoch, MemberId, Offset, PartitionIndex, Timestamp, TopicId, TopicName};
use ottla_wire::group_metadata_value::{GroupMetadataValue, MemberMetadata};
use ottla_wire::{
    GroupMetadataKey, GroupRecordKey, GroupRecordValue, LegacyOffsetCommitKey, OffsetCommitKey, OffsetCommitValue,
    WireError,
};

use crate::consumer::{self, change::Change, decode};
use crate::offsets::Place;
use crate::request::Committed;
use crate::share;
use crate::streams;

/// The version of a classic group's record that Kafka writes. All releases since 2.3 can read it.
const GROUP_METADATA: i16 = 3;
/// The version of a committed offset with a leader epoch and without a topic id.
const OFFSET_COMMIT: i16 = 3;
/// The only version in which Kafka has an explicit expiry time.
const OFFSET_COMMIT_EXPIRING: i16 = 1;
/// The first version with a topic id.
const OFFSET_COMMIT_WITH_ID: i16 = 4;

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A group's committed offset for a partition.
    Offset {
        /// The group.
        group: GroupId,
        /// The topic.
        topic: TopicName,
        /// The partition.
        partition: PartitionIndex,
        /// The offset, or `None` for a tombstone.
        committed: Option<Committed>,
    },
    /// A classic group's generation.
    Group {
        /// The group.
        group: GroupId,
        /// The generation, or `None` for a tombstone.
        generation: Option<Generation>,
    },
    /// A change of a consumer group.
    Consumer {
        /// The group.
        group: GroupId,
        /// The change.
        change: Change,
    },
    /// A change of a share group.
    Share {
        /// The group.
        group: GroupId,
        /// The change.
        change: share::change::Change,
    },
    /// A change of a streams group.
    Streams {
        /// The group.
        group: GroupId,
        /// The change.
        change: streams::change::Change,
    },
    /// A record of a type that a newer Kafka has added.
    Unknown {
        /// The raw key.
        key: Vec<u8>,
        /// The raw value, or `None` for a tombstone.
        value: Option<Vec<u8>>,
    },
}

/// The persistent state of a classic group's generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Generation {
    /// The protocol type, such as `consumer` or `connect`.
    pub protocol_type: String,
    /// Its number.
    pub number: i32,
    /// The chosen protocol; none in an empty group.
    pub protocol: Option<String>,
    /// The leader; none in an empty group.
    pub leader: Option<MemberId>,
    /// When the group entered its state.
    pub since: Option<Timestamp>,
    /// The members with their assignments.
    pub members: Vec<GenerationMember>,
}

/// The persistent state of a member of a generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenerationMember {
    /// Its id.
    pub member: MemberId,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client id of its requests.
    pub client_id: String,
    /// The address of its requests.
    pub client_host: String,
    /// Its rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// Its session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// Its metadata for the chosen protocol.
    pub subscription: Vec<u8>,
    /// Its assignment.
    pub assignment: Vec<u8>,
}

impl Record {
    /// Returns the record of a committed offset, or its tombstone.
    pub(crate) fn offset(group: &GroupId, (topic, partition): &Place, committed: Option<Committed>) -> Record {
        Record::Offset { group: group.clone(), topic: topic.clone(), partition: *partition, committed }
    }

    /// Returns the group, unless the type is unknown.
    pub fn group(&self) -> Option<&GroupId> {
        match self {
            Record::Offset { group, .. }
            | Record::Group { group, .. }
            | Record::Consumer { group, .. }
            | Record::Share { group, .. }
            | Record::Streams { group, .. } => Some(group),
            Record::Unknown { .. } => None,
        }
    }

    /// Serializes the key and the value. A tombstone has no value.
    ///
    /// # Errors
    /// If a string is too long to encode, which cannot happen for strings from a request.
    pub fn to_bytes(&self) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
        match self {
            Record::Offset { group, topic, partition, committed } => {
                let key = OffsetCommitKey {
                    group: group.as_str().into(),
                    topic: topic.as_str().into(),
                    partition: partition.0,
                };
                let value = committed.as_ref().map(offset_value).transpose()?;
                Ok((GroupRecordKey::from(key).to_bytes()?, value))
            }
            Record::Group { group, generation } => {
                let key = GroupMetadataKey { group: group.as_str().into() };
                let value = generation.as_ref().map(group_value).transpose()?;
                Ok((GroupRecordKey::from(key).to_bytes()?, value))
            }
            Record::Consumer { group, change } => consumer::write(group, change),
            Record::Share { group, change } => share::write(group, change),
            Record::Streams { group, change } => streams::write(group, change),
            Record::Unknown { key, value } => Ok((key.clone(), value.clone())),
        }
    }

    /// Parses a record.
    ///
    /// # Errors
    /// If the record has a known type but an unknown version, is corrupt, or has an invalid topic name. An unknown type
    /// is not an error: newer Kafka versions add types that older ones must skip.
    pub fn from_bytes(key: &[u8], value: Option<&[u8]>) -> Result<Record, RecordError> {
        let unknown = || Record::Unknown { key: key.to_vec(), value: value.map(<[u8]>::to_vec) };
        let key = match GroupRecordKey::from_bytes(key) {
            Err(WireError::UnknownKey { .. }) => return Ok(unknown()),
            other => other?,
        };
        if let Some(record) = share::read(&key, value)?.or(streams::read(&key, value)?) {
            return Ok(record);
        }
        Ok(match &key {
            // Both key types for offsets have the same value.
            GroupRecordKey::LegacyOffsetCommit(LegacyOffsetCommitKey { group, topic, partition })
            | GroupRecordKey::OffsetCommit(OffsetCommitKey { group, topic, partition }) => Record::Offset {
                group: GroupId::new(group),
                topic: TopicName::new(topic)?,
                partition: PartitionIndex(*partition),
                committed: decode(value)?.map(read_offset),
            },
            GroupRecordKey::GroupMetadata(key) => Record::Group {
                group: GroupId::new(&key.group),
                generation: decode(value)?.as_ref().map(read_generation),
            },
            other => consumer::read(other, value)?.unwrap_or_else(unknown),
        })
    }
}

/// Why a record of `__consumer_offsets` cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The bytes do not match the schema.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// The topic name is invalid.
    #[error("a committed offset has an invalid topic: {0}")]
    Topic(#[from] ottla_vocabulary::TopicNameError),
}

fn read_offset(value: OffsetCommitValue<'_>) -> Committed {
    Committed {
        offset: Offset(value.offset),
        leader_epoch: LeaderEpoch(value.leader_epoch),
        metadata: value.metadata.into_owned(),
        at: Timestamp(value.commit_timestamp),
        expires: [value.expire_timestamp, value.expires_at].into_iter().find(|time| 0 <= *time).map(Timestamp),
        topic_id: TopicId(value.topic_id),
    }
}

fn offset_value(committed: &Committed) -> Result<Vec<u8>, WireError> {
    let version = match committed {
        Committed { topic_id, .. } if !topic_id.0.is_zero() => OFFSET_COMMIT_WITH_ID,
        Committed { expires: Some(_), .. } => OFFSET_COMMIT_EXPIRING,
        _ => OFFSET_COMMIT,
    };
    let expires = committed.expires.map_or(-1, |time| time.0);
    let value = OffsetCommitValue {
        offset: committed.offset.0,
        leader_epoch: committed.leader_epoch.0,
        metadata: committed.metadata.as_str().into(),
        commit_timestamp: committed.at.0,
        expire_timestamp: expires,
        topic_id: committed.topic_id.0,
        expires_at: expires,
    };
    GroupRecordValue::from(value).to_bytes(version)
}

fn group_value(generation: &Generation) -> Result<Vec<u8>, WireError> {
    let member = |member: &GenerationMember| MemberMetadata {
        member_id: member.member.to_string().into(),
        group_instance_id: member.instance.clone().map(Into::into),
        client_id: member.client_id.clone().into(),
        client_host: member.client_host.clone().into(),
        rebalance_timeout: member.rebalance_timeout_ms,
        session_timeout: member.session_timeout_ms,
        subscription: member.subscription.clone().into(),
        assignment: member.assignment.clone().into(),
    };
    let value = GroupMetadataValue {
        protocol_type: generation.protocol_type.as_str().into(),
        generation: generation.number,
        protocol: generation.protocol.as_deref().map(Into::into),
        leader: generation.leader.as_ref().map(|leader| leader.as_str().into()),
        current_state_timestamp: generation.since.map_or(-1, |time| time.0),
        members: generation.members.iter().map(member).collect(),
    };
    GroupRecordValue::from(value).to_bytes(GROUP_METADATA)
}

fn read_generation(value: &GroupMetadataValue<'_>) -> Generation {
    let member = |member: MemberMetadata<'_>| GenerationMember {
        member: MemberId::new(&member.member_id),
        instance: member.group_instance_id.map(|instance| instance.into_owned()),
        client_id: member.client_id.into_owned(),
        client_host: member.client_host.into_owned(),
        // Version 0 has no separate rebalance timeout.
        rebalance_timeout_ms: if member.rebalance_timeout < 0 {
            member.session_timeout
        } else {
            member.rebalance_timeout
        },
        session_timeout_ms: member.session_timeout,
        subscription: member.subscription.into_owned(),
        assignment: member.assignment.into_owned(),
    };
    Generation {
        protocol_type: value.protocol_type.to_string(),
        number: value.generation,
        protocol: value.protocol.as_deref().map(str::to_owned),
        leader: value.leader.as_deref().map(MemberId::new),
        since: (value.current_state_timestamp >= 0).then_some(Timestamp(value.current_state_timestamp)),
        members: value.members.iter().map(member).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_vocabulary::Uuid;

    fn round(record: &Record) -> Record {
        let (key, value) = record.to_bytes().unwrap();
        Record::from_bytes(&key, value.as_deref()).unwrap()
    }

    fn committed(expires: Option<Timestamp>, topic_id: Uuid, leader_epoch: i32) -> Record {
        let committed = Committed {
            offset: Offset(42),
            leader_epoch: LeaderEpoch(leader_epoch),
            metadata: "note".to_owned(),
            at: Timestamp(1000),
            expires,
            topic_id: TopicId(topic_id),
        };
        let (group, topic) = (GroupId::new("g"), TopicName::new("t").unwrap());
        Record::Offset { group, topic, partition: PartitionIndex(3), committed: Some(committed) }
    }

    #[test]
    fn offsets_round_trip_in_the_version_that_can_carry_them() {
        for record in [
            committed(None, Uuid::ZERO, 7),
            committed(None, Uuid::ONE, 7),
            committed(Some(Timestamp(5)), Uuid::ZERO, -1),
            committed(Some(Timestamp(5)), Uuid::ONE, 7),
        ] {
            assert_eq!(round(&record), record);
        }
        let version = |record: Record| record.to_bytes().unwrap().1.unwrap()[1];
        assert_eq!(version(committed(None, Uuid::ZERO, 7)), 3);
        assert_eq!(version(committed(None, Uuid::ONE, 7)), 4);
        assert_eq!(version(committed(Some(Timestamp(5)), Uuid::ZERO, -1)), 1);
    }

    #[test]
    fn a_tombstone_has_no_value() {
        let record = Record::Group { group: GroupId::new("g"), generation: None };
        assert_eq!(record.to_bytes().unwrap().1, None);
        assert_eq!(round(&record), record);
    }

    #[test]
    fn an_unknown_type_is_distinguished_from_a_corrupt_record() {
        let (key, value) = (vec![0, 99, 1], Some(vec![0, 0]));
        let unknown = Record::Unknown { key: key.clone(), value: value.clone() };
        assert_eq!(Record::from_bytes(&key, value.as_deref()), Ok(unknown.clone()));
        assert_eq!(unknown.to_bytes(), Ok((key, value)));
        let broken = [0, 2, 0, 9, b'g'];
        assert!(matches!(Record::from_bytes(&broken, None), Err(RecordError::Wire(WireError::Truncated { .. }))));
        let newer_value = Record::from_bytes(&[0, 2, 0, 1, b'g'], Some(&[0, 99]));
        assert!(matches!(newer_value, Err(RecordError::Wire(_))), "{newer_value:?}");
    }
}
