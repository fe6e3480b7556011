//! Splits a text into documents, and replaces lists of resources by their items.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde_json::Value;

use crate::place::{Field, Lines};
use crate::repair;
use crate::tree::Budget;
use crate::{Dialect, Document, Error};

/// The budget for the aliases of a manifest. It is enough for 100,000 topics that share their labels and specs.
const MANIFEST_BYTES_MAX: usize = 256 << 20;
/// The budget for the aliases of a configuration, which the operator and brokers read.
const CONFIGURATION_BYTES_MAX: usize = 4 << 20;

/// Reads the resources of a manifest in YAML or JSON. A mistake in one document does not hide the others.
pub fn resources(text: &str) -> Vec<Result<Document, Error>> {
    let mut budget = Budget { bytes_max: MANIFEST_BYTES_MAX, bytes: 0 };
    let (mut found, mut lines_before) = (Vec::new(), 0);
    for part in separated(text).into_iter().flat_map(json_values) {
        if !part.trim().is_empty() {
            let (documents, error) = repair::documents(&completed(part), lines_before, Dialect::Kubectl, &mut budget);
            documents.into_iter().for_each(|document| flatten(document, &mut found));
            found.extend(error.map(|error| Err(within_item(error))));
        }
        lines_before += part.matches('\n').count();
    }
    found
}

/// Like [`resources`], without their positions.
///
/// # Errors
/// At the first document that cannot be parsed.
pub fn values(text: &str) -> Result<Vec<Value>, Error> {
    resources(text).into_iter().map(|document| Ok(document?.value)).collect()
}

/// Reads a configuration that was written for a Java program, such as the JMX exporter. An empty text is null.
///
/// # Errors
/// If the text is not one valid document.
pub fn java_configuration(text: &str) -> Result<Value, Error> {
    let mut budget = Budget { bytes_max: CONFIGURATION_BYTES_MAX, bytes: 0 };
    let (documents, error) = repair::documents(text.trim_start_matches('\u{feff}'), 0, Dialect::Java, &mut budget);
    let mut documents = error.map_or(Ok(documents), Err)?.into_iter();
    let value = documents.next().map(|document| document.value).unwrap_or_default();
    let Some(second) = documents.next() else { return Ok(value) };
    let message = "there must be only one document".to_owned();
    Err(Error { line: second.lines.line, field: Field::default(), message, partial: Box::new(value) })
}

/// Splits a text at each line of `---`, as kubectl does before it parses anything. The parts keep all line breaks.
fn separated(text: &str) -> Vec<&str> {
    let (mut parts, mut start, mut end, mut follows_directive) = (Vec::new(), 0, 0, false);
    for line in text.split_inclusive('\n') {
        // Files that were joined with `cat` keep their byte order marks.
        let rest = line.trim_start_matches('\u{feff}').strip_prefix("---").map(str::trim);
        if rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('#')) && !follows_directive {
            parts.extend([&text[start..end], &line[line.trim_end_matches('\n').len()..]]);
            start = end + line.len();
        }
        follows_directive = line.starts_with("%YAML") || line.starts_with("%TAG");
        end += line.len();
    }
    parts.push(&text[start..]);
    parts
}

/// Splits JSON objects that follow each other without a separator, as jq prints them. Any other text stays whole.
fn json_values(text: &str) -> Vec<&str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    while text[start..].trim_start().starts_with('{') && values.next().is_some_and(|value| value.is_ok()) {
        parts.push(&text[start..values.byte_offset()]);
        start = values.byte_offset();
    }
    parts.push(&text[start..]);
    parts
}

/// Removes a byte order mark, and ends the last line, which matters to a block of text.
fn completed(text: &str) -> Cow<'_, str> {
    let text = text.trim_start_matches('\u{feff}');
    if text.ends_with('\n') { text.into() } else { format!("{text}\n").into() }
}

/// Adds a document to `found`, or its items if it is a list of resources.
fn flatten(document: Document, found: &mut Vec<Result<Document, Error>>) {
    let Document { mut value, mut lines, repeated } = document;
    let has_no_items = value.get("items").is_some_and(|items| items.is_null() || *items == Value::Array(Vec::new()));
    if has_no_items && value["metadata"]["name"].is_string() {
        let message = "a resource with a name must not have `items`; is a --- missing?".to_owned();
        let error = Error { line: lines.line, field: Field::default(), message, partial: Box::new(value) };
        return found.push(Err(error));
    }
    let items = match value.get_mut("items") {
        Some(Value::Array(items)) => std::mem::take(items),
        Some(Value::Null) => return,
        _ => return found.extend((!value.is_null()).then_some(Ok(Document { value, lines, repeated }))),
    };
    let of_items = lines.inner.iter_mut().rfind(|(key, _)| key == "items").map(|(_, inner)| std::mem::take(inner));
    let Lines { line, inner } = of_items.unwrap_or(lines);
    let mut of_items = inner.into_iter().map(|(_, lines)| lines);
    let mut repeated_in: BTreeMap<usize, Vec<(Field, usize)>> = BTreeMap::new();
    for (field, line) in repeated {
        // Two lists that were joined without a separator repeat `items` itself. The first item reports that.
        let (index, field) = field.in_item().unwrap_or((0, field));
        repeated_in.entry(index).or_default().push((field, line));
    }
    let kind = value["kind"].as_str().map(|kind| kind.strip_suffix("List").unwrap_or(kind));
    for (index, mut item) in items.into_iter().enumerate() {
        // The API server leaves both out of the items of a list such as KafkaTopicList.
        if item.is_object() && item["kind"].is_null() && item["apiVersion"].is_null() {
            (item["kind"], item["apiVersion"]) = (kind.into(), value["apiVersion"].clone());
        }
        let lines = of_items.next().unwrap_or_else(|| Lines::at(line));
        flatten(Document { value: item, lines, repeated: repeated_in.remove(&index).unwrap_or_default() }, found);
    }
}

/// Narrows an error in a list of resources to the item that has it.
fn within_item(mut error: Error) -> Error {
    while let Some((index, field)) = error.field.in_item() {
        let item = error.partial.pointer_mut(&format!("/items/{index}")).map(Value::take);
        (error.field, *error.partial) = (field, item.unwrap_or_default());
    }
    error
}
