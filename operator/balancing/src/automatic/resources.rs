//! Creates and deletes the generated KafkaRebalance of one purpose.
//!
//! A rebalance that has gained something is deleted when it ends, and another follows if the problem remains. One that has gained
//! nothing stays for a while, so that users can read why. One that a user has stopped stays until the user deletes
//! it, or until the brokers or directories that it names no longer need it.

use ottla_balance::{Obstacle, Request};
use ottla_crds::raw::KafkaRebalance;
use ottla_crds::{Condition, Status};
use ottla_model::names;
use ottla_plan::upkeep::Healing;
use serde_json::{Value, json};

use super::memory::Round;
use super::purpose::{self, FINALIZER, ORDER, Order, PURPOSE};
use super::{Demand, Inputs, Memory, Need, Outcome, Purpose, mark_lost, scaling};
use crate::{AUTO_APPROVAL, Event, State};

/// The annotation that tells users why a resource exists.
const REASON: &str = "ottla.io/reason";
/// This many rebalances without gain within [`FAILURES_MS`] suspend their kind.
const FAILURES_MAX: usize = 3;
const FAILURES_MS: i64 = 3_600_000;
/// How long a resource that was just created may be missing from a list that lags.
const LAG_MS: i64 = 10_000;

/// Returns the generated resource of a purpose.
pub(super) fn find<'a>(wanted: Purpose, inputs: &Inputs<'a>) -> Option<&'a KafkaRebalance> {
    let name = wanted.resource_name(&inputs.upkeep.cluster);
    inputs.rebalances.iter().find(|resource| resource.name() == name && purpose::purpose(resource) == Some(wanted))
}

/// Returns the template of a purpose, if its mode names one. The error is a message for users.
pub(super) fn template<'a>(purpose: Purpose, inputs: &Inputs<'a>) -> Result<Option<&'a KafkaRebalance>, String> {
    let Some(name) = purpose.mode().and_then(|mode| inputs.upkeep.modes.get(&mode)?.as_deref()) else {
        return Ok(None);
    };
    inputs.rebalances.iter().find(|resource| resource.name() == name).map(Some).ok_or_else(|| {
        format!(
            "spec.cruiseControl.autoRebalance: the template of mode {} must be a KafkaRebalance with the annotation \
             strimzi.io/rebalance-template: \"true\" (got {name}, which was not found); this mode waits until you create it",
            purpose.name()
        )
    })
}

/// Makes the resource of a purpose match the demand.
pub(super) fn reconcile(
    purpose: Purpose,
    demand: &Demand,
    inputs: &Inputs<'_>,
    memory: &mut Memory,
    outcome: &mut Outcome,
) {
    let key = purpose.name();
    memory.failures.retain(|_, times| {
        times.retain(|at| inputs.now.0 - FAILURES_MS < *at);
        !times.is_empty()
    });
    let need = match demand {
        Demand::Due(need) => {
            let is_proposal = inputs.upkeep.healing == Healing::Propose && purpose != Purpose::Leaders;
            Some(Need { order: Order { is_proposal, ..need.order.clone() }, ..need.clone() })
        }
        Demand::Quiet | Demand::Void(_) => None,
    };
    if need.is_none() {
        memory.unfixable.remove(key);
    }
    let Some(resource) = find(purpose, inputs) else {
        match need {
            Some(need) => start(purpose, need, inputs, memory, outcome),
            None => drop(memory.rounds.remove(key)),
        }
        return;
    };
    let (state, order) = (State::of(resource), Order::of(resource));
    // These demands lapse when a window closes or a broker is down, although their problem remains.
    let may_persist = match purpose {
        Purpose::LostBrokers => outcome.is_outage,
        _ => order.brokers.is_empty() && order.directories.is_empty(),
    };
    let end = match (demand, &need) {
        _ if resource.metadata.deletion_timestamp.is_some() => Some("it was deleted"),
        (_, Some(need)) if !order.is_same_work(&need.order) => Some("its task has changed"),
        _ if order.factors.values().any(|factor| *factor != scaling::internal_factor_max(inputs.upkeep)) => {
            Some("the number of remaining brokers has changed")
        }
        (_, Some(need)) => review(purpose, need, resource, inputs, memory, outcome),
        _ if state == Some(State::Ready) => Some("it has finished"),
        _ if state == Some(State::Stopped) && may_persist => None,
        (Demand::Void(why), _) => Some(*why),
        _ if state == Some(State::Rebalancing) => None,
        _ => Some("it is not needed now"),
    };
    if let Some(why) = end {
        match resource.metadata.deletion_timestamp {
            None => outcome.delete.push(resource.name().to_owned()),
            Some(_) => memory.warnings.extend(need.and_then(|need| why_held(resource, &need))),
        }
        if memory.rounds.remove(key).is_some() {
            let note = format!("KafkaRebalance {} ends: {why}", resource.name());
            outcome.events.push(Event { is_warning: false, reason: "AutoRebalanceEnded", note });
        }
    }
}

