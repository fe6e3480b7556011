//! The outcomes of a produce, for which its connection may have to wait.

use std::borrow::Cow;

use ottla_replicas::partition::{NotWritten, Written};
use ottla_replicas::produce::Produced;
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_waiting::{BoxFuture, MaybeReady};

use crate::call::{Job, TopicWork, WEIGHT_USUAL};

/// A larger request does not overlap with the next one, so that the responses that a connection holds stay small.
pub(super) const OVERLAPPING_BATCHES_MAX: usize = WEIGHT_USUAL;

/// The result of appending a batch.
pub(super) type Outcome = Result<Written, NotWritten>;

/// The outcomes of a request, or a future of them.
pub(super) type Outcomes<'a> = Result<Vec<TopicWork<'a, Outcome>>, BoxFuture<Vec<TopicWork<'static, Outcome>>>>;

/// The outcomes of a request that are known so far.
type Known<'a> = Vec<TopicWork<'a, Option<Outcome>>>;

/// Produces each batch that has no error yet. Also returns whether the batches let the next request overlap.
pub(super) fn produce_each<T>(
    topics: Vec<TopicWork<'_, Job<T>>>,
    mut produce: impl FnMut(TopicId, PartitionIndex, T) -> Produced,
) -> (Outcomes<'_>, bool) {
    // A topic without partitions counts as a batch that was not appended, because nothing has checked its name's length.
    let batches: usize = topics.iter().map(|topic| topic.partitions.len().max(1)).sum();
    let mut appended = 0;
    let mut undecided = Vec::new();
    let mut begin = |id, index, batch: Job<T>| {
        let produced = match batch {
            Ok(batch) => produce(id, index, batch),
            Err(code) => Produced::now(Err(code.into())),
        };
        appended += usize::from(produced.is_appended);
        if produced.is_decided() {
            return Some(produced.conclude());
        }
        undecided.push(produced);
        None
    };
    let known: Known<'_> = topics.into_iter().map(|topic| topic.map(&mut begin)).collect();
    let outcomes = if undecided.is_empty() {
        Ok(complete(known, Vec::new()))
    } else {
        Err(complete_later(known, MaybeReady::Now(undecided)))
    };
    (outcomes, appended == batches && batches <= OVERLAPPING_BATCHES_MAX)
}

/// Waits for the missing outcomes, which are those of `undecided` in order.
pub(super) fn complete_later(
    known: Known<'_>,
    undecided: MaybeReady<Vec<Produced>>,
) -> BoxFuture<Vec<TopicWork<'static, Outcome>>> {
    let known = known.into_iter().map(|topic| TopicWork {
        name: Cow::Owned(topic.name.into_owned()),
        id: topic.id,
        partitions: topic.partitions,
    });
    let known: Known<'static> = known.collect();
    Box::pin(async move {
        let missing = Produced::outcomes(undecided.get().await).await;
        complete(known, missing)
    })
}

fn complete(known: Known<'_>, missing: Vec<Outcome>) -> Vec<TopicWork<'_, Outcome>> {
    let mut missing = missing.into_iter();
    let mut outcome =
        |_, _, known: Option<Outcome>| known.or_else(|| missing.next()).expect("every batch has an outcome");
    known.into_iter().map(|topic| topic.map(&mut outcome)).collect()
}
