//! Workers that Strimzi runs follow their Kafka to Ottla, and back.

use ottla_connect_plan::adoption::{kafka_of, report_connectors, report_failed, takes_connectors};
use ottla_connect_plan::names::Names;
use ottla_crds::Kind;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_model::ObjectKind;
use ottla_model::names::{self, PAUSE};
use ottla_model::view::Meta;
use ottla_plan::adoption::{ADOPT, Custody, PROGRESS, STAGE};
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, assert_state, change, connect, failing, mirror, ready, resource};

/// A resource that both operators watch.
#[derive(Clone)]
struct Shared {
    namespace: Namespace,
    resource: WorkerResource,
    is_strimzi_running: bool,
}

impl Shared {
    fn connect() -> Shared {
        Shared::new(connect(&json!({"bootstrapServers": "c-kafka-bootstrap:9092"})))
    }

    fn mirror() -> Shared {
        let mut mirror = mirror();
        change(&mut mirror, &json!({"target": {"bootstrapServers": "c-kafka-bootstrap.streams.svc:9092"}}));
        Shared::new(mirror)
    }

    fn new(resource: WorkerResource) -> Shared {
        let mut shared = Shared { namespace: Namespace::default(), resource, is_strimzi_running: true };
        shared.namespace.secret("reader", &[("password", "first")]);
        shared.operate();
        shared
    }

    /// Does what Strimzi does: it writes its objects and replaces outdated pods, unless it is paused.
    fn operate(&mut self) {
        let is_paused = self.resource.annotation(PAUSE).is_some();
        let condition = json!({"type": if is_paused { "ReconciliationPaused" } else { "Ready" }, "status": "True"});
        self.resource.status = json!({"conditions": [condition], "replicas": 0, "observedGeneration": 1});
        if is_paused {
            return;
        }
        let names = Names { kind: self.resource.kind, resource: "my" };
        let mut plain = json!({"metadata": {"labels": names.labels()}});
        plain["metadata"]["labels"][names::MANAGED_BY] = names::STRIMZI_OPERATOR.into();
        let kinds =
            [ObjectKind::ServiceAccount, ObjectKind::Service, ObjectKind::NetworkPolicy, ObjectKind::StrimziPodSet];
        let others = [ObjectKind::Service.named(names.api_service()), ObjectKind::ConfigMap.named(names.config())];
        for key in kinds.map(|kind| kind.named(names.component())).into_iter().chain(others) {
            self.namespace.put(key, plain.clone());
        }
        let mut set = self.namespace.get(ObjectKind::StrimziPodSet, &names.component()).clone();
        set["spec"]["template"] = plain;
        for ordinal in 0..self.resource.spec["replicas"].as_i64().unwrap() {
            self.namespace.create_pod(&format!("{}-{ordinal}", names.component()), &set, ready());
        }
    }

    /// Lets each operator reconcile once. Returns whether anything has changed.
    fn step(&mut self) -> bool {
        let before = (self.namespace.world.clone(), self.resource.clone());
        let plan = self.namespace.reconcile(&mut self.resource).plan;
        assert!(
            self.resource.kind.is_mirror() || !takes_connectors(&self.resource),
            "Strimzi serves the KafkaConnectors"
        );
        let [theirs, ours] = self.pods();
        match self.resource.kind {
            Kind::KafkaConnect => assert_eq!(theirs + ours, 3, "workers have stopped:\n{plan}"),
            _ => assert!(theirs == 0 || ours == 0, "two mirrors run:\n{plan}"),
        }
        if self.is_strimzi_running {
            self.operate();
        }
        before != (self.namespace.world.clone(), self.resource.clone())
    }

    /// Runs until nothing changes, and returns the progress.
    fn follow(&mut self, custody: Custody) -> String {
        self.namespace.custody = Some(custody);
        assert!((0..40).any(|_| !self.step()), "it never ends:\n{}", self.namespace.plan(&self.resource).plan);
        self.resource.annotation(PROGRESS).unwrap_or_default().to_owned()
    }

    /// Counts the pods of Strimzi and of Ottla.
    fn pods(&self) -> [usize; 2] {
        [true, false].map(|is| self.namespace.world.pods().filter(|(_, pod)| pod.is_strimzis() == is).count())
    }

    /// Lists the objects with their operators.
    fn objects(&self) -> Vec<String> {
        self.namespace
            .world
            .iter()
            .map(|(key, body)| format!("{key} {}", body["metadata"]["labels"][names::MANAGED_BY]))
            .collect()
    }

    fn remove(&mut self, annotation: &str) {
        self.resource.metadata.annotations.as_mut().unwrap().remove(annotation).unwrap();
    }
}

