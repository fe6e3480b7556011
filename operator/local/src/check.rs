//! Plans manifests without any cluster, as the operator would on an empty Kubernetes, and collects all refusals and
//! warnings. This is the core of `ottla check` and `ottla-operator plan`.
//!
//! The files may be only a part of what a namespace holds. A reference to something outside of them is therefore a
//! note, and no error. `members` checks the resources that belong to a cluster.

mod members;

use std::collections::BTreeMap;

use ottla_connect_plan::model::Connector;
use ottla_connect_plan::{Inputs, plan_workers, validate};
use ottla_crds::raw::{Kafka, WorkerResource};
use ottla_crds::{CommonStatus, Kind, Part, Status};
use ottla_http_plan::{kafka_of, plan_servers};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_pki::{CryptoError, PrivateKey, random_password};
use ottla_plan::platform::Platform;
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Answer, Plan, Question, Settings, World, plan_kafka};
use serde_json::{Value, json};

use crate::manifests::{Level, Manifests, Remark, title};
use crate::now;

/// The types of the conditions that are remarks.
const WARNING: (&str, Level) = ("Warning", Level::Warning);
const BOTH: [(&str, Level); 2] = [("Stalled", Level::Error), WARNING];

/// The words with which plans say that a Secret or ConfigMap exists, but lacks something.
const NO_ENTRY: &str = "has no entry";

/// The result of checking manifests.
#[derive(Debug, Default)]
pub struct Checked {
    /// The plans of all clusters of brokers, workers and servers.
    pub plans: Vec<Planned>,
    /// The Secrets of the KafkaUsers.
    pub secrets: Vec<Object>,
    /// The remarks about files and resources, sorted by file and line.
    pub remarks: Vec<Remark>,
}

/// The plan of one resource.
#[derive(Debug)]
pub struct Planned {
    /// The resource's kind.
    pub kind: Kind,
    /// Its kind, namespace and name.
    pub resource: String,
    /// The plan.
    pub plan: Plan,
    /// The questions that the files do not answer. The plan assumes no for each.
    pub unanswered: Vec<Question>,
    /// The connectors of a mirror.
    pub connectors: Vec<Connector>,
}

struct Checker<'a> {
    manifests: &'a Manifests,
    settings: &'a Settings,
    /// The objects of each namespace: those of the files, and the Secrets that earlier plans would create.
    worlds: BTreeMap<String, World>,
    /// The clusters with their planned statuses, in the order of the first plans.
    kafkas: Vec<Kafka>,
    checked: Checked,
}

/// Checks manifests.
///
/// # Errors
/// When a private key cannot be generated.
pub fn check(manifests: &Manifests, settings: &Settings) -> Result<Checked, CryptoError> {
    let checked = Checked { remarks: manifests.remarks.clone(), ..Checked::default() };
    let mut checker = Checker { manifests, settings, worlds: BTreeMap::new(), kafkas: Vec::new(), checked };
    for (namespace, object) in &manifests.objects {
        checker.world(namespace).insert(object.clone());
    }
    manifests.kafkas.iter().try_for_each(|kafka| checker.kafka(kafka))?;
    checker.members()?;
    manifests.workers.iter().try_for_each(|resource| checker.workers(resource))?;
    manifests.servers.iter().try_for_each(|resource| checker.servers(resource))?;
    checker.checked.remarks.sort_by(|one, other| (&one.file, one.line).cmp(&(&other.file, other.line)));
    checker.checked.remarks.dedup();
    Ok(checker.checked)
}

