//! Stops all pods of a cluster while its resource has the annotation [`HIBERNATE`], and starts them again afterwards.
//!
//! Only the sizes of the StatefulSets change, and each remembers its own. The other rules run again once all sizes are
//! restored, so they never mistake a sleeping node for one that has left. See docs/internals/design/lifecycle.md#hibernation.

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_crds::{CommonStatus, Condition, Status};
use ottla_model::condition::{self, RECONCILING};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::hibernation::{HIBERNATE, HIBERNATED, HIBERNATING, WAKING};
use ottla_model::names;
use ottla_model::view::{Pod, StatefulSet};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::plan::{Action, Plan, Wait};
use crate::render;
use crate::rules::{Pass, metrics, roll};
use crate::status;
use crate::suspended;
use crate::validate;
use crate::world::World;

/// Annotation of a hibernating StatefulSet: the number of pods that it had before.
const REPLICAS_AWAKE: &str = "ottla.io/replicas-awake";
/// How long edits wait for the nodes to wake.
const WAKING_MS_MAX: i64 = 300_000;

/// A change to the size of a StatefulSet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scaling {
    /// Stop all pods, and remember this number of them.
    Hibernate(u64),
    /// Start this number of pods.
    Wake(u64),
}

impl Scaling {
    /// Returns the JSON merge patch. It is a single write, so a crash cannot lose the size.
    pub fn patch(self) -> Value {
        let (replicas, remembered) = match self {
            Scaling::Hibernate(awake) => (0, Some(awake.to_string())),
            Scaling::Wake(awake) => (awake, None),
        };
        json!({"metadata": {"annotations": {REPLICAS_AWAKE: remembered}}, "spec": {"replicas": replicas}})
    }
}

/// Returns whether hibernation has scaled a StatefulSet to zero.
pub fn is_asleep(set: &Value) -> bool {
    replicas_awake(StatefulSet::of(set)).is_some()
}

/// Returns whether a phase is one of the three of hibernation.
pub(crate) fn is_phase(phase: &str) -> bool {
    matches!(phase, HIBERNATING | HIBERNATED | WAKING)
}

/// Returns whether hibernation leaves no broker to serve topics and users. `status` is the planned one.
pub(crate) fn is_dormant(cluster: &str, status: &KafkaStatus, world: &World) -> bool {
    match status.phase() {
        HIBERNATING | HIBERNATED => true,
        WAKING => status::count_brokers(cluster, None, world).0 == 0,
        _ => world.stateful_sets_of(cluster).any(|(_, set)| replicas_awake(set).is_some()),
    }
}

/// Plans for a cluster that hibernates, or has not woken yet. Returns `None` for any other cluster.
pub(crate) fn plan(pass: &Pass<'_>) -> Option<Plan> {
    let Pass { kafka, pools, world, now, .. } = *pass;
    let name = kafka.name();
    let waking = decide_start(name, world);
    let is_wanted = read(kafka, pools, world) == Ok(true) && (!waking.is_empty() || suspended::is_deployed(pass));
    let (phase, actions, waits) = match is_wanted {
        true => {
            let actions = decide_stop(name, world);
            let waits: Vec<Wait> = world.pods_of(name).map(|(pod, _)| Wait::PodGone(pod.to_owned())).collect();
            (if actions.is_empty() && waits.is_empty() { HIBERNATED } else { HIBERNATING }, actions, waits)
        }
        false if waking.is_empty() => (WAKING, waking, vec![await_nodes(kafka, world, now)?]),
        false => (WAKING, waking, Vec::new()),
    };
    let mut findings = Findings::default();
    let renewal = suspended::renewal::decide(pass, &mut findings);
    let mut conditions = conditions(phase, &waits);
    let of_pool =
        |pool: &&KafkaNodePool| (pool.name().to_owned(), condition::with_conditions(pool, conditions.clone(), now));
    let pool_statuses = pools.iter().map(of_pool).collect();
    conditions.extend(condition::warnings(&findings.warnings, &Subject::Kafka));
    let mut status = KafkaStatus {
        phase: Some(phase.to_owned()),
        ready_brokers: Some(format!("{}/0", status::count_brokers(name, None, world).0)),
        ..condition::observed(kafka, conditions, now)
    };
    status::set_figures(&mut status, None, &metrics::expiries(name, world));
    let status = status.encode_over(kafka.status.json());
    let mut plan = suspended::serve(pass, Plan { status, pool_statuses, waits, ..Plan::default() });
    if phase == WAKING {
        // A cluster can be ready before an edit made during hibernation is applied, and scripts must wait for that.
        for status in plan.pool_statuses.values_mut().chain([&mut plan.status]) {
            CommonStatus::edit(status, |status| status.set_observed_generation(0));
        }
    }
    // Certificates come first, so that no pod starts with one that has expired meanwhile.
    if let Some(renewal) = renewal {
        renewal.add_to(&mut plan, pass);
    }
    plan.actions.extend(actions);
    // The pods that wake will lack their labels. The status already says why they are down.
    suspended::follow_budget(pass, &mut plan);
    Some(plan)
}

