//! The requests with which a migration hands topics and groups over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::{Admin, ConfigChange, ErrorCode, Membership, NewRecord, Offset, Offsets, TransactionalProducer};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT};
use ottla_wire::JoinGroupRequest;

const HOLD: &str = "ottla.hold";

#[tokio::test]
async fn a_held_group_is_listed_and_its_commits_are_read_once_they_are_stable() {
    let properties = ["transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1"];
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| properties.map(str::to_owned).to_vec()).unwrap();
    cluster.create("flights", 1, 3, 2).unwrap();
    let bootstrap = Vec::from_iter(cluster.brokers().into_values().take(1));
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    let hold = BTreeMap::from([(HOLD.to_owned(), ConfigChange::Set("wait".to_owned()))]);
    admin.alter_group_configs(&[("held", &hold)]).await.unwrap().remove("held").unwrap().unwrap();
    let deadline = Instant::now() + TIMEOUT;
    let marks = BTreeMap::from([("held".to_owned(), "wait".to_owned())]);
    while admin.group_values(&["held", "free"], HOLD).await.unwrap() != marks {
        assert!(Instant::now() < deadline);
    }
    assert!(admin.group_values(&["held"], "consumer.session.timeout.ms").await.unwrap().is_empty());
    assert!(admin.group_values(&["held", ""], HOLD).await.is_err());

    assert!(admin.waiting_groups().await.unwrap().is_empty());
    let mut member = Connection::new(bootstrap.clone(), Default::default());
    let bounds = Bounds { version_max: 9, timeout: TIMEOUT };
    member.call_idempotent(bounds, &JoinGroupRequest { group_id: "held".into(), ..Default::default() }).await.unwrap();
    assert_eq!(Vec::from_iter(admin.waiting_groups().await.unwrap()), ["held"]);

    let partition = ("flights".to_owned(), 0);
    let at = |offset| Offsets::from([(partition.clone(), Offset(offset))]);
    let mut producer = TransactionalProducer::connect(&bootstrap, Default::default(), "copier").await.unwrap();
    producer.send("flights", &[NewRecord::default()]).await.unwrap();
    let asked = BTreeSet::from([partition.clone(), ("missing".to_owned(), 0)]);
    assert_eq!(admin.log_ends(&asked).await.unwrap(), at(1), "an open transaction counts");

    admin.set_group_offsets("held", &at(0)).await.unwrap();
    producer.send_offsets(&Membership::outside("held"), &at(1)).await.unwrap();
    let ids = ["held", "free"].map(str::to_owned);
    let commits = admin.stable_commits_of_groups(&ids).await.unwrap();
    assert_eq!(commits["held"].as_ref().unwrap_err().code(), Some(ErrorCode::UnstableOffsetCommit));
    assert!(commits["free"].as_ref().unwrap().is_empty());
    producer.commit().await.unwrap();
    let deadline = Instant::now() + TIMEOUT;
    let stable = loop {
        match admin.stable_commits_of_groups(&ids).await.unwrap().remove("held").unwrap() {
            Ok(stable) => break stable,
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
    };
    assert_eq!(stable[&partition].0, Offset(1));
}
