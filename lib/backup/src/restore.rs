//! Fills an empty cluster from backups. It writes only a lease to the store, and keeps its state in the new cluster.
//!
//! All topics are first closed to producers with `ottla.import=true`, and the `marker` is set. Once everything is written,
//! the topics are opened, and the marker last.

use std::cell::Cell;
use std::collections::BTreeMap;

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_archive::defaults::KEYS;
use ottla_archive::manifest::{Config, Manifest, Topic, Topics};
use ottla_archive::point;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, Edge, ErrorCode, Isolation, NewTopic, Offset, Offsets};
use ottla_config::catalogue::{DISKLESS_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};

use crate::cluster::{edges, logs, retry};
use crate::lease::Lease;
use crate::marker::{Marker, SIZE_KEY};
use crate::metadata::{self, imports, unless};
use crate::store::{Archive, Store};
use crate::{Cluster, Outcome, Progress, contents, defaults, import, now, pins, shown, some_of};

/// The settings of a topic during the restore. Its limit for batches may have been higher when they were written.
pub(crate) const IMPORTING: [(&str, &str); 2] = [(IMPORT_KEY, "true"), (SIZE_KEY, "104857600")];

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
    /// True if the Kafka resource's annotations already protect the restored retention. No pins are needed then.
    pub is_annotated: bool,
    /// True if retention may delete restored records at once.
    pub accepts_expired_records: bool,
}

/// One run of a restore.
struct Run<'a> {
    cluster: &'a Cluster,
    archive: &'a Archive<'a>,
    options: &'a Options,
    progress: Progress<'a>,
    /// Set while the cluster is partly written, so that only this backup can complete it.
    needs_backup: Cell<bool>,
}

/// Starts or continues a restore.
pub async fn restore(cluster: &Cluster, store: &Store, options: &Options, progress: Progress<'_>) -> Result<Outcome> {
    let admin = &mut cluster.admin().await?;
    let mut marker = retry(async || Marker::observe(admin).await).await?;
    if let Some(found) = &marker
        && retry(async || found.remove_if_abandoned(admin).await).await?
    {
        marker = None;
    }
    let source = options.source.as_deref().or(marker.as_ref().map(|marker| marker.source.as_str()));
    let archive = &match store.select(source).await {
        Ok(archive) => archive,
        Err(error) => return without_backup(admin, marker, options, error).await,
    };
    let run = Run { cluster, archive, options, progress, needs_backup: Cell::new(false) };
    // The lease comes before the manifests are read. Credentials that can only read are enough for a restore, though.
    let lease = Lease::take(archive).await.ok();
    let work = Box::pin(run.restore(admin, marker));
    let outcome = match &lease {
        Some(lease) => lease.hold_during(work).await,
        None => work.await,
    };
    if let Some(lease) = lease.filter(|_| !run.needs_backup.get()) {
        // A lease that stays only postpones deletions.
        lease.release().await.ok();
    }
    match outcome {
        Err(error) => Err(Box::pin(expired_backup(admin, archive)).await.unwrap_or(error)),
        outcome => outcome,
    }
}

/// Returns the error for an unfinished restore whose backup has expired, if the cluster has one.
async fn expired_backup(admin: &mut Admin, archive: &Archive<'_>) -> Option<anyhow::Error> {
    let marker = Marker::observe(admin).await.ok()??;
    let oldest = *archive.times().await.ok()?.first()?;
    (!marker.is_finished && marker.source == archive.cluster && marker.time < oldest).then(|| {
        anyhow!(
            "the restore as of {} is incomplete, and its backup has expired; delete its topics or use a new cluster, and \
             restore to {} or later. If the restore may not write to the store, first let the original keep its backups longer",
            shown(marker.time),
            shown(oldest)
        )
    })
}

