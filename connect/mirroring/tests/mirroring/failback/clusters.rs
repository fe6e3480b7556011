//! A model of one partition in two clusters, with a mirror in each direction. Sides are 0 and 1, and every original has a
//! number of its own. Lost responses and late writes are left to the model of a single mirror.

use ottla_mirroring::PartitionName;
use ottla_mirroring::copier::Copier;
use ottla_mirroring::failback::{Claim, Copies, Walk, decide_first_start, narrow_tail};
use ottla_mirroring::formats::KeyValue;
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::recovery::{Logs, Recovery, Tail, decide_recovery};
use ottla_mirroring::runs::{Page, TopicIds};
use ottla_mirroring::sharing::Foreign;
use ottla_mirroring::translation::{Pages, Syncs, translate};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor};
use ottla_vocabulary::{Offset, ProducerId, Timestamp, TopicId, Uuid};

/// A committed record, in a batch of its own.
pub(super) struct Entry {
    pub(super) offset: Offset,
    pub(super) number: u32,
    /// Whether neither compaction nor retention has removed it.
    pub(super) is_kept: bool,
    batch: Vec<u8>,
}

/// A log, and the mirror that writes to it.
#[derive(Default)]
pub(super) struct Side {
    pub(super) history: Vec<Entry>,
    start: i64,
    pub(super) end: i64,
    copier: Option<Copier>,
    stored: Option<Cursor>,
    runs_topic: Vec<KeyValue>,
    pages: Pages,
}

#[derive(Default)]
pub(super) struct Clusters {
    pub(super) sides: [Side; 2],
    originals: u32,
    producers: i64,
}

fn name() -> PartitionName {
    ("orders".to_owned(), 0)
}

fn ids(target: usize) -> TopicIds {
    let id = |side: usize| TopicId(Uuid([side as u8 + 1; 16]));
    TopicIds { source: id(1 - target), target: id(target) }
}

fn key(number: u32) -> u8 {
    (number % 7) as u8
}

impl Side {
    pub(super) fn kept(&self) -> impl Iterator<Item = &Entry> {
        self.history.iter().filter(|entry| entry.is_kept)
    }

    pub(super) fn kill_mirror(&mut self) {
        self.copier = None;
    }

    pub(super) fn compact(&mut self) {
        let mut seen = [false; 7];
        for entry in self.history.iter_mut().rev() {
            entry.is_kept &= !std::mem::replace(&mut seen[usize::from(key(entry.number))], true);
        }
    }

    pub(super) fn expire(&mut self, offsets: i64) {
        self.start = self.end.min(self.start + offsets);
        self.history.iter_mut().for_each(|entry| entry.is_kept &= self.start <= entry.offset.0);
    }

    /// Removes every other page, but not the last.
    pub(super) fn thin_out(&mut self) {
        let number = |(_, value): &KeyValue| Page::decode(value).map(|page| page.number);
        let last = self.runs_topic.iter().rev().find_map(number);
        self.runs_topic.retain(|record| number(record).is_none_or(|number| number % 2 == 1 || Some(number) == last));
        self.pages = Pages::default();
        self.runs_topic.iter().for_each(|(key, value)| self.pages.replay(key, value));
    }

    fn batches(&self, from: Offset) -> impl Iterator<Item = BatchView<'_>> {
        self.kept().filter(move |entry| from <= entry.offset).map(|entry| BatchView::parse(&entry.batch).unwrap())
    }

    fn append(&mut self, number: u32, options: BatchOptions) {
        let offset = Offset(self.end);
        let mut builder = BatchBuilder::new(BatchOptions { base_offset: offset, ..options });
        builder.push(Timestamp(5), Some(&[key(number)]), Some(&number.to_be_bytes()), &[]);
        self.history.push(Entry { offset, number, is_kept: true, batch: builder.finish().unwrap() });
        self.end += 1;
    }
}

impl Clusters {
    /// Writes originals, and then leaves a gap as markers and aborted transactions do.
    pub(super) fn produce(&mut self, side: usize, count: u32, gap: i64) {
        for _ in 0..count {
            self.originals += 1;
            self.sides[side].append(self.originals, BatchOptions::default());
        }
        self.sides[side].end += gap;
    }

    pub(super) fn fetch(&mut self, target: usize, batches_max: usize) {
        let mut copier = self.take_copier(target);
        let mut batches: Vec<_> = self.sides[1 - target].batches(copier.fetch_offset()).take(batches_max).collect();
        if let Some(next) = batches.last().map(|last| last.header().next_offset()) {
            batches.retain(|batch| self.is_original(target, batch));
            copier.accept((&batches, next), usize::MAX, &mut Decompressor::new()).unwrap();
            copier.pass_copies();
        }
        self.sides[target].copier = Some(copier);
    }

