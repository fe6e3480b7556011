//! Keeps the audit topic: creates it, and brings this broker's queued events to its leader, which runs the `writer`.
//!
//! A client can pose as a broker where they share a listener without an authorizer. So the leader takes events only after
//! their sender has confirmed them at its registered address. The incarnation id would not do as a password, because it
//! comes from the same generator as the ids that clients see.

pub(crate) mod marker;
mod writer;

use std::sync::Arc;

use ottla_audit::TOPIC;
use ottla_metadata::Image;
use ottla_peers::PeerError;
use ottla_vocabulary::{Duration, NodeId, PartitionIndex};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::ReplicaState;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse};

use self::writer::{WriteError, Writer};
use crate::Node;
use crate::broker::{Broker, Stage};

/// The time between two looks for new events. It also gathers them into batches.
const INTERVAL: Duration = Duration::from_millis(200);
/// The pause after a failure, and the timeout of a request to the leader.
const BACKOFF: Duration = Duration::from_secs(5);
/// The timeout of a confirmation. It ends before the sender gives up and offers its events again.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(2);
/// The most bytes in a request. A portion of the queue, and the largest event, have less than half of it.
const REQUEST_BYTES_MAX: usize = 128 << 10;
/// The first character of a request that asks for the confirmation of the events after it.
const QUESTION: char = '?';
/// The time between two reports of dropped events.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The number of intervals for which a stop waits for queued events.
const STOP_INTERVALS_MAX: usize = 5;
/// The number of intervals after which the topic is requested despite missing brokers, so that the log explains it.
const CREATION_INTERVALS_MAX: usize = 300;
/// The `DeliveryState` of accepted or confirmed events. A broker that does not know them answers with 0.
const ACCEPTED: i8 = 1;

/// The topic's stored settings. Only Kafka's keys are among them, and a broker that lacks the trail deletes nothing.
const SETTINGS: [(&str, &str); 6] = [
    ("cleanup.policy", "delete"),
    ("retention.bytes", "-1"),
    ("retention.ms", "-1"),
    ("segment.bytes", "67108864"),
    ("segment.ms", "86400000"),
    ("unclean.leader.election.enable", "false"),
];

impl Node {
    /// Takes over the audit events that another broker offers, or confirms those of this one.
    pub async fn on_audit_events(&self, sender: NodeId, bytes: &[u8]) -> FetchResponse<'static> {
        let text = str::from_utf8(bytes).ok().filter(|text| text.len() <= REQUEST_BYTES_MAX);
        let Some(text) = text else { return FetchResponse::default() };
        let is_accepted = match text.strip_prefix(QUESTION) {
            Some(lines) => self.view().audit.starts_with(lines),
            None => self.broker.take_audit_events(sender, text).await,
        };
        FetchResponse { delivery_state: if is_accepted { ACCEPTED } else { 0 }, ..FetchResponse::default() }
    }
}

impl Broker {
    /// Starts the tasks of the audit topic, if the configuration asks for it.
    pub(crate) fn start_audit(self: &Arc<Self>) {
        if self.view.config().ottla.audit.has_topic() {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).keep_audit_topic()));
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).export_audit_events()));
        }
    }

    /// Gives the queued events a moment to reach the topic before a stop.
    pub(crate) async fn settle_audit(&self) {
        for _ in 0..STOP_INTERVALS_MAX {
            if !self.view.config().ottla.audit.has_topic() || self.view.audit.queued() == 0 {
                return;
            }
            self.disks.sleep(INTERVAL).await;
        }
    }

    async fn keep_audit_topic(self: Arc<Self>) {
        while self.stage() < Stage::ShuttingDown {
            if self.view.image().topics.by_text(TOPIC).is_none() {
                self.create_audit_topic().await;
            }
            self.disks.sleep(REPORT_INTERVAL).await;
            self.view.audit.report_dropped(self.disks.runtime().now());
        }
    }

    async fn create_audit_topic(&self) {
        let replication_factor = self.view.config().offsets.replication_factor;
        for _ in 0..CREATION_INTERVALS_MAX {
            let image = self.view.image();
            let active = image.cluster.brokers.keys().filter(|id| image.cluster.is_active(**id)).count();
            if replication_factor as usize <= active {
                break;
            }
            self.disks.sleep(INTERVAL).await;
        }
        let configs =
            SETTINGS.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: 1,
            replication_factor,
            configs: configs.into_iter().collect(),
            ..CreatableTopic::default()
        };
        self.controller.create_topics(None, vec![topic]).await;
    }

    async fn export_audit_events(self: Arc<Self>) {
        while self.stage() < Stage::ShuttingDown {
            let leader = leader_of(&self.view.image());
            if leader == Some(self.view.identity.node_id) {
                let Err(error) = Writer::run(&self).await;
                if !matches!(error, WriteError::Partition(ErrorCode::NotLeaderOrFollower)) {
                    tracing::warn!("cannot write to the audit topic, will retry: {error}");
                    self.disks.sleep(BACKOFF).await;
                }
            } else if let Some(leader) = leader
                && let Err(error) = self.send_audit_events(leader).await
            {
                tracing::debug!(leader = leader.0, "cannot send audit events, will retry: {error}");
            }
            self.disks.sleep(INTERVAL).await;
        }
    }

    /// Sends queued events until none is left, or the leader takes no more.
    async fn send_audit_events(&self, leader: NodeId) -> Result<(), PeerError> {
        while 0 < self.view.audit.queued() {
            let events = self.view.audit.oldest();
            if !self.send_audit_text(leader, events.join("\n"), BACKOFF).await? {
                break;
            }
            self.view.audit.remove(events.len());
        }
        Ok(())
    }

    /// Queues events if this broker leads the topic, and their sender confirms them.
    async fn take_audit_events(&self, sender: NodeId, lines: &str) -> bool {
        let own = self.view.identity.node_id;
        if sender == own || leader_of(&self.view.image()) != Some(own) {
            return false;
        }
        let question = format!("{QUESTION}{lines}");
        let confirmed = self.send_audit_text(sender, question, CONFIRMATION_TIMEOUT).await;
        confirmed.unwrap_or(false) && self.stage() < Stage::ShuttingDown && self.view.audit.accept(lines)
    }

    /// Returns whether the other broker has accepted or confirmed the events.
    async fn send_audit_text(&self, to: NodeId, text: String, timeout: Duration) -> Result<bool, PeerError> {
        let address = self.view.address_of(to).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let request = FetchRequest {
            replica_state: ReplicaState { replica_id: self.view.identity.node_id.0, ..ReplicaState::default() },
            audit_events: text.into_bytes().into(),
            ..FetchRequest::default()
        };
        let answer = self.audit_peers.send(&address, &request, timeout).await?;
        let response: FetchResponse<'_> = answer.read()?;
        ottla_peers::accepted(response.error_code).map_err(PeerError::Refused)?;
        Ok(response.delivery_state == ACCEPTED)
    }
}

fn leader_of(image: &Image) -> Option<NodeId> {
    image.topics.by_text(TOPIC)?.partition(PartitionIndex(0))?.leader
}
