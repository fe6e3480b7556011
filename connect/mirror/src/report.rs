//! What a connector or task tells its worker: its current problem, the topics that it has written, and its metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client::traffic::Traffic;
use ottla_client::{ClientError, ErrorCode};
use ottla_mirroring::concealment::Concealment;
use ottla_vocabulary::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

/// How long a transient failure lasts before it is a problem. Longer than a leader election or most broker restarts.
const GRACE: Duration = Duration::from_secs(30);
/// The length of a metrics window. Rates and extremes cover the current and the previous window, as in Java.
const WINDOW: Duration = Duration::from_secs(30);
/// The most problems, and the most notes, in a migration's summary. It must fit into one record.
pub(crate) const SUMMARY_LINES_MAX: usize = 100;

/// A handle that a connector or task shares with its worker.
#[derive(Clone, Debug, Default)]
pub struct Report {
    state: Arc<Mutex<State>>,
    problem: watch::Sender<Option<String>>,
}

/// The kinds of clients, whose traffic is counted separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientKind {
    /// Reads records.
    Consumer,
    /// Writes records.
    Producer,
    /// Describes and changes a cluster.
    Admin,
}

/// The current value of a gauge.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// The name in Prometheus.
    pub name: String,
    /// The labels.
    pub labels: Labels,
    /// The value.
    pub value: f64,
}

type Labels = Vec<(&'static str, String)>;

/// Why an attempt has failed. It will be repeated.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    /// The attempt, the cause and the remedy, on one line.
    pub(crate) text: String,
    /// How long the failure may last before it is a problem.
    pub(crate) grace: Duration,
}

#[derive(Debug, Default)]
struct State {
    concealment: Concealment,
    /// The current failures by subject.
    failures: BTreeMap<String, Ongoing>,
    /// The notes of a migration by subject.
    notes: BTreeMap<&'static str, Vec<String>>,
    topics: BTreeSet<String>,
    records_written: u64,
    record_failures: u64,
    /// The number of records in each partition's queue.
    queues: Vec<Arc<AtomicU64>>,
    clients: BTreeMap<ClientKind, Arc<Traffic>>,
    meters: Vec<Meter>,
}

#[derive(Debug)]
struct Ongoing {
    since: Instant,
    text: String,
    is_problem: bool,
}

/// What a meter measures, which determines its samples.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unit {
    /// `_count` and `_rate`.
    Count,
    /// `_ms`, `_ms_min`, `_ms_max` and `_ms_avg`.
    Millis,
    /// The last value, without a suffix.
    Gauge,
}

/// Identifies a meter of a [`Report`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct MeterId(usize);

#[derive(Debug)]
struct Meter {
    name: &'static str,
    labels: Labels,
    unit: Unit,
    total: f64,
    last: Option<f64>,
    /// When the current window began.
    since: Instant,
    current: Window,
    previous: Window,
}

#[derive(Clone, Copy, Debug)]
struct Window {
    count: f64,
    sum: f64,
    min: f64,
    max: f64,
}

impl Report {
    /// Returns the current problem, whose first line names a cause and a remedy. While there is one, the connector or
    /// task should be shown as failed but kept running: its other work continues, and it may recover.
    pub fn problem(&self) -> watch::Receiver<Option<String>> {
        self.problem.subscribe()
    }

    /// Sets the secrets to keep out of problems, and so out of the log, the status and the summary of a migration.
    pub fn conceal(&self, concealment: Concealment) {
        self.state.lock().concealment = concealment;
    }

    /// Returns the topics that records were written to.
    pub fn topics(&self) -> BTreeSet<String> {
        self.state.lock().topics.clone()
    }

    /// Returns the number of records that the target has acknowledged.
    pub fn records_written(&self) -> u64 {
        self.state.lock().records_written
    }

    /// Returns the number of records that were read and are not acknowledged yet.
    pub fn records_queued(&self) -> u64 {
        self.state.lock().queues.iter().map(|queue| queue.load(Ordering::Relaxed)).sum()
    }

    /// Returns the number of attempts that failed on a batch that is unreadable or too large.
    pub fn record_failures(&self) -> u64 {
        self.state.lock().record_failures
    }

    /// Returns the traffic of each kind of client that is in use.
    pub fn clients(&self) -> BTreeMap<ClientKind, Arc<Traffic>> {
        self.state.lock().clients.clone()
    }

    /// Returns the metrics, under the names that Strimzi's rules give to those of MirrorMaker.
    pub fn samples(&self) -> Vec<Sample> {
        self.state.lock().meters.iter_mut().flat_map(Meter::samples).collect()
    }

