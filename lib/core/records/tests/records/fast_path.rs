//! Validation gives the same result, including the error, with and without its fast path.

use ottla_records::{
    BatchBuilder, BatchHeader, BatchOptions, Codec, Compression, Decompressor, HEADER_BYTES, Header, Inspector,
    PREFIX_BYTES, ProduceRules, TimestampType, validate_inspected,
};
use ottla_vocabulary::Timestamp;

/// The indexes of the scanned records. An inspector that reads fields keeps the scan on the general path.
struct Ends<const IS_GENERAL: bool>(Vec<i32>);

impl<const IS_GENERAL: bool> Inspector for Ends<IS_GENERAL> {
    const READS_FIELDS: bool = IS_GENERAL;

    fn on_record(&mut self, _: Option<&[u8]>, _: Option<&[u8]>) {}

    fn on_header(&mut self, _: &[u8], _: Option<&[u8]>) {}

    fn on_end(&mut self, index: i32) {
        self.0.push(index);
    }
}

/// Compresses and seals a batch, checks that both paths agree on it, and returns whether they accept it.
fn check(plain: &[u8], codec: Codec, rules: &ProduceRules, now: i64) -> bool {
    let (mut header, mut records) = (BatchHeader::parse(plain).expect("a header"), Vec::new());
    Compression::new(codec).compress(&plain[HEADER_BYTES..], &mut records).expect("compress");
    header.attributes = header.attributes.with_codec(codec);
    header.batch_length = (HEADER_BYTES - PREFIX_BYTES + records.len()) as i32;
    header.seal(&records);
    let bytes = [&header.to_bytes(), &records[..]].concat();

    let (mut fast, mut general, mut decompressor) = (Ends::<false>(vec![]), Ends::<true>(vec![]), Decompressor::new());
    let expected = validate_inspected(&bytes, rules, Timestamp(now), &mut decompressor, &mut general);
    let actual = validate_inspected(&bytes, rules, Timestamp(now), &mut decompressor, &mut fast);
    assert_eq!((&actual, fast.0), (&expected, general.0), "{codec:?} at {now} with {rules:?}");
    actual.is_ok()
}

fn with_header(plain: &[u8], change: impl FnOnce(&mut BatchHeader)) -> Vec<u8> {
    let mut header = BatchHeader::parse(plain).expect("a header");
    change(&mut header);
    [&header.to_bytes(), &plain[HEADER_BYTES..]].concat()
}

#[test]
fn both_paths_agree_on_every_changed_byte_cut_and_count() {
    let headers = [Header { key: b"", value: None }, Header { key: b"h", value: Some(&[0, 1]) }];
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(9), None, None, &[]);
    builder.push(Timestamp(5), Some(&[2]), Some(&[0; 64]), &[]);
    builder.push(Timestamp(200), None, Some(&[]), &headers);
    builder.push(Timestamp(20_000), Some(&[]), None, &headers[..1]);
    builder.push(Timestamp(2_000_000), None, None, &[]);
    let (plain, rules) = (builder.finish().unwrap(), ProduceRules::default());
    for at in HEADER_BYTES..plain.len() {
        assert!(!check(&plain[..at], Codec::None, &rules, 0));
        let mut damaged = plain.clone();
        for byte in 0..=u8::MAX {
            damaged[at] = byte;
            check(&damaged, Codec::None, &rules, 0);
        }
    }
    for count in 1..8 {
        let plain = with_header(&plain, |header| (header.records_count, header.last_offset_delta) = (count, count - 1));
        assert_eq!(check(&plain, Codec::None, &rules, 0), count == 5);
    }
    for limit in 0..80 {
        let rules = ProduceRules { max_decompressed_message_bytes: limit, ..rules };
        assert_eq!(check(&plain, Codec::Lz4, &rules, 0), 72 <= limit);
    }
}

#[test]
fn both_paths_agree_at_the_limits_of_timestamps() {
    const EDGES: [i64; 9] = [i64::MIN, -2, -1, 0, 1, 2, 3, i64::MAX - 1, i64::MAX];
    const TYPES: [TimestampType; 2] = [TimestampType::CreateTime, TimestampType::LogAppendTime];
    fn pairs<T: Copy>(values: &[T]) -> impl Iterator<Item = (T, T)> {
        values.iter().flat_map(move |first| values.iter().map(move |second| (*first, *second)))
    }
    for (timestamp, now) in pairs(&EDGES) {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for timestamp in [now, timestamp, timestamp] {
            builder.push(Timestamp(timestamp), None, None, &[]);
        }
        let plain = builder.finish().unwrap();
        for (sent, timestamp_type) in pairs(&TYPES) {
            let plain = with_header(&plain, |header| header.attributes = header.attributes.with_timestamp_type(sent));
            for (timestamp_before_max_ms, timestamp_after_max_ms) in pairs(&EDGES) {
                let rules = ProduceRules {
                    timestamp_type,
                    timestamp_before_max_ms,
                    timestamp_after_max_ms,
                    ..ProduceRules::default()
                };
                check(&plain, Codec::None, &rules, now);
            }
        }
    }
}

#[test]
fn both_paths_agree_on_batches_of_many_pieces() {
    let mut state = 1_u64;
    let mut below = |end: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % end
    };
    let rules = ProduceRules { max_message_bytes: i32::MAX, ..ProduceRules::default() };
    for codec in Codec::ALL {
        for value_bytes_max in [3, 200, 20_000, 1_500_000] {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.push(Timestamp(0), Some(b"first"), None, &[]);
            while builder.bytes() < 200_000 {
                let value = vec![below(256) as u8; below(value_bytes_max)];
                let headers = [Header { key: b"h", value: value.get(..2) }; 2];
                let key = (below(50) != 0).then_some(&b"key"[..]);
                builder.push(Timestamp(below(20_000) as i64), key, Some(&value), &headers[..below(3)]);
            }
            let mut plain = builder.finish().unwrap();
            assert!(check(&plain, codec, &rules, 0));
            check(&plain, codec, &ProduceRules { is_compacted: true, ..rules }, 0);
            for _ in 0..4 {
                plain[HEADER_BYTES + below(190_000)] = below(256) as u8;
                check(&plain, codec, &rules, 0);
            }
        }
    }
}
