//! Crash tests of logs that share a small journal, while they roll, are truncated, and are deleted and created again.

use std::error::Error;
use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::files::read_whole;
use ottla_commit_log::layout::{JOURNAL, LOG, META_PROPERTIES, segment_path};
use ottla_commit_log::{Files, Log, LogDirectory, MetaProperties, NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, batches};
use ottla_simulation::{Fault, Random, SimulatedDisk};
use ottla_vocabulary::{
    LeaderEpoch, NodeId, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid,
};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const DATA: &str = "/data";
const LOGS: usize = 3;
const ROUNDS: i32 = 25;
const JOURNAL_PAGES: u64 = 6;
/// A seed has a fault at one in this many operations.
const FAULT_EVERY: u64 = 12;

/// The records that a log may have, each identified by its timestamp, and the number that it must have.
#[derive(Default)]
struct Model {
    records: Vec<Timestamp>,
    durable: usize,
}

fn partition(index: usize) -> TopicPartition {
    TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(index as i32))
}

fn open(disk: &SimulatedDisk) -> Outcome<LogDirectory> {
    Ok(LogDirectory::open(Arc::new(disk.clone()), Path::new(DATA))?)
}

/// Creates a log. A replica that returns to a broker has the same topic id as before.
fn create(directory: &mut LogDirectory, index: usize) -> Outcome<Log> {
    Ok(directory.create_log(&partition(index), TopicId(Uuid::ONE), Arc::default(), Now::default())?)
}

