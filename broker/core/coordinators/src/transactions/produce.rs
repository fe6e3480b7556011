//! Producing in a transaction. A batch for a partition in which its transaction is open is appended at once. The others wait
//! while the coordinator is asked about all of them together.

use std::sync::Arc;

use ottla_records::{BatchHeader, BatchView};
use ottla_replicas::admission::{NotWritten, Reason};
use ottla_replicas::partition::{FirstBatch, Partition, Verification};
use ottla_replicas::produce::{ProduceOptions, Produced};
use ottla_transactions::{Producer, TransactionVersion, TransactionalId};
use ottla_vocabulary::{Now, PartitionIndex, TopicId};
use ottla_waiting::backlog::Waiting;
use ottla_waiting::{BoxFuture, MaybeReady, all, before, wake_together};
use ottla_wire::ErrorCode;

use super::{COMMIT_TIMEOUT, Enlistment, Transactions};

/// From this version of Produce on, the broker adds partitions to the transaction.
const ADDS_PARTITIONS: i16 = 12;

/// A batch that waits for its verification.
struct Unverified {
    topic: TopicId,
    partition: Arc<Partition>,
    bytes: Waiting,
}

type Verified = Result<Verification, NotWritten>;

impl Transactions {
    /// Appends the batches of a request that has transactional ones, and returns them in order. Does not wait for their commits.
    pub fn produce(
        &self,
        id: &str,
        batches: &[(TopicId, PartitionIndex, &[u8])],
        options: ProduceOptions,
        now: Now,
    ) -> MaybeReady<Vec<Produced>> {
        let (replicas, version) =
            (&self.shared.replicas, TransactionVersion::of_request(options.version, ADDS_PARTITIONS));
        let mut producers =
            batches.iter().filter_map(|(_, _, bytes)| transactional(bytes)).map(|one| producer_of(&one));
        let producer = producers.next().unwrap_or(Producer::NONE);
        if producers.any(|other| other != producer) {
            let refuse = |_| replicas.refuse(ErrorCode::InvalidProducerIdMapping);
            return MaybeReady::Now(batches.iter().map(refuse).collect());
        }
        let (mut waiting, mut verifications) = (Vec::new(), Vec::new());
        let mut begin = |topic, index, bytes| {
            let Some(header) = transactional(bytes).filter(|_| self.enlists(version)) else {
                return Ok(Some(replicas.produce(topic, index, bytes, &options, now)));
            };
            let (partition, first) =
                (replicas.get(topic, index)?, FirstBatch { producer, sequence: header.base_sequence, version });
            match partition.soon(&self.shared.disks, move |partition| partition.verification(first, now.instant)) {
                MaybeReady::Now(Ok(verification @ Verification::Open)) => {
                    let options = ProduceOptions { verification, ..options.clone() };
                    Ok(Some(replicas.produce(topic, index, bytes, &options, now)))
                }
                MaybeReady::Now(Err(refused)) => Err(refused),
                verification => {
                    let bytes =
                        partition.copy_to_backlog(bytes, options.acks, now.instant).ok_or(Reason::BacklogFull)?;
                    waiting.push(Unverified { topic, partition, bytes });
                    verifications.push(verification);
                    Ok(None)
                }
            }
        };
        let begun = batches.iter().map(|&(topic, index, bytes)| {
            begin(topic, index, bytes).unwrap_or_else(|refusal| Some(replicas.refuse(refusal)))
        });
        let begun: Vec<Option<Produced>> = begun.collect();
        if waiting.is_empty() {
            return MaybeReady::Now(begun.into_iter().flatten().collect());
        }
        let adds = version.bumps_epoch().then_some(version);
        let (this, enlistment) =
            (self.clone(), Enlistment { id: TransactionalId::new(id), producer, partitions: Vec::new(), adds });
        MaybeReady::Later(Box::pin(async move {
            // With acks=1 a client may send a timeout of zero.
            let timeout = options.timeout.max(COMMIT_TIMEOUT);
            let has_overflow = waiting.iter().any(|batch| batch.bytes.is_overflow());
            let deadline = this.shared.disks.sleep(if has_overflow { COMMIT_TIMEOUT } else { timeout });
            let verified = before(deadline, this.verify(enlistment, &waiting, verifications)).await;
            let mut verified = waiting.into_iter().zip(verified.unwrap_or_default());
            let mut append_next = || match verified.next() {
                Some((batch, verified)) => this.append(&batch, verified, &options, now),
                None => this.shared.replicas.refuse(Reason::TimedOut),
            };
            wake_together(|| begun.into_iter().map(|begun| begun.unwrap_or_else(&mut append_next)).collect())
        }))
    }

    /// Asks the coordinator about the partitions that have issued a guard.
    async fn verify(
        &self,
        mut enlistment: Enlistment,
        waiting: &[Unverified],
        verifications: Vec<MaybeReady<Verified>>,
    ) -> Vec<Verified> {
        let mut verified =
            all(verifications.into_iter().map(|one| Box::pin(one.get()) as BoxFuture<Verified>).collect()).await;
        let guarded: Vec<usize> =
            (0..waiting.len()).filter(|one| matches!(verified[*one], Ok(Verification::Guarded(_)))).collect();
        if guarded.is_empty() {
            return verified;
        }
        enlistment.partitions.extend(guarded.iter().map(|one| waiting[*one].partition.name.clone()));
        let adds = enlistment.adds.is_some();
        for (one, code) in guarded.into_iter().zip(self.enlist(enlistment).await) {
            if code != ErrorCode::None {
                verified[one] = Err(not_enlisted(code, adds));
            }
        }
        verified
    }

    /// Appends a batch that has waited, within the remaining time of a request that arrived at `received`.
    fn append(&self, batch: &Unverified, verified: Verified, options: &ProduceOptions, received: Now) -> Produced {
        let now = self.shared.disks.runtime().now();
        let timeout = options.timeout.saturating_sub(now.instant.since(received.instant));
        match verified {
            Ok(verification) => {
                let options = ProduceOptions { verification, timeout, ..options.clone() };
                self.shared.replicas.produce(batch.topic, batch.partition.index(), &batch.bytes, &options, now)
            }
            Err(refusal) => self.shared.replicas.refuse(refusal),
        }
    }
}

/// Returns the header of a transactional batch. Malformed bytes are rejected later, by validation.
fn transactional(bytes: &[u8]) -> Option<BatchHeader> {
    BatchView::parse(bytes).ok().map(|batch| *batch.header()).filter(|header| header.attributes.is_transactional())
}

fn producer_of(header: &BatchHeader) -> Producer {
    Producer { id: header.producer_id, epoch: header.producer_epoch }
}

/// Translates a coordinator's error for a producer.
fn not_enlisted(code: ErrorCode, adds: bool) -> NotWritten {
    match code {
        ErrorCode::ConcurrentTransactions if adds => code.into(),
        ErrorCode::ConcurrentTransactions
        | ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator
        // The coordinator does not know this partition, or another of the request, yet.
        | ErrorCode::UnknownTopicOrPartition
        | ErrorCode::OperationNotAttempted => {
            Reason::Unverified.with(format_args!("Unable to verify that the partition is part of the transaction: {}", code.name()))
        }
        ErrorCode::InvalidTxnState | ErrorCode::TransactionAbortable => {
            NotWritten { code, ..Reason::NotInTransaction.with("Partition was not added to the transaction") }
        }
        _ => code.into(),
    }
}
