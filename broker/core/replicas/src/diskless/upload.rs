//! The sending side: once per window, a leader reads the new batches of the listed partitions and uploads them. A stand-in
//! brings its batches itself.
//!
//! Packings follow each other, and uploads overlap. Whatever fails, the waiting fetches are woken and get bytes.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use ottla_parcels::{Direction, Parcel, ParcelId, Pointer, Run, pack};
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::{BoxFuture, MaybeReady, Woken, all, before};

use super::Courier;
use crate::partition::Partition;

/// The most bytes in the parcels of a broker that are being uploaded. Records beyond it travel as bytes. With the default
/// window and a store that answers within one, it suffices for 256 MiB/s.
const UPLOADING_BYTES_MAX: u64 = 64 << 20;

/// A partition during a packing.
struct Packed {
    partition: Arc<Partition>,
    epoch: LeaderEpoch,
    from: Offset,
    end: Offset,
}

impl Courier {
    /// Uploads producers' batches in this order. Returns the pointer of each that is in the store.
    pub async fn ship(self: &Arc<Self>, batches: Vec<Bytes>) -> Vec<Option<Pointer>> {
        let mut pointers = vec![None; batches.len()];
        if self.upload_room() == 0 || !self.admits() {
            return pointers;
        }
        let runs = batches.into_iter().enumerate().filter_map(|(index, bytes)| Some((index, Run::produced(bytes)?)));
        let parcels = pack(runs.collect(), self.config().parcel_bytes_min, || self.new_id());
        let (uploads, runs): (Vec<_>, Vec<_>) =
            parcels.into_iter().map(|Parcel { id, bytes, runs }| (self.upload(id, bytes), runs)).unzip();
        for (is_stored, runs) in all(uploads).await.into_iter().zip(runs) {
            runs.into_iter().for_each(|(index, _, pointer)| pointers[index] = is_stored.then_some(pointer));
        }
        pointers
    }

    /// Adds a partition to the next packing. If no task packs, the window begins now.
    pub(crate) fn list(self: &Arc<Self>, partition: &Arc<Partition>) {
        let mut listed = self.listed.lock();
        let is_first = listed.is_none();
        listed.get_or_insert_default().push(Arc::clone(partition));
        drop(listed);
        if is_first {
            self.env.spawn(Arc::clone(self).pack_until_idle());
        }
    }

    async fn pack_until_idle(self: Arc<Self>) {
        let mut began = self.env.now().instant;
        loop {
            self.env.disks.runtime().sleep_until(began + self.config().window).await;
            began = self.env.now().instant;
            let Some(partitions) = self.take_listed() else { return };
            self.pack(partitions).await;
        }
    }

    fn take_listed(&self) -> Option<Vec<Arc<Partition>>> {
        let mut listed = self.listed.lock();
        listed.take_if(|partitions| partitions.is_empty());
        listed.as_mut().map(std::mem::take)
    }

    async fn pack(self: &Arc<Self>, mut partitions: Vec<Arc<Partition>>) {
        // The runs that one follower needs then lie together, and it downloads few ranges.
        partitions.sort_by_cached_key(|partition| partition.replica_set());
        let now = self.env.now().instant;
        let begin = |partition: Arc<Partition>| {
            let high_watermark = partition.read_and_mark().1.mark;
            let (epoch, from) = partition.with_ledger(|ledger| ledger.begin_packing(high_watermark, now));
            // The end is read last, so that it covers every fetch that has found the partition listed.
            Arc::new(Packed { epoch, from, end: partition.log_end(), partition })
        };
        let packed: Vec<Arc<Packed>> = partitions.into_iter().map(begin).collect();
        let parcels = pack(self.read(&packed).await, self.config().parcel_bytes_min, || self.new_id());
        for (one, offsets, pointer) in parcels.iter().flat_map(|parcel| &parcel.runs) {
            one.partition.with_ledger(|ledger| ledger.add(one.epoch, offsets.clone(), *pointer));
        }
        for one in &packed {
            one.partition.with_ledger(|ledger| ledger.end_packing(one.epoch, one.end));
        }
        wake(packed.iter());
        for Parcel { id, bytes, runs } in parcels {
            let (this, upload) = (Arc::clone(self), self.upload(id, bytes));
            self.env.spawn(async move {
                let stored_at = upload.await.then(|| this.env.now().instant);
                for (one, ..) in &runs {
                    one.partition.with_ledger(|ledger| ledger.on_uploaded(id, stored_at));
                }
                wake(runs.iter().map(|(one, ..)| one));
            });
        }
    }

    /// Reads the new batches. A slow disk delays the others by one window at most, and its records travel as bytes.
    async fn read(&self, packed: &[Arc<Packed>]) -> Vec<(Arc<Packed>, Run)> {
        let room = Arc::new(AtomicU64::new(self.upload_room()));
        let deadline = self.env.now().instant + self.config().window;
        let read = |one: &Arc<Packed>| -> BoxFuture<Vec<Run>> {
            let (epoch, offsets, room) = (one.epoch, one.from..one.end, Arc::clone(&room));
            match one.partition.soon(&self.env.disks, move |partition| partition.read_runs(epoch, offsets, &room)) {
                MaybeReady::Now(runs) => Box::pin(std::future::ready(runs)),
                MaybeReady::Later(reading) => {
                    let late = self.env.disks.runtime().sleep_until(deadline);
                    Box::pin(async move { before(late, reading).await.unwrap_or_default() })
                }
            }
        };
        let runs = all(packed.iter().map(read).collect()).await;
        packed.iter().zip(runs).flat_map(|(one, runs)| runs.into_iter().map(|run| (Arc::clone(one), run))).collect()
    }

    /// Returns how many more bytes may be uploaded now. Packing holds them twice.
    fn upload_room(&self) -> u64 {
        let room = |bytes_max: u64| bytes_max.saturating_sub(self.uploading.bytes());
        room(UPLOADING_BYTES_MAX).min(room(self.budget.bytes / 8).max(self.budget.free_bytes() / 2))
    }

    /// Counts a parcel as being uploaded. The future must run to its end, and returns whether the parcel is stored.
    fn upload(self: &Arc<Self>, id: ParcelId, bytes: Vec<u8>) -> BoxFuture<bool> {
        let (this, length) = (Arc::clone(self), bytes.len() as u64);
        let charges = [&self.uploading, &self.budget.usage].map(|usage| usage.charge(length));
        Box::pin(async move {
            let written = this.put(id, bytes).await;
            drop(charges);
            this.on_result(Direction::Upload, written.as_ref().map(|()| length));
            written.is_ok()
        })
    }
}

/// Wakes the fetches of all partitions together, so that a follower gets its pointers into a parcel in one response.
fn wake<'a>(packed: impl Iterator<Item = &'a Arc<Packed>>) {
    drop(packed.map(|one| one.partition.wake_followers()).fold(Woken::default(), Woken::and));
}
