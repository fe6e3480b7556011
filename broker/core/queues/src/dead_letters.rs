//! Writes the records that a group has failed to process to its dead letter topic (KIP-1191), at least once.
//!
//! An unavailable topic is tried for as long as it takes. A topic that may not or cannot take the letters is skipped, as
//! in Kafka, so that a wrong setting does not stop the queue.

use std::sync::Arc;

use ottla_commit_log::ReadLimits;
use ottla_config::broker::delivery::DeliveryRules;
use ottla_delivery::DeadLetters;
use ottla_metadata::image::{Resource, Topic};
use ottla_peers::{PeerError, accepted};
use ottla_records::{Decompressor, stored_batches};
use ottla_replicas::admission::Expansion;
use ottla_replicas::partition::{Acks, Isolation, Verification};
use ottla_replicas::produce::ProduceOptions;
use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicName};
use ottla_waiting::{Work, before};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ErrorCode, Message, ProduceRequest, ProduceResponse, Records};

use crate::letter::Letters;
use crate::queue::Queue;
use crate::queues::Queues;

/// The key with which a topic agrees to take dead letters.
const CONSENT: &str = "errors.deadletterqueue.group.enable";

const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// How much of the source is read for one batch of letters.
const READ_BYTES_MAX: u32 = 1 << 20;

/// Why dead letters were not written.
enum Failure {
    /// Another attempt may succeed.
    Transient(String),
    /// No attempt would succeed for the letters before this offset.
    Permanent(Offset, String),
}

const ALL: Offset = Offset(i64::MAX);

impl Queues {
    /// Writes and archives the dead letters of a queue until there are none left.
    pub(crate) async fn archive(self: Arc<Self>, queue: Arc<Queue>) {
        let (mut pause, partition, group) = (PAUSE_MIN, &queue.partition.name, &*queue.group);
        while queue.check().is_ok() {
            let failed: Arc<[DeadLetters]> = queue.state.update(|state| {
                let failed = state.window.dead_letters();
                state.is_archiving = !failed.is_empty();
                failed.into()
            });
            if failed.is_empty() {
                return;
            }
            let count = |end: Offset| {
                failed.iter().map(|run| (run.offsets.end.min(end.0) - run.offsets.start).max(0) as u64).sum::<u64>()
            };
            let rules = self.rules(group);
            let end = match self.write_letters(&queue, &failed, &rules).await {
                Ok(end) => {
                    self.counts.with(|counts| counts.dead_letters += count(end));
                    end
                }
                Err(Failure::Permanent(end, why)) => {
                    let (count, first) = (count(end), failed[0].offsets.start);
                    tracing::error!(group, %partition, "{count} failed records from offset {first} on get no dead letter: {why}");
                    self.counts.with(|counts| counts.dead_letters_dropped += count);
                    end
                }
                Err(Failure::Transient(why)) => {
                    tracing::warn!(group, %partition, "cannot write dead letters yet: {why}");
                    self.counts.with(|counts| counts.dead_letter_retries += 1);
                    self.disks.sleep(pause).await;
                    pause = (pause * 2).min(PAUSE_MAX);
                    continue;
                }
            };
            pause = PAUSE_MIN;
            queue.change(&rules, |window| window.archive(&failed, end));
        }
    }

    /// Writes one batch of letters, and returns the offset before which all are written.
    async fn write_letters(
        &self,
        queue: &Arc<Queue>,
        failed: &Arc<[DeadLetters]>,
        rules: &DeliveryRules,
    ) -> Result<Offset, Failure> {
        let (topic, bytes_max) = self.dead_letter_topic(queue, rules).await?;
        let now = self.disks.runtime().now().wall;
        let (of, failed, copies) = (Arc::clone(queue), Arc::clone(failed), rules.copies_dead_letters);
        // Under a memory limit, a copy may have to wait for its turn to decompress.
        let work =
            if copies && self.view.config().ottla.memory_limit.is_some() { Work::Decompress } else { Work::Serve };
        let built = self.disks.later(queue.partition.disk(), work, move || {
            let mut letters = Letters::new(&of.partition.name, &of.group, now, bytes_max);
            if copies {
                add_copies(&of, &failed, &mut letters)?;
            } else {
                letters.add_bare(&failed, ALL);
            }
            Ok((letters.builder.finish().map_err(|_| ErrorCode::UnknownServerError)?, letters.end))
        });
        let unreadable = |code: ErrorCode| Failure::Transient(format!("reading the failed records: {}", code.name()));
        let (batch, end) = built.await.map_err(unreadable)?;
        let index = PartitionIndex(queue.place.1.0 % topic.partitions.len().max(1) as i32);
        let Err(error) = self.produce(&topic, index, &batch).await else { return Ok(end) };
        let why = format!("the leader of {}-{}: {error}", topic.name, index.0);
        match error {
            PeerError::Refused(
                ErrorCode::InvalidRecord | ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge,
            ) => Err(Failure::Permanent(end, why)),
            _ => Err(Failure::Transient(why)),
        }
    }

