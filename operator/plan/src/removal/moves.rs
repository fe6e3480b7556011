//! Decides which partitions of leaving brokers move now, and where.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use crate::placement::Placement;
use crate::question::{Assignments, Members, ObservedPartition};

/// The maximum number of concurrent moves: enough to keep the brokers busy, and few enough to leave capacity for
/// clients.
const MOVING_MAX: usize = 100;
/// The topics that brokers create themselves. Only the operator can reduce their replicas.
const INTERNAL: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// The next moves away from leaving brokers.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Moves {
    /// The new replicas of the partitions that start moving now, by leaving broker and partition.
    pub(super) targets: BTreeMap<NodeId, BTreeMap<String, Vec<NodeId>>>,
    /// For each leaving broker, a partition with more replicas than there will be brokers.
    pub(super) unplaceable: BTreeMap<NodeId, String>,
    /// For each leaving broker, a partition that cannot be copied, because no running broker has it in sync.
    pub(super) stranded: BTreeMap<NodeId, String>,
}

/// Decides which partitions move now, and where.
pub(super) fn decide<T>(
    Assignments { partitions, moving }: &Assignments,
    leaving: &BTreeMap<NodeId, T>,
    staying: &BTreeSet<NodeId>,
    members: &Members,
) -> Moves {
    let brokers = members.brokers.iter().filter(|broker| staying.contains(&broker.id));
    let mut placement = Placement::new(brokers, partitions.iter().flat_map(|partition| &partition.replicas));
    let is_moving = |partition: &ObservedPartition| moving.contains(&partition.name);
    let alive: BTreeSet<NodeId> =
        members.brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.id).collect();
    let is_stranded = |partition: &ObservedPartition| !partition.in_sync.iter().any(|id| alive.contains(id));
    let mut moves = Moves::default();
    for partition in partitions.iter().filter(|partition| is_stranded(partition)) {
        for replica in partition.replicas.iter().filter(|replica| leaving.contains_key(replica)) {
            moves.stranded.entry(*replica).or_insert_with(|| partition.name.clone());
        }
    }
    for partition in partitions.iter().filter(|partition| staying.len() < partition.replicas.len()) {
        let is_internal = INTERNAL.contains(&partition.topic());
        let held = partition.replicas.iter().filter(|replica| leaving.contains_key(replica));
        for replica in held.filter(|_| !is_internal && !is_moving(partition)) {
            moves.unplaceable.entry(*replica).or_insert_with(|| partition.name.clone());
        }
    }
    // A broker that cannot be drained keeps all of its replicas.
    let leaving: BTreeSet<NodeId> =
        leaving.keys().copied().filter(|replica| !moves.unplaceable.contains_key(replica)).collect();
    // Moves that cannot finish do not count against the limit.
    let stuck = partitions.iter().filter(|partition| is_moving(partition) && is_stranded(partition)).count();
    let room = MOVING_MAX.saturating_sub(moving.len() - stuck);
    let movable = partitions.iter().filter(|partition| !is_moving(partition) && !is_stranded(partition));
    let held = movable.filter_map(|partition| {
        let from = partition.replicas.iter().copied().find(|replica| leaving.contains(replica))?;
        let count = partition.replicas.len().min(staying.len());
        // A remaining broker that is down will come back, so its partitions wait for it.
        let replicas = replace(&partition.replicas, count, &leaving, &mut placement)?;
        Some((from, partition.name.clone(), replicas))
    });
    for (from, partition, replicas) in held.take(room) {
        moves.targets.entry(from).or_default().insert(partition, replicas);
    }
    moves
}

