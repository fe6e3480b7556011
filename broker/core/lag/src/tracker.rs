//! The rounds of measuring: [`Tracker::begin`], then lookups until [`Tracker::lookups`] has no more, then
//! [`Tracker::probes`], then [`Tracker::finish`].
//!
//! The committed offsets are read before the ends, so a group that keeps up never shows a negative lag.

use std::collections::BTreeMap;

use ottla_config::lag::LagConfig;
use ottla_groups::progress::{GroupProgress, TopicProgress};
use ottla_timeline::Timeline;
use ottla_vocabulary::{Duration, GroupId, Instant, Now, Offset, PartitionIndex, Timestamp, TopicId};

use crate::report::{GroupLag, PartitionLag, Report, TopicLag};
use crate::room::{Applicant, divide};
use crate::skips::Skips;
use crate::trend::{Reading, Trend};

/// The rounds over which a status is judged: five minutes by default.
const WINDOW_ROUNDS: u32 = 30;

/// For how many rounds the last known end is used while a leader does not answer. That covers an election, and keeps an
/// alert on the lag from resolving meanwhile. A lag from an older end would be too low, and is left out.
const STALE_ROUNDS: u32 = 6;

/// The passes of searches in one round, which are enough to find one age between seconds and years.
const PASSES_MAX: usize = 8;

/// The searches in one pass. Each may read a batch from a leader's disk.
pub(crate) const SEARCHES_MAX: usize = 1000;

/// The rounds to wait before probing an offset, and before retrying a probe that made no progress. A group that keeps up
/// is never probed.
const PROBE_ROUNDS: u32 = 6;

/// The largest lag that is probed, in offsets.
const PROBED_LAG_MAX: i64 = 10_000;

/// The probes in one round. Each reads at least one batch from a leader's disk.
pub(crate) const PROBES_MAX: usize = 200;

/// A group counts once more against the limit for each so many bytes of its id, which every one of its series repeats.
const ID_BYTES: usize = 128;

type PartitionId = (TopicId, PartitionIndex);

/// An offset to look up at a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lookup {
    /// The topic.
    pub topic: TopicId,
    /// The partition.
    pub index: PartitionIndex,
    /// Asks for the first record at or after this time; `None` asks for the high watermark.
    pub time: Option<Timestamp>,
}

/// A leader's answer, as in ListOffsets: an offset, which is negative if a search finds nothing, and its timestamp.
pub type Answer = (Offset, Timestamp);

/// A request to find the next committed record of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The topic.
    pub topic: TopicId,
    /// The partition.
    pub index: PartitionIndex,
    /// The first offset to look at.
    pub from: Offset,
    committed: Offset,
}

/// Measures the lag of the groups that one broker coordinates.
#[derive(Debug)]
pub struct Tracker {
    config: LagConfig,
    partitions: BTreeMap<PartitionId, Partition>,
    trends: BTreeMap<GroupId, BTreeMap<PartitionId, Trend>>,
    /// The groups of the current round, each with its partition of `__consumer_offsets`.
    groups: Vec<(PartitionIndex, GroupProgress)>,
    omitted_groups: usize,
    /// The calls of [`Tracker::lookups`] in the current round.
    passes: usize,
}

/// A partition on which some group has committed.
#[derive(Debug, Default)]
struct Partition {
    timeline: Timeline,
    /// The last known high watermark, and when it was read.
    end: Option<(Offset, Instant)>,
    /// The distinct committed offsets, sorted.
    commits: Vec<Offset>,
    skips: Skips,
    /// Whether `end` is from the current round.
    is_current: bool,
    /// The search that has not been answered. It prevents further searches in this round.
    search: Option<(Timestamp, Offset)>,
}

impl Tracker {
    /// Creates a tracker that knows nothing yet.
    pub fn new(config: LagConfig) -> Tracker {
        let (partitions, trends) = Default::default();
        Tracker { config, partitions, trends, groups: Vec::new(), omitted_groups: 0, passes: 0 }
    }

    /// Begins a round with all groups that are coordinated here, each with its partition of `__consumer_offsets`.
    pub fn begin(&mut self, mut groups: Vec<(PartitionIndex, GroupProgress)>) {
        groups.retain(|(_, group)| self.config.groups.admits(group.id.as_str()));
        let (selected, mut admitted) = (groups.len(), BTreeMap::new());
        for (_, group) in &mut groups {
            group.topics.retain_mut(|topic| {
                if !self.config.shows_all_offsets {
                    topic.commits.retain(|index, _| topic.assigned.contains(index));
                }
                let is_admitted =
                    admitted.entry(topic.id).or_insert_with(|| self.config.topics.admits(topic.name.as_str()));
                *is_admitted && !topic.commits.is_empty()
            });
        }
        self.limit(&mut groups);
        groups.sort_by(|(_, one), (_, other)| one.id.cmp(&other.id));
        for partition in self.partitions.values_mut() {
            (partition.commits, partition.is_current, partition.search) = (Vec::new(), false, None);
        }
        for topic in groups.iter().flat_map(|(_, group)| &group.topics) {
            for (index, (offset, _)) in &topic.commits {
                self.partitions.entry((topic.id, *index)).or_default().commits.push(*offset);
            }
        }
        self.partitions.retain(|_, partition| {
            partition.commits.sort_unstable();
            partition.commits.dedup();
            !partition.commits.is_empty()
        });
        (self.omitted_groups, self.passes) = (selected - groups.len(), 0);
        self.groups = groups;
    }

