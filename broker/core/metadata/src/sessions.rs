//! The heartbeat sessions of brokers, which the active controller keeps outside the log.
//!
//! This is soft state. Each leadership starts afresh, and gives every unfenced broker a full session timeout.

use std::collections::BTreeMap;

use ottla_vocabulary::{BrokerEpoch, Duration, Instant, NodeId, Offset};

use crate::image::Image;

/// The sessions of all brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sessions {
    brokers: BTreeMap<NodeId, Session>,
    used_percents: BTreeMap<NodeId, u8>,
    memory_limits: BTreeMap<NodeId, Option<u64>>,
    timeout: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Session {
    epoch: BrokerEpoch,
    /// The time at which this leadership first saw the registration.
    begin: Instant,
    /// When the session expires without another heartbeat.
    expiry: Instant,
    metadata_offset: Offset,
}

impl Sessions {
    /// Creates the sessions for a new leadership. `timeout` is `broker.session.timeout.ms`.
    pub fn begin(image: &Image, timeout: Duration, now: Instant) -> Sessions {
        let unfenced = image.cluster.brokers.values().filter(|broker| !broker.fenced);
        let session = |epoch| Session { epoch, begin: now, expiry: now + timeout, metadata_offset: Offset::NONE };
        let brokers = unfenced.map(|broker| (broker.id, session(broker.epoch))).collect();
        Sessions { brokers, used_percents: BTreeMap::new(), memory_limits: BTreeMap::new(), timeout }
    }

    /// Renews a session. Call it before deciding on the heartbeat, so that a slow decision expires no session. A
    /// heartbeat with a stale broker epoch is ignored.
    pub fn on_heartbeat(
        &mut self,
        image: &Image,
        broker: NodeId,
        epoch: BrokerEpoch,
        metadata_offset: Offset,
        now: Instant,
    ) {
        if image.cluster.broker(broker).is_some_and(|known| known.epoch == epoch) {
            let begin = self.brokers.get(&broker).filter(|last| last.epoch == epoch).map_or(now, |last| last.begin);
            self.brokers.insert(broker, Session { epoch, begin, expiry: now + self.timeout, metadata_offset });
        }
    }

    /// Notes the `DiskUsedPercent` of a heartbeat that has renewed a session. It is negative if it is unknown.
    pub fn on_disk_used(&mut self, broker: NodeId, epoch: BrokerEpoch, percent: i8) {
        if self.brokers.get(&broker).is_some_and(|session| session.epoch == epoch) {
            match u8::try_from(percent) {
                Ok(percent) => self.used_percents.insert(broker, percent),
                Err(_) => self.used_percents.remove(&broker),
            };
        }
    }

    /// Returns how full the emptiest log directory of each broker is. Apache Kafka's brokers do not report that.
    pub fn used_percents(&self) -> &BTreeMap<NodeId, u8> {
        &self.used_percents
    }

    /// Notes the `MemoryLimit` of a heartbeat that has renewed a session. It is 0 if there is none.
    pub fn on_memory_limit(&mut self, broker: NodeId, epoch: BrokerEpoch, bytes: i64) {
        if self.brokers.get(&broker).is_some_and(|session| session.epoch == epoch) {
            self.memory_limits.insert(broker, (0 < bytes).then_some(bytes.cast_unsigned()));
        }
    }

    /// Returns the last memory limit of each broker that has sent a heartbeat. A limit outlasts its session, because
    /// fenced brokers get new replicas too.
    pub fn memory_limits(&self) -> &BTreeMap<NodeId, Option<u64>> {
        &self.memory_limits
    }

    /// Makes the session of a broker that seems to have died expire after at most `grace`, unless a heartbeat arrives.
    pub fn expire_early(&mut self, broker: NodeId, grace: Duration, now: Instant) {
        if let Some(session) = self.brokers.get_mut(&broker) {
            session.expiry = session.expiry.min(now + grace);
        }
    }

    /// Returns whether a broker has sent a heartbeat during this leadership.
    pub fn has_heartbeat(&self, broker: NodeId) -> bool {
        self.brokers.get(&broker).is_some_and(|session| session.metadata_offset != Offset::NONE)
    }

    /// Returns whether a broker's session is at least this old.
    pub fn has_lasted(&self, broker: NodeId, time: Duration, now: Instant) -> bool {
        self.brokers.get(&broker).is_some_and(|session| session.begin + time <= now)
    }

    /// Removes the session of a broker that was fenced or has left.
    pub fn forget(&mut self, broker: NodeId) {
        self.brokers.remove(&broker);
        self.used_percents.remove(&broker);
    }

    /// Returns whether this registration of a broker has a live session.
    pub fn is_valid(&self, broker: NodeId, epoch: BrokerEpoch, now: Instant) -> bool {
        self.brokers.get(&broker).is_some_and(|session| session.epoch == epoch && now <= session.expiry)
    }

    /// Returns a broker whose session has expired, with the epoch of that session.
    pub fn expired(&self, now: Instant) -> Option<(NodeId, BrokerEpoch)> {
        let mut expired = self.brokers.iter().filter(|(_, session)| session.expiry < now);
        expired.next().map(|(broker, session)| (*broker, session.epoch))
    }

    /// Returns when the next session expires.
    pub fn next_expiry(&self) -> Option<Instant> {
        // One nanosecond later, because a session expires only when the timeout is exceeded.
        self.brokers.values().map(|session| session.expiry + Duration::from_nanos(1)).min()
    }

    /// Returns the lowest metadata offset reported by an active broker, or `None` if no broker is active.
    pub fn lowest_active_offset(&self, image: &Image) -> Option<Offset> {
        let active = image.cluster.brokers.values().filter(|broker| broker.is_active());
        active.map(|broker| self.brokers.get(&broker.id).map_or(Offset::NONE, |session| session.metadata_offset)).min()
    }
}
