//! The metadata and rules that turn a schema into a data contract. The registry stores them; clients run the rules.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::config::names;
use crate::null_as_default;

/// Tags and properties of a schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Metadata {
    /// Tags by the path of a field.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, BTreeSet<String>>,
    /// Arbitrary properties.
    #[serde(deserialize_with = "scalars", skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The names of the properties whose values are confidential.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeSet::is_empty")]
    pub sensitive: BTreeSet<String>,
}

/// The rules of a schema, by the phase in which they run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RuleSet {
    /// Rules that convert records between versions.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub migration_rules: Vec<Rule>,
    /// Rules that check or transform a record's fields.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub domain_rules: Vec<Rule>,
    /// Rules that transform the serialized bytes.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub encoding_rules: Vec<Rule>,
    /// Where the rules run, for example `CLIENT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enable_at: Option<String>,
}

/// One rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Rule {
    /// The name, which is unique in the rule set.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// A description.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub doc: String,
    /// Whether the rule transforms or checks.
    #[serde(deserialize_with = "null_as_default")]
    pub kind: RuleKind,
    /// When the rule runs.
    #[serde(deserialize_with = "null_as_default")]
    pub mode: RuleMode,
    /// The executor, for example `CEL`.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub executor: String,
    /// The tags of the fields to which the rule applies.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeSet::is_empty")]
    pub tags: BTreeSet<String>,
    /// The executor's parameters.
    #[serde(deserialize_with = "scalars", skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, String>,
    /// The expression that the executor evaluates.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub expr: String,
    /// The action after a success.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub on_success: String,
    /// The action after a failure.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub on_failure: String,
    /// Whether clients skip the rule.
    #[serde(deserialize_with = "null_as_default")]
    pub disabled: bool,
}

names! {
    /// Whether a rule transforms a record or checks it.
    #[derive(Default)]
    RuleKind {
        #[default]
        Transform = "TRANSFORM",
        Condition = "CONDITION",
    }
}

names! {
    /// When a rule runs. The first three are for migration rules.
    #[derive(Default)]
    RuleMode {
        Upgrade = "UPGRADE",
        Downgrade = "DOWNGRADE",
        UpDown = "UPDOWN",
        Write = "WRITE",
        Read = "READ",
        #[default]
        WriteRead = "WRITEREAD",
    }
}

impl Metadata {
    /// Returns this metadata, extended and overridden by `newer`.
    #[must_use]
    pub fn merged(mut self, newer: Metadata) -> Metadata {
        self.tags.extend(newer.tags);
        self.properties.extend(newer.properties);
        self.sensitive.extend(newer.sensitive);
        self
    }

    pub(crate) fn digest(&self, digest: &mut md5::Context) {
        for (path, tags) in &self.tags {
            digest.consume(path);
            tags.iter().for_each(|tag| digest.consume(tag));
        }
        self.properties.iter().flat_map(|(key, value)| [key, value]).for_each(|text| digest.consume(text));
        self.sensitive.iter().for_each(|name| digest.consume(name));
    }
}

impl RuleSet {
    /// Returns the rules of all phases.
    pub fn rules(&self) -> impl Iterator<Item = &Rule> {
        self.migration_rules.iter().chain(&self.domain_rules).chain(&self.encoding_rules)
    }

    /// Returns these rules followed by those of `newer`, which replace the rules with the same names.
    #[must_use]
    pub fn merged(self, newer: RuleSet) -> RuleSet {
        let merge = |mut old: Vec<Rule>, new: Vec<Rule>| {
            let replaced: BTreeSet<&String> = new.iter().map(|rule| &rule.name).collect();
            old.retain(|rule| !replaced.contains(&rule.name));
            old.extend(new);
            old
        };
        RuleSet {
            migration_rules: merge(self.migration_rules, newer.migration_rules),
            domain_rules: merge(self.domain_rules, newer.domain_rules),
            encoding_rules: merge(self.encoding_rules, newer.encoding_rules),
            enable_at: newer.enable_at.or(self.enable_at),
        }
    }

    pub(crate) fn digest(&self, digest: &mut md5::Context) {
        for rule in self.rules() {
            let head = [rule.name.as_str(), &rule.doc, rule.kind.name(), rule.mode.name(), &rule.executor];
            head.into_iter().for_each(|text| digest.consume(text));
            let params = rule.params.iter().flat_map(|(key, value)| [key, value]);
            let tail = [&rule.expr, &rule.on_success, &rule.on_failure];
            rule.tags.iter().chain(params).chain(tail).for_each(|text| digest.consume(text));
            if rule.disabled {
                digest.consume([1]);
            }
        }
        digest.consume(self.enable_at.as_deref().unwrap_or_default());
    }
}

/// Deserializes a map of strings. Numbers and booleans become strings, as they do in Confluent's registry.
fn scalars<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let values: BTreeMap<String, Value> = null_as_default(deserializer)?;
    let as_text = |(key, value): (String, Value)| match value {
        Value::String(text) => Ok((key, text)),
        Value::Bool(_) | Value::Number(_) => Ok((key, value.to_string())),
        _ => Err(D::Error::custom(format!("the value of {key:?} must be a string"))),
    };
    values.into_iter().map(as_text).collect()
}
