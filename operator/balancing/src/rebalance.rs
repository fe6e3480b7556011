//! The next status of one KafkaRebalance, given what it asks for and what has become of its job.

use ottla_balance::{Bytes, Mode, Obstacle, Plan, Status, Wait, World, plan, plan_after};
use ottla_crds::raw::KafkaRebalance;
use ottla_crds::rebalance::{KafkaRebalanceStatus, RebalanceProgress};
use ottla_crds::{Condition, Part, Status as _};
use ottla_model::finding::{Finding, Reason, Subject};
use ottla_model::{condition, fingerprint, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::job::{self, Advance, Job};
use crate::memory::Jobs;
use crate::pass::{Event, Inputs, Update};
use crate::spec::Spec;
use crate::state::{ANNOTATION, INVALID, Intent, NO_CLUSTER, Reply, State, decide_intent, is_auto_approved};
use crate::{Cluster, Entries, figures};

/// The reason of `NotReady` for a request that no plan can fulfill. Cruise Control's exception has this name.
const IMPOSSIBLE: &str = "OptimizationFailureException";
/// The reason of `NotReady` for a rebalance that has ended before it was done.
const FAILED: &str = "RebalanceFailed";
/// How many obstacles a message lists.
const OBSTACLES_MAX: usize = 3;

/// A KafkaRebalance, as one pass has read it.
pub(crate) struct Rebalance<'a> {
    pub(crate) resource: &'a KafkaRebalance,
    intent: Intent,
    reply: Reply,
    /// Its spec or the errors in it. `None` while the cluster is suspended, because its settings are unknown.
    spec: Option<Result<Spec, String>>,
    warnings: Vec<Finding>,
}

