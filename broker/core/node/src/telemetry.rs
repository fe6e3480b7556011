//! This broker's side of client telemetry: the subscriptions of the image, and the clients that push. The crate `telemetry` has the rules.

use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_metadata::image::ResourceType;
use ottla_peers::ClusterView;
use ottla_telemetry::{Client, Counts, Instances, Push, Series, Subscription, Subscriptions};
use ottla_vocabulary::{Instant, Uuid};
use ottla_waiting::{Charge, Entropy, Lock, ranks};
use ottla_wire::{ErrorCode, PushTelemetryRequest};

/// The telemetry of a broker. Matching clients and reading their pushes take no lock.
#[derive(Debug)]
pub struct Telemetry {
    subscriptions: ArcSwap<Subscriptions>,
    instances: Lock<(Instances, Option<Charge>)>,
    entropy: Arc<Entropy>,
}

impl Telemetry {
    pub(crate) fn new(entropy: Arc<Entropy>) -> Telemetry {
        Telemetry {
            subscriptions: ArcSwap::default(),
            instances: Lock::new(ranks::TABLE, (Instances::default(), None)),
            entropy,
        }
    }

    /// Limits and counts the memory of the clients' metrics. Call it before the first request.
    pub(crate) fn set_budget(&self, view: &ClusterView) {
        let instances = Instances::within((view.config().memory_budget(Part::Meters) / 4) as usize);
        self.instances.with(|state| *state = (instances, Some(view.usage(Part::Meters).charge(0))));
    }

    /// Reloads the subscriptions from the image.
    pub(crate) fn configure(&self, image: &Image) {
        let mut subscriptions = Subscriptions::default();
        for (resource, _) in image.configs.iter().filter(|(resource, _)| resource.kind == ResourceType::CLIENT_METRICS)
        {
            // Apache Kafka may have accepted a pattern that only Java understands.
            if let Err(why) = subscriptions.add(&image.configs.properties(resource)) {
                tracing::warn!(subscription = resource.name, "a subscription to client metrics is ignored: {why}");
            }
        }
        self.subscriptions.store(Arc::new(subscriptions));
    }

    /// Returns an id for a client that has none yet.
    pub fn new_instance_id(&self) -> Uuid {
        self.entropy.uuid()
    }

    /// Returns the subscription that tells a client what to push.
    ///
    /// # Errors
    /// Kafka's code if the client asks too often.
    pub fn subscribe(&self, client: &Client<'_>, now: Instant) -> Result<Subscription, ErrorCode> {
        let subscription = self.subscriptions.load().of(client);
        self.with_instances(|instances| instances.on_get(client, &subscription, now))?;
        Ok(subscription)
    }

    /// Accepts a client's metrics, which may have at most `bytes_max` bytes before and after decompression.
    ///
    /// # Errors
    /// Kafka's code if the push is refused.
    pub fn push(
        &self,
        client: &Client<'_>,
        request: &PushTelemetryRequest<'_>,
        bytes_max: usize,
        now: Instant,
    ) -> Result<(), ErrorCode> {
        let subscription = self.subscriptions.load().of(client);
        let push = Push {
            subscription_id: request.subscription_id,
            is_terminating: request.terminating,
            compression_type: request.compression_type,
            is_too_large: bytes_max < request.metrics.len(),
        };
        let codec = self.with_instances(|instances| instances.on_push(client, &subscription, push, now))?;
        // Without a subscription nothing would be kept, so nothing is decompressed.
        if request.metrics.is_empty() || subscription.metrics.is_empty() {
            return Ok(());
        }
        let read = Series::read(client, &subscription, codec, &request.metrics, bytes_max);
        self.with_instances(|instances| instances.on_read(client, read))
    }

    /// Returns the counters, and the series of each client.
    pub fn measure(&self, now: Instant) -> (Counts, Vec<Arc<Series>>) {
        self.with_instances(|instances| instances.measure(now))
    }

    fn with_instances<T>(&self, act: impl FnOnce(&mut Instances) -> T) -> T {
        self.instances.with(|(instances, charge)| {
            let result = act(instances);
            charge.iter_mut().for_each(|charge| charge.resize(instances.memory_bytes() as u64));
            result
        })
    }
}
