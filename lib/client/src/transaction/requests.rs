//! The requests of a transactional producer to coordinators. A broker infers the transaction protocol from a request's version.

use std::collections::BTreeMap;

use ottla_vocabulary::{ProducerEpoch, ProducerId};
use ottla_wire::add_partitions_to_txn_request::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use ottla_wire::txn_offset_commit_request::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use ottla_wire::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse,
    ErrorCode, InitProducerIdRequest, TxnOffsetCommitResponse,
};

use super::{INIT_PRODUCER_ID_VERSION, TransactionProtocol, TransactionSettings};
use crate::admin::{check, millis};
use crate::connection::Answer;
use crate::consumer::{Offsets, by_topic};
use crate::coordinators::{Coordinators, Key};
use crate::error::ClientError;
use crate::group::Membership;
use crate::leaders::Leaders;
use crate::producer::{Identity, read_identity};

/// The last version for clients; later ones are for brokers.
const ADD_PARTITIONS_VERSION: i16 = 3;

/// The transactional id, and the connections to its coordinator and to those of groups.
#[derive(Debug)]
pub(super) struct Requests {
    pub(super) transactional_id: String,
    pub(super) protocol: TransactionProtocol,
    timeout_ms: i32,
    key: Key,
    coordinators: Coordinators,
}

impl Requests {
    pub(super) fn new(
        transactional_id: &str,
        protocol: TransactionProtocol,
        settings: &TransactionSettings,
    ) -> Requests {
        Requests {
            transactional_id: transactional_id.to_owned(),
            protocol,
            timeout_ms: millis(settings.timeout),
            key: Key::Transaction(transactional_id.to_owned()),
            coordinators: Coordinators::new(settings.producer.delivery_max),
        }
    }

    /// Requests a new epoch. If `current` is given, this fails instead of fencing a producer that has taken over
    /// (KIP-360).
    pub(super) async fn init(
        &mut self,
        leaders: &Leaders,
        current: Option<&Identity>,
    ) -> Result<Identity, ClientError> {
        let request = InitProducerIdRequest {
            transactional_id: Some((&self.transactional_id).into()),
            transaction_timeout_ms: self.timeout_ms,
            producer_id: current.map_or(-1, |current| current.id.0),
            producer_epoch: current.map_or(-1, |current| current.epoch.0),
            ..InitProducerIdRequest::default()
        };
        let to = (&self.key, INIT_PRODUCER_ID_VERSION);
        let identity = self.coordinators.call(leaders, to, &request, read_identity).await?;
        Ok(Identity { transaction: Some((self.transactional_id.clone(), self.protocol)), ..identity })
    }

    /// Adds partitions to the transaction, as protocol 1 requires before records are written to them.
    pub(super) async fn add_partitions(
        &mut self,
        leaders: &Leaders,
        identity: &Identity,
        topic: &str,
        partitions: &[i32],
    ) -> Result<(), ClientError> {
        let topic = AddPartitionsToTxnTopic { name: topic.into(), partitions: partitions.to_vec().into() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: (&self.transactional_id).into(),
            v3_and_below_producer_id: identity.id.0,
            v3_and_below_producer_epoch: identity.epoch.0,
            v3_and_below_topics: vec![topic].into(),
            ..AddPartitionsToTxnRequest::default()
        };
        let read = |answer: &Answer<'_>| {
            let response: AddPartitionsToTxnResponse<'_> = answer.read()?;
            let mut codes = Vec::new();
            for topic in &response.results_by_topic_v3_and_below {
                codes.extend(topic.results_by_partition.iter().map(|partition| partition.partition_error_code));
            }
            // Report the partition that caused the failure, not those that were skipped because of it.
            codes.sort_by_key(|code| ErrorCode::from(*code) == ErrorCode::OperationNotAttempted);
            codes.into_iter().try_for_each(|code| check("AddPartitionsToTxn", code, None))
        };
        self.coordinators.call(leaders, (&self.key, ADD_PARTITIONS_VERSION), &request, read).await
    }

    /// Adds a group's offsets to the transaction.
    pub(super) async fn commit_offsets(
        &mut self,
        leaders: &Leaders,
        identity: &Identity,
        membership: &Membership,
        offsets: &Offsets,
    ) -> Result<(), ClientError> {
        if self.protocol == TransactionProtocol::V1 {
            self.add_group(leaders, identity, &membership.group).await?;
        }
        let topics = by_topic(offsets).into_iter().map(|(topic, partitions)| {
            let partitions = partitions.into_iter().map(|(partition_index, offset)| TxnOffsetCommitRequestPartition {
                partition_index,
                committed_offset: offset.0,
                ..TxnOffsetCommitRequestPartition::default()
            });
            TxnOffsetCommitRequestTopic { name: topic.into(), partitions: partitions.collect(), ..Default::default() }
        });
        let request = TxnOffsetCommitRequest {
            transactional_id: (&self.transactional_id).into(),
            group_id: (&membership.group).into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            generation_id_or_member_epoch: membership.generation,
            member_id: (&membership.member_id).into(),
            group_instance_id: None,
            topics: topics.collect(),
        };
        let read = |answer: &Answer<'_>| {
            let response: TxnOffsetCommitResponse<'_> = answer.read()?;
            for topic in &response.topics {
                topic
                    .partitions
                    .iter()
                    .try_for_each(|partition| check("TxnOffsetCommit", partition.error_code, None))?;
            }
            Ok(())
        };
        let (group, version) = (Key::Group(membership.group.clone()), self.version());
        self.coordinators.call(leaders, (&group, version), &request, read).await
    }

    async fn add_group(&mut self, leaders: &Leaders, identity: &Identity, group: &str) -> Result<(), ClientError> {
        let request = AddOffsetsToTxnRequest {
            transactional_id: (&self.transactional_id).into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            group_id: group.into(),
        };
        let read = |answer: &Answer<'_>| {
            let response: AddOffsetsToTxnResponse = answer.read()?;
            check("AddOffsetsToTxn", response.error_code, None)
        };
        self.coordinators.call(leaders, (&self.key, i16::MAX), &request, read).await
    }

    /// Commits or aborts the transaction. With protocol 2, `identity` gets the epoch for the next one.
    pub(super) async fn end(
        &mut self,
        leaders: &Leaders,
        identity: &mut Identity,
        committed: bool,
    ) -> Result<(), ClientError> {
        let request = EndTxnRequest {
            transactional_id: (&self.transactional_id).into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            committed,
        };
        let read = |answer: &Answer<'_>| {
            let response: EndTxnResponse = answer.read()?;
            check("EndTxn", response.error_code, None).map(|()| response)
        };
        let version = self.version();
        let response = self.coordinators.call(leaders, (&self.key, version), &request, read).await?;
        if 0 <= response.producer_id {
            identity.id = ProducerId(response.producer_id);
            identity.epoch = ProducerEpoch(response.producer_epoch);
            identity.next = BTreeMap::new();
        }
        Ok(())
    }

    /// Returns the version of EndTxn and of TxnOffsetCommit that selects this producer's protocol.
    fn version(&self) -> i16 {
        match self.protocol {
            TransactionProtocol::V1 => 4,
            TransactionProtocol::V2 => 5,
        }
    }
}
