//! Decides whether a configuration value has any effect on our brokers, using the `support` column of the key table in
//! `ottla-config`.
//!
//! Callers put the field's path in front of the returned text and report it.

use ottla_config::key::{Key, Support};
use ottla_config::value::Value;

/// Returns why a value has no effect. Returns `None` if it has one, or if it is the default.
pub(crate) fn why_no_effect(key: &Key, value: &Value) -> Option<String> {
    let is_default = *value == key.default_value();
    match key.support {
        _ if is_default => None,
        Support::NoEffect(why) => Some(format!("has no effect: {why}")),
        Support::NotYet(what) => Some(format!("has no effect yet: {what} is not built")),
        Support::By(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_config::catalogue;

    #[test]
    fn the_table_and_the_value_decide() {
        let of_topic = |name: &str, text: &str| {
            let key = catalogue::topic_key(name).unwrap();
            why_no_effect(key, &key.parse(text).unwrap())
        };
        assert_eq!(of_topic("retention.ms", "5"), None);
        assert_eq!(of_topic("preallocate", "FALSE"), None, "what holds anyway needs no word");
        let key = catalogue::broker_key("transaction.two.phase.commit.enable").unwrap();
        assert_eq!(
            why_no_effect(key, &key.parse("true").unwrap()).unwrap(),
            "has no effect yet: two-phase commit is not built"
        );
        let key = catalogue::broker_key("num.network.threads").unwrap();
        assert!(why_no_effect(key, &key.parse("9").unwrap()).unwrap().starts_with("has no effect: "));
    }
}
