//! The manifest of a segment. It repeats the segment's record in `__remote_log_metadata`, so that topic is not needed.

use std::collections::BTreeMap;
use std::ops::Range;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ottla_commit_log::EpochHistory;
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};
use serde_json::Value;

use super::{Framing, take_number};
use crate::catalog::Lineage;
use crate::segment::{Run, Segment};

/// The plug-in's own limit for the list of frame sizes.
const FRAME_LIST_BYTES_MAX: usize = 10 << 20;

/// The description of a segment.
#[derive(Clone, Debug)]
pub struct Manifest {
    /// Its offsets.
    pub offsets: Range<Offset>,
    /// How its batches are stored.
    pub framing: Framing,
    pub(super) latest: Timestamp,
    epochs: EpochHistory,
    /// The bytes of each index in their common object, by the plug-in's names.
    pub(super) indexes: BTreeMap<String, Range<usize>>,
}

impl Manifest {
    /// Parses a manifest.
    ///
    /// # Errors
    /// Why the segment cannot be read.
    pub fn parse(bytes: &[u8]) -> Result<Manifest, &'static str> {
        let json: Value = serde_json::from_slice(bytes).map_err(|_| "it is not JSON")?;
        if !json["encryption"].is_null() {
            return Err("the segment is encrypted, which is not supported");
        }
        read(&json).filter(|_| json["version"] == "1").ok_or("it is not a complete manifest of version 1")
    }

    /// Returns the parts of the segment that belong to a lineage, in order.
    pub fn runs(&self, lineage: &Lineage) -> Vec<Run> {
        let own = Lineage { epochs: self.epochs.clone(), end: self.offsets.end };
        let runs = self.epochs.entries().iter().filter_map(|entry| {
            let base = entry.start.max(self.offsets.start).max(lineage.start());
            let (stored, wanted) = (own.run_from(base)?, lineage.run_from(base)?);
            (stored.epoch == entry.epoch && wanted.epoch == entry.epoch).then(|| stored.min(wanted))
        });
        runs.collect()
    }

    /// Describes one of its runs for the catalog. The sizes of all runs add up to that of the segment.
    pub fn segment(&self, run: Run, has_producers: bool) -> Segment {
        let count = |end: Offset| u128::from(end.0.abs_diff(self.offsets.start.0));
        let before = |offset| (u128::from(self.framing.bytes) * count(offset) / count(self.offsets.end)) as u64;
        let bytes = (before(run.end) - before(run.base)).max(Segment::ALIAS_BYTES + 1);
        Segment { stamp: None, run, bytes, latest: self.latest, has_producers }
    }
}

fn read(json: &Value) -> Option<Manifest> {
    let (metadata, chunks) = (&json["remoteLogSegmentMetadata"], &json["chunkIndex"]);
    let size = |value: &Value| u32::try_from(value.as_u64()?).ok();
    let starts = metadata["segmentLeaderEpochs"].as_object()?.iter();
    let starts = starts.map(|(epoch, start)| Some((LeaderEpoch(epoch.parse().ok()?), Offset(start.as_i64()?))));
    let mut epochs = EpochHistory::default();
    for (epoch, start) in starts.collect::<Option<BTreeMap<_, _>>>()? {
        epochs.assign(epoch, start);
    }
    let indexes = json["segmentIndexes"].as_object()?.iter().filter(|(_, place)| !place.is_null());
    let indexes = indexes.map(|(name, place)| {
        let position = size(&place["position"])? as usize;
        Some((name.clone(), position..position + size(&place["size"])? as usize))
    });
    let framing = Framing {
        bytes: size(&chunks["originalFileSize"])?,
        frame_bytes: size(&chunks["originalChunkSize"]).filter(|bytes| 0 < *bytes)?,
        frames: if json["compression"].as_bool()? {
            frames(chunks["transformedChunks"].as_str()?)?
        } else {
            Vec::new()
        },
    };
    Some(Manifest {
        offsets: Offset(metadata["startOffset"].as_i64()?)..Offset(metadata["endOffset"].as_i64()?.checked_add(1)?),
        framing,
        latest: Timestamp(metadata["maxTimestampMs"].as_i64()?),
        epochs,
        indexes: indexes.collect::<Option<_>>()?,
    })
}

/// Decodes the sizes of the frames: their count, then all but the last as narrow differences from a base, then the last.
fn frames(text: &str) -> Option<Vec<u32>> {
    let bytes = zstd::bulk::decompress(&BASE64_STANDARD.decode(text).ok()?, FRAME_LIST_BYTES_MAX).ok()?;
    let (rest, mut sizes) = (&mut &bytes[..], Vec::new());
    let count = take_number(rest, 4)?;
    if 1 < count {
        let (base, width) = (take_number(rest, 4)?, take_number(rest, 1).filter(|width| (1..=4).contains(width))?);
        for _ in 1..count {
            sizes.push(base.checked_add(take_number(rest, width as usize)?)?);
        }
    }
    if 0 < count {
        sizes.push(take_number(rest, 4)?);
    }
    Some(sizes)
}
