//! A broker that learns of a change after the controller has answered.

use super::*;

#[tokio::test]
async fn a_new_topic_reports_no_error_while_the_broker_has_not_learned_of_it() {
    let server = Server::start().await;
    let broker = Broker::start().await;
    broker.state().outdated_responses = 3;
    server.state().apply("orders", &json!({"spec": {}}));
    operate(&server, &broker.address, server.until(|state| is_ready(state, "orders"))).await;
    assert_eq!(server.state().requests["PATCH kafkatopics/status"], 1);
}
