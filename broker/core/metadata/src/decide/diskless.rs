//! Decides whether a topic may become diskless.
//!
//! Only the change that switches `diskless.enable` on is checked. A topic that has it works without a store or racks, so
//! losing them never blocks a later change.

use std::collections::BTreeSet;

use ottla_config::Properties;
use ottla_config::catalogue::{DISKLESS_KEY, IMPORT_KEY};
use ottla_config::value::Value;
use ottla_vocabulary::TopicName;
use ottla_wire::ErrorCode;

use super::configs::is_on;
use super::{Context, Refusal};

/// Controllers do not read the settings of the store, so this key stands for them, as it does for tiered topics.
const STORE_KEY: &str = "remote.log.storage.system.enable";

/// Validates the change of a topic's overrides from `before` to `after`.
pub(super) fn check_diskless(
    context: Context<'_>,
    topic: &str,
    before: &Properties,
    after: &Properties,
) -> Result<(), Refusal> {
    if is_on(before, DISKLESS_KEY) || !is_on(after, DISKLESS_KEY) {
        return Ok(());
    }
    let refuse = |why: String| Err(Refusal::new(ErrorCode::InvalidConfig, format!("{DISKLESS_KEY}: {why}")));
    if TopicName::new(topic).is_ok_and(|name| name.is_internal()) {
        return refuse(format!(
            "cannot be true for an internal topic, because groups and transactions would wait for the store (got \
             {topic}); remove the setting"
        ));
    }
    if is_on(after, IMPORT_KEY) {
        return refuse(format!(
            "cannot be switched on while a mirror or a restore fills the topic (got {IMPORT_KEY}=true); set it when \
             that has finished"
        ));
    }
    if context.config.values.get(STORE_KEY) != Value::Boolean(true) {
        return refuse(format!(
            "needs the object store of tiered storage (got {STORE_KEY}=false on controller {}); configure a store on \
             the brokers and set that key to true on all nodes, or set spec.kafka.tieredStorage in the Kafka resource",
            context.config.node_id
        ));
    }
    // Fenced brokers count, so that the outage of a zone does not change the answer.
    let brokers = context.image.cluster.brokers.values();
    let racks: BTreeSet<&str> = brokers.filter_map(|one| one.rack.as_deref()).filter(|rack| !rack.is_empty()).collect();
    let found = match racks.first() {
        None => "no registered broker has a rack".to_owned(),
        Some(rack) if racks.len() == 1 => format!("the registered brokers have only the rack {rack}"),
        Some(_) => return Ok(()),
    };
    refuse(format!(
        "needs brokers in at least two racks ({found}); set broker.rack, or spec.kafka.rack in the Kafka resource, and \
         try again when brokers of two racks have started"
    ))
}
