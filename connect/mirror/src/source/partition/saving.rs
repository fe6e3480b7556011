//! Hands the progress of a partition to the task's saver, and notes what has been saved.

use ottla_mirroring::copier::Copier;
use ottla_mirroring::formats::OffsetSync;

use super::{Partition, State};
use crate::source::save::Unsaved;

impl Partition {
    pub(in crate::source) fn needs_save(&self) -> bool {
        self.copier().is_some_and(Copier::needs_save)
    }

    /// Returns the snapshots to save, in order. `index` identifies the partition in its task.
    pub(in crate::source) fn take_unsaved(&mut self, index: usize) -> Vec<Unsaved> {
        if let State::Copying(copier) = &mut self.state {
            self.unsaved.extend(copier.snapshot().map(|snapshot| (self.session, snapshot)));
        }
        let (source, target) = (&self.source.name, &self.target.name);
        let awaited = self.awaited.filter(|_| self.saved.is_none());
        let unsaved = |(session, snapshot)| Unsaved {
            index,
            session,
            source: source.clone(),
            target: target.clone(),
            snapshot,
            awaited,
        };
        self.unsaved.drain(..).map(unsaved).collect()
    }

    pub(in crate::source) fn on_saved(&mut self, saved: &Unsaved) {
        self.saved = saved.snapshot.cursor.or(self.saved);
        if let State::Copying(copier) = &mut self.state
            && saved.session == self.session
        {
            copier.on_saved(&saved.snapshot);
        }
    }

    /// Returns the offset syncs to write, each with whether it is for the latest record rather than the task's first.
    pub(in crate::source) fn take_syncs(&mut self) -> Vec<(bool, OffsetSync)> {
        let syncs = [false, true].into_iter().zip(std::mem::take(&mut self.syncs));
        let sync = |(source, target)| OffsetSync { partition: self.source.name.clone(), source, target };
        syncs.filter_map(|(is_latest, offsets)| Some((is_latest, sync(offsets?)))).collect()
    }
}
