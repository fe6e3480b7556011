//! The trash of one node: its contents survive a power loss at any step, and yield to time, space and memory.

use std::path::Path;

use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::{Files, partition_metadata};
use ottla_config::memory::Part;
use ottla_records::batches;
use ottla_replicas::trash::TrashAction;
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{TopicId, Uuid};
use ottla_wire::trash::{DESCRIBE, ERASED, LIST, PIN, PURGE, READ};
use ottla_wire::{DeleteTopicsRequest, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode};

use crate::cleaner::SURVEYS_MS;
use crate::world::{Coming, World, batch, produced, read};

const KEY: &str = "ottla.trash.retention.ms";
const SYNCED: &str = "log.flush.interval.messages=1\nottla.journal.bytes=65536";

fn start(disk: SimulatedDisk, more: &str) -> World {
    World::start_with(disk, &format!("log.dirs=/data\n{KEY}=20000\n{more}")).unwrap()
}

/// Creates a topic with three records of this size.
fn fill(world: &World, name: &str, configs: &[(&str, &str)], bytes: usize) -> Uuid {
    world.create(name, configs).take().expect("it is made at once");
    for sequence in 0..3 {
        assert_eq!(produced(&world.produce(name, &batch(sequence, &vec![7; bytes]))), ErrorCode::None);
    }
    world.apis.node().image().topics.by_text(name).unwrap().id.0
}

fn delete(world: &World, name: &str) {
    let request = DeleteTopicsRequest { topic_names: vec![name.into()].into(), timeout_ms: 5000, ..Default::default() };
    drop(world.send(&request, 5));
}

/// Sends an action. A pin lasts 40 seconds, and a read starts at offset 0.
fn ask(world: &World, trash_action: i8, trash_topic_id: Uuid) -> Coming {
    let request = DescribeLogDirsRequest {
        trash_action,
        trash_topic_id,
        trash_pin_ms: 40_000,
        trash_log_dir: "/data".into(),
        ..Default::default()
    };
    world.send(&request, 4)
}

/// Reports a topic as another broker would, and returns the directory's answer.
fn announce(world: &World, id: Uuid, is_purged: bool) -> ErrorCode {
    let request = DescribeLogDirsRequest {
        trash_action: ERASED,
        trash_purged: is_purged.then_some(id).into_iter().collect(),
        trash_expired: vec![id].into(),
        ..Default::default()
    };
    let answer = world.send(&request, 4).take().unwrap();
    ErrorCode::from_code(read::<DescribeLogDirsResponse<'_>>(&answer, 4).trash.iter().next().unwrap().error_code)
}

/// Starts a node that finds the folder of an unknown topic.
fn start_with_stray(id: Uuid) -> World {
    let world = start(SimulatedDisk::new(1), "");
    fill(&world, "flights", &[], 10);
    let disk = world.disk.after_kill(1);
    partition_metadata::write(&disk, Path::new("/data/flights-0"), TopicId(id)).unwrap();
    start(disk, "")
}

/// Returns the names of the topics that have a replica in the trash.
fn listed(world: &World) -> String {
    let answer = ask(world, LIST, Uuid::ZERO).take().unwrap();
    let directory = read::<DescribeLogDirsResponse<'_>>(&answer, 4).trash.iter().next().unwrap();
    assert_eq!(directory.error_code, 0);
    assert!(directory.topics.iter().all(|topic| topic.configs.is_empty() && topic.offsets.is_empty()));
    let kept = directory.topics.iter().filter(|topic| !topic.replicas.is_empty());
    let mut names: Vec<String> = kept.map(|topic| topic.name.into_owned()).collect();
    names.sort();
    names.join(" ")
}

/// Returns a topic's settings and its groups' offsets.
fn described(world: &World, id: Uuid) -> String {
    let answer = ask(world, DESCRIBE, id).take().unwrap();
    let directory = read::<DescribeLogDirsResponse<'_>>(&answer, 4).trash.iter().next().unwrap();
    let topic = directory.topics.iter().next().unwrap();
    assert_eq!(topic.saved_coordinators.len() as i32, topic.coordinator_count);
    let configs = topic.configs.iter().map(|one| format!("{}={}", one.name, one.value));
    let offsets = topic.offsets.iter().map(|one| format!("{}@{}", one.group_id, one.offset));
    configs.chain(offsets).collect::<Vec<_>>().join(" ")
}

fn batch_count(world: &World, id: Uuid) -> Result<usize, ErrorCode> {
    let answer = ask(world, READ, id).take().unwrap();
    let response = read::<DescribeLogDirsResponse<'_>>(&answer, 4);
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok(batches(&response.trash_records).flatten().count()),
        code => Err(code),
    }
}

