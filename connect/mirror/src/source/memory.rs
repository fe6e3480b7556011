//! The memory for batches, which the source tasks of a worker share in the order of their requests.
//!
//! A fetch returns at least one batch, whatever its limit, so smaller fetches cannot bound many tasks. Nor can every fetch
//! reserve room, because idle ones would hold it. So a fetch reserves room only if its last response was large, and a
//! response that finds no room is discarded while it arrives, and fetched again.

use std::sync::LazyLock;

use ottla_cgroup::budget;
use ottla_client::ClientError;
use ottla_client::relay::{FetchLimits, Found, Link, Position, Route};
use tokio::sync::{Semaphore, SemaphorePermit};

/// The share of the memory limit. Batches are copied into requests and sockets, so they take up to three times as much.
pub(super) const PERCENT: u64 = 12;
/// The bytes of one permit.
const UNIT_BYTES: usize = 4 * 1024;
/// The batches that a task may hold without room, so that it does not wait for busier ones.
const FREE_BYTES: usize = 64 * 1024;
/// The size of a partition without batches in a response.
const PARTITION_BYTES: usize = 128;

/// The pool of this process.
pub(super) static POOL: LazyLock<Pool> = LazyLock::new(|| Pool::new(budget::slots(PERCENT, UNIT_BYTES)));

/// The memory that tasks share.
pub struct Pool {
    units: usize,
    free: Semaphore,
}

/// A part of the memory, which is returned when this is dropped.
pub struct Room {
    pool: &'static Pool,
    permit: SemaphorePermit<'static>,
}

impl Pool {
    /// Creates a pool of this many permits.
    pub const fn new(units: usize) -> Pool {
        Pool { units, free: Semaphore::const_new(units) }
    }

    /// Returns whether tasks may be waiting for room.
    pub fn is_exhausted(&self) -> bool {
        self.free.available_permits() == 0
    }

    /// Returns a room that holds no memory yet.
    pub fn empty_room(&'static self) -> Room {
        Room { pool: self, permit: self.free.try_acquire_many(0).expect("the pool is never closed") }
    }

    /// Returns the permits for a size. A batch that is larger than the pool takes all of them.
    fn units_for(&self, bytes: usize) -> usize {
        bytes.div_ceil(UNIT_BYTES).min(self.units)
    }
}

impl Room {
    /// Fetches for a task that has `queued_bytes`, and grows this empty room to hold the response.
    pub(super) async fn fetch(
        &mut self,
        link: &mut Link,
        wanted: &[(Route, Position)],
        limits: FetchLimits,
        rack: &str,
        queued_bytes: usize,
    ) -> Result<Vec<Result<Found, ClientError>>, ClientError> {
        let free_bytes = FREE_BYTES.saturating_sub(queued_bytes) + wanted.len() * PARTITION_BYTES;
        loop {
            // Waiting while holding room could deadlock.
            self.shrink_to(0);
            if free_bytes < link.last_fetch_bytes() {
                let units = self.pool.units_for(link.last_fetch_bytes().max(limits.bytes_max));
                self.permit = self.pool.free.acquire_many(units as u32).await.expect("the pool is never closed");
            }
            let admit = |bytes: usize| self.try_grow_to(bytes.saturating_sub(free_bytes));
            if let Some(found) = link.fetch_in_session(wanted, limits, rack, admit).await? {
                return Ok(found);
            }
        }
    }

    /// Takes over the memory of another room of the same pool.
    pub fn merge(&mut self, other: Room) {
        self.permit.merge(other.permit);
    }

    /// Returns the memory beyond this size to the pool.
    pub fn shrink_to(&mut self, bytes: usize) {
        drop(self.permit.split(self.permit.num_permits().saturating_sub(self.pool.units_for(bytes))));
    }

    /// Grows to this size if the pool has room now. Returns whether it had.
    pub fn try_grow_to(&mut self, bytes: usize) -> bool {
        let missing = self.pool.units_for(bytes).saturating_sub(self.permit.num_permits());
        self.pool.free.try_acquire_many(missing as u32).map(|more| self.permit.merge(more)).is_ok()
    }
}
