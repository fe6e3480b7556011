//! Sends this broker's tombstones to every broker, and again after each of its registrations. That includes this broker,
//! whose other directories may have been offline. Without a tombstone, nothing runs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_peers::{PeerError, accepted};
use ottla_vocabulary::{BrokerEpoch, Duration, NodeId};
use ottla_waiting::{BoxFuture, all};
use ottla_wire::trash::ERASED;
use ottla_wire::{Array, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode};

use super::{Erased, Trash, TrashAction, WAIT_MAX};

/// The time between two rounds. A broker that returns lists a purged topic for about this long.
const INTERVAL: Duration = Duration::from_secs(5);
/// The number of purges in one request. Those of a long outage could exceed `socket.request.max.bytes`.
const PURGES_MAX: usize = 5000;

/// A broker's registration, with the tombstones that it has applied.
type Progress = ((NodeId, BrokerEpoch), Arc<Erased>);

impl Trash {
    /// Starts the task, unless it runs.
    pub(super) fn start_announcing(self: &Arc<Self>) {
        if !self.is_announcing.swap(true, Ordering::AcqRel) {
            self.env.spawn(Arc::clone(self).keep_announcing());
        }
    }

    async fn keep_announcing(self: Arc<Self>) {
        let mut applied = BTreeMap::new();
        loop {
            let calls = self.begin_round(&applied);
            applied = all(calls).await.into_iter().collect();
            self.forget_purges(&applied);
            self.env.disks.sleep(INTERVAL).await;
        }
    }

    fn begin_round(
        self: &Arc<Self>,
        applied: &BTreeMap<(NodeId, BrokerEpoch), Arc<Erased>>,
    ) -> Vec<BoxFuture<Progress>> {
        let due = Arc::new(self.due_tombstones());
        let image = self.env.view.image();
        let calls = image.cluster.brokers.values().filter(|broker| !broker.fenced).map(|broker| {
            let key = (broker.id, broker.epoch);
            let known = applied.get(&key).cloned().unwrap_or_default();
            let purged = due.purged.difference(&known.purged).take(PURGES_MAX).copied().collect();
            let news = Erased { purged, expired: &due.expired - &known.expired, author: None };
            let reached = if news.purged.len() < PURGES_MAX {
                Arc::clone(&due)
            } else {
                Arc::new(Erased { purged: &known.purged | &news.purged, expired: due.expired.clone(), author: None })
            };
            let this = Arc::clone(self);
            Box::pin(async move {
                match this.announce(key.0, news).await {
                    Ok(()) => (key, reached),
                    Err(error) => {
                        tracing::debug!("tell broker {} of erased topics: {error}", key.0);
                        (key, known)
                    }
                }
            }) as BoxFuture<Progress>
        });
        calls.collect()
    }

    /// Lets old purges go once every registered broker has applied them. A fenced one may return with its copies.
    fn forget_purges(&self, applied: &BTreeMap<(NodeId, BrokerEpoch), Arc<Erased>>) {
        let image = self.env.view.image();
        let known: Option<Vec<&Arc<Erased>>> =
            image.cluster.brokers.values().map(|broker| applied.get(&(broker.id, broker.epoch))).collect();
        let Some(known) = known.filter(|known| !known.is_empty()) else { return };
        for bin in &self.bins {
            bin.inventory.tombstones.lock().trim_purges(|id| known.iter().all(|erased| erased.purged.contains(id)));
        }
    }

    /// Leaves out the topics that were evicted here, until their retention is over.
    fn due_tombstones(&self) -> Erased {
        let now = self.env.now();
        let is_trusted = self.env.wall_clock.is_trusted(now);
        let mut due = Erased::default();
        for bin in &self.bins {
            let tombstones = bin.inventory.tombstones.lock();
            for (id, tombstone) in &tombstones.by_topic {
                if tombstone.is_purged {
                    due.purged.insert(*id);
                } else if is_trusted && tombstone.at_ms <= now.wall.0 {
                    due.expired.insert(*id);
                }
            }
        }
        due
    }

    /// Succeeds once all directories of a broker have applied the tombstones.
    async fn announce(self: Arc<Self>, broker: NodeId, news: Erased) -> Result<(), PeerError> {
        if news.purged.is_empty() && news.expired.is_empty() {
            return Ok(());
        }
        if broker == self.env.node_id() {
            let directories = self.ask(TrashAction::Erased(Arc::new(news))).await;
            return directories.iter().try_for_each(|one| accepted(one.code.code())).map_err(PeerError::Refused);
        }
        let address = self.env.view.address_of(broker).ok_or(PeerError::Refused(ErrorCode::BrokerNotAvailable))?;
        let request = DescribeLogDirsRequest {
            topics: Some(Array::default()),
            trash_action: ERASED,
            trash_purged: news.purged.into_iter().map(|id| id.0).collect(),
            trash_expired: news.expired.into_iter().map(|id| id.0).collect(),
            ..DescribeLogDirsRequest::default()
        };
        // A kept connection would fail just when a broker has returned.
        let peers = self.env.peers.another();
        let answer = peers.send(&address, &request, WAIT_MAX).await?;
        let response: DescribeLogDirsResponse<'_> = answer.read()?;
        let mut codes = response.trash.iter().map(|one| one.error_code).chain([response.error_code]);
        codes.try_for_each(accepted).map_err(PeerError::Refused)
    }
}
