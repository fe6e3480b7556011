//! Protected topics, and the names of resources in requests.

use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_vocabulary::TopicId;

use super::*;

#[tokio::test]
async fn a_protected_topic_is_released_with_an_event_and_each_deletion_names_its_resource() {
    let server = Server::start().await;
    let broker = Broker::start().await;
    broker.state().create("by-hand", names::keys([(DELETION_PROTECTION_KEY, "true")]));
    let specs = [
        ("by-hand", json!({})),
        ("declared", json!({"config": {DELETION_PROTECTION_KEY: true}})),
        ("plain", json!({"topicName": "orders"})),
    ];
    specs.iter().for_each(|(name, spec)| server.state().apply(name, &json!({"spec": spec})));
    operate(&server, &broker.address, async {
        server.until(|state| state.resources.keys().all(|name| is_ready(state, name))).await;
        specs.iter().for_each(|(name, _)| server.state().delete(name));
        // Events arrive in order, so the operator has seen the deletions once this topic is ready.
        server.state().apply("later", &json!({"spec": {}}));
        server.until(|state| is_ready(state, "later")).await;
        wait_for_grace().await;
        server.until(|state| entries(state) == 1).await;
    })
    .await;
    let reasons = Vec::from_iter(server.state().published.iter().map(|event| event["reason"].clone()));
    assert_eq!(reasons, ["TopicProtected", "TopicsDeleted", "TopicProtected"]);
    let state = broker.state();
    assert_eq!(Vec::from_iter(state.topics.keys()), ["by-hand", "declared", "later"]);
    let senders = |api: ApiKey| Vec::from_iter(state.senders[&api.key()].iter().cloned());
    let named = |name: &str| format!("ottla-operator KafkaTopic {NAMESPACE}/{name}");
    assert_eq!(senders(ApiKey::DeleteTopics), ["by-hand", "plain"].map(named));
    assert_eq!(senders(ApiKey::CreateTopics), ["declared", "later", "plain"].map(named));
    assert_eq!(senders(ApiKey::Metadata), ["ottla-operator"]);
}

#[tokio::test]
async fn a_return_to_kafka_removes_only_the_named_key() {
    let broker = Broker::start().await;
    broker.state().create("orders", names::keys([(DELETION_PROTECTION_KEY, "true"), ("retention.ms", "5")]));
    let action = ottla_plan::Action::ConfigureTopics {
        pod: String::new(),
        access: Access::plaintext(broker.address.as_str()),
        key: DELETION_PROTECTION_KEY,
        value: None,
        topics: vec!["orders".to_owned()],
    };
    Box::pin(ottla_administration::execute(&action)).await.unwrap().unwrap();
    assert_eq!(broker.state().topics["orders"].config, names::keys([("retention.ms", "5")]));
}

#[tokio::test]
async fn many_deletions_share_their_requests_and_name_their_namespace() {
    let broker = Broker::start().await;
    broker.state().create("protected", names::keys([(DELETION_PROTECTION_KEY, "true")]));
    for number in 0..250 {
        broker.state().create(&format!("topic-{number}"), BTreeMap::new());
    }
    let all = Vec::from_iter(broker.state().topics.values().map(|topic| (TopicId(topic.id), "a-resource")));
    let access = Access::plaintext(broker.address.as_str());
    let mut admin = Box::pin(ottla_administration::connect(&access)).await.unwrap();
    let refused = Box::pin(topics::delete(&mut admin, "shop", &all)).await.unwrap();
    assert_eq!(Vec::from_iter(refused.into_keys()), [all[0].0]);
    let state = broker.state();
    assert_eq!(Vec::from_iter(state.topics.keys()), ["protected"]);
    assert_eq!(state.requests.iter().filter(|api| **api == ApiKey::DeleteTopics).count(), 2);
    assert_eq!(Vec::from_iter(&state.senders[&ApiKey::DeleteTopics.key()]), ["ottla-operator KafkaTopic shop/*"]);
}
