//! Whether a configuration key, with the value that a user gives it, changes anything in our brokers: by the column
//! `honoured` of the table of all keys (`ottla-config`), which is the truth about the brokers of this release.
//!
//! What changes nothing is said to the user with these words behind the path of the field; who says it is elsewhere.

use ottla_config::key::{Honoured, Key};
use ottla_config::value::Value;

/// Why a value has no effect; nothing when it has one, or when it is what holds anyway.
pub(crate) fn why_none(key: &Key, value: &Value) -> Option<String> {
    let is_default = *value == key.default_value();
    match key.honoured {
        _ if is_default => None,
        Honoured::NoEffect(why) => Some(format!("has no effect: {why}")),
        Honoured::NotYet(what) => Some(format!("has no effect yet: {what} is not built")),
        Honoured::By(_) => None,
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
            why_none(key, &key.parse(text).unwrap())
        };
        assert_eq!(of_topic("retention.ms", "5"), None);
        assert_eq!(of_topic("remote.log.copy.disable", "FALSE"), None, "what holds anyway needs no word");
        assert_eq!(
            of_topic("remote.log.copy.disable", "true").unwrap(),
            "has no effect yet: tiered storage is not built"
        );
        let key = catalogue::broker_key("num.network.threads").unwrap();
        assert!(why_none(key, &key.parse("9").unwrap()).unwrap().starts_with("has no effect: "));
    }
}
