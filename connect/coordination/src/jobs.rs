//! Decides which connectors and tasks one worker starts and stops, and which states it reports for them.
//!
//! A job is started again only after it has ended, and a failed job only on request or with new settings. Pausing a job
//! stops it, so PAUSED is reported once its offsets are stored.

use std::collections::{BTreeMap, BTreeSet};

use crate::Job;
use crate::assignment::{Assignment, Claims};
use crate::configs::{Configs, TargetState};
use crate::statuses::{Reports, State};

/// The version and target state of each job that belongs to a worker.
pub type Wanted = BTreeMap<Job, (i64, TargetState)>;

/// An action for the shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Start the job with its current settings.
    Start(Job),
    /// Ask the job to stop, and call [`Jobs::on_ended`] when it has.
    Stop(Job),
}

/// The jobs of one worker that run, are stopping or have failed.
#[derive(Clone, Debug, Default)]
pub struct Jobs {
    slots: BTreeMap<Job, (i64, Phase)>,
    /// Jobs to restart at the next plan.
    restarts: BTreeSet<Job>,
    /// The position in the config topic at the last plan. Earlier restart requests have been handled.
    position: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Phase {
    /// Holds the problem that keeps the job from doing all of its work, if there is one.
    Running(Option<String>),
    Stopping,
    Failed(String),
}

/// Returns the jobs of a member: its granted tasks that are still current, and all connectors if it leads.
pub fn wanted(configs: &Configs, assignment: &Assignment, member_id: &str) -> Wanted {
    let granted = assignment.shares.get(member_id).into_iter().flat_map(|share| &share.granted);
    let tasks = granted.filter(|(job, version)| configs.job(job).is_some_and(|(current, _)| current == *version));
    let connectors = configs.connectors.iter().filter(|_| assignment.leader == member_id);
    let jobs = connectors.map(|(name, connector)| (Job::connector(name), connector.version)).chain(tasks.cloned());
    jobs.map(|(job, version)| (job.clone(), (version, configs.target_state(&job.connector)))).collect()
}

impl Jobs {
    /// Returns the steps towards the wanted jobs, and assumes that they are taken.
    pub fn plan(&mut self, wanted: &Wanted, configs: &Configs) -> Vec<Step> {
        let mut steps = Vec::new();
        self.slots.retain(|job, (version, phase)| {
            let has_failed = matches!(phase, Phase::Failed(_) | Phase::Running(Some(_)));
            let restarts = self.restarts.contains(job) || configs.must_restart(job, has_failed, self.position);
            let target =
                wanted.get(job).filter(|(wanted, _)| wanted == version && !restarts).map(|(_, target)| *target);
            if matches!(phase, Phase::Running(_)) && target != Some(TargetState::Started) {
                *phase = Phase::Stopping;
                steps.push(Step::Stop(job.clone()));
            }
            // As in Apache's worker, stopping a connector clears its failure, and pausing it does not.
            !matches!(phase, Phase::Failed(_)) || target.is_some_and(|target| target != TargetState::Stopped)
        });
        for (job, (version, target)) in wanted {
            if *target == TargetState::Started && !self.slots.contains_key(job) {
                self.slots.insert(job.clone(), (*version, Phase::Running(None)));
                steps.push(Step::Start(job.clone()));
            }
        }
        self.restarts.clear();
        self.position = configs.position;
        steps
    }

    /// Makes the next plan restart a job.
    pub fn restart(&mut self, job: Job) {
        self.restarts.insert(job);
    }

    /// Records that a running job has a problem, or no longer has one. Meanwhile it counts as failed, but keeps running.
    pub fn on_problem(&mut self, job: &Job, problem: Option<String>) {
        if let Some((_, Phase::Running(current))) = self.slots.get_mut(job) {
            *current = problem;
        }
    }

    /// Records that a job has ended. Its failure is kept unless the job had been asked to stop.
    pub fn on_ended(&mut self, job: &Job, failure: Option<String>) {
        if let (Some((version, Phase::Running(_))), Some(trace)) = (self.slots.remove(job), failure) {
            self.slots.insert(job.clone(), (version, Phase::Failed(trace)));
        }
    }

    /// Returns the tasks that have been started and have not ended.
    pub fn running(&self) -> Claims {
        let running =
            self.slots.iter().filter(|(job, (_, phase))| job.task.is_some() && !matches!(phase, Phase::Failed(_)));
        running.map(|(job, (version, _))| (job.clone(), *version)).collect()
    }

    /// Returns the state of each wanted job after a plan.
    pub fn reports(&self, wanted: &Wanted) -> Reports {
        let report = |job: &Job, target: TargetState| match (self.slots.get(job).map(|(_, phase)| phase), target) {
            (Some(Phase::Failed(trace) | Phase::Running(Some(trace))), _) => (State::Failed, Some(trace.clone())),
            (Some(Phase::Stopping) | None, TargetState::Started) => (State::Restarting, None),
            (Some(_), _) => (State::Running, None),
            (None, TargetState::Stopped) if job.task.is_none() => (State::Stopped, None),
            (None, _) => (State::Paused, None),
        };
        wanted.iter().map(|(job, (_, target))| (job.clone(), report(job, *target))).collect()
    }
}

#[cfg(test)]
mod tests;
