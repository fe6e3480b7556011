//! A consumer's background task. It keeps one request in flight per leader and passes records to the caller batch by
//! batch.
//!
//! If a leader fails, stops responding or returns no records for a while, the task refreshes the leaders while it keeps
//! reading from the others. The caller gets an error only if it is permanent or lasts too long.
//!
//! A response of Ottla's brokers has records of at most 256 partitions, and each fetch costs time for all that it names. So
//! if a response leaves out many partitions, the task catches up: it fetches only those, until each has had its turn.
//!
//! With a rack, a leader may name a nearer replica. That one is trusted only for records: whenever it fails, returns
//! nothing for a while, or doubts the position, the leader is asked again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use ottla_records::{BatchError, BatchView, Decompressor, batches};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, TopicId};
use ottla_wire::ErrorCode;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::batches::{BatchReader, Fetched, Part, encoded_bytes, has_gap};
use super::edges::FoundEdges;
use super::fetch::{Found, Position};
use super::memory::{Held, Memory};
use super::round::{Answer, Positions, Round, round};
use super::{ConsumerSettings, OffsetQuery, Start, fetch};
use crate::admin::members::PartitionName;
use crate::admin::unanswered;
use crate::error::ClientError;
use crate::leaders::{AGE_MAX, Leaders, QUIET_MAX, SILENCE_MAX, State};
use crate::metadata::Missing;
use crate::record::Record;
use crate::task;

/// How long the rack is left out after a failure. A leader would name the same replica again, even if this consumer
/// cannot reach it.
const RACK_PAUSE: Duration = Duration::from_secs(30);

/// If a response leaves out this many partitions, the task fetches only those, and at most this many at a time.
const CATCH_UP_PARTITIONS: usize = 1024;

/// The size of the records that a consumer with a pool of memory returns at once, and of the buffer that it keeps.
const PART_BYTES_MAX: usize = 256 * 1024;

/// Records of one partition, and its next offset.
#[derive(Debug)]
pub(super) struct Progress {
    pub(super) partition: PartitionName,
    pub(super) next: Offset,
    pub(super) topic_id: Option<TopicId>,
    pub(super) records: Vec<Record>,
    pub(super) has_gap: bool,
    _held: Held,
}

/// The state of the task.
pub(super) struct Reader {
    leaders: Leaders,
    settings: ConsumerSettings,
    partitions: BTreeMap<PartitionName, Partition>,
    /// The number of requests sent to each leader.
    turns: BTreeMap<NodeId, usize>,
    rounds: JoinSet<Round>,
    /// See [`RACK_PAUSE`].
    rack_resumes: Instant,
    decompressor: Decompressor,
    memory: Memory,
    edges: FoundEdges,
    progress: mpsc::Sender<Result<Progress, ClientError>>,
}

struct Partition {
    topic: Arc<str>,
    position: Start,
    /// The epoch of the last batch that was read before this position.
    last_epoch: LeaderEpoch,
    /// The id of the topic that this position belongs to.
    topic_id: Option<TopicId>,
    /// The id that was known when the latest request was sent.
    asked_id: Option<TopicId>,
    state: State,
    /// When records last arrived.
    quiet_since: Instant,
    /// When the current run of failures began.
    failing: Option<Instant>,
    /// The replica that the leader has named, and when.
    nearer: Option<(NodeId, Instant)>,
    /// Whether an earlier response had no room for this partition's records. Such partitions are fetched first.
    is_left_out: bool,
}

impl Reader {
    pub(super) fn new(
        bootstrap: &[String],
        settings: ConsumerSettings,
        starts: BTreeMap<PartitionName, Start>,
        progress: mpsc::Sender<Result<Progress, ClientError>>,
        memory: Memory,
        edges: FoundEdges,
    ) -> Reader {
        let partitions = starts.into_iter().map(|(name, position)| {
            let topic = Arc::from(name.0.as_str());
            let (last_epoch, quiet_since) = (LeaderEpoch::NONE, Instant::now());
            let (state, failing, nearer) = (State::Failed, None, None);
            (
                name,
                Partition {
                    topic,
                    position,
                    last_epoch,
                    topic_id: None,
                    asked_id: None,
                    state,
                    quiet_since,
                    failing,
                    nearer,
                    is_left_out: false,
                },
            )
        });
        Reader {
            leaders: Leaders::new(bootstrap, settings.connection.clone()),
            settings,
            partitions: partitions.collect(),
            turns: BTreeMap::new(),
            rounds: JoinSet::new(),
            rack_resumes: Instant::now(),
            decompressor: Decompressor::new(),
            memory,
            edges,
            progress,
        }
    }

