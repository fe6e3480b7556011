//! The spelling of Strimzi's metrics reporter, and its allow list.

use std::collections::BTreeSet;

use crate::bean::{Bean, COUNT, PERCENTILES, SUM};
use crate::pattern::Pattern;
use crate::table::{self, Kind, Process};

/// The regular expressions that select the served metrics. Each must match a whole name, without the suffix that the
/// metric's type adds.
#[derive(Debug)]
pub struct AllowList(Vec<Pattern>);

/// A metric's name in this spelling.
pub(crate) struct Name {
    /// The name that the allow list is applied to.
    pub(crate) base: String,
    pub(crate) served: String,
    pub(crate) kind: Kind,
}

impl AllowList {
    /// Reads expressions in Java's syntax, separated by commas.
    ///
    /// # Errors
    /// If an expression is invalid. The message names it.
    pub fn parse(text: &str) -> Result<AllowList, String> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let compile = |entry: &str| {
            Pattern::whole(entry).map_err(|error| format!("must be a regular expression; got \"{entry}\" ({error})"))
        };
        entries.map(compile).collect::<Result<_, _>>().map(AllowList)
    }

    /// Returns every name that a list can select in a process.
    pub fn names(process: Process) -> BTreeSet<String> {
        table::metrics(process)
            .iter()
            .filter_map(|metric| Some(name(metric.kind, metric.bean.as_ref()?)?.base))
            .collect()
    }

    pub(crate) fn allows(&mut self, name: &str) -> bool {
        self.0.iter_mut().any(|pattern| pattern.is_match(name))
    }
}

/// Returns the name of a bean's attribute, or `None` if the reporter does not serve it.
pub(crate) fn name(kind: Kind, bean: &Bean) -> Option<Name> {
    let mut words = vec![bean.domain];
    words.extend(bean.keys.iter().map(|(_, value)| *value));
    let (suffix, kind) = match bean.attribute {
        // Every metric of Kafka's own library is a gauge, and a gauge's name must not end in `_total`.
        attribute if !bean.is_yammer() => {
            words.push(attribute.strip_suffix("-total").unwrap_or(attribute));
            (if kind == Kind::Text { "_info" } else { "" }, Kind::Gauge)
        }
        "Value" | PERCENTILES => ("", Kind::Gauge),
        "Count" => ("_total", Kind::Counter),
        COUNT => ("_count", Kind::Counter),
        SUM => ("_sum", Kind::Counter),
        _ => return None,
    };
    let base = words.join("_").to_lowercase().replace(['.', '-'], "_");
    Some(Name { served: format!("{base}{suffix}"), base, kind })
}

/// Returns the name of a label.
pub(crate) fn label(default: &'static str) -> &'static str {
    if default.eq_ignore_ascii_case("clientid") { "client_id" } else { default }
}
