//! Reads the facts about a cluster that do not grow with it. The console's survey reads the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_administration::balancing;
use ottla_advice::cluster::{Broker, Certificate, Quorum, Share, Skew, SlowRequests};
use ottla_advice::{ClusterFacts, Gap, Observed, Seen};
use ottla_balance::{Goals, Limits, assess};
use ottla_client::admin::members::{MetadataLog, PartitionName, Reassignment};
use ottla_client::{ClientError, ErrorCode};
use ottla_vocabulary::NodeId;

use crate::{Observer, observed, or_gap, seen};

impl Observer {
    /// Reads the facts about the brokers and the quorum.
    ///
    /// # Errors
    /// If the connected broker does not tell which brokers there are.
    pub async fn observe_nodes(&mut self) -> Result<ClusterFacts, ClientError> {
        let brokers = self.admin.registered_brokers().await?.into_iter();
        let brokers = brokers.map(|one| (one.id, Broker { is_fenced: one.is_fenced, silence: None, rack: one.rack }));
        let brokers = Observed::Known(seen(brokers.collect()));
        let log = self.admin.metadata_log().await;
        let (lacks_controller, quorum) = (log.as_ref().is_err_and(is_silence), log.as_ref().map(quorum));
        let quorum = observed("the metadata quorum", quorum);
        Ok(ClusterFacts { brokers, quorum, lacks_controller, ..ClusterFacts::default() })
    }

    /// Has the planner assess the balance. This reads every replica, and takes about 1 KiB of memory for each.
    pub async fn skew(&mut self) -> Observed<Skew> {
        let shares = Box::pin(balancing::observe(&mut self.admin)).await.map(|read| {
            let skews = assess(&read.world, Goals::default(), &Limits::default()).skews.into_iter();
            skews.map(|one| Share { dimension: one.dimension.to_string(), broker: one.broker, percent: one.percent })
        });
        observed("the balance", shares.map(Iterator::collect))
    }

    /// Returns the reassignments under way. Without a controller there is nobody to ask.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn moves(&mut self, has_controller: bool) -> Result<BTreeMap<PartitionName, Reassignment>, ClientError> {
        if has_controller { self.admin.describe_reassignments().await } else { Ok(BTreeMap::new()) }
    }

    /// Returns the slow requests that brokers report. Apache's brokers report none. A failure is not a gap, because
    /// slow requests do not change the verdict on health.
    pub async fn slow_requests(&mut self, brokers: &BTreeSet<NodeId>) -> Vec<Seen<SlowRequests>> {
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
        leader: log.leader,
        voters: voters.map(|voter| (voter.id, behind(voter.caught_up.0))).collect(),
        last_fetches: fetches.into_iter().collect(),
    }
}