impl Run<'_> {
    async fn restore(&self, admin: &mut Admin, found: Option<Marker>) -> Result<Outcome> {
        let Run { archive, options, .. } = *self;
        let mut plan = match plan(archive, options.time.or(found.as_ref().map(|marker| marker.time))).await {
            Ok(plan) => plan,
            Err(error) => return without_backup(admin, found, options, error).await,
        };
        for (_, _, config) in plan.metadata.configs.iter_mut().filter(|(kind, ..)| *kind == ResourceType::Broker as i8)
        {
            config.retain(|key, _| !options.own_keys.contains(key));
        }
        plan.metadata.configs.retain(|(_, _, config)| !config.is_empty());
        plan.topics.values_mut().for_each(|topic| topic.config.extend(options.topic_config.clone()));
        let mut warnings = std::mem::take(&mut plan.warnings);
        let marker = Marker { time: plan.time, source: archive.cluster.clone(), ..Marker::default() };
        match &found {
            Some(other) if other.topic() != marker.topic() => bail!(
                "this cluster already holds a restore of cluster {} as of {}; continue that one, or restore into a new cluster",
                other.source,
                shown(other.time)
            ),
            Some(found) if found.is_written || found.is_finished => {
                check_written(admin, found, Some(&plan)).await?;
                if found.is_finished {
                    return Ok(unchanged(found, warnings));
                }
            }
            Some(_) => check_closed(admin, &plan).await?,
            None => {}
        }
        // The last run decides the retention, so one that continues is checked too.
        let expiring = crate::expiry::check(&plan, &options.topic_config, options.accepts_expired_records, now())?;
        if found.is_none() {
            warnings.extend(retry(async || begin(admin, &plan, options).await).await?);
        }
        let mut bytes = 0;
        if found.is_none_or(|found| !found.is_written) {
            self.needs_backup.set(true);
            retry(async || mark(admin, &marker).await).await?;
            bytes = Box::pin(self.write(admin, &plan, &mut warnings)).await?;
            // These come late, because quotas and ACLs would hinder the restore itself.
            warnings.extend(retry(async || metadata::write_users(admin, &plan.metadata).await).await?);
            let written = [(SIZE_KEY.to_owned(), ConfigChange::Delete)].into();
            retry(async || Ok(admin.alter_topic_config(&marker.topic(), &written).await?)).await?;
        }
        // These warnings need action, and a Job's message is cut off at its end.
        let warnings = [expiring, Box::pin(finish(admin, &plan, &marker, options)).await?, warnings].concat();
        self.needs_backup.set(false);
        let summary = format!("restored cluster {} as of {} ({})", marker.source, shown(plan.time), contents(&plan));
        Ok(Outcome { time: plan.time, bytes, summary, warnings })
    }

    /// Writes the records and the groups' offsets. Returns the size of the chunks that it needed.
    async fn write(&self, admin: &mut Admin, plan: &Manifest, warnings: &mut Vec<String>) -> Result<u64> {
        let transactions = import::read_transactions(self.archive, plan).await?;
        let ends = retry(async || edges(admin, &plan.topics, Edge::End, Isolation::ReadUncommitted).await).await?;
        let bytes =
            import::records(self.cluster, self.archive, plan, &transactions, &ends, None, self.progress).await?;
        retry(async || set_starts(admin, &plan.topics).await).await?;
        let ends = retry(async || edges(admin, &plan.topics, Edge::End, Isolation::ReadUncommitted).await).await?;
        for (id, group) in &plan.groups_after(&transactions, &ends) {
            retry(async || metadata::write_group(admin, id, group).await).await?;
        }
        let repeating = plan.repeating_groups(&transactions, None);
        if !repeating.is_empty() {
            warnings.push(format!(
                "these groups may repeat their last transactions, which the backup cannot prove to be whole: {}",
                some_of(&repeating)
            ));
        }
        Ok(bytes)
    }
}

/// Succeeds if the options can have led to a finished restore, whose backup may have been deleted since. A later time selects
/// the newest backup.
async fn without_backup(
    admin: &mut Admin,
    marker: Option<Marker>,
    options: &Options,
    error: anyhow::Error,
) -> Result<Outcome> {
    let is_wanted = |marker: &Marker| {
        marker.is_finished
            && options.source.as_ref().is_none_or(|source| *source == marker.source)
            && options.time.is_none_or(|time| marker.time <= time)
    };
    let Some(marker) = marker.filter(is_wanted) else { return Err(error) };
    check_written(admin, &marker, None).await?;
    Ok(unchanged(&marker, vec![format!("only the topic {} tells of this restore: {error:#}", marker.topic())]))
}

fn unchanged(marker: &Marker, warnings: Vec<String>) -> Outcome {
    let summary =
        format!("already restored cluster {} as of {}; nothing was changed", marker.source, shown(marker.time));
    Outcome { time: marker.time, bytes: 0, summary, warnings }
}

