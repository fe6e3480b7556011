//! Brings brokers into their bands with few bytes: a greedy descent, then a bounded search for something better.
//!
//! The descent visits the worst broker and makes the changes with the highest gain per byte. Each lowers the
//! imbalance, so it ends. `refine` then escapes from its local optimum. All work is counted in trials, not in time, so
//! the result is the same on every machine.

mod refine;

use crate::model::{COPY_PRICE, Dice, LEADER_PRICE, Measure, Model, Slot, Vector, WEIGHTS};
use crate::{Dimension, Mode};

/// The trials that a descent may use for each replica. A plan that runs out is valid, and the next one goes on.
const TRIALS_PER_REPLICA: u64 = 15;
/// The trials that a descent may use in any cluster.
const TRIALS_MIN: u64 = 1_000_000;
/// A visit tries this many replicas for each other broker, and stops after this many trials if it has found a change.
const VISIT_TRIALS: u64 = 256;
/// The partitions among which a visit looks for a leader change before it looks for a copy.
const LEADER_SAMPLE: usize = 16;
/// The most brokers that a visit looks at, in each direction.
const PARTNERS_MAX: usize = 16;
/// A visit makes the best of every so many changes that it found, which spreads the cost of finding them.
const CHANGES_PER_PICK: usize = 6;
/// The price, in average replicas, that is added to every copy in the ranking while a disk is outside its band.
const BALLAST_REPLICAS: f64 = 4.0;
/// The least gain for copying a whole broker's data. A perfect move for the disk alone gains 1 or 2.
const YIELD_MIN: f64 = 0.05;
/// Gains below this are rounding errors.
const EPSILON: f64 = 1e-9;
const NOTHING: Vector = [0.0; Dimension::ALL.len()];

struct Search<'m, 'a> {
    model: &'m mut Model<'a>,
    /// The price of copying all replicas of an average broker.
    broker_price: f64,
    /// The price of copying an average replica.
    replica_price: f64,
    may_copy: bool,
    /// The brokers that changed since their last visit.
    is_due: Vec<bool>,
    trials: u64,
    trials_max: u64,
    /// The partitions that the descent must leave alone.
    pinned: Vec<usize>,
    /// The replicas of each partition before a change, while the changes are tentative.
    journal: Option<Vec<(usize, Vec<Slot>)>>,
}

/// A change of one partition, between two brokers.
#[derive(Clone, Copy)]
struct Change {
    part: usize,
    from: usize,
    to: usize,
    /// Whether the replica moves. Otherwise, only the leadership does.
    copies: bool,
}

/// The effect of a legal change.
#[derive(Clone, Copy)]
struct Effect {
    gain: Measure,
    /// Negative if the change takes back an earlier one.
    price: f64,
}

/// Improves the balance of a model whose bands are set.
pub(crate) fn balance(model: &mut Model<'_>) {
    let replicas: usize = model.nodes.iter().map(|node| node.held.len()).sum();
    let bytes: f64 = model.nodes.iter().map(|node| node.load[Dimension::Disk as usize]).sum();
    let price = bytes + replicas as f64 * COPY_PRICE;
    let members = model.nodes.iter().filter(|node| node.is_member).count();
    if replicas == 0 || members < 2 || model.imbalance().violations == 0 {
        return;
    }
    let may_copy = model.request.mode != Mode::Leaders;
    let mut search = Search {
        broker_price: price / members as f64,
        replica_price: price / replicas as f64,
        may_copy: false,
        is_due: vec![true; model.nodes.len()],
        trials: 0,
        trials_max: TRIALS_MIN + TRIALS_PER_REPLICA * replicas as u64,
        pinned: Vec::new(),
        journal: None,
        model,
    };
    // Leaders go first, but get little of the work: copies shift the load that they would fine-tune.
    let trials_max = std::mem::replace(&mut search.trials_max, TRIALS_MIN / 10 + replicas as u64);
    search.descend();
    search.trials_max = trials_max;
    search.may_copy = may_copy;
    if may_copy {
        search.spread_topics();
    }
    // A change elsewhere can open a way for a broker that was stuck.
    loop {
        search.is_due.fill(true);
        if !search.descend() {
            break;
        }
    }
    let all: Vec<usize> = (0..search.model.parts.len()).collect();
    search.prune(all);
    search.refine();
}

