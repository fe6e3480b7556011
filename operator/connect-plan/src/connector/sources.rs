//! Finds the Secrets and ConfigMaps that a connector's configuration names. That depends on its KafkaConnect, which
//! declares the config providers and mounts the volumes.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::bridge::KafkaBridgeSpec;
use ottla_crds::connect::KafkaConnectSpec;
use ottla_crds::mirror_maker::KafkaMirrorMakerSpec;
use ottla_crds::mirror_maker2::KafkaMirrorMaker2Spec;
use ottla_crds::raw::WorkerResource;
use ottla_crds::registry::SchemaRegistrySpec;
use ottla_crds::shared::{
    ConfigMapVolume, ContainerTemplate, ExternalConfiguration, FreeObject, PodTemplate, SecretVolume,
};
use ottla_crds::{Kind, Part};
use ottla_model::{ObjectKey, ObjectKind, names as shared};
use serde_json::Value;

use crate::names;

/// The config providers that read objects through the Kubernetes API.
const PROVIDERS: [(&str, ObjectKind); 2] = [
    (names::SECRET_PROVIDER_CLASS, ObjectKind::Secret),
    ("io.strimzi.kafka.KubernetesConfigMapConfigProvider", ObjectKind::ConfigMap),
];

/// The ways in which the workers of a KafkaConnect read Secrets and ConfigMaps of their namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sources {
    namespace: String,
    /// The kind that each of [`PROVIDERS`] reads, by its alias.
    providers: BTreeMap<String, ObjectKind>,
    /// Sorted so that nested paths come first.
    mounts: Vec<Mount>,
    /// True if the workers have a secret in a file or a variable, where any plugin can read it without a placeholder.
    pub(super) has_ambient_secrets: bool,
}

/// A directory or file in a worker's container.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Mount {
    path: String,
    object: ObjectKey,
    /// The entry of the object, if the path is a single file.
    entry: Option<String>,
}

/// The parts of a spec that declare sources. Each kind has them in other fields.
struct Declarations {
    configs: Vec<FreeObject>,
    external: Option<ExternalConfiguration>,
    /// The templates of the pod and of its main container.
    templates: Option<(Box<PodTemplate>, Box<ContainerTemplate>)>,
}

impl Sources {
    /// Reads the providers and volumes of workers or servers. Invalid ones are skipped; validation reports them.
    pub fn of(connect: &WorkerResource) -> Sources {
        let Declarations { configs, external, templates } = Declarations::of(connect);
        let provider = |(key, class): (&String, &Value)| {
            let alias = key.strip_prefix("config.providers.")?.strip_suffix(".class")?;
            PROVIDERS.iter().find(|(known, _)| class == known).map(|(_, kind)| (alias.to_owned(), *kind))
        };
        let mut mounts = Vec::new();
        for volume in external.and_then(|external| external.volumes).unwrap_or_default() {
            let path = format!("{}/{}", names::EXTERNAL_PATH, volume.name.unwrap_or_default());
            mounts.extend(mounts_of(volume.secret.as_ref(), volume.config_map.as_ref(), &path, None));
        }
        let (pod, container) = templates.unwrap_or_default();
        for mount in container.volume_mounts.iter().flatten() {
            let volume = pod.volumes.iter().flatten().find(|volume| volume.name == mount.name);
            let Some((volume, path)) = volume.zip(mount.mount_path.as_deref()) else { continue };
            let path = path.trim_end_matches('/');
            let sub_path = mount.sub_path.as_deref();
            mounts.extend(mounts_of(volume.secret.as_ref(), volume.config_map.as_ref(), path, sub_path));
        }
        mounts.retain(|mount| !mount.path.is_empty());
        mounts.sort_by(|one, other| other.path.cmp(&one.path));
        let providers = configs.iter().flatten().filter_map(provider).collect();
        // This also finds projected volumes, and those of the Secrets Store CSI Driver.
        let has_ambient_secrets = ["/externalConfiguration", "/template/pod/volumes", "/template/connectContainer/env"]
            .iter()
            .filter_map(|path| connect.spec.pointer(path))
            .any(|part| part.to_string().contains("\"secret"));
        Sources { namespace: connect.namespace().to_owned(), providers, mounts, has_ambient_secrets }
    }

    /// Returns the sources of the KafkaConnectors of a KafkaConnect, which also have [`names::SECRET_PROVIDER`].
    pub fn of_connectors(connect: &WorkerResource) -> Sources {
        let mut sources = Sources::of(connect);
        // Workers ignore a class whose alias is not listed, and accept its placeholders without any grant.
        let configs = Declarations::of(connect).configs;
        let listed = configs.iter().find_map(|config| config.get("config.providers")?.as_str()).unwrap_or_default();
        sources.providers.retain(|alias, _| listed.split(',').any(|one| one.trim() == alias));
        sources.providers.insert(names::SECRET_PROVIDER.to_owned(), ObjectKind::Secret);
        sources
    }

    /// Returns the sources of workers that find each object in a directory, as after [`Sources::relocate`].
    pub fn in_directories(directories: &BTreeMap<String, ObjectKey>) -> Sources {
        let mount =
            |(path, object): (&String, &ObjectKey)| Mount { path: path.clone(), object: object.clone(), entry: None };
        let has_ambient_secrets = directories.values().any(|object| object.kind == ObjectKind::Secret);
        Sources { mounts: directories.iter().rev().map(mount).collect(), has_ambient_secrets, ..Sources::default() }
    }

    /// Returns the aliases of the providers that need the Kubernetes API.
    pub fn providers(&self) -> impl Iterator<Item = &str> {
        self.providers.keys().map(String::as_str)
    }

