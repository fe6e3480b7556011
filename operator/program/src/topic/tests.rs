//! Tests of the topic controller against a fake API server and a fake broker: the resulting topics, and the number of
//! requests.

mod broker;
mod histories;
mod lag;
mod partitions;
mod protection;
mod prune;
mod takeover;

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use ottla_model::names;
use ottla_plan::Access;
use ottla_plan::model::TopicController;
use ottla_wire::ApiKey;
use serde_json::json;

use self::broker::Broker;
use super::*;
use crate::fake_api::{self, NAMESPACE, Server};

fn link(bootstrap: &str) -> Link {
    let topics =
        TopicController { namespace: NAMESPACE.to_owned(), interval_ms: 3_600_000, ..TopicController::default() };
    Link::new(Access::plaintext(bootstrap), Some(topics), true)
}

/// Runs an operator until `work` completes.
async fn operate(server: &Server, bootstrap: &str, work: impl Future<Output = ()>) {
    operate_after(server, None, bootstrap, work).await;
}

/// Runs an operator whose predecessor was last seen at a given resource version, until `work` completes.
async fn operate_after(server: &Server, predecessor: Option<String>, bootstrap: &str, work: impl Future<Output = ()>) {
    let mut context = server.context();
    context.predecessor = predecessor;
    let context = Arc::new(context);
    context.clusters.learn(NAMESPACE, "my-cluster", link(bootstrap));
    let running = run(context, Some(NAMESPACE.to_owned()), std::future::pending());
    tokio::select! {
        () = running => panic!("the controller stopped unexpectedly"),
        done = tokio::time::timeout(Duration::from_secs(60), work) => done.expect("it takes too long"),
    }
}

/// Advances the clock past the grace period for deletions.
async fn wait_for_grace() {
    tokio::time::pause();
    tokio::time::advance(GRACE).await;
    tokio::time::resume();
}

/// Returns the number of entries in the record.
fn entries(server: &fake_api::State) -> usize {
    server.configs["my-cluster-kafka-topics"]["data"].as_object().unwrap().len()
}

fn is_ready(server: &fake_api::State, name: &str) -> bool {
    server.condition(name).0 == "True"
}

#[tokio::test]
async fn the_number_of_requests_follows_what_changed_and_not_what_exists() {
    const TOPICS: usize = 1000;
    let (server, broker) = (Server::start().await, Broker::start().await);
    let name = |number: usize| format!("topic-{number:04}");
    (0..TOPICS)
        .for_each(|number| server.state().apply(&name(number), &json!({"spec": {"config": {"retention.ms": 5}}})));
    let all_ready = || server.until(|state| state.resources.keys().all(|name| is_ready(state, name)));
    operate(&server, &broker.address, all_ready()).await;
    assert_eq!(broker.state().topics.len(), TOPICS);
    let asked = std::mem::take(&mut broker.state().requests).len();
    assert!(asked <= 1 + 4 * TOPICS / 200, "{asked} requests to the broker for {TOPICS} new topics");
    let requests = std::mem::take(&mut server.state().requests);
    let writes = requests["PATCH kafkatopics/status"];
    let others = requests.values().sum::<usize>() - writes;
    assert!(writes == TOPICS && others <= 20, "{requests:?} for {TOPICS} new topics");

    // A restarted operator has nothing to do. Change one topic, so that there is something to wait for.
    server.state().apply(&name(7), &json!({"metadata": {"generation": 2}, "spec": {"config": {"retention.ms": 6}}}));
    let seen = || server.until(|state| state.resources[&name(7)]["status"]["observedGeneration"] == 2);
    operate(&server, &broker.address, async {
        seen().await;
        server.state().requests.clear();
        broker.state().requests.clear();
        server
            .state()
            .apply(&name(8), &json!({"metadata": {"generation": 2}, "spec": {"config": {"retention.ms": 6}}}));
        server.until(|state| state.resources[&name(8)]["status"]["observedGeneration"] == 2).await;
        let asked = broker.state().requests.clone();
        let rounds = [ApiKey::Metadata, ApiKey::DescribeConfigs, ApiKey::IncrementalAlterConfigs];
        let others = asked.iter().filter(|api| !rounds.contains(api)).count();
        assert!(others == 0 && asked.len() <= 6 + 2 * TOPICS / 200, "{asked:?} for one changed topic");
    })
    .await;
    let requests = &server.state().requests;
    assert_eq!(requests.values().sum::<usize>(), 1, "{requests:?} for one changed topic");
}