impl Search<'_, '_> {
    /// Visits brokers, the worst first, until none that is due can improve. Returns whether anything changed.
    fn descend(&mut self) -> bool {
        let mut has_changed = false;
        while self.trials < self.trials_max {
            let due = (0..self.is_due.len()).filter(|node| self.is_due[*node] && self.model.nodes[*node].is_up);
            let outside = due.map(|node| (self.model.imbalance_of(node), node)).filter(|(m, _)| 0 < m.violations);
            let Some((_, node)) = outside.max_by(|a, b| a.0.penalty.total_cmp(&b.0.penalty)) else { break };
            self.is_due[node] = false;
            has_changed |= self.visit(node);
        }
        has_changed
    }

    /// Makes the best changes for one broker: of leaders if any help, because they are free, and else of replicas.
    fn visit(&mut self, node: usize) -> bool {
        let mut found = Vec::new();
        self.find_leader_changes(node, if self.may_copy { LEADER_SAMPLE } else { usize::MAX }, &mut found);
        if found.is_empty() && self.may_copy {
            self.find_copies(node, &mut found);
            if found.is_empty() && LEADER_SAMPLE < self.model.nodes[node].held.len() {
                self.find_leader_changes(node, 2 * VISIT_TRIALS as usize, &mut found);
            }
        }
        self.apply_best(found)
    }

    /// Spreads the topics that crowd brokers. This goes first: now these copies also serve the other dimensions, and
    /// later, with brokers at the edges of their bands, each would need a second copy in exchange.
    fn spread_topics(&mut self) {
        for node in 0..self.model.nodes.len() {
            while self.trials < self.trials_max && 0 < self.model.nodes[node].topic_excess {
                let mut found = Vec::new();
                self.find_spreads(node, &self.partners(node, true), &mut found);
                if !self.apply_best(found) {
                    break;
                }
            }
        }
    }

    /// Makes the best of these changes. Returns whether there were any.
    fn apply_best(&mut self, mut found: Vec<(f64, Change)>) -> bool {
        let Some(last) = found.len().checked_sub(1).map(|last| last / CHANGES_PER_PICK) else { return false };
        let order = |a: &(f64, Change), b: &(f64, Change)| {
            b.0.total_cmp(&a.0).then_with(|| (a.1.part, a.1.from, a.1.to).cmp(&(b.1.part, b.1.from, b.1.to)))
        };
        found.select_nth_unstable_by(last, order);
        found.truncate(last + 1);
        found.sort_unstable_by(order);
        // Earlier changes lower the worth of later ones. Those that fall far behind wait for the next visit.
        let worth_min = 0.8 * found[last].0;
        for (_, change) in found {
            if self.worth(change).is_some_and(|worth| worth_min <= worth) {
                self.apply(change);
            }
        }
        true
    }

    /// Looks for leader changes among at most `count` of a broker's partitions.
    fn find_leader_changes(&mut self, node: usize, count: usize, found: &mut Vec<(f64, Change)>) {
        let led = [Dimension::BytesOut, Dimension::Cpu, Dimension::Leaders, Dimension::LeaderBytesIn];
        let excesses = led.map(|dimension| self.model.nodes[node].excess(dimension));
        let (gives, takes) = (excesses.iter().any(|e| 0.0 < *e), excesses.iter().any(|e| *e < 0.0));
        if !gives && !takes {
            return;
        }
        let enough = self.trials + VISIT_TRIALS;
        for position in self.positions(node).take(count) {
            let part = self.model.nodes[node].held[position] as usize;
            let leader = self.model.slots(part)[0].node();
            if leader != node && takes {
                self.consider(Change { part, from: leader, to: node, copies: false }, found);
            } else if leader == node && gives {
                for index in 1..self.model.slots(part).len() {
                    let to = self.model.slots(part)[index].node();
                    self.consider(Change { part, from: node, to, copies: false }, found);
                }
            }
            if enough <= self.trials && !found.is_empty() {
                return;
            }
        }
    }

