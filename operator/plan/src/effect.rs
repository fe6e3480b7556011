//! Decides whether a configuration value has any effect on our brokers, using the `support` column of the key table in
//! `ottla-config`.
//!
//! Callers put the field's path in front of the returned text and report it.

use ottla_config::key::{Key, Support};
use ottla_config::value::Value;

/// Returns why a value has no effect. Returns `None` if it has one, or if it is the default.
pub fn why_no_effect(key: &Key, value: &Value) -> Option<String> {
    let is_default = *value == key.default_value();
    match key.support {
        _ if is_default => None,
        Support::NoEffect(why) => Some(format!("has no effect: {why}")),
        Support::NotYet(what) => Some(format!("has no effect yet: {what} is not built")),
        Support::By(_) => None,
    }
}
