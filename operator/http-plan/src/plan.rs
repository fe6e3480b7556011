//! The pipeline from a KafkaBridge or a SchemaRegistry, and the observed world, to a [`ServersPlan`]: validate, connect to
//! the cluster, read the references, render, inspect, compare, report.
//!
//! On Kubernetes a Deployment replaces outdated pods. On a machine the plan restarts them one at a time.

use ottla_config::Properties;
use ottla_connect_plan::names::{Names, REGISTRY_CA_FILE as CA_FILE, REGISTRY_TOKEN_FILE as TOKEN_FILE, WORKER_GROUP};
use ottla_connect_plan::references::{self, Entries, References};
use ottla_connect_plan::status::{CREATING, observe_rejection};
use ottla_connect_plan::validate::{Address, WORKERS};
use ottla_connect_plan::{WantedWorker, adoption, inspect, roll};
use ottla_crds::Part;
use ottla_crds::raw::{Kafka, ServerResource};
use ottla_crds::shared::ServerStatus;
use ottla_model::condition::Trouble;
use ottla_model::console::{Publication, Publishing};
use ottla_model::finding::{Findings, Reason};
use ottla_model::view::{Meta, Pod};
use ottla_model::{Object, ObjectKind, names};
use ottla_pki::{CryptoError, PrivateKey};
use ottla_plan::question::Inquiry;
use ottla_plan::rules::racks;
use ottla_plan::status::with_failures;
use ottla_plan::{Action, Plan, Progress, Settings, Wait, World, difference};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::configuration::{self, CERTIFICATE_FILE, PROPERTIES_FILE};
use crate::model::Servers;
use crate::slot::{self, Slot};
use crate::status::{self, Report};
use crate::{cluster, conflict, render, validate};

/// The interval between plans while something is awaited that no watch reports: a Kafka, a KafkaUser, a Secret or a
/// condition of the Deployment.
const POLL_MS: i64 = 3000;

/// The inputs of [`plan_servers`].
#[derive(Clone, Copy)]
pub struct Inputs<'a> {
    /// The resource.
    pub resource: &'a ServerResource,
    /// The SchemaRegistries of all namespaces. They may include the resource itself, and bridges.
    pub others: &'a [&'a ServerResource],
    /// The Kafka that [`crate::kafka_of`] names, if it exists.
    pub kafka: Option<&'a Kafka>,
    /// The observed objects of the resource's namespace, and the answers to questions.
    pub world: &'a World,
    /// The operator's settings.
    pub settings: &'a Settings,
    /// The current time.
    pub now: Timestamp,
    /// Generates the operator's token for a registry.
    pub password: fn() -> Result<String, CryptoError>,
    /// Generates the key for a registry's certificate.
    pub key: fn() -> Result<PrivateKey, CryptoError>,
}

/// The plan for one resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServersPlan {
    /// The questions, objects, actions, waits and notes, when to plan again, and the status.
    pub plan: Plan,
    /// The servers that should run as local processes. `None` on Kubernetes, and if they must be left as they are.
    pub processes: Option<Vec<WantedWorker>>,
    /// The API of a registry that has a ready server, and is neither paused nor refused.
    pub api: Option<RegistryApi>,
}

/// How the operator reaches a registry. Its `Debug` output hides the token.
#[derive(Clone, PartialEq, Eq)]
pub struct RegistryApi {
    /// The address.
    pub url: String,
    /// The bearer token, if callers must log in.
    pub token: Option<String>,
    /// How the servers are verified, if they use TLS.
    pub trust: Option<Trust>,
}

/// The certificates by which a registry is recognized, in PEM form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trust {
    /// The chain that the user has given the servers. It need not name the Service.
    Pinned(String),
    /// The cluster CA. It also vouches for a server that has yet to load a renewed certificate.
    Authorities(String),
}

/// Plans for one KafkaBridge or SchemaRegistry.
///
/// A plan with questions has no actions: answer them with [`World::learn`] and plan again.
pub fn plan_servers(inputs: &Inputs<'_>) -> ServersPlan {
    let inquiry = Inquiry::new(inputs.world);
    let own = |resource: &ServerResource| plan(&Inputs { resource, ..*inputs }, &inquiry);
    let mut planned = adoption::plan(inputs.resource, &inquiry, inputs.settings, inputs.now, own);
    planned.plan.questions = inquiry.questions();
    if !planned.plan.questions.is_empty() {
        (planned.plan.actions, planned.processes, planned.api) = (Vec::new(), None, None);
    }
    planned
}

