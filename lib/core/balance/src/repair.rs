//! The changes that rules demand, as opposed to those that improve the balance: evacuations, replication factors,
//! racks and full directories. Each partition is repaired entirely or not at all, and independently of the others.

mod directories;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ottla_vocabulary::TopicPartition;

pub(crate) use self::directories::{balance_directories, directory_imbalance, directory_skew, relieve};
use crate::model::{Model, Slot, WEIGHTS};
use crate::planner::Pause;
use crate::{Dimension, DirectoryState, Mode, Obstacle, Problem, Reason, ReplicaState};

/// The partitions that may not move now.
pub(crate) type Pauses = BTreeMap<TopicPartition, Pause>;

/// Empties the brokers and directories that the mode asks for, and applies new replication factors.
pub(crate) fn evacuate(model: &mut Model<'_>, pauses: &Pauses, obstacles: &mut Vec<Obstacle>) {
    let mut due: Vec<(usize, Reason)> =
        (0..model.parts.len()).filter_map(|part| Some((part, required_change(model, part)?))).collect();
    // The most endangered partitions get the room first. Large ones go before small ones, which then fill the gaps.
    due.sort_by_key(|(part, reason)| {
        let part = &model.parts[*part];
        (reason.urgency(), part.source.in_sync_count(), Reverse(part.bytes()))
    });
    for (part, reason) in due {
        let source = model.parts[part].source;
        let impediment = match model.slots(part).iter().any(|slot| is_awaited_in_vain(model, part, *slot)) {
            true => lack_of_leader(model, part).or_else(|| pause(model, part, pauses)),
            false => impediment(model, part, pauses),
        };
        let outcome = match impediment {
            Some(problem) => Err(problem),
            None => rebuild(model, part).or_else(|problem| recreate(model, part).ok_or(problem)),
        };
        // A partition that is sound after its repair takes part in balancing, unless that would delay a rebuild.
        let is_excluded = model.request.excluded_topics.contains(&source.name.topic);
        let is_held = pauses.contains_key(&source.name) || is_excluded || source.is_moving();
        if outcome.is_ok() && 0 < reason.urgency() && !is_held && unsound(model, part).is_none() {
            (model.parts[part].is_free, model.parts[part].may_lead) = (true, true);
        }
        settle(model, part, reason, outcome, obstacles);
    }
}

/// Moves replicas out of racks that have more of a partition than necessary.
pub(crate) fn separate(model: &mut Model<'_>, pauses: &Pauses, obstacles: &mut Vec<Obstacle>) {
    let percent = model.request.limits.disk_full_percent;
    for part in 0..model.parts.len() {
        let source = model.parts[part].source;
        if model.request.excluded_topics.contains(&source.name.topic) {
            continue;
        }
        // Each move lowers the sum of the squared counts per rack, so this ends.
        while let Some(index) = crowded_slot(model, part) {
            let mut others = model.slots(part).to_vec();
            let from = others.remove(index).node();
            let rack = model.nodes[from].source.and_then(|broker| broker.rack.clone()).unwrap_or_default();
            let is_resting = pauses.contains_key(&source.name) && !model.reasons.contains_key(&part);
            let target = match impediment(model, part, pauses).or_else(|| unsound(model, part)) {
                Some(problem) => Err(problem),
                None if is_resting => Err(Problem::Resting),
                None => choose(model, part, &others, index == 0, model.count_in_rack(&others, from) - 1, percent),
            };
            let outcome = target.map(|slot| model.replace(part, index, slot));
            let is_stuck = outcome.is_err();
            settle(model, part, Reason::SharedRack(rack), outcome, obstacles);
            if is_stuck {
                break;
            }
        }
    }
}

/// Returns a replica that could be in a rack with fewer of the partition's replicas. It prefers a follower on the
/// broker with the most replicas for its share.
pub(crate) fn crowded_slot(model: &Model<'_>, part: usize) -> Option<usize> {
    let slots = model.slots(part);
    let crowd = |index: usize| model.count_in_rack(slots, slots[index].node());
    let most = (0..slots.len()).map(crowd).max().filter(|most| 1 < *most)?;
    let free =
        (0..model.nodes.len()).filter(|node| model.nodes[*node].is_member && model.position(part, *node).is_none());
    free.into_iter().find(|node| model.count_in_rack(slots, *node) + 1 < most)?;
    (0..slots.len())
        .filter(|index| crowd(*index) == most)
        .max_by_key(|index| (0 < *index, surplus(model, slots[*index])))
}

