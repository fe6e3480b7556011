//! Fetch: reads records from several partitions, each starting at an offset.
//!
//! Needs Read on each topic. Followers and readers of the metadata log need ClusterAction on the cluster. A fetch reads
//! the partitions of its session (KIP-227) until it has enough bytes or its wait time is over, and is authorized again
//! after each wait. On a controller listener it reads the metadata log, without sessions.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_controller::{Controller, METADATA_DISK, METADATA_TOPIC, METADATA_TOPIC_ID, MetadataFetch, MetadataRead};
use ottla_metadata::image::Partition;
use ottla_peers::network::Address;
use ottla_quorum::ReplicaKey;
use ottla_quotas::Kind;
use ottla_replicas::fetch_sessions::{
    BorrowedSession, Limits, Owner, PartitionAnswer, Progress, SessionFields, SessionKind,
};
use ottla_replicas::partition::{Follower, Isolation, PartitionRequest, Place, Read, Scope, TopicKey};
use ottla_vocabulary::{BrokerEpoch, Duration, LeaderEpoch, NodeId, Now, Offset, PartitionIndex, TopicId, Uuid};
use ottla_waiting::{MaybeReady, before};
use ottla_wire::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
    SnapshotId,
};
use ottla_wire::{Budget, ErrorCode, FetchRequest, FetchResponse, Records};

use crate::answer::{Answer, Answered, Close, DescriptorOf, Failure, Reply, now};
use crate::apis::Apis;
use crate::authorizer::{Operation, Resource};
use crate::context::{Context, OwnedContext, millis};
use crate::quorum::{Sender, refusal};
use crate::response::Encoded;
use crate::{throttle, topics};

/// The first version in which consumers may read from followers.
const ANY_REPLICA: i16 = 11;
/// The first version whose responses include the current leader, the diverging epoch and the snapshot id.
const LEADERS: i16 = 12;
/// The first version that identifies topics by id.
const BY_ID: i16 = 13;
/// The first version in which a follower sends its broker epoch with its id.
const REPLICA_STATE: i16 = 15;
/// The first version whose responses include the endpoints of leaders.
const ENDPOINTS: i16 = 16;

/// How long a fetch waits for a disk read that will return records, even if its own wait time is shorter.
const READ_MAX: Duration = Duration::from_secs(5);

/// The parameters that apply to all partitions of a fetch. Does not borrow the request's frame.
#[derive(Clone, Debug)]
struct Fetch {
    limits: Limits,
    /// The number of bytes at which the response is sent without further waiting.
    bytes_min: u64,
    /// How long to wait for `bytes_min`.
    wait_max: Duration,
    /// The consumer's rack, if it should read from a replica in that rack.
    rack: Option<String>,
}

