//! A page in Prometheus' text format.
//!
//! Values may be added in any order; the page groups them by metric. A process keeps its page between scrapes, because
//! the page remembers how the user's rules have named each series (`renamed`).

mod renamed;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write;

use self::renamed::RenamedSeries;
use crate::bean::{self, PERCENTILES};
use crate::reporter::{self, AllowList};
use crate::rules::Rules;
use crate::table::{self, Kind, Metric, Process};

/// How the metrics that have a bean in Kafka are named. All others always have their default names.
#[derive(Debug, Default)]
pub enum Spelling {
    /// The names of the table, which are mostly those that Strimzi's example rules produce.
    #[default]
    Default,
    /// As by Strimzi's metrics reporter.
    Reporter(AllowList),
    /// As by the JMX exporter.
    Exporter(Rules),
}

/// A value of a metric.
pub trait Number {
    /// Converts the value to the only type that Prometheus has.
    fn to_f64(self) -> f64;
}

/// The metrics of one process.
#[derive(Debug)]
pub struct Page {
    rows: Vec<Row>,
    places: BTreeMap<&'static str, usize>,
    /// The row that was used last. Most values go to the same row as the previous one.
    last: usize,
    renamed: Option<RenamedSeries>,
    foreign: String,
}

#[derive(Debug)]
struct Row {
    metric: &'static Metric,
    route: Route,
    lines: String,
}

/// What happens to the values of a metric.
#[derive(Debug)]
enum Route {
    Written { name: Cow<'static, str>, kind: Kind, labels: Vec<&'static str>, values: Values },
    Renamed,
    Dropped,
}

/// How the values of labels are written.
#[derive(Clone, Copy, Debug)]
enum Values {
    Unchanged,
    /// With JMX's quotes.
    Quoted,
    /// Without the trailing zero of the quantile `0.50`.
    ShortQuantile,
}

impl Page {
    /// Creates an empty page.
    pub fn new(process: Process, mut spelling: Spelling) -> Page {
        let metrics = table::metrics(process);
        let row = |metric| Row { metric, route: route(process, metric, &mut spelling), lines: String::new() };
        let rows = metrics.iter().map(row).collect();
        let places = metrics.iter().enumerate().map(|(place, metric)| (metric.name, place)).collect();
        let renamed = match spelling {
            Spelling::Exporter(rules) => Some(RenamedSeries::new(rules, metrics)),
            Spelling::Default | Spelling::Reporter(_) => None,
        };
        Page { rows, places, last: 0, renamed, foreign: String::new() }
    }

    /// Adds a sample under the metric's default name. `labels` has a value for each label of the table; an empty value
    /// omits its label.
    pub fn add(&mut self, name: &str, labels: &[&str], value: impl Number) {
        self.add_sample(name, "", labels, None, value.to_f64());
    }

    /// Adds a histogram. `buckets` has each upper bound in ascending order, with the number of values up to that bound.
    pub fn add_histogram(
        &mut self,
        name: &str,
        labels: &[&str],
        buckets: impl IntoIterator<Item = (f64, u64)>,
        (count, sum): (u64, f64),
    ) {
        for (bound, count) in buckets.into_iter().chain([(f64::INFINITY, count)]) {
            self.add_sample(name, "_bucket", labels, Some(bound), count as f64);
        }
        self.add_sample(name, "_sum", labels, None, sum);
        self.add_sample(name, "_count", labels, None, count as f64);
    }

    /// Adds lines that are already in the text format, for metrics whose names are chosen by clients.
    pub fn add_foreign(&mut self, lines: &str) {
        self.foreign.push_str(lines);
    }

    /// Returns the text, and empties the page for the next scrape. Metrics without samples are left out.
    pub fn finish(&mut self) -> String {
        let mut text = String::new();
        for row in self.rows.iter_mut().filter(|row| !row.lines.is_empty()) {
            if let Route::Written { name, kind, .. } = &row.route {
                write_head(&mut text, name, Some(*kind), row.metric.help);
                text.push_str(&std::mem::take(&mut row.lines));
            }
        }
        if let Some(renamed) = &mut self.renamed {
            renamed.finish(&mut text);
        }
        text + &std::mem::take(&mut self.foreign)
    }

