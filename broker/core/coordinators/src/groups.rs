//! The group coordinators of this node: one for each partition of `__consumer_offsets` that it leads.
//!
//! The coordinator of a group handles its requests, each as a future that completes when the reply is committed. The
//! protocol logic is in the crate `groups`.

mod ledger;
mod refusals;
mod transactional;
mod trash;

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Weak};

use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_controller::METADATA_DISK;
use ottla_groups::events::GroupLogLimit;
use ottla_groups::meters::Meters;
use ottla_groups::progress::GroupProgress;
use ottla_groups::{Action, Pattern, PatternError, Record, Reply, Request, Settings, Shard};
use ottla_metadata::Image;
use ottla_peers::ClusterView;
use ottla_replicated::Machine;
use ottla_transactions::record::{read_owner, write_owner};
use ottla_vocabulary::{Duration, Instant, MemberId, Offset, PartitionIndex, Principal, Timestamp, TopicName, Uuid};
use ottla_waiting::{BoxFuture, Disks, Entropy, WallClock, Work, all, before};
use ottla_wire::ErrorCode;

use self::ledger::{Claim, Ledger};
use self::refusals::{administers_share_group, ends_member};
use crate::host::{Host, some_at_a_time};
use crate::hosted::{Coordinator, Hosted, Limits};
use crate::load::{Entry, Kind, Replayed};
use crate::metrics::CoordinatorMetrics;
use crate::pool::Pool;
use crate::writer::{Encoded, NewRecord, To, Writer};

/// The topic in which the state of groups is kept.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The size limit for a change of a consumer, share or streams group, regardless of `max.message.bytes`. One heartbeat may change the
/// target assignment of every member, and the group is stuck if that is rejected. Splitting the batch would let a crash
/// leave half a change behind. The limit is enough for a million partitions, and fits into a segment of the default
/// size.
const CONSUMER_BATCH_BYTES_MAX: usize = 32 << 20;

/// Any other batch may exceed `max.message.bytes` with this many bytes for each record, so that a consumer can commit all its
/// partitions. Its request has reserved more memory than that.
const RECORD_BYTES_MAX: usize = 256;

const OWNER_HEADER: &[u8] = ottla_transactions::Record::OWNER_HEADER;

type Answer = Result<Reply, ErrorCode>;
type GroupShard = Shard<To<Answer>>;

/// The groups of one partition, and their memory.
#[derive(Debug)]
pub(crate) struct HostedShard {
    shard: GroupShard,
    ledger: Ledger,
    /// When the last of the loaded offsets was written.
    last_stored_at: Timestamp,
}

/// The parts of the node that its group coordinators share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    pub(crate) view: Arc<ClusterView>,
    pub(crate) meters: Arc<Meters>,
    pub(crate) wall_clock: Arc<WallClock>,
    /// The times for which the node was down.
    downtimes: Vec<Range<Timestamp>>,
    pool: Arc<Pool>,
    log_limit: Arc<GroupLogLimit>,
    /// Has a weak reference while lag is measured.
    lag_trackers: Arc<()>,
}

impl Shared {
    pub(crate) fn new(
        settings: Settings,
        view: Arc<ClusterView>,
        wall_clock: Arc<WallClock>,
        downtimes: Vec<Range<Timestamp>>,
    ) -> Shared {
        let pool = Arc::new(Pool::new(&view, Part::Groups, 100));
        Shared {
            settings,
            view,
            meters: Arc::default(),
            wall_clock,
            downtimes,
            pool,
            log_limit: Arc::default(),
            lag_trackers: Arc::new(()),
        }
    }
}

/// The coordinators of this node, by partition of `__consumer_offsets`.
#[derive(Debug)]
pub struct GroupCoordinators {
    pub(crate) host: Host<HostedShard>,
    entropy: Arc<Entropy>,
}

impl GroupCoordinators {
    /// Creates an empty set of coordinators. `load_bytes` is `offsets.load.buffer.size`.
    pub(crate) fn new(shared: Shared, load_bytes: u32, disks: Disks, entropy: Arc<Entropy>) -> GroupCoordinators {
        let buffer = ("offsets.load.buffer.size", load_bytes);
        let limits = Limits::new(&shared.view.config(), Part::Groups, buffer, shared.settings.commit_timeout);
        GroupCoordinators { host: Host::new(shared, limits, disks), entropy }
    }

