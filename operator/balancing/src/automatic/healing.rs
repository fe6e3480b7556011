//! The triggers of healing, each with its grace period and its limit. `docs/reference/healing.md` has the table.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{Assessment, Broker, Dimension, DirectoryState, Goals, Reason, Skew, assess};
use ottla_plan::upkeep::{self, Healing, Mode};
use ottla_vocabulary::NodeId;

use super::purpose::{Order, with_disks};
use super::resources;
use super::{Demand, Inputs, Memory, Need, Outcome, Purpose, brokers_text, count_replicas};
use crate::State;

/// The brokers that are given up at once, in percent of all. One is always allowed.
const LOST_PERCENT_MAX: usize = 10;
/// A directory that is fuller than this is relieved at once, also outside the maintenance windows.
const URGENT_PERCENT: u32 = 90;
/// The part of the cluster's bytes that may be copied in a day to even out the load.
const DAILY_PERCENT_MAX: u64 = 5;
/// The same for the repair of racks. Adding racks to a cluster moves up to two thirds of its data, which then takes days.
const RACKS_DAILY_PERCENT_MAX: u64 = 20;
/// The least daily allowance. In a small cluster, a twentieth of the bytes is less than one partition.
const DAILY_BYTES_MIN: u64 = 1 << 30;
/// A broker may be seen as down for this long before the news of its restart arrives.
const RESTART_NOTICE_MS: i64 = 60_000;

/// Returns the demand for each kind of healing, and for the mode `imbalance`.
pub(super) fn demands(
    inputs: &Inputs<'_>,
    is_scaling: bool,
    memory: &mut Memory,
    outcome: &mut Outcome,
) -> Vec<(Purpose, Demand)> {
    let Inputs { upkeep, world, defaults, .. } = inputs;
    let assessment = assess(world, defaults.goals, &defaults.limits);
    let mut held: BTreeMap<NodeId, usize> = BTreeMap::new();
    for replica in world.partitions.iter().flat_map(|partition| &partition.replicas) {
        *held.entry(replica.broker).or_default() += 1;
    }
    note_restarted(inputs, memory);
    let is_healing = upkeep.healing != Healing::Off && upkeep.has_been_ready;
    let mut demands = match is_healing {
        false => {
            let purposes = Purpose::ALL.into_iter().filter(|purpose| purpose.mode().is_none());
            purposes.map(|purpose| (purpose, Demand::Void("healing is off"))).collect()
        }
        true => vec![
            (Purpose::LostBrokers, lost_brokers(inputs, &held, memory, outcome)),
            (Purpose::FailedDirectories, failed_directories(inputs, memory)),
            (Purpose::FullDirectories, full_directories(inputs, &assessment, memory)),
        ],
    };
    note_emptied(inputs, &held, memory);
    // Balance means little while replicas are missing or are about to move anyway.
    let is_degraded = world.brokers.iter().any(|one| one.is_fenced && (one.is_awaited || held.contains_key(&one.id)));
    // The status of a deleted resource is no longer updated.
    let mut active = inputs.rebalances.iter().filter(|resource| crate::is_active(resource));
    let is_moving = active.any(|resource| State::of(resource) == Some(State::Rebalancing));
    let is_settled = !is_scaling && !is_degraded && upkeep.has_been_ready;
    let optional = [Purpose::Racks, Purpose::Leaders].into_iter().filter(|_| is_healing);
    for purpose in optional.chain([Purpose::Imbalance]) {
        let demand = match purpose {
            Purpose::Imbalance if is_scaling => Demand::Void("scaling comes first"),
            _ if !is_settled => Demand::Quiet,
            Purpose::Racks => racks(inputs, &assessment, memory),
            Purpose::Leaders => leaders(inputs, &assessment, memory),
            _ => imbalance(inputs, memory),
        };
        let waits = is_moving && matches!(demand, Demand::Due(_)) && resources::find(purpose, inputs).is_none();
        demands.push((purpose, if waits { Demand::Quiet } else { demand }));
    }
    demands
}

