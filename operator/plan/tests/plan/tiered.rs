//! Tiered storage in a running cluster: its removal, and a store that fails.

use ottla_config::broker::tiered::STORE_FAILURES;
use ottla_plan::question::Setting;
use serde_json::{Value, json};

use crate::support::{built, messages, smallest, with};

fn section() -> Value {
    let config = json!({"storage.backend.class": "S3Storage", "storage.s3.bucket.name": "old"});
    json!({"type": "custom", "remoteStorageManager": {"config": config}})
}

#[test]
fn tiered_storage_stays_until_no_topic_uses_it() {
    let (mut namespace, tiered) = built(&with(&smallest(), "/kafka/tieredStorage", section()));
    let mut kafka = with(&tiered, "/kafka/tieredStorage", Value::Null);
    namespace.tiered_topics = vec!["archive".to_owned()];
    assert_eq!(messages(&namespace.plan(&tiered, &[]).status), [""; 0]);
    for (silence, expected) in [(Some("timed out"), "(timed out)"), (None, "(found 1, such as archive)")] {
        namespace.silence = silence.map(str::to_owned);
        let plan = namespace.plan(&kafka, &[]);
        assert!(messages(&plan.status).concat().contains(expected), "{:?}", plan.status);
        assert!(plan.actions.is_empty() && plan.access.is_some(), "{:?}", plan.actions);
    }
    namespace.tiered_topics.clear();
    assert!(!namespace.converge(&mut kafka, &mut [])[0].actions.is_empty());
    assert_eq!(messages(kafka.status.json()), [""; 0]);
}

#[test]
fn a_store_that_a_broker_cannot_use_is_a_warning() {
    let (mut namespace, kafka) = built(&with(&smallest(), "/kafka/tieredStorage", section()));
    let value = Some("requests to the store keep failing: AccessDenied".to_owned());
    namespace.failures.insert(STORE_FAILURES.to_owned(), Setting { value, is_dynamic: false, is_per_broker: false });
    let plan = namespace.plan(&kafka, &[]);
    let shown = messages(&plan.status).concat();
    assert!(shown.contains("spec.kafka.tieredStorage: pod ") && shown.contains("AccessDenied"), "{shown}");
    assert!(plan.actions.is_empty(), "{:?}", plan.actions);
    namespace.failures.clear();
    assert_eq!(messages(&namespace.plan(&kafka, &[]).status), [""; 0]);
}
