//! The leader's side: it downloads the batches of a delivery, and starts a `line` for each client connection.

mod line;

use std::sync::Arc;

use ottla_replicas::admission::OpeningBatch;
use ottla_vocabulary::{Duration, NodeId, Offset};
use ottla_waiting::{BoxFuture, Watched, before, ranks};
use ottla_wire::{FetchRequest, FetchResponse};

use crate::intake::Intake;
use crate::messages;
use crate::produce::{Batch, Outcome, Produce, Receipt, Refusal, StreamId};
use crate::stand_ins::StandIns;

/// How long a request waits for receipts. It is far below the stand-in's timeout.
const RECEIPT_WAIT: Duration = Duration::from_secs(1);

impl StandIns {
    /// Handles an announcement, a delivery or a wait for receipts. The caller has authorized the sender.
    pub fn handle(self: &Arc<Self>, request: &FetchRequest<'_>) -> BoxFuture<FetchResponse<'static>> {
        if !request.announced.is_empty() {
            let downloads =
                self.courier.prefetch(request.announced.iter().filter_map(|range| messages::pointer(&range)).collect());
            return Box::pin(async {
                downloads.await;
                FetchResponse::default()
            });
        }
        let (stream, produces) = messages::read_delivery(request, self.now());
        let (this, first, seen) = (Arc::clone(self), request.delivery.first_number, request.delivery.receipts_seen);
        let wait_ms = request.max_wait_ms;
        Box::pin(async move {
            messages::response(if produces.is_empty() {
                this.receipts(stream, first, seen).await
            } else {
                this.download_within(wait_ms, produces)
                    .await
                    .and_then(|produces| this.take(stream, first, produces))
                    .map(|()| Vec::new())
            })
        })
    }

    /// Asks for bytes before the stand-in gives up, even if this broker's own timeout is longer. A delivery that is
    /// repeated with its bytes names no time.
    async fn download_within(&self, wait_ms: i32, produces: Vec<Produce>) -> Result<Vec<Produce>, Refusal> {
        let download = self.download(produces);
        let Ok(wait_ms @ 1..) = u64::try_from(wait_ms) else { return download.await };
        before(self.disks.sleep(Duration::from_millis(wait_ms)), download).await.unwrap_or(Err(Refusal::NeedsBytes))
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
        // The clients of a stand-in that was frozen or cut off have long sent these batches another way.
        let image = self.view.image();
        let sender = image.cluster.broker(stream.stand_in);
        sender.filter(|broker| !broker.fenced && broker.epoch <= stream.broker_epoch).ok_or(Refusal::Ended)?;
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
            self.replicas.admission.order.on_outcome(opening, outcome.as_ref().err(), self.now());
        }
    }

    fn intake(&self, stand_in: NodeId) -> Arc<Watched<Intake>> {
        let new = || Arc::new(Watched::new(ranks::TABLE, Intake::default(), Offset::ZERO));
        self.intakes.with(|intakes| Arc::clone(intakes.entry(stand_in).or_insert_with(new)))
    }
}
