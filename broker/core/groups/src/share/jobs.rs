//! Initializes, resets and deletes a share group's state in the share coordinator.
//!
//! Each job takes two records of the [`Inventory`]: one announces it, and one records its result. If the coordinator
//! fails in between, the next heartbeat or the administrator's retry repeats the job.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{Duration, Offset, TopicId, TopicName};
use ottla_wire::ErrorCode;

use super::change::{Change, Inventory};
use super::draft::Draft;
use super::request::{Answer, Job, JobKind, Outcome};
use crate::consumer::change::{PartitionId, Partitions};
use crate::consumer::request::Refusal;

/// How long an administrator's job may take. Clients wait 30 s for a response.
const ADMINISTRATION_TIMEOUT: Duration = Duration::from_secs(20);

/// How often a group with members looks for lost state. Each time costs a lookup for each of its partitions.
const RESTORE_INTERVAL: Duration = Duration::from_secs(60);

impl Draft<'_> {
    /// Starts to initialize subscribed partitions, unless a job is running.
    pub(super) fn initialize(&mut self, missing: &Partitions) -> Option<Job> {
        if missing.is_empty() || self.is_busy() {
            return None;
        }
        // A partition that is added to a topic which the group reads starts at 0, so that no record is skipped.
        let known = self.known_topics();
        let starts = missing.iter().map(|one| (*one, if known.contains(&one.0) { Offset::ZERO } else { Offset::NONE }));
        Some(self.start(JobKind::Initialize, starts.collect()))
    }

    /// Starts to look for assigned partitions whose state is lost, if that is due. They start at 0, so that no record is
    /// skipped. Their state epoch is below every group epoch, so state that exists after all is not replaced.
    pub(super) fn restore(&mut self) -> Option<Job> {
        let next = self.now.instant + RESTORE_INTERVAL;
        if self.now.instant < *self.notes.restore_at.get_or_insert(next) || self.is_busy() {
            return None;
        }
        self.notes.restore_at = Some(next);
        let (inventory, (_, assigned)) = (self.group.inventory(), self.group.assignment());
        let partitions: BTreeMap<_, _> =
            assigned.intersection(&inventory.initialized).map(|one| (*one, Offset::ZERO)).collect();
        if partitions.is_empty() {
            return None;
        }
        let deadline = *self.notes.job.insert(self.now.instant + ADMINISTRATION_TIMEOUT);
        Some(Job { kind: JobKind::Restore, state_epoch: 0, partitions, deadline })
    }

    pub(super) fn alter_offsets(&mut self, mut starts: BTreeMap<PartitionId, Offset>) -> Result<Answer, Refusal> {
        self.check_idle()?;
        if starts.is_empty() {
            return Ok(Answer::Done(Outcome::new()));
        }
        // A new topic is initialized as a whole. Its other partitions would later count as added ones, and start at 0.
        let (known, named) = (self.known_topics(), starts.keys().map(|(topic, _)| *topic).collect::<BTreeSet<_>>());
        for topic in named.difference(&known).filter_map(|id| self.cluster.image().topics.get(*id)) {
            for index in topic.partitions.keys() {
                starts.entry((topic.id, *index)).or_insert(Offset::NONE);
            }
        }
        // The new epoch fences leaders that still have the old state, and delayed copies of an earlier reset.
        self.raise_epoch();
        Ok(Answer::Job(self.start(JobKind::Reset, starts)))
    }

    /// Starts to delete the state of some topics, or of the whole group.
    pub(super) fn delete(&mut self, topics: Option<&BTreeSet<TopicId>>) -> Result<Answer, Refusal> {
        self.check_idle()?;
        let inventory = self.group.inventory();
        let doomed = inventory.names.keys().filter(|id| topics.is_none_or(|topics| topics.contains(id)));
        let doomed = doomed.filter_map(|id| self.cluster.image().topics.get(*id));
        let partitions =
            doomed.flat_map(|topic| topic.partitions.keys().map(|index| ((topic.id, *index), Offset::NONE)));
        let kind = if topics.is_some() { JobKind::DeleteTopics } else { JobKind::DeleteGroup };
        Ok(Answer::Job(self.start(kind, partitions.collect())))
    }

    pub(super) fn finish(&mut self, job: &Job, mut outcome: Outcome) -> Result<Answer, Refusal> {
        if self.notes.job != Some(job.deadline) {
            return Err(ErrorCode::CoordinatorNotAvailable.into()); // it has timed out, and another job has started
        }
        self.notes.job = None;
        if job.kind == JobKind::Reset {
            self.fail_new_topics_as_a_whole(&mut outcome);
        }
        let is_done = |partition: &PartitionId| outcome.get(partition) == Some(&ErrorCode::None);
        let partitions = || job.partitions.keys().copied();
        let failed: BTreeSet<TopicId> = partitions().filter(|one| !is_done(one)).map(|(topic, _)| topic).collect();
        let of_complete_topics = partitions().filter(|(topic, _)| !failed.contains(topic));
        match job.kind {
            // After a partial success, the rest of a topic would count as added partitions, and start at 0.
            JobKind::Initialize => self.mark_initialized(of_complete_topics),
            JobKind::Reset => self.mark_initialized(partitions().filter(is_done)),
            JobKind::Restore => {}
            JobKind::DeleteGroup if failed.is_empty() => {
                self.check_idle()?;
                for tombstone in [Change::TargetEpoch(None), Change::Inventory(None), Change::Epoch(None)] {
                    self.write(tombstone);
                }
            }
            JobKind::DeleteGroup | JobKind::DeleteTopics => {
                self.edit_inventory(|inventory| {
                    inventory.forget(&of_complete_topics.map(|(topic, _)| topic).collect());
                });
            }
        }
        // A deleted group with the same name has left state behind. Repeated attempts overtake its epoch.
        if outcome.values().any(|code| *code == ErrorCode::FencedStateEpoch) {
            self.raise_epoch();
        }
        Ok(Answer::Done(outcome))
    }

    /// Removes deleted topics from the inventory. The share coordinator deletes their state by itself.
    pub(super) fn forget_topics(&mut self, names: &[TopicName]) {
        let (inventory, topics) = (self.group.inventory(), &self.cluster.image().topics);
        let gone = inventory.names.iter().filter(|(id, _)| topics.get(**id).is_none());
        let gone = gone.filter(|(_, name)| names.iter().any(|one| one.as_str() == *name));
        let gone: BTreeSet<TopicId> = gone.map(|(id, _)| *id).collect();
        if !gone.is_empty() {
            self.edit_inventory(|inventory| inventory.forget(&gone));
        }
    }

    /// Returns the topics that have an initialized partition.
    fn known_topics(&self) -> BTreeSet<TopicId> {
        self.group.inventory().initialized.iter().map(|(topic, _)| *topic).collect()
    }

    /// Gives all partitions of a new topic the error of one of them, so that the administrator repeats the reset.
    fn fail_new_topics_as_a_whole(&self, outcome: &mut Outcome) {
        let known = self.known_topics();
        let failed = outcome.iter().filter(|((topic, _), code)| **code != ErrorCode::None && !known.contains(topic));
        let errors: BTreeMap<TopicId, ErrorCode> = failed.map(|((topic, _), code)| (*topic, *code)).collect();
        for ((topic, _), code) in outcome {
            *code = errors.get(topic).copied().unwrap_or(*code);
        }
    }

    fn is_busy(&self) -> bool {
        self.notes.job.is_some_and(|deadline| self.now.instant < deadline)
    }

    fn check_idle(&self) -> Result<(), Refusal> {
        if !self.group.is_empty() {
            return Err(ErrorCode::NonEmptyGroup.into());
        }
        // Clients retry after this error.
        if self.is_busy() { Err(ErrorCode::CoordinatorLoadInProgress.into()) } else { Ok(()) }
    }

    fn start(&mut self, kind: JobKind, partitions: BTreeMap<PartitionId, Offset>) -> Job {
        let (topics, image): (BTreeSet<TopicId>, _) =
            (partitions.keys().map(|one| one.0).collect(), self.cluster.image());
        self.edit_inventory(|inventory| {
            if matches!(kind, JobKind::Initialize | JobKind::Reset) {
                inventory.initializing.extend(partitions.keys());
                inventory.deleting.retain(|topic| !topics.contains(topic));
            } else {
                inventory.forget(&topics);
                inventory.deleting.extend(&topics);
            }
            let name = |id| image.topics.get(id).map(|topic| topic.name.to_string()).unwrap_or_default();
            inventory.names.extend(topics.iter().map(|id| (*id, name(*id))));
        });
        let timeout = match kind {
            JobKind::Initialize => self.settings.share.initialize_retry_interval.max(self.settings.commit_timeout),
            JobKind::Reset | JobKind::Restore | JobKind::DeleteTopics | JobKind::DeleteGroup => ADMINISTRATION_TIMEOUT,
        };
        let deadline = *self.notes.job.insert(self.now.instant + timeout);
        Job { kind, state_epoch: self.group.epoch().epoch, partitions, deadline }
    }

    fn mark_initialized(&mut self, partitions: impl Iterator<Item = PartitionId>) {
        self.edit_inventory(|Inventory { initializing, initialized, .. }| {
            initialized.extend(partitions.filter(|one| initializing.remove(one)));
        });
    }

    fn edit_inventory(&mut self, edit: impl FnOnce(&mut Inventory)) {
        let mut inventory = self.group.inventory();
        edit(Arc::make_mut(&mut inventory));
        if inventory != self.group.inventory() {
            self.write(Change::Inventory(Some(inventory)));
        }
    }
}