impl Checker<'_> {
    fn world(&mut self, namespace: &str) -> &mut World {
        self.worlds.entry(namespace.to_owned()).or_insert_with(World::partial)
    }

    fn kafka(&mut self, kafka: &Kafka) -> Result<(), CryptoError> {
        let (home, pools, settings) = (kafka.namespace(), &self.manifests.pools, self.settings);
        let planned = plan((Kind::Kafka, home, kafka.name()), self.world(home), &|world| {
            plan_kafka(kafka, pools, world, settings, now())
        })?;
        let (Planned { resource, plan, .. }, absent) = (&planned, planned.absent());
        let of_pool = |name: &str| title(Kind::KafkaNodePool.name(), home, name);
        for refusal in &plan.refusals {
            let subject = if let Subject::Pool(name) = &refusal.subject { of_pool(name) } else { resource.clone() };
            self.add(&subject, Level::Error, (refusal.reason.name(), &refusal.message), &absent);
        }
        // The statuses repeat the refusals, without saying whose they are.
        self.add_conditions(resource, &plan.status, if plan.refusals.is_empty() { &BOTH } else { &[WARNING] }, &absent);
        for (name, status) in &plan.pool_statuses {
            self.add_conditions(&of_pool(name), status, &[WARNING], &absent);
        }
        for secret in plan.objects.iter().filter(|object| object.key.kind == ObjectKind::Secret) {
            self.world(home).insert(secret.clone());
        }
        let mut kafka = kafka.clone();
        kafka.status = plan.status.clone().into();
        self.kafkas.push(kafka);
        self.keep(planned);
        Ok(())
    }

    fn workers(&mut self, resource: &WorkerResource) -> Result<(), CryptoError> {
        let (others, settings) = (&Vec::from_iter(&self.manifests.workers), self.settings);
        let make = |world: &World| {
            plan_workers(&Inputs {
                resource,
                others,
                connectors: None,
                world,
                settings,
                now: now(),
                password: random_password,
            })
            .plan
        };
        let mut planned =
            plan((resource.kind, resource.namespace(), resource.name()), self.world(resource.namespace()), &make)?;
        let (workers, _) = validate::workers(resource, others, &Platform::default(), settings);
        planned.connectors = workers.map(|workers| workers.connectors).unwrap_or_default();
        self.add_conditions(&planned.resource, &planned.plan.status, &BOTH, &planned.absent());
        self.keep(planned);
        Ok(())
    }

    fn servers(&mut self, resource: &WorkerResource) -> Result<(), CryptoError> {
        let (home, others, settings) = (resource.namespace(), &Vec::from_iter(&self.manifests.servers), self.settings);
        let kafka = self.place_of(home, kafka_of(resource)).map(|place| self.kafkas[place].clone());
        let make = |world: &World| {
            let (kafka, password, key) = (kafka.as_ref(), random_password, || Ok(PrivateKey::fixed_sample()));
            plan_servers(&ottla_http_plan::Inputs {
                resource,
                others,
                kafka,
                world,
                settings,
                now: now(),
                password,
                key,
            })
            .plan
        };
        let mut world = self.world(home).clone();
        for user in self.manifests.users.iter().filter(|user| user.namespace() == home) {
            world.insert(Object { key: ObjectKind::KafkaUser.named(user.name()), body: json!(user) });
        }
        let planned = plan((resource.kind, resource.namespace(), resource.name()), &world, &make)?;
        self.add_conditions(&planned.resource, &planned.plan.status, &BOTH, &planned.absent());
        self.keep(planned);
        Ok(())
    }

    /// Returns the place of a cluster in `kafkas` and in the plans.
    fn place_of(&self, namespace: &str, name: Option<&str>) -> Option<usize> {
        self.kafkas.iter().position(|kafka| kafka.namespace() == namespace && Some(kafka.name()) == name)
    }

    fn keep(&mut self, planned: Planned) {
        planned.plan.notes.iter().for_each(|note| self.add(&planned.resource, Level::Note, ("", note), &[]));
        self.checked.plans.push(planned);
    }

    fn add_findings(&mut self, resource: &str, findings: &Findings) {
        for (level, findings) in [(Level::Error, &findings.refusals), (Level::Warning, &findings.warnings)] {
            findings.iter().for_each(|one| self.add(resource, level, (one.reason.name(), &one.message), &[]));
        }
    }

    /// Adds the conditions of these types, with a remark for each field that they name.
    fn add_conditions(&mut self, resource: &str, status: &Value, types: &[(&str, Level)], absent: &[ObjectKey]) {
        for condition in CommonStatus::decode(status).conditions() {
            let Some((_, level)) = types.iter().find(|(name, _)| *name == condition.kind()) else { continue };
            parts(condition.message().unwrap_or_default())
                .into_iter()
                .for_each(|part| self.add(resource, *level, (condition.reason(), part), absent));
        }
    }

    /// Adds a remark. It is only a note if it is about one of the `absent` objects, or about a missing resource.
    fn add(&mut self, resource: &str, level: Level, (reason, message): (&str, &str), absent: &[ObjectKey]) {
        let names = |key: &ObjectKey| {
            let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
            message.split(&key.to_string()).skip(1).any(|rest| !rest.starts_with(is_in_name))
        };
        let is_missing = reason == Reason::MissingResource.name() && !message.contains(NO_ENTRY);
        self.checked.remarks.extend(match is_missing || absent.iter().any(names) {
            true => self.manifests.remark(
                Level::Note,
                resource,
                &format!("{message} (unless it exists outside of these files)"),
            ),
            false => self.manifests.remark(level, resource, message),
        });
    }
}

