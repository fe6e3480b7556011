//! Describes transactions and producers, and aborts hanging transactions, which a partition has open but no coordinator
//! knows (KIP-664).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Timestamp};
use ottla_wire::describe_producers_request::{DescribeProducersRequest, TopicRequest};
use ottla_wire::describe_producers_response::ProducerState;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest};
use ottla_wire::{
    DescribeProducersResponse, DescribeTransactionsRequest, DescribeTransactionsResponse, ErrorCode,
    InitProducerIdRequest, ListTransactionsRequest, ListTransactionsResponse, MetadataRequest, MetadataResponse,
    WriteTxnMarkersResponse,
};

use super::members::PartitionName;
use super::{Admin, check, millis, unanswered};
use crate::connection::Answer;
use crate::consumer::numbers_by_topic;
use crate::coordinators::Key;
use crate::error::ClientError;
use crate::producer::read_identity;
use crate::transaction::INIT_PRODUCER_ID_VERSION;

/// The topic whose partition leaders are the transaction coordinators.
const STATE_TOPIC: &str = "__transaction_state";

/// Which transactions are listed. An empty filter lists all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionFilter {
    /// Only those in one of these states, such as `Ongoing`.
    pub states: Vec<String>,
    /// Only those of these producers.
    pub producers: Vec<ProducerId>,
    /// Only those that began longer ago than this.
    pub older_than: Option<Duration>,
}

/// An entry in the list of transactional ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedTransaction {
    /// The broker that coordinates it.
    pub coordinator: NodeId,
    /// Its producer id.
    pub producer_id: ProducerId,
    /// The state of its current or last transaction.
    pub state: String,
}

/// The current or last transaction of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// Its state, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The producer id.
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: ProducerEpoch,
    /// The transaction timeout.
    pub timeout: Duration,
    /// When it began.
    pub started: Option<Timestamp>,
    /// The partitions in which it has not ended yet.
    pub partitions: BTreeSet<PartitionName>,
}

/// A producer that a partition remembers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    /// Its id.
    pub id: ProducerId,
    /// Its epoch.
    pub epoch: ProducerEpoch,
    /// The sequence number of its last record; -1 if there is none.
    pub last_sequence: i32,
    /// The time of its last record or marker.
    pub last_timestamp: Timestamp,
    /// The epoch of the coordinator that wrote its last marker; -1 if there is none.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub transaction_start: Option<Offset>,
}

impl Admin {
    /// Returns the transactional ids of all brokers.
    ///
    /// # Errors
    /// If a broker does not respond, or does not recognize a state in the filter.
    pub async fn transactions(
        &mut self,
        filter: &TransactionFilter,
    ) -> Result<BTreeMap<String, ListedTransaction>, ClientError> {
        Ok(self.transactions_by_broker(filter).await?.into_values().flatten().collect())
    }

    /// Returns the transactional ids of each running broker. A broker that has none has an empty entry.
    ///
    /// # Errors
    /// See [`Admin::transactions`].
    pub async fn transactions_by_broker(
        &mut self,
        filter: &TransactionFilter,
    ) -> Result<BTreeMap<NodeId, BTreeMap<String, ListedTransaction>>, ClientError> {
        let request = ListTransactionsRequest {
            state_filters: filter.states.iter().map(Into::into).collect(),
            producer_id_filters: filter.producers.iter().map(|id| id.0).collect(),
            duration_filter: filter.older_than.map_or(-1, |age| i64::try_from(age.as_millis()).unwrap_or(i64::MAX)),
            transactional_id_pattern: None,
        };
        let listed = self.call_all_brokers(&request, |answer| {
            let response: ListTransactionsResponse<'_> = answer.read()?;
            check("ListTransactions", response.error_code, None)?;
            if let Some(state) = response.unknown_state_filters.iter().next() {
                let message = format!("{state} is not a state of transactions");
                return Err(ClientError::Refused {
                    request: "ListTransactions",
                    code: ErrorCode::InvalidRequest,
                    message,
                });
            }
            let states = response.transaction_states.iter();
            let states = states.map(|one| (one.transactional_id.into(), one.producer_id, one.transaction_state.into()));
            Ok(states.collect::<Vec<(String, i64, String)>>())
        });
        let listed = listed.await?.into_iter().map(|(coordinator, states)| {
            let states = states.into_iter().map(|(id, producer_id, state)| {
                (id, ListedTransaction { coordinator, producer_id: ProducerId(producer_id), state })
            });
            (coordinator, states.collect::<BTreeMap<_, _>>())
        });
        Ok(listed.collect())
    }

