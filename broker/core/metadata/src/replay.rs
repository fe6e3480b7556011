//! Replay: how each of the 27 kinds of metadata records changes the image.
//!
//! Records of the metadata log or of a snapshot are applied in order. Those between BeginTransaction and EndTransaction
//! are atomic: until the transaction ends, [`Metadata::published`] returns the image from before it.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_replicated::Machine;
use ottla_vocabulary::{
    BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionIndex, ProducerId, TopicId, TopicName, Uuid,
};
use ottla_wire::{
    BrokerRegistrationChangeRecord, ClearElrRecord, FeatureLevelRecord, MetadataRecord, PartitionChangeRecord,
    PartitionRecord, TopicRecord,
};

use crate::image::features::{KRAFT_VERSION, METADATA_VERSION};
use crate::image::quotas::replay_quota;
use crate::image::sizes::growth;
use crate::image::{
    Account, Broker, Controller, Image, MetadataVersion, Partition, Resource, ResourceType, Token, access_rules,
};
use crate::removal::Removal;

/// The state built by replaying the metadata log.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Metadata {
    image: Image,
    transaction: Option<Transaction>,
    /// The deleted topics, while somebody collects them.
    removals: Option<BTreeMap<TopicId, Removal>>,
}

#[derive(Clone, Debug, PartialEq)]
struct Transaction {
    start: Offset,
    before: Image,
}

/// A record that contradicts the state. The log is corrupt, or was written by an unsupported version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot replay the metadata record at offset {offset}: {what}")]
pub struct ReplayError {
    /// The record's offset.
    pub offset: Offset,
    /// The contradiction.
    pub what: String,
}

impl From<Image> for Metadata {
    /// Continues from an image that is not inside a transaction.
    fn from(image: Image) -> Metadata {
        Metadata { image, transaction: None, removals: None }
    }
}

impl Metadata {
    /// Returns the image that an active controller decides on, which includes the records of an open transaction.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Returns the image that may be published, without the records of an open transaction.
    pub fn published(&self) -> &Image {
        self.transaction.as_ref().map_or(&self.image, |transaction| &transaction.before)
    }

    /// Returns the start offset of the open transaction, if there is one. A new controller aborts it first.
    pub fn open_transaction(&self) -> Option<Offset> {
        self.transaction.as_ref().map(|transaction| transaction.start)
    }

    /// Makes replay keep the last state of deleted topics for [`Metadata::take_removals`].
    pub fn collect_removals(&mut self) {
        self.removals.get_or_insert_default();
    }

    /// Returns the topics that have left the published image since the last call.
    pub fn take_removals(&mut self) -> BTreeMap<TopicId, Removal> {
        let Some(mut removals) = self.removals.take() else { return BTreeMap::new() };
        // A deletion may belong to a transaction that was aborted, or is still open.
        removals.retain(|id, _| self.image.topics.get(*id).is_none());
        let published = removals.extract_if(.., |id, _| self.published().topics.get(*id).is_none()).collect();
        self.removals = Some(removals);
        published
    }

    /// Sets the position and leader epoch, which also accounts for control records.
    pub fn advance(&mut self, end: Offset, epoch: LeaderEpoch) {
        (self.image.end, self.image.epoch) = (end, epoch);
    }

    /// Finishes loading a snapshot. Its records carry offsets within the file, so they are treated as written at the
    /// snapshot's last offset. A broker that has loaded the snapshot has then caught up with its own registration.
    pub(crate) fn settle_at(&mut self, end: Offset, epoch: LeaderEpoch) {
        self.advance(end, epoch);
        self.image.credentials.forget_offsets();
        let last = Offset(end.0 - 1);
        for broker in Arc::make_mut(&mut self.image.cluster).brokers.values_mut().map(Arc::make_mut) {
            broker.registered_at = last;
            broker.shutdown_at = broker.shutdown_at.map(|_| last);
        }
    }

    fn apply(&mut self, offset: Offset, record: &MetadataRecord<'_>) -> Result<(), String> {
        match record {
            MetadataRecord::BeginTransaction(_) if self.transaction.is_some() => {
                return Err("a transaction begins inside another".to_owned());
            }
            MetadataRecord::BeginTransaction(_) => {
                self.transaction = Some(Transaction { start: offset, before: self.image.clone() });
            }
            MetadataRecord::EndTransaction(_) => {
                self.transaction.take().ok_or("a transaction ends that never began")?;
            }
            MetadataRecord::AbortTransaction(_) => {
                self.image = self.transaction.take().ok_or("a transaction is aborted that never began")?.before;
            }
            record => {
                if let MetadataRecord::RemoveTopic(removed) = record
                    && let Some(removals) = &mut self.removals
                {
                    let id = TopicId(removed.topic_id);
                    removals.extend(Removal::of(&self.image, id).map(|removal| (id, removal)));
                }
                let growth = growth(&self.image, record);
                apply(&mut self.image, offset, record)?;
                self.image.setting_bytes = self.image.setting_bytes.saturating_add_signed(growth);
            }
        }
        self.image.end = offset.next();
        Ok(())
    }
}