    /// Returns the metrics of the groups that are coordinated here.
    pub fn meters(&self) -> &Meters {
        &self.host.context.meters
    }

    /// Returns the states and the timers of the coordinators.
    pub fn coordinator_metrics(&self) -> CoordinatorMetrics {
        self.host.metrics()
    }

    /// Includes the measuring of lag in the memory of groups, until the result is dropped.
    pub fn charge_for_lag(&self) -> Weak<()> {
        Arc::downgrade(&self.host.context.lag_trackers)
    }

    /// Returns how far the groups that are coordinated here have read, each with its partition of `__consumer_offsets`.
    /// Leaves out the coordinators that are loading or do not answer in time.
    pub async fn progress(&self, timeout: Duration) -> Vec<(PartitionIndex, GroupProgress)> {
        let asked = self.host.every().into_iter().map(|coordinator| {
            let (index, disk) = (coordinator.partition.index(), coordinator.partition.disk());
            // Not inline: copying many offsets would delay the connections of this thread.
            let copied = self.host.disks.run_cancellable(disk, Work::Serve, move || {
                coordinator.step(|HostedShard { shard, .. }, writer| {
                    observe(shard, writer);
                    shard.progress()
                })
            });
            let deadline = self.host.disks.sleep(timeout);
            Box::pin(async move { (index, before(deadline, copied).await.flatten().unwrap_or_default()) })
                as BoxFuture<(PartitionIndex, Vec<GroupProgress>)>
        });
        let shards = all(asked.collect()).await.into_iter();
        shards.flat_map(|(index, groups)| groups.into_iter().map(move |group| (index, group))).collect()
    }

    /// Removes the committed offsets of deleted topics.
    pub fn on_topics_deleted(&self, topics: &[TopicName]) {
        self.host.every().into_iter().for_each(|coordinator| coordinator.on_topics_deleted(topics));
    }

    /// Sends a request to the coordinator of a partition of `__consumer_offsets`. `partition` is `None` while that
    /// topic does not exist. A group that the request creates is charged to `client`.
    ///
    /// # Errors
    /// Kafka's error code if the partition has no coordinator here, is still loading, or the reply is not committed in
    /// time.
    pub async fn handle(
        &self,
        partition: Option<PartitionIndex>,
        mut request: Request,
        client: Option<Principal>,
    ) -> Result<Reply, ErrorCode> {
        match &mut request {
            Request::Join(join) => join.unique = hyphenated(self.entropy.uuid()),
            Request::ConsumerHeartbeat(heartbeat) if heartbeat.member.as_str().is_empty() => {
                heartbeat.member = MemberId::new(&self.entropy.uuid().to_string());
            }
            _ => {}
        }
        let coordinator = partition.and_then(|index| self.host.at(index)).ok_or(ErrorCode::NotCoordinator)?;
        coordinator.ask(request, client).await
    }

    /// Returns the topics that match the regular expression of a subscription. Matching may take a few tenths of a
    /// second, so it runs on a single thread that serves no connections.
    pub fn match_topics(&self, image: Arc<Image>, pattern: String) -> BoxFuture<Result<Vec<String>, PatternError>> {
        self.host.disks.run_cancellable(METADATA_DISK, Work::Compute, move || {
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
            Box::pin(async move { this.handle(partition, request, None).await }) as BoxFuture<Result<Reply, ErrorCode>>
        };
        some_at_a_time(questions.map(submit)).await
    }

    /// Sends a request to every coordinator on this node.
    pub async fn handle_all(&self, request: Request) -> Vec<Result<Reply, ErrorCode>> {
        let all_here = self.host.every().into_iter();
        let asked = all_here.map(|one| Box::pin(one.ask(request.clone(), None)) as BoxFuture<Result<Reply, ErrorCode>>);
        all(asked.collect()).await
    }
}

impl Coordinator<HostedShard> {
    /// Submits a request to the shard, and completes when the reply is committed.
    async fn ask(self: Arc<Self>, request: Request, client: Option<Principal>) -> Result<Reply, ErrorCode> {
        // An exactly-once application that resumed at an outdated offset would write its output twice.
        if matches!(request, Request::OffsetFetch { require_stable: true, .. }) {
            self.confirm_leadership().await?;
        }
        let is_share_administration = administers_share_group(&request);
        let reply = Arc::clone(&self).submit(|hosted, writer, to| hosted.handle(writer, request, client, to)).await??;
        if !is_share_administration && ends_member(&reply) {
            self.confirm_leadership().await?;
        }
        Ok(reply)
    }
}

impl Hosted for HostedShard {
    type Context = Shared;

