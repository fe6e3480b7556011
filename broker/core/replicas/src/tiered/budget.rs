//! The memory that tiered storage and diskless topics share.
//!
//! Each use is capped at a fraction of the budget, and may always hold one item, so that none can starve another. Optional
//! work, such as reading ahead, only takes memory that is free.

use std::sync::Arc;

use bytes::Bytes;
use ottla_config::memory::Part;
use ottla_peers::ClusterView;
use ottla_waiting::{Charge, Usage};

/// The budget of [`Part::Store`], and its counter.
#[derive(Debug)]
pub(crate) struct Budget {
    pub(crate) bytes: u64,
    pub(crate) usage: Arc<Usage>,
}

struct Counted {
    bytes: Vec<u8>,
    _charge: Charge,
}

impl Budget {
    pub(crate) fn new(view: &ClusterView) -> Budget {
        Budget { bytes: view.config().memory_budget(Part::Store), usage: Arc::clone(view.usage(Part::Store)) }
    }

    pub(crate) fn free_bytes(&self) -> u64 {
        self.bytes.saturating_sub(self.usage.bytes())
    }

    /// Counts a buffer until its last slice is dropped.
    pub(crate) fn count(&self, bytes: Vec<u8>) -> Bytes {
        Bytes::from_owner(Counted { _charge: self.usage.charge(bytes.len() as u64), bytes })
    }
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