impl Machine for Metadata {
    type Record<'a> = MetadataRecord<'a>;
    type Refusal = ReplayError;

    fn replay(&mut self, offset: Offset, record: &MetadataRecord<'_>) -> Result<(), ReplayError> {
        self.apply(offset, record).map_err(|what| ReplayError { offset, what })
    }
}

// A table of the record types.
fn apply(image: &mut Image, offset: Offset, record: &MetadataRecord<'_>) -> Result<(), String> {
    match record {
        MetadataRecord::Topic(record) => create_topic(image, record),
        MetadataRecord::RemoveTopic(record) => remove_topic(image, record.topic_id),
        MetadataRecord::Partition(record) => set_partition(image, record),
        MetadataRecord::PartitionChange(record) => change_partition(image, record),
        MetadataRecord::ClearElr(record) => clear_elr(image, record),
        MetadataRecord::Config(record) => {
            let resource = Resource::new(ResourceType(record.resource_type), record.resource_name.as_ref());
            image.configs.set(resource, record.name.to_string(), record.value.as_deref().map(str::to_owned));
            Ok(())
        }
        MetadataRecord::FeatureLevel(record) => set_feature(image, record),
        MetadataRecord::ProducerIds(record) => {
            let next = ProducerId(record.next_producer_id);
            if image.next_producer_id.is_some_and(|known| next.0 <= known.0) {
                return Err(format!("the next producer id {} is not above the one before", next.0));
            }
            image.next_producer_id = Some(next);
            Ok(())
        }
        MetadataRecord::RegisterBroker(record) => {
            let broker = Broker::from_record(record, offset);
            Arc::make_mut(&mut image.cluster).brokers.insert(broker.id, Arc::new(broker));
            Ok(())
        }
        MetadataRecord::UnregisterBroker(record) => {
            let id = NodeId(record.broker_id);
            registered(image, id, record.broker_epoch)?;
            Arc::make_mut(&mut image.cluster).brokers.remove(&id);
            Ok(())
        }
        MetadataRecord::BrokerRegistrationChange(record) => change_registration(image, offset, record),
        MetadataRecord::FenceBroker(record) => {
            registered(image, NodeId(record.id), record.epoch)?.fenced = true;
            Ok(())
        }
        MetadataRecord::UnfenceBroker(record) => {
            registered(image, NodeId(record.id), record.epoch)?.fenced = false;
            Ok(())
        }
        MetadataRecord::RegisterController(record) => {
            let controller = Controller::from_record(record);
            Arc::make_mut(&mut image.cluster).controllers.insert(controller.id, Arc::new(controller));
            Ok(())
        }
        MetadataRecord::UnregisterController(record) => {
            let former = Arc::make_mut(&mut image.cluster).controllers.remove(&NodeId(record.controller_id));
            former.map(drop).ok_or_else(|| format!("controller {} is not registered", record.controller_id))
        }
        MetadataRecord::AccessControlEntry(record) => {
            Arc::make_mut(&mut image.access_rules).insert(record.id, access_rules::from_record(record));
            Ok(())
        }
        MetadataRecord::RemoveAccessControlEntry(record) => {
            let former = Arc::make_mut(&mut image.access_rules).remove(record.id);
            former.map(drop).ok_or_else(|| format!("there is no access rule {}", record.id))
        }
        MetadataRecord::UserScramCredential(record) => {
            image.credentials.set(offset, record);
            Ok(())
        }
        MetadataRecord::RemoveUserScramCredential(record) => {
            image.credentials.remove(&Account { user: record.name.to_string(), mechanism: record.mechanism });
            Ok(())
        }
        MetadataRecord::ClientQuota(record) => {
            replay_quota(Arc::make_mut(&mut image.quotas), record);
            Ok(())
        }
        MetadataRecord::DelegationToken(record) => {
            image.tokens.insert(record.token_id.to_string(), Arc::new(Token::from_record(record)));
            Ok(())
        }
        MetadataRecord::RemoveDelegationToken(record) => {
            image.tokens.remove(&record.token_id.to_string());
            Ok(())
        }
        // No effect: the first keeps an idle log advancing, and the second belongs to the migration from ZooKeeper.
        MetadataRecord::NoOp(_) | MetadataRecord::ZkMigrationState(_) => Ok(()),
        MetadataRecord::BeginTransaction(_)
        | MetadataRecord::EndTransaction(_)
        | MetadataRecord::AbortTransaction(_) => {
            unreachable!("handled before the image")
        }
    }
}

fn create_topic(image: &mut Image, record: &TopicRecord<'_>) -> Result<(), String> {
    let name = TopicName::new(&record.name).map_err(|error| format!("topic `{}`: {error}", record.name))?;
    let id = TopicId(record.topic_id);
    if image.topics.id_of(&name).is_some() || image.topics.get(id).is_some() {
        return Err(format!("topic {name} with id {id} exists already"));
    }
    image.topics.create(name, id);
    Ok(())
}

