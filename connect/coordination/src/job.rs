//! The name of something that a worker runs: a connector or one of its tasks.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A connector or a task. A connector sorts directly before its tasks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Job {
    /// The connector's name.
    pub connector: String,
    /// The task's number, or `None` for the connector itself.
    pub task: Option<u32>,
}

impl Job {
    /// Names a connector.
    pub fn connector(name: &str) -> Job {
        Job { connector: name.to_owned(), task: None }
    }

    /// Names a task.
    pub fn task(connector: &str, task: u32) -> Job {
        Job { connector: connector.to_owned(), task: Some(task) }
    }

    /// Parses `<connector>-<number>`, the form of a task in the keys of the internal topics.
    pub(crate) fn parse_task(text: &str) -> Option<Job> {
        let (connector, task) = text.rsplit_once('-')?;
        Some(Job::task(connector, task.parse().ok()?))
    }
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.task {
            Some(task) => write!(f, "{}-{task}", self.connector),
            None => f.write_str(&self.connector),
        }
    }
}