/// Fails if the cluster has none of the topics that a marker claims to be restored, because any client may have created it.
async fn check_written(admin: &mut Admin, marker: &Marker, plan: Option<&Manifest>) -> Result<()> {
    let topics = retry(async || metadata::topics(admin).await).await?;
    ensure!(
        plan.is_some_and(|plan| plan.topics.is_empty())
            || topics.keys().any(|name| plan.is_none_or(|plan| plan.topics.contains_key(name))),
        "the topic {} says that this cluster was restored, but it has no restored topic; delete that topic first",
        marker.topic()
    );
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

pub(crate) async fn plan(archive: &Archive<'_>, wanted: Option<i64>) -> Result<Manifest> {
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

/// Creates the topics in a cluster without records. Returns warnings.
async fn begin(admin: &mut Admin, plan: &Manifest, options: &Options) -> Result<Vec<String>> {
    let existing = check_empty(admin, plan).await?;
    // A broker that is restarting counts, because the topics keep their replicas for good.
    let brokers = admin.registered_brokers().await?.len();
    // Topics inherit the brokers' defaults, such as their retention.
    let mut warnings = Box::pin(metadata::write_configs(admin, &plan.metadata)).await?;
    if !options.is_annotated {
        let mut wanted = pins::wanted(plan, &options.topic_config);
        wanted.extend(IMPORTING.map(|(key, value)| pins::always(key, value)));
        Box::pin(pins::set(admin, &wanted)).await?;
    }
    for (name, topic) in &plan.topics {
        // No default may delete a record meanwhile. The overrides that prove needless are removed at the end.
        let mut topic = topic.clone();
        topic.config.extend(topic.overrides(&Config::new(), now()));
        let prepared = Box::pin(prepare(admin, name, &topic, existing.get(name).copied(), brokers)).await;
        prepared.with_context(|| format!("cannot create topic {name} for a restore, which needs Ottla's brokers; --topic-config replaces settings"))?;
    }
    if plan.topics.values().any(|topic| brokers < topic.replicas) {
        warnings.push(format!("replication factors were lowered to {brokers}, the number of brokers"));
    }
    // A producer may have written before its topic was closed.
    check_empty(admin, plan).await?;
    Ok(warnings)
}

/// Creates whichever part of the marker is missing.
async fn mark(admin: &mut Admin, marker: &Marker) -> Result<()> {
    let brokers = admin.cluster().await?.brokers.len();
    let topic = Topic { replicas: 3, logs: vec![Default::default()], ..Topic::default() };
    Box::pin(prepare(admin, &marker.topic(), &topic, None, brokers)).await?;
    marker.set_vouched(admin, true).await
}

/// Gives the topics their final settings, and ends the restore. Returns warnings.
async fn finish(admin: &mut Admin, plan: &Manifest, marker: &Marker, options: &Options) -> Result<Vec<String>> {
    let inherited = retry(async || defaults::inherited(admin, &marker.topic()).await).await?;
    let fixed = retry(async || defaults::fixed(admin).await).await?;
    let now = now();
    let mut warnings = defaults::differences(plan, &inherited, &fixed, now);
    if !options.is_annotated {
        let wanted = pins::wanted(plan, &options.topic_config);
        warnings.extend(retry(async || pins::set(admin, &wanted).await).await?);
    }
    for (name, topic) in &plan.topics {
        let config = topic.config.clone().into_iter().chain(topic.overrides(&inherited, now)).collect();
        retry(async || open(admin, name, &config).await).await.with_context(|| format!("cannot open topic {name}"))?;
        if topic.config.contains_key(IMPORT_SOURCE_KEY) {
            warnings.push(format!(
                "topic {name} was backed up during its own restore, so it is incomplete and closed to producers; delete it, \
                 and run `ottla restore --topic {name}`"
            ));
        }
    }
    warnings.extend(retry(async || Box::pin(set_diskless(admin, plan)).await).await?);
    retry(async || open(admin, &marker.topic(), &Config::new()).await).await?;
    retry(async || marker.set_vouched(admin, false).await).await?;
    retry(async || marker.await_finished(admin).await).await?;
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
pub(crate) async fn set_starts(admin: &mut Admin, topics: &Topics) -> Result<()> {
    let mut by_topic: BTreeMap<String, Offsets> = BTreeMap::new();
    for (name, log) in logs(topics).filter(|(_, log)| 0 < log.start) {
        by_topic.entry(name.0.clone()).or_default().insert(name, Offset(log.start));
    }
    for starts in by_topic.values() {
        // A topic that is only compacted refuses, and keeps a gap at its start.
        unless(ErrorCode::PolicyViolation, admin.delete_records(starts).await)?;
    }
    Ok(())
}

/// Ends the import into a topic whose final settings are `config`.
async fn open(admin: &mut Admin, name: &str, config: &Config) -> Result<()> {
    let keys = IMPORTING.into_iter().map(|(key, _)| key).chain(KEYS);
    let changes =
        keys.map(|key| (key.to_owned(), config.get(key).cloned().map_or(ConfigChange::Delete, ConfigChange::Set)));
    Ok(admin.alter_topic_config(name, &changes.collect()).await?)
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
