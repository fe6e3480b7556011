//! The task of a shared producer. It finds each record's partition, and keeps one request in flight per leader.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use ottla_vocabulary::{NodeId, Sequence};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::queue::{Numbering, Queue};
use super::{Pending, Submission};
use crate::admin::members::PartitionName;
use crate::admin::unanswered;
use crate::error::ClientError;
use crate::leaders::{Leaders, State};
use crate::metadata::{Metadata, Missing};
use crate::producer::partitioner::Partitioner;
use crate::producer::request::{Batches, Sent, Terms, has_room, produce};
use crate::producer::{ProducerSettings, new_identity};
use crate::task;

/// The pause between lookups of a topic that is being created, as in the Java client.
const LOOKUP_PAUSE: Duration = Duration::from_millis(100);
/// The sends that are taken at a time, so that a flood of them does not keep responses waiting.
const SUBMISSIONS_MAX: usize = 1024;

/// The state of the task.
pub(super) struct Sender {
    settings: ProducerSettings,
    leaders: Leaders,
    /// The numbering of a partition that has not used the current producer id.
    unused: Option<Numbering>,
    partitioners: BTreeMap<String, Partitioner>,
    /// The records whose topic or partition is not known yet, by topic. An empty list only asks for a lookup.
    unplaced: BTreeMap<String, Vec<Pending>>,
    /// The lookup of `unplaced`, if one is in flight, with the topics that it asks for.
    lookup: JoinSet<(Vec<String>, Result<Metadata, ClientError>)>,
    lookup_due: Instant,
    /// The partitions that have records.
    queues: BTreeMap<PartitionName, Queue>,
    /// The partitions that have none at the moment.
    idle: BTreeMap<PartitionName, Numbering>,
    requests: JoinSet<Sent>,
}

impl Sender {
    pub(super) fn new(bootstrap: &[String], settings: ProducerSettings) -> Sender {
        Sender {
            leaders: Leaders::new(bootstrap, settings.connection.clone()),
            settings,
            unused: None,
            partitioners: BTreeMap::new(),
            unplaced: BTreeMap::new(),
            lookup: JoinSet::new(),
            lookup_due: Instant::now(),
            queues: BTreeMap::new(),
            idle: BTreeMap::new(),
            requests: JoinSet::new(),
        }
    }

    /// Runs until all handles are dropped and all records have an outcome.
    pub(super) async fn run(mut self, mut submissions: mpsc::UnboundedReceiver<Submission>) {
        let (mut is_open, mut received) = (true, Vec::new());
        while is_open || !self.queues.is_empty() || !self.unplaced.is_empty() {
            self.start_lookup();
            let topics: BTreeSet<&str> = self.queues.keys().map(|(topic, _)| topic.as_str()).collect();
            let topics: Vec<&str> = topics.into_iter().collect();
            let has_failed = self.queues.values().any(|queue| queue.state == State::Failed);
            tokio::select! {
                count = submissions.recv_many(&mut received, SUBMISSIONS_MAX), if is_open => {
                    is_open = 0 < count;
                    received.drain(..).for_each(|submission| self.accept(submission));
                }
                Some(sent) = self.requests.join_next() => {
                    let Some(sent) = task::output(sent) else { return };
                    self.process(sent);
                }
                Some(found) = self.lookup.join_next() => {
                    let Some((topics, metadata)) = task::output(found) else { return };
                    self.place_waiting(topics, metadata);
                }
                () = self.leaders.look_up(&topics, has_failed, None) => {
                    for (name, queue) in &mut self.queues {
                        self.leaders.follow(name, &mut queue.state);
                    }
                }
            }
            self.send().await;
        }
    }

    fn accept(&mut self, Submission { topic, records, tally }: Submission) {
        if self.leaders.is_old(&topic) {
            self.unplaced.entry(topic.clone()).or_default();
        }
        let records = records.into_iter().enumerate();
        let records =
            records.map(|(index, record)| Pending { record, index, absent_since: None, tally: Arc::clone(&tally) });
        // Records that have waited go first, also if another lookup has found their topic.
        let waiting = self.unplaced.get_mut(&topic).map(std::mem::take).unwrap_or_default();
        let rest = self.place(&topic, waiting.into_iter().chain(records));
        if !rest.is_empty() {
            self.unplaced.insert(topic, rest);
        }
    }

    /// Queues records for their partitions, and returns those whose partition is not known.
    fn place(&mut self, topic: &str, records: impl Iterator<Item = Pending>) -> Vec<Pending> {
        let Some(partitions) = self.leaders.known(topic).filter(|partitions| !partitions.is_empty()) else {
            return records.collect();
        };
        let first_turn = || Partitioner::new(RandomState::new().hash_one(()) as usize);
        let partitioner = self.partitioners.entry(topic.to_owned()).or_insert_with(first_turn);
        let (mut name, mut rest) = ((topic.to_owned(), 0), Vec::new());
        for pending in records {
            name.1 = partitioner.choose(&pending.record, partitions, self.settings.batch_bytes_max);
            if let Some(queue) = self.queues.get_mut(&name) {
                queue.records.push_back(pending);
            } else if partitions.contains_key(&name.1) {
                let mut queue = Queue::new(self.idle.remove(&name));
                queue.records.push_back(pending);
                self.queues.insert(name.clone(), queue);
            } else {
                rest.push(pending);
            }
        }
        rest
    }

    fn start_lookup(&mut self) {
        if self.unplaced.is_empty() || !self.lookup.is_empty() {
            return;
        }
        let (topics, due): (Vec<String>, _) = (self.unplaced.keys().cloned().collect(), self.lookup_due);
        let lookup = self.leaders.ask(topics.clone(), Missing::MayBeCreated);
        self.lookup.spawn(async move {
            tokio::time::sleep_until(due).await;
            (topics, lookup.await)
        });
    }

