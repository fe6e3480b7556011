//! Watches the topics of a migration: their stages, their lag, and writes to the source after a cut-over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_client::ClientError;
use ottla_config::catalogue::{HOLD_KEY, IMPORT_SOURCE_KEY};
use ottla_mirroring::Config;
use ottla_mirroring::identical::IMPORT;
use ottla_mirroring::migration::topics::decide_status;
use ottla_mirroring::migration::{Hold, METADATA_DELAY_MAX, Stage, TopicStatus};
use tokio::time::Instant;

use super::{Clusters, Ends, Migration, REFRESH_INTERVAL, ends_of, marking, read_ends};
use crate::report::{MeterId, Unit, now};

/// The time between two surveys, once all topics are held.
const INTERVAL: Duration = Duration::from_secs(5);

struct Survey<'a> {
    migration: &'a Migration<'a>,
    clusters: Clusters,
    /// The sum of each source topic's ends when they were last read.
    totals: BTreeMap<String, i64>,
    /// Since when the target has lacked each topic.
    missing: BTreeMap<String, Instant>,
    late: BTreeMap<String, MeterId>,
}

/// Surveys the topics until the future is dropped.
pub(super) async fn run(migration: &Migration<'_>, clusters: Clusters) {
    let mut survey =
        Survey { migration, clusters, totals: BTreeMap::new(), missing: BTreeMap::new(), late: BTreeMap::new() };
    loop {
        let result = Box::pin(survey.round()).await;
        migration.report("hold the copies of the migration", result);
        survey.raise_alarms();
        let is_ready = migration.state.lock().are_topics_ready;
        tokio::time::sleep(if is_ready { INTERVAL } else { REFRESH_INTERVAL }).await;
    }
}

/// Returns whether a topic with these settings takes the mirror's records, and not those of producers or a restore.
pub(super) fn is_copy(settings: &Config) -> bool {
    settings.get(IMPORT).is_some_and(|value| value == "true")
        && settings.get(IMPORT_SOURCE_KEY).is_none_or(String::is_empty)
}

/// Returns the mark in a topic's settings.
pub(super) fn mark_of(settings: &Config) -> Option<Hold> {
    Hold::parse(settings.get(HOLD_KEY)?)
}

