//! A cluster stays at its release while its operator is upgraded, and is upgraded when its owner says so.

mod check;

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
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
        if version == "0.1.0" {
            rig.forget();
        }
        rig
    }

    /// Returns nodes of 0.1.0 that the operator of 1.0.0 holds.
    fn held() -> Rig {
        let mut rig = Rig::of("0.1.0", Namespace::default());
        rig.install("1.0.0");
        assert_eq!(rig.ask(RELEASE, "hold"), NONE);
        rig
    }

    fn install(&mut self, version: &str) {
        let settings = &mut self.namespace.settings;
        (settings.operator_version, settings.image) = (version.to_owned(), format!("broker:{version}"));
        settings.image_pull_secrets = vec![format!("registry-{version}")];
        settings.architecture = (version != "0.1.0").then(|| "amd64".to_owned());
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
    for version in ["0.1.0", "1.0.0"] {
        let made = Rig::of(version, Namespace::default());
        for annotation in [None, Some("hold"), Some(version), Some("2.0.0"), Some("Follow")] {
            let mut rig = made.clone();
            rig.install("1.1.0");
            match annotation {
                Some(value) => annotate(&mut rig.kafka, RELEASE, value),
                None => rig.namespace.settings.holds_clusters = true,
            }
            assert_eq!(rig.run(), NONE);
            rig.forget();
            assert_eq!((rig.wait(HOUR_MS), rig.template()), (Vec::new(), made.template()));
            rig.assert_runs(version);
            rig.assert_says(PENDING, &format!("Held: the nodes run release {version}, and 1.1.0 is available"));
            if let Some(wrong @ ("2.0.0" | "Follow")) = annotation {
                rig.assert_says("Warning", &format!("1.1.0, {version} (got {wrong:?})"));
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
fn the_operators_own_version_holds_a_cluster_against_its_settings() {
    let mut rig = Rig::of("1.0.0", Namespace::default());
    rig.namespace.settings.image = "rebuilt:1".to_owned();
    rig.namespace.settings.proxies.insert("NO_PROXY".to_owned(), ".svc".to_owned());
    assert_eq!([rig.ask(RELEASE, "1.0.0"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_says(PENDING, "set the annotation ottla.io/release to follow");
    assert_eq!(rig.ask(RELEASE, "follow"), PODS);
}

#[test]
fn an_image_of_the_user_stays_if_that_of_the_release_is_unknown() {
    let mut rig = Rig::of("0.1.0", Namespace::default());
    rig.edit("/kafka/image", json!("own:1"));
    rig.forget();
    rig.install("1.0.0");
    assert_eq!([rig.ask(RELEASE, "hold"), rig.edit("/kafka/image", Value::Null)], [NONE; 2]);
    rig.assert_says("Warning", "so the nodes keep own:1");
}

#[test]
fn a_template_that_a_webhook_has_changed_is_held_too() {
    let mut namespace = Namespace::default();
    namespace.webhook = Some(|set| set["spec"]["template"]["spec"]["containers"][0]["image"] = json!("copy:1"));
    let mut rig = Rig::of("0.1.0", namespace);
    rig.install("1.0.0");
    assert_eq!([rig.ask(RELEASE, "hold"), rig.wait(HOUR_MS)], [NONE; 2]);
    assert_eq!(rig.edit("/kafka/config", json!({"log.retention.ms": 5000})), NONE);
    assert_eq!(rig.edit("/kafka/resources", json!({"limits": {"cpu": "4"}})), PODS);
}

#[test]
fn the_owner_changes_a_held_cluster_like_any_other() {
    let mut rig = Rig::held();
    assert_eq!(rig.edit("/kafka/config", json!({"log.retention.ms": 5000, "num.replica.fetchers": 2})), NONE);
    assert_eq!(Vec::from_iter(rig.namespace.dynamic.keys().map(|(_, key)| key)), ["log.retention.ms"]);
    rig.assert_says("Warning", "num.replica.fetchers has no effect in release 0.1.0");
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
    rig.assert_runs("0.1.0");
    rig.pools.remove(0);
    rig.namespace.converge(&mut rig.kafka, &mut rig.pools);
    assert_eq!(rig.namespace.world.pods().count(), 3);
    rig.assert_runs("0.1.0");
}

#[test]
fn a_cluster_that_hibernates_through_the_upgrade_wakes_at_its_release() {
    let mut rig = Rig::of("0.1.0", Namespace::default());
    rig.ask("ottla.io/hibernate", "true");
    rig.install("1.0.0");
    rig.ask(RELEASE, "hold");
    assert_eq!(rig.images(), NONE);
    assert_eq!([rig.ask("ottla.io/hibernate", "false"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_runs("0.1.0");
}

#[test]
fn one_annotation_upgrades_a_cluster_and_takes_it_back() {
    let mut rig = Rig::held();
    let before = rig.template();
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    rig.assert_runs("1.0.0");
    assert_eq!(reasons(rig.kafka.status.json(), PENDING), NONE);
    assert_eq!(rig.template(), Rig::of("1.0.0", Namespace::default()).template());
    assert_eq!(rig.ask(RELEASE, "0.1.0"), PODS);
    rig.assert_runs("0.1.0");
    assert_eq!(rig.template(), before);
}

#[test]
fn a_hold_that_comes_late_pauses_the_upgrade() {
    let mut rig = Rig::of("0.1.0", Namespace::default());
    rig.install("1.0.0");
    assert_eq!(rig.run(), NONE);
    assert_eq!(rig.clone().wait(HOUR_MS), PODS, "clusters follow the operator by default");
    assert_eq!([rig.ask(RELEASE, "hold"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_says(PENDING, "Held: the upgrade to 1.0.0 has 3 node(s) left");
    assert_eq!(rig.ask(RELEASE, "0.1.0"), NONE);
    rig.assert_runs("0.1.0");
}

#[test]
fn nodes_are_upgraded_only_within_windows_and_go_back_at_any_time() {
    let mut rig = Rig::held();
    let before = rig.template();
    rig.ask(IN_WINDOWS, "true");
    rig.assert_says("Warning", "spec.maintenanceTimeWindows is empty");
    rig.edit("/maintenanceTimeWindows", json!(["* * 1 * * ?"]));
    assert_eq!((rig.ask(RELEASE, "1.0.0"), rig.template()), (Vec::new(), before));
    rig.assert_says(PENDING, "OutsideWindow: the nodes run release 0.1.0");
    rig.namespace.clock = HOUR_MS;
    rig.restart_one();
    assert_eq!(rig.wait(HOUR_MS), NONE);
    rig.assert_says(PENDING, "OutsideWindow: the upgrade to 1.0.0 has 2 node(s) left");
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
    assert_eq!(rig.ask(RELEASE, "0.1.0"), PODS);
}

#[test]
fn an_upgrade_that_changes_no_template_ends_without_a_restart() {
    let mut rig = Rig::of("1.0.0", Namespace::default());
    "1.0.1".clone_into(&mut rig.namespace.settings.operator_version);
    assert_eq!((rig.run(), &rig.kafka.status.json()["release"]), (Vec::new(), &json!("1.0.1")));
}

#[test]
fn an_operator_leaves_a_held_cluster_of_a_later_series_alone() {
    let mut rig = Rig::of("1.1.0", Namespace::default());
    rig.install("1.0.0");
    assert_eq!(rig.ask(RELEASE, "hold"), NONE);
    rig.assert_says("NotReady", "from 0.1.0 to 1.0.0 (it runs 1.1.0)");
    assert_eq!([rig.ask(RELEASE, "1.0.0"), rig.wait(HOUR_MS)].concat(), PODS);
}

#[test]
fn shared_quotas_wait_for_the_upgrade() {
    let mut rig = Rig::held();
    let has_quotas = |rig: &Rig| {
        let config = rig.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
        config["data"].to_string().contains("client.quota.callback")
    };
    let plugin = json!({"client.quota.callback.class": "io.strimzi.kafka.quotas.StaticQuotaCallback"});
    let quotas = json!({"type": "strimzi", "producerByteRate": 1000});
    assert_eq!([rig.edit("/kafka/config", plugin), rig.edit("/kafka/quotas", quotas)], [NONE; 2]);
    rig.assert_says("Warning", "spec.kafka.quotas of the type strimzi has no effect until the cluster is upgraded");
    assert!(!has_quotas(&rig));
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    assert!(has_quotas(&rig));
}

#[test]
fn a_cluster_that_is_held_at_another_build_is_warned_of_the_settings_that_it_may_ignore() {
    let is_warned = |rig: &Rig| reasons(rig.kafka.status.json(), "Warning").concat().contains("first build");
    let mut rig = Rig::of("1.0.0", Namespace::default());
    rig.namespace.settings.image = "broker:rebuilt".to_owned();
    assert_eq!(rig.ask(RELEASE, "1.0.0"), NONE);
    assert!(!is_warned(&rig));
    rig.edit("/kafka/config", json!({"ottla.audit.enable": true, "ottla.trash.retention.ms": 1}));
    for key in ["ottla.audit.enable", "ottla.trash.retention.ms"] {
        rig.assert_says("Warning", &format!("{key} has no effect if broker:1.0.0 is the first build"));
    }
    rig.ask(RELEASE, "follow");
    assert!(!is_warned(&rig));
}

#[test]
fn the_settings_of_diskless_topics_wait_for_the_upgrade() {
    let mut rig = Rig::held();
    assert_eq!(rig.edit("/kafka/config", json!({"ottla.diskless.window.ms": 100})), NONE);
    assert!(rig.namespace.dynamic.is_empty());
    rig.assert_says("Warning", "ottla.diskless.window.ms has no effect in release 0.1.0");
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    assert_eq!(
        rig.namespace.setting(ottla_vocabulary::NodeId(0), PODS[0], "ottla.diskless.window.ms").value.unwrap(),
        "100"
    );
}

#[test]
fn the_zones_of_clients_wait_for_the_upgrade() {
    let mut rig = Rig::held();
    let files =
        |rig: &Rig| rig.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap()["data"].clone();
    rig.edit("/kafka/config", json!({}));
    let before = files(&rig);
    let config = json!({"ottla.diskless.address.listeners": "plain", "ottla.diskless.address.zones": "10.0.0.0/8=a"});
    assert_eq!(rig.edit("/kafka/config", config), NONE);
    assert_eq!(files(&rig), before);
    rig.assert_says("Warning", "ottla.diskless.address.listeners has no effect in release 0.1.0");
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    assert!(files(&rig).to_string().contains("ottla.diskless.address.listeners=PLAIN-9092"));
}

#[test]
fn logins_that_would_stop_an_older_broker_are_refused() {
    let unsigned =
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=a;";
    let kerberos = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"/mnt/k\" \
                    principal=\"kafka/host@REALM\" serviceName=other;";
    let held = Rig::held();
    for (mechanism, login, words) in [("OAUTHBEARER", unsigned, "unsigned tokens"), ("GSSAPI", kerberos, "a Kerberos")]
    {
        let (mut rig, key) = (held.clone(), format!("{}.sasl.jaas.config", mechanism.to_lowercase()));
        let config = json!({"sasl.enabled.mechanisms": mechanism, key: login});
        let custom = json!({"type": "custom", "sasl": true, "listenerConfig": config});
        assert_eq!(rig.edit("/kafka/listeners/0/authentication", custom), NONE);
        rig.assert_says("NotReady", &format!("brokers of release 0.1.0 do not start with {words}"));
        assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
    }
}
