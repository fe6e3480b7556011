//! The receiving side: a broker takes the runs of pointers from its stock, and downloads the others, all at once.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_channel::oneshot;
use ottla_parcels::{Direction, Download, ParcelId, Pointer, Stocked, ranges};
use ottla_store::StoreError;
use ottla_vocabulary::Offset;
use ottla_waiting::{BoxFuture, all};

use super::Courier;

/// For how many timeouts a batch stays in stock: an earlier parcel may need one for its upload, and one for its download.
/// Only refused and duplicate batches stay that long.
const STOCK_TIMEOUTS: u32 = 3;

impl Courier {
    /// Returns the verified run of each pointer, unless its download has failed.
    pub async fn obtain(self: &Arc<Self>, pointers: &[Pointer]) -> Vec<Option<Bytes>> {
        let stocked = self.stock.until(Offset::ZERO, |stock, _| stock.take(pointers)).await;
        let absent = pointers.iter().zip(&stocked).filter(|(_, one)| **one == Stocked::Absent);
        let absent = Vec::from_iter(absent.map(|(pointer, _)| *pointer));
        let mut downloaded = self.download(&absent).await.into_iter();
        let run = |stocked| match stocked {
            Stocked::Here(bytes) => Some(bytes),
            Stocked::Lost => None,
            Stocked::Absent => downloaded.next().flatten(),
        };
        stocked.into_iter().map(run).collect()
    }

    /// Begins to download batches that a stand-in has announced. The future ends with the downloads, and may be dropped.
    pub fn prefetch(self: &Arc<Self>, mut pointers: Vec<Pointer>) -> BoxFuture<()> {
        let mut free_bytes = self.budget.free_bytes();
        pointers.retain(|pointer| {
            free_bytes.checked_sub(pointer.length.into()).inspect(|left| free_bytes = *left).is_some()
        });
        self.stock.update(|stock| pointers.retain(|pointer| stock.reserve(pointer, self.budget.bytes / 2)));
        let this = Arc::clone(self);
        let (running, ended) = oneshot::channel::<()>();
        self.env.spawn(async move {
            let runs = this.download(&pointers).await;
            this.fill(pointers, runs);
            drop(running);
        });
        Box::pin(async { _ = ended.await })
    }

    /// Keeps batches that this broker has uploaded as a stand-in, and will need as a follower.
    pub fn keep(self: &Arc<Self>, mut batches: Vec<(Pointer, Bytes)>) {
        self.stock.update(|stock| batches.retain(|(pointer, _)| stock.reserve(pointer, self.budget.bytes / 2)));
        let (pointers, runs) = batches.into_iter().map(|(pointer, bytes)| (pointer, Some(bytes))).unzip();
        self.fill(pointers, runs);
    }

    fn fill(self: &Arc<Self>, pointers: Vec<Pointer>, runs: Vec<Option<Bytes>>) {
        let filled = pointers.iter().zip(runs);
        drop(self.stock.update_and_wake(|stock| filled.for_each(|(pointer, run)| stock.fill(pointer, run))));
        let (this, life) = (Arc::clone(self), self.env.disks.sleep(self.config().timeout * STOCK_TIMEOUTS));
        self.env.spawn(async move {
            life.await;
            this.stock.update(|stock| pointers.iter().for_each(|pointer| drop(stock.remove(pointer))));
        });
    }

    async fn download(self: &Arc<Self>, pointers: &[Pointer]) -> Vec<Option<Bytes>> {
        let ranges = if self.admits() { ranges(pointers) } else { Vec::new() };
        let request = |(parcel, range, indexes): &(ParcelId, Range<u64>, Vec<usize>)| -> BoxFuture<Vec<Bytes>> {
            let (this, parcel, range) = (Arc::clone(self), *parcel, range.clone());
            let pointers = Vec::from_iter(indexes.iter().map(|index| pointers[*index]));
            Box::pin(async move {
                let runs = this.get(parcel, range.clone(), &pointers).await;
                this.on_result(Direction::Download, runs.as_ref().map(|_| range.end - range.start));
                runs.unwrap_or_default()
            })
        };
        let downloads = all(ranges.iter().map(request).collect()).await;
        let mut runs = vec![None; pointers.len()];
        for ((.., indexes), downloaded) in ranges.into_iter().zip(downloads) {
            indexes.into_iter().zip(downloaded).for_each(|(index, run)| runs[index] = Some(run));
        }
        runs
    }

    /// Reads a range, and fails unless the runs of all its pointers are intact.
    async fn get(&self, parcel: ParcelId, range: Range<u64>, pointers: &[Pointer]) -> Result<Vec<Bytes>, StoreError> {
        let (key, start) = (parcel.key(&self.root), range.start);
        let expected = self.budget.usage.charge(range.end - start);
        let bytes = self.in_time(&key, self.store.get_range(&key, range)).await?;
        drop(expected);
        let missing = || StoreError(format!("{key} is missing; all brokers need the same bucket and key.prefix"));
        let download = Download { parcel, start, bytes: self.budget.count(bytes.ok_or_else(missing)?) };
        let corrupt = || StoreError(format!("{key} is corrupt"));
        pointers.iter().map(|pointer| download.verified(pointer).ok_or_else(corrupt)).collect()
    }
}