#[tokio::test]
async fn a_deleted_resource_takes_its_topic_along_and_one_that_is_created_again_keeps_it() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    ["deleted", "replaced", "unmanaged"].iter().for_each(|name| server.state().apply(name, &json!({"spec": {}})));
    operate(&server, &broker.address, async {
        server.until(|state| state.resources.keys().all(|name| is_ready(state, name))).await;
        let before = broker.state().topics.clone();
        let unmanaged = json!({"metadata": {"annotations": {names::MANAGED: "false"}}});
        server.state().apply("unmanaged", &unmanaged);
        ["deleted", "replaced", "unmanaged"].iter().for_each(|name| server.state().delete(name));
        server.state().apply("replaced", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "replaced")).await;
        assert_eq!(broker.state().topics, before, "not yet");
        wait_for_grace().await;
        server.until(|state| entries(state) == 1).await;
        let left: Vec<String> = broker.state().topics.keys().cloned().collect();
        assert_eq!(left, ["replaced", "unmanaged"]);
        assert_eq!(broker.state().topics["replaced"], before["replaced"]);
    })
    .await;
}

#[tokio::test]
async fn a_resource_that_is_deleted_while_no_operator_runs_takes_its_topic_along() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    ["deleted", "recreated", "kept"].iter().for_each(|name| server.state().apply(name, &json!({"spec": {}})));
    let all_ready = || server.until(|state| state.resources.keys().all(|name| is_ready(state, name)));
    operate(&server, &broker.address, all_ready()).await;
    ["deleted", "recreated"].iter().for_each(|name| server.state().delete(name));
    // A client has recreated the topic under the same name.
    broker.state().topics.remove("recreated");
    broker.state().create("recreated", BTreeMap::new());
    operate(&server, &broker.address, async {
        server.until(|state| 1 < state.count("GET configmaps")).await;
        // The next pass begins once the one that read the record is over.
        server.state().apply("later", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "later")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 2).await;
    })
    .await;
    assert_eq!(broker.state().topics.keys().collect::<Vec<_>>(), ["kept", "later", "recreated"]);
}

#[tokio::test]
async fn a_resource_that_is_made_unmanaged_and_deleted_while_no_operator_runs_leaves_its_topic() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    ["deleted", "released"].iter().for_each(|name| server.state().apply(name, &json!({"spec": {}})));
    let all_ready = || server.until(|state| state.resources.keys().all(|name| is_ready(state, name)));
    operate(&server, &broker.address, all_ready()).await;
    let version = server.state().version();
    server.state().apply("released", &json!({"metadata": {"annotations": {names::MANAGED: "false"}}}));
    ["deleted", "released"].iter().for_each(|name| server.state().delete(name));
    operate_after(&server, Some(version), &broker.address, async {
        server.until(|state| 1 < state.count("GET configmaps")).await;
        server.state().apply("later", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "later")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 1).await;
    })
    .await;
    assert_eq!(broker.state().topics.keys().collect::<Vec<_>>(), ["later", "released"]);
}

/// A change of the cluster reloads the record, which must not override the final state seen for the resource.
#[tokio::test]
async fn a_topic_that_was_released_stays_whatever_happens_to_the_cluster_meanwhile() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let context = Arc::new(server.context());
    let learn = |is_ready| {
        let mut link = link(&broker.address);
        link.is_ready = AtomicBool::new(is_ready);
        context.clusters.learn(NAMESPACE, "my-cluster", link);
    };
    learn(false);
    server.state().apply("released", &json!({"spec": {}}));
    let work = async {
        server.until(|state| is_ready(state, "released")).await;
        // The deletion arrives before a pass can act on the annotation.
        let annotations = json!({names::MANAGED: "false"});
        server.state().resources.get_mut("released").unwrap()["metadata"]["annotations"] = annotations;
        server.state().delete("released");
        server.state().apply("later", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "later")).await;
        learn(true);
        server.until(|state| 1 < state.count("GET configmaps")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 1).await;
        wait_for_grace().await;
        server.state().apply("last", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "last")).await;
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = work => {}
    }
    assert!(broker.state().topics.contains_key("released"));
}

