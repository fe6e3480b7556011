//! The administrator's client against a real broker: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_client::admin::members::Broker as Member;
use ottla_client::{Admin, ClientError, ConfigChange, ConfigSource, NewTopic};
use ottla_test_clients::Broker;
use ottla_vocabulary::{NodeId, Uuid};
use ottla_wire::ErrorCode;

#[tokio::test]
async fn a_topic_is_made_grown_configured_and_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start(folder.path()).unwrap();
    let bootstrap = ["127.0.0.1:1".to_owned(), broker.bootstrap().to_owned()];
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    let cluster = admin.cluster().await.unwrap();
    assert_eq!(cluster.brokers.len(), 1);
    assert_eq!(cluster.controller, cluster.brokers[0]);

    let config = BTreeMap::from([("retention.ms".to_owned(), "3600000".to_owned())]);
    let topic = NewTopic { name: "flights".to_owned(), partitions: Some(2), replication_factor: Some(1), config };
    admin.create_topic(&topic).await.unwrap();
    let again = admin.create_topic(&topic).await.unwrap_err();
    assert!(matches!(again, ClientError::Refused { code: ErrorCode::TopicAlreadyExists, .. }), "{again}");
    assert!(!again.is_retriable());

    let found = admin.topic("flights").await.unwrap().unwrap();
    assert_eq!((found.partitions.len(), found.is_internal, found.id.0.is_zero()), (2, false, false));
    admin.create_partitions("flights", 5).await.unwrap();
    let fewer = admin.create_partitions("flights", 3).await.unwrap_err();
    assert!(matches!(fewer, ClientError::Refused { code: ErrorCode::InvalidPartitions, .. }), "{fewer}");

    let changes = BTreeMap::from([
        ("retention.ms".to_owned(), ConfigChange::Delete),
        ("max.message.bytes".to_owned(), ConfigChange::Set("2000000".to_owned())),
    ]);
    admin.alter_topic_config("flights", &changes).await.unwrap();
    let config = admin.topic_config("flights").await.unwrap();
    let own: Vec<_> = config.iter().filter(|(_, entry)| entry.source == ConfigSource::Topic).collect();
    assert_eq!(own.len(), 1);
    assert_eq!(config["max.message.bytes"].value.as_deref(), Some("2000000"));
    assert_eq!(config["retention.ms"].value.as_deref(), Some("604800000"));
    let values = admin.topic_values(&["flights", "gone"], "max.message.bytes").await.unwrap();
    assert_eq!(values, BTreeMap::from([("flights".to_owned(), "2000000".to_owned())]));
    let wrong = BTreeMap::from([("retention.ms".to_owned(), ConfigChange::Set("soon".to_owned()))]);
    let refused = admin.alter_topic_config("flights", &wrong).await.unwrap_err();
    assert!(matches!(refused, ClientError::Refused { code: ErrorCode::InvalidConfig, .. }), "{refused}");

    let names: Vec<_> =
        admin.topics().await.unwrap().into_iter().map(|topic| (topic.name, topic.partitions.len())).collect();
    assert_eq!(names, [("flights".to_owned(), 5)]);
    admin.delete_topic("flights").await.unwrap();
    assert_eq!(admin.topic("flights").await.unwrap(), None);
    let gone = admin.delete_topic("flights").await.unwrap_err();
    assert!(matches!(gone, ClientError::Refused { code: ErrorCode::UnknownTopicOrPartition, .. }), "{gone}");
}

