//! Sets the default quotas of `spec.kafka.quotas` on the brokers.
//!
//! The pools' ConfigMaps record that default quotas may be set. So brokers are asked only in clusters that use the
//! field, the quotas are removed with the field, and other clusters keep defaults that were set by hand.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;

use crate::model::{Nodes, Spec};
use crate::plan::Action;
use crate::rules::{Pass, Steps};
use crate::{access, quotas};

/// The retry interval for brokers that did not answer.
const RETRY_MS: i64 = 10_000;

/// Decides how the default quotas change. Also returns whether brokers may have any that the operator has set.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, findings: &mut Findings) -> (bool, Steps) {
    let (world, wanted) = (pass.world, &spec.default_quotas);
    let is_recorded = world.config_maps_of(&spec.name).any(|(_, one)| one.annotation(names::DEFAULT_QUOTAS).is_some());
    let may_be_set = is_recorded || !wanted.is_empty();
    let ready = nodes.staying_brokers().find(|node| world.pod(&node.pod).is_some_and(Pod::is_ready));
    // The record is written first, so that no quota is ever set without it.
    let Some(node) = ready.filter(|_| is_recorded) else { return (may_be_set, Steps::default()) };
    let access = access::to_cluster(&spec.name, &spec.namespace, pass.inquiry);
    let again_at = Some(Timestamp(pass.now.0 + RETRY_MS));
    match pass.inquiry.default_quotas(access.clone()) {
        None => (may_be_set, Steps::default()),
        Some(Ok(present)) if present == wanted => (!wanted.is_empty(), Steps::default()),
        Some(Ok(present)) => {
            let quotas = quotas::changes(present, wanted);
            let action = Action::SetDefaultQuotas { pod: node.pod.clone(), access, quotas };
            (may_be_set, Steps { again_at, ..Steps::of([action]) })
        }
        Some(Err(why)) => {
            let message =
                format!("spec.kafka.quotas may not be in force, because the brokers do not report their quotas: {why}");
            findings.warn(&Subject::Kafka, Reason::Configuration, message);
            (may_be_set, Steps { again_at, ..Steps::default() })
        }
    }
}
