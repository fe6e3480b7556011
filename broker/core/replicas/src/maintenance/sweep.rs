//! Paces the syncs before a checkpoint. All at once, they would fill the disk's queue and the file system's journal, and
//! appends would wait behind them.

use ottla_vocabulary::Duration;
use ottla_waiting::{Disk, Disks, Team};

/// The longest time between the syncs of two logs. A disk is idle again by then, and more would only age the checkpoint.
pub(super) const GAP_MAX: Duration = Duration::from_millis(100);

/// The most logs that are synced at once. That covers 20,000 logs in seconds, and leaves most of the disk's queue to
/// requests.
const THREADS_MAX: usize = 8;
/// The number of logs after which a sweep adapts to the load.
const STEP_LOGS_MAX: usize = 128;

/// Syncs logs at even intervals within `spread`, and several at once if it is behind. After `patience` it no longer
/// gives way to clients.
pub(super) async fn sweep<T: Send + 'static>(
    disks: &Disks,
    disk: Disk,
    logs: Vec<T>,
    spread: Duration,
    patience: Duration,
    sync: impl Fn(T) + Clone + Send + Sync + 'static,
) {
    let runtime = disks.runtime();
    let began = runtime.now().instant;
    let count = logs.len();
    let gap = GAP_MAX.min(spread / count.max(1) as u32);
    let mut logs = logs.into_iter();
    let mut done = 0;
    while done < count {
        let due = began + gap * done as u32;
        runtime.sleep_until(due).await;
        let now = runtime.now().instant;
        let behind = now.since(due).as_nanos().checked_div(gap.as_nanos()).map_or(count, |behind| behind as usize);
        let step: Vec<T> = logs.by_ref().take(STEP_LOGS_MAX.min(behind + 1)).collect();
        done += step.len();
        // Each thread takes as much of a busy processor as one that serves connections.
        let gives_way = runtime.is_crowded() && now < began + patience;
        Team::new(disks, disk, if gives_way { 1 } else { THREADS_MAX }).map(step, sync.clone()).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ottla_waiting::Runtime;
    use ottla_waiting::simulation::Simulated;
    use parking_lot::Mutex;

    use super::*;

    /// Returns the millisecond at which each log is synced.
    fn times(count: usize, spread_ms: u64) -> Vec<u128> {
        let runtime = Simulated::new(1);
        let disks = Disks::new(Arc::new(runtime.clone()));
        let began = runtime.now().instant;
        let times = Arc::new(Mutex::new(Vec::new()));
        let noted = Arc::clone(&times);
        let clock = runtime.clone();
        let sync = move |_: u8| noted.lock().push(clock.now().instant.since(began).as_millis());
        let spread = Duration::from_millis(spread_ms);
        let done = runtime.start(async move { sweep(&disks, Disk(1), vec![0; count], spread, spread, sync).await });
        runtime.pass(began + spread);
        assert_eq!(done.take(), Some(()));
        times.lock().clone()
    }

    #[test]
    fn logs_are_synced_one_at_a_time_and_within_the_given_time() {
        assert_eq!(times(3, 30_000), [0, 100, 200]);
        assert_eq!(times(1000, 30_000), Vec::from_iter((0..30_000_u128).step_by(30)));
        assert_eq!(times(300, 0), [0; 300]);
    }
}