fn folder_count(world: &World) -> usize {
    let entries = world.disk.list(Path::new("/data")).unwrap();
    entries.iter().filter(|entry| entry.name.ends_with("-delete") || entry.name.ends_with("-stray")).count()
}

#[test]
fn a_power_loss_at_any_step_leaves_a_topic_alive_or_whole_in_the_trash() {
    for step in 0..1000 {
        let world = start(SimulatedDisk::new(1), SYNCED);
        let id = fill(&world, "flights", &[("retention.ms", "-1")], 10);
        world.find_coordinator("readers");
        world.commit("readers", 2);
        world.disk.plan(world.disk.operations() + step, Fault::PowerLoss);
        delete(&world, "flights");
        let is_over = world.disk.has_power();
        let after = start(world.disk.after_power_loss(step), SYNCED);
        after.find_coordinator("readers");
        delete(&after, "flights");
        assert_eq!(batch_count(&after, id), Ok(3), "step {step}");
        assert_eq!(described(&after, id), "retention.ms=-1 readers@2", "step {step}");
        if is_over {
            return;
        }
    }
    panic!("the deletion never ends");
}

#[test]
fn a_power_loss_in_a_purge_leaves_all_or_nothing() {
    for step in 0..1000 {
        let world = start(SimulatedDisk::new(1), "");
        let id = fill(&world, "flights", &[], 10);
        delete(&world, "flights");
        world.disk.plan(world.disk.operations() + step, Fault::PowerLoss);
        drop(ask(&world, PURGE, id));
        let is_over = world.disk.has_power();
        let after = start(world.disk.after_power_loss(step), "");
        let left = (batch_count(&after, id), folder_count(&after));
        assert!(
            left == (Err(ErrorCode::UnknownTopicId), 0) || (left == (Ok(3), 2) && !is_over),
            "step {step}: {left:?}"
        );
        if is_over {
            return;
        }
    }
    panic!("the purge never ends");
}

#[test]
fn a_name_is_free_at_once_and_a_topic_expires_unless_it_is_pinned() {
    let world = start(SimulatedDisk::new(1), "");
    world.find_coordinator("readers");
    let first = fill(&world, "flights", &[], 10);
    delete(&world, "flights");
    assert_eq!(described(&world, first), "");
    fill(&world, "flights", &[], 10);
    fill(&world, "secrets", &[(KEY, "0")], 10);
    ["flights", "secrets"].into_iter().for_each(|name| delete(&world, name));
    assert_eq!(listed(&world), "flights flights");
    ask(&world, PIN, first).take().unwrap();
    let world = start(world.disk.after_power_loss(1), "");
    world.pass(30_000);
    assert_eq!((listed(&world).as_str(), batch_count(&world, first)), ("flights", Ok(3)));
    world.pass(20_000);
    assert_eq!((batch_count(&world, first), folder_count(&world)), (Err(ErrorCode::UnknownTopicId), 0));
}

#[test]
fn a_filling_disk_evicts_the_oldest_topic_first_and_a_pinned_one_last() {
    let world = start(SimulatedDisk::new(1), "");
    let ids = ["a", "b", "c"].map(|name| {
        let id = fill(&world, name, &[], 200_000);
        delete(&world, name);
        world.pass(10);
        id
    });
    ask(&world, PIN, ids[0]).take().unwrap();
    for (percent, left) in [(75, "a b c"), (85, "a c"), (85, "a"), (85, "a"), (97, "")] {
        world.disk.set_capacity(Some(world.disk.used() * 100 / percent));
        world.pass(1500);
        assert_eq!(listed(&world), left, "at {percent}%");
    }
}

