//! Tiered storage keeps every acknowledged record, whatever happens to brokers and to the store. A segment has 16 records.

mod archive;
mod by_hand;
mod compacted;
mod defaults;
mod outcomes;
mod progress;
pub(crate) mod trash;

use ottla_config::memory::Part;
use ottla_records::{BatchOptions, batches};
use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{DIRECTORIES, Death};
use ottla_simulation::random::Random;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::initialize_share_group_state_request::{InitializeStateData, PartitionData};
use ottla_wire::*;

use self::archive::{Archive, BROKERS, EARLIEST, EARLIEST_LOCAL, TOPIC};

/// The resource type of a topic's configuration.
const OF_TOPIC: i8 = 2;

fn filled(configs: &str) -> Archive {
    let mut archive = Archive::start(1, configs, "");
    archive.write(60);
    assert_eq!(archive.offset(EARLIEST_LOCAL), 96);
    archive
}

fn producer(id: i64, epoch: i16, sequence: i32) -> BatchOptions {
    BatchOptions {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(epoch),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    }
}

/// Kills the other brokers, and waits until this one leads.
fn leave_only(archive: &mut Archive, place: usize) {
    BROKERS.into_iter().filter(|other| *other != place).for_each(|other| archive.cluster.end(other, Death::Kill));
    archive.cluster.start(place);
    archive.until(|archive| archive.leader() == Some(place) && archive.described().isr.len() == 1);
    archive.pass(2000);
}

fn replace_last_replica(archive: &mut Archive) {
    for replicas in [vec![2, 3], vec![2, 3, 4]] {
        assert!(Ledger::reassign_throttled(&mut archive.cluster, 1, (TOPIC, 0), Some(replicas), 1000).unwrap());
        archive.pass(3000);
    }
}

fn relocate(archive: &mut Archive, place: usize, path: &str) {
    let topics = vec![AlterReplicaLogDirTopic { name: archive.topic.into(), partitions: vec![0].into() }].into();
    let request = AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: path.into(), topics }].into() };
    archive.cluster.ask(place, &request, 2, 1000).unwrap();
}

#[test]
fn offloaded_records_are_found_by_offset_and_time_after_moves_and_a_power_failure() {
    let mut archive = filled("flush.messages=1");
    assert!(BROKERS.iter().all(|place| archive.local_bytes(*place) < 1700));
    for path in DIRECTORIES {
        relocate(&mut archive, 1, path);
        archive.pass(3000);
    }
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::PowerLoss));
    archive.settle();
    assert_eq!([-1, -4, -5, -6].map(|spec| archive.offset(spec)), [120, 96, 111, 112]);
    for start in [0, 25, 63, 101] {
        assert!(archive.delete_before(start));
        archive.check_from(start);
        let times = archive.acknowledged.clone().split_off(&start);
        assert_eq!(archive.offset(-3), *times.iter().max_by_key(|(_, time)| **time).unwrap().0);
        for time in times.values().map(|time| time + 1).chain([0]) {
            assert_eq!(
                archive.offset(time),
                times.iter().find(|(_, one)| time <= **one).map_or(-1, |(offset, _)| *offset)
            );
        }
        archive.pass(2000);
        assert_eq!(archive.first_stored(), Some(start / 16 * 16));
    }
}

#[test]
fn a_replica_keeps_what_it_has_not_seen_in_the_store_and_reports_what_it_cannot_read() {
    let mut archive = filled("");
    archive.store.bucket().cut_off.insert(3);
    archive.write(40);
    assert!(archive.local_bytes(1) < 1700 && 4000 < archive.local_bytes(2));
    assert_eq!(archive.read(2, 0), Err(ErrorCode::KafkaStorageError));
    archive.store.bucket().cut_off.clear();
    let intact = archive.store.bucket().objects.clone();
    for (place, damaged) in [(1, "/chunks/"), (3, "/segments/")] {
        let key = intact.keys().find(|key| key.contains(damaged)).unwrap();
        archive.store.bucket().objects.get_mut(key).unwrap()[40] ^= 1;
        assert_eq!(archive.read(place, 0), Err(ErrorCode::KafkaStorageError));
        archive.store.bucket().objects.remove(key);
        archive.pass(2000);
        assert_eq!(archive.read(place, 0), Err(ErrorCode::KafkaStorageError));
        archive.store.bucket().objects = intact.clone();
    }
    archive.pass(2000);
    archive.check_from(0);
}

