//! The problems of a migration's tasks. A task may run on another worker than its connector, so it writes them to the
//! status topic under the key `task/INDEX`, and the connector adds them to the status.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Stage, TopicStatus};
use crate::formats::KeyValue;

/// One problem of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskProblem {
    /// The topic whose copy has stopped; `None` if the problem is not that of one partition.
    pub topic: Option<String>,
    /// The attempt, the cause and the remedy.
    pub text: String,
}

/// The current problems of each task, by its index.
#[derive(Debug, Default)]
pub struct Failures(BTreeMap<usize, Vec<TaskProblem>>);

/// Returns the record that replaces the problems of a task.
pub fn record(task: usize, problems: &[TaskProblem]) -> KeyValue {
    (format!("task/{task}").into_bytes(), serde_json::to_vec(problems).expect("a problem has no map"))
}

impl Failures {
    /// Applies a record of the status topic, if a task has written it.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let task = std::str::from_utf8(key).ok().and_then(|key| key.strip_prefix("task/")?.parse().ok());
        if let Some(task) = task {
            self.0.insert(task, serde_json::from_slice(value).unwrap_or_default());
        }
    }

    /// Sets [`TopicStatus::failure`] of all topics, and returns the lines for the summary. It ignores tasks that the
    /// connector no longer has, and topics that are not being copied.
    pub fn apply(&self, tasks: usize, topics: &mut BTreeMap<String, TopicStatus>) -> Vec<String> {
        topics.values_mut().for_each(|topic| topic.failure = None);
        let mut lines = Vec::new();
        for TaskProblem { topic, text } in self.0.range(..tasks).flat_map(|(_, problems)| problems) {
            let Some(name) = topic else {
                lines.push(text.clone());
                continue;
            };
            if let Some(topic) = topics.get_mut(name).filter(|one| one.stage == Stage::Held && one.failure.is_none()) {
                topic.failure = Some(text.clone());
                lines.push(format!("the copy of topic {name} has failed: {text}"));
            }
        }
        lines
    }
}
