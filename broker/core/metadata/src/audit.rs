//! Describes a batch of the metadata log as audit events. The result depends only on the log, so all nodes agree.
//!
//! Registrations, ISR changes and the controller's own elections are no events: nobody has requested them.

use ottla_audit::{Action, Change, Event, HIDDEN, Kind};
use ottla_authorization::{Code, ResourceType as RuleType, Rule};
use ottla_config::catalogue;
use ottla_config::key::Key;
use ottla_records::{BatchView, Decompressor};
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_wire::{ApiKey, ClientQuotaRecord, ConfigRecord, MetadataRecord, PartitionChangeRecord};

use crate::author::decode_author;
use crate::image::quotas::entity_of;
use crate::image::{Account, Image, Partition, Resource, ResourceType, Topic, access_rules};
use crate::log::{BATCH_BYTES_MAX, LogError};

/// A batch's time and the images around it.
struct Step<'a> {
    before: &'a Image,
    after: &'a Image,
    time_ms: i64,
    is_election: bool,
}

/// Passes the events of a batch to `emit`, in the order of their offsets and at most one for each record.
///
/// # Errors
/// When the batch is corrupt.
pub fn describe_batch(
    before: &Image,
    batch: &BatchView<'_>,
    after: &Image,
    emit: &mut dyn FnMut(Event),
) -> Result<(), LogError> {
    if batch.header().attributes.is_control() {
        return Ok(());
    }
    let mut decompressor = Decompressor::new();
    let last = batch.records(&mut decompressor, BATCH_BYTES_MAX)?.map_while(Result::ok).last();
    let author = last.and_then(|record| decode_author(record.value?));
    let is_election = author.as_ref().is_some_and(|author| author.api == ApiKey::ElectLeaders.name());
    let step = Step { before, after, time_ms: batch.header().max_timestamp.0, is_election };
    for record in batch.records(&mut decompressor, BATCH_BYTES_MAX)? {
        let record = record?;
        let offset = record.offset;
        let value = MetadataRecord::from_bytes(record.value.unwrap_or_default());
        if let Some(event) = step.describe(&value.map_err(|error| LogError::Record { offset, error })?) {
            emit(Event { author: author.clone(), metadata_offset: Some(offset.0), ..event });
        }
    }
    Ok(())
}

/// Returns the trail's name for a type of resource in access rules.
pub fn kind_of(resource: RuleType) -> Kind {
    match resource {
        RuleType::Topic => Kind::Topic,
        RuleType::Group => Kind::Group,
        RuleType::Cluster => Kind::Cluster,
        RuleType::TransactionalId => Kind::TransactionalId,
        RuleType::DelegationToken => Kind::Token,
        RuleType::User => Kind::User,
        RuleType::Unknown | RuleType::Any => Kind::Unknown,
    }
}

