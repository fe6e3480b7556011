//! A producer that is the only writer of a partition, without transactions.
//!
//! It takes a new epoch of a transactional id, and writes ordinary idempotent batches with it. Once a partition has a
//! batch of that epoch, its leader refuses all earlier epochs. The log gets no markers and no aborted records, so readers
//! see the same records at both isolation levels.

use std::collections::BTreeMap;

use super::requests::Requests;
use super::{TransactionProtocol, TransactionSettings};
use crate::admin::members::PartitionName;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::producer::delivery::Delivery;
use crate::producer::{Identity, ProducerSettings, Written};
use crate::record::NewRecord;

/// Writes to one partition, until another producer with the same id has written there.
///
/// Brokers forget an unused transactional id after seven days, and a partition forgets its producers after one day, by
/// default. A successor can fence only a producer that is younger than that, so replace a long-lived one regularly.
#[derive(Debug)]
pub struct ExclusiveProducer {
    settings: ProducerSettings,
    leaders: Leaders,
    partition: PartitionName,
    /// Missing after a send that failed or was cancelled, because the next sequence number is then unknown.
    identity: Option<Identity>,
}

impl ExclusiveProducer {
    /// Connects and takes the next epoch of a transactional id. Earlier producers are fenced by the first send.
    ///
    /// # Errors
    /// If no broker responds, the partition does not exist, or the coordinator rejects the id.
    pub async fn connect(
        bootstrap: &[String],
        settings: ProducerSettings,
        transactional_id: &str,
        partition: PartitionName,
    ) -> Result<ExclusiveProducer, ClientError> {
        let mut leaders = Leaders::new(bootstrap, settings.connection.clone());
        leaders.partitions(&partition.0, partition.1, Missing::StaysMissing).await?;
        let settings = TransactionSettings { producer: settings, ..TransactionSettings::default() };
        let identity = Requests::new(transactional_id, TransactionProtocol::V1, &settings).init(&leaders, None).await?;
        let identity = Some(Identity { transaction: None, ..identity });
        Ok(ExclusiveProducer { settings: settings.producer, leaders, partition, identity })
    }

    /// Appends records in order, and waits until all are acknowledged. Records that fit into one batch are written
    /// atomically. After an error or a cancellation, connect again: that also fences the batch that may be in flight.
    ///
    /// # Errors
    /// [`ClientError::Partition`], with `InvalidProducerEpoch` if another producer has taken over.
    pub async fn send(&mut self, records: &[NewRecord]) -> Result<Vec<Written>, ClientError> {
        if records.is_empty() {
            return Ok(Vec::new());
        }
        let state = "an earlier send failed or was interrupted; connect again";
        let mut identity = self.identity.take().ok_or(ClientError::OutOfOrder { attempt: "send records", state })?;
        let (topic, partition) = &self.partition;
        let chosen = BTreeMap::from([(*partition, (0..records.len()).collect())]);
        let written =
            Delivery::new(&mut self.leaders, &self.settings, &mut identity, topic, records, chosen).run().await?;
        self.identity = Some(identity);
        Ok(written)
    }
}