#[tokio::test]
async fn brokers_take_up_settings_while_they_run() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start(folder.path()).unwrap();
    let mut admin = Admin::connect(&[broker.bootstrap().to_owned()], Default::default()).await.unwrap();
    let id = admin.cluster().await.unwrap().brokers[0];
    let keys = ["log.retention.ms", "compression.zstd.level"];
    let before = admin.broker_config(id, keys).await.unwrap();
    assert_eq!(
        (before.len(), before[keys[0]].value.as_deref(), before[keys[1]].value.as_deref()),
        (2, None, Some("3"))
    );
    let whole = admin.whole_broker_config(id).await.unwrap();
    assert_eq!((&whole[keys[1]], whole.contains_key("num.partitions")), (&before[keys[1]], true));

    let set = |key: &str, value: &str| BTreeMap::from([(key.to_owned(), ConfigChange::Set(value.to_owned()))]);
    admin.alter_broker_config(None, &set(keys[0], "5000")).await.unwrap();
    admin.alter_broker_config(Some(id), &set(keys[1], "7")).await.unwrap();
    let refused = admin.alter_broker_config(None, &set("num.partitions", "3")).await.unwrap_err();
    assert!(matches!(refused, ClientError::Refused { code: ErrorCode::InvalidRequest, .. }), "{refused}");
    // A broker applies a setting once it has replayed its record.
    let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    loop {
        let after = admin.broker_config(id, keys).await.unwrap();
        let values = keys.map(|key| (after[key].value.as_deref(), after[key].is_dynamic));
        if values == [(Some("5000"), true), (Some("7"), true)] {
            assert_eq!(keys.map(|key| after[key].is_per_broker), [false, true]);
            break;
        }
        assert!(tokio::time::Instant::now() < deadline, "{after:?}");
    }
    admin.alter_broker_config(None, &BTreeMap::from([(keys[0].to_owned(), ConfigChange::Delete)])).await.unwrap();
}

#[tokio::test]
async fn nodes_are_listed_and_unregistered() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start(folder.path()).unwrap();
    let mut admin = Admin::connect(&[broker.bootstrap().to_owned()], Default::default()).await.unwrap();
    let brokers = admin.registered_brokers().await.unwrap();
    let [Member { id, rack: None, is_fenced: false }] = brokers.as_slice() else { panic!("{brokers:?}") };
    let quorum = admin.quorum().await.unwrap();
    assert_eq!((quorum.leader, quorum.voters.keys().collect::<Vec<_>>()), (Some(*id), vec![id]));
    assert_eq!(quorum.voters[id].behind, Duration::ZERO);

    let topic =
        NewTopic { name: "flights".to_owned(), partitions: Some(2), replication_factor: Some(1), ..Default::default() };
    admin.create_topic(&topic).await.unwrap();
    let (first, second) = (("flights".to_owned(), 0), ("flights".to_owned(), 1));
    let targets = BTreeMap::from([(first, vec![*id]), (second.clone(), vec![NodeId(99)])]);
    let refused = admin.reassign(&targets).await.unwrap();
    assert_eq!(refused.keys().collect::<Vec<_>>(), [&second], "nobody knows broker 99");
    assert_eq!(admin.reassignments().await.unwrap(), BTreeSet::new());

    let only = admin.remove_voter(*id, quorum.voters[id].directory).await.unwrap_err();
    assert!(matches!(only, ClientError::Refused { .. }), "somebody has to vote: {only}");
    admin.remove_voter(NodeId(99), Uuid([1; 16])).await.unwrap();
    admin.unregister_broker(NodeId(99)).await.unwrap();
    admin.unregister_controller(NodeId(99)).await.unwrap();
    assert_eq!(admin.registered_brokers().await.unwrap(), brokers);
}

