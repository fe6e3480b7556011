//! A cluster stays at its release while its operator is upgraded, and is upgraded when its owner says so.

mod check;

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_plan::Action;
use ottla_plan::release::{IN_WINDOWS, RELEASE};
use ottla_plan::rules::upgrade::PENDING;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, pool, pooled, reasons, restarted, state, with};

const HOUR_MS: i64 = 3_600_000;
const NONE: [&str; 0] = [];
/// The order of a roll: the active controller is the last.
const PODS: [&str; 3] = ["my-cluster-a-1", "my-cluster-a-2", "my-cluster-a-0"];

#[derive(Clone)]
struct Rig {
    namespace: Namespace,
    kafka: Kafka,
    pools: Vec<KafkaNodePool>,
}

impl Rig {
    /// Returns three nodes that the operator of a version has made.
    fn of(version: &str, namespace: Namespace) -> Rig {
        let mut rig = Rig { namespace, kafka: pooled(), pools: vec![pool("a", 3, &json!(["controller", "broker"]))] };
        rig.install(version);
        rig.run();
        rig
    }

    /// Returns nodes of 1.0.0 that the operator of 1.1.0 holds.
    fn held() -> Rig {
        let mut rig = Rig::of("1.0.0", Namespace::default());
        rig.install("1.1.0");
        assert_eq!(rig.ask(RELEASE, "hold"), NONE);
        rig
    }

    fn install(&mut self, version: &str) {
        let settings = &mut self.namespace.settings;
        (settings.operator_version, settings.image) = (version.to_owned(), format!("broker:{version}"));
        settings.image_pull_secrets = vec![format!("registry-{version}")];
        settings.architecture = (version != "1.0.0").then(|| "amd64".to_owned());
    }

    fn forget(&mut self) {
        self.namespace.world.remove(&ObjectKind::Service.named("my-cluster-kafka-brokers")).unwrap();
    }

    /// Reconciles until a plan has no action, and returns the restarted pods.
    fn run(&mut self) -> Vec<String> {
        let plans = std::iter::repeat_with(|| self.namespace.reconcile(&mut self.kafka, &mut self.pools));
        let plans = Vec::from_iter(plans.take(40).take_while(|plan| !plan.actions.is_empty()));
        assert!(plans.len() < 40, "it never ends:\n{}", plans[39]);
        restarted(&plans).into_iter().map(str::to_owned).collect()
    }

    /// Reconciles until one pod has been restarted.
    fn restart_one(&mut self) {
        assert!((0..5).any(|_| !restarted(&[self.namespace.reconcile(&mut self.kafka, &mut self.pools)]).is_empty()));
    }

    fn ask(&mut self, key: &str, value: &str) -> Vec<String> {
        annotate(&mut self.kafka, key, value);
        self.run()
    }

    fn edit(&mut self, pointer: &str, value: Value) -> Vec<String> {
        self.kafka = with(&self.kafka, pointer, value);
        self.run()
    }

    fn wait(&mut self, time_ms: i64) -> Vec<String> {
        self.namespace.clock += time_ms;
        self.run()
    }

    /// Returns the distinct images of the pods.
    fn images(&self) -> Vec<&str> {
        let images = self.namespace.world.pods().map(|(_, pod)| &pod.body()["spec"]["containers"][0]["image"]);
        Vec::from_iter(BTreeSet::from_iter(images.filter_map(Value::as_str)))
    }

    fn template(&self) -> Value {
        self.namespace.world.stateful_set("my-cluster-a").unwrap().template().body().clone()
    }

    #[track_caller]
    fn assert_says(&self, kind: &str, words: &str) {
        assert!(
            reasons(self.kafka.status.json(), kind).concat().contains(words),
            "{words}: {:#}",
            self.kafka.status.json()
        );
    }

    #[track_caller]
    fn assert_runs(&self, version: &str) {
        assert_eq!(self.images(), [format!("broker:{version}")]);
        assert_eq!([&self.kafka.status.json()["release"], &self.kafka.status.json()["phase"]], [version, "Ready"]);
    }
}

