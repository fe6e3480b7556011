//! Fetches from a chosen broker's own replica, as a consumer does from a follower (KIP-392), at a bounded rate.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ottla_agreement::scan::Fetched;
use ottla_client::admin::check;
use ottla_client::admin::members::PartitionName;
use ottla_client::any_broker::AnyBroker;
use ottla_client::backoff::Backoff;
use ottla_client::connection::{Answer, Connection};
use ottla_client::relay::find_empty_tail;
use ottla_client::socket::Bounds;
use ottla_client::{Admin, ClientError, Edge, ErrorCode, Isolation, OffsetQuery, Settings};
use ottla_vocabulary::{NodeId, Offset, ProducerId};
use ottla_wire::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use ottla_wire::{FetchResponse, MetadataRequest, MetadataResponse, Records};
use tokio::time::Instant;

/// The size of one fetch: the default of Kafka's consumers.
const FETCH_BYTES_MAX: u64 = 1 << 20;
/// The last version that names topics. Every broker serves it.
const VERSION_WITH_NAMES: i16 = 12;
/// How long a broker that did not answer is left alone, so that it does not cost a timeout for each partition.
const SILENCE: Duration = Duration::from_secs(60);

/// The connections to a cluster.
pub(crate) struct Brokers {
    pub(crate) admin: Admin,
    any: AnyBroker,
    settings: Settings,
    connections: BTreeMap<NodeId, Connection>,
    /// When and why each broker was given up.
    silent: BTreeMap<NodeId, (Instant, String)>,
    bytes_per_second: u64,
}

/// The offsets that bound one replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Edges {
    pub(crate) start: Offset,
    pub(crate) last_stable: Offset,
    pub(crate) high_watermark: Offset,
}

impl Brokers {
    /// Connects to a cluster.
    pub(crate) async fn connect(
        bootstrap: &[String],
        mut settings: Settings,
        bytes_per_second: u64,
    ) -> Result<Brokers> {
        // Any other client id may be routed, and a stand-in may pass on the leader's records as its own.
        if settings.client_id != Settings::default().client_id {
            settings.client_id.insert_str(0, "diskless_az=none,");
        }
        let mut admin = Admin::connect(bootstrap, settings.clone()).await?;
        admin.discover_brokers().await?;
        let any = AnyBroker::new(bootstrap, settings.clone());
        Ok(Brokers { admin, any, settings, connections: BTreeMap::new(), silent: BTreeMap::new(), bytes_per_second })
    }

    /// Returns the edges of a replica, once its last stable offset has reached `stable_min` or the timeout is over.
    pub(crate) async fn edges(&mut self, broker: NodeId, name: &PartitionName, stable_min: Offset) -> Result<Edges> {
        let mut last = None;
        let attempt = async |brokers: &mut Brokers| {
            last = None;
            let edges = *last.insert(brokers.probe(broker, name).await?);
            ensure!(stable_min <= edges.last_stable);
            Ok(edges)
        };
        let reached = self.retry(broker, attempt).await;
        reached.or_else(|error| last.ok_or(error))
    }

    /// Returns at least one batch of a replica, or none if the replica starts after `offset`.
    pub(crate) async fn read(&mut self, broker: NodeId, name: &PartitionName, offset: Offset) -> Result<Fetched> {
        let attempt = async |brokers: &mut Brokers| {
            let fetched = match brokers.fetch(broker, name, offset, FETCH_BYTES_MAX).await {
                Err(error) if error.downcast_ref().is_some_and(is_out_of_range) => {
                    let edges = brokers.probe(broker, name).await?;
                    Fetched { range: edges.start..edges.last_stable, ..Fetched::default() }
                }
                fetched => fetched?.0,
            };
            let is_useful = offset < fetched.range.start || !fetched.batches.is_empty();
            ensure!(is_useful, "the replica returns no records; its last stable offset is {}", fetched.range.end);
            Ok(fetched)
        };
        self.retry(broker, attempt).await.with_context(|| format!("cannot read offset {offset}"))
    }

    /// Repeats an attempt for one timeout after its first failure, unless the broker refuses it for good.
    async fn retry<T>(&mut self, broker: NodeId, mut attempt: impl AsyncFnMut(&mut Brokers) -> Result<T>) -> Result<T> {
        if let Some((_, reason)) = self.silent.get(&broker).filter(|(since, _)| since.elapsed() < SILENCE) {
            bail!("{reason}");
        }
        let mut backoff = Backoff::new();
        let mut failing_since = None;
        loop {
            let error = match Box::pin(attempt(self)).await {
                Ok(done) => return Ok(done),
                Err(error) => error,
            };
            let cause = error.downcast_ref::<ClientError>();
            if cause.is_some_and(|cause| !cause.is_retriable() && !is_out_of_range(cause)) {
                return Err(error);
            }
            if self.settings.timeout < failing_since.get_or_insert_with(Instant::now).elapsed() {
                if let Some(cause @ (ClientError::Unreachable { .. } | ClientError::Timeout { .. })) = cause {
                    self.silent.insert(broker, (Instant::now(), cause.to_string()));
                }
                return Err(error);
            }
            backoff.wait().await;
        }
    }

