//! The group coordinators of this node: one for each partition of `__consumer_offsets` that it leads.
//!
//! The coordinator of a group handles its requests, each as a future that completes when the reply is committed. The
//! protocol logic is in the crate `groups`.

mod transactional;

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_controller::METADATA_DISK;
use ottla_groups::meters::Meters;
use ottla_groups::progress::GroupProgress;
use ottla_groups::{Action, Pattern, PatternError, Record, Reply, Request, Settings, Shard};
use ottla_metadata::Image;
use ottla_peers::ClusterView;
use ottla_replicas::partition::Partition;
use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, Instant, MemberId, Offset, PartitionIndex, TopicName, Uuid};
use ottla_waiting::{BoxFuture, Disks, Entropy, WallClock, Work, all, before};
use ottla_wire::ErrorCode;

use crate::host::{Host, some_at_a_time};
use crate::hosted::{Coordinator, Hosted, Limits};
use crate::journal::{Encoded, Journal, NewRecord, To};
use crate::load::{Entry, Kind, Replayed};

/// The topic in which the state of groups is kept.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The size limit for a change of a consumer, share or streams group, regardless of `max.message.bytes`. One heartbeat may change the
/// target assignment of every member, and the group is stuck if that is rejected. Splitting the batch would let a crash
/// leave half a change behind. The limit is enough for a million partitions, and fits into a segment of the default
/// size.
const CONSUMER_BATCH_BYTES_MAX: usize = 32 << 20;

type GroupShard = Shard<To<Reply>>;

/// The parts of the node that its group coordinators share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    pub(crate) view: Arc<ClusterView>,
    pub(crate) meters: Arc<Meters>,
    pub(crate) wall_clock: Arc<WallClock>,
}

/// The coordinators of this node, by partition of `__consumer_offsets`.
#[derive(Debug)]
pub struct GroupCoordinators {
    host: Host<GroupShard>,
    disks: Disks,
    entropy: Arc<Entropy>,
    meters: Arc<Meters>,
}

impl GroupCoordinators {
    /// Creates an empty set of coordinators. `load_bytes` is `offsets.load.buffer.size`.
    pub(crate) fn new(shared: Shared, load_bytes: u32, disks: Disks, entropy: Arc<Entropy>) -> GroupCoordinators {
        let limits = Limits { load_bytes, commit_timeout: shared.settings.commit_timeout };
        GroupCoordinators {
            meters: Arc::clone(&shared.meters),
            host: Host::new(shared, limits, disks.clone()),
            disks,
            entropy,
        }
    }

    /// Returns the metrics of the groups that are coordinated here.
    pub fn meters(&self) -> &Meters {
        &self.meters
    }

    /// Returns how far the groups that are coordinated here have read, each with its partition of `__consumer_offsets`.
    /// Leaves out the coordinators that are loading or do not answer in time.
    pub async fn progress(&self, timeout: Duration) -> Vec<(PartitionIndex, GroupProgress)> {
        let asked = self.host.every().into_iter().map(|coordinator| {
            let (index, disk) = (coordinator.partition.index(), coordinator.partition.disk());
            // Not inline: copying many offsets would delay the connections of this thread.
            let copied = self.disks.run_cancellable(disk, Work::Serve, move || {
                coordinator.step(|shard, journal| {
                    observe(shard, journal);
                    shard.progress()
                })
            });
            let deadline = self.disks.sleep(timeout);
            Box::pin(async move { (index, before(deadline, copied).await.flatten().unwrap_or_default()) })
                as BoxFuture<(PartitionIndex, Vec<GroupProgress>)>
        });
        let shards = all(asked.collect()).await.into_iter();
        shards.flat_map(|(index, groups)| groups.into_iter().map(move |group| (index, group))).collect()
    }

    /// Coordinates the groups of a partition that this node leads.
    pub(crate) fn lead(&self, partition: &Arc<Partition>) {
        self.host.lead(partition);
    }

    /// Stops coordinating the groups of a partition.
    pub(crate) fn resign(&self, index: PartitionIndex) {
        self.host.resign(index);
    }

    /// Removes the committed offsets of deleted topics.
    pub fn on_topics_deleted(&self, topics: &[TopicName]) {
        self.host.every().into_iter().for_each(|coordinator| coordinator.on_topics_deleted(topics));
    }

