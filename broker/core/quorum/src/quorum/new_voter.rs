//! Restricts the votes of a replica whose log is [new](LogView::is_new).
//!
//! Raft elects a leader with every committed record because each majority has a voter that remembers it. A voter that
//! lost its disk and kept its identity breaks that: it would elect a voter that is behind. It cannot tell a lost disk
//! from a first start, so it compares a candidate with all other voters instead of only with itself. Their vote requests
//! report their logs, and every voter without a leader sends them.

use super::*;

impl Quorum {
    /// Returns the voters that must ask for a vote before this replica gives one.
    pub fn awaited_voters(&self, log: &impl LogView) -> Vec<NodeId> {
        if !log.is_new() || self.seems_unfounded(log) { Vec::new() } else { self.silent_voters().collect() }
    }

    pub(super) fn note_log_end(&mut self, log: &impl LogView, voter: NodeId, end: LogEnd) {
        if log.is_new() && self.voters.get(voter).is_some() {
            self.reported_ends.insert(voter, end);
        }
    }

    /// Returns whether this replica's vote may count for a candidate with this log, which may be its own.
    pub(super) fn may_elect(&self, log: &impl LogView, candidate: LogEnd) -> bool {
        if !log.is_new() || (candidate.offset == Offset::ZERO && self.seems_unfounded(log)) {
            return true;
        }
        let has_heard_all = !self.voters.is_empty() && self.silent_voters().next().is_none();
        has_heard_all && self.reported_ends.values().all(|end| *end <= candidate)
    }

    /// Returns whether no known log has a record. A majority of such voters founds the cluster.
    fn seems_unfounded(&self, log: &impl LogView) -> bool {
        self.reported_ends.values().chain([&log.end()]).all(|end| end.offset == Offset::ZERO)
    }

    fn silent_voters(&self) -> impl Iterator<Item = NodeId> {
        let ids = self.voters.iter().map(|voter| voter.key.id);
        ids.filter(|id| *id != self.own.key.id && !self.reported_ends.contains_key(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log_view::tests::Epochs;
    use crate::quorum::tests::voter;

    struct New(Epochs);

    impl LogView for New {
        fn start(&self) -> Offset {
            self.0.start()
        }
        fn end(&self) -> LogEnd {
            self.0.end()
        }
        fn end_of(&self, epoch: LeaderEpoch) -> LogEnd {
            self.0.end_of(epoch)
        }
        fn earliest_snapshot(&self) -> Option<LogEnd> {
            None
        }
        fn latest_snapshot(&self) -> Option<LogEnd> {
            None
        }
        fn is_new(&self) -> bool {
            true
        }
    }

    /// Opens voter 1 of three, with a new log of this many records.
    fn open(records: usize) -> (Quorum, New) {
        let (log, voters) = (New(Epochs(vec![1; records])), Voters::new([1, 2, 3].map(voter), Offset::NONE));
        (Quorum::open(voter(1), Timeouts::default(), voters, None, Now::default(), 0, &log).0, log)
    }

    fn grants(quorum: &mut Quorum, log: &New, (id, records): (i32, usize), pre_vote: bool) -> bool {
        let (candidate, last) = (voter(id).key, Epochs(vec![1; records]).end());
        let request = VoteRequest { candidate, voter: None, epoch: LeaderEpoch(2), last, pre_vote };
        let actions = quorum.step(Now::default(), 0, log, Event::VoteRequest(request));
        matches!(actions.last(), Some(Action::Answer(Answer::Vote(VoteAnswer { granted: true, .. }))))
    }

    #[test]
    fn a_new_voter_founds_a_cluster_or_elects_the_longest_of_all_logs() {
        for (own, earlier, candidate, expected) in [
            (0, None, (2, 0), true),
            (0, None, (2, 5), false),
            (3, None, (2, 5), false),
            (0, Some((3, 5)), (2, 0), false),
            (0, Some((3, 9)), (2, 5), false),
            (0, Some((3, 5)), (2, 5), true),
            (0, Some((3, 0)), (2, 5), true),
            (0, Some((7, 0)), (2, 5), false),
        ] {
            for pre_vote in [true, false] {
                let (mut quorum, log) = open(own);
                if let Some(earlier) = earlier {
                    grants(&mut quorum, &log, earlier, true);
                }
                let granted = grants(&mut quorum, &log, candidate, pre_vote);
                assert_eq!(granted, expected, "{own} records, {earlier:?}, then {candidate:?}");
            }
        }
    }

    #[test]
    fn a_new_voter_that_has_heard_of_records_does_not_found_a_cluster() {
        for (records, stands) in [(0, true), (5, false)] {
            let (mut quorum, log) = open(0);
            grants(&mut quorum, &log, (3, records), true);
            assert_eq!(quorum.awaited_voters(&log), if stands { vec![] } else { vec![NodeId(2)] });
            let now = Now { instant: quorum.next_timeout().unwrap(), ..Now::default() };
            quorum.step(now, 0, &log, Event::Time);
            let answer = VoteAnswer { epoch_state: quorum.epoch_state(), granted: true, refusal: None };
            quorum.step(now, 0, &log, Event::VoteAnswer { from: NodeId(2), answer });
            assert_eq!(quorum.role().name(), if stands { "candidate" } else { "prospective" });
        }
    }
}
