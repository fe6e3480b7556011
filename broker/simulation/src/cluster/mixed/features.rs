//! Counts which features have met. Two features meet if both take effect on the same partition in one run.
//!
//! Every pair is permitted, because a topic that cannot be compacted and tiered at once can be one after the other.

use std::collections::BTreeSet;

/// A feature, with the evidence that it took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// A replica lacked an overwritten record.
    Compaction,
    /// A marker ended a transaction that had records.
    Transactions,
    /// A replica served records that were not on its disk.
    Tiering,
    /// A broker downloaded a batch in a parcel.
    Diskless,
    /// The log start passed a record because of its age.
    RetentionByTime,
    /// The log start passed a record because of the log's size.
    RetentionBySize,
    /// The log start passed a record on request.
    DeleteRecords,
    /// A new replica joined the ISR.
    BrokerMove,
    /// A replica arrived in another log directory.
    DirectoryMove,
    /// A record was removed under a setting that came from the cluster's defaults.
    Defaults,
    /// A replica lacked a tombstone that was the last record of its key.
    TombstoneExpiry,
    /// A replica lacked a marker.
    MarkerExpiry,
    /// A leader forgot a producer.
    ProducerExpiry,
    /// A batch was sent again after it and its successor were committed.
    PipelinedRetry,
}

const FEATURES: [Feature; 14] = [
    Feature::Compaction,
    Feature::Transactions,
    Feature::Tiering,
    Feature::Diskless,
    Feature::RetentionByTime,
    Feature::RetentionBySize,
    Feature::DeleteRecords,
    Feature::BrokerMove,
    Feature::DirectoryMove,
    Feature::Defaults,
    Feature::TombstoneExpiry,
    Feature::MarkerExpiry,
    Feature::ProducerExpiry,
    Feature::PipelinedRetry,
];

/// For each pair of features, the number of partitions on which they met.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Meetings([[u32; FEATURES.len()]; FEATURES.len()]);

impl Meetings {
    /// Every pair must meet in a sweep of this many seeds. In a shorter one, a rare pair can be missing by chance.
    pub const SEEDS_MIN: u64 = 300;

    /// The multiples of this number are the seeds that enable all features.
    pub const ALL_FEATURES_EVERY: u64 = 8;

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Meetings) {
        self.0.as_flattened_mut().iter_mut().zip(other.0.as_flattened()).for_each(|(count, more)| *count += more);
    }

    /// Returns the lowest count, and its pair.
    pub fn rarest(&self) -> (u32, [Feature; 2]) {
        let counts = pairs().map(|[one, other]| (self.0[one as usize][other as usize], [one, other]));
        counts.min().expect("there are several features")
    }

    /// Returns a feature that has met no other.
    pub fn unmet(&self) -> Option<Feature> {
        let met = pairs().filter(|[one, other]| 0 < self.0[*one as usize][*other as usize]);
        let met: BTreeSet<Feature> = met.flatten().collect();
        FEATURES.into_iter().find(|feature| !met.contains(feature))
    }

    pub(super) fn on_partition(&mut self, features: &BTreeSet<Feature>) {
        for [one, other] in pairs().filter(|pair| pair.iter().all(|feature| features.contains(feature))) {
            self.0[one as usize][other as usize] += 1;
        }
    }
}

fn pairs() -> impl Iterator<Item = [Feature; 2]> {
    FEATURES.into_iter().flat_map(|one| FEATURES.map(|other| [one, other])).filter(|[one, other]| one < other)
}
