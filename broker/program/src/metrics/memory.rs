//! The memory limit, and its budgets.

use ottla_config::memory::PARTS;
use ottla_peers::ClusterView;

use super::Page;
use crate::memory::Memory;

pub(super) fn render(page: &mut Page, view: &ClusterView, memory: &Memory) {
    let config = view.config();
    page.add("ottla_memory_limit_bytes", &[], config.ottla.memory_limit.unwrap_or(0));
    for (part, name, _) in PARTS {
        let budget = view.usage(part).budget();
        if budget < u64::MAX {
            page.add("ottla_memory_budget_bytes", &[name], budget);
        }
        page.add("ottla_memory_reserved_bytes", &[name], view.usage(part).bytes());
        page.add("ottla_memory_refusals_total", &[name], view.usage(part).refusals());
        if let Some(waiting) = memory.waiting(part) {
            page.add("ottla_memory_waiting_requests", &[name], waiting);
        }
    }
}