    /// Returns whether these brokers are the transaction coordinators, and serve. `expected` has the leader and the leader
    /// epoch of each partition of `__transaction_state`.
    ///
    /// A broker does not list the transactions of a partition that it has yet to take over, and reports no error either.
    /// So a list is complete only if this holds before and after it.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `TransactionalIdAuthorizationFailed` if lists would omit ids for lack of rights.
    pub async fn confirm_transaction_coordinators(
        &mut self,
        expected: &[(NodeId, LeaderEpoch)],
    ) -> Result<bool, ClientError> {
        let topic = MetadataRequestTopic { name: Some(STATE_TOPIC.into()), ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![topic].into()),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let views = self.call_all_brokers(&request, read_coordinators).await?;
        if views.values().any(|view| view != expected) || expected.iter().any(|(leader, _)| !views.contains_key(leader))
        {
            return Ok(false);
        }
        for (leader, ids) in probes(expected) {
            let request = DescribeTransactionsRequest { transactional_ids: ids.iter().map(Into::into).collect() };
            match self.call_broker(leader, &request, read_probes).await {
                Err(error) if error.is_retriable() => return Ok(false),
                probed => probed?,
            }
        }
        Ok(true)
    }

    /// Returns the transaction of a transactional id, or `None` if its coordinator does not know the id.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn transaction(&mut self, transactional_id: &str) -> Result<Option<Transaction>, ClientError> {
        let request = DescribeTransactionsRequest { transactional_ids: vec![transactional_id.into()].into() };
        let key = Key::Transaction(transactional_id.to_owned());
        match self.coordinators.call(&self.leaders, (&key, i16::MAX), &request, read_transaction).await {
            Err(error) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => Ok(None),
            described => described.map(Some),
        }
    }

    /// Fences the producer of a transactional id, which aborts its open transaction.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn fence_producer(&mut self, transactional_id: &str) -> Result<(), ClientError> {
        let request = InitProducerIdRequest {
            transactional_id: Some(transactional_id.into()),
            transaction_timeout_ms: millis(self.leaders.settings().timeout),
            ..InitProducerIdRequest::default()
        };
        let key = Key::Transaction(transactional_id.to_owned());
        self.coordinators.call(&self.leaders, (&key, INIT_PRODUCER_ID_VERSION), &request, read_identity).await.map(drop)
    }

    /// Returns the producers that the leaders of these partitions remember.
    ///
    /// # Errors
    /// When a partition does not exist, or its leader does not answer.
    pub async fn producers(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<BTreeMap<PartitionName, Vec<ActiveProducer>>, ClientError> {
        let mut producers = BTreeMap::new();
        for (leader, partitions) in self.by_leader(partitions).await? {
            let topics = numbers_by_topic(&partitions).into_iter();
            let topics =
                topics.map(|(name, numbers)| TopicRequest { name: name.into(), partition_indexes: numbers.into() });
            let request = DescribeProducersRequest { topics: topics.collect() };
            producers.extend(self.call_broker(leader, &request, read_producers).await?);
        }
        Ok(producers)
    }

    /// Aborts a producer's open transaction in one partition, bypassing its coordinator. Use this only for a hanging
    /// transaction: a live one could still be committed in its other partitions.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `InvalidProducerEpoch` or `TransactionCoordinatorFenced`.
    pub async fn abort_transaction(
        &mut self,
        partition: &PartitionName,
        producer: &ActiveProducer,
    ) -> Result<(), ClientError> {
        let topic = WritableTxnMarkerTopic { name: (&partition.0).into(), partition_indexes: vec![partition.1].into() };
        let marker = WritableTxnMarker {
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            transaction_result: false,
            topics: vec![topic].into(),
            coordinator_epoch: producer.coordinator_epoch.max(0),
            ..WritableTxnMarker::default()
        };
        let request = WriteTxnMarkersRequest { markers: vec![marker].into() };
        let read = |answer: &Answer<'_>| {
            let response: WriteTxnMarkersResponse<'_> = answer.read()?;
            let marker = response.markers.iter().next().ok_or_else(|| unanswered("WriteTxnMarkers"))?;
            for topic in &marker.topics {
                topic.partitions.iter().try_for_each(|one| check("WriteTxnMarkers", one.error_code, None))?;
            }
            Ok(())
        };
        for leader in self.by_leader(&BTreeSet::from([partition.clone()])).await?.into_keys() {
            self.call_broker(leader, &request, read).await?;
        }
        Ok(())
    }
}