    fn add_sample(&mut self, name: &str, suffix: &str, given: &[&str], bound: Option<f64>, value: f64) {
        if self.rows[self.last].metric.name != name {
            let place = self.places.get(name);
            debug_assert!(place.is_some(), "{name} is missing in lib/core/metrics/table");
            let Some(place) = place else { return };
            self.last = *place;
        }
        let Row { metric, route, lines } = &mut self.rows[self.last];
        debug_assert_eq!(metric.labels.len(), given.len(), "{name} has the labels {:?}", metric.labels);
        debug_assert_eq!(metric.kind == Kind::Histogram, !suffix.is_empty(), "{name} has another type");
        match (&*route, &mut self.renamed) {
            (Route::Written { name, labels, values, .. }, _) => {
                lines.push_str(name);
                lines.push_str(suffix);
                let start = lines.len();
                for (place, (label, text)) in labels.iter().zip(given).enumerate() {
                    let is_text = metric.kind == Kind::Text && place + 1 == labels.len();
                    let text = match values {
                        Values::Quoted if !is_text => bean::quoted(text),
                        Values::ShortQuantile if *label == "quantile" => Cow::Borrowed(text.trim_end_matches('0')),
                        _ => Cow::Borrowed(*text),
                    };
                    write_label(lines, start, label, &text);
                }
                if let Some(bound) = bound {
                    let mut text = String::new();
                    write_number(&mut text, bound);
                    write_label(lines, start, "le", &text);
                }
                write_value(lines, start, value);
            }
            (Route::Renamed, Some(renamed)) => renamed.add(self.last, given, value),
            (Route::Renamed | Route::Dropped, _) => {}
        }
    }
}

fn route(process: Process, metric: &'static Metric, spelling: &mut Spelling) -> Route {
    let default = |values| Route::Written {
        name: Cow::Borrowed(metric.name),
        kind: metric.kind,
        labels: metric.labels.clone(),
        values,
    };
    let Some(bean) = &metric.bean else { return default(Values::Unchanged) };
    match spelling {
        Spelling::Default if process == Process::Worker => default(Values::Quoted),
        Spelling::Default => default(Values::Unchanged),
        Spelling::Exporter(_) => Route::Renamed,
        Spelling::Reporter(allowed) => {
            let Some(name) = reporter::name(metric.kind, bean).filter(|name| allowed.allows(&name.base)) else {
                return Route::Dropped;
            };
            // The reporter takes the labels of Yammer's metrics from their beans.
            let values = match bean.attribute {
                PERCENTILES => Values::ShortQuantile,
                _ if bean.is_yammer() => Values::Quoted,
                _ => Values::Unchanged,
            };
            Route::Written { name: name.served.into(), kind: name.kind, labels: metric.reporter_labels(), values }
        }
    }
}

fn write_head(text: &mut String, name: &str, kind: Option<Kind>, help: &str) {
    let (kind, help) = (kind.map_or("untyped", Kind::as_str), help.replace('\\', "\\\\").replace('\n', "\\n"));
    // Writing to a string cannot fail.
    let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
}

/// Appends a label, unless its value is empty. The labels of this line begin at `start`.
fn write_label(line: &mut String, start: usize, name: &str, value: &str) {
    if value.is_empty() {
        return;
    }
    line.push(if line.len() == start { '{' } else { ',' });
    line.push_str(name);
    line.push_str("=\"");
    if value.bytes().any(|byte| matches!(byte, b'\\' | b'"' | b'\n')) {
        line.push_str(&value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"));
    } else {
        line.push_str(value);
    }
    line.push('"');
}

/// Ends a line whose labels begin at `start`.
fn write_value(line: &mut String, start: usize, value: f64) {
    line.push_str(if line.len() == start { " " } else { "} " });
    write_number(line, value);
    line.push('\n');
}

fn write_number(text: &mut String, value: f64) {
    // Writing to a string cannot fail. Integers are several times faster to write.
    let _ = match value as i64 {
        _ if value.is_infinite() => text.write_str(if 0.0 < value { "+Inf" } else { "-Inf" }),
        integer if integer as f64 == value => write!(text, "{integer}"),
        _ => write!(text, "{value}"),
    };
}

macro_rules! numbers {
    ($($integer:ty),*) => {$(
        impl Number for $integer {
            fn to_f64(self) -> f64 {
                self as f64
            }
        }
    )*};
}

numbers!(u8, u16, u32, u64, u128, usize, i16, i32, i64);

impl Number for f64 {
    fn to_f64(self) -> f64 {
        self
    }
}

impl Number for bool {
    fn to_f64(self) -> f64 {
        f64::from(self)
    }
}