/// A new state, and what goes with it.
struct Next {
    state: State,
    reason: String,
    message: String,
    /// The fields of a new proposal. Otherwise those in the status stay, or go if the state has no proposal.
    proposal: Option<KafkaRebalanceStatus>,
    /// The entries that change in the ConfigMap.
    entries: Entries,
    /// The warnings about the job, as reasons and messages.
    warnings: Vec<(&'static str, String)>,
    /// Whether the resource has got what it asked for.
    is_fulfilled: bool,
}

impl Next {
    fn new(state: State, reason: &str, message: impl Into<String>) -> Next {
        let (reason, message) = (reason.to_owned(), message.into());
        Next {
            state,
            reason,
            message,
            proposal: None,
            entries: Entries::new(),
            warnings: Vec::new(),
            is_fulfilled: true,
        }
    }
}

impl<'a> Rebalance<'a> {
    pub(crate) fn read(resource: &'a KafkaRebalance, cluster: &Cluster) -> Rebalance<'a> {
        let (mut intent, reply) = decide_intent(resource);
        let (spec, warnings) = match cluster.upkeep {
            Some(_) => Some(Spec::read(resource, cluster)).unzip(),
            None => (None, None),
        };
        // The label may have changed, the cluster may have been created anew, or the proposal may be Cruise Control's.
        let is_foreign = !resource.status.session_id.as_deref().is_some_and(|id| id.starts_with(&stamp(cluster)));
        let is_approved = matches!(intent, Intent::Approve | Intent::Run);
        let has_proposal = is_approved || intent == Intent::Keep(State::ProposalReady);
        if (has_proposal && is_foreign) || (is_approved && matches!(spec, Some(Err(_)))) {
            intent = Intent::Propose;
        }
        Rebalance { resource, intent, reply, spec, warnings: warnings.unwrap_or_default() }
    }

    pub(crate) fn spec(&self) -> Option<&Spec> {
        self.spec.as_ref()?.as_ref().ok()
    }

    pub(crate) fn wants_to_run(&self) -> bool {
        self.intent == Intent::Run
    }

    /// Returns a text that identifies the resource and its current proposal.
    pub(crate) fn session(&self) -> String {
        let uid = self.resource.metadata.uid.as_deref().unwrap_or_default();
        format!("{uid}/{}", self.resource.status.session_id.as_deref().unwrap_or_default())
    }

    /// Returns what to write for the resource. `jobs` is the cluster's state after this pass's step.
    pub(crate) fn decide(&self, inputs: &Inputs<'_>, jobs: &Jobs, advance: Option<&Advance>) -> Update {
        let session = self.session();
        let own = advance.filter(|advance| advance.job.session == session);
        let is_moving = jobs.running.as_ref().is_some_and(|job| job.session == session);
        let mut next = match self.intent {
            Intent::Template => return self.update(status_of_template(self.resource), Entries::new(), false),
            Intent::Pause => Next::new(State::ReconciliationPaused, "", ""),
            Intent::Keep(state) => self.keep(state),
            Intent::Propose | Intent::Stop if is_moving => {
                let why = inputs.observed.as_ref().err().map(|why| format!("waiting to stop, because {why}"));
                let message = why.unwrap_or_else(|| Status::Stopping.to_string());
                Next { is_fulfilled: false, ..Next::new(State::Rebalancing, "Stopping", message) }
            }
            Intent::Stop => {
                let message =
                    format!("no move is in flight; the annotation {ANNOTATION}=refresh asks for a new proposal");
                Next::new(State::Stopped, "", message)
            }
            Intent::Propose => self.propose(inputs, jobs, ""),
            Intent::Approve => Next::new(State::Rebalancing, "Approved", "the first moves are about to start"),
            Intent::Run => self.run(inputs, jobs, own),
        };
        if let Some(own) = own.filter(|_| next.state != State::Ready && next.proposal.is_none()) {
            next.entries = figures::progress(&own.job, inputs.now);
        }
        let status = self.render(&next, inputs.now);
        self.update(status, next.entries, next.is_fulfilled)
    }

    fn keep(&self, state: State) -> Next {
        let condition = State::in_status(&self.resource.status).map(|(_, condition)| condition);
        let message = condition.and_then(Condition::message).unwrap_or_default();
        Next::new(state, condition.map_or("", Condition::reason), message)
    }

    /// Computes a proposal. Its message starts with `preface`.
    fn propose(&self, inputs: &Inputs<'_>, jobs: &Jobs, preface: &str) -> Next {
        let pending = |why: &dyn std::fmt::Display| {
            Next::new(State::PendingProposal, "Waiting", format!("{preface}waiting, because {why}"))
        };
        let (spec, observed) = match (&self.spec, &inputs.observed) {
            (Some(Err(errors)), _) => return Next::new(State::NotReady, INVALID, errors),
            (None, _) => return pending(&inputs.cluster.why_unavailable().unwrap_or_default()),
            (_, Err(why)) => return pending(why),
            (Some(Ok(spec)), Ok(observed)) => (spec, observed),
        };
        if let Some(broker) = observed.signals.silent.first() {
            return pending(&Wait::Silent(*broker));
        }
        let request = spec.request_for(observed.world);
        // Only generated rebalances leave resting partitions alone.
        let planned = match spec.is_generated {
            true => plan_after(observed.world, &request, jobs.rests(), inputs.now),
            false => plan(observed.world, &request),
        };
        let planned = planned.map_err(|error| (INVALID, format!("spec.{error}")));
        // The operator's own rebalances move what they can, and report the rest when they end.
        let checked =
            |planned| if spec.is_generated { Ok(planned) } else { check(planned, &request.mode, observed.world) };
        let planned = match planned.and_then(checked) {
            Ok(planned) => planned,
            Err((reason, message)) => return Next::new(State::NotReady, reason, message),
        };
        let mut message = format!("{preface}{}", figures::summary(&planned.report));
        if !planned.obstacles.is_empty() {
            message = format!("{message}; not included: {}", listed(&planned.obstacles));
        }
        if !is_auto_approved(self.resource) {
            message = format!("{message}; the annotation {ANNOTATION}=approve starts it");
        }
        let name = self.resource.name();
        let unique = fingerprint::of_text(&format!("{} {}", self.session(), inputs.now.0));
        let result = figures::optimization_result(name, &planned.report, &request, observed.world);
        let proposal = KafkaRebalanceStatus {
            session_id: Some(stamp(inputs.cluster) + &unique[8..]),
            optimization_result: result.as_object().cloned(),
            progress: Some(RebalanceProgress { rebalance_progress_config_map: Some(name.to_owned()) }),
            ..KafkaRebalanceStatus::default()
        };
        let entries = figures::proposal(&planned);
        Next { proposal: Some(proposal), entries, ..Next::new(State::ProposalReady, "", message) }
    }

    fn run(&self, inputs: &Inputs<'_>, jobs: &Jobs, own: Option<&Advance>) -> Next {
        let waiting =
            |reason: &str, why: &str| Next::new(State::Rebalancing, reason, format!("waiting, because {why}"));
        let suspension = inputs.cluster.why_unavailable().filter(|_| self.spec.is_none());
        if let Some(why) = suspension.as_ref().or(inputs.observed.as_ref().err()) {
            return waiting("ClusterUnavailable", why);
        }
        let Some(Advance { job, step, .. }) = own else {
            return match &jobs.running {
                Some(other) => waiting("Queued", &format!("KafkaRebalance {} is in progress", other.name)),
                None => waiting("Queued", "another rebalance is ending"),
            };
        };
        let done = format!("{} moves have copied {}", job.progress.finished_moves, Bytes(job.progress.finished_bytes));
        let failed = |why: String| {
            let remedy =
                format!("nothing is in flight, and the annotation {ANNOTATION}=refresh asks for a new proposal");
            Next::new(State::NotReady, FAILED, format!("{why}; {done}; {remedy}"))
        };
        let mut next = match &step.status {
            Status::Moving => Next::new(State::Rebalancing, "Moving", step.status.to_string()),
            Status::Waiting(wait) => waiting(&figures::wait_reason(wait), &wait.to_string()),
            Status::Stopping | Status::Stopped => waiting("Queued", "a more urgent rebalance goes first"),
            Status::Done if step.obstacles.is_empty() => Next::new(State::Ready, "", done),
            Status::Done => Next::new(State::Ready, "", format!("{done}; not done: {}", listed(&step.obstacles))),
            Status::OverBudget { .. } if self.has_reached_own_limit() => {
                Next::new(State::Ready, "", format!("{done}, which is the limit for one automatic rebalance"))
            }
            Status::OverBudget { .. } => {
                self.propose(inputs, jobs, &format!("{done}, and the rest exceeds what was approved: "))
            }
            Status::Blocked => failed(listed(&step.obstacles)),
            Status::GaveUp(_) => failed(step.status.to_string()),
            Status::Invalid(error) => failed(format!("spec.{error}")),
        };
        if let (State::Rebalancing, Ok(observed)) = (next.state, &inputs.observed) {
            next.warnings = job_warnings(job, step.foreign_moves, observed.world);
        }
        next
    }

    /// Returns whether the byte limit that has ended the job is that of a generated resource, and not an approval.
    fn has_reached_own_limit(&self) -> bool {
        let limit = self.spec().and_then(|spec| spec.request.bytes_max);
        limit.is_some_and(|limit| job::budget(self).is_none_or(|budget| limit <= budget))
    }

    fn render(&self, next: &Next, now: Timestamp) -> Value {
        let mut conditions = vec![condition(next.state, &next.reason, &next.message)];
        let invalid = match &self.reply {
            // The message names the old state. The next pass judges the annotation in the new one.
            Reply::Invalid(message) if State::of(self.resource) == Some(next.state) => Some(message.clone()),
            _ => None,
        };
        let warnings = invalid.map(|message| (Reason::InvalidAnnotation.name(), message)).into_iter();
        conditions.extend(
            warnings.chain(next.warnings.iter().cloned()).map(|(reason, message)| condition::warning(reason, &message)),
        );
        conditions.extend(condition::warnings(&self.warnings, &Subject::Rebalance));
        if matches!(next.state, State::PendingProposal | State::Rebalancing | State::NotReady) {
            conditions.push(condition::for_kstatus(next.state == State::NotReady, &next.reason, &next.message));
        }
        let mut status = condition::observed(self.resource, conditions, now);
        if !next.is_fulfilled {
            // A changed spec is still to be proposed.
            status.observed_generation = self.resource.status.observed_generation;
        }
        if let Some(proposal) = next.proposal.clone() {
            status = KafkaRebalanceStatus {
                conditions: status.conditions,
                observed_generation: status.observed_generation,
                ..proposal
            };
        }
        if !matches!(next.state, State::ProposalReady | State::Rebalancing) {
            status.session_id = None;
            status.optimization_result = status.optimization_result.filter(|_| next.state == State::Ready);
        }
        status.encode_over(self.resource.status.json())
    }

    fn update(&self, status: Value, mut entries: Entries, is_fulfilled: bool) -> Update {
        let planned = KafkaRebalanceStatus::decode(&status);
        let before = State::of(self.resource);
        let is_new_proposal = planned.session_id.is_some() && planned.session_id != self.resource.status.session_id;
        let change = State::in_status(&planned).filter(|(state, _)| before != Some(*state) || is_new_proposal);
        let event = change.map(|(state, condition)| Event {
            is_warning: state == State::NotReady,
            reason: state.name(),
            note: condition.message().unwrap_or(state.name()).to_owned(),
        });
        let stale = change.map_or(&[][..], |(state, _)| figures::on_entering(state, &mut entries));
        let has_config_map = planned.progress.is_some() && (!entries.is_empty() || !stale.is_empty());
        let annotation = self.resource.annotation(ANNOTATION).filter(|_| is_fulfilled && self.reply == Reply::Obeyed);
        Update {
            name: self.resource.name().to_owned(),
            config_map: has_config_map.then_some((entries, stale)),
            answered: annotation.map(|value| (ANNOTATION.to_owned(), value.to_owned())).into_iter().collect(),
            events: event.into_iter().collect(),
            status,
        }
    }
}

/// Returns the status of a KafkaRebalance that has no cluster label, or whose label names no Kafka resource. Returns
/// `None` if its status is to stay: a finished rebalance must not run again when its cluster is created anew.
pub fn unserved(resource: &KafkaRebalance, now: Timestamp) -> Option<Value> {
    let (reason, message) = match resource.label(names::CLUSTER) {
        None => (INVALID, format!("the label {} is missing; set it to the name of a Kafka resource", names::CLUSTER)),
        Some(cluster) => {
            let rule = format!("must name a Kafka resource in the namespace {}", resource.namespace());
            (NO_CLUSTER, format!("the label {} {rule} (got \"{cluster}\"); correct it", names::CLUSTER))
        }
    };
    let (intent, _) = decide_intent(resource);
    let next = match intent {
        Intent::Template => {
            return Some(status_of_template(resource)).filter(|status| status != resource.status.json());
        }
        Intent::Keep(State::Ready | State::Stopped | State::NotReady) => return None,
        Intent::Pause => Next::new(State::ReconciliationPaused, "", ""),
        _ => Next::new(State::NotReady, reason, message),
    };
    let rebalance = Rebalance { resource, intent, reply: Reply::None, spec: None, warnings: Vec::new() };
    Some(rebalance.render(&next, now)).filter(|status| status != resource.status.json())
}

/// Returns the first eight digits of the `sessionId` of every proposal for a cluster.
fn stamp(cluster: &Cluster) -> String {
    fingerprint::of_text(&format!("{} {}", cluster.name, cluster.owner.uid)).split_off(24)
}

/// Rejects a plan that would leave replicas on the brokers or volumes that a user wants to be empty.
fn check(planned: Plan, mode: &Mode, world: &World) -> Result<Plan, (&'static str, String)> {
    if let Mode::RemoveBrokers(brokers) = mode {
        let has_replicas = |id| world.partitions.iter().any(|partition| partition.replica(id).is_some());
        if let Some(id) = brokers.iter().find(|id| world.broker(**id).is_none() && !has_replicas(**id)) {
            return Err((INVALID, format!("spec.brokers: broker {id} does not exist; remove it from the list")));
        }
    }
    let lasting: Vec<Obstacle> = planned.obstacles.iter().filter(|one| !one.is_temporary()).cloned().collect();
    if matches!(mode, Mode::RemoveBrokers(_) | Mode::RemoveDisks(_)) && !lasting.is_empty() {
        let remedy = format!("nothing was moved; afterwards set the annotation {ANNOTATION}=refresh");
        return Err((IMPOSSIBLE, format!("{}; {remedy}", listed(&lasting))));
    }
    Ok(planned)
}

/// Returns the warnings about a running job. They have no counts, so that the status is not written at every step.
fn job_warnings(job: &Job, foreign_moves: usize, world: &World) -> Vec<(&'static str, String)> {
    let mut warnings = Vec::new();
    if 0 < foreign_moves {
        let message = "someone else is moving partitions; those moves are left alone and count against the \
                       concurrency limits, and the other partitions continue";
        warnings.push(("ForeignMoves", message.to_owned()));
    }
    if let Some(broker) = world.brokers.iter().filter(|broker| broker.is_fenced).map(|broker| broker.id).min() {
        let message = format!(
            "broker {broker} is down; moves to it are cancelled unless it returns soon, and the other moves continue \
             while their partitions have enough replicas in sync"
        );
        warnings.push(("BrokerDown", message));
    }
    if 0 < job.progress.failed_moves && !job.is_stopping {
        let message = "some moves were cancelled or rejected, and their partitions keep their old replicas; the \
                       events say why, and the other moves continue";
        warnings.push(("MovesFailed", message.to_owned()));
    }
    warnings
}

/// Returns the status of a template: no state, and an observed generation if the resource has a status.
fn status_of_template(resource: &KafkaRebalance) -> Value {
    if resource.status.is_null() {
        return Value::Null;
    }
    let observed_generation = Some(resource.metadata.generation.unwrap_or(0));
    KafkaRebalanceStatus { observed_generation, ..KafkaRebalanceStatus::default() }.encode()
}

fn condition(state: State, reason: &str, message: &str) -> Condition {
    let unless_empty = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    Condition { reason: unless_empty(reason), message: unless_empty(message), ..Condition::new(state.name(), "True") }
}

fn listed(obstacles: &[Obstacle]) -> String {
    let mut texts: Vec<String> = obstacles.iter().take(OBSTACLES_MAX).map(ToString::to_string).collect();
    if OBSTACLES_MAX < obstacles.len() {
        texts.push(format!("and {} more", obstacles.len() - OBSTACLES_MAX));
    }
    texts.join("; ")
}