/// Returns the most urgent reason why the mode requires a partition to change.
fn required_change(model: &Model<'_>, part: usize) -> Option<Reason> {
    let (source, slots) = (model.parts[part].source, model.slots(part));
    let evictions = slots.iter().filter_map(|slot| eviction(model, *slot));
    // A broker or directory is not empty until the moves that are leaving it have finished.
    let departing = source.replicas.iter().filter(|r| r.state == ReplicaState::Removing || r.future.is_some());
    let leaving = departing.filter_map(|replica| {
        let node = model.node_of(replica.broker)?;
        let disks = &model.nodes[node].disks;
        let disk = replica.directory.and_then(|index| disks.clone().nth(index)).unwrap_or(disks.end - 1);
        eviction(model, Slot::new(node, disk, 0))
    });
    let factor = model.request.replication_factors.get(&source.name.topic).copied();
    let resize = factor.filter(|factor| *factor != slots.len()).map(Reason::ReplicationFactor);
    evictions.chain(leaving).chain(resize).min_by_key(Reason::urgency)
}

/// Returns why the mode moves a replica, if it does.
fn eviction(model: &Model<'_>, slot: Slot) -> Option<Reason> {
    let id = model.nodes[slot.node()].id;
    model.eviction(slot).filter(|_| match &model.request.mode {
        Mode::Full | Mode::Evacuate => true,
        Mode::RemoveBrokers(ids) => ids.contains(&id),
        Mode::RemoveDisks(listed) => {
            listed.iter().any(|(broker, path)| *broker == id && model.disks[slot.disk()].path == Some(path.as_str()))
        }
        _ => false,
    })
}

/// Returns whether a reassignment waits for this replica to catch up, although its broker or directory is gone. Such a
/// reassignment never ends, whoever started it, so a required move replaces it.
fn is_awaited_in_vain(model: &Model<'_>, part: usize, slot: Slot) -> bool {
    let (source, node) = (model.parts[part].source, &model.nodes[slot.node()]);
    let is_gone = (!node.is_up && node.eviction.is_some()) || model.disks[slot.disk()].state == DirectoryState::Lost;
    if !is_gone || !source.is_reassigning() || source.replicas.iter().any(|replica| replica.future.is_some()) {
        return false;
    }
    let mut copying = source.replicas.iter().filter(|one| one.state == ReplicaState::Adding && !one.is_in_sync);
    // A reassignment that lowers the replication factor also waits for the replicas that stay.
    let is_awaited = copying.clone().next().is_none() || copying.any(|replica| replica.broker == node.id);
    is_awaited && model.is_in_sync(part, slot) == Some(false)
}

/// Returns what keeps even a required move from starting.
fn impediment(model: &Model<'_>, part: usize, pauses: &Pauses) -> Option<Problem> {
    let moving = model.parts[part].source.is_moving().then_some(Problem::Moving);
    lack_of_leader(model, part).or(moving).or_else(|| pause(model, part, pauses))
}

fn lack_of_leader(model: &Model<'_>, part: usize) -> Option<Problem> {
    let leader = model.parts[part].source.leader.and_then(|id| model.node_of(id));
    leader.is_none_or(|leader| !model.nodes[leader].is_up).then_some(Problem::NoLeader)
}

fn pause(model: &Model<'_>, part: usize, pauses: &Pauses) -> Option<Problem> {
    match pauses.get(&model.parts[part].source.name) {
        Some(Pause::Failing) => Some(Problem::Failing),
        Some(Pause::All) => Some(Problem::Resting),
        Some(Pause::Optional) | None => None,
    }
}

/// Returns what is wrong with a planned replica of a partition, if anything is.
fn unsound(model: &Model<'_>, part: usize) -> Option<Problem> {
    model.slots(part).iter().find_map(|slot| match &model.nodes[slot.node()] {
        node if !node.is_up => Some(Problem::BrokerDown(node.id)),
        node if node.is_barred => Some(Problem::Cordoned(node.id)),
        _ => (model.is_in_sync(part, *slot) == Some(false)).then_some(Problem::TooFewInSync),
    })
}

