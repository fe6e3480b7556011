//! The metrics of the audit trail.

use std::sync::atomic::Ordering;

use ottla_peers::Trail;

use super::Page;

pub(super) fn render(page: &mut Page, trail: &Trail) {
    page.add("ottla_audit_written_events_total", &[], trail.meters.written.load(Ordering::Relaxed));
    page.add("ottla_audit_queued_events", &[], trail.queued() as u64);
    page.add("ottla_audit_dropped_events_total", &[], trail.meters.dropped.load(Ordering::Relaxed));
    page.add("ottla_audit_gaps_total", &[], trail.meters.gaps.load(Ordering::Relaxed));
}
