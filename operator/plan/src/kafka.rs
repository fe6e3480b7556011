//! The pipeline from a Kafka resource, its pools and the world to a [`Plan`]: validate, render, inspect, compare,
//! decide the next restart, report. It shows the order in which the rest of this crate is used.

use std::collections::BTreeSet;

use ottla_crds::{Kafka, KafkaNodePool};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::Role;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::access;
use crate::adoption;
use crate::cruise_control;
use crate::difference;
use crate::hibernation;
use crate::inspect::inspect;
use crate::layout::Layout;
use crate::model::Cluster;
use crate::plan::{Action, Plan, Wait};
use crate::platform;
use crate::question::Inquiry;
use crate::quotas;
use crate::recovery;
use crate::render;
use crate::rules::certificates::{self, Certificates};
use crate::rules::{
    absences, addresses, backup, console, evictions, failure_domains, founding, guards, hosts, internal_topics,
    logging, lost_disks, metadata_version, metrics, orphans, ownership, pool_size, racks, reconfigure, relabel,
    removal, remove_volume, resizing, roll, services, tiered,
};
use crate::settings::Settings;
use crate::status::{self, Report};
use crate::suspended;
use crate::upkeep;
use crate::validate;
use crate::world::World;

/// The retry interval for brokers that did not answer: short enough for a user who waits for a setting, but not every
/// pass.
const SILENCE_MS: i64 = 30_000;

/// Plans for one Kafka resource. `pools` may include the pools of other clusters.
///
/// A plan with questions has no actions: answer them with [`World::learn`] and plan again.
pub fn plan_kafka(kafka: &Kafka, pools: &[KafkaNodePool], world: &World, settings: &Settings, now: Timestamp) -> Plan {
    let inquiry = Inquiry::new(world);
    let layout = Layout::decide(kafka, pools, world);
    let pools = layout.pools();
    let adoption = adoption::plan(kafka, &pools, &inquiry, settings, now);
    let mut plan = adoption.unwrap_or_else(|| plan(kafka, &pools, &inquiry, settings, now));
    if plan.adoption.is_none() {
        layout.report(kafka, &mut plan, now);
    }
    if let Some(users) = &mut plan.users {
        users.trust = certificates::carried_by_pods(kafka.name(), Role::Clients, world).into_values().collect();
    }
    plan.is_dormant = hibernation::is_dormant(kafka.name(), &plan.status, world);
    plan.is_dormant |= backup::is_restoring(kafka, &plan.status, world);
    backup::inform_controllers(kafka, world, &mut plan);
    plan.questions = inquiry.questions();
    if !plan.questions.is_empty() {
        plan.actions.clear();
        plan.issued.clear();
    }
    plan
}

/// Plans for a cluster that is Ottla's alone.
pub(crate) fn plan(
    kafka: &Kafka,
    pools: &[&KafkaNodePool],
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
) -> Plan {
    if let Some(plan) = plan_on_hold(kafka, pools, inquiry, settings, now) {
        return plan;
    }
    let (cluster, mut decided, mut findings) = validate_and_decide(kafka, pools, inquiry, settings, now);
    let (mut renewal, mut healing) = (None, None);
    if !findings.refusals.is_empty() {
        // The running cluster is left as it is.
        renewal = renew_refused(kafka, inquiry, settings, now, &mut findings);
        healing = suspended::healing::decide(kafka, inquiry, settings, now, &mut findings);
        decided = Plan { objects: decided.objects, ..Plan::default() };
    }
    let cluster = cluster.filter(|_| findings.refusals.is_empty());
    let is_idle = cluster.is_some() && decided.is_at_rest();
    let metadata_version = metadata_version::observe(kafka, is_idle, inquiry, &mut findings);
    let notes = findings.notes.iter().map(|note| note.message.clone()).collect();
    let joined = status::joined(kafka, cluster.as_ref(), inquiry.world);
    let report = Report {
        kafka,
        cluster: cluster.as_ref(),
        findings: &findings,
        actions: decided.actions.iter().filter(|action| !action.is_for_budget()).collect(),
        waits: &decided.waits,
        restart_at: decided.restart_at,
        brokers: status::count_brokers(kafka.name(), cluster.as_ref(), inquiry.world),
        are_nodes_up: status::are_nodes_up(cluster.as_ref(), &joined, inquiry.world),
        joined,
        metadata_version,
        operator_version: &settings.operator_version,
        now,
    };
    let mut status = status::of_kafka(&report);
    let pool_statuses = status::of_pools(&report, pools);
    let Some(cluster) = cluster else {
        let mut plan = Plan { notes, status, pool_statuses, ..suspended::plan(kafka, inquiry, settings) };
        plan.refusals.clone_from(&findings.refusals);
        if let Some(renewal) = renewal {
            renewal.add_to(&mut plan, inquiry);
        }
        if let Some(healing) = healing {
            healing.add_to(&mut plan, inquiry.world, now);
        }
        evictions::follow_accepted(&mut plan, kafka, inquiry, settings, now).report(&mut plan, kafka, now);
        return plan;
    };
    let upkeep = Some(upkeep::conclude(cluster.upkeep.clone(), &mut status, &decided.waits, inquiry.world, now));
    backup::Jobs { kafka, cluster: &cluster, inquiry, settings, now }.add_to(Plan {
        // After its deadline, a restart counts as an outage.
        again_at: decided.again_at.into_iter().chain(status::restart_deadline(&status)).min(),
        notes,
        status,
        pool_statuses,
        access: Some(access::to_cluster(&cluster.name, &cluster.namespace, inquiry)),
        topics: cluster.topics.clone(),
        users: cluster.users.clone(),
        upkeep,
        balancing: cluster.balancing.clone(),
        ..decided
    })
}