    /// Declares the topics to which the start positions belong.
    pub(super) fn of_topics(mut self, ids: &BTreeMap<PartitionName, TopicId>) -> Reader {
        self.partitions.iter_mut().for_each(|(name, partition)| partition.topic_id = ids.get(name).copied());
        self
    }

    /// Reads until the task is aborted.
    pub(super) async fn run(mut self) {
        loop {
            self.call_leaders().await;
            let topics: BTreeSet<&str> = self.partitions.keys().map(|(topic, _)| topic.as_str()).collect();
            let topics: Vec<&str> = topics.into_iter().collect();
            let has_failed = self.partitions.values().any(|partition| partition.state == State::Failed);
            let quiet_since = self.partitions.values().map(|partition| partition.quiet_since).min();
            tokio::select! {
                Some(round) = self.rounds.join_next() => {
                    let Some(round) = task::output(round) else { return };
                    self.process(round).await;
                }
                () = self.leaders.look_up(&topics, has_failed, quiet_since) => self.on_looked_up().await,
            }
        }
    }

    /// Returns partitions to their leaders if they have failed or moved, or if their nearer replica is silent.
    async fn on_looked_up(&mut self) {
        // A broker is not silent if its response only waits for a slow caller.
        while let Some(round) = self.rounds.try_join_next().and_then(task::output) {
            self.process(round).await;
        }
        let silence_max = self.settings.fetch_wait_max.saturating_add(SILENCE_MAX);
        for (name, partition) in &mut self.partitions {
            match partition.nearer {
                Some((replica, _)) if self.leaders.is_lent_for(replica, silence_max) => {
                    self.rack_resumes = Instant::now() + RACK_PAUSE;
                    (partition.nearer, partition.state) = (None, State::Ready);
                }
                Some(_) => {}
                None => self.leaders.follow(name, &mut partition.state),
            }
        }
    }

    /// Sends a request to each leader or nearer replica that has none in flight.
    async fn call_leaders(&mut self) {
        let mut requests: BTreeMap<NodeId, (BTreeMap<PartitionName, OffsetQuery>, Positions)> = BTreeMap::new();
        let (mut leaderless, mut catching_up) = (Vec::new(), BTreeSet::new());
        let ready = self.partitions.iter_mut().filter(|(_, partition)| partition.state == State::Ready);
        let (left_out, others): (Vec<_>, Vec<_>) = ready.partition(|(_, partition)| partition.is_left_out);
        for (name, partition) in left_out.into_iter().chain(others) {
            partition.nearer.take_if(|(_, named)| AGE_MAX <= named.elapsed());
            let source = |leader: NodeId| partition.nearer.map_or(leader, |(replica, _)| replica);
            match self.leaders.leader(name) {
                Ok(leader) if self.leaders.is_lent(source(leader.node)) => {}
                Ok(leader) if !partition.is_left_out && catching_up.contains(&source(leader.node)) => {}
                Ok(leader) => {
                    catching_up.extend(partition.is_left_out.then_some(source(leader.node)));
                    let (edges, positions) = requests.entry(source(leader.node)).or_default();
                    match partition.position {
                        _ if partition.is_left_out && CATCH_UP_PARTITIONS <= positions.len() => {}
                        Start::Edge(edge) => drop(edges.insert(name.clone(), OffsetQuery::Edge(edge))),
                        Start::At(offset) => {
                            let position = Position { offset, last_epoch: partition.last_epoch };
                            positions.insert(name.clone(), (position, leader.epoch));
                        }
                    }
                }
                Err(error) => leaderless.push((name.clone(), error)),
            }
        }
        for (leader, (edges, positions)) in requests {
            // Resolve unknown offsets first. After a fetch, they would have to wait for new records.
            let asked: Vec<PartitionName> =
                if edges.is_empty() { positions.keys().cloned().collect() } else { edges.keys().cloned().collect() };
            for name in asked {
                self.partition(&name).state = State::Asked(leader);
                self.partition(&name).asked_id = self.leaders.topic_id(&name.0);
            }
            let turn = self.turns.entry(leader).or_default();
            *turn += 1;
            let connection = self.leaders.lend(leader);
            let mut settings = self.settings.clone();
            settings.rack.take_if(|_| Instant::now() < self.rack_resumes);
            let sought = edges.keys().map(|name| (name.clone(), self.leaders.topic_id(&name.0))).collect();
            let found = self.edges.clone();
            let request = round(leader, connection, edges, positions, settings, *turn, self.memory.clone());
            // The request's own task notes the offsets, because this one may be waiting for its caller.
            self.rounds.spawn(request.inspect(move |round| {
                if let Ok(Answer::Offsets(answers)) = &round.answer {
                    found.note(sought, answers);
                }
            }));
        }
        for (name, error) in leaderless {
            self.fail(vec![name], error).await;
        }
    }