impl ServersPlan {
    /// Updates the status with the outcome of the actions.
    pub fn conclude(&mut self, resource: &ServerResource, progress: &Progress, now: Timestamp) {
        self.plan.adoption.iter_mut().for_each(|report| report.conclude(progress));
        self.plan.status = with_failures(&self.plan.status, &resource.status, &progress.failures, now);
        observe_rejection(&mut self.plan, resource.metadata.generation, progress);
    }
}

impl AsMut<Plan> for ServersPlan {
    fn as_mut(&mut self) -> &mut Plan {
        &mut self.plan
    }
}

impl RegistryApi {
    /// Returns the API of a registry as its status and its Secret have it. `world` must be complete.
    pub fn within(world: &World, resource: &ServerResource) -> Option<RegistryApi> {
        let names = Names { kind: resource.kind, resource: resource.name() };
        let stored = references::stored(names.credentials(), &Inquiry::new(world));
        Some(RegistryApi::new(ServerStatus::decode(&resource.status).url?, &stored))
    }

    fn new(url: String, credentials: &Entries) -> RegistryApi {
        let text = |name: &str| credentials.get(name).map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        let trust = text(CA_FILE).map(Trust::Authorities).or_else(|| text(CERTIFICATE_FILE).map(Trust::Pinned));
        RegistryApi { url, token: text(TOKEN_FILE), trust }
    }

    /// Returns the facts with which the web console reaches the registry.
    pub fn publication(&self, resource: &ServerResource) -> Publication {
        let mut all = vec![("url", self.url.as_str())];
        all.extend(self.token.as_deref().map(|token| ("token", token)));
        match &self.trust {
            Some(Trust::Pinned(pem)) => all.push(("certificate", pem)),
            Some(Trust::Authorities(pem)) => {
                all.extend([("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", pem)]);
            }
            None => {}
        }
        let properties = all.into_iter().map(|(key, value)| (format!("registry.{key}"), value.to_owned())).collect();
        Publication { uid: resource.metadata.uid.clone().unwrap_or_default(), properties, ..Publication::default() }
    }
}

impl core::fmt::Debug for RegistryApi {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("RegistryApi").field("url", &self.url).finish_non_exhaustive()
    }
}

fn plan(inputs: &Inputs<'_>, inquiry: &Inquiry<'_>) -> ServersPlan {
    let Inputs { resource, world, now, .. } = *inputs;
    let own = Names { kind: resource.kind, resource: resource.name() };
    // Pods of a paused or refused resource can still be evicted, and their successors need a rack.
    let (rack_labels, without_rack) = racks::decide_labels(|pod| own.has_labels(pod), inquiry);
    if names::is_true(resource.annotation(names::PAUSE)) {
        let status = ottla_connect_plan::status::paused(resource, now);
        return ServersPlan {
            plan: Plan { status, actions: rack_labels, ..Plan::default() },
            ..ServersPlan::default()
        };
    }
    let (mut servers, mut findings) = validate::servers(resource, &world.platform, inputs.settings);
    if servers.is_some() {
        conflict::check(resource, inputs.others, &mut findings);
    }
    let decided = servers.as_mut().map(|servers| decide(inputs, servers, inquiry, &mut findings));
    // After a refusal, the running servers are left as they are.
    let (mut planned, obstacle) = decided.filter(|_| findings.refusals.is_empty()).unwrap_or_default();
    let servers = servers.as_ref().filter(|_| findings.refusals.is_empty());
    for racks::Unknown { pod, key, why } in without_rack {
        let message = format!("spec.rack.topologyKey is {key}, and {why}; the bridge of pod {pod} runs without a rack");
        findings.warn(WORKERS, Reason::Rack, message);
    }
    let plan = &mut planned.plan;
    plan.actions.extend(rack_labels);
    if let Some(api) = planned.api.as_ref().filter(|_| inputs.settings.console.is_some()) {
        plan.console = Publishing::Set(Box::new(api.publication(resource)));
    }
    plan.notes = findings.notes.iter().map(|note| note.message.clone()).collect();
    let is_unwatched = |reason| [Reason::MissingResource, Reason::ForeignObject].contains(&reason);
    let is_polled =
        obstacle.is_some() || !plan.waits.is_empty() || findings.refusals.iter().any(|one| is_unwatched(one.reason));
    plan.again_at = is_polled.then_some(Timestamp(now.0 + POLL_MS));
    plan.status = status::of_servers(&Report { resource, servers, findings: &findings, plan, obstacle, world, now });
    planned
}

