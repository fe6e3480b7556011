//! Finds room for new replicas among the log directories.

use std::sync::atomic::Ordering;

use ottla_config::BrokerConfig;

use super::Folders;
use crate::directory::Directory;

/// The usages above which a directory is a worse choice than any below. They are the planner's limits for a move and
/// for an evacuation.
const FULL_PERCENTS: [u8; 2] = [80, 90];
/// A full directory is avoided only in favor of one that is emptier by this many points, as the controller does for brokers.
const EMPTIER_PERCENT_MIN: u8 = 5;

impl Folders {
    /// Returns how full the emptiest directory is that takes new replicas, if that can be measured.
    pub fn used_percent(&self) -> Option<u8> {
        let config = self.env.view.config();
        let kept = self.directories.iter().filter(|directory| directory.keeps_partitions);
        let open = kept.filter(|directory| self.objections(directory, &config) == [false; 3]);
        open.filter_map(|directory| directory.used_percent()).min()
    }

    /// Returns the best directory for a new replica. Among those with room it is, as in Kafka, the one with the fewest
    /// partitions.
    pub(super) fn roomiest(&self, config: &BrokerConfig) -> usize {
        let emptiest = self.used_percent().unwrap_or(0);
        let rank = |place: &usize| {
            let directory = &self.directories[*place];
            let used = directory.used_percent().filter(|used| EMPTIER_PERCENT_MIN <= used.saturating_sub(emptiest));
            let is_above = FULL_PERCENTS.map(|limit| used.is_some_and(|used| limit < used));
            (self.objections(directory, config), is_above, directory.replica_count.load(Ordering::Relaxed))
        };
        (0..self.directories.len())
            .filter(|place| self.directories[*place].keeps_partitions)
            .min_by_key(rank)
            .unwrap_or(0)
    }

    /// Returns whether a directory has failed, is cordoned, and has been emptied.
    fn objections(&self, directory: &Directory, config: &BrokerConfig) -> [bool; 3] {
        let is_emptied = config.ottla.emptied.has_directory(self.env.node_id(), &directory.path);
        [directory.failure().is_some(), directory.is_cordoned(config), is_emptied]
    }
}
