//! A consumer group in a cluster with faults. Its members use either protocol, so the group migrates back and forth.
//! They join, leave, restart, pause, revoke slowly, and commit offsets, even for partitions that they lost long ago.
//!
//! Three invariants are checked (see `ownership`): a partition has one owner at a time, only its owner can commit
//! offsets, and the group settles once the faults stop.

mod classic;
mod consumer;
mod lease;
mod member;
mod ownership;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use ottla_metadata::Image;
use ottla_metadata::image::Partition;
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{Duration, Uuid};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::{CreateTopicsRequest, OffsetFetchRequest, OffsetFetchResponse};

use self::member::{Life, Turn, commit_request, is_committed};
pub use self::member::{Member, Protocol};
use self::ownership::Ownership;
use super::Cluster;
use super::groups::{Commits, OFFSETS};
use super::mutant::Mutant;
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

const GROUP: &str = "consumers";
const TOPIC: &str = "consumed";
/// The number of partitions of the group's topic.
pub const PARTITIONS: i32 = 6;
const MEMBERS_MAX: usize = 4;

/// The session timeout of both protocols. The brokers of a cluster are configured with it.
pub const SESSION: Duration = Duration::from_secs(6);

/// Longer than a session, so that a member whose session is alive is never removed for being slow.
const REBALANCE_TIMEOUT_MS: i32 = 12_000;

/// How often the members poll their responses and timers.
pub const TICK_MS: u64 = 25;

/// A member that abandoned a request lingers for a session, and may hold up a rebalance until its timeout.
const SETTLED_WITHIN: Duration = Duration::from_secs(60);

/// The indexes of some partitions of the topic.
type Partitions = BTreeSet<i32>;

/// Counters of the group's activity. They show that a run tested something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupTally {
    /// Partitions that members of the classic protocol took.
    pub taken_by_classic: u64,
    /// Partitions that members of the consumer protocol took.
    pub taken_by_consumer: u64,
    /// Partitions that went from a member of one protocol to a member of the other.
    pub migrated: u64,
    /// Commits by former owners that were rejected.
    pub stale_refused: u64,
}

/// The group.
#[derive(Debug)]
pub struct Consumers {
    random: Random,
    /// The places of the brokers that members ask for their coordinator.
    pub brokers: Range<usize>,
    topic: Uuid,
    /// The members that are running.
    pub members: Vec<Member>,
    ownership: Ownership,
    /// The percentage of new members that use the classic protocol.
    classic_percent: u64,
    names: u64,
    pub(super) tally: GroupTally,
}

impl Consumers {
    /// Creates the topic, and waits until all brokers know it.
    pub fn begin(cluster: &mut Cluster, brokers: Range<usize>, mut random: Random) -> Kept<Consumers> {
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: PARTITIONS,
            replication_factor: 1,
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        cluster.ask(brokers.start, &request, 7, 10_000)?;
        let id_at = |cluster: &Cluster, place| Some(cluster.image(place)?.topics.by_text(TOPIC)?.id.0);
        cluster.until(10_000, |cluster| brokers.clone().all(|place| id_at(cluster, place).is_some()))?;
        let Some(topic) = id_at(cluster, brokers.start) else {
            broken!("a new cluster creates no topic for consumers")
        };
        let classic_percent = [0, 50, 50, 70, 100][random.index(5)];
        let (members, ownership, tally) = (Vec::new(), Ownership::default(), GroupTally::default());
        Ok(Consumers { random, brokers, topic, members, ownership, classic_percent, names: 0, tally })
    }

