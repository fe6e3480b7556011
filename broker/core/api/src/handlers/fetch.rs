//! Fetch: reads records from several partitions, each starting at an offset.
//!
//! Needs Read on each topic. Followers and readers of the metadata log need ClusterAction on the cluster. A fetch reads
//! the partitions of its session (KIP-227) until it has enough bytes or its wait time is over, and is authorized again
//! after each wait. On a controller listener it reads the metadata log, without sessions.

mod response;
mod routed;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::BrokerConfig;
use ottla_controller::{Controller, METADATA_DISK, METADATA_TOPIC, METADATA_TOPIC_ID, MetadataFetch, MetadataRead};
use ottla_metadata::image::Partition;
use ottla_quorum::ReplicaKey;
use ottla_quotas::Kind;
use ottla_replicas::fetch_sessions::{
    BorrowedSession, Limits, Owner, PartitionAnswer, Progress, SessionFields, SessionKind,
};
use ottla_replicas::partition::{Follower, Isolation, PartitionRequest, Place, Read, Scope, TopicKey};
use ottla_vocabulary::{
    BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, Now, Offset, PartitionIndex, TopicId, Uuid,
};
use ottla_waiting::{MaybeReady, Work, before, wake_together};
use ottla_wire::fetch_response::PartitionLoad;
use ottla_wire::{Budget, ErrorCode, FetchRequest, FetchResponse};

use self::response::{Copied, answer, answer_consumer, refuse};
use self::routed::Routed;
use crate::call::zones::Path;
use crate::call::{
    Answer, Answered, Apis, Close, Context, Failure, Operation, OwnedContext, Resource, admit_fetch, millis, now,
    topics,
};
use crate::handlers::quorum::{Sender, refusal};

/// The first version in which consumers may read from followers.
const ANY_REPLICA: i16 = 11;
/// The first version that identifies topics by id.
const BY_ID: i16 = 13;
/// The first version in which a follower sends its broker epoch with its id.
const REPLICA_STATE: i16 = 15;

/// How long a fetch waits for a disk read that will return records, even if its own wait time is shorter.
const READ_MAX: Duration = Duration::from_secs(5);

