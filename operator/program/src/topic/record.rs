//! The record of which topics of a cluster are deleted with their KafkaTopics. It lets the operator delete a topic
//! whose KafkaTopic was deleted while no operator ran. docs/internals/design/planning.md#topics-have-no-finalizer
//! explains why this is not a finalizer.
//!
//! The record is stored in ConfigMaps owned by the Kafka resource. Each entry maps the uid of a KafkaTopic to the id
//! and name of its topic. The id ensures that a different topic of the same name is never deleted. An entry is written
//! once the topic exists, so a crash can at worst leave a topic behind.
//!
//! The entry of a topic that waits for an approval also has the name of its prune. One more ConfigMap, the summary, counts
//! those entries. Only the summary has the cluster's labels, so the plan of the Kafka resource reads nothing large.
//!
//! Each tenant has a record of its own, also in the cluster's namespace, where the tenant cannot edit it. It ends with
//! the grant, so a KafkaTopic that is deleted without a grant keeps its topic even if the grant returns.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use ottla_crds::{GROUP, Kind, STORED_VERSION};
use ottla_model::names;
use ottla_model::tenancy::TENANT;
use ottla_plan::prune::Waiting;
use ottla_plan::topics::Control;
use ottla_vocabulary::Uuid;
use serde_json::{Map, Value, json};

use super::origin::Origin;
use crate::clusters::Key;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};

/// The most entries in one ConfigMap. With the longest names they take 340 KB, and the limit is 1 MiB.
const ENTRIES_MAX: usize = 1000;

/// The record of one cluster.
pub(super) struct Record {
    /// The namespace of the Kafka resource, and its name.
    cluster: Key,
    origin: Origin,
    /// By the uid of the KafkaTopic.
    entries: BTreeMap<String, Entry>,
    /// The uids of the ConfigMaps that exist.
    maps: BTreeMap<usize, String>,
    /// The uid and the entries of the summary, if it exists.
    summary: Option<(String, names::Keys)>,
    is_outdated: bool,
}

/// A topic that is deleted with its KafkaTopic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) id: Uuid,
    pub(super) topic: String,
    /// The prune in which the topic waits for an approval.
    pub(super) prune: Option<String>,
    /// The number of the ConfigMap that holds the entry.
    map: usize,
}

/// Entries by ConfigMap and uid. `None` removes an entry.
type Changes = BTreeMap<usize, BTreeMap<String, Option<Entry>>>;

impl Record {
    /// Reads the record of a cluster. Discards entries of another origin, because their KafkaTopics were not deleted
    /// individually. Reading the owner's record also discards those of former tenants.
    pub(super) async fn load(context: &Context, cluster: Key, origin: Origin) -> Result<Record, Error> {
        let attempt = || format!("read the record of the topics of {}/{}", cluster.0, cluster.1);
        let selected = ListParams::default().labels(&names::selector_text(&labels(&cluster, &origin)));
        let found = api(context, &cluster).list(&selected).await.attempt(attempt)?;
        let tenants = context.clusters.tenants(&cluster.0, &cluster.1);
        let (entries, maps) = (BTreeMap::new(), BTreeMap::new());
        let mut record = Record { cluster: cluster.clone(), origin, entries, maps, summary: None, is_outdated: false };
        for config in found.items {
            let name = config.metadata.name.as_deref().unwrap_or_default();
            let tenant = config.metadata.labels.as_ref().and_then(|labels| labels.get(TENANT));
            if tenants.as_ref().zip(tenant).is_some_and(|(tenants, tenant)| tenants.get(tenant).is_none()) {
                record.delete_map(context, name).await?;
                continue;
            }
            // The name of the first ConfigMap has no number.
            let map = name.rsplit_once('-').and_then(|(_, number)| number.parse().ok()).unwrap_or(0);
            let is_summary = record.summary_name() == name;
            if record.name(map) != name && !is_summary {
                continue;
            }
            let made_under = config.metadata.annotations.as_ref().and_then(|all| all.get(names::TOPICS_ORIGIN));
            if made_under != Some(&record.origin.to_string()) {
                record.delete_map(context, name).await?;
                continue;
            }
            let uid = config.metadata.uid.unwrap_or_default();
            if is_summary {
                record.summary = Some((uid, config.data.unwrap_or_default()));
                continue;
            }
            record.maps.insert(map, uid);
            let entries = config.data.into_iter().flatten();
            record.entries.extend(entries.filter_map(|(uid, text)| Some((uid, Entry::read(&text, map)?))));
        }
        Ok(record)
    }

    /// Reads the entries of the cluster's other records, by tenant. `None` stands for the cluster's owner.
    pub(super) async fn read_others(
        &self,
        context: &Context,
    ) -> Result<BTreeMap<Option<String>, Vec<(String, Entry)>>, Error> {
        let (home, cluster) = &self.cluster;
        let selected = ListParams::default().labels(&format!("{}={cluster}", names::TOPICS_OF));
        let found = api(context, &self.cluster).list(&selected).await;
        let mut others = BTreeMap::<_, Vec<_>>::new();
        for config in found.attempt(|| format!("read the records of the topics of {home}/{cluster}"))? {
            let tenant = config.metadata.labels.and_then(|mut labels| labels.remove(TENANT));
            // The summary has nothing that reads as an entry.
            let entries = config.data.into_iter().flatten();
            others
                .entry(tenant)
                .or_default()
                .extend(entries.filter_map(|(uid, text)| Some((uid, Entry::read(&text, 0)?))));
        }
        others.remove(&self.origin.tenant.as_ref().map(|tenant| tenant.namespace.clone()));
        Ok(others)
    }