#[tokio::test]
async fn replicas_move_between_the_directories_of_a_broker() {
    let folder = tempfile::tempdir().unwrap();
    let disks = ["one", "two"].map(|name| folder.path().join(name).display().to_string());
    let broker = Broker::start_configured(folder.path(), &[format!("log.dirs={}", disks.join(","))]).unwrap();
    let mut admin = Admin::connect(&[broker.bootstrap().to_owned()], Default::default()).await.unwrap();
    let id = admin.cluster().await.unwrap().brokers[0];
    let topic =
        NewTopic { name: "flights".to_owned(), partitions: Some(4), replication_factor: Some(1), ..Default::default() };
    admin.create_topic(&topic).await.unwrap();
    let cordon = BTreeMap::from([("cordoned.log.dirs".to_owned(), ConfigChange::Set(disks[1].clone()))]);
    admin.alter_broker_config(Some(id), &cordon).await.unwrap();
    let deadline = tokio::time::Instant::now() + Duration::from_secs(30);
    loop {
        let found = admin.log_directories().await.unwrap();
        let [to, from] = disks.each_ref().map(|path| found.iter().find(|one| one.path == *path).unwrap());
        assert!(!to.is_offline && !to.is_cordoned && to.space.is_some_and(|(total, free)| free <= total), "{to:?}");
        if from.is_cordoned && from.replicas.is_empty() {
            assert_eq!(to.replicas.len(), 4, "{to:?}");
            break;
        }
        let moved = from.replicas.keys().filter(|name| !to.arriving.contains_key(*name)).cloned().collect();
        admin.move_replicas(&BTreeMap::from([(disks[0].clone(), moved)])).await.unwrap();
        assert!(tokio::time::Instant::now() < deadline, "{found:?}");
    }
    let one = ("flights".to_owned(), 0);
    let refused = admin.move_replicas(&BTreeMap::from([(disks[1].clone(), [one.clone()].into())])).await.unwrap();
    let error = &refused[&one];
    assert!(matches!(error, ClientError::Refused { code: ErrorCode::InvalidReplicaAssignment, .. }), "{error}");
}

#[tokio::test]
async fn a_connection_error_names_the_last_address() {
    let error = Admin::connect(&["127.0.0.1:1".to_owned()], Default::default()).await.unwrap_err();
    assert!(error.is_retriable());
    assert!(error.to_string().contains("127.0.0.1:1"), "{error}");
}

#[tokio::test]
async fn many_topics_are_asked_for_together_and_each_has_its_own_answer() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start(folder.path()).unwrap();
    let mut admin = Admin::connect(&[broker.bootstrap().to_owned()], Default::default()).await.unwrap();
    let topic = |name: &str| NewTopic { name: name.to_owned(), partitions: Some(1), ..NewTopic::default() };
    let created = admin.create_topics(&[topic("one"), topic("two"), topic("no name!")]).await.unwrap();
    assert!(created["one"].is_ok() && created["two"].is_ok() && created["no name!"].is_err(), "{created:?}");

    let grown = admin.create_partitions_of(&[("one", 3), ("two", 1)]).await.unwrap();
    assert!(grown["one"].is_ok() && grown["two"].is_err(), "{grown:?}");
    admin.check_partitions("one", 9).await.unwrap();
    assert_eq!(admin.check_partitions("one", 2).await.unwrap_err().code(), Some(ErrorCode::InvalidPartitions));
    let change = BTreeMap::from([("retention.ms".to_owned(), ConfigChange::Set("5".to_owned()))]);
    let changed = admin.alter_topic_configs(&[("one", &change), ("absent", &change)]).await.unwrap();
    assert!(changed["one"].is_ok() && changed["absent"].is_err(), "{changed:?}");
    let configs = admin.topic_configs(&["one", "two"]).await.unwrap();
    let retention = |name: &str| configs[name].as_ref().unwrap()["retention.ms"].source;
    assert_eq!((retention("one"), retention("two")), (ConfigSource::Topic, ConfigSource::Inherited));

    let found = admin.topics_named(&["one", "two", "absent"]).await.unwrap();
    assert_eq!(found["one"].as_ref().unwrap().partitions.len(), 3);
    assert!(found["absent"].as_ref().is_err_and(ClientError::is_unknown_topic), "{found:?}");
    let id = found["one"].as_ref().unwrap().id;
    assert!(admin.delete_topics_by_id(&[id]).await.unwrap()[&id].is_ok());
    assert!(admin.delete_topics_by_id(&[id]).await.unwrap()[&id].as_ref().is_err_and(ClientError::is_unknown_topic));
    let names: Vec<String> = admin.topics().await.unwrap().into_iter().map(|topic| topic.name).collect();
    assert_eq!(names, ["two"]);
}
