//! An omitted key makes no topic keep less or refuse records, unless that resource had set the key.

use ottla_model::names;

use super::*;

/// Returns the controller of brokers that keep a week, and compact at the usual times.
fn controller() -> TopicController {
    let broker_config = names::keys([
        ("log.cleaner.delete.retention.ms", "86400000"),
        ("log.cleaner.min.cleanable.ratio", "0.5"),
        ("log.cleanup.policy", "delete"),
        ("log.message.timestamp.after.max.ms", "3600000"),
        ("log.retention.bytes", "1000"),
        ("log.retention.hours", "168"),
        ("message.max.bytes", "1048588"),
    ]);
    TopicController { broker_config, ..TopicController::default() }
}

/// Gives a resource this `config`, and returns the settings that the topic has afterwards.
fn apply(topic: &mut KafkaTopic, config: &Value, brokers: &mut Brokers) -> Value {
    topic.spec = json!({"config": config}).into();
    run_under(&controller(), topic, &[], brokers);
    assert_eq!(condition(topic), "Ready True");
    json!(brokers.0["t"].config)
}

#[test]
fn a_bare_resource_removes_only_the_settings_without_which_the_topic_keeps_as_much() {
    for (key, value, stays, warns) in [
        ("retention.ms", "-1", true, true),
        ("retention.ms", "604800001", true, true),
        ("retention.ms", "604800000", true, false),
        ("retention.ms", "604799999", false, false),
        ("retention.bytes", "-1", true, true),
        ("retention.bytes", "999", false, false),
        ("cleanup.policy", "compact", true, true),
        ("cleanup.policy", "compact,delete", true, true),
        ("cleanup.policy", "", true, true),
        ("cleanup.policy", "delete", true, false),
        ("delete.retention.ms", "86400001", true, true),
        ("min.cleanable.dirty.ratio", "1.0", true, true),
        ("min.cleanable.dirty.ratio", "0.1", false, false),
        // The defaults of these are unknown.
        ("min.compaction.lag.ms", "1", true, true),
        ("max.compaction.lag.ms", "1", true, true),
        ("message.timestamp.type", "LogAppendTime", true, true),
        ("ottla.trash.retention.ms", "1", true, true),
        ("ottla.trash.retention.ms", "0", false, false),
        ("remote.storage.enable", "true", true, true),
        ("local.retention.ms", "1", true, true),
        ("remote.log.delete.on.disable", "true", false, false),
        ("ottla.deletion.protection", "true", true, false),
        ("max.message.bytes", "7", false, false),
        ("max.message.bytes", "1048588", true, false),
        ("max.message.bytes", "1048589", true, true),
        ("max.decompressed.message.bytes", "2000000", true, true),
        ("message.timestamp.after.max.ms", "3599999", false, false),
        ("message.timestamp.after.max.ms", "9223372036854775807", true, true),
        ("message.timestamp.before.max.ms", "1", true, true),
        // No mirror copies this one by default.
        ("min.insync.replicas", "1", false, false),
    ] {
        let mut topic = resource("t", Value::Null);
        let config = apply(&mut topic, &json!({}), &mut Brokers::with("t", 1, 1, &[(key, value)]));
        let has_warned = messages(topic.status.json()).concat().contains(&format!("omits {key}={value},"));
        assert_eq!((config[key] == value, has_warned), (stays, warns), "{key}={value}");
    }
}

#[test]
fn only_the_resource_that_has_set_a_value_resets_it_by_omission() {
    let forever = json!({"retention.ms": "-1", "cleanup.policy": "compact", "max.message.bytes": "9000000"});
    let (mut owner, mut brokers) = (resource("t", Value::Null), Brokers::default());
    apply(&mut owner, &forever, &mut brokers);

    // These are a successor, one that Strimzi has reconciled, and one that comes from another cluster.
    let mut statuses = [Value::Null, owner.status.json().clone(), owner.status.json().clone()];
    statuses[1].as_object_mut().unwrap().remove("appliedRetention");
    statuses[2]["topicId"] = json!(Uuid::ONE.to_string());
    for status in statuses {
        let mut other = resource("t", Value::Null);
        other.status = status.into();
        assert_eq!(apply(&mut other, &json!({}), &mut brokers), forever);
        assert_eq!(apply(&mut other, &json!({}), &mut brokers), forever, "a value that stays is not its own");
    }

    owner.status = topic_failed(&owner, "the brokers are down", NOW).into();
    assert_eq!(apply(&mut owner, &json!({}), &mut brokers), json!({}));
    brokers.0.get_mut("t").unwrap().config = names::keys([("retention.ms", "-1")]);
    assert_eq!(apply(&mut owner, &json!({}), &mut brokers), json!({"retention.ms": "-1"}), "a client has set it again");
}

#[test]
fn a_value_that_has_replaced_that_of_the_resource_stays() {
    let (mut topic, mut brokers) = (resource("t", Value::Null), Brokers::default());
    apply(&mut topic, &json!({"retention.ms": 5}), &mut brokers);
    brokers.0.get_mut("t").unwrap().config = names::keys([("retention.ms", "-1")]);
    assert_eq!(apply(&mut topic, &json!({}), &mut brokers), json!({"retention.ms": "-1"}));
}
