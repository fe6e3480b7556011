//! A partition on a real disk.

use std::path::Path;

use ottla_commit_log::NewBatch;
use ottla_config::{BrokerConfig, Properties};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::TopicName;
use ottla_waiting::Runtime;
use ottla_waiting::simulation::Simulated;

use super::*;
use crate::testing::lone_partition;

fn open(folder: &Path) -> (Simulated, Disks, Arc<Partition>) {
    let runtime = Simulated::new(1);
    let text = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
                controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n";
    let (config, _) = BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap();
    let name = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
    let partition = lone_partition(Arc::new(ottla_disk::Disk::new(64)), folder, &config, name, runtime.now());
    (runtime.clone(), Disks::new(Arc::new(runtime)), partition)
}

#[test]
fn settings_that_change_before_a_log_is_open_apply_to_it() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let log = partition.close().unwrap();
    let mut settings = TopicSettings::clone(&partition.settings.load());
    Arc::make_mut(&mut settings.log).retention_ms = 12_345;
    partition.set_settings(&disks, settings);
    runtime.run();
    partition.open(log);
    assert_eq!(partition.with_log(|log| log.settings().retention_ms), Some(12_345));
}

#[test]
fn an_append_is_committed_even_if_the_log_start_has_just_moved() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(runtime.now().wall, Some(b"key"), Some(b"value"), &[]);
    let bytes = builder.finish().unwrap();
    let append = || {
        let batch = batches(&bytes).next().unwrap().unwrap();
        let new = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        partition.append_own(&disks, new, LeaderEpoch(0), Admission::Unchecked, runtime.now()).unwrap();
    };
    append();
    // Retention moves the start under the log's lock, and refreshes the standing only after it has removed the files.
    partition.with_log(|log| log.advance_log_start(Offset(1))).unwrap().unwrap();
    append();
    assert!(partition.is_committed(Offset(1), LeaderEpoch(0)));
}

#[test]
fn abandoned_reads_are_forgotten_while_the_disk_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let asked = PartitionRequest {
        place: Place { topic: TopicKey::Name("flights".into()), partition: PartitionIndex(0) },
        offset: Offset::ZERO,
        log_start: Offset::ZERO,
        bytes_max: 1000,
        current_epoch: LeaderEpoch::NONE,
        last_fetched_epoch: LeaderEpoch::NONE,
    };
    let scope = Scope { isolation: Isolation::ReadUncommitted, any_replica: false };
    let inbox = Arc::new(ottla_waiting::Inbox::default());
    let read = |key| partition.fetch_later(&disks, asked.clone(), scope, 1000, true, (Arc::clone(&inbox), key));
    runtime.hang(partition.disk(), Work::Serve, true);
    let first = read(0);
    (1..1000).for_each(|key| drop(read(key)));
    let last = read(1000);
    runtime.run();
    assert!(partition.queued_reads.with(|reads| reads.capacity()) < 20);
    runtime.resume_all();
    runtime.run();
    assert_eq!(inbox.take(), [0, 1000]);
    assert!(first.take().is_some() && last.take().is_some());
}

#[test]
fn refreshes_do_not_pile_up_while_the_disk_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    for _ in 0..2 {
        runtime.hang(partition.disk(), Work::Serve, true);
        (0..100).for_each(|_| partition.take_role(&disks, |_| ()));
        assert_eq!(runtime.queued(partition.disk(), Work::Serve), 1);
        runtime.resume_all();
        runtime.run();
    }
}