    fn empty(shared: &Shared) -> HostedShard {
        let mut shard = Shard::new(shared.settings.clone());
        shard.report_to(Arc::clone(&shared.meters), Arc::clone(&shared.log_limit));
        HostedShard { shard, ledger: Ledger::new(&shared.pool), last_stored_at: Timestamp(0) }
    }

    fn measure(&mut self) -> usize {
        self.ledger.prune(&self.shard);
        self.shard.group_ids().map(|group| self.shard.bytes_of(group)).sum()
    }

    fn load(&mut self, entry: Entry<'_>) -> Replayed {
        match entry {
            Entry::Record { offset, written_at, producer, key, value, headers } => {
                let record = Record::from_bytes(key, value)?;
                let is_unknown = matches!(record, Record::Unknown { .. });
                if matches!(record, Record::Offset { committed: Some(_), .. }) {
                    self.last_stored_at = written_at;
                }
                if let Some(group) = record.group().filter(|_| self.ledger.is_limited())
                    && let Some(owner) = headers.last(OWNER_HEADER).and_then(|header| read_owner(header.value?))
                {
                    self.ledger.set_owner(group, &owner);
                }
                match producer {
                    Some(producer) => self.shard.replay_pending(producer, record),
                    None => self.shard.replay(offset, &record)?,
                }
                return Ok(if is_unknown { Kind::Unknown } else { Kind::Known });
            }
            Entry::Marker { producer, commits } => self.shard.replay_marker(producer, commits),
        }
        Ok(Kind::Known)
    }

    fn start(&mut self, writer: &Writer<'_, Self>) {
        observe(&mut self.shard, writer);
        self.save_trashed_offsets(writer);
        self.shard.on_loaded(writer.now);
        self.shard.discount_downtime(writer.now, &writer.coordinator.context.downtimes, self.last_stored_at);
        self.observe_lag(writer);
        self.count(writer);
    }

    fn due(&self) -> Option<Instant> {
        self.shard.next_due().into_iter().chain(self.ledger.due).min()
    }

    fn tick(&mut self, writer: &Writer<'_, Self>) {
        // A coordinator starts just before the image that elects it is published.
        let (coordinator, view) = (writer.coordinator, &writer.coordinator.context.view);
        let image = view.image();
        let described =
            image.topics.by_text(OFFSETS_TOPIC).and_then(|topic| topic.partition(coordinator.partition.index()));
        let is_elected = described.is_some_and(|described| coordinator.partition.led_since() <= described.leader_epoch);
        self.shard.set_image_current(is_elected && view.is_registered(&image));
        observe(&mut self.shard, writer);
        self.shard.set_wall_trusted(writer.coordinator.context.wall_clock.is_trusted(writer.now));
        let now = writer.now.instant;
        let is_count_due = self.shard.is_count_due(now) || self.ledger.due.is_some_and(|due| due <= now);
        let actions = self.shard.on_time(writer.now);
        self.execute(writer, actions, None);
        self.observe_lag(writer);
        if is_count_due {
            self.count(writer);
        }
    }

