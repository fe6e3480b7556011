//! Syncs groups in a failback, so that a reset in either cluster survives outages and restarts.
//!
//! A checkpoint's receipt says which offset its group has reached on the target. A group before that offset was
//! reset: the checkpoint's mirror leaves it there, and the opposite mirror repeats the reset in the other cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::ClientError;
use ottla_client::admin::groups::Commits;
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::formats::Checkpoint;
use ottla_mirroring::policy::Policy;
use ottla_mirroring::translation::Translation;
use ottla_vocabulary::{Offset, Timestamp};
use tokio::time::Instant;

use super::stored::Stored;
use super::{Checkpoints, Observed, Retreat, Translator, group_offsets, identity, move_group_back, replay};
use crate::internal::{Follower, RETRY_PAUSE};
use crate::report::now;
use crate::{Context, SettingError};

/// How long the source may take to describe a group. The other groups wait meanwhile.
const DESCRIBE_MAX: Duration = Duration::from_secs(2);
/// How long after it was last seen a missing group counts as deleted. Its offsets may only have expired, so they then return.
/// A group is seen every minute, which leaves the user five to delete it in the source too.
const DELETION_MS_MAX: i64 = 6 * 60_000;

/// Groups, each with a target partition in which it was reset on the source, and the offset of the record that shows it.
pub(super) type Rewound = BTreeMap<(String, PartitionName), Offset>;
/// A source offset for each group and partition.
type Positions = BTreeMap<(String, PartitionName), Offset>;

/// The checkpoints of the opposite mirror, which are in the source.
pub(super) struct Receipts(pub(super) Follower<Checkpoints>);

/// What a task remembers about resets. Forgetting it can only repeat records.
#[derive(Default)]
pub(super) struct Resets {
    /// The source offsets that were last checked for a reset on the source.
    checked: Positions,
    /// The resets that were repeated on the target at those offsets.
    followed: Rewound,
    /// After a reset on the target, the first source offset other than the checkpoint's. It may be older than the reset.
    held: Positions,
    /// When each group was last seen with offsets on the target.
    seen: BTreeMap<String, Timestamp>,
}

impl Receipts {
    /// Returns `None` unless the mirror syncs groups in a failback.
    pub(super) fn new(context: &Context) -> Result<Option<Receipts>, SettingError> {
        let policy = &context.settings.policy;
        if !policy.fails_back() || context.settings.sync_groups.is_none() {
            return Ok(None);
        }
        let opposite = Policy { source: policy.target.clone(), target: policy.source.clone(), ..policy.clone() };
        let follower =
            Follower::of_records(opposite.checkpoints_topic(), context.endpoint(Role::SourceConsumer)?, replay);
        Ok(Some(Receipts(follower.required())))
    }

    /// Returns the checkpoints by source partition, once the topic has been read.
    pub(super) async fn reached(&self) -> Checkpoints {
        loop {
            if let Some(all) = self.0.contents.lock().as_ref() {
                return all.clone();
            }
            tokio::time::sleep(RETRY_PAUSE / 10).await;
        }
    }

    /// Finds the resets in a reading. Checkpoints move meanwhile, so those from `before` it and after it must agree.
    pub(super) async fn rewound(&self, policy: &Policy, before: &Checkpoints, observed: &Observed) -> Rewound {
        let rewound = self.reached().await.into_iter().filter_map(|(key, after)| {
            let reached = after.receipt.reached.min(before.get(&key)?.receipt.reached);
            let (group, source) = key;
            let (offset, _) = observed.groups.get(&group)?.get(&source)?;
            (*offset < reached).then(|| ((group, (policy.remote_topic(&source.0), source.1)), after.offset))
        });
        rewound.collect()
    }
}

