//! A model of one partition on both clusters, and of the task between them. The target checks batches with the broker's
//! own validation, and sequence numbers by Kafka's rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_mirroring::copier::Copier;
use ottla_mirroring::offsets::{self, Stored};
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::recovery::{Logs, Recovery, Tail, decide_recovery, refill};
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::translation::{Pages, Syncs, translate};
use ottla_records::{
    BatchBuilder, BatchOptions, BatchView, Codec, Compression, Decompressor, ProduceRules, validate_produce,
};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

/// The size above which the target rejects a batch. Only merged or long batches exceed it.
const MESSAGE_BYTES_MAX: usize = 6000;
const OTHER_PRODUCER: ProducerId = ProducerId(0);

/// A record on either cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) offset: i64,
    pub(crate) key: u8,
    pub(crate) value: Vec<u8>,
}

/// A committed batch of the source.
#[derive(Clone, Debug)]
struct SourceBatch {
    options: BatchOptions,
    last_offset_delta: i32,
    entries: Vec<Entry>,
}

/// The first sequence number, the last sequence number and the offset of a batch.
type Appended = (i32, i32, Offset);

/// How the target answers a batch.
enum Answer {
    At(Offset),
    TooLarge,
    OutOfOrder,
}

#[derive(Default)]
pub(crate) struct Model {
    source: Vec<SourceBatch>,
    source_end: i64,
    target: Vec<Vec<u8>>,
    target_end: i64,
    /// The batches of each producer in each epoch.
    producers: BTreeMap<(ProducerId, i16), Vec<Appended>>,
    producer_ids: i64,
    copier: Option<Copier>,
    /// The entry in Connect's offset topic.
    stored: Option<serde_json::Value>,
    pages: Pages,
    /// Batches that a killed task had sent, and that have not arrived.
    late: Vec<Arc<Vec<u8>>>,
    /// Whether all records have the same content and timestamp.
    pub(crate) is_monotonous: bool,
    /// Whether the source's cleanup policy is compaction.
    pub(crate) is_compacted: bool,
}

impl Model {
    /// Appends a batch after a gap, such as markers and aborted transactions leave. Records whose bit in `holes` is set
    /// have been removed by compaction.
    pub(crate) fn append(&mut self, gap: u8, (count, holes): (u8, u16), shape: u8) {
        let base = self.source_end + i64::from(gap);
        let options = BatchOptions {
            base_offset: Offset(base),
            compression: Compression::new(
                [Codec::None, Codec::None, Codec::Lz4, Codec::Snappy][usize::from(shape % 4)],
            ),
            append_time: shape.is_multiple_of(5).then_some(Timestamp(5)),
            is_transactional: shape.is_multiple_of(3),
            ..BatchOptions::default()
        };
        let entries = (0..count).filter(|index| holes >> index & 1 == 0).map(|index| {
            let offset = base + i64::from(index);
            let id = if self.is_monotonous { 0 } else { offset };
            let padding = if shape.is_multiple_of(7) && !self.is_monotonous { 900 } else { 0 };
            Entry { offset, key: (id % 5) as u8, value: [&id.to_be_bytes()[..], &vec![shape; padding]].concat() }
        });
        self.source.push(SourceBatch { options, last_offset_delta: i32::from(count) - 1, entries: entries.collect() });
        self.source_end = base + i64::from(count);
    }

    /// Removes every source record that has a later one with its key.
    pub(crate) fn compact_source(&mut self) {
        let last: BTreeMap<u8, i64> = self.source_entries().iter().map(|entry| (entry.key, entry.offset)).collect();
        self.source.iter_mut().for_each(|batch| batch.entries.retain(|entry| last[&entry.key] == entry.offset));
    }

    /// Appends another producer's record to the target.
    pub(crate) fn write_foreign(&mut self) {
        let options =
            BatchOptions { base_offset: Offset(self.target_end), producer_id: OTHER_PRODUCER, ..Default::default() };
        let mut builder = BatchBuilder::new(options);
        builder.push(Timestamp(5), Some(&[0]), Some(&0_i64.to_be_bytes()), &[]);
        self.target.push(builder.finish().unwrap());
        self.target_end += 1;
    }

