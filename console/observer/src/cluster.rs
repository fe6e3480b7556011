//! Reads the facts about a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_administration::balancing;
use ottla_advice::cluster::{
    Broker, Certificate, Directory, Growth, Partition, Quorum, Share, Skew, SlowRequests, Topic,
};
use ottla_advice::zones::{BrokerSettings, Traffic, has_zones};
use ottla_advice::{ClusterFacts, Gap, Observed, Seen};
use ottla_balance::{Goals, Limits, assess};
use ottla_client::admin::directories::LogDirectory;
use ottla_client::admin::members::{MetadataLog, PartitionName, Reassignment};
use ottla_client::{ClientError, ErrorCode};
use ottla_vocabulary::NodeId;

use crate::{Observer, gap, observed, or_gap, seen, zones};

/// The time between two readings of the log directories.
const GROWTH_WAIT: Duration = Duration::from_secs(2);

/// The window of the brokers' own averages.
const LOAD_WINDOW: Duration = Duration::from_secs(300);

pub(crate) type Directories = BTreeMap<NodeId, Vec<LogDirectory>>;

/// Everything that `ottla status` reads.
#[derive(Debug, Default)]
pub struct Observation {
    /// The facts behind the findings.
    pub facts: ClusterFacts,
    /// The loads of the replicas. They are kept only if the cluster has several zones.
    pub traffic: Traffic,
    /// The brokers' settings, under the same condition.
    pub settings: Option<BrokerSettings>,
}

impl Observer {
    /// Reads the facts about the cluster, except the operator's.
    ///
    /// # Errors
    /// If no broker tells which brokers there are.
    pub async fn observe_cluster(&mut self) -> Result<Observation, ClientError> {
        let (mut facts, _) = self.observe_nodes().await?;
        let brokers = facts.brokers.known().into_iter().flat_map(|brokers| &brokers.value);
        let running = brokers.filter(|(_, broker)| !broker.is_fenced).map(|(id, _)| *id).collect();
        facts.topics = self.topics(facts.controller_silence.is_none(), &mut facts.gaps).await;
        let directories = self.directories(&running, &mut facts.gaps).await;
        let answering: BTreeSet<NodeId> = directories.keys().copied().collect();
        let (traffic, settings) = match has_zones(&facts) {
            true => (zones::traffic(&directories), self.broker_settings(&answering).await),
            false => (Traffic::Unread, None),
        };
        facts.directories = self.growth(directories).await;
        facts.certificates = self.certificates(&answering, &mut facts.gaps).await;
        facts.slow_requests = Box::pin(self.slow_requests(&answering)).await;
        if is_balance_meaningful(&facts, &answering) {
            facts.skew = self.skew().await;
        }
        Ok(Observation { facts, traffic, settings })
    }

    /// Reads only the facts about the brokers and the quorum, and returns them with the metadata log.
    ///
    /// # Errors
    /// If no broker tells which brokers there are.
    pub async fn observe_nodes(&mut self) -> Result<(ClusterFacts, Option<MetadataLog>), ClientError> {
        self.admin.discover_brokers().await?;
        let brokers = self.admin.registered_brokers().await?.into_iter();
        let brokers = seen(brokers.map(|one| (one.id, Broker { is_fenced: one.is_fenced, rack: one.rack })).collect());
        let mut facts = ClusterFacts { brokers: Observed::Known(brokers), ..ClusterFacts::default() };
        let log = self.admin.metadata_log().await;
        match &log {
            Ok(log) => facts.quorum = Observed::Known(seen(quorum(log))),
            Err(error) if is_silence(error) => facts.controller_silence = Some(seen(error.to_string())),
            Err(error) => facts.quorum = Observed::Missing(Some(gap("the metadata quorum", error))),
        }
        Ok((facts, log.ok()))
    }

