//! Statuses and events against a fake API server.

use ottla_crds::raw::Kafka;

use super::*;
use crate::fake_api::{NAMESPACE, Server};

#[tokio::test]
async fn a_field_that_the_definition_lacks_causes_no_further_writes() {
    let (server, stored) = (Server::start().await, json!({"phase": "Ready"}));
    let answer = |status: &Value| json!({"metadata": {"name": "c", "namespace": NAMESPACE}, "status": status});
    server.state().fixed.insert("PATCH kafkas/c/status".to_owned(), answer(&stored));
    let (client, mut kafka) = (server.context().client, Kafka::new(NAMESPACE, "c", json!({})));
    kafka.status = stored.into();
    let writes_after = async |planned: &Value| {
        status(&client, Owner::from(&kafka), planned).await.unwrap();
        server.state().count("PATCH kafkas/status")
    };
    let planned = json!({"phase": "Ready", "unknown": 1});
    assert_eq!([writes_after(&planned).await, writes_after(&planned).await], [1, 1]);

    // The next write shows that the definition has been upgraded.
    let changed = json!({"phase": "Updating", "unknown": 1});
    server.state().fixed.insert("PATCH kafkas/c/status".to_owned(), answer(&changed));
    assert_eq!([writes_after(&changed).await, writes_after(&planned).await], [2, 3]);
}

#[tokio::test]
async fn only_events_with_the_same_note_form_a_series() {
    let (server, kafka) = (Server::start().await, Kafka::new(NAMESPACE, "c", json!({})));
    let context = server.context();
    for note in ["pod c-0 is down", "pod c-1 is down", "pod c-0 is down"] {
        event(&context, Owner::from(&kafka), EventType::Warning, "PodDown", "Apply", note.to_owned(), None).await;
    }
    let state = server.state();
    assert_eq!((state.count("POST events"), state.count("PATCH events")), (2, 1));
}
