//! Golden tests: facts in, and the text that people read out.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod access;
mod audit;
mod brokers;
mod changes;
mod cluster;
mod group;
mod groups;
mod messages;
mod services;
mod topics;
mod zones;

use ottla_advice::{Gap, Kind, Observed, Report, Seen};
use ottla_vocabulary::Timestamp;

/// Returns the time that is some seconds after 2026-03-01 14:00:00 UTC.
fn at(seconds: i64) -> Timestamp {
    Timestamp((1_772_373_600 + seconds) * 1000)
}

fn seen<T>(value: T) -> Seen<T> {
    Seen { as_of: at(0), value }
}

fn known<T>(value: T) -> Observed<T> {
    Observed::Known(seen(value))
}

fn value<T>(fact: &mut Observed<T>) -> &mut T {
    let Observed::Known(seen) = fact else { panic!("the fact is not known") };
    &mut seen.value
}

fn gap(what: &str, error: &str) -> Gap {
    Gap { what: what.to_owned(), error: error.to_owned(), as_of: at(0) }
}

/// The reports of several cases, as one text.
#[derive(Default)]
struct Cases(String);

impl Cases {
    /// Adds a report, which must have exactly these findings.
    #[track_caller]
    fn add(&mut self, title: &str, report: &Report, kinds: &[Kind]) {
        assert_eq!(report.findings.iter().map(|finding| finding.kind).collect::<Vec<_>>(), kinds, "{title}: {report}");
        assert!(report.findings.iter().all(|finding| !finding.facts.is_empty()), "{title}: {report}");
        self.0 += &format!("──── {title}\n{report}\n\n");
    }
}