#[tokio::test]
async fn a_release_that_cannot_be_recorded_is_repeated() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().apply("released", &json!({"spec": {}}));
    let until = async |is_so: &dyn Fn(&fake_api::State) -> bool| {
        for _ in 0..100 {
            wait_for_grace().await;
            if tokio::time::timeout(Duration::from_millis(300), server.until(is_so)).await.is_ok() {
                return;
            }
        }
        panic!("the release is not written");
    };
    let context = Arc::new(server.context());
    context.clusters.learn(NAMESPACE, "my-cluster", link(&broker.address));
    let work = async {
        server.until(|state| is_ready(state, "released")).await;
        let forbidden = json!({"kind": "Status", "status": "Failure", "code": 403, "message": "forbidden"});
        server.state().fixed.insert("PATCH configmaps/my-cluster-kafka-topics".to_owned(), forbidden);
        let before = server.state().count("PATCH configmaps");
        server.state().resources.get_mut("released").unwrap()["metadata"]["annotations"] =
            json!({names::MANAGED: "false"});
        server.state().delete("released");
        until(&|state| before < state.count("PATCH configmaps")).await;
        server.state().fixed.remove("PATCH configmaps/my-cluster-kafka-topics");
        until(&|state| entries(state) == 0).await;
    };
    tokio::select! {
        () = run(context, None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = work => {}
    }
    assert!(broker.state().topics.contains_key("released"));
}

#[tokio::test]
async fn hibernation_postpones_changes_and_deletions_but_records_releases() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    ["deleted", "released"].iter().for_each(|name| server.state().apply(name, &json!({"spec": {}})));
    let all_ready = || server.until(|state| state.resources.keys().all(|name| is_ready(state, name)));
    operate(&server, &broker.address, all_ready()).await;
    let (context, mut dormant) = (Arc::new(server.context()), link(&broker.address));
    dormant.is_dormant = true;
    context.clusters.learn(NAMESPACE, "my-cluster", dormant);
    let until_entries = async |count| {
        while entries(&server.state()) != count {
            wait_for_grace().await;
            let _ = tokio::time::timeout(Duration::from_secs(1), server.until(|state| entries(state) == count)).await;
        }
    };
    let work = async {
        server.until(|state| 1 < state.count("GET configmaps")).await;
        server.state().apply("new", &json!({"spec": {}}));
        server.state().resources.get_mut("released").unwrap()["metadata"]["annotations"] =
            json!({names::MANAGED: "false"});
        ["deleted", "released"].iter().for_each(|name| server.state().delete(name));
        until_entries(1).await;
        assert_eq!(broker.state().topics.keys().collect::<Vec<_>>(), ["deleted", "released"]);
        context.clusters.learn(NAMESPACE, "my-cluster", link(&broker.address));
        all_ready().await;
        until_entries(1).await;
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        done = tokio::time::timeout(Duration::from_secs(600), work) => done.expect("it takes too long"),
    }
    assert_eq!(broker.state().topics.keys().collect::<Vec<_>>(), ["new", "released"]);
}

#[tokio::test]
async fn a_topic_whose_resource_is_deleted_while_the_cluster_manages_no_topics_stays() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let context = Arc::new(server.context());
    context.clusters.learn(NAMESPACE, "my-cluster", link(&broker.address));
    server.state().apply("my-topic", &json!({"spec": {}}));
    let work = async {
        server.until(|state| is_ready(state, "my-topic")).await;
        context.clusters.learn(NAMESPACE, "my-cluster", Link::new(Access::plaintext(&broker.address), None, true));
        server.state().delete("my-topic");
        server.until(|state| 1 < state.count("GET configmaps")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 0).await;
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = work => {}
    }
    assert!(broker.state().topics.contains_key("my-topic"));
}

#[tokio::test]
async fn topics_stay_when_their_cluster_turns_to_the_kafkatopics_of_another_namespace() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let context = Arc::new(server.context());
    let serve = |namespace: &str| {
        let topics =
            TopicController { namespace: namespace.to_owned(), interval_ms: 3_600_000, ..TopicController::default() };
        context.clusters.learn(
            NAMESPACE,
            "my-cluster",
            Link::new(Access::plaintext(&broker.address), Some(topics), true),
        );
    };
    let create = |name: &'static str, namespace: &str| {
        server.state().apply(name, &json!({"metadata": {"namespace": namespace}, "spec": {}}));
        server.until(move |state| is_ready(state, name))
    };
    let work = async {
        for (number, (namespace, names)) in
            [("a", ["a-1", "a-2", "a-3"]), ("b", ["b-1", "b-2", "b-3"]), ("a", ["a-4", "a-5", "a-6"])]
                .into_iter()
                .enumerate()
        {
            serve(namespace);
            create(names[0], namespace).await;
            assert!(number < server.state().count("GET configmaps"), "the record was read");
            // This pass begins after the one that read the record, and the next one after the grace period.
            create(names[1], namespace).await;
            wait_for_grace().await;
            create(names[2], namespace).await;
            let topics = broker.state().topics.keys().cloned().collect::<Vec<_>>();
            assert_eq!(topics.len(), 3 * (number + 1), "{topics:?}");
        }
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = work => {}
    }
}

