//! Parses a connector's configuration into [`Settings`].
//!
//! `definitions` is the table of keys. `support` decides which configurations need the Java runtime. The settings of
//! Kafka clients are in [`crate::client`].

mod definitions;
mod migration;
mod support;

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use ottla_records::Codec;

use crate::client::{self, Role};
use crate::filter::{Filter, Patterns};
use crate::kind::{Kind, PartitionName};
use crate::missed::Missed;
use crate::policy::Policy;
pub use definitions::{DEFINITIONS, Definition};
pub use migration::{FENCE, KAFKA_USERS, MIGRATION, PUBLISHED, is_migration};
pub use support::{is_of_other_client, is_plain, is_unknown, unsupported};

/// The configuration of a worker, a connector, a task or a client.
pub type Config = BTreeMap<String, String>;

/// The setting that names a source group at whose committed offsets partitions without a stored offset start.
pub const START_FROM_GROUP: &str = "ottla.initial.offsets.group";
/// The setting with which records keep their offsets.
pub const IDENTICAL_OFFSETS: &str = "ottla.identical.offsets";
/// The setting that names the source topics whose identical copies are opened for producers.
pub const CUT_OVER: &str = "ottla.cutover.topics";
/// The setting that names the source topics in whose copies translated offsets may pass the records of other writers.
pub const SKIP_FOREIGN: &str = "ottla.skip.foreign.records.topics";
/// The setting that pairs a mirror with the opposite one. It has the alias of the cluster that applications fail back to.
pub const FAILBACK: &str = "ottla.failback.to";
/// The setting that names the compacted source topics whose records a failback copies even after newer ones.
pub const COPY_LATE: &str = "ottla.failback.late.records.topics";
/// The setting with which a copy loses the permissions that its source revokes. Users turn it off to
/// remove the source's rules of applications that have moved to the target.
pub const REVOKE_ACLS: &str = "ottla.revoke.acls";
/// The setting that lists the [`Missed::entry`] of each loss that the user accepts.
pub const ACCEPT_MISSED: &str = "ottla.accept.missed.records";

const IDENTITY_POLICY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

/// Why a setting cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct SettingError {
    /// The key.
    pub key: String,
    /// The rule, the value found and the remedy.
    pub message: String,
}

impl SettingError {
    /// Creates an error about this key.
    pub fn new(key: impl Into<String>, message: impl Into<String>) -> SettingError {
        SettingError { key: key.into(), message: message.into() }
    }
}

/// The settings of a connector or a task. An interval is `None` if the activity is disabled.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The setting `enabled`. A disabled connector stays idle.
    pub is_enabled: bool,
    /// The maximum number of tasks.
    pub tasks_max: usize,
    /// The cluster aliases and the names of topics.
    pub policy: Policy,
    /// How long one round of administrative requests may take.
    pub admin_timeout: Duration,
    /// The topic filter.
    pub topics: Filter,
    /// The topics of the target in which the workers store their state. No topic is copied into them.
    pub storage_topics: Vec<String>,
    /// Whether heartbeats are mirrored regardless of the topic filter.
    pub mirrors_heartbeats: bool,
    /// The replication factor of mirrored topics; `None` for [the default](crate::topics::decide_replicas).
    pub replication_factor: Option<i16>,
    /// How often topics are listed.
    pub refresh_topics: Option<Duration>,
    /// How often topic configurations are compared.
    pub sync_configs: Option<Duration>,
    /// The topic configuration keys that are not mirrored.
    pub excluded_configs: Patterns,
    /// Whether the source's defaults are set on mirrored topics.
    pub uses_source_defaults: bool,
    /// `use.defaults.from` is explicitly `target`, so copies may have a shorter retention than their source.
    pub forces_target_defaults: bool,
    /// How often ACLs are mirrored.
    pub sync_acls: Option<Duration>,
    /// See [`REVOKE_ACLS`].
    pub revokes_acls: bool,
    /// See [`ACCEPT_MISSED`].
    pub accepted_missed: Vec<String>,
    /// Whether aborted and open transactions are left out.
    pub reads_committed: bool,
    /// Whether a partition without a valid position starts at its end instead of its beginning.
    pub starts_at_end: bool,
    /// See [`START_FROM_GROUP`].
    pub start_group: Option<String>,
    /// See [`IDENTICAL_OFFSETS`].
    pub keeps_offsets: bool,
    /// See [`MIGRATION`].
    pub migrates: bool,
    /// See [`FENCE`].
    pub may_fence: bool,
    /// See [`KAFKA_USERS`].
    pub has_kafka_users: bool,
    /// The most requests per second that a migration sends to the source's registry.
    pub registry_rate: u32,
    /// See [`CUT_OVER`].
    pub cut_over: Option<Patterns>,
    /// See [`SKIP_FOREIGN`].
    pub skip_foreign: Option<Patterns>,
    /// See [`COPY_LATE`].
    pub copy_late: Option<Patterns>,
    /// Whether runs and offset syncs are written.
    pub emits_syncs: bool,
    /// Whether the offset syncs are on the target cluster.
    pub has_syncs_on_target: bool,
    /// The replication factor of the offset syncs.
    pub syncs_replication_factor: Option<i16>,
    /// The group filter.
    pub groups: Filter,
    /// How often groups are listed.
    pub refresh_groups: Option<Duration>,
    /// How often offsets are translated.
    pub emit_checkpoints: Option<Duration>,
    /// The replication factor of the checkpoints.
    pub checkpoints_replication_factor: Option<i16>,
    /// How often translated offsets are committed on the target.
    pub sync_groups: Option<Duration>,
    /// How often a heartbeat is written.
    pub emit_heartbeats: Option<Duration>,
    /// The replication factor of the heartbeats.
    pub heartbeats_replication_factor: Option<i16>,
}

