//! Copying, offloading, retention and reading do not get stuck.

use std::io::IoSlice;

use ottla_commit_log::Files;
use ottla_replicas::counts::RemoteCount;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};

use super::*;

pub(super) fn restart(archive: &mut Archive) {
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.settle();
}

/// Removes the index or the chunks of the segment that starts at an offset.
pub(super) fn lose(archive: &Archive, folder: &str, base: i64) {
    let part = format!("/{folder}/{base:020}_");
    assert_ne!(archive.store.bucket().objects.extract_if(.., |key, _| key.contains(&part)).count(), 0);
}

#[track_caller]
pub(super) fn check_offloaded(archive: &Archive) {
    let bytes = BROKERS.map(|place| archive.local_bytes(place));
    assert!(bytes.iter().all(|bytes| *bytes < 1700), "{bytes:?}");
}

#[test]
fn followers_copy_the_segments_that_are_corrupt_on_the_leader() {
    let mut archive = Archive::start(1, "remote.storage.enable=false", "");
    archive.write(60);
    // The first damage is in a record, and the second in the length of a batch.
    for (base, position) in [(16, 70), (32, 8)] {
        let path = |directory| format!("{directory}/{TOPIC}-0/{base:020}.log");
        let files = DIRECTORIES.map(|directory| archive.cluster.disk(1).file(path(directory).as_ref()));
        assert!(files.iter().any(|file| file.write_at(position, &[IoSlice::new(&[0xff])]).is_ok()));
    }
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true");
    assert_eq!(archive.leader(), Some(1));
    check_offloaded(&archive);
    archive.check_from(0);
}

#[test]
fn brokers_validate_with_offloaded_schemas() {
    let mut archive = Archive::start(1, "local.retention.ms=1", &format!("ottla.schema.topic={TOPIC}"));
    archive.key = Some(br#"{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}"#);
    archive.value = Some(br#"{"id":7,"schema":"\"null\""}"#);
    archive.write(1);
    assert_eq!(archive.local_bytes(1), 0);
    archive.topic = "orders";
    archive.create(archive.topic, "confluent.value.schema.validation=true");
    for (value, offset) in [(&[0, 0, 0, 0, 7], Some(0)), (&[0, 0, 0, 0, 8], None)] {
        archive.value = Some(value);
        assert_eq!(archive.produce(BatchOptions::default()), offset);
    }
}

#[test]
fn a_timestamp_in_the_future_keeps_no_segment_on_the_disk() {
    let mut archive = Archive::start(1, "local.retention.bytes=-2 local.retention.ms=1000", "");
    archive.time += 4_000_000;
    archive.write(20);
    assert_eq!(BROKERS.map(|place| archive.local_bytes(place)), [0; 3]);
    archive.check_from(0);
}

#[test]
fn retention_passes_missing_indexes() {
    for (retention, lost, start) in [("ms=500000", 0, 112), ("ms=500000", 96, 112), ("bytes=4500", 0, 48)] {
        let mut archive = filled("");
        archive.time += 1_000_000;
        archive.write(if lost == 0 { 16 } else { 8 });
        lose(&archive, "segments", lost);
        restart(&mut archive);
        assert_eq!(archive.offset(EARLIEST), 0);
        archive.configure(OF_TOPIC, TOPIC, &format!("retention.{retention}"));
        archive.check_from(start);
        assert_eq!(archive.first_stored(), Some(start));
    }
}

#[test]
fn retention_works_after_a_restart_while_the_store_hangs() {
    for (retention, start) in [("retention.bytes=900", 96), ("retention.ms=500000", 120)] {
        let mut archive = filled("");
        archive.store.bucket().hanging_percent = 100;
        restart(&mut archive);
        archive.configure(OF_TOPIC, TOPIC, retention);
        archive.check_from(start);
        archive.store.bucket().heal();
        archive.pass(20_000);
        assert!(archive.first_stored().is_none_or(|first| start <= first));
    }
}

#[test]
fn the_metrics_show_a_hanging_store() {
    let properties = "remote.log.reader.threads=1\nremote.log.manager.copier.thread.pool.size=1";
    let mut archive = Archive::start(1, "", properties);
    let metrics = |archive: &Archive| archive.cluster.node(1).unwrap().replicas.tiered_metrics();
    archive.write(60);
    assert_eq!(metrics(&archive).readers_idle, 1.0);
    archive.store.bucket().hanging_percent = 100;
    for _ in 0..3 {
        let partitions = vec![ListOffsetsPartition { timestamp: 0, ..Default::default() }].into();
        let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }].into();
        let request = ListOffsetsRequest { replica_id: -1, topics, timeout_ms: 1000, ..Default::default() };
        archive.ask(&request, 11).unwrap();
    }
    assert_eq!((metrics(&archive).readers_idle, metrics(&archive).queued_reads), (0.0, 0));
    archive.write(20);
    archive.until(|archive| metrics(archive).copiers_idle == 0.0);

    archive.store.bucket().heal();
    archive.until(|archive| metrics(archive).copiers_idle == 1.0 && metrics(archive).readers_idle == 1.0);
    archive.pass(5000);
    assert_eq!(archive.offset(0), 0);
    let (_, traffic) = archive.cluster.node(1).unwrap().replicas.traffic();
    assert_eq!(traffic.remote[RemoteCount::ExpiredSearches as usize], 3);
}

