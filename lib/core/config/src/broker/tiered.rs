//! The settings of tiered storage. The store is described with the keys of Aiven's plug-in, which Strimzi documents.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use ottla_vocabulary::Duration;

use super::Roles;
use crate::error::{ConfigError, Warning, Warnings};
use crate::properties::Properties;
use crate::values::Values;

/// The class of the plug-in whose settings are understood.
pub const PLUGIN: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";

/// The default prefix of the plug-in's keys.
pub const PREFIX: &str = "rsm.config.";

/// A read-only entry of DescribeConfigs with the reason why a broker's store is unusable. It is absent while the store works.
pub const STORE_FAILURES: &str = "ottla.tiered.failures";

/// The settings of tiered storage on a broker.
#[derive(Clone, Debug)]
pub struct TieredConfig {
    /// The plug-in's settings.
    pub store: StoreConfig,
    /// `parcels.bucket.name` among them: another location in that store for the parcels of diskless topics.
    pub parcels_location: Option<String>,
    /// `remote.log.manager.task.interval.ms`.
    pub interval: Duration,
    /// `remote.log.manager.copier.thread.pool.size`.
    pub copies_max: usize,
    /// `remote.log.reader.threads`.
    pub reads_max: usize,
    /// `remote.log.manager.copy.max.bytes.per.second`.
    pub copy_rate_max: u64,
    /// `remote.log.manager.fetch.max.bytes.per.second`.
    pub fetch_rate_max: u64,
    /// `remote.list.offsets.request.timeout.ms`.
    pub search_timeout: Duration,
    /// `follower.fetch.last.tiered.offset.enable`.
    pub follows_from_last_tiered: bool,
}

/// An object store, and how it is used.
#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The kind of store.
    pub backend: Backend,
    /// The bucket, container or directory.
    pub location: String,
    /// The backend's other settings, such as its endpoint and credentials.
    pub options: Options,
    /// `key.prefix`.
    pub key_prefix: String,
    /// `chunk.size`.
    pub chunk_bytes: u32,
    /// `fetch.chunk.cache.size`.
    pub cache_bytes: u64,
    /// `fetch.chunk.cache.prefetch.max.size`.
    pub read_ahead_bytes: u64,
    /// `upload.rate.limit.bytes.per.second`.
    pub upload_rate_max: u64,
    /// `s3.api.call.timeout`, for every backend.
    pub timeout: Duration,
}

/// A kind of object store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// Amazon S3, or a server with its API.
    S3,
    /// Google Cloud Storage.
    Gcs,
    /// Azure Blob Storage.
    Azure,
    /// A directory that all brokers share.
    Directory,
}

