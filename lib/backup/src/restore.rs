//! Fills an empty cluster from backups. It only reads the store, and keeps its state in the new cluster.
//!
//! All topics are first closed to producers with `ottla.import=true`. Then an empty marker topic is created, whose name
//! holds the point in time and the source. Once everything is written, the marker loses its `max.message.bytes`. Then the
//! topics are opened, and the marker last. It stays, so that repeating a finished restore changes nothing.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_archive::manifest::{Config, Manifest, Topic};
use ottla_archive::point;
use ottla_client::admin::check;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, ConfigSource, Edge, ErrorCode, Isolation, NewTopic, Offset, Offsets};
use ottla_config::catalogue::{DISKLESS_KEY, IMPORT_KEY};

use crate::cluster::{edges, logs, retry};
use crate::metadata::{self, unless};
use crate::store::{Archive, Store};
use crate::{Cluster, Outcome, Progress, contents, import, shown};

/// The start of the marker topic's name.
pub(crate) const MARKER: &str = "__ottla_restore-";
/// The settings of a topic during the restore. Its limit for batches may have been higher when they were written.
const IMPORTING: [(&str, &str); 2] = [(IMPORT_KEY, "true"), (SIZE_KEY, "104857600")];
const SIZE_KEY: &str = "max.message.bytes";

/// The options of a restore.
#[derive(Debug, Default)]
pub struct Options {
    /// The id of the cluster that was backed up, if the store has several.
    pub source: Option<String>,
    /// The point in time; by default that of the newest backup.
    pub time: Option<i64>,
    /// Settings for all topics, which replace those in the backup.
    pub topic_config: Config,
    /// The cluster-wide settings that are not restored, because the new cluster has its own.
    pub own_keys: Vec<String>,
}

/// The restore that a cluster has seen.
struct Marker {
    time: i64,
    source: String,
    /// Set once everything is written. The topics may still be closed to producers.
    is_written: bool,
    is_finished: bool,
}

/// Starts or continues a restore.
pub async fn restore(cluster: &Cluster, store: &Store, options: &Options, progress: Progress<'_>) -> Result<Outcome> {
    let admin = &mut cluster.admin().await?;
    let marker = retry(async || Marker::observe(admin).await).await?;
    let read = async {
        let archive =
            store.select(options.source.as_deref().or(marker.as_ref().map(|marker| marker.source.as_str()))).await?;
        let plan = plan(&archive, options.time.or(marker.as_ref().map(|marker| marker.time))).await?;
        anyhow::Ok((archive, plan))
    };
    let (archive, mut plan) = match (read.await, &marker) {
        // The backups may have been deleted since.
        (Err(_), Some(marker)) if marker.satisfies(options) => return Ok(marker.unchanged(Vec::new())),
        (read, _) => read?,
    };
    for (_, _, config) in plan.metadata.configs.iter_mut().filter(|(kind, ..)| *kind == ResourceType::Broker as i8) {
        config.retain(|key, _| !options.own_keys.contains(key));
    }
    plan.metadata.configs.retain(|(_, _, config)| !config.is_empty());
    plan.topics.values_mut().for_each(|topic| topic.config.extend(options.topic_config.clone()));
    let (time, mut warnings, mut bytes) = (plan.time, std::mem::take(&mut plan.warnings), 0);
    let subject = format!("cluster {} as of {}", archive.cluster, shown(time));
    let marker_name = format!("{MARKER}{time}-{}", archive.cluster);
    match &marker {
        Some(other) if (other.time, &other.source) != (time, &archive.cluster) => bail!(
            "this cluster already holds a restore of cluster {} as of {}; continue that one, or restore into a new cluster",
            other.source,
            shown(other.time)
        ),
        Some(marker) if marker.is_finished => return Ok(marker.unchanged(warnings)),
        Some(marker) if marker.is_written => {}
        Some(_) => check_closed(admin, &plan).await?,
        None => warnings.extend(retry(async || begin(admin, &plan, &marker_name).await).await?),
    }
    if marker.is_none_or(|marker| !marker.is_written) {
        let ends = retry(async || edges(admin, &plan.topics, Edge::End, Isolation::ReadUncommitted).await).await?;
        bytes = Box::pin(import::records(cluster, &archive, &plan, &ends, progress)).await?;
        retry(async || set_starts(admin, &plan).await).await?;
        for (id, group) in &plan.groups {
            retry(async || metadata::write_group(admin, id, group).await).await?;
        }
        // These come late, because quotas and ACLs would hinder the restore itself.
        warnings.extend(retry(async || metadata::write_users(admin, &plan.metadata).await).await?);
        let written = [(SIZE_KEY.to_owned(), ConfigChange::Delete)].into();
        retry(async || Ok(admin.alter_topic_config(&marker_name, &written).await?)).await?;
    }
    for (name, topic) in &plan.topics {
        retry(async || open(admin, name, &topic.config).await).await?;
    }
    warnings.extend(retry(async || Box::pin(set_diskless(admin, &plan)).await).await?);
    retry(async || open(admin, &marker_name, &Config::new()).await).await?;
    retry(async || await_open(admin, &marker_name).await).await?;
    Ok(Outcome { time, bytes, summary: format!("restored {subject} ({})", contents(&plan)), warnings })
}

