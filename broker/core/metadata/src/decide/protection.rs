//! Refuses the deletion of protected topics, and the changes that would damage the audit topic.

use ottla_audit::TOPIC;
use ottla_config::audit::{ENABLE, RETENTION_BYTES, RETENTION_MS};
use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_vocabulary::TopicName;
use ottla_wire::{ConfigRecord, ErrorCode};

use super::configs::is_on;
use super::{Context, Refusal};
use crate::image::{Resource, ResourceType};

/// Returns whether a topic of this name would take the place of the audit topic. Dots collide with underscores.
pub fn is_reserved(name: &str) -> bool {
    name.len() == TOPIC.len() && name.replace('.', "_") == TOPIC
}

pub(super) fn check_deletion(context: Context<'_>, name: &TopicName) -> Result<(), Refusal> {
    let enable = context.config.ottla.audit.enable;
    let message = if name.as_str() == TOPIC && enable != Some(false) {
        let found = if enable.is_some() { "true" } else { "no value" };
        format!("{ENABLE}: must be false on the controllers to delete the topic {TOPIC} (got {found})")
    } else if is_on(&context.image.configs.properties(&Resource::topic(name.as_str())), DELETION_PROTECTION_KEY) {
        format!("{DELETION_PROTECTION_KEY}: must be false to delete the topic {name} (got true); change it first")
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::PolicyViolation, message))
}

pub(super) fn check_partitions(name: &TopicName, count: i32) -> Result<(), Refusal> {
    if name.as_str() != TOPIC {
        return Ok(());
    }
    let message = format!("The topic {TOPIC} must keep its one partition, but {count} were requested.");
    Err(Refusal::new(ErrorCode::InvalidPartitions, message))
}

/// Checks a change of an existing resource. Tools set throttles on every topic that they move, so these are allowed.
pub(super) fn check_setting(record: &ConfigRecord<'_>) -> Result<(), Refusal> {
    let is_trail = record.resource_type == ResourceType::TOPIC.0 && record.resource_name == TOPIC;
    if !is_trail || record.name.ends_with(".replication.throttled.replicas") {
        return Ok(());
    }
    let message = format!(
        "{}: cannot be changed for the topic {TOPIC}; the brokers' {RETENTION_MS} and {RETENTION_BYTES} set its retention",
        record.name
    );
    Err(Refusal::new(ErrorCode::PolicyViolation, message))
}
