//! Scripts for a worker that owns the connector `a` and its only task.

use super::*;
use crate::assignment::Member;
use crate::configs::{Restart, delete_connector, write_connector, write_restart, write_target_state, write_tasks};
use crate::{Config, Replay};

/// Runs lines of the form `event => steps | states`, after both jobs have started.
fn check(script: &str) {
    let (mut configs, mut jobs) = (Configs::default(), Jobs::default());
    let both = [Job::connector("a"), Job::task("a", 0)];
    let job = |name: &str| both.iter().find(|job| job.to_string() == name).unwrap().clone();
    let start = ["connector => +a | Running", "tasks => +a-0 | Running Running"];
    for line in start.into_iter().chain(script.lines().map(str::trim)) {
        let (event, expected) = line.split_once(" => ").unwrap();
        let mut entries = Vec::new();
        match event.split(' ').collect::<Vec<_>>()[..] {
            ["connector"] => entries.push(write_connector("a", &Config::new())),
            ["tasks"] => entries = write_tasks("a", &[Config::new()]),
            ["delete"] => entries = delete_connector("a"),
            ["pause"] => entries.push(write_target_state("a", TargetState::Paused)),
            ["resume"] => entries.push(write_target_state("a", TargetState::Started)),
            ["stop"] => entries = [write_tasks("a", &[]), vec![write_target_state("a", TargetState::Stopped)]].concat(),
            ["request", what, which] => {
                let restart = Restart { include_tasks: what == "all", only_failed: which == "failed" };
                entries.push(write_restart("a", restart));
            }
            ["restart", name] => jobs.restart(job(name)),
            ["problem", name] => jobs.on_problem(&job(name), Some("why".to_owned())),
            ["healed", name] => jobs.on_problem(&job(name), None),
            ["ended", name] => jobs.on_ended(&job(name), None),
            ["failed", name] => jobs.on_ended(&job(name), Some("why".to_owned())),
            _ => panic!("unknown event {event}"),
        }
        entries.iter().for_each(|entry| configs.replay(configs.position, entry).unwrap());
        let assignment = Assignment::decide("w", configs.layout(), &[("w".to_owned(), Member::default())].into());
        let wanted = wanted(&configs, &assignment, "w");
        let steps = jobs.plan(&wanted, &configs).into_iter().map(|step| match step {
            Step::Start(job) => format!("+{job}"),
            Step::Stop(job) => format!("-{job}"),
        });
        let states = jobs.reports(&wanted).into_values().map(|(state, _)| format!("{state:?}"));
        assert_eq!(steps.chain(["|".to_owned()]).chain(states).collect::<Vec<_>>().join(" "), expected, "{line}");
    }
}

#[test]
fn a_job_is_paused_only_when_it_has_ended() {
    check(
        "pause => -a -a-0 | Running Running
         ended a => | Paused Running
         resume => +a | Running Restarting
         ended a-0 => +a-0 | Running Running",
    );
}

#[test]
fn new_settings_restart_only_their_job() {
    check(
        "connector => -a | Restarting Running
         ended a => +a | Running Running
         tasks => -a-0 | Running Restarting
         failed a-0 => +a-0 | Running Running
         delete => -a -a-0 |",
    );
}

#[test]
fn a_failed_job_stays_failed_until_something_asks_for_it() {
    check(
        "failed a-0 => | Running Failed
         request connector failed => | Running Failed
         request all failed => +a-0 | Running Running
         failed a-0 => | Running Failed
         restart a-0 => +a-0 | Running Running
         failed a-0 => | Running Failed
         tasks => +a-0 | Running Running
         failed a => | Failed Running
         pause => -a-0 | Failed Running
         stop => | Stopped",
    );
}

#[test]
fn a_job_with_a_problem_counts_as_failed_and_keeps_running() {
    check(
        "problem a-0 => | Running Failed
         healed a-0 => | Running Running
         problem a-0 => | Running Failed
         request all failed => -a-0 | Running Restarting",
    );
}

#[test]
fn a_restart_request_is_handled_once() {
    check(
        "request all any => -a -a-0 | Restarting Restarting
         ended a => +a | Running Restarting
         ended a-0 => +a-0 | Running Running
         request all failed => | Running Running
         failed a-0 => | Running Failed",
    );
}