    /// Places the records of the topics that were looked up, and fails those that have waited in vain.
    fn place_waiting(&mut self, topics: Vec<String>, metadata: Result<Metadata, ClientError>) {
        let failure = metadata.map(|metadata| self.leaders.learn(metadata)).err().map(Arc::new);
        let mut must_pause = failure.is_some();
        for topic in topics {
            let waiting = self.unplaced.remove(&topic).unwrap_or_default();
            let mut rest = Vec::new();
            for mut pending in self.place(&topic, waiting.into_iter()) {
                let (error, may_wait) = if let Some(error) = &failure {
                    (Arc::clone(error), pending.tally.submitted.elapsed() < self.settings.delivery_max)
                } else {
                    let error = self.leaders.absence(&topic, pending.record.partition.unwrap_or(0));
                    let absent_for = pending.absent_since.get_or_insert_with(Instant::now).elapsed();
                    (Arc::new(error), absent_for < pending.tally.appearance_max)
                };
                if error.is_retriable() && may_wait {
                    rest.push(pending);
                } else {
                    pending.settle(Err(error));
                }
            }
            if rest.is_empty() {
                self.leaders.forget_if_absent(&topic);
            } else {
                must_pause = true;
                self.unplaced.insert(topic, rest);
            }
        }
        self.lookup_due = Instant::now() + if must_pause { LOOKUP_PAUSE } else { Duration::ZERO };
    }

    /// Sends a request to each leader that has none in flight.
    async fn send(&mut self) {
        self.retire_empty_queues();
        if self.queues.is_empty() {
            return;
        }
        let Some(unused) = self.identify().await else { return };
        let mut requests: BTreeMap<NodeId, Batches> = BTreeMap::new();
        let mut ready: Vec<_> = self.queues.iter_mut().filter(|(_, queue)| queue.state == State::Ready).collect();
        // Oldest first, so that no partition starves when requests are full.
        ready.sort_by_key(|(_, queue)| queue.records.front().map(|pending| pending.tally.submitted));
        for (name, queue) in ready {
            while queue.state == State::Ready && !queue.records.is_empty() {
                let batch = match self.leaders.leader(name) {
                    Ok(leader) if self.leaders.is_lent(leader.node) => break,
                    Ok(leader) if requests.get(&leader.node).is_some_and(|batches| !has_room(batches)) => break,
                    Ok(leader) => queue.batch(unused, &self.settings).map(|batch| (leader.node, batch)),
                    Err(error) => Err(error),
                };
                match batch {
                    Ok((leader, batch)) => {
                        requests.entry(leader).or_default().insert(name.clone(), batch);
                        queue.state = State::Asked(leader);
                        self.partitioners.get_mut(&name.0).into_iter().for_each(Partitioner::end_batch);
                    }
                    Err(error) => queue.on_failure(&Arc::new(error), self.settings.delivery_max),
                }
            }
        }
        for (leader, batches) in requests {
            let terms = Terms { acks: self.settings.acks, transaction: None, delivery_max: self.settings.delivery_max };
            self.requests.spawn(produce(leader, self.leaders.lend(leader), batches, terms));
        }
        self.retire_empty_queues();
    }

    /// Returns the first numbering of the producer id, which it asks for if necessary. Without one, all records fail.
    async fn identify(&mut self) -> Option<Numbering> {
        if self.unused.is_none() {
            match new_identity(&mut self.leaders, self.settings.delivery_max).await {
                Ok(identity) => {
                    self.unused = Some(Numbering { id: identity.id, epoch: identity.epoch, next: Sequence(0) });
                }
                Err(error) => {
                    let error = Arc::new(error);
                    for queue in self.queues.values_mut().filter(|queue| queue.numbering.is_none()) {
                        queue.records.drain(..).for_each(|pending| pending.settle(Err(Arc::clone(&error))));
                    }
                    self.retire_empty_queues();
                    // The other partitions keep their producer id, and do not look at this one.
                    return self.queues.values().find_map(|queue| queue.numbering);
                }
            }
        }
        self.unused
    }

    fn retire_empty_queues(&mut self) {
        for queue in self.queues.values_mut().filter(|queue| queue.has_run_out) {
            (queue.has_run_out, self.unused) = (false, None);
        }
        for (name, queue) in self.queues.extract_if(.., |_, queue| queue.records.is_empty()) {
            self.idle.extend(queue.numbering.map(|numbering| (name, numbering)));
        }
    }

    /// Processes a response.
    fn process(&mut self, mut sent: Sent) {
        self.leaders.take_back(sent.leader, sent.connection);
        let mut answers = sent.answer.map_err(Arc::new);
        for name in sent.batches.keys() {
            // A partition may since have been sent to another leader.
            let queue = self.queues.get_mut(name).filter(|queue| queue.state == State::Asked(sent.leader));
            let Some(queue) = queue else { continue };
            let answer = match &mut answers {
                Ok(answers) => answers.remove(name).unwrap_or_else(|| Err(unanswered("Produce"))).map_err(Arc::new),
                Err(error) => Err(Arc::clone(error)),
            };
            match answer {
                Ok(offset) => queue.on_acknowledged(name.1, offset),
                Err(error) => {
                    tracing::debug!(topic = name.0, partition = name.1, %error, "a batch was not acknowledged");
                    if !queue.on_culprits(&error, sent.culprits.remove(name).unwrap_or_default()) {
                        queue.on_failure(&error, self.settings.delivery_max);
                    }
                }
            }
        }
    }
}
