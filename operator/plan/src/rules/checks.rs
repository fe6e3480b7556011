//! Checks the rendered objects before anything is applied.

use ottla_crds::raw::Kafka;
use ottla_model::Object;
use ottla_model::finding::{Findings, Reason, Subject};

use crate::model::Cluster;
use crate::rules::{Pass, ownership, resizing, tiered};
use crate::{difference, inspect, release, render, validate};

/// Checks the rendered objects against each other, against the brokers' configuration rules, and against the world.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, objects: &[Object], findings: &mut Findings) {
    // Two operators managing the same nodes would be worse than none.
    for key in ownership::foreign(cluster, &cluster.nodes, objects, pass.inquiry) {
        let message = format!("{key} exists and does not belong to this resource: nothing is changed while it exists");
        findings.refuse_as(&Subject::Kafka, Reason::ForeignObject, message);
    }
    judge_configuration(pass.kafka, cluster, findings);
    release::inspect(pass, cluster, findings);
    tiered::inspect(pass, cluster, findings);
    resizing::inspect(pass, cluster, findings);
    for fault in inspect::inspect(objects) {
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, fault);
    }
    for (key, field) in difference::changed_on_admission(objects, pass.world) {
        let message = format!(
            "{key}: {field} is not as the operator writes it, because a webhook or policy of the Kubernetes cluster changes it; \
             pods run with the changed value"
        );
        findings.warn(&Subject::Kafka, Reason::ChangedOnAdmission, message);
    }
}

/// Checks the configuration of each pool by the brokers' own rules.
pub(crate) fn judge_configuration(kafka: &Kafka, cluster: &Cluster, findings: &mut Findings) {
    // Such a cluster is refused already, and the brokers would blame a setting that users cannot set.
    if cluster.nodes.controller_count() == 0 {
        return;
    }
    for (pool, node) in cluster.nodes.pools.iter().filter_map(|pool| Some((pool, pool.nodes.first()?))) {
        let text = render::properties_of_node(cluster, pool, node);
        validate::judge(&text, kafka.spec.cluster(), findings);
    }
}