#[test]
fn a_new_replica_learns_the_producers_from_the_store() {
    for (from_last, local_start) in [(false, 96), (true, 112)] {
        let mut archive = Archive::start(2, "", &format!("follower.fetch.last.tiered.offset.enable={from_last}"));
        assert_eq!(archive.produce(producer(7, 0, 0)), Some(0));
        archive.write(59);
        replace_last_replica(&mut archive);
        archive.settle();
        archive.cluster.end(3, Death::PowerLoss);
        archive.settle();
        leave_only(&mut archive, 3);
        assert_eq!(archive.offset(EARLIEST_LOCAL), local_start);
        assert_eq!(archive.produce(producer(7, 0, 0)), Some(0), "a duplicate");
        archive.check_from(0);
    }
}

#[test]
fn records_that_an_unclean_election_lost_do_not_return_from_the_store() {
    let mut archive = filled("unclean.leader.election.enable=true");
    archive.cluster.end(3, Death::Kill);
    archive.until(|archive| archive.described().isr.len() == 2);
    archive.write(40);
    assert!(120 < archive.offset(EARLIEST_LOCAL));
    assert!(archive.delete_before(32));
    archive.pass(2000);
    archive.acknowledged.split_off(&120);
    leave_only(&mut archive, 3);
    archive.write(70);
    archive.settle();
    archive.check_from(32);
    leave_only(&mut archive, 1);
    archive.check_from(32);
}

#[test]
fn an_isolated_leader_deletes_nothing_that_its_successor_keeps() {
    // The records are about 1,000 seconds old.
    let mut archive = filled("retention.ms=1000000");
    // The leader trusts its settings for longer than it is isolated.
    archive.cluster.end(1, Death::Kill);
    archive.cluster.configure(1, "broker.session.timeout.ms=200000\n");
    archive.settle();
    leave_only(&mut archive, 1);
    archive.settle();
    for other in [0, 2, 3] {
        archive.cluster.cut(1, other, true);
        archive.cluster.cut(other, 1, true);
    }
    archive.until(|archive| archive.leader() == Some(2));
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=-1");
    archive.pass(100_000);
    assert_eq!(archive.read(1, 0), Err(ErrorCode::OffsetOutOfRange));
    assert_eq!(archive.read(2, 0), Ok(archive.acknowledged.clone()));
}

#[test]
fn retention_covers_both_tiers() {
    let mut archive = filled("");
    archive.configure(OF_TOPIC, TOPIC, "retention.bytes=3000");
    archive.check_from(48);
    assert_eq!(archive.first_stored(), Some(48));
    archive.configure(OF_TOPIC, TOPIC, "local.retention.ms=1000");
    assert_eq!(BROKERS.map(|place| archive.local_bytes(place)), [0; 3]);
    archive.check_from(48);
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=1000");
    archive.check_from(120);
    assert_eq!(archive.first_stored(), None);
}

#[test]
fn tiering_can_be_delayed_paused_disabled_and_enabled_again() {
    let mut archive = filled("remote.copy.lag.ms=-1");
    assert_eq!(archive.offset(-5), 95);
    archive.configure(OF_TOPIC, TOPIC, "remote.log.copy.disable=true local.retention.bytes=-2 remote.copy.lag.ms=0");
    archive.write(20);
    assert_eq!(archive.offset(-5), 95);
    archive.check_from(0);
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=false remote.log.delete.on.disable=true");
    archive.check_from(96);
    assert_eq!((archive.first_stored(), archive.offset(-5)), (None, -1));
    archive.configure(
        OF_TOPIC,
        TOPIC,
        "remote.storage.enable=true remote.log.copy.disable=false local.retention.bytes=0",
    );
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.settle();
    assert_eq!(archive.offset(EARLIEST_LOCAL), 160);
    archive.check_from(96);
}