    pub(crate) fn fetch(&mut self, batches_max: usize) {
        let offset = self.copier().fetch_offset();
        let encoded: Vec<Vec<u8>> = self.source_from(offset).take(batches_max).collect();
        let batches: Vec<BatchView<'_>> = encoded.iter().map(|bytes| BatchView::parse(bytes).unwrap()).collect();
        if let Some(next) = batches.last().map(|last| last.header().next_offset()) {
            self.copier().accept((&batches, next), 10_000, &mut Decompressor::new()).unwrap();
        }
    }

    /// Sends a burst, of which at most `arriving` batches arrive.
    pub(crate) fn send(&mut self, arriving: usize, is_answered: bool) {
        let burst: Vec<_> = self.copier().sendable().take(arriving).map(|batch| Arc::clone(&batch.bytes)).collect();
        let answers: Vec<Answer> = burst.iter().map(|batch| self.produce(batch)).collect();
        for answer in answers.into_iter().filter(|_| is_answered) {
            match answer {
                Answer::At(offset) => drop(self.copier().acknowledge(offset)),
                Answer::TooLarge => return assert!(self.copier().split_first(&mut Decompressor::new()).unwrap()),
                Answer::OutOfOrder => {
                    self.save(true);
                    self.copier = None;
                    return;
                }
            }
        }
    }

    /// Writes the pages, and then either the cursor or nothing more, because the task is killed.
    pub(crate) fn save(&mut self, completes: bool) {
        let Some(snapshot) = self.copier().snapshot() else { return };
        for page in &snapshot.pages {
            let (key, value) = page.encode(&("copy".into(), 0));
            self.pages.replay(&key, &value);
        }
        if !completes {
            return self.kill();
        }
        self.stored = snapshot.cursor.as_ref().map(offsets::source_offset).or(self.stored.take());
        self.copier().on_saved(&snapshot);
    }

    /// Kills the task just after it has sent a burst.
    pub(crate) fn kill(&mut self) {
        self.late = self.copier().sendable().map(|batch| Arc::clone(&batch.bytes)).collect();
        self.copier = None;
    }

    /// Stops the task, and removes the target's last batches.
    pub(crate) fn lose_target(&mut self, batches: usize) {
        self.save(true);
        self.copier = None;
        self.target.truncate(self.target.len().saturating_sub(batches));
        self.target_end = self.target.last().map_or(0, |last| BatchView::parse(last).unwrap().header().next_offset().0);
        self.producers.values_mut().for_each(|batches| batches.retain(|batch| batch.2.0 < self.target_end));
    }

    pub(crate) fn deliver_late(&mut self) {
        for batch in std::mem::take(&mut self.late) {
            self.produce(&batch);
        }
    }

    /// Mirrors everything that is left, and saves.
    pub(crate) fn catch_up(&mut self) {
        while self.copier().fetch_offset().0 < self.source_end || self.copier().first().is_some() {
            self.fetch(20);
            self.save(true);
            self.send(5, true);
        }
        self.save(true);
    }

    pub(crate) fn translate(&self, committed: i64) -> Option<i64> {
        let history = (&self.pages, &Syncs::default());
        let found = translate(history, &("original".into(), 0), ("copy", TopicIds::default()), Offset(committed));
        found.map(|found| found.target.0)
    }

    pub(crate) fn source_end(&self) -> i64 {
        self.source_end
    }

    pub(crate) fn source_entries(&self) -> Vec<Entry> {
        self.source.iter().flat_map(|batch| batch.entries.clone()).collect()
    }

