//! Keeps batches with acks=0 until a migration releases their topic, because their producers would not retry.
//!
//! Such a request overlaps with no other, so a connection parks one at most, and TCP delays the rest in order.

use std::sync::Arc;

use ottla_config::memory::Part;
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::before;

use super::{Attempt, Met, NotWritten, Reason};
use crate::counts::BrokerCount;
use crate::partition::{Partition, Written};
use crate::produce::{ProduceOptions, Produced};
use crate::replicas::Replicas;

/// The memory of a broker's parked batches. They are not in the backlog, where they would keep out the imports that they
/// wait for. Under a memory limit they get no more than the backlog does.
const BYTES_MAX: u64 = 32 << 20;

/// About what a parked batch takes besides its bytes.
const OVERHEAD_BYTES: u64 = 1024;

/// The default of `delivery.timeout.ms`, for which other producers retry.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// Reports a parked batch as lost when it is dropped, unless the batch was appended.
struct Parked {
    replicas: Arc<Replicas>,
    partition: Arc<Partition>,
    loss: Option<&'static str>,
}

/// Copies the batch of an attempt, and submits it again when its topic's hold ends.
pub(crate) fn park(attempt: &Attempt<'_>) -> Produced {
    let (replicas, partition) = (Arc::clone(attempt.replicas), Arc::clone(attempt.partition));
    let usage = &attempt.replicas.admission.parked;
    let charge = usage.charge(attempt.batch.len() as u64 + OVERHEAD_BYTES);
    let is_full = BYTES_MAX.min(replicas.env.view.usage(Part::Backlog).budget()) < usage.bytes();
    let mut parked = Parked { replicas, partition, loss: Some("its connection was closed") };
    if is_full {
        return Produced::now(Err(parked.lose("too many bytes are waiting", Reason::BacklogFull)));
    }
    let (batch, options, deadline) = (attempt.batch.to_vec(), attempt.options.clone(), attempt.now.instant + WAIT_MAX);
    Produced::later(async move {
        let _charge = charge;
        parked.submit_when_released(&batch, &options, deadline).await
    })
}

impl Parked {
    async fn submit_when_released(
        &mut self,
        batch: &[u8],
        options: &ProduceOptions,
        deadline: Instant,
    ) -> Result<Written, NotWritten> {
        let released = before(self.replicas.env.disks.runtime().sleep_until(deadline), self.partition.released()).await;
        released
            .ok_or_else(|| self.lose("`ottla migrate release` did not follow in time", Reason::TimedOut))?
            .map_err(|_| self.lose("this broker no longer leads the partition", Reason::NotLeader))?;
        let (met, now) = (Met { release: true, ..Met::default() }, self.replicas.env.now());
        let outcome = self.replicas.submit(Arc::clone(&self.partition), batch, options, met, now).outcome().await;
        self.loss = outcome.as_ref().err().map(|refused| refused.code.name());
        outcome
    }

    fn lose(&mut self, why: &'static str, reason: Reason) -> NotWritten {
        self.loss = Some(why);
        self.replicas.admission.refuse(reason)
    }
}

impl Drop for Parked {
    fn drop(&mut self) {
        let Some(why) = self.loss else { return };
        self.replicas.counts.add(BrokerCount::DroppedHeldBatches, 1);
        let partition = &self.partition.name;
        self.replicas.admission.log.write(self.replicas.env.now().instant, |omitted_before| {
            tracing::warn!(%partition, omitted_before, "dropped a batch with acks=0 that waited for a migration: {why}");
        });
    }
}