pub(crate) fn handle<F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'_>,
    request: &FetchRequest<'_>,
    budget: &mut Budget,
) -> Answered<F> {
    let asked = requested_partitions(context, request, budget)?;
    let forgotten = forgotten(context, request, budget)?;
    let fetch = Fetch::of(context, request);
    let fields = SessionFields { id: request.session_id, epoch: request.session_epoch };
    let is_follower = fields.is_initial() && fetch.is_follower() && context.allows_as_node(fetch.replica());
    let kind = SessionKind { by_id: BY_ID <= context.version(), is_follower };
    let owner = owner(context);
    if context.inquiry.is_some() {
        let kept = apis.node.fetch_sessions.forget_rights(&owner, fields.id);
        asked
            .iter()
            .map(|asked| &asked.place.topic)
            .chain(&kept)
            .for_each(|topic| fetch.prefetch_ruling(context, topic));
        context.ensure_decided()?;
    }
    let begun = apis.node.fetch_sessions.begin(context.now.instant, &owner, fields, kind, asked, &forgotten);
    let mut session = match begun {
        Ok(session) => session,
        Err(code) => return refuse(context, code).map(now::<F>),
    };
    let progress = fetch.read(apis, context, &mut session);
    let waits = !fetch.wait_max.is_zero() || progress.is_reading;
    if session.is_empty() || fetch.has_enough(progress) || !waits {
        let reply = fetch.reply(apis, context, &mut session, progress)?;
        return Ok(MaybeReady::Now(Answer::Reply(reply)));
    }
    let (apis, late, began) = (Arc::clone(apis), OwnedContext::of(context), context.now.instant);
    Ok(MaybeReady::Later(Box::pin(async move {
        let runtime = apis.node.runtime();
        // While a disk is reading records, the fetch may wait longer than the client asked.
        let (deadline, read_deadline) = (began + fetch.wait_max, began + fetch.wait_max.max(READ_MAX));
        let (mut is_reading, mut resumes) = (progress.is_reading, progress.pause.map(|pause| began + pause));
        loop {
            let until = if is_reading && deadline <= runtime.now().instant { read_deadline } else { deadline };
            let expired = async {
                if fetch.is_follower() && !is_reading {
                    before(runtime.sleep_until(until), apis.node.replicas.follower_should_refetch(began)).await;
                } else {
                    runtime.sleep_until(until).await;
                }
            };
            let changed = session.changed();
            let woken = async {
                match resumes {
                    Some(resumes) => _ = before(runtime.sleep_until(resumes.min(until)), changed).await,
                    None => changed.await,
                }
            };
            let is_late = before(expired, woken).await.is_none();
            let known = apis.known();
            let context = late.context(runtime.now(), known.view(&apis));
            let progress = fetch.read(&apis, &context, &mut session);
            is_reading = progress.is_reading && progress.bytes == 0;
            let now = context.now.instant;
            resumes = progress.pause.map(|pause| now + pause);
            if fetch.has_enough(progress) || read_deadline <= now || (!is_reading && (is_late || deadline <= now)) {
                let reply = fetch.reply(&apis, &context, &mut session, progress);
                return reply.map_or_else(|failure| Answer::Close(failure.close(late.head)), Answer::Reply);
            }
        }
    })))
}

/// Returns the sender of a fetch as the owner of a session.
fn owner(context: &Context<'_>) -> Owner {
    Owner {
        principal: context.peer.principal.clone(),
        host: context.peer.address.ip(),
        is_between_nodes: context.is_between_nodes(),
        node_ids: Arc::clone(&context.peer.node_ids),
    }
}

/// Returns the id of the fetching node; negative for a consumer.
pub(crate) fn replica_id(version: i16, request: &FetchRequest<'_>) -> i32 {
    if REPLICA_STATE <= version { request.replica_state.replica_id } else { request.replica_id }
}

impl Fetch {
    fn of(context: &Context<'_>, request: &FetchRequest<'_>) -> Fetch {
        let has_epoch = REPLICA_STATE <= context.version();
        let replica = replica_id(context.version(), request);
        let bytes_max = u32::try_from(request.max_bytes).unwrap_or(0);
        let bytes_max = bytes_max.min(context.view.config.network.fetch_bytes_max);
        // Only a single batch may exceed the quota's burst.
        let quota = (replica < 0).then(|| context.quota(Kind::Fetch)).flatten();
        let bytes_max = quota.map_or(bytes_max, |quota| bytes_max.min(quota.burst() as u32));
        // An unregistered follower sends -1, which matches no broker epoch.
        let epoch = has_epoch.then_some(BrokerEpoch(request.replica_state.replica_epoch));
        let follower = (0 <= replica).then_some(Follower { node: NodeId(replica), epoch });
        let isolation = match follower {
            Some(_) => Isolation::Replicate,
            None => Isolation::of(request.isolation_level),
        };
        let is_rack_aware = context.view.config.replication.rack_aware;
        let scope = Scope { isolation, any_replica: follower.is_none() && ANY_REPLICA <= context.version() };
        Fetch {
            limits: Limits { scope, bytes_max, follower, reports_committed: is_rack_aware },
            bytes_min: u64::try_from(request.min_bytes).unwrap_or(0).min(u64::from(bytes_max)),
            wait_max: millis(request.max_wait_ms),
            rack: Some(request.rack_id.to_string())
                .filter(|rack| is_rack_aware && follower.is_none() && !rack.is_empty()),
        }
    }

