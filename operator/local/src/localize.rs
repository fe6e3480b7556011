//! Translates what only has a meaning on Kubernetes in the specs of workers, connectors and servers, so that the same manifests
//! run here: the Services of the local Kafka clusters become their ports, and mounted Secrets and ConfigMaps become
//! folders. The manifests and `ottla get` keep the original.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use ottla_connect_plan::connector::Sources;
use ottla_crds::raw::{Kafka, KafkaConnector, WorkerResource};
use ottla_model::{ObjectKey, ObjectKind};
use ottla_plan::platform::Socket;
use serde_json::Value;

use crate::state::State;
use crate::{client_files, files};

/// The folder of a namespace that holds the Secrets and ConfigMaps that workers read.
pub(crate) const MOUNTS: &str = "mounts";
/// Reads one file for each key, as Strimzi's providers read one entry of an object.
const DIRECTORY_PROVIDER: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
/// The most brokers in a bootstrap address. A longer list would change, and restart workers, whenever a broker is added.
const BOOTSTRAP_COUNT_MAX: usize = 3;

/// The local clusters.
pub(crate) struct Localizer<'a> {
    pub(crate) kafkas: &'a [Kafka],
    pub(crate) state: &'a State,
    pub(crate) host: IpAddr,
    /// The state folder.
    pub(crate) root: &'a Path,
}

/// A translated resource.
pub(crate) struct Localized<T> {
    pub(crate) resource: T,
    /// The objects that it reads, by their folders.
    pub(crate) mounts: BTreeMap<String, ObjectKey>,
    /// A cluster that it names and that has never been ready.
    pub(crate) awaited: Option<String>,
}

impl Localizer<'_> {
    /// Translates a resource of workers or of servers.
    pub(crate) fn workers(&self, original: &WorkerResource) -> Localized<WorkerResource> {
        let (mut resource, sources) = (original.clone(), Sources::of(original));
        for key in sources.providers().map(|alias| format!("config.providers.{alias}.class")) {
            for class in configs(&mut resource.spec).into_iter().filter_map(|config| config.get_mut(&key)) {
                *class = DIRECTORY_PROVIDER.into();
            }
        }
        let (mounts, awaited) = self.translate(&mut resource.spec, original.namespace(), &sources);
        Localized { resource, mounts, awaited }
    }

    /// Returns the name of a local cluster, if it has never been ready.
    pub(crate) fn unready(&self, home: &str, name: &str) -> Option<String> {
        let kafka = self.kafkas.iter().find(|kafka| kafka.namespace() == home && kafka.name() == name)?;
        (!kafka.status.has_been_ready()).then(|| name.to_owned())
    }

    pub(crate) fn connector(&self, original: &KafkaConnector, connect: &WorkerResource) -> Localized<KafkaConnector> {
        let mut resource = original.clone();
        let (mounts, awaited) =
            self.translate(resource.spec.json_mut(), original.namespace(), &Sources::of_connectors(connect));
        Localized { resource, mounts, awaited }
    }

    fn translate(
        &self,
        spec: &mut Value,
        home: &str,
        sources: &Sources,
    ) -> (BTreeMap<String, ObjectKey>, Option<String>) {
        let (mut mounts, mut awaited) = (BTreeMap::new(), None);
        let mut folder_of = |object: &ObjectKey| {
            let name = format!("{}-{}", object.kind.name().to_lowercase(), object.name);
            let folder = self.root.join(home).join(MOUNTS).join(name).display().to_string();
            mounts.insert(folder.clone(), object.clone());
            folder
        };
        for config in configs(spec) {
            replace_texts(config, &mut |text| sources.relocate(text, &mut folder_of));
        }
        replace_texts(spec, &mut |text| self.with_addresses(text, home, &mut awaited));
        (mounts, awaited)
    }

    /// Replaces each address of a local cluster's Service, such as `my-cluster-kafka-bootstrap.streams.svc:9092`.
    fn with_addresses(&self, text: &str, home: &str, awaited: &mut Option<String>) -> String {
        let is_separator = |character: char| !character.is_ascii_alphanumeric() && !".-:".contains(character);
        let mut replaced = String::new();
        for piece in text.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            let mut brokers = Vec::new();
            if let Some((kafka, port)) = self.service(word, home) {
                brokers = self.brokers(kafka, port);
                *awaited = self.unready(kafka.namespace(), kafka.name()).or(awaited.take());
            }
            match brokers.is_empty() {
                true => replaced += piece,
                false => replaced += &format!("{}{}", brokers.join(","), &piece[word.len()..]),
            }
        }
        replaced
    }

    fn service(&self, address: &str, home: &str) -> Option<(&Kafka, u16)> {
        let (host, port) = address.split_once(':')?;
        let mut labels = host.split('.');
        let (service, namespace) = (labels.next()?, labels.next().unwrap_or(home));
        let is_of = |kafka: &&Kafka| {
            let suffix = service.strip_prefix(kafka.name()).and_then(|rest| rest.strip_prefix("-kafka-"));
            kafka.namespace() == namespace
                && suffix.is_some_and(|suffix| suffix == "brokers" || suffix.ends_with("bootstrap"))
        };
        // Of `a` and `a-kafka-b`, the longer name is meant by `a-kafka-b-kafka-bootstrap`.
        let kafka = self.kafkas.iter().filter(is_of).max_by_key(|kafka| kafka.name().len())?;
        labels.next().is_none_or(|label| label == "svc").then_some((kafka, port.parse().ok()?))
    }

    fn brokers(&self, kafka: &Kafka, port: u16) -> Vec<String> {
        let Some(namespace) = self.state.namespaces.get(kafka.namespace()) else { return Vec::new() };
        let ports = namespace.ports();
        let nodes = namespace.nodes.values().filter(|node| node.cluster == kafka.name());
        let given = nodes.filter_map(|node| ports.get(&Socket { pod: node.pod.clone(), port }));
        given.take(BOOTSTRAP_COUNT_MAX).map(|given| SocketAddr::new(self.host, *given).to_string()).collect()
    }
}

