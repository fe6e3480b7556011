//! The times of the oldest messages, for the rows in sight. Each costs a read of every partition, so all visitors share
//! them for a minute. The right to describe a topic, which shows its row, also allows this request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_client::admin::partitions::RecordAge;
use ottla_console_cluster::image::Topic;
use ottla_console_cluster::{Call, Connection, now};
use ottla_vocabulary::{Timestamp, TopicId};
use parking_lot::Mutex;
use tokio::time::timeout;

/// How long an age is used. Retention changes it about every five minutes.
const FRESH_MS: i64 = 60_000;

/// How long an age is still shown while a new one is read. This also bounds the cache.
const KEPT_MS: i64 = 600_000;

/// The partitions that one reading asks about, unless a single topic has more. The next request continues.
const PARTITIONS_MAX: usize = 2000;

/// How long a list waits for new ages. A slow broker must not delay scrolling.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// The oldest message of a topic. It has no time and is not empty if a leader did not answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Age {
    pub(super) oldest: Option<Timestamp>,
    pub(super) is_empty: bool,
    read_at: Timestamp,
}

#[derive(Default)]
struct Ages {
    known: Mutex<BTreeMap<TopicId, Age>>,
    /// Held during a reading, so that there is one at a time.
    turn: Arc<tokio::sync::Mutex<()>>,
}

/// Returns the known ages of these topics, and reads those that are missing or old.
pub(super) async fn of(call: &Call, topics: &[&Topic]) -> BTreeMap<TopicId, Age> {
    let ages = call.cluster.part::<Ages>();
    let due = ages.due(topics);
    if let (false, Ok(turn)) = (due.is_empty(), Arc::clone(&ages.turn).try_lock_owned()) {
        let (ages, connection) = (Arc::clone(&ages), call.cluster.connection());
        let reading = tokio::spawn(async move {
            Box::pin(ages.read(&connection, &due)).await;
            drop(turn);
        });
        drop(timeout(WAIT_MAX, reading).await);
    }
    let known = ages.known.lock();
    topics.iter().filter_map(|topic| Some((topic.id, *known.get(&topic.id)?))).collect()
}

/// Drops the age of a topic whose oldest messages were deleted.
pub(super) fn forget(call: &Call, topic: &Topic) {
    call.cluster.part::<Ages>().known.lock().remove(&topic.id);
}

impl Ages {
    fn due(&self, topics: &[&Topic]) -> Vec<(TopicId, String, usize)> {
        let (mut known, now) = (self.known.lock(), now());
        known.retain(|_, age| now.0 - age.read_at.0 < KEPT_MS);
        let (mut due, mut partitions) = (Vec::new(), 0);
        for topic in topics {
            let is_fresh = known.get(&topic.id).is_some_and(|age| {
                let has_filled = age.is_empty && Some(age.read_at) < topic.written_at;
                now.0 - age.read_at.0 < FRESH_MS && !has_filled
            });
            if !is_fresh && partitions < PARTITIONS_MAX {
                partitions += topic.partitions.len();
                due.push((topic.id, topic.name.to_string(), topic.partitions.len()));
            }
        }
        due
    }

    async fn read(&self, connection: &Connection, due: &[(TopicId, String, usize)]) {
        let read_at = now();
        let partitions =
            due.iter().flat_map(|(_, name, count)| (0..*count as i32).map(|number| (name.clone(), number)));
        let partitions: BTreeSet<_> = partitions.collect();
        let Ok(mut admin) = connection.admin().await else { return };
        let times = admin.record_times(&partitions, RecordAge::Oldest).await.unwrap_or_default();
        let mut known = self.known.lock();
        for (id, name, count) in due {
            let found = times.range((name.clone(), 0)..=(name.clone(), i32::MAX));
            let is_whole = found.clone().count() == *count;
            let oldest = found.filter_map(|(_, time)| *time).min().filter(|_| is_whole);
            known.insert(*id, Age { oldest, is_empty: is_whole && oldest.is_none(), read_at });
        }
    }
}
