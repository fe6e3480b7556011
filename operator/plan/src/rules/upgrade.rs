//! Moves the nodes of a cluster to the [release](crate::release) of their templates.
//!
//! The restarts are those of any [roll]. This rule keeps the record, and defers the pods of the earlier
//! release while the cluster is less healthy than before, its maintenance window is closed, or its owner holds it.

mod health;
pub(crate) mod origin;

use std::collections::BTreeSet;

use ottla_crds::Condition;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{Object, ObjectKind, condition, names};
use serde_json::json;

use crate::model::{Cluster, Node};
use crate::parts;
use crate::plan::Wait;
use crate::release::{RECORD, RELEASE, Record, Release, Upgrade};
use crate::rules::{Pass, Steps, roll};
use crate::upkeep::Upkeep;

/// Annotation that users set on a cluster: the version to which it is upgraded whatever its health. A plain `true`
/// would stay in the manifest, and turn off the check of the next upgrade too.
pub const SKIP_CHECK: &str = "ottla.io/skip-upgrade-check";
/// The condition of a cluster whose nodes do not all run the operator's release.
pub const PENDING: &str = "UpgradePending";

/// The state of a cluster's upgrade.
#[derive(Debug, Default)]
pub(crate) struct Upgrading {
    /// The last version that all nodes ran. Local processes have none.
    pub(crate) completed: Option<String>,
    /// The condition [`PENDING`].
    pub(crate) condition: Option<Condition>,
    /// The pods that must not be restarted for their template now.
    pub(crate) deferred: BTreeSet<String>,
}

/// The cause that keeps an upgrade from going on.
struct Obstacle<'a> {
    reason: &'static str,
    message: String,
    deferred: Vec<&'a Node>,
    /// True if the owner has asked for it. It may last for days, and the cluster counts as settled meanwhile.
    is_pause: bool,
}

/// Decides whether an upgrade may go on, and adds the record to the objects.
pub(crate) fn decide(
    pass: &Pass<'_>,
    cluster: &Cluster,
    upkeep: &Upkeep,
    mut objects: Vec<Object>,
    findings: &mut Findings,
) -> (Vec<Object>, Upgrading, Steps) {
    let (mut upgrading, mut steps) = (Upgrading::default(), Steps::default());
    if cluster.platform.machine().is_some() {
        return (objects, upgrading, steps);
    }
    let (revisions, behind) = (revisions(&objects), behind(pass, cluster, &objects));
    let mut record = advance(pass, cluster, &revisions);
    let is_edited = record.upgrade.as_ref().is_some_and(|upgrade| !upgrade.revisions.is_subset(&revisions));
    let is_checked = is_checked(pass, &record, findings);
    let obstacle = record.upgrade.as_ref().and_then(|upgrade| {
        let unhealthy = is_checked.then(|| check(pass, cluster, upkeep, &record, &behind)).flatten();
        unhealthy.or_else(|| pause(pass, cluster, &record, upgrade, &behind))
    });
    let is_starting = |node: &Node| !pass.world.pod(&node.pod).is_some_and(Pod::is_up) && !upkeep.is_emptied(&node.pod);
    upgrading.condition = match obstacle {
        Some(Obstacle { reason, message, deferred, is_pause }) => {
            // The owner's change may be the repair of a pod that cannot start.
            let is_stuck = |name: &String| pass.world.pod(name).is_some_and(|pod| roll::cannot_start(pod, pass.now));
            let pods = deferred.iter().map(|node| node.pod.clone());
            upgrading.deferred = pods.filter(|pod| !(is_edited && is_stuck(pod))).collect();
            steps.waits.extend((is_edited || !is_pause).then(|| Wait::Upgrade(message.clone())));
            Some(condition::holding(PENDING, reason, &message))
        }
        None if record.upgrade.is_some() && (!behind.is_empty() || started(cluster).any(is_starting)) => {
            let (all, version) = (started(cluster).count(), &record.current.version);
            let message = format!("{} of {all} nodes have been restarted for release {version}", all - behind.len());
            Some(condition::holding(PENDING, "Upgrading", &message))
        }
        None => {
            record.upgrade = None;
            available(pass, cluster)
        }
    };
    upgrading.completed = Some(record.completed().version.clone());
    let key = ObjectKind::Service.named(names::brokers_service(&cluster.name));
    let service = objects.iter_mut().find(|object| object.key == key).expect("every cluster has a headless Service");
    service.body["metadata"]["annotations"][RECORD] = json!(record).to_string().into();
    parts::mark(service);
    (objects, upgrading, steps)
}

/// Returns the record with the wanted release as its current one.
fn advance(pass: &Pass<'_>, cluster: &Cluster, revisions: &BTreeSet<String>) -> Record {
    let wanted = cluster.release.wanted.clone();
    let Some(mut record) = cluster.release.record.clone() else { return Record::new(wanted) };
    if record.current != wanted {
        let before = (*record.completed() != wanted).then(|| health::at_start(pass, cluster));
        return record.advance(wanted, revisions.clone(), before);
    }
    if let Some(upgrade) = &mut record.upgrade {
        upgrade.before = upgrade.before.take().map(|before| health::refresh(pass, cluster, before));
    }
    record
}

fn revisions(objects: &[Object]) -> BTreeSet<String> {
    let templates = objects.iter().map(|object| StatefulSet::of(&object.body).template());
    templates.filter_map(|template| template.annotation(names::REVISION).map(str::to_owned)).collect()
}

