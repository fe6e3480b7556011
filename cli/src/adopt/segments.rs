//! Checks that brokers could read the segments that Kafka has tiered. The settings cannot show that: a segment stays
//! encrypted after encryption is turned off.

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use futures::{StreamExt, TryStreamExt, stream};
use ottla_config::broker::tiered::{PREFIX, StoreConfig};
use ottla_config::{Properties, Warnings};
use ottla_store::ObjectStore;
use ottla_tiering::plugin::{self, MANIFEST, Manifest};
use ottla_vocabulary::Uuid;

use crate::clusters;
use crate::output::count;

/// The number of partitions that are read at a time.
const READERS: usize = 32;
/// The length of a topic id as text.
const ID_LENGTH: usize = 22;

/// The options for the store of tiered topics.
#[derive(Debug, Args)]
pub(super) struct Options {
    /// Read the manifest of every tiered segment, from the brokers' store and with this machine's credentials.
    #[arg(long, conflicts_with_all = ["definitions", "rewrite"])]
    pub(super) read_store: bool,
    /// Replace a setting of the store, such as storage.root=/mnt/store. An empty value removes it.
    #[arg(long, value_name = "KEY=VALUE", requires = "read_store", conflicts_with_all = ["definitions", "rewrite"])]
    store_setting: Vec<String>,
}

impl Options {
    /// Checks the store of a broker with these properties, and says how many segments it has.
    pub(super) fn check(&self, broker: &Properties) -> Result<String> {
        ensure!(self.read_store, "the tiered segments must be checked; add --read-store");
        let config = self.config(broker)?;
        let segments = clusters::runtime()?.block_on(async {
            let store = ottla_objects::open(&config)?;
            let folders = stream::iter(partition_folders(&*store, &config.key_prefix).await?);
            let counts = folders.map(|folder| check_partition(&*store, folder)).buffered(READERS);
            counts.try_fold(0, |sum, segments| async move { Ok(sum + segments) }).await
        })?;
        Ok(match segments {
            0 => format!("{} has no segments, which is right only if no topic has tiered any", config.location),
            _ => format!("{} has {} that Ottla can read", config.location, count(segments, "segment")),
        })
    }

    fn config(&self, broker: &Properties) -> Result<StoreConfig> {
        let prefix = broker.get("remote.log.storage.manager.impl.prefix").unwrap_or(PREFIX);
        let mut settings: Properties =
            broker.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?, value))).collect();
        for setting in &self.store_setting {
            let pair = setting.split_once('=');
            let (key, value) = pair.with_context(|| format!("--store-setting must be KEY=VALUE (got {setting:?})"))?;
            settings.set(key, value);
        }
        let settings: Properties = settings.iter().filter(|(_, value)| !value.is_empty()).collect();
        if let Some((key, _)) = settings.iter().find(|(_, value)| value.contains("${")) {
            bail!("{key} has a placeholder that only a broker can resolve; add --store-setting {key}=VALUE");
        }
        let mut warnings = Warnings::new();
        let config = StoreConfig::read(&settings, "", &mut warnings)?;
        let is_given = |key: &str| self.store_setting.iter().any(|setting| setting.starts_with(&format!("{key}=")));
        if let Some(warning) = warnings.iter().find(|warning| is_given(&warning.key)) {
            bail!("--store-setting {warning}");
        }
        Ok(config)
    }
}

/// Lists the folders `<key prefix><topic>-<topic id>/<partition>`. A prefix may end in the middle of a name.
async fn partition_folders(store: &dyn ObjectStore, key_prefix: &str) -> Result<Vec<String>> {
    let (parent, start) = key_prefix.rsplit_once('/').unwrap_or(("", key_prefix));
    let is_topic = |name: &&str| {
        let parts = name.split_at_checked(name.len().saturating_sub(ID_LENGTH));
        parts.is_some_and(|(topic, id)| topic.ends_with('-') && id.parse::<Uuid>().is_ok())
    };
    let mut folders = Vec::new();
    for name in store.list(parent).await?.iter().filter_map(|name| name.strip_prefix(start)).filter(is_topic) {
        let topic = format!("{key_prefix}{name}");
        folders.extend(store.list(&topic).await?.iter().map(|partition| format!("{topic}/{partition}")));
    }
    folders.sort();
    Ok(folders)
}

/// Returns the number of a partition's segments, or the first that a broker could not read.
async fn check_partition(store: &dyn ObjectStore, folder: String) -> Result<usize> {
    let mut segments = 0;
    // Retention goes on meanwhile, so the oldest segments may lack objects, and a listed manifest may be gone.
    for segment in plugin::parse_listing(&store.list(&folder).await?).iter().skip_while(|one| !one.is_complete) {
        let key = format!("{folder}/{}{MANIFEST}", segment.name);
        let unreadable = |why| anyhow!("{key} cannot be taken over: {why}; let it expire, or use `ottla migrate`");
        let Some(bytes) = store.get(&key).await? else { continue };
        Manifest::parse(&bytes).map_err(unreadable)?;
        if !segment.is_complete {
            return Err(unreadable("the segment's records or indexes are missing"));
        }
        segments += 1;
    }
    Ok(segments)
}