/// A pass over the old namespace may still be running when the record for the new one is created.
#[tokio::test]
async fn a_record_takes_no_entries_of_its_predecessor() {
    let server = Server::start().await;
    let context = server.context();
    let cluster = (NAMESPACE.to_owned(), "my-cluster".to_owned());
    let load = async |namespace: &str| {
        let origin = Origin::read(&context, &cluster, namespace, None).await.unwrap().unwrap();
        Record::load(&context, cluster.clone(), origin).await.unwrap()
    };
    let take = |uid| [(uid, "topic", Control::Take(Default::default()))];
    let mut old = load("a").await;
    old.write(&context, take("old")).await.unwrap();
    let mut new = load("b").await;
    new.write(&context, take("new")).await.unwrap();
    assert!(old.write(&context, take("late")).await.is_err() && old.is_outdated() && !new.is_outdated());
    assert_eq!(load("b").await.entries().map(|(uid, _)| uid).collect::<Vec<_>>(), ["new"]);
}

#[tokio::test]
async fn a_topic_stays_if_a_resource_on_a_later_page_of_the_list_claims_it() {
    let server = Server::start().await;
    server.state().has_short_pages = true;
    server.state().apply("first", &json!({"spec": {}}));
    server.state().apply("second", &json!({"spec": {"topicName": "claimed"}}));
    let context = server.context();
    let cluster = (NAMESPACE.to_owned(), "my-cluster".to_owned());
    let origin = Origin::read(&context, &cluster, NAMESPACE, None).await.unwrap().unwrap();
    let mut record = Record::load(&context, cluster.clone(), origin).await.unwrap();
    let taken = ["claimed", "unclaimed"].map(|name| (name, name, Control::Take(Default::default())));
    record.write(&context, taken).await.unwrap();
    let gone: Vec<_> = record.entries().map(|(uid, entry)| departure::recorded(&cluster, uid, entry)).collect();
    let orphans = departure::topics_to_delete(&context, &cluster, &record, &gone).await.unwrap().orphans;
    assert_eq!(orphans.iter().map(|orphan| orphan.uid.as_str()).collect::<Vec<_>>(), ["unclaimed"]);
}

#[tokio::test]
async fn topics_stay_when_their_namespace_cluster_or_crd_is_deleted() {
    let ending = || json!({"deletionTimestamp": "2026-01-01T00:00:00Z"});
    for (kind, metadata) in [
        ("namespaces", ending()),
        ("kafkas", ending()),
        ("customresourcedefinitions", ending()),
        ("customresourcedefinitions", json!({"uid": "created again"})),
    ] {
        let (server, broker) = (Server::start().await, Broker::start().await);
        server.state().apply("my-topic", &json!({"spec": {}}));
        operate(&server, &broker.address, async {
            server.until(|state| is_ready(state, "my-topic")).await;
            server.state().metadata.insert(kind, metadata.clone());
            server.state().delete("my-topic");
            // Make sure that the deletion arrives before the clock advances.
            server.state().apply("later", &json!({"spec": {}}));
            server.until(|state| is_ready(state, "later")).await;
            wait_for_grace().await;
            let uid = "uid-my-topic";
            let is_recorded =
                |state: &fake_api::State| state.configs["my-cluster-kafka-topics"].to_string().contains(uid);
            server.until(|state| !is_recorded(state)).await;
        })
        .await;
        assert!(broker.state().topics.contains_key("my-topic"), "{kind} {metadata}");
    }
}

