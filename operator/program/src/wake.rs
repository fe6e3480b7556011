//! The watches that trigger reconciliations: on custom resources, and on the objects created for them.
//!
//! Each watch fills a cache, and triggers a reconciliation only once the cache shows the change.

use std::convert::Infallible;

use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use kube::api::Api;
use kube::runtime::controller::Error;
use kube::runtime::reflector::{self, store::Writer};
use kube::runtime::watcher::{self, Config, Event};
use kube::runtime::{WatchStreamExt, watcher as watch};
use kube::{Client, Resource, ResourceExt};
use ottla_crds::Kind;
use ottla_model::{ObjectKind, names};
use ottla_watch::Growing;

use crate::compact::{CompactKafka, CompactPool};
use crate::context::Context;
use crate::kubernetes;
use crate::owner::Reference;
use crate::watched::{CompactObject, Failures, Watched};

/// The kinds that are created for a resource, directly or by its StatefulSets.
const OWNED: [ObjectKind; 8] = [
    ObjectKind::ServiceAccount,
    ObjectKind::ConfigMap,
    ObjectKind::Service,
    ObjectKind::NetworkPolicy,
    ObjectKind::PodDisruptionBudget,
    ObjectKind::PersistentVolumeClaim,
    ObjectKind::StatefulSet,
    ObjectKind::Pod,
];

/// A pod takes 10 to 20 KB, and a whole page is held in memory while it is parsed.
const OBJECTS_PER_PAGE: u32 = 100;
/// Watches are restarted after this time, which also recovers from silently dead connections. It is short because no
/// fresh reads happen meanwhile, and a user may be waiting for pods.
const WATCH_SECONDS: u32 = 60;

/// Watches the Kafka resources that match a selector.
pub(crate) fn kafkas(
    client: &Client,
    namespace: Option<&str>,
    selector: Option<String>,
    writer: Writer<CompactKafka>,
    failures: &Failures,
) -> impl Stream<Item = Result<CompactKafka, watcher::Error>> + Send + use<> {
    let selected = Config { label_selector: selector, ..Config::default() };
    cached(watch(kubernetes::resources(client, namespace), selected), writer, failures.clone())
}

/// Watches the node pools and the objects that the operator manages, once for all kinds of owner. Returns their cache,
/// and a stream that fills the cache and yields the owner of everything that changes.
pub(crate) fn objects(context: &Context, namespace: Option<&str>) -> (Watched, BoxStream<'static, Reference>) {
    let (client, failures) = (&context.watch_client, Failures::default());
    let (pools, writer) = reflector::store::<CompactPool>();
    let changes = cached(watch(kubernetes::resources(client, namespace), Config::default()), writer, failures.clone());
    let mut owners = vec![changes.map_ok(|pool| owner_of(Kind::Kafka, &pool)).boxed()];
    let mut objects = Vec::new();
    for kind in OWNED {
        let writer = Writer::new(kubernetes::resource(kind));
        objects.push((kind, writer.as_reader()));
        let changes = owned(client, namespace, kind, writer, &failures);
        owners.push(changes.map_ok(|object| owner_of(object.owner_kind, &object)).boxed());
    }
    let owners = stream::select_all(owners).filter_map(|owner| std::future::ready(owner.ok().flatten()));
    (Watched::new(pools, objects, failures, context.settings.full_interval), owners.boxed())
}

/// Watches the objects of one kind that the operator manages.
fn owned(
    client: &Client,
    namespace: Option<&str>,
    kind: ObjectKind,
    writer: Writer<CompactObject>,
    failures: &Failures,
) -> impl Stream<Item = Result<CompactObject, watcher::Error>> + Send + use<> {
    let api: Api<CompactObject> = ottla_watch::api(client, namespace, &kubernetes::resource(kind));
    let ours = format!("{}={}", names::MANAGED_BY, names::OPERATOR);
    let config = Config::default().labels(&ours).page_size(OBJECTS_PER_PAGE).timeout(WATCH_SECONDS);
    cached(watch(api, config), writer, failures.clone())
}

