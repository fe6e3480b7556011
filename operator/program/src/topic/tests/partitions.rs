//! The number of partitions in the status, which `kubectl get` shows.

use super::*;

#[tokio::test]
async fn a_resource_that_asks_for_fewer_partitions_reports_those_of_its_topic() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().more_partitions = 4;
    broker.state().create("orders", BTreeMap::new());
    server.state().apply("orders", &json!({"spec": {"partitions": 2}}));
    operate(&server, &broker.address, server.until(|state| state.condition("orders").0 == "False")).await;
    assert_eq!(server.state().resources["orders"]["status"]["partitions"], 5);
}
