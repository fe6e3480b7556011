//! The cached view of clusters of brokers and of workers, so that a pass with nothing to do sends no request to the API server.
//!
//! Watches lag, and may be broken for a while unnoticed. So the cache is trusted only to show that there is nothing to
//! do, and only while it has all objects of the last pass. Everything else is decided on fresh reads
//! ([`crate::kafka`], [`crate::connect`]).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use kube::runtime::reflector::Store;
use ottla_crds::Kind;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::{Plan, World};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use crate::compact::{CompactKafka, CompactPool};
use crate::context::lock;
use crate::observe::{Observed, observed};
use crate::owner::{self, Reference};

/// How long the cache is distrusted after a watch fails. This exceeds the longest backoff of a watch, so one that keeps
/// failing is never trusted.
const DISTRUST: Duration = Duration::from_secs(120);

/// The longest time that a cluster is planned from the cache alone. A watch can miss changes forever without failing:
/// after etcd is restored from a backup, it resumes from a resource version in the future.
const UNREAD_MAX: Duration = Duration::from_secs(600);

/// The longest time that Secrets and routes are cached after a pass has read them. Neither is watched, Secrets because
/// the permission to watch them exposes all of them.
const SECRET_TTL_MAX: Duration = Duration::from_secs(100);

/// The caches of objects, by namespace. The key `None` stands for all namespaces.
pub(crate) type Caches = BTreeMap<Option<String>, Arc<Watched>>;

/// The cached clusters of one namespace, or of all.
pub(crate) struct Watched {
    pub(crate) pools: Store<CompactPool>,
    objects: Vec<(ObjectKind, Store<CompactObject>)>,
    failures: Failures,
    /// How long Secrets and routes are cached. This is shorter than the full reconciliation interval, so each full
    /// reconciliation sees annotations that users have set.
    secret_ttl: Duration,
    passes: Mutex<BTreeMap<Reference, Pass>>,
}

/// The state kept from a cluster's previous passes.
struct Pass {
    /// When everything was last read from the API server.
    read_at: Instant,
    /// The objects that the last pass planned; `None` if it did not finish.
    left: Option<Vec<ObjectKey>>,
    /// The Secrets of the cluster, and when they were read.
    secrets: Option<(Instant, Vec<Object>)>,
}

impl Watched {
    /// Creates the view from the stores of the watches.
    pub(crate) fn new(
        pools: Store<CompactPool>,
        objects: Vec<(ObjectKind, Store<CompactObject>)>,
        failures: Failures,
        full_interval: Duration,
    ) -> Watched {
        let secret_ttl = SECRET_TTL_MAX.min(full_interval / 6 * 5);
        Watched { pools, objects, failures, secret_ttl, passes: Mutex::default() }
    }

    /// Returns a Kafka resource with its pools and objects, if the cache can be trusted.
    pub(crate) fn observed(&self, kafka: &CompactKafka) -> Option<Observed> {
        let id = kafka.id();
        let world = self.world(&id)?;
        if !is_filled(&self.pools) || kafka.meta().deletion_timestamp.is_some() {
            return None;
        }
        let mut pools = self.pools.state_filter(|pool| is_of(&id, pool));
        if !kafka.is_within_depth_limit() || !pools.iter().all(|pool| pool.is_within_depth_limit()) {
            return None;
        }
        // Use the same order as the API server.
        pools.sort_by(|one, other| one.name().cmp(other.name()));
        Some(Observed { kafka: kafka.resource(), pools: pools.iter().map(|pool| pool.resource()).collect(), world })
    }

    /// Returns the objects of a resource, if the cache can be trusted. It is not trusted again until
    /// [`Watched::expect`] is called, so a pass that fails or is cancelled makes the next one use fresh reads.
    pub(crate) fn world(&self, id: &Reference) -> Option<World> {
        let (expected, secrets) = {
            let mut passes = lock(&self.passes);
            let last = passes.get_mut(id)?;
            last.secrets.take_if(|(read_at, _)| self.secret_ttl <= read_at.elapsed());
            let secrets = last.secrets.iter().flat_map(|(_, secrets)| secrets).cloned().collect::<Vec<_>>();
            (last.left.take().filter(|_| last.read_at.elapsed() < UNREAD_MAX)?, secrets)
        };
        if !self.objects.iter().all(|(_, store)| is_filled(store)) || self.failures.is_recent() {
            return None;
        }
        let mut world = World::partial();
        for (kind, store) in &self.objects {
            let objects = store.state_filter(|object| object.owner_kind == id.kind && is_of(id, object));
            objects.iter().filter_map(|object| object.object(*kind)).for_each(|object| world.insert(object));
        }
        let is_complete = expected.iter().all(|key| world.get(key).is_some());
        secrets.into_iter().for_each(|secret| world.insert(secret));
        is_complete.then_some(world)
    }

    /// Records that a pass is reading everything from the API server.
    pub(crate) fn read(&self, id: &Reference) {
        lock(&self.passes).insert(id.clone(), Pass { read_at: Instant::now(), left: None, secrets: None });
    }

