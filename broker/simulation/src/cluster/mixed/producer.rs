//! An idempotent or transactional producer. It pipelines up to five batches, and after an error or a lost connection it
//! resends all that are not acknowledged. It reports to the chronicle, but never reads from it.

use std::collections::VecDeque;
use std::ops::Range;

use ottla_records::{BatchBuilder, BatchHeader, BatchOptions};
use ottla_vocabulary::{Duration, Instant, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse, ErrorCode,
    InitProducerIdRequest, InitProducerIdResponse, ProduceRequest, ProduceResponse, Records,
};

use super::chronicle::{BatchId, Chronicle, Commit, id_of};
use super::{SEGMENT_BYTES, TOPICS};
use crate::broken;
use crate::cluster::transactions::TRANSACTIONS;
use crate::cluster::{Client, Cluster, Connection};
use crate::model::{Kept, Violation};
use crate::random::Random;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// After this time the producer gives up its batches, and starts again with a new id or epoch.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(12);
const TRANSACTION_TIMEOUT_MS: i32 = 8000;
/// How far a wrong timestamp is ahead. Even a broker whose clock is behind accepts it.
const FUTURE_MS: i64 = 30 * 60_000;

enum Call {
    Init,
    AddPartition,
    Produce(BatchHeader, Vec<u8>),
    End { commits: bool },
}

pub(super) struct Producer {
    topic: usize,
    brokers: Range<usize>,
    random: Random,
    client: Client,
    transactional_id: Option<String>,
    /// Whether it uses the protocol of KIP-890.
    bumps_epoch: bool,
    is_filler: bool,
    /// The percentage of records with a timestamp in the future.
    future_percent: u64,
    /// The id of its next batch.
    next: BatchId,
    written: u64,
    /// The batches of its open transaction.
    transaction: Vec<BatchId>,
    /// The requests that have not succeeded yet.
    calls: VecDeque<Call>,
    /// Set while requests are in flight. Each is labelled with its version.
    connection: Option<Connection<i16>>,
    /// The highest leader epoch in any metadata. Older metadata is ignored (KIP-320).
    leader_epoch: i32,
    /// When the requests in flight time out, or the pause ends.
    due: Instant,
    planned: Instant,
}

impl Producer {
    pub(super) fn idempotent(topic: usize, brokers: Range<usize>, mut random: Random) -> Producer {
        Producer {
            topic,
            brokers,
            client: Client::in_zone(["none", "none", "zone-0", "zone-1"][random.index(4)]),
            transactional_id: None,
            bumps_epoch: false,
            is_filler: false,
            future_percent: if random.percent(12) { 4 } else { 0 },
            next: BatchId::default(),
            written: 0,
            transaction: Vec::new(),
            calls: [Call::Init].into(),
            connection: None,
            leader_epoch: -1,
            due: Instant::default(),
            planned: Instant::default(),
            random,
        }
    }

    pub(super) fn transactional(self, id: String, bumps_epoch: bool) -> Producer {
        Producer { transactional_id: Some(id), bumps_epoch, ..self }
    }

    /// Makes it write large values of one key, so that segments roll and the other keys stay as they are.
    pub(super) fn filler(self) -> Producer {
        Producer { is_filler: true, ..self }
    }

    /// Handles the responses that have arrived, and sends the next requests.
    pub(super) fn advance(&mut self, cluster: &mut Cluster) -> Kept {
        let now = cluster.now().instant;
        if let Some(mut connection) = self.connection.take() {
            while let Some((version, response)) = connection.receive(cluster)? {
                let code = response.map(|bytes| self.on_response(cluster, &bytes, version)).transpose()?;
                if code != Some(ErrorCode::None) {
                    self.due = now + Duration::from_millis(200);
                    return self.on_error(cluster, code.unwrap_or(ErrorCode::NetworkException));
                }
            }
            if connection.oldest().is_some() && now < self.due {
                self.connection = Some(connection);
                return Ok(());
            }
            let pauses = self.calls.is_empty() && !self.is_filler;
            let pause_ms_max = if self.random.percent(2) { 30_000 } else { 1200 };
            self.due = now + Duration::from_millis(if pauses { self.random.below(pause_ms_max) } else { 0 });
        }
        if now < self.due {
            return Ok(());
        }
        if self.calls.is_empty() {
            self.planned = now;
            self.plan(cluster.now().wall);
        } else if self.planned + DELIVERY_TIMEOUT < now {
            self.calls = [Call::Init].into();
        }
        self.send_calls(cluster)
    }

