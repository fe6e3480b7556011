//! The image of a cluster, restricted to what the brokers show one visitor. It is the only way from a screen to the image.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_advice::cluster::{Backlog, Quorum};
use ottla_advice::zones::{self, Estimate};
use ottla_advice::{
    ClusterFacts, Finding, Kind, Observed, PartitionName, Report, Seen, Severity, inspect_cluster, list,
};
use ottla_client::admin::members::Reassignment;
use ottla_observer::gap;
use ottla_vocabulary::NodeId;
use serde::Serialize;
use ts_rs::TS;

use crate::image::{
    Broker, Direction, Directory, Group, Image, Lag, Partition, Placement, Reading, Size, Topic, TopicSettings, Trouble,
};
use crate::survey::MARKERS_MAX;
use crate::visitor::Sight;
use crate::{Cluster, Operation, Operations, Problem, Series, Time};

/// A cluster at one moment, as one visitor may see it. All methods read memory only.
#[derive(Clone)]
pub struct View {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) image: Arc<Image>,
    /// `None` if the visitor is the console's own user.
    pub(crate) sight: Option<Arc<Sight>>,
    pub(crate) problem: Option<Problem>,
}

/// The age of the figures in a response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Freshness {
    /// The time at which they were read.
    pub as_of: Time,
    /// The reason why there are no newer ones. If it is set, the figures are stale.
    pub problem: Option<Problem>,
}

/// A group with its lag in the topics that the visitor may see.
#[derive(Clone, Copy)]
pub struct GroupLag<'a> {
    /// The group.
    pub group: &'a Group,
    /// Its lag; `None` if it has committed nothing there.
    pub lag: Option<Lag>,
    view: &'a View,
}

/// The messages per second of the last hour, without Kafka's own topics.
#[derive(Clone, Debug, PartialEq, Serialize, TS)]
pub struct Traffic {
    /// The messages that were written.
    pub written: Series,
    /// The messages that groups have committed; `null` if topics or groups are hidden from the visitor.
    pub read: Option<Series>,
}

impl View {
    /// Returns the age of the image, for a response.
    pub fn freshness(&self) -> Freshness {
        Freshness { as_of: self.image.as_of.into(), problem: self.problem.clone() }
    }

    /// Returns why the image is stale, if the reason is hibernation.
    pub fn hibernation(&self) -> Option<Problem> {
        self.problem.as_ref().and_then(|_| self.cluster.hibernation())
    }

    /// Returns what the visitor may do with the cluster.
    pub fn cluster_operations(&self) -> Operations {
        self.sight.as_ref().map_or(self.image.operations, |sight| sight.cluster)
    }

    /// Returns whether the visitor may see disks, sizes, the quorum and reassignments.
    pub fn may_describe_cluster(&self) -> bool {
        self.cluster_operations().contains(Operation::Describe)
    }

    /// Returns the registered brokers, sorted by id.
    pub fn brokers(&self) -> &[Broker] {
        &self.image.brokers
    }

    /// Returns true if the brokers' addresses are those for clients. An operator gives the console another listener.
    pub fn has_client_addresses(&self) -> bool {
        self.cluster.platform().is_none()
    }

    /// Returns the log directories of the brokers that answered; `None` without the right to describe the cluster.
    pub fn directories(&self) -> Option<&[Directory]> {
        self.may_describe_cluster().then_some(&self.image.directories)
    }

    /// Returns true if a broker is not fenced, but has not answered in the last round.
    pub fn is_silent(&self, broker: NodeId) -> bool {
        self.image.is_silent(broker)
    }

    /// Returns the metadata quorum; `None` without that right.
    pub fn quorum(&self) -> Option<&Observed<Quorum>> {
        self.may_describe_cluster().then_some(&self.image.facts.quorum)
    }

    /// Returns the moves under way; `None` without that right.
    pub fn reassignments(&self) -> Option<&BTreeMap<PartitionName, Reassignment>> {
        self.may_describe_cluster().then_some(&self.image.reassignments)
    }

    /// Returns the topics, sorted by name.
    pub fn topics(&self) -> impl Iterator<Item = &Topic> + Clone {
        self.image.topics.iter().filter(|topic| self.shows_topic(&topic.name))
    }

