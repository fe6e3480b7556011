//! The copies of a migration: they are held from their creation, and have the effective settings of their source until
//! their cut-over. A topic has the same name in both clusters. `ottla_mirroring::arrival` decides.

use std::collections::BTreeMap;

use ottla_client::{ClientError, ConfigChange, ConfigEntry, ConfigSource, NewTopic};
use ottla_config::catalogue::{HOLD_KEY, IMPORT_SOURCE_KEY};
use ottla_mirroring::arrival::{TopicConfig, plan_overrides};
use ottla_mirroring::identical::IMPORT;
use ottla_mirroring::migration::Hold;

use super::{Clusters, Mirrored, values};
use crate::connector::cut_over::imports;
use crate::report::Failure;

impl Clusters<'_> {
    /// Returns the copies to create, or for each why its source cannot be read.
    pub(super) async fn held_topics(&mut self, topics: &[&Mirrored]) -> Vec<Result<NewTopic, Failure>> {
        let context = self.context;
        let failure = |what: &str, error: ClientError| {
            Failure::of(format_args!("read the configuration of {what} in {}", context.source()), &error)
        };
        let names = Vec::from_iter(topics.iter().map(|topic| topic.source.as_str()));
        let answers = async { self.source.get().await?.topic_configs(&names).await }.await;
        let mut sources = match answers {
            Ok(sources) => sources,
            Err(error) => return vec![Err(failure("topics", error))],
        };
        let copies = topics.iter().filter_map(|topic| {
            let source = sources.remove(&topic.source)?;
            Some(source.map_err(|error| failure(&format!("topic {}", topic.source), error)).map(|source| {
                let mut config = plan_overrides(&context.settings, &topic_config(&source), None).values;
                config.insert(IMPORT.to_owned(), "true".to_owned());
                config.insert(HOLD_KEY.to_owned(), Hold::Wait.name().to_owned());
                NewTopic {
                    name: topic.target.clone(),
                    partitions: Some(topic.partitions),
                    replication_factor: None,
                    config,
                }
            }))
        });
        copies.collect()
    }

    /// Leaves out the topics that the target's producers write to. More partitions would reorder their keys.
    pub(super) async fn retain_held(&mut self, grown: &mut Vec<(&str, i32)>) -> Result<(), ClientError> {
        let names = Vec::from_iter(grown.iter().map(|(name, _)| *name));
        let copies = self.target.get().await?.topic_configs(&names).await?;
        grown.retain(|(name, _)| matches!(copies.get(*name), Some(Ok(copy)) if is_copy(copy)));
        Ok(())
    }

    /// Gives copies the effective settings of their source, in three requests. Returns the first error of any topic.
    pub(super) async fn carry_configs(&mut self, topics: &[Mirrored]) -> Result<(), ClientError> {
        let names = Vec::from_iter(topics.iter().map(|topic| topic.source.as_str()));
        let sources = self.source.get().await?.topic_configs(&names).await?;
        let mut copies = self.target.get().await?.topic_configs(&names).await?;
        let mut result = Ok(());
        let mut changes: Vec<(String, BTreeMap<String, ConfigChange>)> = Vec::new();
        for (topic, source) in sources {
            match (source, copies.remove(&topic)) {
                (Ok(source), Some(Ok(copy))) => {
                    let plan =
                        plan_overrides(&self.context.settings, &topic_config(&source), Some(&topic_config(&copy)));
                    for (key, why) in plan.left {
                        let note = format!("the setting {key} of topics such as {topic} is not copied: {why}");
                        self.left.entry(key).or_insert(note);
                    }
                    if is_copy(&copy) && !plan.values.is_empty() {
                        tracing::info!(topic, changes = ?plan.values, "changing the configuration of a mirrored topic");
                        let set = plan.values.into_iter().map(|(key, value)| (key, ConfigChange::Set(value)));
                        changes.push((topic, set.collect()));
                    }
                }
                (Err(error), _) if error.is_unknown_topic() => {}
                (Err(error), _) | (_, Some(Err(error))) => result = result.and(Err(error)),
                (_, None) => {}
            }
        }
        if changes.is_empty() {
            return result;
        }
        let changes = Vec::from_iter(changes.iter().map(|(topic, changes)| (topic.as_str(), changes)));
        let answers = self.target.get().await?.alter_topic_configs(&changes).await?;
        result.and(answers.into_values().collect::<Result<(), _>>())
    }
}

/// Returns whether a mirror fills a topic, rather than producers or a restore.
fn is_copy(config: &BTreeMap<String, ConfigEntry>) -> bool {
    imports(config) && config.get(IMPORT_SOURCE_KEY).is_none_or(|entry| entry.source != ConfigSource::Topic)
}

fn topic_config(config: &BTreeMap<String, ConfigEntry>) -> TopicConfig {
    let overrides = values(config, ConfigSource::Topic);
    let mut effective = values(config, ConfigSource::Inherited);
    effective.extend(overrides.clone());
    TopicConfig { effective, overrides }
}
