//! `ottla migrate verify`: compares the old cluster with the new one, and changes neither.
//!
//! This file compares topics, settings and schemas, and prints the findings. The rest is in [`groups`], [`rights`] and
//! [`records`]. Anything that cannot be compared fails the command, like a difference.

mod groups;
mod records;
mod rights;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_client::{Admin, Answers, ClientError, Offset, Topic};
use ottla_config::catalogue::IMPORT_KEY;
use ottla_mirror::schemas::subjects_of;
use ottla_mirroring::arrival::{LOST_SYNC, carry_config, is_refused, is_safer, loses_sync};
use ottla_mirroring::filter::Patterns;
use ottla_mirroring::migration::{Stage, Status};
use ottla_mirroring::settings::MIGRATION;
use ottla_mirroring::{Config, Settings};
use serde_json::{Value, json};

use super::losses;
use super::source::{self, NewRegistry};
use super::status::Which;
use crate::clusters::{self, Target};
use crate::compare_replicas::brokers::Brokers;
use crate::compare_replicas::partition::Cleanup;
use crate::output::{Output, Table, count};
use crate::{hints, values};

/// The mirror's setting with the address of the new registry.
pub(super) const REGISTRY_URL: &str = "ottla.migration.target.registry.url";
/// The topics whose settings one request reads, which bounds its response.
const CHUNK: usize = 1000;

/// Options of `ottla migrate verify`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The client properties of the old cluster.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
    /// Only the topics that match this regular expression, and the offsets of groups in them.
    #[arg(long, value_name = "REGEX", value_parser = Patterns::parse)]
    topic: Option<Patterns>,
    /// Topics that are no longer compacted, but were. Only the last value of each key is compared.
    #[arg(long, value_name = "TOPIC,…", value_delimiter = ',')]
    once_compacted: Vec<String>,
    /// The bytes per second to read from both clusters together.
    #[arg(long, value_name = "RATE", default_value = "20MiB", value_parser = values::bytes_per_second)]
    throttle: u64,
    #[command(flatten)]
    which: Which,
    #[command(flatten)]
    registry: NewRegistry,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// The connections to both clusters, and the findings so far.
struct Comparison {
    old: Brokers,
    new: Brokers,
    settings: Settings,
    findings: Findings,
}

/// A topic that both clusters have.
struct Pair {
    old: Topic,
    new: Topic,
    cleanup: Cleanup,
    is_importing: bool,
}

#[derive(Default)]
struct Findings {
    rows: Vec<Value>,
    differences: usize,
    gaps: usize,
}

/// Compares the clusters, and prints the findings.
///
/// # Errors
/// If they differ, or something was not compared.
pub(super) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let (Findings { rows, differences, gaps }, topics) =
        clusters::runtime()?.block_on(Box::pin(compare(state, arguments)))?;
    let table = Table::new("kind name result detail", rows);
    let agreement = format!("compared {}; the clusters agree", count(topics, "topic"));
    arguments.output.table(&table, &agreement);
    ensure!(
        differences + gaps == 0,
        "found {}, and could not compare {}",
        count(differences, "difference"),
        count(gaps, "item")
    );
    if !table.is_empty() {
        arguments.output.remark(&format!("{agreement}, apart from these notes"));
    }
    Ok(())
}

