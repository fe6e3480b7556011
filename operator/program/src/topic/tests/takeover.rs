//! Topics whose status Strimzi has written.

use super::*;

#[tokio::test]
async fn a_topic_that_was_ready_under_strimzi_reports_that_its_cluster_is_gone() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().apply("old", &json!({"spec": {}}));
    operate(&server, &broker.address, server.until(|state| is_ready(state, "old"))).await;
    server.state().attribute_to_strimzi("old");
    operate(&server, &broker.address, async {
        // Passes run one at a time, so the first is over when the second of these topics is ready.
        for name in ["second", "third"] {
            server.state().apply(name, &json!({"spec": {}}));
            server.until(|state| is_ready(state, name)).await;
        }
    })
    .await;
    let old: CompactTopic = serde_json::from_value(server.state().resources["old"].clone()).unwrap();
    let gone = Served::Nowhere { why: "there is no Kafka".to_owned(), is_certain: true };
    let verdict = judged(&gone, Task { resource: Arc::new(old), siblings: Vec::new() });
    assert_eq!(verdict.status.unwrap_or_default()["conditions"][0]["reason"], "NotServed");
}
