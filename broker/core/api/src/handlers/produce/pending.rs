//! The outcomes of a produce, for which its connection may have to wait.

use std::borrow::Cow;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_replicas::Replicas;
use ottla_replicas::admission::{NotWritten, Reason};
use ottla_replicas::partition::Written;
use ottla_replicas::produce::Produced;
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_waiting::{BoxFuture, MaybeReady};

use crate::call::{Overlap, TopicWork, WEIGHT_USUAL};

/// A larger request does not overlap with the next one, so that the responses that a connection keeps stay small.
pub(super) const OVERLAPPING_BATCHES_MAX: usize = WEIGHT_USUAL;

/// A batch, or the reason why it may not be written.
pub(super) type Job<T> = Result<T, Reason>;

/// The result of appending a batch.
pub(super) type Outcome = Result<Written, NotWritten>;

/// The outcomes of a request, or a future of them.
pub(super) type Outcomes<'a> = Result<Vec<TopicWork<'a, Outcome>>, BoxFuture<Vec<TopicWork<'static, Outcome>>>>;

/// The outcomes of a request that are known so far.
type Known<'a> = Vec<TopicWork<'a, Option<Outcome>>>;

/// Produces each batch that has no error yet.
pub(super) fn produce_each<'a, T>(
    replicas: &Replicas,
    topics: Vec<TopicWork<'a, Job<T>>>,
    mut produce: impl FnMut(TopicId, PartitionIndex, T) -> Produced,
) -> (Outcomes<'a>, Overlap) {
    let mut undecided = Vec::new();
    let mut begin = |id, index, batch: Job<T>| {
        let produced = match batch {
            Ok(batch) => produce(id, index, batch),
            Err(reason) => replicas.refuse(reason),
        };
        if produced.is_decided() {
            return Some(produced.conclude());
        }
        undecided.push(produced);
        None
    };
    let known: Known<'_> = topics.into_iter().map(|topic| topic.map(&mut begin)).collect();
    let is_appended = undecided.iter().all(|batch| batch.is_appended);
    let overlap = if is_appended { Overlap::Now } else { Overlap::OnceAppended(Arc::default()) };
    let overlap = overlap.only_if(can_overlap(&known));
    if undecided.is_empty() {
        return (Ok(complete(known, Vec::new())), overlap);
    }
    (Err(complete_later(known, MaybeReady::Now(undecided), overlap.clone())), overlap)
}

/// Like [`produce_each`], if a future produces the batches.
pub(super) fn produce_later<'a>(
    replicas: &Replicas,
    topics: Vec<TopicWork<'a, Job<()>>>,
    produced: BoxFuture<Vec<Produced>>,
) -> (Outcomes<'a>, Overlap) {
    let refusal = |_, _, job: Job<()>| job.err().map(|reason| Err(replicas.admission.refuse(reason)));
    let known: Known<'_> = topics.into_iter().map(|topic| topic.map(refusal)).collect();
    let overlap = Overlap::OnceAppended(Arc::default()).only_if(can_overlap(&known));
    (Err(complete_later(known, MaybeReady::Later(produced), overlap.clone())), overlap)
}

/// Returns whether a request has a small response, and no refused batch so far.
fn can_overlap(known: &[TopicWork<'_, Option<Outcome>>]) -> bool {
    let batches = || known.iter().flat_map(|topic| &topic.partitions);
    // Nothing has checked the length of the name of a topic without partitions.
    known.iter().all(|topic| !topic.partitions.is_empty())
        && batches().count() <= OVERLAPPING_BATCHES_MAX
        && !batches().any(|batch| matches!(batch.work, Some(Err(_))))
}

/// Waits for the missing outcomes, which are those of `undecided` in order.
fn complete_later(
    known: Known<'_>,
    undecided: MaybeReady<Vec<Produced>>,
    overlap: Overlap,
) -> BoxFuture<Vec<TopicWork<'static, Outcome>>> {
    let known = known.into_iter().map(|topic| TopicWork {
        name: Cow::Owned(topic.name.into_owned()),
        id: topic.id,
        partitions: topic.partitions,
    });
    let known: Known<'static> = known.collect();
    Box::pin(async move {
        let undecided = undecided.get().await;
        let are_appended = Produced::watch_appends(&undecided);
        let mut outcomes = pin!(Produced::outcomes(undecided));
        let missing = poll_fn(|task| {
            let polled = outcomes.as_mut().poll(task);
            if let Overlap::OnceAppended(flag) = &overlap {
                flag.store(are_appended(), Ordering::Relaxed);
            }
            polled
        });
        let missing = missing.await;
        complete(known, missing)
    })
}

fn complete(known: Known<'_>, missing: Vec<Outcome>) -> Vec<TopicWork<'_, Outcome>> {
    let mut missing = missing.into_iter();
    let mut outcome =
        |_, _, known: Option<Outcome>| known.or_else(|| missing.next()).expect("every batch has an outcome");
    known.into_iter().map(|topic| topic.map(&mut outcome)).collect()
}
