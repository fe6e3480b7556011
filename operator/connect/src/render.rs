//! Renders the objects of a cluster of workers from the model and the configuration.
//!
//! The result is complete: any object of the resource that is not rendered here, or by `image`, is pruned.

mod environment;
mod network;
mod plugins;
mod pod;
mod process;

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::{ConfigMap, Secret, ServiceAccount};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_plan::model::Metadata;
use ottla_plan::names::Keys;
use ottla_plan::{Object, ObjectKind, Settings, parts};
use serde_json::Value;

pub(crate) use self::plugins::{build_account, build_job};
pub(crate) use self::pod::{given_metadata, template as pod_template};
pub use self::process::WantedWorker;
pub(crate) use self::process::{missing_ports, processes};
use crate::configuration::Configuration;
use crate::model::Workers;
use crate::names::Names;
use crate::references::Entries;

/// The entries of the JMX Secret: the user name and the password.
pub(crate) const JMX_ENTRIES: [&str; 2] = ["jmx-username", "jmx-password"];

/// Everything that the objects depend on.
pub(crate) struct Wanted<'a> {
    /// The validated resource.
    pub(crate) workers: &'a Workers,
    /// The operator's settings.
    pub(crate) settings: &'a Settings,
    /// What the workers read when they start.
    pub(crate) configuration: Configuration,
    /// The image of the workers.
    pub(crate) image: String,
    /// The annotations that record the last build.
    pub(crate) build_record: Keys,
    /// The Secrets with logins for the servers from which an init container downloads plugins.
    pub(crate) logins: Vec<String>,
    /// The content of the JMX Secret, if JMX has a password.
    pub(crate) jmx: Option<Entries>,
}

/// Renders all objects, in the order in which they are applied. The StatefulSet gets `template` and `started` replicas.
pub(crate) fn objects(wanted: &Wanted<'_>, template: Value, started: i32) -> Vec<Object> {
    let Wanted { workers, settings, configuration, .. } = wanted;
    let (names, templates) = (workers.names(), &workers.templates);
    let account = ServiceAccount {
        metadata: metadata(workers, &names.component(), &templates.service_account),
        ..ServiceAccount::default()
    };
    let record = Metadata { labels: Keys::new(), annotations: wanted.build_record.clone() };
    let config = ConfigMap {
        metadata: metadata(workers, &names.config(), &record),
        data: Some(configuration.files.clone()),
        ..ConfigMap::default()
    };
    let mut objects = vec![
        Object::new(ObjectKind::ServiceAccount, &account),
        Object::new(ObjectKind::ConfigMap, &config),
        secret(metadata(workers, &names.credentials(), &Metadata::default()), &configuration.credentials),
    ];
    let jmx = |entries| secret(metadata(workers, &names.jmx_secret(), &templates.jmx_secret), entries);
    objects.extend(wanted.jmx.as_ref().map(jmx));
    objects.extend([network::headless_service(workers), network::api_service(workers)]);
    // Without connector resources, users' own programs call the REST API, and only users know which.
    if settings.network_policies && workers.manages_connectors {
        objects.push(network::policy(workers, settings));
    }
    if settings.disruption_budgets {
        objects.push(disruption_budget(workers));
    }
    objects.push(stateful_set(workers, template, started));
    objects.iter_mut().for_each(parts::mark);
    objects
}

impl Workers {
    /// Returns the names of its objects.
    pub fn names(&self) -> Names<'_> {
        Names { kind: self.kind, resource: &self.name }
    }
}

fn secret(metadata: ObjectMeta, entries: &Entries) -> Object {
    let data: BTreeMap<_, _> = entries.iter().map(|(key, value)| (key.clone(), ByteString(value.clone()))).collect();
    let secret = Secret { metadata, data: Some(data), type_: Some("Opaque".to_owned()), ..Secret::default() };
    Object::new(ObjectKind::Secret, &secret)
}

fn disruption_budget(workers: &Workers) -> Object {
    let spec = PodDisruptionBudgetSpec {
        min_available: Some(IntOrString::Int(workers.replicas.saturating_sub(workers.workers_down_max).max(0))),
        selector: Some(parts::selector(workers.names().selector())),
        ..PodDisruptionBudgetSpec::default()
    };
    let metadata = metadata(workers, &workers.names().component(), &workers.templates.disruption_budget);
    Object::new(ObjectKind::PodDisruptionBudget, &PodDisruptionBudget { metadata, spec: Some(spec), status: None })
}

fn stateful_set(workers: &Workers, template: Value, started: i32) -> Object {
    let names = workers.names();
    let spec = StatefulSetSpec {
        service_name: Some(names.component()),
        replicas: Some(started),
        pod_management_policy: Some("Parallel".to_owned()),
        // Only the plan restarts a worker. A rolling update of Kubernetes never replaces a pod that is stuck.
        update_strategy: Some(StatefulSetUpdateStrategy { type_: Some("OnDelete".to_owned()), rolling_update: None }),
        selector: parts::selector(names.selector()),
        ..StatefulSetSpec::default()
    };
    let metadata = metadata(workers, &names.component(), &workers.templates.stateful_set);
    let mut set = Object::new(ObjectKind::StatefulSet, &StatefulSet { metadata, spec: Some(spec), status: None });
    set.body["spec"]["template"] = template;
    parts::mark_fixed(&mut set);
    set
}

fn metadata(workers: &Workers, name: &str, template: &Metadata) -> ObjectMeta {
    let mut labels = workers.inherited_labels.clone();
    labels.extend(template.labels.clone());
    labels.extend(workers.names().labels());
    ObjectMeta {
        name: Some(name.to_owned()),
        namespace: Some(workers.namespace.clone()),
        labels: Some(labels),
        annotations: Some(template.annotations.clone()).filter(|annotations| !annotations.is_empty()),
        owner_references: Some(vec![workers.owner.clone()]),
        ..ObjectMeta::default()
    }
}
