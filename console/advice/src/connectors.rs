//! Sentences about the connectors of Kafka Connect.

use ottla_vocabulary::Timestamp;
use serde::Serialize;

use crate::{Fact, Finding, Kind, Severity, words};

/// A group of workers, with its connectors or the reason why they are not known.
pub type Workers = (String, Result<Vec<ConnectorFacts>, Outage>);

/// A failed call to Connect or to the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The error.
    pub error: String,
    /// True if there was no answer.
    pub is_silent: bool,
}

/// A connector as its workers report it. States have Connect's names, such as `RUNNING`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectorFacts {
    /// Its name.
    pub name: String,
    /// The state of the connector itself; empty if the workers have none.
    pub state: String,
    /// The state of each task.
    pub tasks: Vec<String>,
}

/// The state of a connector together with its tasks, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Health {
    /// The connector or a task has failed.
    Failed,
    /// No worker runs the connector or a task.
    Unassigned,
    /// The workers report no state.
    Unknown,
    /// The connector or a task restarts, or resumes.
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
            _ if any(&["UNASSIGNED"]) => Health::Unassigned,
            "RUNNING" if self.tasks.iter().all(|state| state == "RUNNING") => Health::Running,
            "RUNNING" | "RESTARTING" => Health::Starting,
            _ => Health::Unknown,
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
            (Health::Unassigned, _) => format!("{name} waits for a worker."),
            (Health::Unknown, _) => format!("The workers report no state for {inner}."),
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

/// Returns the findings about all groups of workers. They quote no trace, because reading one takes a further right.
pub fn inspect(groups: &[Workers], as_of: Timestamp) -> Vec<Finding> {
    let all = Vec::from_iter(groups.iter().flat_map(|(_, read)| read.iter().flatten()));
    let troubles = [
        (Health::Failed, Severity::ActNow, "have failed", "A failed task leaves messages uncopied."),
        (Health::Unassigned, Severity::Look, "wait for a worker", "Unless they were just created, a worker is away."),
        (Health::Unknown, Severity::Unknown, "have no known state", "A connector has none until a worker starts it."),
    ];
    let of_connectors = troubles.into_iter().filter_map(|(health, severity, verb, why)| {
        let found = Vec::from_iter(all.iter().filter(|one| one.health() == health));
        let remedy =
            format!("Look at Connectors, or run `ottla connectors describe {}`.", words::quoted(&found.first()?.name));
        let (what, listed) = match found[..] {
            [one] => (one.summary(), &[][..]),
            _ => (format!("{} of {} connectors {verb}.", found.len(), all.len()), &found[..]),
        };
        let facts = listed.iter().map(|one| Fact { text: one.summary(), as_of });
        Some(Finding::new(Kind::ConnectorDown, severity, [what, why.to_owned(), remedy]).with(facts))
    });
    let of_workers = groups.iter().filter_map(|(name, read)| {
        let outage = read.as_ref().err()?;
        let what = if outage.is_silent { "do not answer" } else { "answer with an error" };
        Some(outage.finding(format!("The workers of {name} {what}."), "Their connectors may copy nothing.", as_of))
    });
    let mut findings = Vec::from_iter(of_connectors.chain(of_workers));
    findings.sort_by_key(|finding| finding.severity);
    findings
}

impl Outage {
    pub(crate) fn finding(&self, what: String, why: &str, as_of: Timestamp) -> Finding {
        let remedy = "Check that the service runs, and that its address and credentials work from here.";
        let finding = Finding::new(Kind::ServiceAway, Severity::Look, [what, why.to_owned(), remedy.to_owned()]);
        finding.with([Fact { text: self.error.clone(), as_of }])
    }
}

/// Returns the opening sentence of the list. It is good only if there is no finding.
pub fn summary(groups: &[Workers]) -> String {
    let troubles = Vec::from_iter(inspect(groups, Timestamp(0)).into_iter().map(|finding| finding.what));
    let all = Vec::from_iter(groups.iter().flat_map(|(_, read)| read.iter().flatten()));
    let count = |health| all.iter().filter(|one| one.health() == health).count();
    let idle = all.iter().filter(|one| one.health() == Health::Running && one.tasks.is_empty()).count();
    let (starting, paused, stopped) = (count(Health::Starting), count(Health::Paused), count(Health::Stopped));
    let others = [(idle, "without tasks"), (starting, "starting"), (paused, "paused"), (stopped, "stopped")];
    let others = others.into_iter().filter(|(count, _)| 0 < *count);
    let others = others.map(|(count, word)| format!("{count} {} {word}", words::agreeing(count, ["is", "are"])));
    let running = count(Health::Running) - idle;
    match all.len() {
        _ if !troubles.is_empty() => troubles.join(" "),
        _ if groups.is_empty() => "This cluster has no Kafka Connect.".to_owned(),
        0 => "There are no connectors yet.".to_owned(),
        1 => all[0].summary(),
        all if running == all => format!("All {all} connectors run."),
        all => format!(
            "{running} of {all} connectors {}; {}.",
            words::agreeing(running, ["runs", "run"]),
            words::list(others)
        ),
    }
}