    /// Records the objects of a successful pass, and caches the Secrets that it read unless it may have changed them.
    pub(crate) fn expect(&self, id: &Reference, plan: &Plan, world: &World) {
        let keys = plan.objects.iter().map(|object| &object.key);
        let left = keys.filter(|key| !key.kind.is_asked_for()).cloned().collect();
        if let Some(pass) = lock(&self.passes).get_mut(id) {
            pass.left = Some(left);
            if !plan.actions.is_empty() {
                pass.secrets = None;
            } else if pass.secrets.is_none() {
                // These statuses may change at any moment, and a route without a host may get one.
                let is_lasting = |key: &ObjectKey, body: &Value| match key.kind {
                    ObjectKind::Job | ObjectKind::Deployment | ObjectKind::KafkaUser => false,
                    ObjectKind::Route => body["status"]["ingress"].is_array(),
                    _ => true,
                };
                let secrets = world.iter().filter(|(key, body)| key.kind.is_asked_for() && is_lasting(key, body));
                let secrets = secrets.map(|(key, body)| Object { key: key.clone(), body: body.clone() });
                pass.secrets = Some((Instant::now(), secrets.collect()));
            }
        }
    }

    /// Forgets a cluster that is gone.
    pub(crate) fn forget(&self, id: &Reference) {
        lock(&self.passes).remove(id);
    }

    /// Returns where the watches of resources record their failures.
    pub(crate) fn failures(&self) -> &Failures {
        &self.failures
    }
}

/// Returns the cache for a namespace.
pub(crate) fn of_namespace<'a>(caches: &'a Caches, namespace: &str) -> &'a Watched {
    let cache = caches.get(&None).or_else(|| caches.get(&Some(namespace.to_owned())));
    cache.expect("a resource comes from the watch of a namespace that has a cache")
}

/// Returns whether a store has received its initial list.
fn is_filled<K>(store: &Store<K>) -> bool
where
    K: Resource + Clone + 'static,
    K::DynamicType: std::hash::Hash + Eq + Clone,
{
    store.wait_until_ready().now_or_never().is_some_and(|ready| ready.is_ok())
}

/// Returns whether an object or a pool is in the namespace of a resource, and has its name as the cluster label.
fn is_of(id: &Reference, object: &impl Resource) -> bool {
    let metadata = object.meta();
    let cluster = metadata.labels.as_ref().and_then(|labels| labels.get(names::CLUSTER));
    metadata.namespace.as_ref() == Some(&id.namespace) && cluster == Some(&id.name)
}

/// When a watch last failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failures(Arc<Mutex<Option<Instant>>>);

impl Failures {
    /// Records that a watch has just failed.
    pub(crate) fn note(&self) {
        *lock(&self.0) = Some(Instant::now());
    }

    fn is_recent(&self) -> bool {
        let last = *lock(&self.0);
        last.is_some_and(|last| last.elapsed() < DISTRUST)
    }
}

/// A Kubernetes object as a watch delivered it. It is kept as JSON text, which takes a fraction of the memory of a
/// parsed document.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Value")]
pub(crate) struct CompactObject {
    /// Only the fields that a watch needs, and the cluster label. `text` has the whole object.
    metadata: ObjectMeta,
    /// The kind of the resource that the cluster label names.
    pub(crate) owner_kind: Kind,
    text: Arc<str>,
}

impl CompactObject {
    fn object(&self, kind: ObjectKind) -> Option<Object> {
        observed(kind, serde_json::from_str(&self.text).ok()?)
    }
}

impl From<Value> for CompactObject {
    fn from(mut body: Value) -> CompactObject {
        // Managed fields make up more than half of many objects.
        body.get_mut("metadata").and_then(Value::as_object_mut).map(|metadata| metadata.remove("managedFields"));
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let metadata = &body["metadata"];
        let cluster = text(&metadata["labels"][names::CLUSTER]);
        CompactObject {
            metadata: ObjectMeta {
                name: text(&metadata["name"]),
                namespace: text(&metadata["namespace"]),
                // A watch resumes from this version after its connection ends.
                resource_version: text(&metadata["resourceVersion"]),
                labels: cluster.map(|cluster| [(names::CLUSTER.to_owned(), cluster)].into()),
                ..ObjectMeta::default()
            },
            owner_kind: owner::kind_of(metadata["labels"][names::KIND].as_str()),
            text: body.to_string().into(),
        }
    }
}

