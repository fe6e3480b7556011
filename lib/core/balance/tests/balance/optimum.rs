//! Compares plans with exact solvers on small generated clusters. Run with `--nocapture` to see the distribution.

use ottla_balance::{Broker, Goal, Limits, Partition, Request, World, plan};
use ottla_vocabulary::NodeId;

use crate::worlds::{Dice, GIB, name};

/// The bytes and the number of replicas of each broker.
type Totals = [(i64, i64); 5];

/// Finds the fewest bytes that bring all brokers within a tenth of the mean, by branch and bound.
struct Exact {
    /// The size and the brokers of each partition, the largest first.
    partitions: Vec<(u64, u32)>,
    /// The sets of brokers that a partition may have, as bits.
    sets: Vec<u32>,
    brokers: usize,
    bytes: (f64, f64),
    counts: (usize, usize),
    best: u64,
}

impl Exact {
    fn new(world: &World, racks: u64, limits_counts: bool) -> Exact {
        let bits = |partition: &Partition| partition.replicas.iter().map(|replica| 1 << replica.broker.0).sum();
        let mut partitions: Vec<(u64, u32)> = world.partitions.iter().map(|p| (p.bytes(), bits(p))).collect();
        partitions.sort_unstable_by(|a, b| b.cmp(a));
        let (brokers, factor) = (world.brokers.len(), partitions[0].1.count_ones());
        let mean = partitions.iter().map(|(bytes, _)| bytes * u64::from(factor)).sum::<u64>() as f64 / brokers as f64;
        let count = (partitions.len() * factor as usize) as f64 / brokers as f64;
        let band = ((count * 0.9 - 1e-9).ceil().min(count.floor()), (count * 1.1 + 1e-9).floor().max(count.ceil()));
        let counts = if limits_counts { (band.0 as usize, band.1 as usize) } else { (0, usize::MAX) };
        let is_spread = |set: &u32| {
            (0..racks)
                .all(|rack| (0..brokers as u64).filter(|id| set & (1 << id) != 0 && id % racks == rack).count() < 2)
        };
        let sets = (0..1u32 << brokers).filter(|set| set.count_ones() == factor).filter(is_spread).collect();
        Exact { partitions, sets, brokers, bytes: (mean * 0.9, mean * 1.1), counts, best: u64::MAX }
    }

    /// Returns the bytes and the number of replicas of each broker.
    fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        self.partitions.iter().for_each(|(bytes, set)| add(&mut totals, *set, *bytes, 1));
        totals
    }

    /// Returns the bytes that must still move, at least, or `None` if the brokers are balanced.
    fn shortfall(&self, totals: &Totals) -> Option<u64> {
        let (mut above, mut below, mut is_balanced) = (0.0, 0.0, true);
        for &(bytes, count) in &totals[..self.brokers] {
            above += (bytes as f64 - self.bytes.1).max(0.0);
            below += (self.bytes.0 - bytes as f64).max(0.0);
            is_balanced &= self.counts.0 <= count as usize && count as usize <= self.counts.1;
        }
        (!is_balanced || 0.0 < above + below).then_some(f64::max(above, below) as u64)
    }

    /// Tries all changes of the partitions from `next` on. `settled` has the totals of those before.
    fn search(&mut self, totals: &Totals, mut settled: Totals, next: usize, spent: u64) {
        let Some(shortfall) = self.shortfall(totals) else {
            self.best = self.best.min(spent);
            return;
        };
        let mut open: i64 = self.partitions[next..].iter().map(|(bytes, _)| *bytes as i64).sum();
        for index in next..self.partitions.len() {
            let is_hopeless = |(bytes, count): &(i64, i64)| {
                self.bytes.1 < *bytes as f64
                    || ((bytes + open) as f64) < self.bytes.0
                    || self.counts.1 < *count as usize
            };
            if self.best <= spent + shortfall || settled[..self.brokers].iter().any(is_hopeless) {
                return;
            }
            let (bytes, home) = self.partitions[index];
            for choice in 0..self.sets.len() {
                let set = self.sets[choice];
                let cost = bytes * u64::from((set & !home).count_ones());
                if 0 < cost && spent + cost < self.best {
                    let (mut totals, mut settled) = (*totals, settled);
                    add(&mut totals, home, bytes, -1);
                    add(&mut totals, set, bytes, 1);
                    add(&mut settled, set, bytes, 1);
                    self.search(&totals, settled, index + 1, spent + cost);
                }
            }
            add(&mut settled, home, bytes, 1);
            open -= bytes as i64;
        }
    }
}

fn add(totals: &mut Totals, mut set: u32, bytes: u64, sign: i64) {
    while set != 0 {
        let total = &mut totals[set.trailing_zeros() as usize];
        *total = (total.0 + sign * bytes as i64, total.1 + sign);
        set &= set - 1;
    }
}

/// Returns a skewed cluster in equal racks that obeys the rack rule. With as many racks as brokers, racks do not matter.
fn small(dice: &mut Dice, brokers: u64, racks: u64, factor: usize, sizes: &[u64]) -> World {
    let broker = |id: u64| Broker { rack: Some((id % racks).to_string()), ..Broker::new(NodeId(id as i32)) };
    let used = (brokers - dice.below(2)).max(factor as u64);
    let partition = |(index, bytes): (usize, &u64)| loop {
        let replicas = dice.brokers(used, factor);
        let rack = |id: &NodeId| id.0 as u64 % racks;
        if replicas.iter().all(|a| replicas.iter().filter(|b| rack(a) == rack(b)).count() == 1) {
            return Partition::new(name(&format!("t-{index}")), &replicas, *bytes);
        }
    };
    World { brokers: (0..brokers).map(broker).collect(), partitions: sizes.iter().enumerate().map(partition).collect() }
}

