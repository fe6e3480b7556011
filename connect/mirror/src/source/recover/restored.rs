//! Tells a restored topic from a recreated one. Both have a new id, but only the first has a record that was mirrored.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::relay::Route;
use ottla_client::{Answers, ClientError, ConfigEntry, Isolation};
use ottla_config::catalogue::IMPORT_SOURCE_KEY;
use ottla_mirroring::failback::{Copies, Refusal};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::recovery::{fingerprint, is_source_replaced, witness};
use ottla_mirroring::runs::{Run, TopicIds};
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::Offset;

use super::{Facts, Located, Recoverer, Request};
use crate::connector::cut_over::imports;
use crate::reading::{read, topics};
use crate::report::Failure;

impl Facts {
    /// Returns whether a source partition has records, and no restore is adding more.
    fn is_filled(&self, request: &Request) -> bool {
        let has_records = matches!(self.source_ends.get(&request.source), Some(Ok(end)) if Offset::ZERO < *end);
        has_records && !self.restoring.contains(&request.source.0)
    }
}

impl Recoverer {
    /// Returns the target topics into which a restore may be bringing the source's records.
    pub(super) fn unfamiliar_targets<'a>(&self, requests: &'a [(usize, Request)]) -> Vec<&'a str> {
        let unfamiliar = requests.iter().filter(|(_, request)| match request.stored {
            Stored::Cursor(cursor) => {
                // A restore fills an empty topic without changing its id.
                let was_empty = cursor.run.target_end() == Offset::ZERO;
                self.target.route(&request.target).is_ok_and(|route| was_empty || route.topic_id != cursor.ids.target)
            }
            Stored::Nothing | Stored::Position(_) => self.opposite.is_some(),
        });
        topics(&Vec::from_iter(unfamiliar.map(|(_, request)| &request.target)))
    }

    /// Reads this mirror's runs, if [`Recoverer::find_witness`] may need them.
    pub(super) async fn read_history(
        &mut self,
        requests: &[(usize, Request)],
        facts: &Facts,
    ) -> Result<Pages, Failure> {
        let is_needed = requests.iter().any(|(_, request)| {
            let Ok(route) = &facts.source_routes[&request.source] else { return false };
            let ids = TopicIds { source: route.topic_id, ..TopicIds::default() };
            facts.is_filled(request) && is_source_replaced(request.stored, ids)
        });
        if !is_needed || self.context.settings.keeps_offsets {
            return Ok(Pages::default());
        }
        let pages = Box::pin(self.pages.read_once()).await;
        pages.map_err(|error| Failure::of(format_args!("read the runs topic in {}", self.context.target()), &error))
    }

    /// Fails while a new topic may still get the records of its predecessor.
    pub(super) fn check_filled(&self, request: &Request, located: &Located<'_>, facts: &Facts) -> Result<(), Failure> {
        let is_replaced = !self.context.settings.keeps_offsets && is_source_replaced(request.stored, located.logs.ids);
        let text = if facts.restoring_targets.contains(&request.target.0) {
            format!("waiting to {}: the topic is still being created or restored", located.writing)
        } else if is_replaced && !facts.is_filled(request) {
            format!("waiting to {}: the topic was recreated, and is empty or still being restored", located.reading)
        } else {
            return Ok(());
        };
        Err(Failure::transient(text).logged())
    }

    /// Returns the record after which a partition continues, if one of its topics was restored.
    pub(super) async fn find_witness(
        &mut self,
        request: &Request,
        located: &Located<'_>,
        facts: &Facts,
    ) -> Result<Option<Run>, Failure> {
        let Located { logs, source_end, .. } = *located;
        let Stored::Cursor(cursor) = request.stored else { return Ok(None) };
        let mut own = Vec::from_iter(witness(request.stored, logs, source_end).map(|record| (cursor.ids, record)));
        if !is_source_replaced(request.stored, logs.ids) {
            return Ok(self.first_in_both(located, own).await?.map(|(_, record)| record));
        }
        // The opposite mirror has filled the topic, and its runs say which records are copies.
        if matches!(facts.copies.get(&request.source), Some(Ok(copies)) if copies.began_empty) {
            return Ok(None);
        }
        // Another topic may have had the name in between. In a compacted copy, continuing would keep its values.
        if cursor.run.count == 0 || !facts.compacted.contains(&request.source.0) {
            let mut earlier = facts.history.last_records(&request.target, source_end, logs.target_end);
            earlier.retain(|(ids, _)| ids.target == logs.ids.target && *ids != cursor.ids);
            own.extend(earlier);
        }
        let own = self.first_in_both(located, own).await?.map(|(_, record)| record);
        let Some(opposite) = self.opposite.clone() else { return Ok(own) };
        // The opposite mirror's copies have lost their producer id in the restore, and would return to their origin.
        let (mut returned, passed) = {
            let pages = opposite.pages(facts.gathered_at).await?;
            let passed = Copies::find(&pages, &request.source, cursor.ids).map(|copies| copies.skip(cursor.position));
            (pages.last_records(&request.source, logs.target_end, source_end), passed)
        };
        for (ids, record) in &mut returned {
            *ids = ids.reversed();
            std::mem::swap(&mut record.source, &mut record.target);
        }
        returned.retain(|(ids, record)| {
            ids.target == logs.ids.target && *ids != logs.ids && own.is_none_or(|own| own.source < record.source)
        });
        match self.first_in_both(located, returned).await? {
            None => Ok(own),
            Some((ids, record)) if ids == cursor.ids && Some(record.source) < passed => Ok(Some(record)),
            Some(_) => Err(opposite.refuse(&request.target, Refusal::Unrelated)),
        }
    }

    async fn first_in_both(
        &mut self,
        located: &Located<'_>,
        records: Vec<(TopicIds, Run)>,
    ) -> Result<Option<(TopicIds, Run)>, Failure> {
        for (ids, record) in records {
            let is_in_both = Box::pin(self.is_in_both(located.routes, record)).await;
            if is_in_both.map_err(|error| Failure::of(&located.reading, &error))? {
                return Ok(Some((ids, record)));
            }
        }
        Ok(None)
    }

    /// Returns whether both clusters have the same record at the start of a run.
    async fn is_in_both(&mut self, (source, target): (&Route, &Route), run: Run) -> Result<bool, ClientError> {
        let mut found = Vec::new();
        for (relay, route, offset) in [(&mut self.source, source, run.source), (&mut self.target, target, run.target)] {
            let range = (offset, Offset(offset.0 + 1));
            let reading = read(relay, (route, Isolation::ReadUncommitted), range, |batch, decompressor| {
                found.extend(fingerprint(batch, offset, decompressor)?);
                Ok(false)
            });
            reading.await.or_else(|error| if error.is_retriable() { Err(error) } else { Ok(false) })?;
        }
        Ok(matches!(found[..], [original, copy] if original == copy))
    }
}

/// Returns the topics that a restore is filling, and those that are too new for the broker to tell.
pub(super) fn restoring_topics(configs: &Answers<BTreeMap<String, ConfigEntry>>) -> BTreeSet<String> {
    let restoring = configs.iter().filter(|(_, config)| match config {
        Ok(config) => {
            let source = config.get(IMPORT_SOURCE_KEY).and_then(|entry| entry.value.as_deref());
            imports(config) && source.is_some_and(|source| !source.is_empty())
        }
        Err(error) => error.is_unknown_topic(),
    });
    restoring.map(|(topic, _)| topic.clone()).collect()
}
