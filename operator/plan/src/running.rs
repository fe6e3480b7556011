//! Plans for a cluster whose resources are accepted: runs the [rules](crate::rules), orders their steps, and reports.

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Part, Status};
use ottla_model::finding::Findings;

use crate::model::{Cluster, Listeners, Nodes, Restore, Spec};
use crate::plan::Plan;
use crate::recovery::record;
use crate::rules::certificates::{self, Certificates};
use crate::rules::evictions::{self, Evictions};
use crate::rules::logging::{self, OperatorLevels};
use crate::rules::upgrade::{self, Upgrading};
use crate::rules::{
    Pass, Steps, absences, addresses, backup, capacities, checks, client_zones, console, controllers, default_quotas,
    detached, founding, growth, guards, internal_topics, leftovers, lost_disks, metrics, orphans, pods, pool_size,
    pruning, quorums, removal, remove_volume, retention, roll, services,
};
use crate::upkeep::Upkeep;
use crate::{access, platform, render, status};

/// The results that the statuses are built from, besides the plan.
pub(crate) struct Decided {
    pub(crate) cluster: Cluster,
    pub(crate) upkeep: Upkeep,
    pub(crate) evictions: Evictions,
    pub(crate) upgrading: Upgrading,
    restore: Restore,
    /// The steps for growing volumes. They follow the statuses, because a class that cannot expand refuses them for ever.
    growing: Steps,
}

/// Runs the rules, and returns a plan without statuses. It must not be carried out if the findings include a refusal.
pub(crate) fn decide(pass: &Pass<'_>, spec: Spec, findings: &mut Findings) -> (Decided, Plan) {
    // The first rules decide the nodes, the listeners and the configuration.
    pass.inquiry.need_ports(platform::missing_ports(&spec));
    let (nodes, leaving) = removal::decide(pass, &spec, findings);
    let marking = leftovers::decide(pass, &spec, &leaving, findings);
    let (nodes, isolating) = founding::isolation::decide(pass, &spec, nodes);
    quorums::inspect(pass, &spec, &nodes, findings);
    let (upkeep, absent) = absences::decide(pass, &spec, &nodes, findings);
    let restore = backup::decide_restore(pass, &nodes);
    let balancing = capacities::decide(pass, &spec, &nodes, findings);
    let (upkeep, replacing) = lost_disks::decide(pass, &spec, &nodes, upkeep, findings);
    let (listeners, exposing) = addresses::decide(pass, &spec, &nodes, findings);
    let nodes = founding::hold_back(pass, nodes, &exposing);
    let (copies, replicating) = internal_topics::decide(pass, &spec, &nodes);
    let (may_have_default_quotas, limiting) = default_quotas::decide(pass, &spec, &nodes, findings);
    let (nodes, emptying, shrinking) = remove_volume::decide(pass, &spec, nodes, findings);
    let (spec, exempting) = crate::rules::copies::decide(pass, spec, &nodes);
    let (cluster, certificates, log_levels, issuing) = assemble(pass, spec, nodes, listeners, findings);
    let (console, admitting) = console::decide(pass, &cluster, findings);
    let (budget, labelling) = evictions::decide(pass, &cluster, &cluster.nodes, &upkeep, findings);
    let (grown, mut growing) = growth::decide(pass, &cluster, &cluster.nodes, findings);

    // The objects follow from their results.
    let records = render::Records { copies, may_have_default_quotas, console_user: console.record, restore, grown };
    let mut objects = render::objects(pass, &cluster, &certificates, &budget, &records);
    objects.extend(console.secret);
    let (objects, upgrading, checking) = upgrade::decide(pass, &cluster, &upkeep, objects, findings);
    checks::inspect(pass, &cluster, &objects, findings);
    detached::inspect(pass, &cluster.nodes, findings);
    let (objects, applying) = guards::decide(pass, &cluster, objects);

    // Removals come first in the plan, because a node may leave its ConfigMap only after it was unregistered.
    let (withdrawing, orphaned) = (founding::withdraw(pass, &leaving), orphans::decide(pass, &cluster));
    let of_topics = Steps::from_iter([replicating, exempting]);
    let of_nodes = Steps::from_iter([marking, leaving, isolating]);
    let mut steps =
        Steps::from_iter([of_nodes, withdrawing, orphaned, of_topics, shrinking, exposing, issuing, applying]);
    steps.append(pruning::decide(pass, &cluster, &objects, &steps));
    steps.append(roll::propagate_requests(pass, &cluster));
    steps.append(services::decide(pass, &cluster, findings));
    let inputs = pods::Inputs {
        objects: &objects,
        certificates: &certificates,
        upkeep: &upkeep,
        upgrading: &upgrading,
        earlier: &steps,
    };
    let (restart_at, rolling) = pods::decide(pass, &cluster, &inputs, emptying, findings);
    steps.append(rolling);
    steps.append(checking);
    steps.append(replacing.unless_restarting(&steps.actions));
    // Labels go before all else, because a setting that a broker refuses holds back the later steps on its pod. Quotas
    // and users go last, so that they hold back no restart.
    let labelling = labelling.unless_restarting(&steps.actions);
    let unguarding =
        console.after_restarts.filter(|_| guards::outdated_nodes(&cluster, &objects, pass.world).is_empty());
    let steps = Steps::from_iter([labelling, steps, absent, limiting, admitting, Steps::of(unguarding)]);
    // A patch needs its claim as the plan saw it.
    growing.actions.retain(|action| steps.actions.iter().all(|earlier| earlier.target() != action.target()));
    pool_size::inspect(pass, &cluster, &objects, findings);

    let nodes = cluster.platform.machine().map(|_| render::nodes(&cluster, &objects, pass.world));
    let (issued, events, console) = (certificates.issued, certificates.events, console.publishing);
    let mut plan =
        Plan { objects, nodes, issued, events, restart_at, log_levels, balancing, console, ..Plan::default() };
    plan.append(steps);
    (Decided { cluster, upkeep, evictions: budget.evictions, upgrading, restore, growing }, plan)
}