/// Returns the nodes that have yet to restart for the wanted release. With `spec.kafka.image`, two releases can have
/// the same template.
fn behind<'a>(pass: &Pass<'_>, cluster: &'a Cluster, objects: &[Object]) -> Vec<&'a Node> {
    let is_behind = |pod: Pod<'_>| !cluster.release.wanted.runs_in(pod) && !roll::is_current(pod, objects);
    started(cluster).filter(|node| pass.world.pod(&node.pod).is_some_and(is_behind)).collect()
}

fn started(cluster: &Cluster) -> impl Iterator<Item = &Node> {
    cluster.nodes.pools.iter().flat_map(|pool| pool.nodes.iter().take(pool.started))
}

fn is_checked(pass: &Pass<'_>, record: &Record, findings: &mut Findings) -> bool {
    let (skipped, version) = (pass.kafka.annotation(SKIP_CHECK), record.current.version.as_str());
    if let Some(other) = skipped.filter(|skipped| *skipped != version && record.upgrade.is_some()) {
        let message = format!(
            "the annotation {SKIP_CHECK} must be the version of this upgrade, {version} (got {other:?}); the check applies"
        );
        findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
    skipped != Some(version)
}

/// Checks that the cluster is as healthy as before, once a node has been restarted.
fn check<'a>(
    pass: &Pass<'_>,
    cluster: &Cluster,
    upkeep: &Upkeep,
    record: &Record,
    behind: &[&'a Node],
) -> Option<Obstacle<'a>> {
    let before = record.upgrade.as_ref()?.before.as_ref()?;
    let upgraded = Vec::from_iter(started(cluster).filter(|node| !behind.contains(node)));
    let created = |node: &&Node| pass.world.pod(&node.pod).map_or(Some(pass.now), |pod| pod.created());
    let last_start_ms = upgraded.iter().map(created).max()?.unwrap_or_default().0.max(before.time_ms);
    // A crash stays in the status of its pod, and must not keep the last node's upgrade from ever ending.
    let crash = upgraded.iter().find_map(|node| health::crash(pass, node)).filter(|_| !behind.is_empty());
    let has_failed = crash.is_some() || last_start_ms + roll::RECOVERY_MS <= pass.now.0;
    let (why, version) = (crash.or_else(|| health::decline(pass, cluster, upkeep, before))?, &record.current.version);
    // The new release may be the cure for a node that has been down all along.
    let is_still_down =
        |node: &Node| before.down.contains(&node.id.0) && !pass.world.pod(&node.pod).is_some_and(Pod::is_ready);
    let deferred = behind.iter().copied().filter(|node| !is_still_down(node)).collect();
    if !has_failed {
        let message = format!("the upgrade to {version} goes on once the cluster is as healthy as before: {why}");
        return Some(Obstacle { reason: "Checking", message, deferred, is_pause: false });
    }
    let message = format!(
        "the upgrade to {version} has stopped after {} of {} nodes, because {why}; to go on, remove the cause or set the \
         annotation {SKIP_CHECK} to {version}; {}",
        upgraded.len(),
        upgraded.len() + behind.len(),
        way_back(pass, record)
    );
    Some(Obstacle { reason: "CheckFailed", message, deferred, is_pause: false })
}

/// Interrupts an upgrade that the owner holds, or whose window has closed.
fn pause<'a>(
    pass: &Pass<'_>,
    cluster: &Cluster,
    record: &Record,
    upgrade: &Upgrade,
    behind: &[&'a Node],
) -> Option<Obstacle<'a>> {
    if behind.is_empty() || upgrade.before.is_none() || record.current.precedes(&upgrade.from.version) {
        return None;
    }
    let version = &record.current.version;
    let (reason, until) = match cluster.release.requested {
        None => ("Held", format!("you set the annotation {RELEASE} to {version}")),
        Some(_) if cluster.release.is_outside_window => {
            ("OutsideWindow", "the next of spec.maintenanceTimeWindows".to_owned())
        }
        Some(_) => return None,
    };
    let (left, back) = (behind.len(), way_back(pass, record));
    let message = format!("the upgrade to {version} has {left} node(s) left, and pauses until {until}; {back}");
    Some(Obstacle { reason, message, deferred: behind.to_vec(), is_pause: true })
}

fn way_back(pass: &Pass<'_>, record: &Record) -> String {
    match record.way_back(pass.settings) {
        Some(version) => format!("to go back, set the annotation {RELEASE} to {version}"),
        None => "to go back, undo the change of the operator".to_owned(),
    }
}

/// Returns the condition for an upgrade that has not begun.
fn available(pass: &Pass<'_>, cluster: &Cluster) -> Option<Condition> {
    let (current, own) = (&cluster.release.wanted, Release::of_operator(pass.settings));
    let (reason, next, how) = match cluster.release.requested.as_ref().filter(|next| *next != current) {
        Some(next) => {
            ("OutsideWindow", next, "the upgrade begins in the next of spec.maintenanceTimeWindows".to_owned())
        }
        None if own == *current => return None,
        None if own.version == current.version => {
            ("Held", &own, format!("to apply that, set the annotation {RELEASE} to follow"))
        }
        None => ("Held", &own, format!("to upgrade, set the annotation {RELEASE} to {}", own.version)),
    };
    let offer = match next.version == current.version {
        true => "the operator's image, or a setting for it, has changed".to_owned(),
        false => format!("{} is available", next.version),
    };
    Some(condition::holding(PENDING, reason, &format!("the nodes run release {}, and {offer}; {how}", current.version)))
}