/// Returns the leader and the leader epoch of each partition of the state topic, as one broker sees them.
fn read_coordinators(answer: &Answer<'_>) -> Result<Vec<(NodeId, LeaderEpoch)>, ClientError> {
    let response: MetadataResponse<'_> = answer.read()?;
    let mut found = BTreeMap::new();
    for topic in &response.topics {
        for one in &topic.partitions {
            found.insert(one.partition_index, (NodeId(one.leader_id), LeaderEpoch(one.leader_epoch)));
        }
    }
    Ok(found.into_values().collect())
}

/// Returns a transactional id for each partition of the state topic, by its leader.
fn probes(coordinators: &[(NodeId, LeaderEpoch)]) -> BTreeMap<NodeId, Vec<String>> {
    let mut unprobed: BTreeMap<i32, NodeId> = (0..).zip(coordinators.iter().map(|(leader, _)| *leader)).collect();
    let (mut probes, mut number) = (BTreeMap::<NodeId, Vec<String>>::new(), 0_u64);
    while !unprobed.is_empty() {
        // Consecutive numbers would miss some partitions for long, because the hash is weak.
        let id = format!("ottla-probe-{:x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        if let Some(leader) = unprobed.remove(&coordinator_partition(&id, coordinators.len() as i32).0) {
            probes.entry(leader).or_default().push(id);
        }
        number += 1;
    }
    probes
}

/// Checks that a broker has looked up each id. Only a coordinator that has loaded its partition can miss one.
fn read_probes(answer: &Answer<'_>) -> Result<(), ClientError> {
    let response: DescribeTransactionsResponse<'_> = answer.read()?;
    let codes = response.transaction_states.iter().map(|one| one.error_code);
    let mut errors = codes.filter(|code| *code != ErrorCode::TransactionalIdNotFound.code());
    errors.try_for_each(|code| check("DescribeTransactions", code, None))
}

fn read_transaction(answer: &Answer<'_>) -> Result<Transaction, ClientError> {
    let response: DescribeTransactionsResponse<'_> = answer.read()?;
    let found = response.transaction_states.iter().next().ok_or_else(|| unanswered("DescribeTransactions"))?;
    check("DescribeTransactions", found.error_code, None)?;
    let mut partitions = BTreeSet::new();
    for topic in &found.topics {
        partitions.extend(topic.partitions.iter().map(|number| (topic.topic.to_string(), number)));
    }
    Ok(Transaction {
        state: found.transaction_state.into(),
        producer_id: ProducerId(found.producer_id),
        producer_epoch: ProducerEpoch(found.producer_epoch),
        timeout: Duration::from_millis(found.transaction_timeout_ms.try_into().unwrap_or(0)),
        started: (0 <= found.transaction_start_time_ms).then_some(Timestamp(found.transaction_start_time_ms)),
        partitions,
    })
}

fn read_producers(answer: &Answer<'_>) -> Result<Vec<(PartitionName, Vec<ActiveProducer>)>, ClientError> {
    let response: DescribeProducersResponse<'_> = answer.read()?;
    let producer = |state: ProducerState| ActiveProducer {
        id: ProducerId(state.producer_id),
        epoch: ProducerEpoch(state.producer_epoch.try_into().unwrap_or(-1)),
        last_sequence: state.last_sequence,
        last_timestamp: Timestamp(state.last_timestamp),
        coordinator_epoch: state.coordinator_epoch,
        transaction_start: (0 <= state.current_txn_start_offset).then_some(Offset(state.current_txn_start_offset)),
    };
    let mut found = Vec::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            check("DescribeProducers", partition.error_code, partition.error_message.as_deref())?;
            let mut producers: Vec<_> = partition.active_producers.iter().map(producer).collect();
            producers.sort_by_key(|producer| producer.id);
            found.push(((topic.name.to_string(), partition.partition_index), producers));
        }
    }
    Ok(found)
}
