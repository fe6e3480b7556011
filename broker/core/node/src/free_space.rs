//! Checks the free space of all brokers' volumes, and stops this broker's producers while one is low.
//!
//! Replication is never stopped, so a broker that watched only its own volumes would still be filled by other leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_config::broker::shared_quotas::FreeSpaceConfig;
use ottla_peers::{PeerError, Peers, accepted};
use ottla_vocabulary::{Duration, Instant, NodeId};
use ottla_waiting::{BoxFuture, all};
use ottla_wire::{Array, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode};

use crate::broker::{Broker, Stage};
use crate::node::Node;

/// How long a check waits for a broker. One that hangs delays the result by this much.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The path of a log directory, with the total and the free bytes of its volume.
type Volume = (String, (u64, u64));

/// A broker's volumes, or `None` if it did not answer.
type Report = (NodeId, Option<Vec<Volume>>);

/// The results of the checks so far.
struct Checks {
    config: FreeSpaceConfig,
    /// When each broker last answered, and its low volumes. They still count while the broker restarts.
    low: BTreeMap<NodeId, (Instant, Vec<Volume>)>,
    /// When all live brokers last answered.
    complete_at: Instant,
}

impl Node {
    /// Checks the volumes until the broker shuts down.
    pub(crate) async fn watch_free_space(self: Arc<Self>, config: FreeSpaceConfig) {
        let mut checks = Checks { config, low: BTreeMap::new(), complete_at: self.runtime().now().instant };
        while self.stage() < Stage::ShuttingDown {
            let reports = self.collect_reports().await;
            let factor = checks.on_reports(reports, self.runtime().now().instant);
            if let Some((broker, (path, (total, free)))) = checks.low_volumes().next() {
                tracing::warn!(
                    "producers are stopped: {path} of broker {broker} has only {free} of {total} bytes free"
                );
            } else if factor < 1.0 {
                tracing::warn!(
                    "the free space of some brokers is unknown, so the produce rate is multiplied by {factor}"
                );
            } else if self.usage.produce_factor() < 1.0 {
                tracing::info!("producers continue: no volume is known to lack free space");
            }
            self.usage.on_volumes_checked(checks.low_volumes().count() as u64, factor);
            self.broker.disks.sleep(config.interval).await;
        }
    }

    /// Asks all live brokers at once.
    async fn collect_reports(&self) -> Vec<Report> {
        let image = self.image();
        let asked = image.cluster.brokers.values().filter(|broker| !broker.fenced).map(|other| {
            // A kept connection would fail the first check after each restart of the other broker.
            let (id, broker, peers) = (other.id, Arc::clone(&self.broker), self.broker.heartbeat_peers.another());
            Box::pin(async move {
                let volumes = broker.volumes_of(id, &peers).await;
                let warn = |error: &PeerError| tracing::warn!("cannot check the free space of broker {id}: {error}");
                (id, volumes.inspect_err(warn).ok())
            }) as BoxFuture<Report>
        });
        all(asked.collect()).await
    }
}

impl Broker {
    /// Returns a broker's volumes, without those that are offline.
    async fn volumes_of(&self, broker: NodeId, peers: &Peers) -> Result<Vec<Volume>, PeerError> {
        if broker == self.view.identity.node_id {
            let directories = self.replicas.describe_directories(Some(&BTreeSet::new())).await;
            return Ok(directories.into_iter().filter_map(|one| Some((one.path, one.volume?))).collect());
        }
        let address = self.view.address_of(broker).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let request = DescribeLogDirsRequest { topics: Some(Array::default()), ..DescribeLogDirsRequest::default() };
        let answer = peers.send(&address, &request, WAIT_MAX).await?;
        let response: DescribeLogDirsResponse<'_> = answer.read()?;
        accepted(response.error_code).map_err(PeerError::Refused)?;
        let volumes = response.results.iter().filter_map(|one| {
            Some((one.log_dir.into_owned(), (one.total_bytes.try_into().ok()?, one.usable_bytes.try_into().ok()?)))
        });
        Ok(volumes.collect())
    }
}

impl Checks {
    /// Records the reports of one check, and returns the factor for the produce rate.
    fn on_reports(&mut self, reports: Vec<Report>, now: Instant) -> f64 {
        let config = self.config;
        let is_valid = |at: Instant| now.since(at) <= config.validity;
        if reports.iter().all(|(_, volumes)| volumes.is_some()) {
            self.complete_at = now;
        }
        for (broker, volumes) in reports {
            let Some(mut volumes) = volumes else { continue };
            volumes.retain(|(_, (total, free))| config.is_low(*total, *free));
            self.low.insert(broker, (now, volumes));
        }
        self.low.retain(|_, (at, volumes)| is_valid(*at) && !volumes.is_empty());
        match (self.low.is_empty(), is_valid(self.complete_at)) {
            (false, _) => 0.0,
            (true, false) => config.fallback_factor,
            (true, true) => 1.0,
        }
    }

    fn low_volumes(&self) -> impl Iterator<Item = (NodeId, &Volume)> {
        self.low.iter().flat_map(|(broker, (_, volumes))| volumes.iter().map(|volume| (*broker, volume)))
    }
}