    /// Has the planner assess the balance. This reads every replica, and takes about 1 KiB of memory for each.
    pub async fn skew(&mut self) -> Observed<Skew> {
        let shares = Box::pin(balancing::observe(&mut self.admin)).await.map(|read| {
            let skews = assess(&read.world, Goals::default(), &Limits::default()).skews.into_iter();
            skews.map(|one| Share { dimension: one.dimension.to_string(), broker: one.broker, percent: one.percent })
        });
        observed("the balance", shares.map(Iterator::collect))
    }

    async fn topics(&mut self, has_controller: bool, gaps: &mut Vec<Gap>) -> Observed<BTreeMap<String, Topic>> {
        // Asking before and after catches the moves that begin or end in between.
        let mut moves = self.moves(has_controller).await.unwrap_or_default();
        let topics = match self.admin.topics().await {
            Ok(topics) => seen(topics),
            Err(error) => return Observed::Missing(Some(gap("the topics", error))),
        };
        moves.extend(or_gap("the reassignments", self.moves(has_controller).await, gaps).unwrap_or_default());
        let names: Vec<&str> = topics.value.iter().map(|topic| topic.name.as_str()).collect();
        let settings = or_gap("the settings of topics", self.topic_settings(&names).await, gaps).unwrap_or_default();
        let value = topics.value.into_iter().map(|topic| {
            let partitions = (0..).zip(topic.partitions).map(|(number, mut one)| {
                if let Some(moving) = moves.get(&(topic.name.clone(), number)) {
                    one.replicas.retain(|id| one.in_sync.contains(id) || !moving.adding.contains(id));
                }
                let leader = (0 <= one.leader.0).then_some(one.leader);
                Arc::new(Partition { leader, replicas: one.replicas, in_sync: one.in_sync })
            });
            let described = Topic { partitions: partitions.collect(), settings: settings.get(&topic.name).copied() };
            (topic.name, described)
        });
        Observed::Known(Seen { as_of: topics.as_of, value: value.collect() })
    }

