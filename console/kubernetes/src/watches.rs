//! Fills the store from Kubernetes. Each object is reduced to its compact form as it arrives.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::{FutureExt, Stream, StreamExt, stream};
use k8s_openapi::ByteString;
use kube::Client;
use kube::api::ApiResource;
use kube::runtime::WatchStreamExt;
use kube::runtime::watcher::{self, Config, Event};
use ottla_console_cluster::kubernetes::{Item, Kind};
use ottla_crds::{GROUP, STORED_VERSION};
use ottla_model::names;
use ottla_watch::Growing;
use serde::Deserialize;
use serde_json::Value;

use crate::api::ApiServer;
use crate::discovery::{self, Policy, Publications};
use crate::document::{self, Document};
use crate::store::{Clusters, Contents, Items, Store};
use crate::{Found, Settings};

/// The kinds that screens show, besides those of [`discovery::KINDS`].
const KINDS: [Kind; 6] =
    [Kind::KafkaNodePool, Kind::KafkaTopic, Kind::KafkaUser, Kind::KafkaRebalance, Kind::KafkaConnector, Kind::Schema];
/// A whole page is held as a tree while it is parsed, at about 100 KB for a pod.
const OBJECTS_PER_PAGE: u32 = 50;
/// Watches are renewed after this time, which also recovers from silently dead connections.
const WATCH_SECONDS: u32 = 120;
/// The most events that one watch keeps. Kubernetes itself keeps them for an hour.
const EVENTS_MAX: usize = 1000;

/// The state of one watch.
struct Source {
    resource: ApiResource,
    namespace: Option<String>,
    config: Config,
    /// The objects of a list that is not complete yet.
    listed: Items,
    /// True once the first list has ended or failed.
    has_started: bool,
}

/// Watches the Kubernetes that the environment names, and calls `on_change` with all clusters whenever they have changed.
/// Runs until it is dropped.
///
/// # Errors
/// If there is no usable client configuration.
pub async fn watch(settings: Settings, on_change: impl Fn(Vec<Found>) + Send + Sync) -> Result<()> {
    let config =
        kube::Config::infer().await.context("kubernetes.secret is set: load the Kubernetes client configuration")?;
    watch_with(config, settings, on_change).await
}

/// Does the same as [`watch`] for a given Kubernetes. The Secret is in the configuration's default namespace.
///
/// # Errors
/// If the configuration is unusable.
pub async fn watch_with(
    mut config: kube::Config,
    settings: Settings,
    on_change: impl Fn(Vec<Found>) + Send + Sync,
) -> Result<()> {
    config.read_timeout = Some(Duration::from_secs(u64::from(WATCH_SECONDS) + 15));
    config.headers.push(("user-agent".parse()?, concat!("ottla-console/", env!("CARGO_PKG_VERSION")).parse()?));
    let client = Client::try_from(config).context("create the Kubernetes client")?;
    let namespaces = settings.namespaces.clone().map_or(vec![None], |list| list.into_iter().map(Some).collect());
    let policy = Policy {
        is_on_kubernetes: true,
        qualifies_names: !matches!(namespaces[..], [Some(_)]),
        allows_unguarded_changes: settings.allows_unguarded_changes,
    };
    let store = Arc::new(Store::default());
    let mut sources = sources(&settings.secret, client.default_namespace(), &namespaces);
    let mut clusters = Clusters::new(store.clone(), Some(ApiServer::new(client.clone(), namespaces)));
    let start = |number: usize, source: &Source| {
        let api = ottla_watch::api::<Document>(&client, source.namespace.as_deref(), &source.resource);
        let config = source.config.clone();
        let watches = anew_after_errors(move || watcher::watcher(api.clone(), config.clone()));
        watches.backoff(Growing::default()).map(move |news| (number, news)).boxed()
    };
    let (later, first): (Vec<_>, Vec<_>) =
        (0..sources.len()).partition(|&number| sources[number].resource.kind == "Event");
    let mut news = stream::select_all(first.iter().map(|&number| start(number, &sources[number])));
    let (mut has_started, mut is_due) = (false, false);
    loop {
        // A burst of changes leads to one discovery.
        let next = match news.next().now_or_never() {
            Some(next) => next,
            None => {
                // Before all lists have ended, a topic could be mistaken for one without a KafkaTopic.
                if !has_started && first.iter().all(|&number| sources[number].has_started) {
                    (has_started, is_due) = (true, true);
                    // Only now is it known which events concern a cluster.
                    news.extend(later.iter().map(|&number| start(number, &sources[number])));
                }
                if has_started && std::mem::take(&mut is_due) {
                    clusters.refresh(policy).into_iter().for_each(&on_change);
                }
                news.next().await
            }
        };
        let Some((number, event)) = next else { unreachable!("a watch restarts after every error") };
        is_due |= sources[number].is_for_discovery();
        sources[number].on_event(number, event, &store);
    }
}

