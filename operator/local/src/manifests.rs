//! Reads the resources in the user's files, as kubectl would submit them and an API server would admit them.
//!
//! `sources` lists the paths, `paths` finds the files, `ottla-yaml` parses them, `admission` checks each
//! document, and `remark` says where a fault is.

mod admission;
mod paths;
mod remark;
mod sources;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_crds::Kind;
use ottla_crds::raw::DEFAULT_NAMESPACE;
use ottla_crds::raw::{
    Kafka, KafkaAccess, KafkaConnector, KafkaNodePool, KafkaRebalance, KafkaTopic, KafkaUser, SchemaResource,
    ServerResource, WorkerResource,
};
use ottla_model::Object;
use ottla_yaml::Document;
use serde_json::{Value, from_value};

use self::admission::Class;
pub use self::paths::absolute;
pub use self::remark::{Level, Remark, escaped, title};
use self::remark::{Origin, Origins};
pub use self::sources::{Scope, Sources, parse_namespace};

/// The resources of all files.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Manifests {
    /// Clusters.
    pub kafkas: Vec<Kafka>,
    /// Their pools.
    pub pools: Vec<KafkaNodePool>,
    /// Their topics.
    pub topics: Vec<KafkaTopic>,
    /// Their users. The supervisor adds those of registries.
    pub users: Vec<KafkaUser>,
    /// The KafkaAccess resources.
    pub accesses: Vec<KafkaAccess>,
    /// The KafkaRebalances. The supervisor adds those that it has generated.
    pub rebalances: Vec<KafkaRebalance>,
    /// The resources that run Connect workers.
    pub workers: Vec<WorkerResource>,
    /// The KafkaConnectors.
    pub connectors: Vec<KafkaConnector>,
    /// The bridges and registries.
    pub servers: Vec<ServerResource>,
    /// The Schemas.
    pub schemas: Vec<SchemaResource>,
    /// Secrets and ConfigMaps, with their namespaces. A [`survey`] adds the other objects that plans look at.
    pub objects: Vec<(String, Object)>,
    /// The kinds and names of the Namespaces, definitions and PersistentVolumes, which only a [`survey`] collects.
    pub cluster_wide: Vec<(String, String)>,
    /// The remarks about the files and their documents. A document with an error is left out.
    pub remarks: Vec<Remark>,
    origins: Origins,
}

/// Why manifests cannot be run.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    /// A file cannot be read, or has a document that cannot be used.
    #[error("{first}{}", further(*.more))]
    Invalid {
        /// The first error.
        first: Box<Remark>,
        /// The number of further errors.
        more: usize,
    },
    /// The path is a stream, such as standard input, which cannot be read again.
    #[error("{0} cannot be read again when it changes: write it into a file")]
    Fleeting(String),
    /// The path cannot be removed, because it is not among the sources.
    #[error("{0} is not among the manifests that run: name a path as it was given to `ottla up` or `ottla apply`")]
    NotFollowed(String),
    /// A file is already among the sources, with another namespace.
    #[error("--namespace must be {present}, with which {file} was applied (got {asked}); leave it out")]
    OtherNamespace {
        /// The file.
        file: String,
        /// Its namespace.
        present: String,
        /// The namespace that was given.
        asked: String,
    },
    /// There is nothing to run.
    #[error(
        "there is no Kafka resource in {paths}, and no KafkaConnect, KafkaMirrorMaker2, KafkaBridge or SchemaRegistry"
    )]
    Empty {
        /// The files and folders.
        paths: String,
    },
}

/// The place where the resources are meant to run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    Machine,
    Kubernetes,
}

/// The usable documents with their titles, in the order of the files. Of two with the same title, the last counts.
type Admitted = Vec<(String, Class, Value)>;

/// Reads the manifests in the given files and folders, to run them on this machine.
///
/// # Errors
/// When any file is unusable. Nothing is returned for the others.
pub fn read(sources: &Sources) -> Result<Manifests, ManifestError> {
    let paths = &sources.paths;
    refuse_streams(paths)?;
    let manifests = Manifests::read(sources, Target::Machine);
    let mut errors = manifests.remarks.iter().filter(|remark| remark.level == Level::Error);
    if let Some(first) = errors.next() {
        return Err(ManifestError::Invalid { first: Box::new(first.clone()), more: errors.count() });
    }
    if manifests.kafkas.is_empty() && manifests.workers.is_empty() && manifests.servers.is_empty() {
        let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        return Err(ManifestError::Empty { paths: paths.join(", ") });
    }
    Ok(manifests)
}