    /// Records a failure. The subject distinguishes it from other failures at the same time.
    pub(crate) fn fail(&self, subject: &str, mut failure: Failure) {
        let mut state = self.state.lock();
        failure.text = state.concealment.apply(&failure.text);
        let first = || Ongoing { since: Instant::now(), text: String::new(), is_problem: false };
        let ongoing = state.failures.entry(subject.to_owned()).or_insert_with(first);
        let is_problem = ongoing.is_problem || failure.grace <= ongoing.since.elapsed();
        if (ongoing.is_problem, &ongoing.text) == (is_problem, &failure.text) {
            return;
        }
        match failure.grace {
            GRACE if !is_problem => tracing::debug!("{}", failure.text),
            _ => tracing::warn!("{}", failure.text),
        }
        (ongoing.is_problem, ongoing.text) = (is_problem, failure.text);
        if is_problem {
            self.publish(&state);
        }
    }

    /// Records that the failure with this subject, if any, is over.
    pub(crate) fn resolve(&self, subject: &str) {
        let mut state = self.state.lock();
        if state.failures.remove(subject).is_some_and(|ongoing| ongoing.is_problem) {
            tracing::info!(subject, "the problem is over");
            self.publish(&state);
        }
    }

    /// Returns whether the failure with this subject has become a problem.
    pub(crate) fn is_problem(&self, subject: &str) -> bool {
        self.state.lock().failures.get(subject).is_some_and(|ongoing| ongoing.is_problem)
    }

    /// Records the result of an attempt, and returns its value.
    pub(crate) fn outcome<T>(&self, subject: &str, result: Result<T, Failure>) -> Option<T> {
        result.inspect(|_| self.resolve(subject)).map_err(|failure| self.fail(subject, failure)).ok()
    }

    /// Returns the first of the current problems.
    pub(crate) fn problems(&self) -> Vec<String> {
        let state = self.state.lock();
        let problems = state.failures.values().filter(|ongoing| ongoing.is_problem);
        problems.take(SUMMARY_LINES_MAX).map(|ongoing| ongoing.text.clone()).collect()
    }

    /// Returns all current problems by subject.
    pub(crate) fn problems_by_subject(&self) -> Vec<(String, String)> {
        let state = self.state.lock();
        let problems = state.failures.iter().filter(|(_, ongoing)| ongoing.is_problem);
        problems.map(|(subject, ongoing)| (subject.clone(), ongoing.text.clone())).collect()
    }

    /// Returns whether a subject has this note.
    pub(crate) fn has_note(&self, subject: &str, line: &str) -> bool {
        self.state.lock().notes.get(subject).is_some_and(|lines| lines.iter().any(|one| one == line))
    }

    /// Replaces a subject's notes in the summary of a migration.
    pub(crate) fn note(&self, subject: &'static str, lines: Vec<String>) {
        self.state.lock().notes.insert(subject, lines);
    }

    /// Returns the first notes of each subject, so that no subject hides another.
    pub(crate) fn notes(&self) -> Vec<String> {
        let state = self.state.lock();
        let share = SUMMARY_LINES_MAX / state.notes.values().filter(|lines| !lines.is_empty()).count().max(1);
        state.notes.values().flat_map(|lines| lines.iter().take(share)).cloned().collect()
    }

    fn publish(&self, state: &State) {
        /// Keeps a status readable when thousands of partitions fail.
        const LINES_MAX: usize = 10;
        let problems = state.failures.values().filter(|ongoing| ongoing.is_problem).take(LINES_MAX);
        let lines: Vec<&str> = problems.map(|ongoing| ongoing.text.as_str()).collect();
        let text = (!lines.is_empty()).then(|| lines.join("\n"));
        self.problem.send_if_modified(|current| std::mem::replace(current, text.clone()) != text);
    }

    /// Counts acknowledged records.
    pub(crate) fn wrote(&self, topic: &str, count: u64) {
        let mut state = self.state.lock();
        state.records_written += count;
        if !state.topics.contains(topic) {
            state.topics.insert(topic.to_owned());
        }
    }

    pub(crate) fn on_record_failure(&self) {
        self.state.lock().record_failures += 1;
    }

    /// Adds a queue, whose owner keeps its number of records current.
    pub(crate) fn queue(&self) -> Arc<AtomicU64> {
        let queue = Arc::default();
        self.state.lock().queues.push(Arc::clone(&queue));
        queue
    }

    /// Returns the counters for a kind of client.
    pub(crate) fn traffic(&self, kind: ClientKind) -> Arc<Traffic> {
        Arc::clone(self.state.lock().clients.entry(kind).or_default())
    }

    /// Adds a meter.
    pub(crate) fn meter(&self, name: &'static str, unit: Unit, labels: Labels) -> MeterId {
        let (since, current, previous) = (Instant::now(), Window::EMPTY, Window::EMPTY);
        let mut state = self.state.lock();
        state.meters.push(Meter { name, labels, unit, total: 0.0, last: None, since, current, previous });
        MeterId(state.meters.len() - 1)
    }

