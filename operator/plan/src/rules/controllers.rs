//! Tells the controllers of topics and users about the state of their cluster.

use ottla_crds::Part;
use ottla_crds::kafka::KafkaStatus;
use ottla_pki::Role;
use serde_json::Value;

use crate::model::{TopicController, UserController};
use crate::rules::{Pass, backup, certificates, guards};
use crate::{hibernation, prune};

/// Adds the CA keys that the nodes trust, whether they all check rights, the settings and passwords that a restore has
/// written, and the answers to prunes.
pub(crate) fn decide(
    pass: &Pass<'_>,
    topics: Option<TopicController>,
    users: Option<UserController>,
) -> (Option<TopicController>, Option<UserController>) {
    let (restored_settings, restored) = backup::restored(pass);
    let trust = certificates::carried_by_pods(pass.kafka.name(), Role::Clients, pass.world).into_values().collect();
    let prunes = prune::Answers::of(pass.kafka);
    let topics = topics.map(|topics| TopicController { restored: restored_settings, prunes, ..topics });
    let has_tenants = users.as_ref().is_some_and(|users| users.tenants.namespaces().next().is_some());
    let tenants_wait = has_tenants && guards::lack_authorization(pass.kafka.name(), pass.world);
    (topics, users.map(|users| UserController { trust, restored, tenants_wait, ..users }))
}

/// Returns whether topics and users must wait, because the brokers hibernate or are being restored. `status` is the
/// planned one.
pub(crate) fn are_dormant(pass: &Pass<'_>, status: &Value) -> bool {
    let status = &KafkaStatus::decode(status);
    hibernation::is_dormant(pass.kafka.name(), status, pass.world)
        || backup::is_restoring(pass.kafka, status, pass.world)
}