/// Builds the plan, except for the status. Also returns any problem that keeps the servers from being current.
fn decide(
    inputs: &Inputs<'_>,
    servers: &mut Servers,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> (ServersPlan, Option<Trouble>) {
    let Inputs { world, settings, .. } = *inputs;
    let attached = cluster::attach(servers, inputs, inquiry, findings);
    let (servers, mut objects) = (&*servers, Vec::from_iter(attached.user));
    if attached.awaited.is_some() || !findings.refusals.is_empty() {
        inspect::check(inputs.resource, servers, &objects, None, inquiry, findings);
        let plan = Plan { actions: difference::changes(&objects, world).actions, objects, ..Plan::default() };
        return (
            ServersPlan { plan, ..ServersPlan::default() },
            attached.awaited.map(|why| Trouble::underway(CREATING, why)),
        );
    }
    if let Some(machine) = world.platform.machine() {
        inquiry.need_ports(render::missing_ports(servers, machine));
    }
    inquiry.object(&ObjectKind::Deployment.named(servers.names().component()));
    let token = token(inputs, servers, inquiry, findings);
    let mut references = References::new(inquiry);
    let configuration = configuration::build(servers, token.as_deref(), &world.platform, &mut references, findings);
    references.report(findings);
    let slot = Slot::choose(servers.names(), &configuration.fingerprint, world);
    let template = render::pod_template(servers, &configuration, slot, settings);
    let must_stop = has_other_storage(servers, &template, world);
    let started = if must_stop { 0 } else { servers.replicas };
    objects.extend(render::objects(servers, &configuration, &template, started, world, settings));
    inspect::check(inputs.resource, servers, &objects, None, inquiry, findings);

    let difference::Changes { mut actions, mut waits } = difference::changes(&objects, world);
    if must_stop {
        waits.push(Wait::WorkersStopped("the cluster, the topic or the group has changed".to_owned()));
    } else if world.platform.machine().is_some() {
        let (restart, awaited) = roll::decide_restart(servers, &template, actions.is_empty(), world);
        actions.extend(restart);
        waits.extend(awaited);
    } else {
        waits.extend(rollout(servers, &template, world));
    }
    // Outdated pods may still need what the current ones do not.
    if actions.is_empty() && waits.is_empty() {
        actions = prune(servers, &objects, inquiry);
    }
    let is_up = roll::pods(servers.names(), world).into_iter().any(|(_, pod)| roll::is_up(pod));
    let is_served = is_up && !must_stop && !servers.is_bridge();
    let planned = ServersPlan {
        processes: render::processes(servers, &configuration, &template, started, &world.platform),
        api: is_served.then(|| RegistryApi::new(status::url(servers, world), &configuration.credentials)),
        plan: Plan { objects, actions, waits, ..Plan::default() },
    };
    (planned, status::trouble_of_pods(servers, &template, world, inputs.now))
}

/// Returns whether servers with another cluster, topic or group still exist. They must end before new ones start: see
/// [`conflict`]. Besides, one Service would answer from two topics.
fn has_other_storage(servers: &Servers, template: &Value, world: &World) -> bool {
    let differs = |pod: &Value, key: &str| Meta::of(pod).annotation(key) != Meta::of(template).annotation(key);
    // The old template counts too, because Kubernetes may create a pod from it at any time.
    let mut old = slot::pods(servers.names(), world).chain(slot::template(servers.names(), world));
    old.any(|pod| {
        differs(pod, WORKER_GROUP)
            || (differs(pod, names::CONFIGURATION_HASH) && has_other_cluster(servers, pod, world))
    })
}

/// Returns whether a pod of a registry was configured with brokers that have no address in common with the wanted ones.
fn has_other_cluster(servers: &Servers, pod: &Value, world: &World) -> bool {
    let config = world.get(&Slot::of_pod(servers.names(), pod).config(servers.names()));
    let file = config.and_then(|config| Properties::parse(config["data"][PROPERTIES_FILE].as_str()?).ok());
    let Some(used) = file.as_ref().and_then(|file| file.get("kafkastore.bootstrap.servers")) else { return false };
    let wanted = &servers.role.connection.bootstrap_servers;
    let [old, new] = [used, wanted.as_str()].map(|text| Address::new(text, &servers.namespace));
    // The file has other placeholders than the spec, and only the servers resolve them.
    let is_unknown = used.contains("${") && wanted.contains("${");
    used != wanted.as_str() && !is_unknown && !old.is_same_cluster(&new)
}

/// Returns the operator's token, if the servers are a registry with a login. It is generated once.
fn token(inputs: &Inputs<'_>, servers: &Servers, inquiry: &Inquiry<'_>, findings: &mut Findings) -> Option<String> {
    if servers.is_bridge() || !servers.role.has_login {
        return None;
    }
    // Old servers without a login may still have slot 0.
    let stored = slot::credentials(servers.names(), inquiry).find_map(|mut stored| stored.remove(TOKEN_FILE));
    let stored = stored.and_then(|bytes| String::from_utf8(bytes).ok()).filter(|token| !token.is_empty());
    let refuse = |error| {
        let message = format!("spec.http.authentication: no token for the operator could be generated: {error}");
        findings.refuse_as(WORKERS, Reason::MissingResource, message);
    };
    stored.map_or_else(inputs.password, Ok).map_err(refuse).ok()
}

/// Returns what the Deployment has yet to do. Pods are watched and Deployments are not, so this looks only at pods.
fn rollout(servers: &Servers, template: &Value, world: &World) -> Vec<Wait> {
    let revision = Meta::of(template).annotation(names::REVISION);
    let mut pods = roll::pods(servers.names(), world);
    // Evicted pods stay until the garbage collector needs their space.
    pods.retain(|(_, pod)| !Meta::of(pod).is_terminating() && !Pod::of(pod).has_ended());
    let (current, outdated): (Vec<_>, Vec<_>) =
        pods.into_iter().partition(|(_, pod)| Meta::of(pod).annotation(names::REVISION) == revision);
    let unready = current.iter().filter(|(_, pod)| !Pod::of(pod).is_ready());
    let mut waits: Vec<Wait> =
        unready.map(|(name, pod)| Wait::PodReady((*name).to_owned(), Pod::of(pod).why_not_ready())).collect();
    let any = format!("{}-*", servers.names().component());
    match current.len().cmp(&usize::try_from(servers.replicas).unwrap_or(0)) {
        std::cmp::Ordering::Less => waits.push(Wait::PodCreated(any)),
        std::cmp::Ordering::Equal => {}
        std::cmp::Ordering::Greater => waits.push(Wait::PodGone(any)),
    }
    waits.extend(outdated.into_iter().map(|(name, _)| Wait::PodGone(name.to_owned())));
    waits
}

fn prune(servers: &Servers, objects: &[Object], inquiry: &Inquiry<'_>) -> Vec<Action> {
    let component = servers.names().component();
    if !servers.is_bridge() {
        // KafkaUsers are not listed, so one that is no longer wanted has to be asked for.
        inquiry.object(&ObjectKind::KafkaUser.named(&component));
    }
    let is_ours = |body: &Value| {
        Meta::of(body).label(names::NAME) == Some(&component) && Meta::of(body).is_owned_by(&servers.owner.uid)
    };
    let (own, unwanted) = (servers.names(), difference::prune(objects, is_ours, inquiry.world));
    let step = |action: Action| {
        let target = action.target();
        let slot = Slot::of_config(own, &target.name).filter(|_| target.kind == ObjectKind::ConfigMap);
        let Some(slot) = slot else { return Some(action) };
        if slot.is_used(own, inquiry.world) {
            return None;
        }
        // Secrets cannot be listed, so a slot's Secret is deleted first, while its ConfigMap still reveals the slot.
        let key = slot.secret(own);
        let secret = inquiry.object(&key).filter(|secret| is_ours(secret));
        Some(secret.map_or(action, |secret| Action::Delete { key, uid: Meta::of(secret).uid().to_owned() }))
    };
    unwanted.into_iter().filter_map(step).collect()
}
