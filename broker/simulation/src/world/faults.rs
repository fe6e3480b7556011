//! The faults of a world. The errors that they explain are in [`laws`](crate::laws).

use ottla_node::Stage;
use ottla_vocabulary::Timestamp;

use crate::disk::{DishonestSyncs, Fault, Refusal};
use crate::model::{End, Kept};
use crate::scenario::Mutant;

use super::World;

impl World {
    pub(super) fn fault_rate(&self) -> u64 {
        let faults = &self.scenario.faults;
        let rates = [
            faults.kill,
            faults.kill_midway,
            faults.power,
            faults.power_midway,
            faults.stop,
            faults.failing_syncs,
            faults.input_output,
            faults.full,
            faults.failing_reads,
            faults.clock,
        ];
        rates.into_iter().sum()
    }

    /// Injects one of the scenario's faults, or ends a lasting one.
    pub(super) fn fault(&mut self) -> Kept {
        let faults = self.scenario.faults;
        let mut chosen = self.random.below(self.fault_rate().max(1));
        let mut is_chosen = |rate: u64| {
            let is_it = chosen < rate;
            chosen = if is_it { u64::MAX } else { chosen.saturating_sub(rate) };
            is_it && rate > 0
        };
        if is_chosen(faults.kill) {
            return self.end(End::Kill);
        }
        if is_chosen(faults.kill_midway) {
            self.plan_end(End::Kill);
        } else if is_chosen(faults.power) {
            return self.end(End::Power);
        } else if is_chosen(faults.power_midway) {
            self.plan_end(End::Power);
        } else if is_chosen(faults.stop) {
            return self.stop();
        } else if is_chosen(faults.failing_syncs) {
            self.syncs_fail = !self.syncs_fail;
            self.disk.set_syncs_fail(self.syncs_fail);
            self.trace.record(format_args!("syncs fail: {}", self.syncs_fail));
        } else if is_chosen(faults.input_output) {
            let operation = self.disk.operations() + self.random.below(20);
            self.disk.plan(operation, if self.random.percent(80) { Fault::Io } else { Fault::Full });
            self.trace.record(format_args!("operation {operation} will fail"));
        } else if is_chosen(faults.full) {
            self.is_full = !self.is_full;
            let room = self.random.below(400);
            self.disk.set_capacity(self.is_full.then(|| self.disk.used() + room));
            self.trace.record(format_args!("the disk is full: {}", self.is_full));
        } else if is_chosen(faults.clock) {
            // Jump back no further than clients' timestamps may be ahead, and forward no further than producers are
            // remembered.
            self.clock_ms = self.random.below(740 * 60_000) as i64 - 20 * 60_000;
            let wall = super::WALL_AT_START + self.now.instant.as_millis() as i64 + self.clock_ms;
            self.runtime.set_wall(Timestamp(wall));
            self.trace.record(format_args!("the wall clock is {} ms off", self.clock_ms));
        } else {
            self.reads_fail = !self.reads_fail;
            self.disk.set_reads_fail(self.reads_fail);
            self.trace.record(format_args!("reads fail: {}", self.reads_fail));
        }
        Ok(())
    }

    fn plan_end(&mut self, how: End) {
        let operation = self.disk.operations() + self.random.below(30);
        self.disk.plan(operation, Fault::PowerLoss);
        self.planned_end.get_or_insert(how);
        self.trace.record(format_args!("{how:?} within operation {operation}"));
    }

    /// Clears the disk's faults without a restart.
    pub(crate) fn heal(&mut self) {
        (self.syncs_fail, self.is_full, self.reads_fail) = (false, false, false);
        self.disk.set_syncs_fail(false);
        self.disk.set_capacity(None);
        self.disk.set_reads_fail(false);
        self.hangs_until = None;
        self.runtime.resume_all();
        // Let the node process earlier failures before `needs_restart` inspects it.
        self.runtime.run();
        self.is_healed = true;
        self.trace.record(format_args!("the disk works again"));
    }

    /// Returns whether a failure has occurred that only a restart clears.
    pub(crate) fn needs_restart(&self) -> bool {
        let Some(node) = self.node() else { return true };
        let has_failed = node.metrics().partitions.iter().any(|partition| partition.has_failed);
        self.planned_end.is_some()
            || self.scenario.faults.input_output > 0 // a fault may still be planned
            || has_failed
            || self.disk.refusals().iter().any(Refusal::is_for_good)
            || node.failure().is_some()
            || node.stage() != Stage::Running
    }

    /// Occasionally plans a disk fault for the next start.
    pub(super) fn plan_start_fault(&mut self) {
        let faults = self.scenario.faults;
        let planned = self.disk.operations() + self.random.below(60);
        if faults.power_midway + faults.kill_midway > 0 && self.random.percent(15) {
            self.planned_end = Some(if faults.power_midway > 0 { End::Power } else { End::Kill });
            self.disk.plan(planned, Fault::PowerLoss);
            self.trace.record(format_args!("the start ends within operation {planned}"));
        } else if faults.input_output > 0 && self.random.percent(15) {
            self.disk.plan(planned, Fault::Io);
            self.trace.record(format_args!("operation {planned} of the start will fail"));
        } else if faults.full > 0 && self.random.percent(15) {
            self.is_full = true;
            self.disk.set_capacity(Some(self.disk.used() + self.random.below(2000)));
            self.trace.record(format_args!("the disk is full during the start"));
        }
    }

    /// Configures the disk for the planted bug.
    pub(super) fn plant_disk_bug(&self) {
        self.disk.set_dishonest(match self.scenario.mutant {
            Some(Mutant::SyncsAreLies) => Some(DishonestSyncs::Skipped("")),
            Some(Mutant::MetadataUnsynced) => Some(DishonestSyncs::Skipped("__cluster_metadata")),
            Some(Mutant::FoldersUnsynced) => Some(DishonestSyncs::OfFoldersSkipped),
            Some(Mutant::FailedSyncsRepeated) => Some(DishonestSyncs::FailuresHidden),
            _ => None,
        });
    }
}
