//! The status topic: the states of connectors and tasks, and the topics that each connector has written.
//!
//! A worker compares the topic with its own jobs whenever either changes, and writes the differences. So a late record of
//! a job's previous owner is corrected by the current one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::configs::Configs;
use crate::{Entry, Job, Malformed, Replay};

/// The state of a connector or a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum State {
    /// No worker runs it.
    Unassigned,
    /// It runs.
    Running,
    /// It is paused.
    Paused,
    /// The connector is stopped, and has no tasks.
    Stopped,
    /// It has failed, or cannot do all of its work.
    Failed,
    /// It is stopping, and will then start again.
    Restarting,
}

/// The value of a status record. The fields are in the order of Apache's worker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The state.
    pub state: State,
    /// Why the job has failed.
    pub trace: Option<String>,
    /// The `host:port` of the worker that wrote it.
    pub worker_id: String,
    /// The group's generation at that time.
    pub generation: i32,
    /// The connector's version; absent before Kafka 4.1.
    pub version: Option<String>,
    /// True if the trace is the native worker's. One that a Java plugin has left in the topic may quote a secret.
    #[serde(default, rename = "native_trace", skip_serializing_if = "std::ops::Not::not")]
    pub is_native: bool,
}

/// The state and the trace of each job of one worker.
pub type Reports = BTreeMap<Job, (State, Option<String>)>;

/// The worker that writes statuses.
#[derive(Clone, Copy, Debug)]
pub struct Author<'a> {
    /// Its `host:port`.
    pub worker_id: &'a str,
    /// The group's generation.
    pub generation: i32,
    /// The version of its connectors.
    pub version: &'a str,
    /// Whether it leads the group, and so deletes the statuses of jobs that no longer exist.
    pub is_leader: bool,
}

/// The replayed status topic.
#[derive(Clone, Debug, Default)]
pub struct Statuses {
    /// The last status of each job.
    pub jobs: BTreeMap<Job, Status>,
    /// The topics that each connector has written (KIP-558).
    pub topics: BTreeMap<String, BTreeSet<String>>,
}

impl Statuses {
    /// Returns the records that make the topic agree with a worker's jobs.
    pub fn plan(&self, reports: &Reports, configs: &Configs, author: Author<'_>) -> Vec<Entry> {
        let write = |job: &Job, state: State, trace: &Option<String>| {
            let (worker_id, version) = (author.worker_id.to_owned(), Some(author.version.to_owned()));
            let (generation, is_native) = (author.generation, trace.is_some());
            let status = Status { state, trace: trace.clone(), worker_id, generation, version, is_native };
            Entry { key: job_key(job).into(), value: Some(serde_json::to_vec(&status).expect("a status is JSON")) }
        };
        let is_ours = |stored: &Status| stored.worker_id == author.worker_id;
        let mut entries = Vec::new();
        for (job, (state, trace)) in reports.iter().filter(|(job, _)| configs.job(job).is_some()) {
            let is_same = |old: &Status| old.state == *state && old.trace == *trace && old.is_native == trace.is_some();
            if !self.jobs.get(job).is_some_and(|old| is_ours(old) && is_same(old)) {
                entries.push(write(job, *state, trace));
            }
        }
        for (job, stored) in &self.jobs {
            if configs.job(job).is_none() {
                entries.extend(author.is_leader.then(|| Entry::new(job_key(job), None)));
            } else if is_ours(stored) && stored.state != State::Unassigned && !reports.contains_key(job) {
                entries.push(write(job, State::Unassigned, &None));
            }
        }
        let deleted = self.topics.keys().filter(|name| author.is_leader && !configs.connectors.contains_key(*name));
        entries.extend(deleted.flat_map(|connector| self.reset_topics(connector)));
        entries
    }

    /// Returns the record that adds a topic to a task's connector, unless it is known.
    pub fn add_topic(&self, task: &Job, topic: &str, now_ms: i64) -> Option<Entry> {
        let Job { connector, task } = task;
        let is_known = self.topics.get(connector).is_some_and(|topics| topics.contains(topic));
        let value =
            json!({ "topic": { "name": topic, "connector": connector, "task": task, "discoverTimestamp": now_ms } });
        (!is_known).then(|| Entry::new(topic_key(connector, topic), Some(&value)))
    }

