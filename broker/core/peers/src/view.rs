//! A node's view of the cluster. The broker's lifecycle writes it, and all other components only read it.

use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_config::BrokerConfig;
use ottla_config::memory::{PARTS, Part};
use ottla_metadata::Image;
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, NodeId, Offset, Uuid};
use ottla_waiting::{Lock, Usage, Watched, ranks};

use crate::network::Address;
use crate::trail::Trail;

/// The identity of a node, which is fixed when it opens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster id.
    pub cluster_id: String,
    /// The node id.
    pub node_id: NodeId,
}

/// The identity, configuration, metadata and broker epoch of this node.
#[derive(Debug)]
pub struct ClusterView {
    /// The ids of this node and its cluster.
    pub identity: Identity,
    /// Distinguishes this process from earlier ones of the same node.
    pub incarnation: Uuid,
    /// Takes audit events.
    pub audit: Arc<Trail>,
    config: ArcSwap<BrokerConfig>,
    image: ArcSwap<Image>,
    /// Set while the broker is registered. Its mark is the end offset of the image.
    epoch: Watched<Option<BrokerEpoch>>,
    /// A lease whose end the image has reached, and a later one.
    leases: Lock<[Option<Lease>; 2]>,
    usages: [Arc<Usage>; PARTS.len()],
}

/// An image that reaches `end` counts as current before `expiry`.
#[derive(Clone, Copy, Debug)]
struct Lease {
    end: Offset,
    expiry: Instant,
}

/// Reading.
impl ClusterView {
    /// Returns the current configuration.
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.config.load_full()
    }

    /// Returns the counter of a part of this node's memory.
    pub fn usage(&self, part: Part) -> &Arc<Usage> {
        &self.usages[part as usize]
    }

    /// Returns the published metadata. It is committed, and the local partitions already reflect it.
    pub fn image(&self) -> Arc<Image> {
        self.image.load_full()
    }

    /// Returns the broker epoch, or `None` while the broker is not registered.
    pub fn broker_epoch(&self) -> Option<BrokerEpoch> {
        self.epoch.read(|epoch| *epoch)
    }

    /// Waits until the broker is registered, and returns its epoch.
    pub async fn registered(&self) -> BrokerEpoch {
        self.epoch.until(Offset::ZERO, |epoch, _| *epoch).await
    }

    /// Waits until the image covers all offsets before `end`.
    pub async fn image_reaches(&self, end: Offset) {
        self.epoch.until(Offset(end.0 - 1), |_, published| (end <= published).then_some(())).await;
    }

    /// Waits until the image satisfies a condition, which must not take a lock.
    pub async fn image_satisfies(&self, condition: impl Fn(&Image) -> bool) {
        self.epoch.until(Offset::ZERO, |_, _| condition(&self.image.load()).then_some(())).await;
    }

    /// Returns whether an image shows the registration of this process.
    pub fn is_registered(&self, image: &Image) -> bool {
        image.cluster.broker(self.identity.node_id).is_some_and(|own| own.incarnation == self.incarnation)
    }

    /// Returns whether the image has all metadata that was committed a session timeout ago.
    pub fn is_current(&self, now: Instant) -> bool {
        let end = self.image.load().end;
        self.leases.with(|leases| leases.iter().flatten().any(|lease| lease.end <= end && now < lease.expiry))
    }

    /// Returns how long ago the image was last known to have all committed metadata, if it ever was.
    pub fn image_age(&self, now: Instant) -> Option<Duration> {
        let end = self.image.load().end;
        let leases = self.leases.with(|leases| *leases);
        let expiry = leases.iter().flatten().filter(|lease| lease.end <= end).map(|lease| lease.expiry).max()?;
        Some((now + self.lease_duration()).max(expiry).since(expiry))
    }

    fn lease_duration(&self) -> Duration {
        let config = self.config.load();
        // Idle fetches renew the lease, and may take longer than a very short session.
        config.session.session_timeout.max(config.quorum.fetch_timeout)
    }

    /// Returns the address of another broker's inter-broker listener.
    pub fn address_of(&self, broker: NodeId) -> Option<Address> {
        let (image, config) = (self.image.load(), self.config.load());
        let listener = &config.listeners.inter_broker;
        let endpoints = &image.cluster.broker(broker)?.endpoints;
        let endpoint = endpoints.iter().find(|endpoint| endpoint.listener == *listener)?;
        Some(Address { listener: listener.clone(), host: endpoint.host.clone(), port: endpoint.port })
    }
}

/// Writing.
impl ClusterView {
    /// Creates the view of a node that has no metadata yet.
    pub fn new(identity: Identity, incarnation: Uuid, config: BrokerConfig) -> ClusterView {
        let epoch = Watched::new(ranks::PUBLISHED_STATE, None, Offset::ZERO);
        let leases = Lock::new(ranks::PUBLISHED_STATE, [None; 2]);
        let usages = PARTS.map(|(part, ..)| Arc::new(Usage::within(config.memory_budget(part))));
        ClusterView {
            identity,
            incarnation,
            audit: Arc::new(Trail::new(&config, incarnation, &usages[Part::Meters as usize])),
            config: ArcSwap::from_pointee(config),
            image: ArcSwap::default(),
            epoch,
            leases,
            usages,
        }
    }

    /// Replaces the configuration.
    pub fn set_config(&self, config: BrokerConfig) {
        self.config.store(Arc::new(config));
        self.divide_memory();
    }

    /// Fits the budgets of all parts to the memory that is held now.
    pub fn divide_memory(&self) {
        let budgets = self.config().memory_budgets(|part| self.usage(part).bytes());
        self.usages.iter().zip(budgets).for_each(|(usage, bytes)| usage.set_budget(bytes));
    }

    /// Replaces the image, and wakes those who wait for it.
    pub fn publish(&self, image: Arc<Image>) {
        let end = image.end;
        self.image.store(image);
        drop(self.epoch.advance(end, |_| ()));
    }

    /// Records the high watermark that the quorum's leader had at some time. A sole voter gives no time, because it
    /// cannot miss a change.
    pub fn on_committed(&self, end: Offset, at: Option<Instant>, now: Instant) {
        let duration = self.lease_duration();
        let expiry = at.map_or(Instant { nanos: u64::MAX }, |at| at + duration);
        let published = self.image.load().end;
        self.leases.with(|[reached, latest]| {
            // An image that stays one commit behind would never reach the newest lease.
            if latest.is_some_and(|lease| published < lease.end && now < lease.expiry) {
                return;
            }
            if let Some(lease) = latest.replace(Lease { end, expiry }).filter(|lease| lease.end <= published) {
                *reached = Some(Lease { expiry: lease.expiry.min(now + duration), ..lease });
            }
        });
    }

    /// Records that the broker has registered, or has lost its registration.
    pub fn set_broker_epoch(&self, epoch: Option<BrokerEpoch>) {
        drop(self.epoch.update_and_wake(|known| *known = epoch).1);
    }
}
