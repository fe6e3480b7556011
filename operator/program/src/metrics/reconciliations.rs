//! Counts reconciliations by kind and namespace.
//!
//! Strimzi has a timer and a lock for each resource, and counts both. Here a queue does their work and does not say why a
//! reconciliation runs, so both counts are derived from when a resource was changed and reconciled.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, Instant};

use ottla_crds::Kind;
use ottla_metrics::Page;

/// Upper bounds in seconds. A settled cluster takes a tenth of a second, a new one a few seconds, and a stuck one the
/// whole timeout.
const BUCKETS: [f64; 8] = [0.01, 0.05, 0.1, 0.5, 1.0, 5.0, 30.0, 300.0];
/// The maximum covers the current window and the previous one.
const WINDOW: Duration = Duration::from_secs(120);
/// Workers are asked about their connectors at least this often, whatever the full interval is.
const CONNECTOR_INTERVAL_MAX: Duration = Duration::from_secs(30);

/// The kind, namespace and name of a resource.
type Id<'a> = (Kind, &'a str, &'a str);

#[derive(Default)]
pub(super) struct Reconciliations {
    counts: BTreeMap<(&'static str, String), Counts>,
    /// By a hash of the resource's id, which takes less memory than the id.
    resources: BTreeMap<u64, Times>,
    pruned_at: Option<Instant>,
}

#[derive(Default)]
struct Counts {
    successful: u64,
    failed: u64,
    periodical: u64,
    locked: u64,
    /// For each bucket, the reconciliations up to its bound.
    buckets: [u64; BUCKETS.len()],
    seconds: f64,
    /// The start and the longest duration of the current window and of the previous one.
    longest: [Option<(Instant, Duration)>; 2],
}

#[derive(Default)]
struct Times {
    generation: Option<i64>,
    changed: Option<Instant>,
    reconciled: Option<Instant>,
}

impl Reconciliations {
    pub(super) fn on_watched(&mut self, id: Id<'_>, generation: Option<i64>, now: Instant) {
        let times = self.resources.entry(hash(id)).or_default();
        if std::mem::replace(&mut times.generation, generation) != generation {
            times.changed = Some(now);
        }
    }

    pub(super) fn on_finished(
        &mut self,
        id: Id<'_>,
        (took, is_done): (Duration, bool),
        interval: Duration,
        now: Instant,
    ) {
        self.prune(interval, now);
        let counts = self.counts.entry((id.0.name(), id.1.to_owned())).or_default();
        counts.add(took, is_done, now);
        let times = self.resources.entry(hash(id)).or_default();
        let interval = match id.0 {
            Kind::KafkaConnector | Kind::KafkaMirrorMaker2 => interval.min(CONNECTOR_INTERVAL_MAX),
            _ => interval,
        };
        let was_quiet = |last: Instant| times.changed < Some(last) && took + interval / 2 <= now - last;
        counts.periodical += u64::from(times.reconciled.is_some_and(was_quiet));
        counts.locked += u64::from(times.changed.is_some_and(|changed| now - changed < took));
        times.reconciled = Some(now);
    }

    pub(super) fn render(&self, page: &mut Page, now: Instant) {
        for ((kind, namespace), counts) in &self.counts {
            let (labels, total) = ([*kind, namespace], counts.successful + counts.failed);
            page.add("strimzi_reconciliations_total", &labels, total);
            page.add("strimzi_reconciliations_successful_total", &labels, counts.successful);
            page.add("strimzi_reconciliations_failed_total", &labels, counts.failed);
            page.add("strimzi_reconciliations_periodical_total", &labels, counts.periodical);
            page.add("strimzi_reconciliations_locked_total", &labels, counts.locked);
            let buckets = BUCKETS.into_iter().zip(counts.buckets);
            page.add_histogram("strimzi_reconciliations_duration_seconds", &labels, buckets, (total, counts.seconds));
            let recent = counts.longest.iter().flatten().filter(|(start, _)| now - *start < 2 * WINDOW);
            let longest = recent.map(|(_, longest)| *longest).max().unwrap_or_default();
            page.add("strimzi_reconciliations_duration_seconds_max", &labels, longest.as_secs_f64());
        }
    }

    /// Forgets the resources that nothing has happened to for several intervals, because they are gone.
    fn prune(&mut self, interval: Duration, now: Instant) {
        if self.pruned_at.is_none_or(|at| WINDOW <= now - at) {
            self.pruned_at = Some(now);
            let is_recent = |at: Instant| now - at < 4 * interval.max(WINDOW);
            self.resources.retain(|_, times| times.changed.max(times.reconciled).is_some_and(is_recent));
        }
    }
}

impl Counts {
    fn add(&mut self, took: Duration, is_done: bool, now: Instant) {
        self.successful += u64::from(is_done);
        self.failed += u64::from(!is_done);
        self.seconds += took.as_secs_f64();
        for (bound, count) in BUCKETS.into_iter().zip(&mut self.buckets) {
            *count += u64::from(took.as_secs_f64() <= bound);
        }
        self.longest = match self.longest {
            [Some((start, longest)), previous] if now - start < WINDOW => [Some((start, longest.max(took))), previous],
            [ended, _] => [Some((now, took)), ended],
        };
    }
}

fn hash((kind, namespace, name): Id<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    (kind.name(), namespace, name).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use ottla_metrics::Spelling;
    use ottla_metrics::table::Process;

    use super::*;

    #[test]
    fn periodical_and_locked_reconciliations_are_told_from_the_others() {
        let (mut all, id, start) = (Reconciliations::default(), (Kind::Kafka, "a", "b"), Instant::now());
        let seconds = Duration::from_secs;
        // When the watch delivers which generation, when the reconciliation ends and how long it took, and the expected
        // periodical, locked and maximum.
        for (watched, generation, end, took, expected) in [
            (0, 1, 10, 9, [0, 0, 9]),
            (11, 1, 12, 1, [0, 0, 9]),
            (13, 1, 135, 2, [1, 0, 9]),
            (250, 2, 260, 1, [1, 0, 2]),
            (262, 3, 264, 3, [1, 1, 3]),
        ] {
            all.on_watched(id, Some(generation), start + seconds(watched));
            all.on_finished(id, (seconds(took), true), seconds(120), start + seconds(end));
            let mut page = Page::new(Process::Operator, Spelling::Default);
            all.render(&mut page, start + seconds(end));
            let text = page.finish();
            for (name, value) in ["periodical_total", "locked_total", "seconds_max"].into_iter().zip(expected) {
                assert!(text.contains(&format!("{name}{{kind=\"Kafka\",namespace=\"a\"}} {value}\n")), "{end}: {text}");
            }
        }
    }
}
