//! The config topic: connectors, their tasks and target states, restart requests and log levels.
//!
//! The offset of a record serves as the version of what it sets. All workers agree on it, even after compaction. Session
//! keys and task counts for fencing are left in the topic unread, for the next time that Apache's worker runs.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{Config, Entry, Job, Malformed, Replay};

/// The replayed config topic.
#[derive(Clone, Debug, Default)]
pub struct Configs {
    /// The connectors by name.
    pub connectors: BTreeMap<String, Connector>,
    /// The offset and level of the last request for each logger.
    pub loggers: BTreeMap<String, (i64, String)>,
    /// The offset after the last record.
    pub position: i64,
    /// Separate from the connectors, because an initial state is written before its connector.
    target_states: BTreeMap<String, TargetState>,
    /// Task settings that wait for their commit record.
    uncommitted: BTreeMap<String, BTreeMap<u32, Config>>,
}

/// A connector in the config topic.
#[derive(Clone, Debug, Default)]
pub struct Connector {
    /// Its settings, with placeholders unresolved.
    pub config: Config,
    /// The offset of its settings.
    pub version: i64,
    /// The settings of its tasks.
    pub tasks: Vec<Config>,
    /// The offset of the tasks' commit record; `None` if there is none, or compaction has removed some of its tasks.
    pub tasks_version: Option<i64>,
    /// The offset of the last restart request of each kind.
    restarts: BTreeMap<Restart, i64>,
}

/// The state that a user asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetState {
    /// The connector and its tasks run.
    Started,
    /// The tasks stay assigned, but do not run.
    Paused,
    /// The connector has no tasks, and its offsets may be changed.
    Stopped,
}

/// A request to restart a connector (KIP-745).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Restart {
    /// Whether it also applies to the tasks.
    pub include_tasks: bool,
    /// Whether it applies only to what has failed.
    pub only_failed: bool,
}

/// The version and the number of the tasks of each connector that has any.
pub type Layout = BTreeMap<String, (i64, u32)>;

impl Restart {
    /// Returns whether the request applies to a job of its connector.
    pub fn applies_to(self, job: &Job, has_failed: bool) -> bool {
        (self.include_tasks || job.task.is_none()) && (has_failed || !self.only_failed)
    }
}

impl Configs {
    /// Returns a connector's target state.
    pub fn target_state(&self, connector: &str) -> TargetState {
        self.target_states.get(connector).copied().unwrap_or(TargetState::Started)
    }

    /// Returns the version and the settings of a job, if it exists.
    pub fn job(&self, job: &Job) -> Option<(i64, &Config)> {
        let connector = self.connectors.get(&job.connector)?;
        match job.task {
            None => Some((connector.version, &connector.config)),
            Some(task) => connector.tasks_version.zip(connector.tasks.get(task as usize)),
        }
    }

    /// Returns the tasks that must be assigned.
    pub fn layout(&self) -> Layout {
        let with_tasks = self.connectors.iter().filter(|(_, connector)| !connector.tasks.is_empty());
        let layout = with_tasks.map(|(name, one)| Some((name.clone(), (one.tasks_version?, one.tasks.len() as u32))));
        layout.flatten().collect()
    }

    /// Returns whether a request at or after the offset `since` restarts this job.
    pub fn must_restart(&self, job: &Job, has_failed: bool, since: i64) -> bool {
        let mut requests = self.connectors.get(&job.connector).into_iter().flat_map(|connector| &connector.restarts);
        requests.any(|(request, offset)| since <= *offset && request.applies_to(job, has_failed))
    }

    /// Returns the records that give a connector these tasks. There are none if it has them already, or if the settings
    /// from which the tasks were computed are out of date.
    pub fn plan_tasks(&self, name: &str, version: i64, tasks: &[Config]) -> Vec<Entry> {
        let Some(connector) = self.connectors.get(name) else { return Vec::new() };
        let is_wanted = connector.version == version && self.target_state(name) == TargetState::Started;
        // After compaction, a new worker ignores a commit that precedes its connector or some of its tasks. So such a
        // commit is repeated even if the tasks are the same.
        let is_durable = Some(version) < connector.tasks_version && !self.uncommitted.contains_key(name);
        if is_wanted && !(is_durable && connector.tasks == tasks) { write_tasks(name, tasks) } else { Vec::new() }
    }

    fn replay_connector(&mut self, name: &str, offset: i64, value: Option<&Value>) -> Result<(), Malformed> {
        let Some(value) = value else {
            self.connectors.remove(name);
            self.uncommitted.remove(name);
            return Ok(());
        };
        let config = properties(value)?;
        let connector = self.connectors.entry(name.to_owned()).or_default();
        (connector.config, connector.version) = (config, offset);
        Ok(())
    }

