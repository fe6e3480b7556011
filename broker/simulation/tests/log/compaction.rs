//! Compaction on a simulated disk: its [`rules`] by example, its [`laws`] under random operations and faults, single
//! [`faults`], and the comparison with [`kafka`].

mod faults;
mod kafka;
mod laws;
mod relocation;
mod removals;
mod rules;

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{
    Compaction, CompactionError, CompactionLimits, CompactionProgress, CompactionSettings, Log, LogDirectory,
    LogSettings, NewBatch, Origin, Tails,
};
use ottla_records::control::control_batch;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Compression, ControlRecordType, EndTransactionMarker};
use ottla_simulation::SimulatedDisk;
use ottla_simulation::compacted::{History, Reading, Written};
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, TopicId, Uuid};
use ottla_waiting::Usage;

use crate::check::contents;
use crate::legacy::{SEGMENTS, all_offsets};
use crate::script::{now, partition};
use crate::tail::{ALL, served};

/// `delete.retention.ms`.
const RETENTION_MS: u64 = 1000;

/// Buffers that hold about one batch, so that a pass has many steps.
const LIMITS: CompactionLimits = CompactionLimits { map_bytes: 1 << 20, load_factor: 0.9, buffer_bytes: 100 };

fn settings() -> LogSettings {
    let compaction =
        CompactionSettings { dirty_ratio_min: 0.0, delete_retention_ms: RETENTION_MS as i64, ..Default::default() };
    LogSettings {
        segment_bytes: 1500,
        index_interval_bytes: 150,
        cleanup_deletes: false,
        compaction: Some(compaction),
        ..LogSettings::default()
    }
}

/// The kind of producer that writes a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Writer {
    Anonymous,
    Idempotent(i64),
    Transactional(i64),
}

/// A compacted log with its directory, its clock, and everything that was written to it.
struct Table {
    disk: SimulatedDisk,
    directory: LogDirectory,
    log: Log,
    history: History,
    millis: u64,
    /// The leader epoch in which other logs copy this one.
    epoch: LeaderEpoch,
    limits: CompactionLimits,
    compression: Compression,
}

impl Table {
    fn new(settings: LogSettings) -> Table {
        Table::open(&SimulatedDisk::new(1), settings, History::default(), 0).unwrap()
    }

