//! Divides a node's memory limit into budgets.

use crate::BrokerConfig;

/// The key of the limit.
pub const LIMIT: &str = "ottla.memory.limit.bytes";
/// The lowest limit. A smaller number is more likely a mistaken unit.
pub const LIMIT_BYTES_MIN: u64 = 32 << 20;

/// A use of memory that has a budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The large requests of clients, while they are received and first handled.
    Requests,
    /// The same on the listeners between nodes.
    NodeRequests,
    /// Clients' waiting fetches, and their large responses until those are sent.
    Responses,
    /// The receive buffers of the sockets on which clients send large requests.
    ReceiveBuffers,
    /// The unsent bytes in clients' sockets.
    SendBuffers,
    /// The requests that wait for one disk, for the controller, or for a policy service.
    Backlog,
    /// The partitions of fetch sessions.
    FetchSessions,
    /// The key maps of compaction.
    Compaction,
}

/// The memory of one partition in a fetch that waits, or in its session.
pub const FETCHED_PARTITION_BYTES: u64 = 700;

impl BrokerConfig {
    /// Returns the budget of a part in bytes, or `u64::MAX` if it has none. Kafka's key for a part overrides its share.
    pub fn memory_budget(&self, part: Part) -> u64 {
        let share = |divisor: u64| self.ottla.memory_limit.map_or(u64::MAX, |limit| limit / divisor);
        let requests = |divisor| self.network.queued_request_bytes_max.unwrap_or(share(divisor).min(256 << 20));
        let is_set = |key| self.values.is_set(key);
        match part {
            Part::Requests => requests(8),
            Part::NodeRequests => requests(16),
            Part::Responses => share(8),
            Part::ReceiveBuffers if is_set("socket.receive.buffer.bytes") => u64::MAX,
            Part::ReceiveBuffers => share(16),
            Part::SendBuffers if is_set("socket.send.buffer.bytes") => u64::MAX,
            Part::SendBuffers => share(16).min(64 << 20),
            Part::Backlog => share(8).max(requests(8)).min(256 << 20),
            Part::FetchSessions => share(8).min(500_000 * FETCHED_PARTITION_BYTES),
            Part::Compaction if is_set("log.cleaner.dedupe.buffer.size") => self.log.cleaner_dedupe_bytes,
            Part::Compaction => share(16).min(self.log.cleaner_dedupe_bytes),
        }
    }
}