    /// Drops the groups that do not fit into `ottla.lag.offsets.max`.
    fn limit(&self, groups: &mut Vec<(PartitionIndex, GroupProgress)>) {
        // Abandoned groups must not take the room of those that are in use.
        groups.sort_by(|(_, one), (_, other)| (one.members == 0, &one.id).cmp(&(other.members == 0, &other.id)));
        let applicants = groups.iter().map(|(_, group)| {
            let offsets: usize = group.topics.iter().map(|topic| reported(&self.config, topic).count()).sum();
            let name = group.id.as_str().as_bytes();
            Applicant { name, cost: offsets.max(1) * (1 + name.len() / ID_BYTES), is_admitted: false }
        });
        let mut applicants: Vec<_> = applicants.collect();
        let (in_use, abandoned) = applicants.split_at_mut(groups.partition_point(|(_, group)| 0 < group.members));
        divide(abandoned, divide(in_use, self.config.offsets_max));
        let verdicts: Vec<bool> = applicants.iter().map(|one| one.is_admitted).collect();
        let mut verdicts = verdicts.into_iter();
        groups.retain(|_| verdicts.next() == Some(true));
    }

    /// Returns the next lookups, sorted and at most one for each partition: first the ends, then searches by time. The
    /// round can finish when there are none.
    pub fn lookups(&mut self, now: Now) -> Vec<Lookup> {
        self.passes += 1;
        let lookup = |(topic, index): PartitionId, time| Lookup { topic, index, time };
        if self.passes == 1 {
            return self.partitions.keys().map(|id| lookup(*id, None)).collect();
        }
        if 1 + PASSES_MAX < self.passes {
            return Vec::new();
        }
        // The gap between two rounds needs no search, even if a round is late.
        let slack = self.config.interval * 2;
        let reachable = self.partitions.iter_mut().filter(|(_, one)| one.is_current && one.search.is_none());
        let searches = reachable.filter_map(|(id, partition)| {
            partition.search = partition.timeline.next_search(&partition.commits, now.wall, slack);
            Some(lookup(*id, Some(partition.search?.0)))
        });
        searches.take(SEARCHES_MAX).collect()
    }

    /// Records the answer to a lookup. A lookup that has failed needs no call.
    pub fn on_answer(&mut self, lookup: Lookup, (offset, written): Answer, now: Now) {
        let Some(partition) = self.partitions.get_mut(&(lookup.topic, lookup.index)) else { return };
        let found = (Offset::ZERO <= offset).then_some((offset, written));
        if let Some(search) = partition.search.take() {
            partition.timeline.on_found(search, found);
        } else if found.is_some() && lookup.time.is_none() {
            (partition.end, partition.is_current) = (Some((offset, now.instant)), true);
            partition.timeline.on_end(offset, now.wall);
            partition.skips.retain(&partition.commits, offset);
        }
    }

    /// Returns the probes of this round: new commits first, then the most overdue.
    pub fn probes(&self, now: Now) -> Vec<Probe> {
        let (pause, mut probes) = (self.config.interval * PROBE_ROUNDS, Vec::new());
        for (&(topic, index), partition) in &self.partitions {
            let Some((end, _)) = partition.end.filter(|_| partition.is_current) else { continue };
            for &committed in &partition.commits {
                let from = partition.skips.next(committed);
                let is_suspect = (1..=PROBED_LAG_MAX).contains(&end.0.saturating_sub(from.0))
                    && partition.timeline.age(from, now.wall).is_some_and(|age| pause <= age);
                let due = partition.skips.due(committed).filter(|due| is_suspect && *due <= now.instant);
                probes.extend(due.map(|due| ((due, end.0 - from.0), Probe { topic, index, from, committed })));
            }
        }
        // Of new commits, those with the least lag are the likeliest to have only a marker left.
        probes.sort_by_key(|(rank, _)| *rank);
        probes.into_iter().take(PROBES_MAX).map(|(_, probe)| probe).collect()
    }