    fn replay_target_state(&mut self, name: &str, value: Option<&Value>) -> Result<(), Malformed> {
        let Some(value) = value else {
            self.target_states.remove(name);
            return Ok(());
        };
        let state = match value["state.v2"].as_str().or(value["state"].as_str()) {
            Some("STARTED") => TargetState::Started,
            Some("PAUSED") => TargetState::Paused,
            Some("STOPPED") => TargetState::Stopped,
            _ => return Err(Malformed("the target state is unknown")),
        };
        self.target_states.insert(name.to_owned(), state);
        Ok(())
    }

    fn replay_commit(&mut self, name: &str, offset: i64, value: &Value) -> Result<(), Malformed> {
        let count = value["tasks"].as_u64().and_then(|count| u32::try_from(count).ok());
        let count = count.ok_or(Malformed("the number of tasks is missing"))?;
        let mut uncommitted = self.uncommitted.remove(name).unwrap_or_default();
        // Compaction can leave the tasks of a deleted connector behind.
        let Some(connector) = self.connectors.get_mut(name) else { return Ok(()) };
        let tasks: Option<Vec<Config>> = (0..count).map(|task| uncommitted.remove(&task)).collect();
        connector.tasks_version = tasks.is_some().then_some(offset);
        connector.tasks = tasks.unwrap_or_default();
        Ok(())
    }
}

impl Replay for Configs {
    fn replay(&mut self, offset: i64, entry: &Entry) -> Result<(), Malformed> {
        self.position = offset + 1;
        let (key, value) = (entry.text_key()?, entry.json()?);
        if let Some(name) = key.strip_prefix("connector-") {
            return self.replay_connector(name, offset, value.as_ref());
        }
        if let Some(name) = key.strip_prefix("target-state-") {
            return self.replay_target_state(name, value.as_ref());
        }
        let Some(value) = value else { return Ok(()) };
        if let Some(name) = key.strip_prefix("commit-") {
            self.replay_commit(name, offset, &value)?;
        } else if let Some(task) = key.strip_prefix("task-") {
            let Some(Job { connector, task: Some(task) }) = Job::parse_task(task) else {
                return Err(Malformed("the key has no task number"));
            };
            let config = properties(&value)?;
            self.uncommitted.entry(connector).or_default().insert(task, config);
        } else if let Some(connector) =
            key.strip_prefix("restart-connector-").and_then(|name| self.connectors.get_mut(name))
        {
            let (include_tasks, only_failed) = (value["include-tasks"] == true, value["only-failed"] == true);
            connector.restarts.insert(Restart { include_tasks, only_failed }, offset);
        } else if let Some(logger) = key.strip_prefix("logger-cluster-") {
            let level = value["level"].as_str().ok_or(Malformed("the log level is missing"))?;
            self.loggers.insert(logger.to_owned(), (offset, level.to_owned()));
        }
        Ok(())
    }
}

/// Returns the record that creates or replaces a connector.
pub fn write_connector(name: &str, config: &Config) -> Entry {
    Entry::new(format!("connector-{name}"), Some(&json!({ "properties": config })))
}

/// Returns the records that delete a connector. Its offsets stay.
pub fn delete_connector(name: &str) -> Vec<Entry> {
    vec![Entry::new(format!("connector-{name}"), None), Entry::new(format!("target-state-{name}"), None)]
}

/// Returns the record that sets a target state.
pub fn write_target_state(name: &str, state: TargetState) -> Entry {
    // Workers before Kafka 3.5 read only the first field, and do not know STOPPED.
    let (old, new) = match state {
        TargetState::Started => ("STARTED", "STARTED"),
        TargetState::Paused => ("PAUSED", "PAUSED"),
        TargetState::Stopped => ("PAUSED", "STOPPED"),
    };
    Entry::new(format!("target-state-{name}"), Some(&json!({ "state": old, "state.v2": new })))
}

/// Returns the records that replace a connector's tasks.
pub fn write_tasks(name: &str, tasks: &[Config]) -> Vec<Entry> {
    let task = |(task, config)| Entry::new(format!("task-{name}-{task}"), Some(&json!({ "properties": config })));
    let commit = Entry::new(format!("commit-{name}"), Some(&json!({ "tasks": tasks.len() })));
    tasks.iter().enumerate().map(task).chain([commit]).collect()
}

/// Returns the record that requests a restart.
pub fn write_restart(name: &str, restart: Restart) -> Entry {
    let value = json!({ "include-tasks": restart.include_tasks, "only-failed": restart.only_failed });
    Entry::new(format!("restart-connector-{name}"), Some(&value))
}

/// Returns the record that sets a log level on all running workers.
pub fn write_log_level(logger: &str, level: &str) -> Entry {
    Entry::new(format!("logger-cluster-{logger}"), Some(&json!({ "level": level })))
}

/// Reads the settings of a connector or a task. A null value is the same as none.
fn properties(value: &Value) -> Result<Config, Malformed> {
    let properties = value["properties"].as_object().ok_or(Malformed("the properties are missing"))?;
    Ok(properties.iter().filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect())
}

#[cfg(test)]
mod tests;
