//! Fills the store from the state folder of `ottla up`. Its manifests own all resources, so changes are offered as YAML.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_console_cluster::kubernetes::{Item, Owner};
use ottla_crds::Kind;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::Kafka;
use ottla_http_plan::RegistryApi;
use ottla_local::{View, folder, served_namespace};
use ottla_model::console::Publication;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::tenancy::Tenants;
use ottla_plan::{Access, World};
use ottla_vocabulary::Timestamp;
use serde_json::json;

use crate::Found;
use crate::discovery::{Policy, Publications};
use crate::store::{Clusters, Store};

/// The interval at which the folder is checked for changes.
const INTERVAL: Duration = Duration::from_millis(250);

/// The contents of a state folder.
#[derive(Default)]
struct Snapshot {
    items: Vec<Item>,
    publications: Publications,
    has_several_namespaces: bool,
}

/// Follows a state folder, and calls `on_change` with all clusters whenever they have changed. Their properties hold the
/// operator's certificate, as for other commands. Runs until it is dropped.
///
/// # Errors
/// If the folder cannot be read at the start. Later failures keep the last state.
pub async fn watch(state: PathBuf, on_change: impl Fn(Vec<Found>) + Send + Sync) -> Result<()> {
    let store = Arc::new(Store::default());
    let (mut clusters, mut read_at) = (Clusters::new(store.clone(), None), None);
    loop {
        let changed = Some(folder::changed(&state));
        if changed != read_at {
            let path = state.clone();
            match tokio::task::spawn_blocking(move || read(&path)).await? {
                Ok(snapshot) => clusters.refresh(fill(&store, snapshot)).into_iter().for_each(&on_change),
                Err(error) if read_at.is_none() => return Err(error),
                Err(error) => tracing::debug!(%error, "cannot read the state folder"),
            }
            read_at = changed;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns the clusters that a state folder has now.
///
/// # Errors
/// If the folder cannot be read.
pub fn find(state: &Path) -> Result<Vec<Found>> {
    let store = Arc::new(Store::default());
    let policy = fill(&store, read(state)?);
    Ok(Clusters::new(store, None).refresh(policy).unwrap_or_default())
}

/// Replaces the contents of the store, and returns the policy for them.
fn fill(store: &Store, Snapshot { items, publications, has_several_namespaces }: Snapshot) -> Policy {
    let items = items.into_iter().enumerate().map(|(number, item)| ((String::new(), format!("{number:08}")), item));
    store.update(|contents| {
        contents.items = [(0, items.collect())].into();
        contents.publications = publications;
    });
    Policy { is_on_kubernetes: false, qualifies_names: has_several_namespaces, allows_unguarded_changes: true }
}

fn read(state: &Path) -> Result<Snapshot> {
    let missing = || format!("nothing was started in {} yet: `ottla up` starts a cluster", state.display());
    let view: View = folder::view(state)?.with_context(missing)?;
    let namespaces: BTreeSet<&str> = view.kafkas.iter().map(Kafka::namespace).collect();
    let mut snapshot = Snapshot { has_several_namespaces: 1 < namespaces.len(), ..Snapshot::default() };
    let mut documents = Vec::new();
    for namespace in namespaces {
        let world = folder::world(state, namespace)?;
        for kafka in view.kafkas.iter().filter(|kafka| kafka.namespace() == namespace) {
            let entry = Publication::entry(Kind::Kafka, namespace, kafka.name());
            snapshot.publications.extend(publication(kafka, &world).map(|publication| (entry, publication)));
        }
        for registry in
            view.servers.iter().filter(|one| one.kind == Kind::SchemaRegistry && one.namespace() == namespace)
        {
            let entry = Publication::entry(registry.kind, namespace, registry.name());
            snapshot
                .publications
                .extend(RegistryApi::within(&world, registry).map(|api| (entry, api.publication(registry))));
        }
        for (key, body) in
            world.iter().filter(|(key, _)| [ObjectKind::Pod, ObjectKind::PersistentVolumeClaim].contains(&key.kind))
        {
            let mut body = body.clone();
            (body["kind"], body["metadata"]["namespace"]) = (key.kind.name().into(), namespace.into());
            documents.push(body);
        }
    }
    let View { kafkas, pools, topics, users, rebalances, workers, connectors, servers, schemas, .. } = &view;
    let lists = [json!(kafkas), json!(pools), json!(topics), json!(users), json!(rebalances)];
    let lists = lists.into_iter().chain([json!(workers), json!(connectors), json!(servers), json!(schemas)]);
    for mut list in lists {
        documents.extend(list.as_array_mut().map(std::mem::take).unwrap_or_default());
    }
    snapshot.items = documents.iter().filter_map(Item::read).collect();
    snapshot.items.iter_mut().for_each(|item| localize(item, &view));
    Ok(snapshot)
}

/// Makes the manifests the owner of a resource, and gives a pod the state of its process.
fn localize(item: &mut Item, view: &View) {
    match item {
        Item::Resource(resource) => drop(Arc::make_mut(resource).owner.get_or_insert(Owner::MANIFESTS)),
        Item::Pod(pod) => {
            let node = view.nodes.iter().find(|node| node.namespace == pod.namespace && node.name == pod.name);
            pod.is_ready = node.is_some_and(|node| node.is_ready) && view.process != 0;
            pod.since = node.map(|node| Timestamp(node.since));
            pod.trouble = node.and_then(|node| node.trouble.clone());
            (pod.machine, pod.workload) = (None, None);
        }
        Item::Claim(_) | Item::Event(_) => {}
    }
}

/// Returns the facts that the operator would publish. Returns `None` until the cluster has a broker.
fn publication(kafka: &Kafka, world: &World) -> Option<Publication> {
    let access = Access::within(world, kafka.name(), kafka.namespace());
    // Sorted, so that the console does not reconnect whenever another broker is ready.
    let addresses: BTreeSet<&str> = access.address.split(',').filter(|address| !address.is_empty()).collect();
    let credentials = access.credentials.as_deref().filter(|_| !addresses.is_empty())?;
    let identity = String::from_utf8_lossy(&credentials.identity);
    let (chain, key) = identity.split_at(identity.rfind("-----BEGIN")?);
    let properties = names::keys([
        ("kafka.bootstrap.servers", &Vec::from_iter(addresses).join(",")),
        ("kafka.security.protocol", "SSL"),
        ("kafka.ssl.truststore.type", "PEM"),
        ("kafka.ssl.truststore.certificates", &String::from_utf8_lossy(&credentials.authorities)),
        ("kafka.ssl.keystore.type", "PEM"),
        ("kafka.ssl.keystore.certificate.chain", chain),
        ("kafka.ssl.keystore.key", key),
    ]);
    let configs =
        world.of_kind(ObjectKind::ConfigMap).filter(|(_, config)| Meta::of(config).has_our_labels(kafka.name()));
    let nodes = configs.filter_map(|(_, config)| {
        serde_json::from_str::<BTreeMap<String, i32>>(Meta::of(config).annotation(names::NODE_IDS)?).ok()
    });
    Some(Publication {
        uid: kafka.metadata.uid.clone()?,
        properties,
        nodes: nodes.flatten().collect(),
        ..specified(kafka)
    })
}

/// Returns the part of a publication that follows from the spec.
fn specified(kafka: &Kafka) -> Publication {
    Publication {
        topics_namespace: served_namespace(kafka, Entities::Topics).map(str::to_owned),
        users_namespace: served_namespace(kafka, Entities::Users).map(str::to_owned),
        tenants: Tenants::of(kafka).unwrap_or_default().prefixes(),
        is_guarded: kafka.spec.cluster().authorization.is_some(),
        ..Publication::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_namespace_is_served_and_only_topics_have_an_old_layout() {
        let watched = json!({"watchedNamespace": "other"});
        let sections = json!({"topicOperator": watched, "userOperator": watched});
        for (spec, users) in [(json!({"entityOperator": sections}), Some("own")), (sections, None)] {
            let published = specified(&Kafka::new("own", "shop", spec));
            assert_eq!(published.topics_namespace.as_deref(), Some("own"));
            assert_eq!(published.users_namespace.as_deref(), users);
        }
    }
}
