//! The memory limit, and the budgets of connections.

use ottla_config::memory::Part;
use ottla_peers::ClusterView;

use super::Page;
use crate::memory::{Budget, Memory};

pub(super) fn render(page: &mut Page, view: &ClusterView, memory: &Memory) {
    let config = view.config();
    page.add("ottla_memory_limit_bytes", &[], config.ottla.memory_limit.unwrap_or(0));
    let state = |budget: &Budget| (budget.used(), budget.waiting());
    for (name, part, (used, waiting)) in [
        ("requests", Part::Requests, state(&memory.requests.budget)),
        ("node_requests", Part::NodeRequests, state(&memory.node_requests.budget)),
        ("responses", Part::Responses, state(&memory.responses)),
        ("stalled", Part::Stalled, (memory.receive_buffers.used(), 0)),
        ("send_buffers", Part::SendBuffers, (memory.send_buffers.used(), 0)),
    ] {
        let budget = config.memory_budget(part);
        if budget < u64::MAX {
            page.add("ottla_memory_budget_bytes", &[name], budget);
        }
        page.add("ottla_memory_reserved_bytes", &[name], used);
        page.add("ottla_memory_refusals_total", &[name], view.usage(part).refusals());
        page.add("ottla_memory_waiting_requests", &[name], waiting);
    }
}