impl Settings {
    /// Parses a configuration.
    ///
    /// # Errors
    /// Returns the first invalid value.
    pub fn parse(config: &Config) -> Result<Settings, SettingError> {
        let (settings, errors) = read(config);
        errors.into_iter().next().map_or(Ok(settings), Err)
    }

    /// Returns whether the topic filter selects a source topic.
    pub fn selects(&self, topic: &str) -> bool {
        self.names(&self.topics.include, topic) && !self.names(&self.topics.exclude, topic)
    }

    /// Returns the name that a source topic has on the target, or `None` if the topic is not mirrored.
    pub fn mirrored_name(&self, topic: &str) -> Option<String> {
        let is_selected = self.selects(topic) || (self.mirrors_heartbeats && self.policy.is_heartbeats(topic));
        let is_mirrored = is_selected && !self.policy.is_internal(topic) && !self.policy.is_cycle(topic);
        is_mirrored.then(|| self.policy.remote_topic(topic)).filter(|copy| !self.storage_topics.contains(copy))
    }

    /// Returns whether the user has asked to cut a source topic over.
    pub fn is_cut_over(&self, topic: &str) -> bool {
        self.cut_over.as_ref().is_some_and(|topics| self.names(topics, topic))
    }

    /// Returns whether the records of a source topic may replace newer values in a compacted target.
    pub fn copies_late(&self, topic: &str) -> bool {
        self.copy_late.as_ref().is_some_and(|topics| self.names(topics, topic))
    }

    /// Returns whether groups may pass the records of other writers in the copy of a source topic.
    pub fn skips_foreign(&self, topic: &str) -> bool {
        self.skip_foreign.as_ref().is_some_and(|topics| topics.matches(topic))
    }

    /// Returns whether the user accepts that a copy lacks these records. A migration loses nothing by them: its copies
    /// start where their sources do, and its groups read the source until they move.
    pub fn accepts(&self, partition: &PartitionName, missed: Missed) -> bool {
        self.migrates || self.accepted_missed.contains(&missed.entry(partition))
    }

    /// Returns the name of MirrorMaker's offset syncs topic.
    pub fn syncs_topic(&self) -> String {
        let other = if self.has_syncs_on_target { &self.policy.source } else { &self.policy.target };
        self.policy.syncs_topic(other)
    }

    /// Returns whether patterns match a source topic. A copy that a failback returns also goes by the name of its original,
    /// so that both mirrors can have the same patterns.
    fn names(&self, patterns: &Patterns, topic: &str) -> bool {
        patterns.matches(topic) || self.policy.original(topic).is_some_and(|original| patterns.matches(original))
    }
}

/// Returns every reason why the native mirror rejects a connector's configuration.
pub fn validate(kind: Kind, config: &Config) -> Vec<SettingError> {
    let (settings, mut errors) = read(config);
    errors.extend(migration::validate(kind, config, &settings));
    if kind == Kind::Checkpoint && settings.is_enabled {
        if !settings.emits_syncs {
            let message = "must be true, because offsets cannot be translated without offset syncs";
            errors.push(SettingError::new("emit.offset-syncs.enabled", message));
        }
        if settings.emit_checkpoints.is_none() {
            let message = "must be true; to turn the connector off, stop or delete it";
            errors.push(SettingError::new("emit.checkpoints.enabled", message));
        }
    }
    if settings.keeps_offsets && (settings.starts_at_end || settings.start_group.is_some()) {
        let message = format!("copies all records; remove auto.offset.reset=latest and {START_FROM_GROUP}");
        errors.push(SettingError::new(IDENTICAL_OFFSETS, message));
    }
    if settings.cut_over.is_some() && !(settings.keeps_offsets && kind == Kind::Source) {
        let message = format!("applies only to a source connector with {IDENTICAL_OFFSETS}=true; remove it");
        errors.push(SettingError::new(CUT_OVER, message));
    }
    if settings.skip_foreign.is_some() && kind != Kind::Checkpoint {
        errors.push(SettingError::new(SKIP_FOREIGN, "applies only to a checkpoint connector; move it there"));
    }
    if settings.copy_late.is_some() && !(settings.policy.fails_back() && kind == Kind::Source) {
        errors.push(SettingError::new(
            COPY_LATE,
            format!("applies only to a source connector with {FAILBACK}; remove it"),
        ));
    }
    for key in [REVOKE_ACLS, ACCEPT_MISSED] {
        if kind != Kind::Source && config.contains_key(key) {
            errors.push(SettingError::new(key, "applies only to a source connector; move it there"));
        }
    }
    errors.extend(failback_error(&settings).map(|message| SettingError::new(FAILBACK, message)));
    errors.extend(support::all_unsupported(config));
    errors.sort_by(|one, other| one.key.cmp(&other.key));
    errors.dedup_by(|one, other| one.key == other.key);
    errors
}