#[test]
fn an_outage_does_not_expire_young_records_before_old_ones() {
    let mut archive = Archive::start(1, "retention.ms=500000", "");
    archive.time += 1_000_000;
    archive.write(1);
    archive.time -= 1_000_000;
    archive.write(60);
    archive.store.bucket().failing_percent = 100;
    restart(&mut archive);
    archive.store.bucket().heal();
    archive.check_from(0);
}

#[test]
fn what_the_store_has_lost_is_copied_again_before_it_leaves_the_last_disk() {
    for folder in ["chunks", "segments"] {
        let mut archive = Archive::start(1, "", "");
        archive.store.bucket().cut_off.insert(3);
        archive.write(60);
        // Only a follower has the first of these segments.
        [16, 96].into_iter().for_each(|base| lose(&archive, folder, base));
        archive.store.bucket().heal();
        archive.write(20);
        check_offloaded(&archive);
        archive.check_from(0);
    }
}

#[test]
fn a_corrupt_chunk_is_copied_again_before_it_leaves_the_last_disk() {
    let mut archive = Archive::start(1, "", "");
    archive.store.bucket().cut_off.insert(3);
    archive.write(60);
    for (_, bytes) in archive.store.bucket().objects.iter_mut().filter(|(key, _)| key.ends_with(".log")).step_by(4) {
        bytes[70] ^= 1;
    }
    archive.store.bucket().heal();
    archive.write(20);
    check_offloaded(&archive);
    archive.check_from(0);
}

#[test]
fn a_new_replica_joins_although_the_last_index_is_lost() {
    let mut archive = Archive::start(1, "local.retention.ms=1", "");
    assert_eq!(archive.produce(producer(7, 0, 0)), Some(0));
    archive.pass(5000);
    let intact = archive.store.bucket().objects.clone();
    lose(&archive, "segments", 0);
    replace_last_replica(&mut archive);
    archive.settle();
    archive.store.bucket().objects.extend(intact);
    leave_only(&mut archive, 3);
    assert_eq!(archive.produce(producer(7, 0, 0)), Some(0), "a duplicate");
    archive.check_from(0);
    assert!(archive.delete_before(2));
    archive.pass(2000);
    assert!(!archive.store.bucket().objects.keys().any(|key| key.contains("/chunks/")));
}

#[test]
fn a_busy_partition_keeps_up_during_the_backlog_of_others() {
    let mut archive = Archive::start(1, "", "remote.log.manager.copier.thread.pool.size=1");
    relocate(&mut archive, 1, DIRECTORIES[0]);
    archive.store.bucket().failing_percent = 100;
    for topic in ["a", "b", "c", "d", "e", "f", "g", "h"] {
        archive.create(topic, "remote.storage.enable=true internal.segment.bytes=150");
        archive.topic = topic;
        relocate(&mut archive, 1, DIRECTORIES[0]);
        archive.write(20);
    }
    archive.topic = TOPIC;
    archive.store.bucket().heal();
    archive.store.bucket().is_like_s3 = true;
    let backlog_copies = |archive: &Archive| {
        let id = archive.cluster.image(0).unwrap().topics.by_text("h").unwrap().id;
        archive.store.bucket().objects.keys().filter(|key| key.contains(&format!("{id}/0/segments"))).count()
    };
    for _ in 0..160 {
        archive.produce(BatchOptions::default()).unwrap();
        archive.pass(250);
    }
    let copied = archive.offset(-6);
    assert!(320 - 48 <= copied, "{copied}");
    assert!((2..19).contains(&backlog_copies(&archive)), "{}", backlog_copies(&archive));
}

