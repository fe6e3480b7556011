//! Fetches and produces whole batches, for a program that relays them between clusters.
//!
//! The caller drives everything: it looks up leaders, borrows a [`Link`] to a leader for each request, and decides what
//! to retry. Topics are addressed by id where brokers allow it, so that a recreated topic is never mistaken for the old.

mod session;
mod trash;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use ottla_records::import;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, ProducerId, TopicId, Uuid};
use ottla_wire::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};
use ottla_wire::{ErrorCode, FetchResponse, ProduceResponse, Records};
use tokio::time::Instant;

use crate::admin::members::PartitionName;
use crate::admin::{Settings, check, millis, unanswered};
use crate::backoff::Backoff;
use crate::connection::Connection;
pub use crate::consumer::batches::{Fetched, Visible};
pub use crate::consumer::fetch::{Found, Position};
pub use crate::consumer::tail::find_empty_tail;
use crate::consumer::{Edge, Isolation, OffsetQuery, fetch, offsets, tail};
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::producer::new_identity;
use session::Session;
pub use trash::TrashRequest;

/// The last version of Fetch and of Produce that names topics. The next has ids.
const VERSION_WITH_NAMES: i16 = 12;
/// The longest wait for a quota's throttle time, as in Java's brokers with default windows.
const THROTTLE_MAX: Duration = Duration::from_secs(30);
/// The same for produce requests, whose batches count against the quota again if they time out and are resent.
const PRODUCE_THROTTLE_MAX: Duration = Duration::from_secs(600);
/// How long an import is retried, like a producer's batch by default.
const IMPORT_MAX: Duration = Duration::from_secs(120);

/// The leaders of a cluster's partitions, with one connection to each.
#[derive(Debug)]
pub struct Relay {
    leaders: Leaders,
    created: Instant,
    /// The fetch sessions of the links that are not lent.
    sessions: BTreeMap<NodeId, Session>,
}

/// Where requests for a partition go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The partition.
    pub partition: PartitionName,
    /// The id of its topic; zero before Kafka 2.8.
    pub topic_id: TopicId,
    /// Its leader.
    pub leader: NodeId,
    /// The leader's epoch.
    pub epoch: LeaderEpoch,
}

/// The limits of a fetch.
#[derive(Clone, Copy, Debug)]
pub struct FetchLimits {
    /// The isolation level.
    pub isolation: Isolation,
    /// How long the broker waits if there are no records.
    pub wait: Duration,
    /// The maximum size of the response. Only a single larger batch may exceed it.
    pub bytes_max: usize,
    /// The maximum size for one partition.
    pub partition_bytes_max: usize,
}

/// Encoded batches of one partition, in order.
pub type Burst = Vec<Arc<Vec<u8>>>;

/// The borrowed connection to one broker.
#[derive(Debug)]
pub struct Link {
    broker: NodeId,
    connection: Connection,
    session: Session,
}

impl Relay {
    /// Creates a relay that knows no leaders yet.
    pub fn new(bootstrap: &[String], settings: Settings) -> Relay {
        Relay { leaders: Leaders::new(bootstrap, settings), created: Instant::now(), sessions: BTreeMap::new() }
    }

    /// Looks up the leaders of these topics.
    ///
    /// # Errors
    /// If no broker responds.
    pub async fn refresh(&mut self, topics: &[&str]) -> Result<(), ClientError> {
        self.leaders.refresh(topics, Missing::StaysMissing).await
    }

    /// Waits until the next lookup of these topics has finished. One is due every ten seconds, while a broker is slow to
    /// respond, and after a short pause if a request `has_failed`. This method is cancel-safe.
    pub async fn look_up(&mut self, topics: &[&str], has_failed: bool) {
        self.leaders.look_up(topics, has_failed, Some(self.created)).await;
    }

    /// Returns the route to a partition as of the last lookup.
    ///
    /// # Errors
    /// If the partition does not exist or has no leader.
    pub fn route(&self, partition: &PartitionName) -> Result<Route, ClientError> {
        let leader = self.leaders.leader(partition)?;
        let topic_id = self.leaders.topic_id(&partition.0).unwrap_or_default();
        Ok(Route { partition: partition.clone(), topic_id, leader: leader.node, epoch: leader.epoch })
    }

