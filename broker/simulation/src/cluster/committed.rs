//! The invariants of replication, for topic partitions and for the metadata log.
//!
//! They are checked after each step against each replica's log on disk and the state of its process:
//! - An epoch has one leader, whose high watermark never decreases.
//! - The high watermark only passes records that enough replicas have.
//! - Logs agree up to every high watermark, and a follower's is never ahead of what a leader committed.
//! - A leader has everything that was committed before its epoch, and so does every electable replica.

use std::collections::BTreeMap;

use super::copy::{self, Batch, Copy};
use crate::broken;
use crate::disk::SimulatedDisk;
use crate::model::Kept;

/// A replica at one moment.
pub(super) struct Replica<'a> {
    /// Its node.
    pub(super) node: i32,
    /// Its disk.
    pub(super) disk: &'a SimulatedDisk,
    /// The state of its process, if that is running and has opened the log.
    pub(super) belief: Option<Belief>,
    /// Whether it counts towards the required number of copies. Observers of the metadata log do not.
    pub(super) counts: bool,
    /// Whether it may be elected, and so must have everything that is committed.
    pub(super) is_candidate: bool,
    /// Whether it may have lost unsynced writes, as in a power loss.
    pub(super) is_lossy: bool,
}

/// A replica's own view of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Belief {
    /// The epoch in which it leads or follows.
    pub(super) epoch: i32,
    /// Whether it leads.
    pub(super) leads: bool,
    /// Its high watermark.
    pub(super) high_watermark: i64,
}

/// The committed history of a replicated log.
#[derive(Debug)]
pub(super) struct Committed {
    name: String,
    folder: String,
    /// Each batch with the epoch in which it was committed.
    batches: Vec<(Batch, i32)>,
    leaders: BTreeMap<i32, i32>,
    copies: BTreeMap<i32, Known>,
}

/// A replica's log, and how far it is known to match the committed history.
#[derive(Debug, Default)]
struct Known {
    copy: Copy,
    /// The disk's operation count, the belief and the electability at the last check.
    seen: Option<(u64, Option<Belief>, bool)>,
    /// The index of its first batch among the committed ones. It is above 0 if the log begins after a snapshot.
    first: usize,
    /// The number of its batches that are known to be committed, counted from the first.
    agreed: usize,
}

impl Known {
    /// Returns the index of the first committed batch that it lacks.
    fn lacks(&self) -> usize {
        self.first + self.agreed
    }
}

impl Committed {
    pub(super) fn new(name: &str, folder: &str) -> Committed {
        let (name, folder) = (name.to_owned(), folder.to_owned());
        Committed { name, folder, batches: Vec::new(), leaders: BTreeMap::new(), copies: BTreeMap::new() }
    }

    /// Returns the offset after the last committed record.
    pub(super) fn end(&self) -> i64 {
        self.batches.last().map_or(0, |(batch, _)| batch.next)
    }

    /// Returns the offset after the last record that was committed in this epoch or before.
    pub(super) fn end_in(&self, epoch: i32) -> i64 {
        let batches = self.batches.iter().rev();
        batches.into_iter().find(|(_, committed)| *committed <= epoch).map_or(0, |(batch, _)| batch.next)
    }

    /// Forgets the log of a node whose process ended, because its disk may have changed.
    pub(super) fn forget(&mut self, node: i32) {
        self.copies.remove(&node);
    }

