//! The outcomes of a produce, for which its connection may have to wait.

use ottla_replicas::partition::{NotWritten, Written};
use ottla_waiting::BoxFuture;

use crate::call::{TopicWork, WEIGHT_USUAL};

/// A larger request does not overlap with the next one, so that the responses that a connection holds stay small.
pub(super) const OVERLAPPING_BATCHES_MAX: usize = WEIGHT_USUAL;

/// The result of appending a batch.
pub(super) type Outcome = Result<Written, NotWritten>;

/// The outcomes of a request, or a future of them.
pub(super) type Outcomes<'a> = Result<Vec<TopicWork<'a, Outcome>>, BoxFuture<Vec<TopicWork<'static, Outcome>>>>;
