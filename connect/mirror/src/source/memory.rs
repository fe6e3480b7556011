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

static UNITS: LazyLock<usize> = LazyLock::new(|| budget::slots(PERCENT, UNIT_BYTES));
static POOL: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(*UNITS));

/// A part of the memory, which is returned when this is dropped.
pub(super) struct Room(SemaphorePermit<'static>);

/// Returns whether tasks may be waiting for room.
pub(super) fn is_exhausted() -> bool {
    POOL.available_permits() == 0
}

impl Room {
    pub(super) fn empty() -> Room {
        Room(POOL.try_acquire_many(0).expect("the pool is never closed"))
    }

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
                let units = units(link.last_fetch_bytes().max(limits.bytes_max));
                self.0 = POOL.acquire_many(units as u32).await.expect("the pool is never closed");
            }
            let admit = |bytes: usize| self.try_grow_to(bytes.saturating_sub(free_bytes));
            if let Some(found) = link.fetch_in_session(wanted, limits, rack, admit).await? {
                return Ok(found);
            }
        }
    }

    pub(super) fn merge(&mut self, other: Room) {
        self.0.merge(other.0);
    }

    pub(super) fn shrink_to(&mut self, bytes: usize) {
        drop(self.0.split(self.0.num_permits().saturating_sub(units(bytes))));
    }

    fn try_grow_to(&mut self, bytes: usize) -> bool {
        let missing = units(bytes).saturating_sub(self.0.num_permits());
        POOL.try_acquire_many(missing as u32).map(|more| self.0.merge(more)).is_ok()
    }
}

/// Returns the permits for a size. A batch that is larger than the pool takes all of them.
fn units(bytes: usize) -> usize {
    bytes.div_ceil(UNIT_BYTES).min(*UNITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_of_any_size_fits_alone_and_its_room_returns_as_the_queue_drains() {
        let mut fetch = Room::empty();
        assert!(fetch.try_grow_to(usize::MAX));
        let mut queue = Room::empty();
        queue.merge(fetch);
        let mut other = Room::empty();
        assert!(is_exhausted() && other.try_grow_to(0) && !other.try_grow_to(1));
        queue.shrink_to(1);
        assert!(other.try_grow_to(1) && !other.try_grow_to(usize::MAX));
        drop(queue);
        assert!(other.try_grow_to(usize::MAX));
    }
}