/// Returns the findings, and the number of topics that were compared.
async fn compare(state: &Path, arguments: &Arguments) -> Result<(Findings, usize)> {
    let properties = Box::pin(source::connect(&arguments.from)).await?.properties;
    let endpoint = ottla_mirror::read_endpoint(&properties, &ottla_client::Settings::default().client_id)?;
    let mut old = Box::pin(Brokers::connect(&endpoint.bootstrap, endpoint.settings, arguments.throttle)).await?;
    let (addresses, connection) = arguments.target.connection(state, "")?;
    let mut new = Box::pin(Brokers::connect(&addresses, connection, arguments.throttle)).await?;
    let (mut migration, _) = arguments.which.one(&mut new.admin).await?;
    let mut config = migration.as_ref().map(|one| one.status.summary.config.clone()).unwrap_or_default();
    config.insert(MIGRATION.to_owned(), "true".to_owned());
    let settings = Settings::parse(&config)?;

    let topics = old.admin.topics().await.context("cannot list the old cluster's topics")?;
    let (mut topics, skipped): (Vec<_>, Vec<_>) =
        topics.into_iter().partition(|topic| settings.mirrored_name(&topic.name).is_some());
    let is_chosen = |name: &str| arguments.topic.as_ref().is_none_or(|patterns| patterns.matches(name));
    topics.retain(|topic| is_chosen(&topic.name));
    ensure!(
        !topics.is_empty(),
        "the old cluster shows no topic to compare; check --topic, and the rights of the user in --from"
    );
    let mut comparison = Comparison { old, new, settings, findings: Findings::default() };
    let mut pairs = Vec::new();
    for chunk in topics.chunks(CHUNK) {
        pairs.extend(Box::pin(comparison.compare_topics(chunk, arguments)).await?);
    }
    // The mirror stores a topic's last ends before it stops importing, so the status must be the later reading.
    if let Some(migration) = &mut migration {
        migration.catch_up(&mut comparison.new.admin).await?;
    }
    let mut status = migration.unwrap_or_default().status;
    for (name, ends) in &status.forced {
        status.topics.entry(name.clone()).and_modify(|topic| topic.note_forced(ends));
    }
    // The list omits topics that the mirror's user may see, but not this one.
    let known: Vec<&str> = status.topics.keys().map(String::as_str).filter(|name| is_chosen(name)).collect();
    for (name, answer) in comparison.old.admin.topics_named(&known).await? {
        if !answer.as_ref().is_err_and(ClientError::is_unknown_topic) {
            comparison.findings.checked("topic", &name, answer.context("the old cluster"));
        }
    }
    let result = Box::pin(groups::compare(&mut comparison, &pairs, &status)).await;
    comparison.findings.checked("group", "", result);
    let result = Box::pin(groups::compare_configs(&mut comparison)).await;
    comparison.findings.checked("setting", "", result);
    let result = Box::pin(rights::compare(&mut comparison)).await;
    comparison.findings.checked("acl", "", result);
    let url = config.get(REGISTRY_URL).map(String::as_str).filter(|url| !url.is_empty());
    let has_schemas = skipped.iter().any(|topic| source::selects_schemas(&comparison.settings, &topic.name));
    if url.is_some() || properties.contains_key("schema.registry.url") || has_schemas {
        let subjects = subjects_of(topics.iter().map(|topic| &topic.name));
        let result =
            Box::pin(compare_schemas(state, &properties, url, &subjects, arguments, &mut comparison.findings)).await;
        comparison.findings.checked("schema", "", result);
    }
    Box::pin(records::compare(&mut comparison, &pairs, &status)).await;
    Ok((comparison.findings, pairs.len()))
}

impl Comparison {
    /// Compares the partition counts and settings of topics, and returns those whose records can be compared.
    async fn compare_topics(&mut self, topics: &[Topic], arguments: &Arguments) -> Result<Vec<Pair>> {
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let mut copies = self.new.admin.topics_named(&names).await?;
        let mut old_configs = configs(&mut self.old.admin, &names).await?;
        let mut new_configs = configs(&mut self.new.admin, &names).await?;
        let mut pairs = Vec::new();
        for old in topics {
            let name = &old.name;
            if matches!(copies.get(name), Some(Err(error)) if error.is_unknown_topic()) {
                self.findings.differs("topic", name, "is missing on the new cluster");
                continue;
            }
            let read = take(&mut copies, name)
                .and_then(|new| Ok((new, take(&mut old_configs, name)?, take(&mut new_configs, name)?)));
            let Some((new, old_config, new_config)) = self.findings.checked("topic", name, read) else { continue };
            let is_same = old.id == new.id && old.id != ottla_client::TopicId::default();
            ensure!(!is_same, "--from must name the old cluster, but topic {name} has the same id on both sides");
            let is_importing = new_config.get(IMPORT_KEY).is_some_and(|value| value == "true");
            if old.partitions.len() != new.partitions.len() {
                let partitions = count(old.partitions.len(), "partition");
                self.findings.differs(
                    "topic",
                    name,
                    format!("has {partitions} on the old cluster, and {} on the new", new.partitions.len()),
                );
            }
            self.findings.compare_settings(&self.settings, name, &old_config, &new_config);
            let cleanup = Cleanup::of(&old_config, arguments.once_compacted.contains(name));
            pairs.push(Pair { old: old.clone(), new, cleanup, is_importing });
        }
        Ok(pairs)
    }
}

impl Pair {
    /// Returns the numbers of the partitions that both clusters have.
    fn numbers(&self) -> std::ops::Range<i32> {
        0..self.old.partitions.len().min(self.new.partitions.len()) as i32
    }

    /// Returns the offset at which a partition was cut over, if it was and the status tells.
    fn cut_over(&self, status: &Status, number: i32) -> Option<Offset> {
        let topic =
            status.topics.get(&self.old.name).filter(|topic| !self.is_importing && topic.stage != Stage::Conflict)?;
        Some(Offset(topic.ends.get(number as usize).copied().unwrap_or(0)))
    }
}

