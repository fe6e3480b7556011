//! What a log remembers of an idempotent producer, and for how long.

use std::sync::Arc;

use ottla_commit_log::layout::{PRODUCER_SNAPSHOT, segment_path};
use ottla_commit_log::{
    AppendError, Appended, CompactionLimits, CompactionSettings, Files, Log, LogDirectory, LogSettings, NewBatch,
    Origin,
};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TopicId, Uuid};

use crate::check::contents;
use crate::script::{Machine, now, partition, settings};

const DAY_MS: u64 = 24 * 3_600_000;
const SENT_MS: u64 = 10 * DAY_MS;

/// Sends the same batch each time, with a record that is ten days old. Returns whether it was appended.
fn send(machine: &mut Machine) -> bool {
    append(&mut machine.log, 0).unwrap().duplicate_of.is_none()
}

fn append(log: &mut Log, sequence: i32) -> Result<Appended, AppendError> {
    append_as(log, ProducerId(1), sequence, Timestamp(5))
}

fn append_as(log: &mut Log, producer_id: ProducerId, sequence: i32, time: Timestamp) -> Result<Appended, AppendError> {
    let options = BatchOptions {
        producer_id,
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    };
    let mut builder = BatchBuilder::new(options);
    builder.push(time, Some(b"key"), Some(b"old"), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    log.append(batch, LeaderEpoch(0), Origin::Client, now(SENT_MS))
}

fn reopen(disk: &SimulatedDisk, millis: u64) -> Machine {
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), "/data".as_ref()).unwrap();
    let (log, recovery) = directory.open_log(&partition(), settings(), now(millis)).unwrap();
    Machine { directory, log, recovery }
}

#[test]
fn a_producer_of_old_records_is_remembered_for_a_day_after_its_last_batch() {
    for event in ["nothing", "kill", "roll and kill", "clean stop"] {
        for (millis, is_forgotten) in [(SENT_MS + DAY_MS - 1, false), (SENT_MS + DAY_MS, true)] {
            let disk = SimulatedDisk::new(1);
            disk.set_now(now(SENT_MS));
            let mut machine = Machine::start(&disk).unwrap();
            assert!(send(&mut machine));
            if event == "roll and kill" {
                machine.log.roll(now(SENT_MS)).unwrap();
                machine.log.flush().unwrap();
                assert!(machine.checkpoint());
            }
            let mut machine = match event {
                "nothing" => machine,
                "clean stop" => machine.stop().map(|()| reopen(&disk.after_kill(1), millis)).unwrap(),
                _ => reopen(&disk.after_kill(1), millis),
            };
            machine.log.expire_producers(now(millis).wall);
            assert_eq!(send(&mut machine), is_forgotten, "after {event}, at {millis}");
        }
    }
}

/// Applies an event to a log that ends at offset 7. Returns that log, or the one that takes its place.
fn apply(event: &str, disk: &mut SimulatedDisk, mut machine: Machine) -> Machine {
    let log = &mut machine.log;
    let points = machine.directory.recovery_points();
    log.advance_high_watermark(Offset(7));
    match event {
        "stop" => return machine.stop().map(|()| reopen(disk, 0)).unwrap(),
        "stop-without-snapshot" => {
            let snapshot = segment_path(log.folder(), Offset(7), PRODUCER_SNAPSHOT);
            machine.stop().unwrap();
            disk.remove(&snapshot).unwrap();
            return reopen(disk, 0);
        }
        "kill" => {
            *disk = disk.after_kill(1);
            return reopen(disk, 0);
        }
        "forget" => log.forget_idle_producers(now(SENT_MS + 1000).wall, 1000).unwrap(),
        "reopen" => points.reopen(&partition(), log, now(0)).unwrap(),
        "roll" => assert!(log.roll(now(0)).unwrap()),
        "checkpoint" => {
            let work = log.begin_resumable_flush().unwrap().unwrap();
            log.finish_flush(work.run()).unwrap();
            assert!(machine.checkpoint());
        }
        "delete" => drop(log.delete_records(Offset(7)).unwrap()),
        "offload" => assert_eq!(log.offload(Offset(7), now(0)), Ok(1)),
        "truncate" => {
            append(log, 7).unwrap();
            points.truncate(&partition(), log, Offset(7), now(0)).unwrap();
        }
        "compact" => {
            let compaction = Some(CompactionSettings::default());
            log.set_settings(Arc::new(LogSettings { compaction, ..LogSettings::default() }));
            let limits = CompactionLimits { map_bytes: 1 << 20, load_factor: 0.9, buffer_bytes: 1000 };
            let mut pass = points.begin_compaction(&partition(), log, limits, None).unwrap().unwrap();
            while log.advance_compaction(&mut pass).unwrap() {
                pass.work().unwrap();
            }
        }
        "move" => {
            let other = LogDirectory::open(Arc::new(disk.clone()), "/other".as_ref()).unwrap();
            let mut copy = other.begin_copy(&partition(), TopicId(Uuid::ONE), settings(), Uuid::ONE, now(0)).unwrap();
            copy.log.reset_to_producers(log.producers().before(log.log_start()), now(0)).unwrap();
            contents(log, event).iter().for_each(|batch| copy.append(&batch.bytes, now(0)).unwrap());
            copy.replace(log, Uuid::ONE, now(0)).unwrap();
            machine.directory = other;
        }
        "follow" | "skip" => {
            *disk = SimulatedDisk::new(1);
            let mut follower = Machine::start(disk).unwrap();
            if event == "skip" {
                follower.log.continue_after(log.state_at(Offset(7)).unwrap(), now(0)).unwrap();
            } else {
                let bytes: Vec<u8> = contents(log, event).into_iter().flat_map(|batch| batch.bytes).collect();
                follower.log.append_replicated(&bytes, now(0)).unwrap();
            }
            return follower;
        }
        _ => panic!("unknown event {event}"),
    }
    machine
}

