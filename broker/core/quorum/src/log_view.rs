//! The quorum's view of the log: only offsets and epochs. The shell implements it with `commit-log`, tests with a list
//! of epochs.

use ottla_vocabulary::{LeaderEpoch, Offset};

/// A position in the log: everything before `offset`, the last record of which has `epoch`. This is Kafka's
/// `OffsetAndEpoch`, which also identifies snapshots.
///
/// Ordered by epoch, then offset: the order in which logs are compared in an election.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogEnd {
    /// The epoch of the last record before it.
    pub epoch: LeaderEpoch,
    /// The offset after that record.
    pub offset: Offset,
}

impl LogEnd {
    /// Creates a position from its epoch and offset.
    pub fn new(epoch: LeaderEpoch, offset: Offset) -> LogEnd {
        LogEnd { epoch, offset }
    }
}

/// The offsets and epochs of the metadata log and its snapshots.
pub trait LogView {
    /// Returns the log start offset.
    fn start(&self) -> Offset;

    /// Returns the end of the log, which is epoch 0 and offset 0 if nothing was ever written.
    fn end(&self) -> LogEnd;

    /// Returns the largest epoch not above `epoch` in this log, with its end offset.
    fn end_of(&self, epoch: LeaderEpoch) -> LogEnd;

    /// Returns the oldest snapshot, not counting the bootstrap snapshot 0-0.
    fn earliest_snapshot(&self) -> Option<LogEnd>;

    /// Returns the newest snapshot, not counting the bootstrap snapshot 0-0.
    fn latest_snapshot(&self) -> Option<LogEnd>;

    /// Returns whether the log began empty and has never caught up with a leader. Its replica may have lost a disk, and
    /// with it records that it had acknowledged.
    fn is_new(&self) -> bool {
        false
    }
}

/// How a follower's log relates to the leader's at its fetch offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Continuity {
    /// The logs agree, so records can follow.
    Follows,
    /// The logs agree at most up to this position.
    Diverges(LogEnd),
    /// The requested records are no longer in the log. The follower must fetch this snapshot first.
    NeedsSnapshot(LogEnd),
}

/// Compares the end of a follower's log with the leader's, as Kafka's leader does.
pub fn continuity(log: &impl LogView, offset: Offset, last_epoch: LeaderEpoch) -> Continuity {
    if let Some(latest) = log.latest_snapshot().filter(|_| offset == Offset::ZERO) {
        return Continuity::NeedsSnapshot(latest);
    }
    if log.start() == Offset::ZERO && offset == Offset::ZERO {
        return Continuity::Follows;
    }
    if let (Some(earliest), Some(latest)) = (log.earliest_snapshot(), log.latest_snapshot()) {
        let at_start_of_another_history = offset == log.start() && last_epoch != earliest.epoch;
        if offset < log.start() || at_start_of_another_history || last_epoch < earliest.epoch {
            return Continuity::NeedsSnapshot(latest);
        }
    }
    let ours = log.end_of(last_epoch);
    if ours.epoch != last_epoch || ours.offset < offset { Continuity::Diverges(ours) } else { Continuity::Follows }
}

/// Returns the offset that a follower truncates to when the leader reports `diverging`.
pub fn truncation(log: &impl LogView, diverging: LogEnd) -> Offset {
    let ours = log.end_of(diverging.epoch);
    if ours.epoch == diverging.epoch { ours.offset.min(diverging.offset) } else { ours.offset }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A log represented by the epochs of its records.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
    pub(crate) struct Epochs(pub(crate) Vec<i32>);

    impl LogView for Epochs {
        fn start(&self) -> Offset {
            Offset::ZERO
        }
        fn end(&self) -> LogEnd {
            self.end_of(LeaderEpoch(i32::MAX))
        }
        fn end_of(&self, epoch: LeaderEpoch) -> LogEnd {
            let count = self.0.iter().take_while(|own| **own <= epoch.0).count();
            let last = count.checked_sub(1).map_or(0, |index| self.0[index]);
            LogEnd::new(LeaderEpoch(last), Offset(count as i64))
        }
        fn earliest_snapshot(&self) -> Option<LogEnd> {
            None
        }
        fn latest_snapshot(&self) -> Option<LogEnd> {
            None
        }
    }

    struct Cut {
        log: Epochs,
        start: i64,
        snapshots: [LogEnd; 2],
    }

    impl LogView for Cut {
        fn start(&self) -> Offset {
            Offset(self.start)
        }
        fn end(&self) -> LogEnd {
            self.log.end()
        }
        fn end_of(&self, epoch: LeaderEpoch) -> LogEnd {
            self.log.end_of(epoch)
        }
        fn earliest_snapshot(&self) -> Option<LogEnd> {
            Some(self.snapshots[0])
        }
        fn latest_snapshot(&self) -> Option<LogEnd> {
            Some(self.snapshots[1])
        }
    }

    fn end(epoch: i32, offset: i64) -> LogEnd {
        LogEnd::new(LeaderEpoch(epoch), Offset(offset))
    }

    #[test]
    fn a_follower_with_our_history_follows() {
        let log = Epochs(vec![1, 1, 3, 3, 3]);
        let ask = |offset, epoch| continuity(&log, Offset(offset), LeaderEpoch(epoch));
        assert_eq!(ask(0, 0), Continuity::Follows);
        assert_eq!(ask(2, 1), Continuity::Follows);
        assert_eq!(ask(5, 3), Continuity::Follows);
        assert_eq!(ask(3, 1), Continuity::Diverges(end(1, 2)), "it wrote more in epoch 1 than survived");
        assert_eq!(ask(4, 2), Continuity::Diverges(end(1, 2)), "epoch 2 never was");
        assert_eq!(ask(6, 3), Continuity::Diverges(end(3, 5)));
    }

    #[test]
    fn records_before_the_log_start_come_from_the_snapshot() {
        let log = Cut { log: Epochs(vec![1, 1, 3, 3, 3]), start: 2, snapshots: [end(1, 2), end(3, 4)] };
        let ask = |offset, epoch| continuity(&log, Offset(offset), LeaderEpoch(epoch));
        assert_eq!(ask(0, 0), Continuity::NeedsSnapshot(end(3, 4)));
        assert_eq!(ask(1, 1), Continuity::NeedsSnapshot(end(3, 4)));
        assert_eq!(ask(2, 0), Continuity::NeedsSnapshot(end(3, 4)));
        assert_eq!(ask(2, 1), Continuity::Follows);
    }

    #[test]
    fn truncation_goes_to_the_last_common_record() {
        let log = Epochs(vec![1, 1, 2, 2]);
        assert_eq!(truncation(&log, end(1, 2)), Offset(2));
        assert_eq!(truncation(&log, end(2, 3)), Offset(3));
        assert_eq!(truncation(&log, end(0, 0)), Offset(0));
    }
}