/// Fills a store, and yields each change once the store shows it. A relist replaces the store's contents only when it
/// is complete, so its items are held back until then. Otherwise a reconciliation would see the old contents and never
/// be triggered again.
pub(crate) fn cached<K>(
    events: impl Stream<Item = Result<Event<K>, watcher::Error>> + Send,
    writer: Writer<K>,
    failures: Failures,
) -> impl Stream<Item = Result<K, watcher::Error>> + Send
where
    K: Resource + Clone + Send + Sync + 'static,
    K::DynamicType: std::hash::Hash + Eq + Clone + Send + Sync,
{
    let mut listed = Vec::new();
    let events = events.backoff(Growing::default()).reflect(writer).inspect_err(move |_| failures.note());
    let changes = events.map_ok(move |event| {
        let shown = match event {
            Event::Init => {
                listed.clear();
                Vec::new()
            }
            Event::InitApply(item) => {
                listed.push(item);
                Vec::new()
            }
            Event::InitDone => std::mem::take(&mut listed),
            Event::Apply(item) | Event::Delete(item) => vec![item],
        };
        stream::iter(shown.into_iter().map(Ok))
    });
    log_errors(changes.try_flatten())
}

/// Logs the errors of a watch and drops them. Each watch has its own backoff. If errors reached the controller, it
/// would back off as well, and ignore all its other watches meanwhile.
pub(crate) fn log_errors<T: Send>(
    watch: impl Stream<Item = Result<T, watcher::Error>> + Send,
) -> impl Stream<Item = Result<T, watcher::Error>> + Send {
    watch.filter_map(|event| {
        if let Err(error) = &event {
            tracing::warn!(%error, "a watch failed; restarting it");
        }
        std::future::ready(event.ok().map(Ok))
    })
}

/// Returns the resource that an object's label names.
fn owner_of(kind: Kind, object: &impl ResourceExt) -> Option<Reference> {
    Some(Reference { kind, namespace: object.namespace()?, name: object.labels().get(names::CLUSTER)?.clone() })
}

/// Drives a controller, and calls `gone` for each deleted resource. Reconciliations and watches log their own errors.
pub(crate) async fn drive<T>(
    results: impl Stream<Item = Result<T, Error<Infallible, watcher::Error>>>,
    mut gone: impl FnMut(&str, &str),
) {
    let mut results = std::pin::pin!(results);
    while let Some(result) = results.next().await {
        match result {
            Ok(_) => {}
            Err(Error::ObjectNotFound(object)) => gone(object.namespace.as_deref().unwrap_or_default(), &object.name),
            Err(error) => tracing::warn!(%error, "a controller reported an error"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kube::runtime::reflector::ObjectRef;
    use serde_json::json;

    #[tokio::test(start_paused = true)]
    async fn a_list_that_keeps_failing_is_repeated_less_and_less_often() {
        let attempts = (0..5).flat_map(|_| [Ok(Event::<CompactPool>::Init), Err(watcher::Error::NoResourceVersion)]);
        let start = tokio::time::Instant::now();
        assert_eq!(cached(stream::iter(attempts), reflector::store().1, Failures::default()).count().await, 0);
        assert!(20 < start.elapsed().as_secs(), "{:?}", start.elapsed());
    }

    #[tokio::test]
    async fn a_change_wakes_nobody_before_the_store_shows_it() {
        let pool = |name: &str, version: &str| -> CompactPool {
            let metadata = json!({"name": name, "namespace": "a", "resourceVersion": version});
            serde_json::from_value(json!({"metadata": metadata})).unwrap()
        };
        let events = [
            Event::Init,
            Event::InitApply(pool("x", "1")),
            Event::InitDone,
            Event::Apply(pool("x", "2")),
            // The watch failed and starts a relist.
            Event::Init,
            Event::InitApply(pool("x", "3")),
            Event::InitApply(pool("y", "3")),
            Event::InitDone,
        ];
        let (store, writer) = reflector::store();
        let changes = cached(stream::iter(events.map(Ok)), writer, Failures::default());
        let kept = |pool: &CompactPool| store.get(&ObjectRef::from_obj(pool)).and_then(|kept| kept.resource_version());
        let changes = changes.map(|pool| pool.unwrap()).map(|pool| {
            assert_eq!(kept(&pool), pool.resource_version());
            format!("{}{}", pool.name(), pool.resource_version().unwrap())
        });
        assert_eq!(changes.collect::<Vec<_>>().await, ["x1", "x2", "x3", "y3"]);
    }
}
