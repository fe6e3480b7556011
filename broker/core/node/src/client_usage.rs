//! The quota usage of clients on this node. A client's own limits are in the image, and those that all clients share are
//! in the configuration. The crate `quotas` does the arithmetic.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_config::BrokerConfig;
use ottla_config::broker::shared_quotas::SharedQuotaConfig;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_quotas::{Kind, Limit, Meters, Reading, Totals, Windows};
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Charge, Lock, Usage, ranks};

/// The meters of all kinds of quotas. A client without a quota has no meter and takes no lock.
#[derive(Debug)]
pub struct ClientUsage {
    /// The running time of the requests that are exempt from their request quota.
    pub exempt_nanos: AtomicU64,
    meters: [CountedMeters; Kind::ALL.len()],
    shared: SharedQuotaConfig,
    /// The bits of the factor for the shared produce rate, which follows from the cluster's free space.
    produce_factor: AtomicU64,
    low_volumes: AtomicU64,
}

/// One kind of quota for one client, who must keep both limits.
#[derive(Clone, Copy, Debug)]
pub struct Quota<'a> {
    meters: &'a CountedMeters,
    own: Option<Limit<'a>>,
    /// Only bytes and request time have shared limits.
    shared: Option<Limit<'a>>,
}

#[derive(Debug)]
struct CountedMeters(Lock<(Meters, Charge)>);

impl CountedMeters {
    fn with<T>(&self, act: impl FnOnce(&mut Meters) -> T) -> T {
        self.0.with(|(meters, charge)| {
            let result = act(meters);
            charge.resize(meters.memory_bytes() as u64);
            result
        })
    }
}

impl ClientUsage {
    /// Returns meters without any usage.
    pub fn new(config: &BrokerConfig, memory: &Arc<Usage>) -> ClientUsage {
        let meters = Kind::ALL.map(|kind| {
            let windows = match kind {
                Kind::Mutation => {
                    Windows { count: config.quotas.controller_windows, length: config.quotas.controller_window }
                }
                _ => Windows { count: config.quotas.windows, length: config.quotas.window },
            };
            // These add up to three quarters. Telemetry has the rest.
            let percent = match kind {
                Kind::Produce | Kind::Fetch | Kind::Request => 22,
                Kind::Connection => 6,
                Kind::Mutation => 3,
            };
            // The audit trail takes one of these quarters.
            let audit = config.ottla.audit;
            let percent = if audit.has_topic() || audit.records_access { percent * 2 / 3 } else { percent };
            let meters =
                Meters::new(kind, windows).within((config.memory_budget(Part::Meters) / 100 * percent) as usize);
            CountedMeters(Lock::new(ranks::TABLE, (meters, memory.charge(0))))
        });
        let (produce_factor, low_volumes) = (AtomicU64::new(1.0_f64.to_bits()), AtomicU64::new(0));
        ClientUsage {
            exempt_nanos: AtomicU64::new(0),
            meters,
            shared: config.shared_quotas.clone(),
            produce_factor,
            low_volumes,
        }
    }

    /// Returns whether any client may have a quota.
    pub fn has_quotas(&self, image: &Image) -> bool {
        let SharedQuotaConfig { produce_rate, fetch_rate, request_percentage, free_space, .. } = self.shared;
        !image.quotas.is_empty() || produce_rate.or(fetch_rate).or(request_percentage).is_some() || free_space.is_some()
    }

