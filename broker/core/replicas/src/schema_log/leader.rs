//! Reads the schema registry's topic from its leader, as a consumer of committed records does. Errors are messages.
//!
//! A local follower is never used, because it may lack a schema that was just registered. A local leader is called
//! directly, because a broker may be unable to reach its own advertised address.

use ottla_commit_log::Files;
use ottla_peers::{PeerError, Peers, accepted};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Offset, PartitionIndex, ProducerId, TopicId};
use ottla_waiting::before;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse, Records};

use crate::partition::{Isolation, OffsetSpec, Partition, PartitionRequest, Place, Scope, TopicKey};
use crate::replicas::Replicas;

/// Every registry uses only this partition.
const PARTITION: PartitionIndex = PartitionIndex(0);

/// The timeout of each request. A hanging leader delays the round that asks its successor by this much.
const TIMEOUT: Duration = Duration::from_secs(3);

const FETCH_BYTES_MAX: u32 = 1 << 20;

/// The protocol's values for the isolation level, and for the timestamps that mean a log's start and end.
const READ_COMMITTED: i8 = 1;
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// The leader of the registry's topic.
pub(super) struct Leader<'a, F: Files> {
    replicas: &'a Replicas<F>,
    peers: &'a Peers,
    topic: &'a str,
    pub(super) topic_id: TopicId,
    node: NodeId,
    epoch: LeaderEpoch,
}

/// Fetched batches.
pub(super) struct Chunk {
    pub(super) bytes: Vec<u8>,
    /// The producer and first offset of each aborted transaction among them.
    pub(super) aborted: Vec<(ProducerId, Offset)>,
}

impl<'a, F: Files> Leader<'a, F> {
    pub(super) fn find(replicas: &'a Replicas<F>, peers: &'a Peers, topic: &'a str) -> Result<Self, String> {
        let image = replicas.view.image();
        let missing = "it does not exist; start a schema registry on this cluster, or set ottla.schema.topic";
        let found = image.topics.by_text(topic).ok_or(missing)?;
        let leader = found.partition(PARTITION).and_then(|partition| Some((partition.leader?, partition.leader_epoch)));
        let (node, epoch) = leader.ok_or("it has no leader")?;
        Ok(Leader { replicas, peers, topic, topic_id: found.id, node, epoch })
    }

    /// Returns the start of the log and its last stable offset. Unlike a fetch, this fails on a new leader whose high
    /// watermark is still behind that of its predecessor (KIP-207).
    pub(super) async fn offsets(&self) -> Result<(Offset, Offset), String> {
        let epoch = self.epoch;
        let offsets = if self.is_local() {
            let list = move |partition: &Partition<F>| {
                let offset = |spec| partition.list_offset(Isolation::ReadCommitted, epoch, spec).map(|at| at.offset);
                Ok((offset(OffsetSpec::Earliest)?, offset(OffsetSpec::Latest)?))
            };
            self.locally(list).await
        } else {
            async { Ok::<_, PeerError>((self.list_remotely(EARLIEST).await?, self.list_remotely(LATEST).await?)) }.await
        };
        offsets.map_err(|error| self.failed(&error))
    }

    pub(super) async fn fetch(&self, offset: Offset) -> Result<Chunk, String> {
        let chunk = if self.is_local() { self.fetch_locally(offset).await } else { self.fetch_remotely(offset).await };
        chunk.map_err(|error| self.failed(&error))
    }

    fn is_local(&self) -> bool {
        self.node == self.replicas.view.identity.node_id
    }

    fn failed(&self, error: &PeerError) -> String {
        format!("reading from broker {} failed: {error}", self.node)
    }

    async fn locally<T: Send + 'static>(
        &self,
        act: impl FnOnce(&Partition<F>) -> Result<T, ErrorCode> + Send + 'static,
    ) -> Result<T, PeerError> {
        let done = self.replicas.with_partition(self.topic_id, PARTITION, act).get();
        before(self.replicas.disks.sleep(TIMEOUT), done)
            .await
            .ok_or(PeerError::Late(TIMEOUT))?
            .map_err(PeerError::Refused)
    }

    async fn fetch_locally(&self, offset: Offset) -> Result<Chunk, PeerError> {
        let asked = PartitionRequest {
            place: Place { topic: TopicKey::Id(self.topic_id.0), partition: PARTITION },
            offset,
            log_start: Offset::NONE,
            bytes_max: FETCH_BYTES_MAX,
            current_epoch: self.epoch,
            last_fetched_epoch: LeaderEpoch::NONE,
        };
        let fetch = move |partition: &Partition<F>| {
            let scope = Scope { isolation: Isolation::ReadCommitted, any_replica: false };
            let fetched = partition.fetch(&asked, scope, FETCH_BYTES_MAX, true);
            accepted(fetched.read.code.code())?;
            let bytes = fetched.span.map(|span| span.read()).transpose().map_err(|_| ErrorCode::KafkaStorageError)?;
            let aborted = fetched.read.aborted.into_iter().flatten().map(|(id, first)| (ProducerId(id), first));
            Ok(Chunk { bytes: bytes.unwrap_or_default(), aborted: aborted.collect() })
        };
        self.locally(fetch).await
    }

    async fn list_remotely(&self, timestamp: i64) -> Result<Offset, PeerError> {
        let address =
            self.replicas.view.address_of(self.node).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let partition =
            ListOffsetsPartition { partition_index: PARTITION.0, current_leader_epoch: self.epoch.0, timestamp };
        let request = ListOffsetsRequest {
            replica_id: NodeId::NONE.0,
            isolation_level: READ_COMMITTED,
            timeout_ms: TIMEOUT.as_millis() as i32,
            topics: vec![ListOffsetsTopic { name: self.topic.into(), partitions: vec![partition].into() }].into(),
        };
        let answer = self.peers.send(&address, &request, TIMEOUT).await?;
        let response: ListOffsetsResponse<'_> = answer.read()?;
        let listed = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let listed = listed.ok_or(PeerError::Refused(ErrorCode::UnknownTopicOrPartition))?;
        accepted(listed.error_code).map_err(PeerError::Refused)?;
        Ok(Offset(listed.offset))
    }

    async fn fetch_remotely(&self, offset: Offset) -> Result<Chunk, PeerError> {
        let address =
            self.replicas.view.address_of(self.node).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let partition = FetchPartition {
            partition: PARTITION.0,
            current_leader_epoch: self.epoch.0,
            fetch_offset: offset.0,
            partition_max_bytes: FETCH_BYTES_MAX as i32,
            ..FetchPartition::default()
        };
        let topic =
            FetchTopic { topic_id: self.topic_id.0, partitions: vec![partition].into(), ..FetchTopic::default() };
        let request = FetchRequest {
            max_bytes: FETCH_BYTES_MAX as i32,
            isolation_level: READ_COMMITTED,
            topics: vec![topic].into(),
            ..FetchRequest::default()
        };
        let answer = self.peers.send(&address, &request, TIMEOUT).await?;
        let response: FetchResponse<'_> = answer.read()?;
        accepted(response.error_code).map_err(PeerError::Refused)?;
        // A response has no partitions while a quota throttles this broker.
        let fetched = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let fetched = fetched.ok_or(PeerError::Refused(ErrorCode::ThrottlingQuotaExceeded))?;
        accepted(fetched.error_code).map_err(PeerError::Refused)?;
        let aborted = fetched.aborted_transactions.iter().flatten();
        Ok(Chunk {
            aborted: aborted.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset))).collect(),
            bytes: if let Some(Records::Bytes(bytes)) = fetched.records { bytes.to_vec() } else { Vec::new() },
        })
    }
}
