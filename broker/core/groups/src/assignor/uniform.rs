//! The uniform assignor: balanced over all topics, and sticky.
//!
//! Members keep their partitions, free partitions go to the subscribers with the fewest, and then partitions move until no single move
//! improves the balance. All of that is done on counts. Which partitions move is decided last.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use super::place::{Seat, Unit, place};
use super::{Input, Pool};
use crate::consumer::change::{PartitionId, Partitions};

/// Bounds the time for groups with many different subscriptions, where each pass may enable a few more moves. Kafka makes 10 passes.
const PASSES_MAX: usize = 32;

/// Limits the subscribers of all pools, summed over all passes, to about a tenth of a second of work, because the shard
/// is locked meanwhile. A thousand members with different subscriptions to a thousand topics get a single pass, and the
/// next assignment continues from its result.
const SEATS_MAX: usize = 1_000_000;

/// The partitions of a pool, and how many of them each subscriber gets.
struct Shares<'i, 'a> {
    pool: Pool<'i, 'a>,
    partitions: Vec<PartitionId>,
    units: Vec<Unit<'i, 'a>>,
    /// In the order of the pool's members.
    counts: Vec<usize>,
}

pub(super) fn assign(input: &Input<'_>) -> Vec<Partitions> {
    assign_within(input, SEATS_MAX)
}

/// Makes at least one pass, which is all that a homogeneous group needs.
pub(super) fn assign_within(input: &Input<'_>, seats_max: usize) -> Vec<Partitions> {
    let members = input.members.iter().enumerate();
    let owners = members.flat_map(|(index, member)| member.previous.iter().map(move |partition| (*partition, index)));
    let owners: BTreeMap<PartitionId, usize> = owners.collect();
    let mut pools: Vec<Shares<'_, '_>> = input.pools().into_iter().map(|pool| Shares::kept(pool, &owners)).collect();

    let mut loads = vec![0; input.members.len()];
    for shares in &pools {
        shares.pool.members.iter().zip(&shares.counts).for_each(|(member, count)| loads[*member] += count);
    }
    pools.iter_mut().for_each(|shares| shares.add_free(&mut loads));
    let seats: usize = pools.iter().map(|shares| shares.pool.members.len()).sum();
    for _ in 0..(seats_max / seats.max(1)).clamp(1, PASSES_MAX) {
        let moves: usize = pools.iter_mut().map(|shares| shares.balance(&mut loads)).sum();
        if moves == 0 {
            break;
        }
    }

    let mut targets = vec![Partitions::new(); input.members.len()];
    for Shares { pool, partitions, units, counts } in pools {
        let seats =
            pool.members.iter().zip(counts).map(|(member, count)| Seat { rack: input.members[*member].rack, count });
        for (partition, seat) in partitions.into_iter().zip(place(&units, &seats.collect::<Vec<_>>())) {
            targets[pool.members[seat]].insert(partition);
        }
    }
    targets
}

impl<'i, 'a> Shares<'i, 'a> {
    /// Counts the partitions whose previous owners still subscribe to them.
    fn kept(pool: Pool<'i, 'a>, owners: &BTreeMap<PartitionId, usize>) -> Shares<'i, 'a> {
        let (mut partitions, mut units, mut counts) = (Vec::new(), Vec::new(), vec![0; pool.members.len()]);
        for topic in &pool.topics {
            for (index, racks) in topic.racks.iter().enumerate() {
                let partition = topic.partition(index);
                let previous = owners.get(&partition).and_then(|owner| pool.members.binary_search(owner).ok());
                previous.into_iter().for_each(|seat| counts[seat] += 1);
                partitions.push(partition);
                units.push(Unit { index, racks, previous });
            }
        }
        Shares { pool, partitions, units, counts }
    }

    /// Gives each partition without an owner to the subscriber with the lowest load.
    fn add_free(&mut self, loads: &mut [usize]) {
        let members = &self.pool.members;
        let mut lowest: BinaryHeap<_> =
            members.iter().zip(0..).map(|(member, seat)| Reverse((loads[*member], seat))).collect();
        for _ in self.counts.iter().sum()..self.units.len() {
            let Some(Reverse((load, seat))) = lowest.pop() else { return };
            self.counts[seat] += 1;
            loads[members[seat]] += 1;
            lowest.push(Reverse((load + 1, seat)));
        }
    }

    /// Moves partitions from the busiest owners to the idlest subscribers while that helps. Returns the number of moves.
    fn balance(&mut self, loads: &mut [usize]) -> usize {
        let members = &self.pool.members;
        let mut all: BTreeSet<(usize, usize)> =
            members.iter().zip(0..).map(|(member, seat)| (loads[*member], seat)).collect();
        let mut owners: BTreeSet<(usize, usize)> =
            all.iter().copied().filter(|(_, seat)| 0 < self.counts[*seat]).collect();
        let mut moves = 0;
        while let (Some(&(low, to)), Some(&(high, from))) = (all.first(), owners.last())
            && low + 1 < high
        {
            self.counts[from] -= 1;
            self.counts[to] += 1;
            for (seat, before, after) in [(from, high, high - 1), (to, low, low + 1)] {
                loads[members[seat]] = after;
                all.remove(&(before, seat));
                all.insert((after, seat));
                owners.remove(&(before, seat));
                if 0 < self.counts[seat] {
                    owners.insert((after, seat));
                }
            }
            moves += 1;
        }
        moves
    }
}
