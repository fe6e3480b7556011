//! `ottla status --kubernetes`: lists the Kafka resources with their problems, restarts and pending upgrades.

use std::borrow::Cow;

use anyhow::{Context, Result};
use ottla_crds::raw::Kafka;
use ottla_crds::{Condition, Status};
use ottla_plan::rules::upgrade;
use ottla_plan::status::OUTAGES;
use serde_json::{Value, json};

use crate::clusters::readiness;
use crate::kubectl::Kubectl;
use crate::output::{Output, Table};
use crate::print::one_line;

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
    // A cluster can be ready while a pod is restarting, or while one that it does not need is stuck.
    let is_shown = |one: &&Condition| match one.kind() {
        "Warning" => OUTAGES.contains(&one.reason()),
        "Restarting" => true,
        "RestartPending" | "Scaling" => trouble.is_none(),
        _ => false,
    };
    let others =
        status.conditions().iter().filter(is_shown).chain(pending).filter_map(Condition::message).map(one_line);
    let messages = Vec::from_iter(trouble.as_deref().map(Cow::Borrowed).into_iter().chain(others));
    let brokers = &status.ready_brokers;
    let upgrade = pending.map(Condition::reason);
    json!([kafka.namespace(), kafka.name(), state, brokers, status.release, upgrade, messages.join("; ")])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ready_cluster_shows_why_a_broker_is_missing() {
        let condition =
            |kind, reason, message| json!({"type": kind, "status": "True", "reason": reason, "message": message});
        let mut kafka = Kafka::new("streams", "c", json!({}));
        kafka.status = json!({"conditions": [
            condition("Ready", "", ""),
            condition("Restarting", "PodHasOldRevision", "c-a-0: its template has changed"),
            condition("Warning", "PodStuck", "c-a-3: Unschedulable"),
            condition("Warning", "SingleZone", "all brokers are in one rack"),
        ]})
        .into();
        assert_eq!(row(&kafka)[6], "c-a-0: its template has changed; c-a-3: Unschedulable");
    }
}
