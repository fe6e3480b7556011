//! Decides which events caused by clients get a log line, so that a flood neither fills the disk nor hides other
//! clients.
//!
//! Events without a line are counted, and the audit log summarizes them at the end of each period.

use std::collections::BTreeMap;

/// How many lines a period may have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Lines for one source.
    pub(crate) source_lines_max: u64,
    /// Lines for all sources together. After that, only the first event of each source gets a line.
    pub(crate) lines_max: u64,
    /// Sources that are counted separately. Events of further sources get no line.
    pub(crate) sources_max: usize,
}

/// The events of the current period, by their source.
#[derive(Debug)]
pub(crate) struct Tally<Source> {
    limits: Limits,
    by_source: BTreeMap<Source, Events>,
    logged: u64,
    of_other_sources: u64,
}

#[derive(Debug, Default)]
struct Events {
    logged: u64,
    omitted: u64,
}

impl<Source: Ord> Tally<Source> {
    pub(crate) fn new(limits: Limits) -> Tally<Source> {
        Tally { limits, by_source: BTreeMap::new(), logged: 0, of_other_sources: 0 }
    }

    /// Counts an event. Returns whether it gets a line.
    pub(crate) fn count(&mut self, source: Source) -> bool {
        let Limits { source_lines_max, lines_max, sources_max } = self.limits;
        if self.by_source.len() == sources_max && !self.by_source.contains_key(&source) {
            self.of_other_sources += 1;
            return false;
        }
        let events = self.by_source.entry(source).or_default();
        let has_line = events.logged == 0 || (events.logged < source_lines_max && self.logged < lines_max);
        if has_line {
            events.logged += 1;
            self.logged += 1;
        } else {
            events.omitted += 1;
        }
        has_line
    }

    /// Starts a new period, and returns the number of events without a line by source. `None` stands for the sources
    /// that were not counted separately.
    pub(crate) fn end_period(&mut self) -> Vec<(Option<Source>, u64)> {
        let fresh = Tally::new(self.limits);
        let ended = std::mem::replace(self, fresh);
        let sources = ended.by_source.into_iter().map(|(source, events)| (Some(source), events.omitted));
        sources.chain([(None, ended.of_other_sources)]).filter(|(_, count)| 0 < *count).collect()
    }
}