fn append(log: &mut Log, model: &mut Model, epoch: i32, random: &mut Random) -> Outcome {
    let timestamp = Timestamp(1 + random.below(1 << 28) as i64);
    // With few sizes, an entry that is replayed wrongly often forms a valid batch.
    let value = vec![7; if random.percent(90) { 600 } else { 5000 }];
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(timestamp, None, Some(&value), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    model.records.push(timestamp);
    log.append(batch, LeaderEpoch(epoch), Origin::Client, Now::default())?;
    Ok(())
}

/// Sometimes ends the lease of a log.
fn disturb(directory: &mut LogDirectory, logs: &mut Vec<Log>, models: &mut [Model], random: &mut Random) -> Outcome {
    let index = random.index(LOGS);
    let model = &mut models[index];
    let name = partition(index);
    let now = Now::default();
    match random.below(12) {
        0 => _ = logs[index].roll(now)?,
        1 | 2 if !model.records.is_empty() => {
            let end = model.records.len().saturating_sub(1 + random.index(3));
            model.durable = model.durable.min(end);
            directory.recovery_points().truncate(&name, &mut logs[index], Offset(end as i64), now)?;
            model.records.truncate(end);
        }
        kind @ (3 | 4) => {
            model.durable = 0;
            if kind == 3 {
                directory.recovery_points().reset_to(&name, &mut logs[index], Offset::ZERO, now)?;
            } else {
                directory.delete_log(&name, logs.remove(index), Uuid(u128::from(random.number()).to_be_bytes()))?;
                logs.insert(index, create(directory, index)?);
            }
            logs[index].flush()?;
            model.records.clear();
        }
        5 => directory.recovery_points().reopen(&name, &mut logs[index], now)?,
        _ => {}
    }
    Ok(())
}

/// Runs a seed from the format to a clean stop, or to the first error. Returns the number of pages written.
fn script(disk: &SimulatedDisk, models: &mut [Model], seed: u64) -> Outcome<u64> {
    let mut random = Random::new(seed);
    let mut directory = open(disk)?;
    directory.write_meta(MetaProperties { cluster_id: "c".to_owned(), node_id: NodeId(1), directory_id: None })?;
    directory.create_journal(JOURNAL_PAGES * 4096)?;
    let journal = directory.journal().unwrap();
    let mut logs = (0..LOGS).map(|index| create(&mut directory, index)).collect::<Outcome<Vec<Log>>>()?;
    for round in 0..ROUNDS {
        let mut pages = journal.begin();
        let mut copies = Vec::new();
        for (index, log) in logs.iter_mut().enumerate() {
            append(log, &mut models[index], round / 4, &mut random)?;
            match random.percent(85).then(|| log.copy_to_journal(&journal, &mut pages)) {
                Some(Some(copied)) => copies.push((index, copied)),
                // Without the flush, the next copy must not vouch for these records.
                Some(None) if random.percent(85) => log.flush()?,
                _ => {}
            }
        }
        disturb(&mut directory, &mut logs, models, &mut random)?;
        journal.commit(pages)?;
        copies.into_iter().for_each(|(index, copied)| logs[index].on_journaled(copied));
        for (log, model) in logs.iter().zip(&mut *models) {
            model.durable = model.durable.max(log.durable_end().0 as usize);
        }
        if 50 <= journal.used_percent() && random.percent(40) {
            logs.iter_mut().try_for_each(Log::flush)?;
            journal.free(journal.written())?;
            journal.erase(journal.written().saturating_sub(random.below(3)))?;
        } else if random.percent(20) {
            journal.confirm()?;
        }
    }
    logs.into_iter().try_for_each(|log| log.close(Now::default()).map(drop))?;
    directory.close_journal()?;
    Ok(journal.written())
}

/// Returns the disks and models of a seed after a fault at various operations.
fn interrupted(seed: u64, fault: Fault) -> impl Iterator<Item = (u64, SimulatedDisk, [Model; LOGS])> {
    let healthy = SimulatedDisk::new(seed);
    script(&healthy, &mut <[Model; LOGS]>::default(), seed).unwrap();
    (seed % FAULT_EVERY..healthy.operations()).step_by(FAULT_EVERY as usize).map(move |operation| {
        let disk = SimulatedDisk::new(seed);
        disk.plan(operation, fault);
        let mut models = <[Model; LOGS]>::default();
        let _interrupted = script(&disk, &mut models, seed);
        (operation, disk, models)
    })
}

/// Recovers all logs, and compares them with their models.
fn check(disk: &SimulatedDisk, models: &[Model]) -> Outcome {
    let mut directory = open(disk)?;
    if !directory.damaged_journals().is_empty() {
        return Err("a torn write was taken for damage".into());
    }
    for (index, model) in models.iter().enumerate() {
        let mut found = Vec::new();
        if directory.has_found(&partition(index), TopicId(Uuid::ONE)) {
            let (log, _) = directory.open_log(&partition(index), Arc::default(), Now::default())?;
            let mut entries = disk.list(log.folder())?;
            entries.sort();
            for entry in entries.iter().filter(|entry| entry.name.ends_with(LOG)) {
                let bytes = read_whole(disk, &log.folder().join(&entry.name), u64::MAX)?.unwrap();
                for batch in batches(&bytes) {
                    let batch = batch?;
                    batch.check_crc()?;
                    found.push(batch.header().max_timestamp);
                }
            }
        }
        if found.len() < model.durable || !model.records.starts_with(&found) {
            return Err(format!("log {index} has {found:?}, and needs {} of {:?}", model.durable, model.records).into());
        }
    }
    Ok(())
}

fn is_marked(disk: &SimulatedDisk) -> bool {
    let text = read_whole(disk, &Path::new(DATA).join(META_PROPERTIES), u64::MAX).unwrap();
    text.is_some_and(|text| !String::from_utf8_lossy(&text).contains("\nversion=1\n"))
}

#[test]
fn a_replay_restores_all_durable_records_and_revives_none() {
    for (seed, fault) in crate::seeds().flat_map(|seed| [(seed, Fault::PowerLoss), (seed, Fault::Io)]) {
        for (operation, disk, models) in interrupted(seed, fault) {
            let mut random = Random::new(seed ^ (operation << 20));
            let is_killed = fault == Fault::Io && random.percent(50);
            let first = if is_killed { disk.after_kill(seed) } else { disk.after_power_loss(random.number()) };
            // The power fails again, during the replay or after it.
            first.plan(random.below(40), Fault::PowerLoss);
            drop(open(&first));
            let second = first.after_power_loss(random.number());
            check(&second, &models).unwrap_or_else(|error| panic!("seed {seed}, {fault:?} at {operation}: {error}"));
            assert!(!is_marked(&second));
        }
    }
}

#[test]
fn records_are_lost_without_a_replay_but_only_in_a_marked_directory() {
    let mut losses = 0;
    for (operation, disk, models) in (0..3).flat_map(|seed| interrupted(seed, Fault::PowerLoss)) {
        let after = disk.after_power_loss(operation);
        let _missing = after.file(&Path::new(DATA).join(JOURNAL)).truncate(0);
        let was_marked = is_marked(&after);
        let is_lost = check(&after, &models).is_err();
        assert!(was_marked || !is_lost, "at {operation}");
        losses += u32::from(is_lost);
    }
    assert!(0 < losses);
}

/// Returns a disk whose log has five records, of which the last four are in the journal, each in a commit of its own.
fn with_four_commits() -> Outcome<SimulatedDisk> {
    let disk = SimulatedDisk::new(0);
    let mut directory = open(&disk)?;
    directory.write_meta(MetaProperties { cluster_id: "c".to_owned(), node_id: NodeId(1), directory_id: None })?;
    directory.create_journal(16 * 4096)?;
    let journal = directory.journal().unwrap();
    let mut log = create(&mut directory, 0)?;
    let mut random = Random::new(1);
    for _ in 0..5 {
        append(&mut log, &mut Model::default(), 0, &mut random)?;
        let mut pages = journal.begin();
        match log.copy_to_journal(&journal, &mut pages) {
            Some(copied) => journal.commit(pages).map(|()| log.on_journaled(copied))?,
            None => log.flush()?,
        }
    }
    journal.confirm()?;
    Ok(disk)
}

#[test]
fn damage_to_any_synced_page_is_reported_and_the_file_is_kept() {
    let before = with_four_commits().unwrap();
    let path = Path::new(DATA).join(JOURNAL);
    // The ring begins after two headers. Its last pages are unused.
    for (page, is_needed) in [(2, true), (3, true), (5, true), (12, false)] {
        for (position, bytes) in [(100, &[0xaa][..]), (0, &[0; 4096])] {
            let disk = before.after_power_loss(page);
            disk.file(&path).write_at(page * 4096 + position, &[IoSlice::new(bytes)]).unwrap();
            disk.file(&path).sync().unwrap();
            let damaged = read_whole(&disk, &path, u64::MAX).unwrap();
            // The power fails at any step of the first start.
            for operation in (0..60).step_by(if (page, position) == (3, 100) { 1 } else { 59 }) {
                let first = disk.after_kill(0);
                first.plan(operation, Fault::PowerLoss);
                drop(open(&first));
                let second = first.after_power_loss(operation);
                let mut directory = open(&second).unwrap();
                let (_, recovery) = directory.open_log(&partition(0), Arc::default(), Now::default()).unwrap();
                let kept = directory.damaged_journals().iter().map(|path| read_whole(&second, path, u64::MAX).unwrap());
                let expected = if is_needed { vec![damaged.clone()] } else { Vec::new() };
                assert!(Vec::from_iter(kept) == expected, "page {page}, operation {operation}");
                assert_eq!((recovery.may_have_lost(), is_marked(&second)), (is_needed, false));
            }
        }
    }
}

#[test]
fn a_full_disk_with_a_damaged_journal_opens_and_reports_the_damage() {
    /// Less than the journal takes.
    const FULL_BYTES: u64 = 16 * 4096;
    let before = with_four_commits().unwrap().after_kill(0);
    let journal = before.file(&Path::new(DATA).join(JOURNAL));
    journal.write_at(3 * 4096, &[IoSlice::new(&[0; 4096])]).unwrap();
    journal.sync().unwrap();
    // The segment is synced, so that the replay needs no room.
    before.file(&segment_path(&Path::new(DATA).join("flights-0"), Offset::ZERO, LOG)).sync().unwrap();
    // The power fails at any step of the first start.
    for operation in 0..60 {
        let disk = before.after_kill(0);
        disk.set_capacity(Some(FULL_BYTES));
        disk.plan(operation, Fault::PowerLoss);
        drop(open(&disk));
        let disk = disk.after_power_loss(operation);
        disk.set_capacity(Some(FULL_BYTES));
        let mut directory = open(&disk).unwrap();
        let (_, recovery) = directory.open_log(&partition(0), Arc::default(), Now::default()).unwrap();
        assert_eq!((recovery.is_journal_damaged, directory.damaged_journals().len()), (true, 1), "{operation}");
    }
}

#[test]
fn a_journal_wraps_and_a_clean_stop_removes_it() {
    let disk = SimulatedDisk::new(0);
    assert!(JOURNAL_PAGES < script(&disk, &mut <[Model; LOGS]>::default(), 0).unwrap());
    assert!(!is_marked(&disk.after_power_loss(0)));
    assert_eq!(disk.facts(&Path::new(DATA).join(JOURNAL)), Ok(None));
}

#[test]
fn a_clean_stop_removes_a_mark_that_a_full_disk_has_kept() {
    let crashed = SimulatedDisk::new(0);
    let mut before = open(&crashed).unwrap();
    before.write_meta(MetaProperties { cluster_id: "c".to_owned(), node_id: NodeId(1), directory_id: None }).unwrap();
    before.create_journal(JOURNAL_PAGES * 4096).unwrap();
    let disk = crashed.after_kill(0);
    disk.set_capacity(Some(0));
    let directory = open(&disk).unwrap();
    assert!(is_marked(&disk));
    disk.set_capacity(None);
    directory.close_journal().unwrap();
    assert!(!is_marked(&disk.after_power_loss(0)));
}

#[test]
fn a_directory_that_has_lost_its_journal_does_not_open() {
    let disks = interrupted(0, Fault::PowerLoss).map(|(_, disk, _)| disk.after_kill(0));
    let disk = disks.skip(2).find(is_marked).unwrap();
    disk.remove(&Path::new(DATA).join(JOURNAL)).unwrap();
    assert!(open(&disk).unwrap_err().to_string().ends_with("ottla-journal: it does not exist"));
}