impl Step<'_> {
    fn describe(&self, record: &MetadataRecord<'_>) -> Option<Event> {
        let Step { before, after, .. } = *self;
        let unregistered = |id: i32| self.event(Action::Delete, Kind::Broker, &id.to_string());
        Some(match record {
            MetadataRecord::Topic(one) => self.topic(Action::Create, after, after.topics.get(TopicId(one.topic_id))?),
            MetadataRecord::RemoveTopic(one) => {
                self.topic(Action::Delete, before, before.topics.get(TopicId(one.topic_id))?)
            }
            MetadataRecord::Partition(one) => self.growth(TopicId(one.topic_id), one.partition_id)?,
            MetadataRecord::PartitionChange(one) => self.placement(one)?,
            MetadataRecord::Config(one) => self.setting(one)?,
            MetadataRecord::AccessControlEntry(one) => self.rule(Action::CreateAcl, &access_rules::from_record(one)),
            MetadataRecord::RemoveAccessControlEntry(one) => {
                self.rule(Action::DeleteAcl, before.access_rules.get(one.id)?)
            }
            MetadataRecord::ClientQuota(one) => self.quota(one),
            MetadataRecord::UserScramCredential(one) => self.credential(&one.name, one.mechanism, Some(HIDDEN)),
            MetadataRecord::RemoveUserScramCredential(one) => self.credential(&one.name, one.mechanism, None),
            MetadataRecord::DelegationToken(one) => self.token(&one.token_id)?,
            MetadataRecord::RemoveDelegationToken(one) => self.token(&one.token_id)?,
            MetadataRecord::FeatureLevel(one) => {
                let [old, new] = [before.features.level(&one.name), one.feature_level].map(|level| level.to_string());
                self.event(Action::Alter, Kind::Cluster, "").with(&one.name, Some(&old), Some(&new))
            }
            MetadataRecord::UnregisterBroker(one) => unregistered(one.broker_id),
            MetadataRecord::UnregisterController(one) => unregistered(one.controller_id),
            _ => return None,
        })
    }

    fn event(&self, action: Action, kind: Kind, name: &str) -> Event {
        Event::new(self.time_ms, action, kind, name)
    }

    fn topic(&self, action: Action, image: &Image, topic: &Topic) -> Event {
        let factor = topic.partition(PartitionIndex(0)).map_or(0, |partition| partition.target_factor());
        let mut changes = vec![
            one_sided(action, "id", &topic.id.to_string()),
            one_sided(action, "partitions", &topic.partitions.len().to_string()),
            one_sided(action, "replication.factor", &factor.to_string()),
        ];
        if let Some(settings) = image.configs.get(&Resource::topic(topic.name.as_str())) {
            changes.extend(settings.iter().map(|(key, value)| one_sided(action, key, shown(Kind::Topic, key, value))));
        }
        Event { changes, ..self.event(action, Kind::Topic, topic.name.as_str()) }
    }

    /// Describes all partitions that a topic gains, at the first of them.
    fn growth(&self, id: TopicId, index: i32) -> Option<Event> {
        let topic = self.before.topics.get(id).filter(|topic| topic.partitions.len() as i32 == index)?;
        let [old, new] = [topic, self.after.topics.get(id)?].map(|topic| topic.partitions.len().to_string());
        Some(self.event(Action::Alter, Kind::Topic, topic.name.as_str()).with("partitions", Some(&old), Some(&new)))
    }

    fn placement(&self, record: &PartitionChangeRecord<'_>) -> Option<Event> {
        if !self.is_election && record.replicas.is_none() && record.removing_replicas.is_none() {
            return None;
        }
        let index = PartitionIndex(record.partition_id);
        let topic = self.before.topics.get(TopicId(record.topic_id))?;
        let states: [&Partition; 2] = [topic.partition(index)?, self.after.topics.partition(topic.id, index)?];
        let (action, [old, new]) = match self.is_election {
            true => (Action::Elect, states.map(|partition| partition.leader_id().to_string())),
            false => (Action::Reassign, states.map(target_replicas)),
        };
        let key = format!("{}-{index}", topic.name);
        (old != new).then(|| self.event(action, Kind::Topic, topic.name.as_str()).with(&key, Some(&old), Some(&new)))
    }

    fn setting(&self, record: &ConfigRecord<'_>) -> Option<Event> {
        let resource = Resource::new(ResourceType(record.resource_type), record.resource_name.as_ref());
        let kind = match resource.kind {
            // The event of a new topic includes its settings.
            ResourceType::TOPIC if self.before.topics.by_text(&resource.name).is_none() => return None,
            ResourceType::TOPIC => Kind::Topic,
            ResourceType::BROKER => Kind::Broker,
            ResourceType::GROUP => Kind::Group,
            ResourceType::CLIENT_METRICS => Kind::ClientMetrics,
            _ => Kind::Unknown,
        };
        let old = self.before.configs.value(&resource, &record.name).map(|value| shown(kind, &record.name, value));
        let new = record.value.as_deref().map(|value| shown(kind, &record.name, value));
        Some(self.event(Action::Alter, kind, &resource.name).with(&record.name, old, new))
    }

    fn rule(&self, action: Action, rule: &Rule) -> Event {
        let changes = vec![
            one_sided(action, "principal", &rule.principal),
            one_sided(action, "host", &rule.host),
            one_sided(action, "operation", &rule.operation.constant()),
            one_sided(action, "permission", &rule.permission.constant()),
            one_sided(action, "pattern", &rule.pattern.pattern_type.constant()),
        ];
        Event { changes, ..self.event(action, kind_of(rule.pattern.resource_type), &rule.pattern.name) }
    }

    fn quota(&self, record: &ClientQuotaRecord<'_>) -> Event {
        let entity = entity_of(record);
        let parts = entity.parts().map(|(kind, name)| format!("{kind}={}", name.unwrap_or("<default>")));
        let name = parts.collect::<Vec<_>>().join(",");
        let old = self.before.quotas.get(&entity, &record.key).map(|value| value.to_string());
        let new = (!record.remove).then(|| record.value.to_string());
        self.event(Action::Alter, Kind::Quota, &name).with(&record.key, old.as_deref(), new.as_deref())
    }

    fn credential(&self, user: &str, mechanism: i8, new: Option<&str>) -> Event {
        let old = self.before.credentials.get(&Account { user: user.to_owned(), mechanism }).map(|_| HIDDEN);
        let key = if mechanism == 1 { "SCRAM-SHA-256" } else { "SCRAM-SHA-512" };
        self.event(Action::Alter, Kind::User, user).with(key, old, new)
    }

    /// Names a token by its owner. Its id is left out, because the password is derived from it.
    fn token(&self, id: &str) -> Option<Event> {
        let id = id.to_owned();
        let states = [self.before.tokens.get(&id), self.after.tokens.get(&id)];
        let (action, token) = match states {
            [None, new] => (Action::Create, new?),
            [Some(old), None] => (Action::Delete, old),
            [Some(old), Some(_)] => (Action::Alter, old),
        };
        let [old, new] = states.map(|token| token.map(|token| token.expires.0.to_string()));
        let event = self.event(action, Kind::Token, &token.owner.to_string());
        Some(event.with("expires_ms", old.as_deref(), new.as_deref()))
    }
}

/// Returns a value of something that is created or deleted.
fn one_sided(action: Action, key: &str, value: &str) -> Change {
    match action {
        Action::Create | Action::CreateAcl => Change::new(key, None, Some(value)),
        _ => Change::new(key, Some(value), None),
    }
}

/// Lists the replicas that a partition has once its move is complete. So the completion changes nothing.
fn target_replicas(partition: &Partition) -> String {
    let staying = partition.replicas.iter().filter(|replica| !partition.removing.contains(replica));
    staying.map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Hides the values of sensitive keys, and those of unknown keys, which may be a plug-in's secrets.
fn shown<'a>(kind: Kind, name: &str, value: &'a str) -> &'a str {
    let key = match kind {
        Kind::Topic => catalogue::topic_key(name),
        Kind::Group => catalogue::group_key(name),
        Kind::ClientMetrics => catalogue::client_metrics_key(name),
        _ if ottla_config::ottla::is_known(name) => return value,
        _ => catalogue::broker_key(name)
            .or_else(|| ottla_config::layers::synonyms(name, true).into_iter().find_map(catalogue::broker_key)),
    };
    if key.is_none_or(Key::is_sensitive) { HIDDEN } else { value }
}
