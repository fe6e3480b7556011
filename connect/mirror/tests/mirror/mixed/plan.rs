//! Draws the features of each round of a seed, and counts the pairs that meet.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use Feature::{
    Compaction, Defaults, DeleteRecords, Disaster, Diskless, EqualTimestamps, ExpiredTombstones, Failback,
    FallingTimestamps, IdenticalOffsets, Kill, Retention, Switch, Tiering, Transactions,
};
use fastrand::Rng;

const ROUNDS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feature {
    Compaction,
    /// An opposite mirror runs too.
    Failback,
    IdenticalOffsets,
    /// The source removes tombstones and markers while no mirror runs.
    ExpiredTombstones,
    /// The application moves to the other cluster, after the mirror has caught up.
    Switch,
    /// It moves, and leaves records behind.
    Disaster,
    Transactions,
    /// The records of earlier rounds expire.
    Retention,
    /// The topic has the retention of its brokers, which differs between the clusters.
    Defaults,
    DeleteRecords,
    Tiering,
    Diskless,
    EqualTimestamps,
    FallingTimestamps,
    /// The mirrors are killed.
    Kill,
}

pub(super) type Round = BTreeSet<Feature>;

const OF_SEEDS: [Feature; 3] = [Compaction, Failback, IdenticalOffsets];
const OF_ROUNDS: [Feature; 12] = [
    ExpiredTombstones,
    Switch,
    Disaster,
    Transactions,
    Retention,
    Defaults,
    DeleteRecords,
    Tiering,
    Diskless,
    EqualTimestamps,
    FallingTimestamps,
    Kill,
];
const EXCLUSIVE: [[Feature; 2]; 4] =
    [[Compaction, Tiering], [Failback, IdenticalOffsets], [Retention, Defaults], [EqualTimestamps, FallingTimestamps]];

pub(super) fn draw(seed: u64) -> [Round; ROUNDS] {
    let mut random = Rng::with_seed(seed);
    let mut extend = |mut round: Round, choices: &[Feature]| {
        for &new in choices {
            let is_prepared = basis(new) == new || round.contains(&basis(new));
            if random.bool() && is_prepared && round.iter().all(|old| may_meet(*old, new)) {
                round.insert(new);
            }
        }
        round
    };
    let lasting = extend(Round::new(), &OF_SEEDS);
    std::array::from_fn(|_| extend(lasting.clone(), &OF_ROUNDS))
}

/// Returns the number of rounds that have each permitted pair.
pub(super) fn count_pairs(seeds: Range<u64>) -> BTreeMap<[Feature; 2], usize> {
    let rounds: Vec<Round> = seeds.flat_map(draw).collect();
    let all = || OF_SEEDS.into_iter().chain(OF_ROUNDS);
    let pairs = all().flat_map(|one| all().map(move |other| [one, other]));
    let count = |pair| rounds.iter().filter(|round| round.is_superset(&Round::from(pair))).count();
    pairs.filter(|&[one, other]| one < other && may_meet(one, other)).map(|pair| (pair, count(pair))).collect()
}

/// Returns the feature that this one needs, or else itself.
fn basis(feature: Feature) -> Feature {
    match feature {
        ExpiredTombstones => Compaction,
        Switch | Disaster => Failback,
        _ => feature,
    }
}

fn may_meet(one: Feature, other: Feature) -> bool {
    !EXCLUSIVE.contains(&[basis(one), basis(other)]) && !EXCLUSIVE.contains(&[basis(other), basis(one)])
}
