//! Transactions in a topic that is deleted.

use ottla_wire::trash::{DESCRIBE, READ};
use ottla_wire::{DeleteTopicsRequest, DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::client::{Producer, TOPIC};
use super::{OK, begin, write};
use crate::world::read;

#[test]
fn the_trash_tells_aborted_and_open_transactions_and_their_offsets() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "ottla.trash.retention.ms=600000");
    let mut producer = Producer::init(&mut world, "copier", true, 60_000);
    for (offset, commits) in [(1, true), (2, false)] {
        write(&mut world, &mut producer, "ended", offset);
        assert_eq!(producer.end(&mut world, commits), OK);
        world.pass(100);
    }
    write(&mut world, &mut producer, "open", 3);
    let trash_topic_id = world.topic_id(TOPIC);
    world.ask(
        &DeleteTopicsRequest { topic_names: vec![TOPIC.into()].into(), timeout_ms: 1000, ..Default::default() },
        5,
    );

    let request = DescribeLogDirsRequest { trash_action: DESCRIBE, trash_topic_id, ..Default::default() };
    let bytes = world.ask(&request, 4);
    let directory = read::<DescribeLogDirsResponse<'_>>(&bytes, 4).trash.iter().next().unwrap();
    let topic = directory.topics.iter().next().unwrap();
    let replica = topic.replicas.iter().next().unwrap();
    assert!(replica.was_leader);
    assert_eq!(replica.open_transactions.iter().map(|one| one.first_offset).collect::<Vec<_>>(), [4]);
    assert_eq!(
        topic.offsets.iter().map(|one| (one.offset, one.is_pending)).collect::<Vec<_>>(),
        [(1, false), (3, true)]
    );

    let bytes =
        world.ask(&DescribeLogDirsRequest { trash_action: READ, trash_log_dir: directory.log_dir, ..request }, 4);
    let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 4);
    assert_eq!(ottla_records::batches(&response.trash_records).count(), 5);
    assert_eq!(response.trash_aborted.iter().map(|one| one.first_offset).collect::<Vec<_>>(), [2]);
}
