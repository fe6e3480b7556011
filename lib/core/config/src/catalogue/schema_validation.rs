//! The topic keys of schema validation, under Confluent's and Redpanda's names.
//!
//! Apache Kafka does not have them. They are hidden unless they are set, so other topics are described as in Kafka.

use crate::key::{Key, boolean, string};

const STRATEGIES: &[&str] = &[
    "TopicNameStrategy",
    "RecordNameStrategy",
    "TopicRecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

pub(super) const TOPIC: &[Key] = &[
    switch("confluent.key.schema.validation").doc("Whether every key that is not null needs a registered schema id."),
    strategy("confluent.key.subject.name.strategy").doc("The subject under which a key's schema must be registered."),
    switch("confluent.value.schema.validation")
        .doc("Whether every value that is not null needs a registered schema id."),
    strategy("confluent.value.subject.name.strategy")
        .doc("The subject under which a value's schema must be registered."),
    switch("redpanda.key.schema.id.validation").doc("Redpanda's name for confluent.key.schema.validation."),
    strategy("redpanda.key.subject.name.strategy").doc("Redpanda's name for confluent.key.subject.name.strategy."),
    switch("redpanda.value.schema.id.validation").doc("Redpanda's name for confluent.value.schema.validation."),
    strategy("redpanda.value.subject.name.strategy").doc("Redpanda's name for confluent.value.subject.name.strategy."),
];

const fn switch(name: &'static str) -> Key {
    boolean(name, false).cluster_wide().internal().by("schema validation")
}

const fn strategy(name: &'static str) -> Key {
    string(name, "TopicNameStrategy").one_of(STRATEGIES).cluster_wide().internal().by("schema validation")
}