#[test]
fn a_deleted_topic_is_swept_and_one_that_a_broker_does_not_know_yet_is_not() {
    let mut archive = filled("");
    archive.store.bucket().failing_percent = 100;
    archive
        .ask(&DeleteTopicsRequest { topic_names: vec![TOPIC.into()].into(), timeout_ms: 5000, ..Default::default() }, 5)
        .unwrap();
    BROKERS.into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.cluster.start_all();
    archive.store.bucket().failing_percent = 30;
    archive.pass(20_000);
    assert_eq!(archive.store.bucket().objects.len(), 0);

    archive.store.bucket().failing_percent = 0;
    archive.cluster.cut(3, 0, true);
    archive.pass(5000);
    archive.create(TOPIC, "remote.storage.enable=true local.retention.ms=1");
    archive.acknowledged.clear();
    archive.write(5);
    assert!(archive.cluster.image(3).unwrap().topics.by_text(TOPIC).is_none() && archive.local_bytes(1) == 0);
    assert_eq!(archive.read(1, 0), Ok(archive.acknowledged.clone()));
}

#[test]
fn an_import_that_starts_far_from_zero_is_tiered_and_expires() {
    const START: i64 = 1 << 40;
    let mut archive = Archive::start(1, "ottla.import=true retention.ms=-1", "");
    for offset in (START..START + 120).step_by(2) {
        assert_eq!(archive.produce(BatchOptions { base_offset: Offset(offset), ..Default::default() }), Some(offset));
    }
    archive.pass(5000);
    assert_eq!([EARLIEST, EARLIEST_LOCAL].map(|spec| archive.offset(spec)), [0, START + 96]);
    assert_eq!(archive.read(1, START - 1), Ok(archive.acknowledged.clone()));
    // The records are about 1,000 seconds old, and the segment before them was just written.
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=500000");
    archive.check_from(START + 120);
}

#[test]
fn a_hanging_disk_does_not_stop_tiering_on_another() {
    let mut archive = Archive::start(1, "", "");
    relocate(&mut archive, 1, DIRECTORIES[0]);
    archive.pass(3000);
    archive.create("on-the-emptier-disk", "remote.storage.enable=true");
    archive.cluster.hang_upkeep(1, 1, true);
    archive.pass(1000);
    archive.write(60);
    assert_eq!((archive.leader(), archive.offset(EARLIEST_LOCAL)), (Some(1), 96));
    archive.pass(60_000);
    archive.cluster.hang_upkeep(1, 1, false);
    let failures = [(); 2].map(|()| {
        archive.pass(2000);
        archive.cluster.node(1).unwrap().replicas.tiered_metrics().failures
    });
    assert!(0 < failures[0] && failures[0] == failures[1], "{failures:?}");
}

/// Writes an aborted and a committed transaction that span several segments.
fn with_transactions() -> Archive {
    let mut archive = Archive::start(3, "", "");
    archive.create("__transaction_state", "");
    for committed in [false, true] {
        let first = archive.offset(-1);
        let id = outcomes::begin(&mut archive);
        archive.acknowledged.retain(|offset, _| committed || *offset < first);
        archive.write(20);
        assert!(archive.offset(-5) < first, "an open transaction is not copied");
        outcomes::end(&mut archive, id, committed);
        assert!(first + 40 < archive.offset(EARLIEST_LOCAL));
        archive.check_from(0);
    }
    archive
}

#[test]
fn consumers_and_share_groups_get_all_offloaded_records_but_the_aborted_ones() {
    let mut archive = with_transactions();
    archive.create("__share_group_state", "");
    archive.configure(32, "workers", "share.isolation.level=read_committed share.auto.offset.reset=earliest");
    let topic_id = archive.cluster.image(0).unwrap().topics.by_text(TOPIC).unwrap().id.0;
    let partitions = vec![PartitionData { partition: 0, state_epoch: 1, start_offset: -1 }].into();
    let topics = vec![InitializeStateData { topic_id, partitions }].into();
    archive.ask(&InitializeShareGroupStateRequest { group_id: "workers".into(), topics }, 0).unwrap();
    let mut acquired = Vec::new();
    for share_session_epoch in 0..50 {
        let partitions = vec![share_fetch_request::FetchPartition::default()].into();
        let topics = vec![share_fetch_request::FetchTopic { topic_id, partitions }].into();
        let (group_id, member_id) = (Some("workers".into()), Some("one".into()));
        let request = ShareFetchRequest {
            group_id,
            member_id,
            share_session_epoch,
            max_wait_ms: 200,
            max_records: 7,
            topics,
            ..Default::default()
        };
        let bytes = archive.ask(&request, 2).unwrap();
        let response: ShareFetchResponse<'_> = archive.cluster.read(&bytes, 2).unwrap();
        let Some(data) = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next()) else {
            continue;
        };
        let Some(Records::Bytes(records)) = data.records else { continue };
        let sent =
            batches(records).flatten().flat_map(|batch| batch.header().base_offset.0..batch.header().next_offset().0);
        acquired.extend(sent.filter(|offset| {
            data.acquired_records.iter().any(|one| (one.first_offset..=one.last_offset).contains(offset))
        }));
    }
    assert_eq!(acquired, archive.acknowledged.into_keys().collect::<Vec<_>>());
}

