//! Translates offsets backwards through the runs of the opposite mirror. This is the half of a failback's translation that
//! needs the source; `walks` has the other.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::groups::Commits;
use ottla_client::relay::Relay;
use ottla_client::{Edge, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_vocabulary::Offset;
use tokio::time::Instant;

use super::Observed;
use crate::opposite::{Opposite, Twins};
use crate::reading::{edge, topics};
use crate::report::Failure;
use crate::{Context, SettingError};

/// A source partition that has copies from the target.
#[derive(Debug)]
pub(super) struct Origin {
    pub(super) twins: Twins,
    /// The first offset of the target.
    pub(super) log_start: Offset,
    /// For each committed offset, the target offset before which all originals are consumed, if one is known.
    pub(super) back: BTreeMap<Offset, Offset>,
}

/// The connections for finding origins.
pub(super) struct Origins<'a> {
    context: &'a Context,
    opposite: Opposite,
    source: Relay,
    target: Relay,
    /// The routes with which each source partition was verified. A log loses records only when its leader epoch changes.
    verified: BTreeMap<PartitionName, Twins>,
}

impl<'a> Origins<'a> {
    /// Returns `None` unless the mirror takes part in a failback.
    pub(super) fn new(context: &'a Context) -> Result<Option<Self>, SettingError> {
        let Some(opposite) = Opposite::new(context)? else { return Ok(None) };
        let (source, target) = (context.endpoint(Role::SourceConsumer)?, context.endpoint(Role::TargetConsumer)?);
        let [source, target] = [source, target].map(|endpoint| Relay::new(&endpoint.bootstrap, endpoint.settings));
        Ok(Some(Origins { context, opposite, source, target, verified: BTreeMap::new() }))
    }

    /// Adds the origins to a reading of the source, and removes the offsets that cannot be translated safely.
    pub(super) async fn add_to(&mut self, observed: &mut Observed) -> Result<(), Failure> {
        let mut all = self.look_up(observed).await?;
        let mut failures = self.verify(&mut all).await?;
        let mut usable: BTreeSet<_> = all.iter().map(|twins| twins.source.partition.clone()).collect();
        let pages = self.opposite.pages(Instant::now()).await?;
        all.retain(|twins| pages.extent(&twins.source.partition, twins.ids().reversed()).is_some());
        let (sources, targets): (Vec<_>, Vec<_>) =
            all.iter().map(|twins| (&twins.source.partition, &twins.target.partition)).unzip();
        let source_starts = self.source.edges(sources, Edge::Beginning, Isolation::ReadUncommitted).await;
        let target_starts = self.target.edges(targets, Edge::Beginning, Isolation::ReadUncommitted).await;
        for twins in all {
            let (name, ids) = (twins.source.partition.clone(), twins.ids().reversed());
            let attempt = self.opposite.attempt(&twins.target.partition);
            let starts =
                (edge(&source_starts, &name, &attempt), edge(&target_starts, &twins.target.partition, &attempt));
            let (source_start, log_start) = match starts {
                (Ok(source), Ok(target)) => (source, target),
                (Err(failure), _) | (_, Err(failure)) => {
                    usable.remove(&name);
                    failures.push(failure);
                    continue;
                }
            };
            let mut back = BTreeMap::new();
            for (group, commits) in &observed.groups {
                let Some(&(committed, _)) = commits.get(&name) else { continue };
                back.extend(pages.mirrored_before(&name, ids, committed).map(|offset| (committed, offset)));
                if pages.has_copy_from_before(&name, ids, committed.max(source_start), log_start) {
                    failures.push(self.expired(group, &twins.target.partition));
                }
            }
            observed.origins.insert(name, Origin { twins, log_start, back });
        }
        observed.groups.values_mut().for_each(|commits| commits.retain(|name, _| usable.contains(name)));
        let gravest = failures.into_iter().min_by_key(|failure| failure.grace);
        self.context.report.outcome("origins", gravest.map_or(Ok(()), Err));
        Ok(())
    }

    /// Returns the partitions with offsets that have a leader in both clusters.
    async fn look_up(&mut self, observed: &Observed) -> Result<Vec<Twins>, Failure> {
        let context = self.context;
        let sources = Vec::from_iter(observed.groups.values().flat_map(Commits::keys).collect::<BTreeSet<_>>());
        let targets: Vec<_> =
            sources.iter().map(|name| (context.settings.policy.remote_topic(&name.0), name.1)).collect();
        let failure = |cluster: String, error| Failure::of(format_args!("find the leaders in {cluster}"), &error);
        self.source.refresh(&topics(&sources)).await.map_err(|error| failure(context.source(), error))?;
        let names = topics(&Vec::from_iter(&targets));
        self.target.refresh(&names).await.map_err(|error| failure(context.target(), error))?;
        let all = sources.into_iter().zip(&targets).filter_map(|(source, target)| {
            let twins = Twins { source: self.source.route(source).ok()?, target: self.target.route(target).ok()? };
            (observed.ids.get(&source.0) == Some(&twins.source.topic_id)).then_some(twins)
        });
        Ok(all.collect())
    }

    /// Removes the partitions whose logs contradict the opposite runs, and returns their failures.
    async fn verify(&mut self, all: &mut Vec<Twins>) -> Result<Vec<Failure>, Failure> {
        let mut changed = all.clone();
        changed.retain(|twins| self.verified.get(&twins.source.partition) != Some(twins));
        if changed.is_empty() {
            return Ok(Vec::new());
        }
        let failures = self.opposite.verify((&mut self.source, &mut self.target), &changed).await?;
        all.retain(|twins| !failures.contains_key(&twins.source.partition));
        self.verified = all.iter().map(|twins| (twins.source.partition.clone(), twins.clone())).collect();
        Ok(failures.into_values().collect())
    }

    fn expired(&self, group: &str, (topic, number): &PartitionName) -> Failure {
        let (source, target) = (self.context.source(), self.context.target());
        Failure::lasting(format!(
            "group {group} has not read records that {target} has deleted from partition {number} of topic {topic}; let \
             it read them in {source} before it moves, or exclude the group"
        ))
    }
}
