//! The budgets for the memory that connections use, in the process and in their sockets. `ottla_config::memory` sizes them.

mod budget;
mod client;
mod sockets;
mod upkeep;

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use ottla_api::REPORTS;
use ottla_config::memory::Part;
use ottla_peers::ClusterView;

pub(crate) use self::budget::{Budget, Caller, GUARANTEED_BYTES, Lane, Share};
pub(crate) use self::client::{ClientMemory, TLS_CONNECTION_BYTES};
pub(crate) use self::sockets::LARGE_BYTES;
use self::sockets::Leases;
pub(crate) use self::upkeep::give_back;
use crate::frames::Pool;

/// The budgets of all connections.
#[derive(Debug)]
pub(crate) struct Memory {
    /// False without a limit. Connections then skip the counts that cost time.
    pub(crate) is_limited: bool,
    pub(crate) requests: Arc<Pool>,
    /// The same for the listeners between nodes, so that the unfinished frames of clients cannot stall replication.
    pub(crate) node_requests: Arc<Pool>,
    /// Buffers for clients that have not logged in yet. This pool has no budget: `login_memory` bounds them.
    pub(crate) logins: Arc<Pool>,
    pub(crate) responses: Arc<Budget>,
    /// The size of the recent responses of each report, which its next request reserves.
    pub(crate) report_bytes: [AtomicUsize; REPORTS.len()],
    connections: Arc<Budget>,
    stalled: Arc<Budget>,
    /// Most receive buffers are empty, so together they may be larger than `stalled`, which counts their contents.
    receive_buffers: Leases,
    send_buffers: Leases,
}

impl Memory {
    pub(crate) fn new(view: &ClusterView) -> Memory {
        let config = view.config();
        let bytes = |part| usize::try_from(config.memory_budget(part)).unwrap_or(usize::MAX);
        let budget = |part| Budget::counted_in(view.usage(part), bytes(part));
        let is_receive_buffer_set = config.values.is_set("socket.receive.buffer.bytes");
        let receive_bytes = if is_receive_buffer_set { usize::MAX } else { bytes(Part::Stalled).saturating_mul(4) };
        Memory {
            is_limited: config.ottla.memory_limit.is_some(),
            requests: Pool::new(budget(Part::Requests)),
            node_requests: Pool::new(budget(Part::NodeRequests)),
            logins: Pool::new(Budget::new(usize::MAX)),
            responses: budget(Part::Responses),
            report_bytes: Default::default(),
            connections: budget(Part::Connections),
            stalled: budget(Part::Stalled),
            receive_buffers: Leases { total: receive_bytes, usage: Arc::default() },
            send_buffers: Leases { total: bytes(Part::SendBuffers), usage: Arc::clone(view.usage(Part::SendBuffers)) },
        }
    }

    /// Returns the number of requests that wait for a part, if any can.
    pub(crate) fn waiting(&self, part: Part) -> Option<usize> {
        match part {
            Part::Requests => Some(self.requests.budget.waiting()),
            Part::NodeRequests => Some(self.node_requests.budget.waiting()),
            Part::Responses => Some(self.responses.waiting()),
            Part::Stalled => Some(self.stalled.waiting()),
            _ => None,
        }
    }

    /// Frees the pooled buffers.
    fn shrink(&self) {
        for pool in [&self.requests, &self.node_requests, &self.logins] {
            pool.shrink();
        }
    }
}
