//! The open connections on which brokers have recently sent heartbeats.
//!
//! A broker opens another one when a heartbeat is overdue, and that heartbeat may still arrive after its successor. So
//! only the end of a broker's last connection is a sign of its death.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use ottla_vocabulary::{Duration, Instant, NodeId};

/// The broker and the latest heartbeat of each connection.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatConnections(BTreeMap<SocketAddr, (NodeId, Instant)>);

impl HeartbeatConnections {
    /// Records a connection. Forgets those that were silent for a session, because their end may never be reported.
    pub(crate) fn on_heartbeat(&mut self, connection: SocketAddr, broker: NodeId, session: Duration, now: Instant) {
        self.0.retain(|_, (_, heard)| now.since(*heard) < session);
        self.0.insert(connection, (broker, now));
    }

    /// Returns the broker that has lost its last connection, if any.
    pub(crate) fn on_closed(&mut self, connection: SocketAddr) -> Option<NodeId> {
        let (broker, _) = self.0.remove(&connection)?;
        self.0.values().all(|(other, _)| *other != broker).then_some(broker)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_connection_hides_the_end_of_another_for_one_session() {
        let address = |port| SocketAddr::from(([127, 0, 0, 1], port));
        for (seconds, lost) in [(8, None), (9, Some(NodeId(1)))] {
            let mut connections = HeartbeatConnections::default();
            for (port, broker, seconds) in [(1, 1, 0), (2, 2, 5), (3, 1, seconds)] {
                let now = Instant::default() + Duration::from_secs(seconds);
                connections.on_heartbeat(address(port), NodeId(broker), Duration::from_secs(9), now);
            }
            assert_eq!(connections.on_closed(address(3)), lost);
        }
    }
}
