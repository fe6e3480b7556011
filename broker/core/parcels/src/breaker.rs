//! Decides when a broker bypasses the store, so that producers do not wait for one timeout after another.

use ottla_vocabulary::{Duration, Instant};

/// The failures in a row that begin a bypass. A single one is common, and delays only its own records.
const FAILURES_MAX: u32 = 3;

/// How long a bypass outlasts the last wish to use the store. Its alert must end when no topic is diskless any more.
const MEMORY: Duration = Duration::from_secs(60);

/// A kind of request. Each has its own count, because a store may accept objects and lose them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// A leader writes a parcel.
    Upload,
    /// A follower reads a range.
    Download,
}

/// Whether a broker uses the store.
#[derive(Debug, Default)]
pub struct Breaker {
    failures: [u32; 2],
    /// Set during a bypass: when the store was last wanted.
    wanted_at: Option<Instant>,
}

impl Breaker {
    /// Returns whether the store may be used, and notes the wish otherwise.
    pub fn admit(&mut self, now: Instant) -> bool {
        self.wanted_at = self.wanted_at.map(|_| now);
        !self.is_bypassed()
    }

    /// Returns whether the store is bypassed.
    pub fn is_bypassed(&self) -> bool {
        self.wanted_at.is_some()
    }

    /// Handles the end of a request. Returns true if a bypass begins. Only [`Breaker::on_probe`] ends it.
    pub fn on_result(&mut self, direction: Direction, has_succeeded: bool, now: Instant) -> bool {
        let failures = &mut self.failures[direction as usize];
        *failures = if has_succeeded { 0 } else { failures.saturating_add(1) };
        let begins = FAILURES_MAX <= *failures && self.wanted_at.is_none();
        if begins {
            self.wanted_at = Some(now);
        }
        begins
    }

    /// Handles the end of a probe. Returns true if the bypass is over.
    pub fn on_probe(&mut self, has_succeeded: bool, now: Instant) -> bool {
        let ends = has_succeeded || self.wanted_at.is_none_or(|at| MEMORY < now.since(at));
        if ends {
            *self = Breaker::default();
        }
        ends
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays one event every ten seconds: `u`, `d` and `p` are uploads, downloads and probes, in capitals if they fail,
    /// and `w` is a wish. Returns an `x` for each event after which the store is bypassed.
    fn bypassed(events: &str) -> String {
        let mut breaker = Breaker::default();
        let play = |(turn, event): (usize, char)| {
            let (now, was) = (Instant::from_millis(10_000 * turn as u64), breaker.is_bypassed());
            let has_changed = match event.to_ascii_lowercase() {
                'u' => breaker.on_result(Direction::Upload, event.is_lowercase(), now),
                'd' => breaker.on_result(Direction::Download, event.is_lowercase(), now),
                'p' => breaker.on_probe(event.is_lowercase(), now),
                _ => breaker.admit(now) == was,
            };
            assert_eq!(has_changed, was != breaker.is_bypassed());
            if breaker.is_bypassed() { 'x' } else { '.' }
        };
        events.chars().enumerate().map(play).collect()
    }

    #[test]
    fn failures_in_a_row_bypass_the_store_until_it_works_or_is_not_needed() {
        for (events, expected) in [
            ("UUuUUuw", "......."),
            ("UUUUuPpU", "..xxxx.."),
            ("DuDuDw", "....xx"),
            ("UUUPPPPPPP", "..xxxxxxx."),
            ("UUUPPwPPPP", "..xxxxxxxx"),
        ] {
            assert_eq!(bypassed(events), expected, "{events}");
        }
    }
}
