//! Carries out a request in small batches. The operator, the command line and the simulator all run this code.
//!
//! Each [`step`] looks at the moves in flight, plans again from the current facts, and picks the next batch. No plan
//! is stored, so nothing stale is ever executed. The shell observes, stores the [`Progress`], and applies.

mod outcome;
mod progress;

mod batch;
mod watch;

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, NodeId, Timestamp, TopicPartition};

pub use self::outcome::{Cancel, Cause, Event, Status, Step, Wait};
pub use self::progress::Progress;
use crate::planner::{Pause, plan_with, propose};
use crate::{Mode, Move, Obstacle, Plan, Request, RequestError, World};

/// The longest time between two plans while moves are in flight.
const REPLAN_MS: i64 = 30_000;
/// The number of failed moves after which a job leaves a partition alone.
const FAILURES_MAX: u32 = 3;
/// The most moves per partition, on average, after which a job starts no more optional ones. Without it, a load that
/// keeps shifting could keep a job changing leaders forever.
const MOVES_PER_PARTITION_MAX: usize = 5;
/// How far below its promised score a job that has used up its budget still counts as done, in hundredths.
const SCORE_SLACK: u32 = 200;

/// What the shell knows beyond the [`World`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Signals {
    /// Whether the job should stop. Keep it set until the status is final.
    pub stop: bool,
    /// Whether a rolling restart is in progress. No batch starts, and no move counts as stuck.
    pub is_rolling: bool,
    /// The unfenced brokers whose directories could not be read. No batch starts, because their sizes are unknown.
    pub silent: Vec<NodeId>,
}

/// Decides what a job does now. Call it every few seconds with fresh facts, until the status is final.
pub fn step(world: &World, request: &Request, signals: &Signals, progress: &Progress, now: Timestamp) -> Step {
    let invalid = request.validate(world).err().filter(|_| signals.silent.is_empty());
    let mut step = Step {
        progress: progress.clone(),
        status: Status::Moving,
        cancel: Vec::new(),
        start: Vec::new(),
        elect: Vec::new(),
        events: Vec::new(),
        obstacles: Vec::new(),
        foreign_moves: 0,
    };
    watch::watch(world, &request.limits, signals, now.0, &mut step);
    step.progress.trim_rests(now.0);
    let is_idle = step.progress.flights.is_empty();
    step.status = match (invalid, signals.silent.first()) {
        _ if signals.stop && is_idle => Status::Stopped,
        _ if signals.stop => Status::Stopping,
        (Some(error), _) if is_idle => Status::Invalid(error),
        (Some(_), _) => Status::Moving,
        _ if signals.is_rolling => Status::Waiting(Wait::Roll),
        (_, Some(id)) => Status::Waiting(Wait::Silent(*id)),
        _ if is_batch_due(&step.progress, now.0) => advance(world, request, now.0, &mut step),
        _ => Status::Moving,
    };
    let since_ms = step.progress.waiting_since_ms.take().unwrap_or(now.0);
    if let Status::Waiting(wait) = &step.status
        && step.progress.flights.is_empty()
    {
        step.progress.waiting_since_ms = Some(since_ms);
        if millis(request.limits.wait_max) <= now.0 - since_ms {
            step.status = Status::GaveUp(wait.clone());
        }
    }
    step
}

/// Plans a request as a job that follows `earlier` will: partitions that have just moved or failed to move stay.
///
/// # Errors
/// As for [`plan`](crate::plan).
pub fn plan_after(world: &World, request: &Request, earlier: &Progress, now: Timestamp) -> Result<Plan, RequestError> {
    let progress = earlier.next_job();
    let world = progress.restore_loads(world, now.0);
    propose(&world, request, pauses(&progress, now.0), &progress.fixed_leaders(now.0))
}

/// Returns whether to plan again: after a fifth of the last batch, or after some time. The world must show all moves
/// in flight, or the plan would count their load in the wrong place.
fn is_batch_due(progress: &Progress, now_ms: i64) -> bool {
    let is_visible = |flight: &progress::Flight| flight.unseen_ms.is_none() && flight.cancelled_ms.is_none();
    let has_room = progress.flights.len() * 5 <= progress.batch_size * 4;
    progress.flights.values().all(is_visible) && (has_room || REPLAN_MS <= (now_ms - progress.batch_ms).abs())
}

