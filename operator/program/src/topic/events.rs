//! The events about the topics of deleted KafkaTopics. A batch has a few, however many topics it has.

use std::collections::BTreeMap;

use kube::api::Api;
use kube::runtime::events::EventType;
use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_crds::raw::Kafka;
use ottla_model::finding::Reason;
use ottla_plan::prune::Waiting;
use ottla_plan::trash::{Fate, Retention, deletion_note};
use serde_json::Value;

use super::departure::Orphan;
use super::record::Record;
use crate::clusters::Key;
use crate::compact::CompactKafka;
use crate::context::Context;
use crate::report;

/// The most protected topics of a batch that get an event of their own.
const PROTECTED_MAX: usize = 10;

/// Reports deleted topics, with one event for each fate.
pub(super) async fn deleted(context: &Context, key: &Key, record: &Record, topics: &[(&Orphan, Retention)]) {
    if topics.is_empty() {
        return;
    }
    let (home, cluster) = record.cluster();
    let kafka = Api::<CompactKafka>::namespaced(context.client.clone(), home).get(cluster).await;
    let kafka = kafka.ok().map(|kafka| kafka.resource());
    let mut by_fate = BTreeMap::<_, Vec<_>>::new();
    for (orphan, retention) in topics {
        let fate = kafka.as_ref().map_or(Fate::Unknown, |kafka| Fate::of(*retention, kafka));
        by_fate.entry(fate).or_default().push((orphan.topic.as_str(), *retention));
    }
    for (fate, topics) in by_fate {
        let type_ = if fate == Fate::Kept { EventType::Normal } else { EventType::Warning };
        on_kafka(context, record, type_, "TopicsDeleted", deletion_note((home, cluster), &key.0, &topics, fate)).await;
    }
}

/// Reports that topics wait for an approval.
pub(super) async fn waiting(context: &Context, record: &Record, waiting: &Waiting) {
    let (home, cluster) = record.cluster();
    let note = waiting.message(home, cluster);
    tracing::warn!(namespace = home, cluster, "{note}");
    on_kafka(context, record, EventType::Warning, Reason::PruneWaiting.name(), note).await;
}

/// Reports topics that stay because they are protected.
pub(super) async fn protected(context: &Context, record: &Record, orphans: &[&Orphan]) {
    const REASON: &str = "TopicProtected";
    for orphan in orphans {
        let (cluster, resource, topic) = (&record.cluster().1, orphan.resource(), &orphan.topic);
        tracing::warn!(cluster, %resource, %topic, "a protected topic outlives its KafkaTopic");
    }
    if PROTECTED_MAX < orphans.len() {
        let note = format!(
            "{} topics stay, because they have {DELETION_PROTECTION_KEY}=true; create their KafkaTopics in the namespace {} \
             again to manage them",
            orphans.len(),
            orphans[0].last.namespace()
        );
        return on_kafka(context, record, EventType::Warning, REASON, note).await;
    }
    for Orphan { topic, last, .. } in orphans {
        let note = format!(
            "the topic {topic} stays, because it has {DELETION_PROTECTION_KEY}=true; create the KafkaTopic again to manage it"
        );
        report::event(context, (&last.resource()).into(), EventType::Warning, REASON, "Delete", note, None).await;
    }
}

async fn on_kafka(context: &Context, record: &Record, type_: EventType, reason: &str, note: String) {
    let (home, cluster) = record.cluster();
    let mut kafka = Box::new(Kafka::new(home, cluster, Value::Null));
    kafka.metadata.uid = Some(record.origin().kafka.clone());
    Box::pin(report::event(context, (&*kafka).into(), type_, reason, "Delete", note, None)).await;
}
