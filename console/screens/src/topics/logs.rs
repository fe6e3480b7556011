//! Measures the logs of a topic as the visitor: their offsets, their ages, and the part that a change would delete.
//!
//! A partition whose leader does not answer in time is left out, and the result says so. It never counts as empty.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_advice::topics::change::{Consequence, Cut, Loss};
use ottla_advice::topics::{Reader, Usage};
use ottla_advice::{PartitionName, Severity};
use ottla_client::admin::partitions::RecordAge;
use ottla_client::{Edge, OffsetQuery};
use ottla_console_cluster::image::Topic;
use ottla_console_cluster::{Call, View};
use ottla_vocabulary::Timestamp;
use tokio::time::timeout;

/// The longest wait for a page. Requests to a leader that has just died would be retried for much longer.
pub(super) const PAGE_WAIT: Duration = Duration::from_secs(2);

/// The longest wait for the preview of an action, which is worth more patience.
pub(super) const PREVIEW_WAIT: Duration = Duration::from_secs(8);

/// The logs by partition number.
pub(super) type Cuts = BTreeMap<i32, Cut>;

/// Returns the numbers of all partitions of a topic.
pub(super) fn numbers(topic: &Topic) -> Vec<i32> {
    (0..topic.partitions.len() as i32).collect()
}

/// Returns the logs of some partitions, each cut before a time, or not at all.
pub(super) async fn cuts(
    call: &Call,
    (view, topic): (&View, &Topic),
    numbers: &[i32],
    (before, wait): (Option<Timestamp>, Duration),
) -> Cuts {
    let partitions = led(topic, numbers);
    let reading = Box::pin(async {
        let mut admin = call.visitor.admin().await.ok()?;
        let starts = admin.offsets(&partitions, OffsetQuery::Edge(Edge::Beginning)).await.ok()?;
        let kept = match before {
            Some(time) => admin.offsets_from(&partitions, time).await.ok()?,
            None => starts.clone(),
        };
        let ends = admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await.ok()?;
        let cut = |name: &PartitionName| {
            let bytes = view.partition_bytes(topic, topic.partitions.get(name.1 as usize)?);
            Some((name.1, Cut { start: starts.get(name)?.0, kept: kept.get(name)?.0, end: ends.get(name)?.0, bytes }))
        };
        Some(partitions.iter().filter_map(cut).collect::<Cuts>())
    });
    timeout(wait, reading).await.ok().flatten().unwrap_or_default()
}

/// Returns the content of a topic and its readers.
pub(super) async fn usage(call: &Call, view: &View, topic: &Topic, wait: Duration) -> Usage {
    let numbers = numbers(topic);
    let partitions = led(topic, &numbers);
    let times = Box::pin(async {
        let mut admin = call.visitor.admin().await.ok()?;
        let oldest = admin.record_times(&partitions, RecordAge::Oldest).await.ok()?;
        let newest = admin.record_times(&partitions, RecordAge::Newest).await.unwrap_or_default();
        let is_whole = oldest.len() == numbers.len();
        Some((oldest.into_values().flatten().min().filter(|_| is_whole), newest.into_values().flatten().max()))
    });
    let logs = cuts(call, (view, topic), &numbers, (None, wait));
    let (logs, times) = futures::future::join(logs, timeout(wait, times)).await;
    let (oldest, newest) = times.ok().flatten().unwrap_or_default();
    let messages = logs.values().map(|log| (log.end - log.start).max(0) as u64).fold(0, u64::saturating_add);
    let readers = view.readers(topic).map(|(group, reading)| Reader {
        group: group.id.to_string(),
        is_active: group.has_members(),
        is_behind: reading.lag.is_behind(),
    });
    Usage {
        messages: (logs.len() == numbers.len()).then_some(messages),
        is_compacted: view.settings(topic).is_some_and(|settings| settings.is_compacted),
        bytes: view.size(topic).map(|size| size.bytes),
        messages_per_second: topic.messages_per_second.unwrap_or(0.0),
        oldest,
        // A producer may write old timestamps, but the console has seen the log grow.
        newest: newest.max(topic.written_at),
        readers: readers.collect(),
    }
}

/// Returns the loss of some cuts, out of `wanted` partitions.
pub(super) fn loss(view: &View, topic: &Topic, cuts: &Cuts, wanted: usize, before: Option<Timestamp>) -> Loss {
    let unread = view.readers(topic).filter(|(_, reading)| {
        let mut commits = reading.commits.iter();
        commits.any(|(number, offset)| cuts.get(number).is_some_and(|cut| offset.0.max(cut.start) < cut.kept))
    });
    Loss {
        cuts: cuts.values().copied().collect(),
        unmeasured: wanted - cuts.len(),
        before,
        unread_by: unread.map(|(group, _)| group.id.to_string()).collect(),
    }
}

/// Warns that a topic has readers which a preview leaves out. It tells neither their names nor their number.
pub(super) fn hidden_readers(view: &View, topic: &Topic) -> Option<Consequence> {
    let text = "At least one group that you may not see has offsets in this topic, and may still need its messages.";
    view.hides_readers_of(topic).then(|| (Severity::ActNow, text.to_owned()))
}

/// Returns the names of those of these partitions that have a leader.
fn led(topic: &Topic, numbers: &[i32]) -> BTreeSet<PartitionName> {
    let has_leader =
        |number: i32| topic.partitions.get(number as usize).is_some_and(|one| one.placement.leader.is_some());
    numbers.iter().filter(|number| has_leader(**number)).map(|number| (topic.name.to_string(), *number)).collect()
}