    /// Returns a topic.
    ///
    /// # Errors
    /// If it does not exist or is hidden.
    pub fn topic(&self, name: &str) -> Result<&Topic, Problem> {
        self.image.topic(name).filter(|_| self.shows_topic(name)).ok_or_else(|| Problem::not_found("topic", name))
    }

    /// Returns what the visitor may do with a topic, as of some seconds ago. Before the console makes a change with its
    /// own credentials, ask [`Visitor::topic_operations`](crate::Visitor::topic_operations) instead.
    pub fn operations(&self, topic: &Topic) -> Operations {
        self.sight
            .as_ref()
            .map_or(topic.operations, |sight| sight.topics.get(&*topic.name).copied().unwrap_or_default())
    }

    /// Returns the size of a topic; `None` without the right to describe the cluster, or if no broker has reported it.
    pub fn size(&self, topic: &Topic) -> Option<Size> {
        topic.size.filter(|_| self.may_describe_cluster())
    }

    /// Returns the size of one of a topic's partitions, under the same conditions.
    pub fn partition_bytes(&self, topic: &Topic, partition: &Partition) -> Option<u64> {
        self.size(topic).map(|_| partition.bytes)
    }

    /// Returns the settings that the advice needs; `None` without the right to read the topic's configuration.
    pub fn settings(&self, topic: &Topic) -> Option<TopicSettings> {
        topic.settings.filter(|_| self.operations(topic).contains(Operation::DescribeConfigs))
    }

    /// Returns the troubled partitions of a topic by number.
    pub fn troubles<'a>(&'a self, topic: &'a Topic) -> impl Iterator<Item = (i32, Trouble)> + 'a {
        let in_sync_min = self.settings(topic).map_or(0, |settings| settings.in_sync_min);
        (0..).zip(&topic.partitions).filter_map(move |(number, partition)| {
            let placement = self.settled(topic, number, partition);
            let trouble = match placement.in_sync.len() {
                _ if placement.leader.is_none() => Trouble::NoLeader,
                count if count < in_sync_min.min(placement.replicas.len()) => Trouble::BelowMinIsr,
                count if count < placement.replicas.len() => Trouble::ReplicasMissing,
                _ => return None,
            };
            Some((number, trouble))
        })
    }