    /// Returns the records that delete a connector's list of topics.
    pub fn reset_topics(&self, connector: &str) -> Vec<Entry> {
        self.topics
            .get(connector)
            .into_iter()
            .flatten()
            .map(|topic| Entry::new(topic_key(connector, topic), None))
            .collect()
    }
}

impl Replay for Statuses {
    fn replay(&mut self, _offset: i64, entry: &Entry) -> Result<(), Malformed> {
        let (key, value) = (entry.text_key()?, entry.json()?);
        // A topic's name has no colon, but a connector's may.
        if let Some((topic, connector)) =
            key.strip_prefix("status-topic-").and_then(|rest| rest.split_once(":connector-"))
        {
            let topics = self.topics.entry(connector.to_owned()).or_default();
            if value.is_some() {
                topics.insert(topic.to_owned());
            } else {
                topics.remove(topic);
            }
            if topics.is_empty() {
                self.topics.remove(connector);
            }
            return Ok(());
        }
        let connector = key.strip_prefix("status-connector-").map(Job::connector);
        let job = connector.or_else(|| Job::parse_task(key.strip_prefix("status-task-")?));
        let job = job.ok_or(Malformed("the key is unknown"))?;
        match value.map(serde_json::from_value).transpose().map_err(|_| Malformed("the value is not a status"))? {
            Some(status) => self.jobs.insert(job, status),
            None => self.jobs.remove(&job),
        };
        Ok(())
    }
}

fn job_key(job: &Job) -> String {
    format!("status-{}-{job}", if job.task.is_some() { "task" } else { "connector" })
}

fn topic_key(connector: &str, topic: &str) -> String {
    format!("status-topic-{topic}:connector-{connector}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{lines, replayed};

    fn status(key: &str, state: &str, worker: &str) -> String {
        format!(
            r#"status-{key} {{"state":"{state}","trace":null,"worker_id":"{worker}","generation":3,"version":"1"}}"#
        )
    }

    fn check(stored: &str, runs_task: bool, is_leader: bool, expected: &[&str]) {
        let configs = replayed("connector-a {\"properties\":{}}\ntask-a-0 {\"properties\":{}}\ncommit-a {\"tasks\":1}");
        let reports = runs_task.then(|| (Job::task("a", 0), (State::Running, None))).into_iter().collect();
        let author = Author { worker_id: "me", generation: 3, version: "1", is_leader };
        assert_eq!(lines(&replayed::<Statuses>(stored).plan(&reports, &configs, author)), expected, "{stored}");
    }

    #[test]
    fn a_worker_corrects_the_statuses_of_its_own_jobs() {
        let running = status("task-a-0", "RUNNING", "me");
        let unassigned = status("task-a-0", "UNASSIGNED", "me");
        check("", true, false, &[&running]);
        check(&running, true, false, &[]);
        check(r#"status-task-a-0 {"state":"RUNNING","worker_id":"me","generation":1}"#, true, false, &[]);
        check(&status("task-a-0", "UNASSIGNED", "other"), true, false, &[&running]);
        check(&running, false, false, &[&unassigned]);
        check(&unassigned, false, false, &[]);
        check(&status("task-a-0", "RUNNING", "other"), false, true, &[]);
    }

    #[test]
    fn the_leader_deletes_the_statuses_of_what_is_gone() {
        let topics = "status-topic-t:connector-a {}\nstatus-topic-t:connector-b:c {}".to_owned();
        let stored = [status("task-a-1", "RUNNING", "me"), status("connector-b", "FAILED", "other"), topics].join("\n");
        check(&stored, false, false, &[]);
        check(&stored, false, true, &["status-task-a-1", "status-connector-b", "status-topic-t:connector-b:c"]);
    }

    #[test]
    fn a_topic_is_added_once() {
        let added = lines(Statuses::default().add_topic(&Job::task("a", 2), "t", 5).as_slice());
        let expected =
            r#"status-topic-t:connector-a {"topic":{"connector":"a","discoverTimestamp":5,"name":"t","task":2}}"#;
        assert_eq!(added, [expected]);
        assert_eq!(replayed::<Statuses>(expected).add_topic(&Job::task("a", 0), "t", 6), None);
    }
}