    /// Asks each leader once for one end of these partitions. A partition is missing from the result if its leader has
    /// failed and the error is listed under another of its partitions.
    pub async fn edges(
        &mut self,
        partitions: impl IntoIterator<Item = &PartitionName>,
        edge: Edge,
        isolation: Isolation,
    ) -> BTreeMap<PartitionName, Result<Offset, ClientError>> {
        let wanted = partitions.into_iter().map(|name| (name.clone(), OffsetQuery::Edge(edge))).collect();
        self.offsets(&wanted, isolation).await
    }

    /// Asks each leader once for these offsets, like [`Relay::edges`]. The offset for a time after the last record is -1.
    pub async fn offsets(
        &mut self,
        wanted: &BTreeMap<PartitionName, OffsetQuery>,
        isolation: Isolation,
    ) -> BTreeMap<PartitionName, Result<Offset, ClientError>> {
        offsets::find_once(&mut self.leaders, wanted, isolation).await
    }

    /// Returns the id and the partition count of a topic as of the last lookup.
    ///
    /// # Errors
    /// If the topic does not exist, or may not be described.
    pub fn topic(&self, name: &str) -> Result<(TopicId, usize), ClientError> {
        let partitions = self.leaders.known(name).ok_or_else(|| self.leaders.absence(name, 0))?;
        Ok((self.leaders.topic_id(name).unwrap_or_default(), partitions.len()))
    }

    /// Returns an unused producer id, whose epoch is 0.
    ///
    /// # Errors
    /// If no broker issues one within the connection's timeout.
    pub async fn new_producer_id(&mut self) -> Result<ProducerId, ClientError> {
        let timeout = self.leaders.settings().timeout;
        Ok(new_identity(&mut self.leaders, timeout).await?.id)
    }

    /// Writes a batch from [`import::encode`] or [`import::encode_end`] to an Ottla topic with `ottla.import=true`, and
    /// waits until all in-sync replicas have it. Finds the leader and retries by itself. A batch that lies below the log
    /// end succeeds without being stored again.
    ///
    /// # Errors
    /// `OutOfOrderSequenceNumber` if the log ends inside the batch or before the offset that it follows,
    /// `PolicyViolation` if the topic does not import, and `MessageTooLarge` beyond its `max.message.bytes`.
    pub async fn import(&mut self, partition: &PartitionName, batch: Vec<u8>) -> Result<(), ClientError> {
        let (batch, deadline, mut backoff) = (Arc::new(batch), Instant::now() + IMPORT_MAX, Backoff::new());
        let mut is_stale = self.route(partition).is_err();
        loop {
            let attempt = async {
                if is_stale {
                    self.refresh(&[&partition.0]).await?;
                }
                let route = self.route(partition)?;
                let mut link = self.lend(route.leader);
                let results = link.produce(&[(route, vec![Arc::clone(&batch)])]).await;
                self.take_back(link);
                results?.into_iter().flatten().try_for_each(|result| result.map(drop))
            };
            match attempt.await {
                Err(error) if error.is_retriable() && Instant::now() < deadline => backoff.wait().await,
                settled => return settled,
            }
            is_stale = true;
        }
    }

    /// Returns whether the connection to a broker is borrowed.
    pub fn is_lent(&self, broker: NodeId) -> bool {
        self.leaders.is_lent(broker)
    }

    /// Returns whether the connection to a broker has been borrowed for at least this long.
    pub fn is_lent_for(&self, broker: NodeId, time: Duration) -> bool {
        self.leaders.is_lent_for(broker, time)
    }

    /// Lends out the connection to the leader of a [`Route`], or to a [`Fetched::preferred_replica`].
    pub fn lend(&mut self, broker: NodeId) -> Link {
        let session = self.sessions.remove(&broker).unwrap_or_default();
        Link { broker, connection: self.leaders.lend(broker), session }
    }