/// Returns the codec that records are recompressed with, if a producer's settings name one.
///
/// # Errors
/// If the codec is unknown.
pub fn codec(producer: &Config) -> Result<Option<Codec>, SettingError> {
    let Some(name) = producer.get("compression.type") else { return Ok(None) };
    let message = format!("must be none, gzip, snappy, lz4 or zstd; got \"{name}\"");
    let codec = Codec::ALL.into_iter().find(|codec| codec.name() == name.trim());
    codec.map(Some).ok_or_else(|| SettingError::new("compression.type", message))
}

/// Splits a value of Kafka's type `LIST`.
pub fn list(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Returns why a mirror with these settings cannot take part in the failback that it asks for.
fn failback_error(settings: &Settings) -> Option<String> {
    let Policy { source, target, home, .. } = &settings.policy;
    let home = home.as_ref()?;
    if source == target {
        return Some(format!("needs different aliases for the two clusters; got \"{source}\" for both"));
    }
    if home != source && home != target {
        return Some(format!("must be the alias of the source or the target, {source} or {target}; got \"{home}\""));
    }
    let conflicts = [
        (settings.starts_at_end, "auto.offset.reset=latest"),
        (settings.start_group.is_some(), START_FROM_GROUP),
        (settings.skip_foreign.is_some(), SKIP_FOREIGN),
        (!settings.emits_syncs, "emit.offset-syncs.enabled=false"),
    ];
    let (_, setting) = conflicts.into_iter().find(|(is_set, _)| *is_set)?;
    Some(format!("must account for every record, which {setting} prevents; remove that setting"))
}

/// Parses all settings. The result has an arbitrary value wherever there is an error.
fn read(config: &Config) -> (Settings, Vec<SettingError>) {
    let consumer = client::config(Role::SourceConsumer, config, &Config::new());
    let consumer_has = |key: &str, value: &str| consumer.get(key).is_some_and(|one| one.trim() == value);
    let mut reader = Reader { config, errors: Vec::new() };
    let separator = reader.text("replication.policy.separator").to_owned();
    let separates_internal = reader.boolean("replication.policy.internal.topic.separator.enabled");
    let policy = Policy {
        source: reader.text("source.cluster.alias").to_owned(),
        target: reader.text("target.cluster.alias").to_owned(),
        keeps_names: reader.text("replication.policy.class") == IDENTITY_POLICY,
        renames_heartbeats: !is_migration(config),
        internal_separator: if separates_internal { separator.clone() } else { ".".to_owned() },
        separator,
        home: Some(reader.text(FAILBACK).to_owned()).filter(|alias| !alias.is_empty()),
    };
    let mut settings = Settings {
        is_enabled: reader.boolean("enabled"),
        tasks_max: if config.contains_key("tasks.max") { reader.number("tasks.max", 1) } else { 1 },
        policy,
        admin_timeout: Duration::from_millis(reader.number::<u32>("admin.timeout.ms", 1).into()),
        topics: Filter { include: reader.patterns("topics"), exclude: reader.patterns("topics.exclude") },
        storage_topics: Vec::new(),
        mirrors_heartbeats: reader.boolean("heartbeats.replication.enabled"),
        replication_factor: reader.replication_factor("replication.factor"),
        refresh_topics: reader.interval("refresh.topics"),
        sync_configs: reader.interval("sync.topic.configs"),
        excluded_configs: reader.patterns("config.properties.exclude"),
        uses_source_defaults: !reader.is_target("use.defaults.from"),
        forces_target_defaults: config.get("use.defaults.from").is_some_and(|side| side.trim() == "target"),
        sync_acls: reader.interval("sync.topic.acls"),
        revokes_acls: reader.boolean(REVOKE_ACLS),
        accepted_missed: list(reader.text(ACCEPT_MISSED)).map(str::to_owned).collect(),
        reads_committed: !consumer_has("isolation.level", "read_uncommitted"),
        starts_at_end: consumer_has("auto.offset.reset", "latest"),
        start_group: Some(reader.text(START_FROM_GROUP).to_owned()).filter(|group| !group.is_empty()),
        keeps_offsets: reader.boolean(IDENTICAL_OFFSETS),
        migrates: reader.boolean(MIGRATION),
        may_fence: reader.boolean(FENCE),
        has_kafka_users: reader.boolean(KAFKA_USERS),
        registry_rate: reader.number(migration::REGISTRY_RATE, 1),
        cut_over: (!reader.text(CUT_OVER).is_empty()).then(|| reader.patterns(CUT_OVER)),
        skip_foreign: (!reader.text(SKIP_FOREIGN).is_empty()).then(|| reader.patterns(SKIP_FOREIGN)),
        copy_late: (!reader.text(COPY_LATE).is_empty()).then(|| reader.patterns(COPY_LATE)),
        emits_syncs: reader.boolean("emit.offset-syncs.enabled"),
        has_syncs_on_target: reader.is_target("offset-syncs.topic.location"),
        syncs_replication_factor: reader.replication_factor("offset-syncs.topic.replication.factor"),
        groups: Filter { include: reader.patterns("groups"), exclude: reader.patterns("groups.exclude") },
        refresh_groups: reader.interval("refresh.groups"),
        emit_checkpoints: reader.interval("emit.checkpoints"),
        checkpoints_replication_factor: reader.replication_factor("checkpoints.topic.replication.factor"),
        sync_groups: reader.interval("sync.group.offsets"),
        emit_heartbeats: reader.interval("emit.heartbeats"),
        heartbeats_replication_factor: reader.replication_factor("heartbeats.topic.replication.factor"),
    };
    if settings.keeps_offsets && !config.contains_key("groups.exclude") {
        // The cluster is being replaced, and a sink connector's position is its group.
        settings.groups.exclude = Patterns::parse("console-consumer-.*, __.*").expect("the patterns are valid");
    }
    (settings, reader.errors)
}

/// Reads typed values and collects the errors.
struct Reader<'a> {
    config: &'a Config,
    errors: Vec<SettingError>,
}