/// Completes a cluster whose nodes and addresses are known: decides its certificates and its configuration.
pub(crate) fn assemble(
    pass: &Pass<'_>,
    spec: Spec,
    nodes: Nodes,
    listeners: Listeners,
    findings: &mut Findings,
) -> (Cluster, Certificates, OperatorLevels, Steps) {
    let (spec, nodes, inherited_retention) = retention::decide(pass, spec, nodes, findings);
    let record = record::render(pass.kafka, pass.pools, &spec, &nodes);
    let (listeners, certificates, issuing) =
        certificates::decide(pass, &spec, &nodes, listeners, Some(&record), findings);
    let nodes = founding::hold_back(pass, nodes, &issuing);
    let (config, log_levels) = logging::decide(pass, &spec, findings);
    let (config, metrics_rules) = metrics::decide(pass, &spec, config, findings);
    let (address_zones, mapping) = client_zones::decide(pass, &spec, findings);
    let cluster = Cluster { spec, nodes, listeners, config, metrics_rules, address_zones, inherited_retention };
    (cluster, certificates, log_levels, Steps::from_iter([issuing, mapping]))
}

/// Adds the statuses to a plan, and the parts that depend on them: backups, topics, users and healing.
pub(crate) fn conclude(pass: &Pass<'_>, decided: Decided, plan: Plan, findings: Findings) -> Plan {
    let mut plan = status::report(pass, Some(&decided), plan, findings);
    let Decided { cluster, upkeep, restore, growing, .. } = decided;
    plan.append(growing);
    let (status, mut steps) = backup::decide(pass, &cluster, restore, KafkaStatus::decode(&plan.status));
    // After its deadline, a restart counts as an outage.
    steps.look_at(status::restart_deadline(&status));
    plan.append(steps);
    let (status, upkeep) = status::with_upkeep(pass, status, upkeep, &plan.waits);
    let (topics, users) = controllers::decide(pass, cluster.topics.clone(), cluster.users.clone());
    let access = access::to_cluster(&cluster.name, &cluster.namespace, pass.inquiry);
    let status = status.encode_over(&plan.status);
    Plan { status, upkeep: Some(upkeep), topics, users, access: Some(access), ..plan }
}
