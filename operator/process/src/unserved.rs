//! Explains why no cluster of this operator serves a KafkaTopic or KafkaUser.

use std::time::Duration;

use kube::api::ListParams;
use ottla_crds::CustomResource;
use ottla_crds::resource::Marker;
use ottla_plan::names;

use crate::clusters::{Key, Link, Part};
use crate::compact::CompactKafka;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes;
use crate::settings::Scope;

/// The time after startup within which every Kafka resource is normally reconciled. Reporting a missing cluster earlier
/// could be premature.
pub(crate) const SETTLING: Duration = Duration::from_secs(15);

/// Who serves the topics or users that name a cluster.
pub(crate) enum Served {
    /// It is too early to tell.
    NotYet,
    /// Perhaps another operator.
    Elsewhere,
    /// No operator, for this reason. `is_certain` means that no other operator could serve them either.
    Nowhere { why: String, is_certain: bool },
}

impl Part {
    /// Returns the plural noun for messages, and the field of `entityOperator` that enables the controller.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Part::Topics => ("topics", "topicOperator"),
            Part::Users => ("users", "userOperator"),
        }
    }
}

/// Determines who serves the resources that name a cluster, given that this operator does not.
pub(crate) async fn served(context: &Context, part: Part, key: &Key, link: Option<&Link>) -> Result<Served, Error> {
    let (namespace, cluster) = (&key.0, &key.1);
    let (things, controller) = part.words();
    let nowhere = |why: String, is_certain: bool| Ok(Served::Nowhere { why, is_certain });
    if cluster.is_empty() {
        let why = format!("the label {} is missing: it must name a Kafka resource", names::CLUSTER);
        return nowhere(why, false);
    }
    if link.is_some() {
        let why = format!(
            "Kafka {namespace}/{cluster} does not manage {things}: add `{controller}: {{}}` to its spec.entityOperator"
        );
        return nowhere(why, false);
    }
    if let Some(served) = context.clusters.served_instead(part, namespace, cluster) {
        let why = format!(
            "Kafka {namespace}/{cluster} manages the {things} of the namespace {served}, which its \
             spec.entityOperator.{controller}.watchedNamespace names"
        );
        return nowhere(why, true);
    }
    if context.since_start() < SETTLING {
        return Ok(Served::NotYet);
    }
    match exists(context, part, namespace, cluster).await? {
        true => Ok(Served::Elsewhere),
        false => nowhere(
            format!(
                "there is no Kafka {cluster} in the namespace {namespace}: create it, or correct the label {}",
                names::CLUSTER
            ),
            true,
        ),
    }
}

impl Served {
    /// Returns the reason to write into a resource's status. Returns `None` if that could overwrite the status from
    /// another operator.
    pub(crate) fn why_not<K: Marker>(&self, resource: &CustomResource<K>) -> Option<&str> {
        let Served::Nowhere { why, is_certain } = self else { return None };
        let may_write =
            resource.metadata.deletion_timestamp.is_none() && (*is_certain || has_no_foreign_status(resource));
        may_write.then_some(why)
    }

    /// Returns the requeue delay, if it differs from the regular interval.
    pub(crate) fn next(&self) -> Option<Duration> {
        matches!(self, Served::NotYet).then_some(SETTLING)
    }

    /// Returns whether no operator serves the resources, so that the finalizer of a deleted one may be removed.
    pub(crate) fn is_unserved(&self) -> bool {
        matches!(self, Served::Nowhere { .. })
    }
}

/// Returns whether the status is empty or was written by this module.
fn has_no_foreign_status<K: Marker>(resource: &CustomResource<K>) -> bool {
    let first = &resource.status["conditions"][0];
    first.is_null() || first["reason"] == "NotServed"
}

/// Returns whether a Kafka resource of this name exists in `namespace`, or exists elsewhere and watches `namespace`.
async fn exists(context: &Context, part: Part, namespace: &str, cluster: &str) -> Result<bool, Error> {
    let attempt = || format!("look for a Kafka {cluster}");
    let named = ListParams::default().fields(&format!("metadata.name={cluster}"));
    let namespaces: Vec<Option<&str>> = match &context.settings.scope {
        Scope::All => vec![None],
        Scope::Some(served) => served.iter().map(String::as_str).chain([namespace]).map(Some).collect(),
    };
    let (_, controller) = part.words();
    let could_serve = |kafka: &CompactKafka| {
        let spec = kafka.resource().spec;
        // The oldest API version has `topicOperator` at the top of the spec.
        let sections = [&spec["entityOperator"][controller], &spec[controller]];
        kafka.namespace() == namespace || sections.iter().any(|section| section["watchedNamespace"] == namespace)
    };
    for namespace in namespaces {
        let api = kubernetes::resources::<CompactKafka>(&context.client, namespace);
        if api.list(&named).await.attempt(attempt)?.items.iter().any(could_serve) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake_api::Server;

    #[tokio::test]
    async fn a_cluster_of_the_same_name_counts_only_if_it_watches_the_namespace() {
        let server = Server::start().await;
        let mut context = server.context();
        context.settings.scope = Scope::All;
        for (home, operators, expected) in [
            ("a", json!({}), true),
            ("b", json!({"topicOperator": {}}), false),
            ("b", json!({"topicOperator": {"watchedNamespace": "a"}}), true),
            ("b", json!({"userOperator": {"watchedNamespace": "a"}}), false),
        ] {
            let metadata = json!({"name": "my-cluster", "namespace": home});
            server.state().kafkas = vec![json!({"metadata": metadata, "spec": {"entityOperator": operators}})];
            let found = exists(&context, Part::Topics, "a", "my-cluster").await.unwrap();
            assert_eq!(found, expected, "{home} {operators}");
        }
    }
}
