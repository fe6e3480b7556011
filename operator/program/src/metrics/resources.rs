//! The number and the state of custom resources.
//!
//! The series `strimzi_*_resource_info` are those that Strimzi's example configures in kube-state-metrics, with the labels
//! that its alerts query. So these alerts work without that program.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{CommonStatus, Condition, Kind, Marker, Part};
use ottla_metrics::Page;
use ottla_model::hibernation::HIBERNATED;
use ottla_model::{names, tenancy};
use ottla_plan::rules::backup::{BACKED_UP, BACKUP_TO};
use serde_json::Value;

use crate::compact::CompactResource;

/// The annotation that makes a KafkaRebalance a template.
const TEMPLATE: &str = "strimzi.io/rebalance-template";

/// An existing resource.
pub(crate) struct Present {
    namespace: String,
    name: String,
    is_paused: bool,
    is_template: bool,
    /// True for the topics and users of a tenant.
    is_tenants: bool,
    wants_backups: bool,
    /// True for a Kafka with a phase, which Strimzi does not write.
    is_ours: bool,
    /// Its conditions, without their messages and times.
    conditions: Box<[Condition]>,
}

impl Present {
    /// Reads the state of a resource.
    pub(crate) fn of<K: Marker>(resource: &CompactResource<K>) -> Present {
        let text = resource.status_text().unwrap_or("{}");
        // Each scrape reads thousands of statuses, so this builds no `Value` and skips all other fields.
        let status: CommonStatus = serde_json::from_str(text).unwrap_or_default();
        let shorten = |condition: Condition| Condition { message: None, last_transition_time: None, ..condition };
        Present {
            namespace: resource.namespace().to_owned(),
            name: resource.name().to_owned(),
            is_paused: resource.is_paused() || names::is_true(resource.annotation(names::PAUSE)),
            is_template: names::is_true(resource.annotation(TEMPLATE)),
            is_tenants: resource.cluster().is_some_and(|cluster| tenancy::split(cluster).0.is_some()),
            wants_backups: resource.annotation(BACKUP_TO).is_some(),
            is_ours: K::KIND == Kind::Kafka
                && text.parse::<Value>().is_ok_and(|json| KafkaStatus::decode(&json).phase.is_some()),
            conditions: status.conditions.unwrap_or_default().into_iter().map(shorten).collect(),
        }
    }

    /// Returns the status of a condition; empty if the resource lacks it.
    fn status(&self, wanted: &str) -> &str {
        self.conditions.iter().find(|condition| condition.kind() == wanted).map_or("", Condition::status)
    }
}

pub(super) fn render(page: &mut Page, kind: Kind, resources: &[Present]) {
    // A pool repeats the readiness of its Kafka, and a rebalance is ready only once it is over.
    let has_readiness = !matches!(kind, Kind::KafkaNodePool | Kind::KafkaRebalance);
    let mut counts = BTreeMap::<&str, [u64; 3]>::new();
    for resource in resources {
        let is_ready = resource.status("Ready") == "True";
        let should_be_ready = !resource.is_paused && resource.status(HIBERNATED) != "True";
        let [all, paused, not_ready] = counts.entry(&resource.namespace).or_default();
        *all += 1;
        *paused += u64::from(resource.is_paused);
        *not_ready += u64::from(should_be_ready && !is_ready);
        if has_readiness && should_be_ready && !matches!(kind, Kind::KafkaTopic | Kind::KafkaUser) {
            page.add("ottla_resource_ready", &[kind.name(), &resource.namespace, &resource.name], is_ready);
        }
        // A paused or rejected cluster accepts records but takes no backups, so it counts as failing.
        if kind == Kind::Kafka && resource.wants_backups && resource.status(HIBERNATED) != "True" {
            page.add("ottla_backed_up", &[&resource.namespace, &resource.name], resource.status(BACKED_UP) == "True");
        }
        if kind == Kind::Kafka && resource.is_ours {
            render_conditions(page, resource);
        }
        // Metrics need no login, so other tenants would learn the name.
        if !resource.is_tenants {
            render_info(page, kind, resource);
        }
    }
    for (namespace, [all, paused, not_ready]) in counts {
        page.add("strimzi_resources", &[kind.name(), namespace], all);
        page.add("strimzi_resources_paused", &[kind.name(), namespace], paused);
        if has_readiness {
            page.add("ottla_resources_not_ready", &[kind.name(), namespace], not_ready);
        }
    }
}

fn render_conditions(page: &mut Page, kafka: &Present) {
    // Several warnings may have the same reason, and a series must appear only once.
    let holding = kafka.conditions.iter().filter(|condition| condition.is_true());
    let distinct: BTreeSet<(&str, &str)> = holding.map(|condition| (condition.kind(), condition.reason())).collect();
    for (kind, reason) in distinct {
        page.add("ottla_cluster_condition", &[&kafka.namespace, &kafka.name, kind, reason], 1);
    }
}

fn render_info(page: &mut Page, kind: Kind, resource: &Present) {
    let name = match kind {
        Kind::Kafka => "strimzi_kafka_resource_info",
        Kind::KafkaNodePool => "strimzi_kafka_node_pool_resource_info",
        Kind::KafkaTopic => "strimzi_kafka_topic_resource_info",
        Kind::KafkaUser => "strimzi_kafka_user_resource_info",
        Kind::KafkaConnect => "strimzi_kafka_connect_resource_info",
        Kind::KafkaConnector => "strimzi_kafka_connector_resource_info",
        Kind::KafkaMirrorMaker2 => "strimzi_kafka_mm2_resource_info",
        Kind::KafkaAccess => "strimzi_kafka_access_resource_info",
        Kind::KafkaRebalance => "strimzi_kafka_rebalance_resource_info",
        _ => return,
    };
    let deprecated = resource.conditions.iter().find(|condition| condition.reason() == "DeprecatedFields");
    let deprecated = deprecated.map_or("", Condition::kind);
    let mut labels =
        vec![&*resource.name, &resource.namespace, resource.status("Ready"), resource.status("Warning"), deprecated];
    if kind == Kind::KafkaRebalance {
        let template = if resource.is_template { "true" } else { "" };
        labels.extend([resource.status("ProposalReady"), resource.status("Rebalancing"), template]);
    }
    page.add(name, &labels, 1);
}