#[test]
fn a_plan_copies_at_most_three_tenths_more_than_the_optimum() {
    let (mut ratios, mut missed, mut impossible) = (Vec::new(), Vec::new(), 0);
    for seed in 0..300 {
        let dice = &mut Dice(seed);
        let (brokers, racks, factor, most) =
            [(3, 3, 1, 14), (4, 4, 1, 11), (3, 3, 2, 14), (4, 4, 2, 9), (4, 2, 2, 11), (4, 4, 3, 12), (5, 5, 3, 8)]
                [seed as usize % 7];
        let count = most - dice.below(3);
        let sizes: Vec<u64> = (0..count).map(|_| GIB + dice.below(GIB << (2 + seed % 3))).collect();
        let mut world = small(dice, brokers, racks, factor, &sizes);
        let limits_counts = dice.one_in(2);
        let goals = [Goal::DiskUsageDistribution, Goal::ReplicaDistribution];
        let goals = goals.into_iter().take(1 + usize::from(limits_counts)).collect();
        let plan = plan(&world, &Request { goals, ..Request::default() }).unwrap();
        let mut exact = Exact::new(&world, racks, limits_counts);
        world.complete(&plan.moves);
        let after = Exact::new(&world, racks, limits_counts);
        let is_balanced = after.shortfall(&after.totals()).is_none();
        exact.best = if is_balanced { plan.report.bytes } else { u64::MAX };
        exact.search(&exact.totals(), Totals::default(), 0, 0);
        match exact.best {
            u64::MAX => impossible += 1,
            _ if !is_balanced => missed.push(seed),
            0 => assert_eq!(plan.report.bytes, 0, "seed {seed}"),
            best => ratios.push((plan.report.bytes as f64 / best as f64, seed)),
        }
    }
    ratios.sort_by(|a, b| a.0.total_cmp(&b.0));
    let (count, optimal) = (ratios.len(), ratios.iter().filter(|(ratio, _)| *ratio == 1.0).count());
    let [median, p90, p99, worst] = [50, 90, 99, 100].map(|percent| ratios[(count - 1) * percent / 100].0);
    println!("{count} compared, {optimal} optimal, {impossible} impossible, missed {missed:?}");
    println!("median {median:.3}, 90th percentile {p90:.3}, 99th {p99:.3}, worst {worst:.3}");
    assert!(250 <= count && missed.is_empty() && worst <= 1.3, "{:?}", &ratios[count - 5..]);
}

/// Returns the fewest moves that make all replica counts differ by at most one, by min-cost flow: from each partition,
/// through a node for each of its racks, to the brokers.
fn fewest_moves(world: &World, racks: usize) -> i64 {
    const REWARD: i64 = 1000;
    let (brokers, mut edges) = (world.brokers.len(), Vec::<(usize, usize, i64, i64)>::new());
    let mut connect = |from, to, room, cost: i64| edges.extend([(from, to, room, cost), (to, from, 0, -cost)]);
    let replicas: usize = world.partitions.iter().map(|partition| partition.replicas.len()).sum();
    let (source, sink, floor) = (brokers, brokers + 1, (replicas / brokers) as i64);
    for broker in 0..brokers {
        connect(broker, sink, floor, -REWARD);
        connect(broker, sink, 1, 0);
    }
    for (index, partition) in world.partitions.iter().enumerate() {
        let node = sink + 1 + index * (racks + 1);
        connect(source, node, partition.replicas.len() as i64, 0);
        (0..racks).for_each(|rack| connect(node, node + 1 + rack, 1, 0));
        for broker in 0..brokers {
            connect(
                node + 1 + broker % racks,
                broker,
                1,
                i64::from(partition.replica(NodeId(broker as i32)).is_none()),
            );
        }
    }
    let mut total = REWARD * floor * brokers as i64;
    for _ in 0..replicas {
        let mut best = vec![(i64::MAX, 0); sink + 1 + world.partitions.len() * (racks + 1)];
        best[source].0 = 0;
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for (index, &(from, to, room, cost)) in edges.iter().enumerate() {
                if 0 < room && best[from].0 < i64::MAX && best[from].0 + cost < best[to].0 {
                    (best[to], has_changed) = ((best[from].0 + cost, index), true);
                }
            }
        }
        total += best[sink].0;
        let mut node = sink;
        while node != source {
            let edge = best[node].1;
            edges[edge].2 -= 1;
            edges[edge ^ 1].2 += 1;
            node = edges[edge].0;
        }
    }
    total
}

#[test]
fn counts_are_evened_with_as_few_moves_as_min_cost_flow_needs() {
    for seed in 0..100 {
        let dice = &mut Dice(seed);
        let (brokers, racks, factor) = [(5, 5, 3), (6, 3, 2), (6, 3, 3), (8, 4, 3), (7, 7, 1)][seed as usize % 5];
        let sizes = vec![GIB; 5 + dice.below(30) as usize];
        let world = small(dice, brokers, racks, factor, &sizes);
        let limits = Limits { balanced_percent: [0; _], ..Limits::default() };
        let request =
            Request { goals: [Goal::ReplicaDistribution].into_iter().collect(), limits, ..Request::default() };
        let report = plan(&world, &request).unwrap().report;
        let counts = || report.brokers.iter().map(|broker| broker.after.replicas);
        assert!(counts().max().unwrap() <= counts().min().unwrap() + 1, "seed {seed}");
        assert_eq!((report.bytes / GIB) as i64, fewest_moves(&world, racks as usize), "seed {seed}");
    }
}