#[test]
fn workers_stay_with_strimzi_until_all_nodes_are_adopted() {
    let mut shared = Shared::connect();
    for custody in [None, Some(Custody::Strimzi), Some(Custody::Mixed), Some(Custody::Ottla)] {
        shared.namespace.custody = custody;
        assert!(!shared.step(), "{custody:?}");
    }
    assert!(shared.follow(Custody::Adopted).starts_with("Adopted; set ottla.io/adopt of its Kafka"));
    assert_eq!(shared.namespace.restarted, ["my-connect-0", "my-connect-1", "my-connect-2"]);
    let policy = shared.namespace.get(ObjectKind::NetworkPolicy, "my-connect");
    assert!(Meta::of(policy).is_strimzis(), "Strimzi still serves the KafkaConnectors");
    shared.namespace.custody = Some(Custody::Mixed);
    assert!(!shared.step(), "a node that restarts does not send them back");
}

#[test]
fn a_second_policy_admits_the_operator_only_beside_that_of_strimzi() {
    let mut shared = Shared::connect();
    let policies = |shared: &Shared| shared.namespace.world.of_kind(ObjectKind::NetworkPolicy).count();
    shared.follow(Custody::Adopted);
    let added = shared.namespace.get(ObjectKind::NetworkPolicy, "my-connect-adoption");
    assert!(added["spec"]["ingress"].to_string().contains("ottla-operator"), "{added:#}");

    let mut open = shared.clone();
    open.namespace.world.remove(&ObjectKind::NetworkPolicy.named("my-connect"));
    open.follow(Custody::Adopted);
    assert_eq!(policies(&open), 0);

    shared.follow(Custody::Confirmed);
    shared.is_strimzi_running = false;
    shared.remove(PAUSE);
    let mut unmanaged = shared.clone();
    shared.follow(Custody::Ottla);
    assert_eq!(policies(&shared), 1);

    annotate(&mut shared.resource, STAGE, "confirmed");
    annotate(&mut shared.resource, PAUSE, "true");
    shared.follow(Custody::Ottla);
    assert_eq!(policies(&shared), 1, "a late pause leaves the REST API closed");

    unmanaged.namespace.settings.network_policies = false;
    assert!(unmanaged.follow(Custody::Ottla).contains("delete or replace Strimzi's NetworkPolicy my-connect"));
    unmanaged.namespace.world.remove(&ObjectKind::NetworkPolicy.named("my-connect"));
    assert_eq!(unmanaged.follow(Custody::Ottla), "");
}

#[test]
fn workers_stay_with_strimzi_if_nobody_would_maintain_their_network_policy() {
    for mut shared in [Shared::connect(), Shared::mirror()] {
        shared.namespace.settings.network_policies = false;
        let progress = shared.follow(Custody::Adopted);
        assert!(progress.starts_with("Blocked: NetworkPolicy my-"), "{progress}");
        assert_eq!(shared.pods()[1], 0);
        shared.namespace.settings.network_policies = true;
        assert!(shared.follow(Custody::Adopted).starts_with("Adopted"));
    }
    let mut shared = Shared::connect();
    shared.follow(Custody::Adopted);
    shared.namespace.settings.network_policies = false;
    assert!(shared.follow(Custody::Confirmed).starts_with("Blocked: NetworkPolicy my-connect"));
}

#[test]
fn a_return_from_any_step_leaves_no_trace() {
    for mut shared in [Shared::connect(), Shared::mirror()] {
        let before = shared.objects();
        shared.namespace.custody = Some(Custody::Adopted);
        while shared.step() {
            let mut back = shared.clone();
            assert_eq!(back.follow(Custody::Strimzi), "");
            assert_eq!(back.objects(), before);
            assert_eq!([PAUSE, STAGE].map(|key| back.resource.annotation(key)), [None; 2]);
        }
        assert_eq!(shared.pods()[0], 0);
    }
}

#[test]
fn workers_become_ottlas_alone_even_if_they_missed_the_confirmation() {
    for (mut shared, custody) in [(Shared::connect(), Custody::Confirmed), (Shared::mirror(), Custody::Ottla)] {
        shared.follow(Custody::Adopted);
        let restarts = shared.namespace.restarted.len();
        assert!(shared.follow(custody).starts_with("Confirmed; stop Strimzi"));
        shared.is_strimzi_running = false;
        shared.remove(PAUSE);
        assert_eq!((shared.follow(Custody::Ottla).as_str(), shared.resource.annotation(STAGE)), ("", None));
        assert_state(&shared.resource, "Ready", "");
        assert_eq!(shared.objects().iter().find(|object| object.contains("strimzi")), None);
        assert_eq!(shared.namespace.restarted.len(), restarts);
    }
}

