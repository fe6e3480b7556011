//! Actions that go through resources, with a real broker and a platform that only records what it is asked to write.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::{Admin, ConfigSource, NewTopic};
use ottla_console_cluster::kubernetes::{Change, ChangeError, Facts, Item, Pending, Platform, Pod, Scope};
use ottla_console_cluster::{Call, Cluster, ClusterSettings, Connection, Reply, Visitor};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_http::{HeaderMap, Method, Request, Uri};
use ottla_vocabulary::NodeId;
use parking_lot::Mutex;
use serde_json::{Value, json};

#[derive(Debug)]
pub(crate) struct Recorder {
    pub(crate) facts: Arc<Facts>,
    pub(crate) written: Mutex<Vec<String>>,
}

impl Platform for Recorder {
    fn facts(&self) -> Arc<Facts> {
        Arc::clone(&self.facts)
    }

    fn pods_at(&self, _: BTreeSet<IpAddr>) -> Pending<'_, BTreeMap<IpAddr, Pod>> {
        Box::pin(async { BTreeMap::new() })
    }

    fn check<'a>(&'a self, _: &'a Change) -> Pending<'a, Result<(), ChangeError>> {
        Box::pin(async { Ok(()) })
    }

    fn apply<'a>(&'a self, change: &'a Change) -> Pending<'a, Result<(), ChangeError>> {
        self.written.lock().push(change.command());
        Box::pin(async { Ok(()) })
    }
}

fn facts() -> Facts {
    let object = |kind: &str, name: &str, annotations: Value| {
        let labels = json!({"strimzi.io/cluster": "shop", "strimzi.io/kind": "Kafka"});
        let metadata = json!({"name": name, "namespace": "kafka", "labels": labels, "annotations": annotations});
        Item::read(&json!({"kind": kind, "metadata": metadata, "spec": {"partitions": 1}})).unwrap()
    };
    let items = [
        object("KafkaTopic", "managed", json!({})),
        object("KafkaTopic", "guarded", json!({})),
        object("KafkaTopic", "protected", json!({})),
        object("KafkaTopic", "synced", json!({"argocd.argoproj.io/tracking-id": "shop:x"})),
        object("Pod", "shop-node-1", json!({})),
    ];
    let scope = Scope {
        namespace: "kafka".to_owned(),
        name: "shop".to_owned(),
        topics_namespace: Some("kafka".to_owned()),
        nodes: [("shop-node-1".to_owned(), NodeId(1))].into(),
        is_on_kubernetes: true,
        ..Scope::default()
    };
    Facts::gather(scope, items.iter())
}

/// Leaves everybody only the right to read the settings of a resource and to describe it.
pub(crate) async fn restrict(admin: &mut Admin, resource_type: ResourceType, name: &str) {
    let rules = [Operation::Describe, Operation::DescribeConfigs].map(|operation| Rule {
        pattern: Pattern { resource_type, pattern_type: PatternType::Literal, name: name.to_owned() },
        principal: "User:*".to_owned(),
        host: "*".to_owned(),
        operation,
        permission: Permission::Allow,
    });
    admin.create_acls(&rules).await.unwrap().into_iter().for_each(Result::unwrap);
    // The broker applies the rules a moment after the controller has stored them.
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let allowed = match resource_type {
            ResourceType::Topic => admin.topic_operations(&[name]).await.unwrap()[name],
            _ => admin.cluster_operations().await.unwrap(),
        };
        if allowed.contains(Operation::DescribeConfigs) && !allowed.contains(Operation::Alter) {
            return;
        }
        assert!(Instant::now() < deadline, "the rules for {name} are not applied");
    }
}

pub(crate) fn post(cluster: &Arc<Cluster>, path: &str, body: &Value) -> Call {
    let request = Request {
        method: Method::POST,
        uri: Uri::from_static("/"),
        headers: HeaderMap::new(),
        body: body.to_string().into(),
        client: ([127, 0, 0, 1], 1).into(),
        is_tls: false,
        subject: None,
    };
    let segments: Vec<String> = path.split('/').map(str::to_owned).collect();
    let visitor = Visitor::of_console("User:ANONYMOUS".to_owned(), cluster);
    Call::new(&request, &segments, Arc::clone(cluster), visitor).unwrap()
}

/// Returns a call to a cluster that has these objects and no broker.
pub(crate) fn call_with(facts: Facts) -> Call {
    let platform = Arc::new(Recorder { facts: Arc::new(facts), written: Mutex::default() });
    let settings = ClusterSettings { platform: Some(platform), ..ClusterSettings::default() };
    let connection = Connection { bootstrap: Vec::new(), settings: ottla_client::Settings::default() };
    post(&Cluster::start(settings, connection), "", &Value::Null)
}

