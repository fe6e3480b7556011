//! One partition as the metadata log describes it: its replicas, its leader and its ISR.

use std::num::NonZeroU64;

use ottla_vocabulary::{LeaderEpoch, NodeId, Uuid};
use ottla_wire::{Array, PartitionChangeRecord, PartitionRecord};

use super::features::Features;

/// The leader's recovery state after an unclean election.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum LeaderRecovery {
    /// The leader was elected cleanly, or has recovered since.
    #[default]
    Recovered,
    /// The leader was elected uncleanly, and has not yet reported its recovery.
    Recovering,
}

impl LeaderRecovery {
    /// Returns Kafka's code: 0 or 1.
    pub fn code(self) -> i8 {
        match self {
            LeaderRecovery::Recovered => 0,
            LeaderRecovery::Recovering => 1,
        }
    }

    /// Converts Kafka's code. Returns `None` for an unknown one.
    pub fn from_code(code: i8) -> Option<LeaderRecovery> {
        match code {
            0 => Some(LeaderRecovery::Recovered),
            1 => Some(LeaderRecovery::Recovering),
            _ => None,
        }
    }
}

/// A partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Partition {
    /// The replicas. The first is the preferred leader.
    pub replicas: Vec<NodeId>,
    /// The directory of each replica, in the same order. Reserved ids ([`directory`]) stand for unknown ones.
    pub directories: Vec<Uuid>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The replicas that leave when the reassignment completes.
    pub removing: Vec<NodeId>,
    /// The replicas that the reassignment adds.
    pub adding: Vec<NodeId>,
    /// The upper bound in bytes per second for copying to the added replicas. It ends with the reassignment.
    pub move_rate_max: Option<NonZeroU64>,
    /// The leader; `None` if no replica can lead.
    pub leader: Option<NodeId>,
    /// The leader's recovery state after an unclean election.
    pub recovery: LeaderRecovery,
    /// Incremented with each leader change.
    pub leader_epoch: LeaderEpoch,
    /// Incremented with each change of the partition.
    pub partition_epoch: i32,
    /// The eligible leader replicas (KIP-966): they left the ISR while it was too small to commit anything.
    pub elr: Vec<NodeId>,
    /// The last known leader, while the partition has none.
    pub last_known_elr: Vec<NodeId>,
    /// The replicas that have left the ISR, the latest first. Each has all the committed records of those after it.
    pub former_isr: Vec<NodeId>,
    /// The replicas that have lost their logs and have neither found them again nor been in sync since, the earliest first.
    pub emptied: Vec<NodeId>,
}

/// Reserved directory ids (KIP-858).
pub mod directory {
    use ottla_vocabulary::Uuid;

    const fn reserved(last: u8) -> Uuid {
        let mut id = [0; 16];
        id[15] = last;
        Uuid(id)
    }

    /// Written before directories had ids.
    pub const MIGRATING: Uuid = reserved(0);
    /// The broker has several directories and has not reported its choice yet.
    pub const UNASSIGNED: Uuid = reserved(1);
    /// The directory was lost.
    pub const LOST: Uuid = reserved(2);

    /// Returns whether an id is one of the first hundred, which Kafka reserves.
    pub fn is_reserved(id: Uuid) -> bool {
        u128::from_be_bytes(id.0) < 100
    }
}

impl Partition {
    /// Returns the number of replicas, without those that a reassignment is about to remove.
    pub fn target_factor(&self) -> usize {
        self.replicas.iter().filter(|replica| !self.removing.contains(replica)).count()
    }

    /// Returns the leader's id as Kafka writes it: −1 for none.
    pub fn leader_id(&self) -> NodeId {
        self.leader.unwrap_or(NodeId::NONE)
    }

    /// Returns the preferred leader.
    pub fn preferred_leader(&self) -> Option<NodeId> {
        self.replicas.first().copied()
    }

    /// Returns whether the preferred replica is the leader.
    pub fn has_preferred_leader(&self) -> bool {
        self.leader == self.preferred_leader()
    }

    /// Returns whether a replica is known to have all committed records.
    pub fn has_all_committed(&self, replica: NodeId) -> bool {
        self.isr.contains(&replica) || self.elr.contains(&replica)
    }

    /// Returns whether a reassignment is in progress.
    pub fn is_reassigning(&self) -> bool {
        !self.removing.is_empty() || !self.adding.is_empty()
    }