    /// Applies a random event to the group, then runs it briefly.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Kept {
        let (what, now) = (self.random.below(100), cluster.now().instant);
        let any = self.random.index(self.members.len().max(1));
        match what {
            _ if self.members.is_empty() => self.add(None),
            0..10 if self.members.len() < MEMBERS_MAX => self.add(None),
            10..17 => self.members[any].stop(),
            17..19 => drop(self.members.swap_remove(any)),
            19..22 => self.members[any].pause_until(now + Duration::from_millis(self.random.below(9000))),
            22..40 => self.commit_stale(cluster)?,
            40..46 => drop(self.check_offsets(cluster)?),
            _ => {}
        }
        (0..self.random.below(24)).try_for_each(|_| self.tick(cluster))
    }

    /// Checks that the members of a healed cluster share all partitions evenly, and that the offsets are those that they committed.
    pub fn settle(&mut self, cluster: &mut Cluster) -> Kept {
        let until = cluster.now().instant + SETTLED_WITHIN;
        while !(self.is_settled(cluster) && self.check_offsets(cluster)?) {
            if until <= cluster.now().instant {
                broken!("the group has not settled {SETTLED_WITHIN:?} after all trouble ended: {:?}", self.members);
            }
            if self.members.is_empty() {
                self.add(None);
            }
            self.tick(cluster)?;
        }
        Ok(())
    }

    /// Returns whether the members share all partitions evenly, and own all that they have leased.
    pub fn is_settled(&self, cluster: &Cluster) -> bool {
        let counts = self.members.iter().map(|member| member.owned(cluster.now().instant).len());
        let is_even = counts.clone().max() <= counts.clone().min().map(|least| least + 1);
        let is_leased = |member: &Member| member.lease.partitions == member.owned(cluster.now().instant);
        is_even && counts.sum::<usize>() == PARTITIONS as usize && self.members.iter().all(is_leased)
    }

    fn add(&mut self, instance: Option<String>) {
        self.names += 1;
        let instance = instance.or_else(|| self.random.percent(25).then(|| format!("instance-{}", self.names)));
        let protocol = if self.random.percent(self.classic_percent) { Protocol::Classic } else { Protocol::Consumer };
        self.members.push(Member::new(self.names, protocol, instance));
    }

    /// Advances the cluster by one tick, lets each member act, and checks the ownership of partitions.
    pub fn tick(&mut self, cluster: &mut Cluster) -> Kept {
        cluster.pass(TICK_MS)?;
        self.review_leases(cluster);
        for index in (0..self.members.len()).rev() {
            let (coordinator, now) = (self.coordinator(cluster), cluster.now().instant);
            let before = self.members[index].lease.partitions.clone();
            let mut turn = Turn {
                cluster,
                coordinator,
                topic: self.topic,
                random: &mut self.random,
                ownership: &mut self.ownership,
            };
            self.members[index].act(&mut turn)?;
            self.review_leases(cluster);
            self.ownership.observe(&self.members, index, &before, now, &mut self.tally)?;
            // A static member is restarted, perhaps with the other protocol. One that gave up is replaced.
            match self.members[index].life {
                Life::Running | Life::Stopping => {}
                Life::Stopped => {
                    self.members.swap_remove(index).instance.into_iter().for_each(|one| self.add(Some(one)));
                }
                Life::GaveUp => {
                    self.members.swap_remove(index);
                    self.add(None);
                }
            }
        }
        Ok(())
    }

    fn review_leases(&mut self, cluster: &Cluster) {
        for member in &mut self.members {
            member.lease.review(cluster, &member.owned(cluster.now().instant));
        }
    }

    /// Returns the coordinator according to a random broker.
    pub fn coordinator(&mut self, cluster: &Cluster) -> Option<usize> {
        let image = cluster.image(self.brokers.start + self.random.index(self.brokers.len()))?;
        usize::try_from(shard(&image)?.leader?.0 - 1).ok()
    }

    /// Commits an offset as a partition's former owner, with the epoch in which it owned the partition.
    fn commit_stale(&mut self, cluster: &mut Cluster) -> Kept {
        let (Some(coordinator), Some(claim)) = (self.coordinator(cluster), self.ownership.any_stale(&mut self.random))
        else {
            return Ok(());
        };
        let mut sent = claim.clone();
        if cluster.mutant == Some(Mutant::StaleCommitsAccepted) {
            sent.epoch =
                self.members.iter().find(|member| member.id == claim.member).map_or(claim.epoch, |member| member.epoch);
        }
        tracing::info!(node = coordinator + 1, ?claim, members = ?self.members, "stale commit");
        let is_excused = self.ownership.may_be_reissued(&claim, &self.members, cluster.now().instant);
        let offset = if is_excused { self.ownership.try_commit(claim.partition) } else { self.ownership.next_offset() };
        let request = commit_request(&sent, offset);
        let Some(bytes) = cluster.ask(coordinator, &request, 9, 500)? else { return Ok(()) };
        let is_accepted = is_committed(cluster, &bytes)?;
        if is_accepted && !is_excused {
            broken!("a commit of {claim:?} was accepted after another member had taken the partition");
        }
        self.tally.stale_refused += u64::from(!is_accepted);
        Ok(())
    }

    /// Fetches the group's offsets and checks them. Returns whether the current coordinator answered.
    fn check_offsets(&mut self, cluster: &mut Cluster) -> Kept<bool> {
        let Some(coordinator) = self.coordinator(cluster) else { return Ok(false) };
        let topic = OffsetFetchRequestTopic { name: TOPIC.into(), partition_indexes: (0..PARTITIONS).collect() };
        let request =
            OffsetFetchRequest { group_id: GROUP.into(), topics: Some(vec![topic].into()), ..Default::default() };
        let Some(bytes) = cluster.ask(coordinator, &request, 7, 500)? else { return Ok(false) };
        let response: OffsetFetchResponse<'_> = cluster.read(&bytes, 7)?;
        let topic = response.topics.iter().next().filter(|_| Commits::knows_latest(cluster, coordinator));
        let Some(topic) = topic.filter(|_| response.error_code == 0) else { return Ok(false) };
        topic
            .partitions
            .iter()
            .try_for_each(|one| self.ownership.check_offset(one.partition_index, one.committed_offset))?;
        Ok(true)
    }
}

/// Returns the group's partition of the offsets topic.
pub fn shard(image: &Image) -> Option<&Arc<Partition>> {
    let offsets = image.topics.by_text(OFFSETS)?;
    offsets.partition(coordinator_partition(GROUP, offsets.partitions.len() as i32))
}
