//! Improves on the greedy descent, which can copy too much, and can get stuck where only a swap or a chain helps.
//!
//! Each attempt disturbs the plan: it takes back a few moves or forces a new one. It then descends again, drops the
//! moves that have become unnecessary, and keeps the result only if that is better. The choices come from a fixed
//! sequence of pseudo-random numbers. Small clusters, where one replica matters, get thousands of attempts from the
//! budget; large ones get few and need none.

use super::{Change, EPSILON, Effect, Search};
use crate::model::{Dice, Slot};

/// The trials for all attempts together: about a tenth of a second. Trials in large clusters
/// miss the cache, so those get half.
const TRIALS: u64 = 1_000_000;
/// The number of failed attempts in a row, for each replica, after which the plan counts as good.
const PATIENCE_PER_REPLICA: usize = 30;
/// From this many replicas on, a descent that reaches the bands is too close to the optimum to be worth improving.
const FINE_GRAINED_REPLICAS: usize = 5000;
/// How often an attempt draws a change before it gives up on finding a legal one.
const DRAWS_MAX: usize = 8;

impl Search<'_, '_> {
    pub(super) fn refine(&mut self) {
        let replicas: usize = self.model.nodes.iter().map(|node| node.held.len()).sum();
        if FINE_GRAINED_REPLICAS <= replicas && self.model.imbalance().violations == 0 {
            return;
        }
        let patience = PATIENCE_PER_REPLICA * replicas;
        let mut changed: Vec<usize> = (0..self.model.parts.len()).filter(|part| self.is_changed(*part)).collect();
        let (mut dice, mut failures) = (Dice(0), 0);
        self.trials_max = self.trials + if replicas < FINE_GRAINED_REPLICAS { TRIALS } else { TRIALS / 2 };
        while self.trials < self.trials_max && failures < patience {
            let (imbalance, price) = (self.model.imbalance(), self.model.price);
            self.trials += self.model.nodes.len() as u64;
            self.is_due.fill(false);
            self.journal = Some(Vec::new());
            self.disturb(&changed, &mut dice);
            self.descend();
            self.pinned.clear();
            self.prune(self.affected());
            let journal = self.journal.take().unwrap_or_default();
            let effect = Effect { gain: imbalance - self.model.imbalance(), price: self.model.price - price };
            let is_no_worse = -EPSILON <= effect.gain.penalty && 0 <= effect.gain.violations;
            if self.is_worthwhile(effect) || (is_no_worse && effect.price < 0.0) {
                changed.extend(journal.iter().map(|(part, _)| *part));
                changed.sort_unstable();
                changed.dedup();
                changed.retain(|part| self.is_changed(*part));
                self.trials += changed.len() as u64 / 8;
                failures = 0;
            } else {
                journal.iter().rev().for_each(|(part, slots)| self.model.assign(*part, slots));
                failures += 1;
            }
        }
    }

    /// Takes back every change of these partitions that the balance does not need, the largest first.
    pub(super) fn prune(&mut self, mut parts: Vec<usize>) {
        self.trials += parts.len() as u64;
        parts.retain(|part| self.is_changed(*part));
        parts.sort_unstable_by_key(|part| (std::cmp::Reverse(self.model.parts[*part].bytes()), *part));
        parts.dedup();
        for part in parts {
            // Each round lowers the price, so this ends.
            loop {
                let is_free = |effect: Effect| {
                    -EPSILON <= effect.gain.penalty && 0 <= effect.gain.violations && effect.price < 0.0
                };
                let reversals = self.reversals(part);
                self.trials += reversals.len() as u64;
                let Some(change) = reversals.into_iter().find(|one| self.effect(*one).is_some_and(is_free)) else {
                    break;
                };
                self.apply(change);
            }
        }
    }

