//! Plans for clusters whose resource is paused or refused. Their brokers keep running, and their topics and users are
//! still served. The rules that cannot wait follow the [last accepted](crate::accepted) spec.

mod healing;
pub(crate) mod renewal;

use ottla_crds::raw::Kafka;
use ottla_crds::{CommonStatus, Status};
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, condition, names};

use crate::model::UserController;
use crate::plan::{Action, Plan};
use crate::rules::evictions::{self, Evictions};
use crate::rules::{Pass, Steps, absences, controllers, growth, hosts, racks, removal};
use crate::settings::{KeyPattern, Settings};
use crate::{accepted, access, parts, render, status, validate};

/// Plans for a cluster whose reconciliation is paused.
pub(crate) fn plan_paused(pass: &Pass<'_>) -> Plan {
    // A pool that has outlived an earlier Kafka must no longer say that it has none.
    let unserved =
        pass.pools.iter().filter(|pool| pool.status.conditions().iter().any(|it| it.reason() == "NotServed"));
    let paused = |pool| condition::with_conditions(pool, vec![condition::paused()], pass.now);
    let pool_statuses = unserved.map(|pool| (pool.name().to_owned(), paused(*pool))).collect();
    let plan = serve(pass, Plan { status: status::paused(pass.kafka, pass.now), pool_statuses, ..Plan::default() });
    report_budget(pass, plan)
}

/// Plans for a cluster whose resources are refused. The running cluster is left as it is, apart from its repairs.
pub(crate) fn plan_refused(pass: &Pass<'_>, mut findings: Findings) -> Plan {
    pass.inquiry.withdraw_key_requests();
    let renewal = renewal::decide(pass, &mut findings);
    if renewal.is_none() {
        renewal::report_expiry(pass, &mut findings);
    }
    let healing = healing::decide(pass, &mut findings);
    let mut growing = grow_volumes(pass, &mut findings).unwrap_or_default();
    let mut plan = serve(pass, status::report(pass, None, Plan::default(), findings));
    if let Some(renewal) = renewal {
        renewal.add_to(&mut plan, pass);
    }
    if let Some(healing) = healing {
        healing.add_to(&mut plan, pass);
    }
    // A patch needs its claim as the plan saw it.
    growing.actions.retain(|action| plan.actions.iter().all(|earlier| earlier.target() != action.target()));
    plan.append(growing);
    report_budget(pass, plan)
}

/// Grows the volumes of the last accepted spec up to their present maximum, unless someone else may manage them.
fn grow_volumes(pass: &Pass<'_>, findings: &mut Findings) -> Option<Steps> {
    if findings.refusals.iter().any(|refusal| refusal.reason == Reason::ForeignObject) || !is_deployed(pass) {
        return None;
    }
    let (_, spec, _) = accepted::revalidate(pass)?;
    let mut nodes = removal::present(&spec, pass.world);
    let mut found = Findings::default();
    for pool in &mut nodes.pools {
        pool.storage_bytes_max = growth::read_max(pass, pool, &mut found);
    }
    let (_, steps) = growth::decide(pass, &spec, &nodes, &mut found);
    // The rules may have found the same for the refused spec.
    found.warnings.retain(|warning| !findings.warnings.contains(warning));
    findings.warnings.extend(found.warnings);
    Some(steps)
}

/// Adds the parts that an existing cluster needs in any state: the labels and annotations without which pods do not
/// start, the access to its brokers, and its topic and user controllers.
pub(crate) fn serve(pass: &Pass<'_>, mut plan: Plan) -> Plan {
    if !is_deployed(pass) {
        return plan;
    }
    let Pass { kafka, inquiry, settings, .. } = *pass;
    let accepted = accepted::recall(kafka, inquiry).map(|(accepted, _)| accepted);
    let in_force = accepted.as_ref().unwrap_or(kafka);
    let document = Document::new("spec", in_force.spec.json());
    let topics = validate::topics(in_force, &document.place(), settings, &mut Findings::default());
    let (topics, users) = controllers::decide(pass, topics, users(kafka, accepted.as_ref(), settings));
    plan.append(tell_pods(pass));
    Plan { access: Some(access::to_cluster(kafka.name(), kafka.namespace(), inquiry)), topics, users, ..plan }
}

/// Tells pods their racks and the addresses of their machines, which an evicted pod needs to start.
pub(crate) fn tell_pods(pass: &Pass<'_>) -> Steps {
    let unreported = &mut Findings::default();
    Steps::from_iter([racks::decide(pass, unreported), hosts::decide(pass, unreported)])
}

/// Keeps the disruption budget current, by the last accepted spec. It would otherwise stay closed after the first
/// eviction, and cover no new pod. Only the nodes of that spec matter, so it may be refused too, for example for a
/// Secret that has gone missing.
pub(crate) fn follow_budget(pass: &Pass<'_>, plan: &mut Plan) -> Option<Evictions> {
    let name = pass.kafka.name();
    let present = pass.world.named(ObjectKind::PodDisruptionBudget, &names::component(name)).map(Meta::of);
    let present = present.filter(|budget| budget.has_our_labels(name) && is_deployed(pass))?;
    let (_, spec, mut unreported) = accepted::revalidate(pass)?;
    let nodes = removal::present(&spec, pass.world);
    let (upkeep, _) = absences::decide(pass, &spec, &nodes, &mut unreported);
    let (budget, labelling) = evictions::decide(pass, &spec, &nodes, &upkeep, &mut unreported);
    let mut steps = labelling.unless_restarting(&plan.actions);
    steps.actions.append(&mut plan.actions);
    let mut wanted = render::disruption_budget(&spec, &nodes, &budget);
    parts::mark(&mut wanted);
    // Users pause a cluster to edit its objects, so their changes stay until another budget is needed.
    let is_other = Meta::of(&wanted.body).annotation(names::APPLIED) != present.annotation(names::APPLIED);
    steps.actions.extend((is_other && budget.evictions != Evictions::Fixed).then_some(Action::Apply(wanted)));
    plan.append(steps);
    Some(budget.evictions)
}

/// Follows the budget, and adds the condition that says why drains wait.
fn report_budget(pass: &Pass<'_>, mut plan: Plan) -> Plan {
    let old = &pass.kafka.status;
    let blocked = follow_budget(pass, &mut plan).and_then(|evictions| evictions.condition(old, pass.now));
    CommonStatus::edit(&mut plan.status, |status| condition::append(status, blocked, old.conditions(), pass.now));
    plan
}

/// Returns whether this operator has created the bootstrap Service for this very resource.
pub(crate) fn is_deployed(pass: &Pass<'_>) -> bool {
    let kafka = pass.kafka;
    let service = pass.world.named(ObjectKind::Service, &names::bootstrap_service(kafka.name()));
    let uid = kafka.metadata.uid.as_deref().unwrap_or_default();
    // Strimzi's Service has the same name and the same owner.
    service
        .map(Meta::of)
        .is_some_and(|it| it.has_our_labels(kafka.name()) && it.is_owned_by(uid) && !it.is_terminating())
}

/// Returns the user controller according to the last accepted spec. If that is unknown, users are served but none is
/// removed.
fn users(kafka: &Kafka, accepted: Option<&Kafka>, settings: &Settings) -> Option<UserController> {
    let read = |kafka: &Kafka| {
        validate::users(kafka, &Document::new("spec", kafka.spec.json()).place(), settings, &mut Findings::default())
    };
    match accepted {
        Some(accepted) => read(accepted),
        None => Some(UserController {
            ignored: KeyPattern::read(".*").expect("it is a regular expression"),
            ..read(kafka)?
        }),
    }
}
