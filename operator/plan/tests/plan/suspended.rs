//! A cluster whose resource is paused or refused.

use ottla_crds::raw::Kafka;
use ottla_model::names;
use ottla_pki::PrivateKey;
use ottla_plan::{Action, Answer, Settings, World, plan_kafka};
use serde_json::{Value, json};

fn kafka(replicas: &Value) -> Kafka {
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let part = json!({"replicas": replicas, "listeners": [listener], "storage": {"type": "ephemeral"}});
    let spec = json!({"kafka": part, "entityOperator": {"topicOperator": {"watchedNamespace": "other"}}});
    let mut kafka = Kafka::new("streams", "my-cluster", spec);
    kafka.metadata.uid = Some("u".to_owned());
    kafka
}

#[test]
fn the_brokers_of_a_refused_or_paused_cluster_are_known() {
    let settings = Settings { watched_namespaces: true, ..Settings::default() };
    let served = |kafka: &Kafka, world: &World| {
        let plan = plan_kafka(kafka, &[], world, &settings, Default::default());
        (plan.access, plan.topics)
    };
    let mut nothing = World::default();
    let before = loop {
        let plan = plan_kafka(&kafka(&json!(1)), &[], &nothing, &settings, Default::default());
        if plan.questions.is_empty() {
            break plan;
        }
        let key = || Answer::PrivateKey(PrivateKey::sample().unwrap());
        plan.questions.into_iter().for_each(|question| nothing.learn(question, key()));
    };
    let mut world = World::default();
    assert_eq!(served(&kafka(&json!("many")), &world), (None, None), "nothing stands yet");
    for action in before.actions {
        let Action::Apply(object) = action else { panic!("nothing stands yet") };
        world.insert(object);
    }
    let expected = served(&kafka(&json!(1)), &world);
    assert!(expected.0.as_ref().is_some_and(|access| access.credentials.is_some()) && expected.1.is_some());
    assert_eq!(served(&kafka(&json!("many")), &world), expected);
    let mut moved = kafka(&json!("many"));
    moved.spec.json_mut()["entityOperator"]["topicOperator"]["watchedNamespace"] = json!("third");
    assert_eq!(served(&moved, &world), expected, "topics follow the last accepted spec");
    let mut paused = kafka(&json!(1));
    paused.metadata.annotations = Some(names::keys([(names::PAUSE, "true")]));
    assert_eq!(served(&paused, &world), expected);
    let mut another = kafka(&json!("many"));
    another.metadata.uid = Some("v".to_owned());
    assert_eq!(served(&another, &world), (None, None), "it belongs to another resource");
}