    /// Sends a request to the coordinator of a partition of `__consumer_offsets`. `partition` is `None` while that
    /// topic does not exist.
    ///
    /// # Errors
    /// Kafka's error code if the partition has no coordinator here, is still loading, or the reply is not committed in
    /// time.
    pub async fn handle(&self, partition: Option<PartitionIndex>, mut request: Request) -> Result<Reply, ErrorCode> {
        match &mut request {
            Request::Join(join) => join.unique = hyphenated(self.entropy.uuid()),
            Request::ConsumerHeartbeat(heartbeat) if heartbeat.member.as_str().is_empty() => {
                heartbeat.member = MemberId::new(&self.entropy.uuid().to_string());
            }
            _ => {}
        }
        let coordinator = partition.and_then(|index| self.host.at(index)).ok_or(ErrorCode::NotCoordinator)?;
        coordinator.ask(request).await
    }

    /// Returns the topics that match the regular expression of a subscription. Matching may take a few tenths of a
    /// second, so it runs on a single thread that serves no connections.
    pub fn match_topics(&self, image: Arc<Image>, pattern: String) -> BoxFuture<Result<Vec<String>, PatternError>> {
        self.disks.run_cancellable(METADATA_DISK, Work::Compute, move || {
            let names = image.topics.iter().map(|topic| topic.name.as_str());
            let matching = Pattern::compile(&pattern)?.select(names)?;
            Ok(matching.into_iter().map(str::to_owned).collect())
        })
    }

    /// Sends many requests with bounded concurrency, building each one lazily. Returns the replies in order.
    pub async fn handle_each(
        self: &Arc<Self>,
        questions: impl Iterator<Item = (Option<PartitionIndex>, Request)>,
    ) -> Vec<Result<Reply, ErrorCode>> {
        let submit = |(partition, request)| {
            let this = Arc::clone(self);
            Box::pin(async move { this.handle(partition, request).await }) as BoxFuture<Result<Reply, ErrorCode>>
        };
        some_at_a_time(questions.map(submit)).await
    }

    /// Sends a request to every coordinator on this node.
    pub async fn handle_all(&self, request: Request) -> Vec<Result<Reply, ErrorCode>> {
        let all_here = self.host.every().into_iter();
        let asked = all_here.map(|one| Box::pin(one.ask(request.clone())) as BoxFuture<Result<Reply, ErrorCode>>);
        all(asked.collect()).await
    }
}

impl Coordinator<GroupShard> {
    /// Submits a request to the shard, and completes when the reply is committed.
    async fn ask(self: Arc<Self>, request: Request) -> Result<Reply, ErrorCode> {
        // An exactly-once application that resumed at an outdated offset would write its output twice.
        if matches!(request, Request::OffsetFetch { require_stable: true, .. }) && !self.is_only_replica() {
            self.confirm_leadership().await?;
        }
        self.submit(|shard, journal, to| {
            observe(shard, journal);
            let actions = shard.on_request(journal.now, request, to);
            execute(shard, journal, actions);
        })
        .await
    }

    /// Returns whether no other broker can have taken over the partition.
    fn is_only_replica(&self) -> bool {
        let image = self.context.view.image();
        let described = image.topics.by_text(OFFSETS_TOPIC).and_then(|topic| topic.partition(self.partition.index()));
        described.is_some_and(|described| described.replicas.len() == 1)
    }

    /// Waits until a batch that was appended after this call is committed. It first lets the earlier batches commit, so
    /// that concurrent calls share one barrier, and a coordinator that cannot commit writes only one.
    async fn confirm_leadership(self: &Arc<Self>) -> Result<(), ErrorCode> {
        let end = Arc::clone(self).submit(|_, journal, to| journal.reply(to, journal.end())).await?;
        let confirmed = Arc::clone(self).submit(move |_, journal, to| {
            journal.reply(to, if end < journal.end() { Ok(()) } else { journal.append_barrier() });
        });
        confirmed.await?
    }
}

impl Hosted for GroupShard {
    type Context = Shared;

    fn empty(shared: &Shared) -> GroupShard {
        let mut shard = Shard::new(shared.settings.clone());
        shard.report_to(Arc::clone(&shared.meters));
        shard
    }

    fn load(&mut self, entry: Entry<'_>) -> Replayed {
        match entry {
            Entry::Record { offset, producer, key, value, .. } => {
                let record = Record::from_bytes(key, value)?;
                let is_unknown = matches!(record, Record::Unknown { .. });
                match producer {
                    Some(producer) => self.replay_pending(producer, record),
                    None => self.replay(offset, &record)?,
                }
                return Ok(if is_unknown { Kind::Unknown } else { Kind::Known });
            }
            Entry::Marker { producer, commits } => self.replay_marker(producer, commits),
        }
        Ok(Kind::Known)
    }

