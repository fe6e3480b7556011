//! Orders the steps for running pods: the changes in place, and the next restart.

use std::collections::BTreeSet;

use ottla_model::finding::Findings;
use ottla_model::{Object, ObjectKey};
use ottla_vocabulary::Timestamp;

use crate::model::Cluster;
use crate::plan::{Action, Wait};
use crate::rules::certificates::{Certificates, loaded};
use crate::rules::remove_volume::Emptying;
use crate::rules::upgrade::Upgrading;
use crate::rules::{
    Pass, Steps, failure_domains, hosts, internal_topics, racks, reconfigure, relabel, resources, roll,
};
use crate::upkeep::Upkeep;

/// The earlier results that the steps for pods depend on.
pub(crate) struct Inputs<'a> {
    pub(crate) objects: &'a [Object],
    pub(crate) certificates: &'a Certificates,
    pub(crate) upkeep: &'a Upkeep,
    pub(crate) upgrading: &'a Upgrading,
    /// The steps for all other objects. No pod is restarted while they change something that it needs.
    pub(crate) earlier: &'a Steps,
}

/// Decides the steps for running pods. Also returns the time of the restarts that an upgrade of the operator defers.
pub(crate) fn decide(
    pass: &Pass<'_>,
    cluster: &Cluster,
    inputs: &Inputs<'_>,
    emptying: Emptying,
    findings: &mut Findings,
) -> (Option<Timestamp>, Steps) {
    let pending = pending(pass, cluster, inputs.earlier);
    let loading = loaded::decide(pass, cluster, inputs.certificates, &pending);
    let (mut restarts, configuring) = reconfigure::decide(pass, cluster, findings);
    let founding = &cluster.founding;
    let is_outdated =
        pass.world.pod(&founding.founder).is_some_and(|pod| Some(pod.uid()) == founding.outdated.as_deref());
    let outdated = is_outdated.then(|| founding.founder.clone());
    if let Some(founder) = &outdated {
        restarts.entry(founder.clone()).or_default();
    }
    let is_by_rack = roll::rack::is_requested(pass, cluster, findings);
    let occupied = &emptying.occupied | &cluster.nodes.possibly_occupied;
    let deferred = inputs.upgrading.deferred.clone();
    let (resizes, resizing) = resources::decide(pass, cluster, inputs.objects);
    let causes = roll::Inputs { pending, restarts, occupied, outdated, deferred, resizes, is_by_rack };
    let (restart_at, rolling) = roll::decide(pass, cluster, inputs.objects, inputs.upkeep, &causes);
    let mut steps = Steps::from_iter([
        relabel::decide(pass, cluster),
        racks::decide(pass, findings),
        failure_domains::decide(pass, cluster, findings),
        hosts::decide(pass, findings),
        Steps::of(loading.actions),
        Steps::of(emptying.moves),
        resizing,
        // Settings come last: once a broker refuses one, no further action on its pod is tried.
        configuring,
    ]);
    // A pod that restarts gets all of these changes at its next start.
    let restarts = rolling.actions.iter().filter(|action| matches!(action, Action::RestartPod { .. }));
    let restarted: BTreeSet<ObjectKey> = restarts.map(Action::target).collect();
    steps.actions.retain(|action| !restarted.contains(&action.target()));
    steps.append(rolling);
    steps.waits.extend(loading.waits);
    (restart_at, steps)
}

/// Returns the objects that are about to change.
fn pending(pass: &Pass<'_>, cluster: &Cluster, earlier: &Steps) -> BTreeSet<ObjectKey> {
    let gone =
        earlier.waits.iter().filter_map(|wait| if let Wait::Gone(key) = wait { Some(key.clone()) } else { None });
    let is_first = internal_topics::precede_restarts(&cluster.nodes, pass.world, pass.now);
    let awaited = earlier.actions.iter().filter(|action| is_first || !action.is_for_cluster());
    awaited.map(Action::target).chain(gone).collect()
}