    /// Takes back up to three changes, forces up to two new ones, and pins their partitions.
    fn disturb(&mut self, changed: &[usize], dice: &mut Dice) {
        let undone = if changed.is_empty() { 0 } else { dice.roll() % 4 };
        for _ in 0..undone {
            let change = dice.pick(changed).and_then(|part| dice.pick(&self.reversals(part)));
            self.force(change);
        }
        let forced = dice.roll() % 2 + u64::from(undone == 0);
        for _ in 0..forced {
            for _ in 0..DRAWS_MAX {
                let change = self.draw(changed, dice);
                if self.force(change) {
                    break;
                }
            }
        }
    }

    /// Draws a change that involves a broker outside its band, or else redirects a planned copy.
    fn draw(&self, changed: &[usize], dice: &mut Dice) -> Option<Change> {
        let nodes = &self.model.nodes;
        let members: Vec<usize> =
            (0..nodes.len()).filter(|node| nodes[*node].is_member && nodes[*node].is_up).collect();
        let is_outside = |node: &usize| 0 < self.model.imbalance_of(*node).violations;
        let outside: Vec<usize> = members.iter().copied().filter(is_outside).collect();
        let other = dice.pick(&members)?;
        let Some(node) = dice.pick(&outside) else {
            let part = dice.pick(changed)?;
            return Some(Change { part, from: dice.pick(self.model.slots(part))?.node(), to: other, copies: true });
        };
        if !self.may_copy || dice.roll().is_multiple_of(4) {
            let part = dice.pick(&nodes[node].held)? as usize;
            let (leader, followers) = self.model.slots(part).split_first()?;
            let to = if leader.node() == node { dice.pick(followers)?.node() } else { node };
            return Some(Change { part, from: leader.node(), to, copies: false });
        }
        if 0 < nodes[node].topic_excess
            && let Some(part) = dice.pick(&self.crowding(node)).filter(|_| dice.roll().is_multiple_of(2))
        {
            return Some(Change { part, from: node, to: other, copies: true });
        }
        let (from, to) = if dice.roll().is_multiple_of(2) { (node, other) } else { (other, node) };
        Some(Change { part: dice.pick(&nodes[from].held)? as usize, from, to, copies: true })
    }

    /// Makes a change whatever it gains, if it is legal. Returns whether it was.
    fn force(&mut self, change: Option<Change>) -> bool {
        self.trials += 1;
        let is_legal = |change: &Change| (self.may_copy || !change.copies) && self.effect(*change).is_some();
        let Some(change) = change.filter(is_legal) else { return false };
        self.apply(change);
        self.pinned.push(change.part);
        true
    }

    /// Returns the changes that would bring a partition closer to where it started. Some may be illegal.
    fn reversals(&self, part: usize) -> Vec<Change> {
        let (slots, homes) = (self.model.slots(part), self.model.homes(part));
        let mut changes = Vec::new();
        for from in slots.iter().map(|slot| slot.node()).filter(|node| self.model.home(part, *node).is_none()) {
            let left = homes.iter().map(|home| home.node()).filter(|node| self.model.position(part, *node).is_none());
            changes.extend(left.map(|to| Change { part, from, to, copies: true }));
        }
        let leaders = slots.first().map(|slot| slot.node()).zip(homes.first().map(|home| home.node()));
        if let Some((from, to)) = leaders.filter(|(from, to)| from != to) {
            changes.push(Change { part, from, to, copies: false });
        }
        changes
    }

    /// Returns the partitions on the brokers that the tentative changes touched.
    fn affected(&self) -> Vec<usize> {
        let touched = self.journal.iter().flatten().flat_map(|(part, old)| old.iter().chain(self.model.slots(*part)));
        let mut nodes: Vec<usize> = touched.map(|slot| slot.node()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.into_iter().flat_map(|node| &self.model.nodes[node].held).map(|part| *part as usize).collect()
    }

    /// Returns whether a partition has a new replica or a new leader.
    fn is_changed(&self, part: usize) -> bool {
        let is_new = |slot: &Slot| self.model.home(part, slot.node()).is_none();
        let slots = self.model.slots(part);
        slots.iter().any(is_new) || slots.first().is_some_and(|first| 0.0 < self.model.leader_price(part, first.node()))
    }
}