    fn plan(&mut self, wall: Timestamp) {
        if self.random.percent(4) {
            return self.calls.push_back(Call::Init); // the application restarts
        }
        let is_transactional = self.transactional_id.is_some();
        if is_transactional && !self.bumps_epoch && self.transaction.is_empty() {
            self.calls.push_back(Call::AddPartition);
        }
        for _ in 0..if self.is_filler { 1 } else { [1, 1, 2, 3, 5][self.random.index(5)] } {
            let batch = self.build_batch(wall);
            let header = BatchHeader::parse(&batch).expect("the batch was just built");
            self.transaction.extend(is_transactional.then_some(self.next));
            self.next.2 += header.records_count;
            self.calls.push_back(Call::Produce(header, batch));
        }
        if is_transactional && self.random.percent(50) {
            self.calls.push_back(Call::End { commits: self.random.percent(60) });
        }
    }

    fn build_batch(&mut self, wall: Timestamp) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(self.next.0),
            producer_epoch: ProducerEpoch(self.next.1),
            base_sequence: Sequence(self.next.2),
            is_transactional: self.transactional_id.is_some(),
            ..BatchOptions::default()
        });
        if self.is_filler {
            builder.push(wall, Some(b"filler"), Some(&[0; SEGMENT_BYTES as usize / 3]), &[]);
        } else {
            for _ in 0..=self.random.below(3) {
                self.written += 1;
                // A few keys change all the time. The others change so rarely that a wrong value stays visible.
                let keys = if self.random.percent(50) { 3 } else { 5 + self.written / 3 };
                let key = self.random.below(keys).to_string();
                let value = self.random.percent(70).then(|| self.random.number().to_be_bytes().to_vec());
                let ahead_ms = if self.random.percent(self.future_percent) { FUTURE_MS } else { 0 };
                builder.push(Timestamp(wall.0 + ahead_ms), Some(key.as_bytes()), value.as_deref(), &[]);
            }
        }
        builder.finish().expect("a batch of some bytes")
    }

    /// Sends the first call, or all batches at the front.
    fn send_calls(&mut self, cluster: &mut Cluster) -> Kept {
        let batches = self.calls.iter().take_while(|call| matches!(call, Call::Produce(..))).count();
        let is_for_coordinator = batches == 0 && self.transactional_id.is_some();
        let topic = if is_for_coordinator { TRANSACTIONS } else { TOPICS[self.topic] };
        let asked = self.brokers.start + self.random.index(self.brokers.len());
        let route = cluster.routes(&self.client, asked, topic)?.remove(&0);
        let Some(route) = route.filter(|route| is_for_coordinator || self.leader_epoch <= route.epoch) else {
            return Ok(());
        };
        if !is_for_coordinator {
            self.leader_epoch = route.epoch;
        }
        let now = cluster.now().instant;
        tracing::info!(ms = now.as_millis(), topic, ?self.next, batches, node = route.place + 1, route.epoch, "send");
        let mut connection = cluster.connect(&self.client, route.place);
        self.calls.iter().take(batches.max(1)).for_each(|call| self.send(cluster, &mut connection, call));
        self.due = now + REQUEST_TIMEOUT;
        let loses_responses = 1 < batches && self.random.percent(15);
        self.connection = (!loses_responses).then_some(connection);
        Ok(())
    }

    fn send(&self, cluster: &mut Cluster, connection: &mut Connection<i16>, call: &Call) {
        let name = TOPICS[self.topic].into();
        let transactional_id = self.transactional_id.as_deref().map(Into::into);
        let (producer_id, producer_epoch, _) = self.next;
        match call {
            Call::Init => {
                let request = InitProducerIdRequest {
                    transactional_id,
                    transaction_timeout_ms: TRANSACTION_TIMEOUT_MS,
                    ..Default::default()
                };
                connection.send(cluster, 5, &request, 5);
            }
            Call::AddPartition => {
                let request = AddPartitionsToTxnRequest {
                    v3_and_below_transactional_id: transactional_id.unwrap_or_default(),
                    v3_and_below_producer_id: producer_id,
                    v3_and_below_producer_epoch: producer_epoch,
                    v3_and_below_topics: vec![AddPartitionsToTxnTopic { name, partitions: vec![0].into() }].into(),
                    ..Default::default()
                };
                connection.send(cluster, 3, &request, 3);
            }
            Call::Produce(header, batch) => {
                let age_ms = cluster.now().instant.since(self.planned).as_millis() as i64;
                let built = Timestamp(cluster.now().wall.0 - age_ms);
                self.chronicle(cluster).on_sent(header, built);
                let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) };
                let topic = TopicProduceData { name, partition_data: vec![data].into(), ..Default::default() };
                let request =
                    ProduceRequest { transactional_id, acks: -1, timeout_ms: 2000, topic_data: vec![topic].into() };
                let version = if self.bumps_epoch { 12 } else { 11 };
                connection.send(cluster, version, &request, version);
            }
            Call::End { commits } => {
                if *commits {
                    self.chronicle(cluster).on_commit(&self.transaction, Commit::Requested);
                }
                let transactional_id = transactional_id.unwrap_or_default();
                let request = EndTxnRequest { transactional_id, producer_id, producer_epoch, committed: *commits };
                let version = if self.bumps_epoch { 5 } else { 4 };
                connection.send(cluster, version, &request, version);
            }
        }
    }

    /// Handles the response to the first call, and returns its error code.
    fn on_response(&mut self, cluster: &mut Cluster, bytes: &[u8], version: i16) -> Kept<ErrorCode> {
        let code = match &self.calls[0] {
            Call::Init => {
                let response: InitProducerIdResponse = cluster.read(bytes, version)?;
                self.next = (response.producer_id, response.producer_epoch, 0);
                self.transaction.clear();
                Some(response.error_code)
            }
            Call::AddPartition => {
                let response: AddPartitionsToTxnResponse<'_> = cluster.read(bytes, version)?;
                let topic = response.results_by_topic_v3_and_below.iter().next();
                topic.and_then(|topic| topic.results_by_partition.iter().next()).map(|one| one.partition_error_code)
            }
            Call::Produce(header, _) => {
                let response: ProduceResponse<'_> = cluster.read(bytes, version)?;
                let reported =
                    response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
                if let Some(written) = reported.as_ref().filter(|one| one.error_code == 0) {
                    self.chronicle(cluster).on_acknowledged(id_of(header), Offset(written.base_offset));
                }
                reported.map(|one| one.error_code)
            }
            Call::End { commits } => {
                let response: EndTxnResponse = cluster.read(bytes, version)?;
                if response.error_code == 0 {
                    if *commits {
                        self.chronicle(cluster).on_commit(&self.transaction, Commit::Acknowledged);
                    }
                    if self.bumps_epoch {
                        self.next = (response.producer_id, response.producer_epoch, 0);
                    }
                    self.transaction.clear();
                }
                Some(response.error_code)
            }
        };
        let Some(code) = code.map(ErrorCode::from_code) else { broken!("a response names no partition") };
        tracing::info!(ms = cluster.now().instant.as_millis(), topic = TOPICS[self.topic], ?self.next, ?code, "response");
        self.calls.pop_front_if(|_| code == ErrorCode::None);
        Ok(code)
    }

    fn on_error(&mut self, cluster: &mut Cluster, code: ErrorCode) -> Kept {
        let topic = TOPICS[self.topic];
        match (code, &self.calls[0]) {
            _ if code.is_retriable() || code == ErrorCode::ConcurrentTransactions => return Ok(()),
            (ErrorCode::OutOfOrderSequenceNumber, Call::Produce(header, _)) => {
                let checked = self.chronicle(cluster).on_out_of_order(id_of(header));
                checked.map_err(|violation| Violation(format!("{topic}: {}", violation.0)))?;
            }
            // Its transaction has timed out.
            (
                ErrorCode::ProducerFenced
                | ErrorCode::InvalidProducerEpoch
                | ErrorCode::InvalidTxnState
                | ErrorCode::TransactionAbortable,
                _,
            ) if self.transactional_id.is_some() => {}
            _ => broken!("{topic}: producer {:?} gets {}, which no client retries", self.next, code.name()),
        }
        self.calls = [Call::Init].into();
        Ok(())
    }

    fn chronicle<'c>(&self, cluster: &'c mut Cluster) -> &'c mut Chronicle {
        &mut cluster.agreement.witnesses[self.topic].chronicle
    }
}