/// Fails while a restore into this cluster has not finished.
pub(crate) async fn check_finished(admin: &mut Admin) -> Result<()> {
    let marker = retry(async || Marker::observe(admin).await).await?;
    if let Some(Marker { time, source, is_finished: false, .. }) = marker {
        bail!(
            "the topic {MARKER}{time}-{source} says that this cluster is only partly restored; finish `ottla restore` \
             first, or delete that topic if no restore was started"
        );
    }
    Ok(())
}

/// Fails if a topic was opened too early, because producers may have taken the offsets of the missing records.
async fn check_closed(admin: &mut Admin, plan: &Manifest) -> Result<()> {
    for name in plan.topics.keys() {
        ensure!(
            retry(async || imports(admin, name).await).await?,
            "topic {name} has lost {IMPORT_KEY}=true before the restore had finished; set it again if no producer has \
             written to the topic, or else restore into a new cluster"
        );
    }
    Ok(())
}

impl Marker {
    /// Returns whether these options can have led to this finished restore. A later time selects the newest backup.
    fn satisfies(&self, options: &Options) -> bool {
        self.is_finished
            && options.source.as_ref().is_none_or(|source| *source == self.source)
            && options.time.is_none_or(|time| self.time <= time)
    }

    fn unchanged(&self, warnings: Vec<String>) -> Outcome {
        let summary =
            format!("already restored cluster {} as of {}; nothing was changed", self.source, shown(self.time));
        Outcome { time: self.time, bytes: 0, summary, warnings }
    }

    async fn observe(admin: &mut Admin) -> Result<Option<Marker>> {
        for topic in admin.topics().await? {
            if let Some((time, source)) = topic.name.strip_prefix(MARKER).and_then(|rest| rest.split_once('-'))
                && let Ok(time) = time.parse()
            {
                let config = admin.topic_config(&topic.name).await?;
                let is_written = config.get(SIZE_KEY).is_none_or(|entry| entry.source != ConfigSource::Topic);
                return Ok(Some(Marker {
                    time,
                    source: source.to_owned(),
                    is_written,
                    is_finished: !imports(admin, &topic.name).await?,
                }));
            }
        }
        Ok(None)
    }
}

async fn plan(archive: &Archive<'_>, wanted: Option<i64>) -> Result<Manifest> {
    let times = archive.times().await?;
    let newest = *times.last().context("the backups have just been deleted")?;
    let time = wanted.unwrap_or(newest).min(newest);
    let (before, after) = times.split_at(times.partition_point(|backup| *backup <= time));
    let earlier = *before.last().with_context(|| {
        format!(
            "the time must not precede the oldest backup, {} (got {}); `ottla backup list` shows all",
            shown(times[0]),
            shown(time)
        )
    })?;
    let later = if earlier < time { Some(archive.manifest(after[0]).await?) } else { None };
    let mut plan = point::plan(archive.manifest(earlier).await?, later, time);
    if let Some(wanted) = wanted.filter(|wanted| time < *wanted) {
        plan.warnings.push(format!("no backup reaches {}, so the newest one is restored", shown(wanted)));
    }
    Ok(plan)
}

/// Creates the topics and the marker in a cluster without records. Returns warnings.
async fn begin(admin: &mut Admin, plan: &Manifest, marker: &str) -> Result<Vec<String>> {
    let existing = check_empty(admin, plan).await?;
    let brokers = admin.cluster().await?.brokers.len();
    // Topics inherit the brokers' defaults, such as their retention.
    let mut warnings = Box::pin(metadata::write_configs(admin, &plan.metadata)).await?;
    for (name, topic) in &plan.topics {
        let prepared = Box::pin(prepare(admin, name, topic, existing.get(name).copied(), brokers)).await;
        prepared.with_context(|| format!("cannot create topic {name} for a restore, which needs Ottla's brokers; --topic-config replaces settings"))?;
    }
    if plan.topics.values().any(|topic| brokers < topic.replicas) {
        warnings.push(format!("replication factors were lowered to {brokers}, the number of brokers"));
    }
    // A producer may have written before its topic was closed.
    check_empty(admin, plan).await?;
    let topic = Topic { replicas: 3, logs: vec![Default::default()], ..Topic::default() };
    Box::pin(prepare(admin, marker, &topic, None, brokers)).await?;
    Ok(warnings)
}

