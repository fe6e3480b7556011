//! The check of a cluster that Strimzi runs. It reads the cluster through kubectl, and applies the operator's own rules.

use std::time::UNIX_EPOCH;

use anyhow::{Context, Result, bail, ensure};
use ottla_connect_plan::adoption::{Candidate, KINDS, kafka_of};
use ottla_connect_plan::callers;
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, KafkaConnector, KafkaNodePool, WorkerResource};
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::adoption::{self, ADOPT, ADOPT_TIERED, Change, Preview};
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::rules::metrics;
use ottla_plan::{Answer, Question, Settings, World};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use super::definitions::Installed;
use super::{differences, segments};
use crate::kubectl::{Kubectl, resource};
use crate::output::{Output, Table, count};

/// Prints the changes and the findings, and fails if one is an obstacle.
pub(super) fn run(name: &str, namespace: &str, segments: &segments::Options, output: Output) -> Result<()> {
    ensure!(names::is_valid(name), "the cluster must be the name of a Kafka resource (got {name:?})");
    let kubectl = Kubectl { namespace };
    let settings = kubectl.operator_settings()?;
    let (kafka, Preview { mut changes, findings, version, store, .. }) = preview(&kubectl, name, &settings)?;
    let in_namespace = |_| {
        output.remark("workers and bridges of other namespaces may follow too, and cannot be listed");
        followers(&kubectl, name, false)
    };
    let everywhere = followers(&kubectl, name, true);
    let kinds = everywhere.as_ref().map_or(KINDS.to_vec(), |all| all.iter().map(|one| one.kind).collect());
    let followers = everywhere.or_else(in_namespace).inspect_err(|error| {
        output.remark(&format!("the workers and bridges that would follow cannot be listed: {error:#}"));
    });
    let mut warnings =
        Vec::from_iter(findings.warnings.iter().map(|one| json!(["warning", one.reason.name(), one.message])));
    let mut obstacles =
        Vec::from_iter(findings.refusals.iter().map(|one| json!(["obstacle", one.reason.name(), one.message])));
    match Installed::observe() {
        Ok(installed) => {
            warnings.extend(installed.warning().map(|text| json!(["warning", "CustomResourceDefinitions", text])));
            obstacles.extend(installed.obstacle().map(|text| json!(["obstacle", "CustomResourceDefinitions", text])));
        }
        Err(error) => output.remark(&format!("the stored version cannot be checked: {error:#}")),
    }
    let mut consent = None;
    if let Some(store) = store {
        match segments.check(&store.properties) {
            Ok(found) => {
                let detail =
                    format!("{found}; to stop all brokers, with no way back, set {ADOPT_TIERED}={}", store.consent);
                consent = Some(json!(["confirm", "tiered storage", detail]));
            }
            Err(error) => obstacles.push(json!(["obstacle", "tiered storage", format!("{error:#}")])),
        }
    } else if segments.read_store {
        warnings.push(json!(["warning", "--read-store", "has no effect, because the brokers have no tiered storage"]));
    }
    let followers = followers.unwrap_or_default();
    let differences = list_differences(&kubectl, &kafka, &version.unwrap_or_default(), kinds);
    for follower in &followers {
        let object = format!("{} {}/{}", follower.kind.name(), follower.namespace(), follower.name());
        let loss = callers::describe_loss(follower).filter(|_| settings.network_policies);
        warnings.extend(loss.map(|text| json!(["warning", object, text])));
        if follower.annotation(ADOPT).is_some() {
            continue;
        }
        match obstacle(follower) {
            Ok(None) => {}
            Ok(Some(why)) => warnings.push(json!(["warning", object, format!("it would stay with Strimzi: {why}")])),
            Err(error) => output.remark(&format!("{object} cannot be checked: {error:#}")),
        }
        let what = "restarted with Ottla after the nodes, if the operator watches and accepts it";
        changes.push(Change { is_final: false, object, what });
    }
    changes.sort_by_key(|change| change.is_final);
    let changes =
        changes.iter().map(|one| json!([if one.is_final { "confirm" } else { "adopt" }, one.object, one.what]));
    let obstacle_count = obstacles.len();
    let rows = changes.chain(consent).chain(differences).chain(warnings).chain(obstacles);
    output.table(&Table::new("kind subject detail", rows), "nothing would change");
    ensure!(obstacle_count == 0, "the adoption is blocked by {}", count(obstacle_count, "obstacle"));
    let first = if settings.image.is_empty() { "install Ottla's operator, and " } else { "" };
    output.remark(&format!(
        "no obstacle was found; {first}begin with: kubectl annotate kafka {name} --namespace {namespace} --overwrite {ADOPT}=true"
    ));
    Ok(())
}