/// Replaces the leaving replicas in place, which keeps the preferred leader where possible. Returns `None` if too few
/// brokers are up.
fn replace(
    replicas: &[NodeId],
    count: usize,
    leaving: &BTreeSet<NodeId>,
    placement: &mut Placement<'_>,
) -> Option<Vec<NodeId>> {
    let kept: Vec<NodeId> = replicas.iter().copied().filter(|replica| !leaving.contains(replica)).collect();
    let added = placement.add(&kept, count)?;
    let mut added = added.into_iter();
    let place = |replica: &NodeId| if leaving.contains(replica) { added.next() } else { Some(*replica) };
    Some(replicas.iter().filter_map(place).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::question::ObservedBroker;

    fn ids(ids: &[i32]) -> Vec<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    fn partition(name: &str, replicas: &[i32]) -> ObservedPartition {
        ObservedPartition { name: name.to_owned(), replicas: ids(replicas), in_sync: ids(replicas), in_sync_min: 1 }
    }

    fn brokers(racks: &[&str], fenced: &[i32]) -> Members {
        let broker = |(id, rack): (i32, &&str)| ObservedBroker {
            id: NodeId(id),
            rack: Some((*rack).to_owned()),
            is_fenced: fenced.contains(&id),
        };
        Members { brokers: (0..).zip(racks).map(broker).collect(), ..Members::default() }
    }

    fn moves(partitions: &[ObservedPartition], leaving: &[i32], members: &Members) -> Moves {
        moves_beside(BTreeSet::new(), partitions, leaving, members)
    }

    fn moves_beside(
        moving: BTreeSet<String>,
        partitions: &[ObservedPartition],
        leaving: &[i32],
        members: &Members,
    ) -> Moves {
        let leaving: BTreeMap<NodeId, ()> = ids(leaving).into_iter().map(|id| (id, ())).collect();
        let staying = members.brokers.iter().map(|broker| broker.id).filter(|id| !leaving.contains_key(id)).collect();
        decide(&Assignments { partitions: partitions.to_vec(), moving }, &leaving, &staying, members)
    }

    #[test]
    fn replicas_go_to_free_racks_and_to_idle_brokers() {
        let members = brokers(&["a", "b", "c", "a", "c"], &[]);
        let partitions = [partition("t-0", &[2, 0]), partition("t-1", &[0, 1, 2]), partition("u-0", &[0, 1])];
        let moved = &moves(&partitions, &[2], &members).targets[&NodeId(2)];
        assert_eq!(moved["t-0"], ids(&[4, 0]), "4 is idle and in a rack of its own");
        assert_eq!(moved["t-1"], ids(&[0, 1, 4]), "3 is idle, and in the rack of 0");
        assert_eq!(moved.len(), 2, "u-0 has nothing on the leaving broker");
    }

    #[test]
    fn partitions_wait_for_brokers_that_are_down_and_for_others_that_move() {
        let partitions = [partition("t-0", &[0, 1, 2])];
        let mut members = brokers(&["a", "a", "a", "a"], &[3]);
        assert_eq!(moves(&partitions, &[2], &members), Moves::default());
        members.brokers[3].is_fenced = false;
        assert_eq!(moves(&partitions, &[2], &members).targets.len(), 1);
        assert_eq!(moves_beside(["t-0".to_owned()].into(), &partitions, &[2], &members), Moves::default());
        let others = (0..MOVING_MAX).map(|number| format!("u-{number}")).collect();
        assert_eq!(moves_beside(others, &partitions, &[2], &members), Moves::default());
    }

    #[test]
    fn partitions_that_only_a_dead_broker_has_keep_no_others_from_moving() {
        let mut partitions: Vec<ObservedPartition> =
            (0..MOVING_MAX).map(|number| partition(&format!("lost-{number}"), &[2])).collect();
        partitions.push(ObservedPartition { in_sync: ids(&[0]), ..partition("t-0", &[2, 0]) });
        let members = brokers(&["a", "a", "a"], &[2]);
        // An earlier release may have tried to move them.
        for moving in [BTreeSet::new(), (0..MOVING_MAX).map(|number| format!("lost-{number}")).collect()] {
            let Moves { targets, unplaceable, stranded } = moves_beside(moving, &partitions, &[2], &members);
            assert_eq!(targets[&NodeId(2)], [("t-0".to_owned(), ids(&[1, 0]))].into());
            assert_eq!((unplaceable, &*stranded[&NodeId(2)]), (BTreeMap::new(), "lost-0"));
        }
    }

    #[test]
    fn only_internal_topics_lose_replicas() {
        let partitions = [partition("t-0", &[0, 1, 2]), partition("__consumer_offsets-7", &[2, 1, 0])];
        let members = brokers(&["a", "a", "a"], &[]);
        let Moves { targets, unplaceable, .. } = moves(&partitions, &[2], &members);
        assert_eq!(
            (targets, &*unplaceable[&NodeId(2)]),
            (BTreeMap::new(), "t-0"),
            "a broker that stays keeps all it has"
        );
        let several = moves(&[partition("t-0", &[2, 1, 0]), partition("u-0", &[2])], &[1, 2], &members);
        assert_eq!((several.targets.len(), several.unplaceable.len()), (0, 2));
        let Moves { targets, unplaceable, .. } = moves(&partitions[1..], &[2], &members);
        assert_eq!(targets[&NodeId(2)], [("__consumer_offsets-7".to_owned(), ids(&[1, 0]))].into());
        assert_eq!(unplaceable, BTreeMap::new());
    }
}
