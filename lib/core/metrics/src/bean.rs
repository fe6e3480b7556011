//! The identity that a series has in Kafka: a JMX bean and one of its attributes. Both of Strimzi's spellings derive
//! their names from it.

use std::borrow::Cow;

use crate::table::{Kind, Metric};

/// A bean of the table, such as `kafka.log:type=Log,name=Size Value`. The metric's labels are its further keys.
#[derive(Debug)]
pub(crate) struct Bean {
    pub(crate) text: &'static str,
    pub(crate) domain: &'static str,
    pub(crate) keys: Vec<(&'static str, &'static str)>,
    /// One attribute, several with the same value separated by commas, or one of the parts of a histogram.
    pub(crate) attribute: &'static str,
}

/// The percentiles of one of Kafka's histograms. The metric's last label is the quantile.
pub(crate) const PERCENTILES: &str = "histogram.Percentile";
/// The number of values of a histogram.
pub(crate) const COUNT: &str = "histogram.Count";
/// The sum of a histogram's values. JMX does not show it.
pub(crate) const SUM: &str = "histogram.Sum";

/// One attribute of one bean.
#[derive(Debug)]
pub(crate) struct Attribute<'a> {
    pub(crate) domain: &'static str,
    /// The keys in Kafka's order, with their values quoted as in JMX.
    pub(crate) keys: Vec<(&'static str, Cow<'a, str>)>,
    pub(crate) name: Cow<'static, str>,
    /// The value, if it is text.
    pub(crate) text: Option<&'a str>,
}

impl Bean {
    pub(crate) fn parse(text: &'static str) -> Option<Bean> {
        let (name, attribute) = text.split_once(' ')?;
        let (domain, keys) = name.split_once(':')?;
        let keys = keys.split(',').map(|key| key.split_once('=')).collect::<Option<_>>()?;
        Some(Bean { text, domain, keys, attribute })
    }

    /// Returns whether Kafka keeps this metric in its older library, Yammer, whose beans have a key `name`.
    pub(crate) fn is_yammer(&self) -> bool {
        self.keys.iter().any(|(key, _)| *key == "name")
    }
}

impl Attribute<'_> {
    /// Returns the bean as the JMX exporter shows it to rules: `domain<key=value, key=value><>`.
    pub(crate) fn bean_name(&self) -> String {
        let keys: Vec<String> = self.keys.iter().map(|(key, value)| format!("{key}={value}")).collect();
        format!("{}<{}><>", self.domain, keys.join(", "))
    }
}

/// Returns the attributes that hold the series with these label values. An empty value omits its key.
pub(crate) fn attributes<'a>(metric: &Metric, values: &[&'a str]) -> Vec<Attribute<'a>> {
    let Some(bean) = &metric.bean else { return Vec::new() };
    let (values, last) = match values.split_last() {
        Some((last, others)) if metric.kind == Kind::Text || bean.attribute == PERCENTILES => (others, *last),
        _ => (values, ""),
    };
    let names: Vec<Cow<'static, str>> = match bean.attribute {
        PERCENTILES => vec![format!("{}thPercentile", last.trim_start_matches("0.")).into()],
        COUNT => vec!["Count".into()],
        SUM => Vec::new(),
        names => names.split(',').map(Cow::Borrowed).collect(),
    };
    let mut keys: Vec<_> = bean.keys.iter().map(|(key, value)| (*key, Cow::Borrowed(*value))).collect();
    let labels =
        metric.labels.iter().zip(values).filter(|(label, value)| !value.is_empty() && !metric.is_in_bean(label));
    keys.extend(labels.map(|(label, value)| (if bean.is_yammer() { *label } else { key(label) }, quoted(value))));
    let text = (metric.kind == Kind::Text).then_some(last);
    names.into_iter().map(|name| Attribute { domain: bean.domain, keys: keys.clone(), name, text }).collect()
}

/// Returns the key of a bean that a label stands for. The keys of Yammer's beans equal their labels.
pub(crate) fn key(label: &'static str) -> &'static str {
    if matches!(label, "clientid" | "clientId" | "client_id") { "client-id" } else { label }
}

/// Quotes a value as Kafka's `Sanitizer.jmxSanitize` does. Strimzi's dashboards for MirrorMaker match those quotes.
pub(crate) fn quoted(value: &str) -> Cow<'_, str> {
    if value.chars().all(|one| one.is_ascii_alphanumeric() || "_-%. \t".contains(one)) {
        return Cow::Borrowed(value);
    }
    let mut text = String::from('"');
    for one in value.chars() {
        match one {
            '\n' => text.push_str("\\n"),
            '\\' | '"' | '*' | '?' => text.extend(['\\', one]),
            _ => text.push(one),
        }
    }
    Cow::Owned(text + "\"")
}
