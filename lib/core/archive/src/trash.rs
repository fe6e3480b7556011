//! Combines the brokers' reports of their trash, and chooses the copy from which each partition is restored.
//!
//! A partition comes from one copy alone, even across interruptions. Replicas are compacted independently, so a mix of
//! two could have a key's value and lack its tombstone. [`crate::salvage`] reads the chosen copy.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ottla_records::crc::crc32c;
use ottla_vocabulary::{NodeId, Offset, ProducerId, TopicId};
use ottla_wire::DescribeLogDirsResponse;
use ottla_wire::describe_log_dirs_response::{TrashedReplica, TrashedTopic};

use crate::manifest::{Commit, Config, Group, Log, Topic};
use crate::verdict::{Loss, Verdict, Wanted};

/// Bounds the memory for the partitions that a response claims. No cluster has that many in one topic.
const PARTITIONS_MAX: i32 = 1_000_000;
/// The replication factor of a topic whose own is unknown.
const USUAL_REPLICAS: usize = 3;

/// The deleted topics of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Trash {
    /// The topics, by name and then by the time of their deletion.
    pub topics: Vec<Deleted>,
    /// The brokers that have not answered for all of their directories.
    pub silent: Vec<NodeId>,
    /// The use of a disk, in percent, above which each broker erases trash.
    pub used_percent_max: BTreeMap<NodeId, u64>,
}

/// A deleted topic. A list of the trash has neither its settings nor its groups.
#[derive(Clone, Debug, Default)]
pub struct Deleted {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: TopicId,
    /// The number of its partitions.
    pub partitions: usize,
    /// The time of its deletion.
    pub deleted_at: i64,
    /// The time at which the first broker erases it.
    pub expires_at: i64,
    /// The copies of each partition.
    pub copies: BTreeMap<i32, Vec<Replica>>,
    /// The replication factor, unless all brokers have missed the topic's last state.
    replicas: Option<usize>,
    config: Config,
    /// The rank of the report that `replicas` and `config` are from.
    rank: Option<(bool, Reverse<i64>)>,
    /// The number of partitions of `__consumer_offsets`.
    coordinators: Option<i32>,
    saved_coordinators: BTreeSet<i32>,
    /// The latest commit of each group and partition, with its time.
    commits: BTreeMap<(String, i32), (i64, Commit)>,
    pending_groups: BTreeSet<String>,
    /// The share groups that had no state in the topic. Any other may have read it.
    pub unrelated_share_groups: BTreeSet<String>,
    /// The brokers that have erased copies to free a volume.
    evicted_by: BTreeSet<NodeId>,
}

/// One copy of a deleted partition.
#[derive(Clone, Debug)]
pub struct Replica {
    /// The broker that keeps it.
    pub broker: NodeId,
    /// Its log directory.
    pub directory: String,
    /// Its size without the segments that are only in tiered storage.
    pub bytes: u64,
    pub(crate) start: i64,
    /// The first offset on the broker's disk.
    local_start: i64,
    /// The log end offset. A follower's high watermark may lie before acknowledged records.
    pub(crate) end: i64,
    pub(crate) open_transactions: Vec<(ProducerId, Offset)>,
    was_leader: bool,
    was_in_sync: bool,
    last_epoch: i32,
}

/// The user's choices for a restore from the trash.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Another name for the restored topic.
    pub name: Option<String>,
    /// Settings that replace those of the deleted topic.
    pub config: Config,
    /// True if no group gets its offsets back.
    pub skips_groups: bool,
    /// True if the records that are only in tiered storage are left out.
    pub skips_tiered: bool,
    /// True if transactions without a marker count as committed.
    pub includes_open_transactions: bool,
    /// The brokers whose copies are not used.
    pub excluded_brokers: Vec<NodeId>,
}

/// A restore from the trash.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The source.
    pub deleted: Deleted,
    /// The name of the restored topic.
    pub name: String,
    /// The chosen copy of each partition that has one.
    pub chosen: BTreeMap<i32, Replica>,
    /// The offsets to commit.
    pub groups: BTreeMap<String, Group>,
    /// The findings.
    pub verdict: Verdict,
}

