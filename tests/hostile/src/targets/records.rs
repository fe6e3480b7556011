//! Any bytes as batches and as a producer's input are either rejected, or read without a panic and within bounds.
//!
//! The first byte selects whether the rest is used as it is, or as the records of a batch with a valid header and CRC
//! in one of the codecs. This lets the fuzzer get past those checks.

use ottla_records::{
    BatchBuilder, BatchHeader, BatchOptions, Codec, Compression, Decompressor, HEADER_BYTES, PREFIX_BYTES,
    ProduceRules, batches, validate_produce,
};
use ottla_vocabulary::Timestamp;

use super::Target;
use crate::requests::batch;

pub(super) const TARGET: Target = Target { name: "records", seeds, prepare: || Box::new(check), short_runs: 3000 };

const NOW: Timestamp = Timestamp(1_700_000_000_000);
const BYTES_MAX: usize = 1 << 24;

fn check(data: &[u8]) -> bool {
    let Some((choice, bytes)) = data.split_first() else { return false };
    match Codec::from_id(choice & 7) {
        Some(codec) => read_all(&sealed(codec, choice >> 3, bytes)),
        None => read_all(bytes),
    }
}

fn seeds() -> Vec<Vec<u8>> {
    let (batch, mut seeds) = (batch(), Vec::new());
    for (id, codec) in (0..7).filter_map(|id| Some((id, Codec::from_id(id)?))) {
        let rules = ProduceRules { compression: Some(Compression::new(codec)), ..ProduceRules::default() };
        let valid = validate_produce(&batch, &rules, NOW, &mut Decompressor::new()).expect("a valid batch");
        seeds.push([&[1 << 3 | id], &valid.records[..]].concat());
    }
    seeds.push([&[7], &batch[..]].concat());
    seeds
}

fn sealed(codec: Codec, records_count: u8, records: &[u8]) -> Vec<u8> {
    let empty = BatchBuilder::new(BatchOptions::default()).finish().expect("an empty batch");
    let mut header = BatchHeader::parse(&empty).expect("its header");
    header.attributes = header.attributes.with_codec(codec);
    header.batch_length = (HEADER_BYTES - PREFIX_BYTES + records.len()) as i32;
    header.records_count = i32::from(records_count);
    header.last_offset_delta = header.records_count - 1;
    header.seal(records);
    [&header.to_bytes(), records].concat()
}

fn read_all(bytes: &[u8]) -> bool {
    let mut decompressor = Decompressor::new();
    for batch in batches(bytes).flatten() {
        let _ = batch.check_crc();
        let _ = batch.find_record(&mut decompressor, i32::MAX, BYTES_MAX as u64, |_, _| false);
        let Ok(records) = batch.records(&mut decompressor, BYTES_MAX) else { continue };
        for record in records.flatten() {
            assert_eq!(record.headers.iter().count(), record.headers.len());
        }
    }
    let rules = ProduceRules { decompressed_batch_bytes_max: BYTES_MAX as u64, ..ProduceRules::default() };
    let Ok(valid) = validate_produce(bytes, &rules, NOW, &mut decompressor) else { return false };
    // An accepted batch can be recompressed with any codec, and is then accepted again.
    let accepted = [&valid.header.to_bytes(), &valid.records[..]].concat();
    for target in Codec::ALL {
        let rules = ProduceRules { compression: Some(Compression::new(target)), max_message_bytes: i32::MAX, ..rules };
        let again = validate_produce(&accepted, &rules, NOW, &mut decompressor).expect("accepted before");
        assert_eq!(again.max_timestamp, valid.max_timestamp);
    }
    true
}
