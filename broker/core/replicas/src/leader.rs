//! Reads a partition from its leader, as a consumer of committed records does.
//!
//! A local follower is never used, because it may lack a record that was just acknowledged. A local leader is called
//! directly, because a broker may be unable to reach its own advertised address.

use ottla_commit_log::compaction::Removals;
use ottla_peers::{PeerAnswer, PeerError, Peers, accepted};
use ottla_records::{AbortedFilter, Decompressor, stored_batches};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Offset, PartitionIndex, ProducerId, TopicId, TopicName};
use ottla_waiting::before;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse, Message, Records};

use crate::partition::{Fetched, Isolation, OffsetSpec, Partition, PartitionRequest, Place, Scope, TopicKey};
use crate::replicas::Replicas;
use crate::tiered::{Miss, loaded};

/// The timeout of each request. A hanging leader delays the round that asks its successor by this much.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The size of a fetch that looks for the next visible record. A marker has 78 bytes.
const SKIP_BYTES_MAX: u32 = 64 << 10;

/// The protocol's values for the isolation level, and for the timestamps that mean a log's start and end.
const READ_COMMITTED: i8 = 1;
pub(crate) const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// The leader of a partition.
pub struct Leader<'a> {
    replicas: &'a Replicas,
    peers: &'a Peers,
    topic: TopicName,
    topic_id: TopicId,
    index: PartitionIndex,
    node: NodeId,
    epoch: LeaderEpoch,
}

/// Fetched batches.
pub(crate) struct Chunk {
    pub(crate) bytes: Vec<u8>,
    /// The producer and first offset of each aborted transaction among them.
    pub(crate) aborted: Vec<(ProducerId, Offset)>,
    pub(crate) removals: Option<Removals>,
}

impl Chunk {
    fn read(fetched: Fetched) -> Result<Chunk, ErrorCode> {
        accepted(fetched.read.code.code())?;
        let bytes = fetched.span.map(|span| span.read()).transpose().map_err(|_| ErrorCode::KafkaStorageError)?;
        let aborted = fetched.read.aborted.into_iter().flatten().map(|(id, first)| (ProducerId(id), first));
        Ok(Chunk { bytes: bytes.unwrap_or_default(), aborted: aborted.collect(), removals: fetched.read.removals })
    }
}

impl<'a> Leader<'a> {
    /// Finds the leader of a partition, if it has one.
    pub fn find(replicas: &'a Replicas, peers: &'a Peers, topic_id: TopicId, index: PartitionIndex) -> Option<Self> {
        let image = replicas.env.view.image();
        let topic = image.topics.get(topic_id)?;
        let partition = topic.partition(index)?;
        let (node, epoch) = (partition.leader?, partition.leader_epoch);
        Some(Leader { replicas, peers, topic: topic.name.clone(), topic_id, index, node, epoch })
    }

    /// Skips the markers and aborted records from `offset` on, as far as one small fetch reaches. Returns the offset after
    /// them, and whether it has a committed record. A deleted offset counts as one, since it may have had one.
    ///
    /// # Errors
    /// When the leader does not serve the offset, or a batch is damaged.
    pub async fn skip_invisible(&self, mut offset: Offset) -> Result<(Offset, bool), PeerError> {
        let chunk = match self.try_fetch(offset, SKIP_BYTES_MAX).await {
            Err(PeerError::Refused(ErrorCode::OffsetOutOfRange)) => return Ok((offset, true)),
            chunk => chunk?,
        };
        let (mut filter, mut decompressor) = (AbortedFilter::new(chunk.aborted), Decompressor::new());
        // A fetch may end within a batch.
        for batch in stored_batches(&chunk.bytes).map_while(Result::ok) {
            let is_shown =
                filter.shows(&batch, &mut decompressor).map_err(|_| PeerError::Refused(ErrorCode::CorruptMessage))?;
            if is_shown && 0 < batch.header().records_count {
                return Ok((offset, true));
            }
            offset = offset.max(batch.header().next_offset());
        }
        Ok((offset, false))
    }

    /// Returns the start of the log and its last stable offset. Unlike a fetch, this fails on a new leader whose high
    /// watermark is still behind that of its predecessor (KIP-207).
    pub(crate) async fn offsets(&self) -> Result<(Offset, Offset), String> {
        let epoch = self.epoch;
        let offsets = if self.is_local() {
            let list = move |partition: &Partition| {
                let offset = |spec| partition.list_offset(Isolation::ReadCommitted, epoch, spec).map(|at| at.offset);
                Ok((offset(OffsetSpec::Earliest)?, offset(OffsetSpec::Latest)?))
            };
            self.locally(list).await
        } else {
            async { Ok::<_, PeerError>((self.list_remotely(EARLIEST).await?, self.list_remotely(LATEST).await?)) }.await
        };
        offsets.map_err(|error| self.failed(&error))
    }