    /// Checks the invariants for all replicas. At least `copies_min` of them must have each committed batch.
    ///
    /// # Errors
    /// If an invariant is violated.
    pub(super) fn check(&mut self, replicas: &[Replica<'_>], copies_min: usize) -> Kept {
        let mut has_changed = false;
        for replica in replicas {
            let known = self.copies.entry(replica.node).or_default();
            let seen = Some((replica.disk.operations(), replica.belief, replica.is_candidate));
            if known.seen == seen {
                continue;
            }
            let before = std::mem::replace(&mut known.seen, seen).and_then(|(_, belief, _)| belief);
            has_changed = true;
            let kept = replica.disk.inspect(|image| known.copy.read(image, &copy::folder(image, &self.folder)));
            known.agreed = known.agreed.min(kept);
            if known.agreed == 0 {
                known.first = self.batches.partition_point(|(batch, _)| batch.next <= known.copy.start);
            }
            if let Some(belief) = replica.belief.filter(|belief| belief.leads) {
                let (epoch, name) = (belief.epoch, &self.name);
                let first = *self.leaders.entry(epoch).or_insert(replica.node);
                if first != replica.node {
                    broken!("nodes {first} and {} both lead {name} in epoch {epoch}", replica.node);
                }
                let fell = before.filter(|before| before.leads && before.epoch == epoch);
                if let Some(before) = fell.filter(|before| belief.high_watermark < before.high_watermark) {
                    let (from, to) = (before.high_watermark, belief.high_watermark);
                    broken!("the high watermark of {name} fell from {from} to {to} within epoch {epoch}");
                }
            }
        }
        if !has_changed {
            return Ok(());
        }
        self.agree();
        let before = self.batches.len();
        for replica in replicas {
            if let Some(belief) = replica.belief.filter(|belief| belief.leads) {
                self.check_leader(replica.node, belief)?;
                self.agree(); // a deposed leader may be checked next
            }
        }
        // A leader may have committed more and died since the last check. Its followers then have those batches.
        for replica in replicas {
            if let Some(belief) = replica.belief.filter(|belief| self.end() < belief.high_watermark)
                && self.commit(replica.node, belief)
            {
                self.agree();
            }
        }
        if before < self.batches.len() {
            self.check_count(replicas, copies_min)?;
        }
        self.check_copies(replicas)
    }

    /// Advances the point up to which each copy matches the committed history.
    fn agree(&mut self) {
        for known in self.copies.values_mut() {
            let rest = known.copy.batches.get(known.agreed..).unwrap_or_default();
            let committed = self.batches.get(known.lacks()..).unwrap_or_default();
            known.agreed += rest.iter().zip(committed).take_while(|(own, (batch, _))| *own == batch).count();
        }
    }

    /// Checks that a leader has everything that was committed before its epoch, and adds what it commits to the history.
    fn check_leader(&mut self, node: i32, belief: Belief) -> Kept {
        let Some(known) = self.copies.get(&node) else { return Ok(()) };
        let before = self.batches.partition_point(|(_, epoch)| *epoch < belief.epoch);
        if known.lacks() < before {
            let (batch, epoch) = self.batches[known.lacks()];
            let (name, leads) = (&self.name, belief.epoch);
            broken!(
                "node {node} leads {name} in epoch {leads} without {batch:?} that was committed in epoch {epoch}: it has {:?} there, after \
                 {} batches from offset {}",
                known.copy.batches.get(known.agreed),
                known.agreed,
                known.copy.start
            );
        }
        if !self.commit(node, belief) {
            let (name, end) = (&self.name, self.end());
            broken!(
                "node {node} considers {name} committed with {belief:?}, and its log parts from the history before {end}"
            );
        }
        Ok(())
    }

    /// Adds what a replica knows to be committed to the history. Returns false if its log does not continue the history that far.
    fn commit(&mut self, node: i32, belief: Belief) -> bool {
        let Some(known) = self.copies.get_mut(&node) else { return false };
        while self.batches.last().map_or(0, |(batch, _)| batch.next) < belief.high_watermark {
            let next = known.copy.batches.get(known.agreed).filter(|_| known.lacks() == self.batches.len());
            let Some(next) = next.filter(|next| next.next <= belief.high_watermark) else { return false };
            self.batches.push((*next, belief.epoch));
            known.agreed += 1;
        }
        true
    }

    /// Checks that enough replicas have what was just committed.
    fn check_count(&self, replicas: &[Replica<'_>], copies_min: usize) -> Kept {
        let has_all = |replica: &&Replica<'_>| {
            let known = self.copies.get(&replica.node);
            replica.is_lossy || known.is_some_and(|known| known.lacks() == self.batches.len())
        };
        let copies = replicas.iter().filter(|replica| replica.counts).filter(has_all).count();
        if copies < copies_min {
            let (name, end) = (&self.name, self.end());
            let ends = replicas.iter().map(|replica| {
                let last = self.copies.get(&replica.node).and_then(|known| known.copy.batches.last());
                (replica.node, last.map_or(0, |last| last.next), replica.belief)
            });
            broken!(
                "{name} is committed up to {end}, and {copies} replicas have that instead of {copies_min}: {:?}",
                ends.collect::<Vec<_>>()
            );
        }
        Ok(())
    }

    /// Checks that every replica agrees with the committed history as far as it must.
    fn check_copies(&self, replicas: &[Replica<'_>]) -> Kept {
        let (name, end) = (&self.name, self.end());
        for Replica { node, belief, is_candidate, is_lossy, .. } in replicas {
            let Some(known) = self.copies.get(node) else { continue };
            let has = known.lacks().checked_sub(1).map_or(0, |last| self.batches[last].0.next);
            if let Some(Belief { high_watermark, .. }) = *belief
                && has < high_watermark
            {
                let (own, known) = (known.copy.batches.get(known.agreed), self.batches.get(known.lacks()));
                broken!(
                    "node {node} considers {name} committed with {belief:?}, and has the history up to {has}: then {own:?}, and not \
                     {known:?}"
                );
            }
            if *is_candidate && !is_lossy && has < end {
                broken!(
                    "node {node} may be elected for {name} and has it up to {has}, while it is committed up to {end}"
                );
            }
        }
        Ok(())
    }
}
