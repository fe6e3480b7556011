//! The durable state of share partitions: the coordinators of the partitions of `__share_group_state` that this node
//! leads, and the way to those of other nodes. Kafka calls the latter the persister.
//!
//! `shard` adapts the crate `share-state` to the coordinator host. `remote` batches the requests to other brokers, and
//! `messages` encodes them.

mod shard;

mod messages;
mod remote;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_share_state::{Reply, Request, ShareKey, ShareState};
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, PartitionIndex, TopicName};
use ottla_waiting::{BoxFuture, Disks, Timer, Timings, before};
use ottla_wire::ErrorCode;

use self::shard::{Context, HostedShard};
use crate::Pool;
use crate::batcher::Batcher;
use crate::host::{Host, some_at_a_time};
use crate::hosted::Limits;
use crate::metrics::CoordinatorMetrics;

/// The topic in which the state of share partitions is kept.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// The first and the longest pause before a request is repeated. Most failures end with the next metadata image.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_millis(500);

/// The number of connection pools. A message carries only one group, so several groups need several connections.
const LANES: i32 = 4;

/// The share of the states in the budget of queues. The leaders of partitions use the rest.
const STATES_PERCENT: u64 = 30;

type Lane = Batcher<(ShareKey, Request)>;

/// The part of a node that stores the state of share partitions, here or on another node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ShareStates {
    pub(crate) host: Arc<Host<HostedShard>>,
    lanes: Arc<[Arc<Lane>]>,
}

/// The metrics of the share coordinators of this node.
#[derive(Clone, Debug)]
pub struct ShareStateMetrics {
    /// The number of share partitions.
    pub share_partitions: usize,
    /// The time from the request to write a state until its commit.
    pub writes: Timings,
}

#[derive(Debug, Default)]
struct Gauges {
    share_partitions: AtomicUsize,
    writes: Timer,
}

impl ShareStates {
    pub(crate) fn new(view: Arc<ClusterView>, replicas: Arc<Replicas>, peers: &Peers, disks: Disks) -> Self {
        let config = view.config().share_state;
        let buffer = ("share.coordinator.load.buffer.size", config.load_buffer_bytes);
        let limits = Limits::new(&view.config(), Part::Queues, buffer, config.write_timeout);
        let pool = Pool::new(&view, Part::Queues, STATES_PERCENT);
        let lanes = (0..LANES).map(|_| Batcher::new(peers.another(), disks.clone(), config.write_timeout)).collect();
        let context = Context { config, pool, view, replicas, gauges: Arc::default() };
        ShareStates { host: Arc::new(Host::new(context, limits, disks)), lanes }
    }

    /// Returns the state of a share partition to its leader, and fences the earlier leaders. Kafka's response has no
    /// count of finished records, so that is −1.
    ///
    /// # Errors
    /// INVALID_REQUEST if the share partition is not initialized, FENCED_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION, or
    /// COORDINATOR_NOT_AVAILABLE at the deadline.
    pub async fn read(
        &self,
        key: &ShareKey,
        leader_epoch: LeaderEpoch,
        deadline: Instant,
    ) -> Result<ShareState, ErrorCode> {
        let state = self.call(key, Request::Read(leader_epoch), deadline).await?;
        Ok(ShareState { leader_epoch, delivery_complete_count: -1, ..state })
    }

    /// Merges a change into the state of a share partition, and waits until it is committed. For each offset, the
    /// higher delivery count wins, and then the higher state. The start offset never goes back.
    ///
    /// # Errors
    /// Fails like [`ShareStates::read`], or with FENCED_STATE_EPOCH after a reset. A write that times out may still be stored.
    pub async fn write(&self, key: &ShareKey, change: ShareState, deadline: Instant) -> Result<(), ErrorCode> {
        self.call(key, Request::Write(change), deadline).await.map(drop)
    }

    /// Replaces the state of a share partition if it has an earlier log epoch, and waits until that is committed. Apache
    /// Kafka's coordinators take this for a write.
    ///
    /// # Errors
    /// Fails like [`ShareStates::write`].
    pub async fn rewind(&self, key: &ShareKey, state: ShareState, deadline: Instant) -> Result<(), ErrorCode> {
        self.call(key, Request::Rewind(state), deadline).await.map(drop)
    }

