//! The memory limit for decoding one frame.
//!
//! Only collecting an array allocates. A struct is larger in memory than on the wire, by a factor that a hostile client
//! can choose, so without a limit a small frame could claim a large heap.

use crate::WireError;

/// The memory that is still available for decoding a frame.
#[derive(Debug)]
pub struct Budget {
    left: usize,
}

impl Budget {
    /// The allowance of every frame, however small, so that ordinary requests never reach the limit.
    const BASE_BYTES: usize = 1024 * 1024;

    /// Returns the budget of a frame: twice its size plus 1 MiB.
    ///
    /// That is too little to collect long arrays of small elements. Size a budget for those by
    /// [`Reader::entries`](crate::Reader::entries).
    pub fn for_frame(frame_bytes: usize) -> Budget {
        Budget::of(frame_bytes.saturating_mul(2).saturating_add(Budget::BASE_BYTES))
    }

    /// Returns a budget of exactly this many bytes.
    pub fn of(bytes: usize) -> Budget {
        Budget { left: bytes }
    }

    /// Returns an unlimited budget, for trusted bytes such as the broker's own logs, and for tests.
    pub fn unlimited() -> Budget {
        Budget::of(usize::MAX)
    }

    /// Returns the remaining bytes.
    pub fn left(&self) -> usize {
        self.left
    }

    /// Charges the size of `count` values of `T`. Call it before allocating them.
    pub fn charge<T>(&mut self, count: usize) -> Result<(), WireError> {
        let wanted = count.saturating_mul(size_of::<T>());
        match self.left.checked_sub(wanted) {
            Some(left) => {
                self.left = left;
                Ok(())
            }
            None => Err(WireError::Budget { wanted, left: self.left }),
        }
    }
}