    /// Returns the fetching follower; [`NodeId::NONE`] for a consumer.
    fn replica(&self) -> NodeId {
        self.limits.follower.map_or(NodeId::NONE, |follower| follower.node)
    }

    fn is_follower(&self) -> bool {
        self.limits.follower.is_some()
    }

    /// Reads the partitions that may have changed.
    fn read<F: Files>(&self, apis: &Apis<F>, context: &Context<'_>, session: &mut BorrowedSession<F>) -> Progress {
        let resolve = |place: &Place| self.resolve(context, place);
        let near = self.near(context);
        session.read(&apis.node.replicas, context.view.image.end, self.limits, &near, resolve)
    }

    /// Builds the reply from the data read. A consumer over its quota gets only the throttle time, and fetches the same
    /// records again.
    fn reply<F: Files>(
        &self,
        apis: &Apis<F>,
        context: &Context<'_>,
        session: &mut BorrowedSession<F>,
        progress: Progress,
    ) -> Result<Reply<DescriptorOf<F>>, Failure> {
        if self.is_follower() {
            return answer(context, session.id, session.answer(&apis.node.replicas), None);
        }
        if let Err(throttle_ms) = throttle::admit_fetch(context, progress.bytes) {
            session.withhold();
            let context = Context { head: context.head.throttled(throttle_ms), ..*context };
            return answer::<F>(&context, session.id, Vec::new(), None);
        }
        let reply = answer(context, session.id, session.answer(&apis.node.replicas), None)?;
        if let Some(quota) = context.quota(Kind::Fetch) {
            // The bytes around the records count too.
            quota.add(reply.bytes.len() as f64, context.now.instant);
        }
        Ok(reply)
    }

    /// Returns the live brokers in the consumer's rack.
    fn near(&self, context: &Context<'_>) -> Vec<NodeId> {
        let Some(rack) = &self.rack else { return Vec::new() };
        topics::live_brokers(context).filter(|broker| broker.rack == Some(rack)).map(|broker| broker.node).collect()
    }

    /// Checks in advance the right that [`Fetch::resolve`] needs after the session has moved to its next epoch.
    fn prefetch_ruling(&self, context: &Context<'_>, topic: &TopicKey) {
        match topic {
            _ if self.is_follower() => context.prefetch_ruling(Operation::ClusterAction, Resource::Cluster),
            TopicKey::Name(name) => context.prefetch_ruling(Operation::Read, Resource::Topic(name)),
            TopicKey::Id(id) => {
                if let Some(topic) = context.view.image.topics.get(TopicId(*id)) {
                    context.prefetch_ruling(Operation::Read, Resource::Topic(topic.name.as_str()));
                }
            }
        }
    }