    /// Sends requests to the coordinators of this node, once, and returns their replies in order.
    pub async fn handle_here(&self, requests: Vec<(ShareKey, Request)>) -> Vec<Reply> {
        let handle = |(key, request)| {
            let this = self.clone();
            Box::pin(async move {
                let (index, _) = locate(&this.host.context.view.image(), &key).ok_or(ErrorCode::NotCoordinator)?;
                this.submit(index, key, request).await
            }) as BoxFuture<Reply>
        };
        some_at_a_time(requests.into_iter().map(handle)).await
    }

    /// Returns the current metrics.
    pub fn metrics(&self) -> ShareStateMetrics {
        let Gauges { share_partitions, writes } = self.host.context.gauges.as_ref();
        ShareStateMetrics {
            share_partitions: share_partitions.load(Ordering::Relaxed),
            writes: writes.read(self.host.disks.runtime().now().instant),
        }
    }

    /// Returns the states and the timers of the coordinators.
    pub fn coordinator_metrics(&self) -> CoordinatorMetrics {
        self.host.metrics()
    }

    /// Deletes the share partitions of deleted topics.
    pub fn on_topics_deleted(&self, topics: &[TopicName]) {
        self.host.every().into_iter().for_each(|coordinator| coordinator.on_topics_deleted(topics));
    }

    /// Sends a request to the key's coordinator, and repeats it after temporary errors until the deadline.
    pub(crate) async fn call(
        &self,
        key: &ShareKey,
        request: Request,
        deadline: Instant,
    ) -> Result<ShareState, ErrorCode> {
        let disks = &self.host.disks;
        let attempts = async {
            let mut backoff = BACKOFF_MIN;
            loop {
                match self.call_once(key, request.clone()).await {
                    Err(code) if self.is_temporary(key, code) => disks.sleep(backoff).await,
                    reply => return reply,
                }
                backoff = BACKOFF_MAX.min(backoff * 2);
            }
        };
        before(disks.runtime().sleep_until(deadline), attempts).await.unwrap_or(Err(ErrorCode::CoordinatorNotAvailable))
    }

    async fn call_once(&self, key: &ShareKey, request: Request) -> Result<ShareState, ErrorCode> {
        let view = &self.host.context.view;
        let Some((index, leader)) = locate(&view.image(), key) else {
            // Without the topic there is no state. A group can be deleted even if the topic cannot be created.
            let needs_topic = !matches!(request, Request::Delete | Request::Summarize);
            return if needs_topic { Err(ErrorCode::CoordinatorNotAvailable) } else { Ok(ShareState::UNSET) };
        };
        if leader == Some(view.identity.node_id) {
            return self.submit(index, key.clone(), request).await.map_err(|refusal| refusal.code);
        }
        let address = leader.and_then(|leader| view.address_of(leader)).ok_or(ErrorCode::CoordinatorNotAvailable)?;
        let lane = &self.lanes[coordinator_partition(key.group.as_str(), LANES).0 as usize];
        lane.send(address, (key.clone(), request)).await.unwrap_or(Err(ErrorCode::NetworkException))
    }

    async fn submit(&self, index: PartitionIndex, key: ShareKey, request: Request) -> Reply {
        let coordinator = self.host.at(index).ok_or(ErrorCode::NotCoordinator)?;
        let is_write = matches!(request, Request::Write(_) | Request::Rewind(_));
        let began = self.host.disks.runtime().now().instant;
        let reply =
            coordinator.submit(move |shard, writer, to| writer.reply(to, shard.handle(writer, &key, &request))).await?;
        if is_write {
            self.host.context.gauges.writes.record(began, self.host.disks.runtime().now().instant);
        }
        reply
    }

    fn is_temporary(&self, key: &ShareKey, code: ErrorCode) -> bool {
        match code {
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::NotEnoughReplicasAfterAppend
            | ErrorCode::NetworkException => true,
            // The coordinator's metadata may be older than ours.
            ErrorCode::UnknownTopicOrPartition => {
                self.host.context.view.image().topics.partition(key.topic_id, key.partition).is_some()
            }
            _ => false,
        }
    }
}

/// Returns the partition of `__share_group_state` that keeps a key, and its leader; `None` while the topic does not exist.
pub(crate) fn locate(image: &Image, key: &ShareKey) -> Option<(PartitionIndex, Option<NodeId>)> {
    crate::leadership::locate(image, SHARE_STATE_TOPIC, &key.to_string())
}
