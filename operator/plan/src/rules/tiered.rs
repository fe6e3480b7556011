//! Refuses the removal of tiered storage while topics use it, because their remote records would become unreadable.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;

use crate::access;
use crate::model::{Cluster, Spec};
use crate::question::{Answer, Question};
use crate::rules::Pass;

pub(crate) const ENABLED: &str = "remote.log.storage.system.enable";
/// The most topics that a message names.
const NAMED_MAX: usize = 5;

pub(crate) fn is_enabled(spec: &Spec) -> bool {
    spec.draft.config.get(ENABLED).is_some_and(|value| value == "true")
}

/// Asks the brokers for their tiered topics, if their files have a store and the resource no longer has.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) {
    if is_enabled(cluster) {
        return;
    }
    let (world, inquiry, enabling) = (pass.world, pass.inquiry, format!("{ENABLED}=true"));
    let mut files = world.config_maps_of(&cluster.name).flat_map(|(_, config)| config.entries());
    let was_enabled = files.any(|(_, text)| text.lines().any(|line| line == enabling));
    let mut brokers = cluster.nodes.brokers();
    // If no broker is ready, the section itself may be the cause. Removing it deletes nothing.
    if !was_enabled || !brokers.any(|node| world.pod(&node.pod).is_some_and(Pod::is_ready)) {
        return;
    }
    let question = Question::TieredTopics(access::to_cluster(&cluster.name, &cluster.namespace, inquiry));
    let Some(Answer::TieredTopics(answer)) = inquiry.answer(question) else { return };
    let why = match answer.as_deref() {
        Ok([]) => return,
        Ok(topics) => format!(
            "while topics have remote.storage.enable=true (found {}, such as {}); restore it, or delete these topics \
             or disable their tiering",
            topics.len(),
            topics[..topics.len().min(NAMED_MAX)].join(", ")
        ),
        Err(why) => format!("until the brokers confirm that no topic uses it ({why}); restore it, or wait"),
    };
    let message = format!("spec.kafka.tieredStorage cannot be removed {why}");
    findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
}