/// Plans for a cluster that is paused, hibernates or wakes. Returns `None` for any other.
fn plan_on_hold(
    kafka: &Kafka,
    pools: &[&KafkaNodePool],
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
) -> Option<Plan> {
    if names::is_true(kafka.annotation(names::PAUSE)) {
        let mut plan = Plan { status: status::paused(kafka, now), ..suspended::plan(kafka, inquiry, settings) };
        evictions::follow_accepted(&mut plan, kafka, inquiry, settings, now).report(&mut plan, kafka, now);
        return Some(plan);
    }
    let mut plan = hibernation::plan(kafka, pools, inquiry, settings, now)?;
    // The pods that wake will lack their labels. The status already says why they are down.
    evictions::follow_accepted(&mut plan, kafka, inquiry, settings, now);
    Some(plan)
}

/// Runs all rules. The plan must not be carried out if the findings include a refusal.
fn validate_and_decide(
    kafka: &Kafka,
    pools: &[&KafkaNodePool],
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
) -> (Option<Cluster>, Plan, Findings) {
    let (mut cluster, mut findings) = validate::validate(kafka, pools, inquiry.world, settings);
    hibernation::warn(kafka, pools, inquiry.world, &mut findings);
    backup::check(kafka, inquiry.world, &mut findings);
    // Runs in full even after a refusal, so that all errors are reported at once.
    let decided = match &mut cluster {
        Some(cluster) => decide(kafka, pools, cluster, inquiry, settings, now, &mut findings),
        None => Plan::default(),
    };
    if let Some(cluster) = &cluster {
        pool_size::check(cluster, pools, &decided.objects, &mut findings);
    }
    (cluster, decided, findings)
}

/// Decides how to renew the certificates of a refused cluster, or reports when they expire.
fn renew_refused(
    kafka: &Kafka,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
    findings: &mut Findings,
) -> Option<suspended::Renewal> {
    inquiry.withdraw_key_requests();
    let renewal = suspended::decide_renewal(kafka, inquiry, settings, now, findings);
    if renewal.is_none() {
        suspended::report_expiry(kafka, inquiry, now, findings);
    }
    renewal
}