fn remove_topic(image: &mut Image, id: Uuid) -> Result<(), String> {
    let topic = image.topics.remove(TopicId(id)).ok_or_else(|| format!("there is no topic with id {id} to remove"))?;
    image.configs.forget(&Resource::topic(topic.name.as_str()));
    Ok(())
}

fn set_partition(image: &mut Image, record: &PartitionRecord<'_>) -> Result<(), String> {
    let index = PartitionIndex(record.partition_id);
    let wrong = || format!("partition {index} of topic id {} has invalid values", record.topic_id);
    let partition = Partition::from_record(record).filter(|_| 0 <= index.0).ok_or_else(wrong)?;
    match image.topics.set_partition(TopicId(record.topic_id), index, partition) {
        true => Ok(()),
        false => Err(format!("partition {index} belongs to topic id {}, which is not known", record.topic_id)),
    }
}

fn change_partition(image: &mut Image, record: &PartitionChangeRecord<'_>) -> Result<(), String> {
    let (id, index) = (TopicId(record.topic_id), PartitionIndex(record.partition_id));
    let what = || format!("change of partition {index} of topic id {id}");
    let partition = image.topics.partition(id, index).ok_or_else(|| format!("{}: it is not known", what()))?;
    let changed = partition.changed(record).ok_or_else(|| format!("{} has invalid values", what()))?;
    image.topics.set_partition(id, index, changed);
    Ok(())
}

/// Clears the eligible leader replicas of one topic, or of all topics for an empty name.
fn clear_elr(image: &mut Image, record: &ClearElrRecord<'_>) -> Result<(), String> {
    let topics: Vec<_> = match record.topic_name.as_ref() {
        "" => image.topics.iter().cloned().collect(),
        name => vec![image.topics.by_text(name).cloned().ok_or_else(|| format!("there is no topic {name}"))?],
    };
    for topic in topics {
        for (index, partition) in &topic.partitions {
            if partition.elr.is_empty() && partition.last_known_elr.is_empty() {
                continue;
            }
            let cleared = PartitionChangeRecord {
                eligible_leader_replicas: Some(vec![].into()),
                last_known_elr: Some(vec![].into()),
                ..PartitionChangeRecord::default()
            };
            let cleared = partition.changed(&cleared).ok_or("a partition epoch would overflow")?;
            image.topics.set_partition(topic.id, *index, cleared);
        }
    }
    Ok(())
}

fn set_feature(image: &mut Image, record: &FeatureLevelRecord<'_>) -> Result<(), String> {
    let features = Arc::make_mut(&mut image.features);
    match record.name.as_ref() {
        METADATA_VERSION => {
            let version = MetadataVersion(record.feature_level);
            version.name().ok_or_else(|| {
                let (min, max) = (MetadataVersion::MINIMUM.0, MetadataVersion::LATEST.0);
                format!("metadata.version {} is not supported; {min} to {max} are", record.feature_level)
            })?;
            features.metadata_version = Some(version);
        }
        KRAFT_VERSION => {} // the quorum's control records hold this level
        name if record.feature_level == 0 => drop(features.levels.remove(name)),
        name => drop(features.levels.insert(name.to_owned(), record.feature_level)),
    }
    Ok(())
}

fn change_registration(
    image: &mut Image,
    offset: Offset,
    record: &BrokerRegistrationChangeRecord<'_>,
) -> Result<(), String> {
    let id = NodeId(record.broker_id);
    let unknown =
        |field: &str, value: i8| format!("registration of broker {id}: {value} is not a valid value of {field}");
    let broker = registered(image, id, record.broker_epoch)?;
    match record.fenced {
        0 => {}
        1 => broker.fenced = true,
        -1 => broker.fenced = false,
        value => return Err(unknown("fenced", value)),
    }
    match record.in_controlled_shutdown {
        0 => {}
        1 => (broker.in_controlled_shutdown, broker.shutdown_at) = (true, broker.shutdown_at.or(Some(offset))),
        value => return Err(unknown("inControlledShutdown", value)),
    }
    if !record.log_dirs.is_empty() {
        broker.directories = record.log_dirs.iter().collect();
    }
    if let Some(cordoned) = &record.cordoned_log_dirs {
        broker.cordoned = Some(cordoned.iter().collect());
    }
    Ok(())
}

/// Returns a broker's registration for modification, after checking its epoch.
fn registered(image: &mut Image, id: NodeId, epoch: i64) -> Result<&mut Broker, String> {
    let known = image.cluster.broker(id).ok_or_else(|| format!("broker {id} is not registered"))?;
    if known.epoch != BrokerEpoch(epoch) {
        return Err(format!("broker {id} is registered with epoch {}, not {epoch}", known.epoch.0));
    }
    let brokers = &mut Arc::make_mut(&mut image.cluster).brokers;
    Ok(Arc::make_mut(brokers.get_mut(&id).expect("just found")))
}
