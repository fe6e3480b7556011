//! A topic's overrides of the broker's settings.

use ottla_config::{Properties, TopicConfig, Values, validate_topic_configs};

#[test]
fn overrides_from_kafka_3_stay_usable_but_cannot_be_set_anew() {
    let old: Properties = [("message.format.version", "3.0"), ("segment.bytes", "4096")].into_iter().collect();
    let defaults = Values::parse(&Properties::new()).0;
    assert_eq!(TopicConfig::of_broker(&defaults).with_overrides(&old).0.segment_bytes, 4096);
    let is_accepted = |(key, value): (&str, &str)| {
        let mut new = old.clone();
        new.set(key, value);
        validate_topic_configs(&old, &new, &defaults).is_ok()
    };
    let changes = [("retention.ms", "5"), ("segment.bytes", "8192"), ("message.format.version", "2.8")];
    assert_eq!(changes.map(is_accepted), [true, false, false]);
}
