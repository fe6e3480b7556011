//! Measures the lag of the groups that this node coordinates: runs the rounds of a [`Tracker`], and sends its lookups to
//! the partitions' leaders.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_config::lag::LagConfig;
use ottla_controller::METADATA_DISK;
use ottla_coordinators::OFFSETS_TOPIC;
use ottla_lag::{Answer, GroupLag, GroupProgress, Lookup, Probe, Report, Tracker};
use ottla_metadata::Image;
use ottla_peers::{PeerError, Peers};
use ottla_replicas::leader::Leader;
use ottla_replicas::partition::{Isolation, ListedOffset, OffsetSpec};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Now, Offset, PartitionIndex, Timestamp};
use ottla_waiting::{BoxFuture, Disk, Work, all, before};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{DescribeClusterRequest, DescribeClusterResponse, ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::broker::Broker;
use crate::node::Node;

/// How long a round waits for a coordinator or a leader. One that hangs delays the figures of all groups by this much.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// The age of the metadata from which a broker asks the others about itself, and how long it waits for them. With the
/// default session timeout, it has their answers before its metadata stops counting as current.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// The partitions in one request, which keeps it far below a leader's limits.
const PARTITIONS_MAX: usize = 2000;

/// The timestamp by which ListOffsets asks for the high watermark.
const LATEST: i64 = -1;

type Answers = Vec<(Lookup, Answer)>;
type Probed = Vec<(Probe, Option<(Offset, bool)>)>;

impl Node {
    /// Measures lag until the future is dropped, and publishes the report of each round.
    pub async fn measure_lag(&self, config: LagConfig, mut publish: impl FnMut(Report)) {
        let peers = Arc::new(self.broker.heartbeat_peers.another());
        let _charged = self.groups.charge_for_lag();
        let (interval, mut tracker) = (config.interval, Box::new(Tracker::new(config.clone())));
        loop {
            let (next_round, groups) = (self.broker.disks.sleep(interval), self.progress(&config).await);
            let begin = move |tracker: &mut Tracker, now| {
                tracker.begin(groups);
                tracker.lookups(now)
            };
            let mut lookups;
            (tracker, lookups) = self.compute(tracker, begin).await;
            while !lookups.is_empty() {
                let answers = self.look_up(&peers, lookups).await;
                let proceed = move |tracker: &mut Tracker, now| {
                    answers.into_iter().for_each(|(lookup, answer)| tracker.on_answer(lookup, answer, now));
                    tracker.lookups(now)
                };
                (tracker, lookups) = self.compute(tracker, proceed).await;
            }
            let (probes, report);
            (tracker, probes) = self.compute(tracker, |tracker, now| tracker.probes(now)).await;
            let probed = self.probe(&peers, probes).await;
            let finish = move |tracker: &mut Tracker, now| {
                probed.into_iter().for_each(|(probe, found)| tracker.on_probed(probe, found, now));
                tracker.finish(now)
            };
            (tracker, report) = self.compute(tracker, finish).await;
            publish(report);
            next_round.await;
        }
    }

    /// Keeps publishing whether the controllers are silent while the other brokers confirm that this one is not fenced.
    /// The quorum is then down, and this broker has no successor.
    pub async fn watch_quorum_outage(&self, mut publish: impl FnMut(bool)) {
        let peers = Arc::new(self.broker.heartbeat_peers.another());
        loop {
            let is_silent = Some(SILENCE_MAX) < self.view().image_age(self.runtime().now().instant);
            let is_outage = is_silent && self.is_confirmed(&peers).await;
            publish(is_outage);
            self.broker.disks.sleep(SILENCE_MAX / 2).await;
        }
    }

    /// Returns whether most brokers list this one as active, and none denies it. A minority may be cut off together.
    async fn is_confirmed(&self, peers: &Arc<Peers>) -> bool {
        let own = self.identity().node_id;
        let image = self.image();
        let mut asked: Vec<BoxFuture<Option<bool>>> = Vec::new();
        for broker in image.cluster.brokers.values().filter(|broker| !broker.fenced && broker.id != own) {
            let address = self.view().address_of(broker.id);
            let peers = Arc::clone(peers);
            asked.push(Box::pin(async move {
                let address = address?;
                let answer = peers.send(&address, &DescribeClusterRequest::default(), SILENCE_MAX).await.ok()?;
                let response: DescribeClusterResponse<'_> = answer.read().ok()?;
                Some(response.brokers.iter().any(|listed| listed.broker_id == own.0))
            }));
        }
        let mut votes = all(asked).await;
        votes.push(Some(self.view().is_registered(&image)));
        !votes.contains(&Some(false)) && votes.len() < 2 * votes.iter().flatten().count()
    }

    /// Returns how far the groups that are coordinated here have read.
    async fn progress(&self, config: &LagConfig) -> Vec<(PartitionIndex, GroupProgress)> {
        let groups = self.groups.progress(WAIT_MAX).await.into_iter();
        let (mut shares, mut groups): (Vec<_>, Vec<_>) =
            groups.partition(|(_, group)| group.topics.iter().any(|topic| !topic.finished.is_empty()));
        shares.retain(|(_, group)| config.groups.admits(group.id.as_str()));
        for (_, group) in &mut shares {
            group.topics.retain(|topic| config.topics.admits(topic.name.as_str()));
        }
        self.share_groups.complete(&mut shares, self.runtime().now().instant + WAIT_MAX).await;
        groups.extend(shares);
        groups
    }

    /// Returns the groups of a report that this node still coordinates.
    pub fn still_coordinated<'r>(&self, report: &'r Report) -> impl Iterator<Item = &'r GroupLag> + use<'r> {
        let (offsets, own) = (self.image().topics.by_text(OFFSETS_TOPIC).cloned(), self.identity().node_id);
        report.groups.iter().filter(move |group| {
            offsets
                .as_ref()
                .and_then(|topic| topic.partition(group.shard))
                .is_some_and(|shard| shard.leader == Some(own))
        })
    }

    /// Runs a step of the tracker on a thread that serves no connections.
    fn compute<T: Send + 'static>(
        &self,
        mut tracker: Box<Tracker>,
        step: impl FnOnce(&mut Tracker, Now) -> T + Send + 'static,
    ) -> BoxFuture<(Box<Tracker>, T)> {
        let now = self.runtime().now();
        self.broker.disks.run_cancellable(METADATA_DISK, Work::Compute, move || {
            let result = step(&mut tracker, now);
            (tracker, result)
        })
    }

    /// Asks all leaders at once, and returns the answers that arrive.
    async fn look_up(&self, peers: &Arc<Peers>, lookups: Vec<Lookup>) -> Answers {
        let image = self.image();
        let mut by_leader: BTreeMap<NodeId, Vec<Lookup>> = BTreeMap::new();
        for lookup in lookups {
            if let Some(leader) = image.topics.partition(lookup.topic, lookup.index).and_then(|one| one.leader) {
                by_leader.entry(leader).or_default().push(lookup);
            }
        }
        let asked = by_leader.into_iter().map(|(leader, lookups)| {
            let (broker, peers, image) = (Arc::clone(&self.broker), Arc::clone(peers), Arc::clone(&image));
            Box::pin(async move {
                if leader == broker.view.identity.node_id {
                    return broker.look_up_here(&lookups).await;
                }
                let mut answers = Answers::new();
                for some in lookups.chunks(PARTITIONS_MAX) {
                    if let Err(error) = broker.look_up_at(leader, &peers, &image, some, &mut answers).await {
                        tracing::warn!("cannot measure the consumer lag on partitions of broker {leader}: {error}");
                        break;
                    }
                }
                answers
            }) as BoxFuture<Answers>
        });
        all(asked.collect()).await.concat()
    }

    /// Sends probes one at a time, so that only one batch is in memory, until the round has waited long enough.
    async fn probe(&self, peers: &Peers, probes: Vec<Probe>) -> Probed {
        let (deadline, mut probed, mut failure) = (self.runtime().now().instant + WAIT_MAX, Probed::new(), None);
        for probe in probes {
            let Some(leader) = Leader::find(&self.broker.replicas, peers, probe.topic, probe.index) else { continue };
            probed.push((probe, leader.skip_invisible(probe.from).await.map_err(|error| failure = Some(error)).ok()));
            if deadline <= self.runtime().now().instant {
                break;
            }
        }
        if let Some(error) = failure {
            tracing::warn!("cannot tell transaction markers from records in the consumer lag: {error}");
        }
        probed
    }
}

