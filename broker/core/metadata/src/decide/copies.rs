//! The copies of a topic for which neither its creator nor `default.replication.factor` names a replication factor.
//!
//! Kafka keeps one. Here the topic gets up to three, and with three its own `min.insync.replicas`. A cluster-wide minimum
//! would also apply to existing topics, and those with two replicas would refuse writes during every restart.

use ottla_vocabulary::TopicName;

use super::configs::MIN_ISR;
use super::effective::effective_topic_value;
use super::{Context, topic_policy};
use crate::image::Settings;

/// The replicas that keep a topic both writable and safe while one broker is down.
const REPLICAS: usize = 3;
const IN_SYNC_MIN: usize = 2;

/// Returns the replication factor. A broker that is down counts, or a restart would weaken the topics created during it.
pub(super) fn replication_factor(context: Context<'_>, name: &TopicName, partitions: usize) -> i16 {
    let emptied = &context.config.ottla.emptied;
    let brokers = context.image.cluster.brokers.values();
    let staying = brokers.filter(|broker| broker.has_uncordoned_directory() && !emptied.has_broker(broker.id));
    let allowed = topic_policy::replicas_max(context, name, partitions).unwrap_or(REPLICAS);
    staying.count().max(awaited_brokers(context)).min(allowed).clamp(1, REPLICAS) as i16
}

/// Returns the number of brokers that a new cluster waits for, so that an early topic does not keep one copy for good. An
/// explicit factor for the offsets topic announces them. A broker that is the whole quorum may stay alone, unless it lets
/// other voters join.
fn awaited_brokers(context: Context<'_>) -> usize {
    let Context { config, image, .. } = context;
    let is_new = image.topics.by_text("__consumer_offsets").is_none();
    let is_whole_quorum = image.cluster.controllers.keys().all(|id| *id == config.node_id);
    let may_stay_alone = config.roles.broker && is_whole_quorum && !config.quorum.auto_join;
    if is_new && !may_stay_alone && config.values.is_set("offsets.topic.replication.factor") {
        config.offsets.replication_factor as usize
    } else {
        0
    }
}

/// Adds the minimum ISR to the settings of a topic with so many replicas, unless somebody has chosen one. With a
/// single active broker, the topic would be unwritable from the start, and for good if the others have been retired.
pub(super) fn add_minimum(context: Context<'_>, name: &TopicName, replicas: usize, settings: &mut Settings) {
    // A cluster-wide 1 is no choice, because the controller writes it when it enables eligible leader replicas.
    let inherited = effective_topic_value(context, name, MIN_ISR).and_then(|text| text.parse::<usize>().ok());
    let is_chosen = context.config.layers.file.contains(MIN_ISR) || Some(IN_SYNC_MIN) <= inherited;
    let active = context.image.cluster.brokers.values().filter(|broker| broker.is_active());
    if replicas == REPLICAS && !is_chosen && IN_SYNC_MIN <= active.count() {
        settings.entry(MIN_ISR.to_owned()).or_insert_with(|| IN_SYNC_MIN.to_string());
    }
}
