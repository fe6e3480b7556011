//! Reads the inputs of a plan: the resource, a Kafka's pools, all objects with the resource's labels, and the answers to
//! the plan's questions.
//!
//! All reads are consistent reads from the API server, never from a cache. [`crate::watched`] provides the cached
//! equivalent.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview};
use k8s_openapi::api::core::v1::{Node, PersistentVolume};
use kube::Client;
use kube::api::{Api, DynamicObject, ListParams, PostParams};
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::adoption::{Custody, STAGE};
use ottla_plan::rules::lost_disks::{self, MachineSelector};
use ottla_plan::{Answer, Question, World};
use serde::Serialize;
use serde_json::Value;

use crate::compact::CompactAny;
use crate::error::{Attempt, Error};
use crate::keys::Keys;
use crate::kubernetes;
use crate::machine_networks;
use crate::metrics_rules;
use crate::owner::{self, Owner, Reference};
use crate::pod_refusals;

/// The API versions of StrimziPodSet, which depend on Strimzi's release.
const POD_SET_VERSIONS: [&str; 2] = ["core.strimzi.io/v1", "core.strimzi.io/v1beta2"];

/// A Kafka resource with all inputs of its plan.
pub(crate) struct Observed {
    /// The resource.
    pub(crate) kafka: Kafka,
    /// Its pools.
    pub(crate) pools: Vec<KafkaNodePool>,
    /// Its objects, and the answers to questions.
    pub(crate) world: World,
}

/// Reads a Kafka resource and its pools, but none of its objects. Returns `None` if the resource is gone.
pub(crate) async fn resource(client: &Client, namespace: &str, name: &str) -> Result<Option<Observed>, Error> {
    let kafkas: Api<Kafka> = Api::namespaced(client.clone(), namespace);
    let kafka = match kafkas.get(name).await {
        Ok(kafka) => kafka,
        Err(error) if kubernetes::is_absent(&error) => return Ok(None),
        Err(error) => return Err(error).attempt(|| format!("read Kafka {namespace}/{name}")),
    };
    if !is_label_value(name) {
        return Ok(Some(Observed { kafka, pools: Vec::new(), world: World::partial() }));
    }
    let pools: Api<KafkaNodePool> = Api::namespaced(client.clone(), namespace);
    let pools = pools.list(&of_cluster(name)).await.attempt(|| format!("list the pools of {namespace}/{name}"))?;
    Ok(Some(Observed { kafka, pools: pools.items, world: World::partial() }))
}

/// Reads a resource of any kind. Returns `None` if the resource is gone, or its kind is not defined.
pub(crate) async fn any(client: &Client, id: &Reference) -> Result<Option<CompactAny>, Error> {
    let Reference { kind, namespace, name } = id;
    match kubernetes::of_kind(client, Some(namespace), *kind).get(name).await {
        Err(error) if kubernetes::is_absent(&error) => Ok(None),
        found => found.map(Some).attempt(|| format!("read {} {namespace}/{name}", kind.name())),
    }
}

/// Returns whether a resource still exists, and has been neither deleted nor recreated.
pub(crate) async fn is_alive(client: &Client, owner: Owner<'_>) -> Result<bool, Error> {
    let present = any(client, &owner::reference(owner.kind, owner.namespace(), owner.name())).await?;
    let metadata = present.as_ref().map(kube::Resource::meta);
    Ok(metadata.is_some_and(|now| now.uid == owner.metadata.uid && now.deletion_timestamp.is_none()))
}

/// Lists the objects that carry the resource's labels. The plan asks for any others by name.
pub(crate) async fn world(client: &Client, owner: Owner<'_>) -> Result<World, Error> {
    let mut world = World::partial();
    if is_label_value(owner.name()) {
        let kinds = ObjectKind::ALL.into_iter().filter(|kind| !kind.is_asked_for());
        let lists = kinds.map(|kind| list(client, owner.namespace(), kind, owner.name()));
        let is_its = |object: &Object| owner::kind_of(Meta::of(&object.body).label(names::KIND)) == owner.kind;
        try_join_all(lists).await?.into_iter().flatten().filter(is_its).for_each(|object| world.insert(object));
    }
    Ok(world)
}

/// Answers the questions of a plan concurrently.
pub(crate) async fn answer(
    client: &Client,
    keys: &Keys,
    owner: Owner<'_>,
    questions: Vec<Question>,
    world: &mut World,
) -> Result<(), Error> {
    let answers = questions.iter().map(|question| answer_one(client, keys, owner, question));
    let answers = try_join_all(answers).await?;
    questions.into_iter().zip(answers).for_each(|(question, answer)| world.learn(question, answer));
    Ok(())
}

/// Returns why an object cannot be read, if the plan should decide how to continue without it. Other errors, such as
/// those of a busy API server, fail the pass, which is then retried.
fn why_unreadable(kind: ObjectKind, error: &Error) -> Option<String> {
    if kind == ObjectKind::Secret {
        return error.refusal().map(|_| error.to_string());
    }
    error.denial().filter(|_| kind.may_be_unavailable())
}

