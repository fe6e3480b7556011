//! Takes a resource of every kind through its life, and shows each state to the real kstatus library, to Argo CD's own
//! health checks, and to the check in docs/run/gitops.md. `cargo xtask long gitops` builds the program that runs them.
//!
//! `health.yaml` has the resources. `operator/plan/tests/plan/gitops.rs` is the short version.

#![allow(clippy::print_stdout)] // the long run reads its result from the output

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use ottla_crds::Kind;
use ottla_test_kubernetes::operator::Operator;
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{api_server, checkout, documents, json_stream};
use serde_json::{Value, json};

use crate::Namespace;

/// The longest wait is for the balancer, which observes every 30 seconds.
const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Pods advance only once in this many polls, so that the states between two steps are seen.
const POLLS_PER_STEP: usize = 4;

/// The usual verdicts in each stage: of kstatus, of Argo CD's own check if it has one, and of ours.
const VERDICTS: [(&str, &str); 8] = [
    ("unseen", "InProgress Progressing Progressing"),
    ("creating", "InProgress Progressing Progressing"),
    ("ready", "Current Healthy Healthy"),
    ("changed", "InProgress Healthy Progressing"),
    ("rolled", "Current Healthy Healthy"),
    ("invalid", "Failed Degraded Degraded"),
    ("paused", "Current Progressing Suspended"),
    ("deleted", "Terminating Progressing Progressing"),
];

/// Some resources in a namespace of their own.
struct Life {
    namespace: Namespace,
    /// The resources by kind and name, each with its part `life`.
    lives: BTreeMap<String, Value>,
    judge: Child,
    verdicts: BufReader<ChildStdout>,
    /// The uids of the pods that a change has to replace.
    old_pods: Vec<Value>,
    mistakes: BTreeSet<String>,
}

#[test]
#[ignore = "part of `cargo xtask long gitops`"]
fn a_cluster_and_all_that_needs_it_are_judged_correctly() {
    let life = Life::new("health", |kind| !runs_on_stand_in(kind));
    let mut pods = Pods::new(api_server(), &life.namespace.name);
    let (hosts, settings) = (pods.hosts(), [("STRIMZI_LEADER_ELECTION_ENABLED", "false")]);
    life.live(
        |namespace| Operator::start_seeing(&namespace.kubeconfig, &namespace.name, &settings, &hosts),
        |_| pods.sync(),
    );
}

#[test]
#[ignore = "part of `cargo xtask long gitops`"]
fn workers_and_connectors_are_judged_correctly() {
    let life = Life::new("health-workers", runs_on_stand_in);
    let sets = life.lives.values().filter_map(|life| life["pod"].as_str()?.strip_suffix("-0"));
    let sets: Vec<String> = sets.map(str::to_owned).collect();
    sets.iter().for_each(|set| drop(life.namespace.worker(set)));
    life.live(|namespace| namespace.operator(&[]), |namespace| sets.iter().for_each(|set| advance(namespace, set)));
}

#[test]
fn a_new_resource_of_every_kind_has_a_status_that_says_that_it_is_unseen() {
    let (namespace, mut resources) = (api_server().namespace("unseen"), resources());
    resources.iter_mut().for_each(|resource| drop(resource.as_object_mut().unwrap().remove("life")));
    let create = ["--namespace", &namespace, "create", "--validate=false", "-f", "-"];
    api_server().try_run(&create, &json_stream(&resources)).unwrap();
    for kind in Kind::ALL {
        assert_eq!(api_server().list(&namespace, kind.plural(), "")[0]["status"]["observedGeneration"], -1, "{kind:?}");
    }
    // Other tests serve all namespaces.
    api_server()
        .try_run(&["--namespace", &namespace, "delete", "--wait=false", "-f", "-"], &json_stream(&resources))
        .unwrap();
}

impl Life {
    /// Creates the chosen resources. A finalizer keeps them visible when they are deleted.
    fn new(name: &str, is_chosen: fn(Kind) -> bool) -> Life {
        let (namespace, mut resources, mut lives) = (Namespace::new(name), resources(), BTreeMap::new());
        resources.retain(|resource| is_chosen(Kind::from_name(text(&resource["kind"])).unwrap()));
        for resource in &mut resources {
            let target = format!("{}/{}", text(&resource["kind"]), text(&resource["metadata"]["name"]));
            lives.insert(target.to_lowercase(), resource.as_object_mut().unwrap().remove("life").unwrap());
            resource["metadata"]["finalizers"] = json!(["ottla.io/test"]);
        }
        namespace.apply(resources);
        let page = std::fs::read_to_string(checkout().join("docs/run/gitops.md")).unwrap();
        let block = page.split("```").find(|block| block.contains("resource.customizations:")).unwrap();
        let config_map: Value = serde_yaml::from_str(block.strip_prefix("yaml").unwrap()).unwrap();
        let variable = |name| std::env::var(name).expect("`cargo xtask long gitops` sets it");
        let mut judge = Command::new(variable("OTTLA_GITOPS_JUDGE"));
        judge.args(["--argo-cd", &variable("OTTLA_ARGO_CD")]);
        judge.args(["--customizations", text(&config_map["data"]["resource.customizations"])]);
        let mut judge = judge.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let verdicts = BufReader::new(judge.stdout.take().unwrap());
        Life { namespace, lives, judge, verdicts, old_pods: Vec::new(), mistakes: BTreeSet::new() }
    }

