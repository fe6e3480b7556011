//! The local replicas: creates and deletes partitions as the metadata changes, and connects the components that care for
//! their files.
//!
//! Partitions appear in and disappear from the table immediately, and their files follow on disk threads. Requests for
//! a partition that is being opened wait for it. A hanging disk blocks only its own partitions.

mod close;
mod delete;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_commit_log::Tails;
use ottla_commit_log::clean_shutdown::downtimes;
use ottla_commit_log::layout::{future_folder, partition_of_future};
use ottla_config::BrokerConfig;
use ottla_config::diskless::DisklessConfig;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_metadata::image::Topic;
use ottla_store::ObjectStore;
use ottla_vocabulary::{
    Duration, Instant, LeaderEpoch, Map, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid,
};
use ottla_waiting::{BoxFuture, Lock, MaybeReady, Timer, WallClock, Watched, Work, all, before, ranks};
use ottla_wire::ErrorCode;
use parking_lot::RwLock;

use crate::admission::Admission;
use crate::assign::Assignments;
use crate::cleaner::Cleaner;
use crate::counts::{BrokerCounts, TrafficCounts};
use crate::directory::{Directories, Directory, FoundDirectory, SILENCE_MAX};
use crate::diskless::Courier;
use crate::env::Env;
use crate::fetcher::Fetchers;
use crate::folders::{Folders, found_folders};
use crate::load::SavedLoads;
use crate::moves::Moves;
use crate::partition::{Followers, Isolation, ListedOffset, OffsetSpec, Partition, Phase};
use crate::producer_budget::ProducerBudget;
use crate::relocations::Relocations;
use crate::settings;
use crate::table::Table;
use crate::throttle::Throttles;
use crate::tiered::{Remote, Tier, Tiered};
use crate::trash::{Inventory, Trash};

/// All replicas of this node.
pub struct Replicas {
    /// A consumer that may be sent to a follower has fetched from this broker since it started.
    pub has_rack_consumers: AtomicBool,
    pub(crate) env: Arc<Env>,
    pub(crate) directories: Directories,
    pub(crate) table: Arc<Table>,
    /// Places, opens and deletes the folders of replicas.
    pub folders: Arc<Folders>,
    /// Keeps the files of deleted topics.
    pub trash: Arc<Trash>,
    /// Reports the directories of replicas to the controller.
    pub assignments: Arc<Assignments>,
    /// Moves replicas between directories.
    pub relocations: Arc<Relocations>,
    pub(crate) cleaner: Arc<Cleaner>,
    pub(crate) fetchers: Fetchers,
    /// When this broker last began a leader epoch of a partition that has followers.
    pub(crate) last_elected: Watched<Option<Instant>>,
    pub(crate) topic_counts: RwLock<Map<TopicName, Arc<TrafficCounts>>>,
    /// Traffic that belongs to no existing topic: deleted topics, and requests for unknown ones.
    pub(crate) other_counts: TrafficCounts,
    /// The counters that belong to no topic.
    pub counts: BrokerCounts,
    /// The time that syncs of logs take.
    pub flushes: Arc<Timer>,
    /// The state that all partitions share to admit batches.
    pub admission: Admission,
    /// Each waiting produce request has a clone. They are futures, which cannot be enumerated.
    pub(crate) waiting_produces: Arc<()>,
    is_closing: AtomicBool,
    pub(crate) throttles: Throttles,
    pub(crate) moves: Moves,
    pub(crate) saved_loads: SavedLoads,
    pub(crate) tier: Option<Arc<Tier>>,
    pub(crate) courier: Option<Arc<Courier>>,
    /// The times for which the node was down, oldest first.
    pub downtimes: Vec<Range<Timestamp>>,
}

impl core::fmt::Debug for Replicas {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Replicas").field("own", &self.env.node_id()).finish_non_exhaustive()
    }
}