#[test]
fn a_held_cluster_keeps_its_pods_and_their_template() {
    for version in ["1.0.0", "1.1.0"] {
        let made = Rig::of(version, Namespace::default());
        for annotation in [None, Some("hold"), Some(version), Some("2.0.0"), Some("Follow")] {
            let mut rig = made.clone();
            rig.install("1.2.0");
            match annotation {
                Some(value) => annotate(&mut rig.kafka, RELEASE, value),
                None => rig.namespace.settings.holds_clusters = true,
            }
            assert_eq!(rig.run(), NONE);
            rig.forget();
            assert_eq!((rig.wait(HOUR_MS), rig.template()), (Vec::new(), made.template()));
            rig.assert_runs(version);
            rig.assert_says(PENDING, &format!("Held: the nodes run release {version}, and 1.2.0 is available"));
            if let Some(wrong @ ("2.0.0" | "Follow")) = annotation {
                rig.assert_says("Warning", &format!("1.2.0, {version} (got {wrong:?})"));
            }
        }
    }
}

#[test]
fn a_held_cluster_isolates_its_keys_even_if_the_operator_changes_at_the_same_time() {
    let mut rig = Rig::of("1.0.0", Namespace::default());
    assert_eq!(rig.ask(RELEASE, "hold"), NONE);
    rig.install("1.1.0");
    assert_eq!(rig.ask(ottla_model::names::ISOLATE_KEYS, "true"), PODS);
    rig.assert_runs("1.0.0");
}

#[test]
fn a_cluster_keeps_the_trash_that_its_release_gave_it() {
    let has_trash = |rig: &Rig| {
        let config = rig.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
        config["data"].to_string().contains("ottla.trash.retention.ms=86400000")
    };
    let mut rig = Rig::held();
    assert!(!has_trash(&rig));
    let (key, annotation) = (ObjectKind::ConfigMap.named("my-cluster-a-config"), "ottla.io/founded-with-trash");
    rig.namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    assert_eq!([rig.run(), rig.wait(HOUR_MS)], [NONE; 2]);
    assert!(has_trash(&rig));
    for version in ["1.1.0", "1.0.0"] {
        assert_eq!(rig.ask(RELEASE, version), PODS);
        assert!(has_trash(&rig), "{version}");
    }
}