#[test]
fn a_worker_that_does_not_start_leaves_the_others_running() {
    let mut shared = Shared::connect();
    let container = json!({"name": "my-connect", "state": {"waiting": {"reason": "ErrImagePull"}}});
    shared.namespace.new_status = failing("containerStatuses", &container);
    let progress = shared.follow(Custody::Adopted);
    assert!(progress.starts_with("Adopting") && progress.contains("my-connect-0"), "{progress}");
    assert_eq!(shared.pods(), [2, 1]);
}

#[test]
fn strimzi_keeps_its_pods_until_the_image_is_built() {
    let mut shared = Shared::connect();
    let plugin = json!({"name": "plugin", "artifacts": [{"type": "jar", "url": "https://example.com/p.jar"}]});
    let build = json!({"output": {"type": "docker", "image": "example.com/c:1"}, "plugins": [plugin]});
    change(&mut shared.resource, &json!({"build": build}));
    let before = shared.objects();
    let progress = shared.follow(Custody::Adopted);
    assert!(progress.contains("Job my-connect-build"), "{progress}");
    assert!(before.iter().all(|object| shared.objects().contains(object)));
    shared.follow(Custody::Strimzi);
    assert_eq!(shared.objects(), before);
}

#[test]
fn an_obstacle_is_named_and_nothing_changes() {
    let blocks = |prepare: fn(&mut Shared), expected: &str| {
        let mut shared = Shared::mirror();
        prepare(&mut shared);
        let (before, progress) = (shared.objects(), shared.follow(Custody::Adopted));
        assert!(progress.contains(expected), "{progress}");
        assert_eq!(shared.objects(), before);
    };
    blocks(|it| drop(it.namespace.world.remove(&ObjectKind::Secret.named("reader"))), "Secret reader");
    blocks(|it| annotate(&mut it.resource, PAUSE, "true"), "remove it");
    blocks(|it| annotate(&mut it.resource, ADOPT, "2"), "(got \"2\")");
    blocks(|it| it.is_strimzi_running = false, "report that it has paused");
    let resume = |it: &mut Shared| {
        it.resource.status["conditions"][0]["type"] = json!("ReconciliationPaused");
        it.is_strimzi_running = false;
    };
    blocks(resume, "finish its work");
}

#[test]
fn workers_stay_with_strimzi_while_a_connector_would_lose_its_password() {
    for (value, expected) in [
        ("${strimzisecrets:my-connect-tls-trusted-certs:ca.crt}", "must not refer to connect-tls-trusted-certs,"),
        ("${dir:/opt/kafka/connect-password/user:password}", "must not refer to /opt/kafka/connect-password,"),
        ("${strimzienv:CERTS_STORE_PASSWORD}", "must not refer to CERTS_STORE_PASSWORD,"),
    ] {
        let mut shared = Shared::connect();
        let spec = json!({"class": "Source", "config": {"password": value}});
        shared.namespace.connectors = vec![KafkaConnector::new("streams", "orders", spec)];
        let progress = shared.follow(Custody::Adopted);
        assert!(progress.starts_with("Blocked: KafkaConnector orders: spec.config.password"), "{progress}");
        assert!(progress.contains(expected), "{progress}");
        assert_eq!((shared.pods(), shared.resource.annotation(PAUSE)), ([3, 0], None));
        shared.namespace.connectors[0].spec.json_mut()["config"]["password"] = "${strimzisecrets:db:password}".into();
        assert!(shared.follow(Custody::Adopted).starts_with("Adopted"));
    }
}

#[test]
fn workers_stay_with_strimzi_while_they_would_lose_their_image_or_it_cannot_start() {
    let (own, plain) = ("example.com/connect:7", "example.com/strimzi/kafka:0.45.0-kafka-3.9.0");
    let (before_0_46, since_0_46) = ("log4j.properties", "kafka-connect.properties");
    for (running, named, file, expected) in [
        (own, None, since_0_46, "Blocked: the workers run example.com/connect:7"),
        (own, Some(own), since_0_46, "Adopting"),
        (own, Some(own), before_0_46, "Blocked: spec.image must be built on Strimzi 0.46"),
        (plain, Some(plain), before_0_46, "Adopting"),
        (plain, Some("example.com/strimzi/kafka@sha256:abc"), before_0_46, "Blocked: spec.image must be built"),
        (plain, None, before_0_46, "Adopting"),
        ("example.com/amq-streams/kafka-39-rhel9:2.9.0", None, before_0_46, "Adopting"),
    ] {
        let mut shared = Shared { is_strimzi_running: false, ..Shared::connect() };
        let pods = json!({"spec": {"pods": [{"spec": {"containers": [{"image": running}]}}]}});
        shared.namespace.patch(&ObjectKind::StrimziPodSet.named("my-connect"), &pods);
        shared.namespace.patch(&ObjectKind::ConfigMap.named("my-connect-config"), &json!({"data": {file: ""}}));
        change(&mut shared.resource, &json!({"image": named}));
        let progress = shared.follow(Custody::Adopted);
        assert!(progress.starts_with(expected), "{running}, {named:?}, {file}: {progress}");
        annotate(&mut shared.resource, ADOPT, "confirm");
        assert_eq!(shared.follow(Custody::Adopted).starts_with("Blocked"), (running, named) == (own, None));
    }
}