    /// Learns a replica's edges from a fetch at the leader's high watermark. Only leaders answer ListOffsets.
    async fn probe(&mut self, broker: NodeId, name: &PartitionName) -> Result<Edges> {
        let end = self.admin.offsets([name], OffsetQuery::Edge(Edge::End)).await?.remove(name);
        let (Fetched { range, .. }, high_watermark) =
            self.fetch(broker, name, end.context("the leader names no end offset")?, 0).await?;
        Ok(Edges { start: range.start, last_stable: range.end, high_watermark })
    }

    /// Fetches once, and then waits as long as the rate and the broker's quota demand. Also returns the high watermark.
    async fn fetch(
        &mut self,
        broker: NodeId,
        name: &PartitionName,
        offset: Offset,
        bytes_max: u64,
    ) -> Result<(Fetched, Offset)> {
        let partition_max_bytes = bytes_max.min(self.bytes_per_second) as i32;
        let partition =
            FetchPartition { partition: name.1, fetch_offset: offset.0, partition_max_bytes, ..Default::default() };
        let topic =
            FetchTopic { topic: name.0.as_str().into(), partitions: vec![partition].into(), ..Default::default() };
        // Without a rack, the leader names no nearer replica.
        let request = FetchRequest {
            replica_id: NodeId::NONE.0,
            max_wait_ms: if bytes_max == 0 { 0 } else { 500 },
            min_bytes: 1,
            isolation_level: Isolation::ReadCommitted as i8,
            topics: vec![topic].into(),
            ..Default::default()
        };
        let bounds = Bounds { version_max: VERSION_WITH_NAMES, timeout: self.settings.timeout };
        loop {
            let began = Instant::now();
            let mut connection = self.take_connection(broker).await?;
            let (throttle, mut found) = {
                let answer = connection.call_idempotent(bounds, &request).await?;
                let response: FetchResponse<'_> = answer.read()?;
                (Duration::from_millis(response.throttle_time_ms.max(0) as u64), read_partition(&response, broker))
            };
            if let Ok(Some((Fetched { range, batches, .. }, _))) = &mut found
                && batches.is_empty()
                && 0 < bytes_max
                && throttle.is_zero()
            {
                *batches = find_empty_tail(&mut connection, name, offset..range.end).await.unwrap_or_default();
            }
            self.connections.insert(broker, connection);
            let found = found?;
            let bytes = found.as_ref().map_or(0, |(fetched, _)| fetched.batches.len());
            let due = Duration::from_secs_f64(bytes as f64 / self.bytes_per_second as f64);
            tokio::time::sleep(due.saturating_sub(began.elapsed()).max(throttle)).await;
            // A consumer over its quota gets only a throttle time.
            if found.is_some() || throttle.is_zero() {
                return found.context("the broker's response lacks the partition");
            }
        }
    }

    /// Takes a broker's connection. One that fails is not put back, so that the address is looked up again.
    async fn take_connection(&mut self, broker: NodeId) -> Result<Connection> {
        if let Some(connection) = self.connections.remove(&broker) {
            return Ok(connection);
        }
        let request = MetadataRequest { topics: Some(Vec::new().into()), ..Default::default() };
        let addresses = self.any.call(i16::MAX, &request, read_addresses).await?;
        self.any.learn(&addresses.values().cloned().collect::<Vec<_>>());
        let address = addresses.get(&broker).context("the broker is not running, or lacks this listener")?;
        let is_shared = addresses.iter().any(|(other, its)| *other != broker && its == address);
        ensure!(!is_shared, "each broker must advertise its own address, but several advertise {address}");
        Ok(Connection::new(vec![address.clone()], self.settings.clone()))
    }
}

fn is_out_of_range(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::OffsetOutOfRange)
}

fn read_partition(response: &FetchResponse<'_>, broker: NodeId) -> Result<Option<(Fetched, Offset)>> {
    check("Fetch", response.error_code, None)?;
    let Some(data) = response.responses.iter().find_map(|topic| topic.partitions.iter().next()) else {
        return Ok(None);
    };
    check("Fetch", data.error_code, None)?;
    let preferred = NodeId(data.preferred_read_replica);
    ensure!(
        [NodeId::NONE, broker].contains(&preferred),
        "replica.selector.class sends consumers to broker {preferred}"
    );
    let aborted = data.aborted_transactions.iter().flatten();
    let fetched = Fetched {
        range: Offset(data.log_start_offset)..Offset(data.last_stable_offset),
        batches: if let Some(Records::Bytes(bytes)) = data.records { bytes.to_vec() } else { Vec::new() },
        aborted: aborted.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset))).collect(),
    };
    Ok(Some((fetched, Offset(data.high_watermark))))
}

fn read_addresses(answer: &Answer<'_>) -> Result<BTreeMap<NodeId, String>, ClientError> {
    let response: MetadataResponse<'_> = answer.read()?;
    Ok(response.brokers.iter().map(|one| (NodeId(one.node_id), ottla_client::address(&one.host, one.port))).collect())
}