    /// Checks the group's topic, after creating it if that is allowed. Returns it with its `max.message.bytes`.
    async fn dead_letter_topic(&self, queue: &Queue, rules: &DeliveryRules) -> Result<(Arc<Topic>, usize), Failure> {
        let (config, name) = (self.view.config(), rules.dead_letter_topic.as_deref().unwrap_or_default());
        let refuse = |rule: &str| {
            Err(Failure::Permanent(ALL, format!("errors.deadletterqueue.topic.name {rule} (got {name:?})")))
        };
        let prefix = &config.delivery.dead_letter_prefix;
        if !name.starts_with(prefix) {
            return refuse(&format!("must start with {prefix:?}, the errors.deadletterqueue.topic.name.prefix"));
        }
        // Letters in the source would fail in their turn, without end.
        if TopicName::new(name).is_err() || name.starts_with("__") || name == queue.partition.name.topic.as_str() {
            return refuse("must be a valid name of a topic that is neither internal nor the source");
        }
        if self.view.image().topics.by_text(name).is_none() {
            if !config.delivery.creates_dead_letter_topics {
                return refuse("must exist, unless errors.deadletterqueue.auto.create.topics.enable is true");
            }
            self.controller.create_topics(None, vec![creatable(name)]).await;
            before(self.disks.sleep(TIMEOUT), self.view.image_satisfies(|image| image.topics.by_text(name).is_some()))
                .await;
        }
        let image = self.view.image();
        let topic = image.topics.by_text(name).ok_or_else(|| Failure::Transient(format!("{name} was not created")))?;
        let (settings, _) = config.topic_defaults.with_overrides(&image.configs.properties(&Resource::topic(name)));
        if !settings.takes_dead_letters {
            return refuse(&format!("must be a topic with {CONSENT}=true"));
        }
        Ok((Arc::clone(topic), settings.message_bytes_max as usize))
    }

    /// Appends a batch with acks=all. A local leader is called directly, because a broker may be unable to reach its own
    /// advertised address.
    async fn produce(&self, topic: &Topic, index: PartitionIndex, batch: &[u8]) -> Result<(), PeerError> {
        let leader = topic.partition(index).and_then(|partition| partition.leader);
        if leader == Some(self.view.identity.node_id) {
            let options = ProduceOptions {
                version: ProduceRequest::VERSION_MAX,
                principal: None,
                acks: Acks::All,
                timeout: TIMEOUT,
                verification: Verification::Unchecked,
                expansion: Expansion::new(false),
                is_routed: false,
                relayed: None,
            };
            let produced = self.replicas.produce(topic.id, index, batch, &options, self.disks.runtime().now());
            return produced.outcome().await.map(drop).map_err(|refused| PeerError::Refused(refused.code));
        }
        let address = leader.and_then(|leader| self.view.address_of(leader));
        let address = address.ok_or(PeerError::Refused(ErrorCode::LeaderNotAvailable))?;
        let partition_data = vec![PartitionProduceData { index: index.0, records: Some(Records::Bytes(batch)) }].into();
        let topic_data =
            vec![TopicProduceData { name: topic.name.as_str().into(), topic_id: topic.id.0, partition_data }].into();
        let request =
            ProduceRequest { transactional_id: None, acks: -1, timeout_ms: TIMEOUT.as_millis() as i32, topic_data };
        let answer = self.peers.send(&address, &request, 2 * TIMEOUT).await?;
        let response: ProduceResponse<'_> = answer.read()?;
        let written = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
        written
            .map_or(Err(ErrorCode::UnknownServerError), |written| accepted(written.error_code))
            .map_err(PeerError::Refused)
    }
}

/// Adds at least one letter, with the keys and values that the log still has. Blocks on the disk.
fn add_copies(queue: &Queue, failed: &[DeadLetters], letters: &mut Letters<'_>) -> Result<(), ErrorCode> {
    let (first, readable) = (failed[0].offsets.start, queue.readable(Isolation::ReadUncommitted)?.offsets);
    let wanted = first.max(readable.start.0)..failed[failed.len() - 1].offsets.end;
    // These records were committed, even if a new leader's high watermark is still behind them.
    let upper_bound = queue.partition.log_end();
    if letters.add_bare(failed, readable.start) && wanted.start < wanted.end.min(upper_bound.0) {
        let limits = ReadLimits { upper_bound, bytes_max: READ_BYTES_MAX, at_least_one: true };
        let (partition, isolation) = (&queue.partition, Isolation::ReadUncommitted);
        let outline = match partition.outline(wanted.clone(), isolation, limits) {
            // The records were just delivered, so they are usually cached. Otherwise they are at the next attempt.
            Err(moved @ ErrorCode::OffsetMovedToTieredStorage) => Some(
                partition.outline_offloaded(wanted.clone(), isolation, limits, (&Arc::default(), 0))?.ok_or(moved)?,
            ),
            Err(ErrorCode::CorruptMessage) => None,
            outline => outline?,
        };
        if let Some(outline) = outline {
            let bytes = outline.into_span(&wanted).read().map_err(|_| ErrorCode::KafkaStorageError)?;
            let mut decompressor = Decompressor::new();
            for batch in stored_batches(&bytes).map_while(Result::ok) {
                if !letters.add_copies(failed, &batch, &mut decompressor) {
                    break;
                }
            }
        }
    }
    if letters.builder.is_empty() {
        letters.add_bare(failed, ALL);
    }
    Ok(())
}

fn creatable(name: &str) -> CreatableTopic<'static> {
    let configs = [(CONSENT, "true"), ("message.timestamp.type", "CreateTime")].into_iter();
    CreatableTopic {
        name: name.to_owned().into(),
        num_partitions: -1,
        replication_factor: -1,
        configs: configs
            .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) })
            .collect(),
        ..CreatableTopic::default()
    }
}
