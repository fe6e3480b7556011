//! A follower's side: it downloads the ranges that a response points to, all at once.

use std::ops::Range;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_parcels::{Direction, Download, ParcelId, Pointer, ranges};
use ottla_store::StoreError;
use ottla_waiting::{BoxFuture, all};

use super::Courier;

/// The verified runs of a response.
#[derive(Debug, Default)]
pub(crate) struct Runs {
    downloads: Vec<Vec<u8>>,
    /// For each pointer, its download and its range in that.
    places: Vec<Option<(usize, Range<usize>)>>,
}

impl Runs {
    /// Returns the bytes of the pointer with this index, unless their download has failed.
    pub(crate) fn get(&self, index: usize) -> Option<&[u8]> {
        self.places[index].clone().map(|(download, range)| &self.downloads[download][range])
    }

    /// Returns whether no download has failed.
    pub(crate) fn is_complete(&self) -> bool {
        self.places.iter().all(Option::is_some)
    }
}

impl<F: Files> Courier<F> {
    /// Downloads and verifies the runs of pointers.
    pub(crate) async fn download(self: &Arc<Self>, pointers: &[Pointer]) -> Runs {
        let ranges = ranges(pointers);
        let request = |(parcel, range, indexes): &(ParcelId, Range<u64>, Vec<usize>)| -> BoxFuture<Option<Vec<u8>>> {
            let (this, parcel, range) = (Arc::clone(self), *parcel, range.clone());
            let pointers = Vec::from_iter(indexes.iter().map(|index| pointers[*index]));
            Box::pin(async move {
                let bytes = this.get(parcel, range, &pointers).await;
                this.on_result(Direction::Download, bytes.as_ref().map(|bytes| bytes.len() as u64));
                bytes.ok()
            })
        };
        let downloads = all(ranges.iter().map(request).collect()).await;
        let mut runs = Runs { downloads: Vec::new(), places: vec![None; pointers.len()] };
        for ((_, range, indexes), bytes) in ranges.into_iter().zip(downloads) {
            let Some(bytes) = bytes else { continue };
            for index in indexes {
                let start = (pointers[index].range().start - range.start) as usize;
                runs.places[index] = Some((runs.downloads.len(), start..start + pointers[index].length as usize));
            }
            runs.downloads.push(bytes);
        }
        runs
    }

    /// Reads a range, and fails unless the runs of all its pointers are intact.
    async fn get(&self, parcel: ParcelId, range: Range<u64>, pointers: &[Pointer]) -> Result<Vec<u8>, StoreError> {
        let (key, start) = (parcel.key(&self.root), range.start);
        let bytes = self.in_time(&key, self.store.get_range(&key, range)).await?;
        let missing = || StoreError(format!("{key} is missing; all brokers need the same bucket and key.prefix"));
        let download = Download { parcel, start, bytes: bytes.ok_or_else(missing)? };
        if pointers.iter().any(|pointer| download.verified(pointer).is_none()) {
            return Err(StoreError(format!("{key} is corrupt")));
        }
        Ok(download.bytes)
    }
}
