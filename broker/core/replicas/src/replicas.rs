//! The local replicas: the table of partitions, their log directories, and their creation and deletion as the metadata
//! changes.
//!
//! Partitions appear in and disappear from the table immediately, and their files follow on disk threads. Requests for
//! a partition that is being opened wait for it. A hanging disk blocks only its own partitions.

mod close;
mod folders;
mod held;
mod room;
mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use ottla_commit_log::clean_shutdown::downtimes;
use ottla_commit_log::{FileError, Files, Tails};
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_metadata::image::Topic;
use ottla_peers::{ClusterView, Peers};
use ottla_vocabulary::{LeaderEpoch, Map, NodeId, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid};
use ottla_waiting::{BoxFuture, Disks, Entropy, Lock, MaybeReady, Timer, WallClock, Work, all, before, ranks};
use ottla_wire::ErrorCode;
use parking_lot::RwLock;

use self::held::Held;
use self::table::Table;
use crate::admission::Admission;
use crate::assign::Assignments;
use crate::cleaner::Schedule;
use crate::counts::{BrokerCounts, TrafficCounts};
use crate::directory::{Directory, FoundDirectory, SILENCE_MAX};
use crate::diskless::Courier;
use crate::fetcher::Fetchers;
use crate::load::SavedLoads;
use crate::moves::Moves;
use crate::new_leaderships::NewLeaderships;
use crate::partition::{Followers, Isolation, ListedOffset, OffsetSpec, Partition, Phase};
use crate::producer_budget::ProducerBudget;
use crate::relocations::Relocations;
use crate::settings;
use crate::throttle::Throttles;
use crate::tiered::{Remote, Tier, Tiered};
use crate::trash::{Readers, Trash};

/// The directories in which each partition was found at startup, with the topic id if the folder records one.
type FoundFolders = BTreeMap<TopicPartition, Vec<(usize, Option<TopicId>)>>;

/// Returns the size and the free space of a directory's volume, in bytes. May block on the disk.
pub type Volumes = Arc<dyn Fn(&Path) -> Option<(u64, u64)> + Send + Sync>;

/// All replicas of this node.
pub struct Replicas {
    /// A consumer that may be sent to a follower has fetched from this broker since it started.
    pub has_rack_consumers: AtomicBool,
    pub(crate) files: Arc<dyn Files>,
    pub(crate) volumes: Option<Volumes>,
    pub(crate) disks: Disks,
    own: NodeId,
    pub(crate) view: Arc<ClusterView>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) fetchers: Fetchers,
    pub(crate) new_leaderships: NewLeaderships,
    pub(crate) assignments: Assignments,
    pub(crate) entropy: Arc<Entropy>,
    pub(crate) directories: Vec<Arc<Directory>>,
    /// One entry for each directory, which cannot own the partitions that refer to it.
    pub(crate) trash_readers: Vec<Readers>,
    /// Set once the task that sends the trash's tombstones runs.
    pub(crate) is_announcing: AtomicBool,
    table: Table,
    /// Set until all partitions that existed before startup have been placed.
    found: Lock<Option<FoundFolders>>,
    /// See [`Replicas::held`].
    held: Lock<Option<Held>>,
    topic_counts: RwLock<Map<TopicName, Arc<TrafficCounts>>>,
    /// Traffic that belongs to no existing topic: deleted topics, and requests for unknown ones.
    pub(crate) other_counts: TrafficCounts,
    /// The counters that belong to no topic.
    pub counts: BrokerCounts,
    /// The time that syncs of logs take.
    pub flushes: Arc<Timer>,
    /// The state that all partitions share to admit batches.
    pub admission: Admission,
    /// The number of waiting produce requests. They are futures, which cannot be enumerated.
    pub(crate) waiting_produces: Arc<AtomicUsize>,
    is_closing: AtomicBool,
    /// A log was found to have lost synced records.
    has_lost: AtomicBool,
    /// The replicas that are moving between directories.
    pub(crate) relocations: Relocations,
    /// The requested directories of replicas that do not exist yet.
    preferred: Lock<BTreeMap<TopicPartition, usize>>,
    pub(crate) throttles: Throttles,
    pub(crate) moves: Moves,
    pub(crate) saved_loads: SavedLoads,
    pub(crate) tier: Option<Arc<Tier>>,
    pub(crate) courier: Option<Arc<Courier>>,
    pub(crate) wall_clock: Arc<WallClock>,
    /// The times for which the node was down, oldest first.
    pub downtimes: Vec<Range<Timestamp>>,
    pub(crate) cleaner: Lock<Schedule>,
}

