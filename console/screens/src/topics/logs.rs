//! Measures the logs of a topic as the visitor: their offsets, their ages, and the part that a change would delete.
//!
//! A partition whose leader does not answer in time is left out, and the result says so. It never counts as empty.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_advice::Severity;
use ottla_advice::topics::change::{Consequence, Loss};
use ottla_advice::topics::{Reader, Usage};
use ottla_client::admin::partitions::RecordAge;
use ottla_client::admin::retention::{Cut, Cuts};
use ottla_client::{Admin, ClientError};
use ottla_console_cluster::image::{Direction, Topic};
use ottla_console_cluster::{Action, Basis, Call, Preview, Problem, Tried, View};
use ottla_vocabulary::{Offset, Timestamp};
use tokio::time::timeout;

/// The longest wait for a page. Requests to a leader that has just died would be retried for much longer.
pub(super) const PAGE_WAIT: Duration = Duration::from_secs(2);

/// The longest wait for the preview of an action, which is worth more patience.
pub(super) const PREVIEW_WAIT: Duration = Duration::from_secs(8);

/// Returns the numbers of all partitions of a topic.
pub(super) fn numbers(topic: &Topic) -> Vec<i32> {
    (0..topic.partitions.len() as i32).collect()
}

/// Makes a preview stand on the id that the topic has now. The image may still have an earlier topic of that name.
pub(super) async fn stand_on(preview: Preview, admin: &mut Admin, topic: &Topic) -> Result<Preview, Problem> {
    let present = admin.topic(&topic.name).await.tried(format!("look up topic {}", topic.name))?;
    Ok(match present.is_some_and(|present| present.id == topic.id) {
        true => preview.stands_on(topic.id),
        false => preview.refused("The topic has just been deleted or replaced.", "Wait for the new preview."),
    })
}

/// Returns the cuts that a preview shows, and the basis that carries them to the second step. That step keeps the cuts which
/// the visitor has seen, if `still_hold` accepts them beside the present ones. Otherwise its preview differs, and is refused.
pub(super) async fn cuts<Input: Sync>(
    (action, moment): (&Action<Input>, Timestamp),
    reading: impl Future<Output = Result<Cuts, ClientError>> + Send,
    still_hold: fn(&Cuts, &Cuts) -> bool,
) -> (Cuts, Basis) {
    let present = timeout(PREVIEW_WAIT, Box::pin(reading)).await.ok().and_then(Result::ok).unwrap_or_default();
    let carried = action.basis.as_ref().map(Basis::offsets).unwrap_or_default();
    let seen = present.keys().filter_map(|number| {
        let numbers = (0..).map_while(|place| Some(carried.get(&(number.to_string(), place))?.0));
        Some((*number, Cut::from_numbers(Vec::from_iter(numbers).try_into().ok()?)))
    });
    let cuts = Some(seen.collect()).filter(|seen| still_hold(seen, &present)).unwrap_or(present);
    let numbers = cuts.iter().flat_map(|(number, cut)| {
        (0..).zip(cut.to_numbers()).map(move |(place, value)| ((number.to_string(), place), Offset(value)))
    });
    let basis = Basis::new(moment, numbers);
    (cuts, basis)
}

/// Returns the content of a topic and its readers.
pub(super) async fn usage(call: &Call, view: &View, topic: &Topic, wait: Duration) -> Usage {
    let numbers = numbers(topic);
    let led = (0..).zip(&topic.partitions).filter(|(_, one)| one.placement.leader.is_some());
    let partitions: BTreeSet<_> = led.map(|(number, _)| (topic.name.to_string(), number)).collect();
    let times = Box::pin(async {
        let mut admin = call.visitor.admin().await.ok()?;
        let oldest = admin.record_times(&partitions, RecordAge::Oldest).await.ok()?;
        let newest = admin.record_times(&partitions, RecordAge::Newest).await.unwrap_or_default();
        let is_whole = oldest.len() == numbers.len();
        Some((oldest.into_values().flatten().min().filter(|_| is_whole), newest.into_values().flatten().max()))
    });
    let logs = Box::pin(async { call.visitor.admin().await.ok()?.uncut(&topic.name, &numbers).await.ok() });
    let (logs, times) = futures::future::join(timeout(wait, logs), timeout(wait, times)).await;
    let logs = logs.ok().flatten().unwrap_or_default();
    let (oldest, newest) = times.ok().flatten().unwrap_or_default();
    let messages = logs.values().map(|log| (log.end - log.start).max(0) as u64).fold(0, u64::saturating_add);
    let readers = view.readers(topic).map(|(group, reading)| Reader {
        group: group.id.to_string(),
        is_active: group.has_members(),
        is_behind: (![Direction::Unknown, Direction::Uncommitted].contains(&reading.lag.direction))
            .then(|| reading.lag.is_behind()),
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
        lacks_groups: view.groups_gap().is_some(),
    }
}

/// Returns the loss of some cuts, out of `wanted` partitions.
pub(super) fn loss(view: &View, topic: &Topic, cuts: &Cuts, wanted: usize) -> Loss {
    let commits = view.readers(topic).flat_map(|(group, reading)| {
        reading.commits.iter().map(move |(number, offset)| (&*group.id, *number, *offset))
    });
    ottla_observer::loss::of_cuts(cuts, wanted, commits)
}

/// Warns that a topic has readers which a preview leaves out. It tells neither their names nor their number.
pub(super) fn hidden_readers(view: &View, topic: &Topic) -> Option<Consequence> {
    let text = "At least one group that you may not see has offsets in this topic, and may still need its messages.";
    view.hides_readers_of(topic).then(|| (Severity::ActNow, text.to_owned()))
}
