//! Producing in a transaction. A batch for a partition in which its transaction is open is appended at once. The others are held
//! while the coordinator is asked about all of them together.

use std::sync::Arc;

use ottla_records::{BatchHeader, BatchView};
use ottla_replicas::partition::{Admission, FirstBatch, NotWritten, Partition};
use ottla_replicas::produce::{ProduceOptions, Produced};
use ottla_transactions::{Producer, TransactionVersion, TransactionalId};
use ottla_vocabulary::{Now, PartitionIndex, TopicId};
use ottla_waiting::backlog::Waiting;
use ottla_waiting::{BoxFuture, MaybeReady, all, before, wake_together};
use ottla_wire::ErrorCode;

use super::{COMMIT_TIMEOUT, Enlistment, Transactions};

/// From this version of Produce on, the broker adds partitions to the transaction.
const ADDS_PARTITIONS: i16 = 12;

/// A batch that waits for its admission.
struct Held {
    /// Its index in the request.
    place: usize,
    topic: TopicId,
    partition: Arc<Partition>,
    bytes: Waiting,
}

type Admitted = Result<Admission, NotWritten>;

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
            let refuse = |_| Produced::now(Err(ErrorCode::InvalidProducerIdMapping.into()));
            return MaybeReady::Now(batches.iter().map(refuse).collect());
        }
        let (mut held, mut admissions) = (Vec::new(), Vec::new());
        let mut begin = |place, topic, index, bytes| {
            let Some(header) = transactional(bytes).filter(|_| self.enlists(version)) else {
                return Ok(replicas.produce(topic, index, bytes, &options, now));
            };
            let (partition, first) =
                (replicas.get(topic, index)?, FirstBatch { producer, sequence: header.base_sequence, version });
            match partition.soon(&self.shared.disks, move |partition| partition.admission(first, now.instant)) {
                MaybeReady::Now(Ok(admission @ Admission::Open)) => {
                    Ok(replicas.produce(topic, index, bytes, &ProduceOptions { admission, ..options.clone() }, now))
                }
                MaybeReady::Now(Err(refused)) => Err(refused),
                admission => {
                    let bytes = partition.hold(bytes, options.acks, now.instant).ok_or(ErrorCode::RequestTimedOut)?;
                    held.push(Held { place, topic, partition, bytes });
                    admissions.push(admission);
                    // The outcome unless the batch is admitted in time.
                    Err(ErrorCode::RequestTimedOut.into())
                }
            }
        };
        let outcomes = batches.iter().enumerate().map(|(place, &(topic, index, bytes))| {
            begin(place, topic, index, bytes).unwrap_or_else(|refused| Produced::now(Err(refused)))
        });
        let mut outcomes: Vec<Produced> = outcomes.collect();
        if held.is_empty() {
            return MaybeReady::Now(outcomes);
        }
        let adds = version.bumps_epoch().then_some(version);
        let (this, enlistment) =
            (self.clone(), Enlistment { id: TransactionalId::new(id), producer, partitions: Vec::new(), adds });
        MaybeReady::Later(Box::pin(async move {
            // With acks=1 a client may send a timeout of zero.
            let timeout = options.timeout.max(COMMIT_TIMEOUT);
            let has_overflow = held.iter().any(|held| held.bytes.is_overflow());
            let deadline = this.shared.disks.sleep(if has_overflow { COMMIT_TIMEOUT } else { timeout });
            let admitted = before(deadline, this.admit(enlistment, &held, admissions)).await;
            wake_together(|| {
                for (held, admitted) in held.into_iter().zip(admitted.unwrap_or_default()) {
                    outcomes[held.place] = this.release(&held, admitted, &options, now);
                }
            });
            outcomes
        }))
    }

    /// Asks the coordinator about the partitions that have issued a guard.
    async fn admit(
        &self,
        mut enlistment: Enlistment,
        held: &[Held],
        admissions: Vec<MaybeReady<Admitted>>,
    ) -> Vec<Admitted> {
        let mut admitted =
            all(admissions.into_iter().map(|one| Box::pin(one.get()) as BoxFuture<Admitted>).collect()).await;
        let guarded: Vec<usize> =
            (0..held.len()).filter(|one| matches!(admitted[*one], Ok(Admission::Guarded(_)))).collect();
        if guarded.is_empty() {
            return admitted;
        }
        enlistment.partitions.extend(guarded.iter().map(|one| held[*one].partition.name.clone()));
        let adds = enlistment.adds.is_some();
        for (one, code) in guarded.into_iter().zip(self.enlist(enlistment).await) {
            if code != ErrorCode::None {
                admitted[one] = Err(not_enlisted(code, adds));
            }
        }
        admitted
    }

    /// Appends a held batch, within the remaining time of a request that arrived at `received`.
    fn release(&self, held: &Held, admitted: Admitted, options: &ProduceOptions, received: Now) -> Produced {
        let now = self.shared.disks.runtime().now();
        let timeout = options.timeout.saturating_sub(now.instant.since(received.instant));
        match admitted {
            Ok(admission) => {
                let options = ProduceOptions { admission, timeout, ..options.clone() };
                self.shared.replicas.produce(held.topic, held.partition.index(), &held.bytes, &options, now)
            }
            Err(refused) => Produced::now(Err(refused)),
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

/// Translates a coordinator's error for a producer. NOT_ENOUGH_REPLICAS is the one that every client retries without asking for metadata.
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
            let message = format!("Unable to verify that the partition is part of the transaction: {}", code.name());
            NotWritten { message: Some(message), ..ErrorCode::NotEnoughReplicas.into() }
        }
        ErrorCode::InvalidTxnState | ErrorCode::TransactionAbortable => {
            NotWritten { message: Some("Partition was not added to the transaction".to_owned()), ..code.into() }
        }
        _ => code.into(),
    }
}