/// Applies an action. Returns what the platform was asked to write, or else the reason for the refusal.
async fn apply(cluster: &Arc<Cluster>, platform: &Recorder, path: &str, input: Value) -> String {
    let confirmation = input.get("topic").cloned().unwrap_or_else(|| json!("shop-node-1"));
    let call = post(cluster, path, &json!({"step": "apply", "input": input, "confirmation": confirmation}));
    let answer = crate::route(&call).await.map(|_: Reply| String::new()).unwrap_or_else(|problem| problem.answer);
    platform.written.lock().drain(..).chain([answer]).collect()
}

#[tokio::test]
async fn a_resource_is_written_only_if_no_tool_owns_it_and_the_brokers_agree() {
    let folder = tempfile::tempdir().unwrap();
    let properties = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    let broker = OttlaBroker::start_configured(folder.path(), &properties.map(str::to_owned)).unwrap();
    let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
    let mut admin = connection.admin().await.unwrap();
    for name in ["managed", "guarded", "synced"] {
        admin.create_topic(&NewTopic { name: name.to_owned(), ..NewTopic::default() }).await.unwrap();
    }
    let config = [("ottla.deletion.protection".to_owned(), "true".to_owned())].into();
    admin.create_topic(&NewTopic { name: "protected".to_owned(), config, ..NewTopic::default() }).await.unwrap();
    restrict(&mut admin, ResourceType::Topic, "guarded").await;
    let platform = Arc::new(Recorder { facts: Arc::new(facts()), written: Mutex::default() });
    let settings = ClusterSettings { platform: Some(platform.clone()), ..ClusterSettings::default() };
    let cluster = Cluster::start(settings, connection);
    let check = async |path: &str, input: Value, expected: &str| {
        let result = Box::pin(apply(&cluster, &platform, path, input)).await;
        assert!(result.starts_with(expected), "{path}: {result}");
    };

    let patch = "kubectl patch kafkatopic managed --namespace kafka --type merge --patch";
    let actions = [
        ("topics/settings", format!(r#"{patch} '{{"spec":{{"config":{{"retention.ms":5}}}}}}'"#)),
        ("topics/partitions", format!(r#"{patch} '{{"spec":{{"partitions":2}}}}'"#)),
        ("topics/delete", "kubectl delete kafkatopic managed".to_owned()),
    ];
    for (path, written) in &actions {
        let input = |topic: &str| json!({"topic": topic, "values": {"retention.ms": "5 ms"}, "partitions": "2"});
        check(path, input("managed"), written).await;
        check(path, input("synced"), "This topic is managed by Argo CD (shop)").await;
        check(path, input("guarded"), "You lack the right").await;
    }
    check("topics/delete", json!({"topic": "protected"}), "This topic is protected").await;
    check("topics/settings", json!({"topic": "managed", "values": {"min.insync.replicas": "soon"}}), "Invalid value")
        .await;
    assert_eq!(admin.topic("managed").await.unwrap().unwrap().partitions.len(), 1);
    assert_eq!(admin.topic_config("managed").await.unwrap()["retention.ms"].source, ConfigSource::Inherited);

    let new = json!({"name": "new", "partitions": "", "replicationFactor": "", "values": {}, "asResource": true});
    check("topics/create", new, "kubectl create").await;
    assert_eq!(admin.topic("new").await.unwrap(), None);

    check("brokers/restart", json!({"node": 1}), "kubectl annotate pod shop-node-1").await;
    restrict(&mut admin, ResourceType::Cluster, "kafka-cluster").await;
    check("brokers/restart", json!({"node": 1}), "You lack the right Alter on the cluster.").await;
    cluster.close();
}

#[tokio::test]
async fn the_loss_of_tiered_messages_must_be_confirmed_and_outlives_its_request() {
    let folder = tempfile::tempdir().unwrap();
    let properties = [
        "remote.log.storage.system.enable=true".to_owned(),
        "rsm.config.storage.backend.class=FileSystemStorage".to_owned(),
        format!("rsm.config.storage.root={}", folder.path().display()),
    ];
    let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
    let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
    let mut admin = connection.admin().await.unwrap();
    let config = [("remote.storage.enable".to_owned(), "true".to_owned())].into();
    admin.create_topic(&NewTopic { name: "t".to_owned(), config, ..NewTopic::default() }).await.unwrap();
    let cluster = Cluster::start(ClusterSettings::default(), connection);
    let call = |step: &str, values: &Value| {
        post(
            &cluster,
            "topics/settings",
            &json!({"step": step, "input": {"topic": "t", "values": values}, "confirmation": "t"}),
        )
    };
    let smaller = json!({"retention.bytes": "1 MB"});
    let untiered = json!({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"});
    let Ok(Reply::Json(body)) = crate::route(&call("preview", &untiered)).await else { panic!("no preview") };
    assert_eq!(serde_json::from_slice::<Value>(&body).unwrap()["preview"]["confirmation"], "t");

    assert!(futures::FutureExt::now_or_never(crate::route(&call("apply", &smaller))).is_none());
    let deadline = Instant::now() + Duration::from_secs(60);
    while admin.topic_config("t").await.unwrap()["retention.bytes"].source != ConfigSource::Topic {
        assert!(Instant::now() < deadline, "the action has ended with its request");
    }
    cluster.close();
}