    /// Returns the replicas, without those that a reassignment is adding.
    pub fn original_replicas(&self) -> Vec<NodeId> {
        self.replicas.iter().copied().filter(|replica| !self.adding.contains(replica)).collect()
    }

    /// Returns the number of replicas, without those that a reassignment is adding. It caps `min.insync.replicas`.
    pub fn original_factor(&self) -> usize {
        self.replicas.iter().filter(|replica| !self.adding.contains(replica)).count()
    }

    /// Returns all replicas, those with the most committed records first, as far as the history of the ISR tells.
    pub fn by_completeness(&self) -> Vec<NodeId> {
        let place = |nodes: &[NodeId], replica: &NodeId| nodes.iter().position(|node| node == replica);
        let mut replicas = self.replicas.clone();
        replicas.sort_by_key(|replica| {
            let left = place(&self.former_isr, replica).unwrap_or(usize::MAX);
            (place(&self.emptied, replica), !self.isr.contains(replica), left, self.adding.contains(replica))
        });
        replicas
    }

    /// Returns whether a replica is emptied and has had no leader to copy from since, so that any records are its old ones.
    pub(crate) fn can_be_restored(&self, replica: NodeId) -> bool {
        let has_place =
            [&self.isr, &self.former_isr, &self.last_known_elr].iter().any(|nodes| nodes.contains(&replica));
        has_place && self.emptied.contains(&replica)
    }

    /// Returns the directory of a replica.
    pub fn directory_of(&self, replica: NodeId) -> Option<Uuid> {
        let place = self.replicas.iter().position(|own| *own == replica)?;
        Some(self.directories.get(place).copied().unwrap_or(directory::MIGRATING))
    }

    /// Reads a record. Returns `None` if it is invalid.
    pub fn from_record(record: &PartitionRecord<'_>) -> Option<Partition> {
        let replicas = nodes(&record.replicas);
        Some(Partition {
            directories: directories(&record.directories, replicas.len())?,
            replicas,
            isr: nodes(&record.isr),
            removing: nodes(&record.removing_replicas),
            adding: nodes(&record.adding_replicas),
            move_rate_max: rate(record.move_rate_max),
            leader: leader(record.leader),
            recovery: LeaderRecovery::from_code(record.leader_recovery_state)?,
            leader_epoch: LeaderEpoch(record.leader_epoch),
            partition_epoch: record.partition_epoch,
            elr: record.eligible_leader_replicas.as_ref().map(nodes).unwrap_or_default(),
            last_known_elr: record.last_known_elr.as_ref().map(nodes).unwrap_or_default(),
            former_isr: nodes(&record.former_isr),
            emptied: nodes(&record.emptied_replicas),
        })
    }

