//! The table of all metrics, read from the files in `table/`. Pages accept no metric that is missing here, and
//! docs/reference/metrics.md is generated from it.
//!
//! A row is `name | type | labels | bean | help`. A line that starts with `#` is a heading for the rows below it.

use std::sync::LazyLock;

use crate::bean::Bean;
use crate::reporter;

/// A program that serves metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Process {
    /// A broker or controller.
    Node,
    /// The native Connect worker.
    Worker,
    /// The operator.
    Operator,
    /// The schema registry.
    Registry,
    /// The HTTP bridge.
    Bridge,
    /// The web console.
    Console,
}

/// The type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A value that only rises.
    Counter,
    /// A value that rises and falls.
    Gauge,
    /// A gauge of 1, whose last label holds the text that Kafka's bean has as its value.
    Text,
    /// The series `_bucket`, `_sum` and `_count`.
    Histogram,
}

/// A row of the table.
#[derive(Debug)]
pub struct Metric {
    /// The default name.
    pub name: &'static str,
    /// The type.
    pub kind: Kind,
    /// The labels, in the order in which [`crate::Page::add`] takes their values.
    pub labels: Vec<&'static str>,
    /// The help text.
    pub help: &'static str,
    /// The heading that it is listed under.
    pub heading: &'static str,
    /// Kafka's equivalent. A metric without one has the same name in every spelling.
    pub(crate) bean: Option<Bean>,
}

impl Process {
    /// All processes.
    pub const ALL: [Process; 6] =
        [Process::Node, Process::Worker, Process::Operator, Process::Bridge, Process::Registry, Process::Console];
}

impl Kind {
    /// Returns the type's name in Prometheus.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Counter => "counter",
            Kind::Gauge | Kind::Text => "gauge",
            Kind::Histogram => "histogram",
        }
    }
}

impl Metric {
    /// Returns the name with `strimziMetricsReporter`, or `None` if that reporter has no such metric.
    pub fn reporter_name(&self) -> Option<String> {
        match &self.bean {
            Some(bean) => reporter::name(self.kind, bean).map(|name| name.served),
            None => Some(self.name.to_owned()),
        }
    }

    /// Returns the names of the labels with `strimziMetricsReporter`.
    pub fn reporter_labels(&self) -> Vec<&'static str> {
        let is_respelled = self.bean.as_ref().is_some_and(|bean| !bean.is_yammer());
        let spell = |label: &&'static str| if is_respelled { reporter::label(label) } else { *label };
        self.labels.iter().filter(|label| !self.is_in_bean(label)).map(spell).collect()
    }

    /// Returns whether a label only repeats a fixed key of the bean, as `type` does in the bridge's rules. It comes last.
    pub(crate) fn is_in_bean(&self, label: &str) -> bool {
        self.bean.as_ref().is_some_and(|bean| bean.keys.iter().any(|(key, _)| *key == label))
    }

    /// Returns Kafka's bean and attribute, without the keys that are labels.
    pub fn bean(&self) -> Option<&'static str> {
        self.bean.as_ref().map(|bean| bean.text)
    }
}

/// Returns the metrics of a process, in the order of the table.
pub fn metrics(process: Process) -> &'static [Metric] {
    static NODE: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/node.txt")));
    static WORKER: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/worker.txt")));
    static OPERATOR: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/operator.txt")));
    static BRIDGE: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/bridge.txt")));
    static REGISTRY: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/registry.txt")));
    static CONSOLE: LazyLock<Vec<Metric>> = LazyLock::new(|| parse(include_str!("../table/console.txt")));
    match process {
        Process::Node => &NODE,
        Process::Worker => &WORKER,
        Process::Operator => &OPERATOR,
        Process::Registry => &REGISTRY,
        Process::Bridge => &BRIDGE,
        Process::Console => &CONSOLE,
    }
}

/// Returns the prefixes of the names that Strimzi's dashboards and alerts query and that no process of ours serves, each
/// with the reason.
pub fn absent() -> impl Iterator<Item = (&'static str, &'static str)> {
    let rows = include_str!("../table/absent.txt").lines().filter_map(|line| line.split_once(" | "));
    rows.flat_map(|(prefixes, reason)| prefixes.split(' ').map(move |prefix| (prefix, reason)))
}

fn parse(text: &'static str) -> Vec<Metric> {
    let (mut metrics, mut heading) = (Vec::new(), "");
    for line in text.lines().filter(|line| !line.is_empty()) {
        if let Some(text) = line.strip_prefix("# ") {
            heading = text;
            continue;
        }
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let [name, kind, labels, bean, help] = cells[..] else { panic!("a row has five cells: {line}") };
        let kind = match kind {
            "counter" => Kind::Counter,
            "gauge" => Kind::Gauge,
            "text" => Kind::Text,
            "histogram" => Kind::Histogram,
            _ => panic!("a row has a known type: {line}"),
        };
        let bean = (!bean.is_empty()).then(|| Bean::parse(bean).expect("a bean is `domain:key=value,… attribute`"));
        metrics.push(Metric { name, kind, labels: labels.split_whitespace().collect(), help, heading, bean });
    }
    metrics
}
