//! The settings of a migration: the values that it implies, and those that it refuses.

use super::{CUT_OVER, Config, FAILBACK, IDENTICAL_OFFSETS, IDENTITY_POLICY, REVOKE_ACLS, SettingError, Settings};
use crate::kind::Kind;

/// The setting with which a source connector moves a whole cluster: records, settings, groups, rights and schemas.
pub const MIGRATION: &str = "ottla.migration";
/// The setting with which a migration may create and delete fences on the source.
pub const FENCE: &str = "ottla.migration.fence";
/// The setting with which a migration leaves the permissions and quotas of single users to their KafkaUsers.
pub const KAFKA_USERS: &str = "ottla.migration.kafka.users";
/// The setting that limits the requests to the source's registry.
pub(super) const REGISTRY_RATE: &str = "ottla.migration.source.registry.requests.per.second";
pub(super) const SOURCE_REGISTRY: &str = "ottla.migration.source.registry.url";
pub(super) const TARGET_REGISTRY: &str = "ottla.migration.target.registry.url";

/// The settings that a migration shows in its status. None may hold a secret.
pub const PUBLISHED: &[&str] = &[
    MIGRATION,
    FENCE,
    KAFKA_USERS,
    "source.cluster.alias",
    "target.cluster.alias",
    "topics",
    "topics.exclude",
    "groups",
    "groups.exclude",
    "config.properties.exclude",
    "sync.topic.acls.enabled",
    SOURCE_REGISTRY,
    TARGET_REGISTRY,
];

/// The values without which the target could not replace the source, or the source would be written to.
const REQUIRED: [(&str, &str); 4] = [
    (IDENTICAL_OFFSETS, "true"),
    ("replication.policy.class", IDENTITY_POLICY),
    ("offset-syncs.topic.location", "target"),
    ("use.defaults.from", "source"),
];

/// The defaults that differ from those of a standby.
const DEFAULTS: [(&str, &str); 4] = [
    ("sync.topic.configs.interval.seconds", "5"),
    ("sync.topic.acls.interval.seconds", "5"),
    ("config.properties.exclude", ""),
    ("heartbeats.replication.enabled", "false"),
];

/// Returns whether a configuration, which need not be valid, sets [`MIGRATION`].
pub fn is_migration(config: &Config) -> bool {
    config.get(MIGRATION).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Returns the value of a key that a migration omits, if it is not the usual default.
pub(super) fn implied(config: &Config, key: &str) -> Option<&'static str> {
    let (_, value) = REQUIRED.into_iter().chain(DEFAULTS).find(|(name, _)| *name == key)?;
    is_migration(config).then_some(value)
}

/// Returns the settings that contradict a migration, or have no effect without one.
pub(super) fn validate(kind: Kind, config: &Config, settings: &Settings) -> Vec<SettingError> {
    let value_of = |key: &str| config.get(key).map(|value| value.trim()).filter(|value| !value.is_empty());
    if !settings.migrates {
        let is_on = |key: &&String| value_of(key).is_some_and(|value| !value.eq_ignore_ascii_case("false"));
        let idle = config.keys().filter(|key| key.starts_with(MIGRATION)).filter(is_on);
        let message = format!("applies only with {MIGRATION}=true; remove it");
        return idle.map(|key| SettingError::new(key, &message)).collect();
    }
    let mut errors = Vec::new();
    for (key, required) in REQUIRED {
        if let Some(value) = value_of(key).filter(|value| !value.eq_ignore_ascii_case(required)) {
            let message = format!("must be {required} in a migration; got \"{value}\"; remove it");
            errors.push(SettingError::new(key, message));
        }
    }
    let policy = &settings.policy;
    let lacks = |key: &str, other: &str| value_of(key).is_none() && value_of(other).is_some();
    let conflicts = [
        (kind != Kind::Source, MIGRATION, "applies only to a source connector, which also moves groups; remove it"),
        (!settings.reads_committed, MIGRATION, "copies only committed records; remove isolation.level"),
        (settings.cut_over.is_some(), CUT_OVER, "does not apply to a migration; use `ottla migrate release` instead"),
        (
            !settings.revokes_acls,
            REVOKE_ACLS,
            "does not apply to a migration, which always follows revocations; remove it",
        ),
        (policy.fails_back(), FAILBACK, "does not apply to a migration; to go back, replace this mirror"),
        (lacks(SOURCE_REGISTRY, REGISTRY_RATE), REGISTRY_RATE, "applies only with the registries' URLs; remove it"),
        (policy.source == policy.target, "source.cluster.alias", "must differ from the target's alias; change it"),
        (
            lacks(SOURCE_REGISTRY, TARGET_REGISTRY),
            SOURCE_REGISTRY,
            "is needed to move schemas; set both URLs or neither",
        ),
        (
            lacks(TARGET_REGISTRY, SOURCE_REGISTRY),
            TARGET_REGISTRY,
            "is needed to move schemas; set both URLs or neither",
        ),
    ];
    let found = conflicts.into_iter().filter(|(applies, ..)| *applies);
    errors.extend(found.map(|(_, key, message)| SettingError::new(key, message)));
    errors
}