#[test]
fn the_trash_counts_as_memory_and_stays_within_its_share() {
    let world = start(SimulatedDisk::new(1), "ottla.memory.limit.bytes=33554432");
    let used = || world.apis.node().view().usage(Part::Partitions).bytes();
    let before = used();
    let replicas: Vec<String> = (1000..5000).map(|partition| format!("{partition}:1")).collect();
    let replicas = replicas.join(",");
    for number in 10..55 {
        fill(&world, &number.to_string(), &[("leader.replication.throttled.replicas", &replicas)], 10);
        delete(&world, &number.to_string());
        world.pass(10);
    }
    world.pass(1500);
    assert!((900_000..1_020_000).contains(&(used() - before)), "{}", used() - before);
    let kept = listed(&world);
    assert!(!kept.contains("10") && kept.ends_with("54"), "{kept}");
}

#[test]
fn an_open_log_counts_as_memory_until_it_is_idle() {
    let world = start(SimulatedDisk::new(1), "");
    let id = fill(&world, "flights", &[(KEY, "600000")], 10);
    delete(&world, "flights");
    world.pass(1500);
    let used = || world.apis.node().view().usage(Part::Partitions).bytes();
    let before = used();
    for _ in 0..2 {
        assert_eq!(batch_count(&world, id), Ok(3));
        assert!((5000..10_000).contains(&(used() - before)), "{}", used() - before);
    }
    world.pass(65_000);
    assert_eq!(used(), before);
}

#[test]
fn the_offsets_in_a_description_count_as_memory_while_it_is_held() {
    let world = start(SimulatedDisk::new(1), "");
    let id = fill(&world, "flights", &[], 10);
    let group = "g".repeat(200);
    world.find_coordinator(&group);
    world.commit(&group, 2);
    delete(&world, "flights");
    world.pass(1500);
    let used = || world.apis.node().view().usage(Part::Partitions).bytes();
    let before = used();
    let coming = world.runtime.start(world.apis.node().replicas.trash.ask(TrashAction::Describe(TopicId(id))));
    world.runtime.run();
    let description = coming.take().unwrap();
    assert!(before + 200 < used());
    drop(description);
    assert_eq!(used(), before);
}

#[test]
fn the_folder_of_an_unknown_topic_stays_listed_and_readable_until_it_is_purged() {
    let id = Uuid([9; 16]);
    let world = start_with_stray(id);
    world.pass(30_000);
    world.disk.set_capacity(Some(world.disk.used() * 100 / 97));
    world.pass(1500);
    world.disk.set_capacity(None);
    assert_eq!((listed(&world).as_str(), batch_count(&world, id)), ("flights", Ok(3)));
    ask(&world, PURGE, id).take().unwrap();
    assert_eq!((listed(&world).as_str(), folder_count(&world)), ("", 0));
}

#[test]
fn expiries_do_not_displace_the_tombstone_of_a_purge() {
    let disk = start(SimulatedDisk::new(1), "").disk.after_kill(1);
    let path = Path::new("/data/.ottla_erased");
    let line = |time: u128| format!("{} {time} {}\n", TopicId(Uuid(time.to_be_bytes())), time == 100);
    let lines: Vec<String> = (100..5200).map(line).collect();
    replace_whole(&disk, path, lines.concat().as_bytes(), Durability::Synced).unwrap();
    let world = start(disk, "");
    fill(&world, "flights", &[(KEY, "0")], 10);
    delete(&world, "flights");
    world.pass(1500);
    let stored = String::from_utf8(read_whole(&world.disk, path, 1 << 20).unwrap().unwrap()).unwrap();
    assert_eq!(stored.lines().count(), 5001);
    assert_eq!([100, 200, 201].map(|time| stored.contains(&line(time))), [true, false, true]);
}