    /// Processes a broker's response.
    async fn process(&mut self, round: Round) {
        self.leaders.take_back(round.leader, round.connection);
        // Skip partitions that have since moved to another leader.
        let is_in_flight = |partition: &Partition| partition.state == State::Asked(round.leader);
        let asked = self.partitions.iter().filter(|(_, partition)| is_in_flight(partition));
        let asked: Vec<PartitionName> = asked.map(|(name, _)| name.clone()).collect();
        match round.answer {
            Err(error) => {
                self.rack_resumes = Instant::now() + RACK_PAUSE;
                self.fail(asked, error).await;
            }
            Ok(Answer::Paused) => asked.iter().for_each(|name| self.partition(name).state = State::Failed),
            Ok(Answer::Offsets(mut answers)) => {
                for name in asked {
                    match answers.remove(&name).unwrap_or_else(|| Err(unanswered("ListOffsets"))) {
                        Ok(offset) => {
                            let position = Position { offset, last_epoch: LeaderEpoch::NONE };
                            self.progress(&name, position, Part::default()).await;
                        }
                        Err(error) => self.fail(vec![name], error).await,
                    }
                }
            }
            Ok(Answer::Fetched(mut answers)) => {
                let cut = answers
                    .iter()
                    .filter(|(_, answer)| matches!(answer, Ok(fetch::Answer::Found(Found::Truncated(_)))));
                let mut topics: Vec<&str> = cut.map(|((topic, _), _)| topic.as_str()).collect();
                topics.dedup();
                // `on_truncated` needs the current ids.
                if !topics.is_empty()
                    && let Err(error) = self.leaders.refresh(&topics, Missing::StaysMissing).await
                {
                    return self.fail(asked, error).await;
                }
                self.note_left_out(&asked, &answers);
                for name in asked {
                    let answer = answers.remove(&name).unwrap_or_else(|| Err(unanswered("Fetch")));
                    self.on_fetched(name, answer).await;
                }
            }
        }
    }

    /// Marks the partitions that a response has left out, if they are many or the task is already catching up. A response
    /// without records clears the marks, so that partitions which the broker cannot serve do not hold up the others.
    fn note_left_out(&mut self, asked: &[PartitionName], answers: &fetch::Answers) {
        let has_records = answers.values().flatten().any(fetch::Answer::has_records);
        let lacks_records = |name: &PartitionName| {
            let position = self.partitions[name].position;
            has_records && matches!(answers.get(name), Some(Ok(answer)) if answer.leaves_out(position))
        };
        let lacking: Vec<bool> = asked.iter().map(lacks_records).collect();
        let are_many = CATCH_UP_PARTITIONS <= lacking.iter().filter(|lacks| **lacks).count();
        for (name, lacks) in asked.iter().zip(lacking) {
            let partition = self.partition(name);
            partition.is_left_out = lacks && (are_many || partition.is_left_out);
        }
    }

