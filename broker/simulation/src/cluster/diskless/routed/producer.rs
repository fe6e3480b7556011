//! A producer that writes a few batches to one partition, with several requests in flight.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{Instant, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ErrorCode, ProduceRequest, ProduceResponse, Records};

use super::history::Value;
use super::{PARTITIONS, REQUEST_TIMEOUT, Shared, TOPIC, VERSION, ZONES, follows};
use crate::broken;
use crate::cluster::{Client, Cluster, Connection};
use crate::model::Kept;

/// A broker recognizes the duplicates of this many batches.
const IN_FLIGHT_MAX: i32 = 5;

/// Above the producer ids of the other workloads.
const FIRST_ID: i32 = 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Idempotent. It retries one batch at a time, and sends to a new leader while the old one still has requests.
    Java,
    /// Idempotent. After an error or a change of leader, it waits for all responses and then retries all batches at once.
    Librdkafka,
    /// Not idempotent. It never retries.
    Plain { acks: i16 },
}

pub(super) struct Producer {
    id: i32,
    kind: Kind,
    client: Client,
    partition: i32,
    leader: Option<usize>,
    epoch: i32,
    /// The connection to each place. A request is labelled with its deadline.
    connections: BTreeMap<usize, Connection<(Value, Instant)>>,
    unsent: Range<i32>,
    /// The sequences that are not acknowledged, each with the place of its request or its last error.
    pending: BTreeMap<i32, Result<usize, ErrorCode>>,
}

impl Producer {
    pub(super) fn new(Shared { random, tally, .. }: &mut Shared) -> Producer {
        tally.producers += 1;
        let plain = Kind::Plain { acks: [-1, -1, 0, 1][random.index(4)] };
        Producer {
            id: FIRST_ID + tally.producers as i32,
            kind: [Kind::Java, Kind::Librdkafka, plain][random.index(3)],
            client: Client::in_zone(ZONES[random.index(ZONES.len())]),
            partition: random.below(PARTITIONS as u64) as i32,
            leader: None,
            epoch: -1,
            connections: BTreeMap::new(),
            unsent: 0..[2, 3, 5, 12][random.index(4)],
            pending: BTreeMap::new(),
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.unsent.is_empty() && self.pending.is_empty()
    }

    pub(super) fn describe(&self) -> String {
        format!("producer {} ({:?}, {}) still has {:?}", self.id, self.kind, self.client.id, self.pending)
    }

    /// Handles the responses that have arrived, and sends further batches.
    pub(super) fn advance(&mut self, cluster: &Cluster, shared: &mut Shared) -> Kept {
        for (place, mut connection) in std::mem::take(&mut self.connections) {
            while let Some(((value, _), response)) = connection.receive(cluster)? {
                self.on_response(cluster, shared, (place, value), response.as_deref())?;
            }
            if connection.oldest().is_some_and(|(_, deadline)| *deadline <= cluster.now().instant)
                || shared.random.percent(1)
            {
                connection.close();
            }
            if !connection.is_closed() || connection.oldest().is_some() {
                self.connections.insert(place, connection);
            }
        }
        if self.leader.is_none() || shared.random.percent(20) {
            self.leader = shared.look_up(cluster, &self.client, self.partition, &mut self.epoch)?.or(self.leader);
        }
        let Some(leader) = self.leader else { return Ok(()) };
        for sequence in self.due(leader, shared.random.index(4)) {
            shared.tally.reopened += u64::from(sequence == 0 && 1 < self.pending.len());
            self.send(cluster, leader, sequence);
        }
        Ok(())
    }

    /// Returns the sequences to send now.
    fn due(&mut self, leader: usize, new_max: usize) -> Vec<i32> {
        let oldest = self.pending.keys().next().copied().unwrap_or(self.unsent.start);
        let failed =
            Vec::from_iter(self.pending.iter().filter(|(_, state)| state.is_err()).map(|(sequence, _)| *sequence));
        match self.kind {
            Kind::Java if !failed.is_empty() => failed.into_iter().filter(|sequence| *sequence == oldest).collect(),
            Kind::Librdkafka if !failed.is_empty() && failed.len() == self.pending.len() => failed,
            Kind::Librdkafka if self.pending.values().any(|state| *state != Ok(leader)) => Vec::new(),
            _ => {
                let room = (oldest + IN_FLIGHT_MAX - self.unsent.start) as usize;
                self.unsent.by_ref().take(new_max.min(room)).collect()
            }
        }
    }

    fn send(&mut self, cluster: &Cluster, leader: usize, sequence: i32) {
        let connection = self.connections.entry(leader).or_insert_with(|| cluster.connect(&self.client, leader));
        let (mut options, mut value) = (BatchOptions::default(), Value { producer: self.id, port: 0, sequence });
        let acks = if let Kind::Plain { acks } = self.kind {
            value.port = connection.port().into();
            acks
        } else {
            (options.producer_id, options.producer_epoch) = (ProducerId(self.id.into()), ProducerEpoch(0));
            options.base_sequence = Sequence(sequence);
            -1
        };
        let mut builder = BatchBuilder::new(options);
        builder.push(Timestamp(1_700_000_000_000), None, Some(&value.to_bytes()), &[]);
        let batch = builder.finish().expect("a batch of some bytes");
        let data = PartitionProduceData { index: self.partition, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { name: TOPIC.into(), partition_data: vec![data].into(), ..Default::default() };
        let request = ProduceRequest { acks, timeout_ms: 2000, topic_data: vec![topic].into(), ..Default::default() };
        let now = cluster.now().instant;
        tracing::info!(ms = now.as_millis(), ?value, ?self.kind, self.client.id, self.partition, self.epoch, node = leader + 1, "send");
        connection.send(cluster, (value, now + REQUEST_TIMEOUT), &request, VERSION);
        self.pending.insert(sequence, Ok(leader));
    }

    fn on_response(
        &mut self,
        cluster: &Cluster,
        shared: &mut Shared,
        (place, value): (usize, Value),
        bytes: Option<&[u8]>,
    ) -> Kept {
        let response: Option<ProduceResponse<'_>> = bytes.map(|bytes| cluster.read(bytes, VERSION)).transpose()?;
        let reported =
            response.and_then(|response| response.responses.iter().next()?.partition_responses.iter().next());
        let (code, offset) = reported
            .map_or((ErrorCode::NetworkException, -1), |one| (ErrorCode::from_code(one.error_code), one.base_offset));
        tracing::info!(ms = cluster.now().instant.as_millis(), ?value, ?code, offset, node = place + 1, "response");
        let history = &mut shared.histories[self.partition as usize];
        self.pending.remove(&value.sequence);
        match code {
            ErrorCode::None if self.kind == (Kind::Plain { acks: 1 }) => {}
            ErrorCode::None => {
                shared.tally.relayed += u64::from(follows(cluster, place, self.partition));
                history.on_acknowledged(cluster, offset, value)?;
            }
            code if code.is_retriable() || code == ErrorCode::OutOfOrderSequenceNumber => {
                self.leader = None;
                if !matches!(self.kind, Kind::Plain { .. }) {
                    self.pending.insert(value.sequence, Err(code));
                }
            }
            code => broken!("node {} refuses {value:?} with {}, which no client retries", place + 1, code.name()),
        }
        Ok(())
    }
}
