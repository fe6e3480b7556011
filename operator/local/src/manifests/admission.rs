//! Checks a document as an API server does before any operator sees it: its kind, its version, its metadata, and the
//! entries of Secrets and ConfigMaps. The specs are left to the plans.

use k8s_openapi::ByteString;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_crds::{Kind, Path};
use ottla_model::names;
use serde_json::{Value, json};

/// The kinds of Kubernetes itself that resources refer to.
const DATA_KINDS: [&str; 2] = ["Secret", "ConfigMap"];
const TOP_FIELDS: &str = "apiVersion kind metadata spec status";
const METADATA_FIELDS: &str = "name generateName namespace labels annotations finalizers ownerReferences uid \
    resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds managedFields selfLink";
/// The longest value of a label, and the longest key after its prefix.
const LABEL_LENGTH_MAX: usize = 63;
const LABEL_RULE: &str = "at most 63 letters, digits, `-`, `_` and `.`, with a letter or digit at both ends";

/// The use of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    Resource(Kind),
    /// A Secret or a ConfigMap.
    Data,
    /// Any other kind, which is not checked.
    Foreign,
}

/// The faults of a document. Each message starts with the field.
#[derive(Debug, Default)]
pub(super) struct Faults {
    /// The faults that make it unusable.
    pub(super) errors: Vec<String>,
    /// The faults that Kubernetes refuses, but that do no harm without it.
    pub(super) on_kubernetes: Vec<String>,
    pub(super) warnings: Vec<String>,
}

/// Returns the use of a document. A misspelled kind or group is an error: if the document were ignored, its cluster
/// would count as removed.
pub(super) fn classify(document: &Value) -> Result<Class, String> {
    if !document.is_object() {
        return Err(format!("a document must be a map with apiVersion, kind and metadata (got {})", sort_of(document)));
    }
    let kind = document["kind"].as_str().filter(|kind| !kind.is_empty());
    let kind = kind.ok_or("kind is missing; add it, or move this file away if it is no manifest")?;
    let version = document["apiVersion"].as_str().unwrap_or_default();
    let (group, number) = version.split_once('/').unwrap_or(("", version));
    let is_ours = Kind::ALL.iter().any(|one| strsim::levenshtein(one.group(), group) * 4 <= one.group().len());
    let is_labeled = Kind::from_name(kind).is_some() && document["metadata"]["labels"][names::CLUSTER].is_string();
    let may_be_ours = is_ours || is_labeled || !group.contains('.') || group.ends_with("strimzi.io");
    let known = || Kind::ALL.iter().map(|one| one.name()).chain(DATA_KINDS);
    match Kind::from_name(kind) {
        Some(kind) if kind.group() == group && kind.versions().contains(&number) => Ok(Class::Resource(kind)),
        _ if !may_be_ours => Ok(Class::Foreign),
        Some(known) => {
            let found = if version.is_empty() { "nothing".to_owned() } else { format!("{version:?}") };
            Err(format!("apiVersion must be a version of {kind} (got {found}); the newest is {}", known.api_version()))
        }
        None if DATA_KINDS.contains(&kind) => Ok(Class::Data),
        None if Kind::ALL.iter().any(|one| one.group() == group)
            || known().any(|one| one.eq_ignore_ascii_case(kind)) =>
        {
            let nearest = known().min_by_key(|one| strsim::levenshtein(&one.to_lowercase(), &kind.to_lowercase()));
            Err(format!("kind must be a known kind (got {kind:?}); did you mean {}?", nearest.unwrap_or_default()))
        }
        None => Ok(Class::Foreign),
    }
}

/// Checks a document that is not foreign, and completes it as an API server would.
pub(super) fn admit(document: &mut Value, class: Class) -> Faults {
    let mut faults = Faults::default();
    if !document["metadata"].is_object() {
        faults.errors.push("metadata must be a map with a name".to_owned());
        return faults;
    }
    if class != Class::Data {
        warn_of_unknown(document, &Path::root(), TOP_FIELDS, &mut faults);
    }
    warn_of_unknown(&document["metadata"], &Path::root().field("metadata"), METADATA_FIELDS, &mut faults);
    check_names(&document["metadata"], &mut faults);
    check_keys(&mut document["metadata"], &mut faults);
    if faults.errors.is_empty() {
        check_other_metadata(&document["metadata"], &mut faults);
    }
    if class == Class::Data {
        check_data(document, &mut faults);
    }
    faults
}

fn warn_of_unknown(map: &Value, path: &Path, known: &str, faults: &mut Faults) {
    let unknown = map.as_object().into_iter().flatten().filter(|(key, _)| !known.split(' ').any(|one| one == *key));
    let advice = "is not a field here and has no effect; check its spelling and its indentation";
    faults.warnings.extend(unknown.map(|(key, _)| format!("{} {advice}", path.field(key))));
}