    /// Sends one batch, and returns whether there was one.
    pub(super) fn send(&mut self, target: usize) -> bool {
        let side = &mut self.sides[target];
        let Some(copier) = side.copier.as_mut().filter(|copier| copier.sendable().next().is_some()) else {
            return false;
        };
        let sent = copier.acknowledge(Offset(side.end));
        let batch = BatchView::parse(&sent.bytes).unwrap();
        let (header, mut decompressor) = (batch.header(), Decompressor::new());
        for (record, index) in batch.records(&mut decompressor, 1 << 20).unwrap().zip(0..) {
            let options = BatchOptions {
                producer_id: header.producer_id,
                producer_epoch: header.producer_epoch,
                base_sequence: header.base_sequence.plus(index),
                ..BatchOptions::default()
            };
            side.append(u32::from_be_bytes(record.unwrap().value.unwrap().try_into().unwrap()), options);
        }
        true
    }

    /// Writes to the runs topic, and then either stores the cursor or is killed.
    pub(super) fn save(&mut self, target: usize, completes: bool) {
        let mut copier = self.take_copier(target);
        let side = &mut self.sides[target];
        if let Some(snapshot) = copier.snapshot() {
            let foreign = snapshot.gap.as_ref().and_then(|gap| {
                let first = side.batches(gap.offsets.start).find(|batch| batch.header().producer_id != gap.producer)?;
                Some(Foreign { topic: gap.ids.target, offsets: first.header().base_offset..gap.offsets.end })
            });
            let claim = snapshot.cursor.map(|Cursor { ids, producer, .. }| Claim {
                ids,
                producer,
                is_import: false,
                fails_back: true,
            });
            let notes = [foreign.map(|one| one.encode(&name())), claim.map(|one| one.encode(&name()))];
            for record in notes.into_iter().flatten().chain(snapshot.pages.iter().map(|page| page.encode(&name()))) {
                side.pages.replay(&record.0, &record.1);
                side.runs_topic.push(record);
            }
            side.stored = snapshot.cursor.filter(|_| completes).or(side.stored);
            copier.on_saved(&snapshot);
        }
        side.copier = completes.then_some(copier);
    }

    pub(super) fn catch_up(&mut self, target: usize) {
        self.fetch(target, usize::MAX);
        self.save(target, true);
        while self.send(target) {}
        self.save(target, true);
    }

    /// Translates an offset of the other side.
    pub(super) fn translate(&self, target: usize, committed: Offset) -> Offset {
        let (side, name, ids) = (&self.sides[target], name(), ids(target));
        let back = self.sides[1 - target].pages.mirrored_before(&name, ids.reversed(), committed);
        let forward = translate((&side.pages, &Syncs::default()), &name, (&name.0, ids), committed);
        let mut walk = Walk::new(Offset(side.start), back, forward.map(|one| one.target), side.pages.mixed(&name, ids));
        while let Some(offsets) = walk.advance(&side.pages, &name, ids) {
            walk.on_record(side.kept().map(|entry| entry.offset).find(|offset| offsets.contains(offset)));
        }
        assert!((side.start..=side.end).contains(&walk.reached().0), "the translation is outside of the log");
        walk.reached()
    }

    fn copies(&self, target: usize) -> Option<Copies> {
        Copies::find(&self.sides[1 - target].pages, &name(), ids(target))
    }

    fn is_original(&self, target: usize, batch: &BatchView<'_>) -> bool {
        !self.copies(target).is_some_and(|copies| copies.contains(batch))
    }

    /// Takes the running task's copier, or starts a task.
    fn take_copier(&mut self, target: usize) -> Copier {
        if let Some(copier) = self.sides[target].copier.take() {
            return copier;
        }
        self.producers += 1;
        let (source, side, producer) = (&self.sides[1 - target], &self.sides[target], ProducerId(self.producers));
        let (stored, copies) = (side.stored.map_or(Stored::Nothing, Stored::Cursor), self.copies(target));
        let logs =
            Logs { ids: ids(target), source_start: Offset(source.start), initial: None, target_end: Offset(side.end) };
        let first =
            decide_first_start(stored, (logs, Offset(source.end)), (copies.as_ref(), target == 0), producer).unwrap();
        let stored = narrow_tail(stored, logs, &source.pages, &name());
        let mut progress = first.unwrap_or_else(|| match decide_recovery(stored, logs, producer) {
            Recovery::Ready(progress, _) => progress,
            Recovery::Compare(cursor) => {
                let (mut tail, mut decompressor) = (Tail::new(cursor), Decompressor::new());
                side.batches(cursor.target_end).for_each(|batch| tail.add_target(&batch, &mut decompressor).unwrap());
                for batch in source.batches(cursor.position).filter(|batch| self.is_original(target, batch)) {
                    tail.add_source(&batch, &mut decompressor).unwrap();
                }
                tail.conclude().0
            }
            Recovery::Refill(_) => unreachable!("no log loses its end"),
        });
        if let Some(copies) = copies {
            progress.seek(copies.skip(progress.cursor().position));
        }
        Copier::new(progress, None, None)
    }
}