/// Records the reason of a repair, or the obstacle to it.
fn settle(
    model: &mut Model<'_>,
    part: usize,
    reason: Reason,
    outcome: Result<(), Problem>,
    obstacles: &mut Vec<Obstacle>,
) {
    match outcome {
        Ok(()) => {
            let first = model.reasons.entry(part).or_insert_with(|| reason.clone());
            if reason.urgency() < first.urgency() {
                *first = reason;
            }
        }
        Err(problem) => {
            obstacles.push(Obstacle::Partition { partition: model.parts[part].source.name.clone(), reason, problem });
        }
    }
}

/// Gives a partition its required replicas. Replacements keep their position, and so the order of preference.
fn rebuild(model: &mut Model<'_>, part: usize) -> Result<(), Problem> {
    let (source, percent) = (model.parts[part].source, model.request.limits.disk_evacuation_percent);
    let old = model.slots(part).to_vec();
    let factor = model.request.replication_factors.get(&source.name.topic).copied().unwrap_or(old.len());
    let mut wanted = old.iter().map(|slot| keep(model, part, *slot)).collect::<Result<Vec<_>, _>>()?;
    if factor != old.len() || wanted.contains(&None) {
        // Controllers reject an assignment that names a barred broker, even one that has a replica already.
        wanted.iter_mut().for_each(|slot| *slot = slot.filter(|slot| !model.nodes[slot.node()].is_barred));
    }
    while factor < wanted.len() {
        wanted.remove(most_redundant(model, part, &wanted));
    }
    let usable = |node: &usize| model.nodes[*node].is_member && model.home(part, *node).is_none();
    let available = wanted.iter().flatten().count() + (0..model.nodes.len()).filter(usable).count();
    if available < factor {
        return Err(Problem::TooFewBrokers { needed: factor, available });
    }
    wanted.resize(factor, None);
    for index in 0..factor {
        if wanted[index].is_none() {
            let others: Vec<Slot> = wanted.iter().flatten().copied().collect();
            let candidates = (0..model.nodes.len()).filter(usable);
            let free = candidates.filter(|node| others.iter().all(|slot| slot.node() != *node));
            let fewest = free.map(|node| model.count_in_rack(&others, node)).min().unwrap_or(0);
            // A replica that already shares its rack may go on doing so, if no better rack has room.
            let former = old.get(index).filter(|_| factor == old.len());
            let allowed = former.map_or(0, |former| model.count_in_rack(&others, former.node())).max(fewest);
            wanted[index] = Some(choose(model, part, &others, index == 0, allowed, percent)?);
        }
    }
    let slots: Vec<Slot> = wanted.into_iter().flatten().collect();
    // New replicas are in sync before old ones leave.
    let in_sync = slots.iter().filter(|slot| model.is_in_sync(part, **slot) != Some(false)).count();
    if in_sync < source.in_sync_min.max(1).min(factor).min(source.in_sync_count()) {
        return Err(Problem::TooFewInSync);
    }
    model.assign(part, &slots);
    Ok(())
}

/// Rebuilds the replica of a lost directory in another directory of its broker, if that is possible.
///
/// The executor drops the replica and adds it again. The other replicas must meet min ISR by themselves, because the
/// controller lowers that minimum to their number in between.
fn recreate(model: &mut Model<'_>, part: usize) -> Option<()> {
    let (source, slots) = (model.parts[part].source, model.slots(part));
    let index = slots.iter().position(|slot| model.is_in_sync(part, *slot) == Some(false))?;
    let is_sound = |slot: &&Slot| {
        let is_staying = model.eviction(**slot).is_none() && !model.nodes[slot.node()].is_barred;
        is_staying && model.is_in_sync(part, **slot) == Some(true)
    };
    let others = slots.iter().filter(is_sound).count();
    let is_asked = matches!(model.request.mode, Mode::Full | Mode::Evacuate)
        && matches!(model.eviction(slots[index]), Some(Reason::DirectoryLost(_)))
        && !model.request.replication_factors.contains_key(&source.name.topic);
    if !is_asked || others + 1 < slots.len() || others < source.in_sync_min.max(1) {
        return None;
    }
    let slot = model.new_slot(part, slots[index].node(), model.request.limits.disk_evacuation_percent)?;
    model.replace(part, index, slot);
    Some(())
}

