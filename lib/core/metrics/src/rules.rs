//! The user's configuration of the JMX exporter, applied to the beans that our metrics have in Kafka.
//!
//! This file names one attribute as the exporter 1.6 does. `read` parses the configuration, and `object_name` has the
//! patterns of its include and exclude lists.

mod object_name;
mod read;

use self::object_name::ObjectName;
use crate::bean::{self, Attribute};
use crate::pattern::{Pattern, Template};
use crate::table::{self, Kind, Process};

/// What rules see in place of a number. They run once for each series, so they cannot depend on its value.
const ANY_NUMBER: &str = "918273645";

/// A configuration of the JMX exporter.
#[derive(Debug, Default)]
pub struct Rules {
    rules: Vec<Rule>,
    lowercases_names: bool,
    lowercases_labels: bool,
    infers_counters: bool,
    /// `None` includes every bean.
    included: Option<Vec<ObjectName>>,
    excluded: Vec<ObjectName>,
    included_attributes: Vec<(ObjectName, Vec<String>)>,
    excluded_attributes: Vec<(ObjectName, Vec<String>)>,
    warnings: Vec<String>,
}

#[derive(Debug, Default)]
struct Rule {
    /// Its index in the configuration, and the text of its pattern.
    source: (usize, String),
    pattern: Option<Pattern>,
    name: Option<Template>,
    help: Option<Template>,
    labels: Vec<(Template, Template)>,
    value: Option<Template>,
    factor: Option<f64>,
    /// `None` is untyped.
    kind: Option<Kind>,
    snake_cases_attribute: bool,
}

/// The series that a rule makes of an attribute.
#[derive(Debug)]
pub(crate) struct Renamed {
    pub(crate) name: String,
    pub(crate) kind: Option<Kind>,
    pub(crate) help: Option<String>,
    /// Sorted by name.
    pub(crate) labels: Vec<(String, String)>,
    /// The value that replaces the attribute's.
    pub(crate) value: Option<f64>,
    pub(crate) factor: f64,
}

impl Rules {
    /// Returns a message for each part of the configuration that is not supported, and so has no effect.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns the index and pattern of each rule that asks for beans which the process does not have, or `None` if
    /// all rules do.
    ///
    /// Rules for any type of Kafka's or Strimzi's beans are left out. Strimzi's examples consist of such rules, and their
    /// author did not ask for a particular metric.
    pub fn unmatched(&self, process: Process) -> Option<Vec<(usize, &str)>> {
        let metrics = table::metrics(process);
        let mut keys: Vec<&str> =
            metrics.iter().flat_map(|metric| &metric.labels).flat_map(|label| [*label, bean::key(label)]).collect();
        keys.sort_unstable();
        keys.dedup();
        let mut attributes = Vec::new();
        for metric in metrics {
            let example = |label: &&str| if *label == "quantile" { "0.99" } else { "a" };
            attributes.extend(bean::attributes(metric, &metric.labels.iter().map(example).collect::<Vec<_>>()));
            if metric.labels == ["topic"] {
                // The total over all topics.
                attributes.extend(bean::attributes(metric, &[""]));
            }
        }
        let matches = |rule: &Rule| {
            let Ok(mut pattern) = Pattern::anywhere(&with_any_values(&rule.source.1, &keys)) else { return true };
            attributes.iter().any(|attribute| pattern.is_match(&rule.subject(&attribute.bean_name(), attribute)))
        };
        let is_general =
            |text: &str| (text.starts_with("kafka") || text.starts_with("strimzi")) && text.contains("<type=(.+)");
        let unmatched = self.rules.iter().filter(|rule| !is_general(&rule.source.1) && !matches(rule));
        // The last rules are the most general ones.
        let matches_any = self.rules.is_empty() || self.rules.iter().rev().any(&matches);
        matches_any.then(|| unmatched.map(|rule| (rule.source.0, rule.source.1.as_str())).collect())
    }