    fn forget_topics(&mut self, writer: &Writer<'_, Self>, topics: &[TopicName]) {
        observe(&mut self.shard, writer);
        self.save_trashed_offsets(writer);
        let actions = self.shard.on_topics_deleted(topics);
        self.execute(writer, actions, None);
    }
}

/// Gives the shard the current metadata and configuration.
fn observe(shard: &mut GroupShard, writer: &Writer<'_, HostedShard>) {
    let shared = &writer.coordinator.context;
    shard.observe(&shared.view.image(), &shared.view.config().consumer_groups);
    shard.set_share_config(&shared.view.config().share_groups);
    shard.set_streams_config(&shared.view.config().streams_groups);
    shard.set_record_bytes_max(writer.batch_bytes_max());
}

impl HostedShard {
    /// Handles a request, unless there is no memory for it.
    fn handle(&mut self, writer: &Writer<'_, Self>, request: Request, client: Option<Principal>, to: To<Answer>) {
        observe(&mut self.shard, writer);
        self.observe_lag(writer);
        let priority = self.ledger.is_limited().then(|| self.shard.priority_of(&request)).flatten();
        let claim = priority.map(|(group, priority)| Claim {
            group: group.clone(),
            client,
            priority,
            bytes: self.shard.growth_by_request(&request),
        });
        match self.reserve(writer, claim.as_ref().filter(|claim| 0 < claim.bytes), &[], false) {
            Ok(()) => {
                let actions = self.shard.on_request(writer.now, request, to);
                self.execute(writer, actions, claim.as_ref());
            }
            Err(code) => writer.reply(to, Err(code)),
        }
        self.ledger.settle(&self.shard, claim.as_ref());
    }

    /// Carries out the shard's actions and their follow-up actions, in order.
    fn execute(&mut self, writer: &Writer<'_, Self>, actions: Vec<Action<To<Answer>>>, claim: Option<&Claim>) {
        let mut actions = VecDeque::from(actions);
        while let Some(action) = actions.pop_front() {
            match action {
                Action::Reply { to, reply } => writer.reply(to, Ok(reply)),
                Action::Append { records, then } => {
                    let reserved = self.reserve(writer, claim, &records, false);
                    let more = match reserved.and_then(|()| self.append(writer, &records)) {
                        Ok(offset) => self.shard.on_appended(writer.now, offset, &records, then),
                        Err(code) => self.shard.on_append_failed(writer.now, code, then),
                    };
                    // The follow-up actions of an append come before the actions queued after it.
                    for action in more.into_iter().rev() {
                        actions.push_front(action);
                    }
                }
            }
        }
    }

    fn reserve(
        &mut self,
        writer: &Writer<'_, Self>,
        claim: Option<&Claim>,
        records: &[Record],
        is_transactional: bool,
    ) -> Result<(), ErrorCode> {
        let Some(claim) = claim else { return Ok(()) };
        let bytes = self.shard.growth_by_records(&claim.group, records, is_transactional);
        self.ledger.reserve(&self.shard, claim, bytes, writer.now.instant)
    }

    fn append(&self, writer: &Writer<'_, Self>, records: &[Record]) -> Result<Offset, ErrorCode> {
        let has_change = records
            .iter()
            .any(|one| matches!(one, Record::Consumer { .. } | Record::Share { .. } | Record::Streams { .. }));
        let allowed = if has_change { CONSUMER_BATCH_BYTES_MAX } else { records.len() * RECORD_BYTES_MAX };
        writer.append(self.encode(records), allowed.min(CONSUMER_BATCH_BYTES_MAX).max(writer.batch_bytes_max()))
    }

    /// Encodes a batch. Only a group's first value names the owner: a later batch that replaces it names the owner again.
    fn encode(&self, records: &[Record]) -> impl Iterator<Item = Encoded> {
        let mut named = None;
        records.iter().map(move |record| {
            let (key, value) = record.to_bytes()?;
            let group = record.group().filter(|group| value.is_some() && named.replace(*group) != Some(*group));
            let owner = group.and_then(|group| self.ledger.owner(group)).and_then(write_owner);
            Ok(NewRecord { key, value, header: owner.map(|owner| (OWNER_HEADER, owner)) })
        })
    }

    /// Counts the groups again if the measuring of lag has been turned on or off.
    fn observe_lag(&mut self, writer: &Writer<'_, Self>) {
        if self.shard.set_lag_measured(0 < Arc::weak_count(&writer.coordinator.context.lag_trackers)) {
            self.count(writer);
            self.ledger.share.inherit();
        }
    }

    fn count(&mut self, writer: &Writer<'_, Self>) {
        self.ledger.count(&self.shard, &writer.coordinator.partition, writer.now.instant);
    }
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