/// Returns the wait for nodes that are waking. Edits are held back meanwhile, or all nodes would start with them at once. They
/// are released early if a pod cannot start, since they may be the remedy.
fn await_nodes(kafka: &Kafka, world: &World, now: Timestamp) -> Option<Wait> {
    let is_held = kafka.status.phase() == WAKING && kafka.status.observed_generation == Some(0);
    let since = condition::since(kafka.status.condition(RECONCILING)?)
        .filter(|_| is_held && world.platform.machine().is_none())?;
    if since.0 + WAKING_MS_MAX <= now.0 || world.pods_of(kafka.name()).any(|(_, pod)| roll::cannot_start(pod, now)) {
        return None;
    }
    let mut pods = world.stateful_sets_of(kafka.name()).flat_map(validate::pods_made);
    pods.find_map(|(name, _)| roll::outage(&name, world))
}

/// Warns if the annotation cannot be obeyed.
pub(crate) fn inspect(pass: &Pass<'_>, findings: &mut Findings) {
    if let Err(why) = read(pass.kafka, pass.pools, pass.world) {
        findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, format!("annotation {HIBERNATE}: {why}"));
    }
}

/// Returns whether the cluster should hibernate. After an error it runs.
fn read(kafka: &Kafka, pools: &[&KafkaNodePool], world: &World) -> Result<bool, String> {
    match kafka.annotation(HIBERNATE) {
        None | Some("false") => Ok(false),
        Some("true") => check_volumes(kafka.name(), world).and(check_pools(kafka.name(), pools, world)).map(|()| true),
        Some(other) => Err(format!("must be \"true\" or \"false\" (got {other:?}); the cluster keeps running")),
    }
}

/// Checks that every node will get all of its volumes back.
fn check_volumes(cluster: &str, world: &World) -> Result<(), String> {
    for (name, pod) in world.pods_of(cluster) {
        for id in render::volumes_of(pod) {
            let volume = names::volume(id);
            let claim = names::claim(&volume, name);
            if pod.claims().all(|used| used != claim) {
                return Err(format!(
                    "all storage must be persistent, and volume {volume} of pod {name} is ephemeral; the cluster keeps \
                     running, so remove the annotation"
                ));
            }
            let is_kept = set_of(cluster, pod, world)
                .is_some_and(|set| render::volumes_of(set.template()).contains(&id))
                && !world.claim(&claim).is_some_and(|it| it.is_terminating());
            if !is_kept {
                return Err(format!(
                    "the volumes of pod {name} are changing, and it might not get claim {claim} back; the cluster \
                     hibernates once that change is complete"
                ));
            }
        }
    }
    Ok(())
}

/// Checks that no pod belongs to a deleted pool, whose certificates are no longer renewed.
fn check_pools(cluster: &str, pools: &[&KafkaNodePool], world: &World) -> Result<(), String> {
    let exists =
        |name: &str| pools.iter().any(|pool| pool.name() == name) || (pools.is_empty() && name == names::VIRTUAL_POOL);
    match world.pods_of(cluster).find(|(_, pod)| !pod.label(names::POOL_NAME).is_some_and(exists)) {
        Some((pod, _)) => {
            Err(format!("the pool of pod {pod} was deleted; the cluster hibernates once that pod has left"))
        }
        None => Ok(()),
    }
}

/// Stops the brokers, and then the controllers, which brokers need for a controlled shutdown.
fn decide_stop(cluster: &str, world: &World) -> Vec<Action> {
    let have_brokers_stopped = world.pods_of(cluster).all(|(_, pod)| pod.is_controller());
    let stop = |(name, set): (&str, StatefulSet<'_>)| {
        let (replicas, awake) = (set.replicas().unwrap_or(0), replicas_awake(set));
        let is_due = have_brokers_stopped || !set.template().is_controller();
        let scaling = Scaling::Hibernate(awake.unwrap_or(replicas));
        (is_due && (awake.is_none() || 0 < replicas)).then(|| Action::Scale { set: name.to_owned(), scaling })
    };
    world.stateful_sets_of(cluster).filter_map(stop).collect()
}

/// Restores the sizes of all StatefulSets at once.
fn decide_start(cluster: &str, world: &World) -> Vec<Action> {
    let start = |(name, set): (&str, StatefulSet<'_>)| {
        Some(Action::Scale { set: name.to_owned(), scaling: Scaling::Wake(replicas_awake(set)?) })
    };
    world.stateful_sets_of(cluster).filter_map(start).collect()
}

fn conditions(phase: &str, waits: &[Wait]) -> Vec<Condition> {
    if phase == HIBERNATED {
        let message =
            format!("all pods are stopped and the claims are kept; to wake it, remove the annotation {HIBERNATE}");
        // Without `Reconciling` and `Stalled`, Flux sees that the resource is as its manifest asks.
        let condition = |kind| condition::holding(kind, phase, &message);
        return ["NotReady", HIBERNATED].map(condition).into();
    }
    let awaited = waits.first().map(|wait| format!(": {wait}")).unwrap_or_default();
    condition::unready(false, phase, &format!("Kafka cluster is {}{awaited}", phase.to_lowercase()))
}

/// Returns the StatefulSet of a pod, unless it is being replaced.
fn set_of<'a>(cluster: &str, pod: Pod<'_>, world: &'a World) -> Option<StatefulSet<'a>> {
    let set = world.stateful_set(&names::pool(cluster, pod.label(names::POOL_NAME)?));
    set.filter(|set| !set.is_terminating())
}

fn replicas_awake(set: StatefulSet<'_>) -> Option<u64> {
    set.annotation(REPLICAS_AWAKE)?.parse().ok()
}
