//! Checks settings that bound each other, with Kafka's messages: a group's values lie between a minimum and a maximum,
//! and heartbeats are more frequent than session timeouts.

use crate::error::ConfigError;
use crate::values::Values;

use Relation::{AtLeast, AtMost, Below};

/// Returns a complaint for each violated bound.
pub(super) fn check(values: &Values) -> Vec<ConfigError> {
    let mut problems = Vec::new();
    for (left, relation, right) in LIMITS {
        let (a, b) = (values.long(left), values.long(right));
        let (holds, words) = match relation {
            AtLeast => (b <= a, "greater than or equal to"),
            AtMost => (a <= b, "less than or equal to"),
            Below => (a < b, "less than"),
        };
        if !holds {
            problems.push(ConfigError::new(*left, format!("{left} must be {words} {right}")));
        }
    }
    for (key, known) in ASSIGNORS {
        for name in values.list(key).iter().filter(|name| !known.contains(&name.as_str())) {
            let message = format!("Invalid value {name} for configuration {key}: Class cannot be found");
            problems.push(ConfigError { allowed: Some(known.join(", ")), ..ConfigError::new(*key, message) });
        }
    }
    if let Some(name) = values.text(SELECTOR).filter(|name| *name != RACK_AWARE) {
        let message = format!("Invalid value {name} for configuration {SELECTOR}: Class cannot be found");
        problems.push(ConfigError { allowed: Some(RACK_AWARE.to_owned()), ..ConfigError::new(SELECTOR, message) });
    }
    problems
}

const SELECTOR: &str = "replica.selector.class";
/// The selector that ships with Apache Kafka.
const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

enum Relation {
    AtLeast,
    AtMost,
    Below,
}

/// The built-in assignors. Kafka also accepts class names, but Java classes cannot be loaded here.
const ASSIGNORS: &[(&str, &[&str])] = &[
    ("group.consumer.assignors", &["uniform", "range"]),
    ("group.share.assignors", &["simple"]),
    ("group.streams.assignors", &["sticky"]),
];

#[rustfmt::skip] // one rule a line
const LIMITS: &[(&str, Relation, &str)] = &[
    ("group.consumer.max.heartbeat.interval.ms", AtLeast, "group.consumer.min.heartbeat.interval.ms"),
    ("group.consumer.heartbeat.interval.ms", AtLeast, "group.consumer.min.heartbeat.interval.ms"),
    ("group.consumer.heartbeat.interval.ms", AtMost, "group.consumer.max.heartbeat.interval.ms"),
    ("group.consumer.max.session.timeout.ms", AtLeast, "group.consumer.min.session.timeout.ms"),
    ("group.consumer.session.timeout.ms", AtLeast, "group.consumer.min.session.timeout.ms"),
    ("group.consumer.session.timeout.ms", AtMost, "group.consumer.max.session.timeout.ms"),
    ("group.consumer.heartbeat.interval.ms", Below, "group.consumer.session.timeout.ms"),
    ("group.consumer.max.assignment.interval.ms", AtLeast, "group.consumer.min.assignment.interval.ms"),
    ("group.consumer.assignment.interval.ms", AtLeast, "group.consumer.min.assignment.interval.ms"),
    ("group.consumer.assignment.interval.ms", AtMost, "group.consumer.max.assignment.interval.ms"),
    ("group.share.max.heartbeat.interval.ms", AtLeast, "group.share.min.heartbeat.interval.ms"),
    ("group.share.heartbeat.interval.ms", AtLeast, "group.share.min.heartbeat.interval.ms"),
    ("group.share.heartbeat.interval.ms", AtMost, "group.share.max.heartbeat.interval.ms"),
    ("group.share.max.session.timeout.ms", AtLeast, "group.share.min.session.timeout.ms"),
    ("group.share.session.timeout.ms", AtLeast, "group.share.min.session.timeout.ms"),
    ("group.share.session.timeout.ms", AtMost, "group.share.max.session.timeout.ms"),
    ("group.share.heartbeat.interval.ms", Below, "group.share.session.timeout.ms"),
    ("group.share.max.assignment.interval.ms", AtLeast, "group.share.min.assignment.interval.ms"),
    ("group.share.assignment.interval.ms", AtLeast, "group.share.min.assignment.interval.ms"),
    ("group.share.assignment.interval.ms", AtMost, "group.share.max.assignment.interval.ms"),
    ("group.share.delivery.count.limit", AtLeast, "group.share.min.delivery.count.limit"),
    ("group.share.max.delivery.count.limit", AtLeast, "group.share.delivery.count.limit"),
    ("group.share.record.lock.duration.ms", AtLeast, "group.share.min.record.lock.duration.ms"),
    ("group.share.max.record.lock.duration.ms", AtLeast, "group.share.record.lock.duration.ms"),
    ("group.share.partition.max.record.locks", AtLeast, "group.share.min.partition.max.record.locks"),
    ("group.share.max.partition.max.record.locks", AtLeast, "group.share.partition.max.record.locks"),
    ("group.share.max.share.sessions", AtLeast, "group.share.max.size"),
    ("group.streams.max.heartbeat.interval.ms", AtLeast, "group.streams.min.heartbeat.interval.ms"),
    ("group.streams.heartbeat.interval.ms", AtLeast, "group.streams.min.heartbeat.interval.ms"),
    ("group.streams.heartbeat.interval.ms", AtMost, "group.streams.max.heartbeat.interval.ms"),
    ("group.streams.max.session.timeout.ms", AtLeast, "group.streams.min.session.timeout.ms"),
    ("group.streams.session.timeout.ms", AtLeast, "group.streams.min.session.timeout.ms"),
    ("group.streams.session.timeout.ms", AtMost, "group.streams.max.session.timeout.ms"),
    ("group.streams.heartbeat.interval.ms", Below, "group.streams.session.timeout.ms"),
    ("group.streams.max.assignment.interval.ms", AtLeast, "group.streams.min.assignment.interval.ms"),
    ("group.streams.assignment.interval.ms", AtLeast, "group.streams.min.assignment.interval.ms"),
    ("group.streams.assignment.interval.ms", AtMost, "group.streams.max.assignment.interval.ms"),
    ("group.streams.num.standby.replicas", AtMost, "group.streams.max.standby.replicas"),
    ("group.streams.num.warmup.replicas", AtMost, "group.streams.max.warmup.replicas"),
    ("group.streams.task.offset.interval.ms", AtLeast, "group.streams.min.task.offset.interval.ms"),
];
