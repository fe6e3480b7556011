//! Logs why batches were rejected, at a bounded rate: a producer can send bad batches faster than the lines can be
//! written, and a full disk rejects every retry of every partition.

use ottla_vocabulary::{Duration, Instant, TopicPartition};
use parking_lot::Mutex;

const PERIOD: Duration = Duration::from_secs(10);
/// The number of lines per period, enough to show several faulty producers. The metrics count every rejection by topic.
const LINES_MAX: u32 = 50;

/// The log of rejected batches, shared by all partitions of a node or of a log directory.
#[derive(Debug, Default)]
pub(crate) struct RefusalLog(Mutex<Allowance>);

#[derive(Debug, Default)]
struct Allowance {
    period_end: Instant,
    lines_left: u32,
    omitted: u64,
}

impl RefusalLog {
    pub(crate) fn on_refused(&self, partition: &TopicPartition, message: &str, now: Instant) {
        self.write(now, |omitted_before| tracing::info!(%partition, omitted_before, "refused a batch: {message}"));
    }

    /// Calls `log` unless the limit is reached, and passes it the number of lines omitted since the last one, if any.
    pub(crate) fn write(&self, now: Instant, log: impl FnOnce(Option<u64>)) {
        let Some(omitted) = self.0.lock().take(now) else { return };
        log((0 < omitted).then_some(omitted));
    }
}

impl Allowance {
    /// Takes a line if one is left, and returns the number of refusals omitted since the previous line.
    fn take(&mut self, now: Instant) -> Option<u64> {
        if self.period_end <= now {
            (self.period_end, self.lines_left) = (now + PERIOD, LINES_MAX);
        }
        if self.lines_left == 0 {
            self.omitted += 1;
            return None;
        }
        self.lines_left -= 1;
        Some(std::mem::take(&mut self.omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_refused_batches_is_counted_instead_of_logged() {
        let mut allowance = Allowance::default();
        let mut take = |millis| allowance.take(Instant::from_millis(millis));
        assert_eq!((0..10_000).filter_map(&mut take).collect::<Vec<_>>(), [0; 50]);
        assert_eq!([take(10_000), take(10_001)], [Some(9950), Some(0)]);
    }
}