/// Writes the entries of the objects into their folders, and removes all other folders of the namespace.
pub(crate) fn write_mounts(
    root: &Path,
    home: &str,
    mounts: &BTreeMap<String, ObjectKey>,
    state: &State,
) -> io::Result<()> {
    let parent = root.join(home).join(MOUNTS);
    for folder in files::names(&parent)?.iter().map(|name| parent.join(name)) {
        if !mounts.contains_key(&folder.display().to_string()) {
            files::remove_folder(&folder)?;
        }
    }
    for (folder, key) in mounts.iter().filter(|(folder, _)| Path::new(folder).starts_with(&parent)) {
        let mut entries = match key.kind {
            ObjectKind::Secret => client_files::entries(state, home, &key.name),
            _ => {
                let body = state.object(home, key).map(|object| object.body).unwrap_or_default();
                ottla_connect_plan::references::entries(key.kind, &body).into_iter().collect()
            }
        };
        // An API server would have rejected such a key.
        entries.retain(|(entry, _)| !entry.contains('/'));
        files::write_folder(Path::new(folder), &entries)?;
    }
    Ok(())
}

/// Returns the fields named `config`, at any depth.
fn configs(value: &mut Value) -> Vec<&mut Value> {
    match value {
        Value::Array(elements) => elements.iter_mut().flat_map(configs).collect(),
        Value::Object(fields) => fields
            .iter_mut()
            .flat_map(|(name, field)| if name == "config" { vec![field] } else { configs(field) })
            .collect(),
        _ => Vec::new(),
    }
}

fn replace_texts(value: &mut Value, replace: &mut dyn FnMut(&str) -> String) {
    match value {
        Value::String(text) => *text = replace(text),
        Value::Array(elements) => elements.iter_mut().for_each(|element| replace_texts(element, replace)),
        Value::Object(fields) => fields.values_mut().for_each(|field| replace_texts(field, replace)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use ottla_plan::platform::LOOPBACK;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_services_of_local_clusters_are_translated() {
        let node = json!({
            "pod": "a-kafka-0", "cluster": "a", "stateful_set": "", "configuration": "", "certificates": {},
            "certificates_folder": "", "format": [], "options": [], "environment": {}, "volumes": [], "health": "",
            "liveness": {"period_s": 1, "timeout_s": 1, "failures_max": 1}, "rack_label": null, "document": {},
        });
        let namespace = json!({"objects": [], "nodes": {"a-kafka-0": node}, "ports": [["a-kafka-0", 9092, 9192]]});
        // This is also a state that was saved before there were workers.
        let state = serde_json::from_value(json!({"namespaces": {"streams": namespace}, "resources": {}})).unwrap();
        let kafkas = [Kafka::new("streams", "a", json!({}))];
        let localizer = Localizer { kafkas: &kafkas, state: &state, host: LOOPBACK, root: Path::new("") };
        for (text, expected) in [
            ("a-kafka-bootstrap:9092", Some("127.0.0.1:9192")),
            (
                "x:1, PLAINTEXT://a-kafka-brokers.streams.svc.cluster.local:9092,é",
                Some("x:1, PLAINTEXT://127.0.0.1:9192,é"),
            ),
            ("a-kafka-bootstrap.other:9092", None),
            ("a-kafka-bootstrap.streams.example.com:9092", None),
            ("ba-kafka-bootstrap:9092", None),
        ] {
            let mut awaited = None;
            assert_eq!(localizer.with_addresses(text, "streams", &mut awaited), expected.unwrap_or(text));
            assert_eq!(awaited.is_some(), expected.is_some());
        }
    }

    #[test]
    fn mirrors_and_servers_get_their_files_too() {
        let state = State::default();
        let localizer = Localizer { kafkas: &[], state: &state, host: LOOPBACK, root: Path::new("/state") };
        let login = json!({"config": {"ssl.keystore.location": "/mnt/keys/store.p12"}});
        for (kind, container, mut spec) in [
            ("KafkaMirrorMaker2", "connectContainer", json!({"mirrors": [{"source": login}]})),
            ("KafkaBridge", "bridgeContainer", json!({"producer": login})),
        ] {
            spec["template"] = json!({
                "pod": {"volumes": [{"name": "v", "secret": {"secretName": "keys"}}]},
                container: {"volumeMounts": [{"name": "v", "mountPath": "/mnt/keys"}]},
            });
            let metadata = json!({"name": "a", "namespace": "n"});
            let body = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec});
            let localized = localizer.workers(&serde_json::from_value(body).unwrap());
            assert!(localized.resource.spec.to_string().contains("/state/n/mounts/secret-keys/store.p12"), "{kind}");
        }
    }
}