/// Returns a warning if someone else's finalizer keeps a deleted resource, and so the name of its successor.
fn why_held(resource: &KafkaRebalance, need: &Need) -> Option<String> {
    let finalizer = resource.metadata.finalizers.iter().flatten().find(|one| *one != FINALIZER)?;
    let (why, name) = (&need.why, resource.name());
    Some(format!("{why}, but the finalizer {finalizer} keeps the deleted KafkaRebalance {name}: remove that finalizer"))
}

/// Returns why a resource whose problem persists is deleted, if it is.
fn review(
    purpose: Purpose,
    need: &Need,
    resource: &KafkaRebalance,
    inputs: &Inputs<'_>,
    memory: &mut Memory,
    outcome: &mut Outcome,
) -> Option<&'static str> {
    let (now, name, state) = (inputs.now.0, resource.name(), State::of(resource));
    let is_over = matches!(state, Some(State::Ready | State::NotReady));
    if is_over && !memory.rounds.contains_key(purpose.name()) {
        // It has been deleted already, or the memory was lost.
        return Some("it has finished");
    }
    let unknown = Round { created_ms: now, measure: need.measure, failed_ms: None };
    let round = memory.rounds.entry(purpose.name().to_owned()).or_insert(unknown);
    if !is_over {
        round.failed_ms = None;
        let hint = match state {
            Some(State::ProposalReady) if need.order.is_proposal => {
                "waits for the annotation strimzi.io/rebalance=approve"
            }
            Some(State::Stopped) => "was stopped; delete it to try again",
            _ => return None,
        };
        let why = resource.annotation(REASON).unwrap_or(&need.why);
        memory.warnings.push(format!("{why}, and KafkaRebalance {name} {hint}"));
        return None;
    }
    if round.failed_ms.is_none() && need.measure < round.measure {
        return Some("it has done what it could");
    }
    let failures = memory.failures.entry(purpose.name().to_owned()).or_default();
    let failed_ms = *round.failed_ms.get_or_insert_with(|| {
        failures.push(now);
        now
    });
    // A user waits for a scale-down, and can end it by scaling up again.
    let (has_given_up, rest_ms) = match purpose {
        Purpose::RemoveBrokers => (false, inputs.upkeep.interval_ms),
        _ => (FAILURES_MAX <= failures.len(), inputs.upkeep.graces.rest_ms),
    };
    outcome.has_given_up |= has_given_up;
    let cause = resource.status.condition("NotReady").and_then(Condition::message);
    let next = if has_given_up {
        "after three such attempts, the next one waits for up to an hour"
    } else {
        "it is tried again"
    };
    let why = resource.annotation(REASON).unwrap_or(&need.why);
    let cause = cause.map(|cause| format!(" ({cause})")).unwrap_or_default();
    memory.warnings.push(format!("{why}, and KafkaRebalance {name} did not help{cause}; {next}"));
    (!has_given_up && failed_ms + rest_ms <= now).then_some("it is tried again")
}

