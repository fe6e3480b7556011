//! A follower fetches from its leader. If it is a voter, it stands for election when the leader stops responding.

use ottla_vocabulary::{Duration, Instant, NodeId, Offset};

use crate::voters::ReplicaKey;

/// The state of a follower, whether voter or observer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Follower {
    /// The leader.
    pub leader: NodeId,
    /// Its vote in this epoch, kept so that it does not vote twice.
    pub voted: Option<ReplicaKey>,
    /// The deadline for the next successful fetch.
    pub(crate) fetch_by: Instant,
    /// Whether a fetch has succeeded. The leader is then alive, so pre-votes are refused (KIP-996).
    pub(crate) has_fetched: bool,
    /// Whether the leader has resigned. Its earlier responses may still arrive, and do not show that it is alive.
    pub(crate) leader_resigned: bool,
    /// The leader's high watermark. Ours follows only as far as our log is synced.
    pub(crate) leader_high_watermark: Option<Offset>,
}

impl Follower {
    pub(crate) fn new(leader: NodeId, voted: Option<ReplicaKey>, now: Instant, fetch_timeout: Duration) -> Follower {
        Follower {
            leader,
            voted,
            fetch_by: now + fetch_timeout,
            has_fetched: false,
            leader_resigned: false,
            leader_high_watermark: None,
        }
    }

    /// Returns how long the successor at this position waits before it stands for election. The first does not wait,
    /// each further one waits twice as long as the previous one, and a replica that is not listed waits longest.
    pub(crate) fn succession_wait(place: usize, count: usize, longest: Duration) -> Duration {
        match place {
            0 if 0 < count => Duration::ZERO,
            _ if count <= place => longest,
            _ => {
                let first = longest.as_millis() as u64 >> (count - 1).min(63);
                Duration::from_millis(first.saturating_mul(1 << (place - 1).min(62))).min(longest)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successors_stand_one_after_another() {
        let wait = |place, count| Follower::succession_wait(place, count, Duration::from_millis(1000)).as_millis();
        assert_eq!([wait(0, 3), wait(1, 3), wait(2, 3), wait(3, 3)], [0, 250, 500, 1000]);
        assert_eq!([wait(0, 1), wait(1, 1), wait(0, 0)], [0, 1000, 1000]);
        assert_eq!(wait(70, 100), 0, "a list too long for halving");
    }
}
