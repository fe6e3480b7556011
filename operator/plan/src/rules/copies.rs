//! Gives a cluster of three or more brokers a `min.insync.replicas` of 2, unless its owner has set the key.
//!
//! The setting also applies to existing topics. Brokers cap it at a partition's replicas, so a topic with one replica is
//! unaffected, but one with two would refuse writes during every restart. So a cluster that was founded with less gets it
//! only once every partition can spare a replica, and keeps it from then on. Its configuration files are the record. An
//! adoption does not run [`decide`], so the setting never changes while Apache Kafka runs a node.
//!
//! The replication factor is left to the controllers, which derive it from the brokers. They read
//! `default.replication.factor` only at startup, so a derived value would be outdated after scaling.

use ottla_config::topic_policy::REPLICAS_MAX;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;

use crate::model::{Nodes, Spec};
use crate::question::ObservedPartition;
use crate::release::{Change, RELEASE};
use crate::rules::Pass;
use crate::{access, validate};

const MINIMUM: &str = "min.insync.replicas";
const FACTOR: &str = "default.replication.factor";
/// The keys by which an owner can ask for two replicas as a rule.
const FACTORS: [&str; 3] = [FACTOR, "offsets.topic.replication.factor", REPLICAS_MAX];
/// The replicas that must have a record. One more keeps a partition writable during a restart.
const IN_SYNC_MIN: usize = 2;

/// Sets the minimum for a cluster that is new or has it already. Warns of the defaults of a release without it.
pub(crate) fn complete(pass: &Pass<'_>, spec: &mut Spec, findings: &mut Findings) {
    if !spec.release.wanted.has(Change::ThreeCopies) {
        warn_of_one_copy(pass, spec, findings);
    }
    if !is_wanted(pass, spec) {
        return;
    }
    let files = pass.world.config_maps_of(&spec.name).flat_map(|(_, config)| config.entries());
    let mut lines = files.flat_map(|(_, text)| text.lines());
    let has_it = match lines.find_map(|line| line.strip_prefix(MINIMUM)?.strip_prefix('=')) {
        Some(present) => present.parse().is_ok_and(|present: usize| IN_SYNC_MIN <= present),
        None => spec.founding.is_allowed,
    };
    if has_it {
        spec.draft.config.insert(MINIMUM.to_owned(), IN_SYNC_MIN.to_string());
    }
}

/// Raises the minimum of a running cluster, if that leaves every partition a replica to spare.
pub(crate) fn decide(pass: &Pass<'_>, mut spec: Spec, nodes: &Nodes, findings: &mut Findings) -> Spec {
    let is_raised = spec.draft.config.get(MINIMUM) == Some(&IN_SYNC_MIN.to_string());
    // While a broker is missing, new topics may get two replicas.
    let are_ready = nodes.staying_brokers().all(|node| pass.world.pod(&node.pod).is_some_and(Pod::is_ready));
    if is_raised || !is_wanted(pass, &spec) || !are_ready {
        return spec;
    }
    let access = access::to_cluster(&spec.name, &spec.namespace, pass.inquiry);
    let Some(Ok(assignments)) = pass.inquiry.assignments(access) else { return spec };
    let is_moving = |partition: &ObservedPartition| assignments.moving.contains(&partition.name);
    let mut affected =
        assignments.partitions.iter().filter(|one| one.in_sync_min < IN_SYNC_MIN && 1 < one.replicas.len());
    if affected.clone().all(|one| IN_SYNC_MIN < one.in_sync.len() && !is_moving(one)) {
        spec.draft.config.insert(MINIMUM.to_owned(), IN_SYNC_MIN.to_string());
        return spec;
    }
    // Anything else ends by itself, and the operator gives the internal topics their third replica.
    let stays = |one: &&ObservedPartition| one.replicas.len() == 2 && !is_moving(one) && !one.name.starts_with("__");
    if let Some(partition) = affected.find(stays) {
        let message = format!(
            "{} is not set and stays at 1, because topic {} has two replicas, and would refuse writes during a restart; \
             give such topics three replicas, or set the key",
            path(MINIMUM),
            partition.topic()
        );
        findings.warn(&Subject::Kafka, Reason::MinInSyncReplicas, message);
    }
    spec
}

fn is_wanted(pass: &Pass<'_>, spec: &Spec) -> bool {
    // A placeholder may stand for two.
    let may_be_two = |text: &String| !text.trim().parse().is_ok_and(|factor: usize| factor != 2);
    spec.release.wanted.has(Change::ThreeCopies)
        && !is_given(pass, MINIMUM)
        && IN_SYNC_MIN < broker_count(spec)
        && !FACTORS.iter().filter_map(|key| spec.draft.config.get(*key)).any(may_be_two)
}

fn warn_of_one_copy(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) {
    let unsafe_defaults = [
        (Reason::DefaultReplicationFactor, FACTOR, 1, "new topics have one replica unless they ask for more"),
        (Reason::MinInSyncReplicas, MINIMUM, 2, "records are acknowledged even while only one broker has them"),
    ];
    for (reason, key, brokers_max, consequence) in unsafe_defaults {
        if brokers_max < broker_count(spec) && !is_given(pass, key) {
            let message = format!(
                "{} is not set: in release {}, {consequence}; set the key, or upgrade with the annotation {RELEASE}",
                path(key),
                spec.release.wanted.version
            );
            findings.warn(&Subject::Kafka, reason, message);
        }
    }
}

fn broker_count(spec: &Spec) -> usize {
    spec.draft.pools.iter().filter(|pool| pool.is_broker && !pool.drops_broker_role).map(|pool| pool.wanted).sum()
}

fn is_given(pass: &Pass<'_>, key: &str) -> bool {
    pass.kafka.spec.cluster().setting(key).is_some()
}

fn path(key: &str) -> ottla_crds::Path {
    validate::field(&["spec", "kafka", "config", key])
}
