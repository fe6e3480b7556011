//! A log that restarts before its start must find the right start after a crash.

use ottla_commit_log::{Log, RecoveryPoints};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use crate::script::{Machine, now, partition};

/// Returns a leader's batch with ten records.
fn batch_at(base: i64) -> Vec<u8> {
    let options =
        BatchOptions { base_offset: Offset(base), partition_leader_epoch: LeaderEpoch(0), ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    (0..10).for_each(|_| _ = builder.push(Timestamp(5), Some(b"key"), Some(b"value"), &[]));
    builder.finish().unwrap()
}

#[test]
fn a_checkpointed_start_hides_no_record_that_follows_a_restart_before_it() {
    let cuts: [fn(&RecoveryPoints, &mut Log); 2] = [
        |points, log| points.truncate(&partition(), log, Offset(10), now(0)).unwrap(),
        |points, log| points.reset_to(&partition(), log, Offset(10), now(0)).unwrap(),
    ];
    for cut in cuts {
        let disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        machine.log.append_replicated(&[batch_at(0), batch_at(10)].concat(), now(0)).unwrap();
        machine.log.advance_log_start(Offset(15)).unwrap();
        assert!(machine.checkpoint());
        cut(&machine.directory.recovery_points(), &mut machine.log);
        machine.log.append_replicated(&batch_at(10), now(0)).unwrap();
        let log = Machine::start(&disk.after_kill(1)).unwrap().log;
        assert_eq!(log.log_start()..log.log_end(), Offset(10)..Offset(20));
    }
}

#[test]
fn no_crash_shows_the_deleted_records_of_a_batch_that_straddles_the_start() {
    let mut copied = 0;
    for (operation, seed) in (0..80).flat_map(|operation| (0..4).map(move |seed| (operation, seed))) {
        let disk = SimulatedDisk::new(1);
        let Machine { directory, mut log, .. } = Machine::start(&disk).unwrap();
        let points = directory.recovery_points();
        points.reset_to(&partition(), &mut log, Offset(15), now(0)).unwrap();
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        if points.restart_for(&partition(), &mut log, (Offset(15), &batch_at(10)), now(0)).is_ok() {
            let _ = log.append_replicated(&batch_at(10), now(0));
            let _ = log.flush();
        }
        let log = Machine::start(&disk.after_power_loss(seed)).unwrap().log;
        assert_eq!(log.log_start(), Offset(15), "operation {operation}, seed {seed}");
        copied += usize::from(log.log_end() == Offset(20));
    }
    assert!(0 < copied);
}

#[test]
fn a_log_takes_the_earlier_start_of_a_leader_whose_batch_straddles_its_own() {
    let disk = SimulatedDisk::new(1);
    let Machine { directory, mut log, .. } = Machine::start(&disk).unwrap();
    let points = directory.recovery_points();
    points.reset_to(&partition(), &mut log, Offset(15), now(0)).unwrap();
    points.restart_for(&partition(), &mut log, (Offset::ZERO, &batch_at(10)), now(0)).unwrap();
    log.append_replicated(&batch_at(10), now(0)).unwrap();
    assert_eq!(Machine::start(&disk.after_kill(1)).unwrap().log.log_start(), Offset(10));
}