/// The parameters that apply to all partitions of a fetch. Does not borrow the request's frame.
#[derive(Clone, Debug)]
struct Fetch {
    limits: Limits,
    /// How long to wait for [`Limits::bytes_min`].
    wait_max: Duration,
    /// The consumer's rack, if it should read from a replica in that rack.
    rack: Option<String>,
    /// Set for a consumer that may take this broker for the leader of a partition that it follows.
    routed: Option<Routed>,
    /// Whether the records cross zones.
    path: Path,
    /// When the request arrived, if a follower wants to know how long it was held.
    held_since: Option<Instant>,
    /// The loads that a follower asked for. They are read at once, because a move may delete the replica while it waits.
    loads: Vec<PartitionLoad<'static>>,
}

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &FetchRequest<'_>,
    budget: &mut Budget,
) -> Answered {
    let asked = requested_partitions(context, request, budget)?;
    let forgotten = forgotten(context, request, budget)?;
    let fetch = Fetch::of(apis, context, request).with_loads(apis, context, request);
    let fields = SessionFields { id: request.session_id, epoch: request.session_epoch };
    let is_follower = fields.is_initial() && fetch.is_follower() && context.allows_as_node(fetch.replica());
    if context.inquiry.is_some() {
        let kept = apis.node.fetch_sessions.forget_rights(&owner(context), fields.id);
        let topics = asked.iter().map(|asked| &asked.place.topic).chain(&kept);
        topics.for_each(|topic| fetch.prefetch_ruling(context, topic));
        context.ensure_decided()?;
    }
    if fetch.routed.is_some() && routed::has_silent_leader(apis) {
        apis.node.fetch_sessions.forget_rights(&owner(context), fields.id);
    }
    let mut session = match fetch.begin(apis, context, fields, is_follower, asked, &forgotten) {
        Ok(session) => session,
        Err(code) => return refuse(context, code).map(now),
    };
    let mut progress = fetch.read(apis, context, &mut session);
    let waits = !fetch.wait_max.is_zero() || progress.is_reading;
    if session.is_empty() || fetch.has_enough(progress) || !waits {
        return Ok(fetch.reply(apis, context, &mut session, progress));
    }
    let (apis, late, began) = (Arc::clone(apis), OwnedContext::of(context), context.now.instant);
    Ok(MaybeReady::Later(Box::pin(async move {
        let runtime = apis.node.runtime();
        // While a disk is reading records, the fetch may wait longer than the client asked.
        let (deadline, read_deadline) = (began + fetch.wait_max, began + fetch.wait_max.max(READ_MAX));
        let (mut is_reading, mut resumes) = (progress.is_reading, progress.pause.map(|pause| began + pause));
        let reply = loop {
            let until = if is_reading && deadline <= runtime.now().instant { read_deadline } else { deadline };
            let expired = async {
                if fetch.is_follower() && !is_reading {
                    before(runtime.sleep_until(until), apis.node.replicas.follower_should_refetch(began)).await;
                } else {
                    runtime.sleep_until(until).await;
                }
            };
            let woken = async {
                let changed = session.changed(&apis.node.replicas, fetch.limits, progress);
                match resumes {
                    Some(resumes) => _ = before(runtime.sleep_until(resumes.min(until)), changed).await,
                    None => changed.await,
                }
            };
            let is_late = before(expired, woken).await.is_none();
            let known = apis.known();
            let context = late.context(runtime.now(), known.view(&apis));
            progress = fetch.read(&apis, &context, &mut session);
            is_reading = progress.is_reading && progress.bytes == 0;
            let now = context.now.instant;
            resumes = progress.pause.map(|pause| now + pause);
            if fetch.has_enough(progress) || read_deadline <= now || (!is_reading && (is_late || deadline <= now)) {
                break fetch.reply(&apis, &context, &mut session, progress);
            }
        };
        reply.get().await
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
    fn of(apis: &Apis, context: &Context<'_>, request: &FetchRequest<'_>) -> Fetch {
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
        let is_routed = follower.is_none() && apis.stand_ins(context).is_some();
        let scope =
            Scope { isolation, any_replica: is_routed || follower.is_none() && ANY_REPLICA <= context.version() };
        let has_rack = is_rack_aware && follower.is_none() && !request.rack_id.is_empty();
        let has_rack_consumers = apis.node.replicas.has_rack_consumers.load(Ordering::Relaxed);
        if has_rack && !has_rack_consumers {
            apis.node.replicas.has_rack_consumers.store(true, Ordering::Relaxed);
        }
        // Apache Kafka, which never asks for removals, cannot say that it serves consumers either.
        let may_serve = is_rack_aware && (has_rack_consumers || !request.include_removals);
        let reports_committed = may_serve || request.wants_commits;
        let bytes_min = u64::try_from(request.min_bytes).unwrap_or(0).min(u64::from(bytes_max));
        let accepts_pointers = request.accepts_pointers && BY_ID <= context.version();
        let reports_removals = request.include_removals;
        Fetch {
            limits: Limits {
                scope,
                bytes_max,
                bytes_min,
                follower,
                reports_committed,
                accepts_pointers,
                reports_removals,
            },
            wait_max: millis(request.max_wait_ms),
            rack: has_rack.then(|| request.rack_id.to_string()),
            routed: is_routed.then(|| Routed::of(request, bytes_max)),
            path: match follower {
                Some(follower) => Path::to_broker(context, follower.node),
                None => Path::to_consumer(context, &request.rack_id),
            },
            held_since: request.include_held.then_some(context.now.instant),
            loads: Vec::new(),
        }
    }

    /// Adds the loads that the request asks for, if it comes from a node.
    fn with_loads(mut self, apis: &Apis, context: &Context<'_>, request: &FetchRequest<'_>) -> Fetch {
        if !request.loads_of.is_empty() && self.is_follower() && context.allows_as_node(self.replica()) {
            self.loads = apis.node.replicas.hand_over_loads(request);
        }
        self
    }

    /// Returns the fetching follower; [`NodeId::NONE`] for a consumer.
    fn replica(&self) -> NodeId {
        self.limits.follower.map_or(NodeId::NONE, |follower| follower.node)
    }

    fn is_follower(&self) -> bool {
        self.limits.follower.is_some()
    }

    /// Begins or continues the session. The listed partitions keep their lookups if each of their topics is still allowed.
    fn begin(
        &self,
        apis: &Apis,
        context: &Context<'_>,
        fields: SessionFields,
        is_follower: bool,
        asked: Vec<PartitionRequest>,
        forgotten: &[Place],
    ) -> Result<BorrowedSession, ErrorCode> {
        let sessions = &apis.node.fetch_sessions;
        let may_read = |asked: &[PartitionRequest]| {
            let mut topics = asked.chunk_by(|one, next| one.place.topic == next.place.topic);
            topics.all(|same| self.resolve(context, &same[0].place).is_ok())
        };
        // Each fetch of a follower is a sign of life, and the right replica for a consumer can change while nothing is written.
        if fields.is_sessionless() && !self.is_follower() && self.routed.is_none() && self.rack.is_none() {
            let last = &context.peer.last_fetch;
            return Ok(sessions.begin_after(last, context.view.image.end, self.limits.scope, asked, may_read));
        }
        let must_look_up = fields.is_incremental() && (self.routed.is_some() || !may_read(&asked));
        let kind = SessionKind { by_id: BY_ID <= context.version(), is_follower };
        let mut session = sessions.begin(context.now.instant, &owner(context), fields, kind, asked, forgotten)?;
        if must_look_up {
            session.forget_lookups();
        }
        Ok(session)
    }

    /// Reads the partitions that may have changed.
    fn read(&self, apis: &Apis, context: &Context<'_>, session: &mut BorrowedSession) -> Progress {
        let resolve = |place: &Place| {
            let topic = self.resolve(context, place)?;
            self.routed.map_or(Ok(()), |routed| routed.check(apis, context, topic, place.partition)).map(|()| topic)
        };
        let near = self.near(context);
        // One fetch of a follower commits the batches of a whole produce.
        wake_together(|| session.read(&apis.node.replicas, context.view.image.end, self.limits, &near, resolve))
    }

    /// Builds the reply from the data read. A consumer over its quota gets only the throttle time, and fetches the same
    /// records again.
    fn reply(
        &self,
        apis: &Arc<Apis>,
        context: &Context<'_>,
        session: &mut BorrowedSession,
        progress: Progress,
    ) -> MaybeReady<Answer> {
        let head = |session_id| FetchResponse { session_id, ..FetchResponse::default() };
        if self.is_follower() {
            let held = self.held_since.map(|since| context.now.instant.since(since).as_micros());
            let held_micros = held.map_or(-1, |micros| i32::try_from(micros).unwrap_or(i32::MAX));
            let head = FetchResponse { held_micros, loads: self.loads.clone().into(), ..head(session.id) };
            let mut answer = answer(context, head, self.take_answers(apis, context, session), &Copied::new(), None);
            if let Answer::Reply(reply) = &mut answer {
                reply.splices.iter_mut().for_each(|splice| splice.work = Work::Replicate);
            }
            return MaybeReady::Now(answer);
        }
        if let Err(throttle_ms) = admit_fetch(context, progress.bytes) {
            session.withhold();
            let context = Context { head: context.head.throttled(throttle_ms), ..*context };
            return MaybeReady::Now(answer(&context, head(session.id), Vec::new(), &Copied::new(), None));
        }
        let answers = self.take_answers(apis, context, session);
        match self.routed {
            None => MaybeReady::Now(answer_consumer(context, session.id, answers, &Copied::new())),
            Some(routed) => routed.answer(apis, context, session, answers),
        }
    }

    /// Takes the partitions of the response from the session, and counts their records as sent.
    fn take_answers(&self, apis: &Apis, context: &Context<'_>, session: &mut BorrowedSession) -> Vec<PartitionAnswer> {
        let mut answers = session.answer(&apis.node.replicas);
        if !self.limits.reports_removals {
            answers.iter_mut().for_each(|answer| answer.read.removals = None);
        }
        let follower = self.limits.follower.map(|follower| follower.node);
        apis.zone_traffic.add_fetched(context, follower, self.path, &answers);
        answers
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
        progress.is_urgent || (self.limits.bytes_min <= progress.bytes && !is_reading)
    }
}

/// Serves the metadata log to other controllers and to brokers. Needs ClusterAction on the cluster. Waits for new
/// records, or for a high watermark above the one that the reader knows (KIP-1166).
pub(crate) fn handle_metadata(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &FetchRequest<'_>,
    budget: &mut Budget,
) -> Answered {
    let asked = requested_partitions(context, request, budget)?;
    let fetch = Fetch::of(apis, context, request);
    if let Some(code) = refusal(context, Sender::of_fetch(fetch.replica()), request.cluster_id.as_deref()) {
        return refuse(context, code).map(now);
    }
    let first = request.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
    let ([asked], Some(first)) = (asked.as_slice(), first) else {
        return refuse(context, ErrorCode::InvalidRequest).map(now);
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
            return apis.resume(&late, |context| {
                answer(context, FetchResponse::default(), vec![read], &Copied::new(), leader)
            });
        }
    })))
}

/// Reads the metadata log, and converts the result into that of any other partition.
fn read_metadata(
    controller: &mut Controller,
    config: &BrokerConfig,
    replica: ReplicaKey,
    asked: PartitionRequest,
    request_bytes_max: u32,
    now: Now,
) -> PartitionAnswer {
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
    Ok(topics::once(asked, |one: &PartitionRequest, other| one.place.cmp(&other.place)))
}

/// Returns the partitions to remove from the session.
fn forgotten(context: &Context<'_>, request: &FetchRequest<'_>, budget: &mut Budget) -> Result<Vec<Place>, Failure> {
    let mut forgotten = Vec::new();
    for topic in &request.forgotten_topics_data {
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