/// Starts a new stream after each error. A watch that resumes says nothing until an object changes, whereas a new one begins
/// with a list, whose end tells that the objects are current again.
fn anew_after_errors<T, E, S>(start: impl FnMut() -> S) -> impl Stream<Item = Result<T, E>>
where
    S: Stream<Item = Result<T, E>> + Send + 'static,
{
    stream::repeat_with(start).flat_map(|items| {
        stream::unfold(Some(items.boxed()), |items| async {
            let mut items = items?;
            let item = items.next().await?;
            let rest = item.is_ok().then_some(items);
            Some((item, rest))
        })
    })
}

fn sources(secret: &str, home: &str, namespaces: &[Option<String>]) -> Vec<Source> {
    let all = Config::default().page_size(OBJECTS_PER_PAGE).timeout(WATCH_SECONDS);
    let source = |resource: ApiResource, namespace: Option<&str>, config: Config| Source {
        resource,
        namespace: namespace.map(str::to_owned),
        config,
        listed: Items::new(),
        has_started: false,
    };
    // The field selector lets a Role grant this watch for a single Secret.
    let mut sources =
        vec![source(document::core("Secret"), Some(home), all.clone().fields(&format!("metadata.name={secret}")))];
    let of_nodes = all.clone().labels(&format!("{}={},{}=Kafka", names::MANAGED_BY, names::OPERATOR, names::KIND));
    let events = [
        format!("involvedObject.apiVersion={GROUP}/{STORED_VERSION}"),
        "involvedObject.apiVersion=v1,type=Warning".to_owned(),
    ];
    for namespace in namespaces.iter().map(Option::as_deref) {
        sources.extend(
            discovery::KINDS
                .into_iter()
                .chain(KINDS)
                .map(|kind| source(document::custom(kind), namespace, all.clone())),
        );
        sources.extend(
            ["Pod", "PersistentVolumeClaim"].map(|kind| source(document::core(kind), namespace, of_nodes.clone())),
        );
        sources
            .extend(events.iter().map(|fields| source(document::core("Event"), namespace, all.clone().fields(fields))));
    }
    sources
}

impl Source {
    fn is_for_discovery(&self) -> bool {
        self.resource.kind == "Secret" || discovery::KINDS.iter().any(|kind| kind.name() == self.resource.kind)
    }

    fn on_event(&mut self, number: usize, event: watcher::Result<Event<Document>>, store: &Store) {
        let event = match event {
            Ok(event) => event,
            Err(error) => return self.on_error(number, &error, store),
        };
        match event {
            Event::Init => self.listed.clear(),
            // Without its Secret, the console keeps the credentials that it has.
            Event::InitApply(secret) | Event::Apply(secret) if self.resource.kind == "Secret" => {
                store.update(|contents| contents.publications = publications(&secret.value));
            }
            Event::InitApply(document) => {
                if let Some((key, item)) = self.read(document, store) {
                    insert(&mut self.listed, key, item);
                }
            }
            Event::InitDone => {
                self.has_started = true;
                store.update(|contents| {
                    contents.items.insert(number, std::mem::take(&mut self.listed));
                    contents.gaps.remove(&number);
                });
            }
            Event::Apply(document) => {
                if let Some((key, item)) = self.read(document, store) {
                    store.update(|contents| insert(contents.items.entry(number).or_default(), key, item));
                }
            }
            Event::Delete(document) => {
                store.update(|contents| contents.items.entry(number).or_default().remove(&document.key()));
            }
        }
    }