    /// Returns the quota of a kind that applies to a client, if one does.
    pub fn quota<'a>(&'a self, image: &Image, kind: Kind, user: &'a str, client_id: &'a str) -> Option<Quota<'a>> {
        let (own, shared) = (image.quotas.limit(kind, user, client_id), self.shared_limit(kind, user));
        own.or(shared).map(|_| Quota { meters: &self.meters[kind as usize], own, shared })
    }

    /// Returns whether a user may not produce, because the cluster lacks free space.
    pub fn is_out_of_space(&self, user: &str) -> bool {
        self.produce_factor() == 0.0 && !self.shared.excluded_users.contains(user)
    }

    /// Returns the number of volumes in the cluster that lack free space.
    pub fn low_volumes(&self) -> u64 {
        self.low_volumes.load(Ordering::Relaxed)
    }

    /// Counts a new connection against the quota of its address. Returns `None` if the address has no quota, and the throttle time
    /// as an error if the connection exceeds it.
    pub fn admit_connection(&self, image: &Image, address: IpAddr, now: Instant) -> Option<Result<(), Duration>> {
        let rate = image.quotas.connection_rate(address)?;
        let limit = Limit { rate, user: "", client_id: &address.to_canonical().to_string() };
        let admitted = self.meters[Kind::Connection as usize].with(|meters| meters.admit(limit, 1.0, now));
        Some(admitted.map_err(|throttle_ms| Duration::from_millis(throttle_ms.into())))
    }

    /// Returns the counters of a kind, and the usage of at most `count_max` clients.
    pub fn measure(&self, kind: Kind, count_max: usize, now: Instant) -> (Totals, Vec<Reading>) {
        self.meters[kind as usize].with(|meters| (meters.totals(), meters.readings(count_max, now)))
    }

    pub(crate) fn on_volumes_checked(&self, low_volumes: u64, produce_factor: f64) {
        self.low_volumes.store(low_volumes, Ordering::Relaxed);
        self.produce_factor.store(produce_factor.to_bits(), Ordering::Relaxed);
    }

    pub(crate) fn produce_factor(&self) -> f64 {
        f64::from_bits(self.produce_factor.load(Ordering::Relaxed))
    }

    fn shared_limit(&self, kind: Kind, user: &str) -> Option<Limit<'static>> {
        let rate = match kind {
            // A stopped producer is refused instead. A rate near 0 would mute it for days.
            Kind::Produce => self.shared.produce_rate? * Some(self.produce_factor()).filter(|factor| 0.0 < *factor)?,
            Kind::Fetch => self.shared.fetch_rate?,
            Kind::Request => self.shared.request_percentage?,
            Kind::Mutation | Kind::Connection => return None,
        };
        // The meters divide by the rate, and multiply it by times.
        let limit = Limit { rate: rate.clamp(1.0, i64::MAX as f64), user: "", client_id: "" };
        (!self.shared.excluded_users.contains(user)).then_some(limit)
    }
}

impl<'a> Quota<'a> {
    /// See [`Meters::add`].
    pub fn add(self, amount: f64, now: Instant) {
        self.meters.with(|meters| self.limits().for_each(|limit| meters.add(limit, amount, now)));
    }

    /// See [`Meters::charge`].
    pub fn charge(self, amount: f64, now: Instant) -> u32 {
        self.meters.with(|meters| self.limits().map(|limit| meters.charge(limit, amount, now)).fold(0, u32::max))
    }

    /// See [`Meters::admit`].
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit(self, amount: f64, now: Instant) -> Result<(), u32> {
        self.meters.with(|meters| self.limits().try_for_each(|limit| meters.admit(limit, amount, now)))
    }

    /// See [`Meters::admit_whole`].
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit_whole(self, amount: f64, now: Instant) -> Result<(), u32> {
        self.meters.with(|meters| {
            // The shared limit admits any amount while it is not exceeded. Otherwise small amounts would starve a large one.
            self.shared.map_or(Ok(()), |shared| meters.admit_whole(shared, 0.0, now))?;
            self.own.map_or(Ok(()), |own| meters.admit_whole(own, amount, now))?;
            if let Some(shared) = self.shared {
                meters.add(shared, amount, now);
            }
            Ok(())
        })
    }

    /// See [`Meters::burst`].
    pub fn burst(self) -> f64 {
        self.meters.with(|meters| self.limits().map(|limit| meters.burst(limit)).fold(f64::MAX, f64::min))
    }

    fn limits(self) -> impl Iterator<Item = Limit<'a>> {
        self.own.into_iter().chain(self.shared)
    }
}
