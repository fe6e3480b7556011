//! Stops a partition that could repeat records after a restore.
//!
//! Restored records have neither their topic id nor their producer id, and the runs may be gone. So this check compares
//! contents. Equal records do not prove that those before them were copied, so it never moves a position.

use std::collections::BTreeMap;

use ottla_client::relay::{Relay, Route};
use ottla_client::{ClientError, Edge, Isolation, OffsetQuery};
use ottla_mirroring::failback::Copies;
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::recovery::{Fingerprints, is_source_replaced};
use ottla_mirroring::runs::Run;
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

use super::{Facts, Located, Recoverer, Request};
use crate::reading::{edge, read};
use crate::report::Failure;
use crate::source::isolation;

/// How many source records are searched for. They take a few megabytes.
const RECORDS_MAX: usize = 100_000;
/// How much of each log is read. A stopped partition reads that again at every attempt.
const BYTES_MAX: usize = 64 << 20;

/// Whether the target has got records that the mirror is about to copy.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overlap {
    Absent,
    Unknown,
    Found,
}

impl Recoverer {
    /// Fails if a topic may have been restored, and continuing at `next` could repeat records.
    pub(super) async fn check_repeats(
        &mut self,
        request: &Request,
        (located, facts): (&Located<'_>, &Facts),
        next: Cursor,
        witness: Option<Run>,
    ) -> Result<(), Failure> {
        let Stored::Cursor(cursor) = request.stored else { return Ok(()) };
        let copies = facts.copies.get(&request.source).and_then(|copies| copies.as_ref().ok());
        let position = next.position.max(located.logs.source_start);
        let position = copies.map_or(position, |copies| copies.skip(position));
        let from = witness.map_or(Offset::ZERO, |record| record.target_end());
        if located.source_end <= position || located.logs.target_end <= from {
            return Ok(());
        }
        let has_same_ids = cursor.ids.agree(located.logs.ids);
        if has_same_ids && Offset::ZERO < next.run.target_end() {
            return Ok(());
        }
        let start = self.target_start(located).await?;
        let target_end = located.logs.target_end;
        let may_repeat = if has_same_ids {
            // An empty target keeps its id in a restore. Other writers are far more common, so a doubt is not enough.
            !copies.is_some_and(Copies::may_have_imports)
                && may_be_imported(&mut self.target, located.routes.1, (start, target_end), &located.writing).await?
                && self.find_overlap(located, copies, (position, from), start).await? == Overlap::Found
        } else if start == target_end {
            // Nothing is left to compare. A new topic rarely is as long as the old one, and also lacks producer ids.
            let range = (position, located.source_end);
            is_source_replaced(request.stored, located.logs.ids)
                && position < cursor.position
                && cursor.position <= located.source_end
                && may_be_imported(&mut self.source, located.routes.0, range, &located.reading).await?
        } else {
            self.find_overlap(located, copies, (position, from), start).await? != Overlap::Absent
        };
        if !may_repeat {
            return Ok(());
        }
        Err(Failure::lasting(format!(
            "cannot {}: a topic was restored or recreated, and the target may already have the source's records from \
             offset {position} on; save any records that only the target has and delete its topic to have it copied \
             again, or alter the connector's offset to that of the last source record that the target has",
            located.writing
        )))
    }

    /// Searches the target from `from` on for the source's originals from `position` on. The target begins at `start`.
    async fn find_overlap(
        &mut self,
        located: &Located<'_>,
        copies: Option<&Copies>,
        (position, from): (Offset, Offset),
        start: Offset,
    ) -> Result<Overlap, Failure> {
        let mut originals = Fingerprints::default();
        let mut bytes = 0;
        let source = (located.routes.0, isolation(&self.context));
        let reading = read(&mut self.source, source, (position, located.source_end), |batch, decompressor| {
            // Later batches may be copies whose claim is not among the facts.
            if batch.header().base_offset < located.source_end && !copies.is_some_and(|copies| copies.contains(batch)) {
                originals.add(batch, position, decompressor)?;
                bytes += batch.bytes().len();
            }
            Ok(originals.count() < RECORDS_MAX && bytes < BYTES_MAX)
        });
        let has_all = reading.await.map_err(|error| Failure::of(&located.reading, &error))?;
        let Some(oldest) = originals.oldest() else { return Ok(Overlap::Absent) };
        // The records of a new topic are usually later than all of the target, which then need not be read.
        let Some(first) = self.first_since(located, oldest).await? else { return Ok(Overlap::Absent) };
        let may_have_expired = from < start && first <= start;

        let mut is_found = false;
        let mut bytes = 0;
        let target = (located.routes.1, Isolation::ReadUncommitted);
        let range = (first.max(from).max(start), located.logs.target_end);
        let reading = read(&mut self.target, target, range, |batch, decompressor| {
            is_found = originals.overlaps(batch, decompressor)?;
            bytes += batch.bytes().len();
            Ok(!is_found && bytes < BYTES_MAX)
        });
        let attempt = format!("{} before reading it", located.writing);
        let is_searched = reading.await.map_err(|error| Failure::of(&attempt, &error))?;
        if is_found {
            return Ok(Overlap::Found);
        }
        Ok(if has_all && is_searched && !may_have_expired { Overlap::Absent } else { Overlap::Unknown })
    }

    /// Returns the offset of the target's first record that is not older than `time`.
    async fn first_since(&mut self, located: &Located<'_>, time: Timestamp) -> Result<Option<Offset>, Failure> {
        let name = &located.routes.1.partition;
        // Negative times have other meanings in the request.
        let query = if time.0 < 0 { OffsetQuery::Edge(Edge::Beginning) } else { OffsetQuery::Time(time) };
        let found = self.target.offsets(&BTreeMap::from([(name.clone(), query)]), Isolation::ReadUncommitted).await;
        if matches!(found.get(name), Some(Ok(Offset(-1)))) {
            return Ok(None);
        }
        edge(&found, name, &located.writing).map(Some)
    }

    /// Returns the target's first offset. It looks the topic up, which only the lane that gathered the facts has done.
    async fn target_start(&mut self, located: &Located<'_>) -> Result<Offset, Failure> {
        let name = &located.routes.1.partition;
        self.target.refresh(&[&name.0]).await.map_err(|error| Failure::of(&located.writing, &error))?;
        edge(&self.target.edges([name], Edge::Beginning, Isolation::ReadUncommitted).await, name, &located.writing)
    }
}

/// Returns whether the first batch of a range can be read, and has no producer id.
async fn may_be_imported(
    relay: &mut Relay,
    route: &Route,
    range: (Offset, Offset),
    attempt: &str,
) -> Result<bool, Failure> {
    let mut is_import = false;
    let reading = read(relay, (route, Isolation::ReadUncommitted), range, |batch, _| {
        is_import = batch.header().producer_id == ProducerId::NONE;
        Ok(false)
    });
    let error = reading.await.err().filter(ClientError::is_retriable);
    error.map_or(Ok(is_import), |error| Err(Failure::of(attempt, &error)))
}