#[test]
fn the_operators_own_version_holds_a_cluster_against_its_settings() {
    let mut rig = Rig::of("1.1.0", Namespace::default());
    rig.namespace.settings.image = "rebuilt:1".to_owned();
    rig.namespace.settings.proxies.insert("NO_PROXY".to_owned(), ".svc".to_owned());
    assert_eq!([rig.ask(RELEASE, "1.1.0"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_says(PENDING, "set the annotation ottla.io/release to follow");
    assert_eq!(rig.ask(RELEASE, "follow"), PODS);
}

#[test]
fn a_template_that_a_webhook_has_changed_is_held_too() {
    let mut namespace = Namespace::default();
    namespace.webhook = Some(|set| set["spec"]["template"]["spec"]["containers"][0]["image"] = json!("copy:1"));
    let mut rig = Rig::of("1.0.0", namespace);
    rig.install("1.1.0");
    assert_eq!([rig.ask(RELEASE, "hold"), rig.wait(HOUR_MS)], [NONE; 2]);
    assert_eq!(rig.edit("/kafka/config", json!({"log.retention.ms": 5000})), NONE);
    assert_eq!(rig.edit("/kafka/resources", json!({"limits": {"cpu": "4"}})), PODS);
}

#[test]
fn the_owner_changes_a_held_cluster_like_any_other() {
    let mut rig = Rig::held();
    assert_eq!(rig.edit("/kafka/config", json!({"log.retention.ms": 5000})), NONE);
    assert_eq!(Vec::from_iter(rig.namespace.dynamic.keys().map(|(_, key)| key)), ["log.retention.ms"]);
    assert_eq!(rig.edit("/kafka/config/num.partitions", json!(4)), PODS);
    assert_eq!(rig.edit("/kafka/resources", json!({"limits": {"cpu": "4"}})), PODS);
    assert_eq!(rig.edit("/kafka/listeners/0/tls", json!(true)), PODS);

    let certificates = rig.namespace.keystores.clone();
    assert_eq!(rig.wait(350 * 24 * HOUR_MS), NONE);
    assert_ne!(rig.namespace.keystores, certificates);

    rig.pools[0].spec.json_mut()["replicas"] = json!(4);
    rig.pools.push(pool("b", 3, &json!(["controller", "broker"])));
    rig.namespace.converge(&mut rig.kafka, &mut rig.pools);
    assert_eq!(rig.namespace.world.pods().count(), 7);
    rig.assert_runs("1.0.0");
    rig.pools.remove(0);
    rig.namespace.converge(&mut rig.kafka, &mut rig.pools);
    assert_eq!(rig.namespace.world.pods().count(), 3);
    rig.assert_runs("1.0.0");
}

#[test]
fn a_cluster_that_hibernates_through_the_upgrade_wakes_at_its_release() {
    let mut rig = Rig::of("1.0.0", Namespace::default());
    rig.ask("ottla.io/hibernate", "true");
    rig.install("1.1.0");
    rig.ask(RELEASE, "hold");
    assert_eq!(rig.images(), NONE);
    assert_eq!([rig.ask("ottla.io/hibernate", "false"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_runs("1.0.0");
}

#[test]
fn one_annotation_upgrades_a_cluster_and_takes_it_back() {
    let mut rig = Rig::held();
    let before = rig.template();
    assert_eq!(rig.ask(RELEASE, "1.1.0"), PODS);
    rig.assert_runs("1.1.0");
    assert_eq!(reasons(rig.kafka.status.json(), PENDING), NONE);
    assert_eq!(rig.template(), Rig::of("1.1.0", Namespace::default()).template());
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    rig.assert_runs("1.0.0");
    assert_eq!(rig.template(), before);
}

#[test]
fn a_hold_that_comes_late_pauses_the_upgrade() {
    let mut rig = Rig::of("1.0.0", Namespace::default());
    rig.install("1.1.0");
    assert_eq!(rig.run(), NONE);
    assert_eq!(rig.clone().wait(HOUR_MS), PODS, "clusters follow the operator by default");
    assert_eq!([rig.ask(RELEASE, "hold"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_says(PENDING, "Held: the upgrade to 1.1.0 has 3 node(s) left");
    assert_eq!(rig.ask(RELEASE, "1.0.0"), NONE);
    rig.assert_runs("1.0.0");
}

#[test]
fn nodes_are_upgraded_only_within_windows_and_go_back_at_any_time() {
    let mut rig = Rig::held();
    let before = rig.template();
    rig.ask(IN_WINDOWS, "true");
    rig.assert_says("Warning", "spec.maintenanceTimeWindows is empty");
    rig.edit("/maintenanceTimeWindows", json!(["* * 1 * * ?"]));
    assert_eq!((rig.ask(RELEASE, "1.1.0"), rig.template()), (Vec::new(), before));
    rig.assert_says(PENDING, "OutsideWindow: the nodes run release 1.0.0");
    rig.namespace.clock = HOUR_MS;
    rig.restart_one();
    assert_eq!(rig.wait(HOUR_MS), NONE);
    rig.assert_says(PENDING, "OutsideWindow: the upgrade to 1.1.0 has 2 node(s) left");
    let mut edited = rig.clone();
    for (key, restarts, phase) in [("log.retention.ms", 0, "Ready"), ("num.partitions", 1, "Updating")] {
        assert_eq!(edited.edit("/kafka/config", json!({key: 5000})), PODS[..restarts]);
        assert_eq!(
            (state(edited.kafka.status.json()).as_str(), &edited.kafka.status.json()["phase"]),
            ("Ready", &json!(phase))
        );
    }
    assert_eq!(rig.wait(23 * HOUR_MS), PODS[1..]);
    rig.wait(HOUR_MS);
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
}

#[test]
fn an_upgrade_that_changes_no_template_ends_without_a_restart() {
    let mut rig = Rig::of("1.1.0", Namespace::default());
    "1.1.1".clone_into(&mut rig.namespace.settings.operator_version);
    assert_eq!((rig.run(), &rig.kafka.status.json()["release"]), (Vec::new(), &json!("1.1.1")));
}

#[test]
fn an_operator_leaves_a_held_cluster_of_a_later_series_alone() {
    let mut rig = Rig::of("1.2.0", Namespace::default());
    rig.install("1.1.0");
    assert_eq!(rig.ask(RELEASE, "hold"), NONE);
    rig.assert_says("NotReady", "from 1.0.0 to 1.1.0 (it runs 1.2.0)");
    assert_eq!([rig.ask(RELEASE, "1.1.0"), rig.wait(HOUR_MS)].concat(), PODS);
}
