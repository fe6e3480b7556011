//! The outcomes of a produce, and its weight while its connection waits for them.

use ottla_replicas::partition::{NotWritten, Written};
use ottla_waiting::BoxFuture;

use crate::call::{Context, TopicWork, WEIGHT_USUAL};

/// A larger request does not overlap with the next one, so that the responses that a connection holds stay small.
pub(super) const OVERLAPPING_BATCHES_MAX: usize = WEIGHT_USUAL;

/// The weight of a waiting request without its batches, and the bytes of its client id that weigh as much as a batch.
const REQUEST_WEIGHT: usize = 3;
const BYTES_OF_WEIGHT: usize = 256;

/// The result of appending a batch.
pub(super) type Outcome = Result<Written, NotWritten>;

/// The outcomes of a request, or a future of them.
pub(super) type Outcomes<'a> = Result<Vec<TopicWork<'a, Outcome>>, BoxFuture<Vec<TopicWork<'static, Outcome>>>>;

/// Returns the weight of a request that waits for the store.
pub(super) fn own_weight(context: &Context<'_>, batches: usize) -> usize {
    REQUEST_WEIGHT + batches + context.client_id.map_or(0, str::len) / BYTES_OF_WEIGHT
}
