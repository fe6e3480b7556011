//! Runs one approved rebalance at a time: chooses it, stops the one that is no longer wanted, and advances it with the
//! planner's executor.

use ottla_balance::{Mode, Progress, ReplicaState, Request, Signals, Step, World, step};
use ottla_plan::upkeep::Upkeep;
use ottla_vocabulary::{Duration, TopicPartition};
use serde::{Deserialize, Serialize};

use crate::memory::Jobs;
use crate::pass::{Inputs, Observed};
use crate::rebalance::Rebalance;
use crate::{automatic, figures, is_auto_approved};

/// A rebalance whose moves may be in flight. It holds all that is needed to end them without its resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Job {
    /// The name of its KafkaRebalance.
    pub(crate) name: String,
    /// Identifies the resource and its approved proposal.
    pub(crate) session: String,
    /// Whether it is ending its moves. A stop cannot be taken back, but another job can follow it.
    pub(crate) is_stopping: bool,
    pub(crate) throttle: Option<u64>,
    pub(crate) finish_percent: u32,
    pub(crate) moves_per_broker: usize,
    pub(crate) started_ms: i64,
    /// When a roll or a suspension of the cluster last held it up.
    held_ms: Option<i64>,
    /// Whether the cluster has been suspended and unreachable since the last step, as it is during hibernation.
    has_slept: bool,
    /// The bytes that earlier jobs of the same session had copied.
    pub(crate) inherited_bytes: u64,
    /// The bytes that they had spent, if the job counts against the daily allowance of automatic rebalances.
    charged_from: Option<u64>,
    pub(crate) progress: Progress,
}

impl Job {
    /// Returns when the job began, and the bytes that it has taken from the daily allowance, if any.
    pub(crate) fn charge(&self) -> Option<(i64, u64)> {
        let bytes = self.progress.spent_bytes().saturating_sub(self.charged_from?);
        (0 < bytes).then_some((self.started_ms, bytes))
    }
}

/// What a job has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Totals {
    moves: usize,
    bytes: u64,
    wasted_bytes: u64,
}

/// The result of advancing a job.
pub(crate) struct Advance {
    /// The job after this step.
    pub(crate) job: Job,
    pub(crate) step: Step,
    /// Whether the job has begun, woken or ended, or has begun to stop.
    pub(crate) is_turning_point: bool,
}

