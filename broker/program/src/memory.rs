//! The budgets for the memory that connections use, in the process and in their sockets. `ottla_config::memory` sizes them.

mod budget;
mod sockets;

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_config::memory::Part;

pub(crate) use self::budget::{Budget, Caller, GUARANTEED_BYTES, Share};
pub(crate) use self::sockets::{Leases, SocketBuffers};
use crate::frames::Pool;

/// The budgets of all connections.
#[derive(Debug)]
pub(crate) struct Memory {
    pub(crate) requests: Arc<Pool>,
    /// The same for the listeners between nodes, so that the unfinished frames of clients cannot stall replication.
    pub(crate) node_requests: Arc<Pool>,
    /// Buffers for clients that have not logged in yet. This pool has no budget: `login_memory` bounds them.
    pub(crate) logins: Arc<Pool>,
    pub(crate) responses: Arc<Budget>,
    pub(crate) receive_buffers: Leases,
    pub(crate) send_buffers: Leases,
}

impl Memory {
    pub(crate) fn new(config: &BrokerConfig) -> Memory {
        let bytes = |part| usize::try_from(config.memory_budget(part)).unwrap_or(usize::MAX);
        Memory {
            requests: Pool::new(bytes(Part::Requests)),
            node_requests: Pool::new(bytes(Part::NodeRequests)),
            logins: Pool::new(usize::MAX),
            responses: Budget::new(bytes(Part::Responses)),
            receive_buffers: Leases::new(bytes(Part::Stalled) / 2),
            send_buffers: Leases::new(bytes(Part::SendBuffers)),
        }
    }

    /// Frees the pooled buffers.
    pub(crate) fn shrink(&self) {
        for pool in [&self.requests, &self.node_requests, &self.logins] {
            pool.shrink();
        }
    }
}