impl Planned {
    /// Returns the Secrets and ConfigMaps that the plan asked for in vain, and does not create.
    fn absent(&self) -> Vec<ObjectKey> {
        let asked =
            self.unanswered.iter().filter_map(|one| if let Question::Object(key) = one { Some(key) } else { None });
        let asked = asked.filter(|key| [ObjectKind::Secret, ObjectKind::ConfigMap].contains(&key.kind));
        asked.filter(|key| !self.plan.objects.iter().any(|object| object.key == **key)).cloned().collect()
    }
}

/// Plans until no question is open.
fn plan(
    (kind, namespace, name): (Kind, &str, &str),
    world: &World,
    make: &dyn Fn(&World) -> Plan,
) -> Result<Planned, CryptoError> {
    let mut world = world.clone();
    let (mut plan, mut unanswered) = (make(&world), Vec::new());
    for _ in 0..ROUNDS_MAX {
        if plan.questions.is_empty() {
            break;
        }
        for question in std::mem::take(&mut plan.questions) {
            let answer = match question.unanswered() {
                Some(answer @ Answer::MetricsRules(_)) => answer,
                Some(answer) => {
                    unanswered.push(question.clone());
                    answer
                }
                // Pod templates have an id of these passwords, and the same manifests must give the same objects.
                None if is_for_passwords(&question) => Answer::PrivateKey(PrivateKey::fixed_sample()),
                // The key is never used, so a cheap one will do.
                None => Answer::PrivateKey(PrivateKey::sample()?),
            };
            world.learn(question, answer);
        }
        plan = make(&world);
    }
    Ok(Planned { kind, resource: title(kind.name(), namespace, name), plan, unanswered, connectors: Vec::new() })
}

/// Returns whether a question asks for the key from which the passwords of a pool's nodes are derived.
fn is_for_passwords(question: &Question) -> bool {
    matches!(question, Question::PrivateKey { holder, .. } if holder.ends_with("-node-passwords"))
}

/// Splits the message of a condition into the findings that were joined in it. Each starts with a field or is about a
/// reference, while the advice within a finding does neither.
fn parts(message: &str) -> Vec<&str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    for (end, separator) in message.match_indices("; ") {
        let next = message[end + separator.len()..].split(separator).next().unwrap_or_default();
        if next.starts_with("spec.") || next.contains("does not exist") || next.contains(NO_ENTRY) {
            parts.push(&message[start..end]);
            start = end + separator.len();
        }
    }
    parts.push(&message[start..]);
    parts
}

#[cfg(test)]
mod tests;