/// Records the brokers that have long been down and have no replicas. A broker that has been down since the operator
/// restarted it is left out, because the roll would otherwise go on and break the next one.
fn note_emptied(inputs: &Inputs<'_>, held: &BTreeMap<NodeId, usize>, memory: &mut Memory) {
    let Inputs { upkeep, world, now, .. } = *inputs;
    memory.emptied.clear();
    let empty = world.brokers.iter().filter(|broker| broker.is_fenced && !held.contains_key(&broker.id));
    for id in empty.map(|broker| broker.id).filter(|id| upkeep.brokers.contains_key(id)) {
        let is_overdue = upkeep.graces.broker_ms <= memory.age(format!("broker/{id}"), now);
        if is_overdue && !memory.restarted.contains(&id.0) {
            memory.emptied.insert(id.0);
        }
    }
}

/// Records the brokers that have been down since the operator restarted them.
fn note_restarted(inputs: &Inputs<'_>, memory: &mut Memory) {
    let Inputs { upkeep, world, now, .. } = *inputs;
    memory.restarted.retain(|id| world.broker(NodeId(*id)).is_some_and(|broker| broker.is_fenced));
    // A roll also restarts a pod that has long been down, and is not the cause then.
    let was_up =
        |id: &NodeId| memory.since(&format!("broker/{id}")).is_none_or(|since| now.0 - RESTART_NOTICE_MS < since);
    let restarting = Vec::from_iter(upkeep.restarting.iter().copied().filter(was_up));
    memory.restarted.extend(restarting.iter().map(|id| id.0));
}

fn lost_brokers(
    inputs: &Inputs<'_>,
    held: &BTreeMap<NodeId, usize>,
    memory: &mut Memory,
    outcome: &mut Outcome,
) -> Demand {
    let Inputs { upkeep, world, now, .. } = *inputs;
    let is_absent = |broker: &Broker| broker.is_fenced && held.contains_key(&broker.id);
    let outage = upkeep::outage(world.brokers.iter().map(|broker| (broker.rack.as_deref(), is_absent(broker))));
    outcome.is_outage = outage.is_some();
    // After a long outage, the last broker to return gets its full grace period.
    if let Some(why) = outage.filter(|_| upkeep.graces.rest_ms <= memory.age("outage".to_owned(), now)) {
        memory
            .warnings
            .push(format!("{why}, which is an outage rather than a loss: no replicas are rebuilt until it ends"));
        return Demand::Void("there is an outage");
    }
    let absent = world.brokers.iter().filter(|broker| is_absent(broker) && !upkeep.draining.contains(&broker.id));
    let mut overdue: Vec<(i64, NodeId, &str)> =
        absent.filter_map(|broker| check_absence(broker.id, inputs, memory)).collect();
    overdue.sort_by_key(|(age, id, _)| (std::cmp::Reverse(*age), *id));
    overdue.truncate((world.brokers.len() * LOST_PERCENT_MAX / 100).max(1));
    // The controller accepts no move that keeps a replica on one of these.
    for id in held.keys().filter(|id| world.broker(**id).is_none() && !upkeep.brokers.contains_key(id)) {
        let age = memory.age(format!("removed/{id}"), now);
        overdue.extend((upkeep.graces.rest_ms <= age).then_some((age, *id, "was removed with its replicas")));
    }
    let brokers: BTreeSet<i32> = overdue.iter().map(|(_, id, _)| id.0).collect();
    let (_, measure) = count_replicas(world, |id| brokers.contains(&id.0));
    let why: Vec<String> = overdue.iter().map(|(_, id, why)| format!("broker {id} {why}")).collect();
    match measure {
        0 => Demand::Void("nothing is left to copy, or the broker is back"),
        _ if outcome.is_outage => Demand::Quiet,
        _ => {
            let order = Order { brokers, ..Order::default() };
            Demand::Due(Need { why: why.join(", and "), measure, order, ..Need::default() })
        }
    }
}

/// Returns for how long a broker has been absent, and why it is given up, once its grace period is over.
fn check_absence(id: NodeId, inputs: &Inputs<'_>, memory: &mut Memory) -> Option<(i64, NodeId, &'static str)> {
    let Inputs { upkeep, world, now, .. } = *inputs;
    let (age, volume) = (memory.age(format!("broker/{id}"), now), format!("volume/{id}"));
    // The new claim of a broker that still cannot start shows no sign of the loss.
    let has_lost_volume =
        memory.since(&volume).is_some() || upkeep.brokers.get(&id).is_some_and(|broker| broker.is_volume_lost);
    let why = if has_lost_volume && upkeep.graces.replacement_ms <= memory.age(volume, now) {
        "has lost a volume and does not start"
    } else if age < upkeep.graces.broker_ms {
        return None;
    } else if memory.restarted.contains(&id.0) {
        memory.warnings.push(format!(
            "broker {id} has not come back from its restart. The change that restarted it is the likely cause, so its replicas are \
             not rebuilt: check its pod"
        ));
        return None;
    } else {
        "has been down for longer than its grace period"
    };
    let mut stranded = world.partitions.iter().filter(|one| one.leader.is_none() && one.replica(id).is_some());
    if let Some(partition) = stranded.next() {
        let name = &partition.name;
        memory
            .warnings
            .push(format!("broker {id} {why}, and no running broker has {name} in sync: start one that has it"));
    }
    (0 < count_replicas(world, |other| other == id).1).then_some((age, id, why))
}

