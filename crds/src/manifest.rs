//! Parses manifests as kubectl does: multiple documents, `List` objects, and YAML 1.1 booleans such as `yes`.

use serde_json::Value;

/// The namespace of resources that specify none.
pub const DEFAULT_NAMESPACE: &str = "default";

/// Returns the documents of a YAML or JSON manifest. A `List` is replaced by its items.
///
/// # Errors
/// If the text cannot be parsed. The error includes the position.
pub fn documents(text: &str) -> Result<Vec<Value>, serde_saphyr::Error> {
    let documents: Vec<Value> = serde_saphyr::from_multiple(text)?;
    let flat = documents.into_iter().flat_map(|mut document| match document.get_mut("items").map(Value::take) {
        Some(Value::Array(items)) => items,
        _ => vec![document],
    });
    Ok(flat.filter(|document| !document.is_null()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_and_lists_are_read_alike() {
        let text = "kind: Kafka\n---\nkind: List\nitems: [{kind: A}, {kind: B}]\n---\n";
        let kinds: Vec<Value> = documents(text).unwrap().into_iter().map(|mut each| each["kind"].take()).collect();
        assert_eq!(kinds, ["Kafka", "A", "B"]);
    }
}
