//! Plans the replicas of partitions on a set of brokers. Replicas stay where they are unless their broker leaves the set, shares a rack
//! needlessly, or has more than its share.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use ottla_vocabulary::NodeId;

use super::Plan;

/// The brokers to use, each with its rack.
type Racks = BTreeMap<NodeId, Option<String>>;
/// A count for each broker.
type Load = BTreeMap<NodeId, usize>;

/// Returns the new replicas of each partition: `factor` of them, or as many as it has.
pub(super) fn plan(current: &Plan, racks: &Racks, factor: Option<usize>) -> Result<Plan> {
    let mut load: Load = racks.keys().map(|id| (*id, 0)).collect();
    let mut plan = Plan::new();
    for (name, old) in current {
        let wanted = factor.unwrap_or(old.len());
        ensure!(
            wanted <= racks.len(),
            "topic {} needs {wanted} brokers for its replicas (got {}); name more brokers, or lower --replication-factor",
            name.0,
            racks.len()
        );
        let mut new: Vec<NodeId> = Vec::new();
        while new.len() < wanted {
            let free = racks.keys().filter(|id| !new.contains(id));
            let best = free.min_by_key(|id| (in_rack(racks, &new, **id), !old.contains(id), load[*id]));
            let best = *best.expect("there are enough brokers");
            new.push(best);
            *load.entry(best).or_default() += 1;
        }
        // The preferred leader stays first.
        new.sort_by_key(|id| old.iter().position(|one| one == id).unwrap_or(usize::MAX));
        plan.insert(name.clone(), new);
    }
    while level_replicas(&mut plan, racks, &mut load) {}
    let mut leaders: Load = racks.keys().map(|id| (*id, 0)).collect();
    plan.values().filter_map(|replicas| replicas.first()).for_each(|id| *leaders.entry(*id).or_default() += 1);
    while level_leaders(&mut plan, &mut leaders) {}
    Ok(plan)
}

/// Returns how many of these replicas share a rack with a broker.
fn in_rack(racks: &Racks, replicas: &[NodeId], broker: NodeId) -> usize {
    replicas.iter().filter(|id| racks[*id].is_some() && racks[*id] == racks[&broker]).count()
}

/// Moves at most one replica of each partition to a broker that has at least two fewer. Returns whether any moved. Each
/// move lowers the sum of the squared loads, so repeating this terminates.
fn level_replicas(plan: &mut Plan, racks: &Racks, load: &mut Load) -> bool {
    let mut has_moved = false;
    for replicas in plan.values_mut() {
        let used: BTreeSet<NodeId> = replicas.iter().copied().collect();
        let moves = (0..replicas.len()).flat_map(|index| racks.keys().map(move |to| (index, *to)));
        let useful = moves.filter(|&(index, to)| {
            let from = replicas[index];
            if used.contains(&to) || load[&from] < load[&to] + 2 {
                return false;
            }
            let others: Vec<NodeId> = used.iter().copied().filter(|id| *id != from).collect();
            in_rack(racks, &others, to) <= in_rack(racks, &others, from)
        });
        if let Some((index, to)) = useful.max_by_key(|&(index, to)| load[&replicas[index]] - load[&to]) {
            *load.entry(std::mem::replace(&mut replicas[index], to)).or_default() -= 1;
            *load.entry(to).or_default() += 1;
            has_moved = true;
        }
    }
    has_moved
}

/// Makes another replica the preferred leader if it leads at least two partitions fewer. Returns whether any changed.
fn level_leaders(plan: &mut Plan, leaders: &mut Load) -> bool {
    let mut has_changed = false;
    for replicas in plan.values_mut() {
        let least = (1..replicas.len()).min_by_key(|index| leaders[&replicas[*index]]);
        if let Some(index) = least.filter(|index| leaders[&replicas[*index]] + 2 <= leaders[&replicas[0]]) {
            *leaders.entry(replicas[0]).or_default() -= 1;
            *leaders.entry(replicas[index]).or_default() += 1;
            replicas.swap(0, index);
            has_changed = true;
        }
    }
    has_changed
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans for partitions such as `12 23`, where each digit is a broker, on brokers such as `1a 2b 3`, where a letter is a rack.
    fn check(partitions: &str, brokers: &str, factor: Option<usize>) -> String {
        let id = |digit: char| NodeId(digit.to_digit(10).unwrap() as i32);
        let current =
            (0..).zip(partitions.split(' ')).map(|(n, ids)| (("t".to_owned(), n), ids.chars().map(id).collect()));
        let racks = brokers.split(' ').map(|one| (id(one.chars().next().unwrap()), one.get(1..2).map(str::to_owned)));
        let plan = plan(&current.collect(), &racks.collect(), factor).unwrap();
        plan.values().map(|ids| ids.iter().map(ToString::to_string).collect::<String>()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn replicas_move_only_as_far_as_balance_and_racks_require() {
        assert_eq!(check("12 23 31", "1 2 3", None), "12 23 31", "nothing to do");
        assert_eq!(check("12 23 31", "1 2", None), "12 21 12", "a broker leaves");
        assert_eq!(check("1 1 1", "1 2 3", None), "3 2 1", "brokers join");
        assert_eq!(check("12 21", "1a 2a 3b", None), "13 23", "each rack gets a replica");
        assert_eq!(check("12 12", "1 2", None), "21 12", "leaders are spread");
        assert_eq!(check("12 21", "1 2", Some(1)), "1 2");
        let grown = check("123 231 312 123", "1 2 3 4", None);
        assert_eq!(['1', '2', '3', '4'].map(|id| grown.matches(id).count()), [3; 4], "{grown}");
    }
}