impl Survey<'_> {
    async fn round(&mut self) -> Result<(), ClientError> {
        let began = Instant::now();
        let source = self.read_source().await;
        let source = self.migration.report("survey the source's topics", source);
        let mut names: BTreeSet<String> = self.migration.state.lock().status.topics.keys().cloned().collect();
        names.extend(source.iter().flat_map(BTreeMap::keys).cloned());
        let names = Vec::from_iter(names);
        let target = read_ends(&mut self.clusters.target, &names).await?;
        let settings = self.clusters.topic_settings(&names, &[IMPORT, IMPORT_SOURCE_KEY, HOLD_KEY]).await?;
        Box::pin(self.read_forced(&settings)).await?;
        let mut unmarked = Vec::new();
        let mut leftover = Vec::new();
        for name in &names {
            let found = settings.get(name);
            self.update(name, found.map(is_copy), (source.as_ref(), &target), began);
            match found.map(|found| (is_copy(found), mark_of(found))) {
                Some((true, None)) => unmarked.push(name.clone()),
                Some((false, Some(_))) => leftover.push(name.clone()),
                _ => {}
            }
        }
        if let Some(source) = &source {
            let mut state = self.migration.state.lock();
            let is_known =
                |name: &String| state.status.topics.get(name).is_some_and(|one| one.stage != Stage::Conflict);
            let are_known = source.keys().all(|name| settings.contains_key(name) && is_known(name));
            state.are_topics_ready = are_known && unmarked.is_empty();
        }
        let mut answers = self.clusters.alter_topics(&unmarked, &marking(Some(Hold::Wait))).await?;
        answers.extend(self.clusters.alter_topics(&leftover, &marking(None)).await?);
        answers.into_values().collect()
    }

    /// Reads the last ends of the topics that were opened without the mirror.
    async fn read_forced(&mut self, settings: &BTreeMap<String, Config>) -> Result<(), ClientError> {
        let migration = self.migration;
        let opened: BTreeSet<String> = (migration.state.lock().status.topics.iter())
            .filter(|&(name, topic)| topic.stage == Stage::Held && settings.get(name).is_some_and(|own| !is_copy(own)))
            .map(|(name, _)| name.clone())
            .collect();
        if !opened.is_empty() {
            let stored = migration.follower.read_existing().await?;
            for (name, ends) in stored.forced.iter().filter(|&(name, _)| opened.contains(name)) {
                migration.change_topic(name, |topic| topic.note_forced(ends));
            }
        }
        Ok(())
    }

    /// Returns the ends of all selected topics.
    async fn read_source(&mut self) -> Result<Ends, ClientError> {
        let topics = self.clusters.source.get().await?.topics().await?;
        let settings = &self.migration.context.settings;
        let names = Vec::from_iter(topics.iter().filter_map(|topic| settings.mirrored_name(&topic.name)));
        self.migration.state.lock().source_seen_ms = now().0;
        read_ends(&mut self.clusters.source, &names).await
    }

    /// Updates a topic's status. `imports` is `None` if the target lacks the topic.
    fn update(&mut self, name: &str, imports: Option<bool>, (source, target): (Option<&Ends>, &Ends), began: Instant) {
        let mut state = self.migration.state.lock();
        if state.opened.get(name).is_some_and(|opened| began < *opened + METADATA_DELAY_MAX) {
            return; // the cut-over has newer facts
        }
        let topics = &mut state.status.topics;
        let Some(imports) = imports else {
            if METADATA_DELAY_MAX <= began - *self.missing.entry(name.to_owned()).or_insert(began) {
                topics.remove(name);
            }
            return;
        };
        self.missing.remove(name);
        let ends = source.and_then(|source| ends_of(source, name));
        let mut status = decide_status(topics.get(name), imports, ends, ends_of(target, name));
        if let Some(total) = ends.map(|ends| ends.iter().map(|end| end.0).sum::<i64>())
            && self.totals.insert(name.to_owned(), total).is_some_and(|earlier| earlier < total)
        {
            status.written_ms = Some(now().0);
        }
        // Excluding a topic, or deleting it on the source, ends its problems.
        if source.is_none_or(|source| source.contains_key(name)) {
            topics.insert(name.to_owned(), status);
        } else if status.stage == Stage::Conflict {
            topics.remove(name);
        } else {
            topics.insert(name.to_owned(), TopicStatus { lag: 0, late: 0, ..status });
        }
    }

    fn raise_alarms(&mut self) {
        let migration = self.migration;
        let report = &migration.context.report;
        let state = migration.state.lock();
        let mut late = Vec::new();
        let mut conflicts = Vec::new();
        for (name, topic) in &state.status.topics {
            if topic.stage == Stage::Conflict {
                conflicts.push(name.as_str());
            } else if 0 < topic.late {
                let labels =
                    vec![("source", migration.context.settings.policy.source.clone()), ("topic", name.clone())];
                let add = || report.meter("ottla_migration_late_records", Unit::Gauge, labels);
                report.measure(*self.late.entry(name.clone()).or_insert_with(add), topic.late as f64);
                late.push(name.as_str());
            }
        }
        for (name, meter) in &self.late {
            if !late.contains(&name.as_str()) {
                report.forget(*meter);
            }
        }
        migration.report_names(
            "topics that got records on the source after their cut-over",
            &late,
            "stop their producers, send those records to the target again, and exclude the topics from the mirror",
        );
        migration.report_names(
            "topics of the target that are not copies of this migration",
            &conflicts,
            "exclude them from the mirror, or if nobody needs their records, delete them on the target",
        );
    }
}
