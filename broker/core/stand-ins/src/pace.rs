//! Recognizes *blocked* producers, which send one partition in each request and have few requests in flight. librdkafka does
//! so if it is idempotent. Such a producer serves five partitions in each window, whatever the size of its batches.

use std::collections::BTreeMap;

use ottla_parcels::IN_FLIGHT_MAX;
use ottla_vocabulary::{Duration, Instant, PartitionIndex, TopicId};

/// A request that arrives this soon after a response has probably waited for it.
pub(crate) const REACTION_MAX: Duration = Duration::from_millis(50);

/// How long an idle connection is remembered. Nothing reports that it has closed.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The behaviour of each client connection.
#[derive(Debug, Default)]
pub(crate) struct Paces {
    connections: BTreeMap<u32, Pace>,
    swept_at: Instant,
}

#[derive(Debug, Default)]
struct Pace {
    in_flight: usize,
    answered_at: Option<Instant>,
    first_partition: Option<(TopicId, PartitionIndex)>,
    has_several_partitions: bool,
    /// It has shown that it can send more at once than a blocked producer.
    is_unlimited: bool,
}

impl Paces {
    /// Counts a produce, and returns whether its producer is blocked. `partition` is set if the request has no other one,
    /// and expects a response.
    pub(crate) fn on_produce(
        &mut self,
        connection: u32,
        partition: Option<(TopicId, PartitionIndex)>,
        now: Instant,
    ) -> bool {
        if IDLE_MAX < now.since(self.swept_at) {
            self.swept_at = now;
            self.connections.retain(|_, pace| 0 < pace.in_flight || pace.is_answered_within(IDLE_MAX, now));
        }
        let pace = self.connections.entry(connection).or_default();
        pace.in_flight += 1;
        pace.is_unlimited |= partition.is_none() || IN_FLIGHT_MAX < pace.in_flight;
        pace.first_partition = pace.first_partition.or(partition);
        pace.has_several_partitions |= pace.first_partition != partition;
        !pace.is_unlimited && pace.has_several_partitions && pace.is_answered_within(REACTION_MAX, now)
    }

    /// Counts the end of a produce.
    pub(crate) fn on_answer(&mut self, connection: u32, now: Instant) {
        if let Some(pace) = self.connections.get_mut(&connection) {
            pace.in_flight -= 1;
            pace.answered_at = Some(now);
        }
    }
}

impl Pace {
    fn is_answered_within(&self, time: Duration, now: Instant) -> bool {
        self.answered_at.is_some_and(|at| now <= at + time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the last produce is blocked. A digit is a produce to that partition, `*` one to several, `.` an
    /// answer, and a space a pause.
    fn is_blocked(events: &str) -> bool {
        let mut paces = Paces::default();
        let mut now = Instant::default();
        let mut is_blocked = false;
        for event in events.chars() {
            let partition = event.to_digit(10).map(|index| (TopicId::default(), PartitionIndex(index as i32)));
            match event {
                '.' => paces.on_answer(7, now),
                ' ' => now = now + REACTION_MAX * 2,
                _ => is_blocked = paces.on_produce(7, partition, now),
            }
        }
        is_blocked
    }

    #[test]
    fn only_a_producer_that_takes_partitions_in_turn_and_waits_for_responses_is_blocked() {
        assert_eq!(["01234 .5", "0 .1", "0.1.1"].map(is_blocked), [true; 3]);
        assert_eq!(["01234", "01.. 2", "00000 .0", "012345......6", "*.0.1"].map(is_blocked), [false; 5]);
    }
}