    /// Adds a value to a meter.
    pub(crate) fn measure(&self, id: MeterId, value: f64) {
        let meter = &mut self.state.lock().meters[id.0];
        meter.advance();
        meter.current = meter.current.merged(Window { count: 1.0, sum: value, min: value, max: value });
        (meter.total, meter.last) = (meter.total + value, Some(value));
    }

    /// Removes the last value of a meter, which then has no sample of it.
    pub(crate) fn forget(&self, id: MeterId) {
        self.state.lock().meters[id.0].last = None;
    }
}

impl Failure {
    /// Describes a client's error. `attempt` continues a sentence that begins with "cannot".
    pub(crate) fn of(attempt: impl Display, error: &ClientError) -> Failure {
        // Without the elapsed time, the text stays the same from one attempt to the next.
        let error = if let ClientError::Partition { reason, .. } = error { &**reason } else { error };
        let remedy = remedy(error).map(|remedy| format!("; {remedy}")).unwrap_or_default();
        let grace = if error.is_retriable() { GRACE } else { Duration::ZERO };
        Failure { text: format!("cannot {attempt}: {error}{remedy}"), grace }
    }

    /// Describes a failure that may end by itself.
    pub(crate) fn transient(text: String) -> Failure {
        Failure { text, grace: GRACE }
    }

    /// Describes a failure that needs a user.
    pub(crate) fn lasting(text: String) -> Failure {
        Failure { text, grace: Duration::ZERO }
    }

    /// Returns a failure that is logged but never becomes a problem, because MirrorMaker does not fail for it either.
    pub(crate) fn logged(self) -> Failure {
        Failure { grace: Duration::MAX, ..self }
    }
}

/// Returns whether the brokers have denied a request.
pub(crate) fn is_denied(error: &ClientError) -> bool {
    use ErrorCode::{ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed};
    matches!(error.code(), Some(TopicAuthorizationFailed | GroupAuthorizationFailed | ClusterAuthorizationFailed))
}

fn remedy(error: &ClientError) -> Option<&'static str> {
    Some(match (error, error.code()) {
        (ClientError::Unreachable { .. } | ClientError::Broken { .. } | ClientError::Timeout { .. }, _) => {
            "check that the cluster is running, and check its bootstrap servers and TLS settings"
        }
        (ClientError::Login { .. }, _) => "check the credentials",
        (ClientError::Batch(_), _) => "to skip the batch, stop the connector and alter its offsets",
        _ if is_denied(error) => "give the mirror's user this permission",
        (_, Some(ErrorCode::InvalidReplicationFactor)) => "lower the replication factor, or set it to -1",
        (_, Some(ErrorCode::InvalidConfig)) => "add the key to config.properties.exclude",
        (_, Some(ErrorCode::NotEnoughReplicas)) => "start the missing brokers, or lower min.insync.replicas",
        (_, Some(ErrorCode::InvalidTimestamp)) => "widen the target topic's limits for message timestamps",
        _ => return None,
    })
}

/// Returns the wall clock's time.
pub(crate) fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

impl Meter {
    /// Starts a new window if the current one is over.
    fn advance(&mut self) {
        let elapsed = self.since.elapsed();
        if WINDOW <= elapsed {
            let ended = std::mem::replace(&mut self.current, Window::EMPTY);
            (self.previous, self.since) =
                if elapsed < 2 * WINDOW { (ended, self.since + WINDOW) } else { (Window::EMPTY, Instant::now()) };
        }
    }

    fn samples(&mut self) -> Vec<Sample> {
        self.advance();
        let both = self.current.merged(self.previous);
        let mut values = match self.unit {
            Unit::Count => {
                vec![("_count", self.total), ("_rate", both.sum / (WINDOW + self.since.elapsed()).as_secs_f64())]
            }
            Unit::Millis => Vec::from_iter(self.last.map(|last| ("_ms", last))),
            Unit::Gauge => Vec::from_iter(self.last.map(|last| ("", last))),
        };
        if matches!(self.unit, Unit::Millis) && 0.0 < both.count {
            values.extend([("_ms_min", both.min), ("_ms_max", both.max), ("_ms_avg", both.sum / both.count)]);
        }
        let name = |suffix| format!("{}{suffix}", self.name);
        values
            .into_iter()
            .map(|(suffix, value)| Sample { name: name(suffix), labels: self.labels.clone(), value })
            .collect()
    }
}

impl Window {
    const EMPTY: Window = Window { count: 0.0, sum: 0.0, min: f64::INFINITY, max: f64::NEG_INFINITY };

    fn merged(self, other: Window) -> Window {
        let (min, max) = (self.min.min(other.min), self.max.max(other.max));
        Window { count: self.count + other.count, sum: self.sum + other.sum, min, max }
    }
}