    /// Opens or creates the log. Returns `None` on a disk error.
    fn open(disk: &SimulatedDisk, settings: LogSettings, history: History, millis: u64) -> Option<Table> {
        let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).ok()?;
        let log = match directory.partitions() {
            [] => directory.create_log(&partition(), TopicId(Uuid::ONE), Arc::new(settings), now(millis)).ok()?,
            _ => directory.open_log(&partition(), Arc::new(settings), now(millis)).ok()?.0,
        };
        let (disk, compression) = (disk.clone(), Compression::default());
        Some(Table { disk, directory, log, history, millis, epoch: LeaderEpoch(0), limits: LIMITS, compression })
    }

    /// Opens the same log on the disk as a crash left it.
    fn reopen(&self, disk: &SimulatedDisk) -> Option<Table> {
        let opened = Table::open(disk, self.log.settings().clone(), self.history.clone(), self.millis)?;
        Some(Table { limits: self.limits, ..opened })
    }

    fn write(&mut self, writer: Writer, records: &[(&str, Option<&str>)]) {
        let mut options = BatchOptions { compression: self.compression, ..BatchOptions::default() };
        if let Writer::Idempotent(id) | Writer::Transactional(id) = writer {
            let known = self.log.producers().producers().find(|(known, _)| known.0 == id);
            options.producer_id = ProducerId(id);
            options.producer_epoch = known.map_or(ProducerEpoch(0), |(_, entry)| entry.epoch);
            options.base_sequence = known.map_or(Sequence(0), |(_, entry)| entry.last_sequence().plus(1));
            options.is_transactional = writer == Writer::Transactional(id);
        }
        let mut builder = BatchBuilder::new(options);
        for (key, value) in records {
            self.millis += 1;
            let (wall, value) = (now(self.millis).wall, value.map(str::as_bytes));
            let offset = self.log.log_end().0 + builder.push(wall, Some(key.as_bytes()), value, &[]).0;
            let written = Written { key: key.as_bytes().to_vec(), value: value.map(<[u8]>::to_vec), timestamp: wall.0 };
            self.history.on_written(offset, written, options.is_transactional.then_some(options.producer_id.0));
        }
        self.append(&builder.finish().unwrap(), Origin::Client);
    }

    /// Ends a transaction. Version 2 of the protocol raises the producer's epoch with each marker.
    fn end(&mut self, producer: i64, commits: bool, raises_epoch: bool) {
        let known = self.log.producers().producers().find(|(known, _)| known.0 == producer);
        let epoch = known.map_or(0, |(_, entry)| entry.epoch.0) + i16::from(raises_epoch);
        let (producer_id, producer_epoch) = (ProducerId(producer), ProducerEpoch(epoch));
        let options = BatchOptions { producer_id, producer_epoch, is_transactional: true, ..BatchOptions::default() };
        let kind = if commits { ControlRecordType::Commit } else { ControlRecordType::Abort };
        let value = EndTransactionMarker { coordinator_epoch: 1 }.to_bytes();
        self.append(&control_batch(options, kind, now(self.millis).wall, &value).unwrap(), Origin::Coordinator);
        self.history.on_ended(producer, commits);
    }

    fn append(&mut self, bytes: &[u8], origin: Origin) {
        let view = BatchView::parse(bytes).unwrap();
        let batch = NewBatch { header: *view.header(), records: view.records_bytes() };
        self.log.append(batch, LeaderEpoch(0), origin, now(self.millis)).unwrap();
    }

    fn roll(&mut self) {
        self.log.roll(now(self.millis)).unwrap();
    }

    /// Commits, syncs and checkpoints everything.
    fn settle(&mut self) {
        self.log.advance_high_watermark(self.log.log_end());
        self.log.flush().unwrap();
        self.checkpoint();
    }

    fn checkpoint(&mut self) {
        self.directory.checkpoint([(&partition(), self.log.positions())]).unwrap();
    }

    fn begin(&mut self) -> Option<Compaction> {
        let wall = Some(now(self.millis).wall);
        self.directory.recovery_points().begin_compaction(&partition(), &mut self.log, self.limits, wall).unwrap()
    }

    /// Runs one step of a pass, and returns whether there is another.
    fn step(&mut self, pass: &mut Compaction) -> Result<bool, CompactionError> {
        let advanced = self.log.advance_compaction(pass);
        let stepped = advanced.and_then(|has_more| if has_more { pass.work().map(|()| true) } else { Ok(false) });
        stepped.map_err(|error| self.log.abandon_compaction(pass, error))
    }

    /// Runs a pass if one is due.
    fn pass(&mut self) -> Result<Option<CompactionProgress>, CompactionError> {
        let Some(mut pass) = self.begin() else { return Ok(None) };
        while self.step(&mut pass)? {}
        Ok(Some(pass.progress()))
    }

    /// Compacts everything that was written.
    fn compact(&mut self) {
        self.roll();
        self.settle();
        while self.pass().unwrap().is_some() {}
        self.check("after compaction");
    }

    /// Checks the invariants, and returns the number of records.
    fn check(&mut self, what: &str) -> usize {
        let start = self.log.log_start();
        let batches = contents(&mut self.log, what).into_iter().flat_map(|batch| batch.bytes).collect();
        let aborted = self.log.aborted_transactions(start, Offset(i64::MAX)).unwrap();
        let aborted = aborted.iter().map(|one| (one.producer.0, one.first_offset.0)).collect();
        let reading = Reading { start: start.0, batches, aborted };
        self.history.check(&reading).unwrap_or_else(|violation| panic!("{what}: {}", violation.0))
    }
}

#[test]
fn messages_from_before_kafka_0_11_are_compacted() {
    for segment in SEGMENTS {
        let mut table = Table::new(settings());
        table.log.append_replicated(segment, now(0)).unwrap();
        table.write(Writer::Anonymous, &[("2", Some("newer"))]);
        // The first pass replaces a key inside a compressed message, and the second removes the tombstones.
        for left in [vec![0, 1, 3, 4, 5, 6, 7, 8], vec![0, 4, 6, 8, 9]] {
            table.roll();
            table.settle();
            table.pass().unwrap().unwrap();
            assert_eq!(all_offsets(&mut table.log), left);
            table.millis += RETENTION_MS;
            table.write(Writer::Anonymous, &[("other", Some("value"))]);
        }
    }
}

#[test]
fn a_tail_serves_compacted_records_only_to_earlier_reads() {
    let tails = Tails::new(&Arc::new(Usage::within(1 << 20)));
    let mut table = Table::new(settings());
    table.log.keep_tail(&tails);
    table.put(Writer::Anonymous, "a=1 | a=2");
    let (span, _) = table.log.read_tail(Offset(0), ALL).unwrap();
    let bytes = span.read().unwrap();
    table.compact();
    table.log.keep_tail(&tails);
    table.put(Writer::Anonymous, "b=1");
    assert_eq!(all_offsets(&mut table.log), [1, 2]);
    assert_eq!(served(&mut table.log), [2]);
    assert_eq!(span.read().unwrap(), bytes);
}