    /// Returns the reassignments under way. Without a controller there is nobody to ask.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn moves(&mut self, has_controller: bool) -> Result<BTreeMap<PartitionName, Reassignment>, ClientError> {
        if has_controller { self.admin.describe_reassignments().await } else { Ok(BTreeMap::new()) }
    }

    async fn directories(&mut self, brokers: &BTreeSet<NodeId>, gaps: &mut Vec<Gap>) -> Directories {
        let answers = self.admin.log_directories_of(brokers).await.into_iter();
        answers
            .filter_map(|(id, answer)| Some((id, or_gap(&format!("the disks of broker {id}"), answer, gaps)?)))
            .collect()
    }

    /// Adds how fast the directories grow. Our brokers keep averages, which a second reading confirms if they are
    /// alarming, since a burst may have ended. For Apache's brokers, the two readings are all there is.
    async fn growth(&mut self, first: Directories) -> Vec<Seen<Directory>> {
        let first = seen(first);
        let is_doubtful = |one: &LogDirectory| {
            let per_day = one.loads.values().map(|load| load.recent.bytes_in).sum::<f64>() * 86_400.0;
            one.space.is_some_and(|(_, free)| one.move_rate.is_none() || (free as f64) < per_day)
        };
        let doubtful = first.value.iter().filter(|(_, all)| all.iter().any(is_doubtful)).map(|(id, _)| *id);
        let (doubtful, mut second) = (doubtful.collect::<BTreeSet<_>>(), Directories::new());
        if !doubtful.is_empty() {
            tokio::time::sleep(GROWTH_WAIT).await;
            second = self.directories(&doubtful, &mut Vec::new()).await;
        }
        let waited = Duration::from_millis((crate::now().0 - first.as_of.0).max(1) as u64);
        let all = first.value.iter().flat_map(|(broker, all)| all.iter().map(move |one| (*broker, one)));
        let directories = all.map(|(broker, one)| {
            let later = second.get(&broker).and_then(|all| all.iter().find(|later| later.path == one.path));
            let grown =
                |name: &PartitionName| Some(later?.replicas.get(name)?.saturating_sub(*one.replicas.get(name)?));
            let has_averages = one.move_rate.is_some();
            let has_stopped = later.is_some() && one.replicas.keys().all(|name| grown(name).unwrap_or(0) == 0);
            let growing = one.replicas.iter().filter(|_| !has_stopped).filter_map(|(name, bytes)| {
                let bytes_per_second = match has_averages {
                    true => one.loads.get(name)?.recent.bytes_in,
                    false => grown(name)? as f64 / waited.as_secs_f64(),
                };
                (0.0 < bytes_per_second).then(|| Growth { topic: name.0.clone(), bytes: *bytes, bytes_per_second })
            });
            let (path, is_offline, space) = (one.path.clone(), one.is_offline, one.space);
            let measured_over = if has_averages { LOAD_WINDOW } else { waited };
            let value = Directory { broker, path, is_offline, space, growing: growing.collect(), measured_over };
            Seen { as_of: first.as_of, value }
        });
        directories.collect()
    }

    /// Returns the slow requests that brokers report. Apache's brokers report none. A failure is not a gap, because
    /// slow requests do not change the verdict on health.
    async fn slow_requests(&mut self, brokers: &BTreeSet<NodeId>) -> Vec<Seen<SlowRequests>> {
        let mut found = Vec::new();
        for &broker in brokers {
            let Ok(mut admin) = self.admin.at_broker(broker).await else { continue };
            let Ok(entries) = admin.broker_config(broker, [SlowRequests::KEY]).await else { continue };
            let report = entries.get(SlowRequests::KEY).and_then(|entry| entry.value.as_deref()).unwrap_or_default();
            found.extend(report.lines().filter_map(|line| SlowRequests::parse(broker, line)).map(seen));
        }
        found
    }

    /// Returns the certificates that brokers present on the listener that we use.
    pub async fn certificates(&mut self, brokers: &BTreeSet<NodeId>, gaps: &mut Vec<Gap>) -> Vec<Seen<Certificate>> {
        let mut found = Vec::new();
        if self.admin.certificates().await.is_ok_and(|chain| chain.is_empty()) {
            return found;
        }
        for &broker in brokers {
            let what = format!("the certificates of broker {broker}");
            let chain = Box::pin(async { self.admin.at_broker(broker).await?.certificates().await }).await;
            for der in or_gap(&what, chain, gaps).unwrap_or_default() {
                let read = or_gap(&what, ottla_pki::Certificate::from_der(der), gaps);
                found.extend(read.map(|one| seen(Certificate { subject: one.subject, broker, expires: one.expires })));
            }
        }
        found
    }
}

/// Returns whether there are several brokers, and all of them and the controller answer. The load is uneven during any
/// outage, and moving replicas is not the remedy then.
pub fn is_balance_meaningful(facts: &ClusterFacts, answering: &BTreeSet<NodeId>) -> bool {
    let do_all_answer = facts.brokers.known().is_some_and(|brokers| brokers.value.keys().eq(answering));
    facts.controller_silence.is_none() && do_all_answer && 1 < answering.len()
}

/// Returns whether a request failed because a broker that answers otherwise found no active controller.
fn is_silence(error: &ClientError) -> bool {
    use ErrorCode::{NotController, NotLeaderOrFollower, RequestTimedOut};
    matches!(error, ClientError::Timeout { .. })
        || matches!(error.code(), Some(RequestTimedOut | NotController | NotLeaderOrFollower))
}

fn quorum(log: &MetadataLog) -> Quorum {
    let voters = log.replicas.iter().filter(|replica| replica.is_voter);
    // The leader reports itself as caught up at the time of its response.
    let now = voters.clone().map(|voter| voter.caught_up.0).max().unwrap_or(0);
    let behind = |at: i64| (0 <= at).then(|| Duration::from_millis((now - at) as u64));
    let mut fetches: Vec<_> =
        log.replicas.iter().filter(|one| 0 <= one.fetched.0).map(|one| (one.id, one.fetched)).collect();
    // A node with a new disk is listed twice. The later fetch wins.
    fetches.sort();
    Quorum {
        voters: voters.map(|voter| (voter.id, behind(voter.caught_up.0))).collect(),
        last_fetches: fetches.into_iter().collect(),
    }
}