impl Broker {
    /// Answers lookups on partitions that are led here. A broker may be unable to reach its own advertised address.
    async fn look_up_here(&self, lookups: &[Lookup]) -> Answers {
        let mut by_disk: BTreeMap<Disk, Vec<_>> = BTreeMap::new();
        for lookup in lookups {
            if let Ok(partition) = self.replicas.get(lookup.topic, lookup.index) {
                by_disk.entry(partition.disk()).or_default().push((*lookup, partition));
            }
        }
        let asked = by_disk.into_iter().map(|(disk, partitions)| {
            let answered = self.disks.run_cancellable(disk, Work::Serve, move || {
                Vec::from_iter(partitions.into_iter().map(|(lookup, partition)| {
                    (lookup, partition.list_offset(Isolation::ReadUncommitted, LeaderEpoch::NONE, spec_of(lookup)))
                }))
            });
            let deadline = self.disks.sleep(WAIT_MAX);
            Box::pin(async move { before(deadline, answered).await.unwrap_or_default() }) as BoxFuture<Vec<_>>
        });
        let mut results: Vec<(Lookup, Result<ListedOffset, ErrorCode>)> = all(asked.collect()).await.concat();
        // One at a time, so that consumers keep most of the store's capacity. The next round continues.
        let search_offloaded = async {
            for (lookup, result) in &mut results {
                if matches!(result, Err(ErrorCode::OffsetMovedToTieredStorage)) {
                    let (id, spec) = ((lookup.topic, lookup.index), spec_of(*lookup));
                    *result =
                        self.replicas.list_offset(id, Isolation::ReadUncommitted, LeaderEpoch::NONE, spec).get().await;
                }
            }
        };
        before(self.disks.sleep(WAIT_MAX), search_offloaded).await;
        let found = results.into_iter().filter_map(|(lookup, result)| Some((lookup, result.ok()?)));
        found.map(|(lookup, found)| (lookup, (found.offset, found.timestamp))).collect()
    }

