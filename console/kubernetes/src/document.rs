//! One type for the objects of all kinds, because each type that a watch or a request is compiled for adds to the size of
//! the program.

use kube::api::{ApiResource, GroupVersionKind, ObjectMeta};
use ottla_crds::Kind;
use ottla_crds::raw::shallow::Content;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

/// An object as JSON. Lists omit the `kind` of their items.
#[derive(Clone, Deserialize)]
#[serde(from = "Content")]
pub(crate) struct Document {
    /// Only the fields that a watch needs.
    metadata: ObjectMeta,
    pub(crate) value: Value,
}

impl Document {
    pub(crate) fn new(value: Value) -> Document {
        let text = |field: &str| value["metadata"][field].as_str().map(str::to_owned);
        let (name, namespace, resource_version) = (text("name"), text("namespace"), text("resourceVersion"));
        Document { metadata: ObjectMeta { name, namespace, resource_version, ..ObjectMeta::default() }, value }
    }

    /// Returns its namespace and name.
    pub(crate) fn key(&self) -> (String, String) {
        (self.metadata.namespace.clone().unwrap_or_default(), self.metadata.name.clone().unwrap_or_default())
    }
}

/// Returns one of the operator's kinds.
pub(crate) fn custom(kind: Kind) -> ApiResource {
    ApiResource::from_gvk_with_plural(
        &GroupVersionKind::gvk(kind.group(), kind.stored_version(), kind.name()),
        kind.plural(),
    )
}

/// Returns a kind of the core API whose plural is regular.
pub(crate) fn core(kind: &str) -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", kind))
}

impl From<Content> for Document {
    fn from(content: Content) -> Document {
        Document::new(content.value)
    }
}

impl Serialize for Document {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(serializer)
    }
}

impl std::fmt::Debug for Document {
    /// Hides the contents, which may be those of a Secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Document").field(&self.key()).finish()
    }
}

ottla_watch::resource_of_any_kind!(Document);
