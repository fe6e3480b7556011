//! A change of a resource or a pod, and its equivalents for people: the manifest, and the kubectl command.

use ottla_crds::Kind;
use ottla_model::names;
use serde_json::{Value, json};

use super::{Owner, Pod, Resource};

/// A change that a screen asks for.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The kind of the resource; `None` for a pod.
    pub kind: Option<Kind>,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The edit.
    pub edit: Edit,
    /// The tool that would revert the change. If there is one, the change is never written: offer [`Change::yaml`].
    pub owner: Option<Owner>,
    /// The uid and the generation that the change was computed from.
    read_at: (String, i64),
    /// The resource after the change, without other labels and annotations than the operator's.
    pub manifest: Value,
}

/// The ways in which the console changes objects.
#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    /// Creates the resource from [`Change::manifest`].
    Create,
    /// Applies a JSON merge patch to the spec: `null` removes a field, and a list replaces the old one.
    Spec(Value),
    /// Sets an annotation that asks the operator for something.
    Annotate(&'static str, String),
    /// Deletes the resource.
    Delete,
}

/// The reason why a change was not written. Its text says what Kubernetes answered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// A tool would revert it.
    #[error("The resource is managed by {0}.")]
    Owned(Owner),
    /// The resource was edited, created or deleted after it was read.
    #[error("The resource has changed since it was read.")]
    Outdated,
    /// The console's service account lacks the right.
    #[error("Kubernetes does not let the console do this: {0}")]
    Forbidden(String),
    /// The API server or an admission policy rejects the result.
    #[error("Kubernetes rejects the change: {0}")]
    Invalid(String),
    /// The API server did not answer.
    #[error("Kubernetes did not answer: {0}")]
    Unavailable(String),
}

impl ChangeError {
    /// Returns a sentence that says what to do.
    pub fn remedy(&self) -> &'static str {
        match self {
            ChangeError::Owned(owner) => owner.remedy(),
            ChangeError::Outdated => "Look at its current state, and try again.",
            ChangeError::Forbidden(_) => "Run the command with your own rights.",
            ChangeError::Invalid(_) => "Correct the value, and try again.",
            ChangeError::Unavailable(_) => "Check whether the change was made, and try again if it was not.",
        }
    }
}

impl Resource {
    /// Returns the change that applies a JSON merge patch to its spec.
    pub fn change_spec(&self, patch: Value) -> Change {
        let mut change = self.change(Edit::Delete);
        merge(&mut change.manifest["spec"], &patch);
        Change { edit: Edit::Spec(patch), ..change }
    }

    /// Returns the change that deletes it.
    pub fn delete(&self) -> Change {
        self.change(Edit::Delete)
    }

    fn change(&self, edit: Edit) -> Change {
        let mut metadata = json!({"name": self.name, "namespace": self.namespace});
        if let Some(cluster) = &self.cluster {
            metadata["labels"] = json!({names::CLUSTER: cluster});
        }
        if let Some(home) = &self.cluster_namespace {
            metadata["labels"][names::CLUSTER_NAMESPACE] = json!(home);
        }
        let manifest = json!({"apiVersion": self.api_version, "kind": self.kind.name(), "metadata": metadata, "spec": self.spec()});
        Change {
            kind: Some(self.kind),
            namespace: self.namespace.clone(),
            name: self.name.clone(),
            edit,
            owner: self.owner.clone(),
            read_at: (self.uid.clone(), self.generation),
            manifest,
        }
    }
}

impl Change {
    pub(super) fn create(
        kind: Kind,
        [namespace, name, cluster]: [&str; 3],
        home: Option<&str>,
        spec: &Value,
        owner: Option<Owner>,
    ) -> Change {
        let mut metadata = json!({"name": name, "namespace": namespace, "labels": {names::CLUSTER: cluster}});
        if let Some(home) = home {
            metadata["labels"][names::CLUSTER_NAMESPACE] = json!(home);
        }
        let manifest =
            json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec});
        let (namespace, name) = (namespace.to_owned(), name.to_owned());
        Change { kind: Some(kind), namespace, name, edit: Edit::Create, owner, read_at: Default::default(), manifest }
    }

    pub(super) fn restart(pod: &Pod) -> Change {
        let (namespace, name) = (pod.namespace.clone(), pod.name.clone());
        let annotations = json!({names::MANUAL_ROLLING_UPDATE: "true"});
        let metadata = json!({"name": name, "namespace": namespace, "annotations": annotations});
        let manifest = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata});
        let edit = Edit::Annotate(names::MANUAL_ROLLING_UPDATE, "true".to_owned());
        Change { kind: None, namespace, name, edit, owner: None, read_at: (pod.uid.clone(), 0), manifest }
    }

    /// Returns whether an object still is the one that the change was computed from. Its status may differ.
    pub fn fits(&self, document: &Value) -> bool {
        let (metadata, (uid, generation)) = (&document["metadata"], &self.read_at);
        metadata["uid"] == uid.as_str() && (self.kind.is_none() || metadata["generation"] == *generation)
    }

    /// Returns [`Change::manifest`] as YAML. For a deletion, it is the resource to remove.
    pub fn yaml(&self) -> String {
        let yaml = ottla_yaml::write(&self.manifest);
        match self.edit {
            Edit::Delete => format!("# Remove this resource.\n{yaml}"),
            Edit::Create | Edit::Spec(_) | Edit::Annotate(..) => yaml,
        }
    }

    /// Returns the kubectl command that makes the change.
    pub fn command(&self) -> String {
        let kind = self.kind.map_or("Pod", Kind::name).to_lowercase();
        let object = format!("{kind} {} --namespace {}", self.name, self.namespace);
        let quoted = |value: &Value| format!("'{}'", value.to_string().replace('\'', r"'\''"));
        match &self.edit {
            Edit::Create => format!("kubectl create --filename - <<'EOF'\n{}EOF", self.yaml()),
            Edit::Spec(patch) => {
                format!("kubectl patch {object} --type merge --patch {}", quoted(&json!({"spec": patch})))
            }
            Edit::Annotate(key, value) => format!("kubectl annotate {object} --overwrite {key}={value}"),
            Edit::Delete => format!("kubectl delete {object}"),
        }
    }
}

/// Applies a JSON merge patch (RFC 7386).
fn merge(target: &mut Value, patch: &Value) {
    let Some(fields) = patch.as_object() else { return target.clone_from(patch) };
    let mut merged = match target.take() {
        Value::Object(old) => old,
        _ => serde_json::Map::new(),
    };
    for (name, value) in fields {
        match value {
            Value::Null => merged.retain(|other, _| other != name),
            _ => merge(merged.entry(name).or_insert(Value::Null), value),
        }
    }
    *target = Value::Object(merged);
}
