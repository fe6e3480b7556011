//! Decides which configuration, which retention and which ACLs a mirrored topic gets.

use std::collections::BTreeMap;

use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};

use crate::identical::IMPORT;
use crate::settings::Settings;

/// The keys that decide how long records are kept. A copy that will replace its source must not take them from the target.
const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];

/// The key of diskless topics. It is never copied: the target may lack racks or a store, refuses it during an import, and
/// gives it another storage format if it implements KIP-1150.
const DISKLESS: &str = "diskless.enable";

/// Where the value of a source topic's configuration key comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// It was set at run time, on the topic or on its brokers.
    Dynamic,
    /// The broker's configuration file.
    Static,
    /// Kafka's default.
    Default,
}

/// Returns what to do with one key of a source topic on the target: `Some(Some(value))` sets it, `Some(None)` deletes
/// it, and `None` leaves it alone.
fn decide_key<'a>(settings: &Settings, key: &str, value: &'a str, origin: Origin) -> Option<Option<&'a str>> {
    match origin {
        _ if key == IMPORT || key == DISKLESS || settings.excluded_configs.matches(key) => None,
        _ if settings.keeps_offsets && RETENTION_KEYS.contains(&key) => Some(Some(value)),
        Origin::Static => None,
        Origin::Default if !settings.uses_source_defaults => Some(None),
        Origin::Default | Origin::Dynamic => Some(Some(value)),
    }
}

/// Returns the changes that bring a target topic's overrides in line with its source. `None` deletes a key. For a new
/// topic, `target` is empty.
pub fn plan_config(
    settings: &Settings,
    source: &BTreeMap<String, (String, Origin)>,
    target: &BTreeMap<String, String>,
) -> BTreeMap<String, Option<String>> {
    let changes = source.iter().filter_map(|(key, (value, origin))| {
        let wanted = decide_key(settings, key, value, *origin)?;
        (wanted != target.get(key).map(String::as_str)).then(|| (key.clone(), wanted.map(str::to_owned)))
    });
    changes.collect()
}

/// Returns whether the records that a source topic no longer has are deleted from its copy. They are not if the user has
/// given the copies a retention of their own, and never from the original that a failback writes to.
pub fn follows_log_start(settings: &Settings, topic: &str) -> bool {
    let has_same_retention =
        settings.sync_configs.is_some() && !RETENTION_KEYS.iter().any(|key| settings.excluded_configs.matches(key));
    settings.keeps_offsets
        && has_same_retention
        && !settings.is_cut_over(topic)
        && settings.policy.original(topic).is_none()
}

/// Returns the target's rule for a rule of the source, if it has one. Only the mirror may write to a mirrored topic, so
/// permissions to write are dropped, and "all" becomes "read". A failback leaves the rules of an original alone.
pub fn mirrored_rule(settings: &Settings, rule: &Rule) -> Option<Rule> {
    if (rule.pattern.resource_type, rule.pattern.pattern_type) != (ResourceType::Topic, PatternType::Literal)
        || settings.policy.original(&rule.pattern.name).is_some()
    {
        return None;
    }
    let operation = match (rule.permission, rule.operation) {
        (Permission::Allow, Operation::Write) => return None,
        (Permission::Allow, Operation::All) => Operation::Read,
        (_, operation) => operation,
    };
    let pattern = Pattern { name: settings.mirrored_name(&rule.pattern.name)?, ..rule.pattern };
    Some(Rule { pattern, operation, ..rule.clone() })
}