impl core::fmt::Debug for Replicas {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Replicas").field("own", &self.own).finish_non_exhaustive()
    }
}

impl Replicas {
    /// Creates an empty table. Partitions are added as the metadata names them. May block on the disks.
    pub fn new(
        files: Arc<dyn Files>,
        volumes: Option<Volumes>,
        disks: Disks,
        view: Arc<ClusterView>,
        peers: Arc<Peers>,
        entropy: Arc<Entropy>,
        directories: Vec<FoundDirectory>,
    ) -> Replicas {
        let found = folders::found_folders(&*files, &directories);
        let downtimes = downtimes(directories.iter().flat_map(|found| &found.opened), disks.runtime().now().wall);
        let (backlogs, tails) = (view.usage(Part::Backlog), Arc::new(Tails::new(view.usage(Part::FetchSessions))));
        let producers = ProducerBudget::new(view.usage(Part::Producers));
        let flushes = Arc::<Timer>::default();
        let trash_readers = directories.iter().map(|_| Readers::new()).collect();
        let directories = directories.into_iter().enumerate().map(|(place, found)| {
            let opened = found.opened.as_ref().ok().filter(|_| found.keeps_partitions);
            let trash = opened.map(|opened| Arc::new(Trash::new(opened, view.usage(Part::Partitions))));
            let directory = Directory::new(place, found, backlogs, Arc::clone(&producers), Arc::clone(&tails));
            Arc::new(Directory { flush_timer: Some((Arc::clone(&flushes), disks.clone())), trash, ..directory })
        });
        let throttles = Throttles::default();
        throttles.configure(&view.config());
        let replicas = Replicas {
            has_rack_consumers: AtomicBool::new(false),
            directories: directories.collect(),
            trash_readers,
            is_announcing: AtomicBool::new(false),
            admission: Admission::new(view.usage(Part::Producers), peers.another(), disks.runtime().processors()),
            moves: Moves::new(&view.config(), disks.runtime().now().instant),
            downtimes,
            files,
            volumes,
            disks,
            own: view.identity.node_id,
            view,
            peers,
            fetchers: Fetchers::new(),
            new_leaderships: NewLeaderships::new(),
            assignments: Assignments::new(),
            entropy,
            table: Table::new(),
            held: Lock::new(ranks::TABLE, Some(Held::new(found.keys().cloned().collect()))),
            found: Lock::new(ranks::TABLE, Some(found)),
            topic_counts: RwLock::default(),
            other_counts: TrafficCounts::default(),
            counts: BrokerCounts::default(),
            flushes,
            waiting_produces: Arc::default(),
            is_closing: AtomicBool::new(false),
            has_lost: AtomicBool::new(false),
            relocations: Relocations::new(),
            preferred: Lock::new(ranks::TABLE, BTreeMap::new()),
            throttles,
            saved_loads: Lock::new(ranks::TABLE, BTreeMap::new()),
            tier: None,
            courier: None,
            wall_clock: Arc::default(),
            cleaner: Lock::new(ranks::TABLE, Schedule::new()),
        };
        for place in replicas.opened_directories() {
            replicas.measure_use(place);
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
        Arc::clone(&self.wall_clock)
    }

    /// Returns a log directory by its index.
    pub(crate) fn directory(&self, place: usize) -> Arc<Directory> {
        Arc::clone(&self.directories[place])
    }

    /// Returns a random id.
    pub(crate) fn unique(&self) -> Uuid {
        self.entropy.uuid()
    }

    /// Sets the directory for a replica that is created later. The controller's assignment takes precedence.
    pub(crate) fn prefer(&self, name: TopicPartition, place: usize) {
        self.preferred.with(|preferred| preferred.insert(name, place));
    }

    /// Reports an I/O error that belongs to no single partition to its directory.
    pub(crate) fn on_refusal(&self, error: &FileError) {
        let directory = self.directories.iter().find(|directory| error.path.starts_with(&directory.path));
        if let Some(directory) = directory {
            directory.health.on_refusal(error);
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
            Ok(partition) => partition.soon(&self.disks, act),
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
        if matches!(spec, OffsetSpec::Time(_) | OffsetSpec::MaxTimestamp)
            && let Some(tiered) = self.get(topic, index).ok().and_then(|partition| Tiered::of(&partition))
        {
            return MaybeReady::Later(Box::pin(tiered.search(isolation, known, spec)));
        }
        let partition = match self.get(topic, index) {
            Ok(partition) => partition,
            Err(code) => return MaybeReady::Now(Err(code)),
        };
        match partition.published_offset(isolation, known, spec) {
            Some(found) => MaybeReady::Now(Ok(found)),
            None => partition.search(&self.disks, isolation, known, spec),
        }
    }

    /// Returns all local partitions.
    pub(crate) fn all(&self) -> Vec<Arc<Partition>> {
        self.table.select(|_, partition| Some(Arc::clone(partition)))
    }

    /// Returns all local partitions with their topic ids.
    pub(crate) fn by_topic(&self) -> Vec<(TopicId, Arc<Partition>)> {
        self.table.select(|topic, partition| Some((topic, Arc::clone(partition))))
    }

    /// Returns the partitions in one directory.
    pub(crate) fn of_directory(&self, place: usize) -> Vec<Arc<Partition>> {
        self.table.select(|_, partition| (partition.directory().place == place).then(|| Arc::clone(partition)))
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
        let partitions = self.of_directory(place);
        let (mut left, mut silences) = (partitions.len(), 0);
        for partition in &partitions {
            while before(self.disks.sleep(SILENCE_MAX), partition.opened()).await.is_none() {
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

    /// Returns the traffic counters of a topic.
    pub(crate) fn counts_of(&self, topic: &TopicName) -> Arc<TrafficCounts> {
        if let Some(counts) = self.topic_counts.read().get(topic) {
            return Arc::clone(counts);
        }
        Arc::clone(self.topic_counts.write().entry(topic.clone()).or_default())
    }

    /// Returns the traffic counters of all topics that have any.
    pub(crate) fn topic_counts(&self) -> Vec<(TopicName, Arc<TrafficCounts>)> {
        self.topic_counts.read().iter().map(|(topic, counts)| (topic.clone(), Arc::clone(counts))).collect()
    }

    /// Applies a partition's state from the image, and returns the partition if it has a replica here. Deletes a
    /// replica that was reassigned to another broker.
    pub fn apply(
        self: &Arc<Self>,
        config: &BrokerConfig,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        described: &ottla_metadata::image::Partition,
    ) -> Option<Arc<Partition>> {
        let partition = self.place(config, image, topic, index, described)?;
        self.route(config, image, topic.id, &partition);
        self.moves.on_partition_changed();
        self.check_assigned(image, topic.id, &partition, described);
        if let Some(rate_max) = described.move_rate_max.and_then(|_| partition.census().rate_max) {
            self.moves.limit(rate_max);
        }
        Some(partition)
    }

    fn place(
        self: &Arc<Self>,
        config: &BrokerConfig,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        described: &ottla_metadata::image::Partition,
    ) -> Option<Arc<Partition>> {
        let known = self.get(topic.id, index);
        if !described.replicas.contains(&self.own) {
            if let Ok(partition) = known {
                tracing::info!(partition = %partition.name, "deleting a replica that was reassigned to another broker");
                // Requests that wait are told that another broker leads.
                partition.describe(&self.disks, described);
                self.delete(topic.id, index);
            }
            return None;
        }
        if self.is_closing.load(Ordering::Acquire) {
            return None;
        }
        if let Ok(partition) = known {
            partition.describe(&self.disks, described);
            return Some(partition);
        }
        let name = TopicPartition::new(topic.name.clone(), index);
        let place = self.choose(config, &name, topic.id, described.directory_of(self.own));
        let directory = Arc::clone(&self.directories[place]);
        let id = directory.id;
        let settings = settings::of_topic(config, image, &topic.name);
        let counts = self.counts_of(&topic.name);
        let followers = Followers::new(self.own, described.clone(), self.disks.runtime().now().instant);
        let remote = self.tier.as_ref().map(|tier| Remote::new(tier, topic.id, index, None));
        let partition = Arc::new(Partition::new(name, directory, settings, counts, followers, remote));
        partition.join_agenda(topic.id);
        self.restore_load(topic.id, &partition);
        partition.count();
        self.table.insert((topic.id, index), Arc::clone(&partition));
        match id {
            Some(_) => self.queue_open(&partition, topic.id),
            None => partition.enter(Phase::Refused),
        }
        Some(partition)
    }

    /// Chooses the directory of a new replica: the one that [has its folder](Replicas::choose_copy), else the one that the
    /// controller assigned, else the [best one](Replicas::roomiest).
    ///
    /// A replica that existed before startup and was not found is assumed to be in a directory that could not be
    /// opened, if there is one. Anywhere else it would start empty.
    fn choose(&self, config: &BrokerConfig, name: &TopicPartition, topic: TopicId, wanted: Option<Uuid>) -> usize {
        let (found, is_new) = self.found.with(|found| match found {
            Some(found) => (found.remove(name).unwrap_or_default(), false),
            None => (Vec::new(), true),
        });
        let is_wanted = |one: &Arc<Directory>| one.keeps_partitions && one.id.is_some() && one.id == wanted;
        let wanted = self.directories.iter().position(is_wanted);
        let ours = found.iter().filter(|(_, id)| id.is_none_or(|id| id == topic)).map(|(place, _)| *place);
        let here = self.choose_copy(name, &ours.collect::<Vec<_>>(), wanted);
        let unopened = || self.directories.iter().position(|directory| directory.id.is_none()).filter(|_| !is_new);
        let preferred = self.preferred.with(|preferred| preferred.remove(name));
        here.or(wanted).or(preferred).or_else(unopened).unwrap_or_else(|| self.roomiest(config))
    }

    /// Applies a new configuration of the broker to the throttles and to all topics.
    pub fn reconfigure(&self, config: &BrokerConfig, image: &Image) {
        self.throttles.configure(config);
        for topic in image.topics.iter() {
            self.reconfigure_topic(config, image, topic);
        }
    }

    /// Applies the current settings to all partitions of a topic.
    pub fn reconfigure_topic(&self, config: &BrokerConfig, image: &Image, topic: &Topic) {
        let settings = settings::of_topic(config, image, &topic.name);
        for index in topic.partitions.keys() {
            if let Ok(partition) = self.get(topic.id, *index) {
                partition.set_settings(&self.disks, settings.clone());
                self.route(config, image, topic.id, &partition);
            }
        }
    }

    /// Removes a deleted or reassigned partition and wakes its waiters. Its files are deleted later.
    pub(crate) fn delete(self: &Arc<Self>, topic: TopicId, index: PartitionIndex) {
        let Some(partition) = self.withdraw(topic, index) else { return };
        let this = Arc::clone(self);
        self.disks.queue(partition.disk(), Work::Arrange, move || this.delete_files(&partition, topic));
    }

    /// Like [`Replicas::delete`], but leaves the files to the caller.
    pub(crate) fn withdraw(&self, topic: TopicId, index: PartitionIndex) -> Option<Arc<Partition>> {
        let partition = self.table.remove((topic, index))?;
        partition.uncount();
        partition.enter(Phase::Closed);
        self.fetchers.assign(topic, &partition, None);
        self.moves.on_partition_changed();
        self.relocations.give_up((topic, index));
        Some(partition)
    }

    /// Moves the counters of a deleted topic to `other_counts`, so that the sum over all topics never decreases.
    pub fn absorb_counts(&self, topic: &TopicName) {
        let removed = self.topic_counts.write().remove(topic);
        if let Some(counts) = removed {
            self.other_counts.absorb(counts.read());
        }
    }

    /// Returns whether this broker should be fenced because the disks of these directories hang. That is the case if
    /// another replica can take over a partition on them, and no healthy partition depends on this broker alone.
    pub fn must_hand_over(&self, hanging: &BTreeSet<usize>) -> bool {
        if hanging.is_empty() {
            return false;
        }
        let led = self.all().into_iter().map(|one| (one.status().role, one.directory().place));
        let led: Vec<(bool, bool)> = led
            .filter(|(role, _)| role.is_leader)
            .map(|(role, place)| (hanging.contains(&place), 1 < role.in_sync))
            .collect();
        led.contains(&(true, true)) && !led.contains(&(false, false))
    }

    /// Retries opening the logs that failed to open.
    pub(crate) fn retry_refused(self: &Arc<Self>, place: usize) {
        if !self.directories[place].has_refused.swap(false, Ordering::AcqRel) {
            return;
        }
        for (topic, partition) in self.by_topic() {
            if partition.directory().place == place && partition.status().phase == Phase::Refused {
                self.queue_open(&partition, topic);
            }
        }
    }
}