/// Checks that the paths can be read again when they change.
///
/// # Errors
/// When one is a stream, such as standard input.
pub fn refuse_streams(paths: &[PathBuf]) -> Result<(), ManifestError> {
    if let Some(path) = paths.iter().find(|path| path.as_os_str() == "-" || path.starts_with("/dev")) {
        return Err(ManifestError::Fleeting(path.display().to_string()));
    }
    Ok(())
}

/// Reads the manifests in the given files and folders as Kubernetes would take them, and notes all faults in
/// [`Manifests::remarks`]. The path `-` is standard input.
pub fn survey(sources: &Sources) -> Manifests {
    Manifests::read(sources, Target::Kubernetes)
}

impl Manifests {
    /// Returns the number of resources, Secrets and ConfigMaps in the files.
    pub fn count(&self) -> usize {
        self.origins.len()
    }

    /// Returns the [`title`] of each of them.
    pub fn titles(&self) -> impl Iterator<Item = &String> {
        self.origins.keys()
    }

    /// Returns a remark about a resource at its place in the files, or `None` if the resource was generated.
    pub(crate) fn remark(&self, level: Level, resource: &str, message: &str) -> Option<Remark> {
        Some(self.origins.get(resource)?.remark(level, Some(resource), message.to_owned()))
    }

    fn read(sources: &Sources, target: Target) -> Manifests {
        let (mut manifests, mut admitted) = (Manifests::default(), Admitted::new());
        let files = paths::files(&sources.paths, &mut manifests.remarks);
        for file in files.into_iter().filter(|file| !sources.scope.excludes(file)) {
            let namespace = sources.scope.namespace_of(&file);
            match crate::input::read(&file, ottla_text::FILE_BYTES_MAX) {
                Ok(text) => {
                    manifests.add_file(&file.display().to_string().into(), &text, namespace, target, &mut admitted);
                }
                Err(error) => {
                    manifests.remarks.push(Remark::about_file(
                        Level::Error,
                        &file,
                        &format!("cannot be read: {error}"),
                    ));
                }
            }
        }
        let last: BTreeMap<String, usize> =
            admitted.iter().enumerate().map(|(place, (key, ..))| (key.clone(), place)).collect();
        for (place, (key, class, document)) in admitted.into_iter().enumerate() {
            if last[&key] == place
                && let Err(error) = manifests.take(class, document)
            {
                let remark = manifests.remark(Level::Error, &key, &error.to_string());
                manifests.remarks.extend(remark);
            }
        }
        manifests
    }

    fn add_file(&mut self, file: &Arc<str>, text: &str, namespace: &str, target: Target, admitted: &mut Admitted) {
        for document in ottla_yaml::resources(text) {
            match document {
                Ok(mut document) => {
                    set_default_namespace(&mut document.value, namespace);
                    self.add(file, document, target, admitted);
                }
                Err(ottla_yaml::Error { line, field, message, partial }) => self.remarks.push(Remark {
                    level: Level::Error,
                    file: file.to_string(),
                    line: Some(line),
                    resource: title_of(&partial, namespace),
                    message: if field.is_root() { message } else { format!("{field}: {message}") },
                }),
            }
        }
    }