/// Settings by their names after `storage.`. Their values are never printed.
#[derive(Clone)]
pub struct Options(BTreeMap<&'static str, String>);

impl Options {
    /// Returns a value.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }
}

impl std::fmt::Debug for Options {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

/// Each backend with its class, the key of its location, and its options.
const BACKENDS: [(Backend, &str, &str, &[&str]); 4] = [
    (
        Backend::S3,
        "S3Storage",
        "s3.bucket.name",
        &[
            "s3.region",
            "s3.endpoint.url",
            "s3.path.style.access.enabled",
            "aws.access.key.id",
            "aws.secret.access.key",
            "aws.session.token",
            "aws.checksum.check.enabled",
        ],
    ),
    (
        Backend::Gcs,
        "GcsStorage",
        "gcs.bucket.name",
        &["gcs.endpoint.url", "gcs.credentials.json", "gcs.credentials.path", "gcs.credentials.default"],
    ),
    (
        Backend::Azure,
        "AzureBlobStorage",
        "azure.container.name",
        &[
            "azure.account.name",
            "azure.account.key",
            "azure.sas.token",
            "azure.endpoint.url",
            "azure.connection.string",
        ],
    ),
    (Backend::Directory, "FileSystemStorage", "root", &[]),
];

/// Settings that must not be ignored, each with its only accepted value and the alternative.
const REFUSED: [(&str, &str, &str); 2] = [
    ("encryption.enabled", "false", "use the encryption of the bucket"),
    ("segment.format", "kafka", "remove the setting"),
];

pub(super) fn read(
    values: &Values,
    file: &Properties,
    roles: Roles,
    problems: &mut Vec<ConfigError>,
    warnings: &mut Warnings,
) -> Option<TieredConfig> {
    const CLASS: &str = "remote.log.storage.manager.class.name";
    if !roles.broker || !values.boolean("remote.log.storage.system.enable") {
        return None;
    }
    if let Some(class) = values.text(CLASS).filter(|class| class != PLUGIN) {
        let message =
            format!("{CLASS}: must be {PLUGIN} or unset, because Java classes cannot be loaded (got {class})");
        problems.push(ConfigError::new(CLASS, message));
        return None;
    }
    for (name, _) in file.iter().filter(|(name, _)| name.starts_with("rlmm.config.")) {
        warnings.push(Warning::new(name, "has no effect: there is no topic __remote_log_metadata"));
    }
    let prefix = values.text("remote.log.storage.manager.impl.prefix").unwrap_or_default();
    let mut file = file.clone();
    let parcels_location = file.remove(&format!("{prefix}parcels.bucket.name"));
    let store = StoreConfig::read(&file, &prefix, warnings).map_err(|problem| problems.push(problem)).ok()?;
    Some(TieredConfig {
        store,
        parcels_location: parcels_location.map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()),
        interval: values.millis("remote.log.manager.task.interval.ms"),
        copies_max: values.size("remote.log.manager.copier.thread.pool.size") as usize,
        reads_max: values.size("remote.log.reader.threads") as usize,
        copy_rate_max: values.long("remote.log.manager.copy.max.bytes.per.second").unsigned_abs(),
        fetch_rate_max: values.long("remote.log.manager.fetch.max.bytes.per.second").unsigned_abs(),
        search_timeout: values.millis("remote.list.offsets.request.timeout.ms"),
        follows_from_last_tiered: values.boolean("follower.fetch.last.tiered.offset.enable"),
    })
}

impl StoreConfig {
    /// Reads the keys with a prefix, and warns of those that have no effect.
    ///
    /// # Errors
    /// The first missing, invalid or unsupported setting.
    pub fn read(properties: &Properties, prefix: &str, warnings: &mut Warnings) -> Result<StoreConfig, ConfigError> {
        let left = properties.iter().filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, text.trim())));
        let mut keys = Unread { prefix, left: left.collect() };
        for (name, accepted, advice) in REFUSED {
            if let Some(text) = keys.take(name).filter(|text| !text.eq_ignore_ascii_case(accepted)) {
                return Err(keys.problem(name, &format!("only {accepted} is supported (got {text}); {advice}")));
            }
        }
        let class = keys.take("storage.backend.class").unwrap_or_default();
        let found = BACKENDS.into_iter().find(|(_, name, ..)| class.rsplit('.').next() == Some(name));
        let Some((backend, _, location, options)) = found else {
            let known = BACKENDS.map(|(_, name, ..)| name).join(", ");
            return Err(keys.problem("storage.backend.class", &format!("must be one of {known} (got {class:?})")));
        };
        if keys.left.get("fetch.chunk.cache.size") == Some(&"-1") {
            keys.take("fetch.chunk.cache.size");
            warnings.push(Warning::new(
                format!("{prefix}fetch.chunk.cache.size"),
                "cannot be unlimited; the default applies",
            ));
        }
        let location = format!("storage.{location}");
        let options = options.iter().filter_map(|name| Some((*name, keys.take(&format!("storage.{name}"))?)));
        let config = StoreConfig {
            backend,
            options: Options(options.collect()),
            location: keys.take(&location).ok_or_else(|| keys.problem(&location, "must be set"))?,
            key_prefix: keys.take("key.prefix").unwrap_or_default(),
            // A chunk is held in memory while it is transferred.
            chunk_bytes: keys.number("chunk.size", 1..=64 << 20, 4 << 20)? as u32,
            cache_bytes: keys.number("fetch.chunk.cache.size", 1..=u64::MAX, 256 << 20)?,
            read_ahead_bytes: keys.number("fetch.chunk.cache.prefetch.max.size", 0..=u64::MAX, 32 << 20)?,
            upload_rate_max: keys.number("upload.rate.limit.bytes.per.second", 1..=u64::MAX, u64::MAX)?,
            timeout: Duration::from_millis(keys.number("storage.s3.api.call.timeout", 1..=3_600_000, 60_000)?),
        };
        let why = "has no effect: the built-in tiered storage has no such setting";
        warnings.extend(keys.left.keys().map(|name| Warning::new(format!("{prefix}{name}"), why)));
        Ok(config)
    }
}

/// The plug-in's keys that were not read yet.
struct Unread<'a> {
    prefix: &'a str,
    left: BTreeMap<&'a str, &'a str>,
}

impl Unread<'_> {
    fn take(&mut self, name: &str) -> Option<String> {
        self.left.remove(name).filter(|text| !text.is_empty()).map(str::to_owned)
    }

    fn number(&mut self, name: &str, bounds: RangeInclusive<u64>, default: u64) -> Result<u64, ConfigError> {
        let Some(text) = self.take(name) else { return Ok(default) };
        let rule = format!("must be a number from {} to {} (got {text})", bounds.start(), bounds.end());
        text.parse().ok().filter(|number| bounds.contains(number)).ok_or_else(|| self.problem(name, &rule))
    }

    fn problem(&self, name: &str, rule: &str) -> ConfigError {
        let key = format!("{}{name}", self.prefix);
        ConfigError::new(&key, format!("{key}: {rule}"))
    }
}