    /// Sends sorted lookups to another broker, and adds its answers.
    async fn look_up_at(
        &self,
        leader: NodeId,
        peers: &Peers,
        image: &Image,
        lookups: &[Lookup],
        answers: &mut Answers,
    ) -> Result<(), PeerError> {
        let address = self.view.address_of(leader).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let topics = lookups.chunk_by(|one, other| one.topic == other.topic).filter_map(|lookups| {
            let partitions = lookups.iter().map(|lookup| ListOffsetsPartition {
                partition_index: lookup.index.0,
                timestamp: lookup.time.map_or(LATEST, |time| time.0.max(0)),
                ..ListOffsetsPartition::default()
            });
            let name = image.topics.get(lookups[0].topic)?.name.as_str().into();
            Some(ListOffsetsTopic { name, partitions: partitions.collect() })
        });
        let request = ListOffsetsRequest {
            // Apache's brokers would tell a replica the log end instead of the high watermark.
            replica_id: NodeId::NONE.0,
            // A leader with a hanging disk must have time to send the answers of its other disks.
            timeout_ms: WAIT_MAX.as_millis() as i32 * 3 / 4,
            topics: topics.collect(),
            ..ListOffsetsRequest::default()
        };
        let answer = peers.send(&address, &request, WAIT_MAX).await?;
        let response: ListOffsetsResponse<'_> = answer.read()?;
        let mut result = Ok(());
        for topic in &response.topics {
            let Some(id) = image.topics.by_text(&topic.name).map(|topic| topic.id) else { continue };
            for one in &topic.partitions {
                let key = (id, PartitionIndex(one.partition_index));
                let place = lookups.binary_search_by_key(&key, |lookup| (lookup.topic, lookup.index));
                match (place, ErrorCode::from_code(one.error_code)) {
                    (Ok(place), ErrorCode::None) => {
                        answers.push((lookups[place], (Offset(one.offset), Timestamp(one.timestamp))));
                    }
                    (_, code @ ErrorCode::TopicAuthorizationFailed) => result = Err(PeerError::Refused(code)),
                    // Other errors pass when the leadership has settled.
                    _ => {}
                }
            }
        }
        result
    }
}

fn spec_of(lookup: Lookup) -> OffsetSpec {
    lookup.time.map_or(OffsetSpec::Latest, OffsetSpec::Time)
}
