//! Creates a topic and a user who may write to it, and waits until both are ready.
//!
//! `cargo run --package ottla-crds --example topic_and_user -- NAMESPACE CLUSTER` uses kubectl's current context. The cluster
//! needs `topicOperator` and `userOperator` in `spec.entityOperator`, and `simple` authorization.

#![allow(clippy::print_stdout)]

use std::time::Duration;

use anyhow::{Context, Result, bail};
use kube::api::{Patch, PatchParams};
use kube::runtime::wait::await_condition;
use kube::{Api, Client, Resource, ResourceExt};
use ottla_crds::topic::KafkaTopicSpec;
use ottla_crds::user::{
    AclOperation, AclResource, AclResourceType, AclRule, KafkaUserSpec, UserAuthentication, UserAuthenticationType,
    UserAuthorization, UserAuthorizationType,
};
use ottla_crds::{Condition, KafkaTopic, KafkaUser, Marker, Status};
use serde::de::DeserializeOwned;

const TOPIC: &str = "orders";
const USER: &str = "checkout";
const CLUSTER_LABEL: &str = "strimzi.io/cluster";

/// The longest wait for each resource. It leaves time for a broker to restart.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::main]
async fn main() -> Result<()> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [namespace, cluster] = arguments.as_slice() else { bail!("usage: topic_and_user NAMESPACE CLUSTER") };
    let client = Client::try_default().await.context("configure the Kubernetes client")?;
    let secret = create(client, namespace, cluster, TIMEOUT).await?;
    println!("{USER} can write to {TOPIC}, with the password in the Secret {secret}");
    Ok(())
}

/// Creates the topic and the user, waits for them, and returns the name of the user's Secret.
pub(crate) async fn create(client: Client, namespace: &str, cluster: &str, timeout: Duration) -> Result<String> {
    // Unlike `Api::create`, a server-side apply can be repeated.
    let apply = PatchParams::apply("topic-and-user");
    let topics: Api<KafkaTopic> = Api::namespaced(client.clone(), namespace);
    topics.patch(TOPIC, &apply, &Patch::Apply(topic(cluster))).await.context("apply the topic")?;
    let users: Api<KafkaUser> = Api::namespaced(client, namespace);
    users.patch(USER, &apply, &Patch::Apply(user(cluster))).await.context("apply the user")?;

    await_ready(&topics, TOPIC, timeout).await?;
    await_ready(&users, USER, timeout).await?.secret.context("the user's status names no Secret")
}

/// Waits until a resource is ready, and returns its status. Fails at once if the resource has to be corrected.
pub(crate) async fn await_ready<K>(api: &Api<K>, name: &str, timeout: Duration) -> Result<K::Status>
where
    K: Marker + Resource + DeserializeOwned,
{
    let subject = format!("{} {name}", K::NAME);
    let is_settled = |resource: Option<&K>| {
        resource.and_then(current_status).is_some_and(|status| status.holds("Ready") || status.holds("Stalled"))
    };
    let settled = Box::pin(await_condition(api.clone(), name, is_settled));
    let resource = match tokio::time::timeout(timeout, settled).await {
        Ok(watched) => watched.with_context(|| format!("watch {subject}"))?,
        Err(_) => Some(api.get(name).await.with_context(|| format!("read {subject}"))?),
    };
    let Some(status) = resource.as_ref().and_then(current_status) else {
        bail!("no operator has reported on {subject} in {timeout:?}; check that one serves its namespace and cluster");
    };
    if !status.holds("Ready") {
        let message = status.condition("Ready").and_then(Condition::message);
        bail!("{subject} is not ready: {}", message.unwrap_or("see its conditions"));
    }
    Ok(status.clone())
}

/// Returns the status, unless it describes an earlier spec.
fn current_status<K: Marker + Resource>(resource: &K) -> Option<&K::Status> {
    resource.status().filter(|status| status.observed_generation() == resource.meta().generation)
}

fn topic(cluster: &str) -> KafkaTopic {
    let mut topic = KafkaTopic::new(TOPIC, KafkaTopicSpec { partitions: Some(3), ..Default::default() });
    topic.labels_mut().insert(CLUSTER_LABEL.to_owned(), cluster.to_owned());
    topic
}

fn user(cluster: &str) -> KafkaUser {
    let topic = AclResource { type_: Some(AclResourceType::Topic), name: Some(TOPIC.to_owned()), pattern_type: None };
    let rule = AclRule { resource: Some(topic), operations: Some(vec![AclOperation::Write]), ..Default::default() };
    let scram = UserAuthentication { type_: Some(UserAuthenticationType::ScramSha512), ..Default::default() };
    let spec = KafkaUserSpec {
        authentication: Some(scram),
        authorization: Some(UserAuthorization { type_: Some(UserAuthorizationType::Simple), acls: Some(vec![rule]) }),
        ..Default::default()
    };
    let mut user = KafkaUser::new(USER, spec);
    user.labels_mut().insert(CLUSTER_LABEL.to_owned(), cluster.to_owned());
    user
}
