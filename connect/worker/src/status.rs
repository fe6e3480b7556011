//! Keeps the status topic in agreement with this worker's jobs, and records the topics that its tasks write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use ottla_coordination::statuses::Author;
use ottla_coordination::{Entry, Job};

use crate::VERSION;
use crate::startup::Reminder;
use crate::worker::Worker;

/// How often tasks are asked for their topics, and a failed write is repeated.
const INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a write. It limits the damage if two workers have the same id and keep correcting each other.
const PAUSE: Duration = Duration::from_millis(50);

/// Writes statuses until it is dropped.
pub(crate) async fn keep_current(worker: Arc<Worker>) {
    let (mut statuses, mut local) = (worker.statuses.state.clone(), worker.local.subscribe());
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let (mut records_seen, mut reminder) = (BTreeMap::new(), Reminder::default());
    loop {
        let topics = tokio::select! {
            _ = statuses.changed() => Vec::new(),
            _ = local.changed() => Vec::new(),
            _ = ticks.tick() => new_topics(&worker, &mut records_seen),
        };
        let written = async {
            let has_written = write(&worker).await?;
            worker.statuses.apply(topics).await.map(|()| has_written)
        };
        match written.await {
            Ok(true) => tokio::time::sleep(PAUSE).await,
            Ok(false) => {}
            Err(error) => {
                reminder.warn(&format!("{error:#}"));
                records_seen.clear();
                tokio::time::sleep(INTERVAL).await;
            }
        }
    }
}

/// Writes the statuses that differ from this worker's jobs. Returns whether there were any.
pub(crate) async fn write(worker: &Worker) -> Result<bool> {
    let generation = worker.group.borrow().generation;
    let author = Author { worker_id: &worker.id, generation, version: VERSION, is_leader: worker.is_leader() };
    let entries =
        worker.statuses.state.borrow().plan(&worker.local.borrow().reports, &worker.configs.state.borrow(), author);
    let has_any = !entries.is_empty();
    worker.statuses.apply(entries).await.map(|()| has_any)
}

/// Returns the unknown topics of the tasks that have written since the last call. So after a reset, the topics of an idle
/// task stay absent.
fn new_topics(worker: &Worker, records_seen: &mut BTreeMap<Job, u64>) -> Vec<Entry> {
    let (local, statuses, configs) =
        (worker.local.borrow(), worker.statuses.state.borrow(), worker.configs.state.borrow());
    let tasks = local.activities.iter().filter(|(job, _)| job.task.is_some() && configs.job(job).is_some());
    let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64;
    let before = std::mem::take(records_seen);
    let mut entries = Vec::new();
    for (job, activity) in tasks.filter(|_| worker.properties.settings.tracks_topics) {
        let records = activity.report.records_written();
        records_seen.insert(job.clone(), records);
        if before.get(job) != Some(&records) {
            entries.extend(activity.report.topics().iter().filter_map(|topic| statuses.add_topic(job, topic, now_ms)));
        }
    }
    entries
}