    /// Returns the groups that have committed on a topic, sorted by id, each with its progress there.
    pub fn readers<'a>(&'a self, topic: &'a Topic) -> impl Iterator<Item = (&'a Group, &'a Reading)> + Clone {
        let groups = topic.readers.iter().filter_map(|place| self.image.groups.get(*place as usize));
        groups
            .filter(|group| self.shows_group(&group.id))
            .filter_map(|group| Some((group, group.reading(&topic.name)?)))
    }

    /// Returns whether a group that is hidden from the visitor has committed on a topic.
    pub fn hides_readers_of(&self, topic: &Topic) -> bool {
        let mut groups = topic.readers.iter().filter_map(|place| self.image.groups.get(*place as usize));
        groups.any(|group| !self.shows_group(&group.id))
    }

    /// Returns whether a group has committed on a topic that is hidden from the visitor.
    pub fn hides_topics_of(&self, id: &str) -> bool {
        self.group(id).is_ok_and(|one| one.readings().count() < one.group.readings.len())
    }

    /// Returns whether a node has a replica of a topic that is hidden from the visitor.
    pub fn hides_topics_on(&self, node: NodeId) -> bool {
        let hidden = self.image.topics.iter().filter(|topic| !self.shows_topic(&topic.name));
        hidden.flat_map(|topic| topic.partitions.iter()).any(|one| one.placement.replicas.contains(&node))
    }

    /// Returns whether a group, or a topic other than Kafka's own, is hidden from the visitor.
    pub fn hides_anything(&self) -> bool {
        !self.shows_all_topics() || self.image.groups.iter().any(|group| !self.shows_group(&group.id))
    }

    /// Returns the groups, sorted by id.
    pub fn groups(&self) -> impl Iterator<Item = GroupLag<'_>> + Clone {
        self.image.groups.iter().filter(|group| self.shows_group(&group.id)).map(|group| self.with_lag(group))
    }

    /// Returns a group.
    ///
    /// # Errors
    /// If it does not exist or is hidden.
    pub fn group(&self, id: &str) -> Result<GroupLag<'_>, Problem> {
        let group = self.image.group(id).filter(|_| self.shows_group(id));
        group.map(|group| self.with_lag(group)).ok_or_else(|| Problem::not_found("group", id))
    }

    /// Returns the reason why some groups may be missing, or their offsets old.
    pub fn groups_gap(&self) -> Option<&Problem> {
        self.image.groups_gap.as_ref()
    }

    /// Returns the messages per second that were written to a topic in the last hour; `None` if they were not kept.
    pub fn topic_history(&self, topic: &Topic) -> Option<Series> {
        self.cluster.history.lock().topic(&topic.name)
    }

    /// Returns the traffic of the last hour.
    pub fn traffic(&self) -> Traffic {
        let (shows_all_topics, shows_all) = (self.shows_all_topics(), !self.hides_anything());
        let history = self.cluster.history.lock();
        let written =
            if shows_all_topics { history.written() } else { history.written_to(|name| self.shows_topic(name)) };
        Traffic { written, read: shows_all.then(|| history.read()) }
    }

    /// Returns the report of `ottla status`.
    pub fn report(&self) -> Report {
        let inspect = || {
            let mut report = inspect_cluster(&self.facts(), self.image.as_of);
            report
                .findings
                .extend((self.sight.is_some() && !self.may_describe_cluster()).then(unchecked_for_lack_of_right));
            report
        };
        let Some(sight) = &self.sight else { return self.image.report.get_or_init(inspect).clone() };
        let mut last = sight.report.lock();
        last.take_if(|report| report.as_of != self.image.as_of);
        last.get_or_insert_with(inspect).clone()
    }

    /// Returns what the visible topics' traffic between zones costs; `None` with fewer than two racks.
    pub fn zone_costs(&self) -> Option<Estimate> {
        if !zones::has_zones(&self.image.facts) {
            return None;
        }
        let traffic = if self.may_describe_cluster() { &self.image.traffic } else { &zones::Traffic::Unread };
        let may_read_settings = self.cluster_operations().contains(Operation::DescribeConfigs);
        let settings = self.image.broker_settings.filter(|_| may_read_settings);
        zones::estimate(&self.facts(), traffic, settings, self.cluster.settings().zone_price)
    }

    /// Returns the facts behind the report. This takes some milliseconds for 100,000 partitions.
    pub fn facts(&self) -> ClusterFacts {
        let (all, as_of) = (&self.image.facts, self.image.as_of);
        let topics = self.topics().map(|topic| {
            let partitions = (0..).zip(&topic.partitions).map(|(number, one)| self.settled(topic, number, one));
            let facts =
                ottla_advice::cluster::Topic { partitions: partitions.collect(), settings: self.settings(topic) };
            (topic.name.to_string(), facts)
        });
        let topics = Observed::Known(Seen { as_of, value: topics.collect() });
        let mut facts = if self.sight.is_none() || self.may_describe_cluster() {
            let directories = self.image.directories.iter().map(|one| Seen { as_of, value: one.facts.clone() });
            ClusterFacts { directories: directories.collect(), is_restricted: self.hides_anything(), ..all.clone() }
        } else {
            let (brokers, certificates) = (all.brokers.clone(), all.certificates.clone());
            ClusterFacts { brokers, certificates, is_restricted: true, ..ClusterFacts::default() }
        };
        facts.gaps.extend(self.groups_gap().map(|problem| gap("some groups", &problem.answer)));
        let is_unclear = |one: &GroupLag<'_>| {
            one.lag.is_some_and(|lag| {
                lag.time.is_none() || (lag.direction == Direction::Uncommitted && one.group.has_members())
            })
        };
        let unclear = Vec::from_iter(self.groups().filter(is_unclear).map(|one| &one.group.id));
        let reason = "a leader has not answered, or a partition has no commit";
        facts.gaps.extend((!unclear.is_empty()).then(|| gap(&format!("the lag of {}", list(unclear)), reason)));
        let readings = self.groups().flat_map(|one| one.readings().map(move |reading| (one.group, reading)));
        let backlogs =
            readings.filter_map(|(group, reading)| Some(Seen { as_of, value: self.backlog(group, reading)? }));
        ClusterFacts { topics, backlogs: backlogs.collect(), ..facts }
    }

    fn backlog(&self, group: &Group, Reading { topic, commits, lag, seen_since, .. }: &Reading) -> Option<Backlog> {
        // A new group needs some seconds for its first commit.
        let is_new = self.image.as_of.0 - seen_since.0 < crate::image::BEHIND.as_millis() as i64;
        let is_uncommitted = lag.direction == Direction::Uncommitted;
        let seconds = lag.time.filter(|_| lag.is_behind() && !(is_uncommitted && is_new))?.as_secs_f64();
        if lag.messages? <= MARKERS_MAX * commits.len() as u64 && !self.image.examined.contains(&group.id) {
            return None;
        }
        let unread = commits.iter().filter(|(_, committed)| 0 <= committed.0).filter_map(|(number, committed)| {
            let partition = self.image.topic(topic)?.partition(*number).filter(|_| self.may_describe_cluster())?;
            let (start, end) = (partition.start()?.0, partition.end()?.0);
            let share = (end - committed.0.max(start)) as f64 / (end - start).max(1) as f64;
            Some((share * partition.bytes as f64, f64::from(partition.bytes_per_second)))
        });
        Some(Backlog {
            group: group.id.to_string(),
            topic: topic.to_string(),
            seconds,
            largest: unread.max_by(|a, b| a.0.total_cmp(&b.0)).unwrap_or_default(),
            has_members: group.has_members(),
            stands_still: matches!(lag.direction, Direction::Stalled | Direction::Stopped),
            is_uncommitted,
            catches_up: lag.direction == Direction::CatchingUp,
        })
    }

    /// Returns whether the brokers list a topic for the visitor.
    pub(crate) fn shows_topic(&self, name: &str) -> bool {
        self.sight.as_ref().is_none_or(|sight| sight.topics.contains_key(name))
    }

    fn shows_all_topics(&self) -> bool {
        self.image.topics.iter().all(|topic| topic.is_internal || self.shows_topic(&topic.name))
    }

    fn shows_group(&self, id: &str) -> bool {
        self.sight.as_ref().is_none_or(|sight| sight.groups.contains(id))
    }

    fn with_lag<'a>(&'a self, group: &'a Group) -> GroupLag<'a> {
        let without = GroupLag { group, lag: None, view: self };
        GroupLag { lag: Lag::total(without.readings()), ..without }
    }

    /// Returns a placement without the replicas that a reassignment is still copying, which are not missing.
    fn settled(&self, topic: &Topic, number: i32, partition: &Partition) -> Arc<Placement> {
        let placement = &partition.placement;
        let moves = Some(&self.image.reassignments).filter(|_| placement.in_sync.len() < placement.replicas.len());
        let Some(moving) = moves.and_then(|moves| moves.get(&(topic.name.to_string(), number))) else {
            return Arc::clone(placement);
        };
        let mut settled = Placement::clone(placement);
        settled.replicas.retain(|id| placement.in_sync.contains(id) || !moving.adding.contains(id));
        Arc::new(settled)
    }
}

/// A missing right is no trouble of the cluster, so this is a note and does not become the report's sentence.
fn unchecked_for_lack_of_right() -> Finding {
    Finding {
        kind: Kind::Unchecked,
        severity: Severity::Note,
        what: "This leaves out the metadata quorum, the disks, the connectors, the registry, and topics that you may not see.".to_owned(),
        since: None,
        why: "All but the topics take the right Describe on the cluster.".to_owned(),
        remedy: "Ask an administrator for it, if you need them.".to_owned(),
        facts: Vec::new(),
        more_facts: 0,
        lead: None,
    }
}

impl<'a> GroupLag<'a> {
    /// Returns its progress in each topic, sorted by topic.
    pub fn readings(&self) -> impl Iterator<Item = &'a Reading> + Clone + use<'a> {
        let view = self.view;
        self.group.readings.iter().filter(move |reading| view.shows_topic(&reading.topic))
    }

    /// Returns the seconds that it was behind in the last hour; `None` if they were not kept or cover a hidden topic.
    pub fn history(&self) -> Option<Series> {
        let is_whole = self.readings().count() == self.group.readings.len();
        is_whole.then(|| self.view.cluster.history.lock().group(&self.group.id)).flatten()
    }
}