/// Returns a row for each difference in behavior that applies to a cluster.
fn list_differences(kubectl: &Kubectl<'_>, kafka: &Kafka, version: &str, followers: Vec<Kind>) -> Vec<Value> {
    let kind = Kind::KafkaAccess;
    let is_foreign = |access: &Value| {
        let target = &access["spec"]["kafka"];
        target["name"] == kafka.name()
            && target["namespace"] == kubectl.namespace
            && access["metadata"]["namespace"] != kubectl.namespace
    };
    let is_absent = kubectl.run(&["api-versions"]).is_ok_and(|versions| !versions.contains(kind.group()));
    let accesses = || kubectl.list(&[&format!("{}.{}", kind.plural(), kind.group()), "--all-namespaces"]).ok();
    let has_foreign_access = !is_absent && accesses().is_none_or(|accesses| accesses.iter().any(is_foreign));
    let cluster = differences::Cluster { spec: &kafka.spec, version, followers, has_foreign_access };
    differences::of(&cluster).map(|(subject, text)| json!(["difference", subject, text])).collect()
}

fn preview(kubectl: &Kubectl<'_>, name: &str, settings: &Settings) -> Result<(Kafka, Preview)> {
    let (namespace, selector) = (kubectl.namespace, format!("--selector={}={name}", names::CLUSTER));
    let kafka: Option<Kafka> = serde_json::from_value(kubectl.get(&["kafkas.kafka.strimzi.io", name])?)?;
    let kafka =
        kafka.with_context(|| format!("there is no Kafka {namespace}/{name}; `kubectl get kafka -A` lists all"))?;
    let pools = kubectl.list(&["kafkanodepools.kafka.strimzi.io", &selector])?;
    let pools: Vec<KafkaNodePool> = serde_json::from_value(pools.into())?;
    let mut world = kubectl.world(name, true).context("list Strimzi's objects")?;
    let now = Timestamp(UNIX_EPOCH.elapsed()?.as_millis().try_into()?);
    for _ in 0..ROUNDS_MAX {
        let preview = adoption::preview(&kafka, &pools, &world, settings, now);
        let preview = preview
            .with_context(|| format!("Strimzi does not run Kafka {namespace}/{name}: it has no StrimziPodSet"))?;
        if preview.questions.is_empty() {
            return Ok((kafka, preview));
        }
        for question in preview.questions {
            let answer = match &question {
                Question::Object(key) => {
                    Answer::Object(Object::observed(kubectl.get(&[&resource(key.kind), "--", &key.name])?))
                }
                Question::MetricsRules(text) => Answer::MetricsRules(metrics::check_rules(text)),
                _ => bail!("only the operator can answer this: {question}"),
            };
            world.learn(question, answer);
        }
    }
    bail!("the check still has questions after {ROUNDS_MAX} rounds; report this as a bug")
}

/// Lists the workers and bridges that connect to a Kafka.
fn followers(kubectl: &Kubectl<'_>, kafka: &str, in_all_namespaces: bool) -> Result<Vec<WorkerResource>> {
    let (mut followers, followed) = (Vec::new(), Some((kubectl.namespace.to_owned(), kafka.to_owned())));
    let scope = format!("--all-namespaces={in_all_namespaces}");
    for kind in KINDS {
        for mut body in kubectl.list(&[&format!("{}.{}", kind.plural(), kind.group()), &scope])? {
            let mut resource = WorkerResource::new(kind, "", "", body["spec"].take());
            resource.metadata = serde_json::from_value(body["metadata"].take())?;
            if kafka_of(&resource) == followed {
                followers.push(resource);
            }
        }
    }
    Ok(followers)
}

/// Returns why a follower would stay with Strimzi. Whether a mirror needs Java is known only to the operator.
fn obstacle(follower: &WorkerResource) -> Result<Option<String>> {
    if follower.kind == Kind::KafkaBridge {
        return Ok(None);
    }
    let (kubectl, is_connect) = (Kubectl { namespace: follower.namespace() }, follower.kind == Kind::KafkaConnect);
    let list = |kinds: &str| kubectl.list(&[kinds, &format!("--selector={}={}", names::CLUSTER, follower.name())]);
    let mut world = World::default();
    let listed = list(&[ObjectKind::StrimziPodSet, ObjectKind::ConfigMap].map(resource).join(","))?;
    listed.into_iter().filter_map(Object::observed).for_each(|object| world.insert(object));
    let connectors = if is_connect { list("kafkaconnectors.kafka.strimzi.io")? } else { Vec::new() };
    let connectors: Vec<KafkaConnector> = serde_json::from_value(connectors.into())?;
    Ok(Candidate { resource: follower, world: &world, connectors: &connectors, is_java: is_connect }.obstacle())
}