    /// Deletes the record, so that none of its topics is deleted with its KafkaTopic.
    pub(super) async fn discard(self, context: &Context) -> Result<(), Error> {
        for map in self.maps.keys() {
            self.delete_map(context, &self.name(*map)).await?;
        }
        if self.summary.is_some() {
            self.delete_map(context, &self.summary_name()).await?;
        }
        Ok(())
    }

    /// Returns the entry for a KafkaTopic.
    pub(super) fn entry(&self, uid: &str) -> Option<&Entry> {
        self.entries.get(uid)
    }

    /// Returns all entries, by the uid of the KafkaTopic.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, &Entry)> {
        self.entries.iter().map(|(uid, entry)| (uid.as_str(), entry))
    }

    /// Returns the entries that wait for an approval, each with its uid and the name of its prune.
    pub(super) fn waiting(&self) -> impl Iterator<Item = (&str, &Entry, &str)> {
        self.entries().filter_map(|(uid, entry)| Some((uid, entry, entry.prune.as_deref()?)))
    }

    /// Returns the namespace and name of the Kafka resource.
    pub(super) fn cluster(&self) -> &Key {
        &self.cluster
    }

    /// Returns the origin that the record belongs to.
    pub(super) fn origin(&self) -> &Origin {
        &self.origin
    }

    /// Returns whether a ConfigMap of this record has been recreated, so that the record must be read again.
    pub(super) fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// Writes changes, each given as the uid of a KafkaTopic, its topic, and whether the topic is deleted with it.
    ///
    /// # Errors
    /// When a write fails. The record then reflects only the ConfigMaps that were written.
    pub(super) async fn write<'a>(
        &mut self,
        context: &Context,
        changes: impl IntoIterator<Item = (&'a str, &'a str, Control)>,
    ) -> Result<(), Error> {
        self.store(context, self.changes(changes)).await
    }

    /// Makes the topics of these KafkaTopics wait in a prune. Fails as [`Record::write`] does.
    pub(super) async fn mark(&mut self, context: &Context, uids: &BTreeSet<String>, prune: &str) -> Result<(), Error> {
        let mut by_map = Changes::new();
        for (uid, entry) in self.entries.iter().filter(|(uid, _)| uids.contains(*uid)) {
            let marked = Entry { prune: Some(prune.to_owned()), ..entry.clone() };
            by_map.entry(entry.map).or_default().insert(uid.clone(), Some(marked));
        }
        self.store(context, by_map).await
    }

    /// Creates, changes or deletes the summary, unless it matches the entries.
    pub(super) async fn write_summary(&mut self, context: &Context) -> Result<(), Error> {
        let prunes = self.waiting().map(|(_, _, prune)| prune.to_owned()).collect();
        let count = self.waiting().count();
        let wanted = (0 < count).then(|| Waiting { prunes, count }.data());
        if wanted.as_ref() == self.summary.as_ref().map(|(_, data)| data) {
            return Ok(());
        }
        let name = self.summary_name();
        let Some(data) = wanted else {
            self.delete_map(context, &name).await?;
            self.summary = None;
            return Ok(());
        };
        let uid = match self.summary.clone() {
            Some((uid, _)) if self.patch(context, &name, &uid, &json!(data)).await? => uid,
            _ => self.create(context, &name, names::labels(&self.cluster.1), &json!(data)).await?,
        };
        self.summary = Some((uid, data));
        Ok(())
    }

    async fn store(&mut self, context: &Context, changes: Changes) -> Result<(), Error> {
        for (map, entries) in changes {
            let data: Map<String, Value> =
                entries.iter().map(|(uid, entry)| (uid.clone(), json!(entry.as_ref().map(Entry::text)))).collect();
            self.write_map(context, map, data).await?;
            for (uid, entry) in entries {
                match entry {
                    Some(entry) => drop(self.entries.insert(uid, entry)),
                    None => drop(self.entries.remove(&uid)),
                }
            }
        }
        Ok(())
    }

    /// Returns the necessary writes.
    fn changes<'a>(&self, changes: impl IntoIterator<Item = (&'a str, &'a str, Control)>) -> Changes {
        let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
        self.entries.values().for_each(|entry| *counts.entry(entry.map).or_default() += 1);
        let mut by_map = Changes::new();
        for (uid, topic, control) in changes {
            let old = self.entries.get(uid);
            let new = match control {
                Control::Keep => continue,
                Control::Release => None,
                Control::Take(id) => {
                    let map = old.map_or_else(|| with_room(&mut counts), |old| old.map);
                    Some(Entry { id, topic: topic.to_owned(), prune: None, map })
                }
            };
            if new.as_ref() != old
                && let Some(map) = new.as_ref().or(old).map(|entry| entry.map)
            {
                by_map.entry(map).or_default().insert(uid.to_owned(), new);
            }
        }
        by_map
    }

    /// Returns the name of a ConfigMap. Neither a namespace nor a cluster has a dot in its name.
    fn name(&self, map: usize) -> String {
        let name = names::topic_record(&self.cluster.1, map);
        match &self.origin.tenant {
            Some(tenant) => format!("{}.{name}", tenant.namespace),
            None => name,
        }
    }

    fn summary_name(&self) -> String {
        format!("{}-prune", self.name(0))
    }

    async fn delete_map(&self, context: &Context, name: &str) -> Result<(), Error> {
        match api(context, &self.cluster).delete(name, &DeleteParams::default()).await {
            Err(error) if kubernetes::is_absent(&error) => Ok(()),
            done => done.map(drop).attempt(|| format!("delete the record {}/{name}", self.cluster.0)),
        }
    }

    async fn write_map(&mut self, context: &Context, map: usize, mut data: Map<String, Value>) -> Result<(), Error> {
        let name = self.name(map);
        if let Some(uid) = self.maps.get(&map).cloned() {
            if self.patch(context, &name, &uid, &json!(data)).await? {
                return Ok(());
            }
            // The ConfigMap was deleted. Its other entries are written again when their topics are due.
            self.maps.remove(&map);
            self.entries.retain(|_, entry| entry.map != map);
        }
        data.retain(|_, entry| !entry.is_null());
        let uid = self.create(context, &name, names::Keys::new(), &data.into()).await?;
        self.maps.insert(map, uid);
        Ok(())
    }

    /// Changes some entries of a ConfigMap. Returns false if it does not exist.
    async fn patch(&mut self, context: &Context, name: &str, uid: &str, data: &Value) -> Result<bool, Error> {
        let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
        // Require the uid: a pass that began before the cluster switched namespaces must not write to the new record.
        let patch = json!({"metadata": {"uid": uid}, "data": data});
        match api(context, &self.cluster).patch_metadata(name, &params, &Patch::Merge(&patch)).await {
            Err(error) if kubernetes::is_absent(&error) => Ok(false),
            done => self.written(done).map(|_| true),
        }
    }

    /// Creates a ConfigMap with `more` labels than those of the record, and returns its uid.
    async fn create(
        &mut self,
        context: &Context,
        name: &str,
        mut more: names::Keys,
        data: &Value,
    ) -> Result<String, Error> {
        more.extend(labels(&self.cluster, &self.origin));
        let owner = json!({
            "apiVersion": format!("{GROUP}/{STORED_VERSION}"),
            "kind": Kind::Kafka.name(),
            "name": self.cluster.1,
            "uid": self.origin.kafka,
        });
        let config = json!({
            "metadata": {
                "name": name,
                "labels": more,
                "annotations": {names::TOPICS_ORIGIN: self.origin.to_string()},
                "ownerReferences": [owner],
            },
            "data": data,
        });
        let config: ConfigMap = serde_json::from_value(config).expect("it is a ConfigMap");
        let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PostParams::default() };
        let created = api(context, &self.cluster).create(&params, &config).await;
        Ok(self.written(created)?.metadata.uid.unwrap_or_default())
    }

    fn written<T>(&mut self, done: kube::Result<T>) -> Result<T, Error> {
        self.is_outdated |= done.as_ref().is_err_and(is_of_another);
        done.attempt(|| format!("write the record of the topics of {}/{}", self.cluster.0, self.cluster.1))
    }
}

