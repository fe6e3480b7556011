//! The recorders of events. A recorder counts repeated events as one series.
//!
//! kube's recorder also merges events that differ only in their notes, and keeps the first note. A second outage or a
//! second removed node would then be reported with the details of the first. So each note has a recorder of its own.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use kube::Client;
use kube::runtime::events::{Recorder, Reporter};

use crate::context::lock;

/// The reporting controller of events. Users filter by Strimzi's value.
const REPORTER: &str = "strimzi.io/cluster-operator";
/// How long an unused recorder is kept. kube ends a series after the same time.
const UNUSED_MAX: Duration = Duration::from_secs(360);

/// The recorders of the notes that were published recently.
pub(crate) struct Recorders {
    client: Client,
    reporter: Reporter,
    by_note: Mutex<BTreeMap<String, (Instant, Recorder)>>,
}

impl Recorders {
    /// Creates the recorders of this instance of the operator.
    pub(crate) fn new(client: Client, instance: &str) -> Recorders {
        let reporter = Reporter { controller: REPORTER.to_owned(), instance: Some(instance.to_owned()) };
        Recorders { client, reporter, by_note: Mutex::default() }
    }

    /// Returns the recorder for the events with this note.
    pub(crate) fn of(&self, note: &str) -> Recorder {
        let mut by_note = lock(&self.by_note);
        by_note.retain(|_, (used, _)| used.elapsed() < UNUSED_MAX);
        let new = || Recorder::new(self.client.clone(), self.reporter.clone());
        let recorder = by_note.remove(note).map_or_else(new, |(_, recorder)| recorder);
        by_note.insert(note.to_owned(), (Instant::now(), recorder.clone()));
        recorder
    }
}
