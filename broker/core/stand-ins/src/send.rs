//! The stand-in's side: it takes a client's batches into the outbox. `ship` uploads them, and `stream` delivers them.

mod ship;
mod stream;

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_replicas::admission::{NotWritten, Reason};
use ottla_replicas::partition::Acks;
use ottla_replicas::produce::Relayed;
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, PartitionIndex, TopicId};
use ottla_waiting::{Account, BoxFuture};

use crate::choice;
use crate::outbox::{Entry, Outbox, Room};
use crate::produce::{Batch, Outcome, Produce, RequestFields};
use crate::stand_ins::StandIns;

/// The size at which a delivery is full, unless `socket.request.max.bytes` is lower. It may have to carry its batches.
const DELIVERY_BYTES_MAX: usize = 8 << 20;

/// How often a stopping broker looks at its outbox.
const SETTLE_INTERVAL: Duration = Duration::from_millis(10);

/// The batches of a request, after [`StandIns::enqueue`].
pub struct Enqueued {
    /// For each batch, its outcome, or `None` if it takes the ordinary path. Dropping an outcome cancels nothing.
    pub outcomes: Vec<Option<BoxFuture<Outcome>>>,
    /// Whether the connection may send more before these have their outcomes.
    pub may_overlap: bool,
}

/// Where a queued batch goes.
struct Destination {
    leader: NodeId,
    epoch: LeaderEpoch,
    /// It is queued only because it must not overtake an earlier batch.
    is_queued_only: bool,
}

impl StandIns {
    /// Returns whether a local partition is or was diskless. All others take the ordinary path.
    pub fn concerns(&self, topic: TopicId, index: PartitionIndex) -> bool {
        self.replicas.get(topic, index).is_ok_and(|partition| partition.may_have_stand_ins())
    }

    /// Takes those authorized batches of a request that go through the store.
    pub fn enqueue(
        self: &Arc<Self>,
        image: &Image,
        fields: &RequestFields,
        batches: &[(TopicId, PartitionIndex, &[u8])],
    ) -> Enqueued {
        let room = self.room(fields);
        let (mut by_leader, mut may_overlap) = (BTreeMap::<_, Vec<_>>::new(), room == Room::Plenty);
        let take = |&(topic, index, bytes): &(TopicId, PartitionIndex, &[u8])| -> Option<BoxFuture<Outcome>> {
            let Destination { leader, epoch, is_queued_only } = self.destination(image, fields, topic, index)?;
            let refusal = self.refusal(fields, (topic, index), bytes.len(), room);
            // The pause empties the queue, so that the next batch takes the ordinary path.
            may_overlap &= !is_queued_only && refusal.is_none();
            if let Some(refusal) = refusal {
                return Some(Box::pin(ready(Err(self.replicas.admission.refuse(refusal)))));
            }
            let ((reply, outcome), relayed) = (oneshot::channel(), Relayed { pointer: None, follows_refusal: false });
            let batch = Batch { topic, index, epoch, bytes: self.courier.copy(bytes), relayed };
            by_leader.entry(leader).or_default().push((batch, reply));
            Some(Box::pin(async { outcome.await.unwrap_or_else(|_| Err(stream::LOST.into())) }))
        };
        let outcomes = batches.iter().map(take).collect();
        let only = match batches {
            [(topic, index, _)] if fields.acks != Acks::None => Some((*topic, *index)),
            _ => None,
        };
        by_leader.into_iter().for_each(|(leader, batches)| self.split(leader, fields, only, batches));
        Enqueued { outcomes, may_overlap }
    }

    /// Waits, within a bound, until the produces that are queued now have their outcomes. Later ones travel at once, as
    /// bytes. A broker calls this when it stops, because its clients would otherwise lose or repeat a window of records.
    pub async fn settle(&self) {
        self.courier.retire();
        let ends = self.outbox.read(Outbox::ends);
        self.wait_while(|outbox| outbox.has_produce_before(&ends)).await;
    }

    /// Waits, within a bound, until the leaders have taken all produces. They refuse those of a broker that has left.
    pub async fn finish_deliveries(&self) {
        self.wait_while(Outbox::has_undelivered).await;
    }

    async fn wait_while(&self, condition: impl Fn(&Outbox) -> bool) {
        let deadline = self.now() + self.replicas.diskless_delay_max();
        while self.outbox.read(&condition) && self.now() < deadline {
            self.disks.sleep(SETTLE_INTERVAL).await;
        }
    }