    /// Plays all stages. `step` acts as the workload controllers and the kubelet.
    fn live(mut self, start: impl Fn(&Namespace) -> Operator, mut step: impl FnMut(&Namespace)) {
        self.reach("unseen", |_| {});
        let operator = start(&self.namespace);
        self.reach("creating", |_| {});
        self.reach("ready", &mut step);
        drop(operator);
        let pods = api_server().list(&self.namespace.name, "pods", "");
        self.old_pods = pods.iter().map(|pod| pod["metadata"]["uid"].clone()).collect();
        self.patch(|life| json!({"spec": life["change"]}));
        self.reach("changed", |_| {});
        let _operator = start(&self.namespace);
        self.reach("rolled", &mut step);
        self.patch(|life| json!({"spec": life["mistake"]}));
        self.reach("invalid", &mut step);
        self.patch(|life| {
            let value = life["pause"].as_str().unwrap_or("true");
            json!({"metadata": {"annotations": {"strimzi.io/pause-reconciliation": value}}})
        });
        self.reach("paused", &mut step);
        let targets = self.lives.keys().map(String::as_str);
        self.namespace.run(&["delete", "--wait=false"].into_iter().chain(targets).collect::<Vec<_>>());
        self.reach("deleted", |_| {});
        self.patch(|_| json!({"metadata": {"finalizers": null}}));
        assert!(self.judge.wait().unwrap().success());
        assert!(self.mistakes.is_empty(), "{}", Vec::from_iter(self.mistakes).join("\n"));
        println!("result: {} resources in {} stages", self.lives.len(), VERDICTS.len());
    }

    fn patch(&self, patch: impl Fn(&Value) -> Value) {
        self.lives.iter().for_each(|(target, life)| self.namespace.patch(target, &patch(life)));
    }

    /// Waits until all resources have the verdicts of a stage.
    fn reach(&mut self, stage: &str, mut step: impl FnMut(&Namespace)) {
        let (deadline, lives) = (Instant::now() + TIMEOUT, self.lives.clone());
        for poll in 1.. {
            let left: Vec<String> =
                lives.iter().filter_map(|(target, life)| self.inspect(stage, target, life)).collect();
            if left.is_empty() || deadline <= Instant::now() {
                return self.mistakes.extend(left);
            }
            if poll % POLLS_PER_STEP == 0 {
                step(&self.namespace);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Judges a resource, and records verdicts that are wrong even on the way to a stage. Returns how the resource
    /// differs from the stage.
    fn inspect(&mut self, stage: &str, target: &str, life: &Value) -> Option<String> {
        let (resource, mut found) = (self.namespace.get(target), String::new());
        writeln!(self.judge.stdin.as_mut().unwrap(), "{resource}").unwrap();
        self.verdicts.read_line(&mut found).unwrap();
        let report = format!("{stage}: {target} is {}: {}", found.trim(), resource["status"]["conditions"]);
        if ["creating", "ready", "rolled"].contains(&stage) {
            // Either verdict would fail a sync.
            let is_alarming = found.contains("Failed") || found.contains("Degraded");
            let is_early = found.starts_with("Current") && life["pod"].as_str().is_some_and(|pod| !self.is_new(pod));
            self.mistakes.extend((is_alarming || is_early).then(|| format!("on the way to {report}")));
        }
        let usual = VERDICTS.iter().find(|(name, _)| *name == stage).unwrap().1;
        let expected = life[stage].as_str().unwrap_or(usual).split(' ');
        let agrees = expected
            .zip(found.split_whitespace())
            .enumerate()
            .all(|(judge, (expected, found))| expected == found || (judge == 1 && found == "-"));
        let is_unseen = stage == "creating" && resource["status"]["observedGeneration"] == -1;
        (!agrees || is_unseen).then_some(report)
    }

    /// Returns whether a pod has been ready, and was created after the last change.
    fn is_new(&self, pod: &str) -> bool {
        let pod = self.namespace.get(&format!("pod/{pod}"));
        pod["status"]["phase"] == "Running" && !self.old_pods.contains(&pod["metadata"]["uid"])
    }
}

fn resources() -> Vec<Value> {
    documents(&checkout().join("tests/kubernetes/tests/connect/health.yaml"))
}

/// Returns whether a kind is tested with a stand-in for the REST API, because [`Pods`] cannot run Java.
fn runs_on_stand_in(kind: Kind) -> bool {
    kind == Kind::KafkaConnector || Kind::WORKERS.contains(&kind)
}

/// Creates the pod of a StatefulSet if it is missing, and marks the StatefulSet as observed.
fn advance(namespace: &Namespace, set: &str) {
    let target = format!("statefulset/{set}");
    let found = namespace.get(&target);
    if namespace.get(&format!("pod/{set}-0")).is_null() {
        namespace.start_pod(set);
    } else if found["status"]["observedGeneration"] != found["metadata"]["generation"] {
        let patch = json!({"status": {"observedGeneration": found["metadata"]["generation"]}}).to_string();
        namespace.run(&["patch", &target, "--subresource=status", "--type=merge", "--patch", &patch]);
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}
