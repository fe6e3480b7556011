//! Keeps batches with acks=0 until a migration releases their topic, because their producers would not retry.
//!
//! Such a request overlaps with no other, so a connection parks one at most, and TCP holds back the rest in order.

use std::sync::Arc;

use ottla_config::memory::Part;
use ottla_vocabulary::{Duration, Now};
use ottla_waiting::before;
use ottla_wire::ErrorCode;

use super::{ProduceOptions, Produced, Stage};
use crate::counts::BrokerCount;
use crate::partition::{NotWritten, Partition, Written};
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

impl Replicas {
    /// Copies a batch, and appends it when its topic's hold ends.
    pub(super) fn park_batch(
        self: &Arc<Self>,
        partition: Arc<Partition>,
        batch: &[u8],
        options: &ProduceOptions,
        now: Now,
    ) -> Produced {
        let mut parked = Parked { replicas: Arc::clone(self), partition, loss: Some("its connection was closed") };
        let charge = self.parked.charge(batch.len() as u64 + OVERHEAD_BYTES);
        if BYTES_MAX.min(self.view.usage(Part::Backlog).budget()) < self.parked.bytes() {
            return Produced::now(Err(parked.lose("too many bytes are waiting", ErrorCode::NotEnoughReplicas)));
        }
        let batch = batch.to_vec();
        let options = options.clone();
        let stage = Stage::Other(Box::pin(async move {
            let _charge = charge;
            parked.append_when_released(&batch, &options, now).await
        }));
        Produced { is_appended: false, is_appended_later: None, stage }
    }
}

impl Parked {
    async fn append_when_released(
        &mut self,
        batch: &[u8],
        options: &ProduceOptions,
        arrived: Now,
    ) -> Result<Written, NotWritten> {
        let deadline = self.replicas.disks.runtime().sleep_until(arrived.instant + WAIT_MAX);
        let released = before(deadline, self.partition.released()).await;
        released
            .ok_or_else(|| self.lose("`ottla migrate release` did not follow in time", ErrorCode::RequestTimedOut))?
            .map_err(|code| self.lose("this broker no longer leads the partition", code))?;
        let now = self.replicas.disks.runtime().now();
        let outcome = self.replicas.produce_to(Arc::clone(&self.partition), batch, options, now).outcome().await;
        self.loss = outcome.as_ref().err().map(|refused| refused.code.name());
        outcome
    }

    fn lose(&mut self, why: &'static str, code: ErrorCode) -> NotWritten {
        self.loss = Some(why);
        code.into()
    }
}

impl Drop for Parked {
    fn drop(&mut self) {
        let Some(why) = self.loss else { return };
        self.replicas.counts.add(BrokerCount::DroppedHeldBatches, 1);
        let partition = &self.partition.name;
        self.replicas.refusals.write(self.replicas.disks.runtime().now().instant, |omitted_before| {
            tracing::warn!(%partition, omitted_before, "dropped a batch with acks=0 that waited for a migration: {why}");
        });
    }
}