/// Plans, starts the next batch, and returns the status.
fn advance(world: &World, request: &Request, now_ms: i64, step: &mut Step) -> Status {
    let world: &World = &step.progress.restore_loads(world, now_ms);
    let progress = &mut step.progress;
    let (pauses, fixed_leaders) = (pauses(progress, now_ms), progress.fixed_leaders(now_ms));
    let (Plan { mut moves, mut obstacles, report }, _) = plan_with(world, request, None, &pauses, &fixed_leaders);
    obstacles.retain(|obstacle| match obstacle {
        Obstacle::Partition { partition, .. } => !progress.flights.contains_key(&partition.to_string()),
        _ => true,
    });
    step.obstacles = obstacles;
    if MOVES_PER_PARTITION_MAX * world.partitions.len() < progress.finished_moves + progress.failed_moves {
        moves.retain(|one| one.reason.is_required());
    }
    let promised = *progress.promised_score.get_or_insert((report.score_after * 100.0) as u32);
    let has_kept_promise = 0 < progress.batches && promised <= (report.score_before * 100.0) as u32 + SCORE_SLACK;
    let is_optional = !moves.iter().any(|one| one.reason.is_required());
    let budget = request.bytes_max.map_or(u64::MAX, |max| max.saturating_sub(progress.spent_bytes()));
    (progress.pending_moves, progress.pending_bytes) = (moves.len(), moves.iter().map(Move::total_bytes).sum());

    let wait = batch::start(world, request, moves, budget, now_ms, step);
    let progress = &mut step.progress;
    (progress.batch_ms, progress.batch_size) = (now_ms, progress.flights.len());
    if !progress.flights.is_empty() {
        return Status::Moving;
    }
    if let Some(wait) = wait {
        return Status::Waiting(wait);
    }
    if 0 < progress.pending_moves && !(is_optional && has_kept_promise) {
        return Status::OverBudget { bytes: progress.pending_bytes };
    }
    (progress.pending_moves, progress.pending_bytes) = (0, 0);
    conclude(&request.mode, &step.obstacles)
}

/// Returns the partitions that may not move now.
fn pauses(progress: &Progress, now_ms: i64) -> BTreeMap<TopicPartition, Pause> {
    let pause = |rest: &progress::Rest| match rest {
        _ if FAILURES_MAX <= rest.failures => Some(Pause::Failing),
        _ if now_ms < rest.retry_ms => Some(Pause::All),
        _ => (now_ms < rest.until_ms).then_some(Pause::Optional),
    };
    let named = |(name, rest): (&String, _)| TopicPartition::from_folder(name).zip(pause(rest));
    progress.rests.iter().filter_map(named).collect()
}

/// Returns the status of a job that has nothing in flight and nothing to start.
fn conclude(mode: &Mode, obstacles: &[Obstacle]) -> Status {
    // A general rebalance does what it can, and only reports the racks and directories that it cannot repair.
    let is_essential = |obstacle: &&Obstacle| match obstacle {
        Obstacle::Partition { reason, .. } => reason.is_required() || *mode == Mode::Racks,
        Obstacle::StillFull(_) => *mode == Mode::FullDirectories,
        Obstacle::BrokerDown(_) | Obstacle::OverBudget { .. } => true,
    };
    let mut essential = obstacles.iter().filter(is_essential);
    match essential.clone().find(|obstacle| obstacle.is_temporary()) {
        Some(Obstacle::BrokerDown(id)) => Status::Waiting(Wait::BrokerDown(*id)),
        Some(obstacle) => Status::Waiting(Wait::Obstacle(obstacle.clone())),
        None if essential.next().is_some() => Status::Blocked,
        None => Status::Done,
    }
}

fn millis(duration: Duration) -> i64 {
    // Half the range, so that adding a timestamp cannot overflow.
    duration.as_millis().min(i64::MAX as u128 / 2) as i64
}
