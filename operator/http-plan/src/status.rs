//! Builds the status of a bridge or a registry, and explains why a server is down.
//!
//! Scripts wait for `Ready` with `observedGeneration` equal to the generation, so both hold together only when nothing
//! is left to do.

use ottla_connect_plan::roll;
use ottla_connect_plan::status::{UPDATING, listed, unfinished};
use ottla_connect_plan::trouble::{self, NATIVE_START_MS_MAX};
use ottla_connect_plan::validate::WORKERS;
use ottla_crds::raw::ServerResource;
use ottla_crds::registry::SchemaRegistryStatus;
use ottla_crds::{Part, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::finding::Findings;
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use ottla_plan::{Plan, Wait, World};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::configuration;
use crate::model::Servers;

/// The inputs of a status.
pub(crate) struct Report<'a> {
    /// The resource, with its last status.
    pub(crate) resource: &'a ServerResource,
    /// The validated resource, unless it is refused.
    pub(crate) servers: Option<&'a Servers>,
    pub(crate) findings: &'a Findings,
    pub(crate) plan: &'a Plan,
    /// A problem that keeps the servers from being current.
    pub(crate) obstacle: Option<Trouble>,
    pub(crate) world: &'a World,
    pub(crate) now: Timestamp,
}

/// Builds the status of a resource that is not paused.
pub(crate) fn of_servers(report: &Report<'_>) -> Value {
    let Report { resource, plan, world, .. } = *report;
    // The status of a registry has all fields of a bridge's.
    let old = &SchemaRegistryStatus::decode(&resource.status);
    let mut status = old.clone();
    let is_settled = plan.actions.is_empty() && plan.waits.is_empty();
    let is_up = |servers: &Servers| roll::pods(servers.names(), world).into_iter().any(|(_, pod)| roll::is_up(pod));
    let keeps_serving = old.holds("Ready") && report.servers.is_some_and(is_up);
    let trouble = Trouble::of_refusals(&report.findings.refusals).or_else(|| report.obstacle.clone());
    let trouble =
        trouble.or_else(|| (!is_settled && !keeps_serving).then(|| unfinished("servers", old, true, &plan.waits)));
    let mut conditions = condition::readiness(trouble.as_ref());
    if trouble.is_none() && !plan.waits.is_empty() {
        conditions.push(condition::holding(UPDATING, "WaitingForServers", &listed(&plan.waits)));
    }
    conditions.extend(condition::warnings(&report.findings.warnings, WORKERS));
    status.set_conditions(condition::dated(conditions, old.conditions(), report.now));
    if is_settled || trouble.is_some() {
        status.set_observed_generation(resource.metadata.generation.unwrap_or(0));
    }
    let Some(servers) = report.servers else { return status.encode_over(&resource.status) };
    status.servers.replicas = Some(servers.replicas.into());
    status.servers.label_selector = Some(names::selector_text(&servers.names().selector()));
    let brokers = &servers.role.connection.bootstrap_servers;
    if !brokers.is_empty() {
        status.servers.url = (0 < servers.replicas).then(|| url(servers, world));
        status.bootstrap_servers = (!servers.is_bridge()).then(|| brokers.clone());
        let are_old_running = plan.waits.iter().any(|wait| matches!(wait, Wait::WorkersStopped(_)));
        if let Some((topic, group)) = servers.role.storage.as_ref().filter(|_| !are_old_running) {
            status.topic = Some(topic.clone());
            status.group_id = Some(group.clone());
        }
    }
    status.encode_over(&resource.status)
}

/// Returns the address of the API. On a machine, it is that of the first server that is up.
pub(crate) fn url(servers: &Servers, world: &World) -> String {
    let Some(machine) = world.platform.machine() else {
        return format!("{}://{}.{}.svc:{}", servers.scheme(), servers.service(), servers.namespace, servers.role.port);
    };
    let is_up = |ordinal: &i32| world.named(ObjectKind::Pod, &servers.names().pod(*ordinal)).is_some_and(roll::is_up);
    let ordinal = (0..servers.replicas).find(is_up).unwrap_or(0);
    let [api, _] = configuration::addresses(servers, ordinal, machine.host, &world.platform);
    format!("{}://{api}", servers.scheme())
}

/// Returns why the pods of a template will not become ready just by waiting.
pub(crate) fn trouble_of_pods(servers: &Servers, template: &Value, world: &World, now: Timestamp) -> Option<Trouble> {
    let revision = Meta::of(template).annotation(names::REVISION);
    let mut pods = roll::pods(servers.names(), world);
    pods.retain(|(_, pod)| {
        Meta::of(pod).annotation(names::REVISION) == revision
            && !Meta::of(pod).is_terminating()
            && !Pod::of(pod).has_ended()
    });
    let mut down = pods.iter().filter(|(_, pod)| !Pod::of(pod).is_ready());
    down.find_map(|(name, pod)| of_pod(servers, name, pod, now)).or_else(|| {
        let name = servers.names().component();
        let is_current =
            |deployment: &&Value| Meta::of(&deployment["spec"]["template"]).annotation(names::REVISION) == revision;
        let deployment = world.named(ObjectKind::Deployment, &name).filter(is_current)?;
        let why = Meta::of(deployment).status().condition("ReplicaFailure")?.message()?;
        let is_short = pods.len() < usize::try_from(servers.replicas).unwrap_or(0);
        is_short.then(|| Trouble::passing("PodsRefused", format!("Deployment {name} cannot create its pods: {why}")))
    })
}

fn of_pod(servers: &Servers, name: &str, pod: &Value, now: Timestamp) -> Option<Trouble> {
    if let Some(trouble) = trouble::of_pull(name, pod) {
        return Some(trouble);
    }
    let container = trouble::main_container(servers.names(), pod);
    let Some(exit) = container.and_then(trouble::last_exit) else {
        let is_late = Pod::of(pod).ready_since().0 + NATIVE_START_MS_MAX <= now.0;
        let message = format!(
            "the server of pod {name} runs but is not ready; read its log, and check that the brokers at {} run, and that tls and \
             authentication match their listener",
            servers.role.connection.bootstrap_servers
        );
        return (container?["state"]["running"].is_object() && is_late)
            .then(|| Trouble::passing("ServerUnhealthy", message));
    };
    if exit["reason"] == "OOMKilled" {
        let message = format!(
            "the server of pod {name} was killed because it ran out of memory; raise spec.resources.limits.memory"
        );
        return Some(Trouble::stalled("OutOfMemory", message));
    }
    let cause = trouble::cause(exit["message"].as_str().unwrap_or_default());
    let own = if servers.image.is_some() { ", and check that spec.image is built on Ottla's" } else { "" };
    Some(Trouble::passing("ServerFailed", format!("the server of pod {name} is down: {cause}; read its log{own}")))
}