    fn room(&self, fields: &RequestFields) -> Room {
        let within = |bytes| self.outbox.read(|outbox| outbox.room(fields.connection, bytes));
        match within(self.budget_bytes()) {
            // A refused batch would be lost. Beyond the budget, its request keeps its memory, which slows producers down.
            Room::None if fields.acks == Acks::None && within(self.budget_bytes().saturating_mul(4)) != Room::None => {
                Room::Little
            }
            room => room,
        }
    }

    fn destination(
        &self,
        image: &Image,
        fields: &RequestFields,
        id: TopicId,
        index: PartitionIndex,
    ) -> Option<Destination> {
        let topic = image.topics.get(id)?;
        let partition = topic.partition(index)?;
        let to = |leader, is_queued_only| Destination { leader, epoch: partition.leader_epoch, is_queued_only };
        if partition.leader != Some(self.own()) {
            return self
                .leader_if_standing_in(image, id, index)
                .filter(|_| fields.is_routed)
                .map(|leader| to(leader, false));
        }
        // A batch that is appended before its upload would delay those of other zones by a second window.
        let crosses = choice::is_diskless(image, topic) && choice::candidates(image, partition).next().is_some();
        let is_queued = crosses || self.outbox.read(|outbox| outbox.has_batch(fields.connection, id, index));
        is_queued.then(|| to(self.own(), !crosses))
    }

    /// A batch that fits no request would end the stream that other clients share.
    fn refusal(
        &self,
        fields: &RequestFields,
        place: (TopicId, PartitionIndex),
        bytes: usize,
        room: Room,
    ) -> Option<NotWritten> {
        let of_request = (self.view.config().network.request_bytes_max as usize).saturating_sub(fields.size_of(0));
        let of_topic = self.replicas.get(place.0, place.1).map_or(usize::MAX, |one| one.message_bytes_max());
        let (limit, key) = (of_topic, "max.message.bytes").min((of_request, "socket.request.max.bytes"));
        if limit < bytes {
            return Some(Reason::TooLarge.with(format_args!("{key}: a batch may have {limit} bytes (got {bytes})")));
        }
        if room == Room::None {
            self.view.usage(Part::Store).count_refusal();
            return Some(Reason::BacklogFull.into());
        }
        None
    }

    /// Adds the batches for one leader to the outbox, as produces that each fit a delivery. `only` is the partition of
    /// a request that may come from a blocked producer.
    fn split(
        self: &Arc<Self>,
        leader: NodeId,
        fields: &RequestFields,
        only: Option<(TopicId, PartitionIndex)>,
        batches: Vec<(Batch, oneshot::Sender<Outcome>)>,
    ) {
        let is_ready = !fields.is_routed || !self.courier.admits();
        let (mut left, bytes_max) = (batches.into_iter().peekable(), self.delivery_bytes_max());
        while let Some(first) = left.next() {
            let now = self.now();
            let is_blocked = self.paces.with(|paces| paces.on_produce(fields.connection, only, now));
            // The batch of a client that is not routed takes the allowance after its append.
            let is_urgent =
                is_blocked && (!fields.is_routed || self.courier.take_allowance(first.0.bytes.len() as u32));
            let mut bytes = fields.size_of(first.0.bytes.len());
            let fitting = std::iter::from_fn(|| {
                left.next_if(|(batch, _)| {
                    bytes += fields.size_of(batch.bytes.len());
                    bytes <= bytes_max
                })
            });
            let (batches, replies) = std::iter::once(first).chain(fitting).unzip();
            let produce = Produce { fields: fields.clone(), batches, is_urgent };
            let is_ready = is_ready || is_urgent;
            self.push(leader, Entry { produce, replies, account: Account::current(), is_ready }, is_blocked);
        }
    }

    fn delivery_bytes_max(&self) -> usize {
        DELIVERY_BYTES_MAX.min(self.view.config().network.request_bytes_max as usize).min(self.budget_bytes() / 8)
    }

    fn budget_bytes(&self) -> usize {
        self.view.config().memory_budget(Part::Store) as usize
    }

    fn push(self: &Arc<Self>, leader: NodeId, entry: Entry, is_blocked: bool) {
        let starts = if entry.is_ready {
            self.outbox.update_and_wake(|outbox| outbox.push(leader, entry)).0
        } else {
            self.outbox.update(|outbox| outbox.push(leader, entry))
        };
        if let Some(serial) = starts.stream {
            self.spawn(Arc::clone(self).run_stream(leader, serial));
        }
        if starts.packing {
            self.spawn(Arc::clone(self).ship_until_idle(is_blocked));
        }
    }
}
