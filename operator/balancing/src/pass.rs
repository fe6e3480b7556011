//! One pass over a cluster: advance the job, decide the status of each KafkaRebalance, and assess the balance.

use ottla_balance::{Signals, Status, Step, World};
use ottla_crds::Part;
use ottla_crds::raw::KafkaRebalance;
use ottla_crds::rebalance::KafkaRebalanceStatus;
use ottla_model::names::Keys;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::job::{self, Advance};
use crate::rebalance::Rebalance;
use crate::{Cluster, Entries, Memory, State, skew};

/// How often the progress of a job is stored and shown while nothing else changes.
const PROGRESS_MS: i64 = 5_000;
/// The most events about moves in one pass. A broker that fails can take dozens of moves with it.
const MOVE_EVENTS_MAX: usize = 5;

/// The inputs of a pass.
#[derive(Debug)]
pub struct Inputs<'a> {
    /// The cluster.
    pub cluster: &'a Cluster,
    /// The KafkaRebalances that it [uses](Cluster::uses).
    pub rebalances: &'a [KafkaRebalance],
    /// Its brokers and replicas, or why they are unknown.
    pub observed: Result<Observed<'a>, String>,
    /// The current time.
    pub now: Timestamp,
}

/// What the brokers have reported.
#[derive(Debug)]
pub struct Observed<'a> {
    /// The [completed](Cluster::complete) world.
    pub world: &'a World,
    /// The brokers that did not report.
    pub signals: Signals,
}

/// The result of a pass. The shell carries it out in the order of the fields.
#[derive(Debug, Default)]
pub struct Pass {
    /// Whether the memory must be stored. If that fails, nothing else may be done.
    pub stores_memory: bool,
    /// The step of the running job, with its throttle.
    pub step: Option<(Step, Option<u64>)>,
    /// The writes for each KafkaRebalance that needs any.
    pub updates: Vec<Update>,
    /// The events about the Kafka resource.
    pub events: Vec<Event>,
    /// Whether the next pass has work without any change from outside, and should follow at once.
    pub has_more: bool,
}

/// The writes for one KafkaRebalance, in order.
#[derive(Debug)]
pub struct Update {
    /// The name of the resource.
    pub name: String,
    /// The entries to set in its ConfigMap, and those to remove.
    pub config_map: Option<(Entries, &'static [&'static str])>,
    /// Its status, which may be unchanged.
    pub status: Value,
    /// The annotations to remove, with the values that were obeyed.
    pub answered: Keys,
    /// The events about it.
    pub events: Vec<Event>,
}

/// A Kubernetes event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Whether its type is `Warning`.
    pub is_warning: bool,
    /// Its reason.
    pub reason: &'static str,
    /// Its text.
    pub note: String,
}

/// Plans one pass.
pub fn plan_pass(inputs: &Inputs<'_>, memory: &mut Memory) -> Pass {
    let is_served = |one: &&KafkaRebalance| inputs.cluster.serves(one) && one.metadata.deletion_timestamp.is_none();
    let rebalances = inputs.rebalances.iter().filter(is_served).map(|one| Rebalance::read(one, inputs.cluster));
    let rebalances: Vec<Rebalance<'_>> = rebalances.collect();
    let observed = inputs.observed.as_ref().ok();
    let advance = observed.and_then(|observed| job::advance(inputs, observed, &rebalances, &mut memory.jobs));

    let mut pass = Pass { stores_memory: job::note_sleep(inputs, &mut memory.jobs), ..Pass::default() };
    let is_progress_due = PROGRESS_MS <= (inputs.now.0 - memory.reported_ms).abs();
    let (mut proposals, mut waiting) = (0, None);
    let mut move_events = advance.as_ref().map(move_events).unwrap_or_default();
    for rebalance in &rebalances {
        let mut update = rebalance.decide(inputs, &memory.jobs, advance.as_ref());
        if advance.as_ref().is_some_and(|advance| advance.job.session == rebalance.session()) {
            update.events.append(&mut move_events);
        }
        match State::in_status(&KafkaRebalanceStatus::decode(&update.status)) {
            Some((State::ProposalReady, _)) => proposals += 1,
            Some((State::Rebalancing, condition)) if condition.reason() == "ClusterUnavailable" => {
                waiting = Some("cluster_unavailable");
            }
            _ => {}
        }
        let is_changed = update.status != *rebalance.resource.status.json() || !update.answered.is_empty();
        pass.has_more |= is_changed;
        if is_changed || !update.events.is_empty() || (update.config_map.is_some() && is_progress_due) {
            pass.updates.push(update);
        }
    }
    // The resource of the job is gone, so its events go to the cluster.
    pass.events = move_events;

    let gauges = &mut memory.gauges;
    (gauges.proposals, gauges.waiting) = (proposals, waiting);
    gauges.show_job(memory.jobs.running.as_ref());
    if let Some(Advance { job, step, is_turning_point }) = advance {
        let is_finished = |event: &&ottla_balance::Event| matches!(event, ottla_balance::Event::Finished(_));
        gauges.finished_moves += step.events.iter().filter(is_finished).count();
        if let Status::Waiting(wait) = &step.status {
            gauges.waiting.get_or_insert(wait.name());
        }
        let acts = !(step.start.is_empty() && step.cancel.is_empty() && step.elect.is_empty());
        let has_moves = 0 < job.progress.moving_count();
        pass.stores_memory = is_turning_point || acts || (is_progress_due && has_moves);
        if is_progress_due {
            memory.reported_ms = inputs.now.0;
        }
        if step.status.is_final() {
            (pass.has_more, memory.assessed_ms) = (true, None);
        }
        pass.step = Some((step, job.throttle));
    }
    skew::assess(inputs, memory, &mut pass);
    pass
}

fn move_events(advance: &Advance) -> Vec<Event> {
    let warnings = advance.step.events.iter().filter(|event| event.is_warning()).take(MOVE_EVENTS_MAX);
    warnings.map(|event| Event { is_warning: true, reason: "MoveFailed", note: event.to_string() }).collect()
}