/// Builds the plan, except for the statuses.
fn decide(
    kafka: &Kafka,
    pools: &[&KafkaNodePool],
    cluster: &mut Cluster,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
    findings: &mut Findings,
) -> Plan {
    let world = inquiry.world;
    inquiry.need_ports(platform::missing_ports(cluster));
    let removal = removal::decide(kafka, cluster, inquiry, now, findings);
    upkeep::observe(cluster, world, findings);
    let absent_voters = absences::observe(cluster, world, now, findings);
    backup::observe(kafka, cluster, world);
    cruise_control::observe(cluster, world, findings);
    let replacement = lost_disks::decide(cluster, inquiry, now, findings);
    let has_rejected_listener = validate::listener_count(kafka) != cluster.listeners.len();
    let exposure = addresses::decide(cluster, inquiry, now, findings);
    let topics = internal_topics::decide(cluster, inquiry, now);
    [cluster.offsets_copies, cluster.transactions_copies, cluster.share_copies] = topics.each_ref().map(|it| it.count);
    let quotas = quotas::decide(cluster, inquiry, now, findings);
    cluster.may_have_default_quotas = quotas.may_be_set;
    let volume_removal = remove_volume::decide(cluster, inquiry, now, findings);
    cluster.recovery = Some(recovery::record::render(kafka, pools, cluster));
    let certificates = certificates::decide(cluster, inquiry, now, findings);
    cluster.trusted.clone_from(&certificates.authorities);
    let log_levels = logging::decide(cluster, inquiry, findings);
    metrics::decide(cluster, inquiry, findings);
    console::confirm_guard(cluster, world);
    let console = console::decide(cluster, settings, inquiry, now, findings);
    cluster.may_have_console_user = console.may_exist;
    let evictions = evictions::decide(cluster, settings, inquiry, now, findings);
    let cluster = &*cluster;
    let mut objects = render::objects(cluster, &certificates, world, settings, now);
    objects.extend(console.secret);
    let unguarding = console.after_restarts.filter(|_| guards::outdated_nodes(cluster, &objects, world).is_empty());
    check(kafka, cluster, &objects, inquiry, findings);
    let changes = guards::safe_changes(cluster, &mut objects, world);
    let (mut actions, mut waits) = (removal.actions, removal.waits);
    actions.extend(founding::withdraw(&removal.held, world));
    actions.extend(orphans::decide(cluster, world));
    actions.extend(topics.iter().filter_map(|topic| topic.action.clone()));
    actions.extend(volume_removal.claims);
    waits.extend(volume_removal.waits.into_iter().chain(exposure.waits).chain(certificates.waits.iter().cloned()));
    actions.extend(changes.actions);
    waits.extend(changes.waits);
    let is_held = |target: &ObjectKey| {
        // A mistake in a listener's authentication must not cost the addresses of its load balancers.
        let has_address =
            matches!(target.kind, ObjectKind::Service | ObjectKind::Ingress | ObjectKind::Route | ObjectKind::TlsRoute);
        (has_rejected_listener && has_address) || removal.held.contains(target) || exposure.held.contains(target)
    };
    actions.extend(deletions(cluster, &objects, world).filter(|action| !is_held(&action.target())));
    actions.extend(roll::propagate_requests(cluster, world));
    let services_at = services::inspect(cluster, inquiry, now, findings);
    let times = [certificates.due_at, services_at, removal.again_at, volume_removal.again_at, exposure.again_at];
    let times = times.into_iter().chain(topics.map(|topic| topic.again_at)).chain([quotas.again_at, console.again_at]);
    let nodes = cluster.platform.machine().map(|_| render::nodes(cluster, &objects, world));
    let mut plan = Plan { objects, nodes, actions, waits, again_at: times.flatten().min(), ..Plan::default() };
    let of_volumes = (volume_removal.moves, volume_removal.occupied);
    decide_for_pods(&mut plan, cluster, &certificates, of_volumes, inquiry, now, findings);
    replacement.add_to(&mut plan);
    evictions.add_to(&mut plan);
    plan.waits.extend(absent_voters);
    // Last, so that they hold back no restart.
    plan.actions.extend(quotas.action.into_iter().chain(console.actions).chain(unguarding));
    Plan { issued: certificates.issued, log_levels, console: console.publishing, ..plan }
}

/// Returns the deletions of the cluster's objects that are not wanted, except for those that the balancer manages.
fn deletions(cluster: &Cluster, objects: &[Object], world: &World) -> impl Iterator<Item = Action> {
    let is_ours =
        |body: &Value| Meta::of(body).has_our_labels(&cluster.name) && Meta::of(body).is_owned_by(&cluster.owner.uid);
    let unwanted = difference::prune(objects, is_ours, world).into_iter();
    unwanted.filter(|action| !cruise_control::is_of_balancer(&action.target(), &cluster.name))
}

