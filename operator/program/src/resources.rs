//! The watches of the kinds that run Kafka clients and of the resources that belong to them, their cache, and the loop
//! that runs their passes.
//!
//! Each kind is optional: its watch starts once its definition is installed and the operator may list it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::channel::mpsc;
use futures::stream::{FuturesUnordered, LocalBoxStream};
use futures::{FutureExt, Stream, StreamExt, TryStreamExt, future, stream};
use kube::runtime::watcher::{Config, Event};
use kube::runtime::{WatchStreamExt, watcher};
use ottla_crds::Kind;
use ottla_watch::Growing;
use tokio::time::{Instant, sleep_until, timeout};

use crate::compact::CompactAny;
use crate::context::{Context, lock};
use crate::metrics::Present;
use crate::owner::{Reference, reference};
use crate::queue::{Item, Queue, STOP_MAX};
use crate::watched::{Caches, Failures};
use crate::{discovery, kubernetes, wake};

/// A page is held in memory while it is parsed, and the status of a failed connector has stack traces.
const RESOURCES_PER_PAGE: u32 = 100;

/// One watch: a kind in one namespace, or in all.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Source {
    /// The kind.
    pub(crate) kind: Kind,
    /// The namespace.
    pub(crate) namespace: Option<String>,
}

/// A message from a watch.
pub(crate) enum News {
    /// The kind cannot be listed yet.
    Missing,
    /// An event.
    Event(Box<Event<CompactAny>>),
}

/// A resource whose desired state has changed, with its versions before and after.
pub(crate) struct Change {
    /// The resource.
    pub(crate) id: Reference,
    /// The versions that exist.
    pub(crate) versions: Vec<Arc<CompactAny>>,
}

/// The cached resources.
#[derive(Default)]
pub(crate) struct Resources {
    all: BTreeMap<Reference, Arc<CompactAny>>,
    /// The resources that each running list has not delivered so far.
    unlisted: BTreeMap<Source, BTreeSet<Reference>>,
    /// The watches that have neither delivered their first list nor found their kind missing.
    starting: BTreeSet<Source>,
    /// The watches that have delivered a complete list.
    filled: BTreeSet<Source>,
}

/// Fills `resources` from the watches of these kinds, and runs the due items of `queue`, until `stop` completes.
///
/// `woken` is only polled, and schedules its items by itself. `pass` returns the delay after which its item runs again.
pub(crate) async fn run(
    (context, caches): (&Context, &Caches),
    (resources, queue): (&Arc<Mutex<Resources>>, &RefCell<Queue>),
    kinds: &[Kind],
    mut woken: impl Stream<Item = ()> + Unpin,
    on_change: impl Fn(&Change),
    pass: impl AsyncFn(&Item) -> Option<Duration>,
    stop: impl Future<Output = ()>,
) {
    let sources = sources(kinds, caches);
    let watch = |source: &Source| source.clone().watch(context, caches[&source.namespace].failures().clone());
    let mut news = stream::select_all(sources.iter().map(watch));
    let cache = || lock(resources);
    *cache() = Resources::new(&sources);
    count(context, resources, kinds);
    let start_next = || queue.borrow_mut().start(Instant::now());
    let run = async |item: Item| {
        let again_at = pass(&item).await.map(|delay| Instant::now() + delay);
        queue.borrow_mut().finish(item, again_at);
    };
    let (mut stop, mut passes) = (std::pin::pin!(stop), FuturesUnordered::new());
    loop {
        // Which of two conflicting resources may run is known only once all have been listed.
        let has_started = cache().has_started();
        while has_started && let Some(item) = start_next() {
            passes.push(run(item));
        }
        let next = queue.borrow().next().filter(|_| has_started);
        tokio::select! {
            () = &mut stop => break,
            Some((source, news)) = news.next() => {
                let changes = cache().on_news(&source, news);
                for change in &changes {
                    if let Some(latest) = change.versions.last() { context.metrics.on_watched(change.id.kind, &latest.0); }
                    on_change(change);
                }
            }
            Some(()) = woken.next() => {}
            Some(()) = passes.next() => {}
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
        }
    }
    let _ = timeout(STOP_MAX, passes.collect::<()>()).await;
}

/// Returns the watches for these kinds in every namespace that has a cache.
fn sources(kinds: &[Kind], caches: &Caches) -> Vec<Source> {
    let in_namespace = |namespace: &Option<String>| {
        kinds.iter().map(|&kind| Source { kind, namespace: namespace.clone() }).collect::<Vec<_>>()
    };
    caches.keys().flat_map(in_namespace).collect()
}

/// Registers the resources of these kinds with the metrics.
fn count(context: &Context, resources: &Arc<Mutex<Resources>>, kinds: &[Kind]) {
    for &kind in kinds {
        let resources = Arc::clone(resources);
        context.metrics.count(kind, move || {
            let resources = lock(&resources);
            resources.of_kind(kind).map(|(_, resource)| Present::of(&resource.0)).collect()
        });
    }
}