    /// Applies the first rule that matches. Returns `None` if the attribute is not served.
    pub(crate) fn rename(&mut self, attribute: &Attribute<'_>) -> Option<Renamed> {
        if !self.includes(attribute) {
            return None;
        }
        let bean = attribute.bean_name();
        let (place, subject, captures) = self.rules.iter_mut().enumerate().find_map(|(place, rule)| {
            let subject = rule.subject(&bean, attribute);
            let captures = match &mut rule.pattern {
                Some(pattern) => Some(pattern.captures(&subject)?),
                None => None,
            };
            Some((place, subject, captures))
        })?;
        let (rule, expand) = (&self.rules[place], |template: &Template| template.expand(&subject, captures.as_ref()));
        let value = match rule.value.as_ref().map(expand).filter(|value| value != ANY_NUMBER) {
            Some(value) => Some(value.trim().parse().ok()?),
            None if attribute.text.is_some() => return None,
            None => None,
        };
        let (name, labels): (String, Vec<(String, String)>) = match &rule.name {
            Some(name) => {
                (expand(name), rule.labels.iter().map(|(name, value)| (expand(name), expand(value))).collect())
            }
            None => (
                format!("{}_{}_{}", attribute.domain, attribute.keys[0].1, rule.attribute_name(attribute)),
                attribute.keys[1..].iter().map(|(key, value)| ((*key).to_owned(), value.to_string())).collect(),
            ),
        };
        // Prometheus rejects a whole page for one label with a colon, with the name `__name__`, or that occurs twice.
        let label = |(name, value): (String, String)| (safe(&name.replace(':', "_"), self.lowercases_labels), value);
        let mut labels: Vec<_> = labels.into_iter().map(label).collect();
        labels.retain(|(name, value)| !name.is_empty() && !value.is_empty());
        labels.sort();
        labels.dedup_by(|a, b| a.0 == b.0);
        let name = safe(&name, self.lowercases_names);
        if name.is_empty() || name.contains(ANY_NUMBER) || labels.iter().any(|(_, value)| value.contains(ANY_NUMBER)) {
            return None;
        }
        let kind = if self.infers_counters && name.ends_with("_total") { Some(Kind::Counter) } else { rule.kind };
        let (help, factor) = (rule.help.as_ref().map(expand), rule.factor.unwrap_or(1.0));
        Some(Renamed { name: with_suffix(&name, kind), kind, help, labels, value, factor })
    }

    fn includes(&self, attribute: &Attribute<'_>) -> bool {
        let matches = |name: &ObjectName| name.matches(attribute);
        let lists = |(name, attributes): &(ObjectName, Vec<String>)| {
            name.matches(attribute) && attributes.iter().any(|listed| *listed == attribute.name)
        };
        self.included.as_ref().is_none_or(|names| names.iter().any(matches))
            && !self.excluded.iter().any(matches)
            && !self.excluded_attributes.iter().any(lists)
            && (self.included_attributes.is_empty() || self.included_attributes.iter().any(lists))
    }
}

impl Rule {
    /// Returns the text that the pattern is matched against.
    fn subject(&self, bean: &str, attribute: &Attribute<'_>) -> String {
        [bean, &self.attribute_name(attribute), ": ", attribute.text.unwrap_or(ANY_NUMBER)].concat()
    }

    fn attribute_name(&self, attribute: &Attribute<'_>) -> String {
        if !self.snake_cases_attribute {
            return attribute.name.to_string();
        }
        let (mut name, mut is_in_word) = (String::new(), false);
        for one in attribute.name.chars() {
            if is_in_word && one.is_ascii_uppercase() {
                name.push('_');
            }
            name.push(one.to_ascii_lowercase());
            is_in_word = !one.is_ascii_uppercase() && one != '_';
        }
        name
    }
}

/// Makes a pattern accept any value for these keys, so that a rule for one topic matches an example with another.
/// A rule for attributes of any name is made to accept all attributes, so that only its bean counts.
fn with_any_values(pattern: &str, keys: &[&str]) -> String {
    let pattern = pattern.find("><>(.+").map_or(pattern, |end| &pattern[..end + "><>".len()]);
    let mut parts = Vec::new();
    for part in pattern.split(", ") {
        parts.push(match part.split_once('=').filter(|(key, _)| keys.contains(key)) {
            Some((key, value)) => format!("{key}=.*{}", value.find("><").map_or("", |end| &value[end..])),
            None => part.to_owned(),
        });
    }
    parts.join(", ")
}

/// Replaces each run of underscores and of characters that a name must not have by one underscore.
fn safe(name: &str, lowercases: bool) -> String {
    let mut safe = String::from(if name.starts_with(|first: char| first.is_ascii_digit()) { "_" } else { "" });
    for one in name.chars() {
        if one.is_ascii_alphanumeric() || one == ':' {
            safe.push(if lowercases { one.to_ascii_lowercase() } else { one });
        } else if !safe.ends_with('_') {
            safe.push('_');
        }
    }
    safe
}

/// Removes the suffixes that Prometheus' Java client reserves, and adds that of a counter.
fn with_suffix(mut name: &str, kind: Option<Kind>) -> String {
    const RESERVED: [&str; 4] = ["_total", "_created", "_bucket", "_info"];
    while let Some(stem) = RESERVED.iter().find_map(|suffix| name.strip_suffix(suffix)).filter(|stem| !stem.is_empty())
    {
        name = stem;
    }
    [name, if kind == Some(Kind::Counter) { "_total" } else { "" }].concat()
}
