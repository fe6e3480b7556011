//! The time line after an election from the page.

use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_test_console::Console;
use serde_json::{Value, json};

#[test]
fn an_election_has_its_entry_and_one_row_of_the_audit_trail() {
    let properties = [LONG_SESSIONS, "ottla.audit.enable=true", "auto.leader.rebalance.enable=false"];
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| properties.map(str::to_owned).into()).unwrap();
    // This waits for all three brokers, so that each is preferred in some partitions of the next topic.
    cluster.create("first", 1, 3, 2).unwrap();
    cluster.create("orders", 12, 3, 2).unwrap();
    let moving = cluster.partitions("orders").unwrap().iter().filter(|one| one.replicas[0] == 3).count();
    cluster.end_node(3).unwrap();
    cluster.start_node(3).unwrap();
    for topic in ["first", "orders", "__ottla_audit"] {
        cluster.wait_until_in_sync(topic).unwrap();
    }
    let console = Console::start(&cluster.brokers()[&1], &[]).unwrap();
    until("the leaders are elected", || {
        console.apply("brokers/elect", &json!({}), &console.preview("brokers/elect", &json!({}))?).map(Some)
    })
    .unwrap();
    let rows = until("the trail has all partitions", || {
        let line = console.get("changes?filter=leader")?;
        let rows = line["page"]["rows"].as_array().cloned().unwrap_or_default();
        let values = rows.iter().flat_map(|row| row["differences"].as_array().unwrap());
        let elected = values.filter(|value| value["name"].as_str().unwrap().starts_with("orders-")).count();
        Ok((elected == moving).then_some(rows))
    });
    let rows = rows.unwrap();
    let count = |source: &str| rows.iter().filter(|row| row["source"] == source).count();
    assert_eq!([count("console"), count("audit")], [1, 1], "{:#}", Value::from(rows.clone()));
}