async fn answer_one(client: &Client, keys: &Keys, owner: Owner<'_>, question: &Question) -> Result<Answer, Error> {
    let namespace = owner.namespace();
    Ok(match question {
        Question::Object(key) => match get(client, namespace, key).await {
            Ok(found) => Answer::Object(found),
            Err(error) => Answer::Unreadable(why_unreadable(key.kind, &error).ok_or(error)?),
        },
        Question::Partitions(_)
        | Question::Assignments(_)
        | Question::Members(_)
        | Question::Quorum(_)
        | Question::Health(_)
        | Question::Directories(_)
        | Question::DefaultQuotas(_)
        | Question::TieredTopics(_)
        | Question::TopicValues(..)
        | Question::OwnValues(..)
        | Question::Login { .. }
        | Question::Settings { .. } => ottla_administration::answer(question).await.expect("it is for brokers"),
        Question::MachineLabel { machine, key } => {
            let found = Api::<Node>::all(client.clone()).get_metadata(machine).await;
            let label = found.map(|found| found.metadata.labels.and_then(|mut labels| labels.remove(key)));
            match label.attempt(|| format!("read node {machine}")) {
                Err(error) if !error.is_answer() => return Err(error),
                label => Answer::MachineLabel(label.map_err(|error| error.to_string())),
            }
        }
        Question::MachineAddresses(machine) => {
            let found = Api::<Node>::all(client.clone()).get(machine).await.map(|node| addresses(&node));
            match found.attempt(|| format!("read node {machine}")) {
                Err(error) if !error.is_answer() => return Err(error),
                addresses => Answer::MachineAddresses(addresses.map_err(|error| error.to_string())),
            }
        }
        Question::MachineNetworks(label) => Answer::MachineNetworks(machine_networks::list(client, label).await),
        Question::MissingMachine(volume) => match missing_machine(client, volume).await {
            Err(error) if !error.is_answer() => return Err(error),
            machine => Answer::MissingMachine(machine.map_err(|error| error.to_string())),
        },
        Question::PodRefusals(set) => Answer::PodRefusals(pod_refusals::find(client, namespace, set).await),
        Question::MayCreate(kind) => Answer::MayCreate(may_create(client, namespace, *kind).await?),
        Question::Custody { namespace, name } => match Box::pin(custody(client, namespace, name)).await {
            Err(error) if error.denial().is_some() => Answer::Custody(None),
            custody => Answer::Custody(custody?),
        },
        Question::Connectors => {
            let api = kubernetes::of_kind(client, Some(namespace), Kind::KafkaConnector);
            let listed = api.list(&of_cluster(owner.name())).await;
            let listed = listed.attempt(|| format!("list the KafkaConnectors in {namespace}"))?;
            Answer::Connectors(listed.iter().map(CompactAny::typed).collect())
        }
        Question::MetricsRules(text) => Answer::MetricsRules(metrics_rules::check(text).await),
        Question::Password(_) => Answer::Password(ottla_vocabulary::Secret::new(ottla_pki::random_password()?)),
        Question::Ports(_) => unreachable!("pods have ports of their own"),
        Question::PrivateKey { holder, size } => {
            Answer::PrivateKey(keys.give(namespace, owner.name(), holder, *size).await)
        }
    })
}

/// Finds out which operator runs a Kafka, if it exists.
async fn custody(client: &Client, namespace: &str, name: &str) -> Result<Option<Custody>, Error> {
    let kafka = Api::<Kafka>::namespaced(client.clone(), namespace).get_opt(name).await;
    let kafka = kafka.attempt(|| format!("read Kafka {namespace}/{name}"))?;
    let Some(kafka) = kafka.filter(|_| is_label_value(name)) else { return Ok(None) };
    let (mut world, pods) = (World::default(), kafka.annotation(STAGE).map(|_| ObjectKind::Pod));
    for kind in pods.into_iter().chain([ObjectKind::StrimziPodSet]) {
        list(client, namespace, kind, name).await?.into_iter().for_each(|object| world.insert(object));
    }
    Ok(Some(Custody::of(&kafka, &world)))
}

/// Asks the API server for a permission of the operator. Every account may do that.
async fn may_create(client: &Client, namespace: &str, kind: ObjectKind) -> Result<bool, Error> {
    let mut review = SelfSubjectAccessReview::default();
    review.spec.resource_attributes = Some(ResourceAttributes {
        namespace: Some(namespace.to_owned()),
        verb: Some("create".to_owned()),
        group: Some(kubernetes::resource(kind).group),
        resource: Some(kind.plural().to_owned()),
        ..ResourceAttributes::default()
    });
    let reviewed = Api::all(client.clone()).create(&PostParams::default(), &review).await;
    let reviewed = reviewed.attempt(|| format!("check the permission to create {}", kind.plural()))?;
    Ok(reviewed.status.is_some_and(|status| status.allowed))
}