/// Checks the name and the namespace, which are used in file paths.
fn check_names(metadata: &Value, faults: &mut Faults) {
    for (field, signs) in [("name", "digits, `-` and `.`"), ("namespace", "digits and `-`")] {
        faults.errors.push(match &metadata[field] {
            Value::Null => format!("metadata.{field} is missing"),
            Value::String(name) if names::is_valid(name) && (field == "name" || !name.contains('.')) => continue,
            Value::String(name) => format!(
                "metadata.{field} may have only lowercase letters, {signs}, with a letter or digit at both ends (got {name:?})"
            ),
            other => needs_quotes(&Path::root().field("metadata").field(field), other),
        });
    }
}

/// Checks the labels and the annotations.
fn check_keys(metadata: &mut Value, faults: &mut Faults) {
    for field in ["labels", "annotations"] {
        let path = Path::root().field("metadata").field(field);
        for (key, value) in entries(metadata, &path, field, faults) {
            let path = path.field(key);
            match value.as_str() {
                Some(text) if field == "labels" && !text.is_empty() && !is_label(text) => {
                    faults.on_kubernetes.push(format!("{path} must have {LABEL_RULE} (got {text:?})"));
                }
                Some(_) => {}
                None if value.is_null() => {
                    faults
                        .warnings
                        .push(format!("{path} has no value, which counts as \"\"; write one, or remove the key"));
                    *value = "".into();
                }
                None => faults.errors.push(needs_quotes(&path, value)),
            }
            let (prefix, name) = key.split_once('/').unwrap_or(("a", key));
            let prefix = if field == "labels" { prefix.to_owned() } else { prefix.to_lowercase() };
            if !names::is_valid(&prefix) || !is_label(name) {
                faults
                    .on_kubernetes
                    .push(format!("{path} must have a key of {LABEL_RULE}, after an optional `domain/`"));
            }
        }
    }
}

fn check_other_metadata(metadata: &Value, faults: &mut Faults) {
    let others = metadata.as_object().into_iter().flatten();
    for (key, value) in
        others.filter(|(key, _)| !["name", "namespace", "labels", "annotations"].contains(&key.as_str()))
    {
        if serde_json::from_value::<ObjectMeta>(json!({key: value})).is_err() {
            let found = sort_of(value);
            faults.errors.push(format!(
                "metadata.{key} must have the form that Kubernetes gives it (got {found}); correct or remove it"
            ));
        }
    }
}

/// Checks the entries of a Secret or ConfigMap, and converts a Secret's `stringData` into `data`.
fn check_data(document: &mut Value, faults: &mut Faults) {
    let is_secret = document["kind"] == "Secret";
    for field in ["data", "stringData"] {
        let path = Path::root().field(field);
        for (key, value) in entries(document, &path, field, faults) {
            match value {
                Value::String(text) if is_secret && field == "data" => {
                    text.retain(|letter| !['\r', '\n'].contains(&letter));
                    if serde_json::from_value::<ByteString>(json!(text)).is_err() {
                        faults
                            .on_kubernetes
                            .push(format!("{} must be base64; for plain text, use stringData", path.field(key)));
                    }
                }
                Value::String(_) | Value::Null => {}
                other => faults.errors.push(needs_quotes(&path.field(key), other)),
            }
        }
    }
    if is_secret
        && faults.errors.is_empty()
        && let Some(Value::Object(texts)) = document.get_mut("stringData").map(Value::take)
    {
        for (entry, text) in texts {
            document["data"][entry] = json!(ByteString(text.as_str().unwrap_or_default().as_bytes().to_vec()));
        }
    }
}

/// Returns the entries of a field that must be a map if it is present.
fn entries<'a>(map: &'a mut Value, path: &Path, field: &str, faults: &mut Faults) -> Vec<(&'a String, &'a mut Value)> {
    match map.get_mut(field) {
        Some(Value::Object(entries)) => return entries.iter_mut().collect(),
        None | Some(Value::Null) => {}
        Some(other) => faults.errors.push(format!("{path} must be a map (got {})", sort_of(other))),
    }
    Vec::new()
}

fn is_label(text: &str) -> bool {
    let is_end = |letter: char| letter.is_ascii_alphanumeric();
    text.len() <= LABEL_LENGTH_MAX
        && text.chars().all(|letter| is_end(letter) || "-_.".contains(letter))
        && text.starts_with(is_end)
        && text.ends_with(is_end)
}

fn needs_quotes(path: &Path, value: &Value) -> String {
    format!("{path} must be a string (got {}); put it in quotes", sort_of(value))
}

/// Describes a value without repeating it, because it may be a password.
fn sort_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "nothing",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "a map",
    }
}