    /// Records the offset up to which a probe has skipped, and whether it has seen a record there; `None` if it has failed.
    pub fn on_probed(&mut self, probe: Probe, found: Option<(Offset, bool)>, now: Now) {
        let Some(partition) = self.partitions.get_mut(&(probe.topic, probe.index)) else { return };
        let (next, is_visible) = found.unwrap_or((probe.from, false));
        let due = if probe.from < next { now.instant } else { now.instant + self.config.interval * PROBE_ROUNDS };
        partition.skips.record(probe.committed, next, (!is_visible).then_some(due));
    }

    /// Ends the round.
    pub fn finish(&mut self, now: Now) -> Report {
        let mut earlier = std::mem::take(&mut self.trends);
        let groups = std::mem::take(&mut self.groups).into_iter().map(|(shard, group)| {
            let trends = earlier.remove(&group.id).unwrap_or_default();
            self.measure_group(shard, group, &trends, now)
        });
        let groups = groups.collect();
        for partition in self.partitions.values_mut() {
            partition.timeline.thin(&partition.commits, now.wall);
        }
        Report { at: now.instant, groups, omitted_groups: self.omitted_groups }
    }

    fn measure_group(
        &mut self,
        shard: PartitionIndex,
        group: GroupProgress,
        earlier: &BTreeMap<PartitionId, Trend>,
        now: Now,
    ) -> GroupLag {
        let GroupProgress { id, members, topics } = group;
        let mut lag = GroupLag { id, shard, members, status: None, last_commit_age: None, topics: Vec::new() };
        let mut trends = BTreeMap::new();
        // A group keeps its offsets on a topic that it no longer reads. They say nothing about its members.
        let has_assignment = topics.iter().any(|topic| !topic.assigned.is_empty());
        for topic in topics {
            let partitions = reported(&self.config, &topic).map(|index| {
                let Some((committed, at)) = topic.commits.get(&index).copied() else {
                    return PartitionLag { index, committed: None, records: None, age: None };
                };
                let finished = topic.finished.get(&index);
                let commit_age =
                    finished.is_none().then(|| Duration::from_millis(now.wall.0.saturating_sub(at.0).max(0) as u64));
                lag.last_commit_age = lag.last_commit_age.into_iter().chain(commit_age).min();
                let id = (topic.id, index);
                let (records, age) = self.measure(id, committed, now).unzip();
                let records = records
                    .map(|records| finished.map_or(records, |finished| records.saturating_sub(*finished).max(0)));
                if let Some(records) = records {
                    let records = if self.has_skipped_all(id, committed) { 0 } else { records };
                    let reading =
                        Reading { committed, commit_age, records, age: age.flatten(), has_members: 0 < members };
                    let trend = Trend::after(earlier.get(&id).copied(), &reading, now.instant);
                    if !has_assignment || topic.assigned.contains(&index) {
                        let window = self.config.interval * WINDOW_ROUNDS;
                        lag.status = lag.status.max(Some(trend.status(&reading, now.instant, window)));
                    }
                    trends.insert(id, trend);
                }
                PartitionLag { index, committed: Some(committed), records, age: age.flatten() }
            });
            let partitions = partitions.collect();
            lag.topics.push(TopicLag { name: topic.name, partitions });
        }
        self.trends.insert(lag.id.clone(), trends);
        lag
    }

    /// Returns the lag in records and in time, if the partition's end is known.
    fn measure(&self, id: PartitionId, committed: Offset, now: Now) -> Option<(i64, Option<Duration>)> {
        let partition = self.partitions.get(&id)?;
        let (end, read) = partition.end?;
        let is_usable = committed <= end && now.instant.since(read) <= self.config.interval * STALE_ROUNDS;
        let age = partition.timeline.age(partition.skips.next(committed), now.wall);
        (partition.is_current || is_usable).then(|| (end.0 - committed.0, age))
    }

    /// Returns whether no record is left after a commit, apart from markers and aborted ones.
    fn has_skipped_all(&self, id: PartitionId, committed: Offset) -> bool {
        self.partitions.get(&id).is_some_and(|one| one.end.is_some_and(|(end, _)| end <= one.skips.next(committed)))
    }

    /// Returns the number of points in each timeline.
    #[cfg(test)]
    pub(crate) fn timeline_sizes(&self) -> Vec<usize> {
        self.partitions.values().map(|partition| partition.timeline.point_count()).collect()
    }
}

/// Returns the partitions of a topic that get a series.
fn reported<'a>(config: &LagConfig, topic: &'a TopicProgress) -> impl Iterator<Item = PartitionIndex> + use<'a> {
    let shows_all = config.shows_all_offsets;
    let all = (0..if shows_all { topic.partition_count as i32 } else { 0 }).map(PartitionIndex);
    all.chain(topic.assigned.iter().copied().filter(move |_| !shows_all))
}