    async fn on_fetched(&mut self, name: PartitionName, answer: Result<fetch::Answer, ClientError>) {
        let partition = self.partition(&name);
        let is_from_follower = partition.nearer.is_some();
        let is_recreated = partition.topic_id.zip(partition.asked_id).is_some_and(|(read, asked)| read != asked);
        match answer {
            // The leader sees no difference if the new topic is long enough, and has the same epoch there.
            Ok(fetch::Answer::Found(Found::Batches(_))) if is_recreated => self.on_recreated(name).await,
            Ok(fetch::Answer::Found(Found::Batches(fetched))) => {
                // A follower that is cut off from its leader keeps sending empty responses.
                let partition = self.partition(&name);
                let is_quiet = fetched.bytes.is_empty() && QUIET_MAX <= partition.quiet_since.elapsed();
                partition.nearer.take_if(|(_, named)| is_quiet && QUIET_MAX <= named.elapsed());
                self.read(name, fetched).await;
            }
            Ok(fetch::Answer::Nearer(replica))
                if !is_from_follower && self.leaders.brokers().contains_key(&replica) =>
            {
                let partition = self.partition(&name);
                (partition.nearer, partition.state) = (Some((replica, Instant::now())), State::Ready);
            }
            Ok(fetch::Answer::Found(Found::Truncated(position))) if !is_from_follower => {
                self.on_truncated(name, position).await;
            }
            Err(error) if !is_from_follower => self.reset_or_fail(name, error).await,
            // The replica is unknown, lags or has lost the partition. Only the leader may move the position.
            _ => {
                self.rack_resumes = Instant::now() + RACK_PAUSE;
                let partition = self.partition(&name);
                (partition.nearer, partition.state) = (None, State::Ready);
            }
        }
    }

    async fn on_truncated(&mut self, name: PartitionName, mut position: Position) {
        // A recreated topic looks the same to the leader, but none of its records has been read.
        let Some(topic_id) = self.leaders.topic_id(&name.0) else {
            let error = self.leaders.absence(&name.0, name.1);
            return self.fail(vec![name], error).await;
        };
        if self.partition(&name).topic_id.is_some_and(|known| known != topic_id) {
            return self.on_recreated(name).await;
        }
        // If the leader lacks the last epoch that was read, it reports the end of an earlier one, which can be
        // ahead of this consumer. Jumping there would skip records.
        if let Start::At(current) = self.partition(&name).position {
            position.offset = position.offset.min(current);
        }
        tracing::warn!(topic = name.0, partition = name.1, to = %position.offset, "the log was cut back");
        self.progress(&name, position, Part::default()).await;
    }

    async fn on_recreated(&mut self, name: PartitionName) {
        let (code, message) = (ErrorCode::OffsetOutOfRange, "the topic was recreated".to_owned());
        self.reset_or_fail(name, ClientError::Refused { request: "Fetch", code, message }).await;
    }

    /// Passes the records of a partition to the caller, batch by batch.
    async fn read(&mut self, name: PartitionName, fetched: Fetched) {
        let batch_bytes_max = self.settings.batch_bytes_max;
        let partition = self.partition(&name);
        partition.state = State::Ready;
        partition.failing = None;
        let mut reader = BatchReader::new(Arc::clone(&partition.topic), name.1, batch_bytes_max, fetched.aborted);
        let mut is_first = true;
        for batch in batches(&fetched.bytes) {
            // The other batches are fetched again once there is room.
            if !self.memory.has_room(self.settings.fetch_bytes_max.max(fetched.bytes.len())) {
                return;
            }
            let read = match batch {
                Ok(batch) => self.read_batch(&name, &mut reader, &batch).await,
                Err(error) => Err(error),
            };
            match read {
                Ok(()) => {}
                // A broker truncates its response at the byte limit, but never within the first batch.
                Err(BatchError::Partial { .. }) if !is_first => return,
                Err(error) => return self.fail(vec![name], error.into()).await,
            }
            is_first = false;
        }
    }