fn failed_directories(inputs: &Inputs<'_>, memory: &mut Memory) -> Demand {
    let Inputs { upkeep, world, now, .. } = *inputs;
    let (mut directories, mut measure) = (BTreeSet::new(), 0);
    for broker in world.brokers.iter().filter(|broker| !broker.is_fenced) {
        for (place, directory) in broker.directories.iter().enumerate() {
            let has_failed = matches!(directory.state, DirectoryState::Offline | DirectoryState::Lost);
            if has_failed
                && upkeep.graces.directory_ms <= memory.age(format!("directory/{}{}", broker.id, directory.path), now)
            {
                let led = world.partitions.iter().filter(|partition| partition.leader.is_some());
                let held = led.filter_map(|partition| partition.replica(broker.id));
                measure += held.filter(|replica| replica.directory == Some(place)).count() as u64;
                directories.insert((broker.id.0, directory.path.clone()));
            }
        }
    }
    let Some((broker, path)) = directories.first().filter(|_| 0 < measure) else {
        return Demand::Void("nothing is left to copy, or the directory is back");
    };
    let brokers: BTreeSet<i32> = directories.iter().map(|(broker, _)| *broker).collect();
    let why = match directories.len() {
        1 => format!("log directory {path} of broker {broker} has failed"),
        count => format!("{count} log directories of {} have failed", brokers_text(&brokers)),
    };
    Demand::Due(Need { why, measure, order: Order { directories, ..Order::default() }, ..Need::default() })
}

fn full_directories(inputs: &Inputs<'_>, assessment: &Assessment, memory: &mut Memory) -> Demand {
    let Inputs { upkeep, now, .. } = *inputs;
    let full = if upkeep.shares_disk { &[] } else { assessment.full_directories.as_slice() };
    let ages = full.iter().map(|one| memory.age(format!("full/{}{}", one.broker, one.path), now));
    let (Some(age), Some(fullest)) = (ages.max(), full.first()) else { return Demand::Quiet };
    let is_urgent = URGENT_PERCENT < fullest.percent;
    if !is_urgent && (age < upkeep.graces.full_ms || !upkeep.allows_maintenance(now)) {
        return Demand::Quiet;
    }
    let measure = full.iter().map(|one| u64::from(one.percent)).sum();
    Demand::Due(Need { why: fullest.to_string(), measure, is_urgent, ..Need::default() })
}

fn racks(inputs: &Inputs<'_>, assessment: &Assessment, memory: &mut Memory) -> Demand {
    let Inputs { upkeep, world, now, .. } = *inputs;
    let shared = &assessment.shared_racks;
    let first = shared.first().filter(|_| upkeep.graces.racks_ms <= memory.age("racks".to_owned(), now));
    match first {
        _ if !upkeep.allows_maintenance(now) => Demand::Void("no maintenance window is open"),
        None => Demand::Quiet,
        Some(first) => {
            let why = format!(
                "{} partition(s), such as {first}, have more replicas in one rack than necessary",
                shared.len()
            );
            // The assessment lists partitions in order. A day's allowance must cover the largest, or it would never move.
            let affected = world.partitions.iter().filter(|one| shared.binary_search(&one.name).is_ok());
            let least = affected.map(|one| one.bytes().saturating_mul(one.replicas.len() as u64)).max().unwrap_or(0);
            let left = allowance(RACKS_DAILY_PERCENT_MAX, least, inputs);
            // A person who approves a proposal has seen its bytes.
            let bytes_max = (upkeep.healing != Healing::Propose).then_some(left);
            if bytes_max.is_some_and(|left| left < least) && resources::find(Purpose::Racks, inputs).is_none() {
                memory.warnings.push(
                    "some partitions have more replicas in one rack than necessary, and their repair has used up its bytes \
                     for a day. It goes on by itself, or at once with a KafkaRebalance"
                        .to_owned(),
                );
                return Demand::Quiet;
            }
            let order = Order { bytes_max, ..Order::default() };
            Demand::Due(Need { why, measure: shared.len() as u64, order, ..Need::default() })
        }
    }
}