#[test]
fn a_hanging_disk_does_not_stop_remote_reads_on_another() {
    let mut archive = Archive::start(1, "", "remote.log.reader.threads=1");
    relocate(&mut archive, 1, DIRECTORIES[0]);
    archive.write(60);
    archive.topic = "on-the-emptier-disk";
    archive.create(archive.topic, "remote.storage.enable=true local.retention.ms=1");
    archive.write(1);
    archive.cluster.hang_directory(1, 1, true);
    assert!(archive.read(1, 0).unwrap_or_default().is_empty());
    archive.topic = TOPIC;
    assert_eq!(archive.read(1, 0), Ok(archive.acknowledged.clone()));
}

#[test]
fn a_full_disk_serves_remote_records() {
    let mut archive = filled("");
    archive.cluster.disk(1).set_capacity(Some(0));
    archive.check_from(0);
}

#[test]
fn tiering_frees_a_disk_that_was_full_before() {
    let mut archive = Archive::start(1, "index.interval.bytes=0", "");
    archive.store.bucket().failing_percent = 100;
    archive.write(60);
    archive.cluster.disk(1).set_capacity(Some(archive.cluster.disk(1).used()));
    archive.store.bucket().heal();
    archive.pass(5000);
    check_offloaded(&archive);
    archive.check_from(0);
}

#[test]
fn objects_of_the_plug_in_that_have_no_index_are_deleted() {
    for deletes_topic in [true, false] {
        let mut archive = filled("");
        let id = archive.cluster.image(0).unwrap().topics.by_text(TOPIC).unwrap().id;
        let key = format!("{TOPIC}-{id}/0/{:020}-incomplete.log", 0);
        archive.store.bucket().objects.insert(key.clone(), vec![1]);
        if deletes_topic {
            let topic_names = vec![TOPIC.into()].into();
            archive.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 5000, ..Default::default() }, 5).unwrap();
            archive.pass(5000);
        } else {
            archive.store.bucket().objects.retain(|key, _| !key.contains("/segments/"));
            restart(&mut archive);
            assert!(archive.store.bucket().objects.contains_key(&key));
            archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=false remote.log.delete.on.disable=true");
        }
        assert!(!archive.store.bucket().objects.contains_key(&key), "{deletes_topic}");
    }
}

#[test]
fn a_raised_retention_holds_although_the_disks_serve_no_requests() {
    let mut archive =
        Archive::start(1, "remote.storage.enable=false retention.ms=20000 message.timestamp.type=LogAppendTime", "");
    archive.write(20);
    let bytes = archive.local_bytes(3);
    assert!(0 < bytes);
    (0..2).for_each(|directory| archive.cluster.hang_directory(3, directory, true));
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=-1");
    archive.pass(25_000);
    assert_eq!(archive.local_bytes(3), bytes);
}

#[test]
fn a_broker_that_missed_a_raised_retention_deletes_nothing_when_it_starts() {
    let configs = "remote.storage.enable=false retention.ms=30000 message.timestamp.type=LogAppendTime";
    let mut archive = Archive::start(1, configs, "metadata.log.max.snapshot.interval.ms=1000");
    archive.write(20);
    archive.pass(10_000);
    archive.cluster.end(3, Death::Kill);
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=-1");
    archive.pass(20_000);
    archive.cluster.cut(3, 0, true);
    archive.cluster.start(3);
    archive.pass(10_000);
    archive.cluster.heal();
    archive.settle();
    assert_eq!(archive.read(3, 0).map(|records| records.len()), Ok(40));
}
