//! Memory that callers share. One of them may use all of it, and the others then get a little on top.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::{Caller, Shares};

/// A number of bytes for all callers together.
#[derive(Debug)]
pub struct Budget {
    bytes_max: usize,
    used: Mutex<Shares>,
}

/// Bytes of a budget, which are returned when this is dropped.
#[derive(Debug)]
pub struct Portion {
    budget: Arc<Budget>,
    caller: Caller,
    bytes: usize,
}

/// A buffer that counts against a budget.
struct Charged {
    buffer: Vec<u8>,
    _portion: Portion,
}

impl Budget {
    /// Creates an unused budget.
    pub fn new(bytes_max: usize) -> Arc<Budget> {
        Arc::new(Budget { bytes_max, used: Mutex::default() })
    }

    /// Takes bytes if there is room for them. More than the whole budget counts as all of it.
    pub fn try_take(self: &Arc<Self>, caller: Caller, bytes: usize) -> Option<Portion> {
        let mut used = self.used.lock();
        let (bytes, total) = (bytes.min(self.bytes_max), used.total());
        if self.bytes_max < total + bytes && !used.is_crowded_out(caller, total, self.bytes_max) {
            return None;
        }
        used.add(caller, bytes);
        Some(Portion { budget: Arc::clone(self), caller, bytes })
    }

    /// Like [`Budget::try_take`], but counts all bytes, and lets only one large portion at a time exceed the budget.
    pub fn try_take_exact(self: &Arc<Self>, caller: Caller, bytes: usize) -> Option<Portion> {
        let mut used = self.used.lock();
        let total = used.total();
        let small = self.bytes_max / 4;
        let fits = total + bytes <= self.bytes_max
            || total <= small
            || (bytes <= small && used.is_crowded_out(caller, total, self.bytes_max));
        fits.then(|| {
            used.add(caller, bytes);
            Portion { budget: Arc::clone(self), caller, bytes }
        })
    }

    /// Counts a buffer until it is dropped, whether there is room or not.
    pub fn charge(self: &Arc<Self>, caller: Caller, mut buffer: Vec<u8>) -> Bytes {
        buffer.shrink_to_fit();
        let bytes = buffer.len();
        self.add(caller, bytes);
        Bytes::from_owner(Charged { buffer, _portion: Portion { budget: Arc::clone(self), caller, bytes } })
    }

    /// Returns whether a caller may begin work whose size is not known yet. `ignored_bytes` of those in use do not count.
    pub fn has_room(&self, caller: Caller, ignored_bytes: usize) -> bool {
        let mut used = self.used.lock();
        let total = used.total().saturating_sub(ignored_bytes);
        total <= self.bytes_max || used.is_crowded_out(caller, total, self.bytes_max)
    }

    /// Counts bytes that are already allocated, whether there is room or not.
    pub fn add(&self, caller: Caller, bytes: usize) {
        self.used.lock().add(caller, bytes);
    }

    /// Subtracts bytes that were added.
    pub fn remove(&self, caller: Caller, bytes: usize) {
        self.used.lock().remove(caller, bytes);
    }

    /// Returns the bytes to free if the budget is exceeded: enough to leave a quarter of it unused.
    pub fn excess_bytes(&self) -> usize {
        let total = self.used.lock().total();
        if total <= self.bytes_max { 0 } else { total - self.bytes_max / 4 * 3 }
    }
}

impl Drop for Portion {
    fn drop(&mut self) {
        self.budget.remove(self.caller, self.bytes);
    }
}

impl AsRef<[u8]> for Charged {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fair::caller::tests::caller;

    #[test]
    fn a_caller_that_takes_everything_leaves_room_for_others_whatever_it_claims() {
        let budget = Budget::new(100);
        let take_all = |text: &str| Vec::from_iter(std::iter::from_fn(|| budget.try_take(caller(text), 1)));
        let first = take_all("10.0.0.1 for 1.1.1.1");
        let forged: Vec<Portion> = (2..99).flat_map(|host| take_all(&format!("10.0.0.1 for 1.1.1.{host}"))).collect();
        let other = take_all("10.0.0.2");
        assert_eq!([first.len(), forged.len(), other.len()], [100, 26, 26]);
        drop((first, forged, other));
        assert_eq!(take_all("10.0.0.3").len(), 100);
    }
}
