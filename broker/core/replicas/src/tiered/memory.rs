//! A chunk that stays in memory because its disk is full.

use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use ottla_commit_log::{Descriptor, FileError};

use super::Tier;

#[derive(Debug)]
pub(super) struct MemoryFile {
    bytes: Bytes,
    /// The size of all such files.
    total: Arc<AtomicU64>,
}

impl MemoryFile {
    /// Copies a chunk, unless too many are in memory.
    pub(super) fn create(bytes: &[u8], tier: &Tier) -> Option<Arc<dyn Descriptor>> {
        let length = bytes.len() as u64;
        let total = &tier.memory_bytes;
        let others = total.fetch_add(length, Ordering::Relaxed);
        let file: Arc<dyn Descriptor> =
            Arc::new(MemoryFile { bytes: tier.budget.count(bytes.to_vec()), total: Arc::clone(total) });
        (others + length <= tier.cache.lock().memory_files_max(length)).then_some(file)
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes.len() as u64, Ordering::Relaxed);
    }
}

impl Descriptor for MemoryFile {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        let rest = self.bytes.get(position as usize..).unwrap_or_default();
        let length = rest.len().min(buffer.len());
        buffer[..length].copy_from_slice(&rest[..length]);
        Ok(length)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        self.read_at(position, buffer).map(Some)
    }

    fn sync(&self) -> Result<(), FileError> {
        Ok(())
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}
