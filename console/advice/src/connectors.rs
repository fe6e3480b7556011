//! Sentences about the connectors of Kafka Connect.

use crate::words;

/// A connector as its workers report it. States have Connect's names, such as `RUNNING`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectorFacts {
    /// Its name.
    pub name: String,
    /// The state of the connector itself.
    pub state: String,
    /// The state of each task.
    pub tasks: Vec<String>,
}

/// The state of a connector together with its tasks, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// The connector or a task has failed.
    Failed,
    /// The connector or a task waits for a worker, or restarts.
    Starting,
    /// It is paused.
    Paused,
    /// It is stopped, and has no tasks.
    Stopped,
    /// Everything runs.
    Running,
}

impl ConnectorFacts {
    /// Returns the state of the whole. Connect reports a connector as running even if all its tasks have failed.
    pub fn health(&self) -> Health {
        let any = |states: &[&str]| self.tasks.iter().chain([&self.state]).any(|one| states.contains(&one.as_str()));
        match self.state.as_str() {
            _ if any(&["FAILED"]) => Health::Failed,
            "PAUSED" => Health::Paused,
            "STOPPED" => Health::Stopped,
            "RUNNING" if !any(&["UNASSIGNED", "RESTARTING", "PAUSED"]) => Health::Running,
            _ => Health::Starting,
        }
    }

    /// Returns the opening sentence of its page.
    pub fn summary(&self) -> String {
        let (inner, failed) = (phrase(&self.name), self.tasks.iter().filter(|state| *state == "FAILED").count());
        let name = if inner == self.name { inner.clone() } else { inner.replacen("the", "The", 1) };
        match (self.health(), self.tasks.len()) {
            (Health::Failed, all) if self.state == "FAILED" || failed == all => format!("{name} has failed."),
            (Health::Failed, all) => {
                format!("{failed} of the {all} tasks of {inner} {} failed.", words::agreeing(failed, ["has", "have"]))
            }
            (Health::Starting, _) => format!("{name} is starting."),
            (Health::Paused, _) => format!("{name} is paused."),
            (Health::Stopped, _) => format!("{name} is stopped."),
            (Health::Running, 0) => format!("{name} runs, but has no tasks."),
            (Health::Running, all) => format!("{name} runs with {}.", words::count(all, "task")),
        }
    }
}

/// Returns a connector's name for a sentence. That of a mirror, `east->west.MirrorSourceConnector`, is put in words.
pub fn phrase(name: &str) -> String {
    let parts = name.split_once("->").and_then(|(source, rest)| Some((source, rest.rsplit_once(".Mirror")?)));
    match parts {
        Some((source, (target, "SourceConnector"))) => format!("the mirror from {source} to {target}"),
        Some((source, (target, "CheckpointConnector"))) => {
            format!("the checkpoint connector from {source} to {target}")
        }
        Some((source, (target, "HeartbeatConnector"))) => format!("the heartbeat connector from {source} to {target}"),
        _ => name.to_owned(),
    }
}

/// Returns the opening sentence of the list. `groups` is the number of Connect clusters, and `silent` names those that
/// did not answer.
pub fn summary(groups: usize, silent: &[&str], connectors: &[ConnectorFacts]) -> String {
    let with = |health| -> Vec<&ConnectorFacts> { connectors.iter().filter(|one| one.health() == health).collect() };
    let (failed, running) = (with(Health::Failed), with(Health::Running).len());
    match (&failed[..], connectors.len()) {
        ([one], _) => one.summary(),
        ([_, ..], all) => format!("{} of {all} connectors have failed.", failed.len()),
        _ if !silent.is_empty() => {
            format!("The workers of {} do not answer.", words::list(silent))
        }
        _ if groups == 0 => "This cluster has no Kafka Connect.".to_owned(),
        (_, 0) => "There are no connectors yet.".to_owned(),
        (_, 1) => connectors[0].summary(),
        (_, all) if running == all => format!("All {all} connectors run."),
        (_, all) => {
            let others = [(Health::Starting, "starting"), (Health::Paused, "paused"), (Health::Stopped, "stopped")];
            let others = others.map(|(health, word)| (with(health).len(), word));
            let others = others.iter().filter(|(count, _)| 0 < *count);
            let others =
                others.map(|(count, word)| format!("{count} {} {word}", words::agreeing(*count, ["is", "are"])));
            format!(
                "{running} of {all} connectors {}; {}.",
                words::agreeing(running, ["runs", "run"]),
                words::list(others)
            )
        }
    }
}
