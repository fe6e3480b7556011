//! The figures in the status of a Kafka: its partitions, its quorum's leader and its CAs' expiry. Each plan sets all of them
//! anew, so a figure that is unknown is absent rather than outdated.

use ottla_crds::kafka::KafkaStatus;
use ottla_model::time::text_of;
use ottla_pki::Role;
use ottla_vocabulary::Timestamp;

use crate::access::{self, Access};
use crate::question::{Answer, Health, Question};
use crate::rules::Pass;

/// Asks for the health of a cluster. Returns `None` if no broker is up, or while the question is open.
pub(crate) fn ask_health(pass: &Pass<'_>) -> Option<(Access, Health)> {
    let Pass { kafka, inquiry, .. } = *pass;
    let access = access::to_ready_brokers(kafka.name(), kafka.namespace(), inquiry)?;
    let Answer::Health(health) = inquiry.answer(Question::Health(access.clone()))? else { return None };
    Some((access, health.clone()))
}

/// Replaces the figures of a status.
pub(crate) fn set_figures(status: &mut KafkaStatus, health: Option<&Health>, expiries: &[(Role, Timestamp)]) {
    let figures = if let Some(Health::Known(figures)) = health { Some(figures) } else { None };
    status.offline_partitions = figures.and_then(|figures| figures.offline.len().try_into().ok());
    status.under_replicated_partitions = figures.and_then(|figures| figures.under_replicated.try_into().ok());
    status.quorum_leader = figures.map(|figures| figures.quorum_leader.0.into());
    let expiry = |wanted: Role| expiries.iter().find(|(role, _)| *role == wanted).map(|(_, time)| text_of(*time));
    status.cluster_ca_expiry = expiry(Role::Cluster);
    status.clients_ca_expiry = expiry(Role::Clients);
}
