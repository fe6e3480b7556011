//! One Schema: validates it, decides the calls to the registry one at a time, and builds its status.
//!
//! No call ever deletes a schema. Records in topics carry its id for as long as they are kept, and no manifest knows
//! about them. See docs/internals/design/http.md#in-the-operator.

use ottla_connect_plan::connector::RestError;
use ottla_connect_plan::references::References;
use ottla_connect_plan::validate::{WORKERS, process};
use ottla_crds::raw::SchemaResource;
use ottla_crds::registry_schema::SchemaStatus;
use ottla_crds::{Condition, Kind, Part, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::document::Document;
use ottla_model::finding::{Finding, Findings, Reason};
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_plan::question::Inquiry;
use ottla_plan::validate::unread::report_with;
use ottla_plan::{World, validate};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

/// The reason of a Schema that waits for its registry.
pub const REGISTRY_NOT_READY: &str = "RegistryNotReady";
/// The reason of a Schema that the registry has refused for anything but its compatibility, such as a missing reference.
pub const REFUSED: &str = "SchemaRefused";
/// The reason of a Schema that waits for an older one of its subject.
pub const OUT_OF_TURN: &str = "OlderSchemaPending";

/// The most characters of a refusal that a condition repeats. The registry quotes whole schemas.
const MESSAGE_LENGTH_MAX: usize = 2000;

/// A call to the registry about the subject of a [`Pass`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Reads the subject's own compatibility level.
    ReadLevel,
    /// Sets it to this level.
    SetLevel(String),
    /// Removes it.
    RemoveLevel,
    /// Looks up the id and version of [`Pass::body`], which changes nothing.
    LookUp,
    /// Registers [`Pass::body`].
    Register,
}

/// The calls for one valid Schema.
#[derive(Debug)]
pub struct Pass<'a> {
    /// The subject.
    pub subject: String,
    /// The schema with its type and references, as the API takes it.
    pub body: Value,
    /// The call to make next.
    pub call: Call,
    resource: &'a SchemaResource,
    /// The level that the resource asks for.
    wanted_level: Option<String>,
    /// The level that the subject has from this resource.
    level: Option<String>,
    /// An older Schema of the subject that has never been registered.
    awaited: Option<String>,
    has_registered: bool,
    warnings: Vec<Finding>,
}

/// Returns the name of the SchemaRegistry of a Schema.
pub fn registry_of(resource: &SchemaResource) -> &str {
    resource.spec.registry.as_deref().unwrap_or_default()
}

/// Returns the ConfigMap that [`Pass::start`] needs.
pub fn config_map_of(resource: &SchemaResource) -> Option<ObjectKey> {
    let name = resource.spec.value_from.as_ref()?.config_map_key_ref.as_ref()?.name.as_deref();
    name.filter(|name| names::is_valid(name)).map(|name| ObjectKind::ConfigMap.named(name))
}

/// Returns the status of a Schema whose registry does not exist.
pub fn without_registry(resource: &SchemaResource, now: Timestamp) -> Value {
    let message = format!(
        "spec.registry must name a SchemaRegistry in this namespace (got {:?}); create it, or correct the name",
        registry_of(resource)
    );
    condition::with_conditions(resource, condition::unready(true, Reason::MissingResource.name(), &message), now)
}

/// Returns the status of a Schema whose registry cannot be asked. One that is registered stays ready.
fn unserved(resource: &SchemaResource, why: &str, now: Timestamp) -> Value {
    let is_observed = resource.status.observed_generation == resource.metadata.generation;
    match is_observed && resource.status.holds("Ready") {
        true => resource.status.json().clone(),
        false => condition::with_conditions(resource, condition::unready(false, REGISTRY_NOT_READY, why), now),
    }
}