    /// Returns the target's records, without those of the other producer.
    pub(crate) fn mirrored_entries(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        let mut decompressor = Decompressor::new();
        let batches = self.target.iter().map(|bytes| BatchView::parse(bytes).unwrap());
        for batch in batches.filter(|batch| batch.header().producer_id != OTHER_PRODUCER) {
            entries.extend(batch.records(&mut decompressor, 1 << 20).unwrap().map(Result::unwrap).map(|record| {
                Entry { offset: record.offset.0, key: record.key.unwrap()[0], value: record.value.unwrap().to_vec() }
            }));
        }
        entries
    }

    fn source_from(&self, offset: Offset) -> impl Iterator<Item = Vec<u8>> {
        let reaches =
            move |batch: &&SourceBatch| offset.0 <= batch.options.base_offset.0 + i64::from(batch.last_offset_delta);
        self.source.iter().filter(reaches).map(|batch| {
            let mut builder = BatchBuilder::new(batch.options);
            for entry in &batch.entries {
                builder
                    .push_at(Offset(entry.offset), Timestamp(5), Some(&[entry.key]), Some(&entry.value), &[])
                    .unwrap();
            }
            builder.finish_at(batch.last_offset_delta).unwrap()
        })
    }

    fn produce(&mut self, bytes: &[u8]) -> Answer {
        if MESSAGE_BYTES_MAX < bytes.len() {
            return Answer::TooLarge;
        }
        let mut valid =
            validate_produce(bytes, &ProduceRules::default(), Timestamp(5), &mut Decompressor::new()).unwrap();
        assert!(!valid.header.attributes.is_transactional());
        let (first, last) = (valid.header.base_sequence.0, valid.header.last_sequence().0);
        let (producer, epoch) = (valid.header.producer_id, valid.header.producer_epoch.0);
        if self.producers.keys().any(|known| known.0 == producer && epoch < known.1) {
            return Answer::OutOfOrder;
        }
        let known = self.producers.entry((producer, epoch)).or_default();
        if let Some((_, _, offset)) = known.iter().rev().take(5).find(|one| (one.0, one.1) == (first, last)) {
            return Answer::At(*offset);
        }
        if known.last().is_some_and(|previous| previous.1 + 1 != first) {
            return Answer::OutOfOrder;
        }
        valid.header.base_offset = Offset(self.target_end);
        known.push((first, last, valid.header.base_offset));
        self.target.push([&valid.header.to_bytes()[..], &valid.records].concat());
        self.target_end = valid.header.next_offset().0;
        Answer::At(valid.header.base_offset)
    }

    /// Returns the running task's copier, after starting a task if there is none.
    fn copier(&mut self) -> &mut Copier {
        if self.copier.is_none() {
            let stored = self.stored.as_ref().map_or(Stored::Nothing, offsets::stored);
            let (ids, target_end) = (TopicIds::default(), Offset(self.target_end));
            let logs = Logs { ids, source_start: Offset::ZERO, initial: None, target_end };
            self.producer_ids += 1;
            let mut progress = match decide_recovery(stored, logs, ProducerId(self.producer_ids)) {
                Recovery::Ready(progress, _) => progress,
                Recovery::Compare(cursor) => self.compare(cursor).conclude().0,
                Recovery::Refill(cursor) => {
                    let kept = self.pages.mirrored_before(&("copy".into(), 0), ids, target_end);
                    refill(cursor, kept, logs, ProducerId(self.producer_ids))
                }
            };
            if self.is_compacted {
                progress.fence(ProducerId(self.producer_ids));
            }
            let saved = if let Stored::Cursor(cursor) = stored { Some(cursor) } else { None };
            self.copier = Some(Copier::new(progress, saved, None));
        }
        self.copier.as_mut().unwrap()
    }

    fn compare(&self, cursor: Cursor) -> Tail {
        let (mut tail, mut decompressor) = (Tail::new(cursor), Decompressor::new());
        for bytes in &self.target {
            tail.add_target(&BatchView::parse(bytes).unwrap(), &mut decompressor).unwrap();
        }
        for bytes in self.source_from(cursor.position) {
            tail.add_source(&BatchView::parse(&bytes).unwrap(), &mut decompressor).unwrap();
        }
        tail
    }
}
