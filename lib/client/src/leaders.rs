//! The cache of partition leaders, with one connection to each leader.
//!
//! Producers and consumers lend a connection to a task for one request and take it back with the answer, so a slow broker does
//! not delay the others. The lookup of leaders that have moved is a task too, see [`Leaders::look_up`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_vocabulary::{NodeId, TopicId};
use ottla_wire::{ErrorCode, Message};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::admin::Settings;
use crate::admin::members::PartitionName;
use crate::any_broker::AnyBroker;
use crate::backoff::Backoff;
use crate::connection::{Answer, Connection};
use crate::error::ClientError;
use crate::metadata::{Leader, Metadata, Missing, Partitions, Topic, look_up};
use crate::task;

/// How long to wait for a topic or partition to appear. New ones reach every broker quickly, so a longer wait would
/// only delay the error for a misspelled name.
pub(crate) const APPEARANCE_MAX: Duration = Duration::from_secs(3);
/// The age at which a topic is looked up again, because partitions may have been added. Kafka's `metadata.max.age.ms`.
pub const AGE_MAX: Duration = Duration::from_secs(300);
/// How long a request may be in flight before the leaders are refreshed: the broker may hang and have lost its
/// partitions. Longer than a fetch waits for records.
pub const SILENCE_MAX: Duration = Duration::from_secs(2);

/// How long a partition may return no records before its leader is refreshed: a leader that is cut off from its cluster
/// keeps sending empty responses.
pub const QUIET_MAX: Duration = Duration::from_secs(10);

/// The state of a partition that is read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// It can be put into a request.
    Ready,
    /// In a request to this broker.
    Asked(NodeId),
    /// Its request failed, and leaders are looked up before it is tried again.
    Failed,
}

/// The brokers, the leaders of the topics that were looked up, and idle connections.
#[derive(Debug)]
pub struct Leaders {
    settings: Settings,
    any: Arc<Mutex<AnyBroker>>,
    brokers: BTreeMap<NodeId, String>,
    idle: BTreeMap<NodeId, Connection>,
    /// The brokers whose connections are lent, and since when.
    lent: BTreeMap<NodeId, Instant>,
    topics: BTreeMap<String, (Instant, Result<Topic, ErrorCode>)>,
    /// The lookup in flight, if any.
    lookup: JoinSet<Result<Metadata, ClientError>>,
    /// When the last lookup began, and when the next one may follow after a failure.
    looked: Option<(Instant, Instant)>,
    backoff: Backoff,
}

impl Leaders {
    /// Creates an empty cache.
    pub fn new(bootstrap: &[String], settings: Settings) -> Leaders {
        Leaders {
            any: Arc::new(Mutex::new(AnyBroker::new(bootstrap, settings.clone()))),
            settings,
            brokers: BTreeMap::new(),
            idle: BTreeMap::new(),
            lent: BTreeMap::new(),
            topics: BTreeMap::new(),
            lookup: JoinSet::new(),
            looked: None,
            backoff: Backoff::new(),
        }
    }

    /// Returns the connection settings.
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the address of each broker, as of the last lookup.
    pub(crate) fn brokers(&self) -> &BTreeMap<NodeId, String> {
        &self.brokers
    }

    /// Sends a request that any broker can serve.
    pub(crate) async fn call_any<'a, Request: Message<'a>, T>(
        &self,
        version_max: i16,
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        self.any.lock().await.call(version_max, request, read).await
    }

    /// Refreshes the leaders of these topics.
    pub(crate) async fn refresh(&mut self, topics: &[&str], missing: Missing) -> Result<(), ClientError> {
        let topics: Vec<String> = topics.iter().map(|topic| (*topic).to_owned()).collect();
        let metadata = look_up(&mut *self.any.lock().await, &topics, missing).await?;
        self.learn(metadata);
        Ok(())
    }

