//! Carries out an approved request: observes, lets the planner's executor decide, applies, and shows the progress, until the
//! job ends. A signal stops it cleanly, and a second signal ends the program at once.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use indicatif::ProgressBar;
use ottla_administration::balancing;
use ottla_administration::balancing::throttle::{self, Owner};
use ottla_balance::{Bytes, Progress, Request, Signals, Status, Step, step};
use ottla_client::{Admin, ClientError};
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};

use super::Options;
use crate::output::{Unit, count, progress};
use crate::print::print_error;
use crate::values;

/// The pause after a step that did something, and the longest pause. It doubles while nothing happens.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));
/// How long requests may keep failing. A new controller is elected much sooner.
const OUTAGE_MAX: Duration = Duration::from_secs(120);
/// Signals within this time of the first count as one. `timeout` and a closing terminal send theirs twice.
const ECHO_MAX: Duration = Duration::from_secs(1);
/// The most messages that are remembered so as not to repeat them.
const SAID_MAX: usize = 1000;
/// What a person must know if the program ends before the job does.
const UNFINISHED: &str = "moves that have started finish by themselves; run the command again to continue, which also \
                          removes any throttle that is left";

/// The last step of a job.
pub(super) struct Outcome(Step);

struct Job<'o> {
    request: Request,
    options: &'o Options,
    progress: Progress,
    stopped_at: Arc<OnceLock<Instant>>,
    bar: ProgressBar,
    said: BTreeSet<String>,
}

/// Runs a job until its status is final.
pub(super) async fn run(admin: &mut Admin, request: Request, options: &Options) -> Result<Outcome> {
    let (bar, stopped_at) = (progress(Some(0), Unit::Bytes), watch_signals()?);
    let mut job = Job { request, options, progress: Progress::default(), stopped_at, bar, said: BTreeSet::new() };
    let (mut pause, mut failing_since) = (PAUSES.0, None);
    loop {
        let began = Instant::now();
        match job.advance(admin).await {
            Ok(step) if step.status.is_final() => return Ok(Outcome(step)),
            Ok(step) => {
                let is_quiet = step.start.is_empty() && step.cancel.is_empty() && step.events.is_empty();
                (pause, failing_since) = (if is_quiet { (pause * 2).min(PAUSES.1) } else { PAUSES.0 }, None);
            }
            Err(error) if error.is_retriable() && failing_since.get_or_insert(began).elapsed() < OUTAGE_MAX => {
                job.say(format!("warning: {error}; trying again"));
                pause = (pause * 2).min(PAUSES.1);
            }
            Err(error) => {
                // The throttle is set before the moves start, which the brokers may have just refused.
                if !error.is_retriable() && balancing::observe(admin).await.is_ok_and(|now| now.has_leftover_throttle())
                {
                    let _ = throttle::clear(admin, Owner::Balancer).await;
                }
                return Err(error).context(format!("cannot continue ({UNFINISHED})"));
            }
        }
        // In a large cluster, observing takes long enough to be a load of its own.
        tokio::time::sleep(pause.max(began.elapsed().min(PAUSES.1))).await;
    }
}

/// Returns the time of the first Ctrl-C, SIGTERM or hangup, once there is one. A request is never interrupted, so the
/// job always knows which moves it has started.
fn watch_signals() -> Result<Arc<OnceLock<Instant>>> {
    let stopped_at = Arc::new(OnceLock::new());
    for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()] {
        let (mut signals, stopped_at) = (signal(kind).context("cannot handle signals")?, Arc::clone(&stopped_at));
        tokio::spawn(async move {
            while signals.recv().await.is_some() {
                if stopped_at.set(Instant::now()).is_ok() {
                    print_error("\nstopping: nearly complete moves finish, others are cancelled; Ctrl-C again exits");
                } else if stopped_at.get().is_some_and(|first| ECHO_MAX < first.elapsed()) {
                    print_error(&format!("\nottla: interrupted; {UNFINISHED}"));
                    std::process::exit(130);
                }
            }
        });
    }
    Ok(stopped_at)
}

impl Job<'_> {
    async fn advance(&mut self, admin: &mut Admin) -> Result<Step, ClientError> {
        let observation = balancing::observe(admin).await?;
        // Topics may have been created since the proposal.
        self.request.excluded_topics = self.options.excluded(&observation.world);
        let signals = Signals { stop: self.stopped_at.get().is_some(), ..observation.signals() };
        let step = step(&observation.world, &self.request, &signals, &self.progress, values::ago(Duration::ZERO));
        self.progress = step.progress.clone();
        for event in step.events.iter().filter(|event| event.is_warning()) {
            self.say(format!("warning: {event}"));
        }
        for warning in balancing::apply(admin, &observation, &step, self.options.throttle).await? {
            self.say(format!("warning: {warning}"));
        }
        self.show(&step);
        Ok(step)
    }

    fn show(&mut self, Step { status, start, progress, .. }: &Step) {
        let (copied, total) = (progress.copied_bytes(), progress.total_bytes());
        let (finished, moving, pending) = (progress.finished_moves, progress.moving_count(), progress.pending_moves);
        let moves = format!("{finished} finished, {moving} moving, {pending} to start");
        self.bar.set_length(total);
        self.bar.set_position(copied);
        if matches!(status, Status::Waiting(_)) {
            self.say(status.to_string());
        }
        if self.bar.is_hidden() && !start.is_empty() {
            print_error(&format!("batch {}: {moves}; copied {} of {}", progress.batches, Bytes(copied), Bytes(total)));
        }
        self.bar.set_message(if *status == Status::Moving { moves } else { status.to_string() });
    }

    /// Prints a message above the progress bar, unless it was printed before.
    fn say(&mut self, message: String) {
        if !self.said.contains(&message) {
            self.bar.suspend(|| print_error(&message));
            if SAID_MAX <= self.said.len() {
                self.said.clear();
            }
            self.said.insert(message);
        }
    }
}

impl Outcome {
    /// Returns a sentence about what was moved.
    pub(super) fn text(&self) -> String {
        let Progress { finished_moves, finished_bytes, failed_moves, .. } = self.0.progress;
        let failed = if failed_moves == 0 { String::new() } else { format!("; {failed_moves} did not finish") };
        format!("finished {} and copied {}{failed}", count(finished_moves, "move"), Bytes(finished_bytes))
    }

    /// Returns the same as JSON, with the final status.
    pub(super) fn json(&self) -> Value {
        let Step { status, progress, obstacles, .. } = &self.0;
        json!({
            "isDone": *status == Status::Done,
            "status": status.to_string(),
            "finishedMoves": progress.finished_moves,
            "finishedBytes": progress.finished_bytes,
            "failedMoves": progress.failed_moves,
            "obstacles": obstacles.iter().map(ToString::to_string).collect::<Value>(),
        })
    }

    /// Fails unless the job has done all of its work.
    pub(super) fn check(&self) -> Result<()> {
        match (&self.0.status, self.0.obstacles.as_slice()) {
            (Status::Done, _) => Ok(()),
            (status @ Status::Blocked, [first, ..]) => bail!("{status}: {first}"),
            (status @ (Status::Blocked | Status::Invalid(_)), _) => bail!("{status}"),
            (status, _) => bail!("{status}; run the command again to continue"),
        }
    }
}
