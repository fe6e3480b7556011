//! The outcomes of the transactions in a remote segment, as the markers of this replica's log give them.
//!
//! An index lists aborted transactions whose markers may follow its segment. An unclean election can lose such a marker,
//! and the transaction can then end the other way. So an index counts only as far as this log agrees with the one from
//! which it was written. Later markers are looked up where they are: in later indexes, and on the disk.

use std::sync::Arc;

use ottla_commit_log::{AbortedTransaction, Log, producer_snapshot};
use ottla_tiering::{Index, Lineage, Piece, Segment};
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::Work;

use super::cache::Loaded;
use super::{Failure, Miss, Notify, Tiered};

impl Tiered {
    /// Returns a segment's index with the right aborted transactions for its stable records before an offset.
    pub(super) fn with_outcomes(
        &self,
        index: Arc<Index>,
        segment: Segment,
        end: Offset,
        notify: Notify<'_>,
    ) -> Result<Arc<Index>, Miss> {
        let status = self.partition.status();
        let last_epoch = status.last_epoch;
        let (epoch, log_end) = index.log_end.unwrap_or((segment.run.epoch, Offset(i64::MAX)));
        // Of two logs with the same last epoch, one is a prefix of the other.
        if epoch == last_epoch || Some(log_end) <= end_of(&self.remote.offloaded(), epoch) {
            return Ok(index);
        }
        let stable = end.min(status.last_stable);
        let key = format!("{} up to {stable} in epoch {last_epoch}", self.remote.folder.index(&segment));
        let loaded = self.cached(key, 0, Some(notify), |this| async move {
            let observe = move |log: &mut Log| {
                if log.last_epoch() != Some(last_epoch) || log.last_stable_offset() < stable {
                    return Err(Failure::Outdated);
                }
                let agreed = end_of(&Lineage::of(log, log.log_end()), epoch).map_or(end, |agreed| agreed.max(end));
                let local = log.aborted_transactions(agreed.max(log.log_start()), stable)?;
                Ok((agreed, Lineage::of(log, log.log_start()), local))
            };
            let tiered = this.clone();
            let observed = this.tier.on_disk(this.partition.disk(), Work::Serve, move || tiered.with_log(observe));
            let (agreed, offloaded, local) = observed.await?;
            let mut index = Arc::unwrap_or_clone(index);
            if agreed < log_end {
                forget_aborts(&mut index, agreed);
                index.aborted.extend(this.aborted_later(&offloaded, stable, agreed).await?.into_iter().chain(local));
            }
            Ok(Loaded::Index(Arc::new(index)))
        })?;
        if let Loaded::Index(index) = loaded { Ok(index) } else { Err(Miss::UNAVAILABLE) }
    }

    /// Returns the transactions that began before one offset, and have an offloaded abort marker from another on.
    async fn aborted_later(
        &self,
        offloaded: &Lineage,
        before: Offset,
        mut from: Offset,
    ) -> Result<Vec<AbortedTransaction>, Failure> {
        let mut found = Vec::new();
        while from < offloaded.end {
            let piece = self.remote.catalog().pieces(offloaded, from).next();
            let missing = || Failure::Damaged(format!("offset {from} in {}", self.remote.folder.segments()));
            let Piece { segment, offsets } = piece.ok_or_else(missing)?;
            let Index { aborted, state, .. } = self.remote.read_index(&segment).await?;
            found.extend(aborted.iter().filter(|one| one.first_offset < before && offsets.contains(&one.last_offset)));
            let producers = producer_snapshot::parse(state.end, &state.producers);
            let have_ended = producers.is_ok_and(|all| all.first_unstable().is_none_or(|first| before <= first));
            if have_ended && state.end == offsets.end {
                break;
            }
            from = offsets.end;
        }
        Ok(found)
    }
}

/// Drops the aborts whose markers this log may lack. Those from an older build stay: it may have moved the log to another
/// directory, which kept the markers but lost their entries in the local index.
fn forget_aborts(index: &mut Index, from: Offset) {
    if index.log_end.is_some() {
        index.aborted.retain(|one| one.last_offset < from);
    }
}

/// Returns the end of an epoch, if a lineage has records of it.
fn end_of(lineage: &Lineage, epoch: LeaderEpoch) -> Option<Offset> {
    let entry = lineage.epochs.entries().iter().rfind(|entry| entry.epoch == epoch)?;
    Some(lineage.run_from(entry.start)?.end)
}

#[cfg(test)]
mod tests {
    use ottla_commit_log::offload::Offloaded;
    use ottla_vocabulary::ProducerId;

    use super::*;

    #[test]
    fn the_index_of_an_older_build_keeps_its_aborts() {
        let [first_offset, last_offset, last_stable_offset] = [0, 8, 9].map(Offset);
        for (log_end, kept) in [(None, 1), (Some((LeaderEpoch(1), Offset(9))), 0)] {
            let aborted =
                vec![AbortedTransaction { producer: ProducerId(1), first_offset, last_offset, last_stable_offset }];
            let state = Offloaded::new(Default::default(), Offset(5), Vec::new());
            let mut index = Index { chunks: Vec::new(), aborted, log_end, source: None, state };
            forget_aborts(&mut index, Offset(5));
            assert_eq!(index.aborted.len(), kept);
        }
    }
}