    pub(crate) async fn fetch(&self, offset: Offset, bytes_max: u32) -> Result<Chunk, String> {
        self.try_fetch(offset, bytes_max).await.map_err(|error| self.failed(&error))
    }

    async fn try_fetch(&self, offset: Offset, bytes_max: u32) -> Result<Chunk, PeerError> {
        if self.is_local() {
            self.fetch_locally(offset, bytes_max).await
        } else {
            self.fetch_remotely(offset, bytes_max).await
        }
    }

    fn is_local(&self) -> bool {
        self.node == self.replicas.env.node_id()
    }

    fn failed(&self, error: &PeerError) -> String {
        format!("reading from broker {} failed: {error}", self.node)
    }

    async fn locally<T: Send + 'static>(
        &self,
        act: impl FnOnce(&Partition) -> Result<T, ErrorCode> + Send + 'static,
    ) -> Result<T, PeerError> {
        self.in_time(self.replicas.with_partition(self.topic_id, self.index, act).get()).await
    }

    async fn in_time<T>(&self, work: impl Future<Output = Result<T, ErrorCode>>) -> Result<T, PeerError> {
        let done = before(self.replicas.env.disks.sleep(TIMEOUT), work).await;
        done.ok_or(PeerError::Late(TIMEOUT))?.map_err(PeerError::Refused)
    }

    async fn send<'m>(&self, request: &impl Message<'m>) -> Result<PeerAnswer, PeerError> {
        let address = self.replicas.env.view.address_of(self.node);
        self.peers.send(&address.ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?, request, TIMEOUT).await
    }

    async fn fetch_locally(&self, offset: Offset, bytes_max: u32) -> Result<Chunk, PeerError> {
        let asked = PartitionRequest {
            place: Place { topic: TopicKey::Id(self.topic_id.0), partition: self.index },
            offset,
            log_start: Offset::NONE,
            bytes_max,
            current_epoch: self.epoch,
            last_fetched_epoch: LeaderEpoch::NONE,
        };
        let scope = Scope { isolation: Isolation::ReadCommitted, any_replica: false };
        let partition = self.replicas.get(self.topic_id, self.index).map_err(PeerError::Refused)?;
        if !partition.reads_offloaded(&asked, scope) {
            return self.locally(move |partition| Chunk::read(partition.fetch(&asked, scope, bytes_max, true))).await;
        }
        let load = loaded(|notify| {
            partition.fetch_offloaded(&asked, scope.isolation, bytes_max, true, notify).ok_or(Miss::Loading)
        });
        let fetched = self.in_time(load).await?;
        self.locally(move |_| Chunk::read(fetched)).await
    }

    async fn list_remotely(&self, timestamp: i64) -> Result<Offset, PeerError> {
        let partition =
            ListOffsetsPartition { partition_index: self.index.0, current_leader_epoch: self.epoch.0, timestamp };
        let request = ListOffsetsRequest {
            replica_id: NodeId::NONE.0,
            isolation_level: READ_COMMITTED,
            timeout_ms: TIMEOUT.as_millis() as i32,
            topics: vec![ListOffsetsTopic { name: self.topic.as_str().into(), partitions: vec![partition].into() }]
                .into(),
            ..Default::default()
        };
        let answer = self.send(&request).await?;
        let response: ListOffsetsResponse<'_> = answer.read()?;
        let listed = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let listed = listed.ok_or(PeerError::Refused(ErrorCode::UnknownTopicOrPartition))?;
        accepted(listed.error_code).map_err(PeerError::Refused)?;
        Ok(Offset(listed.offset))
    }

    async fn fetch_remotely(&self, offset: Offset, bytes_max: u32) -> Result<Chunk, PeerError> {
        let partition = FetchPartition {
            partition: self.index.0,
            current_leader_epoch: self.epoch.0,
            fetch_offset: offset.0,
            partition_max_bytes: bytes_max as i32,
            ..FetchPartition::default()
        };
        let topic =
            FetchTopic { topic_id: self.topic_id.0, partitions: vec![partition].into(), ..FetchTopic::default() };
        let request = FetchRequest {
            max_bytes: bytes_max as i32,
            isolation_level: READ_COMMITTED,
            topics: vec![topic].into(),
            include_removals: true,
            ..FetchRequest::default()
        };
        let answer = self.send(&request).await?;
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
            removals: Removals::reported(fetched.removed_before, fetched.removal_stamp),
        })
    }
}