impl<'a> Pass<'a> {
    /// Validates a Schema. `earlier` are the older Schemas of its registry, and `world` has its ConfigMap if that exists.
    ///
    /// # Errors
    /// The status to write, if the resource is invalid or paused.
    pub fn start(
        resource: &'a SchemaResource,
        earlier: &[&SchemaResource],
        world: &World,
        now: Timestamp,
    ) -> Result<Pass<'a>, Value> {
        if names::is_true(resource.annotation(names::PAUSE)) {
            return Err(condition::with_conditions(resource, vec![condition::paused()], now));
        }
        let mut findings = Findings::default();
        validate::check_spec(resource.spec.json(), Kind::Schema, WORKERS, &mut findings);
        let body = if findings.refusals.is_empty() { read_body(resource, world, &mut findings) } else { Value::Null };
        let (subject, wanted_level) = (subject_of(resource), level_of(resource));
        if subject.is_empty() {
            findings.refuse(WORKERS, &validate::field(&["spec", "subject"]), "must not be empty");
        }
        let rival = earlier.iter().find(|other| subject_of(other) == subject && claims_level(other));
        if let Some(rival) = rival.filter(|rival| wanted_level.is_some() && level_of(rival) != wanted_level) {
            let message = format!(
                "spec.compatibility: the older Schema {} sets another level on the subject {subject}; set it in only one of them",
                rival.name()
            );
            findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
        }
        if let Some(trouble) = Trouble::of_refusals(&findings.refusals) {
            return Err(condition::with_conditions(resource, condition::readiness(Some(&trouble)), now));
        }
        // The level of an earlier subject is left alone, like its schemas.
        let is_same = resource.status.subject.as_deref().is_none_or(|last| last == subject);
        let level = if is_same && rival.is_none() { resource.status.compatibility.clone() } else { None };
        let call = match wanted_level {
            Some(_) => Call::ReadLevel,
            None if level.is_some() => Call::RemoveLevel,
            None => Call::LookUp,
        };
        let (subject, wanted_level) = (subject.to_owned(), wanted_level.map(str::to_owned));
        Ok(Pass {
            subject,
            body,
            call,
            resource,
            wanted_level,
            level,
            awaited: None,
            has_registered: false,
            warnings: findings.warnings,
        })
    }

    /// Makes the Schema wait for the older ones of its subject, given with their current statuses. Versions are numbered in
    /// the order of their registration, which cannot be corrected afterwards.
    pub fn follow(&mut self, earlier: &[&SchemaResource], statuses: &[Value]) {
        let subject = self.subject.as_str();
        let mut all = earlier.iter().zip(statuses);
        let pending = all.find(|(other, status)| {
            subject_of(other) == subject && SchemaStatus::decode(status).subject.as_deref() != Some(subject)
        });
        self.awaited = pending.map(|(other, _)| other.name().to_owned());
    }

    /// Takes the reply to [`Pass::call`]. Returns the status once the pass is over, and otherwise sets the next call.
    pub fn on_reply(&mut self, reply: Result<Value, RestError>, now: Timestamp) -> Option<Value> {
        let reply = match reply {
            Ok(body) => Some(body),
            Err(error) if error.is_not_found() && self.may_be_absent() => None,
            Err(error) => return Some(self.failed(&error, now)),
        };
        self.call = match (&self.call, reply) {
            (Call::ReadLevel, reply)
                if reply.as_ref().and_then(|config| config["compatibilityLevel"].as_str())
                    != self.wanted_level.as_deref() =>
            {
                Call::SetLevel(self.wanted_level.clone().unwrap_or_default())
            }
            (Call::ReadLevel | Call::SetLevel(_) | Call::RemoveLevel, _) => {
                self.level.clone_from(&self.wanted_level);
                Call::LookUp
            }
            (Call::LookUp, Some(found)) => return Some(self.registered(&found, now)),
            (Call::LookUp, None) => match &self.awaited {
                None => Call::Register,
                Some(older) => {
                    let why = format!("the older Schema {older} of this subject comes first; correct it, or delete it");
                    return Some(self.status(condition::unready(false, OUT_OF_TURN, &why), now));
                }
            },
            // Older registries answer with the id alone.
            (Call::Register, _) => {
                self.has_registered = true;
                Call::LookUp
            }
        };
        None
    }

    fn may_be_absent(&self) -> bool {
        matches!(self.call, Call::ReadLevel | Call::RemoveLevel) || (self.call == Call::LookUp && !self.has_registered)
    }

    fn registered(&self, found: &Value, now: Timestamp) -> Value {
        let mut status = self.status(vec![condition::ready()], now);
        SchemaStatus::edit(&mut status, |status| {
            status.subject = Some(self.subject.clone());
            status.id = found["id"].as_i64();
            status.version = found["version"].as_i64();
        });
        status
    }

    fn failed(&self, error: &RestError, now: Timestamp) -> Value {
        let (reason, message) = match error {
            RestError::Refused { status: 409, message, .. } => ("IncompatibleSchema", message),
            RestError::Refused { status: 400 | 413 | 422, message, .. } => (REFUSED, message),
            _ => {
                let why = format!("SchemaRegistry {} cannot be asked: {error}", registry_of(self.resource));
                // The registry lacks this text. The generation does not show that a ConfigMap has changed.
                if self.call == Call::Register || self.has_registered {
                    return self.status(condition::unready(false, REGISTRY_NOT_READY, &why), now);
                }
                return unserved(self.resource, &why, now);
            }
        };
        let message: String = message.chars().take(MESSAGE_LENGTH_MAX).collect();
        let message = format!("the registry has refused the schema for the subject {}: {message}", self.subject);
        self.status(condition::unready(true, reason, &message), now)
    }

    fn status(&self, mut conditions: Vec<Condition>, now: Timestamp) -> Value {
        conditions.extend(condition::warnings(&self.warnings, WORKERS));
        let mut status = condition::observed(self.resource, conditions, now);
        status.compatibility.clone_from(&self.level);
        status.encode_over(self.resource.status.json())
    }
}

/// Returns the subject of a Schema.
pub fn subject_of(resource: &SchemaResource) -> &str {
    resource.spec.subject.as_deref().unwrap_or(resource.name())
}

/// A misspelled level counts too, or a typo would hand the subject to a newer Schema.
fn claims_level(resource: &SchemaResource) -> bool {
    Document::new("spec", resource.spec.json()).place().field("compatibility").is_present()
}

fn level_of(resource: &SchemaResource) -> Option<&str> {
    Some(resource.spec.compatibility?.name())
}

/// Reads the text, its type and its references.
fn read_body(resource: &SchemaResource, world: &World, findings: &mut Findings) -> Value {
    let (document, inquiry) = (Document::new("spec", resource.spec.json()), Inquiry::new(world));
    let (spec, mut references) = (document.place(), References::new(&inquiry));
    let text = match (spec.field("schema").text(), spec.field("valueFrom").is_present()) {
        (Some(text), false) => Some(text.to_owned()),
        (None, true) => references.text(&process::config_map_entry(&spec, findings), "spec.valueFrom"),
        _ => {
            findings.refuse(WORKERS, spec.path(), "must have either schema or valueFrom");
            None
        }
    };
    references.report(findings);
    let kind = spec.field("type").text().unwrap_or("avro").to_uppercase();
    let named = spec.field("references").take().cloned().unwrap_or_else(|| json!([]));
    for field in ["registry", "subject", "compatibility"] {
        spec.field(field).take();
    }
    report_with(
        &document,
        &[("spec.valueFrom.configMapKeyRef.optional", "the ConfigMap must exist")],
        &[],
        WORKERS,
        findings,
    );
    json!({"schema": text, "schemaType": kind, "references": named})
}
