//! Explains why no cluster of this operator serves a KafkaTopic, a KafkaUser or a [pool](pools).

pub(crate) mod pools;

use std::collections::BTreeSet;
use std::time::Duration;

use kube::api::ListParams;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::RawResource;
use ottla_crds::{CommonStatus, Marker, Status};
use ottla_model::condition::dated;
use ottla_model::{names, tenancy};
use ottla_plan::tenancy::{Tenants, why_ungranted};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::clusters::{Key, Link, Part};
use crate::compact::CompactKafka;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes;
use crate::settings::Scope;

/// The time after startup within which every Kafka resource is normally reconciled. Reporting a missing cluster earlier
/// could be premature.
pub(crate) const SETTLING: Duration = Duration::from_secs(15);

/// How long another operator has to react to a deletion. Strimzi's reconciles every resource within two minutes.
const REACTION_MS: i64 = 300_000;

/// Who serves the topics or users that name a cluster.
pub(crate) enum Served {
    /// It is too early to tell.
    NotYet,
    /// Perhaps another operator.
    Elsewhere,
    /// No cluster, for this reason. `is_certain` means that no other operator of Ottla could serve them either.
    Nowhere { why: String, is_certain: bool },
    /// The same, except that the cluster may yet serve them: it is rejected, or in a namespace that cannot be read.
    Unseen { why: String, is_certain: bool },
}

/// The result of looking for a Kafka resource.
#[derive(Debug, PartialEq)]
enum Search {
    Found,
    /// It was rejected before it had any broker.
    Rejected,
    /// It is in none of the namespaces that can be read. These are the others.
    NotFound(Vec<String>),
}

impl Part {
    fn entities(self) -> Entities {
        match self {
            Part::Topics => Entities::Topics,
            Part::Users => Entities::Users,
        }
    }
}

