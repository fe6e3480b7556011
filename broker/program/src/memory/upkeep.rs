//! Adapts the budgets to the stored state, and gives memory back once a load has ended.

use std::sync::Arc;
use std::time::Duration;

use ottla_config::memory::{PARTS, Part};

use crate::shell::Shell;

const INTERVAL: Duration = Duration::from_secs(1);
/// The heaps are trimmed when the counted memory has stayed this far below its peak for this many intervals.
const RELEASED_BYTES_MIN: u64 = 8 << 20;
const RELEASED_INTERVALS: u32 = 3;

/// Resizes the budgets, frees the pooled buffers whenever the broker is idle, and trims the heaps after a peak, until the task is dropped.
pub(crate) async fn keep_up(shell: Arc<Shell>) {
    let view = shell.node.view();
    // Decompression is counted for the whole process, in a crate that knows no node.
    let mut decompression = view.usage(Part::Decompression).charge(0);
    let mut handled_before = 0;
    let mut peak = 0;
    let mut intervals = 0;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let handled = shell.node.requests_handled();
        if handled == std::mem::replace(&mut handled_before, handled) {
            shell.memory.shrink();
        }
        decompression.resize(ottla_records::compression::memory::reserved_bytes());
        shell.memory.make_room(view);
        let counted = PARTS.iter().map(|(part, ..)| view.usage(*part).bytes()).sum();
        peak = u64::max(peak, counted);
        intervals = if counted + RELEASED_BYTES_MIN < peak { intervals + 1 } else { 0 };
        if intervals == RELEASED_INTERVALS {
            ottla_waiting::blocking(ottla_glibc::trim_heaps);
            peak = counted;
        }
    }
}