impl Findings {
    fn differs(&mut self, kind: &str, name: &str, detail: impl Display) {
        self.differences += 1;
        self.rows.push(json!([kind, name, "Differs", detail.to_string()]));
    }

    fn note(&mut self, kind: &str, name: &str, detail: impl Display) {
        self.rows.push(json!([kind, name, "Note", detail.to_string()]));
    }

    /// Returns a result's value, or records that something was not compared.
    fn checked<T>(&mut self, kind: &str, name: &str, result: Result<T>) -> Option<T> {
        if let Err(error) = &result {
            self.gaps += 1;
            self.rows.push(json!([kind, name, "NotCompared", hints::message(error)]));
        }
        result.ok()
    }

    /// Compares the effective settings of a topic. A guarantee that no setting of the copy stands for gets a note.
    fn compare_settings(&mut self, settings: &Settings, topic: &str, old: &Config, new: &Config) {
        let mut carried = carry_config(settings, old);
        carried.values.retain(|key, value| !new.get(key).is_some_and(|new| is_safer(key, new, value)));
        self.compare_values("setting", topic, &carried.values, Some(new));
        for (key, why) in carried.left.iter().filter(|(key, _)| old.get(*key).is_some_and(|text| is_refused(key, text)))
        {
            self.note("setting", topic, format!("{key} is not copied ({why})"));
        }
        if loses_sync(old, new) {
            self.note("setting", topic, LOST_SYNC);
        }
    }

    /// Reports each value of the old cluster that the new one lacks.
    fn compare_values<T: Display + PartialEq>(
        &mut self,
        kind: &str,
        name: &str,
        old: &BTreeMap<String, T>,
        new: Option<&BTreeMap<String, T>>,
    ) {
        for (key, value) in old {
            let found = new.and_then(|new| new.get(key));
            if found != Some(value) {
                let found = found.map_or("not set".to_owned(), T::to_string);
                self.differs(kind, name, format!("{key} is {value} on the old cluster, and {found} on the new"));
            }
        }
    }
}

/// Returns the effective settings of topics.
async fn configs(admin: &mut Admin, names: &[&str]) -> Result<Answers<Config>> {
    let answers = admin.topic_configs(names).await?.into_iter().map(|(name, answer)| {
        (
            name,
            answer.map(|entries| {
                entries.into_iter().filter_map(|(key, entry)| Some((key, entry.value?))).collect::<Config>()
            }),
        )
    });
    Ok(answers.collect())
}

fn take<T>(answers: &mut Answers<T>, name: &str) -> Result<T> {
    Ok(answers.remove(name).context("the broker's response omits the topic")??)
}

async fn compare_schemas(
    state: &Path,
    properties: &Config,
    url: Option<&str>,
    subjects: &[String],
    arguments: &Arguments,
    findings: &mut Findings,
) -> Result<()> {
    let old = source::registry(properties)?.context("the file of --from must have the old schema.registry.url")?;
    let new = arguments.registry.find(state, &arguments.target, url)?;
    let new = new.context("--registry must name the new registry")?.open()?;
    let old = old.read(subjects).await.map_err(anyhow::Error::msg).context("cannot read the old registry")?;
    let new = new.read(&old.subjects()).await.map_err(anyhow::Error::msg).context("cannot read the new registry")?;
    let differences = old.compare(&new);
    for sentence in differences.conflicts.iter().chain(&differences.missing).chain(&losses::encryption(&old)) {
        findings.differs("schema", "", sentence);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guarantees_of_a_redpanda_topic_are_compared() {
        let config = |text: &str| -> Config {
            let entries = text.split(' ').filter_map(|word| word.split_once('='));
            entries.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
        };
        let settings = Settings::parse(&config("ottla.migration=true")).unwrap();
        for (old, new, expected) in [
            ("delete.retention.ms=-1", "delete.retention.ms=86400000", "Differs"),
            ("delete.retention.ms=-1", "delete.retention.ms=9223372036854775807", ""),
            ("write.caching=false", "flush.messages=9", "Note"),
            ("write.caching=false", "flush.messages=1", ""),
            ("write.caching=true", "flush.messages=9", ""),
            ("segment.ms=-1", "segment.ms=9", "Note"),
        ] {
            let mut findings = Findings::default();
            findings.compare_settings(&settings, "orders", &config(old), &config(new));
            assert_eq!(
                String::from_iter(findings.rows.iter().filter_map(|row| row[2].as_str())),
                expected,
                "{old} {new}"
            );
        }
    }
}
