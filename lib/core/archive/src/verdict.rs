//! Decides whether one topic can be restored into a running cluster, and lists everything that it would lack.
//!
//! The source, which is the trash or a backup, adds its own losses. The messages name no option, because commands and the
//! console show them alike.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use crate::defaults::KEYS;
use crate::manifest::{Config, Topic};

/// The source of a topic that a restore has closed to producers, but has not yet found empty.
pub const PENDING: &str = "pending";

/// The findings about a restore, before it changes anything.
#[derive(Clone, Debug, Default)]
pub struct Verdict {
    /// The reasons why it cannot run.
    pub obstacles: Vec<Obstacle>,
    /// The losses. Those with a [`Loss::kind`] need the user's consent.
    pub losses: Vec<Loss>,
    /// Remarks that need no consent.
    pub warnings: Vec<String>,
}

/// A reason why a restore cannot run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// The topic of this name is in use.
    #[error("topic {0} exists, and has been written to or belongs to a mirror")]
    NameTaken(String),
    /// The topic of this name is partly filled from another source.
    #[error(
        "topic {0} holds an unfinished restore from other copies or with other options; continue with the same brokers and \
         options, or delete that topic and start again"
    )]
    OtherRestore(String),
    /// This group has members.
    #[error("group {0} must have no members to get its offsets back; stop its consumers")]
    RunningGroup(String),
    /// A broker lacks disk space.
    #[error(
        "a broker needs room for {needed} bytes, but can spare {free}; free some space, or first create the empty topic on \
         brokers that have room"
    )]
    NoRoom {
        /// The bytes that the broker would get.
        needed: u64,
        /// The bytes that it can take.
        free: u64,
    },
    /// The brokers reject the name or a setting, with this message.
    #[error("the brokers refuse the topic: {0}")]
    Refused(String),
}

/// Something that the restored topic would lack.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Loss {
    /// No copy of this partition was found.
    #[error("partition {0} has no copy, and stays empty")]
    Partition(i32),
    /// The best copy of a partition was not in sync.
    #[error("partition {partition} has only a stale copy, which ends at offset {end}")]
    StaleCopy {
        /// The partition's number.
        partition: i32,
        /// The copy's log end offset.
        end: i64,
    },
    /// The user has left out the records in tiered storage.
    #[error("partition {partition} starts at offset {start}, without its records in tiered storage")]
    Tiered {
        /// The partition's number.
        partition: i32,
        /// The first offset on the broker's disk.
        start: i64,
    },
    /// A transaction has no marker.
    #[error(
        "partition {partition} has an open transaction from offset {first_offset}, which is left out although it may have \
         been committed"
    )]
    OpenTransaction {
        /// The partition's number.
        partition: i32,
        /// The offset of the transaction's first record.
        first_offset: i64,
    },
    /// A coordinator's saved offsets were not found.
    #[error("the offsets that a group coordinator held are missing, so its groups start from their auto.offset.reset")]
    Offsets,
    /// This group had sent offsets in a transaction that had not ended.
    #[error("group {0} had offsets in an open transaction, and repeats those records if it was committed")]
    PendingOffsets(String),
    /// Share groups may have read the topic. The text names them, or says why they are unknown.
    #[error(
        "the trash lacks the state of share groups ({0}); if one has read this topic, reset its offsets before its \
         consumers start, or it skips or repeats records"
    )]
    ShareGroups(String),
    /// The brokers know only the topic's name.
    #[error("the topic's settings and its number of partitions are unknown")]
    Settings,
    /// The source was itself only partly restored.
    #[error("the source is an unfinished restore, and may lack records")]
    Unfinished,
    /// The topic gets a lower replication factor.
    #[error("the replication factor is {new} instead of {old}; raise it afterwards")]
    Replicas {
        /// The original factor.
        old: usize,
        /// The factor of the existing topic, or else the number of brokers.
        new: usize,
    },
    /// The records exceed a limit of the topic's retention.
    #[error("the topic has records beyond its {key}={limit}, which brokers may delete at once")]
    Expired {
        /// The limit's key.
        key: &'static str,
        /// Its value.
        limit: i64,
        /// True if the user has given that value for the restore.
        is_chosen: bool,
    },
}

/// A class of losses that the user accepts together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "`Loss::kind` assigns the losses")]
pub enum LossKind {
    ExpiredRecords,
    MissingPartitions,
    StaleCopies,
    OpenTransactions,
    UnfinishedSource,
    MissingOffsets,
    PendingOffsets,
    ShareGroups,
    Settings,
    Replicas,
}

/// The topic that a restore makes.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// Its name.
    pub name: String,
    /// A text that identifies the records. Only a restore with the same text may continue this one.
    pub source: String,
    /// Its settings, its replication factor and the bounds of its logs.
    pub topic: Topic,
    /// The size of each partition.
    pub sizes: Vec<u64>,
}

/// The topic that already has the wanted name.
#[derive(Clone, Debug, Default)]
pub struct Existing {
    /// The brokers of each partition.
    pub placement: Vec<Vec<NodeId>>,
    /// Its own settings.
    pub config: Config,
    /// True if it accepts only imports.
    pub imports: bool,
    /// The source of the restore that has closed it.
    pub source: Option<String>,
    /// True if it has ever had a record.
    pub is_written: bool,
}

/// The state of the cluster that gets the topic.
#[derive(Clone, Debug, Default)]
pub struct Destination {
    /// The topic of the wanted name.
    pub existing: Option<Existing>,
    /// The number of brokers that take new replicas.
    pub brokers: usize,
    /// The bytes that each running broker can hold of the topic, including those that it has.
    pub room: BTreeMap<NodeId, u64>,
    /// The groups that get offsets, and have members.
    pub running_groups: Vec<String>,
}

