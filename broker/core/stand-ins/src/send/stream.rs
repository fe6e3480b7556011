//! The task of one stream. One request at a time delivers produces, and another one waits for their receipts, so a batch
//! whose commit is slow delays no other client.

use std::sync::Arc;

use ottla_peers::{PeerError, Peers};
use ottla_records::BatchHeader;
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, NodeId, Offset};
use ottla_waiting::before;
use ottla_wire::{ErrorCode, FetchRequest};

use crate::messages;
use crate::outbox::Entry;
use crate::produce::{Produce, Receipt, Refusal, StreamId};
use crate::stand_ins::StandIns;

/// The error of a batch whose stream has failed. Clients retry, and know that the batch may have been appended.
pub(super) const LOST: ErrorCode = ErrorCode::RequestTimedOut;

/// How long an unused stream keeps its connections. It is far below the default of `connections.max.idle.ms`.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// The time for a leader's answer, besides that for its downloads.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

struct Stream<'a> {
    stand_ins: &'a Arc<StandIns>,
    leader: NodeId,
    id: StreamId,
    peers: Peers,
}

impl StandIns {
    /// Runs a stream until it is idle or has failed.
    pub(super) async fn run_stream(self: Arc<Self>, leader: NodeId, serial: i64) {
        let broker_epoch = self.view.broker_epoch().unwrap_or(BrokerEpoch(-1));
        let id = StreamId { stand_in: self.own(), broker_epoch, serial };
        let stream = Stream { stand_ins: &self, leader, id, peers: self.peers.another() };
        if before(Box::pin(stream.collect_receipts()), Box::pin(stream.deliver_until_idle())).await == Some(Ok(())) {
            return;
        }
        // The next stream must not begin before the losses are noted.
        while !self.outbox.update(|outbox| outbox.end_if_idle(leader)) {
            self.outbox
                .update(|outbox| outbox.drain(leader))
                .into_iter()
                .for_each(|lost| self.reply(lost, Receipt::default()));
        }
    }

    /// Passes outcomes to the client. The batches without one are lost.
    fn reply(&self, Entry { produce, replies, account, .. }: Entry, Receipt { outcomes, busy, .. }: Receipt) {
        let now = self.now();
        self.paces.with(|paces| paces.on_answer(produce.fields.connection, now));
        if let Some(account) = account {
            account.charge(Instant { nanos: self.now().nanos.saturating_sub(busy.as_nanos() as u64) });
        }
        let outcomes = outcomes.into_iter().chain(std::iter::repeat(Err(LOST.into())));
        for ((batch, reply), outcome) in produce.batches.iter().zip(replies).zip(outcomes) {
            self.note_opening(batch.opening(), &outcome);
            drop(reply.send(outcome));
        }
    }
}

impl Stream<'_> {
    async fn deliver_until_idle(&self) -> Result<(), Refusal> {
        let StandIns { outbox, disks, replicas, .. } = &**self.stand_ins;
        let bytes_max = self.stand_ins.delivery_bytes_max();
        loop {
            let next = outbox.until(Offset::ZERO, |outbox, _| outbox.next_delivery(self.leader, bytes_max));
            let Some((first, mut produces)) = before(disks.sleep(IDLE_MAX), next).await else {
                if outbox.update(|outbox| outbox.end_if_idle(self.leader)) {
                    return Ok(());
                }
                continue;
            };
            let (now, end) = (self.stand_ins.now(), first + produces.len() as i64);
            for batch in produces.iter_mut().flat_map(|produce| &mut produce.batches) {
                batch.relayed.follows_refusal = BatchHeader::parse(&batch.bytes)
                    .is_ok_and(|header| replicas.admission.order.would_overtake(&header, batch.index, now));
            }
            self.deliver(first, produces).await?;
            drop(outbox.update_and_wake(|outbox| outbox.on_delivered(self.leader, end)));
        }
    }

    async fn deliver(&self, first: i64, mut produces: Vec<Produce>) -> Result<(), Refusal> {
        if self.is_local() {
            return self.stand_ins.take(self.id, first, produces);
        }
        let max_wait_ms = self.timeout().saturating_sub(ANSWER_TIMEOUT / 2).as_millis() as i32;
        let now = self.stand_ins.now();
        match self.exchange(&FetchRequest { max_wait_ms, ..messages::delivery(self.id, first, &produces, now) }).await {
            Err(Refusal::NeedsBytes) => {}
            result => return result.map(drop),
        }
        produces.iter_mut().flat_map(|produce| &mut produce.batches).for_each(|batch| batch.relayed.pointer = None);
        self.exchange(&messages::delivery(self.id, first, &produces, self.stand_ins.now())).await.map(drop)
    }

    /// Returns only if the stream has failed.
    async fn collect_receipts(&self) {
        let (outbox, mut seen) = (&self.stand_ins.outbox, 0);
        loop {
            let delivered = outbox.until(Offset::ZERO, |outbox, _| outbox.owed(self.leader)).await;
            let receipts = if self.is_local() {
                self.stand_ins.receipts(self.id, delivered, seen).await
            } else {
                self.exchange(&messages::poll(self.id, delivered, seen)).await
            };
            let Ok(receipts) = receipts else { return };
            seen += receipts.len() as i64;
            for receipt in receipts {
                if let Some(entry) = outbox.update(|outbox| outbox.remove(self.leader, receipt.number)) {
                    self.stand_ins.reply(entry, receipt);
                }
            }
        }
    }

    /// Sends a request, and once more if its connection breaks. The numbers make that safe.
    async fn exchange(&self, request: &FetchRequest<'_>) -> Result<Vec<Receipt>, Refusal> {
        let timeout = self.timeout();
        let send = || self.stand_ins.ask_over(&self.peers, self.leader, request, timeout);
        let answer = match send().await {
            Err(PeerError::Lost(_)) => send().await,
            answer => answer,
        };
        answer.and_then(|answer| messages::read_response(&answer.read()?)).unwrap_or_else(|error| {
            tracing::debug!(leader = self.leader.0, "deliver the produces of diskless topics: {error}");
            Err(Refusal::Ended)
        })
    }

    fn timeout(&self) -> Duration {
        ANSWER_TIMEOUT + self.stand_ins.view.config().ottla.diskless.timeout * 2
    }

    /// A broker may be unable to reach its own advertised address.
    fn is_local(&self) -> bool {
        self.leader == self.id.stand_in
    }
}