    /// Returns the topic id of a partition, if the peer may read it.
    fn resolve(&self, context: &Context<'_>, place: &Place) -> Result<TopicId, ErrorCode> {
        if self.is_follower() && !context.allows_as_node(self.replica()) {
            return Err(ErrorCode::TopicAuthorizationFailed);
        }
        let topic = match &place.topic {
            TopicKey::Id(id) if self.is_follower() => {
                context.view.image.topics.get(TopicId(*id)).ok_or(ErrorCode::UnknownTopicId)
            }
            TopicKey::Name(name) if self.is_follower() => topics::find(context, name),
            TopicKey::Id(id) => topics::of_id(context, Operation::Read, TopicId(*id)),
            TopicKey::Name(name) => topics::of_name(context, Operation::Read, name),
        }?;
        topics::has_partition(topic, place.partition)?;
        let has_replica = |partition: &Arc<Partition>| partition.replicas.contains(&self.replica());
        if self.is_follower() && !topic.partition(place.partition).is_some_and(has_replica) {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        Ok(topic.id)
    }

    fn has_enough(&self, progress: Progress) -> bool {
        let is_reading = progress.is_reading && progress.bytes == 0;
        progress.is_urgent || (self.bytes_min <= progress.bytes && !is_reading)
    }
}

/// Serves the metadata log to other controllers and to brokers. Needs ClusterAction on the cluster. Waits for new
/// records, or for a high watermark above the one that the reader knows (KIP-1166).
pub(crate) fn handle_metadata<F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'_>,
    request: &FetchRequest<'_>,
    budget: &mut Budget,
) -> Answered<F> {
    let asked = requested_partitions(context, request, budget)?;
    let fetch = Fetch::of(context, request);
    if let Some(code) = refusal(context, Sender::of_fetch(fetch.replica()), request.cluster_id.as_deref()) {
        return refuse(context, code).map(now::<F>);
    }
    let first = request.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
    let ([asked], Some(first)) = (asked.as_slice(), first) else {
        return refuse(context, ErrorCode::InvalidRequest).map(now::<F>);
    };
    let asked = asked.clone();
    let replica = ReplicaKey::new(fetch.replica(), first.replica_directory_id);
    let known = Offset(first.high_watermark);
    let (apis, late, deadline) = (Arc::clone(apis), OwnedContext::of(context), context.now.instant + fetch.wait_max);
    Ok(MaybeReady::Later(Box::pin(async move {
        let (controller, runtime) = (&apis.node.controller, apis.node.runtime());
        loop {
            let (of, bytes_max) = (asked.clone(), fetch.limits.bytes_max);
            let read = controller.submit(move |controller, config, now| {
                (read_metadata(controller, config, replica, of, bytes_max, now), controller.leader_endpoint())
            });
            let Some((read, leader)) = read.await else { return Answer::Close(Close::NoController) };
            let has_update = has_update(&read.read) || known < read.read.high_watermark;
            // Only replicas read uncommitted records.
            let end = if fetch.is_follower() { asked.offset } else { Offset(i64::MAX) };
            let changed = controller.log_changed(end, known.max(read.read.high_watermark));
            let may_wait = !has_update && runtime.now().instant < deadline;
            if may_wait && before(runtime.sleep_until(deadline), changed).await.is_some() {
                continue;
            }
            let known = apis.known();
            let context = late.context(runtime.now(), known.view(&apis));

            let reply = answer(&context, 0, vec![read], leader);
            return reply.map_or_else(|failure| Answer::Close(failure.close(late.head)), Answer::Reply);
        }
    })))
}

/// Reads the metadata log, and converts the result into that of any other partition.
fn read_metadata<F: Files>(
    controller: &mut Controller<F>,
    config: &BrokerConfig,
    replica: ReplicaKey,
    asked: PartitionRequest,
    request_bytes_max: u32,
    now: Now,
) -> PartitionAnswer<F> {
    let PartitionRequest { place, offset, bytes_max, current_epoch, last_fetched_epoch, .. } = asked;
    let is_metadata = match &place.topic {
        TopicKey::Id(id) => *id == METADATA_TOPIC_ID.0,
        TopicKey::Name(name) => name.as_ref() == METADATA_TOPIC,
    };
    // The metadata log has no transactions.
    let empty = |code| Read { aborted: Some(Vec::new()), ..Read::failed(code) };
    if !is_metadata || place.partition.0 != 0 {
        return PartitionAnswer { place, read: empty(ErrorCode::UnknownTopicOrPartition), span: None };
    }
    let fetch = MetadataFetch { offset, bytes_max, current_epoch, last_fetched_epoch };
    let fetched = controller.fetch(config, replica, fetch, request_bytes_max, now);
    let (leader, epoch) = controller.leader_and_epoch();
    let leader = Some((leader.unwrap_or(NodeId::NONE), epoch));
    match fetched {
        Ok(MetadataRead { high_watermark, log_start, diverging, snapshot, span }) => {
            let length = span.as_ref().map_or(0, |span| span.length);
            let read =
                Read { high_watermark, log_start, diverging, snapshot, leader, length, ..empty(ErrorCode::None) };
            PartitionAnswer { place, read, span: span.map(|span| (METADATA_DISK, span)) }
        }
        Err(code) => PartitionAnswer { place, read: Read { leader, ..empty(code) }, span: None },
    }
}

