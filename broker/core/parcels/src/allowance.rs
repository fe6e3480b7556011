//! Bounds the bytes that skip their window and cross zones. On average they stay below the minimum of a parcel in each
//! window, so they cost about as much as one more upload.

use ottla_vocabulary::{Duration, Instant};

/// The most windows whose allowance is saved up for a burst.
const WINDOWS_MAX: u32 = 5;

/// The most requests that an idempotent producer has in flight on a connection.
pub const IN_FLIGHT_MAX: usize = 5;

/// A token bucket, in which a small batch finds room sooner than a large one.
#[derive(Debug, Default)]
pub struct Allowance {
    full_at: Instant,
}

impl Allowance {
    /// Takes bytes if they are left, and if as many in each request in flight would not fill a parcel. Returns whether it has.
    pub fn take(&mut self, bytes: u32, parcel_bytes_min: u32, window: Duration, now: Instant) -> bool {
        if parcel_bytes_min as usize <= IN_FLIGHT_MAX * bytes as usize {
            return false;
        }
        let full_at = self.full_at.max(now) + window * bytes / parcel_bytes_min;
        let is_left = full_at <= now + window * WINDOWS_MAX;
        if is_left {
            self.full_at = full_at;
        }
        is_left
    }
}