impl Replicas {
    /// Creates an empty table. Partitions are added as the metadata names them. `store` serves tiered storage and diskless
    /// topics. May block on the disks.
    pub fn new(env: Env, store: Option<Arc<dyn ObjectStore>>, directories: Vec<FoundDirectory>) -> Replicas {
        let env = Arc::new(env);
        let Env { disks, view, .. } = &*env;
        let found = found_folders(&*env.files, &directories);
        let downtimes = downtimes(directories.iter().flat_map(|found| &found.opened), env.now().wall);
        let (backlogs, tails) = (view.usage(Part::Backlog), Arc::new(Tails::new(view.usage(Part::FetchSessions))));
        let producers = ProducerBudget::new(view.usage(Part::Producers));
        let flushes = Arc::<Timer>::default();
        let kept = directories.iter().filter(|found| found.keeps_partitions).flat_map(|found| &found.opened);
        let past_incarnations = kept.map(|opened| opened.past_incarnations().clone()).collect();
        let directories = directories.into_iter().enumerate().map(|(place, found)| {
            let opened = found.opened.as_ref().ok().filter(|_| found.keeps_partitions);
            let trash = opened.map(|opened| Arc::new(Inventory::new(opened, view.usage(Part::Partitions))));
            let directory = Directory::new(place, found, backlogs, Arc::clone(&producers), Arc::clone(&tails));
            Arc::new(Directory { flush_timer: Some((Arc::clone(&flushes), disks.clone())), trash, ..directory })
        });
        let directories: Directories = directories.collect();
        let table = Arc::new(Table::new());
        let (mut tier, mut courier) = (None, None);
        if let (Some(store), Some(config)) = (store, &view.config().tiered) {
            let root = format!("{}{}", config.store.key_prefix, view.identity.cluster_id);
            tier = Some(Tier::new(&env, Arc::clone(&store), root.clone(), config));
            courier = Some(Arc::new(Courier::new(&env, store, root)));
        }
        let assignments = Assignments::new(&env, &table);
        let relocations = Relocations::new(&env, &directories, &table, &assignments);
        let replicas = Replicas {
            has_rack_consumers: AtomicBool::new(false),
            folders: Folders::new(&env, &directories, &table, found),
            trash: Trash::new(&env, &directories, tier.as_ref(), &past_incarnations),
            cleaner: Cleaner::new(&env, &table, Arc::clone(&relocations)),
            admission: Admission::new(view.usage(Part::Producers), env.peers.another(), disks.runtime().processors()),
            moves: Moves::new(&view.config(), env.now().instant),
            downtimes,
            env,
            directories,
            table,
            assignments,
            relocations,
            fetchers: Fetchers::new(),
            last_elected: Watched::new(ranks::PUBLISHED_STATE, None, Offset::ZERO),
            topic_counts: RwLock::default(),
            other_counts: TrafficCounts::default(),
            counts: BrokerCounts::default(),
            flushes,
            waiting_produces: Arc::default(),
            is_closing: AtomicBool::new(false),
            throttles: Throttles::default(),
            saved_loads: Lock::new(ranks::TABLE, BTreeMap::new()),
            tier,
            courier,
        };
        replicas.configure_throttles(&replicas.env.view.config());
        for place in replicas.opened_directories() {
            replicas.directories[place].measure_use(&replicas.env);
            replicas.read_loads(place);
        }
        replicas
    }

    /// Returns all log directories. Their positions here are their indexes.
    pub fn directories(&self) -> &[Arc<Directory>] {
        &self.directories
    }

    /// Returns the clock check that all deletions by age share.
    pub fn wall_clock(&self) -> Arc<WallClock> {
        Arc::clone(&self.env.wall_clock)
    }

    /// Returns the access to parcels, if this broker has a store.
    pub fn courier(&self) -> Option<&Arc<Courier>> {
        self.courier.as_ref()
    }

    /// Returns the longest time by which the store delays a commit: a window, an upload and a download.
    pub fn diskless_delay_max(&self) -> Duration {
        let DisklessConfig { window, timeout, .. } = self.env.view.config().ottla.diskless;
        window + timeout * 2
    }

    /// Starts the tasks of tiered storage, if the broker has it.
    pub fn start_tiering(&self) {
        if let Some(tier) = &self.tier {
            let trash = Arc::clone(&self.trash);
            tier.start(Arc::clone(&self.table), Box::new(move |topic| trash.has_purged(topic)));
        }
    }

    /// Returns a local partition.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if it has no replica here.
    pub fn get(&self, topic: TopicId, index: PartitionIndex) -> Result<Arc<Partition>, ErrorCode> {
        self.table.get((topic, index)).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Runs a function on a partition, inline if its log is open and this thread may block on its disk.
    pub fn with_partition<T: Send + 'static>(
        &self,
        topic: TopicId,
        index: PartitionIndex,
        act: impl FnOnce(&Partition) -> Result<T, ErrorCode> + Send + 'static,
    ) -> MaybeReady<Result<T, ErrorCode>> {
        match self.get(topic, index) {
            Ok(partition) => partition.soon(&self.env.disks, act),
            Err(code) => MaybeReady::Now(Err(code)),
        }
    }

