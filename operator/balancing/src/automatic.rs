//! Everything that moves replicas without being asked: scale-downs, `autoRebalance` and healing.
//!
//! Each of these is a generated KafkaRebalance, so it has the same proposal, progress, `stop` annotation and safety rules as a
//! user's. This module only decides which of them exist. `scaling` and `healing` say what the cluster needs, and
//! `resources` creates and deletes the resources. Lost volumes are replaced by `ottla-plan`.

mod memory;
mod purpose;

mod healing;
mod scaling;

mod resources;

#[cfg(test)]
mod tests;

use ottla_balance::{BrokerState, DirectoryState, Progress, Request, World};
use ottla_crds::raw::KafkaRebalance;
use ottla_plan::upkeep::Upkeep;
use ottla_vocabulary::{NodeId, Timestamp};

pub use self::memory::Memory;
use self::purpose::Order;
pub use self::purpose::{FINALIZER, Purpose, adjust, priority, purpose};
use crate::Event;

/// The delay until the next decision after one that changed something.
const AFTER_CHANGE_MS: i64 = 1_000;

/// The facts for one decision.
#[derive(Clone, Copy, Debug)]
pub struct Inputs<'a> {
    /// What the Kafka resource and the pods say.
    pub upkeep: &'a Upkeep,
    /// What the brokers say, after [`mark`].
    pub world: &'a World,
    /// The cluster's default goals and limits.
    pub defaults: &'a Request,
    /// The cluster's KafkaRebalances, and all templates of its namespace.
    pub rebalances: &'a [KafkaRebalance],
    /// The state of the latest job, whose partitions may be resting.
    pub rests: &'a Progress,
    /// The bytes that jobs have [taken](crate::Memory::spent_bytes) from the daily allowance.
    pub spent_bytes: u64,
    /// The current time.
    pub now: Timestamp,
}

/// The result of one decision. Store the [`Memory`] first.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The KafkaRebalances to create.
    pub create: Vec<KafkaRebalance>,
    /// The names of the KafkaRebalances to delete, together with their [`FINALIZER`].
    pub delete: Vec<String>,
    /// The events for the Kafka resource.
    pub events: Vec<Event>,
    /// The problems that have just outlasted their grace period, each with whether a plan can do something about it.
    pub detected: Vec<(Purpose, bool)>,
    /// Whether healing waits for the end of an outage.
    pub is_outage: bool,
    /// Whether a kind of rebalance has been given up for now, because it gains nothing.
    pub has_given_up: bool,
    /// When to decide again, if that is earlier than usual.
    pub again_at: Option<Timestamp>,
}

/// What the cluster's state means for one kind of generated rebalance.
#[derive(Clone, Debug)]
enum Demand {
    /// It should run.
    Due(Need),
    /// It should not start, and may finish. Plans aim beyond the thresholds that start them.
    Quiet,
    /// It must not run, for this reason.
    Void(&'static str),
}

/// A problem that has outlasted its grace period.
#[derive(Clone, Debug, Default)]
struct Need {
    /// The problem, as a clause.
    why: String,
    /// Its size, to tell whether a rebalance has gained anything.
    measure: u64,
    /// Whether it cannot wait for the cluster to be calm.
    is_urgent: bool,
    /// The parameters of the rebalance.
    order: Order,
}

/// Decides which generated KafkaRebalances exist, and updates the status and warnings in `memory`.
pub fn decide(inputs: &Inputs<'_>, memory: &mut Memory) -> Outcome {
    let (mut outcome, earlier_warnings) = (Outcome::default(), memory.begin(inputs));
    let (leaving, joining) = scaling::demands(inputs, memory);
    let is_scaling = [&leaving, &joining].iter().any(|demand| matches!(demand, Demand::Due(_)));
    let mut demands = healing::demands(inputs, is_scaling, memory, &mut outcome);
    demands.extend([(Purpose::RemoveBrokers, leaving), (Purpose::AddBrokers, joining)]);
    for (purpose, demand) in &demands {
        resources::reconcile(*purpose, demand, inputs, memory, &mut outcome);
    }
    scaling::report(inputs, memory);
    memory.end();
    for note in memory.warnings.iter().filter(|warning| !earlier_warnings.contains(warning)) {
        outcome.events.push(Event { is_warning: true, reason: "HealingPending", note: note.clone() });
    }
    let has_changed = !outcome.create.is_empty() || !outcome.delete.is_empty();
    outcome.again_at = has_changed.then(|| Timestamp(inputs.now.0 + AFTER_CHANGE_MS));
    outcome
}

/// Marks the brokers that are leaving or expected back, and the brokers and directories that healing has given up. Every
/// plan must see this, because a move may keep no replica on a cordoned broker.
pub fn mark(upkeep: &Upkeep, rebalances: &[KafkaRebalance], world: &mut World) {
    for broker in &mut world.brokers {
        let known = upkeep.brokers.get(&broker.id);
        broker.is_awaited = known.is_some_and(|one| !one.is_leaving && !one.is_overdue && !one.is_emptied);
        if upkeep.draining.contains(&broker.id) {
            broker.state = BrokerState::Leaving;
        }
    }
    // Other rebalances empty whatever is marked, so a resource that is stopped or not yet approved marks nothing.
    for resource in rebalances.iter().filter(|one| crate::is_active(one)) {
        if let Some(purpose) = purpose(resource) {
            mark_lost(purpose, &Order::of(resource), world);
        }
    }
}

/// Marks what an order gives up, unless it has come back.
fn mark_lost(purpose: Purpose, order: &Order, world: &mut World) {
    for broker in &mut world.brokers {
        if purpose == Purpose::LostBrokers && broker.is_fenced && order.brokers.contains(&broker.id.0) {
            broker.state = BrokerState::Lost;
        }
        for directory in broker.directories.iter_mut().filter(|one| one.state == DirectoryState::Offline) {
            if order.directories.contains(&(broker.id.0, directory.path.clone())) {
                directory.state = DirectoryState::Lost;
            }
        }
    }
}

/// Counts the replicas on these brokers: all of them, and those that have a leader to copy from.
fn count_replicas(world: &World, is_meant: impl Fn(NodeId) -> bool) -> (u64, u64) {
    world.partitions.iter().fold((0, 0), |(all, movable), partition| {
        let held = partition.replicas.iter().filter(|replica| is_meant(replica.broker)).count() as u64;
        (all + held, movable + if partition.leader.is_some() { held } else { 0 })
    })
}

/// Formats ids as `broker 1` or `brokers 1, 2`.
fn brokers_text(ids: &std::collections::BTreeSet<i32>) -> String {
    let list: Vec<String> = ids.iter().map(i32::to_string).collect();
    format!("broker{} {}", if list.len() == 1 { "" } else { "s" }, list.join(", "))
}
