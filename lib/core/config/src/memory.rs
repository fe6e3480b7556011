//! Divides a node's memory limit into budgets.

use crate::BrokerConfig;

/// The key of the limit.
pub const LIMIT: &str = "ottla.memory.limit.bytes";
/// The lowest limit. A smaller number is more likely a mistaken unit.
pub const LIMIT_BYTES_MIN: u64 = 32 << 20;
/// The memory of one partition in a fetch that waits, or in its session.
pub const FETCHED_PARTITION_BYTES: u64 = 700;
/// The percentage of the limit at which new partitions and ACLs are refused.
pub const PARTITIONS_PERCENT_MAX: u64 = 40;
/// The percentage at which reassignments to a broker are refused. It is higher, so that replicas can move in a full cluster.
pub const MOVES_PERCENT_MAX: u64 = 45;
/// The percentage that remains of a budget that yields. With it, all parts fit when each is as full as clients can make it.
const YIELDED_PERCENT_MIN: u64 = 12;

/// A use of memory that has a budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The fixed cost of clients' connections.
    Connections,
    /// The buffers of connections that are held back, or whose clients read slowly.
    Stalled,
    /// The unsent bytes in clients' sockets.
    SendBuffers,
    /// The large requests of clients, while they are received and first handled.
    Requests,
    /// The same on the listeners between nodes.
    NodeRequests,
    /// Clients' waiting fetches and wide requests, and their large responses until those are sent.
    Responses,
    /// The requests that wait for a disk, for the controller, or for a policy service.
    Backlog,
    /// The responses that followers fetch.
    Replication,
    /// The partitions of fetch sessions.
    FetchSessions,
    /// The key maps of compaction.
    Compaction,
    /// The windows and output of decompression.
    Decompression,
    /// Groups, their members and their offsets.
    Groups,
    /// The state of idempotent producers in partitions.
    Producers,
    /// Transactional ids.
    Transactions,
    /// The state of share groups.
    Queues,
    /// The meters of quotas, and the metrics that clients push.
    Meters,
    /// The buffers and caches of tiered storage and diskless topics.
    Store,
    /// The replicas of this node, and the metadata of all partitions.
    Partitions,
}

/// Every part, with its label in metrics and its percentage of the limit. The rest is for the program itself.
pub const PARTS: [(Part, &str, u64); 18] = [
    (Part::Connections, "connections", 9),
    (Part::Stalled, "stalled", 12),
    (Part::SendBuffers, "send_buffers", 2),
    (Part::Requests, "requests", 7),
    (Part::NodeRequests, "node_requests", 1),
    (Part::Responses, "responses", 4),
    (Part::Backlog, "backlog", 3),
    (Part::Replication, "replication", 3),
    (Part::FetchSessions, "fetch_sessions", 4),
    (Part::Compaction, "compaction", 2),
    (Part::Decompression, "decompression", 3),
    (Part::Groups, "groups", 9),
    (Part::Producers, "producers", 6),
    (Part::Transactions, "transactions", 2),
    (Part::Queues, "queues", 3),
    (Part::Meters, "meters", 2),
    (Part::Store, "store", 6),
    (Part::Partitions, "partitions", 17),
];

impl Part {
    /// Returns the part's share of a limit.
    pub fn share_of(self, limit: u64) -> u64 {
        limit / 100 * PARTS[self as usize].2
    }
}

impl BrokerConfig {
    /// Returns the full budget of a part in bytes, or `u64::MAX` if it has none. Kafka's key for a part overrides its share.
    pub fn memory_budget(&self, part: Part) -> u64 {
        let share = self.ottla.memory_limit.map_or(u64::MAX, |limit| part.share_of(limit));
        let requests = self.network.queued_request_bytes_max;
        match part {
            Part::Requests | Part::NodeRequests => requests.unwrap_or(share.min(256 << 20)),
            Part::SendBuffers if self.values.is_set("socket.send.buffer.bytes") => u64::MAX,
            Part::SendBuffers => share.min(64 << 20),
            Part::Responses if self.ottla.memory_limit.is_none() => 1 << 30,
            Part::Backlog => share.max(requests.unwrap_or(0)),
            Part::FetchSessions => share.min(500_000 * FETCHED_PARTITION_BYTES),
            Part::Compaction if self.values.is_set("log.cleaner.dedupe.buffer.size") => self.log.cleaner_dedupe_bytes,
            Part::Compaction => share.min(self.log.cleaner_dedupe_bytes),
            _ => share,
        }
    }

    /// Returns the budgets of all [`PARTS`], given the bytes that each holds. Stored state always loads, so it can exceed its share. The
    /// budgets of transient buffers then shrink to the room that is left.
    pub fn memory_budgets(&self, held: impl Fn(Part) -> u64) -> [u64; PARTS.len()] {
        let parts = PARTS.map(|(part, ..)| part);
        let Some(limit) = self.ottla.memory_limit else { return parts.map(|part| self.memory_budget(part)) };
        let shares: u64 = parts.iter().map(|part| part.share_of(limit)).sum();
        let taken: u64 = parts.into_iter().filter(|part| !self.yields(*part)).map(held).sum();
        let wanted: u64 =
            parts.into_iter().filter(|part| self.yields(*part)).map(|part| self.memory_budget(part)).sum();
        let percent = (shares.saturating_sub(taken) / (wanted / 100).max(1)).clamp(YIELDED_PERCENT_MIN, 100);
        parts.map(|part| match self.memory_budget(part) {
            bytes if percent < 100 && self.yields(part) => bytes / 100 * percent,
            bytes => bytes,
        })
    }

    /// Returns whether a part's budget may shrink: its memory is soon free again, and the user has not set it.
    fn yields(&self, part: Part) -> bool {
        match part {
            Part::Stalled | Part::Responses => true,
            Part::Requests | Part::Backlog => self.network.queued_request_bytes_max.is_none(),
            Part::SendBuffers => !self.values.is_set("socket.send.buffer.bytes"),
            Part::Replication => !self.values.is_set("replica.fetch.response.max.bytes"),
            Part::Compaction => !self.values.is_set("log.cleaner.dedupe.buffer.size"),
            _ => false,
        }
    }
}