    /// Returns the names of the Secrets that are mounted as directories.
    pub(crate) fn mounted_secrets(&self) -> impl Iterator<Item = &str> {
        let is_secret = |mount: &&Mount| mount.object.kind == ObjectKind::Secret && mount.entry.is_none();
        self.mounts.iter().filter(is_secret).map(|mount| mount.object.name.as_str())
    }

    /// Returns the names of the Secrets that the values name.
    pub(crate) fn secrets<'a>(&self, values: impl Iterator<Item = &'a String>) -> BTreeSet<String> {
        let mut secrets = BTreeSet::new();
        for value in values {
            self.relocate(value, |object| {
                secrets.extend((object.kind == ObjectKind::Secret).then(|| object.name.clone()));
                String::new()
            });
        }
        secrets
    }

    /// Returns the sources for which the workers need a right in Kubernetes.
    #[must_use]
    pub fn without_mounts(&self) -> Sources {
        Sources { mounts: Vec::new(), ..self.clone() }
    }

    /// Replaces each reference to an object in a value with the directory that has a file for each of its entries.
    pub fn relocate(&self, value: &str, mut directory_of: impl FnMut(&ObjectKey) -> String) -> String {
        let (mut rest, mut relocated) = (value, String::new());
        while let Some(first) = rest.chars().next() {
            if let Some((alias, object, after)) = self.placeholder_at(rest) {
                relocated += &format!("${{{alias}:{}", directory_of(&object));
                rest = after;
            } else if let Some(mount) = self.mount_at(rest).filter(|_| !relocated.ends_with(is_of_name)) {
                relocated += &directory_of(&mount.object);
                relocated.extend(mount.entry.iter().map(|entry| format!("/{entry}")));
                rest = &rest[mount.path.len()..];
            } else {
                relocated.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
        relocated
    }

    /// Parses `${alias:namespace/name` or `${alias:name` at the start of a text, and returns what follows too.
    fn placeholder_at<'a>(&self, text: &'a str) -> Option<(&'a str, ObjectKey, &'a str)> {
        let (alias, rest) = text.strip_prefix("${")?.split_once(':')?;
        let kind = self.providers.get(alias)?;
        let (path, after) = rest.split_at(rest.find([':', '}'])?);
        let (namespace, name) = path.split_once('/').unwrap_or((&self.namespace, path));
        (namespace == self.namespace && shared::is_valid(name)).then(|| (alias, kind.named(name), after))
    }

    fn mount_at(&self, text: &str) -> Option<&Mount> {
        self.mounts
            .iter()
            .find(|mount| text.strip_prefix(&mount.path).is_some_and(|rest| !rest.starts_with(is_of_name)))
    }
}

impl Declarations {
    fn of(resource: &WorkerResource) -> Declarations {
        match resource.kind {
            Kind::KafkaMirrorMaker2 => {
                let spec = KafkaMirrorMaker2Spec::decode(&resource.spec);
                // The workers of a mirror take the settings of its target.
                let clusters =
                    spec.target.map(|target| target.cluster).into_iter().chain(spec.clusters.unwrap_or_default());
                let configs = clusters.filter_map(|cluster| cluster.config).collect();
                let templates = spec.template.and_then(|all| all.workers.pod.zip(all.workers.connect_container));
                Declarations { configs, external: spec.external_configuration, templates }
            }
            Kind::KafkaMirrorMaker => {
                let spec = KafkaMirrorMakerSpec::decode(&resource.spec);
                let templates = spec.template.and_then(|all| all.pod.zip(all.mirror_maker_container));
                Declarations { configs: Vec::new(), external: None, templates }
            }
            Kind::KafkaBridge => {
                let spec = KafkaBridgeSpec::decode(&resource.spec);
                let templates = spec.template.and_then(|all| all.servers.pod.zip(all.bridge_container));
                Declarations { configs: Vec::from_iter(spec.config), external: None, templates }
            }
            Kind::SchemaRegistry => {
                let spec = SchemaRegistrySpec::decode(&resource.spec);
                let templates = spec.template.and_then(|all| all.servers.pod.zip(all.registry_container));
                Declarations { configs: Vec::from_iter(spec.config), external: None, templates }
            }
            _ => {
                let spec = KafkaConnectSpec::decode(&resource.spec);
                let templates = spec.template.and_then(|all| all.workers.pod.zip(all.workers.connect_container));
                Declarations { configs: Vec::from_iter(spec.config), external: spec.external_configuration, templates }
            }
        }
    }
}

/// Returns the paths at which a volume's object appears.
fn mounts_of(
    secret: Option<&SecretVolume>,
    config_map: Option<&ConfigMapVolume>,
    path: &str,
    sub_path: Option<&str>,
) -> Vec<Mount> {
    let (items, object) = match (secret, config_map) {
        (Some(SecretVolume { secret_name: Some(name), items, .. }), _) if shared::is_valid(name) => {
            (items, ObjectKind::Secret.named(name))
        }
        (_, Some(ConfigMapVolume { name: Some(name), items, .. })) if shared::is_valid(name) => {
            (items, ObjectKind::ConfigMap.named(name))
        }
        _ => return Vec::new(),
    };
    let mount =
        |path: String, entry: Option<&str>| Mount { path, object: object.clone(), entry: entry.map(str::to_owned) };
    let mut items = items.iter().flatten().filter_map(|item| item.path.as_deref().zip(item.key.as_deref()));
    match sub_path {
        Some(file) => vec![mount(path.to_owned(), items.find(|item| item.0 == file).map(|item| item.1).or(sub_path))],
        None => {
            let files = items.map(|(file, entry)| mount(format!("{path}/{file}"), Some(entry)));
            files.chain([mount(path.to_owned(), None)]).collect()
        }
    }
}

fn is_of_name(character: char) -> bool {
    character.is_alphanumeric() || "-_.".contains(character)
}