fn leaders(inputs: &Inputs<'_>, assessment: &Assessment, memory: &mut Memory) -> Demand {
    let is_of_leaders = |skew: &&Skew| matches!(skew.dimension, Dimension::Leaders | Dimension::LeaderBytesIn);
    let skews: Vec<Skew> = assessment.skews.iter().filter(is_of_leaders).copied().collect();
    match inputs.upkeep.evens_leaders {
        true => uneven("leaders", &skews, inputs, memory).map_or(Demand::Quiet, Demand::Due),
        false => Demand::Void("auto.leader.rebalance.enable is false"),
    }
}

fn imbalance(inputs: &Inputs<'_>, memory: &mut Memory) -> Demand {
    let Inputs { upkeep, world, defaults, now, .. } = *inputs;
    if !upkeep.modes.contains_key(&Mode::Imbalance) {
        return Demand::Void("autoRebalance has no mode imbalance");
    }
    // Only what the template would improve counts as a problem.
    let template = resources::template(Purpose::Imbalance, inputs).ok().flatten();
    let names = template.and_then(|template| template.spec.goals.as_ref()).filter(|names| !names.is_empty());
    let goals = names.and_then(|names| Goals::parse(names).ok());
    let assessment = assess(world, with_disks(goals.unwrap_or(defaults.goals)), &defaults.limits);
    let need = uneven("imbalance", &assessment.skews, inputs, memory);
    let of_directories = uneven_directories(&assessment, inputs, memory);
    let measure = need.iter().chain(&of_directories).map(|need| need.measure).sum();
    match need.or(of_directories).map(|need| Need { measure, ..need }) {
        _ if !upkeep.allows_maintenance(now) => Demand::Void("no maintenance window is open"),
        None => Demand::Quiet,
        Some(mut need) => {
            need.order.bytes_max = Some(allowance(DAILY_PERCENT_MAX, 0, inputs));
            Demand::Due(need)
        }
    }
}

/// Returns the bytes that are left of a day's allowance: a part of the cluster's bytes, or `least` if that is more.
fn allowance(percent: u64, least: u64, inputs: &Inputs<'_>) -> u64 {
    let all: u64 = inputs.world.partitions.iter().flat_map(|one| &one.replicas).map(|replica| replica.bytes).sum();
    // A rebalance that has not ended may still use its whole budget.
    let active = inputs.rebalances.iter().filter(|one| super::purpose(one).is_some() && crate::is_active(one));
    let spent = active.filter_map(|one| Order::of(one).bytes_max).fold(inputs.spent_bytes, u64::saturating_add);
    (all / 100 * percent).max(DAILY_BYTES_MIN).max(least).saturating_sub(spent)
}

/// Returns the need to even out the directories within brokers, once it has outlasted its grace period.
fn uneven_directories(assessment: &Assessment, inputs: &Inputs<'_>, memory: &mut Memory) -> Option<Need> {
    let Inputs { upkeep, now, .. } = *inputs;
    let (broker, _) = assessment.uneven_directories.first().filter(|_| !upkeep.shares_disk)?;
    let measure = assessment.uneven_directories.iter().map(|(_, percent)| percent).sum();
    let is_due = upkeep.graces.imbalance_ms <= memory.age("directories".to_owned(), now);
    is_due.then(|| Need { why: Reason::UnevenDirectories(*broker).to_string(), measure, ..Need::default() })
}

/// Returns the need to even out these skews, the worst first, once they have outlasted their grace period.
fn uneven(problem: &str, skews: &[Skew], inputs: &Inputs<'_>, memory: &mut Memory) -> Option<Need> {
    let worst = skews.first()?;
    let measure = skews.iter().map(|skew| u64::from(skew.percent.abs_diff(100))).sum();
    let is_due = inputs.upkeep.graces.imbalance_ms <= memory.age(problem.to_owned(), inputs.now);
    is_due.then(|| Need { why: worst.to_string(), measure, ..Need::default() })
}