/// Adds the steps for running pods to a plan that has the steps for all other objects: in-place changes and the next
/// restart. `moves` and `occupied` come from volumes that are being drained.
fn decide_for_pods(
    plan: &mut Plan,
    cluster: &Cluster,
    certificates: &Certificates,
    (moves, occupied): (Vec<Action>, BTreeSet<String>),
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
) {
    let world = inquiry.world;
    let gone = plan.waits.iter().filter_map(|wait| if let Wait::Gone(key) = wait { Some(key.clone()) } else { None });
    let is_first = internal_topics::precede_restarts(cluster, world, now);
    let awaited = plan.actions.iter().filter(|action| is_first || !action.is_for_cluster());
    let pending = awaited.map(Action::target).chain(gone).collect();
    let loaded = certificates::loaded::decide(cluster, certificates, &pending, inquiry);
    let settings = reconfigure::decide(cluster, inquiry, findings);
    let mut restarts = settings.restarts;
    let founder = world.pod(&cluster.founding.founder).map(|pod| pod.uid());
    let is_outdated = founder.is_some() && founder == cluster.founding.outdated.as_deref();
    let outdated = is_outdated.then(|| cluster.founding.founder.clone());
    restarts.extend(outdated.clone());
    let inputs = roll::Inputs { pending, restarts, occupied, new_keys: loaded.restarts, outdated, now };
    let roll = roll::decide_step(cluster, &plan.objects, &inputs, inquiry);
    // A pod that restarts gets all of these changes at its next start.
    let restarted = roll.step.as_ref().map(Action::target);
    let racks = racks::decide(&cluster.name, inquiry, findings);
    let racks = racks.into_iter().chain(failure_domains::inspect(cluster, inquiry, findings));
    let hosts = hosts::decide(&cluster.name, inquiry, findings);
    // Settings come last: once a broker refuses one, no further action on its pod is tried.
    let of_running = relabel::decide(cluster, world).into_iter().chain(racks).chain(hosts).chain(loaded.actions);
    let of_running = of_running.chain(moves).chain(settings.actions);
    plan.actions.extend(of_running.filter(|action| Some(action.target()) != restarted));
    plan.actions.extend(roll.claims);
    plan.actions.extend(roll.step);
    plan.waits.extend(roll.waits);
    plan.waits.extend(loaded.waits);
    let unanswered = settings.is_unanswered.then(|| Timestamp(now.0 + SILENCE_MS));
    plan.again_at = [plan.again_at, unanswered, roll.restart_at, roll.again_at].into_iter().flatten().min();
    plan.restart_at = roll.restart_at;
}

/// Checks the rendered objects against each other, against the brokers' configuration rules, and against the world.
fn check(kafka: &Kafka, cluster: &Cluster, objects: &[Object], inquiry: &Inquiry<'_>, findings: &mut Findings) {
    refuse_foreign(cluster, objects, inquiry, findings);
    judge_configuration(kafka, cluster, findings);
    tiered::check_removal(cluster, inquiry, findings);
    resizing::inspect(cluster, inquiry.world, findings);
    for fault in inspect(objects) {
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, fault);
    }
    for (key, field) in difference::changed_on_admission(objects, inquiry.world) {
        let message = format!(
            "{key}: {field} is not as the operator writes it, because a webhook or policy of the Kubernetes cluster changes it; \
             pods run with the changed value"
        );
        findings.warn(&Subject::Kafka, Reason::ChangedOnAdmission, message);
    }
}

/// Checks the configuration of each pool by the brokers' own rules.
pub(crate) fn judge_configuration(kafka: &Kafka, cluster: &Cluster, findings: &mut Findings) {
    // Such a cluster is refused already, and the brokers would blame a setting that users cannot set.
    if cluster.controller_count() == 0 {
        return;
    }
    for (pool, node) in cluster.pools.iter().filter_map(|pool| Some((pool, pool.nodes.first()?))) {
        let text = render::properties_of_node(cluster, pool, node);
        validate::judge(&text, &kafka.spec["kafka"]["config"], findings);
    }
}

/// Refuses the resource if foreign objects are in the way. Two operators managing the same nodes would be worse than
/// none.
fn refuse_foreign(cluster: &Cluster, objects: &[Object], inquiry: &Inquiry<'_>, findings: &mut Findings) {
    for key in ownership::foreign(cluster, objects, inquiry) {
        let message = format!("{key} exists and does not belong to this resource: nothing is changed while it exists");
        findings.refuse_as(&Subject::Kafka, Reason::ForeignObject, message);
    }
}