#[test]
fn no_mix_of_faults_loses_a_record() {
    let seeds = std::env::var("OTTLA_TIERED_SEEDS").map_or(4, |count| count.parse().unwrap());
    for seed in 0..seeds {
        println!("seed {seed}");
        let configs = ["min.insync.replicas=2", "min.insync.replicas=2 local.retention.ms=1"][seed as usize % 2];
        let properties = format!("follower.fetch.last.tiered.offset.enable={}", seed % 3 == 0);
        let (mut archive, mut random, mut deleted) = (Archive::start(seed, configs, &properties), Random::new(seed), 0);
        for _ in 0..8 {
            archive.store.bucket().failing_percent = [0, 10, 30][random.index(3)];
            archive.store.bucket().delay_ms_max = [5, 50, 400][random.index(3)];
            let place = archive.leader().filter(|_| random.percent(50)).unwrap_or(BROKERS[random.index(3)]);
            for batch in 0..40 {
                match (batch == 20).then(|| random.below(7)) {
                    None => {}
                    Some(0) => archive.cluster.end(place, Death::Kill),
                    Some(1) => archive.cluster.end(place, Death::PowerLoss),
                    Some(2) => archive.cluster.lose_disk(place),
                    Some(3) => archive.cluster.freeze(place, true),
                    Some(4) => (0..4).for_each(|other| archive.cluster.cut(place, other, true)),
                    Some(5) => relocate(&mut archive, place, DIRECTORIES[random.index(2)]),
                    Some(_) => {
                        deleted += random.below(30) as i64;
                        archive.delete_before(deleted);
                    }
                }
                let pause = if archive.produce(BatchOptions::default()).is_some() { random.below(300) } else { 1000 };
                archive.pass(pause);
            }
            archive.cluster.heal();
            archive.settle();
        }
        archive.store.bucket().failing_percent = 0;
        archive.store.bucket().delay_ms_max = 5;
        archive.until(|archive| BROKERS.iter().all(|place| archive.local_bytes(*place) < 1700));
        assert!(archive.offset(EARLIEST) <= deleted && 400 < archive.acknowledged.len());
        for place in BROKERS {
            let read = archive.read(place, deleted).unwrap();
            assert_eq!(
                archive.acknowledged.range(deleted..).find(|(offset, time)| read.get(offset) != Some(time)),
                None
            );
        }
    }
}

#[test]
fn records_are_offloaded_and_read_with_less_memory_than_one_chunk() {
    let mut archive = Archive::start(1, "", "ottla.memory.limit.bytes=67108864\nrsm.config.chunk.size=8388608\n");
    archive.write(60);
    assert_eq!(archive.offset(EARLIEST_LOCAL), 96);
    archive.check_from(0);
    assert!(0 < archive.cluster.node(1).unwrap().view().usage(Part::Store).bytes());
}

#[test]
fn a_follower_catches_up_while_consumers_of_old_records_occupy_their_threads() {
    let mut archive = Archive::start(1, "remote.storage.enable=false", "");
    archive.cluster.end(3, Death::Kill);
    archive.until(|archive| archive.described().isr.len() == 2);
    archive.write(30);
    archive.cluster.disk(1).set_cold(true);
    archive.cluster.hang_consumers(1);
    archive.settle();
    assert_eq!(archive.leader(), Some(1));
}