/// Returns a replica as it stays on its broker, possibly in another directory, or `None` if it must leave the broker.
fn keep(model: &Model<'_>, part: usize, slot: Slot) -> Result<Option<Slot>, Problem> {
    let node = &model.nodes[slot.node()];
    match eviction(model, slot) {
        _ if is_awaited_in_vain(model, part, slot) => Ok(None),
        None => Ok(Some(slot)),
        Some(Reason::DirectoryLeaving(_)) if !node.is_up => Err(Problem::BrokerDown(node.id)),
        Some(Reason::DirectoryLeaving(_)) => {
            match model.choose_disk(slot.node(), slot.bytes, model.request.limits.disk_evacuation_percent) {
                None if matches!(model.request.mode, Mode::RemoveDisks(_)) => Err(Problem::NoRoom(slot.bytes)),
                disk => Ok(disk.map(|disk| Slot::new(slot.node(), disk, slot.bytes))),
            }
        }
        Some(_) => Ok(None),
    }
}

/// Returns the replica to drop: one that is leaving anyway, else one that is out of sync, else one that shares its
/// rack. The preferred leader goes last among equals.
fn most_redundant(model: &Model<'_>, part: usize, wanted: &[Option<Slot>]) -> usize {
    let present: Vec<Slot> = wanted.iter().flatten().copied().collect();
    let redundancy = |index: &usize| {
        let Some(slot) = wanted[*index] else { return (true, true, true, usize::MAX, true, i64::MAX) };
        let lags = model.is_in_sync(part, slot) == Some(false) || !model.nodes[slot.node()].is_up;
        let crowd = model.count_in_rack(&present, slot.node());
        (false, model.eviction(slot).is_some(), lags, crowd, 0 < *index, surplus(model, slot))
    };
    (0..wanted.len()).max_by_key(redundancy).expect("a partition that shrinks has replicas")
}

/// Returns how many more replicas than its share a replica's broker has.
fn surplus(model: &Model<'_>, slot: Slot) -> i64 {
    let (node, index) = (&model.nodes[slot.node()], Dimension::Replicas as usize);
    (node.load[index] - node.share[index]).round() as i64
}

/// Chooses the broker of a new replica: in the rack with the fewest of `others`, which may be at most `crowd_max`, and
/// there the broker on which the replica adds the least to the sum of the squared loads.
fn choose(
    model: &Model<'_>,
    part: usize,
    others: &[Slot],
    leads: bool,
    crowd_max: usize,
    percent: u32,
) -> Result<Slot, Problem> {
    let mut best: Option<((usize, bool, bool, f64), Slot)> = None;
    let mut problem = Problem::NoRoom(model.parts[part].bytes());
    for (index, node) in model.nodes.iter().enumerate().filter(|(_, node)| node.is_member) {
        let crowd = model.count_in_rack(others, index);
        if crowd_max < crowd || others.iter().any(|slot| slot.node() == index) || model.home(part, index).is_some() {
            continue;
        }
        if !node.is_up {
            problem = Problem::BrokerDown(node.id);
        }
        let Some(slot) = model.new_slot(part, index, percent) else { continue };
        let load = model.load_of(part, slot, leads);
        let cost = |d: usize| {
            let weight = WEIGHTS[d] * model.unit[d] / node.share[d].max(0.01 / model.unit[d]);
            weight * load[d] * (2.0 * node.load[d] + load[d])
        };
        let is_full = !model.has_room(slot.disk(), slot.bytes, model.request.limits.disk_full_percent);
        let is_crowded = model.topic_room(part, index).is_some_and(|room| room <= 0);
        let rank = (crowd, is_full, is_crowded, (0..load.len()).map(cost).sum());
        if best.is_none_or(|(best, _)| rank < best) {
            best = Some((rank, slot));
        }
    }
    best.map(|(_, slot)| slot).ok_or(problem)
}