    fn find_copies(&mut self, node: usize, found: &mut Vec<(f64, Change)>) {
        let (targets, sources) = (self.partners(node, true), self.partners(node, false));
        let enough = self.trials + VISIT_TRIALS;
        let is_outside = Dimension::ALL.into_iter().any(|dimension| self.model.nodes[node].excess(dimension) != 0.0);
        for rank in (0..PARTNERS_MAX).filter(|_| is_outside) {
            let pairs = [targets.get(rank).map(|to| (node, *to)), sources.get(rank).map(|from| (*from, node))];
            for (from, to) in pairs.into_iter().flatten() {
                for position in self.positions(from).take(VISIT_TRIALS as usize) {
                    let part = self.model.nodes[from].held[position] as usize;
                    self.consider(Change { part, from, to, copies: true }, found);
                }
                if enough <= self.trials && !found.is_empty() {
                    return;
                }
            }
        }
        if found.is_empty() {
            self.find_spreads(node, &targets, found);
        }
    }

    /// Looks for copies among the replicas of the topics that crowd a broker, which are too rare for a sample.
    fn find_spreads(&mut self, node: usize, targets: &[usize], found: &mut Vec<(f64, Change)>) {
        if self.model.nodes[node].topic_excess == 0 {
            return;
        }
        self.trials += self.model.nodes[node].held.len() as u64 / 4;
        let (crowding, enough) = (self.crowding(node), self.trials + VISIT_TRIALS);
        for &to in targets.iter().take(PARTNERS_MAX) {
            crowding.iter().for_each(|&part| self.consider(Change { part, from: node, to, copies: true }, found));
            if enough <= self.trials && !found.is_empty() {
                return;
            }
        }
    }

    /// Returns the positions of a broker's partitions. Visits stop early, so each starts somewhere else.
    fn positions(&self, node: usize) -> impl Iterator<Item = usize> + use<> {
        let count = self.model.nodes[node].held.len();
        let start = (Dice(self.trials).roll() % count.max(1) as u64) as usize;
        let start = if count as u64 <= VISIT_TRIALS { 0 } else { start };
        (start..count).chain(0..start)
    }

    /// Returns the partitions of the topics that crowd a broker.
    fn crowding(&self, node: usize) -> Vec<usize> {
        let held = &self.model.nodes[node].held;
        let is_crowding = |part: &usize| self.model.topic_room(*part, node).is_some_and(|room| room < 0);
        held.iter().map(|part| *part as usize).filter(is_crowding).collect()
    }

    /// Returns the brokers that can best take what a broker has too much of, or give what it lacks. Those of its own
    /// rack alternate with the others, because with as many replicas as racks, no move can leave its rack.
    fn partners(&self, node: usize, gives: bool) -> Vec<usize> {
        let (model, own) = (&*self.model, &self.model.nodes[node]);
        let sign = if gives { 1.0 } else { -1.0 };
        let mut needs = Dimension::ALL.map(|dimension| (sign * own.excess(dimension)).max(0.0));
        needs[Dimension::Replicas as usize] += if gives { f64::from(own.topic_excess) } else { 0.0 };
        if needs == NOTHING || !(gives || own.takes) {
            return Vec::new();
        }
        let fullness = |other: usize| {
            let (load, share) = (&model.nodes[other].load, &model.nodes[other].share);
            let terms = (0..needs.len()).map(|d| WEIGHTS[d] * needs[d] * (load[d] - share[d]) * model.unit[d].powi(2));
            sign * terms.sum::<f64>()
        };
        let is_partner = |other: &usize| {
            let candidate = &model.nodes[*other];
            *other != node && if gives { candidate.takes } else { candidate.is_member && candidate.is_up }
        };
        let mut all: Vec<_> = (0..model.nodes.len()).filter(is_partner).map(|other| (fullness(other), other)).collect();
        all.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (near, far): (Vec<usize>, Vec<usize>) =
            all.into_iter().map(|(_, other)| other).partition(|other| model.nodes[*other].rack == own.rack);
        let alternating = (0..PARTNERS_MAX).flat_map(|rank| [near.get(rank), far.get(rank)]);
        alternating.flatten().copied().collect()
    }

