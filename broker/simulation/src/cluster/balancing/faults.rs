//! The faults of a balancing run, and its rolling restarts. No fault destroys data, so no acknowledged record may be
//! lost, however many overlap.

use std::collections::VecDeque;

use ottla_vocabulary::{Duration, Instant};

use super::{Run, node_at};
use crate::cluster::Death;
use crate::cluster::agreement::IN_SYNC_MIN;
use crate::model::Kept;

/// The faults in effect.
#[derive(Debug, Default)]
pub(super) struct Faults {
    /// When the network and the disks are repaired, and dead processes are restarted.
    repair_at: Option<Instant>,
    /// The brokers that the roll has yet to restart.
    to_roll: VecDeque<usize>,
    /// The broker that the roll is restarting.
    restarting: Option<usize>,
}

impl Faults {
    pub(super) fn is_rolling(&self) -> bool {
        !self.to_roll.is_empty() || self.restarting.is_some()
    }

    pub(super) fn is_over(&self) -> bool {
        self.repair_at.is_none() && !self.is_rolling()
    }
}

impl Run {
    /// Perhaps injects a fault, repairs those that are due, and continues the roll.
    pub(super) fn trouble(&mut self, has_trouble: bool) -> Kept {
        let now = self.cluster.now().instant;
        if self.faults.repair_at.take_if(|due| *due <= now).is_some() {
            self.cluster.heal();
            self.cluster.pass(100)?; // until the nodes have noticed their disk failures
            self.cluster.restart_refused();
        }
        if self.faults.repair_at.is_none() {
            (0..self.controllers).chain(self.brokers.iter().copied()).for_each(|place| self.cluster.start(place));
        }
        if has_trouble && self.random.percent(15) {
            self.inject(now);
        }
        self.roll();
        Ok(())
    }

    fn inject(&mut self, now: Instant) {
        let (place, what) = (self.any_broker(), self.random.below(10));
        tracing::info!(what, node = place + 1, "trouble");
        self.tally.faults += u64::from(0 < self.progress.moving_count());
        match what {
            0..4 => self.cluster.end(place, Death::Kill),
            4 => self.cluster.end(self.random.index(self.controllers), Death::Kill),
            5 => {
                for other in 0..self.cluster.len() {
                    self.cluster.cut(place, other, true);
                    self.cluster.cut(other, place, true);
                }
            }
            6..8 => {
                let disk = self.cluster.disk(place);
                disk.set_capacity(Some(disk.used() + self.random.below(10_000)));
            }
            _ => {
                if !self.faults.is_rolling() {
                    self.faults.to_roll = self.brokers.iter().copied().collect();
                }
                return;
            }
        }
        // Some faults outlast the time after which a move counts as stuck.
        self.faults.repair_at.get_or_insert(now + Duration::from_secs(2 + self.random.below(30)));
    }

    /// Restarts one broker at a time. Like the operator it spares a broker that a partition needs for its minimum ISR;
    /// unlike the operator it then skips that broker.
    fn roll(&mut self) {
        if let Some(place) = self.faults.restarting {
            self.cluster.start(place);
            self.faults.restarting.take_if(|place| self.cluster.serves(*place));
            return;
        }
        let Some(place) = self.faults.to_roll.pop_front() else { return };
        let is_needed = self.cluster.newest_image().is_none_or(|image| {
            let mut partitions = image.topics.partitions();
            partitions.any(|(_, _, one)| one.isr.contains(&node_at(place)) && one.isr.len() <= IN_SYNC_MIN)
        });
        if !is_needed && self.cluster.serves(place) {
            self.cluster.stop(place);
            self.faults.restarting = Some(place);
            self.tally.rolled += 1;
        }
    }
}
