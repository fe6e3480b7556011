//! The contents of a registry, and the steps that bring them to another one. The requests are in `registry`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_schema_log::{Metadata, Reference, RuleSet, subject};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The field of a configuration that a registry also shows where it is only inherited.
pub(super) const LEVEL: &str = "compatibilityLevel";

/// The schemas and configurations of a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalogue {
    /// All versions, including soft-deleted ones.
    pub versions: BTreeMap<Name, Version>,
    /// The subjects and contexts that were read, each with its configuration. The name of the default context is empty.
    pub configs: BTreeMap<String, Option<Map<String, Value>>>,
}

/// How a target differs from its source, in sentences.
#[derive(Debug, Default)]
pub struct Differences {
    /// The versions, deletions and configurations that a migration will copy.
    pub missing: Vec<String>,
    /// The differences that the owner must resolve.
    pub conflicts: Vec<String>,
}

/// A subject and a version number.
pub type Name = (String, i32);

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// Its schema.
    pub schema: Arc<Schema>,
    /// Whether it is soft-deleted.
    pub is_deleted: bool,
}

/// A schema with its id, as in requests and responses.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Schema {
    id: i32,
    schema: String,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    metadata: Option<Metadata>,
    rule_set: Option<RuleSet>,
}

/// The way to bring the contents of a source to a target.
#[derive(Default)]
pub struct Plan {
    /// The changes of the target, in order.
    pub steps: Vec<Step>,
    /// The differences that no step resolves.
    pub conflicts: Vec<String>,
}

/// A change of the target.
pub enum Step {
    /// Registers a version with its id.
    Import(Name, Arc<Schema>),
    /// A soft deletion, after which the id still resolves.
    Delete(Name),
    /// Sets some fields of a configuration, or removes the configuration.
    Configure(String, Option<Map<String, Value>>),
}

impl Schema {
    /// Removes the defaults that only some registries spell out.
    pub(super) fn without_defaults(mut self) -> Schema {
        self.schema_type.take_if(|name| name.as_str() == "AVRO");
        self.references.take_if(|references| references.is_empty());
        self
    }
}

impl Catalogue {
    /// Returns the number of versions, including soft-deleted ones.
    pub fn versions(&self) -> usize {
        self.versions.len()
    }

    /// Returns the subjects that were read, even if they have neither a version nor a configuration.
    pub fn subjects(&self) -> Vec<String> {
        self.configs.keys().filter(|scope| is_subject(scope)).cloned().collect()
    }

