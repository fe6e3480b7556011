//! Asks the source for the ends of its logs, apart from the fetches.
//!
//! The end gives the lag of a partition that is not being fetched, as while the target is unreachable. With identical
//! offsets, the start is passed on to the target.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::relay::Relay;
use ottla_client::{ClientError, Edge, Offsets};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::topics::follows_log_start;
use ottla_vocabulary::Offset;

use super::isolation;
use crate::connector::cut_over::imports;
use crate::endpoint::LazyAdmin;
use crate::reading::topics;
use crate::report::Failure;
use crate::{Context, Endpoint, SettingError};

/// The time between two surveys, and the age at which the lag from a fetch is out of date.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);

/// A partition to survey.
pub(super) struct Subject {
    /// Its index in the task.
    pub(super) index: usize,
    pub(super) source: PartitionName,
    pub(super) target: PartitionName,
    pub(super) needs_end: bool,
    /// Its cursor, while it is being copied. Only then is the target known to be a copy of the source.
    pub(super) cursor: Option<Cursor>,
}

/// The end of the source for each partition that needs it, by its index; `None` if the source has not told it.
pub(super) type Ends = Vec<(usize, Option<Offset>)>;

/// The connections for surveys.
pub(super) struct Surveyor {
    context: Context,
    source: Relay,
    target: LazyAdmin,
    /// The start that each target partition was last given.
    starts: BTreeMap<PartitionName, (TopicIds, Offset)>,
}

impl Surveyor {
    pub(super) fn new(context: &Context, source: &Endpoint) -> Result<Surveyor, SettingError> {
        Ok(Surveyor {
            context: context.clone(),
            source: Relay::new(&source.bootstrap, source.settings.clone()),
            target: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
            starts: BTreeMap::new(),
        })
    }

    /// Makes one survey. The fetches report the failures of the source.
    pub(super) async fn survey(&mut self, subjects: Vec<Subject>) -> Ends {
        let stale: Vec<&Subject> = subjects.iter().filter(|subject| subject.needs_end).collect();
        let found = self.edges(&stale, Edge::End).await;
        let ends = stale.iter().map(|subject| (subject.index, found.get(&subject.source).copied())).collect();
        let mut result = Ok(());
        for (topic, moved) in self.moved_starts(&subjects).await {
            let Err(error) = self.delete_before(&topic, moved).await else { continue };
            let attempt = format!("delete the records that the source has deleted from topic {topic}");
            result = Err(Failure::of(attempt, &error).logged());
            if error.is_retriable() {
                break;
            }
        }
        self.context.report.outcome("log starts", result);
        ends
    }

    /// Returns those ends of source partitions that the source tells.
    async fn edges(&mut self, subjects: &[&Subject], edge: Edge) -> Offsets {
        let names: Vec<&PartitionName> = subjects.iter().map(|subject| &subject.source).collect();
        if names.is_empty() || self.source.refresh(&topics(&names)).await.is_err() {
            return Offsets::new();
        }
        let edges = self.source.edges(names, edge, isolation(&self.context)).await;
        edges.into_iter().filter_map(|(name, edge)| Some((name, edge.ok().filter(|edge| 0 <= edge.0)?))).collect()
    }

    /// Returns the new starts of target partitions, by topic.
    async fn moved_starts(&mut self, subjects: &[Subject]) -> BTreeMap<String, Vec<(i32, TopicIds, Offset)>> {
        let mut followed: Vec<&Subject> = subjects.iter().collect();
        followed.retain(|one| one.cursor.is_some() && follows_log_start(&self.context.settings, &one.source.0));
        let (starts, mut moved) = (self.edges(&followed, Edge::Beginning).await, BTreeMap::<_, Vec<_>>::new());
        // The ids are read after the starts, so that the start of a recreated topic never applies to the old copy.
        let names: Vec<&PartitionName> = starts.keys().collect();
        if names.is_empty() || self.source.refresh(&topics(&names)).await.is_err() {
            return moved;
        }
        for Subject { source, target, cursor, .. } in followed {
            let (Some(cursor), Some(start), Ok((id, _))) = (cursor, starts.get(source), self.source.topic(&source.0))
            else {
                continue;
            };
            let (ids, start) = (cursor.ids, cursor.target_end.min(*start));
            let given = self.starts.get(target).filter(|given| given.0 == ids).map_or(Offset::ZERO, |given| given.1);
            if id == ids.source && given < start {
                moved.entry(target.0.clone()).or_default().push((target.1, ids, start));
            }
        }
        moved
    }

    /// Deletes the first records of a target topic, unless it has been cut over or is only compacted.
    async fn delete_before(&mut self, topic: &str, starts: Vec<(i32, TopicIds, Offset)>) -> Result<(), ClientError> {
        let admin = self.target.get().await?;
        let config = admin.topic_config(topic).await?;
        let policy = config.get("cleanup.policy").and_then(|entry| entry.value.as_deref());
        if imports(&config) && policy.is_none_or(|policy| policy.contains("delete")) {
            let before: Offsets =
                starts.iter().map(|(number, _, start)| ((topic.to_owned(), *number), *start)).collect();
            admin.delete_records(&before).await?;
        }
        self.starts.extend(starts.into_iter().map(|(number, ids, start)| ((topic.to_owned(), number), (ids, start))));
        Ok(())
    }
}
