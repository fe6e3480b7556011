//! Bounds the rate and the length of log lines. Clients and failures can cause events faster than lines can be written.

use ottla_vocabulary::{Duration, Instant};
use parking_lot::Mutex;

const PERIOD: Duration = Duration::from_secs(10);
/// The length at which a client's text is cut. Ids may have 32 KiB.
const TEXT_BYTES_MAX: usize = 255;

/// Allows `LINES` lines in ten seconds, and counts the others.
#[derive(Debug, Default)]
pub struct LogLimit<const LINES: u32>(Mutex<Allowance>);

#[derive(Debug, Default)]
struct Allowance {
    period_end: Instant,
    lines_left: u32,
    omitted: u64,
}

impl<const LINES: u32> LogLimit<LINES> {
    /// Calls `log` unless the limit is reached, and passes it the number of lines omitted since the last one, if any.
    pub fn write(&self, now: Instant, log: impl FnOnce(Option<u64>)) {
        let Some(omitted) = self.take(now) else { return };
        log((0 < omitted).then_some(omitted));
    }

    /// Takes a line if one is left, and returns the number of lines omitted since the previous one.
    fn take(&self, now: Instant) -> Option<u64> {
        let mut allowance = self.0.lock();
        if allowance.period_end <= now {
            allowance.period_end = now + PERIOD;
            allowance.lines_left = LINES;
        }
        if allowance.lines_left == 0 {
            allowance.omitted += 1;
            return None;
        }
        allowance.lines_left -= 1;
        Some(std::mem::take(&mut allowance.omitted))
    }
}

/// Returns as much of a client's text as belongs in a log line.
pub fn clipped(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_counted_instead_of_logged() {
        let limit = LogLimit::<50>::default();
        let take = |millis| limit.take(Instant::from_millis(millis));
        assert_eq!((0..10_000).filter_map(take).collect::<Vec<_>>(), [0; 50]);
        assert_eq!([take(10_000), take(10_001)], [Some(9950), Some(0)]);
    }

    #[test]
    fn text_is_cut_between_characters() {
        assert_eq!(clipped(&"é".repeat(200)), "é".repeat(127));
        assert_eq!(clipped("short"), "short");
    }
}
