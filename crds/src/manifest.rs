//! The documents of a manifest, without their positions. `ottla-yaml` reads them as kubectl does.

use serde_json::Value;

/// The namespace of resources that specify none.
pub const DEFAULT_NAMESPACE: &str = "default";

/// Returns the documents of a YAML or JSON manifest. A `List` is replaced by its items.
///
/// # Errors
/// If the text cannot be parsed. The error includes the position.
pub fn documents(text: &str) -> Result<Vec<Value>, ottla_yaml::Error> {
    ottla_yaml::resources(text).into_iter().map(|document| Ok(document?.value)).collect()
}