    /// Looks up an offset for a client whose leader epoch is `known`. The start and the end of a log need no disk.
    pub fn list_offset(
        &self,
        (topic, index): (TopicId, PartitionIndex),
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> MaybeReady<Result<ListedOffset, ErrorCode>> {
        let partition = match self.get(topic, index) {
            Ok(partition) => partition,
            Err(code) => return MaybeReady::Now(Err(code)),
        };
        if matches!(spec, OffsetSpec::Time(_) | OffsetSpec::MaxTimestamp)
            && let Some(tiered) = Tiered::of(&partition)
        {
            return MaybeReady::Later(Box::pin(tiered.search(isolation, known, spec)));
        }
        match partition.published_offset(isolation, known, spec) {
            Some(found) => MaybeReady::Now(Ok(found)),
            None => partition.search(&self.env.disks, isolation, known, spec),
        }
    }

    /// Returns the indexes of the directories that could be opened at startup.
    pub fn opened_directories(&self) -> impl Iterator<Item = usize> {
        self.directories.iter().enumerate().filter(|(_, directory)| directory.id.is_some()).map(|(place, _)| place)
    }

    /// Waits until all logs have opened or failed to. Does not wait for a hanging disk, whose requests keep waiting.
    pub async fn opened(self: &Arc<Self>) {
        let opened = self.opened_directories().map(|place| {
            let this = Arc::clone(self);
            Box::pin(async move { this.opened_in(place).await }) as BoxFuture<()>
        });
        all(opened.collect()).await;
    }

    async fn opened_in(&self, place: usize) {
        let partitions = self.table.of_directory(place);
        let (mut left, mut silences) = (partitions.len(), 0);
        for partition in &partitions {
            while before(self.env.disks.sleep(SILENCE_MAX), partition.opened()).await.is_none() {
                // A disk that opened another log meanwhile is slow, not hanging.
                let opening = partitions.iter().filter(|one| one.status().phase == Phase::Opening).count();
                silences = if opening == left { silences + 1 } else { 0 };
                // Logs that are recovered at once share the disk, so the first takes that many times as long.
                if self.directories[place].recovery.get().map_or(1, |team| team.running().max(1)) <= silences {
                    let directory = self.directories[place].path.display();
                    tracing::error!(%directory, partitions = left, "the disk hangs; starting while requests for these logs wait");
                    return;
                }
                left = opening;
            }
        }
    }

    /// Sets aside the folders of unknown partitions, and loads the trash. Partitions that appear after this are new.
    pub fn set_strays_aside(&self) {
        self.folders.end_startup();
        for place in self.opened_directories().filter(|place| self.directories[*place].keeps_partitions) {
            let (folders, trash) = (Arc::clone(&self.folders), Arc::clone(&self.trash));
            let load = move || trash.load(place, folders.set_strays_aside(place));
            self.env.disks.queue(self.directories[place].disk, Work::Arrange, load);
        }
    }

    /// Returns the traffic counters of a topic.
    pub(crate) fn counts_of(&self, topic: &TopicName) -> Arc<TrafficCounts> {
        if let Some(counts) = self.topic_counts.read().get(topic) {
            return Arc::clone(counts);
        }
        Arc::clone(self.topic_counts.write().entry(topic.clone()).or_default())
    }

    /// Applies a partition's state from the image, and returns the partition if it has a replica here. Deletes a
    /// replica that was reassigned to another broker.
    pub fn apply(
        &self,
        config: &BrokerConfig,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        described: &ottla_metadata::image::Partition,
    ) -> Option<Arc<Partition>> {
        let partition = self.place(config, image, topic, index, described)?;
        self.route(config, image, topic.id, &partition);
        self.moves.on_partition_changed();
        self.assignments.check(image, topic.id, &partition, described);
        if let Some(rate_max) = described.move_rate_max.and_then(|_| partition.census().rate_max) {
            self.moves.limit(rate_max);
        }
        Some(partition)
    }

    fn place(
        &self,
        config: &BrokerConfig,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        described: &ottla_metadata::image::Partition,
    ) -> Option<Arc<Partition>> {
        let known = self.get(topic.id, index);
        if !described.replicas.contains(&self.env.node_id()) {
            if let Ok(partition) = known {
                tracing::info!(partition = %partition.name, "deleting a replica that was reassigned to another broker");
                // Requests that wait are told that another broker leads.
                partition.describe(&self.env.disks, described);
                self.delete(topic.id, index);
            }
            return None;
        }
        if self.is_closing.load(Ordering::Acquire) {
            return None;
        }
        if let Ok(partition) = known {
            partition.describe(&self.env.disks, described);
            return Some(partition);
        }
        let name = TopicPartition::new(topic.name.clone(), index);
        let place = self.folders.choose(config, &name, topic.id, described.directory_of(self.env.node_id()));
        let directory = Arc::clone(&self.directories[place]);
        let id = directory.id;
        let settings = settings::of_topic(config, image, &topic.name);
        let counts = self.counts_of(&topic.name);
        let followers = Followers::new(self.env.node_id(), described.clone(), self.env.now().instant);
        let remote = self.tier.as_ref().map(|tier| Remote::new(tier, topic.id, index, None));
        let partition = Arc::new(Partition::new(name, directory, settings, counts, followers, remote));
        partition.join_agenda(topic.id);
        self.restore_load(topic.id, &partition);
        partition.count();
        self.table.insert((topic.id, index), Arc::clone(&partition));
        match id {
            Some(_) => self.folders.queue_open(&partition, topic.id),
            None => partition.enter(Phase::Refused),
        }
        Some(partition)
    }

    /// Applies a new configuration of the broker to the throttles and to all topics.
    pub fn reconfigure(&self, config: &BrokerConfig, image: &Image) {
        self.configure_throttles(config);
        for topic in image.topics.iter() {
            self.reconfigure_topic(config, image, topic);
        }
    }

    fn configure_throttles(&self, config: &BrokerConfig) {
        self.throttles.leader.set_rate(config.replication.leader_rate_max);
        self.throttles.follower.set_rate(config.replication.follower_rate_max);
        self.relocations.throttle.set_rate(config.replication.relocation_rate_max);
    }

    /// Applies the current settings to all partitions of a topic.
    pub fn reconfigure_topic(&self, config: &BrokerConfig, image: &Image, topic: &Topic) {
        let settings = settings::of_topic(config, image, &topic.name);
        for index in topic.partitions.keys() {
            if let Ok(partition) = self.get(topic.id, *index) {
                partition.set_settings(&self.env.disks, settings.clone());
                self.route(config, image, topic.id, &partition);
            }
        }
    }

    /// Starts moving this broker's replica of a partition to another log directory. Returns the one that it leaves.
    ///
    /// # Errors
    /// Kafka's error code if the directory is unknown, offline or cordoned, or if there is no replica. A replica that
    /// is created later goes into that directory.
    pub fn relocate(&self, name: &TopicPartition, path: &str) -> Result<PathBuf, ErrorCode> {
        let is_name_cut = partition_of_future(&future_folder(name, Uuid::ONE)).as_ref() != Some(name);
        if is_name_cut {
            return Err(ErrorCode::InvalidTopicException);
        }
        let mut directories = self.directories.iter().filter(|directory| directory.keeps_partitions);
        let to = directories.find(|directory| directory.path == Path::new(path)).ok_or(ErrorCode::LogDirNotFound)?;
        if to.health.failure().is_some() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if to.is_cordoned(&self.env.view.config()) {
            return Err(ErrorCode::InvalidReplicaAssignment);
        }
        let image = self.env.view.image();
        let topic = image.topics.by_text(name.topic.as_str()).filter(|topic| topic.partition(name.partition).is_some());
        let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let Ok(partition) = self.get(topic.id, name.partition) else {
            self.folders.prefer(name.clone(), to.place);
            return Err(ErrorCode::ReplicaNotAvailable);
        };
        if partition.directory().health.failure().is_some() {
            return Err(ErrorCode::KafkaStorageError);
        }
        let from = partition.directory().path.clone();
        self.relocations.begin((topic.id, name.partition), partition, to.place);
        Ok(from)
    }

    /// Returns whether this broker should be fenced because the disks of these directories hang. That is the case if
    /// another replica can take over a partition on them, and no healthy partition depends on this broker alone.
    pub fn must_hand_over(&self, hanging: &BTreeSet<usize>) -> bool {
        if hanging.is_empty() {
            return false;
        }
        let led = self.table.all().into_iter().map(|one| (one.status().role, one.directory().place));
        let led: Vec<(bool, bool)> = led
            .filter(|(role, _)| role.is_leader)
            .map(|(role, place)| (hanging.contains(&place), 1 < role.in_sync))
            .collect();
        led.contains(&(true, true)) && !led.contains(&(false, false))
    }
}