    /// Returns the versions of a subject in ascending order.
    pub(super) fn of_subject(&self, subject: &str) -> impl Iterator<Item = (&Name, &Version)> + use<'_> {
        self.versions.range((subject.to_owned(), i32::MIN)..=(subject.to_owned(), i32::MAX))
    }

    /// Returns the subjects that have a configuration.
    pub(super) fn configured(&self) -> Vec<String> {
        self.configs.keys().filter(|scope| is_subject(scope) && self.config(scope).is_some()).cloned().collect()
    }

    /// Returns the versions and configurations with a rule that encrypts. Their keys are in Confluent's key registry, which
    /// Ottla lacks. Deleted versions and disabled rules count too, because older records may have used them.
    pub fn encrypting(&self) -> Vec<String> {
        let encrypts = |set: &RuleSet| {
            let mut rules = set.domain_rules.iter().chain(&set.encoding_rules).chain(&set.migration_rules);
            rules.any(|rule| ["ENCRYPT", "ENCRYPT_PAYLOAD"].iter().any(|name| rule.executor.eq_ignore_ascii_case(name)))
        };
        let versions = self.versions.iter().filter(|(_, one)| one.schema.rule_set.as_ref().is_some_and(encrypts));
        let scopes = self.configs.keys().filter(|scope| {
            let mut sets =
                ["defaultRuleSet", "overrideRuleSet"].into_iter().filter_map(|key| self.config(scope)?.get(key));
            // A rule set with a kind or a mode that we do not know may still encrypt.
            sets.any(|set| {
                RuleSet::deserialize(set).map_or_else(|_| set.to_string().contains("\"ENCRYPT"), |set| encrypts(&set))
            })
        });
        let configs = scopes.map(|scope| match scope.as_str() {
            "" => "the default configuration".to_owned(),
            scope => format!("the configuration of {scope:?}"),
        });
        versions.map(|(name, _)| describe(name)).chain(configs).collect()
    }

    /// Compares this source with a target, which may have subjects of its own.
    pub fn compare(&self, target: &Catalogue) -> Differences {
        let Plan { steps, conflicts } = self.plan(target);
        let sentences = steps.iter().map(|step| match step {
            Step::Import(name, schema) => format!("the new registry lacks {} (id {})", describe(name), schema.id),
            Step::Delete(name) => format!("{} is deleted only in the old registry", describe(name)),
            Step::Configure(scope, _) if scope.is_empty() => "the registries' default configurations differ".to_owned(),
            Step::Configure(scope, _) => format!("the registries' configurations of {scope:?} differ"),
        });
        Differences { missing: sentences.collect(), conflicts }
    }

    /// Returns the steps in the order in which a registry accepts them. None changes the meaning of an id or a version.
    pub fn plan(&self, target: &Catalogue) -> Plan {
        let mut plan = Plan::default();
        let ids = target.versions.iter().map(|(name, copy)| ((subject::context(&name.0), copy.schema.id), name));
        let ids: BTreeMap<(&str, i32), &Name> = ids.collect();
        let mut present = BTreeSet::new();
        let mut missing = Vec::new();
        for (name, version) in &self.versions {
            let id = version.schema.id;
            let mut rivals = [name].into_iter().chain(ids.get(&(subject::context(&name.0), id)).copied());
            let rival = rivals.find(|one| target.versions.get(*one).is_some_and(|copy| copy.schema != version.schema));
            match (rival, target.versions.get(name)) {
                (Some(rival), _) => {
                    plan.reject(rival, &format!("conflicts with {} (id {id}) in the old one", describe(name)));
                }
                (None, Some(copy)) if version.is_deleted || !copy.is_deleted => {
                    present.insert(name.clone());
                    // A version with a live referrer is refused, and deleted in a later round.
                    plan.steps.extend((version.is_deleted && !copy.is_deleted).then(|| Step::Delete(name.clone())));
                }
                (None, _) => missing.push((name, version)),
            }
        }
        plan.import(missing, present);
        let subjects: BTreeSet<&String> = self.versions.keys().map(|(subject, _)| subject).collect();
        for (name, copy) in &target.versions {
            if !copy.is_deleted && subjects.contains(&name.0) && !self.versions.contains_key(name) {
                plan.reject(name, "does not exist in the old one");
            }
        }
        let own = BTreeSet::from_iter(target.versions.keys().map(|name| &name.0).filter(|one| !subjects.contains(one)));
        plan.steps.extend(self.configs.iter().filter_map(|(scope, config)| match config {
            Some(config) => plan_config(scope, config, target),
            None if own.contains(scope) || !is_subject(scope) => None,
            None => target.config(scope).map(|_| Step::Configure(scope.clone(), None)),
        }));
        plan
    }

    fn config(&self, scope: &str) -> Option<&Map<String, Value>> {
        self.configs.get(scope)?.as_ref()
    }
}

impl Plan {
    fn reject(&mut self, copy: &Name, why: &str) {
        self.conflicts.push(format!(
            "{} in the new registry {why}; if no record needs it, delete it permanently, with its subject in the mode IMPORT",
            describe(copy)
        ));
    }

    /// Adds each missing version after its references. `present` has the versions that are equal in both registries.
    fn import(&mut self, mut missing: Vec<(&Name, &Version)>, mut present: BTreeSet<Name>) {
        // References usually have lower ids, so that one pass is enough.
        missing.sort_by_key(|(_, version)| version.schema.id);
        let mut count = usize::MAX;
        while missing.len() < count {
            count = missing.len();
            missing.retain(|&(name, version)| {
                let mut references = version.schema.references.iter().flatten();
                let waits =
                    references.any(|one| !present.contains(&(subject::resolve(&name.0, &one.subject), one.version)));
                if !waits {
                    present.insert(name.clone());
                    self.steps.push(Step::Import(name.clone(), Arc::clone(&version.schema)));
                    self.steps.extend(version.is_deleted.then(|| Step::Delete(name.clone())));
                }
                waits
            });
        }
        let why = "has a reference that is missing, unreadable or in conflict; repair that, or delete it permanently";
        self.conflicts.extend(missing.iter().map(|(name, _)| format!("{} in the old registry {why}", describe(name))));
    }
}

fn plan_config(scope: &str, config: &Map<String, Value>, target: &Catalogue) -> Option<Step> {
    let actual = target.config(scope).cloned().unwrap_or_default();
    // A context also shows the fields that it inherits, which cannot be removed there.
    let removable =
        actual.keys().filter(|key| is_subject(scope) && *key != LEVEL).map(|key| (key.clone(), Value::Null));
    let mut wanted: Map<String, Value> = removable.collect();
    wanted.extend(config.clone());
    let differs = wanted.iter().any(|(key, value)| actual.get(key) != Some(value));
    differs.then(|| Step::Configure(scope.to_owned(), Some(wanted)))
}

fn is_subject(scope: &str) -> bool {
    !subject::split(scope).1.is_empty()
}

fn describe((subject, number): &Name) -> String {
    format!("version {number} of subject {subject:?}")
}
