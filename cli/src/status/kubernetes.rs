//! `ottla status --kubernetes`: lists the Kafka resources with their releases and pending upgrades.

use anyhow::{Context, Result};
use ottla_crds::raw::Kafka;
use ottla_crds::{Condition, Status};
use ottla_plan::rules::upgrade;
use serde_json::{Value, json};

use crate::clusters::readiness;
use crate::kubectl::Kubectl;
use crate::output::{Output, Table};

/// Prints the clusters of one namespace, or of all.
///
/// # Errors
/// If kubectl fails.
pub(super) fn run(namespace: Option<&str>, output: Output) -> Result<()> {
    let kubectl = Kubectl { namespace: namespace.unwrap_or_default() };
    let listed = kubectl.list(&["kafkas.kafka.strimzi.io", &format!("--all-namespaces={}", namespace.is_none())])?;
    let kafkas: Vec<Kafka> = serde_json::from_value(listed.into()).context("read the Kafka resources")?;
    let table = Table::new("namespace kafka status brokers release upgrade message", kafkas.iter().map(row));
    output.table(&table, "There are no Kafka resources.");
    Ok(())
}

fn row(kafka: &Kafka) -> Value {
    let (status, (state, trouble)) = (&kafka.status, readiness(kafka));
    let pending = status.condition(upgrade::PENDING);
    let messages = Vec::from_iter(trouble.as_deref().into_iter().chain(pending.and_then(Condition::message)));
    let brokers = &status.ready_brokers;
    let upgrade = pending.map(Condition::reason);
    json!([kafka.namespace(), kafka.name(), state, brokers, status.release, upgrade, messages.join("; ")])
}