impl Resets {
    /// Returns whether a group was reset on the target, and has not been seen to move on the source since.
    fn holds(&mut self, new: &Checkpoint, old: &Stored, current: Offset) -> bool {
        if old.receipt.reached <= current {
            self.held.remove(&identity(new));
            return false;
        }
        new.source == old.checkpoint.source || *self.held.entry(identity(new)).or_insert(new.source) == new.source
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
            if self.resets.checked.get(&key) == Some(&to.source) {
                continue;
            }
            self.resets.followed.remove(&key);
            if rewound.get(&key).is_some_and(|record| self.followed(to) != Some(*record)) {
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
                self.resets.followed.extend(retreats.iter().map(|one| (identity(one.to), rewound[&identity(one.to)])));
            }
            self.is_settled(group, moved);
        }
        Ok(())
    }

    /// Returns the record of the reset that this task or an earlier one has repeated at a checkpoint's source offset.
    pub(super) fn followed(&self, new: &Checkpoint) -> Option<Offset> {
        let earlier = || self.stored(new).filter(|old| old.checkpoint.source == new.source)?.receipt.followed;
        self.resets.followed.get(&identity(new)).copied().or_else(earlier)
    }

    /// Commits translated offsets on the target, and then writes the checkpoints that their groups have reached.
    pub(super) async fn deliver(&mut self, translated: &[Checkpoint]) {
        let (started, mut reached) = (Instant::now(), Vec::new());
        let mut groups = BTreeMap::<&str, Vec<&Checkpoint>>::new();
        for one in translated {
            groups.entry(&one.group).or_default().push(one);
        }
        for (group, all) in groups {
            if self.synced.0.get(group) == Some(&commits(&all)) && !all.iter().any(|one| self.is_unconfirmed(one)) {
                continue;
            }
            let advanced = self.advance(group, &all, &mut reached).await;
            if advanced.is_ok() {
                self.synced.0.insert(group.to_owned(), commits(&all));
            }
            self.is_settled(group, advanced);
        }
        self.confirm(&reached, started).await;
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
        if !offsets.is_empty() {
            self.resets.seen.insert(group.to_owned(), now());
        } else if self.is_deleted(group, all).await {
            return Ok(());
        }
        for &new in all {
            let (old, current) = (self.stored(new), offsets.get(&new.partition).copied());
            let is_held = old.as_ref().zip(current).is_some_and(|(old, current)| self.resets.holds(new, old, current));
            if Some(new.target) <= current {
                reached.push(new);
            } else if !is_held {
                ahead.push(new);
                lowered.extend(old.is_some_and(|old| new.target < old.checkpoint.target).then_some(new));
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

    /// Returns whether a group without offsets on the target was just deleted in its home cluster, and is not in use elsewhere.
    /// The other cluster always gets its offsets again, because they expire there while the group is idle.
    async fn is_deleted(&mut self, group: &str, all: &[&Checkpoint]) -> bool {
        let policy = &self.context.settings.policy;
        let was_delivered = |new: &&Checkpoint| {
            let topic = self.target_ids.get(&new.partition.0);
            !self.is_unconfirmed(new)
                && self
                    .stored(new)
                    .is_some_and(|old| old.checkpoint.source == new.source && Some(&old.receipt.topic) == topic)
        };
        let delivered = all.iter().filter_map(|new| Some(self.stored(new)?.timestamp));
        let mut times = delivered.chain(self.resets.seen.get(group).copied());
        let is_recent = times.any(|time| now().0.saturating_sub(time.0) < DELETION_MS_MAX);
        if policy.home.as_ref() != Some(&policy.target) || !is_recent || !all.iter().all(was_delivered) {
            return false;
        }
        let described = tokio::time::timeout(DESCRIBE_MAX, async { self.source.get().await?.group(group).await }).await;
        if matches!(described, Ok(Ok(Some(found))) if !found.members.is_empty()) {
            return false;
        }
        tracing::warn!(
            group,
            "the target has lost an idle group; it returns in minutes unless you delete it in the source too"
        );
        true
    }
}

fn commits(all: &[&Checkpoint]) -> Commits {
    all.iter().map(|one| (one.partition.clone(), (one.target, one.metadata.clone()))).collect()
}