    fn add(&mut self, file: &Arc<str>, document: Document, target: Target, admitted: &mut Admitted) {
        let Document { mut value, lines, repeated } = document;
        let (origin, resource) = (Origin { file: Arc::clone(file), lines }, title_of(&value, DEFAULT_NAMESPACE));
        let remark = |level, message| origin.remark(level, resource.as_deref(), message);
        let class = match admission::classify(&value) {
            Ok(class) => class,
            Err(message) => return self.remarks.push(remark(Level::Error, message)),
        };
        // This includes foreign documents: without a separator, one of them swallows the resource before it.
        for (field, line) in repeated {
            let advice = if field.to_string() == "kind" { "put --- between documents" } else { "remove one" };
            let message = format!("{field} is set twice, and the last value counts; {advice}");
            // `ottla up` would take the swallowed resource for removed, and delete it.
            let hides_resource = target == Target::Machine && ["kind", "items"].contains(&field.to_string().as_str());
            let level = if hides_resource { Level::Error } else { Level::Warning };
            self.remarks.push(Remark { line: Some(line), ..remark(level, message) });
        }
        if class == Class::Foreign {
            let why = match value["kind"].as_str() {
                Some("Kustomization") => Some(paths::KUSTOMIZATION),
                Some("Namespace") => None,
                _ => (target == Target::Machine).then_some("ignored, because this kind needs Kubernetes"),
            };
            self.remarks.extend(why.map(|why| remark(Level::Note, why.to_owned())));
            if target == Target::Kubernetes {
                let named = value["kind"].as_str().zip(value["metadata"]["name"].as_str());
                let named = named
                    .filter(|(kind, _)| ["Namespace", "CustomResourceDefinition", "PersistentVolume"].contains(kind));
                self.cluster_wide.extend(named.map(|(kind, name)| (kind.to_owned(), name.to_owned())));
                self.objects.extend(object(value));
            }
            return;
        }
        let faults = admission::admit(&mut value, class);
        let is_usable = faults.errors.is_empty();
        // A repeated definition is usually a forgotten copy of a file. It must not replace a running cluster's.
        let (of_kubernetes, of_repetition, outcome) = match target {
            Target::Machine => (Level::Warning, Level::Error, "remove one of the definitions"),
            Target::Kubernetes => {
                (Level::Error, Level::Warning, "kubectl applies this one last, and `ottla up` refuses both")
            }
        };
        for (level, messages) in
            [(Level::Error, faults.errors), (of_kubernetes, faults.on_kubernetes), (Level::Warning, faults.warnings)]
        {
            self.remarks.extend(messages.into_iter().map(|message| remark(level, message)));
        }
        let Some(key) = resource.clone().filter(|_| is_usable) else { return };
        if let Some(earlier) = self.origins.get(&key) {
            let message = format!("is also defined at {}:{}; {outcome}", earlier.file, earlier.lines.of(""));
            self.remarks.push(Remark { line: Some(origin.lines.of("")), ..remark(of_repetition, message) });
        }
        self.origins.insert(key.clone(), origin);
        admitted.push((key, class, value));
    }

    fn take(&mut self, class: Class, document: Value) -> Result<(), serde_json::Error> {
        let Class::Resource(kind) = class else {
            self.objects.extend(object(document));
            return Ok(());
        };
        match kind {
            Kind::Kafka => self.kafkas.push(from_value(document)?),
            Kind::KafkaNodePool => self.pools.push(from_value(document)?),
            Kind::KafkaTopic => self.topics.push(from_value(document)?),
            Kind::KafkaUser => self.users.push(from_value(document)?),
            Kind::KafkaAccess => self.accesses.push(from_value(document)?),
            Kind::KafkaRebalance => self.rebalances.push(from_value(document)?),
            Kind::KafkaConnector => self.connectors.push(from_value(document)?),
            Kind::KafkaConnect | Kind::KafkaMirrorMaker2 | Kind::KafkaMirrorMaker | Kind::KafkaConnectS2I => {
                self.workers.push(from_value(document)?);
            }
            Kind::KafkaBridge | Kind::SchemaRegistry => self.servers.push(from_value(document)?),
            Kind::Schema => self.schemas.push(from_value(document)?),
        }
        Ok(())
    }
}

fn further(errors: usize) -> String {
    if errors == 0 { String::new() } else { format!(" (and {errors} more: `ottla check` lists them)") }
}

fn set_default_namespace(document: &mut Value, namespace: &str) {
    if let Some(metadata) = document.get_mut("metadata")
        && metadata.is_object()
        && (metadata["namespace"].is_null() || metadata["namespace"] == "")
    {
        metadata["namespace"] = namespace.into();
    }
}

/// Returns the title of a document, as far as it has one.
fn title_of(document: &Value, default_namespace: &str) -> Option<String> {
    let (kind, metadata) = (document["kind"].as_str()?, &document["metadata"]);
    let namespace = metadata["namespace"].as_str().filter(|name| !name.is_empty()).unwrap_or(default_namespace);
    let name = ottla_model::document::plain_text(&metadata["name"]);
    Some(name.map_or_else(|| kind.to_owned(), |name| title(kind, namespace, &name)))
}

/// Returns a document as an object with its namespace, if plans know its kind.
fn object(document: Value) -> Option<(String, Object)> {
    let namespace = document["metadata"]["namespace"].as_str().unwrap_or(DEFAULT_NAMESPACE).to_owned();
    Some((namespace, Object::observed(document)?))
}

#[cfg(test)]
mod tests;