impl Trash {
    /// Adds a broker's response to any request but a read.
    pub fn on_response(&mut self, broker: NodeId, response: &DescribeLogDirsResponse<'_>) {
        let mut topics = BTreeMap::from_iter(std::mem::take(&mut self.topics).into_iter().map(|one| (one.id, one)));
        for directory in &response.trash {
            self.used_percent_max.insert(broker, u64::try_from(directory.used_percent_max).unwrap_or(0));
            for topic in &directory.topics {
                let id = TopicId(topic.topic_id);
                let deleted = topics.entry(id).or_insert_with(|| Deleted {
                    name: topic.name.to_string(),
                    id,
                    deleted_at: i64::MAX,
                    expires_at: i64::MAX,
                    ..Deleted::default()
                });
                deleted.add(broker, &directory.log_dir, &topic);
            }
        }
        if response.trash.iter().any(|directory| directory.error_code != 0) {
            self.silent.push(broker);
        }
        self.topics = topics.into_values().collect();
        self.topics.sort_by(|one, other| one.name.cmp(&other.name).then(one.deleted_at.cmp(&other.deleted_at)));
    }
}

impl Deleted {
    /// Returns the size of one replica of each partition.
    pub fn bytes(&self) -> u64 {
        self.copies.values().filter_map(|copies| copies.iter().map(|copy| copy.bytes).max()).sum()
    }

    /// Returns whether the topic is known never to have had a record.
    pub fn was_unused(&self) -> bool {
        let is_empty = |copies: &Vec<Replica>| copies.iter().any(|copy| copy.was_in_sync && copy.end == 0);
        self.bytes() == 0 && self.copies.len() == self.partitions && self.copies.values().all(is_empty)
    }

    /// Returns whether all replicas and all groups' offsets have arrived in the trash.
    pub fn has_arrived(&self) -> bool {
        let are_all = |copies: &Vec<Replica>| self.replicas.is_some_and(|count| count <= copies.len());
        self.has_all_offsets() && self.copies.len() == self.partitions && self.copies.values().all(are_all)
    }

    /// Returns the partitions of `__consumer_offsets` whose offsets are not in the trash, unless their number is unknown.
    pub fn missing_coordinators(&self) -> Option<Vec<i32>> {
        let numbers = 0..self.coordinators?.min(PARTITIONS_MAX);
        Some(numbers.filter(|number| !self.saved_coordinators.contains(number)).collect())
    }

    /// Returns a warning if brokers have erased copies early.
    pub fn eviction(&self) -> Option<String> {
        let brokers = Vec::from_iter(self.evicted_by.iter().map(NodeId::to_string)).join(", ");
        let cause = "a volume was above ottla.trash.disk.used.percent.max";
        (!brokers.is_empty())
            .then(|| format!("these brokers have erased copies of topic {}, because {cause}: {brokers}", self.name))
    }

    /// Chooses the copies and the offsets to restore. The verdict covers only the source.
    pub fn plan(mut self, options: &Options) -> Plan {
        let mut plan = Plan { name: options.name.as_ref().unwrap_or(&self.name).clone(), ..Plan::default() };
        plan.verdict.losses.extend(self.replicas.is_none().then_some(Loss::Settings));
        plan.verdict.warnings.extend(self.eviction());
        for partition in 0..self.partitions as i32 {
            let copies = self.copies.get(&partition).into_iter().flatten();
            let usable = copies.filter(|copy| !options.excluded_brokers.contains(&copy.broker));
            // A longer log of an older epoch ends in records that its successor has replaced.
            let best =
                usable.max_by_key(|copy| (copy.was_leader, copy.was_in_sync, copy.last_epoch, copy.end, copy.broker));
            let Some(mut copy) = best.cloned() else {
                plan.verdict.losses.push(Loss::Partition(partition));
                continue;
            };
            if !copy.was_in_sync {
                plan.verdict.losses.push(Loss::StaleCopy { partition, end: copy.end });
            }
            if options.skips_tiered && copy.start < copy.local_start {
                copy.start = copy.local_start;
                plan.verdict.losses.push(Loss::Tiered { partition, start: copy.start });
            }
            if options.includes_open_transactions {
                copy.open_transactions.clear();
            }
            let open = copy.open_transactions.iter();
            plan.verdict
                .losses
                .extend(open.map(|(_, first)| Loss::OpenTransaction { partition, first_offset: first.0 }));
            plan.chosen.insert(partition, copy);
        }
        if plan.chosen.values().any(|copy| copy.was_in_sync && !copy.was_leader) {
            let warning =
                "a follower's copy replaces a leader's; as after a failover, it may lack the last records with acks=1";
            plan.verdict.warnings.push(warning.to_owned());
        }
        if !options.skips_groups {
            self.plan_groups(&mut plan);
        }
        self.config.extend(options.config.clone());
        Plan { deleted: self, ..plan }
    }