/// Determines who serves the resources that name a cluster, given that this operator does not.
pub(crate) async fn served(context: &Context, part: Part, key: &Key, link: Option<&Link>) -> Result<Served, Error> {
    let (namespace, cluster) = (&key.0, &key.1);
    let things = part.entities().noun();
    let controller = part.entities().section();
    let nowhere = |why: String, is_certain: bool| Ok(Served::Nowhere { why, is_certain });
    if cluster.is_empty() {
        return nowhere(why_missing(namespace, cluster), false);
    }
    if let (Some(home), cluster) = tenancy::split(cluster) {
        return served_as_tenant(context, namespace, home, cluster).await;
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
    Ok(search(context, part, namespace, cluster).await?.served(namespace, cluster))
}

/// Like [`served`], for resources that name a cluster in the namespace `home`. The answer is the same for a missing
/// cluster and a missing grant.
async fn served_as_tenant(context: &Context, namespace: &str, home: &str, cluster: &str) -> Result<Served, Error> {
    let nowhere = |is_certain| Served::Nowhere { why: why_ungranted(namespace, (home, cluster)), is_certain };
    if let Some(tenants) = context.clusters.tenants(home, cluster) {
        return Ok(if tenants.get(namespace).is_some() { Served::NotYet } else { nowhere(true) });
    }
    if context.since_start() < SETTLING {
        return Ok(Served::NotYet);
    }
    let is_watched = match &context.settings.scope {
        Scope::All => true,
        Scope::Some(served) => served.iter().any(|one| one == home),
    };
    if !is_watched || !names::is_valid(home) || !names::is_valid(cluster) {
        return Ok(nowhere(false));
    }
    let api = kubernetes::resources::<CompactKafka>(&context.client, Some(home));
    let kafka = api.get_opt(cluster).await.attempt(|| format!("look for the Kafka {home}/{cluster}"))?;
    // The cluster is not reconciled yet, or is another operator's. If it is refused, its earlier grants apply.
    let may_grant = |kafka: CompactKafka| Tenants::of(&kafka.resource()).is_none_or(|all| all.get(namespace).is_some());
    Ok(if kafka.is_some_and(may_grant) { Served::Elsewhere } else { nowhere(true) })
}

/// Returns whether the finalizer of a deleted resource that no cluster serves may be removed. A standalone operator of
/// Strimzi needs it to delete the topic, and reports on the deletion if that fails.
pub(crate) fn is_abandoned<K: Marker>(resource: &RawResource<K>, now: Timestamp) -> bool {
    let Some(deleted) = &resource.metadata.deletion_timestamp else { return false };
    let has_reacted = resource.status.observed_generation() == resource.metadata.generation;
    !is_of_strimzi(resource) || (!has_reacted && deleted.0.as_millisecond() + REACTION_MS <= now.0)
}

/// Returns the status to write to a resource. If Strimzi has written the same conditions, they get a new time: only a
/// change makes this operator their field manager, which lets it report later that the cluster is gone.
pub(crate) fn claimed<K: Marker>(resource: &RawResource<K>, mut status: Value, now: Timestamp) -> Value {
    if is_of_strimzi(resource) {
        CommonStatus::edit(&mut status, |status| {
            if status.conditions() == resource.status.conditions() {
                status.conditions = status.conditions.take().map(|conditions| dated(conditions, &[], now));
            }
        });
    }
    status
}

/// Explains that a label names no Kafka. `cluster` is empty if there is no label.
fn why_missing(namespace: &str, cluster: &str) -> String {
    let label = names::CLUSTER;
    match cluster {
        "" => format!("the label {label} is missing: it must name a Kafka resource"),
        _ => {
            format!("there is no Kafka {cluster} in the namespace {namespace}: create it, or correct the label {label}")
        }
    }
}

impl Search {
    fn served(self, namespace: &str, cluster: &str) -> Served {
        let unread = match self {
            Search::Found => return Served::Elsewhere,
            Search::Rejected => {
                let why = format!("Kafka {cluster} is rejected and has no brokers: its status says what to correct");
                return Served::Unseen { why, is_certain: true };
            }
            Search::NotFound(unread) => unread,
        };
        let missing = why_missing(namespace, cluster);
        if unread.is_empty() {
            return Served::Nowhere { why: missing, is_certain: true };
        }
        let denied = format!("the operator may not list Kafka resources in {}: grant that", unread.join(", "));
        match unread.iter().any(|other| other == namespace) {
            true => Served::Unseen { why: denied, is_certain: false },
            false => Served::Unseen { why: format!("{missing}; {denied}"), is_certain: true },
        }
    }
}

impl Served {
    /// Returns the reason to write into a resource's status. Returns `None` if that could overwrite the status from
    /// another operator.
    pub(crate) fn why_not<K: Marker>(&self, resource: &RawResource<K>) -> Option<&str> {
        let (Served::Nowhere { why, is_certain } | Served::Unseen { why, is_certain }) = self else { return None };
        let may_write = resource.metadata.deletion_timestamp.is_none()
            && !is_of_strimzi(resource)
            && (*is_certain || has_no_foreign_status(resource));
        may_write.then_some(why)
    }

    /// Returns the requeue delay, if it differs from the regular interval.
    pub(crate) fn next(&self) -> Option<Duration> {
        matches!(self, Served::NotYet).then_some(SETTLING)
    }

    /// Returns whether it is known that no cluster serves the resources.
    pub(crate) fn is_unserved(&self) -> bool {
        matches!(self, Served::Nowhere { .. })
    }
}

/// Returns whether the status is empty or was written by this module.
fn has_no_foreign_status<K: Marker>(resource: &RawResource<K>) -> bool {
    resource.status.conditions().first().is_none_or(|first| first.reason() == "NotServed")
}

/// Returns whether an operator other than Ottla's has written the conditions. Strimzi's standalone operators serve topics
/// and users without any Kafka resource.
fn is_of_strimzi<K: Marker>(resource: &RawResource<K>) -> bool {
    resource.metadata.managed_fields.is_some()
}

/// Looks for a Kafka resource of this name that is in `namespace`, or elsewhere and watches `namespace`.
async fn search(context: &Context, part: Part, namespace: &str, cluster: &str) -> Result<Search, Error> {
    let attempt = || format!("look for a Kafka {cluster}");
    let named = ListParams::default().fields(&format!("metadata.name={cluster}"));
    let namespaces: BTreeSet<Option<&str>> = match &context.settings.scope {
        Scope::All => BTreeSet::from([None]),
        Scope::Some(served) => served.iter().map(String::as_str).chain([namespace]).map(Some).collect(),
    };
    let could_serve = |kafka: &CompactKafka| {
        let own = kafka.namespace();
        own == namespace || kafka.resource().spec.watched_namespace(part.entities(), own) == Some(namespace)
    };
    let mut unread = Vec::new();
    for namespace in namespaces {
        let api = kubernetes::resources::<CompactKafka>(&context.client, namespace);
        match (api.list(&named).await, namespace) {
            (Ok(found), _) => {
                if let Some(kafka) = found.items.iter().find(|kafka| could_serve(kafka)) {
                    let status = kafka.resource().status;
                    let is_rejected = status.phase() == "Rejected" && !status.has_been_ready();
                    return Ok(if is_rejected { Search::Rejected } else { Search::Found });
                }
            }
            (Err(error), Some(namespace)) if kubernetes::is_denial(&error) => unread.push(namespace.to_owned()),
            (Err(error), _) => return Err(error).attempt(attempt),
        }
    }
    Ok(Search::NotFound(unread))
}

#[cfg(test)]
mod tests {
    use ottla_crds::raw::KafkaTopic;
    use serde_json::json;

    use super::*;
    use crate::compact::CompactTopic;
    use crate::fake_api::Server;
    use crate::kubernetes::FIELD_MANAGER;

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
            let found = search(&context, Part::Topics, "a", "my-cluster").await.unwrap();
            assert_eq!(found == Search::Found, expected, "{home} {operators}");
        }
    }

    #[tokio::test]
    async fn a_topic_is_not_ready_while_its_recreated_cluster_is_rejected() {
        let server = Server::start().await;
        let mut context = server.context();
        context.settings.scope = Scope::All;
        let kafka = json!({"metadata": {"name": "c", "namespace": "a"}, "status": {"phase": "Rejected"}});
        server.state().kafkas = vec![kafka];
        let served = search(&context, Part::Topics, "a", "c").await.unwrap().served("a", "c");
        assert!(served.why_not(&topic(FIELD_MANAGER, None, 2)).unwrap().starts_with("Kafka c is rejected"));
        assert!(!served.is_unserved(), "its deletions wait for the cluster");
    }

    /// Returns a ready topic whose conditions `manager` has written.
    fn topic(manager: &str, deleted: Option<&str>, observed: i64) -> KafkaTopic {
        let managers = json!([
            {"manager": "kubectl", "fieldsV1": {"f:spec": {}}},
            {"manager": "earlier", "fieldsV1": {"f:status": {"f:topicId": {}}}},
            {"manager": manager, "fieldsV1": {"f:status": {".": {}, "f:conditions": {}}}},
        ]);
        let metadata = json!({"name": "t", "generation": 2, "deletionTimestamp": deleted, "managedFields": managers});
        let status = json!({"conditions": [{"type": "Ready", "status": "True"}], "observedGeneration": observed});
        serde_json::from_value::<CompactTopic>(json!({"metadata": metadata, "status": status})).unwrap().resource()
    }

    #[tokio::test]
    async fn a_namespace_that_cannot_be_read_keeps_no_status_from_the_others() {
        let server = Server::start().await;
        let mut context = server.context();
        context.settings.scope = Scope::Some(["a", "b"].map(str::to_owned).into());
        server.state().forbidden_namespace = Some("b");
        let served = search(&context, Part::Topics, "a", "c").await.unwrap().served("a", "c");
        let why = served.why_not(&topic(FIELD_MANAGER, None, 2)).unwrap();
        assert!(why.starts_with("there is no Kafka c") && why.contains("may not list Kafka resources in b"), "{why}");
        assert!(!served.is_unserved(), "the cluster may be there");
    }

    #[test]
    fn a_standalone_operator_keeps_its_status_and_its_finalizer_unless_it_is_gone() {
        let served = Search::NotFound(Vec::new()).served("a", "c");
        let is_written = |manager| served.why_not(&topic(manager, None, 2)).is_some();
        assert_eq!([FIELD_MANAGER, "fabric8"].map(is_written), [true, false]);
        for (manager, observed, now, expected) in [
            (FIELD_MANAGER, 1, 0, true),
            ("fabric8", 1, REACTION_MS - 1, false),
            ("fabric8", 1, REACTION_MS, true),
            ("fabric8", 2, REACTION_MS, false),
        ] {
            let deleted = topic(manager, Some("1970-01-01T00:00:00Z"), observed);
            assert_eq!(is_abandoned(&deleted, Timestamp(now)), expected, "{manager} {observed} {now}");
        }
    }
}
