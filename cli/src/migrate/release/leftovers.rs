//! Deletes the `mm2-*` topics that a migration's mirror has named in its status, unless something else still uses them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use ottla_client::{Admin, ClientError, ConsumerSettings, Isolation, OffsetQuery, Timestamp};
use ottla_mirroring::Config;
use ottla_mirroring::formats::OffsetSync;
use ottla_mirroring::migration::{Status, Summary};
use ottla_mirroring::settings::is_migration;
use serde::Deserialize;

/// How long after its last summary a mirror's tasks may still have written.
const STOPPING_MS_MAX: i64 = 30_000;

/// The mirror's topics after the deletion.
#[derive(Default)]
pub(super) struct Leftovers {
    pub(super) deleted: Vec<String>,
    /// The topics that stay, each with the reason.
    pub(super) kept: BTreeMap<String, String>,
}

/// A connector in the workers' configuration topic.
#[derive(Deserialize)]
struct Connector {
    properties: Config,
}

/// Deletes the topics of a mirror that has stopped. `others` has the aliases of the unfinished migrations.
///
/// # Errors
/// If the cluster fails in a way that a repetition may overcome.
pub(super) async fn delete(admin: &mut Admin, status: &Status, others: &[String]) -> Result<Leftovers> {
    let summary = &status.summary;
    let topics = admin.topics().await.context("cannot list the topics")?;
    let topics = BTreeSet::from_iter(topics.into_iter().map(|topic| topic.name));
    // Workers whose owner has chosen other names were not set up for this migration.
    let own = BTreeSet::from_iter(topics.iter().filter(|name| name.starts_with("mm2-")));
    let mut uses = Vec::new();
    let is_foreign = |name: &str| topics.contains(name) && !status.topics.contains_key(name);
    // The runs come first, and decide for the syncs too, whose keys have the source's names.
    let mut sharing = None;
    for name in summary.own_topics.iter().filter(|name| own.contains(*name)) {
        if sharing.is_none() {
            sharing = settled(Box::pin(find_foreign(admin, name, is_foreign)).await)?;
        }
        uses.push((name, settled(Box::pin(find_writer(admin, name, summary)).await)?.or(sharing.clone())));
    }
    if summary.workers.topics.iter().any(|name| own.contains(name)) {
        let found = settled(Box::pin(find_workers(admin, summary, others)).await)?;
        uses.extend(summary.workers.topics.iter().filter(|name| own.contains(*name)).map(|name| (name, found.clone())));
    }
    let mut leftovers = Leftovers::default();
    for (name, mut why) in uses {
        if why.is_none() {
            why = settled(admin.delete_topic(name).await.map(|()| None))?;
        }
        match why {
            Some(why) => drop(leftovers.kept.insert(name.clone(), why)),
            None => leftovers.deleted.push(name.clone()),
        }
    }
    Ok(leftovers)
}

/// Returns a reason to keep a topic that has been written since the mirror stopped, as it is in a failback.
async fn find_writer(admin: &mut Admin, topic: &str, summary: &Summary) -> Result<Option<String>, ClientError> {
    let later = OffsetQuery::Time(Timestamp(summary.at_ms.saturating_add(STOPPING_MS_MAX)));
    let found = admin.offsets([&(topic.to_owned(), 0)], later).await?;
    Ok((!found.is_empty()).then(|| "another mirror has written to it".to_owned()))
}

/// Returns a reason to keep a topic that is shared with another mirror of the same source alias, which may be idle.
async fn find_foreign(
    admin: &mut Admin,
    topic: &str,
    is_foreign: impl Fn(&str) -> bool,
) -> Result<Option<String>, ClientError> {
    let mut found = None;
    scan(admin, topic, |key, _| {
        // The key of a page of runs begins like that of an offset sync.
        let name = OffsetSync::decode(key, &[0; 16]).map(|sync| sync.partition.0);
        found = found.take().or(name.filter(|name| is_foreign(name)));
    })
    .await?;
    Ok(found.map(|name| format!("another mirror needs it for topic {name}")))
}

/// Returns a reason to keep the storage topics: a worker that runs, or a connector whose offsets they hold.
async fn find_workers(admin: &mut Admin, summary: &Summary, others: &[String]) -> Result<Option<String>, ClientError> {
    let workers = &summary.workers;
    if admin.group(&workers.group).await?.is_some_and(|group| !group.members.is_empty()) {
        return Ok(Some(format!("the workers of group {} still run", workers.group)));
    }
    let Some(topic) = workers.topics.last() else { return Ok(None) };
    let is_finished = |Connector { properties }| {
        let alias = properties.get("source.cluster.alias").map_or("source", |alias| alias.trim());
        is_migration(&properties) && !others.iter().any(|other| other == alias)
    };
    let mut needed = BTreeSet::new();
    scan(admin, topic, |key, value| {
        let key = String::from_utf8_lossy(key);
        let Some(name) = key.strip_prefix("connector-") else { return };
        if value.is_none_or(|value| serde_json::from_slice(value).is_ok_and(is_finished)) {
            needed.remove(name);
        } else {
            needed.insert(name.to_owned());
        }
    })
    .await?;
    Ok(needed.first().map(|name| format!("its workers also have the connector {name}")))
}

/// Visits the key and the value of each committed record of a topic.
async fn scan(admin: &mut Admin, topic: &str, mut visit: impl FnMut(&[u8], Option<&[u8]>)) -> Result<(), ClientError> {
    let settings = ConsumerSettings { isolation: Isolation::ReadCommitted, ..ConsumerSettings::default() };
    let mut consumer = Box::pin(admin.consumer(topic, settings)).await?;
    let ends = Box::pin(consumer.end_offsets()).await?;
    while !consumer.has_reached(&ends) {
        for record in consumer.next().await? {
            visit(&record.key.unwrap_or_default(), record.value.as_deref());
        }
    }
    Ok(())
}

/// Turns a lasting refusal, such as a missing permission, into a reason to keep a topic.
fn settled(result: Result<Option<String>, ClientError>) -> Result<Option<String>> {
    match result {
        Err(error) if !error.is_retriable() || error.is_unknown_topic() => Ok(Some(format!("of this error: {error}"))),
        result => result.context("cannot delete the mirror's topics"),
    }
}