/// Returns whether the response must be sent immediately.
fn has_update(read: &Read) -> bool {
    read.code != ErrorCode::None || 0 < read.length || read.diverging.is_some() || read.snapshot.is_some()
}

/// Returns the requested partitions. Of a partition that is listed twice, the first entry is used; Kafka uses the last.
fn requested_partitions(
    context: &Context<'_>,
    request: &FetchRequest<'_>,
    budget: &mut Budget,
) -> Result<Vec<PartitionRequest>, Failure> {
    let mut asked = Vec::new();
    for topic in &request.topics {
        budget.charge::<PartitionRequest>(topic.partitions.len())?;
        let key = key_of(context, topic.topic_id, &topic.topic, topic.partitions.len(), budget)?;
        asked.extend(topic.partitions.iter().map(|partition| PartitionRequest {
            place: Place { topic: key.clone(), partition: PartitionIndex(partition.partition) },
            offset: Offset(partition.fetch_offset),
            log_start: Offset(partition.log_start_offset),
            bytes_max: u32::try_from(partition.partition_max_bytes).unwrap_or(0),
            // Any negative epoch means "none".
            current_epoch: LeaderEpoch(partition.current_leader_epoch).max(LeaderEpoch::NONE),
            last_fetched_epoch: LeaderEpoch(partition.last_fetched_epoch).max(LeaderEpoch::NONE),
        }));
    }
    Ok(topics::once(asked, |one: &PartitionRequest, other| one.place.cmp(&other.place), budget)?)
}

/// Returns the partitions to remove from the session.
fn forgotten(context: &Context<'_>, request: &FetchRequest<'_>, budget: &mut Budget) -> Result<Vec<Place>, Failure> {
    let mut forgotten = Vec::new();
    for topic in &request.forgotten_topics_data {
        budget.charge::<Place>(topic.partitions.len())?;
        let key = key_of(context, topic.topic_id, &topic.topic, topic.partitions.len(), budget)?;
        let partitions = topic.partitions.iter();
        forgotten.extend(partitions.map(|index| Place { topic: key.clone(), partition: PartitionIndex(index) }));
    }
    Ok(forgotten)
}

/// Returns the key of a topic, which is compared and authorized once for each of its partitions.
fn key_of(
    context: &Context<'_>,
    id: Uuid,
    name: &str,
    partitions: usize,
    budget: &mut Budget,
) -> Result<TopicKey, Failure> {
    topics::charge_name(name, partitions, budget)?;
    Ok(if BY_ID <= context.version() { TopicKey::Id(id) } else { TopicKey::Name(name.into()) })
}

/// Builds a response with a top-level error.
fn refuse(context: &Context<'_>, code: ErrorCode) -> Result<Encoded, Failure> {
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&FetchResponse { throttle_time_ms, error_code: code.code(), ..FetchResponse::default() })
}