    /// Returns the partition as a record, with the fields that the finalized features support.
    pub fn to_record(&self, topic_id: Uuid, partition_id: i32, features: &Features) -> PartitionRecord<'static> {
        let directories = match features.metadata_version().has_directories() {
            true => self.directories.clone(),
            false => Vec::new(),
        };
        let eligible = |replicas: &[NodeId]| (features.elr_enabled() && !replicas.is_empty()).then(|| ids(replicas));
        PartitionRecord {
            partition_id,
            topic_id,
            replicas: ids(&self.replicas),
            isr: ids(&self.isr),
            removing_replicas: ids(&self.removing),
            adding_replicas: ids(&self.adding),
            leader: self.leader_id().0,
            leader_recovery_state: self.recovery.code(),
            leader_epoch: self.leader_epoch.0,
            partition_epoch: self.partition_epoch,
            directories: directories.into(),
            eligible_leader_replicas: eligible(&self.elr),
            last_known_elr: eligible(&self.last_known_elr),
            move_rate_max: rate_code(self.move_rate_max),
            former_isr: ids(&self.former_isr),
            emptied_replicas: ids(&self.emptied),
        }
    }

    /// Returns the partition with a change applied, or `None` if the record is invalid. Absent fields keep their
    /// values.
    pub fn changed(&self, record: &PartitionChangeRecord<'_>) -> Option<Partition> {
        let mut changed = self.clone();
        let merge = |own: &mut Vec<NodeId>, recorded: &Option<Array<'_, i32>>| {
            if let Some(recorded) = recorded {
                *own = nodes(recorded);
            }
        };
        merge(&mut changed.replicas, &record.replicas);
        merge(&mut changed.isr, &record.isr);
        merge(&mut changed.removing, &record.removing_replicas);
        merge(&mut changed.adding, &record.adding_replicas);
        merge(&mut changed.elr, &record.eligible_leader_replicas);
        merge(&mut changed.last_known_elr, &record.last_known_elr);
        if changed.adding.is_empty() {
            changed.move_rate_max = None;
        } else if record.move_rate_max != NO_RATE_CHANGE {
            changed.move_rate_max = rate(record.move_rate_max);
        }
        changed.directories = match &record.directories {
            Some(recorded) => directories(recorded, changed.replicas.len())?,
            None if changed.replicas.len() == self.directories.len() => self.directories.clone(),
            None => vec![directory::MIGRATING; changed.replicas.len()],
        };
        if record.leader != NO_LEADER_CHANGE {
            changed.leader = leader(record.leader);
            changed.leader_epoch = LeaderEpoch(self.leader_epoch.0.checked_add(1)?);
        }
        if record.leader_recovery_state != NO_RECOVERY_CHANGE {
            changed.recovery = LeaderRecovery::from_code(record.leader_recovery_state)?;
        }
        changed.partition_epoch = self.partition_epoch.checked_add(1)?;
        changed.emptied.retain(|node| node.0 != record.restored_replica);
        changed.update_history(&self.isr, leader(record.emptied_replica));
        Some(changed)
    }

    /// Updates the former ISR and the emptied replicas after a change. The former ISR needs no field in the record, so it
    /// also follows the decisions of Apache Kafka's controllers.
    fn update_history(&mut self, isr_before: &[NodeId], emptied: Option<NodeId>) {
        let (replicas, isr, leader) = (&self.replicas, &self.isr, self.leader);
        // Without eligible leader replicas, the last member stays in the ISR even after it has lost its log.
        let is_complete = |node: &NodeId| leader == Some(*node) || (isr.contains(node) && !isr_before.contains(node));
        let all_emptied = self.emptied.iter().copied().filter(|node| Some(*node) != emptied).chain(emptied);
        self.emptied = all_emptied.filter(|node| replicas.contains(node) && !is_complete(node)).collect();
        let earlier = self.former_isr.iter().filter(|node| !isr_before.contains(node));
        // An emptied replica keeps its place until it can copy from a leader, because its real disk may still return.
        let is_void = |node: &NodeId| leader.is_some() && self.emptied.contains(node);
        let has_left = |node: &NodeId| replicas.contains(node) && !isr.contains(node) && !is_void(node);
        self.former_isr = isr_before.iter().chain(earlier).copied().filter(has_left).collect();
    }
}

/// The value in a PartitionChangeRecord that leaves the leader unchanged.
pub(crate) const NO_LEADER_CHANGE: i32 = -2;
/// The value in a PartitionChangeRecord that leaves the recovery state unchanged.
pub(crate) const NO_RECOVERY_CHANGE: i8 = -1;
/// The value in a PartitionChangeRecord that leaves the bound for the rate unchanged.
const NO_RATE_CHANGE: i64 = -1;

fn rate(code: i64) -> Option<NonZeroU64> {
    u64::try_from(code).ok().and_then(NonZeroU64::new)
}

/// Returns a bound for the rate as records have it: 0 for none.
pub(crate) fn rate_code(rate: Option<NonZeroU64>) -> i64 {
    rate.map_or(0, |rate| i64::try_from(rate.get()).unwrap_or(i64::MAX))
}

fn leader(id: i32) -> Option<NodeId> {
    (0 <= id).then_some(NodeId(id))
}

fn nodes(ids: &Array<'_, i32>) -> Vec<NodeId> {
    ids.iter().map(NodeId).collect()
}

pub(crate) fn ids(nodes: &[NodeId]) -> Array<'static, i32> {
    nodes.iter().map(|node| node.0).collect()
}

/// Returns one directory per replica. Records from before KIP-858 have none.
fn directories(recorded: &Array<'_, Uuid>, replicas: usize) -> Option<Vec<Uuid>> {
    match recorded.len() {
        0 => Some(vec![directory::MIGRATING; replicas]),
        count => (count == replicas).then(|| recorded.iter().collect()),
    }
}
