//! Reads the resources in the user's files, as kubectl would submit them.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use ottla_crds::manifest::{DEFAULT_NAMESPACE, documents};
use ottla_crds::{
    Kafka, KafkaAccess, KafkaConnector, KafkaNodePool, KafkaRebalance, KafkaTopic, KafkaUser, Kind, SchemaResource,
    ServerResource, WorkerResource,
};
use ottla_plan::{Object, ObjectKind, names};
use serde_json::Value;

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
    /// Secrets and ConfigMaps, with their namespaces.
    pub objects: Vec<(String, Object)>,
    /// A message for each resource whose kind is ignored without Kubernetes.
    pub unserved: Vec<String>,
}

/// Why manifests cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    /// A file cannot be read.
    #[error("{path} cannot be read: {cause}")]
    Unreadable {
        /// The file or folder.
        path: String,
        /// The underlying error.
        cause: std::io::Error,
    },
    /// The path is a stream, such as standard input, which cannot be read again.
    #[error("{0} cannot be read again when it changes: write it into a file")]
    Fleeting(String),
    /// A file is neither YAML nor JSON.
    #[error("{path} is not a valid manifest: {cause}")]
    Invalid {
        /// The file.
        path: String,
        /// The parser's message, including the line.
        cause: String,
    },
    /// A resource has no name.
    #[error("{path}: a {kind} has no metadata.name")]
    Nameless {
        /// The file.
        path: String,
        /// The kind.
        kind: String,
    },
    /// A name that Kubernetes would reject.
    #[error("{path}: `{name}` is not a valid name; use lowercase letters, digits, `-` and, except in namespaces, `.`")]
    Misnamed {
        /// The file.
        path: String,
        /// The name.
        name: String,
    },
    /// An API version that the kind has never had.
    #[error("{path}: {version} is not a version of {kind}; the newest is {newest}")]
    Misversioned {
        /// The file.
        path: String,
        /// The version in the manifest.
        version: String,
        /// The kind.
        kind: String,
        /// The newest version.
        newest: &'static str,
    },
    /// Two documents define the same resource.
    #[error("{path}: {resource} is defined twice; remove one of the definitions")]
    Twice {
        /// The file with the second document.
        path: String,
        /// The resource's kind, namespace and name.
        resource: String,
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

/// Reads the manifests in the given files and folders.
///
/// # Errors
/// When any file is unusable. Nothing is returned for the others.
pub fn read(paths: &[PathBuf]) -> Result<Manifests, ManifestError> {
    let (mut manifests, mut seen) = (Manifests::default(), BTreeSet::new());
    for file in files(paths)? {
        let path = file.display().to_string();
        let text = ottla_text::read(&file);
        let text = text.map_err(|cause| ManifestError::Unreadable { path: path.clone(), cause })?;
        let invalid = |cause: String| ManifestError::Invalid { path: path.clone(), cause };
        for mut document in documents(&text).map_err(|error| invalid(error.to_string()))? {
            let kind = document["kind"].as_str().unwrap_or("document without a kind").to_owned();
            let Some(name) = document["metadata"]["name"].as_str().filter(|name| !name.is_empty()) else {
                return Err(ManifestError::Nameless { path, kind });
            };
            let namespace = namespace_of(&document);
            // Both are used in file paths.
            if let Some(name) = [name, namespace]
                .into_iter()
                .find(|name| !names::is_valid(name))
                .or(Some(namespace).filter(|name| name.contains('.')))
            {
                return Err(ManifestError::Misnamed { path, name: name.to_owned() });
            }
            if let Some(known) = Kind::from_name(&kind) {
                let version = document["apiVersion"].as_str().unwrap_or("a missing apiVersion");
                let number = version.strip_prefix(known.group()).and_then(|rest| rest.strip_prefix('/'));
                if !number.is_some_and(|number| known.versions().contains(&number)) {
                    let (version, newest) = (version.to_owned(), known.api_version());
                    return Err(ManifestError::Misversioned { path, version, kind, newest });
                }
            }
            let resource = format!("{kind} {namespace}/{name}");
            if document["metadata"]["namespace"].is_null() {
                document["metadata"]["namespace"] = DEFAULT_NAMESPACE.into();
            }
            if !seen.insert(resource.clone()) {
                return Err(ManifestError::Twice { path, resource });
            }
            manifests.take(&kind, &resource, document).map_err(|error| invalid(error.to_string()))?;
        }
    }
    if manifests.kafkas.is_empty() && manifests.workers.is_empty() && manifests.servers.is_empty() {
        let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        return Err(ManifestError::Empty { paths: paths.join(", ") });
    }
    Ok(manifests)
}

impl Manifests {
    fn take(&mut self, kind: &str, resource: &str, document: Value) -> Result<(), serde_json::Error> {
        match kind {
            "Kafka" => self.kafkas.push(serde_json::from_value(document)?),
            "KafkaNodePool" => self.pools.push(serde_json::from_value(document)?),
            "KafkaTopic" => self.topics.push(serde_json::from_value(document)?),
            "Secret" | "ConfigMap" => {
                for field in ["data", "stringData"] {
                    let mut entries = document[field].as_object().into_iter().flatten();
                    if let Some((key, _)) = entries.find(|(_, value)| !value.is_string() && !value.is_null()) {
                        return Err(serde::de::Error::custom(format!(
                            "{resource}: {field}.{key} must be a string; put it in quotes"
                        )));
                    }
                }
                let namespace = namespace_of(&document).to_owned();
                self.objects.extend(Object::observed(with_data(document)).map(|object| (namespace, object)));
            }
            "KafkaUser" => self.users.push(serde_json::from_value(document)?),
            "KafkaAccess" => self.accesses.push(serde_json::from_value(document)?),
            "KafkaRebalance" => self.rebalances.push(serde_json::from_value(document)?),
            "KafkaConnector" => self.connectors.push(serde_json::from_value(document)?),
            _ if Kind::WORKERS.iter().any(|one| one.name() == kind) => {
                self.workers.push(serde_json::from_value(document)?);
            }
            "KafkaBridge" | "SchemaRegistry" => self.servers.push(serde_json::from_value(document)?),
            "Schema" => self.schemas.push(serde_json::from_value(document)?),
            "Namespace" => {}
            _ => self.unserved.push(format!("{resource}: ignored, because this kind needs Kubernetes")),
        }
        Ok(())
    }
}

fn namespace_of(document: &Value) -> &str {
    document["metadata"]["namespace"].as_str().unwrap_or(DEFAULT_NAMESPACE)
}

/// Converts a Secret's `stringData` into `data`, as the API server does.
fn with_data(mut document: Value) -> Value {
    if document["kind"] == ObjectKind::Secret.name()
        && let Some(Value::Object(texts)) = document.get_mut("stringData").map(Value::take)
    {
        for (entry, text) in texts {
            let bytes = k8s_openapi::ByteString(text.as_str().unwrap_or_default().as_bytes().to_vec());
            document["data"][entry] = serde_json::to_value(bytes).unwrap_or_default();
        }
    }
    document
}

/// Expands each folder in `paths` into its manifest files, sorted by name.
fn files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, ManifestError> {
    let mut files = Vec::new();
    if let Some(path) = paths.iter().find(|path| path.as_os_str() == "-" || path.starts_with("/dev")) {
        return Err(ManifestError::Fleeting(path.display().to_string()));
    }
    for path in paths {
        let unreadable = |cause| ManifestError::Unreadable { path: path.display().to_string(), cause };
        if !std::fs::metadata(path).map_err(unreadable)?.is_dir() {
            files.push(path.clone());
            continue;
        }
        let entries = std::fs::read_dir(path).map_err(unreadable)?;
        let mut inside: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        inside.retain(|path| is_manifest(path));
        inside.sort();
        files.extend(inside);
    }
    Ok(files)
}

fn is_manifest(path: &Path) -> bool {
    path.extension().is_some_and(|suffix| ["yaml", "yml", "json"].iter().any(|one| suffix == *one))
}

/// Returns the names, sizes and modification times of the files, as a string that changes whenever a file does.
pub(crate) fn fingerprint(paths: &[PathBuf]) -> String {
    let mut text = String::new();
    for file in files(paths).unwrap_or_default() {
        let file_info = std::fs::metadata(&file).ok();
        let time = file_info.as_ref().and_then(|file_info| file_info.modified().ok()).unwrap_or(SystemTime::UNIX_EPOCH);
        let _ = writeln!(text, "{} {:?} {time:?}", file.display(), file_info.map(|file_info| file_info.len()));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_text(text: &str) -> Result<Manifests, String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.yaml");
        std::fs::write(&file, text).unwrap();
        read(&[folder.path().to_owned()]).map_err(|error| error.to_string().replace(file.to_str().unwrap(), "a.yaml"))
    }

    #[test]
    fn every_document_is_taken_or_named() {
        let text = "apiVersion: kafka.strimzi.io/v1beta1\nkind: Kafka\nmetadata: {name: a}\n---\nkind: Secret\nmetadata: {name: s, namespace: other}\nstringData: {k: v}\n\
                    ---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaUser\nmetadata: {name: u}\n---\nkind: Deployment\nmetadata: {name: d}\n";
        let manifests = read_text(text).unwrap();
        assert_eq!(manifests.kafkas[0].namespace(), "default");
        let (namespace, secret) = &manifests.objects[0];
        assert_eq!((namespace.as_str(), &secret.body["data"]["k"]), ("other", &Value::from("dg==")));
        assert_eq!((manifests.users[0].name(), manifests.unserved.len()), ("u", 1));
    }

    #[test]
    fn what_cannot_be_used_is_named_with_its_file() {
        const KAFKA: &str = "apiVersion: kafka.strimzi.io/v1\nkind: Kafka\n";
        let kafka = format!("{KAFKA}metadata: {{name: a}}\n");
        for (text, words) in [
            (
                "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {name: t}\n",
                "there is no Kafka resource in",
            ),
            (
                "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {pin: 1234}\n",
                "a.yaml is not a valid manifest: Secret default/s: stringData.pin must be a string",
            ),
            ("kind: [\n", "a.yaml is not a valid manifest: "),
            ("kind: Kafka\nmetadata: {}\n", "a.yaml: a Kafka has no metadata.name"),
            (&format!("{kafka}---\n{kafka}"), "a.yaml: Kafka default/a is defined twice"),
            (&format!("{KAFKA}metadata: {{name: a, namespace: ../b}}\n"), "a.yaml: `../b` is not a valid name"),
            (
                &format!("{KAFKA}metadata: {{name: a, namespace: ottla.lock}}\n"),
                "a.yaml: `ottla.lock` is not a valid name",
            ),
            (
                "apiVersion: kafka.strimzi.io/v9\nkind: Kafka\nmetadata: {name: a}\n",
                "a.yaml: kafka.strimzi.io/v9 is not a version of Kafka",
            ),
        ] {
            let refused = read_text(text).unwrap_err();
            assert!(refused.starts_with(words), "{refused}");
        }
    }
}
