//! Deleting records from the start of partitions, on all replicas.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{Checkpoint, FileFault};
use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicId};
use ottla_waiting::{MaybeReady, Work, before};
use ottla_wire::ErrorCode;

use crate::partition::Partition;
use crate::produce::OWN_WORK_MIN;
use crate::replicas::Replicas;

/// How often a shared checkpoint is attempted. One is skipped when another log of the directory is truncated or created at that moment.
const CHECKPOINT_ATTEMPTS: usize = 2;

impl Replicas {
    /// Advances a partition's log start offset to `up_to`, or to the high watermark for −1. Completes with the new
    /// start once it is durable on every replica that may be elected. Until then, a restart or a new leader
    /// could bring the records back.
    pub fn delete_records(
        self: &Arc<Self>,
        topic: TopicId,
        index: PartitionIndex,
        up_to: Offset,
        timeout: Duration,
    ) -> MaybeReady<Result<Offset, ErrorCode>> {
        let partition = match self.get(topic, index) {
            Ok(partition) => partition,
            Err(code) => return MaybeReady::Now(Err(code)),
        };
        let deleted = partition.soon(&self.env.disks, move |partition| partition.delete_records(up_to));
        if let MaybeReady::Now(Err(code)) = deleted {
            return MaybeReady::Now(Err(code));
        }
        let (this, own_deadline) = (Arc::clone(self), self.env.disks.sleep(timeout.max(OWN_WORK_MIN)));
        let deadline = self.env.disks.sleep(timeout);
        MaybeReady::Later(Box::pin(async move {
            let start = deleted.get().await?;
            let (disks, of) = (this.env.disks.clone(), Arc::clone(&partition));
            let stored =
                disks.run_cancellable(partition.disk(), Work::Upkeep, move || this.checkpoint_start(&of, start));
            before(own_deadline, stored).await.ok_or(ErrorCode::RequestTimedOut)??;
            before(deadline, partition.is_deleted(start)).await.ok_or(ErrorCode::RequestTimedOut)?.map(|()| start)
        }))
    }

    /// Makes a follower's log start durable in the background, if it is above the one reported. Returns whether it is.
    pub(crate) fn store_start(self: &Arc<Self>, partition: &Arc<Partition>, reported: Offset) -> bool {
        let start = partition.status().log_start;
        if reported < start && !partition.is_storing_start.swap(true, Ordering::AcqRel) {
            let this = Arc::clone(self);
            let partition = Arc::clone(partition);
            self.env.disks.queue(partition.disk(), Work::Upkeep, move || {
                if let Ok(stored) = this.checkpoint_start(&partition, start) {
                    // The log may have restarted at an earlier offset meanwhile.
                    partition.with_log(|log| {
                        partition.durable_start.store(stored.min(log.partition_start()).0, Ordering::Release);
                    });
                }
                partition.is_storing_start.store(false, Ordering::Release);
            });
        }
        reported < start
    }

    /// Checkpoints a log start offset. Returns the stored offset, which is lower if the log was reset meanwhile. One
    /// write covers all waiting partitions of the directory. A full disk counts as success.
    fn checkpoint_start(&self, partition: &Partition, start: Offset) -> Result<Offset, ErrorCode> {
        for _ in 0..CHECKPOINT_ATTEMPTS {
            let positions = partition.with_log(|log| log.positions()).ok_or(ErrorCode::NotLeaderOrFollower)?;
            let directory = partition.directory();
            if positions.is_start_on_disk || start <= directory.checkpointed(&partition.name).log_start {
                return Ok(start.min(positions.log_start));
            }
            self.checkpoint(directory.place, Checkpoint::LogStarts);
        }
        let directory = partition.directory();
        let points = directory.recovery_points.as_ref().filter(|_| directory.health.failure().is_none());
        let points = points.ok_or(ErrorCode::KafkaStorageError)?;
        let stored = partition.with_log(|log| (log.partition_start(), points.store_start(&partition.name, log)));
        let (log_start, written) = stored.ok_or(ErrorCode::NotLeaderOrFollower)?;
        if let Err(error) = written {
            directory.health.on_refusal(&error);
            // A full disk cannot take a checkpoint, and deleting records is the way to free space. The periodic checkpoint
            // catches up later, as in Kafka.
            if error.fault != FileFault::Full || directory.health.failure().is_some() {
                return Err(ErrorCode::KafkaStorageError);
            }
        }
        Ok(start.min(log_start))
    }
}