#[test]
fn the_progress_tells_healthy_connectors_from_those_that_cannot_be_checked() {
    let mut shared = Shared::connect();
    let (plain, failed) = (shared.follow(Custody::Adopted), ["a", "b", "c"].map(str::to_owned));
    let progress = |connectors| {
        let mut plan = shared.namespace.plan(&shared.resource).plan;
        report_failed(&mut plan, connectors);
        plan.adoption.unwrap().annotations[PROGRESS].clone().unwrap()
    };
    assert_eq!(progress(Some(&[])), plain);
    assert!(progress(Some(&failed)).contains("\"a\" and 2 more have failed"));
    assert!(progress(None).contains("cannot be checked"));
}

#[test]
fn a_resource_that_was_left_behind_says_so() {
    let mut shared = Shared::connect();
    annotate(&mut shared.resource, PAUSE, "true");
    shared.follow(Custody::Confirmed);
    assert!(shared.follow(Custody::Ottla).starts_with("Blocked: it has not followed"));
    annotate(&mut shared.resource, ADOPT, "false");
    assert_eq!(shared.follow(Custody::Ottla), "");
}

#[test]
fn the_annotation_of_the_resource_overrides_its_kafka() {
    let mut shared = Shared::connect();
    for (request, custody, pods) in [("true", Custody::Strimzi, [0, 3]), ("false", Custody::Confirmed, [3, 0])] {
        annotate(&mut shared.resource, ADOPT, request);
        shared.follow(custody);
        assert_eq!(shared.pods(), pods, "{request}");
    }
    shared.is_strimzi_running = false;
    annotate(&mut shared.resource, ADOPT, "confirm");
    assert!(shared.follow(Custody::Ottla).starts_with("Confirmed"));
}

#[test]
fn a_return_without_strimzi_can_be_called_off() {
    let mut shared = Shared::mirror();
    shared.follow(Custody::Adopted);
    shared.is_strimzi_running = false;
    assert!(shared.follow(Custody::Strimzi).ends_with("it must be running"));
    assert!(shared.follow(Custody::Adopted).starts_with("Adopted"));
    assert_eq!(shared.pods(), [0, 2]);
}

#[test]
fn a_removed_pause_is_not_set_again() {
    let mut shared = Shared::connect();
    shared.follow(Custody::Adopted);
    shared.remove(PAUSE);
    assert!(shared.follow(Custody::Adopted).contains("Strimzi takes the pods back"));
    assert_eq!((shared.pods(), shared.resource.annotation(PAUSE)), ([3, 0], None));
    assert!(shared.namespace.world.stateful_set("my-connect").is_none());
}

#[test]
fn a_mirror_gets_its_connectors_and_their_failure_shows_in_the_progress() {
    let mut shared = Shared::mirror();
    shared.follow(Custody::Adopted);
    let mut planned = shared.namespace.plan(&shared.resource);
    assert_eq!(planned.connectors.unwrap().len(), 1);
    report_connectors(&mut planned.plan, &json!({"conditions": [{"type": "NotReady", "message": "a task failed"}]}));
    assert_eq!(planned.plan.adoption.unwrap().annotations[PROGRESS].as_deref(), Some("Adopting: a task failed"));
}

#[test]
fn the_kafka_is_found_by_its_service() {
    let found =
        |spec: Value| kafka_of(&resource(Kind::KafkaMirrorMaker2, spec)).map(|(home, name)| format!("{home}/{name}"));
    let clusters =
        ["a", "b"].map(|name| json!({"alias": name, "bootstrapServers": format!("{name}-kafka-bootstrap.x:1")}));
    assert_eq!(found(json!({"connectCluster": "b", "clusters": clusters})).as_deref(), Some("x/b"));
    for servers in ["kafka.example.com:9092", "a/b?-kafka-bootstrap:9092", "-kafka-bootstrap:1", "${env:KAFKA}"] {
        assert_eq!(found(json!({"target": {"bootstrapServers": servers}})), None, "{servers}");
    }
}

#[test]
fn a_mirror_with_templated_volumes_is_adopted_and_returned() {
    let mut shared = Shared::mirror();
    change(&mut shared.resource, &crate::own_volumes::claims());
    shared.follow(Custody::Adopted);
    assert_eq!(shared.pods(), [0, 2]);
    annotate(&mut shared.resource, ADOPT, "false");
    shared.follow(Custody::Adopted);
    assert_eq!(shared.pods(), [2, 0]);
}