impl Entry {
    /// The prune comes first. An operator without the brake then cannot read the entry, and leaves its topic alone.
    fn text(&self) -> String {
        match &self.prune {
            Some(prune) => format!("{prune} {} {}", self.id, self.topic),
            None => format!("{} {}", self.id, self.topic),
        }
    }

    fn read(text: &str, map: usize) -> Option<Entry> {
        let mut words = text.rsplit(' ');
        let (topic, id) = (words.next()?.to_owned(), words.next()?.parse().ok()?);
        Some(Entry { id, topic, prune: words.next().map(str::to_owned), map })
    }
}

fn labels(cluster: &Key, origin: &Origin) -> names::Keys {
    let mut labels = names::keys([(names::TOPICS_OF, &cluster.1)]);
    labels.extend(origin.tenant.as_ref().map(|tenant| (TENANT.to_owned(), tenant.namespace.clone())));
    labels
}

/// Reserves a slot in the first ConfigMap that has room, and returns its number.
fn with_room(counts: &mut BTreeMap<usize, usize>) -> usize {
    let map = (0..).find(|map| counts.get(map).is_none_or(|count| *count < ENTRIES_MAX)).expect("there are enough");
    *counts.entry(map).or_default() += 1;
    map
}

/// Returns whether a write failed because a different ConfigMap has the same name.
fn is_of_another(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if matches!(status.code, 409 | 422))
}

fn api(context: &Context, cluster: &Key) -> Api<ConfigMap> {
    Api::namespaced(context.client.clone(), &cluster.0)
}
