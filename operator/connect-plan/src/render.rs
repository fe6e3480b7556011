//! Renders the objects of a cluster of workers from the model and the configuration.
//!
//! The result is complete: any object of the resource that is not rendered here, or by `image`, is pruned.

mod environment;
mod network;
mod plugins;
mod pod;
mod process;

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use ottla_model::names::Keys;
use ottla_model::{Object, ObjectKind};
use ottla_plan::{Settings, parts};
use serde_json::Value;

pub(crate) use self::plugins::{build_account, build_job};
pub(crate) use self::pod::template as pod_template;
pub use self::process::WantedWorker;
pub(crate) use self::process::{missing_ports, processes};
use crate::configuration::Configuration;
use crate::detached;
use crate::model::Workers;
use crate::references::Entries;

/// The entries of the JMX Secret: the user name and the password.
pub(crate) const JMX_ENTRIES: [&str; 2] = ["jmx-username", "jmx-password"];

/// Everything that the objects depend on.
pub(crate) struct Wanted<'a> {
    /// The validated resource.
    pub(crate) workers: &'a Workers,
    /// The operator's settings.
    pub(crate) settings: &'a Settings,
    /// The name of the NetworkPolicy, unless an adoption rules one out.
    pub(crate) policy: Option<&'a str>,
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
    let mut objects = workers.pod_inputs(&configuration.files, &wanted.build_record, &configuration.credentials);
    let jmx = |entries| workers.secret(&workers.names().jmx_secret(), &workers.templates.jmx_secret, entries);
    objects.extend(wanted.jmx.as_ref().map(jmx));
    objects.extend([network::headless_service(workers), network::api_service(workers)]);
    if settings.network_policies {
        objects.extend(wanted.policy.map(|name| network::policy(name, workers, settings)));
    }
    if settings.disruption_budgets {
        objects.push(workers.disruption_budget());
    }
    objects.push(stateful_set(workers, template, started));
    objects.iter_mut().for_each(parts::mark);
    objects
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
    let metadata = workers.metadata(&names.component(), &workers.templates.stateful_set);
    let mut set = Object::new(ObjectKind::StatefulSet, &StatefulSet { metadata, spec: Some(spec), status: None });
    set.body["spec"]["template"] = template;
    detached::scale(&mut set.body["spec"], started);
    // A StatefulSet without replicas would otherwise delete all pods that Strimzi leaves to it at once.
    if !workers.templates.templated_volumes.is_empty() {
        set.body["spec"]["selector"]["matchLabels"][ottla_plan::rules::detached::LABEL] = "true".into();
    }
    parts::mark_fixed(&mut set);
    set
}
