//! Passes a partition from one lane to another.
//!
//! Only one lane fetches a partition at a time, because the leader would take a late fetch of the other for the
//! replica's position. A lane can add a partition only between two fetches, and may be in a long one. So the old lane
//! keeps fetching until the new one has asked for the partition, and from then on the new one keeps its fetches short.

use ottla_vocabulary::{LeaderEpoch, Offset};
use parking_lot::Mutex;

use super::lanes::Lane;
use crate::metrics::FollowerLag;

/// The place of a partition in the lanes. It is empty unless another broker leads.
#[derive(Debug, Default)]
pub(crate) struct Seat(Mutex<Option<Taken>>);

#[derive(Clone, Copy, Debug)]
struct Taken {
    epoch: LeaderEpoch,
    owner: Lane,
    target: Lane,
    is_requested: bool,
    /// The high watermark in the leader's last response.
    leader_mark: Offset,
}

/// A lane's right to a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The lane may fetch it in this leader epoch.
    Granted(LeaderEpoch),
    /// Likewise, but for one fetch only.
    Leaving(LeaderEpoch),
    /// The lane will get it soon.
    Arriving,
    /// The partition belongs elsewhere.
    Denied,
}

impl Seat {
    /// Sets the lane in which the partition belongs, and returns the lanes that must claim it again.
    pub(super) fn assign(&self, wanted: Option<(Lane, LeaderEpoch)>) -> Vec<Lane> {
        let seat = &mut *self.0.lock();
        let before = *seat;
        if before.map(|taken| (taken.target, taken.epoch)) == wanted {
            return Vec::new();
        }
        *seat = wanted.map(|(target, epoch)| {
            // A new epoch needs no handover, because the leader ignores the fetches of earlier ones.
            let owner = before.filter(|taken| taken.epoch == epoch).map_or(target, |taken| taken.owner);
            let leader_mark = before.map_or(Offset::ZERO, |taken| taken.leader_mark);
            Taken { epoch, owner, target, is_requested: false, leader_mark }
        });
        before.into_iter().chain(*seat).flat_map(|taken| [taken.owner, taken.target]).collect()
    }

    /// Changes the lane in which the partition belongs, if that is still `from`. Returns whether it was.
    pub(super) fn redirect(&self, from: Lane, to: Lane) -> bool {
        let mut seat = self.0.lock();
        let Some(taken) = seat.as_mut().filter(|taken| taken.target == from) else { return false };
        taken.target = to;
        taken.is_requested = false;
        true
    }

    /// Remembers the leader's high watermark, if a response has one.
    pub(super) fn on_response(&self, high_watermark: Offset) {
        if let Some(taken) = self.0.lock().as_mut().filter(|_| Offset::ZERO <= high_watermark) {
            taken.leader_mark = high_watermark;
        }
    }

    /// Returns the lag of a log with this end, if it follows a leader.
    pub(crate) fn lag(&self, log_end: Offset) -> Option<FollowerLag> {
        let Taken { owner, leader_mark, .. } = (*self.0.lock())?;
        Some(FollowerLag { leader: owner.leader, fetcher: owner.number, offsets: (leader_mark.0 - log_end.0).max(0) })
    }

    /// Advances the handover. Call it between two fetches of the lane.
    pub(super) fn claim(&self, lane: Lane) -> Claim {
        let Some(taken) = &mut *self.0.lock() else { return Claim::Denied };
        match (taken.owner == lane, taken.target == lane) {
            (true, true) => Claim::Granted(taken.epoch),
            (true, false) if !taken.is_requested => Claim::Leaving(taken.epoch),
            (true, false) => {
                taken.owner = taken.target;
                Claim::Denied
            }
            (false, true) => {
                taken.is_requested = true;
                Claim::Arriving
            }
            (false, false) => Claim::Denied,
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::NodeId;

    use super::*;
    use crate::fetcher::lanes::Traffic;

    #[test]
    fn two_lanes_never_fetch_a_partition_in_the_same_epoch_at_once() {
        let [old, new] = [Traffic::CatchUp, Traffic::InSync].map(|traffic| Lane {
            leader: NodeId(1),
            traffic,
            number: 0,
            is_adaptive: false,
        });
        let (seat, epoch) = (Seat::default(), LeaderEpoch(3));
        seat.assign(Some((old, epoch)));
        let told = seat.assign(Some((new, epoch)));
        assert!(told.contains(&old) && told.contains(&new));
        let expected = [Claim::Leaving(epoch), Claim::Arriving, Claim::Arriving, Claim::Denied, Claim::Granted(epoch)];
        assert_eq!([old, new, new, old, new].map(|lane| seat.claim(lane)), expected);
        assert_eq!(seat.assign(Some((new, epoch))), []);

        seat.assign(Some((old, LeaderEpoch(4))));
        assert_eq!([old, new].map(|lane| seat.claim(lane)), [Claim::Granted(LeaderEpoch(4)), Claim::Denied]);

        assert!(seat.redirect(old, new));
        assert!(!seat.redirect(old, old), "the partition belongs elsewhere by now");
        assert_eq!([old, new].map(|lane| seat.claim(lane)), [Claim::Leaving(LeaderEpoch(4)), Claim::Arriving]);
    }
}