    fn start(&mut self, journal: &Journal<'_, Self>) {
        observe(self, journal);
        self.on_loaded(journal.now);
    }

    fn due(&self) -> Option<Instant> {
        self.next_due()
    }

    fn tick(&mut self, journal: &Journal<'_, Self>) {
        // A coordinator starts just before the image that elects it is published.
        let (coordinator, view) = (journal.coordinator, &journal.coordinator.context.view);
        let image = view.image();
        let described =
            image.topics.by_text(OFFSETS_TOPIC).and_then(|topic| topic.partition(coordinator.partition.index()));
        let is_elected = described.is_some_and(|described| coordinator.partition.led_since() <= described.leader_epoch);
        self.set_image_current(is_elected && view.is_registered(&image));
        observe(self, journal);
        self.set_wall_trusted(journal.coordinator.context.wall_clock.is_trusted(journal.now));
        let actions = self.on_time(journal.now);
        execute(self, journal, actions);
    }

    fn forget_topics(&mut self, journal: &Journal<'_, Self>, topics: &[TopicName]) {
        observe(self, journal);
        let actions = self.on_topics_deleted(topics);
        execute(self, journal, actions);
    }
}

/// Gives the shard the current metadata and configuration.
fn observe(shard: &mut GroupShard, journal: &Journal<'_, GroupShard>) {
    let shared = &journal.coordinator.context;
    shard.observe(&shared.view.image(), &shared.view.config().consumer_groups);
    shard.set_share_config(&shared.view.config().share_groups);
    shard.set_streams_config(&shared.view.config().streams_groups);
    shard.set_record_bytes_max(journal.batch_bytes_max());
}

/// Carries out the shard's actions and their follow-up actions, in order.
fn execute(shard: &mut GroupShard, journal: &Journal<'_, GroupShard>, actions: Vec<Action<To<Reply>>>) {
    let mut actions = VecDeque::from(actions);
    while let Some(action) = actions.pop_front() {
        match action {
            Action::Reply { to, reply } => journal.reply(to, reply),
            Action::Append { records, then } => {
                let more = match append(journal, &records) {
                    Ok(offset) => shard.on_appended(journal.now, offset, &records, then),
                    Err(code) => shard.on_append_failed(journal.now, code, then),
                };
                // The follow-up actions of an append come before the actions queued after it.
                for action in more.into_iter().rev() {
                    actions.push_front(action);
                }
            }
        }
    }
}

fn append(journal: &Journal<'_, GroupShard>, records: &[Record]) -> Result<Offset, ErrorCode> {
    let encoded = records.iter().map(encode);
    if records
        .iter()
        .any(|record| matches!(record, Record::Consumer { .. } | Record::Share { .. } | Record::Streams { .. }))
    {
        journal.append_up_to(encoded, CONSUMER_BATCH_BYTES_MAX)
    } else {
        journal.append(encoded)
    }
}

fn encode(record: &Record) -> Encoded {
    record.to_bytes().map(|(key, value)| NewRecord { key, value, header: None })
}

/// Formats an id like Java's `UUID.toString`, as used in the suffix of member ids.
fn hyphenated(id: Uuid) -> String {
    let hex: String = id.0.iter().map(|byte| format!("{byte:02x}")).collect();
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

/// Returns the settings of the group coordinators.
pub(crate) fn group_settings(config: &BrokerConfig) -> Settings {
    Settings {
        session_timeout_min: config.groups.session_timeout_min,
        session_timeout_max: config.groups.session_timeout_max,
        initial_rebalance_delay: config.groups.initial_rebalance_delay,
        size_max: config.groups.size_max as usize,
        record_bytes_max: config.topic_defaults.message_bytes_max as usize,
        offset_metadata_bytes_max: config.offsets.metadata_bytes_max as usize,
        commit_timeout: config.offsets.commit_timeout,
        offsets_retention: config.offsets.retention,
        offsets_retention_check_interval: config.offsets.retention_check_interval,
        consumer: config.consumer_groups.clone(),
        share: config.share_groups.clone(),
        streams: config.streams_groups.clone(),
    }
}

#[cfg(test)]
mod tests;