    /// Passes the records of a batch to the caller. With a pool of memory, a large batch is passed in parts.
    async fn read_batch(
        &mut self,
        name: &PartitionName,
        reader: &mut BatchReader,
        batch: &BatchView<'_>,
    ) -> Result<(), BatchError> {
        let Start::At(from) = self.partition(name).position else { unreachable!("an offset was fetched from") };
        let (after, last_epoch) = (from.max(batch.header().next_offset()), batch.header().partition_leader_epoch);
        let bytes_max = self.memory.is_pooled().then_some(PART_BYTES_MAX);
        let mut decompressor = std::mem::take(&mut self.decompressor);
        let (mut part, mut buffer) = (Part::default(), None);
        let has_gap = has_gap(batch, from);
        if let Some(mut rest) = reader.open(batch, &mut decompressor)? {
            let whole = rest.clone();
            part = reader.take(batch, &mut rest, from, bytes_max)?;
            while let Some(offset) = part.next {
                // The decompressed batch stays in memory while the caller takes its time.
                let bytes = || whole.clone().flatten().map(|record| encoded_bytes(&record)).sum::<usize>();
                buffer.get_or_insert_with(|| self.memory.hold(bytes()));
                self.progress(name, Position { offset, last_epoch }, Part { has_gap, ..part }).await;
                part = reader.take(batch, &mut rest, from, bytes_max)?;
            }
        }
        self.decompressor = Some(decompressor)
            .filter(|used| bytes_max.is_none_or(|bytes_max| used.kept_bytes() <= bytes_max))
            .unwrap_or_default();
        drop(buffer);
        self.partition(name).quiet_since = Instant::now();
        self.progress(name, Position { offset: after, last_epoch }, Part { has_gap, ..part }).await;
        Ok(())
    }

    /// Passes records to the caller. Waits until there is room for them.
    async fn progress(&mut self, name: &PartitionName, position: Position, part: Part) {
        let partition = self.partition(name);
        partition.topic_id = partition.asked_id;
        partition.state = State::Ready;
        partition.failing = None;
        partition.position = Start::At(position.offset);
        partition.last_epoch = position.last_epoch;
        let (topic_id, records, held) = (partition.topic_id, part.records, self.memory.hold(part.bytes));
        let has_gap = part.has_gap;
        let progress =
            Progress { partition: name.clone(), next: position.offset, topic_id, records, has_gap, _held: held };
        // This fails only when the consumer is gone, and then the task is about to be aborted.
        let _ = self.progress.send(Ok(progress)).await;
    }

    /// Resets the position if it is out of range and a reset policy is set. Otherwise fails the partition.
    async fn reset_or_fail(&mut self, name: PartitionName, error: ClientError) {
        match (&error, self.settings.reset) {
            (ClientError::Refused { code: ErrorCode::OffsetOutOfRange, .. }, Some(edge)) => {
                let partition = self.partition(&name);
                tracing::warn!(topic = name.0, partition = name.1, from = ?partition.position, to = ?edge, "offset out of range");
                partition.position = Start::Edge(edge);
                partition.state = State::Ready;
            }
            _ => self.fail(vec![name], error).await,
        }
    }

    /// Marks partitions for a retry. Reports the error if it is permanent or has lasted for `retry_timeout`.
    async fn fail(&mut self, names: Vec<PartitionName>, error: ClientError) {
        let mut reported = None;
        for name in names {
            let is_final = !error.is_retriable();
            let retry_timeout = self.settings.retry_timeout;
            let partition = self.partition(&name);
            (partition.nearer, partition.state, partition.is_left_out) = (None, State::Failed, false);
            let since = *partition.failing.get_or_insert_with(Instant::now);
            if is_final || retry_timeout <= since.elapsed() {
                partition.failing = None;
                reported.get_or_insert((name, since));
            }
        }
        match reported {
            Some((name, since)) => {
                let error = ClientError::of_partition("read", &name, Some(since), error);
                // As in `progress`.
                let _ = self.progress.send(Err(error)).await;
            }
            None => tracing::debug!(%error, "reading again"),
        }
    }

    fn partition(&mut self, name: &PartitionName) -> &mut Partition {
        self.partitions.get_mut(name).expect("partitions neither come nor go")
    }
}