/// Builds the response, with consecutive partitions of a topic grouped. `controller` is the leader of the metadata log,
/// for fetches of that log.
fn answer<F: Files>(
    context: &Context<'_>,
    session_id: i32,
    answers: Vec<PartitionAnswer<F>>,
    controller: Option<(NodeId, Address)>,
) -> Result<Reply<DescriptorOf<F>>, Failure> {
    let mut leaders: Vec<NodeId> = Vec::new();
    let mut responses: Vec<(TopicKey, Vec<PartitionData<'static>>)> = Vec::new();
    let mut spans = Vec::new();
    for PartitionAnswer { place, read, span } in answers {
        if let Some((leader, _)) = read.leader
            && !leaders.contains(&leader)
        {
            leaders.push(leader);
        }
        let data = partition_data(context.version(), place.partition, read, spans.len() as u32);
        spans.extend(span);
        match responses.last_mut() {
            Some((topic, partitions)) if *topic == place.topic => partitions.push(data),
            _ => responses.push((place.topic, vec![data])),
        }
    }
    let responses = responses.into_iter().map(|(topic, partitions)| {
        let (topic, topic_id) = match topic {
            TopicKey::Id(id) => (String::new(), id),
            TopicKey::Name(name) => (name.as_ref().to_owned(), Uuid::ZERO),
        };
        FetchableTopicResponse { topic: topic.into(), topic_id, partitions: partitions.into() }
    });
    let leaders = leaders.into_iter().filter(|_| ENDPOINTS <= context.version());
    let endpoints = leaders.filter_map(|leader| topics::endpoint(context, leader));
    let node_endpoints = endpoints.map(|endpoint| NodeEndpoint {
        node_id: endpoint.node.0,
        host: Cow::Borrowed(endpoint.host),
        port: endpoint.port,
        rack: endpoint.rack.map(Cow::Borrowed),
    });
    let controller = controller.filter(|_| ENDPOINTS <= context.version()).map(|(node, address)| NodeEndpoint {
        node_id: node.0,
        host: address.host.into(),
        port: i32::from(address.port),
        rack: None,
    });
    let node_endpoints = node_endpoints.filter(|_| !context.is_at_controller()).chain(controller);
    let encoded = context.head.encode(&FetchResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: ErrorCode::None.code(),
        session_id,
        responses: responses.collect(),
        node_endpoints: node_endpoints.collect(),
    })?;
    Ok(encoded.with_spans::<F>(spans))
}

/// Builds one partition of the response. `tag` identifies the span of its records for [`Encoded::with_spans`].
fn partition_data(version: i16, index: PartitionIndex, read: Read, tag: u32) -> PartitionData<'static> {
    let epoch_end = |(epoch, offset): (LeaderEpoch, Offset)| EpochEndOffset { epoch: epoch.0, end_offset: offset.0 };
    let knows_leaders = LEADERS <= version;
    let leader = read.leader.filter(|_| knows_leaders);
    let (diverging, snapshot) = (read.diverging.filter(|_| knows_leaders), read.snapshot.filter(|_| knows_leaders));
    let aborted = read.aborted.map(|aborted| {
        let transactions =
            aborted.into_iter().map(|(producer_id, first)| AbortedTransaction { producer_id, first_offset: first.0 });
        transactions.collect()
    });
    PartitionData {
        partition_index: index.0,
        error_code: read.code.code(),
        high_watermark: read.high_watermark.0,
        last_stable_offset: read.last_stable.0,
        log_start_offset: read.log_start.0,
        diverging_epoch: diverging.map_or_else(EpochEndOffset::default, epoch_end),
        current_leader: leader.map_or_else(LeaderIdAndEpoch::default, |(node, epoch)| LeaderIdAndEpoch {
            leader_id: node.0,
            leader_epoch: epoch.0,
        }),
        snapshot_id: snapshot
            .map_or_else(SnapshotId::default, |(epoch, offset)| SnapshotId { end_offset: offset.0, epoch: epoch.0 }),
        aborted_transactions: aborted,
        preferred_read_replica: read.preferred.unwrap_or(NodeId::NONE).0,
        // Empty, never null: librdkafka treats null as an error.
        records: Some(match read.length {
            0 => Records::Bytes(&[]),
            length => Records::Elsewhere { length, tag },
        }),
    }
}