/// Fails if any topic has ever had a record. Returns the number of partitions of each topic.
async fn check_empty(admin: &mut Admin, plan: &Manifest) -> Result<BTreeMap<String, usize>> {
    let topics = metadata::topics(admin).await?;
    for ((topic, number), end) in edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await? {
        ensure!(
            end == Offset::ZERO,
            "the cluster must have no records, but {topic}-{number} ends at offset {end}; restore into a new cluster"
        );
        let count = plan.topics.get(&topic).map_or(usize::MAX, |wanted| wanted.logs.len());
        ensure!(
            (number as usize) < count,
            "topic {topic} has more partitions than the {count} in the backup; delete it first"
        );
    }
    Ok(topics.into_iter().map(|(name, topic)| (name, topic.logs.len())).collect())
}

/// Creates a topic that imports, or converts an empty one with `existing` partitions.
async fn prepare(admin: &mut Admin, name: &str, topic: &Topic, existing: Option<usize>, brokers: usize) -> Result<()> {
    let (mut config, count) = (topic.config.clone(), topic.logs.len());
    config.remove(DISKLESS_KEY); // brokers refuse it during an import
    config.extend(IMPORTING.map(|(key, value)| (key.to_owned(), value.to_owned())));
    if existing.is_none() {
        let replication_factor = Some(topic.replicas.min(brokers) as i16);
        let new = NewTopic {
            name: name.to_owned(),
            partitions: Some(count as i32),
            replication_factor,
            config: config.clone(),
        };
        match admin.create_topic(&new).await {
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {}
            created => return Ok(created?),
        }
    }
    admin
        .alter_topic_config(name, &config.into_iter().map(|(key, value)| (key, ConfigChange::Set(value))).collect())
        .await?;
    // The error means that the topic has enough partitions.
    Ok(unless(ErrorCode::InvalidPartitions, admin.create_partitions(name, count as i32).await)?)
}

/// Restores the log start offsets, which may lie inside a batch.
async fn set_starts(admin: &mut Admin, plan: &Manifest) -> Result<()> {
    let mut by_topic: BTreeMap<String, Offsets> = BTreeMap::new();
    for (name, log) in logs(&plan.topics).filter(|(_, log)| 0 < log.start) {
        by_topic.entry(name.0.clone()).or_default().insert(name, Offset(log.start));
    }
    for starts in by_topic.values() {
        // A topic that is only compacted refuses, and keeps a gap at its start.
        unless(ErrorCode::PolicyViolation, admin.delete_records(starts).await)?;
    }
    Ok(())
}

/// Ends the import into a topic that has `config` in the backup.
async fn open(admin: &mut Admin, name: &str, config: &Config) -> Result<()> {
    let changes = IMPORTING
        .map(|(key, _)| (key.to_owned(), config.get(key).cloned().map_or(ConfigChange::Delete, ConfigChange::Set)));
    Ok(admin.alter_topic_config(name, &changes.into()).await?)
}

/// Restores `diskless.enable`. Returns a warning if the new cluster refuses it, because the topics work without it.
async fn set_diskless(admin: &mut Admin, plan: &Manifest) -> Result<Option<String>> {
    let mut refused = Vec::new();
    for (name, topic) in &plan.topics {
        let Some(value) = topic.config.get(DISKLESS_KEY) else { continue };
        let change = [(DISKLESS_KEY.to_owned(), ConfigChange::Set(value.clone()))].into();
        match admin.alter_topic_config(name, &change).await {
            Err(error) if error.code() == Some(ErrorCode::InvalidConfig) => refused.push((name, error)),
            altered => altered?,
        }
    }
    let Some((name, error)) = refused.first() else { return Ok(None) };
    let others = if refused.len() == 1 { String::new() } else { format!(" and {} more", refused.len() - 1) };
    Ok(Some(format!("{DISKLESS_KEY} was not restored for topic {name}{others}: {error}")))
}

/// Fails with a retriable error until all brokers know that the restore has finished, and so accept producers.
async fn await_open(admin: &mut Admin, marker: &str) -> Result<()> {
    for broker in admin.cluster().await?.brokers {
        if imports(&mut admin.at_broker(broker).await?, marker).await? {
            check(
                "DescribeConfigs",
                ErrorCode::RequestTimedOut.code(),
                Some("a broker has not opened the topics yet"),
            )?;
        }
    }
    Ok(())
}

async fn imports(admin: &mut Admin, topic: &str) -> Result<bool> {
    let config =
        admin.topic_config(topic).await.with_context(|| format!("cannot read the settings of topic {topic}"))?;
    Ok(config.get(IMPORT_KEY).is_some_and(|entry| entry.value.as_deref() == Some("true")))
}