    fn on_error(&mut self, number: usize, error: &watcher::Error, store: &Store) {
        self.has_started = true;
        match error {
            // The definitions of some kinds are optional.
            watcher::Error::InitialListFailed(kube::Error::Api(status)) if status.code == 404 => {
                store.update(|contents| (contents.items.remove(&number), contents.gaps.remove(&number)));
            }
            // The watch is too far behind, and lists again.
            watcher::Error::WatchError(status) if status.code == 410 => {}
            _ => {
                let gap = format!("{}: {error}", self.resource.plural);
                if store.update(|contents| contents.gaps.insert(number, (self.namespace.clone(), gap))).is_none() {
                    tracing::warn!(%error, "cannot watch the {}; trying again", self.resource.plural);
                }
            }
        }
    }

    fn read(&self, mut document: Document, store: &Store) -> Option<((String, String), Item)> {
        document.value["kind"] = self.resource.kind.as_str().into();
        let item = Item::read(&document.value)?;
        let is_wanted = match &item {
            Item::Event(event) if Kind::from_name(&event.kind).is_none() => store.read(|contents| {
                clusters_in(contents, &event.namespace).iter().any(|prefix| event.name.contains(prefix))
            }),
            _ => true,
        };
        is_wanted.then(|| (document.key(), item))
    }
}

/// Returns the start of the names of the pods of each Kafka in a namespace. The names of claims contain it too.
fn clusters_in(contents: &Contents, namespace: &str) -> BTreeSet<String> {
    let is_kafka = |item: &Item| matches!(item, Item::Resource(one) if one.kind == Kind::Kafka);
    let kafkas =
        contents.items.values().filter(|items| items.values().next().is_some_and(is_kafka)).flat_map(Items::keys);
    kafkas.filter(|(home, _)| home == namespace).map(|(_, name)| format!("{name}-")).collect()
}

/// Adds an object. Events beyond their limit push out the oldest.
fn insert(items: &mut Items, key: (String, String), item: Item) {
    let time = |item: &Item| if let Item::Event(event) = item { Some(event.at) } else { None };
    if time(&item).is_some() && EVENTS_MAX <= items.len() {
        let oldest = items.iter().min_by_key(|(_, item)| time(item)).map(|(key, _)| key.clone());
        oldest.and_then(|key| items.remove(&key));
    }
    items.insert(key, item);
}

fn publications(secret: &Value) -> Publications {
    let entries = secret["data"].as_object().into_iter().flatten().filter_map(|(name, value)| {
        let publication = ByteString::deserialize(value).ok().and_then(|bytes| serde_json::from_slice(&bytes.0).ok());
        if publication.is_none() {
            tracing::warn!("the entry {name} of the console's Secret was not written by the operator, and is ignored");
        }
        Some((name.clone(), publication?))
    });
    entries.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_watch_is_a_gap_until_a_new_list_has_ended() {
        let broken = || [Ok(Event::Init), Ok(Event::InitDone), Err(watcher::Error::NoResourceVersion)];
        // Left to itself, a watcher resumes and may stay silent for ever.
        let news = anew_after_errors(|| stream::iter(broken()).chain(stream::pending()));
        let news: Vec<_> = news.take(5).collect().now_or_never().expect("the watch starts anew");
        let (store, mut source) = (Store::default(), sources("secret", "home", &[None]).remove(1));
        let gaps = news.into_iter().map(|event| {
            source.on_event(1, event, &store);
            store.read(|contents| contents.gaps.len())
        });
        assert_eq!(Vec::from_iter(gaps), [0, 0, 1, 1, 0]);
    }
}