    /// Keeps a connection for the next request.
    pub fn take_back(&mut self, link: Link) {
        self.leaders.take_back(link.broker, link.connection);
        self.sessions.insert(link.broker, link.session);
        self.sessions.retain(|broker, _| self.leaders.brokers().contains_key(broker));
    }
}

impl Link {
    /// Returns the broker.
    pub fn broker(&self) -> NodeId {
        self.broker
    }

    /// Fetches from these positions, and returns a result for each. The broker fills its response in this order.
    ///
    /// # Errors
    /// If the whole request fails.
    pub async fn fetch(
        &mut self,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
    ) -> Result<Vec<Result<Found, ClientError>>, ClientError> {
        self.send_fetch(wanted, limits, false, |_| true).await.map(Option::unwrap_or_default)
    }

    /// Like [`Link::fetch`], but also asks for [`Fetched::removals`].
    ///
    /// # Errors
    /// If the whole request fails.
    pub async fn fetch_with_removals(
        &mut self,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
    ) -> Result<Vec<Result<Found, ClientError>>, ClientError> {
        self.send_fetch(wanted, limits, true, |_| true).await.map(Option::unwrap_or_default)
    }

    /// Like [`Link::fetch`], but returns `None` without buffering the response unless `admit` accepts its size.
    ///
    /// # Errors
    /// If the whole request fails.
    pub async fn fetch_if(
        &mut self,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
        admit: impl FnOnce(usize) -> bool,
    ) -> Result<Option<Vec<Result<Found, ClientError>>>, ClientError> {
        self.send_fetch(wanted, limits, false, admit).await
    }

    /// Like [`Link::fetch_if`], in a fetch session: idle partitions cause no traffic, and the broker chooses their order.
    /// Also returns `None` if the broker has lost the session; the next call opens another.
    ///
    /// Unless `rack` is empty, a leader may answer with a [`Fetched::preferred_replica`].
    ///
    /// # Errors
    /// If the whole request fails.
    pub async fn fetch_in_session(
        &mut self,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
        rack: &str,
        admit: impl FnOnce(usize) -> bool,
    ) -> Result<Option<Vec<Result<Found, ClientError>>>, ClientError> {
        use ErrorCode::{FetchSessionIdNotFound, FetchSessionTopicIdError, InvalidFetchSessionEpoch};
        self.connection.wait_until_unmuted(THROTTLE_MAX).await;
        let index = Index::new(wanted.iter().map(|(route, _)| route));
        let mut session = self.session.begin(wanted, &index);
        let is_incremental = session.epoch != 0;
        let changed =
            Vec::from_iter(wanted.iter().filter(|one| !session.has(one, limits.partition_bytes_max)).cloned());
        let request = FetchRequest {
            session_id: session.id,
            session_epoch: session.epoch,
            forgotten_topics_data: session.forget(&index).into(),
            rack_id: rack.into(),
            ..fetch_request(&changed, limits)
        };
        let Some(answer) = self.connection.call_if(index.version_max, &request, admit).await? else { return Ok(None) };
        let response: FetchResponse<'_> = answer.read()?;
        let lost = [FetchSessionIdNotFound, FetchSessionTopicIdError, InvalidFetchSessionEpoch].map(Some);
        let results = match index.fetched(&response, wanted.len()) {
            Err(error) if is_incremental && lost.contains(&error.code()) => return Ok(None),
            results => results?,
        };
        self.session = session.advance(response.session_id, wanted, limits.partition_bytes_max, &results);
        let throttle_time_ms = response.throttle_time_ms;
        drop(response);
        drop(answer);
        self.connection.on_throttle(throttle_time_ms);
        let results = wanted.iter().zip(results).map(|((route, _), result)| match result {
            Some(result) => result,
            None if is_incremental && throttle_time_ms == 0 => {
                Ok(Found::Batches(Fetched::empty(self.session.end(route))))
            }
            None => absent(throttle_time_ms),
        });
        let results = results.collect();
        Ok(Some(self.with_tails(wanted, results).await))
    }

    /// Returns the size of the broker's response to the last fetch, whether it was admitted or not.
    pub fn last_fetch_bytes(&self) -> usize {
        self.connection.expected_bytes
    }