/// Deletions wait while the brokers are down, and the record is read again when they return.
#[tokio::test]
async fn a_waiting_deletion_is_dropped_when_the_record_is_read_under_a_new_crd() {
    let server = Server::start().await;
    let context = server.context();
    let cluster = (NAMESPACE.to_owned(), "my-cluster".to_owned());
    let load = async || {
        let origin = Origin::read(&context, &cluster, NAMESPACE, None).await.unwrap().unwrap();
        Record::load(&context, cluster.clone(), origin).await.unwrap()
    };
    let id = ottla_vocabulary::Uuid::ONE;
    let mut record = load().await;
    record.write(&context, [("uid", "orders", Control::Take(id))]).await.unwrap();
    let last = json!({
        "metadata": {"name": "orders", "namespace": NAMESPACE, "uid": "uid", "labels": {names::CLUSTER: "my-cluster"}},
        "status": {"topicName": "orders", "topicId": id.to_string()},
    });
    let gone = [Arc::new(serde_json::from_value::<CompactTopic>(last).unwrap())];
    assert_eq!(departure::topics_to_delete(&context, &cluster, &record, &gone).await.unwrap().orphans.len(), 1);
    server.state().metadata.insert("customresourcedefinitions", json!({"uid": "created again"}));
    let record = load().await;
    assert_eq!(departure::topics_to_delete(&context, &cluster, &record, &gone).await.unwrap().orphans.len(), 0);
}

#[tokio::test]
async fn strimzis_finalizer_is_taken_off() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let held = json!({"metadata": {"finalizers": [names::TOPIC_FINALIZER, "other/finalizer"]}, "spec": {}});
    server.state().apply("my-topic", &held);
    let is_free =
        |state: &fake_api::State| state.resources["my-topic"]["metadata"]["finalizers"] == json!(["other/finalizer"]);
    operate(&server, &broker.address, server.until(is_free)).await;
}

#[tokio::test]
async fn a_setting_that_the_brokers_ignore_is_reported_and_not_rewritten_forever() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().ignores_config_changes = true;
    broker.state().create("my-topic", BTreeMap::new());
    server.state().apply("my-topic", &json!({"spec": {"config": {"retention.ms": 7}}}));
    operate(&server, &broker.address, server.until(|state| state.condition("my-topic").1.contains("retention.ms")))
        .await;
    let alterations = broker.state().requests.iter().filter(|api| **api == ApiKey::IncrementalAlterConfigs).count();
    assert!(alterations <= 4, "{alterations}");
}

#[tokio::test]
async fn a_cluster_that_swallows_packets_holds_up_only_its_own_topics() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let context = Arc::new(server.context());
    context.clusters.learn(NAMESPACE, "my-cluster", link(&broker.address));
    context.clusters.learn(NAMESPACE, "another", link(&silent.local_addr().unwrap().to_string()));
    let labels = json!({"metadata": {"labels": {names::CLUSTER: "another"}}, "spec": {}});
    (0..100).for_each(|number| server.state().apply(&format!("a-{number}"), &labels));
    server.state().apply("my-topic", &json!({"spec": {}}));
    tokio::select! {
        () = run(context, None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = server.until(|state| is_ready(state, "my-topic")) => {}
    }
}

#[tokio::test]
async fn a_partition_counts_as_moving_if_its_move_ends_or_begins_while_it_is_described() {
    let broker = Broker::start().await;
    broker.state().create("orders", BTreeMap::new());
    let question = ottla_plan::Question::Assignments(Access::plaintext(&broker.address));
    for (moving, count) in [([Some("orders"), None], 1), ([None, Some("orders")], 1), ([None, None], 0)] {
        broker.state().moving = moving;
        let answer = ottla_administration::answer(&question).await;
        let Some(ottla_plan::Answer::Assignments(Ok(found))) = answer else { panic!("{answer:?}") };
        assert_eq!((found.partitions.len(), found.moving.len()), (1, count), "{moving:?}");
    }
}

#[tokio::test]
async fn the_backoff_of_a_deleted_resource_is_dropped() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let context = Arc::new(server.context());
    context.clusters.learn(NAMESPACE, "my-cluster", link(&broker.address));
    let fail = || {
        let failed = Err::<(), _>(Error::Questions(0));
        context.settled(Kind::KafkaTopic, NAMESPACE, "failing", Duration::ZERO, failed).unwrap_err()
    };
    server.state().apply("failing", &json!({"spec": {}}));
    let work = async {
        server.until(|state| is_ready(state, "failing")).await;
        // Passes run one at a time, so the one for "failing" is over once another topic is ready.
        server.state().apply("second", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "second")).await;
        let first = fail();
        server.state().delete("failing");
        server.state().apply("third", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "third")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 2).await;
        assert_eq!(fail(), first, "the second failure counts as a first one");
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = work => {}
    }
}
