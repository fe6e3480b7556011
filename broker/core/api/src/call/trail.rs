//! The audit events of requests that change no metadata: logins, reads, writes, and changes of offsets, groups and transactions.

use std::sync::Arc;

use ottla_audit::{Action, Author, Change, Event, Kind};
use ottla_metadata::audit::kind_of;
use ottla_peers::Trail;
use ottla_transactions::Outcome;
use ottla_vocabulary::{GroupId, Now, Offset, PartitionIndex, Principal, ProducerId, SaslMechanism, TopicName};
use ottla_wire::{ApiKey, ErrorCode};

use super::apis::Apis;
use super::authorizer::{Operation, Resource};
use super::context::Context;
use super::peer::Peer;

/// The most partitions in one event, which bounds its size.
const PARTITIONS_MAX: usize = 50;
/// The commits in an hour that are recorded for one client, group and topic. A consumer that assigns its partitions
/// itself sends the same request as a tool that resets offsets, but every few seconds.
const COMMITS_MAX: u8 = 10;

/// One thing that a request changes. Its event is about the group if it has one, and otherwise about the topic.
#[derive(Debug, Default)]
pub(crate) struct Target {
    pub(crate) group: Option<GroupId>,
    pub(crate) topic: Option<TopicName>,
    pub(crate) index: Option<PartitionIndex>,
    pub(crate) value: Option<Value>,
}

/// The value that a request gives to a partition.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Value {
    Offset(Offset),
    Marker(Outcome, ProducerId),
}

/// The changes that a request has begun. They are recorded even if this is dropped, so that a client cannot avoid the
/// trail by disconnecting.
#[derive(Debug)]
pub(crate) struct Attempt {
    trail: Arc<Trail>,
    author: Author,
    action: Action,
    is_commit: bool,
    now: Now,
    targets: Vec<Target>,
}

impl Apis {
    /// Records a new connection's login, once in an hour. Without a mechanism, a certificate has named the principal.
    pub fn on_login(&self, now: Now, peer: &Peer, mechanism: Option<SaslMechanism>) {
        if !self.node.config().ottla.audit.records_access || peer.principal == Principal::anonymous() {
            return;
        }
        let trail = &self.node.view().audit;
        let key = (Action::Login, peer.address.ip(), &peer.listener.name, mechanism);
        if trail.count(&peer.principal, key, now.instant) == 1 {
            let event = Event::new(now.wall.0, Action::Login, Kind::User, peer.principal.name())
                .with("listener", None, Some(&peer.listener.name))
                .with("mechanism", None, Some(mechanism.map_or("certificate", SaslMechanism::name)));
            trail.record(Event { author: Some(author_of(peer, "", "")), ..event }, now.instant);
        }
    }
}

impl Context<'_> {
    /// Returns the sender of the request. For a forwarded request, that is the client.
    pub(crate) fn author(&self) -> Author {
        author_of(self.peer, self.client_id.unwrap_or_default(), self.head.api.name())
    }

    /// Returns an event with this request's time and author.
    pub(crate) fn event(&self, action: Action, kind: Kind, name: &str) -> Event {
        Event { author: Some(self.author()), ..Event::new(self.now.wall.0, action, kind, name) }
    }

    /// Adds an event to the audit trail.
    pub(crate) fn record(&self, event: Event) {
        self.view.trail.record(event, self.now.instant);
    }

    /// Notes changes whose results are not known yet.
    pub(crate) fn attempt(&self, action: Action, targets: Vec<Target>) -> Attempt {
        let is_commit = self.head.api == ApiKey::OffsetCommit;
        Attempt { trail: Arc::clone(self.view.trail), author: self.author(), action, is_commit, now: self.now, targets }
    }

    /// Records an allowed read or write, once in an hour.
    pub(super) fn record_access(&self, operation: Operation, resource: Resource<'_>) {
        let action = match operation {
            Operation::Read => Action::Read,
            Operation::Write => Action::Write,
            _ => return,
        };
        if let Some(event) = self.first_access(action, resource) {
            self.record(event);
        }
    }

    /// Counts an access, and returns its event unless this hour has had one.
    pub(crate) fn first_access(&self, action: Action, resource: Resource<'_>) -> Option<Event> {
        let key = (action, self.peer.address.ip(), resource);
        let is_first = self.view.trail.count(&self.peer.principal, key, self.now.instant) == 1;
        is_first.then(|| self.event(action, kind_of(resource.kind()), resource.name()))
    }
}

impl Target {
    /// Returns a partition, or with a group that group's offset in it.
    pub(crate) fn partition(
        group: Option<&GroupId>,
        topic: &TopicName,
        index: PartitionIndex,
        offset: Option<Offset>,
    ) -> Target {
        Target {
            group: group.cloned(),
            topic: Some(topic.clone()),
            index: Some(index),
            value: offset.map(Value::Offset),
        }
    }

    fn change(&self) -> Option<Change> {
        let topic = self.topic.as_ref()?;
        let key = self.index.map_or_else(|| topic.to_string(), |index| format!("{topic}-{index}"));
        let value = self.value.map(|value| match value {
            Value::Offset(offset) => offset.0.to_string(),
            Value::Marker(Outcome::Abort, producer) => format!("abort:{}", producer.0),
            Value::Marker(Outcome::Commit, producer) => format!("commit:{}", producer.0),
        });
        Some(Change::new(&key, None, value.as_deref()))
    }
}

impl Attempt {
    /// Records the changes that were not refused. `code_of` returns the result of the target at a position.
    pub(crate) fn finish(mut self, code_of: impl Fn(usize) -> ErrorCode) {
        let mut done = Vec::new();
        for (position, target) in std::mem::take(&mut self.targets).into_iter().enumerate() {
            match code_of(position) {
                ErrorCode::None => done.push(target),
                // The change may take effect all the same.
                ErrorCode::RequestTimedOut
                | ErrorCode::CoordinatorNotAvailable
                | ErrorCode::KafkaStorageError
                | ErrorCode::NotEnoughReplicasAfterAppend => {
                    self.targets.push(target);
                }
                _ => {}
            }
        }
        self.record(&done, true);
    }

    fn record(&self, targets: &[Target], is_certain: bool) {
        for run in targets.chunk_by(|one, next| one.group == next.group && one.topic == next.topic) {
            let topic = run[0].topic.as_ref().map_or("", TopicName::as_str);
            let (kind, name) = run[0].group.as_ref().map_or((Kind::Topic, topic), |id| (Kind::Group, id.as_str()));
            let key = (self.action, &self.author.address, name, topic, is_certain);
            if self.is_commit && COMMITS_MAX < self.trail.count(&self.author.principal, key, self.now.instant) {
                continue;
            }
            for part in run.chunks(PARTITIONS_MAX) {
                let event = Event {
                    author: Some(self.author.clone()),
                    changes: part.iter().filter_map(Target::change).collect(),
                    ..Event::new(self.now.wall.0, self.action, kind, name)
                };
                let event = if is_certain { event } else { event.with("outcome", None, Some("unknown")) };
                self.trail.record(event, self.now.instant);
            }
        }
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.record(&self.targets, false);
    }
}

fn author_of(peer: &Peer, client_id: &str, api: &str) -> Author {
    Author::new(&peer.principal.to_string(), &peer.address.ip().to_canonical().to_string(), client_id, api)
}