#[test]
fn a_start_recovers_no_log_in_the_trash() {
    let world = start(SimulatedDisk::new(1), "");
    fill(&world, "flights", &[], 200_000);
    delete(&world, "flights");
    let after = start(world.disk.after_power_loss(1), "");
    assert!(after.disk.bytes_read() < 200_000, "{}", after.disk.bytes_read());
    assert_eq!(listed(&after), "flights");
}

#[test]
fn an_expiry_on_another_broker_erases_a_stray_once_its_pin_has_ended() {
    let id = Uuid([9; 16]);
    let world = start_with_stray(id);
    ask(&world, PIN, id).take().unwrap();
    assert_eq!((announce(&world, id, false), batch_count(&world, id)), (ErrorCode::RequestTimedOut, Ok(3)));
    world.pass(45_000);
    assert_eq!((announce(&world, id, false), folder_count(&world)), (ErrorCode::None, 0));
}

#[test]
fn another_broker_erases_a_known_topic_only_after_its_deletion_and_a_purge() {
    let world = start(SimulatedDisk::new(1), "");
    let id = fill(&world, "flights", &[], 10);
    assert_eq!(announce(&world, id, true), ErrorCode::RequestTimedOut);
    delete(&world, "flights");
    assert_eq!((announce(&world, id, false), batch_count(&world, id)), (ErrorCode::None, Ok(3)));
    assert_eq!((announce(&world, id, true), folder_count(&world)), (ErrorCode::None, 0));
}

#[test]
fn a_topic_that_is_deleted_from_a_full_volume_is_listed_as_evicted() {
    for (percent, was_evicted) in [(70, false), (85, true)] {
        let world = start(SimulatedDisk::new(1), "");
        fill(&world, "flights", &[], 200_000);
        world.disk.set_capacity(Some(world.disk.used() * 100 / percent));
        delete(&world, "flights");
        world.pass(1500);
        let answer = world.send(&DescribeLogDirsRequest::default(), 4).take().unwrap();
        let bytes = read::<DescribeLogDirsResponse<'_>>(&answer, 4).results.iter().next().unwrap().trash_bytes;
        assert_eq!((bytes == 0, 600_000 < bytes), (was_evicted, !was_evicted));
        world.disk.set_capacity(None);
        let after = start(world.disk.after_power_loss(1), "");
        let answer = ask(&after, LIST, Uuid::ZERO).take().unwrap();
        let directory = read::<DescribeLogDirsResponse<'_>>(&answer, 4).trash.iter().next().unwrap();
        let topic = directory.topics.iter().next().unwrap();
        assert_eq!((topic.was_evicted, topic.replicas.is_empty()), (was_evicted, was_evicted));
    }
}

#[test]
fn a_compacted_topic_keeps_its_gaps_and_is_compacted_no_further() {
    let world = World::start_with(SimulatedDisk::new(1), &format!("log.dirs=/data\n{KEY}=600000")).unwrap();
    world.create_compacted("table");
    let trash_topic_id = world.apis.node().image().topics.by_text("table").unwrap().id.0;
    world.fill("table", 20, 2);
    world.pass(SURVEYS_MS);
    world.fill("table", 3, 1);
    delete(&world, "table");
    let after = start(world.disk.after_power_loss(1), "");
    let mut request = DescribeLogDirsRequest {
        trash_action: READ,
        trash_topic_id,
        trash_log_dir: "/data".into(),
        ..Default::default()
    };
    let mut offsets = Vec::new();
    for _ in 0..3 {
        let answer = after.send(&request, 4).take().unwrap();
        let response = read::<DescribeLogDirsResponse<'_>>(&answer, 4);
        assert_eq!(response.error_code, 0);
        for stored in batches(&response.trash_records).map(Result::unwrap) {
            offsets.extend((0 < stored.header().records_count).then_some(stored.header().base_offset.0));
            request.trash_offset = stored.header().next_offset().0;
        }
        after.pass(SURVEYS_MS);
    }
    assert_eq!(offsets, [18, 19, 20, 21, 22]);
}