ottla_watch::resource_of_any_kind!(CompactObject);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes;
    use kube::runtime::reflector::{self, store::Writer};
    use kube::runtime::watcher::Event;
    use ottla_plan::Action;
    use serde_json::json;

    fn resource<K: serde::de::DeserializeOwned>(name: &str, more: &Value) -> K {
        let metadata = json!({"name": name, "namespace": "a", "labels": {names::CLUSTER: "b"}, "managedFields": [{}]});
        let mut document = json!({"metadata": metadata, "spec": {}});
        more.as_object().unwrap().iter().for_each(|(field, value)| document["metadata"][field] = value.clone());
        serde_json::from_value(document).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn watches_are_relied_on_only_while_they_show_what_the_last_pass_left_behind() {
        let (pools, mut pool_writer) = reflector::store::<CompactPool>();
        let mut writer = Writer::<CompactObject>::new(kubernetes::resource(ObjectKind::ConfigMap));
        let failures = Failures::default();
        let watched = Watched::new(
            pools,
            vec![(ObjectKind::ConfigMap, writer.as_reader())],
            failures.clone(),
            Duration::from_secs(3600),
        );
        let kafka: CompactKafka = resource("b", &json!({}));
        let object = |kind: ObjectKind, name: &str| Object { key: kind.named(name), body: json!({}) };
        let plan = Plan { objects: vec![object(ObjectKind::ConfigMap, "x")], ..Plan::default() };
        watched.read(&kafka.id());
        let names_seen = || {
            watched.expect(&kafka.id(), &plan, &World::default());
            let seen = watched.observed(&kafka)?;
            Some(seen.world.iter().map(|(key, _)| key.name.clone()).collect::<Vec<_>>().join(" "))
        };
        pool_writer.apply_watcher_event(&Event::InitDone);
        assert_eq!(names_seen(), None, "not all watches have begun");
        writer.apply_watcher_event(&Event::InitDone);
        assert_eq!(names_seen(), None, "an object that was just made is not shown yet");
        for (name, more) in [("x", json!({})), ("y", json!({"namespace": "c"})), ("z", json!({"labels": {}}))] {
            writer.apply_watcher_event(&Event::Apply(resource(name, &more)));
        }
        let of_workers = json!({"labels": {names::CLUSTER: "b", names::KIND: "KafkaConnect"}});
        writer.apply_watcher_event(&Event::Apply(resource("w", &of_workers)));
        assert_eq!(names_seen().as_deref(), Some("x"), "only objects of the cluster belong to it");
        assert!(watched.observed(&kafka).is_none(), "the last pass did not come to its end");

        let going: CompactKafka = resource("b", &json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}));
        watched.read(&going.id());
        watched.expect(&going.id(), &Plan::default(), &World::default());
        assert!(watched.observed(&going).is_none());
        failures.note();
        assert_eq!(names_seen(), None, "a watch has failed");
        tokio::time::advance(DISTRUST).await;
        assert_eq!(names_seen().as_deref(), Some("x"));
        tokio::time::advance(UNREAD_MAX).await;
        assert_eq!(names_seen(), None, "nothing was read for long");
        watched.read(&kafka.id());
        assert_eq!(names_seen().as_deref(), Some("x"));
        // Secrets are not watched, but cached for a while after they are read.
        let mut world = World::default();
        world.insert(object(ObjectKind::Secret, "s"));
        watched.read(&kafka.id());
        watched.expect(&kafka.id(), &plan, &world);
        assert_eq!(names_seen().as_deref(), Some("x s"));
        tokio::time::advance(SECRET_TTL_MAX).await;
        assert_eq!(names_seen().as_deref(), Some("x"));
        let action = Action::Apply(object(ObjectKind::Secret, "s"));
        watched.read(&kafka.id());
        watched.expect(&kafka.id(), &Plan { actions: vec![action], ..plan.clone() }, &world);
        assert_eq!(names_seen().as_deref(), Some("x"), "it is another by now");

        writer.apply_watcher_event(&Event::Delete(resource("x", &json!({}))));
        assert_eq!(names_seen(), None, "it was deleted, or is no longer marked as ours");
    }

    #[tokio::test(start_paused = true)]
    async fn secrets_are_read_again_within_a_short_interval() {
        let (pools, mut writer) = reflector::store::<CompactPool>();
        writer.apply_watcher_event(&Event::InitDone);
        let interval = Duration::from_secs(10);
        let watched = Watched::new(pools, Vec::new(), Failures::default(), interval);
        let kafka: CompactKafka = resource("b", &json!({}));
        let (key, mut world) = (ObjectKind::Secret.named("s"), World::default());
        world.insert(Object { key: key.clone(), body: json!({}) });
        watched.read(&kafka.id());
        for is_cached in [true, false] {
            watched.expect(&kafka.id(), &Plan::default(), &world);
            tokio::time::advance(interval / 2).await;
            assert_eq!(watched.observed(&kafka).unwrap().world.get(&key).is_some(), is_cached);
        }
    }

    #[test]
    fn an_object_is_kept_as_fresh_reads_show_it() {
        let metadata = json!({"name": "x", "uid": "u", "resourceVersion": "1", "managedFields": [{}]});
        let body = json!({"metadata": metadata, "data": {"a": "1"}});
        let compact: CompactObject = serde_json::from_value(body.clone()).unwrap();
        assert_eq!(compact.metadata.resource_version.as_deref(), Some("1"));
        assert_eq!(compact.object(ObjectKind::ConfigMap), observed(ObjectKind::ConfigMap, body));
    }
}
