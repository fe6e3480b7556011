//! The leader's side: it downloads the batches of a delivery, and gives them to the ordinary produce path.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_replicas::openings::OpeningBatch;
use ottla_replicas::partition::{Acks, Admission};
use ottla_replicas::produce::{Expansion, OWN_WORK_MIN, ProduceOptions, Relayed};
use ottla_vocabulary::{Duration, Instant, NodeId, Offset, TopicPartition};
use ottla_waiting::{BoxFuture, Watched, all, before, ranks};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse};

use crate::intake::Intake;
use crate::messages;
use crate::produce::{Batch, Outcome, Produce, Receipt, Refusal, StreamId, Terms};
use crate::stand_ins::StandIns;

/// How long a request waits for receipts. It is far below the stand-in's timeout.
const RECEIPT_WAIT: Duration = Duration::from_secs(1);

impl<F: Files> StandIns<F> {
    /// Handles an announcement, a delivery or a wait for receipts. The caller has authorized the sender.
    pub fn handle(self: &Arc<Self>, request: &FetchRequest<'_>) -> BoxFuture<FetchResponse<'static>> {
        if !request.announced.is_empty() {
            self.courier.prefetch(request.announced.iter().filter_map(|range| messages::pointer(&range)).collect());
            return Box::pin(ready(FetchResponse::default()));
        }
        let (stream, produces) = messages::read_delivery(request, self.now());
        let (this, first, seen) = (Arc::clone(self), request.delivery.first_number, request.delivery.receipts_seen);
        Box::pin(async move {
            messages::response(if produces.is_empty() {
                this.receipts(stream, first, seen).await
            } else {
                this.download(produces)
                    .await
                    .and_then(|produces| this.take(stream, first, produces))
                    .map(|()| Vec::new())
            })
        })
    }

    async fn download(&self, mut produces: Vec<Produce>) -> Result<Vec<Produce>, Refusal> {
        let mut pointed = (Vec::new(), Vec::new());
        for Batch { bytes, relayed, .. } in produces.iter_mut().flat_map(|produce| &mut produce.batches) {
            pointed.extend(relayed.pointer.map(|pointer| (pointer, bytes)));
        }
        for (run, bytes) in self.courier.obtain(&pointed.0).await.into_iter().zip(pointed.1) {
            *bytes = run.ok_or(Refusal::NeedsBytes)?;
        }
        Ok(produces)
    }

    /// Puts produces, whose batches are here, into their lines.
    pub(crate) fn take(self: &Arc<Self>, stream: StreamId, first: i64, produces: Vec<Produce>) -> Result<(), Refusal> {
        let intake = self.intake(stream.stand_in);
        for connection in intake.update(|intake| intake.take(stream, first, produces))? {
            self.spawn(Arc::clone(self).run_line(Arc::clone(&intake), connection));
        }
        Ok(())
    }

    /// Waits a while for [`Intake::receipts`].
    pub(crate) async fn receipts(&self, stream: StreamId, delivered: i64, seen: i64) -> Result<Vec<Receipt>, Refusal> {
        let intake = self.intake(stream.stand_in);
        let found = intake.until(Offset::ZERO, |intake, _| {
            Some(intake.receipts(stream, delivered, seen)).filter(|found| !found.as_ref().is_ok_and(Vec::is_empty))
        });
        before(self.disks.sleep(RECEIPT_WAIT), found).await.unwrap_or(Ok(Vec::new()))
    }

    /// Keeps a producer's second batch from overtaking a first one that it will send again.
    pub(crate) fn note_opening(&self, opening: Option<OpeningBatch>, outcome: &Outcome) {
        if let Some(opening) = opening {
            let error = outcome.as_ref().err().map(|refused| refused.code);
            self.replicas.refused_openings.on_outcome(opening, error, self.now());
        }
    }

    fn intake(&self, stand_in: NodeId) -> Arc<Watched<Intake>> {
        let new = || Arc::new(Watched::new(ranks::TABLE, Intake::default(), Offset::ZERO));
        self.intakes.with(|intakes| Arc::clone(intakes.entry(stand_in).or_insert_with(new)))
    }

    /// As on a connection of its own, a produce begins when the one before it is appended or has its outcomes.
    async fn run_line(self: Arc<Self>, intake: Arc<Watched<Intake>>, connection: u32) {
        while let Some((stream, number, produce)) = intake.update(|intake| intake.pop(connection)) {
            let (outcomes, is_appended) = self.append(&produce);
            let openings = Vec::from_iter(produce.batches.into_iter().map(|batch| batch.opening()));
            let (this, intake) = (Arc::clone(&self), Arc::clone(&intake));
            let finish = async move {
                let outcomes = outcomes.await;
                openings.into_iter().zip(&outcomes).for_each(|(opening, outcome)| this.note_opening(opening, outcome));
                drop(intake.update_and_wake(|intake| intake.on_finished(stream, (number, outcomes))));
            };
            if is_appended { self.spawn(finish) } else { finish.await }
        }
    }

    /// Returns the outcomes of a produce, and whether all its batches are in their logs already.
    fn append(&self, Produce { terms, batches }: &Produce) -> (BoxFuture<Vec<Outcome>>, bool) {
        let now = self.disks.runtime().now();
        let (mut admitted, mut relayed) = (Vec::new(), BTreeMap::<TopicPartition, Relayed>::new());
        let checks = Vec::from_iter(batches.iter().map(|batch| {
            let name = self.check(terms, batch, now.instant)?;
            // Two batches for one partition cannot share a pointer.
            relayed.entry(name).and_modify(|first| first.pointer = None).or_insert(batch.relayed);
            admitted.push((batch.topic, batch.index, &batch.bytes[..]));
            Ok::<_, ErrorCode>(())
        }));
        let options = ProduceOptions {
            version: terms.version,
            acks: terms.acks,
            timeout: terms.remaining(now.instant),
            admission: Admission::Unchecked,
            expansion: Expansion::new(true),
            relayed: Some(Arc::new(relayed)),
        };
        let mut appended = 0;
        let written = if let Some(id) = &terms.transactional_id {
            self.transactions.produce(id, &admitted, options, now)
        } else {
            let produce = |(topic, index, bytes)| -> BoxFuture<Outcome> {
                let produced = self.replicas.produce(topic, index, bytes, &options, now);
                appended += usize::from(produced.is_appended);
                Box::pin(produced.outcome.get())
            };
            Box::pin(all(admitted.into_iter().map(produce).collect()))
        };
        let outcomes = async move {
            let mut written = written.await.into_iter();
            let outcome =
                |check: Result<(), ErrorCode>| check.map(|()| written.next().expect("each batch has an outcome"))?;
            checks.into_iter().map(outcome).collect()
        };
        (Box::pin(outcomes), appended == batches.len())
    }

    /// Returns the name of a batch's partition, unless its producer may have sent later batches another way.
    fn check(&self, terms: &Terms, batch: &Batch, now: Instant) -> Result<TopicPartition, ErrorCode> {
        let partition = self.replicas.get(batch.topic, batch.index)?;
        if batch.epoch < partition.led_since() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if terms.acks != Acks::None && terms.timeout.max(OWN_WORK_MIN) < now.since(terms.arrived) {
            return Err(ErrorCode::RequestTimedOut);
        }
        Ok(partition.name.clone())
    }
}
