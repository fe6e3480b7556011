//! Writes YAML that kubectl reads back unchanged.
//!
//! `serde_yaml` follows YAML 1.2, so it leaves texts such as `yes` and `1_000` without quotes, and it has no way to ask
//! for them. Such texts are therefore wrapped in a marker, which is then replaced by a quote.

use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::Dialect;
use crate::scalar::Scalar;

/// Formats a value as one document, without a separator.
pub fn write(value: &Value) -> String {
    // The marker has a longer run of one letter than any text in the value.
    let longest = value.to_string().split(|letter| letter != 'Z').map(str::len).max().unwrap_or(0);
    let marker = format!("Q{}", "Z".repeat(longest + 1));
    let text = serde_yaml::to_string(&Marked { value, marker: &marker }).expect("a tree of plain values is YAML");
    text.replace(&marker, "'")
}

struct Marked<'a> {
    value: &'a Value,
    marker: &'a str,
}

impl Serialize for Marked<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let marker = self.marker;
        let mark = |text: &str| match Scalar::plain(text, Dialect::Kubectl) {
            Scalar::Text(text) if text != "<<" => text,
            _ => format!("{marker}{text}{marker}"),
        };
        match self.value {
            Value::String(text) => serializer.serialize_str(&mark(text)),
            Value::Array(elements) => serializer.collect_seq(elements.iter().map(|value| Marked { value, marker })),
            Value::Object(entries) => {
                serializer.collect_map(entries.iter().map(|(key, value)| (mark(key), Marked { value, marker })))
            }
            plain => plain.serialize(serializer),
        }
    }
}
