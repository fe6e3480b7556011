//! The three connectors of MirrorMaker 2, and the task configurations that divide their work.
//!
//! Task configurations have Java's keys, because both runtimes read them from the same topic.

use crate::settings::{Config, DEFINITIONS, Definition, SettingError, list};

/// A partition by its topic and number.
pub type PartitionName = (String, i32);

/// The key that lists a source task's partitions.
const PARTITIONS: &str = "task.assigned.partitions";
/// The key that lists a checkpoint task's groups.
const GROUPS: &str = "task.assigned.groups";
const TASK_INDEX: &str = "task.index";

/// A connector class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Copies records, topics, their configurations and their ACLs.
    Source,
    /// Translates the offsets of consumer groups.
    Checkpoint,
    /// Writes heartbeats to the target cluster.
    Heartbeat,
}

impl Kind {
    /// All connector classes.
    pub const ALL: [Kind; 3] = [Kind::Source, Kind::Checkpoint, Kind::Heartbeat];

    /// Returns the full name of the Java connector class.
    pub const fn class(self) -> &'static str {
        match self {
            Kind::Source => "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            Kind::Checkpoint => "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
            Kind::Heartbeat => "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
        }
    }

    /// Returns the full name of the Java task class.
    pub const fn task_class(self) -> &'static str {
        match self {
            Kind::Source => "org.apache.kafka.connect.mirror.MirrorSourceTask",
            Kind::Checkpoint => "org.apache.kafka.connect.mirror.MirrorCheckpointTask",
            Kind::Heartbeat => "org.apache.kafka.connect.mirror.MirrorHeartbeatTask",
        }
    }

    /// Returns the connector with this full class name, simple name, or simple name without `Connector`.
    pub fn of_class(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| {
            let simple = kind.class().rsplit('.').next().unwrap_or_default();
            [kind.class(), simple, simple.trim_end_matches("Connector")].contains(&name.trim())
        })
    }

    /// Returns the settings of this connector.
    pub fn definitions(self) -> impl Iterator<Item = &'static Definition> {
        DEFINITIONS.iter().filter(move |definition| definition.kinds.contains(&self))
    }
}

/// Returns, for each source task, the keys that it has in addition to those of its connector.
pub fn source_tasks(partitions: &[PartitionName], tasks_max: usize) -> Vec<Config> {
    let names: Vec<String> = partitions.iter().map(|(topic, partition)| format!("{topic}-{partition}")).collect();
    divide(Kind::Source, PARTITIONS, &names, tasks_max)
}

/// Returns, for each checkpoint task, the keys that it has in addition to those of its connector.
pub fn checkpoint_tasks(groups: &[String], tasks_max: usize) -> Vec<Config> {
    divide(Kind::Checkpoint, GROUPS, groups, tasks_max)
}

/// Returns the keys that the only heartbeat task has in addition to those of its connector.
pub fn heartbeat_tasks() -> Vec<Config> {
    vec![task(Kind::Heartbeat, 0)]
}

/// Returns the partitions of a source task.
///
/// # Errors
/// If an entry is not a topic followed by a hyphen and a number.
pub fn assigned_partitions(task: &Config) -> Result<Vec<PartitionName>, SettingError> {
    let parse = |entry: &str| {
        let (topic, number) = entry.rsplit_once('-')?;
        Some((topic.to_owned(), number.parse().ok()?))
    };
    let invalid = |entry| SettingError::new(PARTITIONS, format!("entries must be TOPIC-NUMBER; got \"{entry}\""));
    let entries = list(task.get(PARTITIONS).map_or("", String::as_str));
    entries.map(|entry| parse(entry).ok_or_else(|| invalid(entry))).collect()
}

/// Returns the place of a task among those of its connector.
pub fn task_index(task: &Config) -> usize {
    task.get(TASK_INDEX).and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Returns the groups of a checkpoint task.
pub fn assigned_groups(task: &Config) -> Vec<String> {
    list(task.get(GROUPS).map_or("", String::as_str)).map(str::to_owned).collect()
}

fn divide(kind: Kind, key: &str, items: &[String], tasks_max: usize) -> Vec<Config> {
    let count = tasks_max.min(items.len());
    let tasks = (0..count).map(|index| {
        let share: Vec<&str> = items.iter().skip(index).step_by(count).map(String::as_str).collect();
        let mut task = task(kind, index);
        task.insert(key.to_owned(), share.join(","));
        task
    });
    tasks.collect()
}

fn task(kind: Kind, index: usize) -> Config {
    Config::from([("task.class".to_owned(), kind.task_class().to_owned()), (TASK_INDEX.to_owned(), index.to_string())])
}
