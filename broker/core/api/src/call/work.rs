//! Per-partition work, kept in the order and grouping of the request.
//!
//! A handler gives each partition either a job or an error that is already known. The jobs run where they may block on
//! their disks, each result replaces its job, and the handler builds the response from the results.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_metadata::image::Topic;
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_waiting::{BoxFuture, MaybeReady, all};
use ottla_wire::ErrorCode;

use super::answer::{Answered, now};
use super::apis::Apis;
use super::context::Context;
use super::response::{Encoded, Failure};
use super::topics::{Found, has_partition};

/// One topic of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicWork<'a, T> {
    /// The name as the client sent it; empty in versions that use topic ids.
    pub(crate) name: Cow<'a, str>,
    /// The topic's id; zero if unknown.
    pub(crate) id: TopicId,
    /// Its partitions.
    pub(crate) partitions: Vec<PartitionWork<T>>,
}

/// One partition of a [`TopicWork`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartitionWork<T> {
    pub(crate) index: PartitionIndex,
    /// A job, or its result.
    pub(crate) work: T,
}

/// A job, its result, or the error that prevents it.
pub(crate) type Job<T> = Result<T, ErrorCode>;

impl<'a, T> TopicWork<'a, T> {
    /// Applies `act` to the work of each partition.
    pub(crate) fn map<U>(self, mut act: impl FnMut(TopicId, PartitionIndex, T) -> U) -> TopicWork<'a, U> {
        let TopicWork { name, id, partitions } = self;
        let partitions = partitions
            .into_iter()
            .map(|PartitionWork { index, work }| PartitionWork { index, work: act(id, index, work) })
            .collect();
        TopicWork { name, id, partitions }
    }
}

impl<'a, T> TopicWork<'a, Job<T>> {
    /// Gives each partition that exists the job that `check` makes of its input, and any other partition its error.
    pub(crate) fn of<I>(
        name: Cow<'a, str>,
        found: Found<'_>,
        partitions: impl Iterator<Item = (i32, I)>,
        mut check: impl FnMut(&Topic, PartitionIndex, I) -> Job<T>,
    ) -> Self {
        let partitions = partitions.map(|(index, input)| {
            let index = PartitionIndex(index);
            let work = found.and_then(|topic| has_partition(topic, index).and_then(|()| check(topic, index, input)));
            PartitionWork { index, work }
        });
        TopicWork { name, id: found.map(|topic| topic.id).unwrap_or_default(), partitions: partitions.collect() }
    }
}

/// Builds the response from the results of all partitions.
pub(crate) trait AnswerOf<R>:
    FnOnce(&Context<'_>, Vec<TopicWork<'_, R>>) -> Result<Encoded, Failure> + Send + 'static
{
}

impl<R, T> AnswerOf<R> for T where
    T: FnOnce(&Context<'_>, Vec<TopicWork<'_, R>>) -> Result<Encoded, Failure> + Send + 'static
{
}

impl Apis {
    /// Answers once the results of all partitions are available.
    pub(crate) fn answer_partitions<U: Send + 'static>(
        self: &Arc<Self>,
        context: &Context<'_>,
        results: Vec<TopicWork<'_, MaybeReady<Job<U>>>>,
        answer: impl AnswerOf<Job<U>>,
    ) -> Answered {
        match all_results(results) {
            Ok(results) => answer(context, results).map(now),
            Err(results) => Ok(self.answer_later(context, results, answer)),
        }
    }
}

/// Returns the results if all are available, and otherwise a future of them that does not borrow the request.
fn all_results<'a, R: Send + 'static>(
    results: Vec<TopicWork<'a, MaybeReady<R>>>,
) -> Result<Vec<TopicWork<'a, R>>, BoxFuture<Vec<TopicWork<'static, R>>>> {
    let is_there = |topic: &TopicWork<'_, MaybeReady<R>>| {
        topic.partitions.iter().all(|partition| matches!(partition.work, MaybeReady::Now(_)))
    };
    if !results.iter().all(is_there) {
        return Err(later(results));
    }
    let results = results.into_iter().map(|TopicWork { name, id, partitions }| {
        let partitions = partitions.into_iter().filter_map(|PartitionWork { index, work }| match work {
            MaybeReady::Now(work) => Some(PartitionWork { index, work }),
            MaybeReady::Later(_) => None,
        });
        TopicWork { name, id, partitions: partitions.collect() }
    });
    Ok(results.collect())
}

/// Waits for the results of all partitions, without borrowing the request.
pub(super) fn later<R: Send + 'static>(
    results: Vec<TopicWork<'_, MaybeReady<R>>>,
) -> BoxFuture<Vec<TopicWork<'static, R>>> {
    let (mut places, mut works) = (Vec::new(), Vec::new());
    for TopicWork { name, id, partitions } in results {
        let indexes: Vec<_> = partitions.iter().map(|partition| partition.index).collect();
        places.push((name.into_owned(), id, indexes));
        works.extend(partitions.into_iter().map(|partition| Box::pin(partition.work.get()) as BoxFuture<R>));
    }
    Box::pin(async move {
        let mut works = all(works).await.into_iter();
        let results = places.into_iter().map(|(name, id, indexes)| {
            let partitions = indexes.into_iter().zip(works.by_ref());
            let partitions = partitions.map(|(index, work)| PartitionWork { index, work }).collect();
            TopicWork { name: name.into(), id, partitions }
        });
        results.collect()
    })
}
