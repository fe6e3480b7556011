//! The stand-in's side: it takes a client's batches into the outbox. `ship` uploads them, and `stream` delivers them.

mod ship;
mod stream;

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_channel::oneshot;
use ottla_commit_log::Files;
use ottla_metadata::Image;
use ottla_replicas::produce::Relayed;
use ottla_vocabulary::{LeaderEpoch, NodeId, PartitionIndex, TopicId};
use ottla_waiting::BoxFuture;
use ottla_wire::ErrorCode;

use crate::choice;
use crate::outbox::{Entry, Outbox};
use crate::produce::{Batch, Outcome, Produce, Terms};
use crate::stand_ins::StandIns;

/// From this many held bytes on, each connection waits for its response before it adds more. With a store like S3, that
/// is at about 200 MiB/s.
const PAUSE_BYTES: usize = 64 << 20;

/// From this many on, batches are refused with an error that clients retry.
const HELD_BYTES_MAX: usize = 256 << 20;

/// The batches of a request, after [`StandIns::hold`].
pub struct Held {
    /// For each batch, its outcome, or `None` if it takes the ordinary path. Dropping an outcome cancels nothing.
    pub outcomes: Vec<Option<BoxFuture<Outcome>>>,
    /// Whether the connection may send more before these have their outcomes.
    pub may_overlap: bool,
}

/// Where a held batch goes.
struct Destination {
    leader: NodeId,
    epoch: LeaderEpoch,
    /// It is held only because it must not overtake an earlier batch.
    is_queued_only: bool,
}

impl<F: Files> StandIns<F> {
    /// Takes those authorized batches of a routed client that go through the store.
    pub fn hold(self: &Arc<Self>, image: &Image, terms: &Terms, batches: &[(TopicId, PartitionIndex, &[u8])]) -> Held {
        let held_bytes = self.outbox.read(Outbox::bytes);
        let (mut entries, mut may_overlap) = (BTreeMap::new(), held_bytes < PAUSE_BYTES);
        let take = |&(topic, index, bytes): &(TopicId, PartitionIndex, &[u8])| -> Option<BoxFuture<Outcome>> {
            let Destination { leader, epoch, is_queued_only } = self.destination(image, terms, topic, index)?;
            // The pause empties the queue, so that the next batch takes the ordinary path.
            may_overlap &= !is_queued_only;
            if HELD_BYTES_MAX <= held_bytes {
                return Some(Box::pin(ready(Err(ErrorCode::RequestTimedOut.into()))));
            }
            let entry = entries.entry(leader).or_insert_with(|| Entry {
                produce: Produce { terms: terms.clone(), batches: Vec::new() },
                replies: Vec::new(),
                is_ready: !self.courier.admits(),
            });
            let ((reply, outcome), relayed) = (oneshot::channel(), Relayed { pointer: None, follows_refusal: false });
            entry.produce.batches.push(Batch { topic, index, epoch, bytes: Bytes::copy_from_slice(bytes), relayed });
            entry.replies.push(reply);
            Some(Box::pin(async { outcome.await.unwrap_or_else(|_| Err(stream::LOST.into())) }))
        };
        let outcomes = batches.iter().map(take).collect();
        entries.into_iter().for_each(|(leader, entry)| self.push(leader, entry));
        Held { outcomes, may_overlap }
    }

    fn destination(&self, image: &Image, terms: &Terms, id: TopicId, index: PartitionIndex) -> Option<Destination> {
        let topic = image.topics.get(id)?;
        let partition = topic.partition(index)?;
        let to = |leader, is_queued_only| Destination { leader, epoch: partition.leader_epoch, is_queued_only };
        if partition.leader != Some(self.own()) {
            return self.represented(image, id, index).map(|leader| to(leader, false));
        }
        // A batch that is appended before its upload would delay those of other zones by a second window.
        let crosses = choice::is_diskless(image, topic) && choice::candidates(image, partition).next().is_some();
        (crosses || self.outbox.read(|outbox| outbox.holds(terms.connection, id, index)))
            .then(|| to(self.own(), !crosses))
    }

    fn push(self: &Arc<Self>, leader: NodeId, entry: Entry) {
        let starts = if entry.is_ready {
            self.outbox.update_and_wake(|outbox| outbox.push(leader, entry)).0
        } else {
            self.outbox.update(|outbox| outbox.push(leader, entry))
        };
        if let Some(serial) = starts.stream {
            self.spawn(Arc::clone(self).run_stream(leader, serial));
        }
        if starts.packing {
            self.spawn(Arc::clone(self).ship_until_idle());
        }
    }
}
