//! The record of which topics of a cluster are deleted with their KafkaTopics. It lets the operator delete a topic
//! whose KafkaTopic was deleted while no operator ran. docs/internals/design/planning.md#topics-have-no-finalizer
//! explains why this is not a finalizer.
//!
//! The record is stored in ConfigMaps owned by the Kafka resource. Each entry maps the uid of a KafkaTopic to the id
//! and name of its topic. The id ensures that a different topic of the same name is never deleted. An entry is written
//! once the topic exists, so a crash can at worst leave a topic behind.
//!
//! Each tenant has a record of its own, also in the cluster's namespace, where the tenant cannot edit it. It ends with
//! the grant, so a KafkaTopic that is deleted without a grant keeps its topic even if the grant returns.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use ottla_crds::{GROUP, Kind, STORED_VERSION};
use ottla_model::names;
use ottla_model::tenancy::TENANT;
use ottla_plan::topics::Control;
use ottla_vocabulary::Uuid;
use serde_json::{Map, Value, json};

use super::origin::Origin;
use crate::clusters::Key;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};

/// The most entries in one ConfigMap. With the longest names they take 320 KB, and the limit is 1 MiB.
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
    is_outdated: bool,
}

/// A topic that is deleted with its KafkaTopic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) id: Uuid,
    pub(super) topic: String,
    /// The number of the ConfigMap that holds the entry.
    map: usize,
}

impl Record {
    /// Reads the record of a cluster. Discards entries of another origin, because their KafkaTopics were not deleted
    /// individually. Reading the owner's record also discards those of former tenants.
    pub(super) async fn load(context: &Context, cluster: Key, origin: Origin) -> Result<Record, Error> {
        let attempt = || format!("read the record of the topics of {}/{}", cluster.0, cluster.1);
        let selected = ListParams::default().labels(&names::selector_text(&labels(&cluster, &origin)));
        let found = api(context, &cluster).list(&selected).await.attempt(attempt)?;
        let tenants = context.clusters.tenants(&cluster.0, &cluster.1);
        let (entries, maps) = (BTreeMap::new(), BTreeMap::new());
        let mut record = Record { cluster: cluster.clone(), origin, entries, maps, is_outdated: false };
        for config in found.items {
            let name = config.metadata.name.as_deref().unwrap_or_default();
            let tenant = config.metadata.labels.as_ref().and_then(|labels| labels.get(TENANT));
            if tenants.as_ref().zip(tenant).is_some_and(|(tenants, tenant)| tenants.get(tenant).is_none()) {
                record.delete_map(context, name).await?;
                continue;
            }
            // The name of the first ConfigMap has no number.
            let map = name.rsplit_once('-').and_then(|(_, number)| number.parse().ok()).unwrap_or(0);
            if record.name(map) != name {
                continue;
            }
            let made_under = config.metadata.annotations.as_ref().and_then(|all| all.get(names::TOPICS_ORIGIN));
            if made_under != Some(&record.origin.to_string()) {
                record.delete_map(context, name).await?;
                continue;
            }
            record.maps.insert(map, config.metadata.uid.unwrap_or_default());
            let entries = config.data.into_iter().flatten();
            record.entries.extend(entries.filter_map(|(uid, text)| Some((uid, Entry::read(&text, map)?))));
        }
        Ok(record)
    }

    /// Deletes the record, so that none of its topics is deleted with its KafkaTopic.
    pub(super) async fn discard(self, context: &Context) -> Result<(), Error> {
        for map in self.maps.keys() {
            self.delete_map(context, &self.name(*map)).await?;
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
        for (map, entries) in self.changes(changes) {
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

    /// Groups the necessary writes by ConfigMap. `None` removes an entry.
    fn changes<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a str, &'a str, Control)>,
    ) -> BTreeMap<usize, BTreeMap<String, Option<Entry>>> {
        let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
        self.entries.values().for_each(|entry| *counts.entry(entry.map).or_default() += 1);
        let mut by_map: BTreeMap<usize, BTreeMap<String, Option<Entry>>> = BTreeMap::new();
        for (uid, topic, control) in changes {
            let old = self.entries.get(uid);
            let new = match control {
                Control::Keep => continue,
                Control::Release => None,
                Control::Take(id) => {
                    let map = old.map_or_else(|| with_room(&mut counts), |old| old.map);
                    Some(Entry { id, topic: topic.to_owned(), map })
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

    async fn delete_map(&self, context: &Context, name: &str) -> Result<(), Error> {
        match api(context, &self.cluster).delete(name, &DeleteParams::default()).await {
            Err(error) if kubernetes::is_absent(&error) => Ok(()),
            done => done.map(drop).attempt(|| format!("delete the record {}/{name}", self.cluster.0)),
        }
    }

    async fn write_map(&mut self, context: &Context, map: usize, data: Map<String, Value>) -> Result<(), Error> {
        let (api, name) = (api(context, &self.cluster), self.name(map));
        let attempt = || format!("write the record of the topics of {}/{}", self.cluster.0, self.cluster.1);
        if let Some(uid) = self.maps.get(&map) {
            let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
            // Require the uid: a pass that began before the cluster switched namespaces must not write to the new
            // record.
            let patch = json!({"metadata": {"uid": uid}, "data": data});
            match api.patch_metadata(&name, &params, &Patch::Merge(&patch)).await {
                // The ConfigMap was deleted. Its other entries are written again when their topics are due.
                Err(error) if kubernetes::is_absent(&error) => {
                    self.maps.remove(&map);
                    self.entries.retain(|_, entry| entry.map != map);
                }
                done => {
                    self.is_outdated = done.as_ref().is_err_and(is_of_another);
                    return done.map(drop).attempt(attempt);
                }
            }
        }
        let data: Map<String, Value> = data.into_iter().filter(|(_, entry)| !entry.is_null()).collect();
        let owner = json!({
            "apiVersion": format!("{GROUP}/{STORED_VERSION}"),
            "kind": Kind::Kafka.name(),
            "name": self.cluster.1,
            "uid": self.origin.kafka,
        });
        let config = json!({
            "metadata": {
                "name": name,
                "labels": labels(&self.cluster, &self.origin),
                "annotations": {names::TOPICS_ORIGIN: self.origin.to_string()},
                "ownerReferences": [owner],
            },
            "data": data,
        });
        let config: ConfigMap = serde_json::from_value(config).expect("it is a ConfigMap");
        let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PostParams::default() };
        let created = api.create(&params, &config).await;
        self.is_outdated = created.as_ref().is_err_and(is_of_another);
        self.maps.insert(map, created.attempt(attempt)?.metadata.uid.unwrap_or_default());
        Ok(())
    }
}

impl Entry {
    fn text(&self) -> String {
        format!("{} {}", self.id, self.topic)
    }

    fn read(text: &str, map: usize) -> Option<Entry> {
        let (id, topic) = text.split_once(' ')?;
        Some(Entry { id: id.parse().ok()?, topic: topic.to_owned(), map })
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
