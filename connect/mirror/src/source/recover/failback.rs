//! The recovery of a partition that an opposite mirror may also copy. `ottla_mirroring::failback` makes the decisions.

use std::collections::BTreeMap;

use ottla_client::Isolation;
use ottla_client::relay::Route;
use ottla_mirroring::PartitionName;
use ottla_mirroring::failback::{Copies, Refusal, decide_first_start, identical_before_turn, narrow_tail};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::Progress;
use ottla_mirroring::recovery::Logs;
use ottla_mirroring::runs::Run;
use ottla_vocabulary::{Offset, ProducerId};
use tokio::time::Instant;

use super::{Facts, Located, Reason, Recoverer, Request};
use crate::opposite::{Opposite, Twins};
use crate::reading::read;
use crate::report::Failure;

/// The copies in each source partition that has an opposite mirror, or why that mirror's runs cannot be used.
pub(super) type AllCopies = BTreeMap<PartitionName, Result<Copies, Failure>>;

impl Recoverer {
    /// Finds the copies in the requested partitions, up to the ends that are among the facts.
    pub(super) async fn find_copies(&mut self, requests: &[(usize, Request)]) -> Result<AllCopies, Failure> {
        let Some(opposite) = &self.opposite else { return Ok(AllCopies::new()) };
        let twins = |(_, Request { source, target, .. }): &(usize, Request)| {
            Some(Twins { source: self.source.route(source).ok()?, target: self.target.route(target).ok()? })
        };
        let all: Vec<Twins> = requests.iter().filter_map(twins).collect();
        let mut failures = opposite.verify((&mut self.source, &mut self.target), &all).await?;
        let pages = opposite.pages(Instant::now()).await?;
        let found = all.iter().filter_map(|twins| {
            let name = &twins.source.partition;
            let copies = Copies::find(&pages, name, twins.ids())?;
            Some((name.clone(), failures.remove(name).map_or(Ok(copies), Err)))
        });
        Ok(found.collect())
    }

    /// Recovers a partition, and moves its position past the copies that follow it.
    pub(super) async fn resume_beside(
        &mut self,
        opposite: &Opposite,
        request: &Request,
        (located, facts): (&Located<'_>, &Facts),
    ) -> Result<Progress, Failure> {
        let Located { routes, logs, source_end, .. } = *located;
        let refuse = |refusal| opposite.refuse(&request.target, refusal);
        let copies = facts.copies.get(&request.source).cloned().transpose()?;
        if self.context.settings.keeps_offsets {
            return self.turn_identically(opposite, request, (located, facts), copies).await;
        }
        if has_lost_originals(request, logs, source_end) {
            return Err(refuse(Refusal::Lost));
        }
        if copies.is_some() {
            match facts.importing_sources.get(&request.source.0) {
                Some(Ok(true)) => return Err(refuse(Refusal::SourceImports)),
                Some(Err(error)) => return Err(Failure::of(&located.reading, error)),
                Some(Ok(false)) | None => {}
            }
        }
        let is_original = self.context.settings.policy.original(&request.source.0).is_some();
        let first =
            decide_first_start(request.stored, (logs, source_end), (copies.as_ref(), is_original), facts.producer);
        let mut progress = match first.map_err(refuse)? {
            Some(progress) => progress,
            None => match self.after_imports(opposite, request.stored, located).await? {
                Some(progress) => progress,
                None => {
                    let stored =
                        narrow_tail(request.stored, logs, &*opposite.pages(facts.gathered_at).await?, &request.source);
                    self.resume(&Request { stored, ..request.clone() }, located, facts).await?
                }
            },
        };
        let Some(copies) = copies else { return Ok(progress) };
        let mut position = copies.skip(progress.cursor().position);
        // The imports that a killed task has not saved have no producer id.
        if copies.identical_end() == Some(position) && copies.may_have_imports() {
            position = self.common_end(opposite, routes, position, source_end.min(logs.target_end)).await?;
        }
        if progress.cursor().position < position {
            progress.seek(position);
        }
        Ok(progress)
    }

    /// Recovers a partition with identical offsets, whose target may have been the source until now.
    async fn turn_identically(
        &mut self,
        opposite: &Opposite,
        request: &Request,
        (located, facts): (&Located<'_>, &Facts),
        copies: Option<Copies>,
    ) -> Result<Progress, Failure> {
        let Located { routes, logs, source_end, .. } = *located;
        let refuse = |refusal| opposite.refuse(&request.target, refusal);
        let turn = copies.and_then(|copies| identical_before_turn(request.stored, logs, &copies));
        let Some(from) = turn else { return self.resume(request, located, facts).await };
        if matches!(facts.importing.get(&request.target.0), Some(Ok(false))) {
            return Err(refuse(Refusal::TargetIsOpen));
        }
        let equal = self.common_end(opposite, routes, from, source_end.min(logs.target_end)).await?;
        if equal < logs.target_end {
            return Err(refuse(Refusal::Forked(equal)));
        }
        let request = Request { stored: Stored::Position(logs.target_end), ..request.clone() };
        self.resume(&request, located, facts).await
    }

    /// Continues after the imports that a killed task has not saved, if this mirror has given up identical offsets since.
    async fn after_imports(
        &mut self,
        opposite: &Opposite,
        stored: Stored,
        located: &Located<'_>,
    ) -> Result<Option<Progress>, Failure> {
        let Located { routes, logs, source_end, .. } = *located;
        let Stored::Cursor(cursor) = stored else { return Ok(None) };
        let start = cursor.target_end;
        let is_identical = cursor.run == Run { source: Offset::ZERO, target: Offset::ZERO, count: start.0 };
        if !(is_identical && cursor.position == start && cursor.ids.agree(logs.ids)) {
            return Ok(None);
        }
        let end = self.common_end(opposite, routes, start, source_end.min(logs.target_end)).await?;
        // Equal records with a producer id are an ordinary tail, or originals that the opposite mirror has copied.
        let mut imported = start;
        let reading = read(&mut self.target, (routes.1, Isolation::ReadUncommitted), (start, end), |batch, _| {
            let header = batch.header();
            let is_import = header.producer_id == ProducerId::NONE && header.next_offset() <= end;
            imported = if is_import { header.next_offset() } else { imported };
            Ok(is_import)
        });
        reading.await.map_err(|error| Failure::of(&located.writing, &error))?;
        let mut progress = Progress::resume(cursor);
        progress.advance_identically(imported);
        Ok((start < imported).then_some(progress))
    }

    async fn common_end(
        &mut self,
        opposite: &Opposite,
        routes: (&Route, &Route),
        from: Offset,
        end: Offset,
    ) -> Result<Offset, Failure> {
        let equal = self.equal_until(routes, from, end).await;
        equal.map_err(|error| Failure::of(opposite.attempt(&routes.1.partition), &error))
    }
}

/// Returns whether the source has lost records that this mirror has copied. Copying on would hide that from the opposite
/// mirror, which would never return them.
fn has_lost_originals(request: &Request, logs: Logs, source_end: Offset) -> bool {
    let Stored::Cursor(cursor) = request.stored else { return false };
    let kept = match request.reason {
        Reason::Truncated(end) => end,
        Reason::OutOfRange => source_end,
        Reason::Uncertain | Reason::ProducerRejected => return false,
    };
    cursor.ids.agree(logs.ids) && 0 < cursor.run.count && kept < cursor.run.source_end()
}