/// Returns the node that a volume is tied to, if that node no longer exists.
async fn missing_machine(client: &Client, name: &str) -> Result<Option<String>, Error> {
    let volume = Api::<PersistentVolume>::all(client.clone()).get_opt(name).await;
    let volume = serde_json::to_value(volume.attempt(|| format!("read volume {name}"))?).unwrap_or_default();
    let Some(MachineSelector { label, value }) = lost_disks::machine_of(&volume) else { return Ok(None) };
    // A node's host name may differ from its name.
    let selector = match label {
        Some(label) => ListParams::default().labels(&format!("{label}={value}")),
        None => ListParams::default().fields(&format!("metadata.name={value}")),
    };
    let found = Api::<Node>::all(client.clone()).list_metadata(&selector).await;
    Ok(found.attempt(|| format!("look for node {value}"))?.items.is_empty().then(|| value.to_owned()))
}

/// Returns a node's first address of each type.
fn addresses(node: &Node) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for address in node.status.iter().filter_map(|status| status.addresses.as_ref()).flatten() {
        found.entry(address.type_.clone()).or_insert_with(|| address.address.clone());
    }
    found
}

async fn list(client: &Client, namespace: &str, kind: ObjectKind, cluster: &str) -> Result<Vec<Object>, Error> {
    let selector = of_cluster(cluster);
    let attempt = || format!("list {} objects in {namespace}", kind.name());
    for api in apis(client, namespace, kind) {
        match api.list(&selector).await {
            Ok(list) => return Ok(list.items.iter().filter_map(|item| observed_item(kind, item)).collect()),
            Err(error) if kind == ObjectKind::StrimziPodSet && kubernetes::is_absent(&error) => {}
            Err(error) => return Err(error).attempt(attempt),
        }
    }
    Ok(Vec::new())
}

/// Reads an object by its name.
pub(crate) async fn get(client: &Client, namespace: &str, key: &ObjectKey) -> Result<Option<Object>, Error> {
    let attempt = || format!("read {key} in {namespace}");
    for api in apis(client, namespace, key.kind) {
        let found = api.get(&key.name).await.map(|item| observed_item(key.kind, &item));
        // An unknown kind counts as a missing object, except in the first case below.
        let found = match found {
            // The user has to know that an extension is not installed.
            Err(error) if key.kind.may_be_unavailable() && kubernetes::is_unknown_kind(&error) => {
                let message = format!("this Kubernetes has no kind {} ({})", key.kind.name(), key.kind.api_version());
                return Err(error).attempt(|| message);
            }
            Err(error) if kubernetes::is_absent(&error) => None,
            found => found.attempt(attempt)?,
        };
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Returns the APIs for a kind. Only StrimziPodSet has several, one for each possible version.
fn apis(client: &Client, namespace: &str, kind: ObjectKind) -> Vec<Api<DynamicObject>> {
    match kind {
        ObjectKind::StrimziPodSet => {
            POD_SET_VERSIONS.iter().map(|version| kubernetes::objects_in(client, namespace, kind, version)).collect()
        }
        _ => vec![kubernetes::objects(client, namespace, kind)],
    }
}

/// Returns whether a name is short enough for a label value. No object can carry a longer one, and selecting by it is
/// an error. The plan reports the invalid name.
fn is_label_value(name: &str) -> bool {
    name.len() <= 63
}

fn of_cluster(cluster: &str) -> ListParams {
    ListParams::default().labels(&format!("{}={cluster}", names::CLUSTER))
}

fn observed_item(kind: ObjectKind, item: &impl Serialize) -> Option<Object> {
    observed(kind, serde_json::to_value(item).ok()?)
}

/// Converts a document into an object. Adds the kind, which list items lack, and drops the managed fields, which are
/// unused and make up half of an object's size.
pub(crate) fn observed(kind: ObjectKind, mut body: Value) -> Option<Object> {
    body["kind"] = Value::from(kind.name());
    if !body["apiVersion"].is_string() {
        body["apiVersion"] = Value::from(kind.api_version());
    }
    body["metadata"].as_object_mut()?.remove("managedFields");
    Object::observed(body)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_busy_api_server_does_not_make_a_secret_unreadable() {
        for (code, is_unreadable) in [(403, true), (429, false), (503, false)] {
            let status = serde_json::from_value(json!({"status": "Failure", "code": code, "message": "no"})).unwrap();
            let error = Error::Kubernetes { attempt: "read".to_owned(), error: Box::new(kube::Error::Api(status)) };
            assert_eq!(why_unreadable(ObjectKind::Secret, &error).is_some(), is_unreadable, "{code}");
        }
    }

    #[test]
    fn an_item_of_a_list_gets_the_kind_that_it_lacks_and_loses_what_nobody_needs() {
        let item = json!({"metadata": {"name": "a", "uid": "u", "managedFields": [{}]}, "data": {"x": "1"}});
        let object = observed(ObjectKind::ConfigMap, item).unwrap();
        assert_eq!(object.key.to_string(), "ConfigMap a");
        assert_eq!(
            object.body,
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "uid": "u"}, "data": {"x": "1"}})
        );
    }
}
