//! Times as Kubernetes writes them: RFC 3339, in whole seconds.

use k8s_openapi::jiff;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

/// Formats a time.
pub fn text_of(time: Timestamp) -> String {
    let time = jiff::Timestamp::from_millisecond(time.0).unwrap_or_default();
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Parses a field that holds a time.
pub fn time_of(field: &Value) -> Option<Timestamp> {
    parse(field.as_str()?)
}

/// Parses a time.
pub fn parse(text: &str) -> Option<Timestamp> {
    let time: jiff::Timestamp = text.parse().ok()?;
    Some(Timestamp(time.as_millisecond()))
}
