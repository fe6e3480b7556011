//! Removing tiered storage from a running cluster.

use serde_json::{Value, json};

use crate::support::{built, messages, smallest, with};

#[test]
fn tiered_storage_stays_until_no_topic_uses_it() {
    let config = json!({"storage.backend.class": "S3Storage", "storage.s3.bucket.name": "old"});
    let section = json!({"type": "custom", "remoteStorageManager": {"config": config}});
    let (mut namespace, tiered) = built(&with(&smallest(), "/kafka/tieredStorage", section));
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
    assert_eq!(messages(&kafka.status), [""; 0]);
}
