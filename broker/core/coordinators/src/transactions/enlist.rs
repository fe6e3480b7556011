//! Ensures that partitions are part of a transaction before its first write to them (KIP-890).
//!
//! For a producer of the original protocol, which adds partitions itself, the coordinator only verifies. For others it adds them.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_transactions::transaction::by_topic;
use ottla_transactions::{Producer, Request, TransactionVersion, TransactionalId};
use ottla_vocabulary::{Duration, TopicPartition};
use ottla_wire::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use ottla_wire::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ErrorCode};

use super::batching::{Batched, Codes};
use super::{Transactions, is_fatal, locate, look};

/// Partitions that a producer is about to write to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Enlistment {
    /// The producer's transactional id.
    pub id: TransactionalId,
    /// The producer.
    pub producer: Producer,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
    /// The protocol by which they are added; `None` if they are only verified.
    pub adds: Option<TransactionVersion>,
}

impl Transactions {
    /// Asks a coordinator of this node, and returns a code for each partition.
    pub async fn enlist_here(&self, enlistment: Enlistment) -> Vec<ErrorCode> {
        let Enlistment { id, producer, partitions, adds } = enlistment;
        let count = partitions.len();
        let codes = async {
            if id.as_str().is_empty() {
                return Err(ErrorCode::InvalidRequest);
            }
            if let Some(version) = adds {
                self.handle(&id, Request::Add { producer, partitions, version }, None).await?;
                return Ok(vec![ErrorCode::None; count]);
            }
            let coordinator = self.coordinator(&id)?;
            let verified = look(Arc::clone(&coordinator), move |table| {
                let transaction = table.get(&id).ok_or(ErrorCode::InvalidProducerIdMapping);
                let verify = |partition| transaction?.verify(producer, partition);
                Vec::from_iter(partitions.iter().map(|partition| verify(partition).err().unwrap_or(ErrorCode::None)))
            });
            let codes = verified.await?;
            if codes.iter().copied().any(is_fatal) {
                coordinator.confirm_leadership().await?;
            }
            Ok(codes)
        };
        codes.await.unwrap_or_else(|code| vec![code; count])
    }

    /// Returns whether the coordinator is asked before the first write of a producer with this protocol.
    pub(super) fn enlists(&self, version: TransactionVersion) -> bool {
        version.bumps_epoch() || self.shared.view.config().transactions.partition_verification
    }

    /// Asks the local or remote coordinator, and returns a code for each partition, translated for a producer.
    pub(super) async fn enlist(&self, enlistment: Enlistment) -> Vec<ErrorCode> {
        let (config, disks) = (self.shared.view.config(), &self.shared.disks);
        let began = disks.runtime().now().instant;
        let until = began + config.transactions.add_wait_max;
        let mut codes = self.enlist_once(enlistment.clone()).await;
        // Our coordinators wait for the previous transaction themselves. Those of Apache Kafka answer at once.
        while enlistment.adds.is_some()
            && codes.contains(&ErrorCode::ConcurrentTransactions)
            && disks.runtime().now().instant < until + self.delay_of_markers(&enlistment.partitions)
        {
            disks.sleep(config.transactions.add_backoff).await;
            codes = self.enlist_once(enlistment.clone()).await;
        }
        self.shared.gauges.verifications.record(began, disks.runtime().now().instant);
        let failures = codes.iter().filter(|code| **code != ErrorCode::None).count();
        self.shared.gauges.verification_failures.fetch_add(failures as u64, Ordering::Relaxed);
        let for_producer = |code| match code {
            ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
            ErrorCode::ClusterAuthorizationFailed => ErrorCode::InvalidTxnState,
            other => other,
        };
        codes.into_iter().map(for_producer).collect()
    }

    /// Returns how much longer the markers of the previous transaction may take, if that wrote to the same partitions.
    /// Some clients pause for seconds after CONCURRENT_TRANSACTIONS.
    fn delay_of_markers(&self, partitions: &[TopicPartition]) -> Duration {
        let (image, replicas) = (self.shared.view.image(), &self.shared.replicas);
        let local =
            |name: &TopicPartition| replicas.get(image.topics.by_text(name.topic.as_str())?.id, name.partition).ok();
        let is_delayed = partitions.iter().filter_map(local).any(|partition| partition.delays_followers());
        if is_delayed { replicas.diskless_delay_max() } else { Duration::ZERO }
    }

    async fn enlist_once(&self, enlistment: Enlistment) -> Vec<ErrorCode> {
        let (shared, count) = (&self.shared, enlistment.partitions.len());
        let leader = locate(&shared.view.image(), &enlistment.id).and_then(|(_, leader)| leader);
        if leader == Some(shared.view.identity.node_id) {
            return self.enlist_here(enlistment).await;
        }
        let failed = |code| vec![code; count];
        match leader.and_then(|leader| shared.view.address_of(leader)) {
            Some(to) => {
                shared.enlistments.send(to, enlistment).await.unwrap_or_else(|| failed(ErrorCode::NetworkException))
            }
            None => failed(ErrorCode::CoordinatorNotAvailable),
        }
    }
}

impl Batched for Enlistment {
    type Key = TransactionalId;
    type Request = AddPartitionsToTxnRequest<'static>;

    fn key(&self) -> TransactionalId {
        self.id.clone()
    }

    fn partitions(&self) -> &[TopicPartition] {
        &self.partitions
    }

    fn request<'a>(batch: impl Iterator<Item = &'a Enlistment>) -> AddPartitionsToTxnRequest<'static> {
        let transactions = batch.map(|one| {
            let topics = by_topic(&one.partitions).into_iter().map(|(topic, partitions)| AddPartitionsToTxnTopic {
                name: topic.to_string().into(),
                partitions: partitions.into(),
            });
            AddPartitionsToTxnTransaction {
                transactional_id: one.id.to_string().into(),
                producer_id: one.producer.id.0,
                producer_epoch: one.producer.epoch.0,
                verify_only: one.adds.is_none(),
                topics: topics.collect(),
            }
        });
        AddPartitionsToTxnRequest { transactions: transactions.collect(), ..AddPartitionsToTxnRequest::default() }
    }

    fn read(answer: &PeerAnswer, codes: &mut Codes<TransactionalId>) -> Result<(), PeerError> {
        let response: AddPartitionsToTxnResponse<'_> = answer.read()?;
        accepted(response.error_code).map_err(PeerError::Refused)?;
        for result in &response.results_by_transaction {
            let id = TransactionalId::new(&result.transactional_id);
            for topic in &result.topic_results {
                let partitions = topic.results_by_partition.iter();
                codes.insert(&id, &topic.name, partitions.map(|one| (one.partition_index, one.partition_error_code)));
            }
        }
        Ok(())
    }
}