    fn add(&mut self, broker: NodeId, directory: &str, topic: &TrashedTopic<'_>) {
        self.deleted_at = self.deleted_at.min(topic.deleted_at_ms);
        self.expires_at = self.expires_at.min(topic.expires_at_ms.max(topic.pinned_until_ms));
        self.partitions = self.partitions.max(topic.partition_count.clamp(0, PARTITIONS_MAX) as usize);
        self.coordinators = self.coordinators.max((0 <= topic.coordinator_count).then_some(topic.coordinator_count));
        self.saved_coordinators.extend(topic.saved_coordinators.iter());
        self.evicted_by.extend(topic.was_evicted.then_some(broker));
        // A broker that has missed the deletion reports older settings. It learns of it late, and has no copy in sync.
        let rank = Some((topic.replicas.iter().any(|one| one.was_in_sync), Reverse(topic.deleted_at_ms)));
        if 0 <= topic.replication_factor && self.rank < rank {
            self.rank = rank;
            self.replicas = usize::try_from(topic.replication_factor).ok();
            // Throttles name the brokers of a reassignment.
            let settings = topic.configs.iter().filter(|one| !one.name.ends_with(".throttled.replicas"));
            self.config = settings.map(|one| (one.name.into_owned(), one.value.into_owned())).collect();
        }
        for replica in topic.replicas.iter().filter(|one| (0..PARTITIONS_MAX).contains(&one.partition_index)) {
            self.partitions = self.partitions.max(replica.partition_index as usize + 1);
            self.copies.entry(replica.partition_index).or_default().push(Replica::new(broker, directory, &replica));
        }
        for saved in &topic.offsets {
            let key = (saved.group_id.to_string(), saved.partition_index);
            // The coordinators list such a group without a partition.
            if saved.partition_index < 0 {
                self.unrelated_share_groups.insert(key.0);
            } else if saved.is_pending {
                self.pending_groups.insert(key.0);
            } else if self.commits.get(&key).is_none_or(|(time, _)| *time < saved.committed_at_ms) {
                let metadata = saved.metadata.to_string();
                let commit = Commit { topic: String::new(), partition: key.1, offset: saved.offset, metadata };
                self.commits.insert(key, (saved.committed_at_ms, commit));
            }
        }
    }

    fn has_all_offsets(&self) -> bool {
        self.missing_coordinators().is_some_and(|missing| missing.is_empty())
    }

    fn plan_groups(&self, plan: &mut Plan) {
        plan.verdict.losses.extend((!self.has_all_offsets()).then_some(Loss::Offsets));
        plan.verdict.losses.extend(self.pending_groups.iter().cloned().map(Loss::PendingOffsets));
        for ((id, partition), (_, commit)) in &self.commits {
            if (0..self.partitions as i32).contains(partition) {
                // A group beyond the end of a stale copy would skip the next records.
                let offset = commit.offset.min(plan.chosen.get(partition).map_or(0, |copy| copy.end));
                let commit = Commit { topic: plan.name.clone(), offset, ..commit.clone() };
                plan.groups.entry(id.clone()).or_default().commits.push(commit);
            }
        }
    }
}

impl Replica {
    fn new(broker: NodeId, directory: &str, replica: &TrashedReplica<'_>) -> Replica {
        let open = replica.open_transactions.iter();
        Replica {
            broker,
            directory: directory.to_owned(),
            bytes: u64::try_from(replica.size_bytes).unwrap_or(0),
            start: replica.log_start_offset,
            local_start: replica.local_start_offset,
            end: replica.log_end_offset,
            open_transactions: open.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset))).collect(),
            was_leader: replica.was_leader,
            was_in_sync: replica.was_in_sync,
            last_epoch: replica.last_epoch,
        }
    }

    pub(crate) fn log(&self) -> Log {
        Log { start: self.start, settled: self.end, end: self.end, ..Log::default() }
    }
}

impl Plan {
    /// Returns the topic that the restore makes.
    pub fn wanted(&self) -> Wanted {
        let copies = Vec::from_iter((0..self.deleted.partitions as i32).map(|number| self.chosen.get(&number)));
        let choices = self.chosen.iter().flat_map(|(number, copy)| {
            [i64::from(*number), i64::from(copy.broker.0), copy.start, copy.end, copy.open_transactions.len() as i64]
        });
        let checksum = crc32c(&Vec::from_iter(choices.flat_map(i64::to_be_bytes)));
        Wanted {
            name: self.name.clone(),
            source: format!("trash:{}:{checksum:08x}", self.deleted.id),
            topic: Topic {
                replicas: self.deleted.replicas.unwrap_or(USUAL_REPLICAS),
                config: self.deleted.config.clone(),
                logs: copies.iter().map(|copy| copy.map(Replica::log).unwrap_or_default()).collect(),
                ..Topic::default()
            },
            sizes: copies.iter().map(|copy| copy.map_or(0, |copy| copy.bytes)).collect(),
        }
    }
}
