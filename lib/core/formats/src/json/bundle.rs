//! Prepares a schema and its references for a validator that follows the standard.
//!
//! A registry finds the target of a `$ref` by rules of its own, which are in `resources`. So each resource gets an address
//! here, and each `$ref` is replaced by the place that those rules find. Validation and compatibility then agree.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value as Json};

use super::resources::{DATA, Draft, Place, Resources, SCHEMA_MAPS};
use crate::error::Error;
use crate::limits::Budget;
use crate::value::Value;

/// Returns each document with its address, and without the `unchecked` patterns. The first is the schema itself.
///
/// Only the `used` references must have a target. The crate would also ask for those in unused definitions.
pub(super) fn bundle(
    resources: &Resources<'_>,
    used: &BTreeSet<String>,
    unchecked: &BTreeSet<&str>,
    budget: &mut Budget,
) -> Result<Vec<(String, Json)>, Error> {
    let mut bundler =
        Bundler { resources, used, unchecked, budget, targets: BTreeSet::new(), addresses: BTreeMap::new() };
    // The first pass finds the targets.
    for document in resources.documents() {
        bundler.schema(document)?;
    }
    for document in resources.documents() {
        bundler.locate(document.value, &mut format!("{}#", address(document)))?;
    }
    resources.documents().map(|document| Ok((address(document), bundler.schema(document)?))).collect()
}

/// Escapes the hyphen in a class such as `[\w-.]`, which Java and browsers take literally.
pub(super) fn portable(pattern: &str) -> String {
    let escape = |part: &str| part.replace(r"\w-", r"\w\-").replace(r"\d-", r"\d\-").replace(r"\s-", r"\s\-");
    Vec::from_iter(pattern.split(r"\\").map(escape)).join(r"\\")
}

pub(super) fn to_json(value: &Value) -> Result<Json, Error> {
    serde_json::from_str(&value.to_json())
        .map_err(|error| Error::invalid(format!("a number is too large to be checked: {error}")))
}

struct Bundler<'b, 'v> {
    resources: &'b Resources<'v>,
    used: &'b BTreeSet<String>,
    unchecked: &'b BTreeSet<&'b str>,
    budget: &'b mut Budget,
    targets: BTreeSet<*const Value>,
    addresses: BTreeMap<*const Value, String>,
}

impl<'v> Bundler<'_, 'v> {
    /// Copies a schema, or a list of schemas.
    fn schema(&mut self, at: Place<'v>) -> Result<Json, Error> {
        let within = |value| self.resources.within(at, value);
        let keywords = match at.value {
            Value::Object(keywords) => keywords,
            Value::Array(items) => {
                return items.iter().map(|item| self.schema(self.resources.within(at, item))).collect();
            }
            scalar => return to_json(scalar),
        };
        let (draft, mut copy) = (self.resources.draft(at), Map::new());
        let id = if draft == Draft::V4 { "id" } else { "$id" };
        for (keyword, value) in keywords.iter() {
            let copied = match (keyword.as_str(), value) {
                (name, Value::String(_)) if name == id || name == "$schema" => continue,
                // Validators may treat these as annotations, and Confluent's does.
                ("contentMediaType" | "contentEncoding", Value::String(_)) => continue,
                ("pattern", Value::String(pattern)) if self.unchecked.contains(pattern.as_str()) => continue,
                ("pattern", Value::String(pattern)) => portable(pattern).into(),
                ("$ref" | "$dynamicRef", Value::String(reference))
                    if !self.used.contains(reference) && self.resources.find(at, reference, self.budget)?.is_none() =>
                {
                    continue;
                }
                ("$ref" | "$dynamicRef", Value::String(reference)) => self.reference(at, keyword, reference)?.into(),
                (name, _) if DATA.contains(&name) => to_json(value)?,
                (name, Value::Object(schemas)) if SCHEMA_MAPS.contains(&name) => {
                    let schemas = schemas.iter().map(|(key, schema)| {
                        let key = if name == "patternProperties" { portable(key) } else { key.clone() };
                        Ok((key, self.schema(within(schema))?))
                    });
                    Json::Object(schemas.collect::<Result<_, Error>>()?)
                }
                _ => self.schema(within(value))?,
            };
            copy.insert(keyword.clone(), copied);
        }
        if self.resources.is_root(at) {
            copy.extend([(id.to_owned(), address(at).into()), ("$schema".to_owned(), draft.address().into())]);
        }
        Ok(copy.into())
    }

    fn reference(&mut self, from: Place<'v>, keyword: &str, reference: &str) -> Result<String, Error> {
        let Some(target) = self.resources.find(from, reference, self.budget)? else {
            return Ok(Draft::at(reference).map_or(reference, |draft| draft.address()).to_owned());
        };
        match reference.split_once('#') {
            Some((_, anchor))
                if keyword == "$dynamicRef"
                    && target.value.get("$dynamicAnchor").and_then(Value::as_str) == Some(anchor) =>
            {
                Ok(format!("{}#{anchor}", address(target)))
            }
            _ => {
                self.targets.insert(target.value);
                let address = self.addresses.get(&std::ptr::from_ref(target.value)).cloned().unwrap_or_default();
                self.budget.spend_on(&address).map(|()| address)
            }
        }
    }

    /// Records the address of each target in a value, which has the address `pointer`.
    fn locate(&mut self, value: &Value, pointer: &mut String) -> Result<(), Error> {
        if self.targets.contains(&std::ptr::from_ref(value)) {
            self.budget.spend_on(pointer)?;
            self.addresses.insert(value, pointer.clone());
        }
        let members =
            value.as_object().into_iter().flatten().map(|(key, one)| (key.replace('~', "~0").replace('/', "~1"), one));
        let items = value.as_array().into_iter().flatten().enumerate().map(|(index, one)| (index.to_string(), one));
        let length = pointer.len();
        for (step, inner) in members.chain(items) {
            pointer.push('/');
            pointer.extend(utf8_percent_encode(&step, NON_ALPHANUMERIC));
            self.locate(inner, pointer)?;
            pointer.truncate(length);
        }
        Ok(())
    }
}

/// Returns the address of the resource that contains a place.
fn address(place: Place<'_>) -> String {
    format!("urn:resource:{}", place.resource)
}