    /// Waits until a lookup of these topics is due, runs it in a separate task, and returns when it has finished. If
    /// the caller cancels, the lookup continues and the next call waits for it.
    ///
    /// A lookup is due when a partition has failed, when a request has been in flight for too long, or when
    /// `quiet_since`, the last time that some partition returned records, is too long ago.
    pub async fn look_up(&mut self, topics: &[&str], has_failed: bool, quiet_since: Option<Instant>) {
        if self.lookup.is_empty() {
            let now = Instant::now();
            let (looked, after_failure) = self.looked.unwrap_or((now, now));
            let silent = self.lent.values().min().map(|since| (*since).max(looked) + SILENCE_MAX);
            let quiet = quiet_since.map(|since| since.max(looked) + QUIET_MAX);
            let failed = has_failed.then_some(after_failure);
            let Some(time) = [silent, quiet, failed].into_iter().flatten().min() else {
                return std::future::pending().await;
            };
            tokio::time::sleep_until(time).await;
            let now = Instant::now();
            self.looked = Some((now, now + if has_failed { self.backoff.next() } else { Duration::ZERO }));
            let lookup = self.ask(topics.iter().map(|topic| (*topic).to_owned()).collect(), Missing::StaysMissing);
            self.lookup.spawn(lookup);
        }
        match self.lookup.join_next().await.and_then(task::output) {
            Some(Ok(metadata)) => self.learn(metadata),
            Some(Err(error)) => tracing::debug!(%error, "cannot look up leaders"),
            None => {}
        }
    }

    /// Returns a lookup that can run as a task of its own. Its result is for [`Leaders::learn`].
    pub(crate) fn ask(
        &self,
        topics: Vec<String>,
        missing: Missing,
    ) -> impl Future<Output = Result<Metadata, ClientError>> + use<> {
        let any = Arc::clone(&self.any);
        async move { look_up(&mut *any.lock().await, &topics, missing).await }
    }

    /// Forgets a topic that was not found, so that misspelled names do not accumulate.
    pub(crate) fn forget_if_absent(&mut self, topic: &str) {
        if self.known(topic).is_none() {
            self.topics.remove(topic);
        }
    }

    /// Stores the result of a lookup.
    pub(crate) fn learn(&mut self, metadata: Metadata) {
        self.brokers = metadata.brokers;
        self.idle.retain(|id, connection| self.brokers.get(id).is_some_and(|one| connection.addresses() == [&**one]));
        let now = Instant::now();
        for (name, mut found) in metadata.topics {
            if let (Ok(found), Some((_, Ok(known)))) = (&mut found, self.topics.get(&name)) {
                found.keep_newer_leaders(known);
            }
            self.topics.insert(name, (now, found));
        }
    }

    /// Returns the partitions of a topic, once they include `partition`. Waits briefly for a topic that is being
    /// created.
    pub(crate) async fn partitions(
        &mut self,
        topic: &str,
        partition: i32,
        missing: Missing,
    ) -> Result<&Partitions, ClientError> {
        let deadline = Instant::now() + APPEARANCE_MAX;
        let mut backoff = Backoff::new();
        while !self.is_known(topic, partition) || self.is_old(topic) {
            let looked = self.refresh(&[topic], missing).await;
            // Stale metadata is safe to use while no broker responds, because a former leader rejects requests.
            if self.is_known(topic, partition) {
                break;
            }
            let failure = looked.err().unwrap_or_else(|| self.absence(topic, partition));
            let pause = backoff.next();
            if !failure.is_retriable() || deadline < Instant::now() + pause {
                return Err(failure);
            }
            tokio::time::sleep(pause).await;
        }
        Ok(self.known(topic).expect("the topic is known"))
    }

    /// Returns a topic's partition count at the last lookup, or 0 if the topic did not exist.
    pub(crate) fn partition_count(&self, topic: &str) -> Result<usize, ClientError> {
        match self.known(topic) {
            Some(partitions) => Ok(partitions.len()),
            None => Some(self.absence(topic, 0)).filter(|error| !error.is_unknown_topic()).map_or(Ok(0), Err),
        }
    }

    /// Returns the name of a cached topic.
    pub(crate) fn topic_name(&self, id: TopicId) -> Option<&str> {
        let found = self.topics.iter().find(|(_, (_, topic))| topic.as_ref().is_ok_and(|topic| topic.id == id));
        found.map(|(name, _)| name.as_str())
    }

