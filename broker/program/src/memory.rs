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
use ottla_waiting::Usage;

pub(crate) use self::budget::{Caller, GUARANTEED_BYTES, Lane, Share, TransientBudget};
pub(crate) use self::client::{ClientMemory, TLS_CONNECTION_BYTES, unread_bytes};
pub(crate) use self::sockets::LARGE_BYTES;
pub(crate) use self::upkeep::keep_up;
use crate::frames::Pool;

/// The budgets of all connections.
#[derive(Debug)]
pub(crate) struct Memory {
    /// False without a limit. Connections then skip the counts that cost time.
    pub(crate) is_limited: bool,
    pub(crate) requests: Arc<Pool>,
    /// The same for the listeners between nodes, so that the unfinished frames of clients cannot stall replication.
    pub(crate) node_requests: Arc<Pool>,
    /// The entries of the nodes' wide requests, while they are handled. In one budget with the frames, they would deadlock.
    pub(crate) node_entries: Arc<TransientBudget>,
    /// Buffers for clients that have not logged in yet. This pool has no budget: `login_memory` bounds them.
    pub(crate) logins: Arc<Pool>,
    pub(crate) responses: Arc<TransientBudget>,
    /// The size of the recent responses of each report, which its next request reserves.
    pub(crate) report_bytes: [AtomicUsize; REPORTS.len()],
    pub(crate) connections: Arc<TransientBudget>,
    stalled: Arc<TransientBudget>,
    /// Most receive buffers are empty, so together they may be larger than `stalled`, which counts their contents.
    receive_buffers: Arc<Usage>,
    send_buffers: Arc<Usage>,
}

impl Memory {
    pub(crate) fn new(view: &ClusterView) -> Memory {
        let config = view.config();
        let budget = |part| TransientBudget::counted_in(view.usage(part));
        let is_receive_buffer_set = config.values.is_set("socket.receive.buffer.bytes");
        let receive_bytes =
            if is_receive_buffer_set { u64::MAX } else { config.memory_budget(Part::Stalled).saturating_mul(4) };
        Memory {
            is_limited: config.ottla.memory_limit.is_some(),
            requests: Pool::new(budget(Part::Requests)),
            node_requests: Pool::new(budget(Part::NodeRequests)),
            node_entries: budget(Part::NodeRequests),
            logins: Pool::new(TransientBudget::new(usize::MAX)),
            responses: budget(Part::Responses),
            report_bytes: Default::default(),
            connections: budget(Part::Connections),
            stalled: budget(Part::Stalled),
            receive_buffers: Arc::new(Usage::within(receive_bytes)),
            send_buffers: Arc::clone(view.usage(Part::SendBuffers)),
        }
    }

    /// Returns the number of requests that wait for a part, if any can.
    pub(crate) fn waiting(&self, part: Part) -> Option<usize> {
        match part {
            Part::Requests => Some(self.requests.budget.waiting()),
            Part::NodeRequests => Some(self.node_requests.budget.waiting() + self.node_entries.waiting()),
            Part::Responses => Some(self.responses.waiting()),
            Part::Stalled => Some(self.stalled.waiting()),
            _ => None,
        }
    }

    /// Fits the budgets to the stored state.
    fn make_room(&self, view: &ClusterView) {
        view.divide_memory();
        for budget in [&self.stalled, &self.responses, &self.requests.budget] {
            budget.resize();
        }
    }

    /// Frees the pooled buffers.
    fn shrink(&self) {
        for pool in [&self.requests, &self.node_requests, &self.logins] {
            pool.shrink();
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::{BrokerConfig, Properties};
    use ottla_peers::Identity;
    use ottla_vocabulary::Uuid;

    use super::*;

    #[test]
    fn derived_budgets_yield_to_stored_state_and_return() {
        let text = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
                    controller.quorum.bootstrap.servers=127.0.0.1:9093\n\
                    ottla.memory.limit.bytes=100000000\nqueued.max.request.bytes=200000000";
        let (config, _) = BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap();
        let view =
            ClusterView::new(Identity { cluster_id: String::new(), node_id: config.node_id }, Uuid::ZERO, config);
        let memory = Memory::new(&view);
        for (stored, stalled) in
            [(72_000_000, 12_000_000), (83_500_000, 6_000_000), (99_000_000, 1_440_000), (0, 12_000_000)]
        {
            let _charge = view.usage(Part::Partitions).charge(stored);
            memory.make_room(&view);
            assert_eq!((memory.stalled.total(), memory.requests.budget.total()), (stalled, 200_000_000));
            let caller = Caller::of(&ottla_vocabulary::Principal::new("User", "alice"));
            let fits = |bytes| memory.stalled.reserve_spare(caller, bytes).is_some();
            assert!(fits(stalled / 2) && !fits(stalled / 2 + 1));
        }
    }
}
