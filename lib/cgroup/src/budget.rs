//! Divides the memory limit of the bridge, the registry, the console or the native mirror into budgets.

use std::sync::LazyLock;

/// The variable that overrides the limit of the control group.
const VARIABLE: &str = "OTTLA_MEMORY_LIMIT_BYTES";
/// A smaller number is more likely a mistaken unit.
const LIMIT_BYTES_MIN: u64 = 16 << 20;
/// More slots than any program uses, and few enough for a semaphore.
const SLOTS_MAX: usize = 1 << 24;

static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| {
    let limit = read_variable().or_else(crate::memory_limit);
    limit.inspect(|bytes| tracing::info!("the budgets follow a memory limit of {bytes} bytes"))
});

/// Returns a percentage of the limit in bytes, or `usize::MAX` if there is no limit.
pub fn share(percent: u64) -> usize {
    LIMIT.and_then(|limit| usize::try_from(limit.checked_mul(percent)? / 100).ok()).unwrap_or(usize::MAX)
}

/// Returns how many items of a size fit into a percentage of the limit, and at least one.
pub fn slots(percent: u64, item_bytes: usize) -> usize {
    (share(percent) / item_bytes).clamp(1, SLOTS_MAX)
}

fn read_variable() -> Option<u64> {
    let text = std::env::var(VARIABLE).ok()?;
    let bytes = text.parse().ok().filter(|bytes| LIMIT_BYTES_MIN <= *bytes);
    if bytes.is_none() {
        tracing::warn!(
            "{VARIABLE}: must be an integer of at least {LIMIT_BYTES_MIN}; got {text:?}, which has no effect"
        );
    }
    bytes
}
