//! The quota usage of clients on this node. The limits are in the image, and the crate `quotas` does the arithmetic.

use std::net::IpAddr;

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_quotas::{Kind, Limit, Meters, Reading, Totals, Windows};
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Lock, ranks};

/// The meters of all kinds of quotas. A client without a quota has no meter and takes no lock.
#[derive(Debug)]
pub struct ClientUsage([Lock<Meters>; Kind::ALL.len()]);

/// One quota of one client.
#[derive(Clone, Copy, Debug)]
pub struct Quota<'a> {
    meters: &'a Lock<Meters>,
    limit: Limit<'a>,
}

impl ClientUsage {
    /// Returns meters without any usage.
    pub fn new(config: &BrokerConfig) -> ClientUsage {
        ClientUsage(Kind::ALL.map(|kind| {
            let windows = match kind {
                Kind::Mutation => {
                    Windows { count: config.quotas.controller_windows, length: config.quotas.controller_window }
                }
                _ => Windows { count: config.quotas.windows, length: config.quotas.window },
            };
            Lock::new(ranks::TABLE, Meters::new(kind, windows))
        }))
    }

    /// Returns the quota of a kind that applies to a client, if one does.
    pub fn quota<'a>(&'a self, image: &Image, kind: Kind, user: &'a str, client_id: &'a str) -> Option<Quota<'a>> {
        Some(Quota { limit: image.quotas.limit(kind, user, client_id)?, meters: &self.0[kind as usize] })
    }

    /// Counts a new connection against the quota of its address. Returns `None` if the address has no quota, and the throttle time
    /// as an error if the connection exceeds it.
    pub fn admit_connection(&self, image: &Image, address: IpAddr, now: Instant) -> Option<Result<(), Duration>> {
        let rate = image.quotas.connection_rate(address)?;
        let limit = Limit { rate, user: "", client_id: &address.to_canonical().to_string() };
        let admitted = Quota { limit, meters: &self.0[Kind::Connection as usize] }.admit(1.0, now);
        Some(admitted.map_err(|throttle_ms| Duration::from_millis(throttle_ms.into())))
    }

    /// Returns the counters of a kind, and the usage of at most `count_max` clients.
    pub fn measure(&self, kind: Kind, count_max: usize, now: Instant) -> (Totals, Vec<Reading>) {
        self.0[kind as usize].with(|meters| (meters.totals(), meters.readings(count_max, now)))
    }
}

impl Quota<'_> {
    /// See [`Meters::add`].
    pub fn add(self, amount: f64, now: Instant) {
        self.meters.with(|meters| meters.add(self.limit, amount, now));
    }

    /// See [`Meters::charge`].
    pub fn charge(self, amount: f64, now: Instant) -> u32 {
        self.meters.with(|meters| meters.charge(self.limit, amount, now))
    }

    /// See [`Meters::admit`].
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit(self, amount: f64, now: Instant) -> Result<(), u32> {
        self.meters.with(|meters| meters.admit(self.limit, amount, now))
    }

    /// See [`Meters::admit_whole`].
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit_whole(self, amount: f64, now: Instant) -> Result<(), u32> {
        self.meters.with(|meters| meters.admit_whole(self.limit, amount, now))
    }

    /// See [`Meters::burst`].
    pub fn burst(self) -> f64 {
        self.meters.with(|meters| meters.burst(self.limit))
    }
}