    async fn send_fetch(
        &mut self,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
        include_removals: bool,
        admit: impl FnOnce(usize) -> bool,
    ) -> Result<Option<Vec<Result<Found, ClientError>>>, ClientError> {
        self.connection.wait_until_unmuted(THROTTLE_MAX).await;
        let request = FetchRequest { include_removals, ..fetch_request(wanted, limits) };
        let index = Index::new(wanted.iter().map(|(route, _)| route));
        let Some(answer) = self.connection.call_if(index.version_max, &request, admit).await? else { return Ok(None) };
        let response: FetchResponse<'_> = answer.read()?;
        let results = index.fetched(&response, wanted.len())?;
        let throttle_time_ms = response.throttle_time_ms;
        drop(response);
        drop(answer);
        self.connection.on_throttle(throttle_time_ms);
        let results = results.into_iter().map(|result| result.unwrap_or_else(|| absent(throttle_time_ms))).collect();
        Ok(Some(self.with_tails(wanted, results).await))
    }

    /// Adds an empty batch for each partition that compaction has left without its last one.
    async fn with_tails(
        &mut self,
        wanted: &[(Route, Position)],
        mut results: Vec<Result<Found, ClientError>>,
    ) -> Vec<Result<Found, ClientError>> {
        let mut fetched = Vec::new();
        for ((route, position), result) in wanted.iter().zip(&mut results) {
            if let Ok(Found::Batches(batches)) = result {
                fetched.push((&route.partition, position.offset, batches));
            }
        }
        tail::fill(&mut self.connection, fetched).await;
        results
    }

    /// Produces batches with acks=all, and returns the first offset of each. A request carries one batch per partition,
    /// so as many requests are pipelined as the longest burst has batches.
    ///
    /// # Errors
    /// If the connection fails. Any of the batches may have been written then.
    pub async fn produce(
        &mut self,
        bursts: &[(Route, Burst)],
    ) -> Result<Vec<Vec<Result<Offset, ClientError>>>, ClientError> {
        self.connection.wait_until_unmuted(PRODUCE_THROTTLE_MAX).await;
        let depth = bursts.iter().map(|(_, burst)| burst.len()).max().unwrap_or(0);
        let timeout_ms = self.connection.server_timeout();
        let requests: Vec<_> = (0..depth).map(|round| produce_request(bursts, round, timeout_ms)).collect();
        let index = Index::new(bursts.iter().map(|(route, _)| route));
        let mut results: Vec<Vec<_>> = bursts.iter().map(|(_, burst)| burst.iter().map(|_| None).collect()).collect();
        let (mut round, mut throttle_time_ms) = (0, 0);
        let exchange = self.connection.call_all(index.version_max, &requests, |socket, asked| {
            let response: ProduceResponse<'_> = socket.answer(asked)?;
            for topic in &response.responses {
                for partition in &topic.partition_responses {
                    let place = index.find(&topic.name, topic.topic_id, partition.index);
                    if let Some(result) = place.and_then(|place| results[place].get_mut(round)) {
                        let checked = check("Produce", partition.error_code, partition.error_message.as_deref());
                        *result = Some(checked.map(|()| Offset(partition.base_offset)));
                    }
                }
            }
            (round, throttle_time_ms) = (round + 1, response.throttle_time_ms);
            Ok(Duration::from_millis(u64::try_from(throttle_time_ms).unwrap_or(0)).min(PRODUCE_THROTTLE_MAX))
        });
        exchange.await?;
        self.connection.on_throttle(throttle_time_ms);
        let complete = |result: Option<_>| result.unwrap_or_else(|| Err(unanswered("Produce")));
        Ok(results.into_iter().map(|burst| burst.into_iter().map(complete).collect()).collect())
    }
}