impl Source {
    /// Starts the watch.
    fn watch(self, context: &Context, failures: Failures) -> LocalBoxStream<'_, (Source, News)> {
        // A KafkaConnector belongs to the operator of its KafkaConnect, and a Schema to that of its registry.
        let label_selector = context.settings.selector.clone().filter(|_| self.kind.runs_clients());
        let config = Config { label_selector, ..Config::default() }.page_size(RESOURCES_PER_PAGE);
        let api = kubernetes::of_kind(&context.watch_client, self.namespace.as_deref(), self.kind);
        let events =
            wake::log_errors(watcher(api, config).backoff(Growing::default()).inspect_err(move |_| failures.note()));
        let events = events.filter_map(|event| future::ready(event.ok().map(|event| News::Event(Box::new(event)))));
        let (Source { kind, namespace }, (tell, missing)) = (self.clone(), mpsc::unbounded());
        let available = async move {
            let on_missing = move || drop(tell.unbounded_send(News::Missing));
            discovery::optional(&context.client, namespace.as_deref(), kind, on_missing).await;
            events
        };
        stream::select(missing, available.flatten_stream()).map(move |news| (self.clone(), news)).boxed_local()
    }

    fn covers(&self, id: &Reference) -> bool {
        self.kind == id.kind && self.namespace.as_ref().is_none_or(|namespace| *namespace == id.namespace)
    }
}

impl Resources {
    /// Creates an empty cache that these watches will fill.
    pub(crate) fn new(sources: &[Source]) -> Resources {
        Resources { starting: sources.iter().cloned().collect(), ..Resources::default() }
    }

    /// Updates the cache. A change of only the status is not returned: the operator wrote it, and an error message that
    /// differs each time would otherwise trigger passes without end.
    pub(crate) fn on_news(&mut self, source: &Source, news: News) -> Vec<Change> {
        let News::Event(event) = news else {
            self.starting.remove(source);
            return Vec::new();
        };
        let id = |resource: &CompactAny| reference(source.kind, resource.0.namespace(), resource.0.name());
        match *event {
            Event::Init => {
                let known = self.all.keys().filter(|id| source.covers(id)).cloned().collect();
                self.unlisted.insert(source.clone(), known);
                Vec::new()
            }
            Event::InitApply(resource) | Event::Apply(resource) => {
                let id = id(&resource);
                self.unlisted.get_mut(source).map(|unlisted| unlisted.remove(&id));
                Vec::from_iter(self.insert(id, Arc::new(resource)))
            }
            Event::Delete(resource) => Vec::from_iter(self.remove(id(&resource))),
            Event::InitDone => {
                self.starting.remove(source);
                self.filled.insert(source.clone());
                self.unlisted.remove(source).into_iter().flatten().filter_map(|id| self.remove(id)).collect()
            }
        }
    }

    /// Returns whether every watch has delivered its first list or found its kind missing.
    pub(crate) fn has_started(&self) -> bool {
        self.starting.is_empty()
    }

    /// Returns whether a complete list has shown that a resource does not exist.
    pub(crate) fn lacks(&self, id: &Reference) -> bool {
        !self.all.contains_key(id) && self.filled.iter().any(|source| source.covers(id))
    }

    /// Returns a resource.
    pub(crate) fn get(&self, id: &Reference) -> Option<Arc<CompactAny>> {
        self.all.get(id).cloned()
    }

    /// Iterates over the resources of a kind.
    pub(crate) fn of_kind(&self, kind: Kind) -> impl Iterator<Item = (&Reference, &CompactAny)> {
        let later = self.all.range(reference(kind, "", "")..);
        later.take_while(move |(id, _)| id.kind == kind).map(|(id, resource)| (id, &**resource))
    }

    fn insert(&mut self, id: Reference, new: Arc<CompactAny>) -> Option<Change> {
        let old = self.all.insert(id.clone(), Arc::clone(&new));
        let is_same = old.as_ref().is_some_and(|old| old.0.has_same_desired_state(&new.0));
        (!is_same).then(|| Change { id, versions: old.into_iter().chain([new]).collect() })
    }

    fn remove(&mut self, id: Reference) -> Option<Change> {
        self.all.remove(&id).map(|old| Change { id, versions: vec![old] })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn resource(name: &str, spec: i32, status: i32) -> CompactAny {
        let metadata: Value = json!({"name": name, "namespace": "a"});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec, "status": status})).unwrap()
    }

    #[test]
    fn a_resource_counts_as_absent_only_after_a_complete_list() {
        let source = Source { kind: Kind::KafkaConnector, namespace: Some("a".to_owned()) };
        let mut resources = Resources::new(std::slice::from_ref(&source));
        resources.on_news(&source, News::Missing);
        assert!(resources.has_started());
        for (event, changed, lacked) in [
            (Event::Init, "", ""),
            (Event::InitApply(resource("x", 1, 1)), "x", ""),
            (Event::InitDone, "", "y"),
            (Event::Apply(resource("y", 1, 1)), "y", ""),
            (Event::Apply(resource("y", 1, 2)), "", ""),
            // A list that fails halfway, and the next one.
            (Event::Init, "", ""),
            (Event::InitApply(resource("x", 1, 1)), "", ""),
            (Event::Init, "", ""),
            (Event::InitApply(resource("y", 2, 2)), "y", ""),
            (Event::InitDone, "x", "x"),
        ] {
            let changes = resources.on_news(&source, News::Event(Box::new(event)));
            assert_eq!(changes.into_iter().map(|change| change.id.name).collect::<String>(), changed);
            let lacks = |name: &&str| resources.lacks(&reference(source.kind, "a", name));
            assert_eq!(["x", "y"].into_iter().filter(lacks).collect::<String>(), lacked);
        }
        assert!(!resources.lacks(&reference(source.kind, "b", "x")), "that namespace is not watched");
    }
}
