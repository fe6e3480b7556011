//! Batches that take long or much memory to decompress, and the meters of many clients.

use ottla_config::memory::Part;
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions, Codec, Compression, HEADER_BYTES, PREFIX_BYTES};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::Timestamp;
use ottla_waiting::{Disk, Runtime, Work};
use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{AlterClientQuotasRequest, ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::world::{Coming, World, produced, read};

const LIMIT: u64 = 64 << 20;
const HUGE: usize = 9 << 20;

fn small_pod(configs: &[(&str, &str)]) -> World {
    let world = World::start_in(SimulatedDisk::new(1), &format!("/data\nottla.memory.limit.bytes={LIMIT}")).unwrap();
    world.create("flights", configs).take().unwrap();
    world
}

/// Builds a batch with keys of these lengths, and with timestamps from 1.
fn batch(codec: Codec, keys: &[usize]) -> Vec<u8> {
    let mut builder =
        BatchBuilder::new(BatchOptions { compression: Compression::new(codec), ..BatchOptions::default() });
    for (time, length) in (1..).zip(keys) {
        builder.push(Timestamp(time), Some(&vec![0; *length]), Some(b"value"), &[]);
    }
    builder.finish().unwrap()
}

fn edited(batch: &[u8], edit: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut header = BatchHeader::parse(batch).unwrap();
    let mut records = batch[HEADER_BYTES..].to_vec();
    edit(&mut records);
    header.batch_length = (HEADER_BYTES - PREFIX_BYTES + records.len()) as i32;
    header.seal(&records);
    [&header.to_bytes()[..], &records].concat()
}

fn search(world: &World, timestamp: i64) -> Coming {
    let partitions = vec![ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp }].into();
    let topics = vec![ListOffsetsTopic { name: "flights".into(), partitions }].into();
    world.send(&ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }, 7)
}

fn found(coming: &Coming) -> i64 {
    let answer = coming.take().unwrap();
    read::<ListOffsetsResponse<'_>>(&answer, 7).topics.iter().next().unwrap().partitions.iter().next().unwrap().offset
}

#[test]
fn slow_batches_are_validated_and_searched_on_their_own_threads() {
    // An empty last member hides the size of the others.
    let gzip = edited(&batch(Codec::Gzip, &[HUGE, 1]), |out| Compression::new(Codec::Gzip).compress(&[], out).unwrap());
    for slow in [batch(Codec::Zstd, &[HUGE, 1]), gzip] {
        let world = small_pod(&[]);
        world.runtime.hang(Disk(1), Work::Decompress, true);
        let waiting = world.produce("flights", &slow);
        assert_eq!(produced(&world.produce("flights", &batch(Codec::Zstd, &[1 << 20]))), ErrorCode::None);
        assert_eq!(world.log_end("flights"), 1);
        world.runtime.resume_all();
        world.pass(1);
        assert_eq!(produced(&waiting), ErrorCode::None);

        world.runtime.hang(Disk(1), Work::Decompress, true);
        let searches = [2, -3].map(|timestamp| search(&world, timestamp));
        assert_eq!((found(&search(&world, 1)), world.runtime.queued(Disk(1), Work::Decompress)), (0, 2));
        world.runtime.resume_all();
        world.pass(1);
        assert_eq!(searches.each_ref().map(found), [2, 2]);
    }
}

#[test]
fn an_unusual_window_is_refused_only_if_the_batch_fills_it() {
    let world = small_pod(&[]);
    for (window_log, bytes, code) in
        [(23, HUGE, ErrorCode::None), (27, 3 << 20, ErrorCode::None), (27, HUGE, ErrorCode::MessageTooLarge)]
    {
        let batch = edited(&batch(Codec::Zstd, &[bytes]), |frame| frame[5] = (window_log - 10) << 3);
        assert_eq!(produced(&world.produce("flights", &batch)), code);
    }
}

#[test]
fn a_batch_with_more_records_than_compaction_could_map_is_refused() {
    let mut batch = batch(Codec::Zstd, &[HUGE]);
    let header =
        BatchHeader { records_count: 500_000, last_offset_delta: 499_999, ..BatchHeader::parse(&batch).unwrap() };
    batch[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
    assert_eq!(produced(&small_pod(&[]).produce("flights", &edited(&batch, |_| ()))), ErrorCode::MessageTooLarge);
}

#[test]
fn huge_keys_are_compacted_wherever_they_lie_in_their_batches() {
    let world = small_pod(&[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1000")]);
    for batch in [batch(Codec::Zstd, &[700_000, 700_001]), batch(Codec::Snappy, &[5, 700_000])] {
        assert_eq!(produced(&world.produce("flights", &batch)), ErrorCode::None);
    }
    world.pass(32_000);
    assert_eq!(found(&search(&world, 0)), 1);
    assert_eq!(world.apis.node().view().usage(Part::Compaction).bytes(), 0);
}

#[test]
fn the_meters_of_many_clients_stay_within_their_budget() {
    let world = small_pod(&[]);
    let entity = vec![EntityData { entity_type: "ip".into(), entity_name: None }].into();
    let ops = vec![OpData { key: "connection_creation_rate".into(), value: 1000.0, remove: false }].into();
    world
        .send(&AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }].into(), validate_only: false }, 1)
        .take()
        .unwrap();
    let node = world.apis.node();
    for client in 0..5000_u32 {
        assert_eq!(
            node.usage.admit_connection(&node.image(), client.to_be_bytes().into(), world.runtime.now().instant),
            Some(Ok(()))
        );
    }
    assert!((1..Part::Meters.share_of(LIMIT) / 4).contains(&node.view().usage(Part::Meters).bytes()));
}