fn fetch_request(wanted: &[(Route, Position)], limits: FetchLimits) -> FetchRequest<'_> {
    let topics = wanted.chunk_by(|(one, _), (other, _)| one.partition.0 == other.partition.0).map(|chunk| {
        let partitions = chunk.iter().map(|(route, position)| FetchPartition {
            partition: route.partition.1,
            current_leader_epoch: route.epoch.0,
            fetch_offset: position.offset.0,
            // Brokers without topic ids may not know this field.
            last_fetched_epoch: if route.topic_id.0.is_zero() { -1 } else { position.last_epoch.0 },
            partition_max_bytes: i32::try_from(limits.partition_bytes_max).unwrap_or(i32::MAX),
            ..FetchPartition::default()
        });
        let route = &chunk[0].0;
        FetchTopic { topic: (&route.partition.0).into(), topic_id: route.topic_id.0, partitions: partitions.collect() }
    });
    FetchRequest {
        replica_id: NodeId::NONE.0,
        max_wait_ms: millis(limits.wait),
        min_bytes: 1,
        max_bytes: i32::try_from(limits.bytes_max).unwrap_or(i32::MAX),
        isolation_level: limits.isolation as i8,
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}

/// Returns the result for a partition that a response lacks. A consumer over its quota gets only a throttle time.
fn absent(throttle_time_ms: i32) -> Result<Found, ClientError> {
    if 0 < throttle_time_ms { Ok(Found::Batches(Fetched::default())) } else { Err(unanswered("Fetch")) }
}

/// Builds the request that carries the batch with index `round` of every burst.
fn produce_request(bursts: &[(Route, Burst)], round: usize, timeout_ms: i32) -> ProduceRequest<'_> {
    /// Every in-sync replica has a batch before it is acknowledged.
    const ALL: i16 = -1;
    let mut topics: BTreeMap<(&str, TopicId), Vec<PartitionProduceData<'_>>> = BTreeMap::new();
    for (route, burst) in bursts {
        if let Some(batch) = burst.get(round) {
            let data = PartitionProduceData { index: route.partition.1, records: Some(Records::Bytes(batch)) };
            topics.entry((route.partition.0.as_str(), route.topic_id)).or_default().push(data);
        }
    }
    let topics = topics.into_iter().map(|((name, id), partitions)| TopicProduceData {
        name: name.into(),
        topic_id: id.0,
        partition_data: partitions.into(),
    });
    ProduceRequest { transactional_id: None, acks: ALL, timeout_ms, topic_data: topics.collect() }
}

/// The place of each partition in a request. Depending on its version, a response has the topics' names or their ids.
struct Index<'a> {
    by_name: BTreeMap<(&'a str, i32), usize>,
    names: BTreeMap<TopicId, &'a str>,
    /// The newest version that can address all topics.
    version_max: i16,
}

impl<'a> Index<'a> {
    fn new(routes: impl Iterator<Item = &'a Route>) -> Index<'a> {
        let (mut by_name, mut names) = (BTreeMap::new(), BTreeMap::new());
        for (place, route) in routes.enumerate() {
            by_name.insert((route.partition.0.as_str(), route.partition.1), place);
            names.insert(route.topic_id, route.partition.0.as_str());
        }
        let version_max = VERSION_WITH_NAMES + i16::from(!names.contains_key(&TopicId(Uuid::ZERO)));
        Index { by_name, names, version_max }
    }

    /// Returns the result at each of `count` places, if the response has one.
    fn fetched(
        &self,
        response: &FetchResponse<'_>,
        count: usize,
    ) -> Result<Vec<Option<Result<Found, ClientError>>>, ClientError> {
        check("Fetch", response.error_code, None)?;
        let mut results: Vec<_> = (0..count).map(|_| None).collect();
        for topic in &response.responses {
            for partition in &topic.partitions {
                if let Some(place) = self.find(&topic.topic, topic.topic_id, partition.partition_index) {
                    results[place] =
                        Some(check("Fetch", partition.error_code, None).map(|()| fetch::found(&partition)));
                }
            }
        }
        Ok(results)
    }

    fn find(&self, name: &str, id: Uuid, partition: i32) -> Option<usize> {
        let name = if name.is_empty() { *self.names.get(&TopicId(id))? } else { name };
        self.by_name.get(&(name, partition)).copied()
    }
}
