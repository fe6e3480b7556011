//! When a log forgets an idempotent producer.

use std::sync::Arc;

use ottla_commit_log::{NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::script::{Machine, now, partition, settings};

const DAY_MS: u64 = 24 * 3_600_000;
const SENT_MS: u64 = 10 * DAY_MS;

/// Sends the same batch each time, with a record that is ten days old. Returns whether it was appended.
fn send(machine: &mut Machine) -> bool {
    let (producer_id, producer_epoch, base_sequence) = (ProducerId(1), ProducerEpoch(0), Sequence(0));
    let options = BatchOptions { producer_id, producer_epoch, base_sequence, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.push(Timestamp(5), None, Some(b"old"), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    machine.log.append(batch, LeaderEpoch(0), Origin::Client, now(SENT_MS)).unwrap().duplicate_of.is_none()
}

fn reopen(disk: &SimulatedDisk, millis: u64) -> Machine {
    let mut directory = ottla_commit_log::LogDirectory::open(Arc::new(disk.clone()), "/data".as_ref()).unwrap();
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
