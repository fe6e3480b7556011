//! Exempts a moving partition's new records from the throttle.
//!
//! Whatever the leader's log has grown by may be copied free of charge. So the rate applies to the backlog alone, which
//! shrinks however fast producers write. The replica takes this much traffic anyway once it is in sync.

/// The growth of the leader's log that a replica has not yet copied for free. The leader counts it in bytes. A
/// follower counts it in offsets, because it sees only the leader's high watermark.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Credit {
    /// The position of the leader's log up to which the credit is spent. `None` until the first position is seen.
    spent_to: Option<u64>,
}

impl Credit {
    /// Returns how much may be copied for free when the leader's log is at `position`.
    pub(crate) fn available(&mut self, position: u64) -> u64 {
        position.saturating_sub(*self.spent_to.get_or_insert(position))
    }

    /// Spends credit on a copied amount. Returns the part that it does not cover.
    pub(crate) fn spend(&mut self, position: u64, amount: u64) -> u64 {
        let free = self.available(position).min(amount);
        self.spent_to = self.spent_to.map(|spent_to| spent_to + free);
        amount - free
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_growth_since_the_move_began_is_free() {
        let mut credit = Credit::default();
        assert_eq!(credit.spend(1000, 100), 100);
        assert_eq!(credit.spend(1030, 100), 70);
        assert_eq!(credit.spend(1280, 100), 0);
        assert_eq!(credit.available(1280), 150);
        assert_eq!(credit.spend(1280, 200), 50);
    }
}