/// Creates a resource, unless the cluster should be watched first or no plan would help.
fn start(purpose: Purpose, mut need: Need, inputs: &Inputs<'_>, memory: &mut Memory, outcome: &mut Outcome) {
    let (key, now, name) = (purpose.name().to_owned(), inputs.now.0, purpose.resource_name(&inputs.upkeep.cluster));
    let earlier = memory.rounds.get(&key).copied();
    if earlier.is_some_and(|round| (0..LAG_MS).contains(&(now - round.created_ms)))
        || !(need.is_urgent || memory.is_calm(inputs))
    {
        return;
    }
    if inputs.rebalances.iter().any(|resource| resource.name() == name) {
        let why = &need.why;
        return memory
            .warnings
            .push(format!("{why}, but the name of KafkaRebalance {name} is taken: delete that resource"));
    }
    let template = match template(purpose, inputs) {
        Ok(template) => template,
        Err(message) => return memory.warnings.push(message),
    };
    if purpose.anomaly().is_some() {
        // Planning can take a second, and an obstacle rarely goes away within minutes.
        let is_recent = memory.planned_at.get(&purpose).is_some_and(|at| now < at.0 + inputs.upkeep.graces.rest_ms);
        let known = memory.unfixable.get(&key).filter(|_| is_recent).cloned();
        if known.is_none() {
            memory.planned_at.insert(purpose, inputs.now);
        }
        match known.map_or_else(|| try_plan(purpose, &need.order, inputs), Err) {
            Ok(budget) => need.order.bytes_max = need.order.bytes_max.map(|max| max.min(budget)),
            Err(obstacle) => {
                // The condition `Balanced` already reports a skew.
                if !matches!(purpose, Purpose::Leaders | Purpose::Imbalance) {
                    memory.warnings.push(format!("{}, and no move helps: {obstacle}", need.why));
                }
                memory.rounds.remove(&key);
                outcome.detected.extend(memory.unfixable.insert(key, obstacle).is_none().then_some((purpose, false)));
                return;
            }
        }
    }
    memory.unfixable.remove(&key);
    memory.rounds.insert(key, Round { created_ms: now, measure: need.measure, failed_ms: None });
    if earlier.is_none() {
        outcome.detected.push((purpose, true));
        let next = if need.order.is_proposal { "waits for approval" } else { "starts" };
        let note = format!("{}: KafkaRebalance {name} {next}", need.why);
        let is_warning =
            matches!(purpose, Purpose::LostBrokers | Purpose::FailedDirectories | Purpose::FullDirectories);
        outcome.events.push(Event { is_warning, reason: purpose.reason(), note });
    }
    outcome.create.push(render(purpose, &need, template, inputs));
}

/// Returns the byte budget that an order needs, or why nothing would move.
fn try_plan(purpose: Purpose, order: &Order, inputs: &Inputs<'_>) -> Result<u64, String> {
    let (mut world, mut request): (_, Request) = (inputs.world.clone(), inputs.defaults.clone());
    mark_lost(purpose, order, &mut world);
    order.adjust(purpose, &mut request);
    let plan =
        ottla_balance::plan_after(&world, &request, inputs.rests, inputs.now).map_err(|error| error.to_string())?;
    match plan.moves.is_empty() {
        true => Err(plan.obstacles.first().map_or("its replicas fit nowhere else".to_owned(), Obstacle::to_string)),
        false => Ok(plan.report.budget()),
    }
}

fn render(purpose: Purpose, need: &Need, template: Option<&KafkaRebalance>, inputs: &Inputs<'_>) -> KafkaRebalance {
    let upkeep = inputs.upkeep;
    let mut spec = template.and_then(|template| template.spec.json().as_object()).cloned().unwrap_or_default();
    spec.retain(|field, _| !matches!(field.as_str(), "brokers" | "moveReplicasOffVolumes" | "rebalanceDisk"));
    let mode = match purpose {
        Purpose::LostBrokers | Purpose::RemoveBrokers => "remove-brokers",
        Purpose::AddBrokers => "add-brokers",
        _ => "full",
    };
    spec.insert("mode".to_owned(), json!(mode));
    if !need.order.brokers.is_empty() {
        spec.insert("brokers".to_owned(), json!(need.order.brokers));
    }
    let mut resource =
        KafkaRebalance::new(&upkeep.namespace, &purpose.resource_name(&upkeep.cluster), Value::Object(spec));
    let approval = (!need.order.is_proposal).then(|| (AUTO_APPROVAL, "true".to_owned()));
    let own =
        [(PURPOSE, purpose.name().to_owned()), (ORDER, json!(need.order).to_string()), (REASON, need.why.clone())];
    let annotations = own.into_iter().chain(approval).map(|(key, value)| (key.to_owned(), value));
    resource.metadata.annotations = Some(annotations.collect());
    resource.metadata.labels = Some([(names::CLUSTER.to_owned(), upkeep.cluster.clone())].into());
    resource.metadata.owner_references = Some(vec![upkeep.owner.clone()]);
    resource
}