    /// Returns the id of a cached topic.
    pub(crate) fn topic_id(&self, name: &str) -> Option<TopicId> {
        Some(self.topics.get(name)?.1.as_ref().ok()?.id)
    }

    /// Returns the partitions of a cached topic.
    pub(crate) fn known(&self, topic: &str) -> Option<&Partitions> {
        let (_, found) = self.topics.get(topic)?;
        Some(&found.as_ref().ok()?.partitions)
    }

    fn is_known(&self, topic: &str, partition: i32) -> bool {
        self.known(topic).is_some_and(|partitions| partitions.contains_key(&partition))
    }

    /// Returns whether a cached topic should be looked up again.
    pub(crate) fn is_old(&self, topic: &str) -> bool {
        self.topics.get(topic).is_some_and(|(learned, _)| AGE_MAX < learned.elapsed())
    }

    /// Returns the error for a partition that does not exist or has no leader.
    pub(crate) fn absence(&self, topic: &str, partition: i32) -> ClientError {
        let (code, message) = match self.topics.get(topic) {
            None | Some((_, Err(ErrorCode::UnknownTopicOrPartition))) => {
                (ErrorCode::UnknownTopicOrPartition, format!("topic {topic} does not exist"))
            }
            Some((_, Err(code))) => (*code, format!("topic {topic}: {}", code.message())),
            Some((_, Ok(found))) if found.partitions.contains_key(&partition) => {
                (ErrorCode::LeaderNotAvailable, format!("partition {partition} of topic {topic} has no leader"))
            }
            Some((_, Ok(found))) => {
                let text =
                    format!("topic {topic} has {} partitions and no partition {partition}", found.partitions.len());
                (ErrorCode::UnknownTopicOrPartition, text)
            }
        };
        ClientError::Refused { request: "Metadata", code, message }
    }

    /// Returns the cached leader of a partition.
    pub(crate) fn leader(&self, (topic, partition): &PartitionName) -> Result<Leader, ClientError> {
        let leader = self.known(topic).and_then(|partitions| partitions.get(partition));
        let leader = leader.filter(|leader| self.brokers.contains_key(&leader.node));
        leader.copied().ok_or_else(|| self.absence(topic, *partition))
    }

    /// Makes a partition ready for a retry after a lookup, unless it is waiting for a broker that still leads it.
    pub(crate) fn follow(&self, partition: &PartitionName, state: &mut State) {
        let is_due = match *state {
            State::Ready | State::Failed => true,
            State::Asked(asked) => self.leader(partition).is_ok_and(|leader| leader.node != asked),
        };
        if is_due {
            *state = State::Ready;
        }
    }

    /// Returns whether a request to this broker is in flight.
    pub(crate) fn is_lent(&self, broker: NodeId) -> bool {
        self.lent.contains_key(&broker)
    }

    /// Returns whether a request to this broker has been in flight for at least this long.
    pub(crate) fn is_lent_for(&self, broker: NodeId, time: Duration) -> bool {
        self.lent.get(&broker).is_some_and(|since| time <= since.elapsed())
    }

    /// Lends out the connection to a broker returned by `leader`.
    pub fn lend(&mut self, broker: NodeId) -> Connection {
        self.lent.insert(broker, Instant::now());
        let address = || self.brokers.get(&broker).cloned().into_iter().collect();
        self.idle.remove(&broker).unwrap_or_else(|| Connection::new(address(), self.settings.clone()))
    }

    /// Keeps a connection for the next request to this broker.
    pub fn take_back(&mut self, broker: NodeId, connection: Connection) {
        self.lent.remove(&broker);
        if self.brokers.get(&broker).is_some_and(|address| connection.addresses() == [&**address]) {
            self.idle.insert(broker, connection);
        }
    }

    /// Forgets the requests and the lookup that were in flight when a caller cancelled.
    pub(crate) fn forget_interrupted(&mut self) {
        self.lent.clear();
        self.lookup = JoinSet::new();
    }
}
