//! Replaces brokers that have outlived the metadata log of an ephemeral cluster. Such a cluster is founded again when its
//! controllers are lost (see `founding`). A broker of another pool still has a copy of the old log, which conflicts with
//! the new one, and only a new pod has an empty volume.
//!
//! Each broker's pod records which log it follows. Creation times would not show this: a controller can also be younger
//! than the brokers because it has taken the log over from another one.

use ottla_model::view::Pod;
use ottla_model::{ObjectKind, names};

use crate::model::Cluster;
use crate::plan::Action;
use crate::rules::{Pass, Steps, founding};

/// The value of [`names::METADATA_LOG`] while the log does not depend on a single pod.
const SHARED: &str = "shared";

/// Records the current metadata log on the pods of brokers, and deletes those that follow a lost one.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster) -> Steps {
    // On one machine, ephemeral volumes outlive restarts.
    if cluster.platform.machine().is_some() || cluster.nodes.pools.iter().any(founding::has_disk) {
        return Steps::default();
    }
    let living = |name: &str| pass.world.pod(name).filter(|pod| !pod.is_terminating());
    let founding = &cluster.founding;
    // A log is named after its pod until a second controller has it, however many are wanted. Otherwise a scale-up
    // would hide the loss of the only controller.
    let log = match living(&founding.founder) {
        Some(pod) if founding.is_alone => Some(pod.uid()),
        None if founding.is_alone => return Steps::default(),
        _ => founding.founded_on.as_deref().map(|record| founding::only_holder(record).unwrap_or(SHARED)),
    };
    let brokers = cluster.nodes.pools.iter().filter(|pool| !pool.is_controller).flat_map(|pool| &pool.nodes);
    Steps::of(brokers.filter_map(|node| decide_for_pod(&node.pod, living(&node.pod)?, log)))
}

/// Returns the next step for one broker. `log` is absent while the cluster is being founded.
fn decide_for_pod(name: &str, pod: Pod<'_>, log: Option<&str>) -> Option<Action> {
    let (key, followed) = (ObjectKind::Pod.named(name), pod.annotation(names::METADATA_LOG));
    if followed == log {
        return None;
    }
    // A log stays the same when controllers join or leave.
    let is_lost = followed.is_some_and(|followed| log.is_none_or(|log| followed != SHARED && log != SHARED));
    Some(if is_lost {
        Action::Delete { key, uid: pod.uid().to_owned() }
    } else {
        Action::Annotate { key, annotation: names::METADATA_LOG, value: log.map(str::to_owned) }
    })
}