#[test]
fn retries_of_the_last_five_batches_get_their_offsets_however_the_state_was_rebuilt() {
    let mut failed = vec![
        "stop",
        "stop stop kill",
        "stop truncate",
        "stop-without-snapshot",
        "checkpoint kill",
        "checkpoint truncate",
        "roll checkpoint kill",
        "roll checkpoint reopen",
        "roll truncate",
        "delete stop",
        "delete truncate",
        "move",
        "delete move",
        "delete move reopen",
        "roll checkpoint offload kill",
        "roll checkpoint offload move reopen",
        "roll skip",
        "roll skip kill",
        "roll checkpoint compact follow",
        "roll checkpoint compact move reopen",
    ];
    failed.retain(|events| {
        let mut disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        (0..7).for_each(|sequence| _ = append(&mut machine.log, sequence).unwrap());
        let mut log = events.split(' ').fold(machine, |machine, event| apply(event, &mut disk, machine)).log;
        !(2..8).all(|sequence| append(&mut log, sequence).is_ok_and(|found| found.base_offset.0 == i64::from(sequence)))
    });
    assert!(failed.is_empty(), "{failed:#?}");
}

#[test]
fn a_producer_that_was_forgotten_for_its_memory_is_not_loaded_again() {
    for events in [
        "forget stop",
        "stop forget stop",
        "forget checkpoint kill",
        "checkpoint forget checkpoint kill",
        "stop forget checkpoint kill",
        "roll checkpoint forget kill",
        "checkpoint forget checkpoint truncate",
    ] {
        let mut disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        (0..7).for_each(|sequence| _ = append(&mut machine.log, sequence).unwrap());
        let log = events.split(' ').fold(machine, |machine, event| apply(event, &mut disk, machine)).log;
        assert_eq!((log.log_end(), log.producers().producers().len()), (Offset(7), 0), "{events}");
    }
}

#[test]
fn no_crash_brings_a_producer_back_into_a_log_that_has_restarted() {
    let mut restarted = 0;
    for (operation, seed) in (0..40).flat_map(|operation| (0..8).map(move |seed| (operation, seed))) {
        let mut disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        (0..7).for_each(|sequence| _ = append(&mut machine.log, sequence).unwrap());
        let mut machine =
            ["roll", "checkpoint"].iter().fold(machine, |machine, event| apply(event, &mut disk, machine));
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        let points = machine.directory.recovery_points();
        if points.reset_to(&partition(), &mut machine.log, Offset(7), now(0)).is_ok() {
            machine.checkpoint();
        }
        let log = reopen(&disk.after_power_loss(seed), 0).log;
        if log.log_start() == Offset(7) {
            assert_eq!(log.producers().producers().len(), 0, "operation {operation}, seed {seed}");
            restarted += 1;
        }
    }
    assert!(0 < restarted);
}

#[test]
fn a_copy_forgets_a_producer_only_if_its_place_in_the_log_confirms_its_age() {
    // Each run is a number of producers with one timestamp.
    let forgotten = |runs: &[(usize, i64)], high_watermark| {
        let mut log = Machine::start(&SimulatedDisk::new(1)).unwrap().log;
        for (id, time) in (0..).zip(runs.iter().flat_map(|(count, time)| vec![*time; *count])) {
            append_as(&mut log, ProducerId(id), 0, Timestamp(time)).unwrap();
        }
        log.advance_high_watermark(Offset(high_watermark));
        log.forget_past_producers(now(SENT_MS).wall, 1000);
        Vec::from_iter((0..log.log_end().0).filter(|id| log.producers().get(ProducerId(*id)).is_none()))
    };
    assert_eq!(forgotten(&[(18, 1000), (1, 1001), (1, 2000)], 20), [0, 1]);
    assert_eq!(forgotten(&[(18, 1000), (1, 2000)], 1), [0], "the second is not committed");
    assert!(forgotten(&[(1, 2000), (20, 5)], 21).is_empty(), "mirrors that follow a recent producer");
    assert!(forgotten(&[(1, 5), (20, 2000)], 21).is_empty(), "a mirror that precedes recent producers");
}