/// Advances the running job, or begins the next one. Returns `None` if there is neither.
pub(crate) fn advance(
    inputs: &Inputs<'_>,
    observed: &Observed<'_>,
    rebalances: &[Rebalance<'_>],
    jobs: &mut Jobs,
) -> Option<Advance> {
    let chosen = choose(rebalances, jobs.running.as_ref());
    jobs.yielded.retain(|session, _| rebalances.iter().any(|one| one.wants_to_run() && one.session() == *session));
    let before = jobs.running.as_ref().filter(|job| !job.has_slept).map(|job| job.is_stopping);
    let mut job = match jobs.running.take() {
        Some(job) => job,
        None => begin(chosen.filter(|one| one.spec().is_some())?, jobs, inputs),
    };
    let own = chosen.filter(|chosen| chosen.session() == job.session);
    job.is_stopping |= own.is_none();
    let upkeep = inputs.cluster.upkeep.as_ref();
    let is_rolling = std::mem::take(&mut job.has_slept)
        || upkeep.is_none_or(|upkeep| upkeep.is_rolling || delays_restart(&job, upkeep, observed.world));
    job.held_ms = if is_rolling { Some(inputs.now.0) } else { job.held_ms };
    let signals = Signals { stop: job.is_stopping, is_rolling, ..observed.signals.clone() };
    let request = match own.and_then(|own| Some((own, own.spec()?))) {
        Some((own, spec)) => {
            let mut request = spec.request_for(observed.world);
            request.bytes_max = request.bytes_max.into_iter().chain(budget(own)).min();
            (job.throttle, job.finish_percent) = (spec.throttle, request.limits.finish_percent);
            job.moves_per_broker = request.limits.moves_per_broker;
            // A roll or a pause may take any time, so the limit for waiting counts from its end.
            let since_held = job.held_ms.map(|held_ms| Duration::from_millis(inputs.now.0.abs_diff(held_ms)));
            if since_held.is_some_and(|time| time < request.limits.wait_max) {
                request.limits.wait_max = Duration::MAX;
            }
            request
        }
        // The job is stopping, or its cluster is suspended. Either way it only watches its moves.
        None => {
            let mut request = Request::new(Mode::Full);
            (request.limits.finish_percent, request.limits.wait_max) = (job.finish_percent, Duration::MAX);
            request
        }
    };
    let step = step(observed.world, &request, &signals, &job.progress, inputs.now);
    job.progress = step.progress.clone();
    if step.status.is_final() {
        jobs.rests = job.progress.next_job();
        jobs.charges = jobs.recent_charges(inputs.now).chain(job.charge()).collect();
        // The same approval runs again if the job has yielded, or if its final status is never written.
        let Progress { finished_moves: moves, finished_bytes: bytes, wasted_bytes, .. } = job.progress;
        jobs.yielded.insert(job.session.clone(), Totals { moves, bytes, wasted_bytes });
    } else {
        jobs.running = Some(job.clone());
    }
    let is_turning_point = before != Some(job.is_stopping) || step.status.is_final();
    Some(Advance { job, step, is_turning_point })
}

/// Notes that the running job cannot be watched while its cluster is suspended. Its next step counts as the end of a roll, so
/// that this time makes no move look stuck. Returns whether the job has changed.
pub(crate) fn note_sleep(inputs: &Inputs<'_>, jobs: &mut Jobs) -> bool {
    let is_asleep = inputs.cluster.upkeep.is_none() && inputs.observed.is_err();
    is_asleep && jobs.running.as_mut().is_some_and(|job| !std::mem::replace(&mut job.has_slept, true))
}

/// Returns whether a restart waits only for one of the job's moves, or has not yet seen its end. Each new batch would delay
/// the restart again. A restart that waits for anything else holds no job, because it may need that job's repair.
fn delays_restart(job: &Job, upkeep: &Upkeep, world: &World) -> bool {
    let Some(name) = upkeep.awaited_partition.as_deref().and_then(TopicPartition::from_folder) else { return false };
    world.partitions.iter().find(|partition| partition.name == name).is_some_and(|partition| {
        partition.replicas.iter().all(|replica| replica.is_in_sync || replica.state == ReplicaState::Adding)
            && (!partition.is_reassigning() || job.progress.moving().any(|ours| ours == name))
    })
}

/// Returns the rebalance that should run: the most urgent one. Among equals, the running one stays, and then the
/// oldest comes first.
fn choose<'a>(rebalances: &'a [Rebalance<'a>], running: Option<&Job>) -> Option<&'a Rebalance<'a>> {
    rebalances.iter().filter(|one| one.wants_to_run()).min_by_key(|one| {
        let is_running = running.is_some_and(|job| job.session == one.session());
        let resource = one.resource;
        (automatic::priority(resource), !is_running, resource.metadata.creation_timestamp.clone(), resource.name())
    })
}

fn begin(rebalance: &Rebalance<'_>, jobs: &mut Jobs, inputs: &Inputs<'_>) -> Job {
    let rests = std::mem::take(&mut jobs.rests);
    // A user has seen a proposal that ignores rests, and expects all of it.
    let is_generated = rebalance.spec().is_some_and(|spec| spec.is_generated);
    let mut progress = if is_generated { rests } else { Progress::default() };
    let session = rebalance.session();
    let earlier = jobs.yielded.remove(&session).unwrap_or_default();
    (progress.finished_moves, progress.finished_bytes) = (earlier.moves, earlier.bytes);
    progress.wasted_bytes = earlier.wasted_bytes;
    let name = rebalance.resource.name().to_owned();
    let charged_from = rebalance.spec().and_then(|spec| spec.request.bytes_max).map(|_| progress.spent_bytes());
    Job {
        name,
        session,
        started_ms: inputs.now.0,
        inherited_bytes: earlier.bytes,
        charged_from,
        progress,
        ..Job::default()
    }
}

/// Returns how many bytes the approval of a rebalance covers. An automatic approval covers every later proposal too.
pub(crate) fn budget(rebalance: &Rebalance<'_>) -> Option<u64> {
    let resource = rebalance.resource;
    (!is_auto_approved(resource)).then(|| figures::budget(resource.status.optimization_result.as_ref()))
}