impl<'a> Reader<'a> {
    fn text(&self, key: &str) -> &'a str {
        let default = || DEFINITIONS.iter().find(|definition| definition.name == key)?.default;
        let implied = || migration::implied(self.config, key);
        self.config.get(key).map(|value| value.trim()).or_else(implied).or_else(default).unwrap_or_default()
    }

    fn reject(&mut self, key: &str, rule: &str) {
        self.errors.push(SettingError::new(key, format!("{rule}; got \"{}\"", self.text(key))));
    }

    fn boolean(&mut self, key: &str) -> bool {
        self.text(key).to_ascii_lowercase().parse().unwrap_or_else(|_| {
            self.reject(key, "must be true or false");
            true
        })
    }

    fn number<T: FromStr + PartialOrd + std::fmt::Display>(&mut self, key: &str, min: T) -> T {
        self.text(key).parse().ok().filter(|number| min <= *number).unwrap_or_else(|| {
            self.reject(key, &format!("must be a whole number of at least {min}"));
            min
        })
    }

    fn replication_factor(&mut self, key: &str) -> Option<i16> {
        let factor = self.text(key).parse().unwrap_or(0);
        if factor == 0 || factor < -1 {
            self.reject(key, "must be a number of replicas, or -1 for the default");
        }
        (0 < factor).then_some(factor)
    }

    /// Reads the pair `<activity>.enabled` and `<activity>.interval.seconds`. As in Java, a negative interval disables
    /// the activity.
    fn interval(&mut self, activity: &str) -> Option<Duration> {
        /// Keeps an interval of 0 from becoming a busy loop.
        const INTERVAL_MIN: Duration = Duration::from_millis(100);
        let is_enabled = self.boolean(&format!("{activity}.enabled"));
        let seconds: i64 = self.number(&format!("{activity}.interval.seconds"), -1);
        let seconds = u64::try_from(seconds.min(i32::MAX.into())).ok().filter(|_| is_enabled)?;
        Some(Duration::from_secs(seconds).max(INTERVAL_MIN))
    }

    fn is_target(&mut self, key: &str) -> bool {
        if !["source", "target"].contains(&self.text(key)) {
            self.reject(key, "must be source or target");
        }
        self.text(key) == "target"
    }

    fn patterns(&mut self, key: &str) -> Patterns {
        Patterns::parse(self.text(key)).unwrap_or_else(|message| {
            self.errors.push(SettingError::new(key, message));
            Patterns::default()
        })
    }
}