impl Verdict {
    /// Returns whether every loss that needs consent has one of these kinds.
    pub fn is_covered_by(&self, accepted: &[LossKind]) -> bool {
        self.losses.iter().filter_map(Loss::kind).all(|kind| accepted.contains(&kind))
    }

    /// Returns the names of the kinds that need consent, separated by commas.
    pub fn loss_names(&self) -> String {
        let kinds = BTreeSet::from_iter(self.losses.iter().filter_map(Loss::kind));
        Vec::from_iter(kinds.into_iter().map(LossKind::name)).join(",")
    }
}

impl Loss {
    /// Returns the kind that the user must accept, or `None` if an option of the restore has asked for this loss.
    pub fn kind(&self) -> Option<LossKind> {
        Some(match self {
            Loss::Tiered { .. } | Loss::Expired { is_chosen: true, .. } => return None,
            Loss::Expired { .. } => LossKind::ExpiredRecords,
            Loss::Partition(_) => LossKind::MissingPartitions,
            Loss::StaleCopy { .. } => LossKind::StaleCopies,
            Loss::OpenTransaction { .. } => LossKind::OpenTransactions,
            Loss::Unfinished => LossKind::UnfinishedSource,
            Loss::Offsets => LossKind::MissingOffsets,
            Loss::PendingOffsets(_) => LossKind::PendingOffsets,
            Loss::ShareGroups(_) => LossKind::ShareGroups,
            Loss::Settings => LossKind::Settings,
            Loss::Replicas { .. } => LossKind::Replicas,
        })
    }
}

impl LossKind {
    /// All kinds.
    pub const ALL: [LossKind; 10] = [
        LossKind::ExpiredRecords,
        LossKind::MissingPartitions,
        LossKind::StaleCopies,
        LossKind::OpenTransactions,
        LossKind::UnfinishedSource,
        LossKind::MissingOffsets,
        LossKind::PendingOffsets,
        LossKind::ShareGroups,
        LossKind::Settings,
        LossKind::Replicas,
    ];

    /// Returns the name that users write.
    pub fn name(self) -> &'static str {
        match self {
            LossKind::ExpiredRecords => "expired-records",
            LossKind::MissingPartitions => "missing-partitions",
            LossKind::StaleCopies => "stale-copies",
            LossKind::OpenTransactions => "open-transactions",
            LossKind::UnfinishedSource => "unfinished-source",
            LossKind::MissingOffsets => "missing-offsets",
            LossKind::PendingOffsets => "pending-offsets",
            LossKind::ShareGroups => "share-groups",
            LossKind::Settings => "settings",
            LossKind::Replicas => "replicas",
        }
    }
}

impl Wanted {
    /// Returns the findings about restoring the topic into a cluster.
    pub fn decide(&self, destination: &Destination) -> Verdict {
        let mut verdict = Verdict::default();
        let mut replicas = self.topic.replicas.min(destination.brokers);
        if let Some(existing) = &destination.existing {
            if let Some(obstacle) = self.conflict(existing) {
                verdict.obstacles.push(obstacle);
                return verdict;
            }
            replicas = existing.placement.iter().map(Vec::len).min().unwrap_or(replicas);
            verdict.warnings = self.differences(existing);
        }
        if replicas < self.topic.replicas {
            verdict.losses.push(Loss::Replicas { old: self.topic.replicas, new: replicas });
        }
        verdict.obstacles.extend(destination.running_groups.iter().cloned().map(Obstacle::RunningGroup));
        verdict.obstacles.extend(self.lack_of_room(destination, replicas));
        verdict
    }

    /// Returns why the restore must not touch an existing topic.
    pub fn conflict(&self, existing: &Existing) -> Option<Obstacle> {
        match &existing.source {
            Some(source) if *source == self.source || source == PENDING => None,
            Some(_) => Some(Obstacle::OtherRestore(self.name.clone())),
            None => (existing.is_written || existing.imports).then(|| Obstacle::NameTaken(self.name.clone())),
        }
    }

    fn differences(&self, existing: &Existing) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.sizes.len() < existing.placement.len() {
            warnings.push(format!(
                "topic {} has {} partitions instead of {}, so keys map to other partitions from now on",
                self.name,
                existing.placement.len(),
                self.sizes.len()
            ));
        }
        let changed =
            Vec::from_iter(KEYS.into_iter().filter(|key| existing.config.get(*key) != self.topic.config.get(*key)));
        if !changed.is_empty() {
            warnings.push(format!(
                "the restore changes {} of the existing topic {}; if a KafkaTopic sets other values, change them there \
                 too, or they return and may delete records",
                changed.join(", "),
                self.name
            ));
        }
        warnings
    }

    fn lack_of_room(&self, destination: &Destination, replicas: usize) -> Option<Obstacle> {
        let placement = destination.existing.as_ref().map(|one| one.placement.as_slice()).unwrap_or_default();
        // The controller spreads new partitions evenly, and any broker may get the largest.
        let unplaced = self.sizes.get(placement.len()..).unwrap_or_default();
        let total: u64 = unplaced.iter().sum();
        let even = total.saturating_mul(replicas as u64) / destination.room.len().max(1) as u64;
        let share = unplaced.iter().copied().fold(even.min(total), u64::max);
        destination.room.iter().find_map(|(broker, free)| {
            let placed = placement.iter().zip(&self.sizes).filter(|(brokers, _)| brokers.contains(broker));
            let needed = share + placed.map(|(_, bytes)| *bytes).sum::<u64>();
            (*free < needed).then_some(Obstacle::NoRoom { needed, free: *free })
        })
    }
}