    fn consider(&mut self, change: Change, found: &mut Vec<(f64, Change)>) {
        self.trials += 1;
        if let Some(worth) = self.worth(change).filter(|_| !self.pinned.contains(&change.part)) {
            found.push((worth, change));
        }
    }

    /// Returns the gain per byte of a change, or `None` if it is illegal or not worth its price.
    fn worth(&self, change: Change) -> Option<f64> {
        let effect = self.effect(change).filter(|effect| self.is_worthwhile(*effect))?;
        // While bytes must move anyway, they are no cost. Ranking by bytes would then fill a broker's counts and rates
        // with small replicas, and leave no room for the large ones that its disk needs.
        let excess = |node: usize| self.model.nodes[node].excess(Dimension::Disk);
        let moves_bytes = change.copies && (0.0 < excess(change.from) || excess(change.to) < 0.0);
        let ballast = if moves_bytes { BALLAST_REPLICAS * self.replica_price } else { 0.0 };
        Some(effect.gain.penalty / (effect.price.max(LEADER_PRICE) + ballast))
    }

    /// Returns whether a change lowers the imbalance, and either brings a load into its band or gains enough for its
    /// price. Without the second test, a plan would copy much data for nothing when the bands cannot be reached.
    fn is_worthwhile(&self, Effect { gain, price }: Effect) -> bool {
        // Even a leader change disturbs clients, so it must be worth a part of an average copy.
        let hurdle = if price <= 0.0 { 0.0 } else { price.max(self.replica_price / 8.0) };
        EPSILON < gain.penalty && (0 < gain.violations || YIELD_MIN * hurdle <= gain.penalty * self.broker_price)
    }

    /// Returns the effect of a change, or `None` if it is not legal.
    fn effect(&self, Change { part, from, to, copies }: Change) -> Option<Effect> {
        let model = &*self.model;
        let index = model.position(part, from)?;
        let (old, leads) = (model.slots(part)[index], index == 0);
        let leader_price = || if leads { model.leader_price(part, to) - model.leader_price(part, from) } else { 0.0 };
        if !copies {
            let heir = model.slots(part)[model.position(part, to)?];
            if !leads || !self.may_lead(part, to) {
                return None;
            }
            let given = model.gain(from, &model.load_of(part, old, true), &model.load_of(part, old, false));
            let taken = model.gain(to, &model.load_of(part, heir, false), &model.load_of(part, heir, true));
            return Some(Effect { gain: given + taken, price: leader_price() });
        }
        let new = model.optional_move(part, index, to)?;
        let given = model.gain(from, &model.load_of(part, old, leads), &NOTHING);
        let taken = model.gain(to, &NOTHING, &model.load_of(part, new, leads));
        let rooms = model.topic_room(part, from).zip(model.topic_room(part, to));
        let spread = rooms.map_or(0, |(source, target)| i32::from(source < 0) - i32::from(target <= 0));
        let price = model.copy_price(part, new) - model.copy_price(part, old) + leader_price();
        Some(Effect { gain: given + taken + model.topic_measure(spread), price })
    }

    /// Returns whether a broker may become the leader. Adding brokers leaves the partitions of the others alone.
    fn may_lead(&self, part: usize, node: usize) -> bool {
        let model = &*self.model;
        let is_involved = || model.slots(part).iter().any(|slot| model.nodes[slot.node()].takes);
        let is_original = || model.leader_price(part, node) == 0.0;
        let may_change = || !model.parts[part].has_fixed_leader && is_involved();
        model.parts[part].may_lead && model.nodes[node].is_member && (may_change() || is_original())
    }

    /// Makes a legal change.
    fn apply(&mut self, Change { part, from, to, copies }: Change) {
        let mut slots = self.model.slots(part).to_vec();
        let index = self.model.position(part, from).expect("a legal change starts at a replica");
        if copies {
            slots[index] = self.model.optional_move(part, index, to).expect("the change is legal");
        } else {
            slots.swap(index, self.model.position(part, to).expect("a new leader has a replica"));
        }
        if let Some(journal) = &mut self.journal {
            journal.push((part, self.model.slots(part).to_vec()));
        }
        self.model.assign(part, &slots);
        (self.is_due[from], self.is_due[to]) = (true, true);
    }
}
