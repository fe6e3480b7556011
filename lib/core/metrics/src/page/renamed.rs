//! The series that the user's rules have named. The rules run when a series first appears; a series is forgotten after a
//! scrape without it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{write_head, write_label, write_value};
use crate::bean;
use crate::rules::Rules;
use crate::table::{Kind, Metric};

/// Ends each label value in the key of a series. The few values that clients choose could contain it; it is replaced there.
const END: char = '\0';

#[derive(Debug)]
pub(super) struct RenamedSeries {
    rules: Rules,
    metrics: &'static [Metric],
    /// For each metric, its series by the values of their labels.
    known: Vec<BTreeMap<Box<str>, Known>>,
    /// The families by name, which their series share.
    families: BTreeMap<String, Arc<Family>>,
    /// A buffer, so that looking up a series allocates nothing.
    key: String,
}

#[derive(Debug)]
struct Known {
    /// The value in this scrape.
    value: Option<f64>,
    /// One for each attribute that a rule has matched.
    served: Box<[Served]>,
}

#[derive(Debug)]
struct Family {
    name: String,
    kind: Option<Kind>,
    help: String,
}

#[derive(Debug)]
struct Served {
    family: Arc<Family>,
    /// The labels in the text format, without the closing brace.
    labels: Box<str>,
    value: Option<f64>,
    factor: f64,
    /// Which of the metric's attributes this is.
    attribute: usize,
}

/// A line of the page, and the series that it comes from.
struct Line<'a> {
    served: &'a Served,
    value: f64,
    metric: &'static Metric,
    key: &'a str,
}

impl RenamedSeries {
    pub(super) fn new(rules: Rules, metrics: &'static [Metric]) -> RenamedSeries {
        let known = metrics.iter().map(|_| BTreeMap::new()).collect();
        RenamedSeries { rules, metrics, known, families: BTreeMap::new(), key: String::new() }
    }

    pub(super) fn add(&mut self, place: usize, labels: &[&str], value: f64) {
        self.key.clear();
        for label in labels {
            self.key.extend(label.chars().map(|one| if one == END { char::REPLACEMENT_CHARACTER } else { one }));
            self.key.push(END);
        }
        if let Some(known) = self.known[place].get_mut(self.key.as_str()) {
            known.value = Some(value);
            return;
        }
        let (metric, mut served) = (&self.metrics[place], Vec::new());
        for (attribute, bean) in bean::attributes(metric, labels).iter().enumerate() {
            let Some(renamed) = self.rules.rename(bean) else { continue };
            let family = self.families.entry(renamed.name).or_insert_with_key(|name| {
                let help = renamed.help.unwrap_or_else(|| metric.help.to_owned());
                Arc::new(Family { name: name.clone(), kind: renamed.kind, help })
            });
            let mut labels = String::new();
            renamed.labels.iter().for_each(|(name, value)| write_label(&mut labels, 0, name, value));
            let (family, value, factor) = (Arc::clone(family), renamed.value, renamed.factor);
            served.push(Served { family, labels: labels.into(), value, factor, attribute });
        }
        self.known[place].insert(self.key.as_str().into(), Known { value: Some(value), served: served.into() });
    }

    /// Writes the series of this scrape, and forgets all others.
    pub(super) fn finish(&mut self, text: &mut String) {
        self.known.iter_mut().for_each(|series| series.retain(|_, known| known.value.is_some()));
        self.families.retain(|_, family| 1 < Arc::strong_count(family));
        let mut lines = Vec::new();
        for (metric, series) in self.metrics.iter().zip(&mut self.known) {
            for (key, Known { value, served }) in series {
                let (measured, key) = (value.take().unwrap_or_default(), &**key);
                let value = |served: &Served| served.value.unwrap_or(measured) * served.factor;
                lines.extend(served.iter().map(|served| Line { served, value: value(served), metric, key }));
            }
        }
        lines.sort_by_key(|line| (line.served.family.name.as_str(), &*line.served.labels));
        for lines in lines.chunk_by(|a, b| Arc::ptr_eq(&a.served.family, &b.served.family)) {
            write_family(text, lines);
        }
    }
}

fn write_family(text: &mut String, lines: &[Line<'_>]) {
    let Family { name, kind, help } = &*lines[0].served.family;
    write_head(text, name, *kind, help);
    // As in the exporter, a further label tells series apart that the rules have given the same name and labels.
    let is_ambiguous = lines.windows(2).any(|pair| pair[0].served.labels == pair[1].served.labels);
    for line in lines {
        text.push_str(name);
        let start = text.len();
        text.push_str(&line.served.labels);
        if is_ambiguous {
            let labels: Vec<&str> = line.key.split_terminator(END).collect();
            let attribute = &bean::attributes(line.metric, &labels)[line.served.attribute];
            write_label(text, start, "_objectname", &(attribute.bean_name() + &attribute.name));
        }
        write_value(text, start, line.value);
    }
}
