//! Syncs groups in a failback, so that a reset in either cluster survives outages and restarts.
//!
//! A checkpoint is written only once its group has reached it on the target. A group before its checkpoint was therefore
//! reset: the checkpoint's mirror leaves it there, and the opposite mirror repeats the reset in the other cluster.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::ClientError;
use ottla_client::admin::groups::Commits;
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::formats::Checkpoint;
use ottla_mirroring::policy::Policy;
use ottla_mirroring::translation::Translation;
use ottla_vocabulary::Offset;
use tokio::time::Instant;

use super::{Checkpoints, Observed, Retreat, Translator, group_offsets, identity, move_group_back, replay};
use crate::internal::{Follower, RETRY_PAUSE};
use crate::report::Failure;
use crate::{Context, SettingError};

/// Groups, each with a target partition in which it was reset on the source.
pub(super) type Rewound = BTreeSet<(String, PartitionName)>;
/// A source offset for each group and partition.
type Positions = BTreeMap<(String, PartitionName), Offset>;

/// The checkpoints of the opposite mirror, which are in the source.
pub(super) struct Receipts(pub(super) Follower<Checkpoints>);

/// What a task remembers about resets. Forgetting it can only repeat records.
#[derive(Default)]
pub(super) struct Resets {
    /// The source offsets that were last checked for a reset on the source.
    checked: Positions,
    /// After a reset on the target, the first source offset other than the checkpoint's. It may be older than the reset.
    held: Positions,
}

impl Receipts {
    /// Returns `None` unless the mirror syncs groups in a failback.
    pub(super) fn new(context: &Context) -> Result<Option<Receipts>, SettingError> {
        let policy = &context.settings.policy;
        if !policy.fails_back() || context.settings.sync_groups.is_none() {
            return Ok(None);
        }
        let opposite = Policy { source: policy.target.clone(), target: policy.source.clone(), ..policy.clone() };
        let follower = Follower::new(opposite.checkpoints_topic(), context.endpoint(Role::SourceConsumer)?, replay);
        Ok(Some(Receipts(follower.required())))
    }

    /// Returns the offsets that groups have reached, by source partition, once the topic has been read.
    pub(super) async fn reached(&self) -> Positions {
        loop {
            if let Some(all) = self.0.contents.lock().as_ref() {
                return all.iter().map(|(key, one)| (key.clone(), one.target)).collect();
            }
            tokio::time::sleep(RETRY_PAUSE / 10).await;
        }
    }

    /// Finds the resets in a reading. Checkpoints move meanwhile, so those from `before` it and after it must agree.
    pub(super) async fn rewound(&self, policy: &Policy, before: &Positions, observed: &Observed) -> Rewound {
        let rewound = self.reached().await.into_iter().filter_map(|(key, after)| {
            let (reached, (group, source)) = (after.min(*before.get(&key)?), key);
            let (offset, _) = observed.groups.get(&group)?.get(&source)?;
            (*offset < reached).then(|| (group, (policy.remote_topic(&source.0), source.1)))
        });
        rewound.collect()
    }
}

impl Resets {
    /// Returns whether a group was reset on the target, and has not been seen to move on the source since.
    fn holds(&mut self, new: &Checkpoint, old: &Checkpoint, current: Offset) -> bool {
        if old.target <= current {
            self.held.remove(&identity(new));
            return false;
        }
        new.source == old.source || *self.held.entry(identity(new)).or_insert(new.source) == new.source
    }
}

impl Translator<'_> {
    /// Repeats the source's resets on the target, from any later offset: the group may have read on before a disaster.
    pub(super) async fn follow_resets(
        &mut self,
        translated: &[(Checkpoint, Translation)],
        rewound: &Rewound,
    ) -> Result<(), ClientError> {
        let mut groups = BTreeMap::<&str, Vec<Retreat<'_>>>::new();
        for (to, _) in translated {
            let key = identity(to);
            if rewound.contains(&key) && self.resets.checked.get(&key) != Some(&to.source) {
                groups.entry(&to.group).or_default().push(Retreat { to, from: to.target.next()..=Offset(i64::MAX) });
            } else {
                self.resets.checked.insert(key, to.source);
            }
        }
        for (group, retreats) in groups {
            let moved = move_group_back(self.target.get().await?, group, &retreats).await;
            // A recovered cluster keeps the members from before its failure for a while, so a rejected move is tried again.
            if moved.is_ok() {
                self.resets.checked.extend(retreats.iter().map(|one| (identity(one.to), one.to.source)));
            }
            self.is_settled(group, moved);
        }
        Ok(())
    }

    /// Commits translated offsets on the target, and then writes the checkpoints that their groups have reached.
    pub(super) async fn deliver(&mut self, translated: &[Checkpoint]) {
        let (started, mut reached) = (Instant::now(), Vec::new());
        let mut groups = BTreeMap::<&str, Vec<&Checkpoint>>::new();
        for one in translated {
            groups.entry(&one.group).or_default().push(one);
        }
        for (group, all) in groups {
            if self.synced.0.get(group) == Some(&commits(&all)) && !all.iter().any(|one| self.is_unwritten(one)) {
                continue;
            }
            let advanced = self.advance(group, &all, &mut reached).await;
            if advanced.is_ok() {
                self.synced.0.insert(group.to_owned(), commits(&all));
            }
            self.is_settled(group, advanced);
        }
        reached.retain(|one| self.is_unwritten(one));
        let written = self.write(&reached, started).await;
        let failure = |error| Failure::of(format_args!("write checkpoints to {}", self.context.target()), &error);
        self.context.report.outcome("synced checkpoints", written.map_err(failure));
    }

    /// Moves a group forward except where it was reset, and adds to `reached` the checkpoints that it is not before.
    async fn advance<'a>(
        &mut self,
        group: &str,
        all: &[&'a Checkpoint],
        reached: &mut Vec<&'a Checkpoint>,
    ) -> Result<(), ClientError> {
        let (started, mut ahead, mut lowered) = (Instant::now(), Vec::new(), Vec::new());
        let offsets = group_offsets(self.target.get().await?, group).await?;
        for &new in all {
            let (old, current) = (self.stored(new), offsets.get(&new.partition).copied());
            let is_held = old.as_ref().zip(current).is_some_and(|(old, current)| self.resets.holds(new, old, current));
            if Some(new.target) <= current {
                reached.push(new);
            } else if !is_held {
                ahead.push(new);
                lowered.extend(old.is_some_and(|old| new.target < old.target).then_some(new));
            }
        }
        if !ahead.is_empty() {
            // In a topic that is being copied again, the old checkpoint would make this commit look like a reset.
            self.write(&lowered, started).await?;
            self.target.get().await?.set_group_commits(group, &commits(&ahead)).await?;
        }
        for new in ahead {
            self.resets.held.remove(&identity(new));
            reached.push(new);
        }
        Ok(())
    }

    fn stored(&self, new: &Checkpoint) -> Option<Checkpoint> {
        self.followers.checkpoints.contents.lock().as_ref()?.get(&identity(new)).cloned()
    }

    /// Returns whether a checkpoint is new and no retreat, which `emit` writes.
    fn is_unwritten(&self, new: &Checkpoint) -> bool {
        self.stored(new).is_none_or(|old| old != *new && old.target <= new.target)
    }
}

fn commits(all: &[&Checkpoint]) -> Commits {
    all.iter().map(|one| (one.partition.clone(), (one.target, one.metadata.clone()))).collect()
}
