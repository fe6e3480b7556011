//! Finds the brokers to empty before a scale-down and to fill after a scale-up, and builds `status.autoRebalance`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{BrokerState, World};
use ottla_crds::kafka::{AutoRebalanceMode, AutoRebalanceState, AutoRebalanceStatus, DueRebalance};
use ottla_model::time::text_of;
use ottla_plan::upkeep::{INTERNAL_TOPICS, Mode, Upkeep};
use ottla_vocabulary::NodeId;

use super::purpose::Order;
use super::resources;
use super::{Demand, Inputs, Memory, Need, Purpose, brokers_text, count_replicas};
use crate::State;

/// Returns the demands for a scale-down and for a scale-up. The latter waits for the former.
pub(super) fn demands(inputs: &Inputs<'_>, memory: &mut Memory) -> (Demand, Demand) {
    let Inputs { upkeep, world, .. } = inputs;
    let leaving = leaving(upkeep, world);
    note_filled(inputs, memory);
    let brokers = unfilled(upkeep, memory);
    let is_up = |id: &i32| {
        let registered = world.broker(NodeId(*id));
        upkeep.brokers[&NodeId(*id)].is_ready
            && registered.is_some_and(|broker| !broker.is_fenced && broker.state == BrokerState::Active)
    };
    // A broker that does not start must not keep the others empty, but those of one scale-up are filled together.
    let up: BTreeSet<i32> = brokers.iter().copied().filter(is_up).collect();
    let is_starting =
        !up.is_empty() && up != brokers && memory.age("scale-up".to_owned(), inputs.now) < upkeep.graces.rest_ms;
    let joining = match &leaving {
        Demand::Due(_) => Demand::Void("a scale-down comes first"),
        _ if brokers.is_empty() => Demand::Void("no broker needs to be filled"),
        _ if up.is_empty() || is_starting => Demand::Quiet,
        _ => Demand::Due(Need {
            why: format!("{} joined the cluster", brokers_text(&up)),
            is_urgent: true,
            order: Order { brokers: up, ..Order::default() },
            ..Need::default()
        }),
    };
    (leaving, joining)
}

/// Updates `status.autoRebalance`, as in Strimzi.
pub(super) fn report(inputs: &Inputs<'_>, memory: &mut Memory) {
    let upkeep = inputs.upkeep;
    if upkeep.modes.is_empty() {
        memory.status = None;
        return;
    }
    let states = [
        (Purpose::RemoveBrokers, AutoRebalanceState::RebalanceOnScaleDown),
        (Purpose::AddBrokers, AutoRebalanceState::RebalanceOnScaleUp),
        (Purpose::Imbalance, AutoRebalanceState::RebalanceOnImbalance),
    ];
    let is_running = |purpose: Purpose| {
        memory.rounds.get(purpose.name()).is_some_and(|round| round.failed_ms.is_none())
            && resources::find(purpose, inputs).and_then(State::of) != Some(State::Stopped)
    };
    let running = states.into_iter().find(|(purpose, _)| is_running(*purpose));
    let state = Some(running.map_or(AutoRebalanceState::Idle, |(_, state)| state));
    let due = |mode, brokers| DueRebalance { mode: Some(mode), brokers };
    let mut modes = Vec::new();
    if memory.rounds.contains_key(Purpose::RemoveBrokers.name()) {
        let brokers = upkeep.draining.iter().map(|id| i64::from(id.0)).collect();
        modes.push(due(AutoRebalanceMode::RemoveBrokers, Some(brokers)));
    }
    let brokers: Vec<i64> = unfilled(upkeep, memory).into_iter().map(i64::from).collect();
    modes.extend((!brokers.is_empty()).then(|| due(AutoRebalanceMode::AddBrokers, Some(brokers))));
    modes.extend(is_running(Purpose::Imbalance).then(|| due(AutoRebalanceMode::Imbalance, None)));
    let last_transition_time = match memory.status.take() {
        Some(old) if old.state == state => old.last_transition_time,
        _ => Some(text_of(inputs.now)),
    };
    let modes = (!modes.is_empty()).then_some(modes);
    memory.status = Some(AutoRebalanceStatus { state, last_transition_time, modes });
}

fn leaving(upkeep: &Upkeep, world: &World) -> Demand {
    let brokers: BTreeSet<i32> = upkeep.draining.iter().map(|id| id.0).collect();
    match count_replicas(world, |id| upkeep.draining.contains(&id)) {
        _ if brokers.is_empty() => Demand::Void("no broker is waiting to be emptied"),
        (0, _) => Demand::Quiet,
        (_, 0) => Demand::Void("the remaining partitions have no leader to copy from"),
        (_, measure) => Demand::Due(Need {
            why: format!("a scale-down removes {}", brokers_text(&brokers)),
            measure,
            is_urgent: true,
            order: Order { brokers, factors: internal_factors(upkeep, world), ..Order::default() },
        }),
    }
}

/// Returns the new replication factors of the internal topics that have more replicas than brokers will remain.
fn internal_factors(upkeep: &Upkeep, world: &World) -> BTreeMap<String, usize> {
    let factor = internal_factor_max(upkeep);
    let wide = world.partitions.iter().filter(|partition| factor < partition.target().count());
    let topics = wide.map(|partition| partition.name.topic.as_str()).filter(|topic| INTERNAL_TOPICS.contains(topic));
    topics.map(|topic| (topic.to_owned(), factor)).collect()
}

/// Returns the most replicas that fit on the brokers that remain.
pub(super) fn internal_factor_max(upkeep: &Upkeep) -> usize {
    upkeep.brokers.values().filter(|broker| !broker.is_leaving).count().max(1)
}

/// Updates the brokers that need no filling.
fn note_filled(inputs: &Inputs<'_>, memory: &mut Memory) {
    let Inputs { upkeep, world, .. } = inputs;
    if !upkeep.modes.contains_key(&Mode::AddBrokers) {
        memory.filled = None;
        return;
    }
    if !upkeep.has_been_ready {
        memory.filled = Some(upkeep.brokers.keys().map(|id| id.0).collect());
    }
    let filled = memory.filled.get_or_insert_with(|| world.brokers.iter().map(|broker| broker.id.0).collect());
    let done =
        resources::find(Purpose::AddBrokers, inputs).filter(|resource| State::of(resource) == Some(State::Ready));
    filled.extend(done.into_iter().flat_map(|resource| Order::of(resource).brokers));
    // A broker that is being emptied is filled again if it stays after all.
    let lost = resources::find(Purpose::LostBrokers, inputs).map(Order::of).unwrap_or_default().brokers;
    let is_present = |id: NodeId| upkeep.brokers.contains_key(&id) && !upkeep.draining.contains(&id);
    filled.retain(|id| is_present(NodeId(*id)) && !lost.contains(id));
}

fn unfilled(upkeep: &Upkeep, memory: &Memory) -> BTreeSet<i32> {
    let staying = upkeep.brokers.iter().filter(|(_, broker)| !broker.is_leaving).map(|(id, _)| id.0);
    staying.filter(|id| memory.filled.as_ref().is_some_and(|filled| !filled.contains(id))).collect()
}
